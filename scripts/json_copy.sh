#!/usr/bin/env bash
# Copies topics with `ringlog consume --json | ringlog produce --input json`.
#
# kcat writes null, empty and binary keys, values and headers to three partitions, and must read the
# same bytes, partitions and timestamps from the copy.
#
# Needs: kcat; cargo build --release --workspace, or programs in the directory RINGLOG_BIN_DIR
# Usage: scripts/json_copy.sh
set -euo pipefail
cd "$(dirname "$0")/.."
. scripts/skip.sh
ringlog=${RINGLOG_BIN_DIR:-$PWD/target/release}/ringlog
[ -x "$ringlog" ] || { echo "build first: cargo build --release --workspace" >&2; exit 2; }
need_programs kcat

mkdir -p target
work=$(mktemp -d "$PWD/target/json-copy.XXXXXX")
RINGLOG_LOG=info "$ringlog" serve --data-dir "$work/data" --listen 127.0.0.1:0 --kafka 127.0.0.1:0 \
  --shards 1 >"$work/serve.out" 2>"$work/serve.log" &
server=$!
trap 'kill "$server" || true; wait "$server" || true; rm -rf "$work"' EXIT
for _ in $(seq 600); do
  bootstrap=$(sed -n 's/.*clients are served on \(127\.0\.0\.1:[0-9]*\).*/\1/p' "$work/serve.log")
  RINGLOG_SERVER=$(sed -n 's/^listening on //p' "$work/serve.out" | head -n 1)
  if [ -n "$bootstrap" ] && [ -n "$RINGLOG_SERVER" ]; then break; fi
  sleep 0.05
done
[ -n "$bootstrap" ] || { cat "$work/serve.log" >&2; exit 1; }
export RINGLOG_SERVER

client() { timeout 30 kcat -q -b "$bootstrap" "$@"; }
copy_json() { "$ringlog" consume "$1" --json | "$ringlog" produce "$2" --input json >/dev/null; }

# A length of -1 tells null from empty, and %h prints a null header as NULL.
read_by_kcat() { # TOPIC
  for partition in 0 1 2; do
    client -C -t "$1" -p "$partition" -e -f '%p %o %T %K:%k %S:%s %h\n'
  done
}

for topic in original copy; do "$ringlog" topic create "$topic" --partitions 3 >/dev/null; done
for byte in $(seq 0 255); do printf '%b' "\\x$(printf %02x "$byte")"; done >"$work/binary"
for partition in 0 1 2; do
  to=(-P -t original -p "$partition")
  printf 'k:v\n:empty key\nempty value:\nno key\n\xff\x01:"\\\t\xc3\xa9\n' | client "${to[@]}" -K :
  printf 'tombstone:\n' | client "${to[@]}" -K : -Z -H a=1 -H a=2 -H null -H empty=
  client "${to[@]}" -k $'\xfe' -H $'binary=\xff\x01' -H $'\xfd=name' "$work/binary"
done
copy_json original copy
read_by_kcat original >"$work/original"
read_by_kcat copy | cmp - "$work/original"
count=$(grep -ac '^[0-2] [0-6] [0-9]\{13\} ' "$work/original")
[ "$count" = 21 ] || { echo "kcat read $count records instead of 21" >&2; exit 1; }
echo "kcat reads the same $count records from both topics"
