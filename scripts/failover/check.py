"""Compares what the clients of scripts/failover.sh were told with what the last owner has.

It reads these files of the current directory. Times are Unix times in milliseconds, and a record's
value is the time of its creation. A transaction writes one value to all partitions of its topics.

    NAME.events   TIME ack|read VALUE TOPIC PARTITION OFFSET, TIME commit|abort VALUE,
                  TIME error|fatal TEXT, or TIME done
    TOPIC.json    the committed records at the end; asynchronous topics are named *-async
    rounds        the fields of `Round`

Usage: check.py INTERVAL_MS NAME:ROLE:TOPIC[,TOPIC]...
"""

import json
import sys
from collections import Counter, defaultdict
from collections.abc import Collection, Iterator
from functools import cache
from pathlib import Path
from statistics import median
from typing import NamedTuple

PARTITIONS = 2
LOSSLESS_KINDS = ("handover", "cut-standby")


class Record(NamedTuple):
    value: int
    topic: str
    partition: int
    offset: int


class Round(NamedTuple):
    kind: str
    fault_at: int
    takeover_at: int
    # The old owner has exited or is frozen, so only the new one can ack a later record.
    settled_at: int
    # This equals `fault_at` unless the owner was paused.
    resumed_at: int
    end_at: int


@cache
def stored(topic: str) -> list[Record]:
    rows = map(json.loads, Path(f"{topic}.json").read_text().splitlines())
    return [Record(int(it["value"]), topic, it["partition"], it["offset"]) for it in rows]


def is_async(topic: str) -> bool:
    return topic.endswith("-async")


def parse_record(text: str) -> Record:
    value, topic, partition, offset = text.split()
    return Record(int(value), topic, int(partition), -1 if offset == "None" else int(offset))


def forbid(what: str, cases: Collection[object]) -> Iterator[str]:
    if cases:
        yield f"{len(cases)} {what}, such as {min(map(str, cases))}"


class History:
    """One client's events. Each `check` method yields the promises that were broken."""

    def __init__(self, description: str) -> None:
        self.name, self.role, topics = description.split(":")
        self.topics = topics.split(",")
        self.records = {record for topic in self.topics for record in stored(topic)}
        lines = Path(f"{self.name}.events").read_text().splitlines()
        rows = (f"{line} ".split(" ", 2) for line in lines)
        self.events = [(int(at), kind, text.strip()) for at, kind, text in rows]
        self.successes = [(at, int(text.split()[0])) for at, text in self.select("ack", "commit")]
        values = {record.value for record in self.records}
        is_writer = self.role in ("produce", "transact")
        self.lost = [it for it in self.successes if is_writer and it[1] not in values]

    def select(self, *kinds: str) -> list[tuple[int, str]]:
        return [(at, text) for at, kind, text in self.events if kind in kinds]

    def mismatches(self, kind: str) -> list[Record]:
        """The records of remote.acks topics that are not where this kind of event has put them."""
        told = {parse_record(text) for _, text in self.select(kind)}
        return [it for it in told - self.records if not is_async(it.topic)]

    def outage_ms(self, round_: Round) -> int | None:
        """The time from the fault to the first ack or commit of a record of the new owner."""
        times = (at for at, value in self.successes if value > round_.settled_at)
        return next((at - round_.fault_at for at in times if at <= round_.end_at), None)

    def loss_ms(self, round_: Round, start_at: int) -> int:
        """The time from a partition's first lost ack to its last, without the owner's pause."""
        times = defaultdict(list)
        for at, value in self.lost:
            if start_at < at <= round_.end_at:
                is_commit = self.role == "transact"
                # The new owner takes the commit of a lost transaction for a retry of the last one.
                time = value if is_commit and value < round_.takeover_at < at else at
                pause = max(0, min(time, round_.resumed_at) - round_.fault_at)
                times[0 if is_commit else value % PARTITIONS].append(time - pause)
        return max((max(it) - min(it) + 1 for it in times.values()), default=0)

    def losses_ms(self, rounds: list[Round]) -> dict[Round, int]:
        starts = [0] + [it.end_at for it in rounds[:-1]]
        return {it: self.loss_ms(it, start) for it, start in zip(rounds, starts, strict=True)}

    def check(self, rounds: list[Round], interval_ms: int) -> Iterator[str]:
        yield from forbid("fatal errors", self.select("fatal"))
        yield from forbid("stalls", [it for it in rounds if self.outage_ms(it) is None])
        copies = Counter((it.value, it.topic, it.partition) for it in self.records)
        yield from forbid("doubled records", [it for it, count in copies.items() if count > 1])
        yield from forbid("records were read and have vanished", self.mismatches("read"))
        lossy_until = rounds[-1].end_at if all(map(is_async, self.topics)) else 0
        yield from forbid("acked writes are lost", [at for at, _ in self.lost if at > lossy_until])
        for round_, loss_ms in self.losses_ms(rounds).items():
            if loss_ms > (0 if round_.kind in LOSSLESS_KINDS else 2 * interval_ms):
                yield f"{loss_ms} ms of acks are lost in {round_}"
        yield from getattr(self, f"check_{self.role}")()

    def check_produce(self) -> Iterator[str]:
        yield from forbid("failed sends", self.select("error"))
        records = sorted(self.records, key=lambda it: (it.partition, it.offset))
        if records != sorted(records, key=lambda it: (it.partition, it.value)):
            yield "records are out of order"

    def check_consume(self) -> Iterator[str]:
        read: set[Record] = set()
        committed: set[Record] = set()
        batch, repeated = [], []
        for _, kind, text in self.events:
            if kind == "read":
                read.add(record := parse_record(text))
                batch.append(record)
                if record in committed and not is_async(record.topic):
                    repeated.append(record)
            else:
                committed.update(batch if kind == "commit" else [])
                batch = []
        yield from forbid("records read again after their offset commit", repeated)
        yield from forbid("records never read", self.records - read)

    def check_transact(self) -> Iterator[str]:
        parts, whole = Counter(it.value for it in self.records), PARTITIONS * len(self.topics)
        yield from forbid("torn transactions", [it for it in parts if parts[it] != whole])
        aborted = {int(text) for _, text in self.select("abort")}
        yield from forbid("aborted transactions are visible", aborted & parts.keys())

    def check_copy(self) -> Iterator[str]:
        source, copy = ({it.value for it in stored(topic)} for topic in self.topics)
        yield from forbid("differences between source and copy", source ^ copy)


def report(histories: list[History], rounds: list[Round]) -> None:
    kinds = Counter(it.kind for it in rounds)

    def row(title: str, times_ms: dict[Round, int]) -> None:
        seconds = defaultdict(list)
        for round_, ms in times_ms.items():
            seconds[round_.kind].append(ms / 1000)
        cells = (f"{median(it):.2f}/{max(it):.2f}" if it else "-" for it in map(seconds.get, kinds))
        print(f"  {title:26}" + "".join(f"{cell:>15}" for cell in cells))

    print(f"{'Seconds, median/greatest':28}" + "".join(f"{f'{kinds[k]} {k}':>15}" for k in kinds))
    print("From the fault until it continues")
    row("server", {it: it.takeover_at - it.fault_at for it in rounds})
    for history in histories:
        row(history.name, {it: ms for it in rounds if (ms := history.outage_ms(it))})
    print("Asynchronous loss")
    for history in histories:
        if history.role != "consume" and all(map(is_async, history.topics)):
            row(history.name, history.losses_ms(rounds))
    # A repeated batch may be acked without its offset, which is no loss.
    print("Acks without the right offset:", sum(len(it.mismatches("ack")) for it in histories))
    counts = Counter(kind for history in histories for _, kind, _ in history.events)
    print("Events:", ", ".join(f"{count} {kind}" for kind, count in counts.most_common()))


def main() -> int:
    rows = map(str.split, Path("rounds").read_text().splitlines())
    rounds = [Round(kind, *map(int, times)) for kind, *times in rows]
    histories = [History(description) for description in sys.argv[2:]]
    report(histories, rounds)
    interval_ms = int(sys.argv[1])
    faults = [f"FAIL {it.name}: {why}" for it in histories for why in it.check(rounds, interval_ms)]
    print("\n".join(faults) or "OK")
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
