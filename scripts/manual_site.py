#!/usr/bin/env python3
"""Builds the manual as a static site in English and Russian with MkDocs.

    manual_site.py build MKDOCS DIR    write the site into the new folder DIR
    manual_site.py check               find pages that no menu would list; this needs no MkDocs

docs/operator/backups.md becomes en/operator/backups.html, and its translation ru/operator/backups.html. The menus follow
docs/README.md and the README pages that it names.
"""

import argparse
import json
import posixpath
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import unquote

import manuals

FILES = Path(__file__).resolve().parent / "manual"
TITLES = {"en": "Okno manual", "ru": "Руководство Okno"}
INDEX = "README.md"
RUSSIAN_FOLDERS = {"ru", "clerk", "head", "security-officer"}
BILINGUAL = {INDEX, "glossary.md"}

# The `nav` of MkDocs: each item is a page, or a title with further items.
Menu = list["str | dict[str, Menu]"]


def language_of(page: str) -> str:
    return "ru" if RUSSIAN_FOLDERS & set(page.split("/")) else "en"


def topic_of(page: str) -> str:
    """Returns the path that a page shares with its translation."""
    return page.replace("/ru/", "/")


def resolve(page: str, path: str) -> str:
    return posixpath.normpath(posixpath.join(posixpath.dirname(page), path))


def linked_topics(page: str, text: str) -> list[str]:
    targets = filter(None, map(manuals.local_target, manuals.LINK.finditer(text)))
    return [topic_of(resolve(page, target.partition("#")[0])) for target in targets]


class Site:
    """One language of the manuals in `tree`, which `manuals.stage_pages` has filled."""

    def __init__(self, tree: Path, language: str) -> None:
        self.tree, self.language = tree, language
        pages = sorted(page.relative_to(tree).as_posix() for page in tree.rglob("*.md"))
        self.pages = {topic_of(page): page for page in pages if page in BILINGUAL or language_of(page) == language}
        self.unlisted = set(self.pages) - {INDEX}
        introduction, *sections = re.split(r"(?m)^## ", self.text(INDEX))
        # A page that the main index names stays in that place, whichever other index names it too.
        named = [self.claim(linked_topics(INDEX, section)) for section in sections]
        self.sections: dict[str, Menu] = {}
        for section, topics in zip(sections, named, strict=True):
            if topics:
                titles = section.partition("\n")[0].split(" · ")
                self.sections[titles[-1 if language == "ru" else 0]] = self.expand(topics)
        self.general = self.claim(linked_topics(INDEX, introduction))

    def text(self, topic: str) -> str:
        return (self.tree / self.pages[topic]).read_text(encoding="utf-8")

    def title(self, topic: str) -> str:
        return self.text(topic).partition("\n")[0].removeprefix("# ")

    def claim(self, topics: list[str]) -> list[str]:
        claimed = [topic for topic in dict.fromkeys(topics) if topic in self.unlisted]
        self.unlisted -= set(claimed)
        return claimed

    def children(self, topic: str) -> list[str]:
        """Claims the pages that an index names in its own folder."""
        if not topic.endswith(INDEX):
            return []
        linked = linked_topics(self.pages[topic], self.text(topic))
        return self.claim([child for child in linked if child.startswith(topic.removesuffix(INDEX))])

    def expand(self, topics: list[str]) -> Menu:
        """Adds the pages of each index: the first one's to the section itself, and any other's as a group."""
        first, *others = topics
        menu: Menu = [first]
        for topic in others:
            children = self.children(topic)
            menu.append({self.title(topic): [topic, *children]} if children else topic)
        return [*menu, *self.children(first)]

    def contents(self) -> str:
        """Returns the menu as a page. It replaces the main index, which is in English, on the Russian site."""
        lines = [f"# {TITLES[self.language]}"]
        for title, menu in self.sections.items():
            topics = [item if isinstance(item, str) else str(next(iter(item.values()))[0]) for item in menu]
            lines += [f"\n## {title}\n", *(f"- [{self.title(topic)}]({self.pages[topic]})" for topic in topics)]
        return "\n".join(lines)

    def link(self, topic: str, match: re.Match[str], attached: set[str]) -> str:
        """Rewrites a link for the site, and adds its file to `attached` unless that is a page."""
        target = manuals.local_target(match)
        if target is None or target.startswith("#"):
            return match[0]
        path, mark, anchor = target.partition("#")
        file = resolve(self.pages[topic], path)
        if (self.tree / file).is_dir():
            return match["text"]
        if file.endswith(".md"):
            language = self.language if file in BILINGUAL else language_of(file)
            place = f"{language}/{topic_of(file).replace(INDEX, 'index.md').removesuffix('.md')}.html"
        else:
            attached.add(file)
            place = f"files/{file}"
        relative = posixpath.relpath(f"/{place}", posixpath.dirname(f"/{self.language}/{topic}"))
        return manuals.retarget(match, relative + mark + anchor)

    def markdown(self, topic: str, attached: set[str]) -> str:
        text = self.contents() if (topic, self.language) == (INDEX, "ru") else self.text(topic)
        # The site's header has this link.
        text = re.sub(r"(?m)^\[(По-русски|Русский|English|In English)\]\([^)]*\)$", "", text)
        return manuals.LINK.sub(lambda match: self.link(topic, match, attached), text)

    def build(self, mkdocs: Path, translated: set[str], out: Path) -> None:
        config = {
            "site_name": TITLES[self.language],
            "site_dir": str(out / self.language),
            "use_directory_urls": False,
            "nav": [*({title: menu} for title, menu in self.sections.items()), *self.general],
            "theme": {"name": None, "custom_dir": str(FILES / "theme"), "static_templates": ["search.html"]},
            "plugins": [{"search": {"lang": ["ru"]}}],
            "hooks": [str(FILES / "hooks.py")],
            "extra": {"language": self.language, "translated": sorted(translated)},
        }
        attached: set[str] = set()
        with tempfile.TemporaryDirectory() as scratch:
            for topic in self.pages:
                page = Path(scratch, "docs", topic)
                page.parent.mkdir(parents=True, exist_ok=True)
                page.write_text(self.markdown(topic, attached), encoding="utf-8")
            Path(scratch, "mkdocs.yml").write_text(json.dumps(config), encoding="utf-8")
            subprocess.run([mkdocs, "build", "--quiet"], cwd=scratch, check=True)
        for file in attached:
            (out / "files" / file).parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(self.tree / file, out / "files" / file)


def dead_links(out: Path) -> Iterator[str]:
    texts = {page.relative_to(out).as_posix(): page.read_text(encoding="utf-8") for page in sorted(out.rglob("*.html"))}
    for page, text in texts.items():
        for target in sorted(set(re.findall(r' (?:href|src)="([^":]+)"', text))):
            path, _, anchor = unquote(target).partition("#")
            file = resolve(page, path) if path else page
            if not (out / file).is_file() or (anchor and file in texts and f'="{anchor}"' not in texts[file]):
                yield f"{page}: dead link: {unquote(target)}"


def run(arguments: argparse.Namespace, tree: Path) -> Iterator[str]:
    manuals.stage_pages(manuals.ROOT, tree)
    english, russian = sites = [Site(tree, language) for language in TITLES]
    for site in sites:
        yield from (f"{site.pages[topic]}: no index names this page" for topic in sorted(site.unlisted))
    if arguments.command == "build":
        arguments.dir.mkdir(parents=True)
        for site in sites:
            site.build(arguments.mkdocs.absolute(), english.pages.keys() & russian.pages.keys(), arguments.dir.absolute())
        shutil.copyfile(FILES / "index.html", arguments.dir / "index.html")
        yield from dead_links(arguments.dir)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    commands = parser.add_subparsers(dest="command", required=True)
    build = commands.add_parser("build")
    build.add_argument("mkdocs", type=Path)
    build.add_argument("dir", type=Path)
    commands.add_parser("check")
    try:
        with tempfile.TemporaryDirectory() as scratch:
            problems = list(run(parser.parse_args(), Path(scratch, "tree")))
    except (OSError, subprocess.CalledProcessError) as error:
        problems = [str(error)]
    for problem in problems:
        print(problem, file=sys.stderr)
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
