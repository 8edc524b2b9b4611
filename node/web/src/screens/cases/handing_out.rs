//! Lists the results that are ready and hands them out. The recipient's identity is checked and recorded
//! first.

use super::{
    applicant::{recipients, title},
    case,
    catalogue::{Catalogue, Titles},
    documents,
    find::{SearchResults, find, search_box},
    list::{ListQuery, due, list_page, pages},
    papers,
    recipient::{self, RecipientForm},
    steps::explain_conflict,
};
use crate::{
    prelude::*,
    screens::{
        prints,
        reception::{
            batch,
            people::{self, written_phone},
        },
        region, rules, scans,
    },
};
use futures::future::try_join_all;
use okno_client::v1::{
    CaseOutcome, CaseState, CaseSummary,
    advance_case_request::Step,
    case_filter::{By, OfficeFilter},
};

pub fn routes() -> Pages {
    Pages::new()
        .route("/handing-out", CLERKS, get_post(show, show))
        .route("/handing-out/find", CLERKS, get_post(found, found))
        .route("/handing-out/{id}", CLERKS, get_post(ask, issue))
}

/// The page size of the list. It is small because each row's case is fetched in full for its phone number.
const PAGE_SIZE: u32 = 20;

/// Returns true if a case in this state has a result to hand out. Unclaimed cases count, because some
/// applicants come after the storage period.
pub const fn is_ready(state: CaseState) -> bool {
    matches!(state, CaseState::ReadyForIssue | CaseState::Unclaimed)
}

async fn show(
    signed: SignedIn,
    Query(work): Query<papers::WorkPage>,
    Form(ask): Form<ListQuery>,
) -> PageResult {
    let l = signed.l;
    let typed = ask.find.trim();
    let body = if typed.is_empty() {
        html! { (ready(&signed, &ask.page).await?) (papers::work_list(&signed, false, &work.papers).await?) }
    } else {
        let found = find(&signed, typed).await?;
        let ready: Vec<_> = found.cases.iter().filter(|one| is_ready(one.state())).collect();
        match (&ready[..], &found.cases[..]) {
            // A similar name may be another person's.
            _ if ask.open.is_empty() || found.inexact => {}
            // Exactly one matching case is ready, so go straight to handing it out.
            ([one], _) => return Ok(Redirect::to(&format!("/handing-out/{}", one.case_id)).into_response()),
            ([], [one]) if found.exact => {
                return Ok(Redirect::to(&format!("/cases/{}", one.case_id)).into_response());
            }
            _ => {}
        }
        results(&signed, &found).await?
    };
    let title = l.t("Выдача результатов", "Hand-out");
    let content = html! { h1 { (title) } (search_box(l, "/handing-out", typed)) #found { (body) } };
    Ok(page::full(&signed, title, content).into_response())
}

/// Renders the search results while the user types, or all ready cases if the box is empty.
async fn found(signed: SignedIn, Form(ask): Form<ListQuery>) -> PageResult<Html> {
    match ask.find.trim() {
        "" => ready(&signed, "").await,
        typed => results(&signed, &find(&signed, typed).await?).await,
    }
}

async fn results(signed: &SignedIn, found: &SearchResults) -> PageResult<Html> {
    Ok(html! { (table(signed, &found.cases).await?) (found.remarks(signed.l)) })
}

async fn ready(signed: &SignedIn, token: &str) -> PageResult<Html> {
    let l = signed.l;
    let office = signed.office()?.code.clone();
    let filter = OfficeFilter { office, state: CaseState::ReadyForIssue.into() };
    let mut ready = list_page(signed, By::Office(filter.clone()), token, PAGE_SIZE).await?;
    // The first page also has other offices' cases that lie here. The search finds any beyond those.
    if token.is_empty() && signed.has_editions() {
        match list_page(signed, By::Held(filter), "", PAGE_SIZE).await {
            Err(error) if error.needs_link() => {}
            held => ready.cases.extend(held?.cases),
        }
    }
    Ok(html! {
        @if ready.cases.is_empty() { (empty_message(l.t("К выдаче ничего нет", "Nothing is ready to hand out"))) }
        (table(signed, &ready.cases).await?)
        (pages(l, "/handing-out?page=", token, &ready.next_page_token))
    })
}

async fn table(signed: &SignedIn, cases: &[CaseSummary]) -> PageResult<Html> {
    let l = signed.l;
    if cases.is_empty() {
        return Ok(html! {});
    }
    let offset = signed.office()?.utc_offset_minutes;
    let today = time::today(offset).to_string();
    let cases = try_join_all(cases.iter().map(|one| case(signed, &one.case_id)));
    let (cases, titles) = tokio::try_join!(cases, Titles::load(signed))?;
    Ok(html! {
        table.cases {
            (columns(l, &[
                Column::Text("Заявитель", "Applicant"), Column::Text("Телефон", "Telephone"), Column::Text("Услуга", "Service"),
                Column::Text("Дело", "Case"), Column::Text("Готово с", "Ready since"), Column::Actions,
            ]))
            tbody { @for case in &cases {
                @let first = case.applicants.first();
                @let telephone = first.into_iter().flat_map(|one| recipients(l, one)).map(|comer| comer.phone).find(|phone| !phone.is_empty());
                tr {
                    th scope="row" { (first.map(|one| title(l, one)).unwrap_or_default())
                        @let born = first.map(people::write).map(|party| party.get("birth_date").to_owned()).unwrap_or_default();
                        @if !born.is_empty() { br; small.date { (born) } }
                        @for tag in super::tasks::of(case).iter().filter(|task| task.kind() != v1::CaseTaskKind::EndStorage).filter_map(|task| super::tasks::tag(l, task)) { " " (tag) }
                        @if case.outcome() == CaseOutcome::Refusal { " " (Tag::Late.of(l.t("отказ", "refused"))) }
                    }
                    td.phone { @if let Some(number) = telephone { a href=(format!("tel:{number}")) { (written_phone(&number)) } } }
                    td { (titles.service(&case.service)) @if !case.object.is_empty() { br; small { (case.object) } } }
                    td.phone { a href=(format!("/cases/{}", case.case_id)) { (labels::number(&case.number)) } }
                    @if is_ready(case.state()) {
                        td {
                            (time::date(made_ready(case).and_then(|step| step.time.as_ref()), offset))
                            @if !case.keep_until.is_empty() { br; small { (l.t("хранить до", "keep until")) " " (time::day(&case.keep_until)) } }
                            @if case.storage_over { " " (Tag::Late.of(l.t("срок хранения истёк", "storage expired"))) }
                        }
                        td.actions { @if is_withheld(case) { (l.t("выдать нельзя", "cannot be handed out")) } @else if region::blocks(signed, case, "issue") { (l.t("не в этом офисе", "not in this office")) } @else { a.button.small href=(format!("/handing-out/{}", case.case_id)) { (l.t("Выдать", "Hand out")) } } }
                    } @else {
                        td colspan="2" { (labels::case(l, case.state())) " · "
                            @if let Some(issued) = case.steps.iter().rfind(|step| step.step == "issue") { (time::date(issued.time.as_ref(), offset)) }
                            @else { (due(l, case.state(), case.deadline.as_ref(), &today)) } }
                    }
                }
            } }
        }
    })
}

/// Returns true if a case in this state has, or will have, something to hand out.
fn is_pending(state: CaseState) -> bool {
    is_ready(state) || documents::accepts_documents(state)
}

fn is_in_person(case: &v1::Case) -> bool {
    case.obligations.as_ref().is_some_and(|owed| owed.in_person)
}

fn made_ready(case: &v1::Case) -> Option<&v1::StepRecord> {
    case.steps.iter().rev().find(|step| step.step == "make-ready")
}

pub fn outcome(l: Language, case: &v1::Case) -> &'static str {
    match case.outcome() {
        CaseOutcome::Refusal => l.t("Уведомление об отказе", "Notice of refusal"),
        CaseOutcome::Result | CaseOutcome::Unspecified => l.t("Результат услуги", "Result of the service"),
    }
}

/// Renders what the applicant gets, and where it lies.
fn package(l: Language, case: &v1::Case, catalogue: &Catalogue, place: &str) -> Html {
    let id = &case.case_id;
    let copy = url_with(&format!("/cases/{id}/copy"), &[("back", &format!("/handing-out/{id}"))]);
    let shelf = made_ready(case).map_or("", |step| step.note.as_str());

    let described = |one: &v1::Document| {
        html! {
            (documents::name(l, catalogue, one))
            @for text in [&one.reference, &one.note] { @if !text.is_empty() { ", " (text) } }
            ", " (one.sheets) (l.t("\u{a0}л.", "\u{a0}sh."))
        }
    };
    html! {
        section #package.panel {
            h2 { (l.t("Что выдать", "What to hand out")) }
            @if case.revoked_steps.iter().any(|step| step.step.starts_with("receive-")) {
                (note(l, false, l.t("Решение заменялось. Проверьте, что выдаёте новый документ, а не прежний.", "The decision was replaced. Check that you hand out the new document.")))
            }
            p { strong { (outcome(l, case)) } @if !case.reference.is_empty() { ": " (case.reference) } }
            @for one in case.documents.iter().filter(|one| one.kind == scans::case::RESULT && !one.superseded) {
                p { a href=(scans::case::path(id, one.number)) { (described(one)) } }
            }
            @if case.route() == v1::Route::ResultOnly { (scans::case::result_form(l, case)) }
            p { a href=(copy) { (l.t("Напечатать бумажный экземпляр", "Print a paper copy")) } }
            h2 { (l.t("Где лежит", "Where it is kept")) }
            p #place { (place) br; @if shelf.is_empty() { small { (l.t("Место хранения не записано", "No shelf is recorded")) } } @else { strong { (shelf) } } }
            @if case.documents_unknown { (documents::unknown_note(l)) }
            (papers::whereabouts(l, case.obligations.as_ref()))
            @if case.ledger.is_none() { p { a href={ "/cases/" (id) "#documents" } { (l.t("Проверьте, какие оригиналы вернуть", "Check which originals to give back")) } } }
        }
    }
}

/// Returns true if another case of the batch can be handed out together with this one.
fn can_join(case: &v1::Case, other: &CaseSummary) -> bool {
    let holder = |location: Option<&v1::CaseLocation>, office: &String| {
        location.map_or(office, |own| &own.holding_office).clone()
    };
    let tasks = other.obligations.as_ref().map_or(&[][..], |owed| &owed.tasks);
    // A node of a release lists no tasks.
    let is_offered = tasks.is_empty() || tasks.iter().any(|task| task.kind() == v1::CaseTaskKind::HandOut);
    is_ready(other.state())
        && is_offered
        && holder(other.location.as_ref(), &other.office) == holder(case.location.as_ref(), &case.office)
}

/// Returns true if another case of the batch has a task to do first, of which this case's page does not warn.
fn has_other_warning(case: &v1::Case, other: &CaseSummary) -> bool {
    let is_shown = |task: &v1::CaseTask| super::tasks::of(case).iter().any(|own| own.kind == task.kind);
    let mut tasks = other.obligations.iter().flat_map(|owed| &owed.tasks);
    tasks.any(|task| super::tasks::precedes_hand_out(task) && !is_shown(task))
}

/// Returns true if a task keeps a ready result from its applicant.
fn is_withheld(case: &v1::Case) -> bool {
    let withholds = |kind| matches!(kind, v1::CaseTaskKind::Unblock | v1::CaseTaskKind::Duplicate);
    super::tasks::of(case).iter().any(|task| withholds(task.kind()))
}

async fn ask(signed: SignedIn, Path(id): Path<String>) -> PageResult {
    let (l, case) = (signed.l, case(&signed, &id).await?);
    if !is_ready(case.state()) || case.blocked {
        // The case was handed out in the meantime, is not ready yet, or is blocked. Its page shows which.
        return Ok(Redirect::to(&format!("/cases/{id}")).into_response());
    }
    let (catalogue, printed, place) = tokio::join!(
        Catalogue::of(&signed, &case),
        prints::list(&signed, &id),
        region::whereabouts(&signed, &case)
    );
    let batch = batch::others(&case);
    let (printed, unloaded) = optional(printed, l.t("напечатанные бланки", "the printed forms"));
    let copied = printed.iter().any(|print| print.form == "paper-copy");
    let today = time::today(signed.office()?.utc_offset_minutes);
    let title = l.t("Выдать результат", "Hand out the result");
    let content = html! {
        h1 { (title) }
        p.subject { a href=(format!("/cases/{id}")) { (super::page::title(l, &case)) } " · " (case.service_name) }
        (unloaded)
        (super::tasks::before_hand_out(l, &case))
        div.columns {
            @if papers::is_result_away(case.obligations.as_ref()) {
                (note(l, false, l.t("Результата нет в МФЦ. Когда он поступит, отметьте это в деле, на вкладке «Передача».", "The result is not in the centre. When it arrives, record that on the case's tab “Transfer”.")))
            } @else if !region::blocks(&signed, &case, "issue") {
                form.panel.issue method="post" action=(format!("/handing-out/{id}")) data-steps {
                    (request())
                    @if is_in_person(&case) { (note(l, false, rules::in_person(l))) }
                    (recipient::fields(l, &case.applicants, today))
                    (copies(l, &case))
                    input type="hidden" name=(forms::SEEN) value=(digest(&case));
                    (originals(&signed, &case, batch))
                    @if batch.iter().any(|one| is_pending(one.state())) {
                        fieldset #batch {
                            legend { (l.t("Вместе с этим делом выдаются", "Handed out with this case")) }
                            @for one in batch.iter().filter(|one| is_pending(one.state())) {
                                label.one {
                                    input type="checkbox" name={ "with." (one.case_id) } value="1" checked[can_join(&case, one) && !has_other_warning(&case, one)] disabled[!can_join(&case, one)];
                                    (one.object) @if one.refused { " " (Tag::Late.of(l.t("отказ", "refused"))) } @for tag in one.obligations.iter().flat_map(|owed| &owed.tasks).filter_map(|task| super::tasks::tag(l, task)) { " " (tag) } " " small { (labels::number(&one.number)) " · " (labels::case(l, one.state())) }
                                }
                            }
                        }
                    }
                    label.one { input type="checkbox" name="paper" value="1" checked[copied]; (l.t("Выдаётся бумажный экземпляр электронного документа", "A paper copy of an electronic document is handed out")) }
                    button data-next { (l.t("Выдать и напечатать расписку", "Hand out and print the receipt")) " " kbd { "Ctrl+Enter" } }
                }
            } @else {
                (note(l, false, l.t("Документов нет в вашем офисе. Выдать их может только тот офис, где они лежат.", "The papers are not in your office. Only the office that holds them can hand them out.")))
            }
            (package(l, &case, &catalogue?, &place))
        }
        @if signed.has_level(crate::visit::LEDGERS_LEVEL) && !signed.visit.is_offline() && !region::blocks(&signed, &case, "send-to-authority") {
            (papers::misprint_form(&signed, &case))
        }
    };
    Ok(page::full(&signed, title, content).into_response())
}

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
struct HandOutForm {
    request: String,
    paper: String,
    /// The id of the party whose copy is handed out, 0 for all copies, or empty for the party of whoever came.
    party: String,
    #[serde(flatten)]
    recipient: RecipientForm,
    /// The boxes of the originals and of the other cases of a batch.
    #[serde(flatten)]
    others: std::collections::BTreeMap<String, String>,
}

async fn issue(signed: SignedIn, Path(id): Path<String>, Form(form): Form<HandOutForm>) -> PageResult {
    let l = signed.l;
    let today = time::today(signed.office()?.utc_offset_minutes);
    let case = case(&signed, &id).await?;
    let received_by = form.recipient.received_by(l, &case.applicants, is_in_person(&case), today)?;
    let own = form
        .recipient
        .position(l, &case.applicants, today)
        .and_then(|at| Some(case.parties.get(at)?.party_id));
    let party_id = if case.parties.len() > 1 { form.party.parse().ok().or(own) } else { Some(0) };
    let party_id = party_id.ok_or_else(|| {
        PageError::new(l, "").with_field(
            "party",
            l.t(
                "Выберите, чей экземпляр получает представитель",
                "Choose whose copy the representative collects",
            ),
        )
    })?;
    if party_id != 0 && own.is_some_and(|own| own != party_id) {
        let text = l.t(
            "Чужой экземпляр выдают представителю: выберите «Другой представитель» и впишите доверенность",
            "Another party's copy goes only to a representative: enter the power of attorney",
        );
        return Err(PageError::new(l, "").with_field("party", text));
    }
    let step = Step::Issue(v1::IssueStep { received_by, paper_copy: !form.paper.is_empty(), party_id });
    if let Some(seen) = form.others.get(forms::SEEN) {
        forms::expect_seen(l, seen, &digest(&case))?;
    }
    let request = v1::TakeStepRequest {
        meta: forms::meta(&form.request, 0),
        advance: Some(v1::AdvanceCaseRequest { meta: None, case_id: id.clone(), step: Some(step) }),
        with_case_ids: form
            .others
            .keys()
            .filter_map(|name| Some(name.strip_prefix("with.")?.to_owned()))
            .collect(),
        returned: form.others.get("rest").map(|rest| v1::ReturnedPapers {
            documents: papers::ticked(form.others.keys()),
            rest_kept: rest == "kept",
            rest_awaited: rest == "awaited",
        }),
        needed: String::new(),
    };
    super::take_step(&signed, request).await.map_err(|error| explain_conflict(l, error))?;
    Ok(Redirect::to(&format!("/cases/{id}/issued?print=1")).into_response())
}

/// Returns a digest of what the page says to hand out.
fn digest(case: &v1::Case) -> String {
    forms::digest(format!("{:?}", (case.outcome, &case.reference, &case.documents, &case.applicants)))
}

/// Renders a box for each original that lies with this case, or with a case of its batch that is ready too.
fn originals(signed: &SignedIn, case: &v1::Case, batch: &[CaseSummary]) -> Html {
    let is_here = |one: &&v1::Paper| {
        one.holder() == v1::PaperHolder::Centre
            || batch.iter().any(|other| {
                other.case_id == one.held_by && can_join(case, other) && !has_other_warning(case, other)
            })
    };
    let (l, all) = (
        signed.l,
        Vec::from_iter(
            case.obligations
                .iter()
                .flat_map(|owed| &owed.papers)
                .filter(|one| one.document > 0)
                .filter(is_here),
        ),
    );
    // The case does not know whose original each is.
    let is_last = case.parties.iter().filter(|party| party.received_by.is_empty()).count() <= 1;
    let rest = [
        ("owed", l.t("Остаются в МФЦ, вернём позже", "They stay in the centre for now")),
        ("awaited", l.t("Ещё в ведомстве, вернём позже", "They are still with the authority")),
        ("kept", l.t("Ведомство оставило их у себя", "The authority has kept them")),
    ];
    let rest =
        rest.into_iter().filter(|(way, _)| *way != "awaited" || signed.has_level(crate::visit::TASKS_LEVEL));
    html! {
        @if !all.is_empty() && signed.has_level(crate::visit::LEDGERS_LEVEL) {
            fieldset #originals {
                legend { (l.t("Какие оригиналы возвращаете", "The originals that you give back")) }
                (papers::boxes(case, all.into_iter(), |_| is_last))
                (choice("rest", l.t("Где оригиналы, которые сейчас не возвращаете", "Where the originals are that you do not give back now"), "owed", rest))
            }
        } @else if signed.has_level(crate::visit::LEDGERS_LEVEL) && !batch.is_empty() {
            input type="hidden" name="rest" value="owed";
        }
    }
}

/// Renders the choice among the copies of several parties.
fn copies(l: Language, case: &v1::Case) -> Html {
    let (owed, served): (Vec<_>, Vec<_>) =
        case.parties.iter().partition(|party| party.received_by.is_empty());
    let ids: Vec<_> = owed.iter().map(|party| party.party_id.to_string()).collect();
    let own =
        ("", l.t("Того, кто пришёл или кого он представляет", "That of whoever came, or of their principal"));
    let all = ("0", l.t("Все оставшиеся: полномочия проверены", "All that remain: the authority is checked"));
    let named = ids.iter().zip(&owed).map(|(id, party)| (id.as_str(), party.name.as_str()));
    html! {
        @if case.parties.len() > 1 {
            (choice("party", l.t("Чей экземпляр выдаётся", "Whose copy is handed out"), "", [own].into_iter().chain(named).chain([all])))
            @for party in served { p.collected { (l.t("Экземпляр уже выдан: ", "Already collected: ")) strong { (party.name) } } }
        }
    }
}
