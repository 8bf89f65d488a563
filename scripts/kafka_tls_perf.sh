#!/usr/bin/env bash
# Runs kafka-producer-perf-test over TLS against a Kafka broker and ringlog on 127.0.0.1, in
# interleaved trials, and compares the rate and the server's CPU time. Takes up to 90 seconds.
#
# Both servers have the same certificate, cipher and core, and ack without a flush. The producer has
# the other cores. It sends records of 1000 bytes to one partition, with its default settings.
#
# Usage: scripts/kafka_tls_perf.sh [PRODUCER_SETTING=VALUE...]
# The program comes from RINGLOG_BIN_DIR (default: target/release). Up to 3.2 GB go to a temporary
# directory in SCRATCH (default: target). RECORDS is the size of a trial (default: 150000).
set -euo pipefail
cd "$(dirname "$0")/.."
. scripts/kafka.sh
prepare_comparison

make_certificates
cat server.key server.pem >keystore.pem
tls=(ssl.enabled.protocols=TLSv1.3 ssl.cipher.suites=TLS_AES_256_GCM_SHA384
  ssl.truststore.type=PEM "ssl.truststore.location=$PWD/ca.pem")
printf '%s\n' security.protocol=SSL "${tls[@]}" "$@" >producer.properties
# With --record-size, the tool draws every byte at random, and spends most of its time on that.
openssl rand -hex 500 >payload

port=$(free_ports)
broker=127.0.0.1:$port
kafka_start broker "$port" "listeners=SSL://$broker,CONTROLLER://127.0.0.1:$((port + 1))" \
  "advertised.listeners=SSL://$broker" listener.security.protocol.map=SSL:SSL,CONTROLLER:PLAINTEXT \
  inter.broker.listener.name=SSL ssl.keystore.type=PEM "ssl.keystore.location=$PWD/keystore.pem" \
  "${tls[@]}"
broker_pid=$server_pid
pin_server
ringlog_start ringlog $((port + 2)) 1 --flush os --tls-cert server.pem --tls-key server.key
"$ringlog" topic create perf --partitions 1 --tls-ca ca.pem \
  --server "$(sed -n 's/^listening on //p' ringlog/server.out)" >/dev/null
pin_server

run_client 75 "$kafka_tests/TlsPerf.java" 55 "${RECORDS:-150000}" \
  "$broker" "$broker_pid" "127.0.0.1:$((port + 2))" "$server_pid"
