# shellcheck shell=bash

# Only a database that has passed the fourth milestone is also compared with etcd.
solution=$CLONE/course/database/solutions/ledger
cp -r "$solution/src" .
cp "$solution/package.toml" Cargo.toml
cp "$solution/package.lock" Cargo.lock
expect 0 'passed' splitbrain check 3 4

expect 0 'Redis' splitbrain check benchmark
printed 'etcd'
