#!/usr/bin/env python3
"""Checks the metrics page, the alert rules and the dashboard with promtool and a real Prometheus.

Usage: scripts/monitoring.py            the checks; they need prometheus and promtool
       scripts/monitoring.py latency    the p99 of appends to 10,000 partitions, with and without
                                        scrapes, in interleaved trials; fails above 1.5x

ringlog comes from RINGLOG_BIN_DIR (default: target/release). Data goes to a temporary directory in
the current one. Everything listens on 127.0.0.1.
"""

import collections
import contextlib
import functools
import itertools
import json
import multiprocessing
import os
import re
import select
import shutil
import socket
import statistics
import struct
import subprocess
import sys
import tempfile
import threading
import time
import urllib.parse
import urllib.request
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "scripts/memory_limit"))
sys.dont_write_bytecode = True
import protocol as kafka  # noqa: E402

RINGLOG = Path(os.environ.get("RINGLOG_BIN_DIR", ROOT / "target/release")) / "ringlog"
RULES = ROOT / "packaging/prometheus/ringlog.rules.yml"
DASHBOARD = ROOT / "packaging/grafana/ringlog.json"
HTTP = urllib.request.build_opener(urllib.request.ProxyHandler({}))

LAG = 59_104
# 1,000 topics with a lag each make the largest page that the server renders.
TOPICS, PARTITIONS_PER_TOPIC = 1000, 10
APPENDS_PER_SECOND, SCRAPES_PER_SECOND = 4000, 2
TRIAL_SECONDS, TRIAL_PAIRS = 2, 8
P99_RATIO_MAX = 1.5


def require(holds: object, otherwise: str) -> None:
    if not holds:
        sys.exit(f"FAILED: {otherwise}")


def wait_for(what: str, is_done: Callable[[], object]) -> None:
    deadline = time.monotonic() + 60
    while time.monotonic() < deadline:
        with contextlib.suppress(OSError):
            if is_done():
                return
        time.sleep(0.25)
    sys.exit(f"FAILED: after 60 s, still waiting for {what}")


def get(url: str) -> bytes:
    with HTTP.open(url, timeout=10) as response:
        return bytes(response.read())


@contextlib.contextmanager
def running(command: list[str], **options: Any) -> Iterator["subprocess.Popen[str]"]:
    with subprocess.Popen(command, text=True, **options) as process:
        try:
            yield process
        finally:
            process.kill()


@contextlib.contextmanager
def repeating(work: Callable[[], object], every_s: float) -> Iterator[None]:
    """Runs `work` in a thread during the block, and raises its failure afterwards."""
    stop = threading.Event()

    def loop() -> None:
        work()
        while not stop.wait(every_s):
            work()

    with ThreadPoolExecutor() as executor:
        outcome = executor.submit(loop)
        try:
            yield
        finally:
            stop.set()
            outcome.result()


class Server:
    """A ringlog with one shard, and a connection to its Kafka listener."""

    def __init__(self, stack: contextlib.ExitStack, home: Path, flags: list[str]) -> None:
        command = [str(RINGLOG), "serve", "--data-dir", str(home / "data"), "--shards", "1", *flags]
        for listener in ("--listen", "--kafka", "--metrics"):
            command += [listener, "127.0.0.1:0"]
        quiet = os.environ | {"RINGLOG_LOG": "error"}
        process = stack.enter_context(running(command, stdout=subprocess.PIPE, env=quiet))
        self.pid, output = process.pid, process.stdout
        assert output
        self.address, listener, self.page = (output.readline().split()[-1] for _ in range(3))
        port = int(listener.split(":")[1])
        self.socket = stack.enter_context(socket.create_connection(("127.0.0.1", port), 120))
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.received = bytearray()

    def run(self, *arguments: str, lines: int = 0) -> None:
        command = [str(RINGLOG), *arguments, "--server", self.address]
        subprocess.run(command, input=b"value\n" * lines, check=True, capture_output=True)

    def receive(self) -> list[kafka.Response]:
        """Reads once, and returns the responses that are complete."""
        data = self.socket.recv(1 << 16)
        require(data, "the server closed the connection")
        self.received += data
        responses = []
        while len(self.received) >= (end := 4 + int.from_bytes(self.received[:4], "big")):
            responses.append(kafka.Response(bytes(self.received[4:end])))
            del self.received[:end]
        return responses

    def call(self, frame: bytes) -> kafka.Response:
        self.socket.sendall(frame)
        while not (responses := self.receive()):
            pass
        return responses[0]

    def create(self, topic: str, partitions: int) -> None:
        topics = kafka.array([kafka.string(topic) + struct.pack(">ihii", partitions, 1, 0, 0)])
        body = topics + struct.pack(">i?", 120_000, False)
        response = self.call(kafka.request(kafka.CREATE_TOPICS, 2, body))
        response.take("ii")
        require((response.string(), response.take("h")) == (topic, (0,)), f"creating {topic}")

    def commit_start(self, group: str, topic: str, partitions: int) -> None:
        offsets = (struct.pack(">iq", index, 0) + kafka.string("") for index in range(partitions))
        body = kafka.string(group) + struct.pack(">i", -1) + kafka.string("")
        body += struct.pack(">q", -1) + kafka.array([kafka.string(topic) + kafka.array(offsets)])
        response = self.call(kafka.request(kafka.OFFSET_COMMIT, 2, body))
        require(not any(response.errors("ih")), f"committing to {topic}")


class Prometheus:
    """Scrapes every second. It has the shipped rules, but with every `for` cut to 3 s."""

    def __init__(self, stack: contextlib.ExitStack, home: Path, target: str) -> None:
        (home / "rules.yml").write_text(re.sub(r"for: \d+m", "for: 3s", RULES.read_text()))
        (home / "prometheus.yml").write_text(json.dumps({
            "global": {"scrape_interval": "1s", "evaluation_interval": "1s"},
            "rule_files": ["rules.yml"],
            "scrape_configs": [{"job_name": "ringlog", "static_configs": [{"targets": [target]}]}],
        }))
        with socket.create_server(("127.0.0.1", 0)) as free:
            self.address = f"127.0.0.1:{free.getsockname()[1]}"
        stack.enter_context(running([
            "prometheus", f"--config.file={home}/prometheus.yml", "--log.level=error",
            f"--storage.tsdb.path={home}/tsdb", f"--web.listen-address={self.address}"]))

    def query(self, expression: str) -> list[tuple[dict[str, str], str]]:
        """The labels and the value of each result that is a number."""
        url = f"http://{self.address}/api/v1/query?query={urllib.parse.quote(expression)}"
        results = json.loads(get(url))["data"]["result"]
        return [(one["metric"], one["value"][1]) for one in results if one["value"][1] != "NaN"]


def dashboard_queries(instance: str) -> list[str]:
    """The queries of all panels and variables, with the variables filled in as by Grafana."""
    dashboard = json.loads(DASHBOARD.read_text())
    queries = [one["expr"] for panel in dashboard["panels"] for one in panel.get("targets", [])]
    for variable in dashboard["templating"]["list"]:
        if found := re.fullmatch(r"label_values\((.*), (\w+)\)", variable["query"]):
            queries.append(f"count by ({found[2]}) ({found[1]})")
    values = {"instance": instance, "topic": ".*", "group": ".*", "__rate_interval": "10s"}
    return [re.sub(r"\$(\w+)", lambda name: values[name[1]], query) for query in queries]


def unreachable_store(stack: contextlib.ExitStack) -> list[str]:
    """Flags that give the page its series of tiered storage: a port of ours that never listens."""
    port = stack.enter_context(socket.socket())
    port.bind(("127.0.0.1", 0))
    os.environ.update(AWS_ACCESS_KEY_ID="dummykey", AWS_SECRET_ACCESS_KEY="dummysecret")
    os.environ["NO_PROXY"] = "127.0.0.1"
    os.environ.pop("AWS_SESSION_TOKEN", None)
    flags = ["--remote", "s3://bucket/prefix", "--remote-credentials", "env"]
    return [*flags, "--remote-endpoint", f"http://127.0.0.1:{port.getsockname()[1]}"]


def check_page(page: str) -> None:
    subprocess.run(["promtool", "check", "metrics"], input=page, text=True, check=True)
    print("promtool finds no fault in the page")
    names = set(re.findall(r"^(\w+)", page, re.MULTILINE))
    unknown = set(re.findall(r"\b(?:ringlog|process)_\w+", RULES.read_text())) - names
    # This server has no TLS. tests/server/security/tls.rs finds the metric on one that has.
    unknown.discard("ringlog_tls_certificate_expiry_seconds")
    # Only a standby has these. tests/cli/remote/standby.rs and tests/compat find them there.
    standby = ("lag_seconds", "silence_seconds", "stale_seconds", "unprotected_partitions")
    # The same holds for the lease of an owner.
    unknown.discard("ringlog_lease_state")
    unknown -= {f"ringlog_standby_{name}" for name in standby}
    require(not unknown, f"the rules use metrics that the page lacks: {unknown}")


def skip(reason: str) -> None:
    print(f"monitoring: skipped, because {reason}", file=sys.stderr)
    sys.exit(77)


def check(stack: contextlib.ExitStack, home: Path) -> None:
    for program in ("prometheus", "promtool"):
        if not shutil.which(program):
            skip(f"{program} is missing: install Debian's package prometheus")
    subprocess.run(["promtool", "check", "rules", "--lint-fatal", RULES], check=True)
    subprocess.run(["promtool", "test", "rules", RULES.with_suffix(".test.yml")], check=True)
    server = Server(stack, home, unreachable_store(stack))
    instance = urllib.parse.urlparse(server.page).netloc
    for path in ("healthz", "readyz"):
        require(get(f"http://{instance}/{path}") == b"ok\n", f"/{path} is not ok")
    for topic in ("orders", "clicks"):
        server.create(topic, 4)
    server.commit_start("billing", "orders", 4)
    server.run("produce", "orders", lines=LAG)
    prometheus = Prometheus(stack, home, instance)

    def load() -> None:
        server.run("produce", "clicks", lines=1000)
        server.run("consume", "clicks", "--group", "analytics")

    def lagging_groups() -> list[str]:
        firing = 'ALERTS{alertname="RinglogConsumerLagHigh",alertstate="firing"}'
        return [labels["group"] for labels, _ in prometheus.query(firing)]

    with repeating(load, 0.1):
        wait_for("the lag alert", lambda: lagging_groups() == ["billing"])
        lags = prometheus.query('ringlog_group_lag_records{group="billing"}')
        require([lag for _, lag in lags] == [str(LAG)], f"the lag is {lags}, not {LAG}")
        print(f"the lag alert fires for a group without members that is {LAG} records behind")
        queries = dashboard_queries(instance)
        for query in queries:
            wait_for(f"data from {query}", functools.partial(prometheus.query, query))
        print(f"all {len(queries)} queries of the dashboard return data")
        check_page(get(server.page).decode())
        server.run("consume", "orders", "--group", "billing")
        wait_for("the end of the lag alert", lambda: not lagging_groups())
        print("the alert ends when the group has caught up")
    rules = json.loads(get(f"http://{prometheus.address}/api/v1/rules"))["data"]["groups"]
    failed = [rule["name"] for group in rules for rule in group["rules"] if rule["health"] != "ok"]
    require(not failed, f"Prometheus cannot evaluate {failed}")


def append_p99(server: Server, frames: Iterator[bytes]) -> float:
    """One open-loop trial. Latency counts from the planned send time, so a stall is not omitted."""
    count, began = APPENDS_PER_SECOND * TRIAL_SECONDS, time.perf_counter()
    plan = collections.deque(began + number / APPENDS_PER_SECOND for number in range(count))
    in_flight: collections.deque[float] = collections.deque()
    latencies = []
    while plan or in_flight:
        # The window keeps both sides from blocking in a send.
        may_send = bool(plan) and len(in_flight) < 256
        wait = max(plan[0] - time.perf_counter(), 0) if may_send else 60
        if select.select([server.socket], [], [], wait)[0]:
            for response in server.receive():
                latencies.append(time.perf_counter() - in_flight.popleft())
                require(response.errors("ih") == [0], "an append was refused")
        else:
            require(may_send, "no ack for 60 s")
            in_flight.append(plan.popleft())
            server.socket.sendall(next(frames))
    return statistics.quantiles(latencies, n=100)[-1]


@contextlib.contextmanager
def scraping(url: str, cpus: list[int]) -> Iterator[None]:
    """Scrapes during the block, in a process of its own that holds no lock of the load's."""
    def scrape() -> None:
        os.sched_setaffinity(0, cpus)
        while True:
            get(url)
            time.sleep(1 / SCRAPES_PER_SECOND)

    process = multiprocessing.get_context("fork").Process(target=scrape)
    process.start()
    try:
        yield
        require(process.is_alive(), "a scrape failed")
    finally:
        process.kill()
        process.join()


def latency(stack: contextlib.ExitStack, home: Path) -> None:
    # Without flushes the p99 is short enough to show a stall of the event loop.
    server = Server(stack, home, ["--flush", "os", "--partitions-max", "20000",
                                  "--cores", str(min(os.sched_getaffinity(0)))])
    batch, frames = kafka.plain_batch(100), []
    for topic in (f"topic-{number}" for number in range(TOPICS)):
        server.create(topic, PARTITIONS_PER_TOPIC)
        server.commit_start("readers", topic, PARTITIONS_PER_TOPIC)
        frames += [kafka.produce(topic, [(index, batch)]) for index in range(PARTITIONS_PER_TOPIC)]
    for frame in frames:
        server.call(frame)
    page = get(server.page)
    require(page.count(b"\nringlog_group_lag_records{") == TOPICS, "the page lacks lags")
    os.sync()
    load = itertools.cycle(frames)
    # The load shares the shard's CPU, so that the scrape has the others to itself.
    cpus = sorted(os.sched_getaffinity(0))
    if len(cpus) < 2:
        skip("the scrapes need a CPU of their own")
    os.sched_setaffinity(0, cpus[:1])
    append_p99(server, load)

    def trial(is_scraped: bool) -> float:
        with scraping(server.page, cpus[1:]) if is_scraped else contextlib.nullcontext():
            return append_p99(server, load)

    ratios = []
    for pair in range(TRIAL_PAIRS):
        order = (False, True) if pair % 2 else (True, False)
        p99 = {is_scraped: trial(is_scraped) for is_scraped in order}
        ratios.append(p99[True] / p99[False])
        print(f"p99 {p99[False] * 1e6:.0f} us without scrapes, {p99[True] * 1e6:.0f} us with them")
    ratio = statistics.median(ratios)
    print(f"{len(frames)} partitions, {APPENDS_PER_SECOND} appends and {SCRAPES_PER_SECOND} "
          f"scrapes of {len(page) >> 10} KiB a second: {ratio:.2f}x the p99 (median of "
          f"{TRIAL_PAIRS} pairs, {min(ratios):.2f}x to {max(ratios):.2f}x)")
    require(ratio <= P99_RATIO_MAX, f"scrapes raise the p99 by more than {P99_RATIO_MAX}x")


def main() -> None:
    if sys.argv[1:] not in ([], ["latency"]):
        sys.exit(__doc__)
    with tempfile.TemporaryDirectory(dir=".") as home, contextlib.ExitStack() as stack:
        (latency if sys.argv[1:] else check)(stack, Path(home).resolve())


if __name__ == "__main__":
    main()
