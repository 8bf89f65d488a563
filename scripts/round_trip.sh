#!/usr/bin/env bash
# Sends a large text file through `ringlog produce` and reads it back with `ringlog consume`. Both
# must be the same, even if the server is killed on the way. The text comes from source files on
# this machine.
#
#   1. Without compression, and with zstd.
#   2. With `--acks durable` and a kill -9 in the middle. The producer goes on by itself when the
#      server is back, and no line may be missing or repeated.
#   3. The same with a producer that gives up. The log must hold every acked line, and nothing but
#      the beginning of the file. Then the rest is sent.
#
# Needs: cargo build --release --workspace, or other programs in the directory RINGLOG_BIN_DIR
# Usage: scripts/round_trip.sh [MEGABYTES] [ENGINE]     (default: 200 auto)
set -euo pipefail
cd "$(dirname "$0")/.."
megabytes=${1:-200}
engine=${2:-auto}
ringlog=${RINGLOG_BIN_DIR:-$PWD/target/release}/ringlog
[ -x "$ringlog" ] || { echo "build first: cargo build --release --workspace" >&2; exit 2; }

mkdir -p target
work=$(mktemp -d "$PWD/target/round-trip.XXXXXX")
server=
finish() {
  if [ -n "$server" ]; then kill -9 "$server" 2>/dev/null || true; wait "$server" 2>/dev/null || true; fi
  rm -rf "$work"
}
trap finish EXIT

start() { # PORT (0 for any free one)
  "$ringlog" serve --data-dir "$work/data" --listen "127.0.0.1:$1" --shards 1 --engine "$engine" \
    >"$work/serve.out" 2>>"$work/serve.log" &
  server=$!
  for _ in $(seq 600); do
    address=$(sed -n 's/^listening on //p' "$work/serve.out" | head -n 1)
    if [ -n "$address" ]; then return; fi
    kill -0 "$server" 2>/dev/null || { cat "$work/serve.log" >&2; exit 1; }
    sleep 0.05
  done
  echo "the server did not start to listen within 30 seconds" >&2
  exit 1
}

echo "== making a text file of at least $megabytes MB from source files on this machine"
sources=("${CARGO_HOME:-$HOME/.cargo}/registry/src" /usr/include /usr/share/doc)
input=$work/input.txt
want=$((megabytes * 1000 * 1000))
: >"$input"
while [ "$(stat -c %s "$input")" -lt "$want" ]; do
  before=$(stat -c %s "$input")
  { find "${sources[@]}" -type f \( -name '*.rs' -o -name '*.h' -o -name '*.md' -o -name copyright \) \
      -print0 2>/dev/null || true; } | xargs -0 cat 2>/dev/null | head -c $((want - before + 1)) >>"$input" || true
  [ "$(stat -c %s "$input")" -gt "$before" ] || {
    echo "no source files found in ${sources[*]}" >&2
    exit 1
  }
done
echo >>"$input"
lines=$(wc -l <"$input")
echo "$(stat -c %s "$input") bytes, $lines lines"

start 0
port=${address##*:}
to=(--server "$address")
for codec in none zstd; do
  echo "== codec $codec"
  "$ringlog" topic create "plain-$codec" "${to[@]}"
  "$ringlog" produce "plain-$codec" --file "$input" -D '\n' --compression "$codec" "${to[@]}"
  "$ringlog" consume "plain-$codec" --offset earliest "${to[@]}" | cmp - "$input"
  echo "identical"
done

echo "== kill -9 in the middle, with durable acks; the producer goes on by itself"
"$ringlog" topic create killed "${to[@]}"
"$ringlog" produce killed --file "$input" -D '\n' --acks durable "${to[@]}" >"$work/produce.out" 2>"$work/produce.err" &
producer=$!
end() { "$ringlog" offsets "$1" --time latest --json "${to[@]}" | sed -n 's/.*"offset": *\([0-9-]*\).*/\1/p' | head -n 1; }
for _ in $(seq 2000); do
  at=$(end killed || echo 0)
  if [ "${at:-0}" -gt $((lines / 3)) ]; then break; fi
  sleep 0.01
done
kill -9 "$server"; wait "$server" 2>/dev/null || true
echo "killed the server at offset $at of $lines"
start "$port"
wait "$producer" || { cat "$work/produce.err" >&2; exit 1; }
cat "$work/produce.out"
"$ringlog" consume killed --offset earliest "${to[@]}" | cmp - "$input"
echo "identical: no line is missing or repeated"

echo "== kill -9 in the middle; the producer gives up, and every acked line must be there"
"$ringlog" topic create prefix "${to[@]}"
"$ringlog" produce prefix --file "$input" -D '\n' --acks durable --retries 0 "${to[@]}" \
  >"$work/produce.out" 2>"$work/produce.err" &
producer=$!
for _ in $(seq 2000); do
  at=$(end prefix || echo 0)
  if [ "${at:-0}" -gt $((lines / 3)) ]; then break; fi
  sleep 0.01
done
kill -9 "$server"; wait "$server" 2>/dev/null || true
if wait "$producer"; then echo "the producer should have failed" >&2; exit 1; fi
cat "$work/produce.err"
acked=$(sed -n 's/.*records acked: *\([0-9]*\).*/\1/p' "$work/produce.out" "$work/produce.err" | tail -n 1)
start "$port"
"$ringlog" consume prefix --offset earliest "${to[@]}" >"$work/prefix.txt"
held=$(wc -l <"$work/prefix.txt")
cmp -n "$(stat -c %s "$work/prefix.txt")" "$work/prefix.txt" "$input"
[ "$held" -ge "${acked:-0}" ] || { echo "lost lines: $acked acked, $held there" >&2; exit 1; }
echo "$acked lines were acked, $held are there, and they are the beginning of the file"
"$ringlog" produce prefix --file "$input" -D '\n' --from-line $((held + 1)) "${to[@]}"
"$ringlog" consume prefix --offset earliest "${to[@]}" | cmp - "$input"
echo "identical after the rest was sent"

kill -TERM "$server"; wait "$server"
server=
[ -e "$work/data/.kafka_cleanshutdown" ] || { echo "the server did not stop cleanly" >&2; exit 1; }
echo "round trip: all files are identical, and the server stopped cleanly"
