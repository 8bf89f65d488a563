#!/usr/bin/env bash
# In the guest: runs the lines of /run/out/checks as a plain user with 8 MiB of locked memory, on a
# new file system. Each line has a name, a tab and a command, whose output goes to /run/out/NAME.log.
#
# Usage: as_user.sh ext4|xfs BUILD_DIR        (BUILD_DIR is target, or target/TRIPLE)
set -euo pipefail
fs=$1 build=$2 disk=/run/disk repo=$(readlink /run/out/repo)
wipefs --all --quiet /dev/drive/data
"mkfs.$fs" -q /dev/drive/data
mkdir $disk && mount /dev/drive/data $disk

# The test programs know the repository's path, and write below it. So it appears there again, with
# its top directory, engine and target/tmp on the drive, and with no private directory above it.
mkdir -p $disk/tmp $disk/repo/{engine,"$build"/{tmp,debug}}
chmod 1777 $disk/tmp $disk/repo $disk/repo/{engine,"$build"/tmp}
for dir in docs scripts src tests "$build/debug"; do
  [ -d "/run/repo/$dir" ] || continue
  mkdir -p "$disk/repo/$dir" && mount --bind "/run/repo/$dir" "$disk/repo/$dir"
done
# The tests start the build in RINGLOG_BIN_DIR. Their own is too slow for emulated CPUs.
own=$disk/repo/$build/debug/ringlog
[ ! -e "$own" ] || mount --bind /run/bin/ringlog "$own"
mount -t tmpfs -o mode=755 top "/$(echo "$repo" | cut -d / -f 2)"
mount --bind $disk/tmp /tmp
mkdir -p "$repo" && mount --rbind $disk/repo "$repo"
cd "$repo"

ulimit -l 8192
ulimit -Sn 1024 && ulimit -Hn 524288
failed=0
while IFS=$'\t' read -r name command; do
  began=$SECONDS result='ok    '
  setpriv --reuid=nobody --regid=nogroup --clear-groups bash -o pipefail -c "$command" \
    </dev/null >/run/check.log 2>&1 || result=FAILED failed=1
  # An emulated drive that stops answering shows only in the kernel's log.
  [ "$result" != FAILED ] || dmesg | tail -n 30 >>/run/check.log
  cp /run/check.log "/run/out/$name.log"
  echo "$result $name on $fs, $((SECONDS - began)) s"
done </run/out/checks
exit $failed
