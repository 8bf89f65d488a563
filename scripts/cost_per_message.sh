#!/usr/bin/env bash
# Counts the instructions and system calls that the server needs for each produced message.
#
# Each request has one record of 100 bytes, and 16 requests are in flight. The kernel's instructions
# are not counted. A second run sends twice as many messages; the difference between the two runs
# leaves out the cost of starting and stopping.
#
# The processor counts the instructions (perf) if this machine allows it. Otherwise valgrind does.
# It does not support io_uring, so the server then uses plain system calls.
#
# The count depends on how many requests happen to share an event-loop iteration. To compare two
# builds, run the script under `chrt -f 1 taskset -c 0` (as root), which makes that repeatable.
#
# IN_FLIGHT=n changes the number of requests in flight.
# SHARDS=n gives the server n shards, each with a partition and a producer of its own.
# LOGIN=1 starts it with --login required. The producers then log in as a user who may write to
# topics with one prefix.
#
# Needs: cargo build --release --workspace, or the programs in RINGLOG_BIN_DIR
# Usage: scripts/cost_per_message.sh [MESSAGES] [FLAGS of ringlog serve]     (default: 20000)
set -euo pipefail
cd "$(dirname "$0")/.."
messages=${1:-20000}
shift || true
shards=${SHARDS:-1}
ringlog=${RINGLOG_BIN_DIR:-$PWD/target/release}/ringlog
[ -x "$ringlog" ] || { echo "build first: cargo build --release --workspace" >&2; exit 2; }
mkdir -p target
work=$(mktemp -d "$PWD/target/cost.XXXXXX")
server=''
finish() {
  if [ -n "$server" ]; then kill -9 "$server" 2>/dev/null || true; wait "$server" 2>/dev/null || true; fi
  rm -rf "$work"
}
trap finish EXIT

if perf stat -x, -e instructions:u true 2>&1 | grep -q '^[0-9]'; then
  by='perf' count=(perf stat -x, -e instructions:u -o "$work/count") flags=()
elif command -v valgrind >/dev/null; then
  by='valgrind' flags=(--engine syscall)
  count=(valgrind --tool=callgrind --callgrind-out-file=/dev/null "--log-file=$work/count")
else
  echo "cost: skipped, because perf cannot count instructions here and valgrind is not installed"
  exit 77
fi

admin=() writer=()
if [ "${LOGIN:-0}" = 1 ]; then
  mkdir "$work/users"
  "$ringlog" user add admin --admin --data-dir "$work/users" >"$work/admin"
  "$ringlog" user add writer --data-dir "$work/users" >"$work/writer"
  "$ringlog" acl grant writer write --topic cost --data-dir "$work/users" >/dev/null
  admin=(--user admin --password-file "$work/admin")
  writer=(--user writer --password-file "$work/writer")
  flags+=(--login required)
fi

# Sends messages to a new server. Prints the server's instructions and system calls.
run() { # MESSAGES [FLAGS of ringlog serve]
  local sent=$1 address='' calls partition producers=()
  shift
  rm -rf "$work/data" "$work/count"
  if [ -d "$work/users" ]; then cp -a "$work/users" "$work/data"; fi
  "${count[@]}" "$ringlog" serve --data-dir "$work/data" --listen 127.0.0.1:0 --shards "$shards" \
    --fetch-path send "${flags[@]}" "$@" >"$work/out" 2>"$work/log" &
  server=$!
  while [ -z "$address" ]; do
    kill -0 "$server" 2>/dev/null || { tail -n 5 "$work/log" >&2; exit 1; }
    sleep 0.1
    address=$(sed -n 's/^listening on //p' "$work/out" | head -n 1)
  done
  "$ringlog" topic create cost --partitions "$shards" --server "$address" "${admin[@]}" >/dev/null
  for ((partition = 0; partition < shards; partition++)); do
    awk -v n="$((sent / shards))" 'BEGIN { for (i = 0; i < n; i++) printf "%0100d\n", i }' |
      "$ringlog" produce cost --partition "$partition" --batch-bytes 1 --server "$address" \
        --in-flight "${IN_FLIGHT:-16}" "${writer[@]}" >/dev/null &
    producers+=($!)
  done
  wait "${producers[@]}"
  calls=$("$ringlog" stats --json --server "$address" "${admin[@]}" |
    sed -E 's/.*"io_calls":([0-9]+).*"io_enters":([0-9]+).*/\1 \2/' | awk '{ print $1 + $2 }')
  kill -TERM "$server"
  wait "$server"
  server=''
  case $by in
    perf) awk -F, -v calls="$calls" '/instructions/ { printf "%.0f %.0f\n", $1, calls }' "$work/count" ;;
    valgrind) awk -v calls="$calls" '/Collected/ { printf "%.0f %.0f\n", $NF, calls }' "$work/count" ;;
  esac
}

read -r short_instructions short_calls < <(run "$messages" "$@")
read -r long_instructions long_calls < <(run $((2 * messages)) "$@")
awk -v m="$messages" -v i="$((long_instructions - short_instructions))" \
  -v c="$((long_calls - short_calls))" -v by="$by" \
  'BEGIN { printf "each message: %.0f instructions (%s), %.2f system calls\n", i / m, by, c / m }'
