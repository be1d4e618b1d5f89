# shellcheck shell=bash

start 'is the leader' splitbrain serve raft --port 24401
expect 0 'OK' redis-cli -p 24401 set a 1
expect 0 '2' redis-cli -p 24403 incr a
expect 0 '2' redis-cli -p 24402 get a
stop

start 'is the leader' splitbrain serve raft --id n1 --peers n1=127.0.0.1:24411 --data one \
    --record recordings
expect 0 'OK' redis-cli -p 24411 set a 7
start '' splitbrain serve raft --id n4 --listen 127.0.0.1:24414 --join 127.0.0.1:24411 --data one
expect 0 '' timeout 60 sh -c 'until redis-cli -p 24411 members | grep n4.*voter; do sleep 0.1; done'
expect 0 'n4' redis-cli -p 24411 members
expect 0 'monday.backup' splitbrain backup monday.backup --from 127.0.0.1:24411
expect 0 'monday.backup' splitbrain backup monday.backup --check
stop
expect 0 'n1' splitbrain replay recordings/n1-1.recording

start 'is the leader' splitbrain serve raft --id n1 --listen 127.0.0.1:24421 --data new \
    --restore monday.backup
expect 0 '7' redis-cli -p 24421 get a
stop

expect 0 'n4' splitbrain credentials keys --peers n4=10.0.0.4:7001
expect 0 'ann' splitbrain credentials keys --user ann --role read

# The page's certificates name addresses that this machine doesn't have.
expect 0 'password' splitbrain credentials local --peers n1=127.0.0.1:24431
password=$(awk 'NF { word = $NF } END { print word }' "$OUTPUT")
start 'is the leader' splitbrain serve raft --id n1 --peers n1=127.0.0.1:24431 --data safe \
    --credentials local
expect 0 'OK' redis-cli --tls --cacert local/ca.pem -h 127.0.0.1 -p 24431 -a "$password" set a 1
