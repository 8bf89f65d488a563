#!/usr/bin/env bash
# Runs Kafka's kafka-producer-perf-test against a real broker and against ringlog, in turns.
#
# ringlog runs with `--flush os`, which is what the broker promises. For each record size, both get a
# turn that is not counted, and each turn begins with a quarter of its records that are not timed.
# The table shows medians. The processor seconds are those of a whole turn, so compare them with its
# wall seconds: if the client has taken most of what the cores offer, the client is the limit.
#
# A turn writes at most 1 GB into target/, and its topic is deleted before the next one. The whole run
# writes 19 GB and takes about four minutes.
#
# Needs: cargo build --release --workspace
# Usage: scripts/beside_kafka_tools.sh [PRODUCER_SETTING=VALUE...]
#   SHAPES='BYTES:RECORDS ...', TURNS and SHARDS change the load; RINGLOG names the program.
#   SERVER=kafka puts a second broker in ringlog's place, which shows the noise.
set -euo pipefail
cd "$(dirname "$0")/.."
. scripts/kafka.sh
export LC_ALL=C
shapes=${SHAPES:-100:4000000 1000:1000000 100000:10000} turns=${TURNS:-3}
settings=(acks=all batch.size=262144 linger.ms=5 "$@")
ringlog=${RINGLOG:-target/release/ringlog} ours=ringlog
[ "${SERVER:-}" != kafka ] || ours=kafka-2

fail() { echo "$*" >&2; exit 1; }
[ -z "$(kafka_missing)" ] || fail "$(kafka_missing)"
[ $ours != ringlog ] || [ -x "$ringlog" ] || fail "build first: cargo build --release --workspace"
kafka_jars "$PWD/target/kafka"
work=$(mktemp -d "$PWD/target/kafka/beside.XXXXXX")
trap 'kill_trees $(jobs -p); rm -rf "$work"' EXIT

# These are the flags that Kafka's own scripts give to the broker and to its tools.
collector='-XX:+UseG1GC -XX:MaxGCPauseMillis=20 -XX:InitiatingHeapOccupancyPercent=35'
jvm_flags="$collector -Xms1g -Xmx1g"
declare -A ports pids
for server in kafka $ours; do
  ports[$server]=$(free_ports)
  if [ $server = ringlog ]; then
    ringlog_start "$work/$server" "${ports[$server]}" "${SHARDS:-2}" --flush os
  else
    kafka_start "$work/$server" "${ports[$server]}" log.segment.delete.delay.ms=100 \
      log.initial.task.delay.ms=100
  fi
  pids[$server]=$server_pid
done

# The next three functions work on the server that `server` names.
tool() { # JVM_FLAGS CLASS [ARGUMENTS]
  timeout --foreground -k 5 120 java $1 -cp "$classpath" "org.apache.kafka.tools.$2" \
    --bootstrap-server "127.0.0.1:${ports[$server]}" "${@:3}" >"$work/tool.log" 2>&1
}
ticks() { awk '{ print $14 + $15 }' "/proc/${pids[$server]}/stat"; }

# Prints records a second, p99 in ms, wall seconds, and processor seconds of client and server.
take_turn() { # TOPIC BYTES RECORDS
  local before TIMEFORMAT='%R %U %S'
  tool -XX:TieredStopAtLevel=1 TopicCommand --create --topic "$1" --partitions 4 || return
  before=$(ticks)
  { time tool "$collector -Xmx512m" ProducerPerformance --topic "$1" --throughput -1 \
    --payload-file "$work/payloads" --num-records "$3" --warmup-records $(($3 / 4)) \
    --command-property "${settings[@]}"; } 2>"$work/time" || return
  grep -q "^$3 records sent" "$work/tool.log" || return
  sed -nE 's/.*steady state records sent, ([0-9.]+) records.* ([0-9]+) ms 99th.*/\1 \2/p' \
    "$work/tool.log" | grep . | paste - "$work/time" |
    awk -v ticks=$(($(ticks) - before)) -v hz="$(getconf CLK_TCK)" \
      '{ print $1, $2, $3, $4 + $5, ticks / hz }' || return
  tool -XX:TieredStopAtLevel=1 TopicCommand --delete --topic "$1"
}

median() { cut -d ' ' -f "$2" "$work/$1.turns" | sort -g | sed -n "$(((turns + 1) / 2))p"; }

echo "$(nproc) cores, 4 partitions, ${settings[*]}, medians of $turns turns"
echo ' bytes  server    records/s     MB/s  ratio  p99 ms  wall s  client cpu s  server cpu s'
for shape in $shapes; do
  bytes=${shape%:*} order=(kafka $ours)
  # With --record-size the client draws a random number for each byte, and that would be the limit.
  head -c $((bytes * 12)) /dev/urandom | base64 -w "$bytes" >"$work/payloads"
  for turn in $(seq 0 "$turns"); do
    for server in "${order[@]}"; do
      take_turn "perf-$bytes-$turn" "$bytes" "${shape#*:}" >>"$work/$server.turns" ||
        fail "a turn of $server has failed: $(tail -n 20 "$work/tool.log")"
      [ "$turn" != 0 ] || rm "$work/$server.turns"
    done
    order=("${order[1]}" "${order[0]}")
  done
  for server in kafka $ours; do
    echo "$bytes $server $(median kafka 1)" $(for i in 1 2 3 4 5; do median $server $i; done) |
      awk '{ printf "%6d  %-8s %10.0f %8.1f %6.2f %7d %7.1f %13.1f %13.1f\n",
             $1, $2, $4, $4 * $1 / 1e6, $4 / $3, $5, $6, $7, $8 }'
  done
done
