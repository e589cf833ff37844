#!/bin/bash
# share.sh PLATFORM/HOST/METHOD HOST:PORT: two processes use what install.sh has installed to share a lock and a queue.
# tools/portability runs this in a chroot, as an ordinary user, after it has removed the source.
set -eux -o pipefail
IFS=/ read -r platform host method <<<"$1"
server=$2 prefix=$HOME/.local
cd ~/check
[ ! -e ~/zklua ]

case $method in
    deb) prefix=/usr ;;
    rock | git) prefix=$HOME/.luarocks ;;
esac

# use_library VERSION: sets Lua's search paths. The Debian packages need none.
use_library() {
    [ "$method" != deb ] || return 0
    export LUA_PATH="$prefix/share/lua/$1/?.lua;$prefix/share/lua/$1/?/init.lua;;"
    export LUA_CPATH="$prefix/lib/lua/$1/?.so;;"
}

# A musl cell must not pass with a program for glibc.
check_libc() {
    [ "$platform" != musl ] || [[ $(readelf -l "$1") == *ld-musl* ]]
}

share_lock_in_c() {
    local lock=$prefix/bin/lock cc=cc first
    if [ "$method" = install ] || [ "$method" = deb ]; then
        [ "$platform" != musl ] || cc=musl-gcc
        export PKG_CONFIG_PATH=$prefix/lib/pkgconfig LD_LIBRARY_PATH=$prefix/lib
        lock=./lock
        # shellcheck disable=SC2046 # several options
        $cc "$prefix/share/zklua/scripts/c/lock.c" -o $lock $(pkg-config --cflags --libs zklua)
    fi
    check_libc "$lock"
    "$lock" 2 "${server%:*}" "${server#*:}" >>order &
    first=$!
    "$lock" 2 "${server%:*}" "${server#*:}" >>order
    wait $first
    [ "$(xargs <order)" = 'inside outside inside outside' ]
}

case $host in
    c)
        share_lock_in_c
        exit
        ;;
    executable) # with its own server
        lua=$prefix/bin/zklua server=local:$HOME/data
        check_libc "$lua"
        ;;
    lua5.4 | lua5.3)
        lua=$host
        [ "$platform" != musl ] || lua=/var/cache/tester/musl/bin/$host
        check_libc "$lua"
        use_library "${host#lua}"
        ;;
    luajit | nginx)
        lua=luajit
        [ "$host" != nginx ] || lua=./nginx_lua.sh
        use_library 5.1
        ;;
esac

share() { [ "$("$lua" share_check.lua "$server")" = 'two processes shared a lock and a queue' ]; }

# share_on VERSION: also checks that this is the only libssl that is loaded.
share_on() {
    LD_DEBUG=libs LD_DEBUG_OUTPUT=loaded-$host-$1 share
    [ "$(sed -n 's/.*calling init: .*libssl\.so\.//p' "loaded-$host-$1".* | sort -u)" = "$1" ]
}

if [ "$platform" = openssl4 ]; then
    ssl=/var/cache/tester/openssl4 server=tls:$2
    export ZKLUA_TLS_CA=$ssl/cert.pem ZKLUA_TLS_CERT=$ssl/cert.pem ZKLUA_TLS_KEY=$ssl/key.pem
    export ZKLUA_TLS_SERVER_NAME=a # by default, OpenSSL 4 rejects so short a name
    LD_LIBRARY_PATH=$ssl/lib share_on 3
    LD_LIBRARY_PATH=$ssl/only4 share_on 4
else
    share
fi
