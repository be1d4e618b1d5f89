# shellcheck shell=bash

start 'shop-charge' splitbrain watch shop
stop
start 'store-log' splitbrain watch store
stop

expect 0 '1 passed' cargo test --bin lamport
cd store || exit
expect 0 'test result: ok' cargo test
