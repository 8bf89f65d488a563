#!/usr/bin/env bash
# Measures how long one small transaction takes on ringlog, on a Kafka broker that flushes every
# append, and on one that never flushes, in interleaved trials on 127.0.0.1. Takes five minutes.
#
# A Java producer with its defaults, but linger.ms=0, begins a transaction, sends one record of 100
# bytes and commits, in a loop. For scale, another one sends lone records and waits for each ack. All
# servers have the same core, and the producer has the others.
#
# Usage: scripts/kafka_transaction_perf.sh [BROKER_SETTING=VALUE...]
# A broker waits 20 ms when a transaction begins before the last one's markers are written;
# add.partitions.to.txn.retry.backoff.ms=1 shortens that.
# The program comes from RINGLOG_BIN_DIR (default: target/release). The data go to a temporary
# directory in SCRATCH (default: target). DURATION is the time for warm-up and trials (default: 270 s).
# With much less, a broker on one core is still being compiled, which flatters ringlog.
set -euo pipefail
cd "$(dirname "$0")/.."
. scripts/kafka.sh
prepare_comparison

port=$(free_ports)
kafka_start flushing "$port" log.flush.interval.messages=1 "$@"
pin_server
kafka_start caching $((port + 2)) "$@"
pin_server
ringlog_start ringlog $((port + 4)) 1
pin_server

run_client $((${DURATION:-270} + 30)) "$kafka_tests/TransactionPerf.java" "${DURATION:-270}" \
  "127.0.0.1:$((port + 4))" "127.0.0.1:$port" "127.0.0.1:$((port + 2))"
