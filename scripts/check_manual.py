#!/usr/bin/env python3
"""Types the questions of manual/questions.toml into the search of the built manual, in Chromium.

The site is opened as files, and from a static server on loopback that sends a strict content security policy.
"""

import argparse
import sys
import tempfile
import threading
import tomllib
from collections.abc import Iterator
from contextlib import ExitStack
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any
from urllib.parse import unquote

from pictures import ENTER, Browser, eventually

QUESTIONS = Path(__file__).resolve().parent / "manual/questions.toml"
POLICY = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; form-action 'self'; base-uri 'none'"
FIRST_RESULTS, MISSES_MAX = 3, 2
WORD_FORMS = [
    ("ru", "расписок", "расписками"),
    ("ru", "приём жалобы", "ПРИЕМА жалоб"),
    ("en", "restoring backups", "restore backup"),
]


class Handler(SimpleHTTPRequestHandler):
    def end_headers(self) -> None:
        self.send_header("Content-Security-Policy", POLICY)
        super().end_headers()

    def log_message(self, format: str, *args: Any) -> None:
        pass


def search(browser: Browser, language: str, question: str) -> list[str]:
    browser.go(f"/{language}/index.html")
    browser.fill(q=question + ENTER)
    eventually("the results", lambda: browser.script("return document.getElementById('language')?.search"))
    links = browser.script("return [...document.querySelectorAll('#results a')].map((link) => link.getAttribute('href'))")
    return [unquote(link) for link in links[:FIRST_RESULTS]]


def problems(browser: Browser) -> Iterator[str]:
    asked = misses = 0
    for language, questions in tomllib.loads(QUESTIONS.read_text(encoding="utf-8")).items():
        for question, answers in questions.items():
            asked += 1
            found = search(browser, language, question)
            if not any(link.partition("#")[0] in answers for link in found):
                misses += 1
                print(f"missed: {question} Found: {', '.join(found)}")
    print(f"{browser.home}: {asked - misses} of {asked} questions found their answer")
    if misses > MISSES_MAX:
        yield f"more than {MISSES_MAX} questions missed their answer"
    for language, one, other in WORD_FORMS:
        if not (found := search(browser, language, one)) or found != search(browser, language, other):
            yield f"the results of «{one}» and «{other}» are empty or differ"
    if search(browser, "en", '<zzqq> zzqq:* ^~ "'):
        yield "nonsense has results"
    yield from (entry["message"] for entry in browser.call("POST", "/se/log", type="browser"))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("site", type=Path, help="the folder that `make manual` has built")
    site = parser.parse_args().site.resolve()
    with tempfile.TemporaryDirectory() as scratch, ExitStack() as stack:
        server = stack.enter_context(ThreadingHTTPServer(("127.0.0.1", 0), partial(Handler, directory=str(site))))
        threading.Thread(target=server.serve_forever).start()
        stack.callback(server.shutdown)
        browser = Browser(site.as_uri(), Path(scratch), stack)
        found = list(problems(browser))
        browser.home = f"http://127.0.0.1:{server.server_port}"
        found += problems(browser)
    for problem in found:
        print(problem, file=sys.stderr)
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
