"""Tests of manuals.py, which `make links` runs."""

import tempfile
import unittest
from pathlib import Path

import manuals


class ManualsTest(unittest.TestCase):
    def tree(self, files: dict[str, str]) -> Path:
        root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name, text in files.items():
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            (root / name).write_text(text, encoding="utf-8")
        return root

    def test_missing_files_and_anchors_are_reported(self) -> None:
        page = "[ok](b.md#сроки-r-c2)\n[`a[0]`\nwrapped](c.md)\n![x](x.png) [no](b.md#comment) [out](../outside.md)"
        other = "# Сроки (R-C2)\n```sh\n# comment\n```\n"
        root = self.tree({"doc/README.md": page, "doc/b.md": other, "outside.md": ""})
        self.assertEqual(
            list(manuals.check_tree(root / "doc")),
            [
                "README.md:2: no such file: c.md",
                "README.md:4: no such file: x.png",
                "README.md:4: no such anchor: b.md#comment",
                "README.md:4: no such file: ../outside.md",
            ],
        )

    def test_code_and_other_sites_are_not_checked(self) -> None:
        page = "`[a](a.md)` [site](https://example.org/x)\n```\n[b](b.md)\n```\n## A\n## A\n[second](#a-1)"
        self.assertEqual(list(manuals.check_tree(self.tree({"README.md": page}))), [])

    def test_an_empty_tree_fails(self) -> None:
        self.assertEqual(len(list(manuals.check_tree(self.tree({})))), 1)

    def test_staging_follows_shipped_files_and_unlinks_the_rest(self) -> None:
        root = self.tree(
            {
                "docs/README.md": "[log](../CHANGELOG.md#new) [code](../node/main.rs)",
                "docs/operator/office.md": "",
                "docs/clerk/offline.md": "",
                "CHANGELOG.md": "# New\n[index](docs/README.md)",
                "node/main.rs": "",
            }
        )
        staged = self.tree({}) / "doc"
        manuals.stage(root, "okno-office", staged)
        self.assertEqual((staged / "README.md").read_text(encoding="utf-8"), "[log](project/CHANGELOG.md#new) code")
        self.assertIn("(clerk/offline.md)", (staged / "clerk-alone.md").read_text(encoding="utf-8"))
        self.assertEqual(list(manuals.check_tree(staged)), [])
