#!/usr/bin/env bash
# Checks the dependencies' licences, sources and security advisories against deny.toml, and that each
# has a notice to ship.
#
# The advisories come from GitHub. Without a network, add `advisories` to RINGLOG_MAY_SKIP.
#
# Needs: python3, and cargo-deny or micromamba
set -euo pipefail
cd "$(dirname "$0")/.."
. scripts/conda.sh
need_programs python3
command -v cargo-deny >/dev/null || use_from_conda cargo-deny cargo-deny=0.19.0

cargo-deny --locked --workspace check licenses sources
packaging/notices.py >/dev/null
if [[ ,${RINGLOG_MAY_SKIP:-}, == *,advisories,* ]]; then
  echo "SKIPPED: the security advisories were not checked, because RINGLOG_MAY_SKIP lists them"
else
  cargo-deny --locked --workspace check advisories
fi
