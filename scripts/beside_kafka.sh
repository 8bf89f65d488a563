#!/usr/bin/env bash
# Asks a question file of scripts/peers/ of ringlog and of a Kafka broker, in interleaved trials.
# Both servers run on the first core and get the same requests over Kafka's protocol, from
# ringlog-bench on the other cores. A first run of the question, which does not count, warms the
# broker's JVM up. It takes about five minutes, and needs Java and Maven.
#
# Usage: scripts/beside_kafka.sh json|neighbours OUT_DIR [FLAGS of ringlog-bench run]
# The programs come from RINGLOG_BIN_DIR (default: target/release). The data go to a temporary
# directory in SCRATCH (default: target).
set -euo pipefail
self=$(realpath "$0")
question=$(dirname "$self")/peers/${1:-}.toml
if [ ! -f "$question" ] || [ $# -lt 2 ]; then
  echo "usage: beside_kafka.sh json|neighbours OUT_DIR [FLAG]..." >&2
  exit 1
fi
out=$(realpath -m "$2")
cd "$(dirname "$self")/.."
# shellcheck source=/dev/null
. scripts/kafka.sh
if [ -z "${IN_RENO_NAMESPACE:-}" ]; then
  # The namespace has only loopback, so the downloads come first.
  [ -n "$(kafka_missing)" ] || kafka_jars "$PWD/target/kafka"
  exec scripts/with_reno.sh "$self" "$1" "$out" "${@:3}"
fi
ringlog=''
prepare_comparison
cp "$question" .

# The question files name these two ports.
kafka_start kafka 19092 log.segment.delete.delay.ms=0
pin_server
ringlog_start ringlog 19094 1
pin_server
"$ringlog-bench" run "$1.toml" --dir . --rounds 12 --seconds 1 >/dev/null
"$ringlog-bench" run "$1.toml" --dir . --out "$out" "${@:3}"
