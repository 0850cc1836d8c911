"""The index in Tests/Suites/README.md has every suite."""

import re
import unittest

from checkout import REPOSITORY

SUITES = REPOSITORY / "Tests/Suites"


class Index(unittest.TestCase):
    def setUp(self):
        self.text = (SUITES / "README.md").read_text()

    def test_each_suite_has_a_row(self):
        folders = {path.name for path in SUITES.iterdir() if path.is_dir() and not path.name.startswith((".", "__"))}
        rows = set(re.findall(r"^\| \[(\w+)\]\(\1/", self.text, re.MULTILINE))
        self.assertEqual(folders, rows, "Give each suite a row in Tests/Suites/README.md.")

    def test_links_lead_to_files(self):
        links = re.findall(r"\]\(([^)#]+)", self.text)
        self.assertEqual([link for link in links if not (SUITES / link).exists()], [])
