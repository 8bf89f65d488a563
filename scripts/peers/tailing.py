#!/usr/bin/env python3
"""Runs ringlog-bench's workload `tailing` for peers.sh, and prints its result as one line.

Usage: tailing.py LABEL RINGLOG_BENCH [FLAG of `ringlog-bench run`]...
"""

import json
import subprocess
import sys


def main() -> None:
    label, bench, *flags = sys.argv[1:]
    report = json.loads(subprocess.check_output([bench, "run", "tailing", "--json", *flags]))
    row = report["rows"][0]["row"]
    if row["timeline"]["failure"] or row["timeline"]["ended_early"]:
        sys.exit(f"{label}: {row['timeline']['failure'] or row['timeline']['ended_early']}")
    measured = row["timeline"]["phases"][-1]
    rate = measured["read"]["records"] / measured["seconds"]
    print(f"{label} records/s={rate:.0f} records/cpu_s={rate / measured['server_cores']:.0f}")


if __name__ == "__main__":
    main()
