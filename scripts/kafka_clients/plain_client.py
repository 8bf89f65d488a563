"""librdkafka's clients with their default settings, for placement.sh.

Usage: plain_client.py BOOTSTRAP TOPIC          produces lines of KEY, a tab, and VALUE
       plain_client.py BOOTSTRAP TOPIC GROUP    prints the values until it is killed
"""

import importlib
import sys

# The linters run without this package.
kafka = importlib.import_module("confluent_kafka")


def produce(bootstrap: str, topic: str) -> None:
    producer = kafka.Producer({"bootstrap.servers": bootstrap})
    for line in sys.stdin:
        key, value = line.split()
        producer.produce(topic, value, key)
        producer.poll(0)
    sys.exit(producer.flush(60) > 0)


def consume(bootstrap: str, topic: str, group: str) -> None:
    settings = {"bootstrap.servers": bootstrap, "group.id": group, "auto.offset.reset": "earliest"}
    consumer = kafka.Consumer(settings)
    consumer.subscribe([topic])
    while True:
        record = consumer.poll()
        if record.error():
            print(record.error(), file=sys.stderr)
        else:
            print(record.value().decode(), flush=True)


if __name__ == "__main__":
    if len(sys.argv) > 3:
        consume(*sys.argv[1:])
    else:
        produce(*sys.argv[1:])
