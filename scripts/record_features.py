#!/usr/bin/env python3
"""Records what a released ringlog stores beside its logs, for the tests in tests/compat.

    scripts/record_features.py NAME RINGLOG OUT_DIR

    crashed          a live journal, transactions, users and ACLs
    crashed-direct   the same with --io direct
    consumers        a group with group.protocol=consumer
    topics           changes of several topics at once, which only the change log has
    damaged          listed damage, a repaired and moved partition, and copies of topics and users
    tiered           a data directory and its bucket
    acked            only a bucket, whose ticks hold records of remote.acks, users and transactions
    pair             both machines of a pair after a failover, and their bucket with its lease

The last three need the S3 server of scripts/seaweedfs.sh: export its `endpoint` as ENDPOINT.
"""

import atexit
import itertools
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
from functools import partial
from pathlib import Path

METADATA, PRODUCE, INIT_PRODUCER, END_TRANSACTION = 1, 6, 9, 19
OFFSET_COMMIT, CREATE_TOPICS, DELETE_TOPICS, CONSUMER_HEARTBEAT = 8, 19, 20, 68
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
        atexit.register(self.process.kill)
        self.address = ""
        if "--standby" not in args:
            self.await_listening()

    def await_listening(self) -> None:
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

    def next_port(self) -> int:
        """The port of the next listener that the server announces."""
        assert self.process.stdout
        return int(re.findall(r":(\d+)", self.process.stdout.readline())[0])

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


class Member:
    """A member of the group `billing` with the consumer protocol."""

    def __init__(self, port: int, name: str, subscription: bytes) -> None:
        self.port, self.name, self.subscription, self.epoch = port, name, subscription, 0
        self.owned = b"\1"

    def call(self, api: int, version: int, body: bytes) -> bytes:
        return kafka(self.port, api, version, b"\0" + compact("billing") + body + b"\0")[5:]

    def heartbeat(self) -> bool:
        """Returns true if the coordinator has accepted it."""
        unchanged = b"\0\0" + struct.pack(">i", -1) + bytes(2)
        settings = (unchanged if self.epoch else self.subscription) + b"\0" + self.owned
        answer = self.call(
            CONSUMER_HEARTBEAT, 1, compact(self.name) + struct.pack(">i", self.epoch) + settings)
        if answer[:2] != bytes(2):
            return False
        rest = answer[3 + max(answer[3], 1):]
        self.epoch, _interval, has_assignment = struct.unpack_from(">iib", rest)
        if has_assignment == 1:
            self.owned = rest[9:-2]
        return True

    def commit(self, topic: str, offset: int) -> None:
        partition = struct.pack(">iqi", 0, offset, -1) + b"\1\0"
        member = struct.pack(">i", self.epoch) + compact(self.name) + b"\0"
        answer = self.call(
            OFFSET_COMMIT, 9, member + b"\2" + compact(topic) + b"\2" + partition + b"\0")
        assert answer[-5:-3] == bytes(2), answer


def kafka(port: int, api: int, version: int, body: bytes) -> bytes:
    """Sends a Kafka request, and returns what follows the response's correlation id."""
    frame = struct.pack(">hhi", api, version, 0) + string("recorder") + body
    with socket.create_connection(("127.0.0.1", port), 60) as peer:
        peer.sendall(struct.pack(">I", len(frame)) + frame)
        answers = peer.makefile("rb")
        return answers.read(int.from_bytes(answers.read(4), "big"))[4:]


def run(program: str, line: str, given: str = "", address: str = "") -> str:
    env = {**os.environ, "RINGLOG_SERVER": address} if address else None
    return subprocess.run([program, *line.split()], input=given, stdout=subprocess.PIPE, env=env,
                          text=True, check=True).stdout


def string(text: str) -> bytes:
    return struct.pack(">H", len(text)) + text.encode()


def compact(text: str) -> bytes:
    """A short string in Kafka's flexible encoding."""
    return bytes([len(text) + 1]) + text.encode()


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


def add_users(program: str, home: Path) -> None:
    for line in ["user add alice --password-stdin", "acl grant alice read --topic paid",
                 "acl grant ANONYMOUS admin --all"]:
        run(program, f"{line} --data-dir {home}/a", "correct horse\n")


def store_flags(prefix: str) -> str:
    return f"--remote s3://ringlog/{prefix} --remote-endpoint {os.environ['ENDPOINT']}"


def download(prefix: str, home: Path) -> None:
    """Copies the objects below `prefix` into the folder `bucket`."""
    def get(path: str) -> bytes:
        keys = f"{os.environ['AWS_ACCESS_KEY_ID']}:{os.environ['AWS_SECRET_ACCESS_KEY']}"
        return subprocess.run(
            ["curl", "-fsS", "--max-time", "20", "--aws-sigv4", "aws:amz:us-east-1:s3", "-u", keys,
             "-H", "x-amz-content-sha256:UNSIGNED-PAYLOAD",
             f"{os.environ['ENDPOINT']}/ringlog{path}"],
            stdout=subprocess.PIPE, check=True).stdout
    for key in re.findall(f"<Key>({prefix}/.*?)</Key>", get("?list-type=2").decode()):
        (home / "bucket" / key).parent.mkdir(parents=True, exist_ok=True)
        (home / "bucket" / key).write_bytes(get(f"/{key}"))


def crashed(program: str, home: Path, io: str) -> dict[str, str]:
    """Leaves a committed, an aborted, a prepared and an open transaction, and acked records that
    are only in the journal."""
    add_users(program, home)
    flags = ["--io", io, "--flush-method", "journal", "--login", "optional"]
    server = Server(program, home, *flags)
    # As the first partition, `__transaction_state-0` goes to `a`, which stays online below.
    server.call(INIT_PRODUCER, b"\1" + string("idle") + struct.pack(">Iqh", 900_000, -1, -1))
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
    flushed = {log: log.read_bytes() for log in home.glob(f"a/journaled-*/{SEGMENT}")}
    for _ in range(3):
        server.run("produce journaled -K :", keyed(20, "late"))
    wanted = server.transcript("consume journaled --json")
    assert "PrepareCommit" in server.run("groups --transactions --json")
    server.kill()
    for log, before in flushed.items():
        log.write_bytes(before)  # what a power cut may do to unflushed bytes
    (home / "away").rename(home / "b")

    with tempfile.TemporaryDirectory(dir=".") as copy:
        subprocess.run(["cp", "-a", f"{home}/a", f"{home}/b", copy], check=True)
        server = Server(program, Path(copy), *flags)
        wait_until(lambda: "Prepare" not in server.run("groups --transactions --json"))
        assert wanted == server.transcript("consume journaled --json")
        wanted += server.transcript(
            "consume paid --isolation read_uncommitted --json",
            "consume paid --isolation read_committed --json",
            "user list --json", "acl list --json")
        server.kill()
    return {".txt": wanted}


def consumers(program: str, home: Path) -> dict[str, str]:
    """Leaves a member with a list of topics and a static one with a pattern, both with commits."""
    server = Server(program, home, "--kafka", "127.0.0.1:0")
    port, timeout = server.next_port(), struct.pack(">i", 3_600_000)
    for topic in "events", "prices":
        server.run(f"topic create {topic} --partitions 2")
        server.run(f"produce {topic} --partition 0 -K :", keyed(9, topic))
    members = {
        "events": Member(port, "listed", b"\0\0" + timeout + b"\2" + compact("events") + b"\0"),
        "prices": Member(port, "matching",
                         compact("host-1") + b"\0" + timeout + b"\1" + compact("pri.*")),
    }
    wait_until(lambda: all(member.heartbeat() for member in members.values()) and
               '"Stable"' in server.run("groups billing --json"))
    for offset, (topic, member) in enumerate(members.items(), 4):
        member.commit(topic, offset)
    wanted = server.transcript("groups billing --json")
    server.kill()
    epochs = "".join(f"{one.name} {one.epoch}\n" for one in members.values())
    return {".txt": wanted, "-epochs.txt": epochs}


def topics(program: str, home: Path) -> dict[str, str]:
    """Creates four topics with one request and deletes two with another, without a checkpoint."""
    server = Server(program, home, "--kafka", "127.0.0.1:0", "--checkpoint-interval", "1h")
    port, timeout = server.next_port(), struct.pack(">i", 60_000)
    server.run("topic create alone")
    names = [string(name) for name in ("events", "prices", "gone", "gone-too")]
    shape = struct.pack(">ihii", 2, 1, 0, 1) + string("segment.bytes") + string("2097152")
    created = b"".join(name + shape for name in names)
    kafka(port, CREATE_TOPICS, 2, struct.pack(">i", 4) + created + timeout + b"\0")
    for topic in "events", "gone":
        server.run(f"produce {topic} -K :", keyed(4, topic))
    kafka(port, DELETE_TOPICS, 1, struct.pack(">i", 2) + b"".join(names[2:]) + timeout)
    wanted = server.transcript("topic list --json", "consume events --json")
    wanted += own_settings(server, "prices")
    server.kill()
    assert "gone" not in wanted and " [{" in (home / "a/ringlog-topics.changes").read_text()
    return {".txt": wanted}


def damaged(program: str, home: Path) -> dict[str, str]:
    """Leaves two partitions that have lost offset 1. In `orders-0` the damage is listed, and
    `orders-1` is repaired and has moved from `b` to `a`."""
    add_users(program, home)
    server = Server(program, home, "--login", "optional")
    for topic in "orders", "paid":
        server.run(f"topic create {topic} --partitions 2 --config segment.bytes=2097152")
        for partition, word in itertools.product("01", ["first", "second", "third"]):
            server.run(f"produce {topic} --partition {partition}", f"{word}\n")
    server.process.terminate()
    assert server.process.wait() == 0
    for log in home / "a/orders-0" / SEGMENT, home / "b/orders-1" / SEGMENT:
        log.write_bytes(log.read_bytes().replace(b"second", b"sekond"))
    run(program, f"repair {home}/b/orders-1 --accept-loss")
    run(program, f"dirs move orders-1 --to {home}/a --data-dir {home}/a --data-dir {home}/b")

    server = Server(program, home, "--login", "optional")
    assert subprocess.run([program, "verify", f"{home}/a"], check=False).returncode == 1
    wait_until((home / "a/orders-0/ringlog-damage").exists)
    wanted = server.transcript(
        "consume orders --partition 0 --skip-damage --json", "consume orders --partition 1 --json",
        "consume paid --partition 1 --json") + own_settings(server, "orders")
    server.kill()
    return {".txt": wanted}


def own_settings(server: Server, topic: str) -> str:
    """A transcript of `topic describe` with only the settings that the topic overrides."""
    line = f"topic describe {topic} --json"
    own = [{field: one[field] for field in ("key", "value", "source")}
           for one in json.loads(server.run(line))["configs"] if one["source"] == "topic"]
    return f"$ {line}\n{json.dumps({'configs': own})}\n"


def tiered(program: str, home: Path) -> dict[str, str]:
    """Leaves evicted segments, a compacted topic, and active segments in ticks."""
    store = store_flags("released")
    server = Server(program, home, *store.split(),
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
        return (len(partitions) >= 6 and any(one["copied_end"] == end for one in partitions)
                and all(one["copied_end"] == one["end"] for one in partitions))
    for count in 40, 10, 1:
        server.run("produce events -K :", keyed(count, "tail"))
        wait_until(is_copied)
    wait_until(lambda: not list(home.glob(f"?/events-0/{SEGMENT}")))
    wanted = server.transcript(
        "consume events --json", "consume prices --json", "groups billing --json",
        "consume paid --isolation read_committed --json", "offsets events --time earliest --json")
    server.kill()
    download("released", home)
    return {".txt": wanted}


def write_with_remote_acks(server: Server) -> str:
    """Stores records, transactions, a user and an offset, and returns what clients then see."""
    for topic in "paid", "journaled":
        server.run(f"topic create {topic} --partitions 2 --config remote.acks=true")
    Transaction(server, "committed").end(server, True)
    Transaction(server, "aborted").end(server, False)
    Transaction(server, "open")
    server.run("user add bob")
    server.run("acl grant bob write --topic journaled")
    for _ in range(3):
        server.run("produce journaled -K :", keyed(8, "acked"))
    server.run("groups billing --reset 5 --topic journaled:0")
    return server.transcript(
        "consume journaled --json", "consume paid --isolation read_committed --json",
        "groups billing --json", "user list --json", "acl list --json")


def acked(program: str, home: Path) -> dict[str, str]:
    """Leaves the bucket of a lost machine. Nothing is sealed, so only ticks hold its records."""
    with tempfile.TemporaryDirectory(dir=".") as lost:
        add_users(program, Path(lost))
        flags = [*store_flags("acked").split(), "--login", "optional"]
        server = Server(program, Path(lost), *flags, "--remote-interval", "1h")
        wanted = write_with_remote_acks(server)
        server.kill()
    download("acked", home)
    return {".txt": wanted}


def standby_status(program: str, home: Path) -> str:
    """The JSON status of the standby in `home`, which is empty until it has started."""
    return subprocess.run([program, "remote", "status", "--json", f"--data-dir={home}/a"],
                          capture_output=True, text=True, check=False).stdout


def pair(program: str, home: Path) -> dict[str, str]:
    """Leaves an owner that has taken over and was killed with its lease. The machine in `former`
    is its standby, and keeps the records that the failover has lost."""
    flags = [*store_flags("pair").split(), "--login", "optional", "--remote-interval", "1s",
             "--standby", "--standby-after", "10s"]

    def follow(machine: Path) -> Server:
        standby = Server(program, machine, *flags)
        wait_until(lambda: '"is_following":true' in standby_status(program, machine))
        return standby
    former = home / "former"
    add_users(program, former)
    first = Server(program, former, *flags)
    wait_until(lambda: "no owner" in standby_status(program, former))
    run(program, f"remote promote --force --data-dir {former}/a")
    first.await_listening()
    first.run("topic create uncopied")
    first.run("produce uncopied -K :", keyed(3, "lost"))
    for topic in "quiet", "busy":
        first.run(f"topic create {topic} --config remote.acks=true")
    # The ticks of the busy topic become a gap in the quiet one's segment.
    for topic in ["quiet"] + ["busy"] * 20:
        first.run(f"produce {topic} -K :", keyed(1, topic))
    first.run("produce quiet -K : --batch-bytes 100", keyed(20, "repeatable"))
    owner = follow(home)
    first.kill()
    owner.await_listening()
    standby = follow(former)
    wanted = write_with_remote_acks(owner) + own_settings(owner, "quiet")
    wanted += owner.transcript("consume quiet --json", "consume busy --json")
    standby.kill()
    owner.kill()
    download("pair", home)
    assert '"serving"' in (home / "bucket/pair/lease").read_text()
    fenced = " ".join(map(str, former.glob("?/ringlog-fenced.*")))
    lost = run(program, f"remote salvage {fenced} --topic uncopied")
    return {".txt": wanted, "-lost.txt": lost}


def main() -> None:
    name, program, out = sys.argv[1:]
    recorders: dict[str, Callable[[str, Path], dict[str, str]]] = {
        "crashed": partial(crashed, io="buffered"), "crashed-direct": partial(crashed, io="direct"),
        "consumers": consumers, "topics": topics, "damaged": damaged, "tiered": tiered,
        "acked": acked, "pair": pair}
    with tempfile.TemporaryDirectory(dir=".") as home:
        for suffix, text in recorders[name](os.path.abspath(program), Path(home)).items():
            Path(out, name + suffix).write_text(text)
        pack(Path(home), Path(out, f"{name}.tar.gz"))


if __name__ == "__main__":
    main()
