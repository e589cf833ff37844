#!/bin/sh
# Builds the rock into build.luarocks/lib and build.luarocks/lua, with a C compiler alone. The rockspec runs it at the
# root of the source tree as `build.sh VERSION`, and passes LuaRocks' variables in the environment.
# shellcheck disable=SC2086 # CC, CFLAGS, LDFLAGS and LIBFLAG are lists of words
set -eu
version=$1
out=build.luarocks
module=$out/lib/zklua/core.so
LDFLAGS=${ROCK_LDFLAGS:-${LDFLAGS-}} # a LuaRocks variable, or else the environment

# Reports an unsupported compiler or Lua once, before anything is compiled.
$CC -E - >/dev/null <<'END'
#if defined(__GNUC__) && !defined(__clang__) && __GNUC__ < 16
#error "zklua needs GCC 16 or later: give luarocks that compiler, such as CC=gcc-16"
#endif
END
$CC -E -I"$LUA_INCDIR" src/lua/compat.h >/dev/null

# shellcheck source=luarocks/openssl.sh
. luarocks/openssl.sh

rm -rf $out
mkdir -p $out/lib/zklua $out/lua
trap 'rm -rf $out/objects' EXIT

folders=$(sed -nE 's/^[a-z]+ +//p' src/module_folders.txt)
sources=$(find $folders -name '*.c')
for source in $sources; do
    echo "$out/objects/${source%/*}"
done | sort -u | xargs mkdir -p

echo "Compiling zklua $version for the Lua in $LUA_INCDIR"
echo "$sources" | xargs -P "$(getconf _NPROCESSORS_ONLN 2>/dev/null || echo 1)" -I @source@ \
    $CC -std=c23 -fPIC -fno-strict-aliasing -fvisibility=hidden -fstack-protector-strong \
    -ffunction-sections -fdata-sections -DNDEBUG -DZKLUA_VERSION="\"$version\"" \
    -Isrc -Isrc/include -I"$LUA_INCDIR" -I"$CRYPTO_INCDIR" -I"$DEFLATE_INCDIR" $CFLAGS \
    -c @source@ -o $out/objects/@source@.o

# Not every system has these linker options and libraries. nodelete keeps the module's fork handlers and threads valid
# after the Lua state is closed. src/process/detach.h needs -z now.
echo 'int zkl_probe;' >$out/objects/probe.c
optional=
for option in -Wl,-z,nodelete -Wl,-z,relro,-z,now -Wl,--gc-sections -Wl,--exclude-libs,ALL -ldl -lpthread; do
    if $CC $CFLAGS $LIBFLAG $LDFLAGS -o $out/objects/probe.so $out/objects/probe.c $option 2>/dev/null; then
        optional="$optional $option"
    fi
done

# is_default DIRECTORY NAME: whether the compiler finds the library NAME in that directory without being told.
is_default() {
    [ "$(cd "$(dirname "$($CC -print-file-name="lib$2.so")")" && pwd -P)" = "$(cd "$1" && pwd -P)" ]
}

# A default directory is left out: it would hide the other library's directory. The run path also applies to libssl,
# which is loaded when TLS is first used.
set --
is_default "$CRYPTO_LIBDIR" crypto || set -- "$@" -L"$CRYPTO_LIBDIR" -Wl,-rpath,"$CRYPTO_LIBDIR"
is_default "$DEFLATE_LIBDIR" deflate || set -- "$@" -L"$DEFLATE_LIBDIR" -Wl,-rpath,"$DEFLATE_LIBDIR"
set -- "$@" $LDFLAGS

link() {
    # shellcheck disable=SC2046 # names without spaces
    $CC $CFLAGS $LIBFLAG -o $module $(find $out/objects -name '*.o' | sort) "$@" $optional
}

# Static libraries are preferred, because an nginx may export the symbols of another OpenSSL. That link fails if one of
# them is missing or is not position-independent.
link "$@" "$CRYPTO_LIBDIR/libcrypto.a" "$DEFLATE_LIBDIR/libdeflate.a" 2>/dev/null || link "$@" -lcrypto -ldeflate

cp -R lua/zklua $out/lua
rm -r $out/lua/zklua/cli
if [ -e "$LUA_INCDIR/luajit.h" ]; then
    cp -R lua/resty scripts/nginx/apisix $out/lua
fi
