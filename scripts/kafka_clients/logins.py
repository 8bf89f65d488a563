"""kafka-python over TLS, for security.sh, which describes the input and the output."""

import io
import logging
import sys
from contextlib import closing

# mypy takes the crate in kafka/ for this package.
from kafka import KafkaConsumer, KafkaProducer  # type: ignore[attr-defined]


def settings(bootstrap: str, mechanism: str, user: str, password: str) -> dict[str, str]:
    if mechanism == "certificate":
        login = {
            "security_protocol": "SSL",
            "ssl_certfile": f"{user}.pem",
            "ssl_keyfile": f"{user}.key",
        }
    else:
        login = {
            "security_protocol": "SASL_SSL",
            "sasl_mechanism": mechanism,
            "sasl_plain_username": user,
            "sasl_plain_password": password,
        }
    return {"bootstrap_servers": bootstrap, "ssl_cafile": "ca.pem", **login}


def round_trip(topic: str, config: dict[str, str]) -> None:
    sent = [b"%01000d" % number for number in range(100)]
    with closing(KafkaProducer(bootstrap_timeout_ms=8000, **config)) as producer:
        for ack in [producer.send(topic, value, partition=0) for value in sent]:
            ack.get()
    with closing(KafkaConsumer(group_id=topic, auto_offset_reset="earliest", **config)) as consumer:
        # This waits for the first metadata, for the reason that bootstrap_first.py gives.
        consumer.partitions_for_topic(topic)
        consumer.subscribe([topic])
        if [next(consumer).value for _ in sent] != sent:
            raise ValueError("other records came back")
        consumer.commit()


for line in sys.stdin:
    name, *words = line.split()
    # The client tries a refused login again until its bootstrap times out, and only logs the cause.
    warnings = io.StringIO()
    logging.basicConfig(stream=warnings, force=True)
    try:
        round_trip(name, settings(*words))
        print(name, "ok", flush=True)
    except Exception as error:  # noqa: BLE001
        print(name, repr(error), *warnings.getvalue().splitlines()[:2], flush=True)
