#!/usr/bin/env bash
# Runs a command in a network namespace of its own, whose default congestion control is reno.
# ringlog selects reno on loopback by itself. Other servers keep the machine's default, and BBR
# slows their large transfers there, so a comparison is fair only in such a namespace.
# Where none can be made, the command runs without one, after a warning.
#
# Usage: scripts/with_reno.sh COMMAND...
set -euo pipefail
export IN_RENO_NAMESPACE=1
namespace=(unshare --net)
[ "$(id -u)" = 0 ] || namespace+=(--user --map-current-user --keep-caps)
setup='ip link set lo up && echo reno >/proc/sys/net/ipv4/tcp_congestion_control'
if "${namespace[@]}" sh -c "$setup" 2>/dev/null; then
  exec "${namespace[@]}" sh -c "$setup"' && exec "$@"' sh "$@"
fi
echo "warning: no network namespace with reno can be made, so the machine's default applies" >&2
exec "$@"
