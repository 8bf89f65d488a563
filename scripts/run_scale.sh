#!/usr/bin/env bash
# Measures how durable appends scale with the number of connections and partitions and with the size
# of requests. Takes five minutes.
# Usage: scripts/run_scale.sh [DIR] [FLAGS of ringlog-bench run]
# DIR is a directory on the disk to measure (default: target/bench-data).
set -euo pipefail
cd "$(dirname "$0")/.."
dir=${1:-target/bench-data}
mkdir -p target/bench-data
shift || true
cargo build --release --workspace
out=results/$(date +%F)-scale
target/release/ringlog-bench run scale --dir "$dir" --budget 5min --out "$out" "$@"
echo "open $out/report.html"
