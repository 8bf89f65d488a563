#!/usr/bin/env bash
# Measures remote acks, their effect on other topics, the number of requests and the time of a
# takeover, against a SeaweedFS on 127.0.0.1 behind a proxy that adds 30 ms.
#
# Usage: scripts/failover_targets.sh [acks] [others] [puts] [idle] [MEGABYTES of a takeover]...
# The programs come from RINGLOG_BIN_DIR (default: target/release). Data goes to a temporary
# directory in SCRATCH (default: target), which needs four times the megabytes.
set -euo pipefail
cd "$(dirname "$0")/.."
. scripts/seaweedfs.sh

seaweedfs_install
scratch=$(mktemp -d "$(realpath "${SCRATCH:-target}")/failover-XXXXXX")
trap 'seaweedfs_stop; rm -rf "$scratch"' EXIT
seaweedfs_start "$scratch/store"
[ $# -gt 0 ] || set -- acks others puts idle 100 100 100
scripts/failover_targets.py "${endpoint##*:}" "$scratch" "$@"
