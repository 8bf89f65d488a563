#!/usr/bin/env bash
# Runs the inputs in fuzz/corpus once under AddressSanitizer, because several targets run a whole
# shard on the raw pointers of engine/src/io/buffers/.
#
# All Rust crates are instrumented, but not the standard library or C code. Buffers of 64 KiB or more
# come from mmap(2) and have no redzones, so an overrun within or between those goes unnoticed.
#
# Needs: a nightly compiler. The build goes to target/asan.
# Usage: scripts/fuzz_asan.sh [FILTER or FLAG of cargo test]...
set -euo pipefail
cd "$(dirname "$0")/.."
. scripts/skip.sh
host=$(rustc +nightly --print host-tuple 2>/dev/null) ||
  skip "there is no nightly compiler; install it with: rustup toolchain install nightly"

# This variable takes precedence over all other sources of flags.
export CARGO_ENCODED_RUSTFLAGS=-Zsanitizer=address
# Each input runs once, so the build is kept cheap. Its stack frames are large.
export CARGO_INCREMENTAL=0 CARGO_PROFILE_DEV_OPT_LEVEL=0 CARGO_PROFILE_DEV_CODEGEN_UNITS=16
export RUST_MIN_STACK=$((32 << 20))
# With --target, build scripts and procedural macros are not instrumented.
cargo +nightly test --workspace --test fuzz_corpus --target "$host" --target-dir target/asan "$@"
