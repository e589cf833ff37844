#!/bin/sh
# build.sh SOURCE_TREE BUILD_TREE builds for musl in the current directory, without a network: the module as
# zklua/core.so, and an interpreter as ./lua. It takes the libraries that CMake has found for BUILD_TREE.
# tools/build_musl builds those from source instead, which takes too long for every test run.
set -eu
root=$1 build=$2
export REALGCC=cc # musl-gcc would run Debian's GCC
library() { sed -n "s/^ZKLUA_LIBRARY_$1:FILEPATH=//p" "$build/CMakeCache.txt"; }

# musl-gcc does not search /usr/include.
mkdir -p include/openssl lib
cp /usr/include/openssl/* "/usr/include/$(cc -print-multiarch)/openssl/"* include/openssl
cp -R /usr/include/lua5.4/* "/usr/include/$(cc -print-multiarch)/lua5.4-deb-multiarch.h" /usr/include/libdeflate.h \
    /usr/include/zlib.h /usr/include/zconf.h /usr/include/utf8proc.h /usr/include/uv.h /usr/include/uv include

# convert ARCHIVE NAME copies an archive to lib/NAME.a, and maps glibc's variants of each function (large files,
# fortified, C23) to the standard one. One run of objcopy cannot give two symbols the same name, so there are two.
convert() {
    cp "$1" "lib/$2.a"
    for _ in 1 2; do
        nm -u "lib/$2.a" 2>/dev/null | awk '{ print $2 }' | sort -u | sed -nE '
            s/^(__)?([a-z]+)64(_2)?$/& \2/p
            s/^__(mem[a-z]+|str[a-z]+|longjmp|realpath|read|readlink|getcwd)_chk$/& \1/p
            s/^__isoc23_([a-z]+)$/& \1/p
            s/^__sysconf$/& sysconf/p' | awk '!seen[$2]++' >renames
        [ ! -s renames ] || objcopy --redefine-syms=renames "lib/$2.a"
    done
}
for name in lua luv uv; do convert "$(library $name)" $name; done
musl-gcc -Iinclude -Wl,-E -o lua "$root/tests/package/musl/lua.c" "$root/tests/package/musl/glibc.c" \
    -Wl,--whole-archive lib/lua.a -Wl,--no-whole-archive lib/luv.a lib/uv.a

# The sans-I/O core calls only mem* and str* (tools/check_purity), so it is not compiled again.
convert "$build/libzklua_core.a" core
folders=$(sed -nE 's/^(platform|binding) +//p' "$root/src/module_folders.txt")
# shellcheck disable=SC2086 # a list of words
sources=$(cd "$root" && find $folders -name '*.c')
set --
for source in $sources; do set -- "$@" "$root/$source"; done
mkdir zklua
musl-gcc -std=c23 -Wall -Werror -fPIC -shared -DZKLUA_VERSION='"0"' -isystem include -I"$root/src" -I"$root/src/include" \
    "$@" lib/core.a "$(library crypto)" "$(library deflate)" -Wl,--exclude-libs,ALL -Wl,-S -o zklua/core.so
