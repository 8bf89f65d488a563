"""Writes records for a consumer group, and checks the events of its members as they come.

All members append to the file `events`, so its lines are in the order of time:

    NAME assigned|revoked|lost PARTITION...
    NAME read PARTITION:OFFSET...
    NAME committed                      the server has acked a commit of its last `read`
    NAME killed                         the script writes this

Each line of standard input calls a public method of `Group`, and gets one line as its reply.

Usage: checker.py BOOTSTRAP PARTITIONS RECORDS_PER_SECOND
"""

import importlib
import itertools
import sys
import threading
import time
from collections import Counter
from collections.abc import Callable
from typing import Any, TextIO

# The linters run without this package.
kafka = importlib.import_module("confluent_kafka")
PATIENCE_S = 120


def require(holds: bool, fault: str) -> None:
    if not holds:
        sys.exit(f"FAILED: {fault}")


class Writer(threading.Thread):
    def __init__(self, bootstrap: str, partitions: int, rate: int) -> None:
        super().__init__(daemon=True)
        settings = {"enable.idempotence": True, "reconnect.backoff.max.ms": 500, "log_level": 2}
        self.producer = kafka.Producer(settings | {"bootstrap.servers": bootstrap})
        self.rate, self.ends, self.is_done = rate, [0] * partitions, threading.Event()
        self.slowest_ack_s = 0.0

    def on_ack(self, error: object, record: Any) -> None:
        self.ends[record.partition()] += error is None
        self.slowest_ack_s = max(self.slowest_ack_s, record.latency() or 0)

    def run(self) -> None:
        partitions = itertools.cycle(range(len(self.ends)))
        while not self.is_done.wait(0.1):
            for partition in itertools.islice(partitions, self.rate // 10):
                self.producer.produce("orders", b"r", partition=partition, on_delivery=self.on_ack)
            self.producer.poll(0)
        self.producer.flush(PATIENCE_S)


class Group:
    def __init__(self, writer: Writer, events: TextIO) -> None:
        self.writer, self.events, self.unfinished = writer, events, ""
        self.partitions = range(len(writer.ends))
        self.owners: dict[int, str] = {}
        self.read, self.committed = [0] * len(writer.ends), [0] * len(writer.ends)
        self.last_reads: dict[str, dict[int, int]] = {}
        self.counts: Counter[str] = Counter()
        self.mark()

    def _on_event(self, name: str, kind: str, *items: str) -> None:
        self.counts[kind] += len(items)
        if kind == "assigned":
            for partition in map(int, items):
                owner = self.owners.setdefault(partition, name)
                require(owner == name, f"{name} gets partition {partition}, which {owner} has")
        elif kind in ("revoked", "lost", "killed"):
            for partition in self.partitions if kind == "killed" else map(int, items):
                if self.owners.get(partition) == name:
                    del self.owners[partition]
                    self.revoked.add(partition)
        elif kind == "read":
            self.last_reads[name] = {}
            for item in items:
                self._on_read(name, *map(int, item.split(":")))
        else:
            require(kind == "committed", f"{name} reports {kind} {' '.join(items)}")
            for partition, end in self.last_reads[name].items():
                self.committed[partition] = end

    def _on_read(self, name: str, partition: int, offset: int) -> None:
        what, now = f"{name} reads {partition}:{offset}", time.monotonic()
        require(self.owners.get(partition) == name, f"{what}, which it does not own")
        require(offset <= self.read[partition], f"{what}, and skips {self.read[partition]}")
        require(offset >= self.committed[partition], f"{what}, which was committed")
        self.read[partition] = max(self.read[partition], offset + 1)
        self.last_reads[name][partition] = offset + 1
        self.gaps[partition] = max(self.gaps[partition], now - self.read_at.get(partition, now))
        self.read_at[partition] = now

    def _await(self, what: str, holds: Callable[[], bool]) -> str:
        began = time.monotonic()
        while True:
            *lines, self.unfinished = (self.unfinished + self.events.read()).split("\n")
            for line in lines:
                self._on_event(*line.split())
            if holds():
                return f"{what} after {time.monotonic() - began:.1f} s"
            loads = Counter(self.owners.values())
            require(time.monotonic() < began + PATIENCE_S, f"never {what}; the owners: {loads}")
            time.sleep(0.01)

    def balanced(self, members: str) -> str:
        """Waits until this many members share all partitions evenly."""

        def holds() -> bool:
            loads = Counter(self.owners.values()).values()
            is_whole = sum(loads) == len(self.partitions) and len(loads) == int(members)
            return is_whole and max(loads) - min(loads) <= 1

        return self._await(f"{members} members are balanced", holds)

    def progress(self, records: str = "1") -> str:
        """Waits until this many new records are committed in each partition."""
        goal = [end + int(records) for end in self.writer.ends]
        return self._await("all advance", lambda: all(map(int.__ge__, self.committed, goal)))

    def mark(self) -> str:
        self.marked = dict(self.owners)
        self.revoked: set[int] = set()
        self.read_at: dict[int, float] = {}
        self.gaps = [0.0] * len(self.partitions)
        self.writer.slowest_ack_s = 0
        return "marked"

    def moves(self, most: str) -> str:
        """Requires that only partitions with a new owner were revoked since `mark`."""
        moved = {one for one in self.partitions if self.owners[one] != self.marked[one]}
        require(moved == self.revoked, f"{self.revoked - moved} were revoked for nothing")
        require(len(moved) <= int(most), f"{len(moved)} partitions have moved")
        kept = max(self.gaps[one] for one in self.partitions if one not in moved)
        others = max((self.gaps[one] for one in moved), default=0)
        gaps = f"longest gap between reads: {kept:.2f} s, and {others:.2f} s in {len(moved)} moved"
        # A slow ack shows a gap that the group has not caused.
        return f"{gaps}; slowest ack {self.writer.slowest_ack_s:.2f} s"

    def finish(self) -> str:
        self.writer.is_done.set()
        self.writer.join()
        self._await("all is read", lambda: self.read == self.writer.ends)
        again, lost = self.counts["read"] - sum(self.read), self.counts["lost"]
        return f"{sum(self.read)} records, {again} read again, {lost} partitions lost by members"


def main() -> None:
    writer = Writer(sys.argv[1], int(sys.argv[2]), int(sys.argv[3]))
    writer.start()
    with open("events") as events:
        group = Group(writer, events)
        for command, *arguments in map(str.split, sys.stdin):
            print(getattr(group, command)(*arguments), flush=True)


main()
