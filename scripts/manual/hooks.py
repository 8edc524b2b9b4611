"""Hooks of MkDocs for the manual's site."""

import json
import re
from pathlib import Path
from typing import Any

from markdown_it import MarkdownIt  # type: ignore[import-not-found]

COMMONMARK = MarkdownIt("commonmark").enable("table")


def on_config(config: Any) -> None:
    """Names anchors as GitHub does. The default drops Russian letters."""
    config.mdx_configs["toc"] = {"slugify": lambda title, _: re.sub(r"[^\w\- ]", "", title.lower()).replace(" ", "-")}


def on_page_markdown(markdown: str, **_: Any) -> str:
    """Renders all but the headings as GitHub does. The dialect of MkDocs breaks nested lists, and code inside lists."""
    html = re.sub(r' style="text-align:(\w+)"', r' align="\1"', COMMONMARK.render(markdown))
    html = re.sub(r"<(pre|table)>", r'<\1 tabindex="0">', html)
    return re.sub(r"(?m)^<h(\d)>(.*)</h\d>$", lambda match: f"\n{'#' * int(match[1])} {match[2]}\n", html)


def on_post_build(config: Any) -> None:
    """Turns the search data into a script, because a page that is opened as a file can neither fetch nor start a worker."""
    folder = Path(config.site_dir, "search")
    entries = json.loads((folder / "search_index.json").read_bytes())["docs"]
    titles = {entry["location"]: entry["title"] for entry in entries}
    sections = [{**entry, "page": titles[entry["location"].partition("#")[0]]} for entry in entries if "#" in entry["location"]]
    (folder / "sections.js").write_text(f"const SECTIONS = {json.dumps(sections, ensure_ascii=False)};\n", encoding="utf-8")
    for unused in ("search_index.json", "main.js", "worker.js", "../sitemap.xml", "../sitemap.xml.gz"):
        (folder / unused).unlink()
