#!/bin/bash
# install.sh PLATFORM METHOD HOST...: builds the source in ~/zklua without optimization, and installs it below ~/.local.
# The method deb leaves its packages in ~/packages. tools/portability runs this in a chroot, as an ordinary user.
set -eux -o pipefail
platform=$1 method=$2
shift 2
cd ~/zklua
mkdir ~/check
cp tools/share_check.lua tests/package/portability/{share.sh,nginx_lua.sh,nginx.conf} ~/check

MUSL=/var/cache/tester/musl OPENSSL4=/var/cache/tester/openssl4
CMAKE_OPTIONS=(-DCMAKE_BUILD_TYPE=None -DCMAKE_INSTALL_PREFIX="$HOME/.local")
export CC=cc CMAKE_GENERATOR=Ninja
export REALGCC=cc # musl-gcc would run Debian's GCC
[ "$platform" != musl ] || CC=musl-gcc
[ "$platform" != openssl4 ] || CMAKE_OPTIONS+=(-DCMAKE_PREFIX_PATH="$OPENSSL4" -DCMAKE_C_FLAGS=-Werror)

# Builds everything into ./build.
build() {
    if [ "$platform" = musl ]; then
        mkdir -p build $MUSL
        ln -sfn "$PWD/build" $MUSL/build # so that it is removed with the source
        tools/build_musl $MUSL "${CMAKE_OPTIONS[@]}"
    else
        cmake -B build "${CMAKE_OPTIONS[@]}"
        cmake --build build
    fi
}

# install_rock FILE HOST...: LuaJIT and nginx use the same rock.
install_rock() {
    local file=$1 options=(--local CFLAGS='-O0 -fPIC' CC="$CC")
    shift
    cd ~
    if [ "$platform" = musl ]; then
        zklua/tools/build_musl --dependencies $MUSL
        options+=(LUA_INCDIR="$MUSL/include" CRYPTO_DIR="$MUSL" DEFLATE_DIR="$MUSL")
    fi
    [ "$platform" != openssl4 ] || options+=(OPENSSL_DIR="$OPENSSL4")
    [[ $* != *lua5.4* ]] || luarocks --lua-version=5.4 install "$file" "${options[@]}"
    [[ $* != *lua5.3* ]] || luarocks --lua-version=5.3 install "$file" "${options[@]}"
    if [[ $* == *luajit* || $* == *nginx* ]]; then
        luarocks --lua-version=5.1 install "$file" "${options[@]}" LUA_INCDIR=/usr/include/luajit-2.1
    fi
}

# Builds the example lock.c as another CMake project would, and installs it as ~/.local/bin/lock.
build_consumer() {
    cmake -S tests/package/portability/consumer -B build.consumer "${CMAKE_OPTIONS[@]}" "$@"
    cmake --build build.consumer
    cmake --install build.consumer
}

case $method in
    install)
        build
        cmake --install build
        ;;
    deb)
        build
        cpack --config build/CPackConfig.cmake -B build/packages
        mkdir ~/packages
        cp build/packages/*.deb ~/packages
        ;;
    rock)
        rock=$(tools/source_rock ~/rocks)
        install_rock "$rock" "$@"
        ;;
    git)
        git init -q -b main && git add -A && git -c user.name=tester -c user.email=tester@localhost commit -qm Source
        git clone -q --bare . ~/zklua.git
        rockspec=$(tools/git_rockspec ~/rocks "file://$HOME/zklua.git")
        install_rock "$rockspec" "$@"
        ;;
    fetchcontent) build_consumer -DZKLUA_SOURCE="$PWD" ;;
    find_package)
        cmake -B build "${CMAKE_OPTIONS[@]}" -DZKLUA_C_LIBRARY_ONLY=ON
        cmake --build build
        cmake --install build
        build_consumer -DCMAKE_PREFIX_PATH="$HOME/.local"
        ;;
esac
