#!/bin/sh
# A Redis that syncs every write. n1 is the primary, and the others are its replicas.
#
# splitbrain chaos -w lin-kv --protocol redis --nodes 1 --spare 2 \
#     --bin demos/servers/redis.sh -- {id} {port} {data} {peer-port:n1}
id=$1 port=$2 data=$3 primary=$4

set -- --bind 127.0.0.1 --port "$port" --dir "$data" --save '' \
    --appendonly yes --appendfsync always --repl-diskless-sync-delay 0
[ "$id" = n1 ] || set -- "$@" --replicaof 127.0.0.1 "$primary"
exec redis-server "$@"
