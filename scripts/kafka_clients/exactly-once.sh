# shellcheck shell=bash disable=SC2034,SC2154 # kafka_clients.sh shares its variables with the suites.
# Exactly-once jobs get a kill -9, and so does their server, while tests/kafka/ExactlyOnce.java
# checks every record of their output. Each test has a server of its own.
#
# KILLS says how often the server is killed, and how often the job (default: 20; 6 for MirrorMaker
# and Flink, which start slowly). Half of these kills hit both at once.

at_once=3 limit_s=1200
jars=$cache/exactly-once

install_tools() {
  install_jars
  install_maven "$jars" org.apache.kafka:{kafka-streams,connect-mirror}:4.4.0
  classpath="$jars/*:$classpath" compile Kill ExactlyOnce StreamsSums Copiers
}
start_suite() { :; }

# Leaves the job paused in a transaction. Those of MirrorMaker are so short that most kills miss them.
pause_in_transaction() { # PID
  for _ in {1..500}; do
    kill -STOP "$1"
    sleep 0.1
    ask open
    ((reply == 0)) || return 0
    kill -CONT "$1"
    sleep "0.00$((RANDOM % 10))"
  done
}

# The function JOB must become the job's process. In its last run `is_last` is set.
through_kills() { # KILLS JOB ARGUMENTS of ExactlyOnce.java
  local kills=${KILLS:-$1} port job='' is_last='' round open=0 victims
  port=$(free_ports)
  start_server "$PWD/server" 2 "$port" --kafka-any-replication
  classpath=$cache/classes:$classpath driver_start ExactlyOnce "$bootstrap" "${@:3}"
  # The first reply comes when the topics are there.
  ask open
  for round in $(seq $((3 * ((kills + 1) / 2)))); do
    [ -n "$job" ] || { "$2" >>job.log 2>&1 & job=$!; }
    ask progress "$job"
    echo "round $round: $reply"
    ((round % 3 == 1 || open > 0)) || pause_in_transaction "$job"
    case $((round % 3)) in
      1) victims=("$server_pid") ;;
      2) victims=("$job") ;;
      0) victims=("$server_pid" "$job") ;;
    esac
    kill -9 "${victims[@]}"
    wait "${victims[@]}" || true
    ((round % 3 == 2)) || start_server "$PWD/server" 2 "$port" --kafka-any-replication
    ((round % 3 == 1)) || { job=''; ask open; open=$((open + reply)); }
  done
  ask stop
  is_last=yes "$2" >>job.log 2>&1 &
  ask finish
  echo "$reply; $open of the job's $kills kills left a transaction open"
  ((open > 0)) || fail "no kill has fallen into a transaction"
}

# The copier ends when it has caught up, so it gets a backlog, and small transactions until its last run.
copier() { # [FLAGS]
  local size=10
  [ -z "$is_last" ] || size=1000
  kafka_exec org.apache.kafka.tools.TransactionalMessageCopier --broker-list "$bootstrap" \
    --input-topic input --input-partition 0 --output-topic output --consumer-group copiers \
    --transactional-id copier --transaction-size "$size" --transaction-timeout 10000 \
    --enable-random-aborts "$@"
}
copier_in_a_group() { copier --group-mode --use-group-metadata; }

test_copier_in_a_group() { through_kills 20 copier_in_a_group output copies 4 50000; }
test_copier() { through_kills 20 copier output copies 1 50000; }

copiers() {
  local size=10
  [ -z "$is_last" ] || size=1000
  classpath=$cache/classes:$classpath kafka_exec Copiers "$bootstrap" "$size"
}
test_copiers_with_the_consumer_protocol() {
  export RINGLOG_GROUP_SESSION_TIMEOUT=3s RINGLOG_GROUP_HEARTBEAT_INTERVAL=200ms
  through_kills 20 copiers output copies 4 50000
}

streams() {
  classpath="$cache/classes:$jars/*:$classpath" kafka_exec "-Djava.io.tmpdir=$PWD" StreamsSums "$bootstrap"
}
test_streams() { through_kills 20 streams output sums 4 0; }

# The server is both clusters. On ringlog, Connect's topics keep their default of three replicas.
mirror_maker() {
  cat >mirror.properties <<END
clusters = from, to
from.bootstrap.servers = $bootstrap
to.bootstrap.servers = $bootstrap
from->to.enabled = true
from->to.topics = input
to.exactly.once.source.support = enabled
dedicated.mode.enable.internal.rest = true
listeners = http://127.0.0.1:$((port + 5))
to.offset.flush.interval.ms = 200
to.scheduled.rebalance.max.delay.ms = 0
from.plugin.discovery = service_load
to.plugin.discovery = service_load
emit.heartbeats.enabled = false
sync.topic.acls.enabled = false
sync.topic.configs.enabled = false
END
  [ "$SERVER" = ringlog ] || grep 'replication.factor' "$suites/mirror.properties" >>mirror.properties
  classpath="$classpath:$jars/*" kafka_exec org.apache.kafka.connect.mirror.MirrorMaker mirror.properties
}
test_mirror_maker() { through_kills 6 mirror_maker from.input copies 4 0; }
