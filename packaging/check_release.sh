#!/usr/bin/env bash
# Makes a release on an x86-64 machine, and tests its tarballs:
#
#   1. `ringlog-bench quick` runs in a root that has nothing but the tarball's files.
#   2. The x86-64 server and the arm64 one, in QEMU, continue each other's log after a kill.
#
# Needs: root, kcat, and what release.sh and scripts/kernels.sh need
# Usage: packaging/check_release.sh [FLAG of ringlog-bench quick]...
set -euo pipefail
cd "$(dirname "$0")/.."
. scripts/skip.sh
need_root
need_programs kcat ip qemu-system-aarch64 cpio depmod
packaging/release.sh
(cd target/dist && sha256sum --check --quiet SHA256SUMS)

work=$(mktemp -d "$PWD/target/release-check.XXXXXX")
trap 'rm -rf --one-file-system "$work"' EXIT
for cpu in x86_64 aarch64; do
  mkdir "$work/$cpu"
  tar --extract --file target/dist/ringlog-*-$cpu-linux.tar.gz --strip-components=1 -C "$work/$cpu"
  grep -q 'aws-lc-sys' "$work/$cpu/share/doc/ringlog/THIRD-PARTY-NOTICES"
done

echo "== the benchmark, in an empty root"
# shellcheck disable=SC2016 # The inner shell expands them.
unshare --mount --net bash -ec 'root=$1; shift
  ip link set lo up
  mount --bind "$root" "$root"
  for dir in proc sys dev; do mkdir "$root/$dir" && mount --rbind "/$dir" "$root/$dir"; done
  exec env -i "$(command -v chroot)" "$root" /bin/ringlog-bench quick "$@"' - "$work/x86_64" "$@"

on_host() { # ROUND
  PATH=$work/x86_64/bin:$PATH scripts/kernels/continue_log.sh "$work/guest/data" "$1"
}

# The guest's data lies on its own drive, and a copy goes there and back.
in_guest() { # KERNEL ROUND
  truncate --size 4G "$work/guest/data.drive"
  # shellcheck disable=SC2016 # The guest's shell expands it.
  RINGLOG_BIN_DIR=$work/aarch64/bin scripts/kernels/guest.sh "$1" 4096 "$work/guest" bash -ec '
    mkfs.ext4 -qF /dev/drive/data && mount /dev/drive/data /tmp
    cp -a /run/out/data /tmp
    scripts/kernels/continue_log.sh /tmp/data "$1"
    rm -r /run/out/data && cp -a /tmp/data /run/out' - "$2"
}

echo "== one log on both architectures"
mkdir "$work/guest"
on_host 0
in_guest 6.1+arm64 1
on_host 2
in_guest 6.12+arm64-16k 3
on_host 4
echo "release: passed"
