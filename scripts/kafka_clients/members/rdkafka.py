"""A member of the group `billing` on librdkafka. It prints the events that checker.py describes,
and leaves at SIGTERM.

Usage: rdkafka.py BOOTSTRAP classic|consumer NAME
"""

import importlib
import os
import signal
import sys
import threading
from collections.abc import Callable
from typing import Any

# The linters run without this package.
kafka = importlib.import_module("confluent_kafka")
bootstrap, protocol, name = sys.argv[1:]


def log(*words: object) -> None:
    os.write(1, (" ".join(map(str, (name, *words))) + "\n").encode())


def logger(kind: str) -> Callable[[Any, Any], None]:
    return lambda _, partitions: log(kind, *(one.partition for one in partitions))


is_leaving = threading.Event()
signal.signal(signal.SIGTERM, lambda *_: is_leaving.set())
consumer = kafka.Consumer(
    {"bootstrap.servers": bootstrap, "group.id": "billing", "group.protocol": protocol}
    | {"auto.offset.reset": "earliest", "enable.auto.commit": False}
    # The default of 10 s suits the default session timeout, but not the tests' short one.
    | {"reconnect.backoff.max.ms": 1000}
)
consumer.subscribe(
    ["orders"], on_assign=logger("assigned"), on_revoke=logger("revoked"), on_lost=logger("lost")
)
while not is_leaving.is_set():
    if (record := consumer.poll(0.1)) is None:
        continue
    if record.error():
        log("error", record.error())
        continue
    log("read", f"{record.partition()}:{record.offset()}")
    try:
        if not consumer.commit(record, asynchronous=False)[0].error:
            log("committed")
    except kafka.KafkaException as error:
        print(error, file=sys.stderr)
consumer.close()
