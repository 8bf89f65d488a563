"""Compares the first columns of the tables in scripts/README.md with the folder.

Usage: python3 -B -m unittest discover tests/scripts
"""

import re
import unittest
from pathlib import Path

SCRIPTS = Path(__file__).resolve().parents[2] / "scripts"


class Index(unittest.TestCase):
    def test_the_index_lists_exactly_the_scripts_that_exist(self) -> None:
        cells = re.findall(r"^\|([^|]*)\|", (SCRIPTS / "README.md").read_text(), re.MULTILINE)
        listed = set(re.findall(r"`([^`/]+)/?`", " ".join(cells)))
        present = {path.name for path in SCRIPTS.glob("[!._]*")} - {"README.md"}
        self.assertEqual(listed, present)
