"""Replays a recorded load up to many points, as if the power had failed there, and checks all acks.

Usage: replay.py DIR CUTS NAME...        as root, in a mount namespace of its own

dm-log-writes logs a FUA write when it completes, and any other write only with the next flush. So
each prefix of its log is a state in which a power cut can leave a drive with a write cache.

That can raise a false alarm: if two flushes overtake each other, two writes of one block change
places. The log then has the shorter contents of a segment's last block directly after the longer
ones, which the drive never saw in that order.
"""

import itertools
import mmap
import os
import random
import struct
import sys
import tempfile
import time
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from native import CONTROL, HEADER_BYTES, Partition, Server, run
from recording import (
    KEYS,
    PIPELINED_MAX,
    RETENTION_BYTES,
    Ack,
    Appended,
    Committed,
    Created,
    Ledger,
    Trimmed,
)

MAGIC, FLUSH, FUA, DISCARD, MARK = 0x6A736677736872, 1, 2, 4, 8


@dataclass
class Entry:
    flags: int
    pos: int
    data: memoryview
    # The number of acks that had arrived when this entry was logged.
    acks: int


def read_log(path: Path) -> tuple[int, list[Entry]]:
    """Returns the sector size and the entries."""
    with path.open("rb") as file:
        log = memoryview(mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ))
    magic, _, count, sector_bytes = struct.unpack_from("<QQQI", log)
    assert magic == MAGIC, f"{path} is no log of dm-log-writes"
    entries, at, acks = [], sector_bytes, 0
    for _ in range(count):
        sector, sectors, flags, mark_bytes = struct.unpack_from("<4Q", log, at)
        mark = bytes(log[at + 32 : at + 32 + mark_bytes]) if flags & MARK else b""
        acks = int(mark) if mark.isdigit() else acks
        start = at + sector_bytes
        at = start + (0 if flags & DISCARD else sectors * sector_bytes)
        entries.append(Entry(flags, sector * sector_bytes, log[start:at], acks))
    return sector_bytes, entries


def choose_cuts(entries: list[Entry], count: int, rng: random.Random) -> list[int]:
    """Lengths of prefixes. Half end anywhere, and half where the cache holds the most writes."""
    first = next(at for at, entry in enumerate(entries) if entry.acks)
    cached: dict[int, int] = defaultdict(int)
    durable = first + 1
    for at in range(first, len(entries)):
        if entries[at].flags & (FLUSH | FUA | MARK):
            durable = at + 1
        else:
            cached[durable] += 1
    cuts: set[int] = set()
    while len(cuts) < min(count // 2, len(cached)):
        cuts.update(rng.choices(list(cached), list(cached.values())))
    while len(cuts) < count:
        cuts.add(rng.randint(first + 1, len(entries)))
    return sorted(cuts)


def control_cuts(entries: list[Entry], ledger: Ledger, rng: random.Random) -> list[int]:
    """Cuts right after acks that no flush has preceded, where the check must find a loss."""
    candidates = [
        at + 1
        for at, (before, entry) in enumerate(itertools.pairwise(entries), start=1)
        if before.flags & entry.flags & MARK
        and isinstance(ack := ledger.acks[entry.acks - 1], Appended)
        and ack.was_alone
        and ack.partition[0] == "unflushed"
    ]
    return rng.sample(candidates, min(2, len(candidates)))


def is_committed(server: Server, handle: int, offsets: list[int]) -> bool:
    """True once a commit marker follows each of these offsets. A start writes the missing ones."""
    for _ in range(200):
        log = dict(server.read(handle))
        markers = [log.get(offset + 1) for offset in offsets]
        if None not in markers:
            is_commit = (one and one[22] & CONTROL and one[HEADER_BYTES + 8] for one in markers)
            return all(is_commit) and all(offset in log for offset in offsets)
        time.sleep(0.05)
    return False


def retained_from(ledger: Ledger, acks: list[Appended]) -> int:
    """The highest log start offset that retention allows, whatever was in flight at the cut."""
    later = (it for it in ledger.acks if isinstance(it, Appended) and it.offset > acks[-1].offset)
    in_flight = [it for it in later if it.partition == acks[-1].partition][:PIPELINED_MAX]
    kept_bytes = 0
    for ack in reversed(acks + in_flight):
        kept_bytes += len(ledger.batches[ack.batch])
        if kept_bytes >= RETENTION_BYTES:
            return min(ack.offset, acks[-1].offset)
    return 0


def losses(server: Server, ledger: Ledger, acked: list[Ack]) -> Iterator[tuple[str, str]]:
    """Yields a topic and what it has lost."""
    handles = server.handles()
    appended: dict[Partition, list[Appended]] = defaultdict(list)
    for ack in acked:
        if isinstance(ack, Created) and (ack.topic, 0) not in handles:
            yield "topics", f"{ack.topic} is gone"
            return
        if isinstance(ack, Appended):
            appended[ack.partition].append(ack)
        if isinstance(ack, Trimmed) and server.log_start(handles[ack.partition]) < ack.start:
            yield "trimmed", f"deleted records before {ack.start} are back"
    for partition, acks in appended.items():
        topic, handle = partition[0], handles[partition]
        log = {offset: batch[HEADER_BYTES:] for offset, batch in server.read(handle)}
        # The request after the last ack may have taken effect too.
        trims = [it for it in ledger.acks[: len(acked) + 1] if isinstance(it, Trimmed)]
        start = max((it.start for it in trims if it.partition == partition), default=0)
        if topic == "expiring":
            start = min(server.log_start(handle), retained_from(ledger, acks))
        newest = {}
        if topic == "compacted":
            numbers = {batch[HEADER_BYTES:]: at for at, batch in enumerate(ledger.batches)}
            newest = {numbers.get(records, -1) % KEYS: offset for offset, records in log.items()}
        for ack in acks:
            may_be_gone = ack.offset < max(start, newest.get(ack.batch % KEYS, 0))
            found = log.get(ack.offset)
            if found != ledger.batches[ack.batch][HEADER_BYTES:] and (found or not may_be_gone):
                yield topic, f"offset {ack.offset} of partition {partition[1]} is lost"
                break
    commits = [ack.offsets for ack in acked if isinstance(ack, Committed)]
    for index, offsets in enumerate(zip(*commits, strict=True)):
        if not is_committed(server, handles["atomic", index], list(offsets)):
            yield "atomic", f"partition {index} lacks a committed transaction"


def check_cut(work: Path, sector_bytes: int, ledger: Ledger, acks: int) -> list[tuple[str, str]]:
    """Mounts a copy of the image, starts a server on it, and reads everything."""
    run("cp", "--sparse=always", work / "image", work / "copy")
    device = run("losetup", "--find", "--show", f"--sector-size={sector_bytes}", work / "copy")
    try:
        run("mount", device, work / "mount")
    finally:
        run("losetup", "--detach", device)  # It goes away with its mount.
    server = None
    try:
        server = Server(work / "mount/d", ["--engine=syscall", "--autotune=off"], work / "log")
        return list(losses(server, ledger, ledger.acks[:acks]))
    except OSError as error:
        return [("server", str(error))]
    finally:
        if server:
            server.kill()
        run("umount", work / "mount")
        (work / "copy").unlink()


def replay(out: Path, name: str, cuts: int, work: Path) -> bool:
    ledger = Ledger.load(out / f"{name}.ledger")
    sector_bytes, entries = read_log(out / f"{name}.drive")
    assert entries[-1].acks == len(ledger.acks), f"the log of {name} is incomplete"
    (work / "mount").mkdir()
    image = os.open(work / "image", os.O_WRONLY | os.O_CREAT)
    os.ftruncate(image, (out / "data.drive").stat().st_size)
    applied, lost, unflushed = 0, [], 0
    rng = random.Random(name)
    points = sorted({*choose_cuts(entries, cuts, rng), *control_cuts(entries, ledger, rng)})
    for cut in points:
        for entry in entries[applied:cut]:
            os.pwrite(image, entry.data, entry.pos)
        applied = cut
        found = check_cut(work, sector_bytes, ledger, entries[cut - 1].acks)
        unflushed += any(topic == "unflushed" for topic, _ in found)
        lost += [f"cut {cut}: {topic}: {what}" for topic, what in found if topic != "unflushed"]
    os.close(image)
    if not unflushed:
        lost.append("no cut took a record that was acked without a flush, so the check is blind")
    fua, flushes = (sum(bool(entry.flags & flag) for entry in entries) for flag in (FUA, FLUSH))
    print(
        f"{'FAILED' if lost else 'ok    '} {name}: {len(points)} cuts among {len(ledger.acks)} "
        f"acks, {fua} FUA writes and {flushes} flushes; {unflushed} took records of the policy os",
        *lost[:5],
        sep="\n       ",
        flush=True,
    )
    return not lost


def main(out: Path, cuts: int, names: list[str]) -> int:
    results = []
    for name in names:
        with tempfile.TemporaryDirectory(dir="/dev/shm") as work:
            results.append(replay(out, name, cuts, Path(work)))
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main(Path(sys.argv[1]), int(sys.argv[2]), sys.argv[3:]))
