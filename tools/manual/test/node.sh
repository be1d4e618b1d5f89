# shellcheck shell=bash

# An optimized build would take minutes longer.
export CARGO_TARGET_DIR=$CLONE/target/manual CARGO_PROFILE_RELEASE_OPT_LEVEL=0

expect 0 '' cargo new hopeful
cd hopeful || exit
expect 0 '' cargo add --path "$CLONE/crates/splitbrain"
listing rust 1 >src/main.rs

expect 1 'SET-LOST' cargo run
expect 1 'SET-LOST' cargo run -- replay latest
expect 0 'holds in every run' cargo run -- explore --crashes 1 --expiries 2
expect 2 'state limit' cargo run -- explore --around-seed 7
expect 1 'SET-LOST' cargo run --release -- campaign --seeds 0..100 --out results
