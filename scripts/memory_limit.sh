#!/usr/bin/env bash
# Runs a server with default settings in a memory cgroup, under a mix of clients that each ask for
# more memory than it has (memory_limit/load.py). The kernel must not kill it, neither then nor in
# the recovery after a kill -9, and it must still serve afterwards.
#
# The cgroup is a child of this process's own, and is removed at the end. Without root, or where no
# such cgroup can be made, the script says so and ends with 77.
#
# Needs: cargo build --release --workspace (or RINGLOG_BIN_DIR=target/debug), python3, 4 GB of disk
# Usage: scripts/memory_limit.sh [MIB...]     (default: 128 256)
#        MIX_SECONDS=20, MIX_CLIENTS="large groups" and MIX_FLAGS="--engine syscall" change the mix.
set -euo pipefail
cd "$(dirname "$0")/.."
ringlog=$(realpath -m "${RINGLOG_BIN_DIR:-target/release}/ringlog")
[ -x "$ringlog" ] || { echo "build first: cargo build --release --workspace" >&2; exit 2; }
[ $# -gt 0 ] || set -- 128 256
read -ra clients <<<"${MIX_CLIENTS:-}"
read -ra flags <<<"${MIX_FLAGS:-}"
skip() { echo "memory limit: skipped, $1"; exit 77; }
[ "$(id -u)" = 0 ] || skip "needs root"
command -v python3 >/dev/null || skip "needs python3"

own=$(sed -n 's/^[0-9]*:memory://p' /proc/self/cgroup)
if [ -n "$own" ]; then
  cgroup=/sys/fs/cgroup/memory$own/ringlog-test-$$ limit=memory.limit_in_bytes
else
  cgroup=/sys/fs/cgroup$(sed -n 's/^0:://p' /proc/self/cgroup)/ringlog-test-$$ limit=memory.max
fi

mkdir -p target
work=$(mktemp -d "$PWD/target/memory-limit.XXXXXX")
server=
stop() {
  if [ -n "$server" ]; then kill -9 "$server" 2>/dev/null || true; wait "$server" 2>/dev/null || true; fi
  server=
}
finish() {
  stop
  rm -rf "$work"
  [ ! -d "$cgroup" ] || rmdir "$cgroup"
}
trap finish EXIT
if ! mkdir "$cgroup" 2>/dev/null || [ ! -e "$cgroup/$limit" ]; then skip "cannot make a memory cgroup"; fi

is_alive() { grep -qs '^State:.[^Z]' "/proc/$server/status"; }
fail() {
  echo "FAILED in $mib MiB: $1; OOM kills: $(cat "$cgroup"/memory.{oom_control,events} 2>/dev/null | sed -n 's/^oom_kill //p')"
  tail -n 10 "$work/log"
  exit 1
}

start() {
  : >"$work/out"
  (
    echo "$BASHPID" >"$cgroup/cgroup.procs"
    exec "$ringlog" serve --data-dir "$work/data" --listen 127.0.0.1:0 --kafka 127.0.0.1:0 \
      --compaction-interval 1s "${flags[@]}" >"$work/out" 2>>"$work/log"
  ) &
  server=$!
  until grep -q '^kafka on' "$work/out"; do
    is_alive || fail "the server did not start"
    sleep 0.1
  done
  kafka=$(sed -n '/^kafka on /{s///p;q}' "$work/out")
}

load() { # WHAT, then the arguments of load.py
  local what=$1 status=0
  shift
  timeout 300 python3 -B scripts/memory_limit/load.py "$kafka" "$@" || status=$?
  is_alive || fail "the server died $what"
  [ "$status" = 0 ] || fail "the server did not serve $what"
  ! grep -m 1 'stays offline' "$work/log" || fail "a partition went offline $what"
  echo "$mib MiB, $what: peak RSS $(awk '/^VmHWM/ { print int($2 / 1024) }' "/proc/$server/status") MiB"
}

for mib; do
  echo $((mib << 20)) >"$cgroup/$limit"
  start
  load "under the mix" "${MIX_SECONDS:-20}" "${clients[@]}"
  stop
  start
  load "after kill -9" 3 consumers groups offsets_by_time
  stop
  rm -rf "$work/data" "$work/log"
done
