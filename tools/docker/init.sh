#!/bin/bash
# The virtual machine's first process. It starts Docker Engine, and runs /job/command as a user.
set -eu
export PATH=/job/bin:/usr/bin:/usr/sbin HOME=/home
busybox mount -t proc proc /proc
busybox mount -t sysfs sysfs /sys
busybox mount -t cgroup2 cgroup2 /sys/fs/cgroup
busybox mount -t tmpfs tmpfs /run
busybox mount --bind /run /var/run
mkdir /dev/pts
mkdir -m 1777 /dev/shm
busybox mount -t devpts devpts /dev/pts
ln -s /proc/self/fd /dev/fd
chmod 1777 /tmp
chown -R test:test /home /job
busybox ip link set lo up
modprobe --all overlay bridge br_netfilter veth

mkdir -p /usr/local/lib/docker/cli-plugins
ln -sf /job/bin/docker-compose /usr/local/lib/docker/cli-plugins
dockerd --group test >/job/out/dockerd.log 2>&1 &
engine=$!

# Clients can connect long before the engine has started, and wait for its response.
while kill -0 $engine && [ ! -S /run/docker.sock ]; do
    sleep 1
done

cd /job
status=0
setpriv --reuid=test --regid=test --clear-groups bash command || status=$?
echo $status >out/status
tar -cf /dev/vdb -C /job/out .
sync
busybox poweroff -f
