#!/usr/bin/env bash
# Tests that `ringlog-bench quick` runs in different surroundings. The sizes are tiny, so the
# results mean nothing.
#
#   1. As the user who starts the script.
#   2. As an ordinary user who may lock 8 MiB of memory.
#   3. Where a seccomp filter forbids io_uring.
#
# 2 needs root. Without it, it is skipped, and the script ends with 77.
# Needs: cargo build --release --workspace --bins --examples, or other programs in RINGLOG_BIN_DIR
set -euo pipefail
cd "$(dirname "$0")/.."
bin=${RINGLOG_BIN_DIR:-$PWD/target/release}
bench=$bin/ringlog-bench
[ -x "$bench" ] || { echo "build first: cargo build --release --workspace" >&2; exit 2; }
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

mkdir "$work/own" "$work/forbidden"

echo "== as $(id -un)"
"$bench" quick --smoke --dir "$work/own"

echo "== with io_uring forbidden"
"$bin/examples/without_io_uring" \
  "$bench" quick --smoke --verbose --dir "$work/forbidden" | tee "$work/forbidden.txt"
grep -q "io_uring cannot be used" "$work/forbidden.txt"

if [ "$(id -u)" != 0 ]; then
  echo "smoke: the last run is skipped, because it needs root"
  exit 77
fi

echo "== as nobody, with 8 MiB of locked memory"
cp "$bench" "$work/ringlog-bench"
mkdir -p "$work/nobody" && chmod 755 "$work" && chown nobody "$work/nobody"
(ulimit -l 8192 && setpriv --reuid=nobody --regid=nogroup --clear-groups \
  "$work/ringlog-bench" quick --smoke --dir "$work/nobody")
echo "smoke: passed"
