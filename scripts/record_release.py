#!/usr/bin/env python3
"""Records the data directories of a released ringlog, and the records in them. The tests in
tests/compat check that later versions open them.

Run it once with the program of each new release. OUT_DIR is tests/compat/released/VERSION:

    scripts/record_release.py RINGLOG OUT_DIR

scripts/record_features.py records the journal, transactions, users, damage and a bucket.
"""

import json
import os
import signal
import subprocess
import sys
import tarfile
import tempfile
import time

POLICIES = ["os", "interval:10ms", "bytes:1MiB", "records:1000", "each", "group", "group:50us",
            "dsync"]
ONCE_COMPACTED = "once-compacted"
CODECS = ["none", "gzip", "snappy", "lz4", "zstd"]
# Settings with values other than their defaults. flush.messages and flush.ms are missing, because
# they contradict flush.policy; another topic has them.
SETTINGS = """cleanup.policy=delete compression.type=zstd compression.zstd.level=5
compression.gzip.level=4 compression.lz4.level=3 delete.retention.ms=1000 file.delete.delay.ms=1000
flush.policy=bytes:64KiB follower.replication.throttled.replicas=*
index.interval.bytes=512 leader.replication.throttled.replicas=* local.retention.bytes=-1
local.retention.ms=-1 max.compaction.lag.ms=99999999 max.message.bytes=500000
message.downconversion.enable=false message.timestamp.after.max.ms=7200000
message.timestamp.before.max.ms=31536000000000 message.timestamp.type=LogAppendTime
min.cleanable.dirty.ratio=0.7 min.compaction.lag.ms=5 min.insync.replicas=2 preallocate=true
retention.bytes=1GiB retention.ms=31536000000000 segment.bytes=1MiB segment.index.bytes=65536
segment.jitter.ms=1000 segment.ms=1day unclean.leader.election.enable=true""".split()


class Server:
    """A released server with the data directories `a` and `b` in `home`."""

    def __init__(self, program, home, *args):
        self.program = program
        dirs = f"{home}/a,{home}/b"
        self.process = subprocess.Popen(
            [program, "serve", "--data-dir", dirs, "--listen", "127.0.0.1:0", "--fetch-path",
             "send", "--topic-default", "retention.ms=-1", *args],
            stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
        self.address = self.process.stdout.readline().removeprefix("listening on ").strip()

    def run(self, *args, given=None):
        done = subprocess.run([self.program, *args], input=given, capture_output=True,
                              env={**os.environ, "RINGLOG_SERVER": self.address})
        if done.returncode != 0:
            raise SystemExit(f"{args}: {done.stderr.decode()}")
        return done.stdout.decode()

    def end(self, how):
        self.process.send_signal(how)
        self.process.wait()


def lines(count, word):
    return "".join(f"{word} {n}\n" for n in range(count)).encode()


def first_life(server):
    """Creates topics with all kinds of settings, and writes records to them."""
    for policy in POLICIES:
        name = policy.replace(":", "-")
        server.run("topic", "create", name, "--config", f"flush.policy={policy}")
        server.run("produce", name, given=lines(10, name))
    server.run("topic", "create", "events", "--partitions", "3")
    for codec in CODECS:
        for partition in range(3):
            server.run("produce", "events", "--partition", str(partition), "--compression", codec,
                       "--key-separator", " ", given=lines(6, codec) + b"\xff binary\n")
    server.run("topic", "create", "segments", "--config", "segment.bytes=1024",
               "--config", "index.interval.bytes=64")
    server.run("produce", "segments", "--batch-bytes", "100", given=lines(80, "segments"))
    server.run("topic", "delete-records", "segments", "--before", "9")
    settings = [word for one in SETTINGS for word in ("--config", one)]
    server.run("topic", "create", "settings", *settings)
    server.run("produce", "settings", given=lines(5, "settings"))
    server.run("topic", "create", "kafka-flush", "--config", "flush.messages=10",
               "--config", "flush.ms=1000")
    server.run("topic", "create", "gone", "--partitions", "2")
    server.run("produce", "gone", given=lines(5, "gone"))


def second_life(server):
    """Writes more records after an unclean start, so that the logs have two leader epochs."""
    for topic in ["group", "events", "segments"]:
        server.run("produce", topic, "--partition", "0", given=lines(5, "again"))
    server.run("produce", "events", "--partition", "1", "--no-idempotence", given=lines(2, "plain"))
    server.run("topic", "delete", "gone")


def compact(server: Server, topic: str) -> None:
    """Creates a topic with three values of each key, and waits until it is compacted."""
    server.run("topic", "create", topic, "--config", "cleanup.policy=compact",
               "--config", "segment.bytes=1024", "--config", "min.cleanable.dirty.ratio=0.01")
    values = "".join(f"key{n % 20}:{n}\n" for n in range(60)).encode()
    server.run("produce", topic, "--key-separator", ":", "--batch-bytes", "100", given=values)
    server.run("topic", "roll", topic)
    for _ in range(100):
        if server.run("consume", topic).count("\n") == 20:
            return
        time.sleep(0.2)
    server.end(signal.SIGKILL)
    raise SystemExit(f"{topic} was not compacted")


def groups_and_compaction(server: Server) -> str:
    """Commits offsets and compacts two topics, one of which then becomes a plain log.

    Returns what that one holds, because 0.2.0 itself does not find all of it after a crash.
    """
    compact(server, "prices")
    server.run("produce", "prices", "--key-separator", ":", given=b"key1:new\nkey1:newer\n")
    compact(server, ONCE_COMPACTED)
    server.run("topic", "alter", ONCE_COMPACTED, "--config", "cleanup.policy=delete")
    server.run("produce", ONCE_COMPACTED, given=lines(3, "plain"))
    for group, topic, count in [("billing", "events", 50), ("billing", "events", 9),
                                ("billing", "prices", 7), ("audit", "events", 1)]:
        server.run("consume", topic, "--group", group, "--count", str(count))
    args = ["consume", ONCE_COMPACTED, "--json"]
    return "$ " + " ".join(args) + "\n" + server.run(*args)


def until_the_end(server, how):
    """Ends the server while it is busy. Records arrive so fast that it has preallocated space."""
    server.run("topic", "create", "busy", "--config", "flush.policy=each")
    feed = subprocess.Popen(
        [server.program, "produce", "busy", "--batch-bytes", "20KiB", "--linger", "1ms",
         "--retries", "1", "--server", server.address],
        stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    for turn in range(60):
        feed.stdin.write(b"".join(b"busy %d %01000d\n" % (turn, n) for n in range(10)))
        feed.stdin.flush()
        time.sleep(0.02)
    server.end(how)
    feed.stdin.close()
    feed.wait()


def wanted(server):
    """Returns what a client sees: commands, each followed by its output."""
    topics = [json.loads(line)["topic"] for line in server.run("topic", "list", "--json").split("\n")
              if line]
    asked = [["topic", "list", "--json"], ["groups", "billing", "--json"],
             ["groups", "audit", "--json"]]
    for topic in topics:
        if topic in (ONCE_COMPACTED, "__consumer_offsets"):
            continue
        some = ["--count", "2"] if topic == "busy" else []
        asked += [["topic", "describe", topic, "--json"], ["consume", topic, "--json", *some]]
        asked += [["offsets", topic, "--time", when, "--json"] for when in ["earliest", "latest"]]
        asked += [["offsets", topic, "--epoch", "0", "--json"]]
    text = ""
    for args in asked:
        told = server.run(*args)
        if args[1] == "describe":
            told = json.loads(told)
            own = [{"key": c["key"], "value": c["value"], "source": "topic"}
                   for c in told["configs"] if c["source"] == "topic"]
            told = json.dumps({"topic": told["topic"], "id": told["id"], "configs": own}) + "\n"
        text += "$ " + " ".join(args) + "\n" + told
    return text


def pack(home, out):
    """Packs the data directories. The preallocated zeros in them hardly need space."""
    def plain(info):
        info.uid = info.gid = 0
        info.uname = info.gname = ""
        return info
    with tarfile.open(out, "w:gz", format=tarfile.USTAR_FORMAT) as tar:
        for name in ["a", "b"]:
            tar.add(f"{home}/{name}", name, filter=plain)


def data(program, out):
    sets = {
        "killed": (["--prealloc", "zero"], signal.SIGKILL),
        "stopped": ([], signal.SIGTERM),
        "direct": (["--io", "direct", "--prealloc", "fallocate"], signal.SIGKILL),
    }
    for name, (args, how) in sets.items():
        with tempfile.TemporaryDirectory(dir=".") as home:
            server = Server(program, home, "--shards", "2", *args)
            first_life(server)
            server.end(signal.SIGKILL)
            server = Server(program, home, "--shards", "2", "--compaction-interval", "1s", *args)
            second_life(server)
            before_the_end = groups_and_compaction(server)
            until_the_end(server, how)
            pack(home, f"{out}/{name}.tar.gz")
            server = Server(program, home)
            with open(f"{out}/{name}.txt", "w") as file:
                file.write(wanted(server) + before_the_end)
            server.end(signal.SIGTERM)


def main():
    program, out = sys.argv[1:]
    data(os.path.abspath(program), out)


if __name__ == "__main__":
    main()
