#!/usr/bin/env bash
# Tests that a real Kafka broker and ringlog finish each other's transactions. They take turns on
# one data directory and one address, while the Java producers live on. This is the last part of
# scripts/kafka_interop.sh.
#
#   1. One server commits a transaction, aborts one, and stops cleanly with three still ongoing. The
#      other must hide these, and then commit, abort and fence them.
#   2. One server leaves a commit and an abort prepared, with some of their markers missing. The
#      other must complete both by itself.
#
# Each transaction writes to two partitions and commits an offset for the group of its own name.
# After each stop, `ringlog dump` must print what kafka-dump-log prints.
#
# Usage: scripts/kafka_interop_transactions.sh [KEEP_DIR]
# The program comes from RINGLOG_BIN_DIR (default: target/release). With KEEP_DIR, the data directory
# and the logs are written there and not removed.
set -eEuo pipefail
shopt -s nullglob
keep=${1:+$(realpath -m "$1")}
cd "$(dirname "$0")/.."
. scripts/kafka.sh
missing=$(kafka_missing)
[ -z "$missing" ] || { echo "kafka interop: skipped, because $missing"; exit 77; }
ringlog=$(realpath "${RINGLOG_BIN_DIR:-target/release}/ringlog")
kafka_jars "$PWD/target/kafka"
[ target/kafka/classes/Interop.class -nt tests/kafka/Interop.java ] ||
  javac -proc:none -cp "$classpath" -d target/kafka/classes tests/kafka/Interop.java

work=${keep:-$(mktemp -d "$PWD/target/kafka/run.XXXXXX")}
mkdir -p "$work"
cd "$work"
finish() {
  local started
  mapfile -t started < <(jobs -p)
  kill_trees "${started[@]}"
  [ -n "$keep" ] || rm -rf "$work"
}
trap finish EXIT
ok() { printf 'OK %4ds  %s\n' "$SECONDS" "$*"; }
fail() { grep -v NetworkClient server.log helper.log | tail -n 30 >&2; echo "FAIL      $*" >&2; exit 1; }
trap 'fail "line $LINENO: $BASH_COMMAND"' ERR

port=$(free_ports)
# The internal topics have a broker's default of 50 partitions, so both must hash the names alike.
start() { # broker|ringlog
  server=$1
  if [ "$1" = ringlog ]; then
    ringlog_start "$work" "$port" 2
  else
    # Producers still dial the port of ringlog's second shard, so the controller must not have it.
    local controller=127.0.0.1:$((port + 2))
    kafka_start "$work" "$port" {offsets.topic,transaction.state.log}.num.partitions=50 \
      "listeners=PLAINTEXT://127.0.0.1:$port,CONTROLLER://$controller" \
      "controller.quorum.bootstrap.servers=$controller"
  fi
}
stop() {
  kill "$server_pid"
  wait "$server_pid" || true
  [ -e data/.kafka_cleanshutdown ] || fail "$server did not stop cleanly"
  dumps_are_equal
}

# ---- What readers must see

ids=()
: >committed
write() { # ID PARTITION
  ids+=("$1")
  ask write "$1" ledger 0 "$2"
}
commit() { # ID
  ask commit "$1"
  echo "$1" >>committed
}

# Prints the values of the committed records, and the groups that have an offset.
visible() {
  ask consume ledger records committed
  sed -E 's/.*"value":"([^"]*)".*/record \1/' records
  for id in "${ids[@]}"; do
    ask offset "$id"
    [ "$reply" = none ] || echo "offset $id $reply"
  done
}

# Markers are written after a commit is answered, so this waits for them.
only_committed_is_visible() { # WHAT
  awk '{ for (i = 0; i < 4; i++) print "record", $1; print "offset", $1, 7 }' committed | sort >expected
  for _ in $(seq 20); do
    visible >found
    sort found | cmp -s expected - && { ok "$server $1 ($(wc -l <found) records and offsets)"; return; }
    sleep 0.5
  done
  sort found | diff expected - >&2 || true
  fail "$server $1: other records or offsets are visible (< expected, > found)"
}

none_is_open() {
  for _ in $(seq 20); do
    ask open ledger
    [ "$reply" != 0 ] || return 0
    sleep 0.5
  done
  fail "$server has left $reply transactions open"
}

# ---- The two dump tools

same_dump() { # FLAG FILE...
  local file files=()
  for file in "${@:2}"; do [ ! -s "$file" ] || files+=("$file"); done
  [ ${#files[@]} -gt 0 ] || fail "there are no files to dump with $1"
  rm -f theirs.dump
  ask dump theirs.dump "$1" -- "${files[@]}"
  "$ringlog" dump "$1" "${files[@]}" >ours.dump 2>>server.log
  diff theirs.dump ours.dump | head -n 10 >&2 || fail "the dumps with $1 differ (< Kafka, > ringlog)"
  lines=$((lines + $(wc -l <ours.dump)))
}

dumps_are_equal() {
  lines=0
  same_dump --print-data-log data/ledger-*/*.log
  same_dump --deep-iteration data/{ledger,__consumer_offsets,__transaction_state}-*/*.{log,txnindex,snapshot}
  same_dump --transaction-log-decoder data/__transaction_state-*/*.log
  same_dump --offsets-decoder data/__consumer_offsets-*/*.log
  ok "both dump tools print the same of what $server has left ($lines lines)"
}

# ---- Ongoing transactions

leave_ongoing() {
  write "$server-committed" 1
  commit "$server-committed"
  write "$server-aborted" 1
  ask abort "$server-aborted"
  write "$server-to-commit" 1
  write "$server-to-abort" 1
  write "$server-to-fence" 2
  only_committed_is_visible "commits, aborts, and hides what is ongoing"
  stop
}

finish_ongoing() { # SERVER_BEFORE
  only_committed_is_visible "hides what was ongoing on $1"
  ask abort "$1-to-abort"
  commit "$1-to-commit"
  ask fence "$1-to-fence"
  none_is_open
  only_committed_is_visible "commits, aborts and fences these"
}

# ---- Prepared transactions

# Removes the last batch from the log in which a name stands, as a power cut could.
cut_last_batch() { # TOPIC NAME PATTERN_OF_THE_BATCH
  local log last
  log=$(grep -l -- "$2" data/"$1"-*/*.log | grep -v /ledger-0/)
  last=$("$ringlog" dump --records "$log" 2>>server.log | tr -d '\0' |
    tac | sed -n '0,/^baseOffset/p' | tac)
  [[ $last =~ $3 ]] || fail "the last batch of $log is not the expected one: $last"
  [[ $last =~ position:\ ([0-9]+) ]]
  truncate -s "${BASH_REMATCH[1]}" "$log"
  rm -f "${log%/*}"/*.snapshot
}

# A server cannot be stopped between a decision and its markers, so what came after the decision is
# cut off. Partition 0 keeps its markers, and will get them twice.
leave_prepared() {
  write "$server-prepared-commit" 1
  write "$server-prepared-abort" 2
  commit "$server-prepared-commit"
  ask abort "$server-prepared-abort"
  none_is_open
  stop
  for id in "$server"-prepared-{commit,abort}; do
    cut_last_batch ledger "$id" endTxnMarker
    cut_last_batch __consumer_offsets "$id" endTxnMarker
    cut_last_batch __transaction_state "$id" "$id"
    "$ringlog" dump --transaction-log-decoder data/__transaction_state-*/*.log 2>>server.log |
      grep -- "$id" | tail -n 1 | grep -qE '"transactionStatus":"Prepare(Commit|Abort)"' ||
      fail "$id is not left prepared"
  done
  rm data/{.kafka_cleanshutdown,recovery-point-offset-checkpoint}
}

# ---- The test

driver_start Interop "127.0.0.1:$port" 2>>helper.log
start broker
ask create ledger 3
leave_ongoing

start ringlog
finish_ongoing broker
leave_ongoing

start broker
finish_ongoing ringlog
leave_prepared

start ringlog
none_is_open
only_committed_is_visible "completes what the broker had prepared"
leave_prepared
cp -a data before

start broker
none_is_open
only_committed_is_visible "completes what ringlog had prepared"
stop
# The broker has rebuilt all indexes. Only partition 0 has got no new entry since.
for index in before/ledger-0/*.txnindex; do cmp "$index" "data/${index#before/}"; done
ok "the broker has rebuilt ringlog's ${index##*/}, byte for byte"
