"""librdkafka's clients for scripts/failover.sh. tests/kafka/Failover.java is the same in Java.

Each client is created once, runs on its own thread, and writes NAME.events, which check.py
describes. Writers end when the file `stop` exists. RDKAFKA_SETTINGS adds KEY=VALUE words.

Usage: clients.py BOOTSTRAP NAME:ROLE:TOPIC[,TOPIC]...
"""

import importlib
import os
import sys
import threading
import time
from collections.abc import Callable
from functools import partial
from typing import Any

# The linters run without this package.
kafka = importlib.import_module("confluent_kafka")
PARTITIONS = 2
PAUSE_S = 0.02
# The key only fills the segments.
KEY = b"k" * 200
# A batch must fit into one of the small segments. This size is Java's default.
PRODUCER = {"enable.idempotence": True, "batch.size": 16384}
# Without this, send_offsets_to_transaction can hang on its cached coordinator (librdkafka's bug
# 5511), whatever the server does.
SENDS_OFFSETS = {"metadata.max.age.ms": 1000}


def now_ms() -> int:
    return time.time_ns() // 1_000_000


def retry(call: Callable[[], object]) -> None:
    while True:
        try:
            call()
            return
        except kafka.KafkaException as error:
            if error.args[0].fatal() or not error.args[0].retriable():
                raise
            time.sleep(PAUSE_S)


class Client:
    def __init__(self, bootstrap: str, description: str) -> None:
        self.name, self.role, topics = description.split(":")
        self.topics = topics.split(",")
        self.settings = {"bootstrap.servers": bootstrap, "client.id": self.name}
        for word in os.getenv("RDKAFKA_SETTINGS", "").split():
            key, value = word.split("=")
            self.settings[key] = value

    def run(self) -> None:
        with open(f"{self.name}.events", "a", buffering=1) as self.events:
            try:
                getattr(self, self.role)()
                self.log("done")
            except Exception as error:
                self.log("fatal", error.__cause__ or error)
                raise

    def log(self, *words: object) -> None:
        self.events.write(" ".join(map(str, (now_ms(), *words))) + "\n")

    def log_record(self, kind: str, error: object, record: Any) -> None:
        if error:
            self.log("error", error)
        else:
            self.log(kind, int(record.value()), record.topic(), record.partition(), record.offset())

    def consumer(self, topics: list[str]) -> Any:
        own = {"group.id": self.name, "auto.offset.reset": "earliest", "enable.auto.commit": False}
        consumer = kafka.Consumer(self.settings | own)
        consumer.subscribe(topics)
        return consumer

    def poll(self, consumer: Any) -> list[Any]:
        records = consumer.consume(500, 0.2)
        for record in records:
            if record.error() and record.error().fatal():
                raise kafka.KafkaException(record.error())
            self.log_record("read", record.error(), record)
        return [record for record in records if not record.error()]

    def transactional_producer(self) -> Any:
        own = {"transactional.id": self.name} | (SENDS_OFFSETS if self.role == "copy" else {})
        producer = kafka.Producer(self.settings | PRODUCER | own)
        retry(producer.init_transactions)
        return producer

    def commit(self, producer: Any, value: int, body: Callable[[], None]) -> bool:
        producer.begin_transaction()
        try:
            body()
            retry(producer.commit_transaction)
        except kafka.KafkaException as error:
            if error.args[0].fatal():
                raise
            self.log("error", error)
            retry(producer.abort_transaction)
            self.log("abort", value)
            return False
        self.log("commit", value)
        return True

    def produce(self) -> None:
        producer = kafka.Producer(self.settings | PRODUCER)
        report = partial(self.log_record, "ack")
        while not os.path.exists("stop"):
            value = now_ms()
            producer.produce(self.topics[0], str(value), KEY, value % PARTITIONS, report)
            time.sleep(PAUSE_S)
            producer.poll(0)
        producer.flush()

    def consume(self) -> None:
        consumer = self.consumer(self.topics)
        while True:
            if records := self.poll(consumer):
                try:
                    for partition in consumer.commit(asynchronous=False):
                        if partition.error:
                            raise kafka.KafkaException(partition.error)
                    self.log("commit", max(int(record.value()) for record in records))
                except kafka.KafkaException as error:
                    self.log("error", error)

    def transact(self) -> None:
        producer = self.transactional_producer()

        def send(value: int) -> None:
            for topic in self.topics:
                for partition in range(PARTITIONS):
                    producer.produce(topic, str(value), KEY, partition)
                    time.sleep(2 * PAUSE_S)

        while not os.path.exists("stop"):
            value = now_ms()
            self.commit(producer, value, partial(send, value))

    def copy(self) -> None:
        consumer, producer = self.consumer(self.topics[:1]), self.transactional_producer()

        def send(records: list[Any]) -> None:
            for record in records:
                producer.produce(self.topics[1], record.value(), KEY, record.partition())
            ends = {record.partition(): record.offset() + 1 for record in records}
            offsets = [kafka.TopicPartition(self.topics[0], *end) for end in ends.items()]
            group = consumer.consumer_group_metadata()
            retry(partial(producer.send_offsets_to_transaction, offsets, group))

        while True:
            records = self.poll(consumer)
            newest = max((int(record.value()) for record in records), default=0)
            if records and not self.commit(producer, newest, partial(send, records)):
                for partition in consumer.committed(consumer.assignment()):
                    partition.offset = max(partition.offset, 0)
                    consumer.seek(partition)


if __name__ == "__main__":
    for argument in sys.argv[2:]:
        threading.Thread(target=Client(sys.argv[1], argument).run).start()
