#!/bin/bash
# nginx_lua.sh SCRIPT SERVERS [ARGUMENT]: runs a Lua script inside a request to a new nginx, like an interpreter.
# In the script, `require "zklua"` returns resty.zklua, and `zk.connect()` returns the worker's client.
set -eu
here=$(dirname "$(realpath "$0")")
prefix=$(mktemp -d)
cp "$here/nginx.conf" "$prefix"
export SHARE_INTERPRETER=$here/nginx_lua.sh SHARE_SCRIPT=$1 SHARE_SERVERS=$2 SHARE_ARGUMENT=${3-}
SHARE_SCRIPT=$(realpath "$1")
sed -i "s|@PREFIX@|$prefix|" "$prefix/nginx.conf"
nginx -p "$prefix" -c nginx.conf -e stderr >&2 &
master=$!
trap 'kill -QUIT $master; wait $master; rm -rf "$prefix"' EXIT
until [ -s "$prefix/pid" ]; do
    kill -0 $master
    sleep 0.1
done
curl -sS --fail --unix-socket "$prefix/socket" http://localhost/
