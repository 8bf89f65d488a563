"""A client of ringlog's native protocol, written from docs/protocol.md.

Usage: client.py HOST:PORT TOPIC PARTITION [VALUE]...
It appends the values as one batch, and then prints all records of the partition.
"""

import gzip
import socket
import struct
import sys
import time
from collections.abc import Iterator
from io import BytesIO
from typing import Any

HELLO, METADATA, PRODUCE, FETCH = 0, 1, 6, 7
DURABLE = 2
CRC_TABLE = list(range(256))
for _ in range(8):
    CRC_TABLE = [n >> 1 ^ 0x82F63B78 * (n & 1) for n in CRC_TABLE]


def crc32c(data: bytes) -> int:
    crc = 0xFFFFFFFF
    for byte in data:
        crc = CRC_TABLE[(crc ^ byte) & 0xFF] ^ crc >> 8
    return crc ^ 0xFFFFFFFF


def varint(number: int) -> bytes:
    rest, out = number << 1 ^ number >> 63, b""
    while rest > 0x7F:
        rest, out = rest >> 7, out + bytes([rest & 0x7F | 0x80])
    return out + bytes([rest])


def string(text: str) -> bytes:
    return struct.pack(">H", len(text.encode())) + text.encode()


class Reader(BytesIO):
    def take(self, layout: str) -> Any:
        return struct.unpack(">" + layout, self.read(struct.calcsize(">" + layout)))

    def string(self) -> str:
        return self.read(*self.take("H")).decode()

    def varint(self) -> int:
        raw = shift = 0
        while (byte := self.read(1)[0]) > 0x7F:
            raw, shift = raw | (byte & 0x7F) << shift, shift + 7
        raw |= byte << shift
        return raw >> 1 ^ -(raw & 1)

    def field(self) -> bytes | None:
        return None if (length := self.varint()) < 0 else self.read(length)


def call(connection: socket.socket, api: int, body: bytes) -> Reader:
    connection.sendall(struct.pack(">IBBHI", 8 + len(body), api, 0, 0, 0) + body)
    with connection.makefile("rb") as stream:
        length, error = struct.unpack(">I2xh4x", stream.read(12))
        response = Reader(stream.read(length - 8))
    if error:
        raise OSError(f"error {error}: {response.string() if length > 8 else ''}")
    return response


class Partition:
    def __init__(self, host: str, port: int, topic: str, index: int) -> None:
        self.connection = socket.create_connection((host, port))
        hello = call(self.connection, HELLO, string("client.py") + b"\0")
        hello.string(), hello.take("20x"), hello.string(), hello.string(), hello.take("x")
        _promise, (own_shard, count) = hello.string(), hello.take("HI")
        shards = [(hello.string(), *hello.take("H")) for _ in range(count)]

        metadata = call(self.connection, METADATA, struct.pack(">?I", True, 1) + string(topic))
        metadata.string(), metadata.take("8x"), metadata.string()
        error, count = metadata.take("16xhI")
        if error or index >= count:
            raise OSError(f"there is no partition {index} of {topic} (error {error})")
        self.handle, shard = [metadata.take("4xIH18x") for _ in range(count)][index]
        if shard != own_shard:
            named, port = shards[shard]
            self.connection.close()
            host = host if named in ("", "0.0.0.0", "::") else named
            self.connection = socket.create_connection((host, port))

    def append(self, values: list[bytes]) -> int:
        """Returns the offset of the first value, once all are durable."""
        now, count = int(time.time() * 1000), len(values)
        covered = struct.pack(">hiqqqhii", 0, count - 1, now, now, -1, -1, -1, count)
        for delta, value in enumerate(values):
            record = b"\0\0" + varint(delta) + varint(-1) + varint(len(value)) + value + b"\0"
            covered += varint(len(record)) + record
        batch = struct.pack(">qiibI", 0, 9 + len(covered), -1, 2, crc32c(covered)) + covered
        request = struct.pack(">IB3x", self.handle, DURABLE) + batch
        return int(call(self.connection, PRODUCE, request).take("q")[0])

    def read(self, offset: int = 0) -> Iterator[tuple[int, bytes | None]]:
        """Yields the offset and the value of each record, up to the partition's end."""
        while True:
            part = struct.pack(">IqiI", self.handle, offset, -1, 1 << 20)
            request = struct.pack(">IIIBBH", 1 << 20, 0, 0, 0, 0, 1) + part
            response = call(self.connection, FETCH, request)
            error, start, end, left = response.take("6xhqqI")
            if error and offset >= start:
                raise OSError(f"error {error}: {response.string() if left else ''}")
            if offset >= end:
                return
            offset = max(offset, start)  # Retention has deleted the records before the start.
            while not error and left >= 12:
                base, length = response.take("qi")
                if (left := left - 12 - length) >= 0:  # The last batch may be incomplete.
                    last, records = decode(base, response.read(length))
                    yield from (record for record in records if record[0] >= offset)
                    offset = last + 1


def decode(base: int, batch: bytes) -> tuple[int, list[tuple[int, bytes | None]]]:
    """Takes a batch behind its length. Returns its last offset and its records."""
    crc, attributes, last_delta, count = struct.unpack_from(">5xIhi30xi", batch)
    if crc != crc32c(batch[9:]) or attributes & 7 > 1:
        raise OSError(f"the batch at {base} is damaged, or has another codec than gzip")
    rest, records = Reader(gzip.decompress(batch[49:]) if attributes & 7 else batch[49:]), []
    for _ in range(0 if attributes & 0x20 else count):
        record = Reader(rest.read(rest.varint())[1:])
        _timestamp_delta, delta, _key = record.varint(), record.varint(), record.field()
        records.append((base + delta, record.field()))
    return base + last_delta, records


if __name__ == "__main__":
    address, name, number, *texts = sys.argv[1:]
    server, _colon, server_port = address.rpartition(":")
    partition = Partition(server, int(server_port), name, int(number))
    if texts:
        print("appended at", partition.append([text.encode() for text in texts]))
    for at, found in partition.read():
        print(at, found)
