#!/usr/bin/env bash
# Lets stock Kafka clients, and their own test suites, judge ringlog's Kafka listener.
#
# Each suite is a file in scripts/kafka_clients. It installs what it needs into target/kafka-clients,
# gets a server of its own on 127.0.0.1, and prints one line. A suite whose tools cannot be installed
# says so and is skipped. The tests in SUITE.exceptions are not run; each stands there with its
# reason. If any other test fails, the script fails, and the logs stay in target/kafka-clients/logs.
# If none fails but a suite was skipped, the script ends with 77.
#
# Needs: cargo build --release --workspace
# Usage: scripts/kafka_clients.sh [SUITE]...
#   SUITE           is kcat, librdkafka, librdkafka-consumer, franz-go, franz-go-tls, kafka-python, tools,
#                   security, kill, consumer-protocol, exactly-once, flink, mirror, move or placement
#                   (default: all)
#   ONLY=name,name  runs only these tests, even if they are exceptions; * matches any text
#   SERVER=kafka    tests a real broker instead, which shows whether a failure is the test's own
#   BROKER_SETTINGS holds further settings for that broker, as key=value with spaces between
#   RINGLOG=path    is the program to test (default: target/release/ringlog)
#   KEEP=1          also keeps the logs of tests that passed, and the servers' data
set -euo pipefail
# Each step runs in a shell of its own under `timeout`, so all variables and functions are exported.
set -a
cd "$(dirname "$0")/.."
root=$PWD suites=$PWD/scripts/kafka_clients cache=$PWD/target/kafka-clients
SERVER=${SERVER:-ringlog} ONLY=${ONLY:-} KEEP=${KEEP:-}
ringlog=$(realpath -m "${RINGLOG:-target/release/ringlog}")
. scripts/kafka.sh
. "$suites/common.sh"

refuse() { echo "$*" >&2; exit 2; }
[ $# -gt 0 ] || set -- kcat librdkafka librdkafka-consumer franz-go franz-go-tls kafka-python tools \
  security kill consumer-protocol exactly-once flink mirror move placement
for suite; do [ -f "$suites/$suite.sh" ] || refuse "there is no suite named $suite"; done
case $SERVER in
  ringlog) [ -x "$ringlog" ] || refuse "build first: cargo build --release --workspace" ;;
  kafka) ;;
  *) refuse "SERVER must be ringlog or kafka" ;;
esac

# Runs a function with a time limit, then kills what it has left in its process group.
limited() { # SECONDS FUNCTION [ARGUMENTS]
  local status=0
  timeout -v -k 5 "$1" bash -Eeuo pipefail -c \
    'trap "echo \"failed: \$BASH_COMMAND\" >&2" ERR; "$@"' step "${@:2}" </dev/null &
  wait $! || status=$?
  kill -9 -- -$! 2>/dev/null || true
  return "$status"
}

# Tells whether a test's name matches the first word of a line on standard input.
is_listed() { # TEST
  local pattern
  while read -r pattern _; do [[ $1 == $pattern ]] && return; done
  return 1
}

# Runs a test in an empty folder, and adds a line "outcome seconds name" to the results.
judge() { # TEST
  local folder=$work/${1//\//.} began=$SECONDS outcome=passed
  mkdir "$folder"
  cd "$folder"
  limited "$limit_s" run_test "$1" >test.log 2>&1 ||
    if [ $? = "$SKIPPED" ]; then outcome=skipped; else outcome=failed; fi
  echo "$outcome $((SECONDS - began)) $1" >>"$work/results"
  [ "$outcome" != passed ] || [ -n "$KEEP" ] || rm -rf "$folder"
}

servers_run() { local pid; for pid in $servers; do kill -0 "$pid" 2>/dev/null || return; done; }

judge_all() {
  local names name running=()
  mapfile -t names < <(list_tests)
  for name in "${names[@]}"; do
    if [ -n "$ONLY" ]; then
      is_listed "$name" <<<"${ONLY//,/$'\n'}" || continue
    elif is_listed "$name" < <(grep -hsv '^#' "$suites"/{"$suite","${suite%-tls}","${suite%-consumer}"}.exceptions); then
      echo "excepted 0 $name" >>"$work/results"
      continue
    fi
    while (($(jobs -pr | wc -l) >= at_once + $(wc -w <<<"$servers"))); do sleep 0.2; done
    servers_run || break
    judge "$name" &
    running+=($!)
  done
  [ ${#running[@]} = 0 ] || wait "${running[@]}"
}

# More than three failures are not put down to a busy machine.
judge_failed_again() {
  [ -n "$tries_again" ] && [ "$(count failed)" -le 3 ] && servers_run || return 0
  local name
  sed -i 's/^failed /repeated /' "$work/results"
  for name in $(awk '$1 == "repeated" { print $3 }' "$work/results"); do
    echo "     $suite: $name has failed, and is tried once more, alone"
    mv "$work/${name//\//.}"{,.first}
    judge "$name" &
    wait $!
  done
}

count() { grep -c "^$1 " "$work/results" || true; }

report() { # SECONDS_TO_INSTALL
  local faults
  faults=$(awk '$1 == "failed" { print "failed: " $3 }' "$work/results"
    servers_run || echo "the server has ended, so the remaining tests were not run"
    [ "$(count passed)" != 0 ] || echo "no test has passed")
  printf '%-4s %-12s %3d passed, %d failed, %d skipped themselves, %d exceptions; %d s + %d s to install\n' \
    "$([ -z "$faults" ] && echo OK || echo FAIL)" "$suite" "$(count passed)" "$(count failed)" \
    "$(count skipped)" "$(count excepted)" $((SECONDS - $1)) "$1"
  [ -z "$faults" ] || { sed 's/^/       /' <<<"$faults"; return 1; }
}

finish_suite() {
  [[ $? =~ ^(0|$SKIPPED)$ ]] || echo "       $suite has failed; its logs are in ${work#"$root"/}"
  kill_trees $(jobs -p)
  [ -n "$KEEP" ] || rm -rf "$work"/server*/data
}

install_all() { [ "$SERVER" != kafka ] || install_jars; install_tools; }

# Runs the suite that `suite` names. It needs a subshell, because the suites define the same names.
run_suite() {
  SECONDS=0 work=$cache/logs/$SERVER/$suite servers=''
  . "$suites/$suite.sh"
  rm -rf "$work"
  mkdir -p "$work"
  : >"$work/results"
  trap finish_suite EXIT
  if [ -n "$only_ringlog" ] && [ "$SERVER" != ringlog ]; then
    echo "SKIP $suite: it sets the server up with ringlog's commands"
    return
  fi
  if ! limited 900 install_all >"$work/install.log" 2>&1; then
    echo "SKIP $suite: NOTHING WAS TESTED, because its tools could not be installed:"
    tail -n 8 "$work/install.log" | sed 's/^/       /'
    exit "$SKIPPED"
  fi
  local installed=$SECONDS
  if [ -n "$ONLY" ]; then
    [ -n "$(list_tests | while read -r name; do
      ! is_listed "$name" <<<"${ONLY//,/$'\n'}" || echo "$name"; done)" ] || return 0
  fi
  start_suite
  judge_all
  judge_failed_again
  report "$installed"
}

trap 'kill_trees $(jobs -p)' EXIT
# The suites take turns. Side by side on two cores, they make tests miss their own deadlines.
status=0 has_skipped='' results=()
for suite; do
  results+=("$cache/logs/$SERVER/$suite/results")
  run_suite &
  wait $! || if [ $? = "$SKIPPED" ]; then has_skipped=1; else status=1; fi
done
[ "$status" != 0 ] || [ -z "$has_skipped" ] || exit "$SKIPPED"
[ -z "$ONLY" ] || grep -q . "${results[@]}" || refuse "no test was run for ONLY=$ONLY"
exit "$status"
