#!/usr/bin/env python3
"""Runs ringlog-bench's workload `tailing` for peers.sh, and prints its result as one line.

Usage: tailing.py LABEL RINGLOG_BENCH [FLAG of `ringlog-bench run`]...
"""

import json
import subprocess
import sys

# The positions of two percentiles in the benchmark's `quantiles_ms`.
P50, P99 = 0, 3
# A fixed rate counts as kept if this share of it was read.
KEPT_SHARE = 0.95


def main() -> None:
    label, bench, *flags = sys.argv[1:]
    report = json.loads(subprocess.check_output([bench, "run", "tailing", "--json", *flags]))
    row = report["rows"][0]["row"]
    if row["timeline"]["failure"] or row["timeline"]["ended_early"]:
        sys.exit(f"{label}: {row['timeline']['failure'] or row['timeline']['ended_early']}")
    measured = row["timeline"]["phases"][-1]
    rate = measured["read"]["records"] / measured["seconds"]
    latencies = measured["end_to_end"]["quantiles_ms"]
    is_behind = rate < KEPT_SHARE * float(flags[flags.index("--rate") + 1])
    print(
        f"{label} records/s={rate:.0f} p50_ms={latencies[P50]:.2f}",
        f"p99_ms={latencies[P99]:.2f}{' BEHIND' * is_behind}",
    )


if __name__ == "__main__":
    main()
