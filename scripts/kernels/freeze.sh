#!/usr/bin/env bash
# In the guest: `fsfreeze` must return while a server takes durable appends on ext4.
#
# A freeze waits for the ring's O_DIRECT write until the shard takes its completion. If the shard
# then waits for the freeze in a write of its own, no signal ends the deadlock.
set -euo pipefail
FREEZES=30 TIMEOUT_S=60 drive=/dev/drive/data disk=/run/frozen
[[ $HOSTNAME = guest && -b $drive ]] || { echo "run this with: scripts/kernels.sh freeze" >&2; exit 2; }

# After a deadlock, the guest's last `sync` could hang too, so this powers it off.
fail() {
  cp /tmp/log /run/out/server.log
  echo "FAILED freeze on ext4: $1" >/dev/console
  echo 1 >/run/out/exit-code
  echo o >/proc/sysrq-trigger
  sleep infinity
}
await() { # FAILURE COMMAND...
  local deadline=$((SECONDS + TIMEOUT_S))
  until "${@:2}"; do
    [ $SECONDS -lt $deadline ] || fail "$1 within $TIMEOUT_S s"
    sleep 0.2
  done
}
has_ended() { ! kill -0 "$1" 2>/dev/null; }
commits() { ringlog stats --json | grep -oPm 1 '"journal_commits": *\K[0-9]+' | head -n 1; }
has_committed_since() { [ "$(commits)" -gt "$1" ]; }

# Writes are delayed, so that a commit outlasts a request on the emulated CPU, as on a real one.
mkfs.ext4 -q $drive
modprobe dm-delay
dmsetup create slow --table "0 $(blockdev --getsz $drive) delay $drive 0 0 $drive 0 100"
mkdir $disk
mount -o noinit_itable /dev/mapper/slow $disk

ringlog serve --listen 127.0.0.1:0 --shards 1 --data-dir $disk/d --autotune off >/tmp/said 2>>/tmp/log &
server=$!
await "the server did not start" grep -qs '^listening on' /tmp/said
RINGLOG_SERVER=$(sed -n 's/^listening on //p' /tmp/said)
export RINGLOG_SERVER
ringlog topic create t -p 6 >>/tmp/log 2>&1 || fail "the topic was not created"
python3 -uc 'import time
for key in range(10**9): print(f"{key}:record"); time.sleep(0.02)' 2>/dev/null |
  ringlog produce t -K : --acks durable --no-idempotence --in-flight 256 --linger 0s >>/tmp/log 2>&1 &
producer=$!
await "no append was committed" has_committed_since 0

for round in $(seq $FREEZES); do
  fsfreeze --freeze $disk &
  freezer=$!
  await "freeze $round did not return" has_ended $freezer
  wait $freezer || fail "freeze $round was refused"
  fsfreeze --unfreeze $disk || fail "thaw $round was refused"
  await "no append was committed after thaw $round" has_committed_since "$(commits)"
done
kill $producer || fail "the producer ended early"
kill $server
wait $server || fail "the server did not stop cleanly"
echo "ok     $FREEZES freezes on ext4"
