"""In the guest: records a mixed load with dm-log-writes, and marks each ack in the device's log.

Usage: record.py NAME...      A name is FS-IO-COMMIT, such as ext4-direct-fua or xfs-buffered-flush.

The writes go to the drive NAME, and the acks to /run/out/NAME.ledger.
"""

import fcntl
import os
import random
import re
import shutil
import struct
import sys
import time
from pathlib import Path

import native
from native import Partition, Server, run
from recording import (
    PIPELINED_MAX,
    SMALL_BATCHES,
    TOPICS,
    Ack,
    Appended,
    Committed,
    Created,
    Ledger,
    Trimmed,
)

OUT, MOUNT = Path("/run/out"), Path("/run/recorded")
DATA_DIR, SERVER_LOG = MOUNT / "d", Path("/tmp/log")
DM_TARGET_MSG, DM_IOCTL_BYTES = 0xC138FD0E, 312
# The first server lives until journal files are retired, and is killed. The second one stops.
LIFETIMES_S = (18, 6)
# On a busy host, each lives longer, until it has sent this many acks.
ACKS_MIN = 1000
# What the calibration would have stored, and the server's words for the result.
COMMITS = {"fua": ((1, 100), "RWF_DSYNC"), "flush": ((100, 1), "write and fdatasync")}


def fill_disk(is_wanted: bool) -> None:
    """Leaves so little space that the logs truncate what they have preallocated, or frees it."""
    filler = MOUNT / "filler"
    if not is_wanted:
        filler.unlink(missing_ok=True)
    elif not filler.exists():
        with filler.open("wb") as file:
            os.posix_fallocate(file.fileno(), 0, shutil.disk_usage(MOUNT).free - (500 << 20))


class Load:
    def __init__(self, name: str) -> None:
        self.ledger = Ledger.load(OUT / "empty.ledger")
        self.control = os.open("/dev/mapper/control", os.O_RDWR)
        self.rng = random.Random(name)
        self.ends: dict[Partition, int] = {}
        self.handles: dict[Partition, int] = {}
        self.producer: native.Producer = (-1, -1)

    def note(self, ack: Ack) -> None:
        """Marks the log at once, since a later flush would hide that this ack lacked one."""
        self.ledger.acks.append(ack)
        message = struct.pack("=Q32s", 0, b"mark %d" % len(self.ledger.acks))
        sizes = (DM_IOCTL_BYTES + len(message), DM_IOCTL_BYTES)
        head = struct.pack("=5I28x128s136x", 4, 0, 0, *sizes, b"logged")
        fcntl.ioctl(self.control, DM_TARGET_MSG, head + message)

    def create(self, server: Server, topic: str, shape: tuple[int, dict[str, str]]) -> None:
        server.create(topic, *shape)
        self.note(Created(topic))
        self.handles = server.handles()

    def append(self, server: Server, topics: list[str], count: int) -> None:
        sent, bodies = [], []
        for topic in self.rng.choices(topics, k=count):
            partition = topic, self.rng.randrange(TOPICS.get(topic, (1,))[0])
            numbers = range(len(self.ledger.batches))
            fitting = numbers[SMALL_BATCHES:] if topic == "large" else numbers[:SMALL_BATCHES]
            number = self.rng.choice(fitting)
            level = native.POLICY if topic == "unflushed" else native.DURABLE
            head = struct.pack(">IB3x", self.handles[partition], level)
            bodies.append(head + self.ledger.batches[number])
            sent.append((partition, number))
        server.send(native.PRODUCE, bodies)
        for partition, number in sent:
            (offset,) = server.receive().take("q")
            self.ends[partition] = offset
            self.note(Appended(partition, offset, number, count == 1))

    def trim(self, server: Server) -> None:
        partition = "trimmed", self.rng.randrange(2)
        body = struct.pack(">Iq", self.handles[partition], self.ends.get(partition, 0) // 2)
        self.note(Trimmed(partition, *server.ask(native.DELETE_RECORDS, body).take("q")))

    def transact(self, server: Server) -> None:
        batch = native.batch(b"k", b"v", int(time.time() * 1000), self.producer)
        heads = (struct.pack(">IB3x", self.handles["atomic", at], native.DURABLE) for at in (0, 1))
        offsets = [server.ask(native.PRODUCE, head + batch).take("q")[0] for head in heads]
        self.producer = server.commit("atomic", self.producer)
        self.note(Committed(offsets))

    def run(self, server: Server, seconds: float) -> None:
        """In two seconds of three only the journal commits, so that few flushes reach the drive."""
        self.handles, self.producer = server.handles(), server.init_producer("atomic")
        others = [topic for topic in TOPICS if topic not in ("small", "large", "atomic")]
        began, goal = time.monotonic(), len(self.ledger.acks) + ACKS_MIN
        while (elapsed := time.monotonic() - began) < seconds or len(self.ledger.acks) < goal:
            fill_disk(13 <= elapsed < 16)
            action = self.rng.random() if elapsed % 3 >= 2 else 1
            if action < 0.03:
                topic = f"new{len(self.ledger.acks)}"
                self.create(server, topic, (1, {}))
                self.append(server, [topic], 2)
            elif action < 0.1:
                self.trim(server)
            elif action < 0.2:
                self.transact(server)
            elif action < 0.35:
                self.append(server, ["large"], 2)
            elif action < 0.9:
                self.append(server, self.rng.sample(others, 2), PIPELINED_MAX)
            elif self.rng.random() < 0.1:
                self.append(server, ["unflushed"], 1)
            else:
                self.append(server, ["small"] * 15 + ["unflushed"], self.rng.choice([1, 8, 40]))


def force_commit(flags: list[str], costs: tuple[int, int]) -> None:
    """Lets a first start calibrate the commits, and replaces its results."""
    Server(DATA_DIR, flags, SERVER_LOG).stop()
    path = DATA_DIR / "ringlog-measured.toml"
    text = path.read_text()
    for key, cost in zip(("dsync_us", "fdatasync_us"), costs, strict=True):
        text = re.sub(rf"(?m)^{key} = \d+", f"{key} = {cost}", text)
    path.write_text(text)


def record(name: str) -> None:
    fs, io, commit = name.split("-")
    sectors = run("blockdev", "--getsz", "/dev/drive/data")
    table = f"0 {sectors} log-writes /dev/drive/data /dev/drive/{name}"
    run("dmsetup", "create", "logged", "--table", table)
    options = ["-f", "-K"] if fs == "xfs" else ["-F", "-E", "nodiscard,lazy_journal_init=1"]
    run(f"mkfs.{fs}", "-q", *options, "/dev/mapper/logged")
    run("mount", "-o", "rw" + ",noinit_itable" * (fs == "ext4"), "/dev/mapper/logged", str(MOUNT))
    flags = [f"--io={io}", "--fetch-path=send", "--busy-poll=off", "--checkpoint-interval=7s"]
    flags += ["--compaction-interval=3s", "--retention-check-interval=3s"]
    costs, words = COMMITS[commit]
    force_commit(flags, costs)
    load = Load(name)
    for seconds in LIFETIMES_S:
        server = Server(DATA_DIR, flags, SERVER_LOG)
        greeting = server.greeting()
        assert f"{io} I/O" in greeting and f"journal commit: {words}" in greeting, greeting
        is_first = not load.ledger.acks
        for topic, shape in TOPICS.items() if is_first else ():
            load.create(server, topic, shape)
        load.run(server, seconds)
        server.kill() if is_first else server.stop()
    run("umount", str(MOUNT))
    run("dmsetup", "remove", "--retry", "logged")
    load.ledger.save(OUT / f"{name}.ledger")


if __name__ == "__main__":
    MOUNT.mkdir()
    run("modprobe", "dm-log-writes")
    for one in sys.argv[1:]:
        record(one)
