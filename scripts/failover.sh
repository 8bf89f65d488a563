#!/usr/bin/env bash
# Fails over between two servers under Java's and librdkafka's producers, groups and transactions.
# Each server reaches SeaweedFS through its own proxy, which adds 30 ms. With remote.acks nothing
# that was acked or read may be lost or doubled; without it, only the old owner's last two intervals
# may be lost. Every ack must have its record's offset, unless it is an asynchronous one of a batch
# that was repeated after a failover. No transaction may tear, and every client must continue
# without a restart.
#
# The servers have eight shards and two data directories, behind packaging/haproxy.cfg. The clients
# have their defaults, except that librdkafka's producers are idempotent, and that the one that sends
# offsets has a setting. They must be back within 10 s of a takeover.
# With FRONT=none they get both addresses instead, and the settings that they need then.
#
# The rounds take these kinds in turn. Then the standby is cut off, which must cause no takeover.
#   kill       SIGKILL
#   pause      SIGSTOP, and SIGCONT after the takeover
#   wipe       SIGKILL, and the data directory is deleted
#   cut        the owner loses the store until the clients have left
#   handover   SIGTERM, which must lose nothing
#   freeze     SIGSTOP until the clients have left; with FRONT=none that is slow, so only by KINDS
# In these three, which run only by KINDS, the store fails for both servers. The outages grow from 5 s
# in the first round to OUTAGE_S_MAX (60) in the last. The owner must stay, nothing may be lost, and
# the clients must be back within 10 s of the store.
#   refused    it refuses connections
#   silent     it takes requests, and never answers them
#   busy       it answers 503
#
# Variables: KINDS, PATIENCE_S (the longest wait), RDKAFKA_VERSION, JAVA_SETTINGS and
# RDKAFKA_SETTINGS (KEY=VALUE words; empty for the clients' defaults). REMOTE_ACKS=false must make
# the test fail. With UPGRADE_FROM, the absolute path of an older ringlog, the pair begins with
# that: the standby is upgraded under load, and the owner in the first round. A failed run keeps its
# logs.
#
# Needs: cargo build --release --workspace, or other programs in the directory RINGLOG_BIN_DIR
# Usage: scripts/failover.sh [ROUNDS]
set -euo pipefail
cd "$(dirname "$0")/.."
root=$PWD cache=$PWD/target/failover
. scripts/seaweedfs.sh
. scripts/kafka_clients/common.sh
. scripts/failover/pair.sh
rounds=${1:-12} interval_ms=500 patience_s=${PATIENCE_S:-90} front=${FRONT:-haproxy}
case $front in
  haproxy) shards=8 usual_kinds='kill pause wipe cut handover freeze'; export RETURN_MS_MAX=10000 ;;
  none) shards=2 usual_kinds='kill pause wipe cut handover' ;;
  *) echo "FRONT must be haproxy or none" >&2; exit 2 ;;
esac
read -ra kinds <<<"${KINDS:-$usual_kinds}"
[[ $rounds =~ ^[1-9][0-9]*$ ]] || { echo "usage: scripts/failover.sh [ROUNDS]" >&2; exit 2; }
ringlog=$(realpath -m "${RINGLOG_BIN_DIR:-target/release}/ringlog")
[ -x "$ringlog" ] || { echo "build first: cargo build --release --workspace" >&2; exit 2; }

need_programs python3
seaweedfs_install
[ -z "$(kafka_missing)" ] || skip "$(kafka_missing)"
[ "$front" = none ] || install_debian haproxy
install_jars
compile Failover
classpath=$cache/classes:$classpath version=${RDKAFKA_VERSION:-2.16.2}
python=$cache/venv-$version/bin/python
[ -x "$python" ] || python3 -m venv "$cache/venv-$version"
"$python" -m pip install --quiet --disable-pip-version-check "confluent-kafka==$version"

work=$(mktemp -d "$cache/run.XXXXXX")
cd "$work"
finish() {
  local status=$? job
  seaweedfs_stop
  for job in $(jobs -p); do kill_trees "$job"; done
  if [ "$status" = 0 ]; then rm -rf "$work"; else echo "the logs are in $work" >&2; fi
}
trap finish EXIT
trap 'exit 1' INT TERM

now_ms() { date +%s%3N; }
await() { # COMMAND...
  local deadline=$((SECONDS + patience_s))
  until "$@"; do
    [ "$SECONDS" -lt "$deadline" ] || { echo "timed out: $*" >&2; return 1; }
    sleep 0.2
  done
}

# ---- Servers: side 0 and side 1

start() { # SIDE
  local log=server$1.log
  [ ! -e "$log" ] || cat "$log" >>"server$1.earlier.log"
  : >"$log"
  "$program" serve --data-dir "data$1" --data-dir "second$1" \
    --shards "$shards" --autotune off --busy-poll off \
    --kafka "127.0.0.1:${kafka_ports[$1]}" --listen "127.0.0.1:$((kafka_ports[$1] + native_after))" \
    --metrics "127.0.0.1:$((port + $1))" "${advertised[@]}" \
    --standby --standby-after 3s --remote s3://ringlog/test \
    --remote-endpoint "http://127.0.0.1:$((port + 8 + $1))" --remote-interval "${interval_ms}ms" \
    --remote-lag-max "$((2 * interval_ms))ms" --retention-check-interval 1s >>"$log" 2>&1 &
  pids[$1]=$!
}
await_log() { await_line "${pids[$1]}" "server$1.log" "$2"; }
start_standby() { start "$standby"; await_log "$standby" 'the standby follows'; }
has_exited() { ! kill -0 "${pids[$1]}" 2>/dev/null; }
await_exit() { # SIDE STATUS
  local status=0
  await has_exited "$1"
  wait "${pids[$1]}" || status=$?
  [ "$status" = "$2" ] || fail "server $1 has exited with $status instead of $2"
}
require_same_owner() {
  if has_exited "$owner" || has_exited "$standby" || grep 'standby takes' "server$standby.log"; then
    fail "a server has stopped or taken over without cause"
  fi
}

# ---- Clients: NAME:ROLE:TOPICS, where @ stands for the library

if [ "$front" = none ]; then
  # Without this, a Java consumer can try the old owner's shards in turn for half a minute or more.
  : "${JAVA_SETTINGS=metadata.recovery.rebootstrap.trigger.ms=5000}"
  # Without this, librdkafka's send_offsets_to_transaction waits for a cached, dead coordinator.
  : "${RDKAFKA_SETTINGS=metadata.max.age.ms=1000}"
fi
export JAVA_SETTINGS=${JAVA_SETTINGS-} RDKAFKA_SETTINGS=${RDKAFKA_SETTINGS-}

workload=(
  @-producer:produce:@-plain
  @-producer-async:produce:@-plain-async
  @-txn:transact:@-txn
  '@-txn-mixed:transact:@-mixed,@-mixed-async'
  @-txn-async:transact:@-txn-async
  '@-group:consume:@-plain,@-txn,@-mixed'
  '@-group-async:consume:java-plain-async,rdkafka-plain-async'
  '@-copier:copy:@-plain,@-copy'
)
clients=("${workload[@]//@/java}" "${workload[@]//@/rdkafka}")
mapfile -t topics < <(printf '%s\n' "${clients[@]##*:}" | tr , '\n' | sort -u)

# True if the client has an ack or a commit for a record from after TIME, or has ended.
has_passed() { # CLIENT TIME
  tail -n 600 "${1%%:*}.events" 2>/dev/null | awk -v time="$2" \
    '$2 ~ /fatal|done/ || $2 ~ /ack|commit/ && $3 > time { found = 1 } END { exit !found }'
}
# A client that has stalled is left to the checker, and no later round waits for it.
awaited=("${clients[@]}")
have_passed() { # TIME
  local i
  for i in "${!behind[@]}"; do ! has_passed "${behind[i]}" "$1" || unset 'behind[i]'; done
  [ ${#behind[@]} = 0 ]
}
await_clients() { # TIME
  local behind=("${awaited[@]}") i
  await have_passed "$1" || echo "stalled: ${behind[*]%%:*}" >&2
  for i in "${!behind[@]}"; do unset 'awaited[i]'; done
  awaited=("${awaited[@]}")
}
are_quiet() { [ -z "$(find . -maxdepth 1 -name '*.events' -newermt '3 seconds ago')" ]; }

# ---- Rounds

fail_over() { # KIND
  local pid=${pids[owner]} fault_at takeover_at settled_at resumed_at
  require_same_owner
  fault_at=$(now_ms)
  resumed_at=$fault_at
  case $1 in
    kill) kill_trees "$pid" ;;
    wipe) kill_trees "$pid"; rm -r "data$owner" "second$owner" ;;
    pause | freeze) kill -STOP "$pid" ;;
    cut) kill -USR1 "${proxies[owner]}" ;;
    handover) kill -TERM "$pid" ;;
    *) fail "there is no kind of failover named $1" ;;
  esac
  await_log "$standby" '^kafka on'
  takeover_at=$(now_ms)
  case $1 in
    pause) resumed_at=$(now_ms); kill -CONT "$pid"; await_exit "$owner" 1 ;;
    handover) await_exit "$owner" 0 ;;
  esac
  settled_at=$(now_ms)
  await_clients "$settled_at"
  case $1 in
    freeze) kill -CONT "$pid"; await_exit "$owner" 1 ;;
    cut) kill -USR2 "${proxies[owner]}"; await_exit "$owner" 1 ;;
  esac
  echo "$1 $fault_at $takeover_at $settled_at $resumed_at $(now_ms)" >>rounds
  owner=$standby standby=$((1 - standby))
  start_standby
}

outlast() { # KIND SECONDS
  local fault_at back_at
  require_same_owner
  fault_at=$(now_ms)
  echo "$1" >outage
  sleep "$2"
  rm outage
  back_at=$(now_ms)
  await_clients "$back_at"
  require_same_owner
  echo "$1 $fault_at $back_at $back_at $fault_at $(now_ms)" >>rounds
}

cut_standby() {
  local at
  at=$(now_ms)
  kill -USR1 "${proxies[standby]}"
  sleep 7
  kill -USR2 "${proxies[standby]}"
  sleep 4
  require_same_owner
  echo "cut-standby $at $at $at $at $(now_ms)" >>rounds
}

seaweedfs_start "$work/s3"
choose_ports
owner=0 standby=1 pids=() proxies=() advertised=() program=${UPGRADE_FROM:-$ringlog}
bootstrap=127.0.0.1:${kafka_ports[0]},127.0.0.1:${kafka_ports[1]}
servers=127.0.0.1:$((kafka_ports[0] + native_after)),127.0.0.1:$((kafka_ports[1] + native_after))
if [ "$front" = haproxy ]; then
  bootstrap=127.0.0.1:${kafka_ports[2]} servers=127.0.0.1:$((kafka_ports[2] + native_after))
  advertised=(--advertise "$servers" --kafka-advertise "$bootstrap")
  start_haproxy ''
fi
for side in 0 1; do
  "$python" "$root/scripts/failover/proxy.py" $((port + 8 + side)) "${endpoint##*:}" 30 \
    >"proxy$side.log" 2>&1 &
  proxies+=($!)
  await_line $! "proxy$side.log" '^[0-9]+$'
done
start "$owner"
await_log "$owner" 'no owner yet'
# A new SeaweedFS can fail writes until it has created its volumes.
await "$ringlog" remote promote --data-dir "data$owner" --force >/dev/null
await_log "$owner" '^kafka on'
export RINGLOG_SERVER=$servers
await "$ringlog" topic list >>topics.log 2>&1
for topic in "${topics[@]}"; do
  # The other topics have their copy and their remote acks by default, except in an older version.
  acks=${REMOTE_ACKS:-${UPGRADE_FROM:+true}}
  [[ $topic != *-async ]] || acks=false
  "$ringlog" topic create "$topic" --partitions 2 ${UPGRADE_FROM:+--config remote.storage.enable=true} \
    ${acks:+--config "remote.acks=$acks"} --config segment.bytes=65536 --config retention.ms=-1 \
    --config local.retention.bytes=65536 --config file.delete.delay.ms=0 >>topics.log 2>&1
done
start_standby

kafka_exec Failover "$bootstrap" "${workload[@]//@/java}" >java.log 2>&1 &
"$python" "$root/scripts/failover/clients.py" "$bootstrap" "${workload[@]//@/rdkafka}" \
  >rdkafka.log 2>&1 &
await_clients 0
[ ${#awaited[@]} = ${#clients[@]} ] || fail "not all clients have started"
if [ "$program" != "$ringlog" ]; then
  kill -TERM "${pids[standby]}"
  await_exit "$standby" 0
  program=$ringlog
  start_standby
fi

for ((round = 0; round < rounds; round++)); do
  # The random part moves the fault within the interval.
  sleep "2.$RANDOM"
  kind=${kinds[round % ${#kinds[@]}]}
  printf '%4ds  round %d: %s\n' "$SECONDS" $((round + 1)) "$kind"
  case $kind in
    refused | silent | busy)
      outlast "$kind" $((5 + (${OUTAGE_S_MAX:-60} - 5) * round / (rounds > 1 ? rounds - 1 : 1))) ;;
    *) fail_over "$kind" ;;
  esac
done
cut_standby

touch stop
await are_quiet || true
readers=()
for topic in "${topics[@]}"; do
  "$ringlog" consume "$topic" --isolation read_committed --json >"$topic.json" &
  readers+=($!)
done
for reader in "${readers[@]}"; do wait "$reader"; done
"$python" "$root/scripts/failover/check.py" "$interval_ms" "${clients[@]}"
