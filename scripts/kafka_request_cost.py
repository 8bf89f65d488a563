#!/usr/bin/env python3
"""Compares the CPU time that one shard spends on small requests, in interleaved rounds.

Usage: scripts/kafka_request_cost.py [ROUNDS]     (default: 5)

It prints two ratios: appends of 100 bytes by Kafka's protocol against native ones, and a fetch of
100 partitions, 99 of them idle, against a fetch of one. The fetches have no session, as those of
librdkafka. The programs come from RINGLOG_BIN_DIR (default: target/release). Data goes to a
temporary directory in the current one. Everything listens on 127.0.0.1.
"""

import contextlib
import functools
import json
import os
import resource
import statistics
import struct
import subprocess
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent / "memory_limit"))
sys.dont_write_bytecode = True
import protocol as kafka  # noqa: E402
from monitoring import RINGLOG, Server, require  # noqa: E402

PARTITIONS = 100
# The host's speed changes within a second, so a round alternates between several short runs.
FETCHES, FETCH_RUNS, APPEND_RUNS = 250, 40, 2
# A shape is a number of connections and a number of partitions.
APPEND_SHAPES = [(16, 16), (100, 100), (1000, 100)]

# A load returns the server's CPU time for each of its requests, in microseconds.
Load = Callable[[], float]


def shard_nanoseconds(server: Server) -> int:
    threads = Path(f"/proc/{server.pid}/task").iterdir()
    shard = next(it for it in threads if (it / "comm").read_text().startswith("shard"))
    return int((shard / "schedstat").read_text().split()[0])


def compare(name: str, rounds: int, load: Load, baseline: Load, runs: int) -> None:
    def pair(is_swapped: bool) -> tuple[float, float]:
        if is_swapped:
            second = baseline()
            return load(), second
        return load(), baseline()

    def one_round(number: int) -> tuple[float, float]:
        pairs = [pair((number + run) % 2 == 1) for run in range(runs)]
        return statistics.mean(it[0] for it in pairs), statistics.mean(it[1] for it in pairs)

    costs = [one_round(number) for number in range(rounds)]
    ratios = [first / second for first, second in costs]
    first, second = (statistics.median(side) for side in zip(*costs, strict=True))
    spread = f"{statistics.median(ratios):.2f}x ({min(ratios):.2f} to {max(ratios):.2f})"
    print(f"{name}: {first:.1f} against {second:.1f} us, {spread}", flush=True)


def appends(target: list[str], connections: int, partitions: int) -> float:
    command = [f"{RINGLOG}-bench", "produce", "--json", *target]
    command += ["--record=100", "--batch=1", "--window=1", "--seconds=2"]
    command += [f"--connections={connections}", f"--partitions={partitions}"]
    rows = json.loads(subprocess.check_output(command, stderr=subprocess.DEVNULL))["rows"]
    # The benchmark's figure includes the time that the kernel charges to its stall detector.
    row = rows[0]["row"]
    return float(row["cpu_s_per_gb"]["server"] * row["bytes"] / 1e3 / row["records"])


def fetches(server: Server, partitions: int) -> float:
    """Fetches, in version 12, the only record of the first partition and the ends of the others."""
    asked = (
        struct.pack(">iiqiqib", index, -1, min(index, 1), 0 if index else -1, -1, 1 << 20, 0)
        for index in range(partitions)
    )
    limits = struct.pack(">biiiibii", 0, -1, 500, 1, 50 << 20, 0, 0, -1)
    topics = b"\2\2t" + kafka.varint(partitions + 1) + b"".join(asked) + b"\0"
    frame = kafka.request(kafka.FETCH, 12, limits + topics + b"\1\1\0")
    before = shard_nanoseconds(server)
    for _ in range(FETCHES):
        require(len(server.call(frame).frame) > 170 + 37 * partitions, "the record is missing")
    return (shard_nanoseconds(server) - before) / FETCHES / 1e3


def main() -> None:
    rounds, cpus = int(sys.argv[1]) if sys.argv[1:] else 5, sorted(os.sched_getaffinity(0))
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    with contextlib.ExitStack() as stack:
        home = stack.enter_context(tempfile.TemporaryDirectory(dir="."))
        server = Server(stack, Path(home), ["--cores", str(cpus[0]), "--busy-poll", "off"])
        os.sched_setaffinity(0, cpus[-1:])
        server.create("t", PARTITIONS)
        server.call(kafka.produce("t", [(it, kafka.plain_batch(100)) for it in range(PARTITIONS)]))
        many, one = (functools.partial(fetches, server, count) for count in (PARTITIONS, 1))
        compare(f"Fetches of {PARTITIONS} partitions and of one", rounds, many, one, FETCH_RUNS)
        listener = f"127.0.0.1:{server.socket.getpeername()[1]}"
        targets = ("--kafka", listener), ("--server", server.address)
        for shape in APPEND_SHAPES:
            by_kafka, native = (
                functools.partial(appends, [*it, "--dir", home], *shape) for it in targets
            )
            name = f"Kafka's and native appends, {shape[0]} x {shape[1]}"
            compare(name, rounds, by_kafka, native, APPEND_RUNS)


if __name__ == "__main__":
    main()
