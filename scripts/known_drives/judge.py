"""Runs the benchmark on emulated drives, and compares its headlines with what they can do."""

import json
import os
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from drive import Drive
from mount import mounted

BENCH = os.environ.get("RINGLOG_BENCH", "target/release/ringlog-bench")
TOLERANCE = 0.15
# The bytes of a batch with one record of 1 KiB.
BATCH_BYTES = 1094
# The memory of the benchmark and its servers, which the page cache cannot have.
PROCESS_BYTES = 64 << 20
# On the drive of that check, a reader at full speed breaks this limit.
REPLAY_P99 = "30ms"

# The loop device and FUSE add up to 2 ms to a synced append, which no truth here includes. The sync
# must be long enough to make that small.
SLOW_SYNC = Drive(write_mb_per_s=30, sync_ms=25)
LOW_BANDWIDTH = Drive(write_mb_per_s=30)
SMALL_CACHE = Drive(write_mb_per_s=30, cache_gb=2, cache_mb_per_s=120)
SLOW_NEW_BLOCKS = Drive(write_mb_per_s=90, new_mb_per_s=30)

failures: list[str] = []


def bench(directory: Path, *words: str, prefix: tuple[str, ...] = ()) -> Any:
    print(f"     ringlog-bench {' '.join(words)}", flush=True)
    command = [*prefix, BENCH, *words, "--json", "--dir", str(directory)]
    done = subprocess.run(command, capture_output=True, text=True, timeout=1200, check=False)
    if done.returncode != 0:
        sys.exit(done.stderr)
    return json.loads(done.stdout)


def judge(what: str, holds: bool) -> None:
    print(f"{'ok  ' if holds else 'FAIL'} {what}", flush=True)
    if not holds:
        failures.append(what)


def compare(result: Any, row: str, metric: str, truth: float, is_bound: bool = False) -> None:
    """With is_bound, the truth is only the most that the drive allows."""
    own = [it for it in result["verdict"]["data"] if (it["row"], it["metric"]) == (row, metric)]
    value = own[0]["value"] if own else float("nan")
    holds = value <= truth * (1 + TOLERANCE) and (is_bound or value >= truth * (1 - TOLERANCE))
    bound = "at most " if is_bound else ""
    judge(f"{row}, {metric}: {value:,.1f}, and the truth is {bound}{truth:,.1f}", holds)


def share_of_syncs(result: Any, case: str, drive: Drive) -> float:
    """The share of a policy's closed loops that the drive spent on syncs, by the kernel's count."""
    own = [it for it in result["rows"] if it["case"]["name"] == case and not it["case"].get("rate")]
    rows = [it["row"] for it in own if it["case"]["work"] == "produce"]
    seconds: float = sum(row["seconds"] + (row["drain_seconds"] or 0) for row in rows)
    flushes: int = sum(row["device_flushes"] for row in rows)
    return flushes * drive.sync_ms / 1e3 / seconds


def check_journal() -> None:
    """Small appends to many partitions go to the journal first, so each byte is written twice."""
    with mounted(LOW_BANDWIDTH) as directory:
        load = ["--rate", "2000", "--p99", "2s", "--partitions", "200", "--budget", "60s"]
        result = bench(directory, "flush", *load, "--arm=journal=--flush group")
        compare(result, "journal", "max rec/s", LOW_BANDWIDTH.write_mb_per_s * 5e5 / BATCH_BYTES)


def check_flush(drive: Drive) -> None:
    """Checks each policy's peak, and then the highest advised rate by a soak."""
    with mounted(drive) as directory:
        load = ["--rate", "2000", "--p99", "500ms"]
        result = bench(directory, "flush", *load, "--budget", "140s")
        once = drive.write_mb_per_s * 1e6 / BATCH_BYTES
        # The large writes of one partition bypass the journal, so each byte is written once.
        for row in ("group", "group (journal)", "interval:10ms", "os"):
            compare(result, row, "max rec/s", once * (1 - share_of_syncs(result, row, drive)))
        for row in ("group (direct)", "dsync (direct)"):
            compare(result, row, "max rec/s", once, is_bound=True)
        if drive.sync_ms:
            compare(result, "each", "max rec/s", 1e3 / drive.sync_ms)
        else:
            compare(result, "drive alone", "max rec/s", once)
        answer = result["details"]["answer"]
        judge(answer["text"], answer["policy"] == "group")
        for advised in (it for it in answer["candidates"] if it["flags"] == answer["flags"]):
            load = ["--rate", str(advised["max_rate"]), "--p99", "500ms", "--duration", "2m"]
            soak = bench(directory, "soak", *load, f"--flags={advised['flags']}")
            judge(soak["answer"].split(". ")[0], soak["answer"].startswith("Sustained"))


def check_soak() -> None:
    with mounted(SMALL_CACHE) as directory:
        # With a write limit, the run does not first measure the drive, which would use its cache.
        load = ["--batch", "250", "--connections", "2", "--window", "8", "--max-write", "20GiB"]
        result = bench(directory, "soak", *load, "--duration", "60s")
        compare(result, "burst", "length", SMALL_CACHE.cache_gb)
        compare(result, "burst", "drive's writes", SMALL_CACHE.cache_mb_per_s)
        compare(result, "steady state", "throughput", SMALL_CACHE.write_mb_per_s)
        load = ["--rate", "45000", "--batch", "100", "--flags=--flush=os", "--space", "3GiB"]
        result = bench(directory, "soak", *load, "--duration", "20s")
        judge(result["answer"].split(". ")[0], result["answer"].startswith("Not sustained"))
        compare(result, "whole run", "throughput", SMALL_CACHE.write_mb_per_s)


def check_quick(drive: Drive) -> None:
    """A log and its ceiling both write new blocks."""
    truth = min(drive.write_mb_per_s, drive.new_mb_per_s)
    with mounted(drive) as directory:
        rows = "peak durable,peak direct,peak os,peak cold,drive write,drive read"
        result = bench(directory, "quick", "--rows", rows, "--passes", "3")
        for row in ("durable throughput", "with --io direct", "not durable (os)"):
            compare(result, row, "throughput", truth)
        compare(result, "durable throughput", "ceiling", truth)
        limit = result["details"]["peaks"][0]["limited_by"]
        judge(f"durable appends are limited by: {limit}", limit == "drive")
        compare(result, "cold reads", "throughput", drive.read_mb_per_s)


@contextmanager
def memory_limit(limit: int) -> Iterator[tuple[str, ...]]:
    """Yields the words that start a command in a cgroup below this process's own."""
    groups = dict(line.split(":", 2)[1:] for line in Path("/proc/self/cgroup").read_text().split())
    is_v1 = "memory" in groups
    parent = f"memory{groups['memory']}" if is_v1 else f".{groups['']}"
    group = Path("/sys/fs/cgroup", parent, f"ringlog-known-{os.getpid()}")
    group.mkdir()
    try:
        (group / ("memory.limit_in_bytes" if is_v1 else "memory.max")).write_text(str(limit))
        yield ("sh", "-c", 'echo $$ >"$0/cgroup.procs" && exec "$@"', str(group))
    finally:
        group.rmdir()


def check_hotcold() -> None:
    drive, limit = Drive(write_mb_per_s=120), 1280 << 20
    with mounted(drive) as directory, memory_limit(limit) as prefix:
        result = bench(directory, "hotcold", "--budget", "120s", prefix=prefix)
        compare(result, "cold", "throughput", drive.read_mb_per_s)
        is_cut = result["details"]["is_cut_by_reclaim"]
        compare(result, "hot", "largest lag", (limit - PROCESS_BYTES) / 1e9, is_bound=is_cut)


def check_replay() -> None:
    """A soak that replays a backlog at the advised rate keeps the p99, and takes the said time."""
    load = ["--rate", "4MB/s", "--batch", "4", "--connections", "1", "--p99", REPLAY_P99]
    with mounted(Drive(write_mb_per_s=120)) as directory:
        result = bench(directory, "hotcold", *load, "--log", "256MiB", "--budget", "180s")
        replay, hour_s = result["details"]["replay"], result["details"]["catch_up_s_per_hour"]
        judge(result["answer"].split(". ")[0], bool(replay and replay["is_paced"] and hour_s))
    if not hour_s:
        return
    with mounted(Drive(write_mb_per_s=120)) as directory:
        pace = ["--backlog", "240MB", "--pace", f"{replay['mb_per_s']:.1f}MB/s"]
        soak = bench(directory, "soak", *load, *pace, "--duration", "5s")
        judge(soak["answer"].split(". ")[0], soak["answer"].startswith("Sustained"))
        compare(soak, "backlog drains", "out", replay["mb_per_s"])
        phases = soak["rows"][0]["row"]["timeline"]["phases"]
        took = next(it["seconds"] for it in phases if it["phase"] == "backlog-drains")
        # The backlog has a minute of the load.
        said = hour_s / 60
        judge(f"the replay took {took:.1f} s of {said:.1f}", abs(took / said - 1) <= TOLERANCE)


CHECKS: dict[str, Callable[[], None]] = {
    "slow-sync": lambda: check_flush(SLOW_SYNC),
    "low-bandwidth": lambda: check_flush(LOW_BANDWIDTH),
    "small-cache": lambda: check_flush(SMALL_CACHE),
    "journal": check_journal,
    "soak": check_soak,
    "quick": lambda: check_quick(LOW_BANDWIDTH),
    "new-blocks": lambda: check_quick(SLOW_NEW_BLOCKS),
    "hotcold": check_hotcold,
    "replay": check_replay,
}

if __name__ == "__main__":
    if unknown := set(sys.argv[1:]) - set(CHECKS):
        sys.exit(f"there is no check named {min(unknown)}; there are {', '.join(CHECKS)}")
    for name in sys.argv[1:] or CHECKS:
        print(f"== {name}", flush=True)
        CHECKS[name]()
    sys.exit(f"{len(failures)} checks failed" if failures else 0)
