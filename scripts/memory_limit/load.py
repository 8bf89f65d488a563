"""Clients that together ask a server on 127.0.0.1 for much more memory than it has.

Usage: load.py 127.0.0.1:PORT SECONDS [CLIENT...]. Without names, all clients of `Mix.clients` run.
The exit code is 0 if the server takes an append and a fetch afterwards.
"""

import asyncio
import itertools
import resource
import struct
import sys
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass

import protocol as kafka
from protocol import Connection, array, blob, request, string

MIB = 1 << 20
PRODUCED, COMMITTED = "ihqqq", "ih"
TOPICS: dict[str, tuple[int, dict[str, str]]] = {
    "wide": (500, {}),
    "bulk": (100, {}),
    "recoded": (2, {"compression.type": "zstd", "compression.zstd.level": "19"}),
    "compacted": (2, {"cleanup.policy": "compact", "segment.bytes": str(2 * MIB)}),
}


@dataclass
class Client:
    """Connections that share a finite or endless supply of requests."""

    connections: int
    requests: Callable[[], Iterable[bytes]]
    partition_form: str = ""
    reads_responses: bool = True


def create_topic(name: str, partitions: int, settings: dict[str, str]) -> bytes:
    configs = array(string(key) + string(value) for key, value in settings.items())
    topic = string(name) + struct.pack(">ih", partitions, 1) + array([]) + configs
    return request(kafka.CREATE_TOPICS, 2, array([topic]) + struct.pack(">ib", 30000, 0))


class Mix:
    """The requests for one shard. `led` has that shard's partitions by topic."""

    def __init__(self, led: dict[str, list[int]]) -> None:
        self.led = led

    def clients(self) -> dict[str, Client]:
        repeat, led = itertools.repeat, self.led
        all_topics = request(kafka.METADATA, 1, struct.pack(">i", -1))
        return {
            "large": Client(4, lambda: repeat(self.to_all("bulk", 900_000), 6), PRODUCED),
            "medium": Client(100, lambda: repeat(self.to_all("bulk", 999_000, 1), 300), PRODUCED),
            "small": Client(400, lambda: repeat(self.to_all("wide", 100, 1), 20_000), PRODUCED),
            "wide": Client(50, lambda: repeat(self.to_all("wide", 10), 200), PRODUCED),
            "idempotent": Client(4, self.new_producers, PRODUCED),
            "compressed": Client(4, self.compressed, PRODUCED),
            "compacted": Client(1, self.keys, PRODUCED),
            "consumers": Client(20, lambda: repeat(kafka.fetch("bulk", led["bulk"], 1), 300)),
            "long_polls": Client(100, lambda: repeat(kafka.fetch("wide", led["wide"], 1 << 30))),
            "stalled_consumers": Client(
                10, lambda: repeat(kafka.fetch("bulk", led["bulk"], 1), 50), reads_responses=False
            ),
            "stalled_metadata": Client(20, lambda: repeat(all_topics, 400), reads_responses=False),
            "offsets_by_time": Client(4, self.offsets_by_time),
            "groups": Client(4, self.commits, COMMITTED),
            "members": Client(20, self.joins),
            "transactional_ids": Client(20, self.transactional_ids),
            "long_lists": Client(4, self.long_lists),
            "topics": Client(1, lambda: (create_topic(f"t{n}", 50, {}) for n in range(100))),
        }

    def to_all(self, topic: str, value_len: int, partitions: int | None = None) -> bytes:
        batch = kafka.plain_batch(value_len)
        return kafka.produce(topic, ((index, batch) for index in self.led[topic][:partitions]))

    def new_producers(self) -> Iterator[bytes]:
        for producer in range(2000):
            batch = kafka.plain_batch(1, producer)
            yield kafka.produce("wide", ((index, batch) for index in self.led["wide"]))

    def compressed(self) -> list[bytes]:
        sizes = {kafka.GZIP: [3, 20], kafka.SNAPPY: [3, 7, 20], kafka.ZSTD: [3, 7, 200]}
        batches = [kafka.compressed_batch(c, mib * MIB) for c in sizes for mib in sizes[c]]
        places = [(topic, self.led[topic][0]) for topic in ("bulk", "recoded", "compacted")]
        return [kafka.produce(t, [(index, batch)]) for t, index in places for batch in batches] * 3

    def keys(self) -> Iterator[bytes]:
        for first in range(0, 600_000, 5000):
            records = (kafka.record_head(n, b"%d" % (first + n), 0) + b"\0" for n in range(5000))
            batch = kafka.batch(b"".join(records), 5000)
            yield kafka.produce("compacted", [(self.led["compacted"][0], batch)])

    def offsets_by_time(self) -> list[bytes]:
        asked = array(struct.pack(">iq", index, 1) for index in self.led["bulk"])
        body = struct.pack(">i", -1) + array([string("bulk") + asked])
        return [request(kafka.LIST_OFFSETS, 1, body)] * 20

    def commits(self) -> Iterator[bytes]:
        offsets = array(struct.pack(">iq", index, 1) + string("") for index in range(500))
        rest = struct.pack(">i", -1) + string("") + struct.pack(">q", -1)
        rest += array([string("wide") + offsets])
        return (request(kafka.OFFSET_COMMIT, 2, string(f"job-{n}") + rest) for n in range(2000))

    def joins(self) -> Iterator[bytes]:
        rest = struct.pack(">i", 60000) + string("") + string("load")
        rest += array([string("range") + blob(bytes(MIB // 2))])
        return (request(kafka.JOIN_GROUP, 0, string(f"app-{n}") + rest) for n in range(400))

    def transactional_ids(self) -> Iterator[bytes]:
        ids = (string(f"{n:030000}") for n in range(10_000))
        return (request(kafka.INIT_PRODUCER_ID, 0, one + struct.pack(">i", 60000)) for one in ids)

    def long_lists(self) -> list[bytes]:
        lists = [array(string(str(n)) for n in range(count)) for count in (16_000, 190_000)]
        return [request(kafka.DESCRIBE_GROUPS, 0, names) for names in lists] * 10


async def run(port: int, client: Client, supply: Iterator[bytes], seen: Counter[str]) -> None:
    """Sends requests until there are none left, and connects again whenever it is closed."""
    while True:
        connection = await Connection.open(port)
        try:
            for frame in supply:
                if not client.reads_responses:
                    await connection.send(frame)
                    await asyncio.sleep(0.01)
                    continue
                response = await connection.call(frame)
                errors = response.errors(client.partition_form) if client.partition_form else [0]
                seen.update(f"error {code}" if code else "ok" for code in errors)
            await asyncio.Event().wait()
        except (OSError, asyncio.IncompleteReadError):
            seen["closed"] += 1
        finally:
            connection.close()
        await asyncio.sleep(0.5)


async def leaders(port: int) -> dict[int, dict[str, list[int]]]:
    """Creates the topics, and returns their partitions by the port of their leader."""
    connection = await Connection.open(port)
    for name, (partitions, settings) in TOPICS.items():
        await connection.call(create_topic(name, partitions, settings))
    response = await connection.call(request(kafka.METADATA, 0, array(map(string, TOPICS))))
    connection.close()
    ports = {}
    for _ in response.count():
        (node,), _, (port,) = response.take("i"), response.string(), response.take("i")
        ports[node] = port
    led: dict[int, dict[str, list[int]]] = {port: {} for port in ports.values()}
    for _ in response.count():
        response.take("h")
        topic = response.string()
        for _ in response.count():
            _, index, leader, *_ = response.take("hiiiiii")
            led[ports[leader]].setdefault(topic, []).append(index)
    return led


async def check_service(port: int, index: int) -> None:
    append = kafka.produce("bulk", [(index, kafka.plain_batch(500_000))])
    connection = await Connection.open(port)
    assert (await connection.call(append)).errors(PRODUCED) == [0]
    assert len((await connection.call(kafka.fetch("bulk", [index], 1))).frame) > 1000
    connection.close()


async def main(bootstrap: int, seconds: float, names: list[str]) -> None:
    shards = await leaders(bootstrap)
    seen: dict[str, Counter[str]] = defaultdict(Counter)
    tasks = []
    for port, led in shards.items():
        for name, client in Mix(led).clients().items():
            if name in names or not names:
                supply = iter(client.requests())
                tasks += [run(port, client, supply, seen[name]) for _ in range(client.connections)]
    running = [asyncio.create_task(task) for task in tasks]
    ended, _ = await asyncio.wait(running, timeout=seconds, return_when=asyncio.FIRST_EXCEPTION)
    for name, counts in seen.items():
        print(f"  {name}: {', '.join(f'{n} {what}' for what, n in counts.items()) or '-'}")
    for task in running:
        task.cancel()
    await asyncio.gather(*running, return_exceptions=True)
    for task in ended:
        task.result()
    await asyncio.sleep(1)
    for port, led in shards.items():
        await asyncio.wait_for(check_service(port, led["bulk"][0]), 60)


if __name__ == "__main__":
    _, files_max = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    asyncio.run(main(int(sys.argv[1].rsplit(":", 1)[1]), float(sys.argv[2]), sys.argv[3:]))
