#!/bin/bash
# Usage: build.sh [IMAGE...]
#
# Builds stand-ins for the official images from Debian's packages, so that no registry is needed.
# The caller points CONTAINERS_STORAGE_CONF at a store of its own.
set -euo pipefail
cd "$(dirname "$0")"

if ! podman image exists docker.io/library/debian:12-slim; then
    mmdebstrap --quiet --variant=apt bookworm - | podman import --quiet \
        --change 'ENV PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin' - \
        docker.io/library/debian:12-slim
fi
[ $# != 0 ] || set -- postgres:15 redis:7 node:18 alpine:3
for image; do
    buildah build --quiet --layers --format docker --tag "docker.io/library/$image" "${image%:*}"
done
