#!/usr/bin/env python3
"""The measurements of scripts/failover_targets.sh, which starts the store.

Usage: scripts/failover_targets.py STORE_PORT DIR MEASUREMENT...
"""

import base64
import contextlib
import itertools
import json
import os
import re
import signal
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent / "memory_limit"))
sys.dont_write_bytecode = True
import protocol as kafka  # noqa: E402
from monitoring import RINGLOG, Server, get, require, running, wait_for  # noqa: E402

PROXY = Path(__file__).resolve().parent / "failover/proxy.py"
DELAY_MS, TRIALS, PARTITIONS = 30, 5, 100
REMOTE_ACKS, COPIED = "remote.acks=true", "remote.storage.enable=true"


def metric(page: str, series: str) -> float:
    found = re.findall(rf"^ringlog_{series}\S* (\S+)$", get(page).decode(), re.MULTILINE)
    require(found, f"{page} lacks {series}")
    return sum(map(float, found))


def spread(values: list[float]) -> str:
    return f"{statistics.median(values):.3g} ({min(values):.3g} to {max(values):.3g})"


class Site:
    """A server with a prefix and a proxy of its own."""

    def __init__(self, stack: contextlib.ExitStack, store_port: str, parent: str) -> None:
        self.stack = stack
        self.home = Path(stack.enter_context(tempfile.TemporaryDirectory(dir=parent)))
        command = [sys.executable, str(PROXY), "0", store_port, str(DELAY_MS)]
        self.proxy = stack.enter_context(running(command, stdout=subprocess.PIPE))
        assert self.proxy.stdout
        self.flags = ["--remote", f"s3://ringlog/{self.home.name}", "--remote-interval", "250ms"]
        self.flags += ["--remote-endpoint", f"http://127.0.0.1:{int(self.proxy.stdout.readline())}"]
        self.flags += ["--autotune", "off", "--busy-poll", "off"]
        self.owner = stack.enter_context(contextlib.ExitStack())
        self.server = Server(self.owner, self.home, self.flags)
        wait_for("a tick", lambda: metric(self.server.page, 'remote_state{state="ok"'))

    def pair(self, *flags: str) -> list[str]:
        """Restarts the server as the owner of a pair, and returns its new flags."""
        self.server.run("topic", "create", "paired", "--config", COPIED)
        self.owner.close()
        paired = [*self.flags, "--standby", *flags]
        self.server = Server(self.owner, self.home, paired)
        return paired

    def stand_by(self, flags: list[str]) -> tuple["subprocess.Popen[str]", str]:
        """Starts a standby, and returns it with its metrics page once it follows."""
        command = [str(RINGLOG), "serve", "--data-dir", str(self.home / "standby"), "--shards", "1"]
        command += ["--listen", "127.0.0.1:0", "--metrics", "127.0.0.1:0", *flags]
        log = self.home / "standby.log"
        errors = self.stack.enter_context(log.open("w"))
        standby = self.stack.enter_context(running(command, stdout=subprocess.PIPE, stderr=errors))
        wait_for("the standby", lambda: "the standby follows" in log.read_text())
        return standby, re.findall(r"metrics on (\S+)", log.read_text())[0]

    def load(self, setting: str, partitions: int, rate: int) -> list[str]:
        """The command that sends `rate` requests per second, each with a record of 1 KB."""
        command = [f"{RINGLOG}-bench", "produce", "--json", "--server", self.server.address]
        command += ["--rate", str(rate), "--record", "1000", "--partitions", str(partitions)]
        return [*command, "--dir", str(self.home), "--topic-config", setting]


def acks(site: Site) -> None:
    site.pair("--standby-after", "10s")
    for rate, partitions in itertools.product((1000, 10000), (1, 1000)):
        command = [*site.load(REMOTE_ACKS, partitions, rate), "--seconds=3", f"--rounds={TRIALS}"]
        rows = json.loads(subprocess.check_output(command, stderr=subprocess.DEVNULL))["rows"]
        p50 = [it["row"]["latency"]["p50_us"] / 1e3 for it in rows]
        shape = f"{rate} requests/s, {partitions} partitions"
        print(f"Remote acks in ms, {shape}: p50 {spread(p50)}")


def others(site: Site) -> None:
    """Times single appends to a local topic. A neighbour on its shard gets one after each."""
    server = site.server
    server.run("topic", "create", "remote", "--config", REMOTE_ACKS)
    for name in ("local", "timed"):
        server.run("topic", "create", name, "--config", "remote.storage.enable=false")

    def p50(neighbour: str, is_hung: bool = False) -> float:
        batch = [(0, kafka.plain_batch(1000))]
        timed, beside, seconds = kafka.produce("timed", batch), kafka.produce(neighbour, batch), []
        site.proxy.send_signal(signal.SIGUSR1 if is_hung else signal.SIGUSR2)
        with socket.create_connection(server.socket.getpeername(), 30) as other:
            for _ in range(200):
                began = time.perf_counter()
                require(server.call(timed).errors("ihqqq") == [0], "an append was refused")
                seconds.append(time.perf_counter() - began)
                other.sendall(beside)
                time.sleep(0.003)
        site.proxy.send_signal(signal.SIGUSR2)
        time.sleep(0.3)
        return statistics.median(seconds)

    trials = [(p50("local"), p50("remote"), p50("remote", True)) for _ in range(2 * TRIALS)]
    working, hung = ([trial[at] / trial[0] for trial in trials] for at in (1, 2))
    print(f"Another topic's p50, as a ratio: {spread(working)}; with a hung store {spread(hung)}")


def puts(site: Site) -> None:
    page, rates = site.server.page, []
    command = [*site.load(COPIED, 1000, 10000), "--seconds=60", "--rounds=1"]
    with running(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL):
        wait_for("the load", lambda: metric(page, 'remote_bytes_total{operation="put"') > 2e7)
        for _ in range(TRIALS):
            began, before = time.monotonic(), metric(page, 'remote_requests_total{operation="put"')
            time.sleep(4)
            count = metric(page, 'remote_requests_total{operation="put"') - before
            rates.append(count / (time.monotonic() - began))
    print(f"PUTs per second at 1,000 busy partitions: {spread(rates)}")


def idle(site: Site) -> None:
    """Counts the requests of an idle pair with the flags of docs/failover.md."""
    site.flags[site.flags.index("250ms")] = "1s"
    _, standby = site.stand_by(site.pair("--standby-after", os.getenv("STANDBY_AFTER", "10s")))
    counts: list[list[float]] = []
    for _ in range(4):
        time.sleep(10)
        counts.append([metric(it, "remote_requests_total") for it in (site.server.page, standby)])
    for at, role in enumerate(("owner", "standby")):
        rates = [(later[at] - earlier[at]) / 10 for earlier, later in itertools.pairwise(counts)]
        print(f"Requests per second of an idle {role}: {spread(rates)}")


def takeover(site: Site, megabytes: int) -> None:
    """Kills the owner, and times the promotion until the standby acks, and until it does so for a
    topic with remote.acks."""
    server, directory, lines = site.server, str(site.home / "standby"), site.home / "lines"
    server.run("topic", "create", "t", "--partitions", str(PARTITIONS), "--config", COPIED)
    server.run("topic", "create", "remote", "--config", REMOTE_ACKS)
    standby, page = site.stand_by([*site.flags, "--standby"])
    count = megabytes * 1000 // PARTITIONS
    lines.write_bytes(b"".join(base64.b64encode(os.urandom(750)) + b"\n" for _ in range(count)))
    for partition in range(PARTITIONS):
        server.run("produce", "t", "--partition", str(partition), "--file", str(lines))
        server.run("produce", "remote", lines=1)
    downloaded = 'remote_bytes_total{operation="get"'
    wait_for("the download", lambda: metric(page, downloaded) >= megabytes * 1e6)
    wait_for("the standby's lag", lambda: metric(page, "standby_lag_seconds") < 0.5)
    site.owner.close()
    began = time.monotonic()
    subprocess.check_output([RINGLOG, "remote", "promote", "--force", "--data-dir", directory])
    assert standby.stdout
    server.address = standby.stdout.readline().split()[-1]
    server.run("produce", "t", lines=1)
    first = time.monotonic() - began
    server.run("produce", "remote", lines=1)
    remote = time.monotonic() - began
    print(f"Takeover of {megabytes} MB: first ack {first:.2f} s, first remote ack {remote:.2f} s")


def main() -> None:
    if len(sys.argv) < 4:
        sys.exit(__doc__)
    named = {"acks": acks, "others": others, "puts": puts, "idle": idle}
    for name in sys.argv[3:]:
        require(name in named or name.isdigit(), f"there is no measurement named {name}")
        with contextlib.ExitStack() as stack:
            site = Site(stack, sys.argv[1], sys.argv[2])
            if name in named:
                named[name](site)
            else:
                takeover(site, int(name))
        sys.stdout.flush()


if __name__ == "__main__":
    main()
