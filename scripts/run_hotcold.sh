#!/usr/bin/env bash
# Measures reads of old records that are no longer in memory: what they cost, how much they slow
# down other clients, and how long a consumer needs to catch up. Takes five minutes.
# Usage: scripts/run_hotcold.sh [DIR] [FLAGS of ringlog-bench hotcold]
# DIR is a directory on the disk to measure (default: target/bench-data).
set -euo pipefail
cd "$(dirname "$0")/.."
dir=${1:-target/bench-data}
mkdir -p target/bench-data
shift || true
cargo build --release --workspace
out=results/$(date +%F)-hotcold
target/release/ringlog-bench hotcold --dir "$dir" --budget 5min --out "$out" "$@"
echo "open $out/report.html"
