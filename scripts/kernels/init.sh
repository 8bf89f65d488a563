#!/bin/busybox sh
# shellcheck shell=dash
# The first process of guest.sh's machine: mounts the host's files, runs the command, powers off.
export PATH=/bin
/bin/busybox --install -s /bin
for module in /*.ko; do insmod "$module"; done
options=trans=virtio,version=9p2000.L,msize=1048576
mount -t 9p -o "$options,ro,cache=loose" host /host
mount -t proc proc /host/proc
mount -t sysfs sys /host/sys
mount -t cgroup2 cgroup /host/sys/fs/cgroup
mount -t devtmpfs dev /host/dev
mount -t tmpfs run /host/run
mkdir /host/dev/shm /host/dev/pts /host/dev/drive /host/run/out
mount -t tmpfs shm /host/dev/shm
mount -t devpts pts /host/dev/pts
mount -t 9p -o "$options" out /host/run/out
ln -s /proc/self/fd /host/dev/fd
for name in repo kernel bin; do
  mkdir "/host/run/$name"
  mount -o bind "/host$(readlink "/host/run/out/$name")" "/host/run/$name"
done
[ "$(uname -m)" = x86_64 ] || mount -o bind /host/run/kernel/usr /host/usr
mount -t tmpfs tmp /host/tmp
ip link set lo up
hostname guest

cat >/host/run/start <<'END'
export PATH=/run/bin:/usr/sbin:/usr/bin HOME=/tmp MODPROBE_OPTIONS="-d /run/kernel" DM_DISABLE_UDEV=1
modprobe --all nvme virtio_blk crc32c_generic ext4 xfs
for drive in /run/out/*.drive; do
  [ -e "$drive" ] || continue
  name=$(basename "$drive" .drive)
  until serial=$(grep -ls "^$name *$" /sys/block/{nvme*/device,vd*}/serial | grep .); do sleep 0.2; done
  ln -s "/dev/$(echo "$serial" | cut -d / -f 4)" "/dev/drive/$name"
done
cd /run/repo && bash /run/out/command 2>&1 | cat
echo "${PIPESTATUS[0]}" >/run/out/exit-code
sync
echo 0 >/proc/sys/kernel/printk
echo o >/proc/sysrq-trigger
while :; do :; done
END
exec switch_root /host /bin/bash /run/start
