#!/usr/bin/env bash
# Usage: image.sh DIRECTORY
#
# Downloads QEMU, a kernel and Docker Engine from Debian's archive, and makes a disk image in
# DIRECTORY. It installs nothing and doesn't need root.
set -euo pipefail
mkdir -p "$1"
cd "$1"
[ ! -f root.img ] || exit 0
rm -rf apt qemu root
mkdir -p apt/lists/partial
touch apt/status

# Usage: unpack DESTINATION APT-ARGUMENTS...
unpack() {
    mkdir -p "$1" apt/archives/partial
    apt-get -qq -o Debug::NoLocking=1 -o Dir::Cache="$PWD/apt" \
        install --download-only --no-install-recommends "${@:2}"
    for package in apt/archives/*.deb; do
        dpkg-deb --fsys-tarfile "$package" |
            tar -x -C "$1" --keep-directory-symlink --exclude=./usr/share/{doc,man,locale,i18n}
    done
    rm -r apt/archives
}

command -v qemu-system-x86_64 >/dev/null || unpack qemu qemu-system-x86

# The engine comes from Debian 13, because the one in Debian 12 is too old for `subpath`.
keyring=/usr/share/keyrings/debian-archive-keyring.gpg
echo "deb [signed-by=$keyring] http://deb.debian.org/debian trixie main" >apt/sources.list
trixie=(-o Dir::Etc::SourceList="$PWD/apt/sources.list" -o Dir::Etc::SourceParts=/dev/null
    -o Dir::State::Lists="$PWD/apt/lists" -o Dir::State::Status="$PWD/apt/status"
    -o Dir::Cache="$PWD/apt")
apt-get -qq "${trixie[@]}" update

mkdir -p root/usr/{bin,lib,lib64,sbin} root/{dev,home,proc,run,sys,tmp,var/lib/docker,job}
ln -s usr/{bin,lib,lib64,sbin} root
unpack root "${trixie[@]}" bash busybox coreutils curl dash diffutils docker-buildx docker-cli \
    docker.io findutils grep kmod libc-bin liblzma5 sed tar util-linux
ln -s iptables-nft root/usr/sbin/iptables
ln -s ip6tables-nft root/usr/sbin/ip6tables
printf 'root:x:0:0::/root:/bin/sh\ntest:x:1000:1000::/home:/bin/sh\n' >root/etc/passwd
printf 'root:x:0:\ntest:x:1000:\n' >root/etc/group
echo '127.0.0.1 localhost' >root/etc/hosts
echo 'nameserver 127.0.0.1' >root/etc/resolv.conf

# This kernel has drivers for NVMe and ext4 built in, so it needs no initial RAM disk.
kernel=$(apt-cache "${trixie[@]}" depends linux-image-cloud-amd64 | sed -n 's/ *Depends: //p')
apt-get -qq "${trixie[@]}" download "$kernel"
dpkg-deb --fsys-tarfile linux-image-*.deb | tar -x -C root --keep-directory-symlink
mv root/boot/vmlinuz-* vmlinuz
rm linux-image-*.deb
depmod --basedir root "${kernel#linux-image-}"

# The rest of the machine comes from boot.sh, as an archive on the second disk.
cat >root/init <<'END'
#!/bin/sh
busybox mount -t devtmpfs dev /dev
/sbin/modprobe --all virtio_pci virtio_blk
tar -xf /dev/vda -C /job && exec /job/tools/docker/init.sh
END
chmod +x root/init

mke2fs -q -t ext4 -O ^has_journal -E no_copy_xattrs -d root root.partial 16G
mv root.partial root.img
rm -rf apt root
