#!/usr/bin/env bash
# Usage: run.sh cases [--write] [CASE...]
#        run.sh wallet SPLITBRAIN
#
# Runs a test under Docker Engine in QEMU. Needs an x86-64 computer with apt.
set -euo pipefail
cd "$(dirname "$0")/../.."
out=$PWD/target/docker
work=$out/work

# Checks that the stored pages are still Docker's, or replaces them.
cases() {
    local store=(diff) status=0
    if [ "${1:-}" = --write ]; then
        store=(cp)
        shift
    fi

    local names=("$@")
    [ $# != 0 ] || mapfile -t names < <(ls tools/docker/cases)

    python3 tools/docker/images.py "$work"
    tools/docker/boot.sh "$out/image" "$work" tools/docker/cases.sh "${names[@]}"

    for name in "${names[@]}"; do
        if ! "${store[@]}" "$work/out/$name.txt" "tools/docker/cases/$name/docker.txt"; then
            echo "Docker did not serve the stored page of $name"
            status=1
        fi
    done
    return $status
}

wallet() {
    mkdir -p "$work/bin" "$work/wallet"
    strip -o "$work/bin/splitbrain" "$1"
    cp demos/compose/{Dockerfile,app.py,compose.yaml,schema.sql} "$work/wallet"

    save_stand_ins
    tools/docker/boot.sh "$out/image" "$work" tools/docker/wallet.sh
}

save_stand_ins() {
    export CONTAINERS_STORAGE_CONF=$out/storage.conf BUILDAH_ISOLATION=chroot
    printf '[storage]\ndriver = "overlay"\ngraphroot = "%s"\nrunroot = "%s"\n' \
        "$out/graph" "$out/run" >"$CONTAINERS_STORAGE_CONF"

    if [ ! "$out/images.tar" -nt tools/docker/Dockerfile ]; then
        crates/cli/tests/machines/containers/build.sh postgres:15
        for name in debian postgres; do
            buildah build --quiet --squash --format docker --target $name --tag small-$name \
                tools/docker
        done

        podman save --quiet --multi-image-archive small-{debian,postgres} >"$out/images.partial"
        mv "$out/images.partial" "$out/images.tar"
    fi
    ln "$out/images.tar" "$work"
}

case ${1:-} in
cases | wallet) ;;
*)
    echo "name a test: cases or wallet" >&2
    exit 3
    ;;
esac

PATH=$PATH:/usr/sbin
keyring=/usr/share/keyrings/debian-archive-keyring.gpg
if ! type depmod mke2fs strip >/dev/null 2>&1 || [ ! -f $keyring ]; then
    root=()
    [ "$(id -u)" = 0 ] || root=(sudo -n)
    "${root[@]}" true || { echo "installing tools needs root: run 'sudo -v' first" >&2; exit 3; }
    "${root[@]}" apt-get update -q
    "${root[@]}" apt-get install -q -y binutils debian-archive-keyring e2fsprogs kmod
fi

rm -rf "$work"
mkdir -p "$work"
tools/docker/image.sh "$out/image"
"$@"
