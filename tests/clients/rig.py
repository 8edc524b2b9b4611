"""What the scenarios put around a client: a driver, a link, a mock node and nginx. Everything listens on loopback."""

import hashlib
import json
import os
import re
import select
import shutil
import socket
import ssl
import subprocess
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from pathlib import Path

import grpc
import okno
from google.rpc import error_details_pb2, status_pb2
from grpc_status import rpc_status
from okno import v1

ROOT = Path(__file__).resolve().parents[2]
PATIENCE = 180
OFFICE, SERVICE = "tikhaya", "rosreestr.rights"
PORTAL, CLERK, ADMIN = "portal-region", "operator-lipova", "admin-dev"


def drivers(workstation):
    """`OKNO_PYTHON` names an interpreter that has another version of the package."""
    python = os.environ.get("OKNO_PYTHON", sys.executable)
    return {"rust": [workstation, "--driver"], "python": [python, Path(__file__).with_name("driver.py")]}


def eventually(condition):
    end = time.monotonic() + PATIENCE
    while not (found := condition()):
        assert time.monotonic() < end, "the condition never held"
        time.sleep(0.1)
    return found


def document(size):
    return b"<a>" + os.urandom(size).hex().encode()[: size - 7] + b"</a>"


def application(*files):
    person = v1.Person(name=v1.PersonName(last_name="Посетителев", first_name="Пример"), snils="112-233-445 95")
    entry = v1.AddDocumentRequest(kind="passport", form=v1.DOCUMENT_FORM_COPY, sheets=1)
    return v1.SubmitApplicationRequest(
        application=v1.OpenCaseRequest(office=OFFICE, service=SERVICE, applicants=[v1.Applicant(person=person)]),
        documents=[v1.SubmittedDocument(entry=entry, files=[v1.NamedFile(id=file, name="a.xml")]) for file in files],
    )


def abort(context, code, reason):
    """Ends a mock's call as a node would."""
    status = status_pb2.Status(code=code.value[0], message=reason)
    status.details.add().Pack(error_details_pb2.ErrorInfo(domain="okno", reason=reason))
    context.abort_with_status(rpc_status.to_status(status))


class Failure(Exception):
    """Its arguments are the outcome, the reason and the message."""


def failure(action, *arguments):
    try:
        action(*arguments)
    except Failure as error:
        return error.args
    raise AssertionError("it has succeeded")


class Driver:
    def __init__(self, process):
        self.process = process

    def ask(self, verb, name="", data=b""):
        print(json.dumps([verb, name, data.hex()]), file=self.process.stdin, flush=True)
        assert select.select([self.process.stdout], [], [], PATIENCE)[0], f"{verb} {name} does not end"
        line = self.process.stdout.readline()
        assert line, "the client has crashed"
        if isinstance(reply := json.loads(line), list):
            raise Failure(*reply)
        return None if reply is None else bytes.fromhex(reply)

    def call(self, request):
        return self.decoder(request)(self.ask("call", type(request).__name__, request.SerializeToString()))

    def stream(self, request):
        self.ask("open", type(request).__name__, request.SerializeToString())
        return map(self.decoder(request), iter(lambda: self.ask("next"), None))

    def upload(self, content):
        return self.ask("upload", "a.xml", content).decode()

    def download(self, file):
        return self.ask("download", file)

    def peak_bytes(self):
        return 1024 * int(re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{self.process.pid}/status").read_text())[1])

    @staticmethod
    def decoder(request):
        return getattr(v1, type(request).__name__.removesuffix("Request") + "Response").FromString


class Link:
    """A relay. In each direction, all its connections share `rate` bytes per second. A deaf link drops the responses."""

    def __init__(self, listener, target, rate):
        self.address = f"127.0.0.1:{listener.getsockname()[1]}"
        self.is_deaf = self.is_down = False
        self._sockets, self._rate, self._free_at, self._lock = [], rate, [0, 0], threading.Lock()
        listener.listen()
        threading.Thread(target=self._accept, args=(listener, target), daemon=True).start()

    def cut(self):
        for one in list(self._sockets):
            with suppress(OSError):
                one.shutdown(socket.SHUT_RDWR)

    def _accept(self, listener, target):
        with suppress(OSError):
            while near := listener.accept()[0]:
                if self.is_down:
                    near.close()
                    continue
                far = socket.create_connection(tuple(target.split(":")))
                self._sockets += [near, far]
                for direction in (near, far, False), (far, near, True):
                    threading.Thread(target=self._carry, args=direction, daemon=True).start()

    def _carry(self, source, sink, is_response):
        with suppress(OSError):
            sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := source.recv(1400 if self._rate else 65536):
                if self._rate:
                    with self._lock:
                        due = max(self._free_at[is_response], time.monotonic()) + len(data) / self._rate
                        self._free_at[is_response] = due
                    time.sleep(max(0, due - time.monotonic()))
                if not (is_response and self.is_deaf):
                    sink.sendall(data)
        with suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)


class Rig(ExitStack):
    """The surroundings of one scenario for one client, beside the development cluster in the folder `cluster`."""

    def __init__(self, cluster, driver):
        super().__init__()
        self.cluster, self._driver = Path(cluster), driver
        self.folder = Path(self.enter_context(tempfile.TemporaryDirectory()))
        self.nodes = [node["clients"] for node in json.loads((self.cluster / "dev.json").read_text())["nodes"]]
        self.ca = self.cluster / "ca/clients.pem"

    def pair(self, who):
        return {"cert": self.cluster / f"identities/{who}.pem", "key": self.cluster / f"identities/{who}.key"}

    def context(self, endpoints=(), who=PORTAL, **keys):
        keys = {"endpoints": endpoints or self.nodes, "ca": self.ca, "deadline": "2m", **self.pair(who), **keys}
        path = self.folder / f"{okno.request_id()}.toml"
        path.write_text("".join(f"{key} = {json.dumps(value, default=str)}\n" for key, value in keys.items()))
        return path

    def client(self, *endpoints, **keys):
        """Starts the client under test."""
        command = [*self._driver, self.context(endpoints, **keys)]
        return Driver(self.start(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))

    def direct(self, who=PORTAL):
        """Returns a client with which the scenario itself acts and observes."""
        return self.enter_context(okno.Client.from_context(self.context(who=who)))

    def start(self, command, **options):
        process = self.enter_context(subprocess.Popen(command, **options))
        self.callback(process.terminate)
        return process

    def port(self):
        """Returns a bound socket that does not listen. Only a server that names its port can take it over."""
        held = self.enter_context(socket.socket())
        held.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        held.bind(("127.0.0.1", 0))
        return held

    def nobody(self):
        return f"127.0.0.1:{self.port().getsockname()[1]}"

    def link(self, target="", rate=0):
        listener = self.port()
        link = Link(listener, target or self.nodes[0], rate)
        self.callback(link.cut)
        self.callback(listener.shutdown, socket.SHUT_RDWR)
        return link

    def mock(self, headers=lambda _: {"okno-served-by": "1"}, **methods):
        """Starts a node whose methods are generators of `(request, context)`, and returns its address.

        `headers` gets the context before the response begins. The node also answers the health check.
        """

        class Methods(grpc.GenericRpcHandler):
            def service(self, details):
                name = details.method.rpartition("/")[2]

                def handle(request, context):
                    context.send_initial_metadata(list(headers(context).items()))
                    if name == "Check":
                        yield b""
                        return
                    for response in methods[name](getattr(v1, f"{name}Request").FromString(request), context):
                        yield response.SerializeToString()

                return grpc.unary_stream_rpc_method_handler(handle)

        server = grpc.server(ThreadPoolExecutor(8), [Methods()], options=[("grpc.http2.max_ping_strikes", 0), ("grpc.so_reuseport", 0)])
        pair = [(self.cluster / f"node-1/server.{kind}").read_bytes() for kind in ("key", "pem")]
        port = server.add_secure_port("127.0.0.1:0", grpc.ssl_server_credentials([pair], self.ca.read_bytes(), True))
        server.start()
        self.callback(server.stop, 0)
        return f"127.0.0.1:{port}"

    def nginx(self, is_plain=False):
        """Runs the shipped file. A plain balancer has nginx's defaults instead: round robin, and 4 KB for a status."""
        address, text = self.nobody(), (ROOT / "ops/proxies/nginx-grpc.conf").read_text()
        for old, new in {
            "0" * 40: hashlib.sha1(ssl.PEM_cert_to_DER_cert(self.pair(PORTAL)["cert"].read_text())).hexdigest(),
            **{f"10.0.0.{11 + index}:7400": self.nodes[index] for index in range(3)},
            "0.0.0.0:7400": address,
            "nodes.okno.mfc.example": "localhost",
            "/etc/ssl/okno/balancer": self.cluster / "node-1/server",
            "/etc/ssl/okno/portal": self.cluster / "identities" / PORTAL,
            "/etc/ssl/okno/clients-ca.pem": self.ca,
            **dict.fromkeys(["hash $okno_affinity consistent;", "grpc_buffer_size 16k;"] * is_plain, ""),
        }.items():
            assert old in text, old
            text = text.replace(old, str(new))
        paths = "".join(f"{kind}_temp_path temp;" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        head = "daemon off; master_process off; pid nginx.pid; error_log stderr crit; events {}"
        (self.folder / "nginx.conf").write_text(f"{head} http {{ access_log off; {paths}\n{text} }}")
        program = shutil.which("nginx", path="/usr/sbin:/usr/local/lib/proxies") or "nginx"
        process = self.start([program, "-p", self.folder, "-c", "nginx.conf"])
        eventually(lambda: (self.folder / "nginx.pid").exists() or process.poll() is not None)
        assert process.poll() is None, "nginx does not start"
        return address
