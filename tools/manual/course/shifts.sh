# shellcheck shell=bash

expect 0 'status' splitbrain watch shift --seed 1000003 < <(printf 'status\nlogs error\n')

cd shifts/1000003 || exit
expect 0 'Finished' cargo check
expect 0 'test result: ok' cargo test
