# shellcheck shell=bash disable=SC2034,SC2154 # kafka_clients.sh shares its variables with the suites.
# The kills of exactly-once.sh for a Flink job, which continues from its latest checkpoint each time.

. scripts/kafka_clients/exactly-once.sh
jars=$cache/flink

install_tools() {
  install_jars
  install_maven "$jars" org.apache.flink:flink-{clients,connector-base}:2.2.1 \
    org.apache.flink:flink-connector-kafka:5.0.0-2.2
  classpath="$jars/*:$classpath" compile Kill ExactlyOnce FlinkSums
}

flink() {
  local latest
  mkdir -p checkpoints
  # A checkpoint is complete when it has this file. Their numbers continue from run to run.
  mapfile -t latest < <(find checkpoints -name _metadata | sort -t - -k 2,2n | tail -n 1)
  # The connector brings its own version of Kafka's client, which comes first.
  classpath="$cache/classes:$jars/*:$classpath" kafka_exec FlinkSums "$bootstrap" "${latest[@]}"
}

test_flink() {
  local BROKER_SETTINGS=transaction.max.timeout.ms=3600000
  through_kills 6 flink output sums 4 0
}
