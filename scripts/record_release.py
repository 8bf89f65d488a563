#!/usr/bin/env python3
"""Records the files, messages and flags of a released ringlog. The tests in tests/compat check that
later versions still understand them.

Run it once with the programs of each new release. OUT_DIR is tests/compat/released/VERSION:

    scripts/record_release.py data    RINGLOG OUT_DIR   data directories, and the records in them
    scripts/record_release.py frames  RINGLOG OUT_DIR   requests of its client, and the answers
    scripts/record_release.py outputs RINGLOG OUT_DIR   names of metrics and of JSON fields
    scripts/record_release.py bench   BENCH   OUT_FILE  names of ringlog-bench's JSON fields
    scripts/record_release.py flags   PROGRAM OUT_FILE  every flag, with values that it accepts

scripts/record_features.py records the journal, transactions, users and a bucket.
"""

import json
import os
import re
import signal
import socket
import struct
import subprocess
import sys
import tarfile
import tempfile
import threading
import time
import urllib.request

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

    def run(self, *args, given=None, may_fail=False):
        done = subprocess.run([self.program, *args], input=given, capture_output=True,
                              env={**os.environ, "RINGLOG_SERVER": self.address})
        if done.returncode != 0 and not may_fail:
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


SESSION = """topic create readings --partitions 2 --config flush.policy=group
produce readings --partition 0 --key-separator : --acks durable
produce readings --partition 0 --compression lz4 --acks durable
consume readings --partition 0 --json
consume readings --partition 0 --offset 4 --count 1
offsets readings --partition 0 --time earliest --json
offsets readings --partition 0 --time latest
offsets readings --partition 0 --epoch 0 --json
topic describe readings
topic describe readings --dirs --json
topic alter readings --config segment.ms=3600000
topic alter readings --partitions 3
topic roll readings --partition 0
topic delete-records readings --partition 0 --before 1
topic list
groups
stats --json
top --once --json
topic delete readings""".split("\n")


class Proxy:
    """Forwards requests to a server of one shard, and notes each of them with its answer."""

    def __init__(self, address):
        host, port = address.rsplit(":", 1)
        self.server, self.noted = (host, int(port)), []
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        while True:
            client, _ = self.listener.accept()
            threading.Thread(target=self.carry, args=[client], daemon=True).start()

    def carry(self, client):
        server = socket.create_connection(self.server)
        asked = []
        back = threading.Thread(target=self.answer, args=[server, client, asked], daemon=True)
        back.start()
        while frame := read_frame(client):
            asked.append(frame)
            server.sendall(frame)
        server.shutdown(socket.SHUT_WR)

    def answer(self, server, client, asked):
        while frame := read_frame(server):
            self.noted.append((asked.pop(0), frame))
            if frame[4] == 0:  # hello has the server's port; clients must use the proxy's instead
                ports = struct.pack(">H", self.server[1]), struct.pack(">H", self.port)
                frame = frame[:-2] + frame[-2:].replace(*ports)
            client.sendall(frame)


def read_frame(stream):
    def exactly(count):
        found = b""
        while len(found) < count and (more := stream.recv(count - len(found))):
            found += more
        return found
    head = exactly(4)
    return head and head + exactly(struct.unpack(">I", head)[0])


def flush(proxy):
    """Sends a flush request, because no command does. It uses the partition of a roll request."""
    handle = next(asked[-4:] for asked, _ in proxy.noted if asked[4] == 15)
    with socket.create_connection(("127.0.0.1", proxy.port)) as client:
        client.sendall(bytes.fromhex("0000000c 0a000000 00000009") + handle)
        read_frame(client)
        # Commands ask for aborted transactions only in logs that have transactions.
        client.sendall(bytes.fromhex("00000014 10000000 0000000a") + handle + bytes(8))
        read_frame(client)
        # No command uses transactions. This one has no records, and is aborted.
        client.sendall(bytes.fromhex("0000001a 09000000 0000000b 01000174 0000ea60") + b"\xff" * 10)
        producer = read_frame(client)[12:]
        client.sendall(bytes.fromhex("00000016 13000000 0000000c 000174") + producer + bytes(1))
        read_frame(client)


def frames(program, out):
    text = ""
    with tempfile.TemporaryDirectory(dir=".") as home:
        server = Server(program, home, "--shards", "1", "--prealloc", "none")
        proxy = Proxy(server.address)
        server.address = f"127.0.0.1:{proxy.port}"
        for command in SESSION:
            proxy.noted.clear()
            given = b"kitchen:20.5\nhall:19\ncellar:12\n" if "produce" in command else None
            told = server.run(*command.split(), given=given)
            if "roll" in command:
                flush(proxy)
            time.sleep(0.1)  # the command may have ended before its last answer arrived
            text += f"$ {command}\n"
            for asked, answered in proxy.noted:
                text += f"> {asked.hex()}\n< {answered.hex()}\n"
            if command.startswith(("consume", "offsets", "topic list")):
                text += "".join(f"| {line}\n" for line in told.split("\n")[:-1])
        server.end(signal.SIGTERM)
    with open(f"{out}/frames.txt", "w") as file:
        file.write(text)


# A valid value for each placeholder in the help texts, such as SIZE. MORE has values for single
# flags, where a placeholder allows several kinds.
KINDS = {
    "DIR": "d", "D": ".", "FILE": "Cargo.toml", "FILES": "f,g", "F": "f", "OUT": "o",
    "IP:PORT": "127.0.0.1:0", "HOST:PORT": "127.0.0.1:7440", "HOST": "db1", "LIST": "0",
    "POLICY": "interval:10ms", "SIZE": "1MiB", "TIME": "50ms", "SECONDS": "2", "N": "1",
    "KEY=VALUE": "segment.ms=1day", "KEY": "segment.ms", "S": "=>", "CODEC": "zstd",
    "LEVEL": "durable", "WHERE": "latest", "T": "2026-01-01T00:00:00Z", "E": "0", "A..B": "5..9",
    "OFFSET": "5", "BYTES": "64KiB", "RATE": "1000", "FLAGS": "--flush=each", "TEXT": "append",
    "NAME=VALUE": "segment.ms=1000", "NAME=FLAGS": "a=--flush=each", "WARM_UP": "100ms",
    "HOST[:PORT]": "db1", "GROUP": "billing", "PATH": "send", "NAME": "append", "COMPRESSIBLE": "50",
    "PREFIX": "orders", "FORMAT": "%o:%k{hex}", "TOPIC[:N,..]": "events:0,1", "REGION": "eu-west-1",
    "s3://BUCKET/PREFIX": "s3://logs/prod", "SOURCE": "env", "URL": "http://127.0.0.1:9000",
}
MORE = {
    "--flush": ["os", "bytes:1MiB", "records:1000", "each", "group", "group:50us", "dsync"],
    "--time": ["earliest", "latest", "max", "1767225600000"], "--offset": ["earliest", "7"],
    "--acks": ["none", "written", "policy"], "--before": ["end"],
    "--compression": ["none", "gzip", "snappy", "lz4"], "--offset-range": ["5..", "..9"],
    "--segment-bytes": ["16777216", "64MB"], "--data-dir": ["d,e"],
    "--key": ["16", "10-100"], "--record": ["1024", "100-2000"], "--warm-up": ["0.2", "1s"],
    "--budget": ["4min", "600"], "--segment": ["1MiB", "10000000"], "--batch": ["20", "16384"],
    "--rates": ["1000,2000"], "--rate": ["1000,2000", "max"], "--seconds": ["0.5", "1min"],
    "--isolation": ["read_committed", "read_uncommitted"], "--encoding": ["auto", "bytes", "utf-16le", "utf-16be"],
    "--kafka-advertise": ["db1:9092"], "--rows": ["produce"], "--works": ["append,fetch"], "--segment-index-bytes": ["65536"],
    "--payload-file": ["/etc/passwd"], "--remote-credentials": ["role", "file:f"],
    "--reset": ["earliest", "7"],
}
# Flags that the help texts do not show. They are tried with every command.
HIDDEN = ["--files=f,g", "--print-data-log", "--deep-iteration", "--smoke"]


def flags_of(told):
    """Yields each flag in a help text, the placeholder of its value, and the values it lists."""
    found = re.split(r"^(?:  -\w, | {6})(--[\w-]+)", told.partition("\nUsage:")[2], flags=re.M)
    for flag, text in zip(found[1::2], found[2::2]):
        kind = re.match(r"(?: (\[)?<([^>]+)>)?", text)
        text = " ".join(text.split("\n\nEvery ")[0].split("\n\nExamples:")[0].split())
        listed = re.search(r"\[possible values: ([^]]+)\]", text)
        if listed:
            values = listed[1].split(", ")
        else:
            values = re.findall(r"- ([\w-]+):", text.partition("Possible values:")[2])
        yield flag, kind[2], bool(kind[1]), values


def flags(program, out):
    """Writes command lines with one flag each. They are only parsed, so files need not exist."""
    lines, unknown = [], set()

    def parses(line):
        return subprocess.run([program, *line.split(" ")[1:], "--help"],
                              capture_output=True).returncode == 0

    def visit(command):
        told = subprocess.run([program, *command, "--help"], capture_output=True, text=True,
                              env={"COLUMNS": "200"}).stdout
        name = " ".join([os.path.basename(program), *command])
        lines.append(name)
        for flag, kind, optional, values in flags_of(told):
            if flag in ("--help", "--version"):
                continue
            if kind is None or optional:
                lines.append(f"{name} {flag}")
            if kind and not values:
                # If the placeholder is only the flag's name in capitals, the value is a number.
                number = "1" if kind == flag.strip("-").replace("-", "_").upper() else None
                values = [KINDS.get(kind, number), *MORE.get(flag, [])]
                if not any(value and parses(f"{name} {flag}={value}") for value in values):
                    unknown.add(f"{name} {flag} {kind}")
            lines.extend(line for value in values if kind
                         for line in [f"{name} {flag}={value}"] if parses(line))
        lines.extend(line for flag in HIDDEN for line in [f"{name} {flag}"]
                     if line not in lines and parses(line))
        commands = told.partition("\nUsage:")[2].partition("\nOptions:")[0]
        for found in re.findall(r"^  ([a-z][\w-]+)  ", commands, flags=re.M):
            if found != "help":
                visit([*command, found])

    visit([])
    if unknown:
        raise SystemExit("No valid value is known for these flags. Add one to KINDS or MORE:\n"
                         + "\n".join(sorted(unknown)))
    with open(out, "w") as file:
        file.write("\n".join(lines) + "\n")


# Commands with JSON output. {home} has the directories of the killed server, and {segments} is a
# partition with bytes at the end of its log that are not a record.
JSON = """topic list --json
topic describe events --json
topic describe --dirs --json
produce each --json --file {home}/lines
consume events --count 1 --json
offsets events --json
offsets events --epoch 0 --json
groups --json
groups billing --json
groups audit --reset earliest --topic events --dry-run --json
compact {segments} --dry-run --offset 20 --json
stats --json
top --once --json
cuts list {segments} --json
probe --json
probe --dir {home} --json
verify {home}/a --json
verify {home}/damaged-0 --json
dump {home}/damaged-0/00000000000000000013.log --json
explore {segments} --json
explore {segments} --lookup 70 --json
explore {segments} --lookup-time 2026-01-01T00:00:00Z --json
dump {segments}/00000000000000000013.log --json
dump {segments}/00000000000000000013.log --records --json
dump {segments}/00000000000000000013.index --json
dump {segments}/00000000000000000013.timeindex --json
dump {segments}/leader-epoch-checkpoint --json
dump {home}/a/recovery-point-offset-checkpoint --json""".split("\n")


def fields(value, path=""):
    """Yields the path and the type of each field in a JSON value."""
    if isinstance(value, dict):
        yield f"{path or '.'} object"
        for key, inner in value.items():
            yield from fields(inner, f"{path}.{key}")
    elif isinstance(value, list):
        yield f"{path or '.'} array"
        for inner in value:
            yield from fields(inner, f"{path}[]")
    else:
        kind = {bool: "boolean", int: "number", float: "number", str: "string", type(None): "null"}
        yield f"{path} {kind[type(value)]}"


def outputs(program, out):
    """Records all names that other programs may rely on: metrics and the fields of JSON output."""
    text = ""
    with tempfile.TemporaryDirectory(dir=".") as home:
        with tarfile.open(f"{out}/killed.tar.gz") as tar:
            tar.extractall(home, filter="data")
        segments = next(f"{home}/{dir}/segments-0" for dir in "ab"
                        if os.path.exists(f"{home}/{dir}/segments-0"))
        with open(f"{segments}/00000000000000000073.log", "ab") as log:
            log.write(b"no record")
        with open(f"{segments}/00000000000000000013.log", "rb") as log:
            damaged = bytearray(log.read())
        damaged[300] ^= 1
        os.mkdir(f"{home}/damaged-0")
        with open(f"{home}/damaged-0/00000000000000000013.log", "wb") as log:
            log.write(damaged)
        with open(f"{home}/lines", "w") as file:
            file.write("one\ntwo\n")
        server = Server(program, home, "--shards", "1", "--metrics", "127.0.0.1:0")
        page = server.process.stdout.readline().split()[-1]
        for line in JSON:
            told = server.run(*line.format(home=home, segments=segments).split(), may_fail=True)
            found = [field for one in told.splitlines() for field in fields(json.loads(one))]
            text += f"$ {line}\n" + "".join(f"{field}\n" for field in dict.fromkeys(found))
        metrics = urllib.request.urlopen(page).read().decode()
        server.end(signal.SIGTERM)
    with open(f"{out}/json-fields.txt", "w") as file:
        file.write(text)
    metrics = re.sub(r'dir="[^"]*"', 'dir=""', metrics)
    names = [re.sub(r',?(le|version)="[^"]*"', "", line.rsplit(" ", 1)[0])
             for line in metrics.splitlines() if not line.startswith("#")]
    types = [line for line in metrics.splitlines() if line.startswith("# TYPE")]
    with open(f"{out}/metrics.txt", "w") as file:
        file.write("\n".join(dict.fromkeys(types + names)) + "\n")


# Fields that are there or not, depending on the machine and on how the run went.
UNSTEADY = (r"\.(facts|stalls|flush_latency|calls)\.|\.(warnings|flags|invalid|slices)\["
            r"|\.(disturbed|stopped)")


def bench(program: str, out: str) -> None:
    """Records the fields of the JSON that the benchmark prints."""
    line = "produce --smoke --json --seconds 0.2"
    with tempfile.TemporaryDirectory(dir=".") as home:
        told = subprocess.run([program, *line.split(), "--dir", home], capture_output=True,
                              check=True).stdout
    found = [one for one in dict.fromkeys(fields(json.loads(told))) if not re.search(UNSTEADY, one)]
    with open(out, "w") as file:
        file.write(f"$ {line}\n" + "".join(f"{field}\n" for field in found))


def main():
    what, program, out = sys.argv[1:]
    {"data": data, "frames": frames, "flags": flags, "bench": bench,
     "outputs": outputs}[what](os.path.abspath(program), out)


if __name__ == "__main__":
    main()
