#!/usr/bin/env bash
# Runs the fuzz tests, beginning with the inputs in fuzz/corpus. Ends with 77 if cargo-fuzz or a
# nightly compiler is missing.
#
# An input that fails is kept in fuzz/artifacts. Copy it to fuzz/corpus under a name that describes
# it; `cargo test --workspace --test fuzz_corpus` then runs it each time.
#
# Usage: scripts/fuzz.sh [SECONDS] [TARGET ...]     (default: 30 seconds for each target)
set -euo pipefail
cd "$(dirname "$0")/.."
seconds=${1:-30}
shift || true
cargo fuzz --version >/dev/null 2>&1 || {
  echo "fuzz: skipped, because cargo-fuzz is missing; install it with:" \
    "cargo install cargo-fuzz --locked --version 0.13.2"
  exit 77
}
cargo +nightly --version >/dev/null 2>&1 || {
  echo "fuzz: skipped, because there is no nightly compiler; install it with:" \
    "rustup toolchain install nightly"
  exit 77
}
if [ $# -gt 0 ]; then targets=("$@"); else mapfile -t targets < <(cargo fuzz list --fuzz-dir fuzz); fi
# The search uses no sanitizer, which makes it several times as fast. Some targets do reach `unsafe`
# code, so scripts/fuzz_asan.sh runs the corpus under AddressSanitizer.
cargo +nightly fuzz build --fuzz-dir fuzz --sanitizer none

one() { # SECONDS TARGET
  local found=fuzz/target/found/$2 log=fuzz/target/$2.log
  mkdir -p "$found"
  if ! cargo +nightly fuzz run --fuzz-dir fuzz --sanitizer none "$2" "$found" "fuzz/corpus/$2" -- \
    -max_total_time="$1" -timeout=10 -rss_limit_mb=2048 -print_final_stats=1 >"$log" 2>&1; then
    tail -n 60 "$log" >&2
    return 1
  fi
  echo "fuzz: $2 passed with $(sed -n 's/^stat::number_of_executed_units: *//p' "$log") inputs"
}
export -f one
printf '%s\n' "${targets[@]}" | xargs -P 2 -I '{}' bash -euo pipefail -c "one $seconds {}"
