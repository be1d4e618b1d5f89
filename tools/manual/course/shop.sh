# shellcheck shell=bash

expect 0 'shop/lock/main.js' splitbrain reset shop-lock --language javascript

start 'curl' splitbrain serve shop-charge --port 24300
expect 0 'receipt' curl http://localhost:24300/payments -H 'Idempotency-Key: pay-7' \
    -H 'Content-Type: application/json' -d '{"amount": 30}' --noproxy '*'
stop

expect 1 'shop-charge' splitbrain check shop
start 'shop-errors' splitbrain watch shop-errors
stop

expect 1 'alert' splitbrain replay shop-billed
expect 1 'without sale' splitbrain replay shop-billed --without sale
expect 1 'alert' splitbrain replay shop-billed --original
expect 1 'alert' splitbrain replay shop-billed --drill crashes
expect 0 'Hint 1' splitbrain hint shop-billed

expect 0 'shop/charge/main.rs' splitbrain reset shop --language rust
