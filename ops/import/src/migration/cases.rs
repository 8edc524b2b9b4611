//! The rows of open cases.

use super::{
    Known, applicant,
    cells::{Cells, Choices, Written, YES_NO},
    known::only,
    moments::written_date,
};
use okno_proto::v1::{self, CaseState};
use std::sync::LazyLock;

/// The states. `true` marks a suspension in the office, and a document that is a refusal.
pub(super) static STATES: LazyLock<Choices<(CaseState, bool)>> = LazyLock::new(|| {
    use CaseState as S;
    Choices::new(&[
        (
            (S::Accepted, false),
            &[
                "принято",
                "принят",
                "принята",
                "зарегистрировано",
                "документы приняты",
                "принято в МФЦ",
                "ожидает отправки",
                "accepted",
            ],
        ),
        (
            (S::Interagency, false),
            &[
                "межведомственные запросы",
                "направлены межведомственные запросы",
                "межведомственный запрос",
                "межвед",
                "interagency",
            ],
        ),
        (
            (S::AtAuthority, false),
            &[
                "передано в ведомство",
                "в ведомстве",
                "направлено в ведомство",
                "отправлено в ведомство",
                "передано в орган",
                "передано в ОГВ",
                "на рассмотрении",
                "at authority",
            ],
        ),
        (
            (S::Suspended, false),
            &["приостановлено", "приостановлен", "приостановлена", "приостановка", "suspended"],
        ),
        ((S::Suspended, true), &["приостановлено в МФЦ"]),
        ((S::ResultReceived, false), &["получен результат", "результат получен", "result received"]),
        ((S::Refused, false), &["получен отказ", "отказано ведомством", "отказано", "отказ", "refused"]),
        (
            (S::ReadyForIssue, false),
            &[
                "готово к выдаче",
                "готов к выдаче",
                "готова к выдаче",
                "готово",
                "на выдаче",
                "к выдаче",
                "ожидает выдачи",
                "ожидается выдача",
                "ready for issue",
                "ready",
            ],
        ),
        ((S::ReadyForIssue, true), &["отказ готов к выдаче"]),
        ((S::Unclaimed, false), &["не востребовано", "невостребовано", "unclaimed"]),
        ((S::Unclaimed, true), &["отказ не востребован"]),
    ])
});
const CLOSED: [&str; 7] = ["выдан", "закрыт", "заверш", "отозван", "архив", "в архив", "issued"];

pub(super) fn state_label(row: &v1::CaseRow) -> String {
    STATES.label((row.state(), row.refusal || row.suspended_in_office))
}

fn until_column(state: CaseState) -> &'static str {
    if state == CaseState::Suspended { "suspended_until" } else { "keep_until" }
}

/// Returns the case's officer. Whoever accepted a case may have left since, so the case is taken without them.
fn officer(cells: &mut Cells, office: &str, known: &Known) -> String {
    let text = cells.optional("officer");
    if text.is_empty() {
        return text;
    }
    let works_here = |id: &str| {
        known.people.get(id).is_some_and(|one| {
            ["officer", "head"].contains(&one.role.as_str()) && one.offices.iter().any(|own| own == office)
        })
    };
    let mut found = known.people_names.find(&text);
    found.retain(|id| works_here(id));
    if found.is_empty() {
        let (ru, en) = known.people_names.suggestion(&text, works_here);
        cells.remark(
            "officer",
            &format!("в офисе нет такого специалиста, дело будет без исполнителя{ru}"),
            &format!("the office has no such officer, so the case is unassigned{en}"),
        );
        return String::new();
    }
    only(&found, cells, "officer")
}

pub(super) fn read(cells: &mut Cells, known: &Known) -> v1::CaseRow {
    let typed_state = cells.text("state").to_lowercase();
    let office = known.office(cells);
    if CLOSED.iter().any(|word| typed_state.starts_with(word)) {
        cells.offer("state");
        cells.fault("state", "закрытые дела не переносятся", "closed cases are not imported");
        // The row still counts in its office's totals.
        return v1::CaseRow { office, old_number: cells.text("old_number"), ..Default::default() };
    }
    let (state, variant) = cells.choice("state", &STATES).unwrap_or_default();
    if cells.text("service").is_empty() && cells.text("service_code").is_empty() {
        cells.missing("service");
    }
    let [accepted_on, state_since, deadline, decide_by, until] =
        ["accepted_on", "state_since", "deadline", "decide_by", until_column(state)]
            .map(|name| cells.date(name).map(|day| day.to_string()).unwrap_or_default());
    let has_reason = matches!(state, CaseState::Suspended | CaseState::Refused);
    for (name, applies) in [
        ("suspended_until", state == CaseState::Suspended),
        ("keep_until", state == CaseState::ReadyForIssue),
        ("reason", has_reason),
    ] {
        if !applies && !cells.optional(name).is_empty() {
            cells.remark(name, "в этом состоянии не переносится", "not imported in this state");
        }
    }
    let (applicant, others) = applicant::read(cells);
    if deadline.is_empty() {
        cells.remark(
            "deadline",
            "не указан и считается по каталогу",
            "none is given, so it follows from the catalogue",
        );
    }
    if state_since.is_empty() && state != CaseState::Accepted {
        cells.remark(
            "state_since",
            "не указана и будет днём переноса",
            "none is given, so it is the day of the import",
        );
    }
    v1::CaseRow {
        old_number: cells.text("old_number"),
        service: known.service(cells),
        applicant: Some(applicant),
        others,
        representative: applicant::representative(cells),
        accepted_on,
        state: state.into(),
        state_since,
        deadline,
        until,
        reason: cells.optional("reason"),
        refusal: variant && state != CaseState::Suspended,
        decide_by,
        suspended_in_office: variant && state == CaseState::Suspended,
        officer: officer(cells, &office, known),
        office,
        note: cells.text("note"),
        on_portal: cells.choice("on_portal", &YES_NO).unwrap_or(true),
    }
}

pub(super) fn write(case: v1::ExportedCase, known: &Known) -> Written {
    let row = case.row.unwrap_or_default();
    let mut cells = vec![
        ("state", state_label(&row)),
        (until_column(row.state()), written_date(&row.until)),
        ("old_number", row.old_number),
        ("office", row.office),
        ("service", known.services.title(&row.service)),
        ("service_code", row.service),
        ("accepted_on", written_date(&row.accepted_on)),
        ("state_since", written_date(&row.state_since)),
        ("deadline", written_date(&row.deadline)),
        ("decide_by", written_date(&row.decide_by)),
        ("reason", row.reason),
        ("officer", row.officer),
        ("on_portal", YES_NO.label(row.on_portal)),
        ("note", row.note),
        ("new_number", case.number),
    ];
    cells.extend(applicant::write(row.applicant.unwrap_or_default()));
    cells.extend(applicant::write_parties(row.others, row.representative));
    cells
}
