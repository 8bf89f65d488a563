"""Gives made-up histories to scripts/failover/check.py, which must accept what docs/failover.md
allows and nothing else. No server runs.

Each history has one failover: the fault is at 20 s, and the new owner serves from 22 s on. The
interval is 500 ms.

Usage: python3 -B -m unittest discover tests/scripts
"""

import io
import json
import os
import runpy
import tempfile
import unittest
from contextlib import redirect_stdout
from pathlib import Path
from unittest.mock import patch

CHECKER = Path(__file__).resolve().parents[2] / "scripts/failover/check.py"
VALUES = [*range(1000, 20000, 101), *range(22100, 29000, 101)]
# The old owner gets these two records last, one in each partition.
IN_FLIGHT = [value for value in VALUES if 19800 < value < 20000]


def write_log(topic, lost=(), is_transactional=False):
    """Stores all values but the lost ones. Returns the partition and offset that each had."""
    rows, ends, places = [], [0, 0], {}
    for value in VALUES:
        for partition in (0, 1) if is_transactional else (value % 2,):
            places[value] = (partition, ends[partition])
            if value not in lost:
                rows.append({"value": value, "partition": partition, "offset": ends[partition]})
                ends[partition] += 1
    Path(f"{topic}.json").write_text("".join(json.dumps(row) + "\n" for row in rows))
    return places


def verdict(client, events, kind="kill"):
    Path("rounds").write_text(f"{kind} 20000 22000 22000 20000 30000\n")
    lines = (" ".join(map(str, event)) + "\n" for event in sorted(events, key=lambda it: it[0]))
    Path(client.split(":")[0] + ".events").write_text("".join(lines))
    with patch("sys.argv", ["check.py", "500", client]), redirect_stdout(io.StringIO()) as output:
        status = runpy.run_path(str(CHECKER))["main"]()
    faults = [line for line in output.getvalue().splitlines() if line.startswith("FAIL")]
    assert status == bool(faults)
    return "\n".join(faults) or "OK"


def producer(topic, lost=(), *, name="java", kind="kill", repeated=(), offsets=None):
    """The new owner acks the `repeated` values. `offsets` replaces those in some acks."""
    events = []
    for value, (partition, offset) in write_log(topic, lost).items():
        at, offset = 22050 if value in repeated else value + 1, (offsets or {}).get(value, offset)
        events.append((at, "ack", value, topic, partition, offset))
    return verdict(f"{name}:produce:{topic}", events, kind)


def transactions(topics, lost):
    for topic in topics:
        write_log(topic, lost, is_transactional=True)
    events = [(value + 1, "commit", value) for value in VALUES]
    return verdict("java:transact:" + ",".join(topics), events)


def consumer(topic, lost=(), read_again=(), again_at=22050):
    events = []
    for value, place in write_log(topic, lost).items():
        events += [(value + 1, "read", value, topic, *place), (value + 2, "commit", value)]
        if value in read_again:
            events.append((again_at, "read", value, topic, *place))
    return verdict(f"java:consume:{topic}", events)


class FailoverCheck(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.addCleanup(os.chdir, os.getcwd())
        os.chdir(folder.name)

    def test_with_remote_acks_nothing_may_be_lost(self):
        self.assertEqual(producer("t"), "OK")
        self.assertIn("acked writes are lost", producer("t", IN_FLIGHT))
        self.assertIn("acked writes are lost", transactions(["t", "u-async"], IN_FLIGHT))
        self.assertIn("have vanished", consumer("t", IN_FLIGHT))

    def test_without_them_the_last_two_intervals_may_be_lost(self):
        lost = range(19000, 20000)
        self.assertEqual(producer("t-async", lost), "OK")
        self.assertEqual(transactions(["t-async"], lost), "OK")
        self.assertEqual(consumer("t-async", lost), "OK")

    def test_no_older_record_and_none_of_the_new_owner_may_be_lost(self):
        for lost in range(18800, 20000), range(2000, 2900), range(22000, 22500):
            with self.subTest(lost):
                self.assertIn("acked writes are lost", producer("t-async", lost))
                self.assertIn("acked writes are lost", transactions(["t-async"], lost))
                self.assertIn("have vanished", consumer("t-async", lost))

    def test_a_loss_leaves_no_hole(self):
        lost = range(19200, 19500)
        self.assertIn("precede one that has survived", producer("t-async", lost))
        self.assertIn("precede one that has survived", transactions(["t-async"], lost))

    def test_an_owner_that_goes_on_after_the_fault_may_not_lose_more(self):
        lost = range(19500, 20000)
        self.assertIn("ms of acks are lost", producer("t-async", lost, repeated=IN_FLIGHT))

    def test_a_handover_may_lose_nothing(self):
        self.assertIn("acked writes are lost", producer("t-async", IN_FLIGHT, kind="handover"))

    def test_an_ack_must_have_its_offset(self):
        for topic in "t", "t-async":
            for name, offset in ("java", -1), ("rdkafka", 7):
                for value in VALUES[50], IN_FLIGHT[0], VALUES[-1]:
                    with self.subTest((topic, name, value)):
                        found = producer(topic, name=name, offsets={value: offset})
                        self.assertIn("1 acks have a wrong offset", found)

    def test_a_client_may_have_to_return_soon_after_the_takeover(self):
        with patch.dict("os.environ", RETURN_MS_MAX="0"):
            self.assertIn("1 late returns", producer("t"))
        with patch.dict("os.environ", RETURN_MS_MAX="5000"):
            self.assertEqual(producer("t"), "OK")

    def test_only_an_asynchronous_repeated_batch_may_lack_its_offset(self):
        def repeat(name, offset, topic="t-async"):
            offsets = dict.fromkeys(IN_FLIGHT, offset)
            return producer(topic, name=name, repeated=IN_FLIGHT, offsets=offsets)

        self.assertEqual(repeat("java", -1), "OK")
        self.assertEqual(repeat("rdkafka", 7), "OK")
        self.assertIn("2 acks have a wrong offset", repeat("java", 7))
        self.assertIn("2 acks have a wrong offset", repeat("java", -1, "t"))

    def test_only_the_last_asynchronous_offset_commits_may_be_lost(self):
        self.assertEqual(consumer("t-async", read_again=IN_FLIGHT), "OK")
        self.assertIn("read again", consumer("t", read_again=IN_FLIGHT))
        self.assertIn("read again", consumer("t-async", read_again=VALUES[:1]))
        self.assertIn("read again", consumer("t-async", read_again=IN_FLIGHT, again_at=19999))
