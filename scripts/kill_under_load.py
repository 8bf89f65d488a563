#!/usr/bin/env python3
"""Kills a server again and again with SIGKILL while an idempotent producer sends numbered lines to
100 partitions. Then every line must be there once, in order within its key.

With write-behind, a kill takes acked records that only the journal has, so this tests the replay
on the real kernel. It does not test power cuts: `tests/crash/journal/` does.

Usage: scripts/kill_under_load.py RINGLOG [KILLS]     (default: 100)
"""

import itertools
import random
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path
from typing import IO

PARTITIONS = 100
KEYS = 1000


def serve(ringlog: str, work: Path, address: str) -> tuple[subprocess.Popen[str], str]:
    """Starts a server, and returns it with its address once it listens."""
    flags = ["--data-dir", str(work / "data"), "--listen", address, "--shards", "1"]
    with (work / "serve.log").open("a") as log:
        server = subprocess.Popen(
            [ringlog, "serve", *flags], stdout=subprocess.PIPE, stderr=log, text=True
        )
    assert server.stdout is not None
    line = server.stdout.readline()
    if not line.startswith("listening on "):
        server.kill()
        sys.exit((work / "serve.log").read_text())
    return server, line.split()[-1]


def feed(producer: IO[str], stop: threading.Event, sent: list[int]) -> None:
    """Writes lines until `stop` is set, and appends their number to `sent`."""
    for first in itertools.count(0, 100):
        if stop.wait(0.001):
            producer.close()
            sent.append(first)
            return
        producer.writelines(f"{n % KEYS}\t{n} {'x' * 100}\n" for n in range(first, first + 100))
        producer.flush()


def check(ringlog: str, address: str, sent: int) -> None:
    """Exits with an error unless the topic has the lines 0 to `sent` - 1."""
    due = list(range(KEYS))
    command = [ringlog, "consume", "t", "--server", address]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as consumer:
        assert consumer.stdout is not None
        for line in consumer.stdout:
            number = int(line.split()[-2])
            if number != due[number % KEYS]:
                consumer.kill()
                sys.exit(f"line {number} came where {due[number % KEYS]} was due")
            due[number % KEYS] += KEYS
    if consumer.returncode != 0 or min(due) < sent:
        sys.exit(f"line {min(due)} of {sent} is missing")


def main() -> None:
    if len(sys.argv) not in (2, 3):
        sys.exit(__doc__)
    ringlog, kills = sys.argv[1], int(sys.argv[2]) if len(sys.argv) > 2 else 100
    with tempfile.TemporaryDirectory(prefix="kill-under-load.", dir=".") as name:
        work, stop = Path(name), threading.Event()
        sent: list[int] = []
        server, address = serve(ringlog, work, "127.0.0.1:0")
        at = ["--server", address]
        subprocess.run(
            [ringlog, "topic", "create", "t", "--partitions", str(PARTITIONS), *at], check=True
        )
        command = [ringlog, "produce", "t", "--key-separator", "\t", "--linger", "1ms", *at]
        producer = subprocess.Popen(command, stdin=subprocess.PIPE, text=True)
        try:
            threading.Thread(target=feed, args=(producer.stdin, stop, sent), daemon=True).start()
            for _ in range(kills):
                wait_for_commits(ringlog, address)
                time.sleep(random.uniform(0, 0.1))
                server.kill()
                server.wait()
                server, _ = serve(ringlog, work, address)
            stop.set()
            if producer.wait(timeout=120) != 0:
                sys.exit("the producer has failed")
            check(ringlog, address, sent[0])
        finally:
            producer.kill()
            server.terminate()
            server.wait()
        subprocess.run([ringlog, "verify", str(work / "data")], check=True)
        replays = (work / "serve.log").read_text().count(": replayed ")
        print(f"{kills} kills, {replays} replays, {sent[0]} lines: none is lost or doubled")


def wait_for_commits(ringlog: str, address: str) -> None:
    """Returns when the producer is back, and its appends go through the journal."""
    for _ in range(600):
        stats = subprocess.check_output([ringlog, "stats", "--server", address], text=True)
        rows = (line.split() for line in stats.splitlines())
        if any(row[:1] == ["journal_commits"] and int(row[1]) >= 10 for row in rows):
            return
        time.sleep(0.05)
    sys.exit("the journal is not used: is this ext4 or XFS, with 1 GiB free?")


if __name__ == "__main__":
    main()
