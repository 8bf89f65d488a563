#!/usr/bin/env bash
# Serves a data directory on io_uring, and checks with kcat that it has the records of all earlier
# rounds. Then it appends this round's in every codec, and kills the server.
#
# Usage: continue_log.sh DIR ROUND        (the first round is 0; ringlog and kcat must be on PATH)
set -euo pipefail
dir=$1 round=$2 each=2000 codecs=(none gzip snappy lz4 zstd)
exec {said}< <(exec ringlog serve --data-dir "$dir" --engine uring --shards 2 \
  --listen 127.0.0.1:0 --kafka 127.0.0.1:0 --kafka-partitions 8)
server=$!
trap 'kill -KILL $server; wait $server || true' EXIT
broker=$(sed -un '/^kafka on/ { s/.* //p; q }' <&"$said")
client() { timeout 300 kcat -b "$broker" -m 60 -t events "$@"; }
expect_records() { client -C -e -q -X check.crcs=true | sort -n | cmp - <(seq "$1"); }

count=$((round * each * ${#codecs[@]}))
[ "$round" = 0 ] || expect_records $count
for codec in "${codecs[@]}"; do
  seq $((count + 1)) $((count + each)) | sed 's/.*/&:&/' | client -P -K : -z "$codec"
  count=$((count + each))
done
expect_records $count
echo "round $round on $(uname -m), pages of $(getconf PAGESIZE) bytes: $count records"
