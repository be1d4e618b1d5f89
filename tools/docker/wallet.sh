#!/bin/bash
# Runs inside the virtual machine. Takes the wallet from its Compose file to a replayed bug, with
# every command in splitbrain's own container, as on a Mac.
set -euo pipefail
export SPLITBRAIN_CONTAINER=always

# Usage: expect STATUS TEXT ARGUMENTS...
expect() {
    local status=0
    echo "splitbrain ${*:3}"
    splitbrain "${@:3}" 2>&1 </dev/null | tee /job/out/output || status=$?
    [ $status = "$1" ]
    grep -q "$2" /job/out/output
}

record() {
    local log=/job/out/recorder recorder url
    touch $log

    # A background job would otherwise ignore Ctrl-C.
    env --default-signal=INT splitbrain init system.toml --record >$log 2>&1 </dev/null &
    recorder=$!
    tail --follow --pid=$recorder $log &

    until url=$(grep -om 1 'http://localhost:[0-9]*' $log); do
        kill -0 $recorder
        sleep 2
    done
    curl --silent --show-error --fail "$url/charge" \
        --json '{"id": "7c9e6679-7425-40de-944b-e07fc1f90ae7", "amount": 10}'

    kill -INT $recorder
    wait $recorder
    grep -q 'Saved 1 request' $log
}

docker load --quiet --input images.tar
docker tag localhost/small-postgres postgres:15
docker tag localhost/small-debian debian:12-slim
docker tag localhost/small-debian debian:13-slim

cd wallet
expect 0 system.toml init system.toml

# A check that is added after the visit would repeat the setup, which is slow under emulation.
cat >>system.toml <<'END'

[test]
time = "500ms"

[checks]
charged-once = { exactly-once = "POST /charge", id = "id", sql = "select id from charges" }
END

record
expect 1 ONCE-DUPLICATE sim system.toml --threads 1 --short-runs --faults lost-response --shrink 0
expect 1 identical replay 1

# The commands ran in containers, which are gone, and their results belong to the user.
docker volume inspect splitbrain >/dev/null
[ -z "$(docker ps --all --quiet)" ]
[ -f .splitbrain/runs/latest/system-recipe.json ]
[ -z "$(find . ! -user test)" ]
