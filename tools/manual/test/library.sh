# shellcheck shell=bash

export CARGO_TARGET_DIR=$CLONE/target/manual

expect 0 '' cargo new --lib jobs
cd jobs || exit
expect 0 '' cargo add serde --features derive
expect 0 '' cargo add --dev --path "$CLONE/crates/splitbrain" --features seeded
listing toml 1 >>Cargo.toml

mkdir tests
for step in 1 2 3; do listing rust $step; done >tests/queue.rs
expect 101 'LIN-NO-ORDER' cargo test

sed -i 's/job != Job::Pop/true/' tests/queue.rs
expect 0 'the_broker_is_a_queue ... ok' cargo test

cd "$CLONE" || exit
expect 0 'doc/splitbrain/index.html' cargo doc -p splitbrain --all-features --open --no-deps
