#!/usr/bin/env python3
"""Measures how creation, and the start after kill -9, grow with topics, partitions and groups.

Each kind runs at a size and at ten times that size, in interleaved trials, and the medians of the
wall times are printed. Every partition holds a record. The data goes to the current directory.

Usage: scripts/scaling.py RINGLOG [TRIALS]     (default: 3)
"""

import os
import socket
import statistics
import struct
import subprocess
import sys
import tempfile
import time

CREATE_TOPICS, OFFSET_COMMIT, OFFSET_FETCH = 19, 8, 9


def string(text: str) -> bytes:
    return struct.pack(">h", len(text)) + text.encode()


class Server:
    """A server with default settings, and one connection to its Kafka listener."""

    def __init__(self, program: str, home: str) -> None:
        self.program = program
        self.process = subprocess.Popen(
            [program, "serve", "--data-dir", home, "--listen", "127.0.0.1:0",
             "--kafka", "127.0.0.1:0"],
            stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
        assert self.process.stdout
        self.address = self.process.stdout.readline().split()[-1]
        kafka = next(line for line in self.process.stdout if line.startswith("kafka on"))
        self.socket = socket.create_connection(("127.0.0.1", int(kafka.split(":")[1])), 300)
        self.responses = self.socket.makefile("rb")

    def call(self, api: int, version: int, body: bytes) -> bytes:
        frame = struct.pack(">hhi", api, version, 1) + string("scaling") + body
        self.socket.sendall(struct.pack(">i", len(frame)) + frame)
        return self.responses.read(int.from_bytes(self.responses.read(4), "big"))

    def create(self, topic: str, partitions: int) -> None:
        body = struct.pack(">i", 1) + string(topic) + struct.pack(">ihii", partitions, 1, 0, 0)
        response = self.call(CREATE_TOPICS, 2, body + struct.pack(">i?", 300_000, False))
        assert response[14 + len(topic):][:2] == b"\0\0", response

    def fill(self, topic: str, records: int) -> None:
        lines = "".join(f"{key}:value\n" for key in range(records))
        subprocess.run(
            [self.program, "produce", topic, "--key-separator", ":", "--server", self.address],
            input=lines, text=True, check=True, capture_output=True)

    def commit(self, group: str) -> None:
        body = string(group) + struct.pack(">i", -1) + string("") + struct.pack(">qi", -1, 1)
        body += string("t") + struct.pack(">iiq", 1, 0, 7) + string("")
        assert self.call(OFFSET_COMMIT, 2, body).endswith(b"\0\0")

    def committed(self, group: str) -> int:
        body = string(group) + struct.pack(">i", 1) + string("t") + struct.pack(">ii", 1, 0)
        return int.from_bytes(self.call(OFFSET_FETCH, 1, body)[19:27], "big", signed=True)

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()


def trial(program: str, kind: str, count: int) -> tuple[float, float]:
    """Returns the seconds to create `count` of a kind, and to serve them again after kill -9."""
    with tempfile.TemporaryDirectory(dir=".") as home:
        server = Server(program, home)
        try:
            server.create("t", 1)
            began = time.monotonic()
            if kind == "partitions":
                server.create("many", count)
            for number in range(count if kind == "topics" else 0):
                server.create(f"topic-{number}", 1)
            for number in range(count if kind == "groups" else 0):
                server.commit(f"group-{number}")
            created = time.monotonic() - began
            if kind == "partitions":
                server.fill("many", 20 * count)
            for number in range(count if kind == "topics" else 0):
                server.fill(f"topic-{number}", 1)
            server.kill()
            began = time.monotonic()
            server = Server(program, home)
            assert kind != "groups" or server.committed(f"group-{count - 1}") == 7
            return created, time.monotonic() - began
        finally:
            server.kill()


def main() -> None:
    program = os.path.abspath(sys.argv[1])
    trials = int(sys.argv[2]) if len(sys.argv) > 2 else 3
    for kind, count in [("topics", 300), ("partitions", 500), ("groups", 3000)]:
        runs = [[trial(program, kind, n) for n in (count, 10 * count)] for _ in range(trials)]
        for step, what in enumerate(["create", "start after kill -9"]):
            few, many = (statistics.median(run[size][step] for run in runs) for size in (0, 1))
            print(f"{count} and {10 * count} {kind}, {what}: {few:.2f} s and {many:.2f} s, "
                  f"{many / few:.1f}x", flush=True)


if __name__ == "__main__":
    main()
