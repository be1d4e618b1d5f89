# shellcheck shell=bash

expect 0 'passed' splitbrain sim raft --faults crash,partition --runs 20

cd demos/wallet || exit
expect 0 'passed' splitbrain sim system.toml --inject at=1 for=2 crash db --seeds 1..2

cd ../clusters/etcd || exit
expect 0 'passed' splitbrain sim safe.toml --seeds 1..2 \
    --inject at=1 for=4 partition between etcd-1 and etcd-2,etcd-3 \
    --inject at=8 for=2 power-cut etcd
