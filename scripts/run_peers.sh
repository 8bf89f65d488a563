#!/usr/bin/env bash
# Compares ringlog with a Kafka broker on the same machine, processor core and disk. The same load
# generator sends the same records to both. Takes about ten minutes.
# Needs Java and Maven, which downloads the broker's jars into target/kafka.
# Usage: scripts/run_peers.sh [DIR] [FLAGS of ringlog-bench run]
# DIR is a directory on the disk to measure (default: target/bench-data).
set -euo pipefail
cd "$(dirname "$0")/.."
. scripts/kafka.sh
missing=$(kafka_missing)
[ -z "$missing" ] || { echo "peers: skipped, because $missing"; exit 77; }
dir=${1:-target/bench-data}
shift || true
cargo build --release --workspace
bench=$PWD/target/release/ringlog-bench
mkdir -p "$dir"
kafka_jars "$PWD/target/kafka"
[ -n "${IN_RENO_NAMESPACE:-}" ] || exec scripts/with_reno.sh scripts/run_peers.sh "$dir" "$@"
work=$(mktemp -d "$dir/peers.XXXXXX")
broker=''
finish() {
  if [ -n "$broker" ]; then kill "$broker" 2>/dev/null || true; wait "$broker" 2>/dev/null || true; fi
  rm -rf "$work"
}
trap finish EXIT

# The broker must listen on the address in bench/experiments/peers.toml.
kafka_properties "$work/data" 127.0.0.1:19092 127.0.0.1:19093 >"$work/server.properties"
log=-Dlog4j2.configurationFile=$PWD/tests/kafka/log4j2.yaml
tool() { java "$log" -cp "$classpath" "$@"; }
tool kafka.tools.StorageTool format --standalone -t "$(tool kafka.tools.StorageTool random-uuid)" \
  -c "$work/server.properties" >"$work/broker.log" 2>&1
# ringlog runs on the first core that this process may use, so the broker gets the same one.
core=$(taskset -cp $$ | sed 's/.*: //; s/[,-].*//')
taskset -c "$core" java -Xms1g -Xmx1g "$log" -cp "$classpath" kafka.Kafka "$work/server.properties" \
  >>"$work/broker.log" 2>&1 &
broker=$!
for _ in $(seq 300); do
  if (exec 3<>/dev/tcp/127.0.0.1/19092) 2>/dev/null; then break; fi
  kill -0 "$broker" 2>/dev/null || { tail -n 20 "$work/broker.log" >&2; exit 1; }
  sleep 0.2
done
export RINGLOG_BENCH_PID=$broker
echo "== warming the broker up for ${WARM:-60} seconds"
"$bench" produce --kafka 127.0.0.1:19092 --batch 63 --connections 4 --window 4 --seconds "${WARM:-60}" \
  --dir "$dir" >/dev/null
out=results/$(date +%F)-peers
"$bench" run peers --dir "$dir" --out "$out" "$@"
echo "open $out/report.html"
