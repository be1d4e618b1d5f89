#!/bin/sh
# Runs the named tests inside the virtual machine, as an unprivileged user.
set -u

# Usage: expect STATUS TEXT ARGUMENTS...
expect() {
    expected=$1 text=$2 status=0
    shift 2
    splitbrain "$@" >output 2>&1 || status=$?
    tail -n 24 output
    [ $status = "$expected" ] && grep -q "$text" output
}

# The supervisor's tests, except those that take several minutes each under emulation.
machines() {
    SPLITBRAIN_EXAMPLES=/opt machine-tests --skip closed_sockets --skip a_rename_needs \
        --skip flow_control --skip only_stalls
}

# A small subset of `machines`, for use while you work on the port.
quick() {
    SPLITBRAIN_EXAMPLES=/opt machine-tests cycle_counter portable private_files
}

# Go, Node.js and Redis exchange the same bytes in two runs.
runtimes() {
    for run in first second; do
        expect 0 digest sim tools/aarch64/system.toml --calm --seed 0 --json
        grep digest output >$run
    done
    busybox cmp first second
}

# The wallet's bug is found, and its replay lists the same calls at the same times.
wallet() {
    expect 1 ONCE-DUPLICATE sim demos/wallet/system.toml \
        --short-runs --faults lost-response --shrink 0
    expect 1 ONCE-DUPLICATE replay --events 5000
    sed '/^$/q' output >replayed
    sed '/^$/q' .splitbrain/runs/latest/story.txt | busybox cmp - replayed
    echo "The replay matches all $(grep -c . replayed) rows."
}

# Simulation also works on a kernel that cannot trap the CPU's timer, with a warning.
timer() {
    SPLITBRAIN_EXAMPLES=/opt machine-tests --nocapture portable from_the_seed 2>output
    grep -m 1 'Linux 6.12' output
}

failures=0
for test; do
    echo "Running $test on $(uname -srm)"
    (set -e; $test)
    failures=$((failures + $?))
done
[ $failures = 0 ] && echo "All tests passed"
