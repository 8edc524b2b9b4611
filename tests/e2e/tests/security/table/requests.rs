//! Builds a request for any method from its descriptor, by the names of its fields.
//!
//! A request must reach its method's access check, and must do no harm if it passes: it is a dry run, or it
//! names the entry `spare`, which no caller depends on.

use super::fixture::{AUTHORITY, DRAFT, Objects, REGISTER};
use okno_e2e::{channel::CHANNEL, cluster::shipped_catalogue, people::SERVICE};
use prost_reflect::{DynamicMessage, FieldDescriptor, Kind, MessageDescriptor};
use serde_json::{Map, Value, json};

/// The values of fields. A key is `<request>.<field>`, or else the name of a message type, or the name of a
/// text field, or `#<field>` for another scalar. `null` leaves the field unset.
pub struct Values(Map<String, Value>);

impl Values {
    pub fn of(objects: &Objects, upload: &str) -> Self {
        let Objects { office, case, file, ticket, booking, .. } = objects;
        let (id, number, slot) = (&case.case_id, &case.number, objects.slot.to_string());
        let mut calendars =
            shipped_catalogue().into_iter().filter(|file| file.path.starts_with("calendars/"));
        let calendar = calendars.next().expect("a shipped calendar");
        let person = json!({"person": {"name": {"last_name": "Примеров", "first_name": "Пример"},
            "birth_date": "1980-02-29", "snils": okno_e2e::people::snils(3),
            "identity": {"kind": "passport", "series": "0000", "number": "000003", "issued_on": "2010-03-01",
                "issued_by": "Вымышленным отделом"}}});
        let texts = json!({
            "case_id": id, "case": id, "number": number, "office": office, "window": "1", "to_window": "2",
            "complaint_id": objects.complaint, "transfer_id": objects.transfer,
            "file": file, "file_id": file, "signs": file, "service": SERVICE, "channel": CHANNEL,
            "register": REGISTER, "authority": AUTHORITY, "name": DRAFT, "form": "consent", "kind": "other",
            "day": ticket.day, "from": ticket.day, "to": ticket.day,
            "id": "spare", "code": "spare", "person_id": "spare", "principal": "operator/spare",
            "instance": "table", "run": "table", "column": "accepted", "answers_json": "{}",
        });
        let words = json!({
            "reason": "Проверка", "text": "Проверка", "subject": "Проверка", "answer": "Проверка",
            "complainant": "Примеров", "given_by": "Примеров", "taken_by": "Примерова",
        });
        let scalars = json!({
            "#dry_run": true, "#number": 1, "#document": 1, "#document_number": 3, "#print": 1, "#page": 1,
            "#sheets": 1, "#asking": 1, "#minutes": 5, "#oldest": 1, "#messages": 1, "#generation": 1,
            "#node_id": 99, "#year": ticket.day[..4].parse::<u32>().expect("a year"),
            "#text": "e30=", "#data": "eA==", "#template": "eA==", "#values": {"holder": "Примеров"},
        });
        let messages = json!({
            "Timestamp": slot,
            "TicketRef": {"day": ticket.day, "number": ticket.number},
            "BookingRef": {"day": booking.day, "code": booking.code},
            "Receipt": {"number": number, "code": objects.code},
            "AppointmentSubject": {"receipt": {"number": number, "code": objects.code}},
            "CaseFilter": {"office": {"office": office}},
            "EntityRef": {"kind": "case", "id": id},
            "NamedFile": {"id": file, "name": "скан.png"},
            "Upload": {"id": upload, "office": office, "size": 2, "name": "скан.png"},
            "Applicant": person,
            "WithdrawStep": {"reason": "Проверка"},
            "CaseRow": {"old_number": "spare", "office": office, "service": "spare", "applicant": person,
                "accepted_on": ticket.day, "state": "CASE_STATE_ACCEPTED"},
            "BookingRow": {"office": office, "slot": slot, "purpose": "VISIT_PURPOSE_APPLY", "service": "spare"},
            "AskBody": {"subject": "Проверка", "body": "eA=="},
            "BodyReference": {"holder": format!("case/{id}"), "number": 1, "sha256": format!("{}=", "A".repeat(43))},
            "KindRequest": {"kind": "spare"},
            "SignedSubject": {"kind": "decision", "number": 1},
            "QualityMarks": {"time": 5, "queue": 5, "staff": 5, "comfort": 5, "information": 5},
            "TelephoneCaller": {"phone": "+79990000000", "call": "table"},
            "ReportQuery": {"report": "cases", "from": ticket.day, "to": ticket.day},
        });
        let entries = json!({
            "AttachHello": {"workstation": objects.workstation, "office": office, "window": "1"},
            "ConnectorHello": {"channel": CHANNEL, "instance": "table", "software": "table"},
            "NewLetter": {"outside_id": id, "about": id, "kind": "notice", "body": "eA=="},
            "OutsideEvent": {"system": "spare", "id": "1", "ticket": "A1", "at": slot, "kind": "OUTSIDE_KIND_LEFT"},
            "CatalogueFile": {"path": calendar.path, "text": calendar.text},
            "Office": {"code": "spare", "name": "Запасной"},
            "Window": {"office": office, "number": "99"},
            "OfficePerson": {"person_id": "spare", "name": "Примеров Пример", "role": "officer"},
            "Register": {"code": "spare", "name": "Запасной", "columns": [{"code": "a", "name": "А", "kind": 1}]},
            "Grant": {"kind": "portal", "id": "spare"},
        });
        let reads = json!({
            "GetOffice.code": office, "GetService.code": SERVICE, "ExportService.code": SERVICE,
            "GetPerson.person_id": objects.officer, "GetSignatory.person_id": objects.officer,
            "GetFile.id": file, "GetFileContent.id": file, "GetSheet.file": objects.sheet,
            "GetRegisterEntry.number": objects.entry, "GetChannelBody.letter": 1,
            "ListBookings.day": booking.day, "ListAuditRecords.principal": null, "ListCallerCases.code": objects.code,
            "GetPicture.print": null, "SendAppointmentCode.phone": "+79990000000", "RenderTicket.number": ticket.number,
            "FindCaseStatus.query": number, "first_day": ticket.day, "last_day": ticket.day,
        });
        let writes = json!({
            "CorrectRegisterEntry.number": objects.entry, "StrikeRegisterEntry.number": objects.entry,
            "SearchRegion.filter": {"number": number},
            "RemoveWindow.number": "99", "PutQueueSettings.settings": {"office": office},
            "PutAccount.password": "запасной пароль 7 окон", "RevokeGrant.kind": "portal", "TransferLeader.to": 99,
            "AskChannels.code": "side", "ChooseNotices.email": "primer@example.org", "OpenCase.ticket": null,
            "CloseWindow.returned_ticket": null,
            "OpenCase.answers_json": null, "ReturnFile.id": file, "InviteMachine.code": "ABCD2345".repeat(3),
            "RestartConnector.name": "absent", "ReadSigned.signature": file, "ReadSigned.power_of_attorney": null, "FindIssuer.code": "000-001", "SubmitApplication.case_id": null,
            "SubmitApplication.application": {"office": office, "service": SERVICE, "applicants": [person]},
            "with_case_id": id, "means": "Письмом",
            "AssignCase.officer": objects.officer, "ListWork.filter": {"office": office},
            "RevokeStep.step_number": 999, "ExtendTerm.until": ticket.day, "ExtendTerm.ground": "Проверка",
            "CorrectDocument.document_number": 999, "StrikeDocument.document_number": 999,
            "ReviewApplication.refuse": {"reason": "Проверка"},
        });
        let privacy = json!({
            "record": "entry/spare/1", "request": "1/2000", "FindPersonRecords.person": "Запасной",
            "RetentionTerm": {"kind": "complaint", "term": "forever"},
            "PrivacySettings": {"operator_name": "Запасной", "operator_address": "Запасная, 1"},
            "ListErasures.sheets": true,
            "RegisterPrivacyRequest.kind": "access", "RegisterPrivacyRequest.reference": "1",
        });
        let document = json!({"entry": {"kind": "other", "form": 1, "sheets": 1}});
        let ledgers = json!({
            "SubmittedDocument": [document, document, document],
            "TakeStep.advance": {"case_id": id, "resume": {}},
            "CorrectBatch.correction": {"case_id": id, "applicants": [person], "reason": "Проверка"},
            "MoveCase.draft_id": id, "MovePapers.papers": 999, "MovePapers.to": 1,
            "ReturnResult.term": {"days": 1, "kind": 1},
            "CloseCaseTask.kind": "CASE_TASK_KIND_CALL", "ArrangeScan.discard_reason": null,
            "AttachSignedSheet.discard_reason": null,
        });
        let groups = [privacy, ledgers, texts, words, scalars, messages, entries, reads, writes];
        Self(
            groups
                .iter()
                .filter_map(Value::as_object)
                .flatten()
                .map(|(key, value)| (key.clone(), value.clone()))
                .collect(),
        )
    }

    fn value(&self, request: &str, field: &FieldDescriptor) -> Option<Value> {
        let key = match field.kind() {
            Kind::Message(message) if !field.is_map() => message.name().to_owned(),
            Kind::String => field.name().to_owned(),
            _ => format!("#{}", field.name()),
        };
        let named = self.0.get(&format!("{request}.{}", field.name())).or_else(|| self.0.get(&key));
        let value = match (named, field.kind()) {
            (Some(value), _) => value.clone(),
            // The first value after "unspecified". A list of values is a filter, and stays empty.
            (None, Kind::Enum(_)) if !field.is_list() => json!(1),
            (None, _) => Value::Null,
        };
        (!value.is_null()).then(|| if field.is_list() && !value.is_array() { json!([value]) } else { value })
    }

    /// Returns a request without `meta`.
    pub fn request(&self, message: &MessageDescriptor) -> DynamicMessage {
        let name = message.name().trim_end_matches("Request");
        let (mut fields, mut chosen) = (Map::new(), Vec::new());
        for field in message.fields() {
            let oneof = field.containing_oneof();
            if let Some(value) =
                self.value(name, &field).filter(|_| oneof.is_none() || !chosen.contains(&oneof))
            {
                fields.insert(field.name().to_owned(), value);
                chosen.push(oneof);
            }
        }
        let fields = Value::Object(fields);
        DynamicMessage::deserialize(message.clone(), fields.clone())
            .unwrap_or_else(|error| panic!("{name} {fields}: {error}"))
    }
}
