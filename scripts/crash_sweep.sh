#!/usr/bin/env bash
# Repeats the simulated crashes of tests/crash/ with one random seed after the other. It stops at
# the first seed that fails and prints the command that repeats the failure.
# Usage: scripts/crash_sweep.sh [MINUTES] [FIRST_SEED]     (default: 10, and a seed from the clock)
set -euo pipefail
cd "$(dirname "$0")/.."
minutes=${1:-10}
first=${2:-$(date +%s)}
built=$(cargo test --workspace --test crash --no-run 2>&1) || { echo "$built" >&2; exit 1; }
program=$(sed -n 's/.*Executable tests.crash.main.rs (\(.*\))$/\1/p' <<<"$built")
told=$(mktemp)
trap 'rm -f "$told"' EXIT
end=$((SECONDS + minutes * 60))
seed=$first
while [ "$SECONDS" -lt "$end" ]; do
  if ! RINGLOG_SEED=$seed "$program" >"$told" 2>&1; then
    tail -n 60 "$told" >&2
    echo "seed $seed failed; to repeat it:" \
      "RINGLOG_SEED=$seed cargo test --workspace --test crash" >&2
    exit 1
  fi
  seed=$((seed + 1))
done
echo "crash sweep: $((seed - first)) seeds passed, from $first on"
