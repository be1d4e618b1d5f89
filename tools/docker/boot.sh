#!/usr/bin/env bash
# Usage: boot.sh IMAGE WORK COMMAND...
#
# Boots the directory IMAGE from image.sh without a network, and runs a command in a copy of the
# directory WORK. What the command leaves in `out` is copied back, and its status is returned.
set -euo pipefail
image=$1 work=$2
tools=$(dirname "$0")
disks=$(mktemp -d)
trap 'rm -rf "$disks"' EXIT

rm -rf "$work/out" "$work/tools"
mkdir -p "$work/bin" "$work/tools" "$work/out"
cp -r "$tools" "$work/tools/docker"
printf '%q ' "${@:3}" >"$work/command"

# This is the Compose that resolves the files for `sim` in the other tests.
plugin='{{range .ClientInfo.Plugins}}{{if eq .Name "compose"}}{{.Path}}{{end}}{{end}}'
compose=$(command -v docker-compose || docker info --format "$plugin")
cp "$compose" "$work/bin/docker-compose"

tar -cf "$disks/in" -C "$work" .
truncate -s 1G "$disks/out"

qemu=$image/qemu
if [ -d "$qemu" ]; then
    export PATH=$qemu/usr/bin:$PATH QEMU_MODULE_DIR=$qemu/usr/lib/x86_64-linux-gnu/qemu
    export LD_LIBRARY_PATH=$qemu/usr/lib/x86_64-linux-gnu:$qemu/lib/x86_64-linux-gnu
fi

options='console=ttyS0 quiet panic=-1 mitigations=off root=/dev/nvme0n1 rootwait rw init=/init'

# With -icount, the guest's clock counts instructions, so a busy host cannot cause timeouts.
timeout --foreground 2h qemu-system-x86_64 -accel tcg -icount shift=1 -cpu Nehalem -m 4G \
    -nodefaults -nic none -L "$qemu/usr/share/qemu" -L "$qemu/usr/share/seabios" \
    -display none -serial stdio -no-reboot -device nvme,serial=root,drive=root \
    -drive "if=none,id=root,format=raw,snapshot=on,file=$image/root.img" \
    -drive "if=virtio,format=raw,readonly=on,file=$disks/in" \
    -drive "if=virtio,format=raw,file=$disks/out" \
    -kernel "$image/vmlinuz" -append "$options" </dev/null

tar -xf "$disks/out" -C "$work/out" --no-same-owner
exit "$(cat "$work/out/status" || echo 1)"
