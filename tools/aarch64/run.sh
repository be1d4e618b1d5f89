#!/usr/bin/env bash
# Usage: run.sh TEST
#
# Cross-compiles splitbrain for aarch64 Linux, and runs a test from tests.sh under QEMU.
# Needs Debian 12.
set -euo pipefail
cd "$(dirname "$0")/../.."
test=${1:?name a test from tools/aarch64/tests.sh}
target=aarch64-unknown-linux-gnu

if ! type aarch64-linux-gnu-gcc cpio xz >/dev/null 2>&1; then
    root=()
    [ "$(id -u)" = 0 ] || root=(sudo -n)
    "${root[@]}" true || { echo "installing GCC needs root: run 'sudo -v' first" >&2; exit 3; }
    "${root[@]}" apt-get update -q
    "${root[@]}" apt-get install -q -y gcc-aarch64-linux-gnu libc6-dev-arm64-cross cpio xz-utils
fi

# If rustup cannot download the target, conda-forge has it for a compiler of its own.
fallback=${XDG_CACHE_HOME:-$HOME/.cache}/splitbrain-tools/rust-aarch64
if [ -d "$fallback" ] || ! rustup target add $target; then
    export RUSTC=$fallback/bin/rustc
    [ -x "$RUSTC" ] || micromamba create --yes --quiet --channel conda-forge --prefix "$fallback" \
        --no-deps {rust,rust-std-x86_64-unknown-linux-gnu,rust-std-$target}=1.94
fi

export CARGO_TARGET_AARCH64_UNKNOWN_LINUX_GNU_LINKER=aarch64-linux-gnu-gcc
flags="-Copt-level=0 -Cdebug-assertions=off -Cstrip=symbols"
export CARGO_TARGET_AARCH64_UNKNOWN_LINUX_GNU_RUSTFLAGS=$flags
mkdir -p target/aarch64
cargo build --locked --target $target --target-dir target/aarch64 \
    --package splitbrain-cli --package splitbrain-machine \
    --bin splitbrain --example supervisor --test machines \
    --message-format json-render-diagnostics >target/aarch64/build.json

tools/aarch64/image.sh target/aarch64/image
[ "$test" = timer ] && kernel=old || kernel=new
tools/aarch64/boot.sh $kernel "$test"
