#!/usr/bin/env bash
# Alternates between Apache Iggy's own benchmark on its server and ringlog-bench on ringlog.
# One and four producers send 1,000-byte records and wait for each ack; neither server waits for the
# disk. Prints records/s (medians of five trials) and ringlog's throughput as a multiple of Iggy's.
#
# Usage: IGGY=DIR scripts/beside_iggy.sh
# DIR has the programs iggy-server and iggy-bench. RINGLOG_BENCH names ringlog-bench, unless that is
# on the PATH. SCRATCH is a folder on the disk to measure (default: the current one).
set -euo pipefail
fail() { echo "$*" >&2; exit 1; }
iggy=$(realpath "${IGGY:?name the folder with iggy-server and iggy-bench}")
for program in iggy-server iggy-bench; do
  [ -x "$iggy/$program" ] || fail "$iggy has no program $program"
done
bench=$(command -v "${RINGLOG_BENCH:-ringlog-bench}") ||
  fail "set RINGLOG_BENCH, or put ringlog-bench on the PATH"
scratch=$(mktemp -d "$(realpath "${SCRATCH:-.}")/beside-iggy-XXXXXX")
server=
end() {
  if [ -n "$server" ]; then kill "$server" 2>/dev/null || true; fi
  rm -rf "$scratch"
}
trap end EXIT
export IGGY_SYSTEM_PATH=$scratch/iggy IGGY_ROOT_USERNAME=iggy IGGY_ROOT_PASSWORD=iggy

# Records in a request, producers, and the requests of each producer.
shapes=("1000 1 800" "64 1 8000" "1 1 20000" "1000 4 200" "64 4 2000" "1 4 7500")

# Uses and frees more memory than a trial fills. In a virtual machine, other free pages may have to
# come from the host first, which takes longer than either server does.
ready_pages() { dd if=/dev/zero of=/dev/null bs=2000M count=1 status=none; }

run_iggy() {
  (cd "$scratch" && exec "$iggy/iggy-server") >"$scratch/iggy.log" 2>&1 &
  server=$!
  sleep 2
  ready_pages
  (cd "$scratch" && "$iggy/iggy-bench" -m 1000 -P "$1" -b "$3" pinned-producer -p "$2" tcp) 2>&1 |
    sed 's/\x1b\[[0-9;]*m//g' | grep -oE 'Total throughput: [0-9.]+ MB/s, [0-9]+' | grep -oE '[0-9]+$'
  kill "$server"
  wait "$server" 2>/dev/null || true
  server=
  rm -rf "$IGGY_SYSTEM_PATH"
}

# A trial ends after as many bytes as Iggy's: the records get 45 % of --max-write.
run_ringlog() {
  sleep 2
  ready_pages
  "$bench" produce --flags="--flush os" --record 1000 --batch "$1" \
    --connections "$2" --window 1 --rounds 1 --seconds 10 --max-write $((2222 * $1 * $2 * $3)) \
    --dir "$scratch" --json 2>/dev/null |
    grep -oE '"records_per_s": ?[0-9.]+' | head -n 1 | grep -oE '[0-9.]+$'
}

median() { printf '%s\n' "$@" | sort -g | sed -n "$((($# + 1) / 2))p"; }

printf '%-34s %12s %12s %6s\n' 'records a request, producers' iggy ringlog ratio
for shape in "${shapes[@]}"; do
  read -r batch producers requests <<<"$shape"
  theirs=() ours=()
  for _ in 1 2 3 4 5; do
    theirs+=("$(run_iggy "$batch" "$producers" "$requests")")
    ours+=("$(run_ringlog "$batch" "$producers" "$requests")")
  done
  awk -v name="$batch, $producers" -v a="$(median "${theirs[@]}")" -v b="$(median "${ours[@]}")" \
    'BEGIN { printf "%-34s %12.0f %12.0f %6.2f\n", name, a, b, b / a }'
done
