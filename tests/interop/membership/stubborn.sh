#!/bin/sh
# stubborn.sh PATH: work that only SIGKILL stops; see workers.py.
trap '' TERM
echo "child $1 $$"
exec sleep 3600
