# shellcheck shell=bash

# In JavaScript, the shop needs no compiler.
expect 0 'main.js' splitbrain reset shop --language javascript
start 'shop-charge' splitbrain watch shop
stop
start 'store-log' splitbrain watch store
stop

expect 0 '1 passed' cargo test --bin lamport
cd store || exit
expect 0 'test result: ok' cargo test
