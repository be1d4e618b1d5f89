#!/usr/bin/env bash
# Usage: boot.sh old|new TEST...
#
# Boots a kernel from image.sh without a network, and runs tests from tests.sh on what run.sh built.
set -euo pipefail
cd "$(dirname "$0")/../.."
out=$PWD/target/aarch64
files=$out/files
trap 'rm -rf "$files" "$out/initrd"' EXIT

# Prints the executable that Cargo built from a source file.
built() {
    grep -F "/crates/$1\"" "$out/build.json" | sed -n 's/.*"executable":"\([^"]*\)".*/\1/p'
}

# The test binary expects its files at the paths where it was compiled.
mkdir -p "$files/opt" "$files/home" "$files$PWD"
cp -r --parents crates/services/machine demos/wallet tools/aarch64 "$files$PWD"
cp "$(built cli/src/main.rs)" "$(built services/machine/examples/supervisor.rs)" "$files/opt"
cp "$(built services/machine/tests/machines.rs)" "$files/opt/machine-tests"
GOARCH=arm64 CGO_ENABLED=0 go build -o "$files/opt/go-service" \
    crates/services/machine/tests/programs/service.go

cat >"$files/init" <<EOF
#!/bin/sh
export PATH=/opt:/usr/bin:/usr/sbin HOME=/home
busybox mount -t proc proc /proc
busybox mount -t sysfs sysfs /sys
busybox mount -t devtmpfs dev /dev
mkdir -m 1777 /dev/shm
ln -s /proc/self/fd /dev/fd
chmod 1777 /tmp
busybox ip link set lo up
busybox insmod /overlay-\$(uname -r).ko
ldconfig
cd ${PWD@Q}
setpriv --reuid=test --regid=test --clear-groups sh tools/aarch64/tests.sh ${*:2}
busybox poweroff -f
EOF
chmod +x "$files/init"
(cd "$files" && find . | cpio --quiet --create --format=newc --owner=1000:1000) |
    cat "$out/image/root.cpio" - >"$out/initrd"

# With -icount, the guest's clock counts instructions, so a busy host cannot cause timeouts.
qemu=$out/image/qemu
PATH=$PATH:$qemu/usr/bin LD_LIBRARY_PATH=$qemu/usr/lib/x86_64-linux-gnu:$qemu/lib/x86_64-linux-gnu \
    timeout --foreground 1h qemu-system-aarch64 -accel tcg -machine virt -cpu neoverse-n1 -m 3G \
    -icount shift=2,sleep=off -nic none -display none -serial stdio -no-reboot \
    -kernel "$out/image/vmlinuz-$1" -initrd "$out/initrd" \
    -append 'quiet panic=-1 mitigations=off' </dev/null | tee "$out/$1.log"
grep -q '^All tests passed' "$out/$1.log"
