# The steps that the cases of systemd_spec.lua share. Only the guest runs this file.
set -e
trap '[ $? = 0 ] || { echo "failed: $BASH_COMMAND"; journalctl -n 25 -o cat; }' EXIT
cd /share
export ZKLUA_SERVER=127.0.0.1:2181
OVERRIDE=/etc/systemd/system/zklua-server.service.d/override.conf
STOCK=/var/lib/private/zklua-server

# Assertions. `set -e` ignores a command that starts with `!`.

fail() { echo "$*" && exit 1; }
not() { ! "$@" || fail "succeeded, but should fail: $*"; }
equal() { [ "$1" = "$2" ] || fail "expected '$1', got '$2'"; }
eventually() {
    local end=$((SECONDS + 90))
    until "$@"; do
        ((SECONDS < end)) || fail "timed out: $*"
        sleep 0.5
    done
}

# Observations.

property() { systemctl show --value -p "$1" zklua-server; }
logged() { journalctl --sync && journalctl -u zklua-server -o cat --since "@$(</run/case_start)" | grep -e "$1"; }
affected() { bash "upgrade/check_$1.sh" 2>&1 | grep .; }
has_node() { equal "$1" "$(zklua get "/$1")"; }
has_lines() { [ -e "$2" ] && (($(wc -l <"$2") >= $1)); }
needs_password() { # SERVER
    equal SESSIONCLOSEDREQUIRESASLAUTH "$(zklua -s "$1" create /anybody 2>&1 | sed -E 's/^zklua: ([A-Z]+).*/\1/; q')"
    zklua -s "$1" --auth @/etc/zklua/password create /authenticated
}
does_not_start() { ! systemctl start zklua-server || fail "it started, with these nodes: $(zklua ls /)"; }
keeps() { systemctl restart zklua-server; has_node "$1"; }
# A failed assertion of the unit runs no process, and schedules no automatic restart.
has_refused() {
    equal inactive "$(property ActiveState)"
    journalctl --sync
    journalctl -b -u zklua-server -o cat -n 1 | grep 'Assertion failed'
}
refuses() { systemctl stop zklua-server; does_not_start; has_refused; }
data_device() { findmnt -no SOURCE -T "$1/version-2"; }

# Actions.

add_node() { zklua create "/$1" "$1"; }
install_package() { dpkg -i "$1"/zklua_*.deb && echo "$1" >/root/installed; } # old | new
override() { cat "$@" >$OVERRIDE && systemctl daemon-reload; }
no_override() { rm $OVERRIDE && systemctl daemon-reload; }
switch_from() { bash <(sed "/^from=/c from=$1 to=\$stock" upgrade/switch.sh); } # DATA_DIR
zoo_cfg() { printf '%s\n' clientPort=2181 "$@" >/etc/zookeeper/zoo.cfg; }
data_disk() { echo "$1 /var/lib/zookeeper $2,nofail" >>/etc/fstab; } # SOURCE 'TYPE OPTIONS'
find_disk() { udevadm trigger --settle -c add /dev/vdb; }
stock_disk() {
    mount /dev/vdb /mnt; find /mnt -mindepth 1 -delete; mkdir /mnt/lost+found; chown root: /mnt; umount /mnt
    echo "/dev/vdb $STOCK ext4 defaults,nofail" >>/etc/fstab
    systemctl daemon-reload
    find_disk
}
data_directory() { install -d -o zookeeper -g zookeeper "$@"; }

prepare_machine() {
    echo '127.0.0.1 zk1 zk2 zk3' >>/etc/hosts
    install -D -m 600 -t /etc/zklua secrets/*
    install bin/* /usr/local/bin
    cp units/* new/outbox.service /etc/systemd/system
    echo "ExecStart=$(<new/lock.sh)" >>/etc/systemd/system/fetchmail.service
    mkdir "${OVERRIDE%/*}"
    [ ! -d /etc/zookeeper ] || cp /etc/zookeeper/conf/zoo.cfg /root/stock.cfg
    : >/root/installed
}

# Undoes the previous case, which is much faster than a boot, and installs the package.
begin() { # old | new
    systemctl stop zklua-server zookeeper outbox fetchmail.{timer,service} var-lib-zookeeper.mount 2>/dev/null || true
    umount -qA /dev/vdb || true
    systemctl reset-failed
    rm -rf $OVERRIDE /etc/systemd/system/*.wants/{zklua-server,zookeeper,outbox,fetchmail}.* /usr/sbin/policy-rc.d \
        /var/lib/{,private/}{zklua-server,fetchmail} /var/lib/zklua-server{-cfg,.old*} /tmp/zookeeper /srv/* \
        /var/lib/zookeeper/{version-2,data,zklua.*} /etc/zookeeper/zoo.cfg
    sed -i '/zookeeper\|zklua-server/d' /etc/fstab
    [ ! -d /etc/zookeeper ] || cp /root/stock.cfg /etc/zookeeper/conf/zoo.cfg
    if [ "$(</root/installed)" = "$1" ]; then systemctl daemon-reload; else install_package "$1" >/dev/null; fi
    echo "$EPOCHREALTIME" >/run/case_start
}

# Follows the two steps of a text that says how to move data out of a private /tmp.
rescue() { # FILE
    local target
    target=$(tr -d '`' <"$1" | grep -oP 'replace /tmp with \K[-/\w]+')
    sed -i "s|=/tmp|=$target|" /etc/zookeeper/conf/zoo.cfg
    bash -ec "$(awk '/^pid=|kill -STOP/, /systemctl restart/' "$1")"
}

# Returns when a run of the timer holds its lock and hangs.
hang_timer() {
    touch /run/hang
    systemctl enable --now fetchmail.timer
    eventually test -e /run/hanging
}
timer_runs() {
    eventually has_lines 3 /run/statuses
    systemctl stop fetchmail.timer
    equal '0 0 0' "$(head -n 3 /run/statuses | xargs)"
}
