#!/usr/bin/env bash
# Gives ringlog-bench emulated drives whose bandwidth, sync time and write cache are known. Fails
# unless its sustained rates lie within 15 % of the truth, and a soak confirms what it advises.
#
# Needs: root, /dev/fuse, loop devices, 8 GiB of free memory, and cargo build --release --workspace
# Usage: scripts/known_drives.sh [CHECK]...
#   CHECK  is slow-sync, low-bandwidth, small-cache, journal, soak, quick, new-blocks, hotcold or
#          replay (default: all, which takes about 35 minutes)
set -euo pipefail
cd "$(dirname "$0")/.."
. scripts/skip.sh
need_root
need_programs python3 unshare losetup mkfs.ext4
[ -e /dev/fuse ] || skip "there is no /dev/fuse"
# The mounts end with their namespace, even if the run is killed.
exec unshare --mount python3 -B scripts/known_drives/judge.py "$@"
