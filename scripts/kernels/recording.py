"""What a recorded load and its replay share: the topics, and the ledger of acks."""

import pickle
import random
import time
from dataclasses import dataclass, field
from pathlib import Path

from native import Partition, batch

RETENTION_BYTES = 64 << 10
# The most appends that are in flight, except in the topic `small`.
PIPELINED_MAX = 16
# The last is acked without a flush. The replay must find its losses, or it could find none at all.
TOPICS: dict[str, tuple[int, dict[str, str]]] = {
    "small": (24, {"segment.bytes": "256KiB"}),
    "large": (2, {"segment.bytes": "2MiB"}),
    "each": (2, {"flush.policy": "each"}),
    "dsync": (2, {"flush.policy": "dsync", "segment.bytes": "128KiB"}),
    "interval": (2, {"flush.policy": "interval:20ms"}),
    "compacted": (
        2,
        {"segment.bytes": "16KiB", "cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0.1"},
    ),
    "expiring": (
        2,
        {
            "segment.bytes": "16KiB",
            "retention.bytes": str(RETENTION_BYTES),
            "file.delete.delay.ms": "100",
        },
    ),
    "trimmed": (2, {"segment.bytes": "32KiB"}),
    "atomic": (2, {}),
    "unflushed": (1, {"flush.policy": "os"}),
}
SMALL_BATCHES, LARGE_BATCHES, KEYS = 250, 6, 10


@dataclass
class Created:
    topic: str


@dataclass
class Appended:
    partition: Partition
    offset: int
    batch: int
    # No other request was in flight.
    was_alone: bool


@dataclass
class Trimmed:
    partition: Partition
    start: int


@dataclass
class Committed:
    """A transaction, by the offset of its record in each partition of the topic `atomic`."""

    offsets: list[int]


Ack = Created | Appended | Trimmed | Committed


@dataclass
class Ledger:
    """The acks in the order of their arrival. A mark in the device's log counts those before it."""

    batches: list[bytes]
    acks: list[Ack] = field(default_factory=list)

    def save(self, path: Path | str) -> None:
        Path(path).write_bytes(pickle.dumps(self))

    @staticmethod
    def load(path: Path) -> "Ledger":
        ledger = pickle.loads(path.read_bytes())
        assert isinstance(ledger, Ledger)
        return ledger

    @staticmethod
    def with_new_batches() -> "Ledger":
        """The host prepares the batches, because their checksums would take the guest minutes."""
        rng, now = random.Random(1), int(time.time() * 1000)
        sizes = rng.choices([10, 150, 700, 1500, 5000], k=SMALL_BATCHES) + [150_000] * LARGE_BATCHES
        keys = (b"%d" % (number % KEYS) for number in range(len(sizes)))
        pairs = zip(keys, sizes, strict=True)
        return Ledger([batch(key, rng.randbytes(size), now) for key, size in pairs])
