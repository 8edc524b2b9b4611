//! Parks a reception at any step, and lists the parked ones.
//!
//! A parked draft gets a name of its own, so the window's draft is free for the next visitor. Another draft lists those names.

use super::{
    draft::{self, Reception, StepForm},
    parties, people, scans, visits,
};
use crate::{
    prelude::*,
    screens::{desk, names},
};
use futures::{StreamExt, TryStreamExt};
use okno_client::v1::{CaseState, TicketState, VisitOutcome, case_filter};

const PREFIX: &str = "parked.";
/// The name of the draft whose fields are the names of the parked ones.
const LIST: &str = "parked-list";
/// The number of cases whose drafts are looked up at once.
const LOOKUPS_AT_ONCE: usize = 8;
/// The number of parked receptions on the queue's page.
const LATEST_MAX: usize = 5;

pub fn is_parked(reception: &Reception) -> bool {
    reception.place().1.starts_with(PREFIX)
}

/// Returns the name under which the clerk's office knows a draft of `office`.
fn named(signed: &SignedIn, office: &str, name: &str) -> PageResult<String> {
    Ok(if office == signed.office()?.code { name.to_owned() } else { format!("{office}/{name}") })
}

pub fn done() -> Response {
    Redirect::to("/reception/parked?done=true").into_response()
}

async fn listed(signed: &SignedIn, office: &str) -> PageResult<(Fields, u64)> {
    let request =
        v1::GetDraftRequest { office: office.to_owned(), name: LIST.to_owned(), ..Default::default() };
    let draft = signed.call(request).await?;
    Ok((Fields::read(&draft.text), draft.revision))
}

/// Opens the listed receptions that have not ended.
async fn parked(signed: &SignedIn, names: &Fields) -> PageResult<Vec<Reception>> {
    let lookups: Vec<_> =
        names.iter().map(|(name, _)| Reception::open(signed.clone(), name.to_owned())).collect();
    let all: Vec<_> = futures::stream::iter(lookups).buffered(LOOKUPS_AT_ONCE).try_collect().await?;
    Ok(all.into_iter().filter(|one| !one.fields.is_empty()).collect())
}

/// Adds a name to the list, and drops those of ended receptions.
async fn enlist(signed: &SignedIn, name: &str) -> PageResult<()> {
    loop {
        let (names, revision) = listed(signed, &signed.office()?.code).await?;
        let names = parked(signed, &names).await?.into_iter().map(|one| one.name).chain([name.to_owned()]);
        let text = Fields::from_iter(names.map(|name| (name, "1"))).compact().into();
        let put = v1::PutDraftRequest {
            meta: None,
            office: signed.office()?.code.clone(),
            name: LIST.to_owned(),
            text,
            revision,
        };
        match signed.call(put).await {
            Err(error) if error.is(reason::DRAFT_CHANGED) => {}
            done => return done.map(drop),
        }
    }
}

/// Finishes the visit, and moves the reception's draft aside.
pub async fn park(mut reception: Reception, Form(form): Form<StepForm>) -> PageResult {
    if reception.finished_case(&form.base).is_some() {
        return Ok(done());
    }
    reception.check_base(&form.base)?;
    let meta = forms::meta(&form.request, 0);
    let visitor = draft::visitor(&reception.signed).await?;
    if visitor.is_some_and(|ticket| {
        desk::name(&ticket) == reception.name && ticket.state() == TicketState::InService
    }) {
        let request = v1::FinishServiceRequest {
            meta,
            office: reception.office.code.clone(),
            ticket: reception.ticket(),
            window: reception.signed.window().to_owned(),
            outcome: VisitOutcome::Served.into(),
        };
        reception.signed.call(request).await?;
    }
    if !is_parked(&reception) {
        let (name, scans) = (format!("{PREFIX}{}", form.request), scans::uploads(&reception));
        let ticket = reception.ticket().map(|ticket| ticket.number).unwrap_or_default();
        reception.fields.merge(Fields::from_iter([
            ("parked_ticket", ticket),
            ("parked_at", jiff::Timestamp::now().as_second().to_string()),
        ]));
        reception.copy_to(name.clone(), scans).await?;
        enlist(&reception.signed, &named(&reception.signed, &reception.place().0, &name)?).await?;
        reception.finish("").await?;
    }
    Ok(done())
}

/// Finds the reception that opened a draft case. It may have been left under its ticket, or parked by the previous release.
async fn reception_of(signed: SignedIn, id: String) -> PageResult<Option<Reception>> {
    let case = visits::case(&signed, &id).await?;
    let Some(by) = case.opened_by.clone().filter(|by| by.kind == "operator") else { return Ok(None) };
    let first = case
        .ticket
        .as_ref()
        .map_or_else(|| format!("own:{}", by.id), |ticket| format!("{}:{}", ticket.day, ticket.number));
    for name in [format!("{PREFIX}{id}"), first] {
        let mut reception = Reception::open(signed.clone(), named(&signed, &case.office, &name)?).await?;
        if reception.fields.get("opened") == id {
            reception
                .fields
                .set("parked_ticket", case.ticket.map(|ticket| ticket.number).unwrap_or_default());
            reception.fields.set("parked_at", case.opened_at.unwrap_or_default().seconds.to_string());
            return Ok(Some(reception));
        }
    }
    Ok(None)
}

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
pub struct ParkedQuery {
    /// True if a reception was just parked.
    done: bool,
}

/// Returns the parked receptions of the clerk's office, or of one that it has inherited.
async fn parked_in(signed: &SignedIn, office: &str) -> PageResult<Vec<Reception>> {
    let by = case_filter::By::Office(case_filter::OfficeFilter {
        office: office.to_owned(),
        state: CaseState::Draft.into(),
    });
    let drafts = every!(
        signed.call,
        ListCasesRequest { filter: Some(v1::CaseFilter { by: Some(by.clone()) }) },
        cases
    );
    let lookups: Vec<_> = drafts.into_iter().map(|case| reception_of(signed.clone(), case.case_id)).collect();
    let found: Vec<_> = futures::stream::iter(lookups).buffered(LOOKUPS_AT_ONCE).try_collect().await?;
    let mut names = Fields::default();
    for (name, text) in listed(signed, office).await?.0.iter() {
        // An office may itself have inherited the reception.
        names.set(if name.contains('/') { name.to_owned() } else { named(signed, office, name)? }, text);
    }
    Ok(found.into_iter().flatten().chain(parked(signed, &names).await?).collect())
}

/// `GET /reception/parked`: lists the office's parked receptions.
pub async fn list(signed: SignedIn, Query(query): Query<ParkedQuery>) -> PageResult<Html> {
    let (l, office) = (signed.l, signed.office()?);
    let mut found = parked_in(&signed, &office.code).await?;
    // An office server holds only its own office's drafts.
    if !signed.visit.is_offline() {
        for closed in Vec::from_iter(draft::inherited(&signed, &office.code)) {
            found.extend(parked_in(&signed, closed).await?);
        }
    }
    let is_empty = found.is_empty();
    let rows = table(&signed, found, usize::MAX).await?;
    let content = html! {
        @if query.done { (note(l, true, l.t("Приём отложен, пройденные шаги сохранены.", "The reception is parked with its completed steps."))) }
        @if is_empty { (empty_message(l.t("Отложенных приёмов нет.", "No reception is parked."))) }
        @else {
            div.field {
                label for="who" { (l.t("Фамилия, услуга или талон", "Name, service or ticket")) }
                input #who type="search" autocomplete="off" autofocus data-narrow="#parked";
            }
            (rows)
        }
    };
    Ok(desk::frame(&signed, l.t("Отложенные приёмы", "Parked receptions"), content))
}

/// Renders the latest parked receptions for the queue's page. A failure is only noted, because the queue must open.
pub async fn latest(signed: &SignedIn, office: &str) -> Html {
    let l = signed.l;
    let section = async {
        let found = parked(signed, &listed(signed, office).await?.0).await?;
        let count = found.len();
        if count == 0 {
            return Ok(html! {});
        }
        let rows = table(signed, found, LATEST_MAX).await?;
        PageResult::Ok(html! { section #parked-latest {
            h2 { (l.t("Отложенные приёмы", "Parked receptions")) " " span.count { (count) } }
            (rows)
        } })
    };
    section.await.unwrap_or_else(|error| error.unloaded(l.t("отложенные приёмы", "the parked receptions")))
}

/// Renders at most so many receptions, the last parked first.
async fn table(signed: &SignedIn, mut found: Vec<Reception>, most: usize) -> PageResult<Html> {
    let (l, offset) = (signed.l, signed.office()?.utc_offset_minutes);
    let seconds = |one: &Reception| one.fields.get("parked_at").parse::<i64>().unwrap_or_default();
    found.sort_by_key(|one| std::cmp::Reverse(seconds(one)));
    found.truncate(most);
    let services = names::service_titles(&signed.visit).await?;
    Ok(html! {
        table.cases {
            (columns(l, &[
                Column::Text("Заявитель", "Applicant"), Column::Text("Услуга", "Service"), Column::Text("Талон", "Ticket"),
                Column::Text("Когда", "When"),
            ]))
            tbody #parked {
                @for reception in &found {
                    @let people = Vec::from_iter(parties::all(&reception.fields).iter().map(people::name)).join(", ");
                    tr {
                        td { a href=(url_with("/reception", &[("of", &reception.name)])) { @if people.is_empty() { (l.t("Имя не записано", "No name yet")) } @else { (people) } } }
                        td { (names::named(&services, reception.fields.get("service"))) }
                        td { (reception.fields.get("parked_ticket")) }
                        td.date { (time::moment(Some(&prost_types::Timestamp { seconds: seconds(reception), nanos: 0 }), offset)) }
                    }
                }
            }
        }
    })
}
