//! The transfer of cases to authorities and other offices, and the office's inbox (R-C4, R-C17).
//!
//! `overview` lists waiting cases and unfinished transfer registers, `register` shows one register, `inbox`
//! lists electronic applications, and `case` renders the related panels on a case's page.
//! `offices` has what only registers between offices need, and `courier` the courier's pages. `undo` takes back a
//! barcode scan.

pub mod case;
mod courier;
mod inbox;
mod offices;
mod overview;
mod register;
mod undo;

use crate::{prelude::*, screens::cases};
use axum::http::StatusCode;
use okno_client::v1::{CaseOutcome, TransferLineState, TransferPurpose, TransferState};

pub fn routes() -> Pages {
    Pages::new()
        .merge(overview::routes())
        .merge(register::routes())
        .merge(undo::routes())
        .merge(inbox::routes())
        .merge(offices::routes())
        .merge(courier::routes())
        .merge(case::routes())
}

/// The outcome of the last scanned case number. Refusals are also reported this way, on a fresh page with an
/// empty field, because a barcode scanner would otherwise append the next number to the previous one.
#[derive(Default)]
struct ScanOutcome {
    /// The message to display, as (succeeded, text). `None` if no case number was scanned.
    note: Option<(bool, String)>,
    /// The state of the "Ready to hand out at once" checkbox, which is preserved between scans.
    ready: bool,
    /// The scan, if it can be taken back.
    undo: Option<undo::Scan>,
    /// The form for the originals that have not come with the scanned case.
    originals: Option<Html>,
}

impl ScanOutcome {
    /// Converts a call's success or refusal into a message. Other errors are returned, so that the script can
    /// retry temporary failures.
    fn of(l: Language, typed: &str, done: PageResult<String>) -> PageResult<Self> {
        let note = match done {
            Ok(text) => (true, text),
            Err(error) if error.status == StatusCode::UNPROCESSABLE_ENTITY => {
                let number: String = typed.trim().chars().take(40).collect();
                (false, format!("{}: {}", labels::number(&number), refusal_text(l, &error)))
            }
            Err(error) => return Err(error),
        };
        Ok(Self { note: Some(note), ..Self::default() })
    }

    fn render(&self, l: Language) -> Html {
        html! { @if let Some((good, words)) = &self.note {
            div #said { (note(l, *good, words)) @if let Some(scan) = &self.undo { (scan.button(l)) } }
            @if let Some(form) = &self.originals { (form) }
        } }
    }
}

fn refusal_text(l: Language, error: &PageError) -> String {
    let detail = |name: &str| error.details.get(name).map_or("", String::as_str);
    match error.reason.as_str() {
        reason::CASE_ON_TRANSFER => {
            format!("{} {}", l.t("уже в реестре №", "already on register"), detail("transfer"))
        }
        reason::CASE_NOT_ON_TRANSFER if !error.details.contains_key("state") => format!(
            "{}. {}",
            error.text,
            l.t(
                "Если оно пришло из ведомства, отметьте его на странице «Передача»",
                "If it came from an authority, check it off on the page of transfers",
            )
        ),
        reason::SET_INCOMPLETE => l
            .t(
                "комплект неполон, дело не внесено. Дополните его или укажите причину в его строке ниже",
                "the set is incomplete and was not added. Complete it, or give a reason in its row below",
            )
            .to_owned(),
        reason::CASE_STEP_IMPOSSIBLE if detail("state") == "suspended" => l
            .t("дело приостановлено, сначала возобновите его", "the case is suspended: resume it first")
            .to_owned(),
        reason::FIELD_INVALID if !detail("case").is_empty() => l
            .t("это не номер дела, или в нём ошибка", "this is no case number, or there is a mistake in it")
            .to_owned(),
        _ => error.text.clone(),
    }
}

/// Renders the case number field that a barcode scanner types into.
fn scanner_field(l: Language) -> Html {
    field(Field {
        name: "case",
        label: l.t("Номер дела или штрихкод", "Case number or barcode"),
        required: true,
        focus: true,
        digits: true,
        ..Field::default()
    })
}

/// The fields of [`return_form`], which records that a case has returned from the authority.
#[derive(Debug, Deserialize, Default)]
#[serde(default)]
struct ReturnForm {
    request: String,
    case: String,
    refusal: String,
    reference: String,
    ready: String,
}

fn return_form(l: Language, action: &str, scan: &ScanOutcome) -> Html {
    html! {
        form #back.panel.unprinted method="post" action=(action) {
            h2 { (l.t("Пришло из ведомства", "Back from the authority")) }
            (request())
            div.scanner { (scanner_field(l)) button { (l.t("Отметить", "Check off")) } }
            label.tick { input type="checkbox" name="ready" checked[scan.ready]; (l.t("Сразу готово к выдаче", "Ready to hand out at once")) }
            details {
                summary { (l.t("Отказ или реквизиты: заполните до сканирования", "Refusal or reference: fill in before scanning")) }
                div.row {
                    (field(Field { name: "refusal", label: l.t("Причина, если ведомство отказало", "Reason, if the authority refused"), ..Field::default() }))
                    (field(Field { name: "reference", label: l.t("Номер и дата документа", "Number and date of the document"), ..Field::default() }))
                }
            }
        }
    }
}

/// Records a case's return from the authority on a transfer register. If `transfer_id` is empty, the register
/// on which the case was sent is used.
async fn check_off(signed: &SignedIn, transfer_id: &str, back: ReturnForm) -> PageResult<ScanOutcome> {
    let (l, ready) = (signed.l, !back.ready.is_empty());
    let outcome = if back.refusal.trim().is_empty() { CaseOutcome::Result } else { CaseOutcome::Refusal };
    let request = v1::CheckOffCaseRequest {
        meta: forms::meta(&back.request, 0),
        transfer_id: transfer_id.to_owned(),
        case: back.case.clone(),
        outcome: outcome.into(),
        reason: back.refusal.clone(),
        reference: back.reference.clone(),
        make_ready: ready,
        without_register: true,
    };
    let answer = match signed.call(request).await {
        Ok(answer) => answer,
        Err(error) => return Ok(ScanOutcome { ready, ..ScanOutcome::of(l, &back.case, Err(error))? }),
    };
    let listed = answer.line.as_ref().and_then(|line| line.case.as_ref());
    let case = cases::case(signed, listed.map_or(&answer.case_id, |case| &case.case_id)).await?;
    let number = labels::number(&case.number);
    let (text, undo) = match answer.transfer.as_ref().zip(answer.line.as_ref()) {
        Some((transfer, line)) => {
            let rest = match transfer.to_office.is_empty() {
                true => l.t("осталось у ведомства:", "still out:"),
                false => l.t("ещё в пути:", "on the way:"),
            };
            let (state, register) = (line_label(l, line.state()).to_lowercase(), l.t("Реестр №", "Register"));
            let text = format!("{number}: {state}. {register} {}, {rest} {}", transfer.number, transfer.out);
            (text, undo::Scan::of(signed, &answer, transfer_id.is_empty(), ready))
        }
        None => {
            let state = labels::case(l, case.state()).to_lowercase();
            let text = match answer.decided {
                true => format!(
                    "{number}: {state}. {}",
                    l.t("Дело пришло без реестра", "The case came on no register")
                ),
                false => format!(
                    "{number}: {state}. {}",
                    l.t("Документы теперь в МФЦ", "The papers are in the centre now")
                ),
            };
            (text, undo::Scan::unlisted(signed, &case, answer.decided, ready))
        }
    };
    let is_from_authority = answer.transfer.is_none_or(|transfer| transfer.to_office.is_empty());
    let originals = is_from_authority.then(|| html! { (cases::tasks::before_hand_out(l, &case)) (cases::papers::not_arrived_form(signed, &case)) });
    Ok(ScanOutcome { note: Some((true, text)), ready, undo, originals })
}

fn title(l: Language, transfer: &v1::Transfer) -> String {
    let text = match transfer.purpose() {
        TransferPurpose::Unclaimed => l.t("Реестр невостребованных №", "Register of unclaimed results"),
        TransferPurpose::Sets | TransferPurpose::Office | TransferPurpose::Unspecified => {
            l.t("Реестр передачи №", "Transfer register")
        }
    };
    format!("{text} {}", transfer.number)
}

const fn state_label(l: Language, state: TransferState) -> &'static str {
    match state {
        TransferState::Open => l.t("Собирается", "Open"),
        TransferState::HandedOver => l.t("Передан", "Handed over"),
        TransferState::Closed => l.t("Закрыт", "Closed"),
        TransferState::Cancelled => l.t("Отменён", "Cancelled"),
        TransferState::Unspecified => "",
    }
}

const fn line_label(l: Language, state: TransferLineState) -> &'static str {
    match state {
        TransferLineState::Listed => l.t("В реестре", "Listed"),
        TransferLineState::Out => l.t("У ведомства", "Out"),
        TransferLineState::ResultBack => l.t("Получен результат", "Result back"),
        TransferLineState::RefusalBack => l.t("Получен отказ", "Refusal back"),
        TransferLineState::PapersBack => l.t("Документы вернулись", "Papers back"),
        TransferLineState::Returned => l.t("Возвращено в ведомство", "Returned to the authority"),
        TransferLineState::Delivered => l.t("Доставлено", "Delivered"),
        TransferLineState::Astray => l.t("Не передано: проверьте дело", "Not handed over: look at the case"),
        TransferLineState::Unspecified => l.t("Ждём ответа", "Awaited"),
    }
}

/// Formats the documents missing from a set as one line.
fn lacking(l: Language, gaps: &[v1::SetGap]) -> String {
    let names = gaps.iter().map(|gap| match gap.lack.as_str() {
        "original" => format!("{} ({})", gap.name, l.t("оригинал", "the original")),
        "scan" => format!("{} ({})", gap.name, l.t("скан", "its scan")),
        _ => gap.name.clone(),
    });
    format!("{} {}", l.t("Не хватает:", "Lacking:"), names.collect::<Vec<_>>().join("; "))
}

/// Renders what must be done before a set leaves.
fn open_tasks(l: Language, tasks: &[v1::CaseTask]) -> Html {
    html! { @for task in tasks { br; span.lacking { (cases::tasks::sentence(l, task)) } } }
}

/// Returns true if a case needs nothing before it goes on a register.
fn is_complete(case: &v1::ReadyCase) -> bool {
    case.gaps.is_empty() && case.tasks.is_empty()
}

fn case_link(case: &v1::CaseSummary) -> Html {
    html! { a href=(format!("/cases/{}", case.case_id)) { @if case.number.is_empty() { "—" } @else { (labels::number(&case.number)) } } }
}
