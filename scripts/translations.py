#!/usr/bin/env python3
"""Finds Russian pages that are missing, or that lack a command or flag of their English page.

The translation of docs/FOLDER/NAME.md is docs/FOLDER/ru/NAME.md. Only code spans and code blocks are compared.
"""

import argparse
import re
import sys
from collections.abc import Iterator
from pathlib import Path

import manuals

# Every page of these folders needs a translation.
TRANSLATED = ("administrator", "runbooks")

CODE = re.compile(manuals.FENCE + r"|<!--.*?-->|`(?P<span>[^`]+)`", re.MULTILINE | re.DOTALL)
FLAG = re.compile(r"(?<![\w-])--[a-z][a-z0-9-]*")
# A command is a program with up to two plain words, which may follow global options and their values.
COMMAND = re.compile(
    r"(?:^|[|;&(]|\$ |sudo (?:-u \S+ )?) *(?:[A-Z_]+=\S+ +)*(okno(?:ctl|-[a-z]+)?|make|systemctl)"
    r"(?: +--json| +--?[a-z-]+[ =]\S+)*((?: [a-z][a-z-]*(?![^\s;)])){1,2})"
)


def code_lines(markdown: str) -> Iterator[str]:
    for match in CODE.finditer(markdown):
        if match["span"]:
            yield " ".join(match["span"].split())
        elif match["fence"]:
            yield from re.sub(r" *\\\n *", " ", match[0]).splitlines()


def commands_and_flags(markdown: str) -> set[str]:
    """Returns the flags and commands of a page. `oknoctl backup verify` also counts as `oknoctl backup`."""
    found = set()
    for line in code_lines(markdown):
        found.update(FLAG.findall(line))
        for program, words in COMMAND.findall(line):
            found.update([f"{program} {words.split()[0]}", program + words])
    return found


def problems(root: Path) -> Iterator[str]:
    for english in sorted(root.glob("docs/*/*.md")):
        russian = english.parent / "ru" / english.name
        if russian.is_file():
            wanted, present = (commands_and_flags(page.read_text(encoding="utf-8")) for page in (english, russian))
            if missing := wanted - present:
                yield f"{russian.relative_to(root)}: lacks {', '.join(sorted(missing))}"
        elif english.parent.name in TRANSLATED:
            yield f"{russian.relative_to(root)}: the translation is missing"


def main() -> int:
    argparse.ArgumentParser(description=__doc__).parse_args()
    found = list(problems(manuals.ROOT))
    for problem in found:
        print(problem, file=sys.stderr)
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
