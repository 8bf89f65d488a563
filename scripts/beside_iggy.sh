#!/usr/bin/env bash
# Alternates between Apache Iggy's own benchmark on its server and ringlog-bench on ringlog.
# Each producer has a partition of its own, sends 1,000-byte records and waits for each ack: first with
# acks that wait for the disk, then without. Prints records/s (the median of five trials, and their
# range) and ringlog's throughput as a multiple of Iggy's.
#
# Usage: IGGY=DIR scripts/beside_iggy.sh
# DIR has the programs iggy-server and iggy-bench. RINGLOG_BENCH names ringlog-bench, unless that is
# on the PATH. SCRATCH is a folder on the disk to measure (default: the current one).
set -euo pipefail
[ -n "${IN_RENO_NAMESPACE:-}" ] || exec "$(dirname "$0")/with_reno.sh" "$0" "$@"
fail() { echo "$*" >&2; exit 1; }
iggy=$(realpath "${IGGY:?name the folder with iggy-server and iggy-bench}")
for program in iggy-server iggy-bench; do
  [ -x "$iggy/$program" ] || { echo "skipped, because $iggy has no $program" >&2; exit 77; }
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
export IGGY_TCP_ADDRESS=127.0.0.1:8090 IGGY_HTTP_ENABLED=false IGGY_QUIC_ENABLED=false
export IGGY_WEBSOCKET_ENABLED=false
ulimit -n "$(ulimit -Hn)"

# Whether acks are durable, records in a request, producers, and the requests of each producer.
shapes=("yes 1000 1 400" "yes 64 1 1500" "yes 1 1 2000" "yes 1000 4 150" "yes 64 16 200"
  "yes 1 16 500" "yes 1 100 200"
  "no 1000 1 800" "no 64 1 8000" "no 1 1 20000" "no 1000 4 200" "no 64 4 2000" "no 1 4 7500")

# Uses and frees more memory than a trial fills. In a virtual machine, other free pages may have to
# come from the host first, which takes longer than either server does.
ready_pages() { dd if=/dev/zero of=/dev/null bs=2000M count=1 status=none; }

# With enforce_fsync alone, Iggy still acks up to 1,023 records that it has only in memory.
run_iggy() {
  local settings=() sample=10ms
  # Iggy's benchmark leaves out the samples without an ack, so one must outlast several requests.
  [ "$2" -lt 100 ] || sample=100ms
  [ "$durable" = no ] || settings=(IGGY_SYSTEM_PARTITION_{ENFORCE_FSYNC=true,MESSAGES_REQUIRED_TO_SAVE=1})
  (cd "$scratch" && exec env "${settings[@]}" "$iggy/iggy-server") >"$scratch/iggy.log" 2>&1 &
  server=$!
  sleep 2
  ready_pages
  (cd "$scratch" && "$iggy/iggy-bench" -m 1000 -P "$1" -b "$3" --sampling-time "$sample" \
    pinned-producer -p "$2" tcp) 2>&1 |
    sed 's/\x1b\[[0-9;]*m//g' | grep -oE 'Total throughput: [0-9.]+ MB/s, [0-9]+' | grep -oE '[0-9]+$'
  kill "$server"
  wait "$server" 2>/dev/null || true
  server=
  rm -rf "$IGGY_SYSTEM_PATH"
}

# A trial in the page cache ends after as many bytes as Iggy's: the records get 45 % of --max-write.
run_ringlog() {
  local settings=(--seconds 2)
  [ "$durable" = yes ] || settings=(--flags="--flush os" --seconds 10 --max-write $((2222 * $1 * $2 * $3)))
  sleep 2
  ready_pages
  "$bench" produce "${settings[@]}" --record 1000 --batch "$1" --connections "$2" --partitions "$2" \
    --window 1 --rounds 1 --dir "$scratch" --json 2>/dev/null |
    grep -oE '"records_per_s": ?[0-9.]+' | head -n 1 | grep -oE '[0-9.]+$'
}

# Prints the lowest of five numbers, their median and the highest.
summary() { printf '%s\n' "$@" | sort -g | sed -n '1p;3p;5p' | xargs; }

echo '| durable | records in a request | producers | Iggy, k records/s | ringlog, k records/s | ratio |'
echo '|---|---:|---:|---:|---:|---:|'
for shape in "${shapes[@]}"; do
  read -r durable batch producers requests <<<"$shape"
  theirs=() ours=()
  for _ in 1 2 3 4 5; do
    theirs+=("$(run_iggy "$batch" "$producers" "$requests")")
    ours+=("$(run_ringlog "$batch" "$producers" "$requests")")
  done
  echo "$durable $batch $producers $(summary "${theirs[@]}") $(summary "${ours[@]}")" | awk '
    function k(rate) { return sprintf(rate < 99950 ? "%.1f" : "%.0f", rate / 1000) }
    { printf "| %s | %s | %s | %s (%s-%s) | %s (%s-%s) | %.2f |\n",
        $1, $2, $3, k($5), k($4), k($6), k($8), k($7), k($9), $8 / $5 }'
done
