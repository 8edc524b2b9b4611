"""An authority's system that decides every case that reaches it, and may be restarted: authority.py CONTEXT"""

import sys
import time

from okno import Client, Refused, v1

RELIST_SECONDS = 300

client = Client.from_context(sys.argv[1])


def decide(case_id: str) -> None:
    case = client.call(v1.GetCaseRequest(case_id=case_id)).case
    if case.state != v1.CASE_STATE_AT_AUTHORITY:
        return
    scans = client.call(v1.ListScansRequest(case_id=case_id)).scans
    contents = [client.download(file.id, case_id) for scan in scans for file in scan.files]
    if not contents:
        print("skipped", case_id, "it has no scans, or the grant lacks read-scans", flush=True)
        return

    # An interrupted run may have added the result's document, or also its file.
    reference = f"Р-{case.number}"
    entry = v1.AddDocumentRequest(case_id=case_id, kind="result", form=v1.DOCUMENT_FORM_ORIGINAL, sheets=1, reference=reference)
    earlier = (one.number for one in case.documents if (one.kind, one.reference) == ("result", reference))
    document = next(earlier, 0) or client.call(entry).document_number
    if all(scan.document != document for scan in scans):
        result = client.upload("решение.xml", f'<decision case="{case.number}"/>'.encode())
        client.call(v1.AddScanRequest(case_id=case_id, document=document, files=[result]))
    client.call(v1.AdvanceCaseRequest(case_id=case_id, receive_result=v1.ReceiveResultStep(reference=reference)))
    print("decided", case.number, *map(len, contents), flush=True)


def try_to_decide(case_id: str) -> None:
    try:
        decide(case_id)
    except Refused as refusal:
        # The case was blocked, withdrawn or erased meanwhile. Its next change brings it back.
        print("skipped", case_id, refusal, flush=True)


# List what waits, and follow the changes from the moment of the first page. A wider grant sends no event, so list again at times.
waiting = v1.CaseFilter(office=v1.CaseFilter.OfficeFilter(state=v1.CASE_STATE_AT_AUTHORITY))
while True:
    token, until = "", time.monotonic() + RELIST_SECONDS
    for page in client.pages(v1.ListCasesRequest(filter=waiting)):
        token = token or page.meta.resume_token
        for summary in page.cases:
            try_to_decide(summary.case_id)
    with client.watch_cases(token) as updates:
        for update in updates:
            if update.changed.state == v1.CASE_STATE_AT_AUTHORITY:
                try_to_decide(update.changed.case_id)
            if time.monotonic() > until:
                break
