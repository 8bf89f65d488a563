#!/usr/bin/env bash
# Runs all commands of the manual, also those that `cargo test` leaves out because they need another
# program, a bucket, or minutes of load. The bucket is in a SeaweedFS on 127.0.0.1.
#
# Needs: kcat, curl, OpenSSL 3, and cargo build --release --workspace (or programs in RINGLOG_BIN_DIR)
set -euo pipefail
cd "$(dirname "$0")/.."
. scripts/seaweedfs.sh

need_programs kcat openssl
seaweedfs_install
scratch=$(mktemp -d "$PWD/target/manual-XXXXXX")
trap 'seaweedfs_stop; rm -rf "$scratch"' EXIT
seaweedfs_start "$scratch"

RINGLOG_BIN_DIR=$(realpath "${RINGLOG_BIN_DIR:-target/release}") RINGLOG_MANUAL=all STORE=$endpoint \
  cargo test --workspace --test cli manual::the_commands
