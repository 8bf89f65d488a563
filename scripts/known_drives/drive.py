"""Emulates a drive whose bandwidth, sync time and write cache are known.

The drive is a file that this program serves over FUSE from memory, one request at a time. A loop
device with direct I/O makes it a block device, whose cache flushes arrive here as FSYNC. The drive
has no limits until it gets SIGUSR1, so that mkfs neither waits nor fills its cache.

Usage: drive.py FILE JSON, where JSON has the fields of Drive. Unmounting FILE ends the program.
"""

import ctypes
import errno
import json
import math
import mmap
import os
import signal
import struct
import sys
import time
from dataclasses import dataclass
from enum import IntEnum

SIZE = 6 << 30
BLOCK_BYTES = 4096
REQUEST_BYTES_MAX = 1 << 20
# The drive may make up for this many seconds in which the program did not get the CPU.
CREDIT_S = 0.02

IN_HEADER = struct.Struct("<IIQ24x")
OUT_HEADER = struct.Struct("<IiQ")
READ_OR_WRITE_IN = struct.Struct("<8xQI20x")
FALLOCATE_IN = struct.Struct("<8xQQ")
# These flags of INIT are ASYNC_READ, BIG_WRITES, ASYNC_DIO and MAX_PAGES.
INIT_FLAGS = 1 << 0 | 1 << 5 | 1 << 15 | 1 << 22
FOPEN_DIRECT_IO = 1


class Opcode(IntEnum):
    FORGET = 2
    GETATTR = 3
    OPEN = 14
    READ = 15
    WRITE = 16
    STATFS = 17
    RELEASE = 18
    FSYNC = 20
    FLUSH = 25
    INIT = 26
    INTERRUPT = 36
    DESTROY = 38
    BATCH_FORGET = 42
    FALLOCATE = 43


@dataclass(frozen=True)
class Drive:
    write_mb_per_s: float
    read_mb_per_s: float = 100
    sync_ms: float = 0
    # The first cache_gb are written at cache_mb_per_s. The cache never recovers.
    cache_gb: float = 0
    cache_mb_per_s: float = 0
    # As on a cloud disk, a read or a write takes at least 1 / ops_per_s seconds.
    ops_per_s: float = math.inf
    # As on a thin volume, the first write to a block may be slower than later ones. A discard
    # makes the block new again.
    new_mb_per_s: float = math.inf

    @property
    def is_thin(self) -> bool:
        return math.isfinite(self.new_mb_per_s)


class Device:
    def __init__(self, drive: Drive) -> None:
        self.drive = drive
        self.blocks = mmap.mmap(-1, SIZE, mmap.MAP_PRIVATE)
        self.is_written = bytearray(SIZE // BLOCK_BYTES)
        self.is_limited = False
        self.written = 0
        self.busy_until = 0.0

    def occupy(self, seconds: float, credit_s: float = CREDIT_S) -> None:
        if self.is_limited:
            self.busy_until = max(self.busy_until, time.monotonic() - credit_s) + seconds
            if (rest := self.busy_until - time.monotonic()) > 0:
                time.sleep(rest)

    def transfer(self, length: int, mb_per_s: float) -> None:
        self.occupy(max(length / mb_per_s / 1e6, 1 / self.drive.ops_per_s))

    def write(self, pos: int, data: memoryview) -> None:
        self.blocks[pos : pos + len(data)] = data
        self.written += len(data) * self.is_limited
        is_cached = self.written < self.drive.cache_gb * 1e9
        mb_per_s = self.drive.cache_mb_per_s if is_cached else self.drive.write_mb_per_s
        first, end = pos // BLOCK_BYTES, math.ceil((pos + len(data)) / BLOCK_BYTES)
        new = self.is_written.count(0, first, end) / (end - first)
        self.is_written[first:end] = b"\1" * (end - first)
        new_mb_per_s = min(mb_per_s, self.drive.new_mb_per_s)
        self.transfer(len(data), 1 / (new / new_mb_per_s + (1 - new) / mb_per_s))

    def discard(self, pos: int, length: int) -> None:
        self.blocks.madvise(mmap.MADV_DONTNEED, pos, length)
        first, count = pos // BLOCK_BYTES, length // BLOCK_BYTES
        self.is_written[first : first + count] = bytes(count)

    def reply(self, opcode: int, body: memoryview) -> bytes | None:
        """Returns None for a request that is not supported."""
        match opcode:
            case Opcode.READ:
                pos, length = READ_OR_WRITE_IN.unpack_from(body)
                self.transfer(length, self.drive.read_mb_per_s)
                return self.blocks[pos : pos + length]
            case Opcode.WRITE:
                pos, length = READ_OR_WRITE_IN.unpack_from(body)
                self.write(pos, body[READ_OR_WRITE_IN.size :][:length])
                return struct.pack("<I4x", length)
            case Opcode.FALLOCATE if self.drive.is_thin:
                self.discard(*FALLOCATE_IN.unpack_from(body))
                return b""
            case Opcode.FSYNC if self.drive.sync_ms:
                self.occupy(self.drive.sync_ms / 1e3, credit_s=0)
                return b""
            case Opcode.FSYNC | Opcode.FLUSH | Opcode.RELEASE | Opcode.DESTROY:
                return b""
            case Opcode.INIT:
                pages = REQUEST_BYTES_MAX // mmap.PAGESIZE
                limits = struct.pack("<HHIIH34x", 64, 48, REQUEST_BYTES_MAX, 1, pages)
                return struct.pack("<II4xI", 7, 31, INIT_FLAGS) + limits
            case Opcode.GETATTR:
                attributes = (3600, 1, SIZE, SIZE >> 9, 0o100600, 1, 4096)
                return struct.pack("<Q8xQQQ36xII12xI4x", *attributes)
            case Opcode.OPEN:
                return struct.pack("<8xI4x", FOPEN_DIRECT_IO)
            case Opcode.STATFS:
                return struct.pack("<40xIII28x", 4096, 255, 4096)
        return None


def serve(path: str, device: Device) -> None:
    fuse = os.open("/dev/fuse", os.O_RDWR)
    options = f"fd={fuse},rootmode=100000,user_id=0,group_id=0".encode()
    if ctypes.CDLL(None, use_errno=True).mount(b"drive", path.encode(), b"fuse", 0, options):
        sys.exit(f"mounting {path}: {os.strerror(ctypes.get_errno())}")
    signal.signal(signal.SIGUSR1, lambda *_: setattr(device, "is_limited", True))
    print("mounted", flush=True)
    buffer = bytearray(2 * REQUEST_BYTES_MAX)
    while True:
        try:
            os.readv(fuse, [buffer])
            length, opcode, unique = IN_HEADER.unpack_from(buffer)
            if opcode in (Opcode.FORGET, Opcode.INTERRUPT, Opcode.BATCH_FORGET):
                continue
            reply = device.reply(opcode, memoryview(buffer)[IN_HEADER.size : length])
            error, body = (-errno.ENOSYS, b"") if reply is None else (0, reply)
            os.writev(fuse, [OUT_HEADER.pack(OUT_HEADER.size + len(body), error, unique), body])
        except OSError as failure:
            if failure.errno == errno.ENODEV:
                return
            # ENOENT means that the request was interrupted.
            if failure.errno != errno.ENOENT:
                raise


if __name__ == "__main__":
    serve(sys.argv[1], Device(Drive(**json.loads(sys.argv[2]))))
