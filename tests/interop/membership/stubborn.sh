#!/bin/bash
# stubborn.sh PATH: work that only SIGKILL stops. It appends the time to a file in $WORK_TIMES; see workers.py.
trap '' TERM
exec 3<> <(:) 4>>"$WORK_TIMES$1"
read -r now _ </proc/uptime
echo "start $1 $now $$"
while read -r now _ </proc/uptime; do
    echo "$now" >&4
    read -r -t 0.05 -u 3
done
