"""A clerk's browser and a load of calls. The test runs this on the operator's host.

Usage: clerk.py sign-in PASSWORD, or clerk.py load STOP_FILE OKNOCTL.
"""

import http.cookiejar
import json
import re
import ssl
import subprocess
import sys
import time
import urllib.parse
import urllib.request
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

SITE = "https://okno.mfc.example"
PASSWORD = "сосна у окна 2027 года"
CONTEXT = ["--config", "okno-deploy/oknoctl.toml"]


class Browser:
    def __init__(self) -> None:
        tls = ssl.create_default_context(cafile="okno-deploy/state/pages/ca.pem")
        cookies = urllib.request.HTTPCookieProcessor(http.cookiejar.CookieJar())
        self.opener = urllib.request.build_opener(urllib.request.HTTPSHandler(context=tls), cookies)

    def open(self, path: str, form: dict[str, str] | None = None) -> str:
        body = None if form is None else urllib.parse.urlencode(form).encode()
        with self.opener.open(urllib.request.Request(SITE + path, body, {"Origin": SITE}), timeout=60) as response:
            return str(response.read().decode())

    def submit(self, page: str, action: str, fields: dict[str, str]) -> str:
        form = self.open(page).split(f'action="{action}"')[1].split("</form>")[0]
        hidden = dict(re.findall(r'type="hidden" name="(\w+)" value="([^"]*)"', form))
        return self.open(action, hidden | fields)

    def sign_in(self, password: str) -> None:
        self.submit("/sign-in", "/sign-in", {"name": "lipova", "password": password})
        self.see_own_page()

    def see_own_page(self) -> None:
        assert "Липова" in self.open("/account"), "the clerk is not signed in"


def load(stop: Path, client: str) -> None:
    """Writes, reads and opens pages until `stop` exists. Prints the counts, the failures, and the writes that are lost."""
    failures: list[str] = []
    written: list[str] = []
    browser = Browser()
    browser.sign_in(PASSWORD)

    def oknoctl(*arguments: str) -> str:
        done = subprocess.run([client, *CONTEXT, *arguments], capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stderr
        return done.stdout

    def write() -> None:
        name = f"load-{time.monotonic_ns()}"
        oknoctl("directory", "person", "put", name, "--name", "Нагрузкина Анна", "--offices", "sosnovaya")
        written.append(name)

    def repeat(call: Callable[[], object]) -> int:
        count = 0
        while not stop.exists():
            count += 1
            try:
                call()
            except (AssertionError, OSError) as error:
                failures.append(repr(error))
            time.sleep(0.25)
        return count

    calls = {"writes": write, "reads": lambda: oknoctl("directory", "office", "show"), "pages": browser.see_own_page}
    with ThreadPoolExecutor(len(calls)) as threads:
        counts = dict(zip(calls, threads.map(repeat, calls.values()), strict=True))
    people = oknoctl("-o", "json", "directory", "person", "show")
    print(json.dumps({**counts, "failures": failures, "lost": [name for name in written if name not in people]}))


if __name__ == "__main__":
    if sys.argv[1] == "load":
        load(Path(sys.argv[2]), sys.argv[3])
    else:
        clerk = Browser()
        clerk.sign_in(sys.argv[2])
        if sys.argv[2] != PASSWORD:
            clerk.submit("/account", "/account/password", {"old": sys.argv[2], "new": PASSWORD, "again": PASSWORD})
