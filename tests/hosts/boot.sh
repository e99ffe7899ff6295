#!/bin/sh
# Boots a container. Runs as process 1 of new namespaces, and prints its process id on the host.
# Arguments: the root of the image, the directory of the host, its name, the directory to show as /mnt, and the shared disks.
set -eu
image=$1 directory=$2 name=$3 shared=$4
shift 4
read -r pid _ </proc/self/stat
echo "$pid"
read -r _  # The harness connects the network meanwhile.
exec </dev/null >&2

mkdir -p "$directory/upper" "$directory/work" "$directory/root"
mount -t overlay -o "lowerdir=$image,upperdir=$directory/upper,workdir=$directory/work" overlay "$directory/root"
cd "$directory/root"
if [ ! -e "$directory/boot_id" ]; then
  echo "$name" >etc/hostname
  tr -d - </proc/sys/kernel/random/uuid >etc/machine-id
  cp "$shared/hosts" etc/hosts
  ln -s /dev/null etc/systemd/system/sys-fs-fuse-connections.mount  # It would show the connections of the host.
fi
cat /proc/sys/kernel/random/uuid >"$directory/boot_id"

# The container shares the kernel, so it may change only the settings of its own network.
mount -t proc proc proc
mount --bind -o ro proc/sys proc/sys
mount --bind /proc/sys/net proc/sys/net
[ ! -e proc/sysrq-trigger ] || mount --bind -o ro proc/sysrq-trigger proc/sysrq-trigger
mount --bind "$directory/boot_id" proc/sys/kernel/random/boot_id
mount -t sysfs -o ro sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup
mount --bind -o ro "$shared" mnt
mount -t tmpfs -o mode=755 tmpfs dev
cp -a /dev/null /dev/zero /dev/full /dev/random /dev/urandom /dev/tty "$@" dev
mkdir dev/pts
mount -t devpts -o newinstance,ptmxmode=666 devpts dev/pts
ln -s pts/ptmx dev/ptmx
pivot_root . media
umount --lazy /media
exec env -i container=holdfast setpriv --bounding-set "$DROPPED_CAPABILITIES" /lib/systemd/systemd
