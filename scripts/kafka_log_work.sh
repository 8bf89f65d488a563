#!/usr/bin/env bash
# Compares the CPU time that ringlog and a Kafka broker need to recover and to compact the same logs.
# A round takes about four minutes.
#
# There is one log for each codec, with keyed JSON events in batches of 16 KiB. Each key comes twice
# on average, at random, so compaction rewrites nearly every batch. Both servers get copies of the
# same segments, in the page cache, and no record of a clean stop. Recovery is the CPU time of that
# start, less that of a start with empty logs. One more log is compacted first and does not count,
# so that the broker's cleaner is compiled.
#
# Usage: scripts/kafka_log_work.sh [ROUNDS]     (default: 3)
# RECORDS is the length of each log (default: 1500000). The program comes from RINGLOG_BIN_DIR
# (default: target/release). The data go to a temporary directory in SCRATCH (default: target).
set -euo pipefail
cd "$(dirname "$0")/.."
# shellcheck source=/dev/null
. scripts/kafka.sh
ringlog='' server_pid=''
prepare_comparison
rounds=${1:-3} records=${RECORDS:-1500000} port=$(free_ports)
topics=(warm-up lz4 snappy zstd gzip)

events() {
  awk -v count="$records" 'function below(n) { return int(rand() * n) }
    BEGIN {
      srand(1); split("viewed searched added ordered", actions); split("android ios linux", devices)
      for (i = 0; i < count; i++) {
        customer = below(count / 2)
        printf "customer-%07d|{\"event_id\":\"%08x%08x\",\"at_ms\":1800000%06d,\"action\":\"%s\",",
          customer, below(2^31), below(2^31), i / 4, actions[1 + below(4)]
        printf "\"customer\":%d,\"visit\":\"%08x%08x\",\"article\":{\"number\":%d,\"cents\":%d},",
          customer, below(2^31), below(2^31), below(50000), below(30000)
        printf "\"client\":{\"device\":\"%s\",\"app_version\":\"4.12.0\"},\"load_ms\":%d,",
          devices[1 + below(3)], below(800)
        print "\"currency\":\"USD\",\"schema_version\":2}"
      }
    }'
}

start() { # SYSTEM FOLDER
  case $1 in
    kafka) kafka_start "$2" "$port" log.cleaner.backoff.ms=200 ;;
    ringlog) ringlog_start "$2" "$port" 1 --busy-poll off ;;
  esac
}
stop() { kill "$server_pid" && { wait "$server_pid" || true; }; }
tool() { (kafka_exec "$1" --bootstrap-server "127.0.0.1:$port" "${@:2}") >>tools.log; }
cpu_ms() { awk -v hz="$(getconf CLK_TCK)" '{ print ($14 + $15) * 1000 / hz }' "/proc/$server_pid/stat"; }

# Leaves a stopped server with empty topics in the folder SYSTEM.
make_topics() { # SYSTEM
  start "$1" "$1"
  for topic in "${topics[@]}"; do
    tool org.apache.kafka.tools.TopicCommand --create --topic "$topic" --partitions 1 \
      --config min.cleanable.dirty.ratio=0.01
  done
  stop
}

make_logs() {
  cp -a ringlog source
  start ringlog source
  RINGLOG_SERVER=$(grep -om1 '127.0.0.1:[0-9]*' source/server.out)
  export RINGLOG_SERVER
  events >events.txt
  for topic in "${topics[@]}"; do
    "$ringlog" produce "$topic" --file events.txt -K '|' -z "${topic/warm-up/lz4}" --batch-bytes 16KiB
    "$ringlog" topic roll "$topic"
  done >>tools.log 2>&1
  stop
}

# Starts a copy of the server as after a crash, with the logs or without.
start_crashed() { # SYSTEM [with-logs]
  rm -rf run
  cp -a "$1" run
  rm -f run/data/.*shutdown run/data/*-checkpoint
  for topic in ${2:+"${topics[@]}"}; do
    cp "source/data/$topic-0"/*.{log,index,timeindex} "run/data/$topic-0"
  done
  sync
  start "$1" run
}

measure() { # SYSTEM
  local before
  start_crashed "$1"
  before=$(cpu_ms)
  kill_trees "$server_pid"
  start_crashed "$1" with-logs
  echo "recovery $1 $(($(cpu_ms) - before)) 0"
  for topic in "${topics[@]}"; do
    before=$(cpu_ms)
    tool org.apache.kafka.tools.ConfigCommand --alter --topic "$topic" \
      --add-config cleanup.policy=compact
    await_line "$server_pid" run/data/cleaner-offset-checkpoint "^$topic 0 $records$"
    echo "$topic $1 $(($(cpu_ms) - before)) $(cat "run/data/$topic-0"/*.log | wc -c)"
  done
  kill_trees "$server_pid"
}

make_topics kafka
make_topics ringlog
make_logs
for _ in $(seq "$rounds"); do
  for system in $(shuf -e ringlog kafka); do measure "$system"; done
done >results.txt

column() { awk -v work="$1" -v name="$2" -v at="$3" '$1 == work && $2 == name { print $at }' results.txt; }
median() { sort -g | awk '{ all[NR] = $1 } END { print all[int((NR + 1) / 2)] }'; }
printf '%-16s %10s %9s  %-24s %s\n' 'CPU ms' ringlog Kafka 'ratio in each round' 'MB left, ringlog / Kafka'
for work in recovery "${topics[@]:1}"; do
  ratios=$(paste <(column "$work" ringlog 3) <(column "$work" kafka 3) | awk '{ printf "%.2f ", $1 / $2 }')
  left="$(($(column "$work" ringlog 4 | median) / 1000000)) / $(($(column "$work" kafka 4 | median) / 1000000))"
  [ "$work" = recovery ] && label=$work left='' || label="compact $work"
  printf '%-16s %10d %9d  %-24s %s\n' "$label" "$(column "$work" ringlog 3 | median)" \
    "$(column "$work" kafka 3 | median)" "$ratios" "$left"
done
