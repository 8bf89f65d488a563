"""Runs a copy of .ci/run among stubs of cargo and of the scripts, so nothing is built.

Usage: python3 -B -m unittest discover tests/scripts
"""

import os
import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
STUBS = ["bin/cargo", "bin/rustup", "bin/python3", ".ci/lint-scripts"]
STUBS += ["scripts/round_trip.sh", "scripts/smoke.sh", "scripts/tiering.sh"]
STUBS += ["scripts/dependencies.sh", "target/debug/examples/without_io_uring"]


class Skips(unittest.TestCase):
    def setUp(self) -> None:
        self.home = Path(tempfile.mkdtemp())
        self.addCleanup(shutil.rmtree, self.home)
        for folder in (".ci", "bin", "scripts", "target/debug/examples"):
            (self.home / folder).mkdir(parents=True)
        self.copy(".ci/run", "scripts/skip.sh")
        for path in STUBS:
            self.stub(path, "exit 0")

    def copy(self, *paths: str) -> None:
        for path in paths:
            shutil.copy(ROOT / path, self.home / path)

    def stub(self, path: str, body: str) -> None:
        (self.home / path).write_text(f"#!/bin/sh\n{body}\n")
        (self.home / path).chmod(0o755)

    def ci(self, *stages: str, **variables: str) -> tuple[int, dict[str, str]]:
        """Returns the exit status, and the mark of each stage in the last table."""
        env = {"PATH": f"{self.home}/bin:{os.environ['PATH']}", **variables}
        command = [f"{self.home}/.ci/run", *stages]
        run = subprocess.run(command, env=env, capture_output=True, text=True, check=False)
        table = run.stdout.rpartition("== times")[2]
        marks = dict(re.findall(r"^(\S+) +\d+ s *(\w*)$", table, re.MULTILINE))
        del marks["total"]
        return run.returncode, marks

    def test_a_skip_is_shown_and_fails_the_run_only_if_skips_are_forbidden(self) -> None:
        self.stub("scripts/smoke.sh", "exit 77")
        marks = {"smoke": "SKIPPED", "docs": ""}
        self.assertEqual(self.ci("smoke", "docs"), (0, marks))
        self.assertEqual(self.ci("smoke", "docs", RINGLOG_NO_SKIPS="1"), (1, marks))

    def test_the_default_run_forbids_skips_in_all_that_it_starts(self) -> None:
        for path in STUBS:
            self.stub(path, '[ "$RINGLOG_NO_SKIPS" = 1 ]')
        self.assertEqual(self.ci()[0], 0)
        for path in ("scripts/smoke.sh", ".ci/lint-scripts"):
            self.stub(path, "exit 77")
            status, marks = self.ci()
            self.assertEqual((status, marks["lint-and-scripts"]), (1, "SKIPPED"))
            self.stub(path, "exit 0")

    def test_a_failure_early_in_a_stage_ends_the_run(self) -> None:
        self.stub("bin/cargo", "exit 3")
        for stage in ("smoke", "tiering"):
            self.assertEqual(self.ci(stage, "docs"), (3, {stage: "FAILED"}))

    def test_a_stage_continues_after_a_skipped_part(self) -> None:
        for second, status, mark in ((0, 0, "SKIPPED"), (3, 3, "FAILED")):
            self.stub("scripts/tiering.sh", f'[ "$STORE" = minio ] || exit 77; exit {second}')
            self.assertEqual(self.ci("tiering"), (status, {"tiering": mark}))

    def test_a_skip_hides_no_failure_beside_it(self) -> None:
        for script, linter in ((77, 3), (3, 77)):
            self.stub("scripts/smoke.sh", f"exit {script}")
            self.stub(".ci/lint-scripts", f"exit {linter}")
            self.assertEqual(self.ci("lint-and-scripts"), (3, {"lint-and-scripts": "FAILED"}))

    def test_a_client_suite_without_its_tools_is_a_skip(self) -> None:
        (self.home / "target/release").mkdir()
        (self.home / "tests/kafka").mkdir(parents=True)
        (self.home / "scripts/kafka_clients").mkdir()
        self.stub("target/release/ringlog", "exit 1")
        for suite in ROOT.glob("scripts/kafka_clients/*.sh"):
            self.stub(f"scripts/kafka_clients/{suite.name}", "install_tools() { false; }")
        self.copy("scripts/kafka.sh", "scripts/kafka_clients.sh", "scripts/kafka_clients/common.sh")
        self.assertEqual(self.ci("clients"), (0, {"clients": "SKIPPED"}))
