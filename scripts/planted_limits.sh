#!/usr/bin/env bash
# Plants five limits in turn, and counts how often `ringlog-bench soak` names the right one. Fails
# unless each is named in four of five runs, and none is blamed on another.
#
# Needs: root, fio, jq, two or more CPUs, a quiet machine, and cargo build --release --workspace
# Usage: scripts/planted_limits.sh [DIR [LIMIT]...]
#   LIMIT  is drive, shard, load, reader or writer (default: all)
#   RUNS   is the number of runs for each (default: 5)
# shellcheck disable=SC2317,SC2329 # The functions are called through $run.
set -euo pipefail
cd "$(dirname "$0")/.."
. scripts/skip.sh
need_root
need_programs fio jq
[ "$(nproc)" -ge 2 ] || skip "it needs two CPUs"
bench=${RINGLOG_BENCH:-target/release/ringlog-bench} runs=${RUNS:-5}
dir=$(mktemp -d -p "${1:-target}")
limits=("${@:2}")
[ ${#limits[@]} -gt 0 ] || limits=(drive shard load reader writer)
# The controller is blkio in cgroup v1, and io in v2.
group=/sys/fs/cgroup/blkio/ringlog-planted-$$
[ -d /sys/fs/cgroup/blkio ] || group=/sys/fs/cgroup/ringlog-planted-$$
others=()
stop_others() {
  [ ${#others[@]} = 0 ] || { kill "${others[@]}" 2>/dev/null; wait "${others[@]}"; } || true
  others=()
}
trap 'stop_others; rm -rf "$dir"; [ ! -d "$group" ] || rmdir "$group"' EXIT

# The shard runs on the first CPU that this script may use, and the load on the second.
read -r _ second _ < <(python3 -c 'import os; print(*sorted(os.sched_getaffinity(0)))')
soak() { "$bench" soak --dir "$dir" --duration 6 --max-write 20GiB --json "$@" 2>/dev/null; }
bulk() { soak --shards 1 --batch 250 --connections 4 --window 4; }

throttled() {
  local disk
  disk=$(lsblk -nso MAJ:MIN "$(findmnt -no SOURCE -T "$dir")" | tail -n 1 | tr -d ' ')
  mkdir -p "$group"
  if [ -f "$group/io.max" ]; then
    echo "$disk wbps=100000000" >"$group/io.max"
  else
    echo "$disk 100000000" >"$group/blkio.throttle.write_bps_device"
  fi
  (echo "$BASHPID" >"$group/cgroup.procs" && bulk)
}

neighbour() { # read|write
  local job=(--name=other --directory="$dir" --size=1g --bs=1m --direct=1 --output=/dev/null)
  [ -f "$dir/other.0.0" ] || fio "${job[@]}" --rw=write
  fio "${job[@]}" --rw="$1" --ioengine=io_uring --iodepth=32 --thread --time_based --runtime=600 \
    >/dev/null 2>&1 &
  others+=($!)
}

declare -A expected=(
  [drive]='The drive was the limit' [shard]='Shard [0-9]+ was the limit'
  [load]='The load was the limit' [reader]='shared the drive: [^:]* read '
  [writer]='shared the drive: [^:]* wrote '
)
status=0
for limit in "${limits[@]}"; do
  right=0 wrong=0
  # Each run gets its own plant, because a run's setup can take minutes beside a writer.
  for _ in $(seq "$runs"); do
    run=(bulk)
    case $limit in
      drive) run=(throttled) ;;
      shard) run=(soak --shards 4 --partitions 1 --flags "--flush os") ;;
      load) for _ in 1 2 3 4 5 6; do taskset -c "$second" yes >/dev/null & others+=($!); done ;;
      reader) neighbour read ;;
      writer) neighbour write ;;
    esac
    answer=$("${run[@]}" | jq -r '.verdict.sentences[1] | .lead + ": " + .text')
    [ ${#others[@]} = 0 ] || kill -0 "${others[@]}" 2>/dev/null ||
      { echo "$limit: the planted limit ended before the run did; repeat it" >&2; exit 2; }
    stop_others
    echo "$answer"
    if [[ $answer =~ ${expected[$limit]} ]]; then
      right=$((right + 1))
    elif [[ $answer != *"No thread and no drive"* ]]; then
      wrong=$((wrong + 1))
    fi
  done
  echo "$limit: named in $right of $runs runs, and blamed on another in $wrong"
  ((5 * right >= 4 * runs && wrong == 0)) || status=1
done
exit "$status"
