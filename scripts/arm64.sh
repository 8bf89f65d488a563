#!/usr/bin/env bash
# Builds everything for arm64, and runs the tests that depend on the kernel or the CPU in QEMU, with
# pages of 4 and of 16 KiB. An emulator on x86-64 does not reorder memory accesses as Arm does.
#
# Needs: what scripts/kernels.sh and packaging/release.sh need
# Usage: scripts/arm64.sh [PART of kernels.sh]...
set -euo pipefail
cd "$(dirname "$0")/.."
. scripts/cross.sh
need_cross_compilers
build_static aarch64
[ $# -gt 0 ] || set -- tests formats
export CARGO_BUILD_TARGET=aarch64-unknown-linux-gnu KERNELS=${KERNELS:-6.1+arm64 6.12+arm64-16k}
RINGLOG_BIN_DIR=$PWD/target/$CARGO_BUILD_TARGET/release scripts/kernels.sh "$@"
