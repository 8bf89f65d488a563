#!/usr/bin/env bash
# Measures tiered storage against a SeaweedFS on 127.0.0.1, in about six minutes: first with
# `ringlog-bench hotcold --remote`, then what scripts/tiering_targets.py adds.
#
# Usage: scripts/tiering_targets.sh [FLAGS of ringlog-bench hotcold]
# The programs come from RINGLOG_BIN_DIR (default: target/release). Data goes to a temporary
# directory in SCRATCH (default: target).
set -euo pipefail
cd "$(dirname "$0")/.."
. scripts/seaweedfs.sh

seaweedfs_install
scratch=$(mktemp -d "$(realpath "${SCRATCH:-target}")/tiering-XXXXXX")
trap 'seaweedfs_stop; rm -rf "$scratch"' EXIT
seaweedfs_start "$scratch/store"

"${RINGLOG_BIN_DIR:-target/release}/ringlog-bench" hotcold --dir "$scratch" \
  --remote s3://ringlog --remote-endpoint "$endpoint" "$@"
scripts/tiering_targets.py "$endpoint" "$seaweedfs_pid" "$scratch"
