"""Just enough of Kafka's protocol and record format to send requests that no library would."""

import asyncio
import gzip
import struct
import time
from collections.abc import Iterable
from typing import Any

PRODUCE, FETCH, LIST_OFFSETS, METADATA = 0, 1, 2, 3
OFFSET_COMMIT, JOIN_GROUP, DESCRIBE_GROUPS, CREATE_TOPICS, INIT_PRODUCER_ID = 8, 11, 15, 19, 22
GZIP, SNAPPY, ZSTD = 1, 2, 4


def string(text: str) -> bytes:
    return struct.pack(">h", len(text)) + text.encode()


def array(items: Iterable[bytes]) -> bytes:
    listed = list(items)
    return struct.pack(">i", len(listed)) + b"".join(listed)


def blob(data: bytes) -> bytes:
    return struct.pack(">i", len(data)) + data


def request(api: int, version: int, body: bytes) -> bytes:
    return blob(struct.pack(">hhi", api, version, 1) + string("load") + body)


def varint(number: int) -> bytes:
    out = bytearray()
    while number >= 0x80:
        out.append(number & 0x7F | 0x80)
        number >>= 7
    return bytes([*out, number])


def crc_entry(crc: int) -> int:
    for _ in range(8):
        crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return crc


CRC_TABLE = [crc_entry(byte) for byte in range(256)]


def crc32c(data: bytes) -> int:
    crc = 0xFFFFFFFF
    for byte in data:
        crc = CRC_TABLE[(crc ^ byte) & 0xFF] ^ crc >> 8
    return crc ^ 0xFFFFFFFF


def record_head(index: int, key: bytes, value_len: int) -> bytes:
    """A record up to its value. With a value of zeros, only `value_len + 1` zeros follow."""
    head = b"\0\0" + varint(2 * index) + varint(2 * len(key)) + key + varint(2 * value_len)
    return varint(2 * (len(head) + value_len + 1)) + head


def batch(records: bytes, count: int = 1, codec: int = 0, producer: int = -1) -> bytes:
    now, first = int(time.time() * 1000), min(producer, 0)
    fields = (codec, count - 1, now, now, producer, first, first, count)
    checked = struct.pack(">hiqqqhii", *fields) + records
    return bytes(8) + blob(struct.pack(">ibI", 0, 2, crc32c(checked)) + checked)


def plain_batch(value_len: int, producer: int = -1) -> bytes:
    return batch(record_head(0, b"k", value_len) + bytes(value_len + 1), producer=producer)


def compressed_batch(codec: int, value_len: int) -> bytes:
    """One record of zeros. The zstd frame asks for the largest window, 128 MiB."""
    head = record_head(0, b"k", value_len)
    if codec == GZIP:
        return batch(gzip.compress(head + bytes(value_len + 1)), codec=codec)
    if codec == SNAPPY:
        literal = bytes([len(head) << 2]) + head + b"\0"
        copies = b"\xfe\x01\x00" * (value_len // 64)
        return batch(varint(len(head) + 1 + value_len) + literal + copies, codec=codec)

    def block(kind: int, size: int, is_last: bool, content: bytes) -> bytes:
        return (size << 3 | kind << 1 | is_last).to_bytes(3, "little") + content

    runs = block(1, 1 << 16, False, b"\0") * (value_len >> 16) + block(1, 1, True, b"\0")
    return batch(b"\x28\xb5\x2f\xfd\0\x88" + block(0, len(head), False, head) + runs, codec=codec)


def produce(topic: str, batches: Iterable[tuple[int, bytes]]) -> bytes:
    partitions = array(struct.pack(">i", index) + blob(data) for index, data in batches)
    body = struct.pack(">hhi", -1, -1, 30000) + array([string(topic) + partitions])
    return request(PRODUCE, 7, body)


def fetch(topic: str, partitions: Iterable[int], min_bytes: int) -> bytes:
    asked = array(struct.pack(">iqi", index, 0, 1 << 20) for index in partitions)
    limits = struct.pack(">iiiib", -1, 500, min_bytes, 50 << 20, 0)
    return request(FETCH, 4, limits + array([string(topic) + asked]))


class Response:
    """Reads the fields of a response in order."""

    def __init__(self, frame: bytes) -> None:
        self.frame, self.at = frame, 4

    def take(self, form: str) -> tuple[Any, ...]:
        fields = struct.unpack_from(">" + form, self.frame, self.at)
        self.at += struct.calcsize(">" + form)
        return fields

    def count(self) -> range:
        return range(self.take("i")[0])

    def string(self) -> str:
        return str(self.take(f"{max(self.take('h')[0], 0)}s")[0].decode())

    def errors(self, partition_form: str) -> list[int]:
        """The error codes in a list of one topic, whose partitions begin with index and error."""
        self.count()
        self.string()
        return [self.take(partition_form)[1] for _ in self.count()]


class Connection:
    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.reader, self.writer = reader, writer

    @staticmethod
    async def open(port: int) -> "Connection":
        return Connection(*await asyncio.open_connection("127.0.0.1", port))

    async def send(self, frame: bytes) -> None:
        for at in range(0, len(frame), 1 << 18):
            self.writer.write(frame[at : at + (1 << 18)])
            await self.writer.drain()

    async def call(self, frame: bytes) -> Response:
        await self.send(frame)
        (length,) = struct.unpack(">i", await self.reader.readexactly(4))
        return Response(await self.reader.readexactly(length))

    def close(self) -> None:
        self.writer.transport.abort()
