#!/usr/bin/env python3
"""Regenerates docs/pictures: starts `okno dev` on loopback, and serves made-up visitors in Chromium.

Usage: pictures.py FOLDER_OF_PROGRAMS. The pictures are replaced only if all of them were taken.
"""

import base64
import json
import os
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, contextmanager
from http.client import HTTPConnection
from pathlib import Path
from typing import Any

PICTURES = Path(__file__).resolve().parent.parent / "docs/pictures"
# The manuals are also read over slow links.
BYTES_MAX = 80_000
DESKTOP, PHONE = 1280, 390
# WebDriver's codes of keys.
ENTER, CTRL_ENTER = "\ue007", "\ue009\ue007"
OFFICE, CLERK, HEAD, PASSWORD = "tikhaya", "lipova", "sosnin", "okno-okno-okno"
SERVICE = "rosreestr.rights"


class Failure(Exception):
    """A program or the browser refused a step."""


def eventually(what: str, attempt: Callable[[], Any], seconds: int = 30) -> Any:
    deadline, cause = time.monotonic() + seconds, None
    while time.monotonic() < deadline:
        try:
            if result := attempt():
                return result
        except (Failure, ConnectionError) as error:
            cause = error
        time.sleep(0.2)
    raise Failure(f"timed out waiting for {what}") from cause


def free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as server:
        return server.getsockname()[1]


def run(*command: str | Path) -> str:
    done = subprocess.run(command, capture_output=True, encoding="utf-8", check=False)
    if done.returncode:
        raise Failure(f"{command}: {done.stdout}{done.stderr}")
    return done.stdout


@contextmanager
def running(log: Path, *command: str | Path) -> Iterator[subprocess.Popen[bytes]]:
    with log.open("wb") as output, subprocess.Popen(command, stdout=output, stderr=output) as process:
        try:
            yield process
        finally:
            process.terminate()


class Demo:
    def __init__(self, programs: Path, folder: Path, stack: ExitStack) -> None:
        self.programs, self.folder, self.stack = programs, folder, stack
        log = folder.with_suffix(".log")
        self.process = stack.enter_context(running(log, programs / "okno", "dev", "--dir", folder))
        # The password is in the demo's last line.
        eventually("the demo", lambda: self.process.poll() is not None or b"okno-okno-okno" in log.read_bytes(), 600)
        if self.process.returncode is not None:
            raise Failure(log.read_text(encoding="utf-8"))
        self.nodes = json.loads((folder / "dev.json").read_bytes())["nodes"]

    def ctl(self, *words: str) -> Any:
        config = self.folder / "oknoctl.toml"
        return json.loads(run(self.programs / "oknoctl", "--config", config, "--yes", "-o", "json", *words))

    def start_office_server(self) -> str:
        """Returns the address of its pages."""
        port, config = free_port(), self.folder / "office.toml"
        home = f"http://office.localhost:{port}"
        settings = {
            "cluster.name": "dev",
            "cluster.nodes": [node["clients"] for node in self.nodes],
            "cluster.tls.ca": f"{self.folder}/ca/clients.pem",
            "cluster.tls.certificate": f"{self.folder}/identities/office-{OFFICE}.pem",
            "cluster.tls.key": f"{self.folder}/identities/office-{OFFICE}.key",
            "office.code": OFFICE,
            "office.data_dir": f"{self.folder}/office",
            "ops.listen": f"127.0.0.1:{free_port()}",
            "web.listen": f"127.0.0.1:{port}",
            "web.addresses": [home],
        }
        config.write_text("".join(f"{key} = {json.dumps(value)}\n" for key, value in settings.items()))
        server = (self.programs / "okno-office", "--config", config)
        run(*server, "join", "--code", self.ctl("office", "invite", OFFICE)["code"])
        self.stack.enter_context(running(self.folder / "office.log", *server))
        eventually("the office server", lambda: json.loads(run(*server, "status"))["ready"])
        return home


class Browser:
    def __init__(self, home: str, folder: Path, stack: ExitStack) -> None:
        self.home, self.folder, self.port, self.session = home, folder, free_port(), ""
        stack.enter_context(running(folder / "driver.log", "chromedriver", f"--port={self.port}"))
        eventually("chromedriver", lambda: self.call("GET", "/status"))
        local_only = "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE *.localhost, EXCLUDE 127.0.0.1"
        flags = "headless=new remote-debugging-pipe no-sandbox disable-dev-shm-usage disable-gpu hide-scrollbars"
        options = {"args": [*flags.split(), "disable-lcd-text", "no-proxy-server", local_only]}
        wanted = {"goog:chromeOptions": options, "unhandledPromptBehavior": "accept"}
        self.session = "/session/" + self.call("POST", "/session", capabilities={"alwaysMatch": wanted})["sessionId"]
        stack.callback(self.call, "DELETE", "")
        stack.callback(lambda: (folder / "last-page.html").write_text(self.call("GET", "/source"), encoding="utf-8"))
        self.devtools("Page.addScriptToEvaluateOnNewDocument", source="window.print = () => {}")

    def call(self, method: str, path: str, **body: Any) -> Any:
        with closing(HTTPConnection("127.0.0.1", self.port, timeout=120)) as connection:
            connection.request(method, self.session + path, json.dumps(body) if method == "POST" else None)
            response = connection.getresponse()
            value = json.load(response)["value"]
        if response.status != 200:
            raise Failure(value["message"])
        return value

    def devtools(self, command: str, **params: Any) -> Any:
        return self.call("POST", "/goog/cdp/execute", cmd=command, params=params)

    def script(self, script: str, *args: str) -> Any:
        return self.call("POST", "/execute/sync", script=script, args=args)

    def resize(self, width: int, height: int = 820) -> None:
        self.devtools("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=1, mobile=False)

    def go(self, path: str) -> None:
        self.call("POST", "/url", url=self.home + path)

    def act(self, css: str, label: str, method: str, action: str, **body: Any) -> Any:
        """Waits for a visible element that contains `label`, and acts on it. A live update may replace it meanwhile."""
        find = """return !document.querySelector('form[aria-busy]') && [...document.querySelectorAll(arguments[0])]
            .find((one) => one.checkVisibility() && one.textContent.includes(arguments[1]))"""

        def attempt() -> list[Any]:
            found = self.script(find, css, label) or {}
            return [self.call(method, f"/element/{element}/{action}", **body) for element in found.values()]

        return eventually(f"{css} {label}", attempt)[0]

    def see(self, css: str, label: str = "") -> str:
        return self.act(css, label, "GET", "text")

    def click(self, css: str, label: str = "") -> None:
        self.act(css, label, "POST", "click")

    def fill(self, **fields: str) -> None:
        for name, text in fields.items():
            self.act(f"[name='{name}']", "", "POST", "value", text=text)

    def sign_in(self, name: str) -> None:
        self.devtools("Network.clearBrowserCookies")
        self.go("/sign-in")
        self.fill(name=name, password=PASSWORD + ENTER)
        self.see("header", "Выйти")

    def enrol(self, demo: Demo, kind: str, name: str) -> None:
        self.go(f"/device?kind={kind}&name={name}&code={demo.ctl('account', 'device', kind, name)['code']}")
        self.click("main form button")
        eventually(name, lambda: self.script("return location.pathname != '/device'"))

    def shoot(self, name: str, height: int, width: int = DESKTOP, top: int = 0) -> None:
        self.resize(width, max(top + height, 700))
        self.devtools("Input.dispatchMouseEvent", type="mouseMoved", x=0, y=0)
        self.script("scrollTo(0, 0); return new Promise((done) => setTimeout(done, 500))")
        clip = {"x": 0, "y": top, "width": width, "height": height, "scale": 1}
        raw, picture = self.folder / "screenshot", self.folder / f"{name}.png"
        raw.write_bytes(base64.b64decode(self.devtools("Page.captureScreenshot", clip=clip)["data"]))
        run("vips", "pngsave", raw, picture, "--palette", "--dither=0", "--compression=9", "--strip")
        if picture.stat().st_size > BYTES_MAX:
            raise Failure(f"{picture} has over {BYTES_MAX} bytes")
        self.resize(DESKTOP)
        print(picture.name, flush=True)


def visitor(demo: Demo, page: Browser) -> None:
    page.go("/public")
    page.shoot("site", 800)
    page.shoot("site-phone", 700, PHONE)
    page.go(f"/public/book?service={SERVICE}")
    page.click(f"[data-office={OFFICE}] a.button")
    page.click(".days button:nth-of-type(2)")
    page.see(".days button:nth-of-type(2)[aria-current]")
    page.click(".slots button", "10:00")
    page.click("#confirm")
    page.see("h1", "Вы записаны")
    page.shoot("booking-phone", 700, PHONE)
    page.go("/sign-in")
    page.shoot("sign-in", 640, 540)
    page.enrol(demo, "kiosk", f"hall-{OFFICE}")
    page.see(".tile", "Подать документы")
    page.shoot("kiosk", 820)


def take_window(demo: Demo, page: Browser, window: int) -> None:
    page.sign_in(CLERK)
    page.enrol(demo, "workstation", f"ws-{OFFICE}-{window}")
    if "F8" in page.see("#strip [data-key]"):
        page.click("#strip [data-key=F8]")
    page.see("#strip [data-key=F2]")


def reception(demo: Demo, page: Browser) -> str:
    """Returns the number of the accepted case."""
    take_window(demo, page, 1)
    for ticket in demo.ctl("queue", "list", "--office", OFFICE)["tickets"]:
        if "WAITING" in ticket["state"]:
            demo.ctl("queue", "leave", ticket["number"], "--day", ticket["day"], "--office", OFFICE)
    for service in (SERVICE, "mvd.residence", "mvd.passport"):
        demo.ctl("queue", "ticket", "--office", OFFICE, "--service", service)
    page.see("#strip .waiting", "3")
    page.shoot("call", 515)
    page.click("#strip [data-key=F2]")
    page.see("#strip .ticket[data-state=called]")
    page.click("#strip [data-key=F8]")
    page.see("#q-hint", "регистрация прав")
    page.fill(q=ENTER)
    page.fill(document="0000 000002", last_name="Примерова", first_name="Мария", middle_name="Вымысловна")
    page.fill(birth_date="01.02.1990", birth_place="Вымышленск")
    page.see("#known", "ещё не приходили")
    page.shoot("applicant", 690)
    page.fill(phone="8 900 000-00-00" + CTRL_ENTER)
    page.click("#application summary", "Объект недвижимости")
    page.fill(**{"a.object.cadastral_number": "42:00:0000001:17" + CTRL_ENTER})
    page.click("button", "Дальше: проверка")
    page.click("#accept button", "Принять документы")
    number = "".join(page.see(".after .note strong").split())
    page.shoot("receipt", 640)
    page.click("#strip [data-key=F10]")
    page.see("#strip [data-key=F2]")
    return number


def casework(demo: Demo, page: Browser, number: str) -> None:
    demo.ctl("case", "fee", number, "--paid", "4000", "--reference", "0000002", "--checked")
    demo.ctl("case", "advance", number, "send-to-authority")
    page.go("/cases")
    page.fill(find=number + ENTER)
    page.see("h1 .state", "В ведомстве")
    page.click("#new-receipt a")
    page.go("/cases")
    page.fill(find=number + ENTER)
    page.see("h1 .state", "В ведомстве")
    page.shoot("case", 820)
    demo.ctl("case", "advance", number, "receive-result", "--reference", "Выписка из ЕГРН № 00-0001")
    page.call("POST", "/refresh")
    page.click("#steps a", "Подготовить к выдаче")
    page.see("#confirm")
    page.fill(note="Шкаф 2, полка 3")
    page.click("#confirm")
    page.see("h1 .state", "Готово к выдаче")
    page.go("/handing-out")
    page.fill(find="Примерова" + ENTER)
    page.click("label", "Примерова")
    page.click("label", "Личность проверена")
    page.shoot("handing-out", 690)


def report(page: Browser) -> None:
    page.sign_in(HEAD)
    page.go("/head/reports/cases")
    page.see("table.report tfoot", "Всего")
    page.shoot("report", 820, top=120)


def outages(demo: Demo, page: Browser) -> None:
    page.go("/desk")
    os.kill(demo.nodes[-1]["pid"], signal.SIGKILL)
    page.see("#notices p:only-child", "Нет связи с сервером")
    page.shoot("trouble", 155)
    page.home = demo.start_office_server()
    take_window(demo, page, 2)
    demo.process.terminate()
    page.see("[data-line=alone]")
    page.click("#strip [data-key=F2]")
    page.see("#strip .ticket[data-state=called]")
    page.call("POST", "/refresh")
    page.see("[data-line=alone]")
    page.shoot("alone", 286)


def main(programs: Path) -> None:
    # These variables could point the programs at a real cluster.
    for name in [name for name in os.environ if name.startswith("OKNO")]:
        del os.environ[name]
    folder = Path(tempfile.mkdtemp(prefix="okno-pictures-"))
    print(f"If a step fails, the logs and the last page stay in {folder}.", flush=True)
    with ExitStack() as stack:
        demo = Demo(programs, folder / "demo", stack)
        page = Browser(demo.nodes[0]["pages"], folder, stack)
        visitor(demo, page)
        report(page)
        casework(demo, page, reception(demo, page))
        outages(demo, page)
    for picture in folder.glob("*.png"):
        shutil.copyfile(picture, PICTURES / picture.name)
    shutil.rmtree(folder)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    main(Path(sys.argv[1]).resolve())
