#!/usr/bin/env bash
# Checks whether a disk is ready for a benchmark: it looks for settings that distort the results and
# prints how to change them. The script itself changes nothing without one of these flags:
#   --trim        tells the device which blocks are free (fstrim), so that it writes like a new one
#   --fill SIZE   writes a file of this size and deletes it: many devices are faster at first
# Usage: scripts/prepare_device.sh DIR [--trim] [--fill 100G]
set -euo pipefail
dir=${1:?"usage: scripts/prepare_device.sh DIR [--trim] [--fill SIZE]"}
shift
trim='' fill=''
while [ $# -gt 0 ]; do
  case $1 in
    --trim) trim=yes ;;
    --fill) fill=${2:?"--fill needs a size, such as 100G"}; shift ;;
    *) echo "unknown flag: $1" >&2; exit 2 ;;
  esac
  shift
done
mkdir -p "$dir"

ok() { printf 'ok    %s\n' "$*"; }
look() { printf 'LOOK  %s\n' "$*"; }

read -r source fs options < <(findmnt -no SOURCE,FSTYPE,OPTIONS --target "$dir")
case $fs in
  ext4 | xfs | btrfs) ok "$fs on $source" ;;
  *) look "$fs on $source: results from this file system say nothing about a disk" ;;
esac
case ,$options, in
  *,discard,*) look "mounted with discard: deleting files delays other writes; use fstrim" ;;
  *,nobarrier,* | *,barrier=0,*) look "mounted without barriers: a power cut takes flushed data" ;;
  *) ok "mount options: $options" ;;
esac

disk=$(lsblk -nso NAME,TYPE "$source" 2>/dev/null | awk '$2 == "disk" { print $1 }' | tr -dc 'a-z0-9\n' | tail -n 1)
queue=/sys/block/${disk:-none}/queue
if [ -d "$queue" ]; then
  scheduler=$(sed 's/.*\[\(.*\)\].*/\1/' "$queue/scheduler")
  case $scheduler in
    none) ok "I/O scheduler none" ;;
    *) look "I/O scheduler $scheduler: on NVMe try: echo none | sudo tee $queue/scheduler" ;;
  esac
  ok "write cache: $(cat "$queue/write_cache"), fua $(cat "$queue/fua")"
else
  look "no block device found behind $source"
fi

governor=/sys/devices/system/cpu/cpu0/cpufreq/scaling_governor
if [ -r "$governor" ] && [ "$(cat "$governor")" != performance ]; then
  look "CPU governor $(cat "$governor"): try: sudo cpupower frequency-set -g performance"
fi
if grep -q hypervisor /proc/cpuinfo; then
  look "virtual machine: others on the same host can disturb the results"
fi
busy=$(awk '{ print ($1 > 0.5) ? $1 : "" }' /proc/loadavg)
if [ -n "$busy" ]; then look "load $busy: stop other programs"; else ok "no other load"; fi
free=$(df --output=avail -B1G "$dir" | tail -n 1 | tr -d ' ')
if [ "$free" -lt 80 ]; then look "$free GiB free: set --max-write to less"; else ok "$free GiB free"; fi
echo "ringlog-bench says beforehand how much it will write. --max-write limits it."

if [ -n "$trim" ]; then
  mount=$(findmnt -no TARGET --target "$dir")
  echo "trimming $mount"
  sudo -n fstrim -v "$mount" 2>/dev/null || fstrim -v "$mount"
fi
if [ -n "$fill" ]; then
  echo "writing $fill to $dir/fill, which is deleted afterwards"
  trap 'rm -f "$dir/fill"' EXIT
  count=$(($(numfmt --from=iec "$fill") >> 20))
  dd if=/dev/urandom of="$dir/fill" bs=1M count="$count" oflag=direct status=progress
fi
