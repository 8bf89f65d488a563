#!/usr/bin/env python3
"""Measures tiered storage beyond `ringlog-bench hotcold`: a hung store, the lag, and a restore.

Usage: scripts/tiering_targets.py ENDPOINT STORE_PID DIR

scripts/tiering_targets.sh calls it with its own SeaweedFS, which this script hangs with SIGSTOP.
"""

import contextlib
import json
import os
import re
import shutil
import signal
import socket
import statistics
import struct
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parent / "memory_limit"))
sys.dont_write_bytecode = True
import protocol as kafka  # noqa: E402
from monitoring import RINGLOG, Server, repeating, require, wait_for  # noqa: E402

BUCKET, PREFIX = "ringlog", "targets"
INTERVAL_S, LAG_SECONDS = 2, 8
TRIAL_SECONDS, TRIAL_PAIRS, RESTORE_PAIRS = 0.6, 8, 3
VALUE_BYTES, SEGMENT_BATCHES, PROBE_BYTES = 250_000, 4, 64 << 20
TIERED = ["--config", "remote.storage.enable=true"]


def curl(*arguments: str) -> str:
    keys = f"{os.environ['AWS_ACCESS_KEY_ID']}:{os.environ['AWS_SECRET_ACCESS_KEY']}"
    command = ["curl", "-fsS", "--max-time", "120", "--aws-sigv4", "aws:amz:us-east-1:s3"]
    command += ["-u", keys, "-H", "x-amz-content-sha256:UNSIGNED-PAYLOAD", *arguments]
    return subprocess.run(command, check=True, capture_output=True, text=True).stdout


def timed(work: Callable[[], object]) -> float:
    began = time.perf_counter()
    work()
    return time.perf_counter() - began


def status(server: Server, topic: str) -> Any:
    """The first partition of a topic, or None until the server lists it."""
    command = [str(RINGLOG), "remote", "status", "--json", "--server", server.address]
    listed = json.loads(subprocess.check_output(command))["partitions"]
    return next((one for one in listed if one["topic"] == topic), None)


def large_append(topic: str) -> bytes:
    record = kafka.record_head(0, b"k", VALUE_BYTES) + os.urandom(VALUE_BYTES) + b"\0"
    return kafka.produce(topic, [(0, kafka.batch(record))])


def append(server: Server, request: bytes) -> None:
    require(server.call(request).errors("ihqqq") == [0], "an append was refused")


def follow(server: Server, old_offset: int, live_offset: int) -> list[float]:
    """Times appends to `live` until a waiting fetch, which also asks for `old`, returns them."""
    request = kafka.produce("live", [(0, kafka.plain_batch(1000))])
    latencies: list[float] = []
    with socket.create_connection(server.socket.getpeername(), 30) as consumer:
        replies, deadline = consumer.makefile("rb"), time.monotonic() + TRIAL_SECONDS
        while time.monotonic() < deadline:
            offsets = {"old": old_offset, "live": live_offset + len(latencies)}
            topics = kafka.array(
                kafka.string(topic) + kafka.array([struct.pack(">iqi", 0, offset, 1 << 20)])
                for topic, offset in offsets.items()
            )
            limits = struct.pack(">iiiib", -1, 500, 1, 50 << 20, 0)
            consumer.sendall(kafka.request(kafka.FETCH, 4, limits + topics))
            time.sleep(0.0003)
            began = time.perf_counter()
            server.socket.sendall(request)
            reply = replies.read(int.from_bytes(replies.read(4), "big"))
            latencies.append(time.perf_counter() - began)
            require(1000 < len(reply) < 2000, "a fetch had not just the live record")
            while not server.receive():
                pass
    return latencies


@contextlib.contextmanager
def stopped(pid: int) -> Iterator[None]:
    os.kill(pid, signal.SIGSTOP)
    try:
        yield
    finally:
        os.kill(pid, signal.SIGCONT)


def hung_store(server: Server, store_pid: int) -> None:
    """Each hung trial asks for another evicted segment. The baseline asks for the log's end."""
    settings = ["--config", "segment.bytes=1048576", "--config", "local.retention.bytes=1"]
    server.run("topic", "create", "old", *TIERED, *settings)
    server.run("topic", "create", "live", "--config", "remote.storage.enable=false")
    request, evicted = large_append("old"), SEGMENT_BATCHES * TRIAL_PAIRS
    for _ in range(evicted + 1):
        append(server, request)
    wait_for("eviction", lambda: (old := status(server, "old")) and old["local_start"] == evicted)
    alone: list[float] = []
    hung: list[float] = []
    for offset in reversed(range(0, evicted, SEGMENT_BATCHES)):
        # The store stops in both trials, so that its background work favours neither.
        with stopped(store_pid):
            alone += follow(server, evicted + 1, len(alone) + len(hung))
            hung += follow(server, offset, len(alone) + len(hung))
        time.sleep(0.1)
    alone_ms, hung_ms = (statistics.quantiles(one, n=100)[98] * 1e3 for one in (alone, hung))
    print(
        f"Live p99 with a hung remote read in the same fetch: {hung_ms / alone_ms:.2f}x "
        f"({hung_ms:.2f} against {alone_ms:.2f} ms, {len(hung)} and {len(alone)} records)"
    )


def lag(server: Server, bucket_url: str, home: Path) -> None:
    """The lag is timed here, from the ack of the oldest record that is not yet copied."""
    (home / "probe").write_bytes(os.urandom(PROBE_BYTES))
    puts = [timed(lambda: curl("-T", str(home / "probe"), f"{bucket_url}/probe")) for _ in range(3)]
    rate = PROBE_BYTES / statistics.median(puts) / 3
    server.run("topic", "create", "busy", *TIERED)
    acked: list[float] = []
    lags = [0.0]

    def sample() -> None:
        copied = busy["copied_end"] if (busy := status(server, "busy")) else 0
        lags.extend(time.monotonic() - oldest for oldest in acked[copied : copied + 1])

    request, began = large_append("busy"), time.monotonic()
    with repeating(sample, 0.1):
        while (elapsed := time.monotonic() - began) < LAG_SECONDS:
            time.sleep(max(len(acked) * VALUE_BYTES / rate - elapsed, 0))
            append(server, request)
            acked.append(time.monotonic())
        wait_for("the last upload", lambda: status(server, "busy")["copied_end"] == len(acked))
    print(
        f"Greatest lag: {max(lags) / INTERVAL_S:.2f}x the interval of {INTERVAL_S} s "
        f"(appends at {len(acked) * VALUE_BYTES / LAG_SECONDS / 1e6:.0f} MB/s; "
        f"a third of a PUT's bandwidth is {rate / 1e6:.0f} MB/s)"
    )


def restore(store_flags: list[str], bucket_url: str, home: Path) -> None:
    """The baseline downloads all objects but the sealed segments, eight at a time, and syncs."""
    keys = re.findall("<Key>(.*?)</Key>", curl(f"{bucket_url}?list-type=2&prefix={PREFIX}"))
    sealed = tuple(key.removesuffix("chunks") for key in keys if key.endswith("/chunks"))
    keys = [key for key in keys if not key.startswith(sealed)]
    into = home / "restored"
    gets = [word for key in keys for word in ("-o", str(into / key), f"{bucket_url}/{key}")]

    def download() -> None:
        curl("--parallel", "--parallel-max", "8", "--create-dirs", *gets)
        subprocess.run(["sync", "--file-system", into], check=True)

    def take_over() -> None:
        command = [str(RINGLOG), "remote", "restore", "--force", "--data-dir", str(into)]
        subprocess.run([*command, *store_flags], check=True, stdout=subprocess.DEVNULL)

    seconds: dict[Callable[[], None], list[float]] = {download: [], take_over: []}
    for work in [download, take_over] * RESTORE_PAIRS:
        shutil.rmtree(into, ignore_errors=True)
        subprocess.run(["sync", "--file-system", home], check=True)
        seconds[work].append(timed(work))
    baseline, restored = (statistics.median(one) for one in seconds.values())
    size = sum(file.stat().st_size for file in into.rglob("*.log"))
    print(
        f"Restore: {restored / baseline:.2f}x the time of downloading its {len(keys)} objects "
        f"({restored:.2f} against {baseline:.2f} s, {size / 1e6:.0f} MB)"
    )


def main() -> None:
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    endpoint, store_pid, home = sys.argv[1], int(sys.argv[2]), Path(sys.argv[3])
    store_flags = ["--remote", f"s3://{BUCKET}/{PREFIX}", "--remote-endpoint", endpoint]
    flags = ["--remote-interval", f"{INTERVAL_S}s", "--retention-check-interval", "200ms"]
    with contextlib.ExitStack() as stack:
        server = Server(stack, home, store_flags + flags)
        hung_store(server, store_pid)
        lag(server, f"{endpoint}/{BUCKET}", home)
    restore(store_flags, f"{endpoint}/{BUCKET}", home)


if __name__ == "__main__":
    main()
