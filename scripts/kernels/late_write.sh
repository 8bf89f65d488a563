#!/usr/bin/env bash
# In the guest: a killed server's O_DIRECT write that the device still holds must not overwrite
# what the next start replays.
#
# Usage: late_write.sh ext4|xfs
#
# dm-switch sends the segment's first block through dm-delay for one write, and then directly
# again, so that later writes overtake that one.
set -euo pipefail
fs=$1 drive=/dev/drive/data disk=/run/late
sectors=$(blockdev --getsz $drive)
modprobe --all dm-delay dm-switch
dmsetup create slow --table "0 $sectors delay $drive 0 0 $drive 0 20000 $drive 0 0"
dmsetup create switched --table "0 $sectors switch 2 8 0 $drive 0 /dev/mapper/slow 0"
route() { dmsetup message switched 0 set_region_mappings "$@"; }
route 0:0 "R1,$(printf %x $((sectors / 8 - 1)))"
wipefs --all --quiet /dev/mapper/switched
"mkfs.$fs" -q /dev/mapper/switched
mkdir -p $disk && mount /dev/mapper/switched $disk

serve() {
  ringlog serve --listen 127.0.0.1:0 --shards 1 --data-dir $disk/d --io direct \
    --flush-method journal --autotune off >/tmp/said 2>/tmp/log &
  server=$!
  until grep -qs '^listening on' /tmp/said; do
    kill -0 $server || { cat /tmp/log; exit 1; }
    sleep 0.2
  done
  RINGLOG_SERVER=$(sed -n 's/^listening on //p' /tmp/said)
  export RINGLOG_SERVER
  rm /tmp/said
}
append() { ringlog produce "$1" --acks durable --retries 0 >/dev/null 2>&1; }
is_delaying() { [ "$(dmsetup status slow | cut -d ' ' -f 5)" != 0 ]; }

serve
ringlog topic create t >/dev/null 2>&1
ringlog topic create warm >/dev/null 2>&1
until ringlog stats --json | grep -q '"journal_commits": *[1-9]'; do echo x | append warm; done
echo first | append t
sleep 3
block=$(filefrag -e -b4096 $disk/d/t-0/*.log | awk '$1 == "0:" { printf "%x", $4 }')
route "$block:1"
echo second | append t
for _ in $(seq 100); do
  if is_delaying; then break; fi
  sleep 0.1
done
route "$block:0"
seq -f 'acked-%g' 10 | append t
kill -9 $server
wait $server 2>/dev/null || true
is_delaying || { echo "FAILED late write on $fs: the device held no write at the kill"; exit 1; }
serve
while is_delaying; do sleep 0.2; done
served=$(ringlog consume t | grep -c '^acked-' || true)
kill $server
wait $server
umount $disk
dmsetup remove --retry switched slow
[ "$served" = 10 ] || { echo "FAILED late write on $fs: $served of 10 acked records are left"; exit 1; }
echo "ok     late write on $fs"
