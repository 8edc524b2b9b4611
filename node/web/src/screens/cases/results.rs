//! Which result files leave with a case's decision, and the required requests that cannot be sent.

use super::{catalogue::Catalogue, documents};
use crate::{prelude::*, screens::scans::case::RESULT, visit::DELIVERIES_LEVEL};
use axum::extract::RawForm;
use okno_client::v1::CaseState;

/// The name of the boxes that tick result documents. A form that has them also posts it empty.
const NAMED: &str = "named";

pub fn routes() -> Pages {
    Pages::new().route("/cases/{id}/result-files", CLERKS, post(name)).route(
        "/cases/{id}/waive",
        CLERKS,
        post(waive),
    )
}

fn is_possible(signed: &SignedIn, case: &v1::Case) -> bool {
    signed.has_level(DELIVERIES_LEVEL) && !signed.visit.is_offline() && !case.blocked
}

/// Renders a box for each result document that may leave with a decision.
fn boxes(
    signed: &SignedIn,
    case: &v1::Case,
    catalogue: &Catalogue,
    is_ticked: impl Fn(&v1::Document) -> bool,
) -> Html {
    let l = signed.l;
    let files = Vec::from_iter(
        case.documents.iter().filter(|one| one.kind == RESULT && (one.unnamed || !one.superseded)),
    );
    html! { @if is_possible(signed, case) && !files.is_empty() {
        fieldset {
            legend { (l.t("Что выдать с решением", "What leaves with the decision")) }
            input type="hidden" name=(NAMED) value="";
            @for one in files {
                label.one {
                    input type="checkbox" name=(NAMED) value=(one.number) checked[is_ticked(one)];
                    "№ " (one.number) ": " (documents::name(l, catalogue, one))
                    @for text in [&one.reference, &one.note] { @if !text.is_empty() { ", " (text) } }
                }
            }
        }
    } }
}

/// Renders the boxes of a step's form. A file that was attached before a refusal may grant the service, so it is not ticked. Where
/// files cannot be named, the clerk must confirm that it is the refusal.
pub fn step_boxes(signed: &SignedIn, step: &str, case: &v1::Case, catalogue: &Catalogue) -> Html {
    let has_file = case.documents.iter().any(|one| one.kind == RESULT && !one.superseded);
    html! {
        @if ["receive-result", "receive-refusal"].contains(&step) { (boxes(signed, case, catalogue, |_| step == "receive-result")) }
        @if step == "receive-refusal" && has_file && !is_possible(signed, case) {
            p.note role="status" { (signed.l.t(
                "В деле есть файл результата, и он может быть выдан вместе с отказом. Если это не сам отказ, сначала вычеркните его или внесите отказ позже.",
                "The case has a result file, which may leave with the refusal. Unless it is the refusal itself, strike it first, or enter the refusal later.",
            )) }
            label.one {
                input type="checkbox" required;
                (signed.l.t("Файл результата в деле — это сам отказ", "The case's result file is the refusal itself"))
            }
        }
    }
}

/// Renders the form that changes the files of the decision in force. It is open while one of them is withheld, and for a refusal,
/// which may have taken a file that grants the service.
pub fn form(signed: &SignedIn, case: &v1::Case, catalogue: &Catalogue) -> Html {
    let (l, boxes) = (signed.l, boxes(signed, case, catalogue, |one| !one.unnamed));
    let is_decided = matches!(
        case.state(),
        CaseState::ResultReceived | CaseState::Refused | CaseState::ReadyForIssue | CaseState::Unclaimed
    );
    html! { @if is_decided && !crate::ui::is_blank(&boxes) {
        details #result-files.unprinted open[case.outcome() == v1::CaseOutcome::Refusal || case.documents.iter().any(|one| one.unnamed)] {
            summary { (l.t("Файлы решения", "The decision's files")) }
            form method="post" action={ "/cases/" (case.case_id) "/result-files" } {
                (request())
                (boxes)
                button { (l.t("Сохранить отметки", "Save the ticks")) }
            }
        }
    } }
}

/// Names the documents that a posted form has ticked, if it had the boxes.
pub async fn name_ticked(
    signed: &SignedIn,
    id: &str,
    meta: Option<v1::RequestMeta>,
    posted: &[(String, String)],
) -> PageResult<()> {
    let ticks = Vec::from_iter(posted.iter().filter(|(name, _)| name == NAMED));
    if !ticks.is_empty() {
        let documents = ticks.iter().filter_map(|(_, number)| number.parse().ok()).collect();
        signed.call(v1::NameResultRequest { meta, case_id: id.to_owned(), documents }).await?;
    }
    Ok(())
}

async fn name(signed: SignedIn, Path(id): Path<String>, RawForm(body): RawForm) -> PageResult<Redirect> {
    let posted: Vec<(String, String)> = serde_urlencoded::from_bytes(&body).unwrap_or_default();
    name_ticked(&signed, &id, forms::meta(Fields::read(&body).get("request"), 0), &posted).await?;
    Ok(page::saved(&format!("/cases/{id}#documents")))
}

/// Renders a note on each required request that cannot be sent, with the head's form to waive it.
pub fn unsendable(signed: &SignedIn, case: &v1::Case) -> Html {
    let l = signed.l;
    let kinds = case.obligations.iter().flat_map(|owed| &owed.unsendable_requests).filter(|_| !case.blocked);
    html! { @for (n, kind) in kinds.enumerate() {
        div.note.unsendable {
            p {
                (l.t("Услуга требует запроса, который сейчас нельзя отправить. Запишите запрос письмом с такой темой и внесите ответ, или обратитесь к руководителю: ",
                    "The service requires a request that cannot be sent now. Record a letter with this subject and its answer, or ask a head: "))
                strong { (kind.name.as_ref().map_or(&kind.code, |name| &name.ru)) }
            }
            @if is_possible(signed, case) && signed.is(crate::roles::Role::Head) {
                form.inline method="post" action={ "/cases/" (case.case_id) "/waive" } {
                    (request())
                    input type="hidden" name="kind" value=(kind.code);
                    (field(Field { name: "reason", id: &format!("waive-{n}"), label: l.t("Почему он не нужен", "Why it is not needed"), required: true, ..Field::default() }))
                    button.second { (l.t("Продолжить без запроса", "Go on without the request")) }
                }
            }
        }
    } }
}

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
struct Waiver {
    request: String,
    kind: String,
    reason: String,
}

async fn waive(signed: SignedIn, Path(id): Path<String>, Form(form): Form<Waiver>) -> PageResult<Redirect> {
    let meta = forms::meta(&form.request, 0);
    signed
        .call(v1::WaiveRequestRequest { meta, case_id: id.clone(), kind: form.kind, reason: form.reason })
        .await?;
    Ok(page::saved(&format!("/cases/{id}")))
}
