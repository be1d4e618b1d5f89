# shellcheck shell=bash

expect 0 '' splitbrain campaign raft --seeds 0..40 --part 1/2 --out results-1
expect 0 '' splitbrain campaign raft --seeds 0..40 --part 2/2 --out results-2
expect 0 '40 runs passed' splitbrain merge results-1 results-2

expect 0 'raft' splitbrain build raft
expect 0 '20 runs passed' ./raft campaign --seeds 0..20 --out built

start 'Server is ready' nats-server -js --addr 127.0.0.1 --port 24600 --store_dir nats
queue=nats://127.0.0.1:24600
expect 0 '' splitbrain campaign raft --seeds 0..20 --queue "$queue"
expect 0 'raft' splitbrain build raft --queue
expect 0 '20 runs passed' ./raft campaign --seeds 20..40 --queue "$queue" --out shared
