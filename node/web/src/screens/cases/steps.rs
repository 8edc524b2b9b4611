//! The steps that an officer can take on a case now. The case's page only links to them, and each is confirmed
//! on its own page. The links are at the right of the screen and the confirming button at the left, so a repeated
//! click never takes a step.
//!
//! The cluster says which steps the route allows (`Case.next_steps`; docs/administrator/case-states.md).

use super::{
    applicant, case,
    catalogue::Catalogue,
    history, internal,
    page::title,
    people,
    step_forms::{self, Fields},
    tasks::{self, Action},
};
use crate::{
    prelude::*,
    screens::{complex, prints, region, registers::requests},
    visit::LEDGERS_LEVEL,
};
use axum::extract::RawForm;
use okno_client::v1::{CaseTaskKind, Route};

pub fn routes() -> Pages {
    Pages::new().route("/cases/{id}/steps/{step}", CLERKS, get_post(confirm, advance)).route(
        "/cases/{id}/take-over",
        CLERKS,
        post(take_over),
    )
}

/// The steps in the order of the list of other actions.
const STEPS: [&str; 17] = [
    "complete-on-the-spot",
    "register-result",
    "accept",
    "resume",
    "interagency-answered",
    "send-to-authority",
    "receive-result",
    "make-ready",
    "issue",
    "archive",
    "receive-refusal",
    "return-for-correction",
    "request-interagency",
    "suspend",
    "mark-unclaimed",
    "refuse-acceptance",
    "withdraw",
];

/// The page's name for a request inside the centre. The cluster counts it as `request-interagency`.
const INTERNAL: &str = "request-internal";

/// Returns the steps that the route allows and that make sense for this case.
fn offered(case: &v1::Case, service: &v1::Service) -> Vec<&'static str> {
    let useful = |step: &&str| match *step {
        step if case.blocked => step == "withdraw",
        "interagency-answered" => case.interagency_requests.iter().any(|one| one.answered_at.is_none()),
        "suspend" => !service.suspension_reasons.is_empty(),
        "mark-unclaimed" => case.storage_over || case.keep_until.is_empty(),
        // An electronic application is refused in its own panel, which tells the applicant.
        "refuse-acceptance" => case.opened_by.as_ref().is_none_or(|by| by.kind == "operator"),
        _ => true,
    };
    STEPS.into_iter().filter(|step| case.next_steps.iter().any(|next| next == step)).filter(useful).collect()
}

/// Like [`offered`], without the steps that need papers from another office, and with
/// the internal request if the cluster supports it.
fn available(signed: &SignedIn, case: &v1::Case, service: &v1::Service) -> Vec<&'static str> {
    let mut steps = offered(case, service);
    steps.retain(|step| !region::blocks(signed, case, step));
    if tasks::of(case).iter().any(|task| task.kind() == CaseTaskKind::Request) {
        // The case is not passed on before a required request has its answer.
        steps.retain(|step| *step != "send-to-authority");
    }
    if let Some(place) = steps.iter().position(|step| *step == "request-interagency")
        && signed.has_editions()
    {
        steps.insert(place + 1, INTERNAL);
    }
    steps
}

/// Returns the link to a step's page.
pub fn action(l: Language, case: &v1::Case, step: &str) -> Action {
    let path = match is_handing_out(step, case) {
        true => format!("/handing-out/{}", case.case_id),
        false => format!("/cases/{}/steps/{step}", case.case_id),
    };
    Action { label: step_label(l, case.route(), step), path }
}

/// Returns the first of the centre's tasks that this person can do, with its link.
fn next_task<'a>(
    signed: &SignedIn,
    case: &'a v1::Case,
    service: &v1::Service,
) -> Option<(&'a v1::CaseTask, Action)> {
    let steps = available(signed, case, service);
    let mut own = tasks::of(case).iter().filter(|task| tasks::is_centres(task));
    own.find_map(|task| Some((task, tasks::action(signed, case, task, &steps)?)))
}

/// Returns the first task of somebody else whose end this person can record, with its link.
fn awaited_task<'a>(
    signed: &SignedIn,
    case: &'a v1::Case,
    service: &v1::Service,
) -> Option<(&'a v1::CaseTask, Action)> {
    let steps = available(signed, case, service);
    let mut others = tasks::of(case).iter().filter(|task| !tasks::is_centres(task));
    others.find_map(|task| Some((task, tasks::action(signed, case, task, &steps)?)))
}

/// Returns the task whose sentence [`section`] shows, so that the rest of the page need not repeat it.
pub fn shown_task<'a>(
    signed: &SignedIn,
    case: &'a v1::Case,
    service: &v1::Service,
) -> Option<&'a v1::CaseTask> {
    let awaited = || {
        awaited_task(signed, case, service)
            .filter(|_| !case.waiting && !tasks::of(case).iter().any(tasks::is_centres))
    };
    next_task(signed, case, service).or_else(awaited).map(|(task, _)| task)
}

/// Renders the next task with the page's only primary button. A list holds the other steps, followed by `more`.
pub fn section(signed: &SignedIn, case: &v1::Case, catalogue: &Catalogue, more: &Html) -> Html {
    let (l, steps) = (signed.l, available(signed, case, &catalogue.service));
    let today = time::today(super::offset(signed, &case.office)).to_string();
    let next = next_task(signed, case, &catalogue.service);
    // What somebody else must do has a plain button, because a clerk records it only once it has happened.
    let awaited = awaited_task(signed, case, &catalogue.service);
    let awaited = awaited.filter(|(_, own)| next.as_ref().is_none_or(|(_, main)| main.path != own.path));
    let is_listed = |task: &v1::CaseTask, main: &Action| {
        task.kind() == CaseTaskKind::Send && main.path.starts_with("/transfers")
    };
    let direct = next
        .as_ref()
        .filter(|(task, main)| is_listed(task, main))
        .map(|(task, _)| action(l, case, &task.step));
    let shown = Vec::from_iter(
        next.iter()
            .map(|(_, main)| main)
            .chain(&direct)
            .chain(awaited.iter().map(|(_, own)| own))
            .map(|one| &one.path),
    );
    html! {
        section #steps.panel.unprinted {
            h2 { (l.t("Следующий шаг", "Next step")) }
            (complex::waiting_note(l, case))
            @match &next {
                Some((task, main)) => {
                    p #next-task.note[tasks::is_trouble(task)] { (tasks::line(l, task, &today)) }
                    a #next-step.button href=(main.path) { (main.label) }
                },
                None if tasks::of(case).iter().any(tasks::is_centres) && case.location.is_some() => {
                    p { a href="#tab-transfer" { (l.t("Узнать, где документы", "See where the papers are")) } }
                },
                None if case.waiting => {},
                // A node of a release lists no tasks.
                None if tasks::of(case).is_empty() && !steps.is_empty() => {},
                None if let Some(task) = shown_task(signed, case, &catalogue.service) => p { (tasks::line(l, task, &today)) },
                None => p { (l.t("Сейчас делать ничего не нужно.", "There is nothing to do now.")) },
            }
            @if let Some(direct) = &direct { a #send-directly.button href=(direct.path) { (direct.label) } }
            @if let Some((_, awaited)) = &awaited { a #awaited-step.button href=(awaited.path) { (awaited.label) } }
            details.menu {
                summary { (l.t("Другие действия", "Other actions")) }
                div.ways {
                    @for other in steps.iter().map(|step| action(l, case, step)).filter(|other| !shown.contains(&&other.path)) {
                        a href=(other.path) { (other.label) }
                    }
                    (more)
                }
            }
            @if case.revocable_step != 0 && !case.blocked && !signed.visit.is_offline() {
                a href=(format!("/cases/{}/corrections/revoke", case.case_id)) { (l.t("Отменить последний шаг", "Revoke the last step")) }
            }
        }
    }
}

/// Returns true for the office's own handing out, whose page checks the recipient.
fn is_handing_out(step: &str, case: &v1::Case) -> bool {
    step == "issue" && case.route() != Route::IssuedByAuthority
}

/// Returns the button label of a step in the words of the route.
fn step_label(l: Language, route: Route, step: &str) -> &'static str {
    let (centre, by_authority) = (labels::centre_decides(route), route == Route::IssuedByAuthority);
    match step {
        "receive-result" if centre => l.t("Оказать услугу", "Provide the service"),
        "receive-refusal" if centre => l.t("Отказать в услуге", "Refuse the service"),
        "receive-result" if by_authority => l.t("Внести решение ведомства", "Enter the authority's decision"),
        "issue" if by_authority => l.t("Отметить выдачу в ведомстве", "Record the issue by the authority"),
        "complete-on-the-spot" => {
            l.t("Оказать услугу и выдать результат", "Provide the service and hand out the result")
        }
        "register-result" => l.t("Зарегистрировать результат", "Register the result"),
        "return-for-correction" => l.t("Принять на исправление", "Take back for correction"),
        "refuse-acceptance" => l.t("Отказать в приёме", "Refuse to accept"),
        "accept" => l.t("Принять документы", "Accept the documents"),
        "request-interagency" => l.t("Записать запрос в ведомство", "Record a request to an authority"),
        "interagency-answered" => l.t("Внести ответ на запрос", "Enter the answer to a request"),
        "send-to-authority" => l.t("Передать в ведомство", "Send to the authority"),
        INTERNAL => l.t("Направить внутренний запрос", "Send an internal request"),
        "suspend" => l.t("Приостановить", "Suspend"),
        "resume" => l.t("Возобновить", "Resume"),
        "receive-result" => l.t("Внести результат", "Enter the result"),
        "receive-refusal" => l.t("Внести отказ ведомства", "Enter the authority's refusal"),
        "make-ready" => l.t("Подготовить к выдаче", "Prepare for collection"),
        "issue" => l.t("Выдать", "Hand out"),
        "withdraw" => l.t("Оформить отзыв заявления", "Record the withdrawal"),
        "mark-unclaimed" => l.t("Отметить как невостребованное", "Mark as unclaimed"),
        "archive" => l.t("Сдать в архив", "Archive"),
        _ => "",
    }
}

/// Says what confirming a step means.
fn consequence(l: Language, step: &str) -> &'static str {
    match step {
        "accept" => l.t("Дело получит номер, и начнётся срок услуги.", "The case gets its number, and the term begins."),
        "send-to-authority" => l.t(
            "Заявитель увидит, что дело в ведомстве. Если документы повезут по реестру передачи, подтверждать не нужно: внесите дело в реестр в разделе «Передача».",
            "The applicant will see that the case is at the authority. If the papers go with a transfer register, do not confirm: put the case on the register under “Transfer”.",
        ),
        "receive-result" | "receive-refusal" => l.t("Заявитель увидит, что по делу принято решение.", "The applicant will see that the case is decided."),
        "make-ready" | "register-result" => l.t("Заявитель увидит, что можно приходить за документами.", "The applicant will see that the documents can be collected."),
        "issue" | "complete-on-the-spot" => l.t("Результат будет считаться выданным, и дело закроется.", "The result counts as handed out, and the case is closed."),
        "withdraw" => l.t("Дело закроется без результата.", "The case is closed without a result."),
        "refuse-acceptance" => l.t("Дело закроется. В отказе будут названы основания и недостающие документы.", "The case is closed. The refusal names its grounds and the missing documents."),
        "request-interagency" => l.t(
            "Здесь записывают запрос, сделанный письмом или по телефону. Электронный запрос отправляют со вкладки «Запросы».",
            "This records a request made by letter or telephone. Electronic requests are sent from the tab “Requests”.",
        ),
        "return-for-correction" => l.t("Заявитель прочтёт причину на своей странице.", "The applicant will read the reason on their page."),
        INTERNAL => l.t("Дело будет ждать ответа.", "The case will wait for the answer."),
        "interagency-answered" => l.t("Запрос будет закрыт.", "The request is closed."),
        _ => l.t("Заявитель увидит новое состояние дела.", "The applicant will see the new state of the case."),
    }
}

/// Returns the clerk's tasks that come before a step which moves the case on, and the documents that are missing.
fn skipped<'a>(case: &'a v1::Case, step: &'a str) -> impl Iterator<Item = &'a v1::CaseTask> {
    let moves_on = ["send-to-authority", "receive-result", "archive"].contains(&step);
    let own = tasks::of(case).iter().filter(move |task| moves_on && task.owner() == v1::CaseTaskOwner::Clerk);
    let missing = tasks::of(case).iter().filter(move |task| moves_on && task.kind() == CaseTaskKind::Bring);
    own.take_while(move |task| task.step != step).chain(missing)
}

/// Shows which case a step concerns and what follows from it, with the step's fields.
async fn confirm(signed: SignedIn, Path((id, step)): Path<(String, String)>) -> PageResult {
    let (l, back, step) = (signed.l, format!("/cases/{id}"), step.as_str());
    let mut case = case(&signed, &id).await?;
    if step == "interagency-answered" {
        // Only its channel answers an electronic request.
        let sent = signed.call(v1::ListExchangesRequest { case_id: id.clone(), read: None }).await?.exchanges;
        case.interagency_requests.retain(|request| sent.iter().all(|one| one.number != request.number));
    }
    let (catalogue, people) = tokio::join!(Catalogue::of(&signed, &case), people(&signed, &case.office));
    let catalogue = catalogue?;
    if !available(&signed, &case, &catalogue.service).contains(&step) || is_handing_out(step, &case) {
        // The case has moved on, and its page shows where.
        return Ok(Redirect::to(&back).into_response());
    }
    let label = step_label(l, case.route(), step);
    let parties: Vec<_> = case.applicants.iter().map(|one| applicant::title(l, one)).collect();
    let (action, fields) = match step {
        INTERNAL => (format!("{back}/internal"), internal::fields(&signed, &case.office).await?),
        _ => (format!("{back}/steps/{step}"), step_forms::fields(l, step, &case, &catalogue, &people)),
    };
    let closes = matches!(step, "withdraw" | "refuse-acceptance");
    let content = html! {
        h1 { (label) "?" }
        form.panel.confirmation method="post" action=(action) data-steps data-start {
            (request())
            h2 { (title(l, &case)) " · " (parties.join(", ")) }
            p { (case.service_name) }
            p.note { (consequence(l, step)) }
            @for task in skipped(&case, step) { p.note.skipped { strong { (l.t("Ещё не сделано. ", "Not done yet. ")) } (tasks::sentence(l, task)) } }
            @if step == "make-ready" && super::papers::is_result_away(case.obligations.as_ref()) {
                p.note { (l.t("Подтверждайте, только когда документы поступили в МФЦ. Сейчас записано:", "Confirm only when the papers have arrived in the centre. The records say:")) }
                (super::papers::whereabouts(l, case.obligations.as_ref()))
            }
            (fields)
            (super::results::step_boxes(&signed, step, &case, &catalogue))
            @if step == "suspend" && signed.has_level(LEDGERS_LEVEL) {
                (field(Field { name: "needed", label: l.t("Что нужно от заявителя: он это прочтёт", "What is needed: the applicant reads this"), ..Field::default() }))
            }
            div.onward {
                button #confirm.danger[closes] data-next { (l.t("Подтвердить", "Confirm")) }
                a href=(back) { (l.t("Вернуться к делу", "Go back to the case")) }
            }
        }
        @if step == "withdraw" && case.state() != v1::CaseState::Draft { (prints::withdrawal_button(l, &id)) }
    };
    Ok(page::full(&signed, label, content).into_response())
}

async fn advance(
    signed: SignedIn,
    Path((id, step)): Path<(String, String)>,
    RawForm(body): RawForm,
) -> PageResult {
    let unreadable = |_| {
        PageError::new(
            signed.l,
            signed.l.t("Форма повреждена, обновите страницу", "The form is damaged: reload the page"),
        )
    };
    let fields: Fields = serde_urlencoded::from_bytes(&body).map_err(unreadable)?;
    let delivery: requests::DeliveryForm = serde_urlencoded::from_bytes(&body).map_err(unreadable)?;
    let meta = forms::meta(&fields.request, 0);
    let pairs: Vec<(String, String)> = serde_urlencoded::from_bytes(&body).map_err(unreadable)?;
    let grounds = pairs.iter().filter(|(name, _)| name == "ground").map(|(_, code)| code.clone()).collect();
    let naming = forms::meta(&fields.request, 1);
    // The office's own hand-over checks the recipient's identity on its page.
    if step == "issue" && case(&signed, &id).await?.route() != Route::IssuedByAuthority {
        return Err(PageError::not_found(signed.l));
    }
    let tab = if step.contains("interagency") { "#requests" } else { "" };
    let needed = fields.needed.clone();
    let step = fields.step(signed.l, &step, grounds)?;
    let explained = |error| explain_conflict(signed.l, error);
    if !delivery.record(&signed, meta.clone(), &id, &step).await.map_err(explained)? {
        let advance = Some(v1::AdvanceCaseRequest { meta: None, case_id: id.clone(), step: Some(step) });
        super::take_step(&signed, v1::TakeStepRequest { meta, advance, needed, ..Default::default() })
            .await
            .map_err(explained)?;
    }
    super::results::name_ticked(&signed, &id, naming, &pairs).await?;
    Ok(page::saved(&format!("/cases/{id}{tab}")).into_response())
}

/// Rewords the refusal of a step that is no longer possible because a colleague changed the case first.
pub fn explain_conflict(l: Language, mut error: PageError) -> PageError {
    if error.is(reason::CASE_STEP_IMPOSSIBLE)
        && let Some(state) = error.details.get("state")
    {
        let now = history::state_label(l, state);
        error.text = match l {
            Language::Russian => format!("Дело уже в другом состоянии: «{now}». Обновите страницу."),
            Language::English => format!("The case is in another state by now: {now}. Reload the page."),
        };
    }
    error
}

#[derive(Debug, Deserialize)]
struct TakeOver {
    request: String,
}

async fn take_over(signed: SignedIn, Path(id): Path<String>, Form(form): Form<TakeOver>) -> PageResult {
    signed.call(v1::TakeOverCaseRequest { meta: forms::meta(&form.request, 0), case_id: id.clone() }).await?;
    Ok(page::saved(&format!("/cases/{id}")).into_response())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_step_is_named_in_the_words_of_its_route() {
        let first = |route: Route, steps: &[&str]| {
            let next_steps = steps.iter().map(|step| (*step).to_owned()).collect();
            let case = v1::Case { next_steps, ..Default::default() };
            let offered = offered(&case, &v1::Service::default());
            (step_label(Language::Russian, route, offered[0]), offered.len())
        };
        let decided = ["request-interagency", "suspend", "receive-result", "receive-refusal", "withdraw"];
        assert_eq!(first(Route::Centre, &decided), ("Оказать услугу", 4));
        assert_eq!(first(Route::IssuedByAuthority, &["issue"]), ("Отметить выдачу в ведомстве", 1));
        let draft = ["accept", "withdraw", "complete-on-the-spot"];
        assert_eq!(first(Route::OnTheSpot, &draft), ("Оказать услугу и выдать результат", 3));
    }
}
