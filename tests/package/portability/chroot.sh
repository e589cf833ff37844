#!/bin/bash
# Debian chroots for tools/portability and tools/test_clean, which source this file. Needs root and micromamba.

# Beside what tools/setup installs: the hosts, and the tools of the install methods. ccache has links
# for cc and gcc only if Debian's gcc is installed.
CHROOT_PACKAGES='ccache gcc make git curl zip unzip file dpkg-dev luarocks lua5.3 liblua5.3-dev
    nginx-light libnginx-mod-http-lua lua-resty-core'
declare -A SUITE_PACKAGES=(
    [bookworm]='luajit2 libluajit2-5.1-dev musl-tools'
    [trixie]='luajit libluajit-5.1-dev'
)

# as_root ROOT COMMAND...: runs a command in the chroot. Its mounts and processes end with it.
as_root() {
    # shellcheck disable=SC2016 # the inner shell expands them
    unshare --mount --pid --fork --kill-child sh -ec '
        mount -t proc proc "$0/proc"
        mount -t devpts -o gid=5,mode=620,ptmxmode=666 devpts "$0/dev/pts"
        mount -t tmpfs tmpfs "$0/dev/shm"
        mount --rbind /sys "$0/sys"
        exec chroot "$0" "$@"' "$1" \
        /usr/bin/env -i --chdir=/ PATH=/usr/local/bin:/usr/sbin:/usr/bin HOME=/root LANG=C.UTF-8 \
        DEBIAN_FRONTEND=noninteractive "${@:2}"
}

# as_user ROOT COMMAND...: the same as an ordinary user, whose compilers run through ccache.
as_user() {
    # Changing the user clears the parent death signal that unshare has set.
    as_root "$1" setpriv --reuid=tester --regid=tester --clear-groups --pdeathsig KILL \
        env --chdir=/home/tester HOME=/home/tester \
        USER=tester PATH=/usr/lib/ccache:/usr/local/bin:/usr/bin:/usr/sbin CCACHE_DIR=/var/cache/tester \
        CCACHE_BASEDIR=/ CCACHE_NOHASHDIR=1 "${@:2}"
}

# chroot_obstacle ROOT: prints why this machine cannot provide the chroot, or nothing.
chroot_obstacle() {
    if [ "$(id -u)" -ne 0 ]; then
        echo "a chroot needs root; run tools/${0##*/} with sudo"
    elif ! unshare --mount --pid --fork true 2>/dev/null; then
        echo 'this machine does not allow mount and PID namespaces; in a container, add CAP_SYS_ADMIN'
    elif [ ! -d "$1" ] && ! command -v debootstrap >/dev/null; then
        echo 'debootstrap is not installed; run: apt-get install debootstrap'
    elif ! command -v micromamba >/dev/null; then
        echo 'micromamba is not on PATH; the chroot gets GCC and CMake from it'
    fi
}

# create_chroot ROOT SUITE [OPTION...]: installs a minimal Debian with GCC and CMake, unless ROOT has them. The options
# are debootstrap's.
create_chroot() {
    local root=$1
    if [ ! -d "$root" ]; then
        rm -rf --one-file-system "$root.new"
        unshare --mount debootstrap --variant=minbase "${@:3}" "$2" "$root.new" && mv "$root.new" "$root" || return
    fi
    cp /etc/hosts /etc/resolv.conf "$root/etc/"
    echo force-unsafe-io >"$root/etc/dpkg/dpkg.cfg.d/no-fsync"
    "$(dirname "${BASH_SOURCE[0]}")/../../../tools/setup_toolchain" "$root/usr/local"
}

# prepare_chroot ROOT SUITE SETUP: creates the chroot if it is not cached, and installs missing packages, first by
# the script SETUP.
prepare_chroot() {
    local root=$1 suite=$2
    create_chroot "$root" "$suite" || return
    install -m 755 /dev/stdin "$root/usr/sbin/policy-rc.d" <<<$'#!/bin/sh\nexit 101' # start no services
    install -m 755 "$3" "$root/root/setup"
    # shellcheck disable=SC2016,SC2086 # the inner shell expands them; the lists are split into words
    as_root "$root" sh -ec '
        dpkg --configure -a
        /root/setup
        apt-get install -y --no-install-recommends "$@" ||
            { apt-get update && apt-get install -y --no-install-recommends "$@"; }
        id tester || useradd tester
        install -d -o tester -g tester /var/cache/tester' sh $CHROOT_PACKAGES ${SUITE_PACKAGES[$suite]}
}

# reset_chroot ROOT TAR: removes what other cells have installed, and unpacks the source as the user's ~/zklua.
reset_chroot() {
    as_root "$1" sh -ec '
        dpkg --purge zklua lua-zklua libzklua-dev libzklua0
        rm -rf /home/tester
        mkdir -p /home/tester/zklua
        tar -x -C /home/tester/zklua
        chown -R tester:tester /home/tester' <"$2"
}
