#!/usr/bin/env python3
"""Records what a released ringlog stores beside its logs, for the tests in tests/compat.

    scripts/record_features.py crashed RINGLOG OUT_DIR   a live journal, transactions, users, ACLs
    scripts/record_features.py tiered  RINGLOG OUT_DIR   a data directory and its bucket

`tiered` needs the S3 server of scripts/seaweedfs.sh: export its `endpoint` as ENDPOINT.
"""

import json
import os
import re
import socket
import struct
import subprocess
import sys
import tarfile
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

METADATA, PRODUCE, INIT_PRODUCER, END_TRANSACTION = 1, 6, 9, 19
DURABLE = 2
SEGMENT = "00000000000000000000.log"


class Server:
    """A released server with one shard and the data directories `a` and `b` in `home`."""

    def __init__(self, program: str, home: Path, *args: str) -> None:
        self.program = program
        self.process = subprocess.Popen(
            [program, "serve", "--data-dir", f"{home}/a,{home}/b", "--listen", "127.0.0.1:0",
             "--shards", "1", "--fetch-path", "send", "--prealloc", "none",
             "--topic-default", "retention.ms=-1", *args],
            stdout=subprocess.PIPE, text=True)
        assert self.process.stdout
        self.address = self.process.stdout.readline().removeprefix("listening on ").strip()

    def run(self, line: str, given: str = "") -> str:
        return run(self.program, line, given, self.address)

    def transcript(self, *lines: str) -> str:
        return "".join(f"$ {line}\n{self.run(line)}" for line in lines)

    def call(self, api: int, body: bytes) -> bytes:
        with socket.create_connection(("127.0.0.1", int(self.address.split(":")[1])), 60) as peer:
            peer.sendall(struct.pack(">IB7x", 8 + len(body), api) + body)
            answers = peer.makefile("rb")
            answer = answers.read(int.from_bytes(answers.read(4), "big"))
        assert answer[2:4] == bytes(2), answer
        return answer[8:]

    def metrics_port(self) -> int:
        assert self.process.stdout
        return int(re.findall(r":(\d+)/metrics", self.process.stdout.readline())[0])

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()


class Transaction:
    """An open transaction with one record, its own name, in each partition of the topic `paid`."""

    def __init__(self, server: Server, name: str) -> None:
        self.name = string(name)
        self.producer = server.call(
            INIT_PRODUCER, b"\1" + self.name + struct.pack(">Iqh", 900_000, -1, -1))
        partitions = server.call(METADATA, b"\1\0\0\0\1" + string("paid"))[-56:]
        for handle in partitions[4:8], partitions[32:36]:
            server.call(PRODUCE, handle + bytes([DURABLE, 0, 0, 0]) + self.batch(name.encode()))

    def batch(self, value: bytes) -> bytes:
        now, crc = int(time.time() * 1000), 0xFFFFFFFF
        record = b"\0\0\0\1" + bytes([2 * len(value)]) + value + b"\0"
        checked = struct.pack(">hiqq10siiB", 16, 0, now, now, self.producer, 0, 1, 2 * len(record))
        checked += record
        for byte in checked:
            crc ^= byte
            for _ in range(8):
                crc = crc >> 1 ^ 0x82F63B78 * (crc & 1)
        return struct.pack(">qiibI", 0, 9 + len(checked), -1, 2, crc ^ 0xFFFFFFFF) + checked

    def end(self, server: Server, commit: bool) -> None:
        server.call(END_TRANSACTION, self.name + self.producer + bytes([commit]))


def run(program: str, line: str, given: str = "", address: str = "") -> str:
    env = {**os.environ, "RINGLOG_SERVER": address} if address else None
    return subprocess.run([program, *line.split()], input=given, stdout=subprocess.PIPE, env=env,
                          text=True, check=True).stdout


def string(text: str) -> bytes:
    return struct.pack(">H", len(text)) + text.encode()


def keyed(count: int, word: str) -> str:
    return "".join(f"key{n}:{word} {n}\n" for n in range(count))


def wait_until(holds: Callable[[], bool]) -> None:
    deadline = time.monotonic() + 120
    while not holds():
        assert time.monotonic() < deadline, "the server has not reached the state to record"
        time.sleep(0.1)


def pack(home: Path, out: Path) -> None:
    def plain(info: tarfile.TarInfo) -> tarfile.TarInfo:
        info.uid = info.gid = 0
        info.uname = info.gname = ""
        return info
    with tarfile.open(out, "w:gz", format=tarfile.USTAR_FORMAT) as tar:
        for path in sorted(home.iterdir()):
            tar.add(path, path.name, filter=plain)


def crashed(program: str, home: Path) -> dict[str, str]:
    """Leaves a committed, an aborted, a prepared and an open transaction, and acked records that
    are only in the journal."""
    for line in ["user add alice --password-stdin", "acl grant alice read --topic paid",
                 "acl grant ANONYMOUS admin --all"]:
        run(program, f"{line} --data-dir {home}/a", "correct horse\n")
    flags = ["--flush-method", "journal", "--login", "optional"]
    server = Server(program, home, *flags)
    server.run("topic create paid --partitions 2")
    Transaction(server, "committed").end(server, True)
    Transaction(server, "aborted").end(server, False)
    prepared = Transaction(server, "prepared")
    Transaction(server, "open")
    server.kill()

    # Without the directory of one partition, a commit is decided but cannot be completed.
    (home / "b").rename(home / "away")
    server = Server(program, home, *flags)
    prepared.end(server, True)
    server.run("topic create journaled --partitions 4")
    wait_until(lambda: server.run("produce journaled -K :", keyed(8, "early")) != "" and
               re.search(r"journal_commits +(?![0-3]\b)", server.run("stats")) is not None)
    flushed = {log: log.stat().st_size for log in home.glob(f"a/journaled-*/{SEGMENT}")}
    for _ in range(3):
        server.run("produce journaled -K :", keyed(20, "late"))
    wanted = server.transcript("consume journaled --json")
    assert "PrepareCommit" in server.run("groups --transactions --json")
    server.kill()
    for log, size in flushed.items():
        os.truncate(log, size)  # what a power cut may do to unflushed bytes
    (home / "away").rename(home / "b")

    with tempfile.TemporaryDirectory(dir=".") as copy:
        subprocess.run(["cp", "-a", f"{home}/a", f"{home}/b", copy], check=True)
        server = Server(program, Path(copy), *flags)
        wait_until(lambda: "Prepare" not in server.run("groups --transactions --json"))
        assert wanted == server.transcript("consume journaled --json")
        wanted += server.transcript(
            "consume paid --json", "consume paid --isolation read_committed --json",
            "user list --json", "acl list --json")
        samples = server.transcript(
            "groups --transactions --json", f"explore {copy}/a/paid-0 --transactions --json",
            f"dump {copy}/a/__transaction_state-0/{SEGMENT} --transaction-log-decoder --json")
        server.kill()
    return {"crashed.txt": wanted, "crashed-json.txt": samples.replace(copy, "{home}")}


def tiered(program: str, home: Path) -> dict[str, str]:
    """Leaves evicted segments, a compacted topic, and active segments in tail pieces."""
    endpoint, prefix = os.environ["ENDPOINT"], "released"
    store = f"--remote s3://ringlog/{prefix} --remote-endpoint {endpoint}"
    server = Server(program, home, *store.split(), "--metrics", "127.0.0.1:0",
                    "--remote-interval", "200ms", "--retention-check-interval", "100ms",
                    "--compaction-interval", "1s", "--topic-default", "remote.storage.enable=true",
                    "--topic-default", "file.delete.delay.ms=0")
    server.run("topic create events --config segment.bytes=2048 --config local.retention.bytes=1")
    server.run("produce events -K : --batch-bytes 200", keyed(200, "sealed"))
    server.run("topic delete-records events --before 9")
    server.run("topic create prices --config cleanup.policy=compact")
    server.run("produce prices -K :", keyed(10, "old") + keyed(10, "new"))
    server.run("topic roll prices")
    wait_until(lambda: server.run("consume prices").count("\n") == 10)
    server.run("topic create paid --partitions 2")
    Transaction(server, "aborted").end(server, False)
    Transaction(server, "committed").end(server, True)
    server.run("consume events --group billing --count 50")
    server.run("topic roll events")

    def is_copied() -> bool:
        partitions = json.loads(server.run("remote status --json"))["partitions"]
        end = json.loads(server.run("offsets events --json"))["offset"]
        return (len(partitions) == 6 and any(one["copied_end"] == end for one in partitions)
                and all(one["copied_end"] == one["end"] for one in partitions))
    for count in 40, 10, 1:
        server.run("produce events -K :", keyed(count, "tail"))
        wait_until(is_copied)
    wait_until(lambda: not list(home.glob(f"?/events-0/{SEGMENT}")))
    wanted = server.transcript(
        "consume events --json", "consume prices --json", "groups billing --json",
        "consume paid --isolation read_committed --json", "offsets events --time earliest --json")
    samples = server.transcript("remote status --json")
    with socket.create_connection(("127.0.0.1", server.metrics_port()), 60) as peer:
        peer.sendall(b"GET /metrics HTTP/1.1\r\nHost: ringlog\r\nConnection: close\r\n\r\n")
        types = [line for line in peer.makefile() if line.startswith("# TYPE ringlog_remote")]
    server.kill()

    def get(path: str) -> bytes:
        keys = f"{os.environ['AWS_ACCESS_KEY_ID']}:{os.environ['AWS_SECRET_ACCESS_KEY']}"
        return subprocess.run(
            ["curl", "-fsS", "--max-time", "20", "--aws-sigv4", "aws:amz:us-east-1:s3", "-u", keys,
             "-H", "x-amz-content-sha256:UNSIGNED-PAYLOAD", f"{endpoint}/ringlog{path}"],
            stdout=subprocess.PIPE, check=True).stdout
    for key in re.findall(f"<Key>({prefix}/.*?)</Key>", get("?list-type=2").decode()):
        (home / "bucket" / key).parent.mkdir(parents=True, exist_ok=True)
        (home / "bucket" / key).write_bytes(get(f"/{key}"))
    with tempfile.TemporaryDirectory(dir=".") as empty:
        for command, more in ("verify", ""), ("restore", f"--force --data-dir {empty}"):
            printed = run(program, f"remote {command} --json {store} {more}")
            samples += f"$ remote {command} --json\n{printed}"
    return {"tiered.txt": wanted, "tiered-json.txt": samples, "tiered-metrics.txt": "".join(types)}


def main() -> None:
    name, program, out = sys.argv[1:]
    with tempfile.TemporaryDirectory(dir=".") as home:
        record = {"crashed": crashed, "tiered": tiered}[name]
        for file, text in record(os.path.abspath(program), Path(home)).items():
            Path(out, file).write_text(text)
        pack(Path(home), Path(out, f"{name}.tar.gz"))


if __name__ == "__main__":
    main()
