"""Tests of the manuals' scripts, which `make links` runs."""

import tempfile
import unittest
from pathlib import Path

import manual_site
import manuals
import translations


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

    def test_translations_need_every_page_command_and_flag(self) -> None:
        english = "Prose --dash.\n```sh\nsudo oknoctl -o json backup \\\n  prune --keep 3\n```\n`oknoctl backup` `--undo`"
        root = self.tree(
            {
                "docs/administrator/alone.md": "",
                "docs/operator/alone.md": "",
                "docs/operator/behind.md": english,
                "docs/operator/ru/behind.md": "`oknoctl backup list --keep-all --undo`",
                "docs/operator/whole.md": english,
                "docs/operator/ru/whole.md": "`oknoctl backup\nprune --keep=5 --undo`",
            }
        )
        self.assertEqual(
            list(translations.problems(root)),
            [
                "docs/administrator/ru/alone.md: the translation is missing",
                "docs/operator/ru/behind.md: lacks --keep, oknoctl backup prune",
            ],
        )

    def test_the_site_follows_the_indexes_and_links_across_languages(self) -> None:
        root = self.tree(
            {
                "README.md": "# Okno\n## Operator · Инженер\n[a](operator/a.md) [b](operator/b.md) [r](runbooks/README.md)",
                "operator/a.md": "",
                "operator/b.md": "",
                "operator/forgotten.md": "",
                "operator/ru/a.md": '[b](../b.md#x) <img src="../../pictures/a.png" alt="">',
                "runbooks/README.md": "# Runbooks\n[disk](disk.md)",
                "runbooks/disk.md": "",
            }
        )
        english, russian = manual_site.Site(root, "en"), manual_site.Site(root, "ru")
        runbooks = {"Runbooks": ["runbooks/README.md", "runbooks/disk.md"]}
        self.assertEqual(english.sections, {"Operator": ["operator/a.md", "operator/b.md", runbooks]})
        self.assertEqual(english.unlisted, {"operator/forgotten.md"})
        self.assertEqual(russian.sections, {"Инженер": ["operator/a.md"]})
        self.assertEqual(
            russian.markdown("operator/a.md", set()),
            '[b](../../en/operator/b.html#x) <img src="../../files/pictures/a.png" alt="">',
        )
