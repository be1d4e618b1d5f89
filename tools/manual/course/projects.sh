# shellcheck shell=bash

expect 0 'kept/' splitbrain reset store-log

cp "$CLONE/course/replication/solution.rs" exercises/replication/replication.rs
expect 0 'correct' splitbrain check replication
expect 0 'passed' splitbrain chaos replication --for 3s

expect 0 '' splitbrain adopt storage
expect 0 'TODO store-machine' splitbrain adopt one-group --interface
expect 0 'replication' splitbrain reset store-replicas --carry
expect 0 '' splitbrain adopt one-group
expect 0 'passed' splitbrain chaos store --for 3s
