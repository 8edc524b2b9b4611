//! Where a case's papers are, in the same words for every reader, and the forms that move them.

use crate::{
    prelude::*,
    screens::{corrections::term, prints, region},
    visit::LEDGERS_LEVEL,
};
use okno_client::v1::PaperHolder;

pub fn routes() -> Pages {
    Pages::new()
        .route("/cases/{id}/papers", CLERKS, post(record))
        .route("/cases/{id}/papers/recall", CLERKS, post(recall))
        .route("/cases/{id}/papers/misprint", CLERKS, post(return_result))
        .route("/cases/{id}/papers/act", CLERKS, crate::routing::get(act))
}

pub fn place(l: Language, holder: PaperHolder) -> &'static str {
    match holder {
        PaperHolder::Centre => l.t("в МФЦ", "in the centre"),
        PaperHolder::Courier => l.t("в пути между офисами", "on the way between offices"),
        PaperHolder::Authority => l.t("в ведомстве", "with the authority"),
        PaperHolder::Kept => l.t("остаётся в ведомстве", "kept by the authority"),
        PaperHolder::Recipient => l.t("у заявителя", "with the applicant"),
        PaperHolder::Case => l.t("в связанном деле", "in a related case"),
        PaperHolder::Lost => l.t("числится утрата", "recorded as lost"),
        PaperHolder::Unknown | PaperHolder::Unspecified => l.t("место не записано", "not recorded"),
    }
}

/// Returns true if no office has the result.
pub fn is_result_away(owed: Option<&v1::Obligations>) -> bool {
    owed.iter().flat_map(|owed| &owed.papers).any(|one| {
        one.document == 0
            && matches!(one.holder(), PaperHolder::Authority | PaperHolder::Kept | PaperHolder::Lost)
    })
}

/// Renders a suspension's ground and the holder of each paper. It names no person.
pub fn whereabouts(l: Language, owed: Option<&v1::Obligations>) -> Html {
    let Some(owed) = owed else { return html! {} };
    html! {
        @if owed.suspension_ground.is_some() { p { (l.t("Основание: ", "Ground: ")) (labels::text(l, owed.suspension_ground.as_ref())) } }
        @if !owed.needed.is_empty() { p { (l.t("Что нужно: ", "What is needed: ")) (owed.needed) } }
        @if owed.correcting { p { (l.t("В результате нашли ошибку, ведомство её исправит.", "The result has a mistake, which the authority will correct.")) } }
        @for one in &owed.papers { p.paper { (one.name) " — " strong { (place(l, one.holder())) } } }
        @if owed.recalled { p { (l.t("МФЦ ждёт возврата документов из ведомства.", "The centre awaits the papers' return from the authority.")) } }
    }
}

/// Renders a box for each paper, which [`ticked`] reads.
pub fn boxes<'a>(
    case: &v1::Case,
    papers: impl Iterator<Item = &'a v1::Paper>,
    is_ticked: impl Fn(&v1::Paper) -> bool,
) -> Html {
    html! {
        @for one in papers {
            @let row = case.documents.iter().find(|row| row.number == one.document && !row.reference.is_empty());
            label.one { input type="checkbox" name={ "paper." (one.document) } value="1" checked[is_ticked(one)]; (one.name) @if let Some(row) = row { ", " (row.reference) } }
        }
    }
}

pub fn ticked<'a>(names: impl Iterator<Item = &'a String>) -> Vec<u32> {
    names.filter_map(|name| name.strip_prefix("paper.")?.parse().ok()).collect()
}

fn move_form(l: Language, case: &v1::Case, owed: &v1::Obligations, seen: u32) -> Html {
    use PaperHolder::{Authority, Centre, Kept, Lost, Recipient};
    let first = owed
        .papers
        .iter()
        .filter(|one| one.due && (one.document > 0 || one.holder() == Authority || owed.correcting))
        .min_by_key(|one| one.holder);
    let usual = match first.map(v1::Paper::holder) {
        Some(Centre) if super::documents::accepts_documents(case.state()) => Authority,
        Some(Centre) => Recipient,
        _ => Centre,
    };
    let ways = [
        (Centre, l.t("Поступили в МФЦ", "They have arrived in the centre")),
        (Recipient, l.t("Возвращены заявителю", "They go back to the applicant")),
        (Authority, l.t("Переданы в ведомство", "They go to the authority")),
        (Kept, l.t("Ведомство оставило их у себя", "The authority has kept them")),
        (Lost, l.t("Утрачены", "They are lost")),
    ];
    let ways = ways.into_iter().filter(|(to, _)| *to != Authority || !case.blocked);
    html! {
        details.unprinted open[first.is_some()] {
            summary { (l.t("Передать, вернуть или принять документы", "Send, return or receive papers")) }
            form method="post" action={ "/cases/" (case.case_id) "/papers" } {
                (request())
                input type="hidden" name="seen" value=(seen);
                (boxes(case, owed.papers.iter(), |one| one.due && first.is_some_and(|first| first.holder == one.holder && first.document <= one.document)))
                (choice("holder", l.t("Что с ними", "What happens to them"), usual.as_str_name(), ways.map(|(to, text)| (to.as_str_name(), text))))
                (field(Field { name: "taker", label: l.t("Кто получил и по какому документу, или пояснение", "Who takes them and on which document, or a remark"), ..Field::default() }))
                button.second { (l.t("Записать и напечатать акт", "Record and print the act")) }
            }
        }
    }
}

/// Renders the form that does a task of sending or returning papers.
pub fn task_form(l: Language, case: &v1::Case, task: &v1::CaseTask) -> Html {
    let papers = case
        .obligations
        .iter()
        .flat_map(|owed| &owed.papers)
        .filter(|one| task.papers.contains(&one.document));
    let is_return = task.kind() == v1::CaseTaskKind::Return;
    let (to, taker) = match task.kind() {
        v1::CaseTaskKind::Return => (
            PaperHolder::Recipient,
            l.t("Кто получил и по какому документу", "Who takes them, and on which document"),
        ),
        v1::CaseTaskKind::Duplicate => {
            (PaperHolder::Centre, l.t("Откуда получен дубликат", "Where the duplicate came from"))
        }
        _ => (PaperHolder::Authority, l.t("Кто принял для ведомства", "Who takes them for the authority")),
    };
    html! {
        form method="post" action={ "/cases/" (case.case_id) "/papers" } data-steps {
            (request())
            input type="hidden" name="seen" value=(case.ledger.as_ref().map_or(0, |ledger| ledger.moves));
            input type="hidden" name="holder" value=(to.as_str_name());
            (boxes(case, papers, |_| true))
            (field(Field { name: "taker", label: taker, required: is_return, focus: true, ..Field::default() }))
            button #confirm data-next { (l.t("Записать и напечатать акт", "Record and print the act")) }
        }
    }
}

/// Renders the originals that a scan has just recorded as arrived, with a form for those that have not come.
pub fn not_arrived_form(signed: &SignedIn, case: &v1::Case) -> Html {
    let (l, papers) = (signed.l, case.obligations.iter().flat_map(|owed| &owed.papers));
    let originals =
        Vec::from_iter(papers.filter(|one| one.document > 0 && one.holder() == PaperHolder::Centre));
    html! { @if !originals.is_empty() && signed.has_level(LEDGERS_LEVEL) {
        form #arrived.panel method="post" action={ "/cases/" (case.case_id) "/papers" } {
            (request())
            input type="hidden" name="seen" value=(case.ledger.as_ref().map_or(0, |ledger| ledger.moves));
            input type="hidden" name="holder" value=(PaperHolder::Authority.as_str_name());
            input type="hidden" name="taker" value="Не поступили вместе с делом";
            input type="hidden" name="back" value="transfers";
            fieldset {
                legend { (l.t("В папке должны быть эти оригиналы. Если какого-то нет, отметьте его", "The folder should have these originals. Tick any that is not there")) }
                (boxes(case, originals.into_iter(), |_| false))
            }
            button.small { (l.t("Остались в ведомстве", "They are still with the authority")) }
        }
    } }
}

/// Renders the panel of a case's page.
pub fn section(signed: &SignedIn, case: &v1::Case) -> Html {
    let (l, Some(owed), Some(ledger)) = (signed.l, &case.obligations, &case.ledger) else { return html! {} };
    let (path, may_change) = (
        format!("/cases/{}/papers", case.case_id),
        signed.has_level(LEDGERS_LEVEL) && !signed.visit.is_offline(),
    );
    let (is_here, related) = (
        !region::blocks(signed, case, "send-to-authority"),
        owed.papers.iter().find(|one| !one.held_by.is_empty()),
    );
    html! {
        @if !case.number.is_empty() && (!owed.papers.is_empty() || owed.recalled || owed.suspension_ground.is_some()) {
            section #papers.panel {
                h2 { (l.t("Оригиналы и результат", "Originals and the result")) }
                (whereabouts(l, Some(owed)))
                @if let Some(one) = related { p { a href={ "/cases/" (one.held_by) "#papers" } { (l.t("Открыть связанное дело", "Open the related case")) } } }
                @if may_change && is_here && !owed.papers.is_empty() { (move_form(l, case, owed, ledger.moves)) }
                @if may_change && !case.blocked && !owed.recalled && owed.papers.iter().any(|one| one.holder() == PaperHolder::Authority) {
                    details.unprinted {
                        summary { (l.t("Запросить документы из ведомства", "Order the papers back")) }
                        form method="post" action={ (path) "/recall" } {
                            (request())
                            (field(Field { name: "recall", label: l.t("Что и зачем вернуть: это прочтёт ведомство", "What to send back, and why: the authority reads this"), required: true, ..Field::default() }))
                            button.second { (l.t("Запросить возврат", "Order them back")) }
                        }
                    }
                }
                @if may_change && is_here { (misprint_form(signed, case)) }
            }
        }
    }
}

/// Renders the form that returns a misprinted result to the authority, if that is possible.
pub fn misprint_form(signed: &SignedIn, case: &v1::Case) -> Html {
    let (l, path) = (signed.l, format!("/cases/{}/papers", case.case_id));
    let is_returnable = case.ledger.as_ref().is_some_and(|ledger| ledger.result_returnable);
    // A return extends the term, which would hide the delay of a result that came late.
    let is_late = case.deadline.as_ref().is_some_and(|deadline| deadline.passed);
    let late_result_obstacle = term::obstacle(signed, case).filter(|_| is_late);
    html! {
        @if is_returnable && !case.blocked {
            details.unprinted {
                summary { (l.t("В результате ошибка", "The result has a mistake")) }
                @if let Some(obstacle) = late_result_obstacle {
                    p { (obstacle) }
                } @else {
                    form method="post" action={ (path) "/misprint" } {
                        (request())
                        (field(Field { name: "misprint", label: l.t("Что исправить: это прочтёт ведомство", "What to correct: the authority reads this"), required: true, ..Field::default() }))
                        (field(Field { name: "days", id: "misprint-days", label: l.t("Срок, рабочих дней", "Term in working days"), hint: l.t("Если до срока самого дела осталось больше, действует он", "If the case's own deadline is later, that one applies"), value: "5", digits: true, required: true, ..Field::default() }))
                        button.second { (l.t("Вернуть результат на исправление", "Return the result for correction")) }
                    }
                }
            }
        }
    }
}

/// Renders an office's cases whose papers must be sent or returned. `?papers=` pages through them.
pub async fn work_list(signed: &SignedIn, to_send: bool, token: &str) -> PageResult<Html> {
    if !signed.has_level(LEDGERS_LEVEL) || signed.visit.is_offline() {
        return Ok(html! {});
    }
    let (l, office) = (signed.l, signed.office()?.code.clone());
    let found = signed
        .call(v1::ListPaperWorkRequest {
            read: None,
            office,
            to_send,
            page_token: token.to_owned(),
            disputed: false,
        })
        .await?;
    Ok(html! {
        @if !found.cases.is_empty() {
            section #paper-work {
                h2 { (if to_send { l.t("Дослать в ведомство", "To send after their sets") } else { l.t("Вернуть заявителям", "To return to applicants") }) }
                table {
                    (columns(l, &[Column::Text("Дело", "Case"), Column::Text("Заявитель", "Applicant"), Column::Text("Документы", "Papers")]))
                    tbody { @for case in &found.cases { tr {
                        th scope="row" { a href={ "/cases/" (case.case_id) "#papers" } { (labels::number(&case.number)) } }
                        td { (case.applicant) }
                        td { @for one in case.obligations.iter().flat_map(|owed| &owed.papers).filter(|one| one.due) { div { (one.name) " — " (place(l, one.holder())) } } }
                    } } }
                }
                @if !found.next_page_token.is_empty() { p { a href={ "?papers=" (found.next_page_token) "#paper-work" } { (l.t("Показать следующие", "Show more")) } } }
            }
        }
    })
}

/// The page of [`work_list`].
#[derive(serde::Deserialize, Default)]
#[serde(default)]
pub struct WorkPage {
    pub papers: String,
}

async fn record(signed: SignedIn, Path(id): Path<String>, form: Posted) -> PageResult<Redirect> {
    let (meta, to) =
        (form.meta(), PaperHolder::from_str_name(&form.text("holder")).unwrap_or_default().into());
    signed
        .call(v1::MovePapersRequest {
            meta,
            case_id: id.clone(),
            papers: ticked(form.0.iter().map(|(name, _)| name)),
            to,
            note: form.text("taker"),
            seen_moves: form.text("seen").parse().ok(),
        })
        .await?;
    // Nobody signs for papers that have not come.
    if form.text("back") == "transfers" {
        return Ok(Redirect::to("/transfers?awaited=true"));
    }
    Ok(Redirect::to(&format!("/cases/{id}/papers/act")))
}

async fn act(signed: SignedIn, Path(id): Path<String>) -> PageResult<Html> {
    let (l, sheet) = (signed.l, prints::stored_sheet(&signed, &id, "papers", true).await?);
    let title = l.t("Акт передачи документов", "Act of the move");
    let content = html! {
        h1.unseen { (title) }
        p.after.unprinted { (prints::button(l.t("Напечатать", "Print"))) " " a href={ "/cases/" (id) "#papers" } { (l.t("К делу", "To the case")) } }
        (sheet)
    };
    Ok(page::full(&signed, title, content))
}

async fn recall(signed: SignedIn, Path(id): Path<String>, form: Posted) -> PageResult<Redirect> {
    signed
        .call(v1::RecallPapersRequest { meta: form.meta(), case_id: id.clone(), reason: form.text("recall") })
        .await?;
    Ok(page::saved(&format!("/cases/{id}#papers")))
}

async fn return_result(signed: SignedIn, Path(id): Path<String>, form: Posted) -> PageResult<Redirect> {
    let invalid = |_| {
        PageError::new(signed.l, "")
            .with_field("days", signed.l.t("Число дней, например 5", "A number of days, such as 5"))
    };
    let term = Some(v1::Term {
        days: form.text("days").trim().parse().map_err(invalid)?,
        kind: v1::DayKind::Working.into(),
    });
    signed
        .call(v1::ReturnResultRequest {
            meta: form.meta(),
            case_id: id.clone(),
            reason: form.text("misprint"),
            term,
        })
        .await?;
    Ok(page::saved(&format!("/cases/{id}#papers")))
}
