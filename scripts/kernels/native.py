"""The requests of ringlog's own protocol that the power cuts need, and a server to send them to."""

import socket
import struct
import subprocess
from collections.abc import Iterable, Iterator
from pathlib import Path

from protocol import Response, crc32c, record_head, string

HELLO, METADATA, CREATE, PRODUCE, FETCH = 0, 1, 2, 6, 7
INIT_PRODUCER, DELETE_RECORDS, END_TRANSACTION = 9, 11, 19
DURABLE, POLICY = 2, 3
TRANSACTIONAL, CONTROL = 16, 32
HEADER_BYTES = 61

Producer = tuple[int, int]
Partition = tuple[str, int]


def run(*command: str | Path) -> str:
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout.strip()


def batch(key: bytes, value: bytes, time_ms: int, producer: Producer | None = None) -> bytes:
    """A batch of one record. With a producer, it is the first of a transaction."""
    attributes, identity = (TRANSACTIONAL, (*producer, 0)) if producer else (0, (-1, -1, -1))
    checked = struct.pack(">hiqqqhii", attributes, 0, time_ms, time_ms, *identity, 1)
    checked += record_head(0, key, len(value)) + value + b"\0"
    return struct.pack(">qiibI", 0, 9 + len(checked), 0, 2, crc32c(checked)) + checked


class Server:
    """A server with one shard, and a connection to it."""

    def __init__(self, data_dir: Path, flags: Iterable[str], log: Path) -> None:
        command = ["ringlog", "serve", "--listen=127.0.0.1:0", "--shards=1", *flags]
        with log.open("w") as errors:
            self.process = subprocess.Popen(
                [*command, f"--data-dir={data_dir}"], stdout=subprocess.PIPE, stderr=errors
            )
        assert self.process.stdout
        line = self.process.stdout.readline().decode()
        if not line.startswith("listening on"):
            self.process.wait()
            raise OSError(f"the server did not start: {log.read_text()}")
        self.socket = socket.create_connection(("127.0.0.1", int(line.rsplit(":")[-1])), 120)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.responses = self.socket.makefile("rb")

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    def stop(self) -> None:
        self.process.terminate()
        if self.process.wait():
            raise OSError(f"the server stopped with exit code {self.process.returncode}")

    def send(self, api: int, bodies: Iterable[bytes]) -> None:
        frames = (struct.pack(">IB7x", 8 + len(body), api) + body for body in bodies)
        self.socket.sendall(b"".join(frames))

    def receive(self) -> Response:
        length, error = struct.unpack(">I2xh", self.responses.read(8))
        frame = self.responses.read(length - 4)
        if error:
            raise OSError(f"a request failed with error {error}: {frame[4:]!r}")
        return Response(frame)

    def ask(self, api: int, body: bytes) -> Response:
        self.send(api, [body])
        return self.receive()

    def greeting(self) -> str:
        return self.ask(HELLO, string("power cuts") + b"\0").string()

    def create(self, topic: str, partitions: int, settings: dict[str, str]) -> None:
        pairs = b"".join(string(key) + string(value) for key, value in settings.items())
        self.ask(CREATE, string(topic) + struct.pack(">II", partitions, len(settings)) + pairs)

    def handles(self) -> dict[Partition, int]:
        response, handles = self.ask(METADATA, b"\0"), {}
        response.string()
        response.take("i")
        for _ in response.count():
            topic = response.string()
            response.take("16sh")
            for _ in response.count():
                index, handle, *_ = response.take("IIHqqh")
                handles[topic, index] = handle
        return handles

    def init_producer(self, name: str) -> Producer:
        body = b"\1" + string(name) + struct.pack(">Iqh", 600_000, -1, -1)
        number, epoch = self.ask(INIT_PRODUCER, body).take("qh")
        return number, epoch

    def commit(self, name: str, producer: Producer) -> Producer:
        body = string(name) + struct.pack(">qh?", *producer, True)
        number, epoch = self.ask(END_TRANSACTION, body).take("qh")
        return number, epoch

    def fetch(self, handle: int, offset: int) -> tuple[int, int, int, bytes]:
        """Returns the error code, the log start offset, the high watermark and the batches."""
        body = struct.pack(">IIIBBHIqiI", 8 << 20, 0, 0, 0, 0, 1, handle, offset, -1, 8 << 20)
        response = self.ask(FETCH, body)
        _, _, error, start, high, _ = response.take("HIhqqI")
        return error, start, high, response.frame[response.at :]

    def log_start(self, handle: int) -> int:
        return self.fetch(handle, 0)[1]

    def read(self, handle: int) -> Iterator[tuple[int, bytes]]:
        """All batches of a partition, each with its offset."""
        _, offset, high, _ = self.fetch(handle, 0)
        while offset < high:
            error, _, _, data = self.fetch(handle, offset)
            if error or not data:
                raise OSError(f"offset {offset} cannot be read: error {error}, {data!r}")
            pos = 0
            while pos + 12 <= len(data):
                base, length = struct.unpack_from(">qi", data, pos)
                if pos + 12 + length > len(data):
                    break
                yield base, data[pos : pos + 12 + length]
                offset, pos = base + 1, pos + 12 + length
