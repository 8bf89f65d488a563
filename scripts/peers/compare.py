#!/usr/bin/env python3
"""Compares ringlog with other brokers in interleaved rounds of peers.sh.

Each result is appended to OUT/trials.jsonl at once, and OUT/README.md and OUT/chart.svg are
rewritten from that file. The same command continues a run that was stopped, repeats trials that
failed, or adds rounds. --rounds 0 only rewrites the two. The environment variables of peers.sh
apply: RINGLOG, RINGLOG_FLAGS, WARM and MEASURE.
"""

import argparse
import json
import os
import platform
import random
import re
import subprocess
import sys
from collections.abc import Iterator
from dataclasses import asdict
from pathlib import Path

import chart
import readme
from trials import (
    KINDS,
    METRICS,
    PARTITIONS,
    PEAK,
    SYSTEMS,
    TAILING_PARTITIONS,
    Case,
    Setup,
    Trial,
    read_trials,
)


def schedule(systems: list[str], rounds: int) -> Iterator[tuple[int, Case]]:
    """Yields rounds and cases, in each round the systems in random order.

    The rounds of one load follow each other, because a machine's speed can change within an hour.
    """
    for kind, rate in dict.fromkeys((metric.kind, metric.rate) for metric in METRICS):
        for number in range(1, rounds + 1):
            order = random.Random(number)
            for partitions in (TAILING_PARTITIONS,) if kind == "tailing" else PARTITIONS:
                for system in order.sample(systems, len(systems)):
                    if system in KINDS[kind]:
                        yield number, Case(system, partitions, rate, kind)


def measure(cache: Path, case: Case) -> str | None:
    """Returns the line that peers.sh prints, or None if it fails."""
    command = [str(Path(__file__).with_name("peers.sh")), str(cache), case.system]
    command += ["tailing" if case.kind == "tailing" else str(case.partitions)]
    command += [] if case.rate == PEAK else [str(case.rate)]
    command += [case.kind] if case.kind in ("consume", "slow") else []
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as script:
        try:
            output = script.communicate()[0].strip()
        except KeyboardInterrupt:
            # SIGTERM lets the script stop its broker and delete the data.
            script.terminate()
            script.wait()
            raise
    if script.returncode == 77:  # The script lacks a tool or root, and has said so.
        sys.exit(77)
    return output.splitlines()[-1] if script.returncode == 0 and output else None


def current_setup(cache: Path) -> Setup:
    mount = ["findmnt", "--noheadings", "--output", "FSTYPE", "--target", str(cache)]
    model = re.search(r"^model name\s*: (.*)", Path("/proc/cpuinfo").read_text(), re.MULTILINE)
    return Setup(
        processor=model[1] if model else platform.machine(),
        cores=len(os.sched_getaffinity(0)),
        kernel=platform.release(),
        file_system=subprocess.check_output(mount, text=True).split()[-1],
        warm_up_s=os.environ.get("WARM") or "40",
        measure_s=os.environ.get("MEASURE") or "10",
        ringlog_flags=os.environ.get("RINGLOG_FLAGS", ""),
    )


def write_summary(out: Path, trials: list[Trial]) -> None:
    (out / "README.md").write_text(readme.render(trials))
    (out / "chart.svg").write_text(chart.render(trials))


def run(cache: Path, out: Path, systems: list[str], rounds: int) -> int:
    """Runs the trials that the output folder lacks, and returns how many of them failed."""
    for folder in (cache, out):
        folder.mkdir(parents=True, exist_ok=True)
    file = out / "trials.jsonl"
    trials, setup, failures = read_trials(file), current_setup(cache), 0
    done = {(trial.round, trial.case) for trial in trials}
    missing = [entry for entry in schedule(systems, rounds) if entry not in done]
    if missing and trials and trials[0].setup != setup:
        sys.exit(f"{file} was measured with {trials[0].setup}, not {setup}: use another folder")
    if trials:
        write_summary(out, trials)
    for position, (number, case) in enumerate(missing, 1):
        line = measure(cache, case)
        print(f"{position}/{len(missing)} round {number}: {line or f'{case} failed'}", flush=True)
        if line is None:
            failures += 1
            continue
        trials.append(Trial.parse(line, number, case, setup))
        with file.open("a") as lines:
            lines.write(json.dumps(asdict(trials[-1])) + "\n")
        write_summary(out, trials)
    return failures


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("cache", type=Path, help="folder for jars and data, on the disk to measure")
    parser.add_argument("out", type=Path, help="folder for the results")
    parser.add_argument("--rounds", type=int, default=3, help="trials of each case (default: 3)")
    parser.add_argument("--systems", nargs="+", choices=SYSTEMS, default=list(SYSTEMS))
    flags = parser.parse_args()
    try:
        failures = run(flags.cache, flags.out, list(dict.fromkeys(flags.systems)), flags.rounds)
    except KeyboardInterrupt:
        sys.exit("stopped: the same command continues the run")
    except (OSError, ValueError) as error:
        sys.exit(str(error))
    if failures:
        sys.exit(f"{failures} trials failed: the same command repeats them")


if __name__ == "__main__":
    main()
