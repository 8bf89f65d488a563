"""Compares what the clients of scripts/failover.sh were told with what the last owner has.

It reads these files of the current directory. Times are Unix times in milliseconds, and a record's
value is the time of its creation. A transaction writes one value to all partitions of its topics.

    NAME.events   TIME ack|read VALUE TOPIC PARTITION OFFSET, TIME commit|abort VALUE,
                  TIME error|fatal TEXT, or TIME done
    TOPIC.json    the committed records at the end; asynchronous topics are named *-async
    rounds        the fields of `Round`

The names of librdkafka's clients begin with "rdkafka". tests/scripts/ has this checker's tests.

With RETURN_MS_MAX in the environment, each client must continue that soon after a takeover.

Usage: check.py INTERVAL_MS NAME:ROLE:TOPIC[,TOPIC]...
"""

import json
import os
import sys
from collections import Counter, defaultdict
from collections.abc import Collection, Iterator
from functools import cache
from pathlib import Path
from statistics import median
from typing import NamedTuple

PARTITIONS = 2
# In an outage, the return of the store counts as the takeover.
SAME_OWNER_KINDS = ("cut-standby", "refused", "silent", "busy")
LOSSLESS_KINDS = ("handover", *SAME_OWNER_KINDS)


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

    def may_lose(self, at: int, value: int, interval_ms: int) -> bool:
        """True if this failover may undo what a client was told then about an asynchronous record.

        The record must be the old owner's, and the response from its last two intervals.
        """
        is_recent = at >= self.fault_at - 2 * interval_ms
        return self.kind not in LOSSLESS_KINDS and is_recent and value <= self.settled_at

    def may_repeat(self, at: int, value: int) -> bool:
        """True if the old owner may have stored the record that the new one has acked then."""
        is_takeover = self.kind not in SAME_OWNER_KINDS
        return is_takeover and value <= self.takeover_at and at >= self.fault_at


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

    def __init__(self, description: str, rounds: list[Round], interval_ms: int) -> None:
        self.rounds, self.interval_ms = rounds, interval_ms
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

    def mismatches(self, kind: str) -> list[tuple[int, Record]]:
        """The events of this kind whose records are not where they say."""
        told = ((at, parse_record(text)) for at, text in self.select(kind))
        return [(at, record) for at, record in told if record not in self.records]

    def misplaced_acks(self) -> list[tuple[int, Record]]:
        """The acks of records that are stored, but at another offset."""
        lost = {value for _, value in self.lost}
        return [(at, record) for at, record in self.mismatches("ack") if record.value not in lost]

    def lossy_round(self, at: int, value: int) -> Round | None:
        """The failover that may undo a response. All of the client's topics must allow that."""
        rounds = self.rounds if all(map(is_async, self.topics)) else []
        return next((it for it in rounds if it.may_lose(at, value, self.interval_ms)), None)

    def sequence_of(self, value: int) -> int:
        """Writes with the same number are stored in the order of their values."""
        return 0 if self.role == "transact" else value % PARTITIONS

    def outage_ms(self, round_: Round) -> int | None:
        """The time from the fault to the first ack or commit of a record of the new owner."""
        times = (at for at, value in self.successes if value > round_.settled_at)
        return next((at - round_.fault_at for at in times if at <= round_.end_at), None)

    def return_ms(self, round_: Round) -> int:
        """The part of the outage that follows the takeover."""
        return (self.outage_ms(round_) or 0) - (round_.takeover_at - round_.fault_at)

    def loss_ms(self, round_: Round) -> int:
        """The time from a partition's first lost ack to its last, without the owner's pause."""
        times = defaultdict(list)
        for at, value in self.lost:
            if self.lossy_round(at, value) == round_:
                is_commit = self.role == "transact"
                # The new owner takes the commit of a lost transaction for a retry of the last one.
                time = value if is_commit and value < round_.takeover_at < at else at
                pause = max(0, min(time, round_.resumed_at) - round_.fault_at)
                times[self.sequence_of(value)].append(time - pause)
        return max((max(it) - min(it) + 1 for it in times.values()), default=0)

    def holes(self) -> list[int]:
        """The lost writes after which the old owner has acked one that is not lost."""
        kept = set(self.successes) - set(self.lost)
        return [
            value
            for at, value in self.lost
            if (round_ := self.lossy_round(at, value))
            and any(
                later > value and self.sequence_of(later) == self.sequence_of(value)
                for later_at, later in kept
                if later_at < round_.fault_at
            )
        ]

    def may_lack_offset(self, at: int, ack: Record) -> bool:
        """A repeated asynchronous batch may get no offset, for which librdkafka makes one up."""
        is_unknown = is_async(ack.topic) and (ack.offset == -1 or self.name.startswith("rdkafka"))
        return is_unknown and any(it.may_repeat(at, ack.value) for it in self.rounds)

    def check(self) -> Iterator[str]:
        yield from forbid("fatal errors", self.select("fatal"))
        yield from forbid("stalls", [it for it in self.rounds if self.outage_ms(it) is None])
        return_ms_max = float(os.environ.get("RETURN_MS_MAX", "inf"))
        late = [it for it in self.rounds if self.return_ms(it) > return_ms_max]
        yield from forbid("late returns after a takeover", late)
        copies = Counter((it.value, it.topic, it.partition) for it in self.records)
        yield from forbid("doubled records", [it for it, count in copies.items() if count > 1])
        vanished = [it for at, it in self.mismatches("read") if not self.lossy_round(at, it.value)]
        yield from forbid("records were read and have vanished", vanished)
        lost = [value for at, value in self.lost if not self.lossy_round(at, value)]
        yield from forbid("acked writes are lost", lost)
        yield from forbid("lost writes precede one that has survived", self.holes())
        for round_ in self.rounds:
            if (loss_ms := self.loss_ms(round_)) > 2 * self.interval_ms:
                yield f"{loss_ms} ms of acks are lost in {round_}"
        yield from getattr(self, f"check_{self.role}")()

    def check_produce(self) -> Iterator[str]:
        yield from forbid("failed sends", self.select("error"))
        wrong = [ack for at, ack in self.misplaced_acks() if not self.may_lack_offset(at, ack)]
        yield from forbid("acks have a wrong offset", wrong)
        records = sorted(self.records, key=lambda it: (it.partition, it.offset))
        if records != sorted(records, key=lambda it: (it.partition, it.value)):
            yield "records are out of order"

    def check_consume(self) -> Iterator[str]:
        read: set[Record] = set()
        committed_at: dict[Record, int] = {}
        batch, repeated = [], []
        for at, kind, text in self.events:
            if kind == "read":
                read.add(record := parse_record(text))
                batch.append(record)
                if record in committed_at:
                    round_ = self.lossy_round(committed_at[record], record.value)
                    if not round_ or at < round_.fault_at:
                        repeated.append(record)
            else:
                committed_at.update(dict.fromkeys(batch if kind == "commit" else [], at))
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
    print("From the takeover, or the return of the store")
    row("the last client", {it: max(one.return_ms(it) for one in histories) for it in rounds})
    print("Asynchronous loss")
    for history in histories:
        if history.role != "consume" and all(map(is_async, history.topics)):
            row(history.name, {it: history.loss_ms(it) for it in rounds})
    # A repeated batch may be acked without its offset, which is no loss.
    print("Acks without the right offset:", sum(len(it.misplaced_acks()) for it in histories))
    counts = Counter(kind for history in histories for _, kind, _ in history.events)
    print("Events:", ", ".join(f"{count} {kind}" for kind, count in counts.most_common()))


def main() -> int:
    rows = map(str.split, Path("rounds").read_text().splitlines())
    rounds = [Round(kind, *map(int, times)) for kind, *times in rows]
    histories = [History(description, rounds, int(sys.argv[1])) for description in sys.argv[2:]]
    report(histories, rounds)
    faults = [f"FAIL {it.name}: {why}" for it in histories for why in it.check()]
    print("\n".join(faults) or "OK")
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
