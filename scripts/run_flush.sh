#!/usr/bin/env bash
# Measures which flush policy suits this disk and your load. Takes five minutes. Describe the load
# with the flags --rate, --p99, --max-loss and --record.
# Usage: scripts/run_flush.sh [DIR] [FLAGS of ringlog-bench flush]
# DIR is a directory on the disk to measure (default: target/bench-data).
set -euo pipefail
cd "$(dirname "$0")/.."
dir=${1:-target/bench-data}
mkdir -p target/bench-data
shift || true
cargo build --release --workspace
out=results/$(date +%F)-flush
target/release/ringlog-bench flush --dir "$dir" --budget 5min --out "$out" "$@"
echo "open $out/report.html"
