# shellcheck shell=bash

expect 1 'LIN-' splitbrain chaos -w lin-kv --protocol redis --nodes 1 --spare 2 --time-limit 5 \
    --inject 'at=1 for=4 cut n1' --inject 'at=4 for=1 kill n1' \
    --order 'at=4.2 to=n2 adds=n2 removes=n1 REPLICAOF NO ONE' \
    --order 'to=n3 REPLICAOF 127.0.0.1 {peer-port:n2}' \
    --bin demos/servers/redis.sh -- '{id}' '{port}' '{data}' '{peer-port:n1}'
