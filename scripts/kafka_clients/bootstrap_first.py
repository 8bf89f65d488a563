"""A plugin for pytest that lets each consumer get its first metadata before it subscribes.

A consumer of kafka-python 3.0.12 that is given `api_version`, as in these tests, asks for its first
metadata in the background. If it subscribes meanwhile, it takes that answer for the new topics too,
and gets no partitions until its next refresh. That happens with a real broker as well.
"""

from kafka import KafkaConsumer

construct = KafkaConsumer.__init__


def construct_then_subscribe(consumer, *topics, **settings):
    construct(consumer, **settings)
    consumer.bootstrap(timeout_ms=30_000)
    if topics:
        consumer.subscribe(topics)


KafkaConsumer.__init__ = construct_then_subscribe
