"""A portal that takes one application to its result, and may be restarted: portal.py CONTEXT OFFICE WORDS ORDER SCAN"""

import sys
from datetime import UTC, datetime, timedelta
from pathlib import Path

from okno import Client, v1

context, office, words, order, scan = sys.argv[1:]
client = Client.from_context(context)

# 1. Find the service and its form. A real portal builds its page from `form.schema_json`.
service = (client.call(v1.ListServiceSummariesRequest(query=words)).services or sys.exit("no such service"))[0].code
form = client.call(v1.GetServiceRequest(code=service, with_schema=True))
checked = client.call(v1.CheckAnswersRequest(service=service, answers_json=form.example_json))
if checked.problems:
    sys.exit("\n".join(f"{one.path}: {one.code}: {one.message}" for one in checked.problems))

# 2. Submit the application under the portal's own order number.
person = v1.Person(name=v1.PersonName(last_name="Посетителев", first_name="Пример"), snils="112-233-445 95")
application = v1.OpenCaseRequest(office=office, service=service, applicants=[v1.Applicant(person=person)])
application.answers_json, application.edition = checked.answers_json, form.service.edition
entry = v1.AddDocumentRequest(kind="passport", form=v1.DOCUMENT_FORM_COPY, sheets=1)
files = [v1.SubmittedDocument(entry=entry, files=[client.upload(Path(scan).name, Path(scan).read_bytes())])]
sent = client.call(v1.SubmitApplicationRequest(key=order, keep_existing=True, application=application, documents=files))
read = client.call(v1.GetCaseRequest(case_id=sent.case_id))

# 3. Report the payment, and book the first free visit unless the order has one.
if due := read.case.obligations.unpaid_kopecks:
    client.call(v1.RecordFeeRequest(case_id=sent.case_id, reference=f"{order}-1", paid_kopecks=due))
days = (str(datetime.now(UTC).date() + timedelta(days=n)) for n in range(1, 15))
slots = (slot for day in days for slot in client.call(v1.ListSlotsRequest(office=office, service=service, day=day)).slots)
booked = {one.reference for page in client.pages(v1.ListBookingsRequest(office=office)) for one in page.bookings}
if order not in booked and (slot := next(slots, None)):
    client.call(v1.BookSlotRequest(office=office, service=service, slot=slot, reference=order, purpose=v1.VISIT_PURPOSE_APPLY))
print("submitted", sent.case_id, *sent.warnings, flush=True)

# 4. Follow the case until it is ready or has ended, and fetch the result with its signatures.
state, updates = read.case.state, client.watch_cases(read.meta.resume_token, sent.case_id)
while state < v1.CASE_STATE_READY_FOR_ISSUE:
    state = next(updates).changed.state
case = client.call(v1.GetCaseRequest(case_id=sent.case_id)).case
print(v1.CaseState.Name(case.state), v1.CaseOutcome.Name(case.outcome))
results = {one.number for one in case.documents if one.kind == "result" and case.state != v1.CASE_STATE_WITHDRAWN}
listed = client.call(v1.ListScansRequest(case_id=sent.case_id))
if results.intersection(listed.withheld_documents):
    raise SystemExit("the result's files are withheld: the grant may lack read-results")
for found in (one for one in listed.scans if one.document in results):
    for file in found.files:
        print("result", file.name, len(client.download(file.id)))
    for one in found.signatures:
        print("signature", v1.SignatureCheck.Name(one.check), len(client.download(one.file.id)))
