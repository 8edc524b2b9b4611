#!/usr/bin/env python3
"""Stages the manuals for the packages, and finds dead links and anchors.

    manuals.py stage PACKAGE DIR    fill the new folder DIR with the package's /usr/share/doc tree
    manuals.py check                check the checkout and the staged tree of each package
    manuals.py check DIR            check a staged or installed tree

Links to other sites are not followed.
"""

import argparse
import posixpath
import re
import shutil
import subprocess
import sys
import tempfile
from collections import Counter
from collections.abc import Iterable, Iterator
from functools import cache
from pathlib import Path
from urllib.parse import unquote

ROOT = Path(__file__).resolve().parent.parent

# The shipped files and folders, with their places under /usr/share/doc/<package>. A link to any other file of the
# repository becomes plain text in the package.
SHIPPED = {
    "docs": ".",
    "README.md": "project/README.md",
    "ARCHITECTURE.md": "project/ARCHITECTURE.md",
    "CHANGELOG.md": "project/CHANGELOG.md",
    "CONTRIBUTING.md": "project/CONTRIBUTING.md",
    "SECURITY.md": "project/SECURITY.md",
    "chaos/README.md": "project/chaos.md",
    "ops/catalogue/README.md": "project/catalogue.md",
    "ops/former-catalogue/README.md": "project/former-catalogue.md",
    "ops/grafana": "grafana",
    "ops/prometheus/rules.yml": "prometheus/rules.yml",
    "ops/proxies": "proxies",
    "proto/examples": "proto/examples",
    "proto/okno/v1": "proto/okno/v1",
}


def pages_in(folder: str, names: str) -> dict[str, str]:
    return {f"{name}.md": f"{folder}/{name}.md" for name in names.split()}


# Release 8841e53 installed these pages at the top level. Each path stays as a pointer to the page's current place. A
# symlink would not do, because the page's relative links would then resolve from the wrong folder.
MOVED = {
    "okno": {
        **pages_in("administrator", "feeds forms handover modules notices publication queue registers reports"),
        **pages_in("administrator", "requests scans signatures telephone"),
        **pages_in("client-developer", "channels emulator reasons"),
        **pages_in("contributor", "rules"),
        **pages_in("operator", "certificates esia files install metrics office operations pages power running"),
        **pages_in("operator", "settings signer smev"),
        "marks.md": "administrator/ratings.md",
        "signs.md": "administrator/early-warnings.md",
    },
    "okno-office": {"office.md": "operator/office.md", "clerk-alone.md": "clerk/offline.md"},
}

FENCE = r"^[ \t]*(?P<fence>```+|~~~+).*?^[ \t]*(?P=fence)"
# Code and comments are matched first, so that text inside them is never taken for a link.
LINK = re.compile(
    FENCE + r"|<!--.*?-->|`[^`\n]*`|<img src=\"(?P<image>[^\"]+)\"[^>]*>"
    r"|!?\[(?P<text>(?:`[^`\n]*`|[^\[\]`])*)\]\((?P<target>[^)\s]+)(?: \"[^\"]*\")?\)",
    re.MULTILINE | re.DOTALL,
)
HEADING = re.compile(FENCE + r"|^#{1,6} +(?P<title>[^\n]+)", re.MULTILINE | re.DOTALL)
# Units, man pages, alert rules and sample settings name pages by their installed paths.
INSTALLED_PAGE = re.compile(r"/usr/share/doc/(okno(?:-office)?)/([\w/-]+\.md)")


def local_target(match: re.Match[str]) -> str | None:
    target = match["target"] or match["image"]
    return None if not target or re.match(r"[a-z][a-z0-9+.-]*:", target) else target


def retarget(match: re.Match[str], target: str) -> str:
    start, end = match.span("target" if match["target"] else "image")
    return match.string[match.start() : start] + target + match.string[end : match.end()]


@cache
def anchors(markdown: str) -> set[str]:
    """Returns the anchors of a page, named as GitHub names them."""
    found = set(re.findall(r'<a (?:id|name)="([^"]+)"', markdown))
    seen: Counter[str] = Counter()
    for match in HEADING.finditer(markdown):
        if match["title"]:
            title = re.sub(r"\]\([^)]*\)", "", match["title"].strip())
            slug = re.sub(r"[^\w\- ]", "", title.lower()).replace(" ", "-")
            found.add(f"{slug}-{seen[slug]}" if seen[slug] else slug)
            seen[slug] += 1
    return found


def dead_links(root: Path, pages: Iterable[Path]) -> Iterator[str]:
    """Yields a message for each link that leaves `root` or names a missing file or anchor."""
    root = root.resolve()
    for page in map(Path.resolve, pages):
        text = page.read_text(encoding="utf-8")
        for match in LINK.finditer(text):
            if (target := local_target(match)) is None:
                continue
            path, _, anchor = unquote(target).partition("#")
            file = (page.parent / path).resolve() if path else page
            if not file.is_relative_to(root) or not file.exists():
                problem = "no such file"
            elif anchor and file.suffix == ".md" and anchor not in anchors(file.read_text(encoding="utf-8")):
                problem = "no such anchor"
            else:
                continue
            line = text.count("\n", 0, match.start()) + 1
            yield f"{page.relative_to(root)}:{line}: {problem}: {target}"


def sources(root: Path) -> list[str]:
    """Returns the files of a checkout that git does not ignore, or all files of an unpacked source archive."""
    if (root / ".git").exists():
        command = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"]
        names = subprocess.run(command, cwd=root, check=True, stdout=subprocess.PIPE).stdout.decode().split("\0")
    else:
        names = [path.relative_to(root).as_posix() for path in root.rglob("*")]
    return sorted(name for name in names if (root / name).is_file())


def shipped_path(source: str) -> str | None:
    for prefix, place in SHIPPED.items():
        if source == prefix or source.startswith(f"{prefix}/"):
            return posixpath.normpath(place + source.removeprefix(prefix))
    return None


def relink(text: str, source: str, place: str) -> str:
    """Rewrites the links of the page `source` for its `place` in the package."""

    def replace(match: re.Match[str]) -> str:
        target = local_target(match)
        if target is None or target.startswith("#"):
            return match[0]
        path, mark, anchor = target.partition("#")
        shipped = shipped_path(posixpath.normpath(posixpath.join(posixpath.dirname(source), path)))
        if shipped is None:
            return match["text"] or ""
        relative = posixpath.relpath(f"/{shipped}", posixpath.dirname(f"/{place}"))
        return retarget(match, relative + mark + anchor)

    return LINK.sub(replace, text)


def stage_pages(root: Path, destination: Path) -> None:
    destination.mkdir(parents=True)
    for source in sources(root):
        place = shipped_path(source)
        if place is None or posixpath.basename(source).startswith("."):
            continue
        file = destination / place
        file.parent.mkdir(parents=True, exist_ok=True)
        if source.endswith(".md"):
            file.write_text(relink((root / source).read_text(encoding="utf-8"), source, place), encoding="utf-8")
        else:
            shutil.copyfile(root / source, file)


def stage(root: Path, package: str, destination: Path) -> None:
    stage_pages(root, destination)
    for old, new in MOVED[package].items():
        with (destination / old).open("x", encoding="utf-8") as pointer:
            pointer.write(f"This page has moved · Страница перенесена: [{new}]({new})\n")


def check_tree(tree: Path) -> Iterator[str]:
    if not (tree / "README.md").is_file():
        yield f"{tree}: the index README.md is missing"
    yield from dead_links(tree, sorted(tree.rglob("*.md")))


def check_checkout(root: Path) -> Iterator[str]:
    names = sources(root)
    problems = list(dead_links(root, [root / name for name in names if name.endswith(".md")]))
    yield from problems
    with tempfile.TemporaryDirectory() as scratch:
        for package in MOVED:
            stage(root, package, Path(scratch, package))
            # A dead link of the checkout would be reported again for each package.
            if not problems:
                yield from (f"package {package}: {problem}" for problem in check_tree(Path(scratch, package)))
        for name in names:
            if name.startswith(("ops/", "docs/")):
                for package, page in INSTALLED_PAGE.findall((root / name).read_bytes().decode(errors="replace")):
                    if not Path(scratch, package, page).is_file():
                        yield f"{name}: the package {package} does not install {page}"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    commands = parser.add_subparsers(dest="command", required=True)
    stage_command = commands.add_parser("stage")
    stage_command.add_argument("package", choices=list(MOVED))
    stage_command.add_argument("dir", type=Path)
    commands.add_parser("check").add_argument("dir", type=Path, nargs="?")
    arguments = parser.parse_args()

    try:
        if arguments.command == "stage":
            stage(ROOT, arguments.package, arguments.dir)
        problems = list(check_tree(arguments.dir) if arguments.dir else check_checkout(ROOT))
    except OSError as error:
        problems = [str(error)]
    for problem in problems:
        print(problem, file=sys.stderr)
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
