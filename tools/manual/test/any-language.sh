# shellcheck shell=bash

cp demos/python/splitbrain.py .
cp demos/python/broadcast.py broadcast
expect 0 'passed' splitbrain sim ./broadcast -w broadcast --faults partition,link --runs 1
expect 0 'passed' splitbrain campaign ./broadcast -w broadcast --faults partition --seeds 0..2 \
    --out results

start 'Ready' splitbrain serve broadcast --bin demos/python/broadcast.py --port 24500
exec 3<>/dev/tcp/127.0.0.1/24500
echo '{"type":"broadcast","message":7}' >&3
expect 0 'broadcast_ok' timeout 60 head -n 1 <&3
stop

expect 0 'correct' splitbrain test --exercise echo --bin demos/python/echo.py
