# shellcheck shell=bash disable=SC2034,SC2154 # kafka_clients.sh shares its variables with the suites.
# Java, librdkafka and franz-go as members of one group with group.protocol=consumer (KIP-848).
# members/checker.py requires that no partition has two owners, no record is skipped, and no acked
# commit is lost. Each test has a server of its own. KEEP=1 keeps the results in its test.log.
#
# KILLS says how often the server is killed, and how often a member (default: 20). WAIT_S says for
# how long members wait in the middle of a rolling change (default: 70, beyond clients' timeouts).

at_once=1 limit_s=1200 only_ringlog=yes
python=$cache/confluent-kafka/bin/python

install_tools() {
  install_jars
  compile Member
  [ -x "$python" ] || python3 -m venv "$cache/confluent-kafka"
  "$python" -m pip install --quiet --disable-pip-version-check confluent-kafka==2.16.2
  shopt -s inherit_errexit
  local tree
  tree=$(installed franz-go)
  go build -C "$tree" -o "$cache/franz-member" "$suites/members/franz.go"
}
start_suite() { :; }

start_group() { # PARTITIONS RECORDS_PER_SECOND
  start_server "$PWD/server" 2
  tool TopicCommand --create --topic orders --partitions "$1"
  : >events
  coproc driver { exec "$python" "$suites/members/checker.py" "$bootstrap" "$@"; }
  exec {driver_in}>&"${driver[1]}" {driver_out}<&"${driver[0]}"
}
report_on() { ask "$@"; echo "$reply"; }

# The number selects the client.
start_member() { # NUMBER PROTOCOL
  case $(($1 % 3)) in
    0) classpath=$cache/classes:$classpath kafka_exec Member "$bootstrap" "$2" "m$1" & ;;
    1) "$python" "$suites/members/rdkafka.py" "$bootstrap" "$2" "m$1" & ;;
    2) "$cache/franz-member" "$bootstrap" "$2" "m$1" & ;;
  esac >>events 2>>"m$1.log"
  members[$1]=$!
}
stop_member() { kill "${members[$1]}"; wait "${members[$1]}"; }

start_crowd() { # COUNT
  local names
  mapfile -t names < <(seq -f 'c%g' "$1")
  "$cache/franz-member" "$bootstrap" consumer "${names[@]}" >>events 2>>crowd.log &
  crowd=$!
}

# The server dies while the new member joins, or about when the dead member's session expires.
test_kills() {
  export RINGLOG_GROUP_SESSION_TIMEOUT=8s RINGLOG_GROUP_HEARTBEAT_INTERVAL=500ms
  local round victim
  start_group 24 100
  for victim in {0..5}; do start_member "$victim" consumer; done
  report_on balanced 6
  for round in $(seq "${KILLS:-20}"); do
    victim=$((round % 6))
    kill -9 "${members[victim]}"
    wait "${members[victim]}" || true
    echo "m$victim killed" >>events
    start_member "$victim" consumer
    sleep "$((RANDOM % 2 * 7 + RANDOM % 2)).$((RANDOM % 10))"
    kill -9 "$server_pid"
    wait "$server_pid" || true
    start_server "$PWD/server" 2 "${bootstrap#*:}"
    report_on balanced 6
    ask progress
  done
  report_on finish
}

test_rolling_change_and_back() {
  local protocol number
  start_group 20 100
  for number in {0..4}; do start_member "$number" classic; done
  report_on balanced 5
  for protocol in consumer classic; do
    for number in {0..4}; do
      stop_member "$number"
      start_member "$number" "$protocol"
      report_on balanced $((number < 4 ? 4 - number : 5))
      # One member of each client waits by now.
      ((number != 2)) || sleep "${WAIT_S:-70}"
      ask progress
    done
    tool consumer.group.ConsumerGroupCommand --list --type "$protocol" | expect 1 '^billing '
  done
  report_on finish
}

# Each partition gets a record every half second. The first 30 s are a warm-up.
test_one_of_100_joins_and_leaves() {
  local number
  start_group 1000 2000
  start_crowd 99
  ask balanced 99
  ask progress 60
  for number in 0 1 2 0 1 2; do
    measure_change 99 0 true
    if ((number == 0)); then
      # On two cores the start of a JVM delays everything, so it is measured apart from its join.
      touch hold
      measure_change 99 0 start_member 0 consumer
      measure_change 100 10 rm hold
    else
      measure_change 100 10 start_member "$number" consumer
    fi
    measure_change 99 10 stop_member "$number"
  done
  report_on finish
}

measure_change() { # MEMBERS MOVES COMMAND...
  ask mark
  ask progress
  "${@:3}"
  ask balanced "$1"
  ask progress 12
  ask moves "$2"
  echo "${*:3}: $reply"
}

# The server's CPU time for 30 s in which members join, share 1,000 idle partitions, and leave.
test_ten_times_the_members_cost_at_most_twelve_times_the_cpu() {
  local count before
  start_group 1000 0
  for count in 10 100 1000 10 100 1000 10 100 1000; do
    before=$(cpu_ms)
    start_crowd "$count"
    sleep 30
    ask balanced "$count"
    kill "$crowd"
    wait "$crowd"
    echo "$count $before $(cpu_ms)"
  done >cpu
  awk '{ all[$1] += $4 - $2; own[$1] += $5 - $3
      print $1 " members: " $4 - $2 " ms, of which the coordinator took " $5 - $3 }
    END { for (n = 10; n < 1000; n *= 10) if (all[10 * n] > 12 * all[n] || own[10 * n] > 12 * own[n]) exit 1 }' cpu
}

# Prints the CPU time of the server, and that of its coordinator's thread.
cpu_ms() {
  local thread own=0
  if thread=$(grep -slx groups /proc/"$server_pid"/task/*/comm); [ -n "$thread" ]; then
    read -r own _ <"${thread%comm}schedstat"
  fi
  awk -v hz="$(getconf CLK_TCK)" -v own="$own" '{ print ($14 + $15) * 1000 / hz, own / 1e6 }' \
    "/proc/$server_pid/stat"
}
