#!/usr/bin/env bash
# Sends odd and randomly changed batches in every codec. Java's consumer and librdkafka must read all
# that were acked, and get the same values as ringlog.
#
# Needs: kcat, Java and Maven; cargo build --release --workspace --bins --examples, or programs in
#        the directory RINGLOG_BIN_DIR
# Usage: scripts/acked_is_readable.sh [BATCHES_PER_CODEC]     (default: 50000)
set -euo pipefail
cd "$(dirname "$0")/.."
. scripts/skip.sh
. scripts/kafka.sh
need_programs kcat java mvn
bin=${RINGLOG_BIN_DIR:-$PWD/target/release}
kafka_jars "$PWD/target/kafka"

work=$(mktemp -d "$PWD/target/readable.XXXXXX")
port=$(free_ports)
bootstrap=127.0.0.1:$((port + 1))
"$bin/ringlog" serve --data-dir "$work/data" --listen "127.0.0.1:$port" --kafka "$bootstrap" \
  --shards 1 --flush os >"$work/serve.log" 2>&1 &
server=$!
trap 'kill "$server" || true; wait "$server" || true; rm -rf "$work"' EXIT
await_line "$server" "$work/serve.log" '^listening on'
"$bin/ringlog" topic create odd --server "127.0.0.1:$port" --config retention.ms=-1 >/dev/null
"$bin/examples/odd_batches" "$bootstrap" "${1:-50000}" >"$work/acked" 2>"$work/names" ||
  { tail -n 1 "$work/names" >&2; exit 1; }
count=$(wc -l <"$work/names")

status=0
check() { # CONSUMER COMMAND...
  if "${@:2}" 2>"$work/errors" | cmp - "$work/acked"; then
    echo "$1 reads all $count acked records"
  else
    echo "$1 does not read what was acked:" >&2
    head -n 20 "$work/errors" >&2
    status=1
  fi
}

check librdkafka timeout 120 kcat -q -C -b "$bootstrap" -t odd -e -c "$count"
check Java kafka_exec org.apache.kafka.tools.consumer.ConsoleConsumer --bootstrap-server "$bootstrap" \
  --topic odd --partition 0 --offset earliest --max-messages "$count" --timeout-ms 20000 \
  --formatter-property null.literal=
exit "$status"
