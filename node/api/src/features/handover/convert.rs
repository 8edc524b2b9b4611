//! Converts transfer registers, document sets and inbox entries to protobuf, to texts for a case's history,
//! and to the JSON that a channel sends.

use crate::{
    event_text::{EventText, event_text},
    failure::{Failure, Language},
    features::cases::convert::{deadline, stamp_actor, summary},
    wire::{Converted, WireEnum, file_ref, timestamp, to_wire, wire_enum},
};
use okno_application::Answers;
use okno_domain::{
    case::{
        Case, CaseFee, FeeStatus,
        handover::HandoverEvent,
        inbox::ReviewResult,
        set::{Gap, Set, SetDocument},
    },
    catalogue::Dated,
    catalogue::Service,
    file::FileRef,
    transfer::{Line, LineStatus, Purpose, State, Transfer},
};
use okno_proto::v1;
use serde_json::{Value, json};

pub fn purpose_from(value: i32) -> Converted<Purpose> {
    Purpose::from_number(value)
        .ok_or_else(|| Failure::field("purpose", "неизвестное назначение", "expected a TransferPurpose"))
}

wire_enum! { Purpose = v1::TransferPurpose { Sets, Unclaimed, Office }, Unspecified => Sets }

wire_enum! {
    LineStatus = v1::TransferLineState {
        Listed, Out, ResultBack, RefusalBack, PapersBack, Returned, Astray, Delivered,
    }, Unspecified = Off
}

wire_enum! { State = v1::TransferState { Open, HandedOver, Closed, Cancelled } }

/// Converts a transfer register, omitting its lines.
pub fn transfer(transfer: &Transfer) -> v1::Transfer {
    let root = transfer.head();
    let lines = transfer.lines();
    let count = |count: usize| u32::try_from(count).unwrap_or(u32::MAX);
    let handed = root.handed.as_ref();
    v1::Transfer {
        transfer_id: transfer.id().to_owned(),
        office: transfer.office().to_owned(),
        number: root.number.clone(),
        authority: transfer.destination().map_or_else(|| root.authority.clone(), |_| String::new()),
        to_office: transfer.destination().unwrap_or_default().to_owned(),
        purpose: to_wire(&root.purpose),
        state: to_wire(&transfer.state()),
        opened_at: root.opened.as_ref().and_then(|stamp| timestamp(stamp.at_ms)),
        opened_by: root.opened.as_ref().and_then(stamp_actor),
        lines: Vec::new(),
        cases: count(lines.len()),
        out: count(lines.iter().filter(|line| line.stands == LineStatus::Out).count()),
        print: transfer.print().map(|print| file_ref(&print.file)),
        handed_over_at: handed.and_then(|handed| timestamp(handed.stamp.at_ms)),
        given_by: handed.map(|handed| handed.given_by.clone()).unwrap_or_default(),
        taken_by: handed.map(|handed| handed.taken_by.clone()).unwrap_or_default(),
        scans: root.scans.iter().map(file_ref).collect(),
        settled: transfer.is_settled(),
    }
}

/// Returns why a case was put on the transfer register with an incomplete document set, or an empty string.
/// While the case is on this register, the reason comes from the case, because its set may have been
/// completed since.
pub fn incomplete_reason<'a>(
    transfer: &Transfer,
    line: &'a Line,
    case: &'a Case,
    catalogue: Dated<'_>,
) -> &'a str {
    let own = case.placement().is_some_and(|placement| placement.transfer == transfer.id());
    if own { case.incomplete_reason(catalogue) } else { &line.reason }
}

pub fn line(transfer: &Transfer, line: &Line, case: &Case, catalogue: Dated<'_>) -> v1::TransferLine {
    v1::TransferLine {
        case: Some(summary(case)),
        state: to_wire(&line.stands),
        since: timestamp(line.since_ms),
        reason: incomplete_reason(transfer, line, case, catalogue).to_owned(),
        authority_deadline: case.head().due.as_ref().map(|due| deadline(&due.deadlines.execution)),
        tasks: Vec::new(),
    }
}

/// Returns what must be done before a case leaves on a register with this purpose.
pub fn tasks_before(purpose: Purpose, case: &Case, catalogue: Dated<'_>, level: u32) -> Vec<v1::CaseTask> {
    if purpose != Purpose::Sets {
        return Vec::new();
    }
    let mut tasks = case.tasks_before_sending(catalogue, level);
    tasks.extend(case.gap_since_listing(catalogue));
    tasks.iter().map(|task| crate::features::cases::tasks::described(case, task, catalogue)).collect()
}

/// Returns the catalogue's name for a document kind, or the kind's code if it is not listed.
fn kind_name<'a>(service: &'a Service, kind: &'a str, language: Language) -> &'a str {
    service.document(kind).map_or(kind, |listed| listed.name.of(language == Language::English))
}

/// Returns a document's name. If the service does not list its kind, the officer's note is used.
pub fn document_name<'a>(
    case: &'a Case,
    service: &'a Service,
    document: &'a SetDocument,
    language: Language,
) -> &'a str {
    let own = case.documents().find(|own| own.number == document.number);
    let noted = own.filter(|own| !own.note.is_empty() && service.document(&own.kind).is_none());
    noted.map_or_else(|| kind_name(service, &document.kind, language), |own| &own.note)
}

pub fn gaps(gaps: &[Gap], service: &Service, language: Language) -> Vec<v1::SetGap> {
    let gap = |gap: &Gap| v1::SetGap {
        kind: gap.kind.clone(),
        name: kind_name(service, &gap.kind, language).to_owned(),
        lack: gap.lack.name().to_owned(),
    };
    gaps.iter().map(gap).collect()
}

pub fn set_document(
    case: &Case,
    document: &SetDocument,
    service: &Service,
    language: Language,
) -> v1::SetDocument {
    let files = document.files.iter().map(|one| v1::SetFile {
        file: Some(file_ref(&one.file)),
        signatures: one.signatures.iter().map(file_ref).collect(),
    });
    v1::SetDocument {
        number: document.number,
        kind: document.kind.clone(),
        name: document_name(case, service, document, language).to_owned(),
        form: to_wire(&document.form),
        sheets: document.sheets,
        reference: document.reference.clone(),
        files: files.collect(),
    }
}

/// Builds the JSON body of an outbound request that carries a document set
/// (`docs/administrator/handover.md`). Connectors rely on this format, so keys may only be added.
pub fn set_body(
    case: &Case,
    (service, agreement): (&Service, Option<&okno_domain::catalogue::agreement::Agreement>),
    set: &Set,
    (answers, fee): (Option<Answers>, Option<CaseFee>),
    reason: &str,
) -> Vec<u8> {
    let file = |file: &FileRef| {
        json!({
            "id": file.id.to_string(),
            "size": file.size,
            "media_type": file.media.name(),
            "pages": file.pages,
            "name": file.name,
        })
    };
    let (number, mut count) =
        (case.head().public_number().map(|number| number.to_string()).unwrap_or_default(), 0);
    let documents = set.documents.iter().map(|document| {
        let files = document.files.iter().map(|one| {
            let mut told = file(&one.file);
            told["signatures"] = one.signatures.iter().map(file).collect();
            count += 1;
            if let Some(name) = agreement
                .and_then(|agreement| agreement.file_name(&number, &document.kind, count, one.file.media))
            {
                for at in 0..one.signatures.len() {
                    told["signatures"][at]["name"] =
                        if at == 0 { format!("{name}.sig") } else { format!("{name}.{}.sig", at + 1) }.into();
                }
                told["name"] = name.into();
            }
            told
        });
        json!({
            "number": document.number,
            "kind": document.kind,
            "name": document_name(case, service, document, Language::Russian),
            "form": document.form.name(),
            "sheets": document.sheets,
            "reference": document.reference,
            "files": files.collect::<Value>(),
        })
    });
    let applicants = case.applicants().map(|applicant| {
        Value::Object(applicant.fields().into_iter().map(|(key, value)| (key, value.into())).collect())
    });
    let lacking = set.gaps.iter().map(|gap| json!({ "kind": gap.kind, "lack": gap.lack.name() }));
    let fee = fee.map(|fee| {
        let status = match fee.status {
            FeeStatus::Unknown | FeeStatus::Unassessed => "unknown",
FeeStatus::Due => "due",
            FeeStatus::Exempt => "exempt",
            FeeStatus::Paid => "paid",
            FeeStatus::Unchecked => "unchecked",
        };
        json!({ "kopecks": fee.kopecks, "status": status, "exemption": fee.exemption, "reference": fee.reference })
    });
    let root = case.head();
    let body = json!({
        "format": 1,
        "case_id": case.id(),
        "number": root.public_number().map(|number| number.to_string()).unwrap_or_default(),
        "office": root.office,
        "service": service.code,
        "authority": service.authority,
        "department": service.details.department,
        "edition": case.edition().map_or(0, |edition| edition.number),
        "answers": answers,
        "fee": fee,
        "accepted_on": root.due.as_ref().map(|due| due.accepted_on.to_string()).unwrap_or_default(),
        "applicants": applicants.collect::<Value>(),
        "documents": documents.collect::<Value>(),
        "lacking": lacking.collect::<Value>(),
        "reason": if set.gaps.is_empty() { "" } else { reason },
    });
    body.to_string().into_bytes()
}

pub fn describe(event: &HandoverEvent, language: Language) -> EventText {
    let lacking = |label: &str, reason: &str| match reason {
        "" => String::new(),
        reason => format!("; {label}: {reason}"),
    };
    let (incomplete_ru, incomplete_en) = ("комплект неполон", "the set is incomplete");
    match event {
        HandoverEvent::Placed(placement) => {
            let (russian, english) = match placement.stands {
                LineStatus::Off | LineStatus::Astray => ("дело исключено", "the case was taken off"),
                LineStatus::Listed => ("дело внесено", "the case was put on it"),
                LineStatus::Out if placement.purpose == Purpose::Office => {
                    ("документы переданы курьеру", "a courier has the paper")
                }
                LineStatus::Delivered => ("документы доставлены", "the paper was delivered"),
                LineStatus::Out => ("комплект у ведомства", "the authority has the set"),
                LineStatus::ResultBack => ("вернулся результат", "a result has come back"),
                LineStatus::RefusalBack => ("вернулся отказ", "a refusal has come back"),
                LineStatus::PapersBack => ("вернулись документы", "the papers have come back"),
                LineStatus::Returned => {
                    ("результат возвращён в ведомство", "the result went back to the authority")
                }
            };
            let reason = if placement.stands == LineStatus::Listed { placement.reason.as_str() } else { "" };
            event_text(
                "placed",
                language,
                format!("Реестр № {}: {russian}{}", placement.number, lacking(incomplete_ru, reason)),
                format!("register {}: {english}{}", placement.number, lacking(incomplete_en, reason)),
                [
                    ("transfer", placement.transfer.clone()),
                    ("stands", placement.stands.name().to_owned()),
                    ("reason", reason.to_owned()),
                ],
            )
        }
        HandoverEvent::Located(located) => crate::features::region::convert::describe(located, language),
        HandoverEvent::Received(receipt) => event_text(
            "set_received",
            language,
            "Ведомство подтвердило получение комплекта".to_owned(),
            "the authority confirmed the receipt of the set".to_owned(),
            [("sent_by_step", receipt.sent_by_step.to_string())],
        ),
        HandoverEvent::SetSent(sending) => event_text(
            "set_sent",
            language,
            format!("Комплект отправлен в электронном виде{}", lacking(incomplete_ru, &sending.reason)),
            format!("the set was sent electronically{}", lacking(incomplete_en, &sending.reason)),
            [
                ("asking", sending.asking.to_string()),
                ("files", sending.files.len().to_string()),
                ("reason", sending.reason.clone()),
            ],
        ),
        HandoverEvent::Reviewed(review) => match &review.verdict {
            ReviewResult::PapersAsked { what, until } => event_text(
                "papers_asked",
                language,
                format!("У заявителя запрошены документы до {}: {what}", until.strftime("%d.%m.%Y")),
                format!("papers were asked for until {until}: {what}"),
                [("what", what.clone()), ("until", until.to_string())],
            ),
            ReviewResult::Refused { reason } => event_text(
                "application_refused",
                language,
                format!("Причина отказа в приёме: {reason}"),
                format!("the application was refused: {reason}"),
                [("reason", reason.clone())],
            ),
        },
    }
}
