"""`frozen_client.py CONTEXT OFFICE SERVICE` is a portal, written against the package `okno` of release 4d322a4.

Never change this file. If it stops working, so do users' programs. It uses every public name of the package on purpose,
and passes arguments both by position and by name.
"""

import hashlib
import socket
import sys
import tomllib
import uuid
from pathlib import Path

from okno import Client, Error, NotApplied, OutcomeUnknown, Refused, request_id, v1

context, office, service = sys.argv[1:]
settings = tomllib.loads(Path(context).read_text(encoding="utf-8-sig"))
ca, cert, key = ((Path(context).parent / settings[name]).read_bytes() for name in ("ca", "cert", "key"))


def application(file):
    person = v1.Person(name=v1.PersonName(last_name="Посетителев", first_name="Пример"), snils="112-233-445 95")
    entry = v1.AddDocumentRequest(kind="passport", form=v1.DOCUMENT_FORM_COPY, sheets=1)
    return v1.SubmitApplicationRequest(
        application=v1.OpenCaseRequest(office=office, service=service, applicants=[v1.Applicant(person=person)]),
        documents=[v1.SubmittedDocument(entry=entry, files=[file])],
    )


def failure(client, request):
    try:
        client.call(request)
    except Error as error:
        assert isinstance(error.details, dict) and str(error).startswith(error.reason)
        [kind] = (kind for kind in (Refused, NotApplied, OutcomeUnknown) if isinstance(error, kind))
        return f"{kind.__name__} {error.reason}".strip()
    return "no failure"


def next_opened(watch):
    return next(one for one in watch if one.HasField("changed") and one.changed.event.kind == "opened")


client = Client.from_context(context, language="en", patience=90)
assert uuid.UUID(request_id()).version == 7
print("unknown case:", failure(client, v1.GetCaseRequest(case_id=request_id())))

# The file is larger than one piece of an upload.
content = b"<note>" + b"frozen " * 20_000 + b"</note>"
file = client.upload("note.xml", content)
assert file.id == hashlib.sha256(content).hexdigest()
assert client.upload(name="note.xml", content=content, office="") == file

# A watch starts with a progress message. Sending the same object again is a retry.
watch = client.watch_cases()
start = next(watch).resume_token
first, second = application(file), application(file)
second.meta.request_id = request_id()
cases = [client.call(first).case_id, client.call(request=second).case_id]
assert [client.call(first).case_id, client.call(second).case_id] == cases
print("cases:", len(set(cases)))

assert [next_opened(watch).changed.case_id for _ in cases] == cases
for resumed in client.watch_cases(start, cases[1]), client.watch_cases(resume_token=start, case_id=cases[1]):
    changed = next_opened(resumed).changed
    assert changed.case_id == cases[1]
print("watched:", changed.event.kind, v1.CaseState.Name(changed.state))
client.close()

client = Client(settings["endpoints"], ca, cert, key, "en", 90)
pages = [[case.case_id for case in page.cases] for page in client.pages(v1.ListCasesRequest(page_size=1))]
print("pages:", sum(pages.count([case]) for case in cases))
[scan] = client.call(v1.ListScansRequest(case_id=cases[0])).scans
assert client.download(scan.files[0].id) == client.download(file_id=file.id) == content
print("file:", scan.files[0].name, len(content))
client.close()

# This program holds the port, and does not listen on it.
with socket.socket() as silent:
    silent.bind(("127.0.0.1", 0))
    endpoint = f"127.0.0.1:{silent.getsockname()[1]}"
    client = Client(endpoints=[endpoint], ca=ca, cert=cert, key=key, language="ru", patience=0)
    # Both outcomes are true of a request that reached no node.
    print("worth a retry:", failure(client, application(file)).startswith(("NotApplied", "OutcomeUnknown")))
    client.close()
