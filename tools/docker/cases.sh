#!/bin/bash
# Usage: cases.sh CASE...
#
# Runs inside the virtual machine. Starts each case with Docker, and saves its page in /job/out.
set -euo pipefail
docker version --format 'Docker Engine {{.Server.Version}}'
docker load --quiet --input box.tar
docker load --quiet --input seeded.tar

for name; do
    cd "/job/tools/docker/cases/$name"
    log=/job/out/$name.log
    started=$SECONDS

    if docker-compose up --detach --pull never >"$log" 2>&1; then
        curl --silent --fail --retry 60 --retry-delay 3 --retry-all-errors \
            --output "/job/out/$name.txt" http://127.0.0.1:8000 || docker-compose logs >>"$log"
    fi

    docker-compose down --volumes --timeout 0 >>"$log" 2>&1
    echo "$name took $((SECONDS - started)) s"
    cat "/job/out/$name.txt" || cat "$log"
done
