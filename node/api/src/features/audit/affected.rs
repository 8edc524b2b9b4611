//! Lists the people whose data one caller reached, for the notice that the law requires after a leak.

use super::{Inquiry, PAGE, Permits, audit_case, describe, period_ms, timestamp};
use crate::{
    call::NodeCall,
    failure::{Failure, Result},
    wire::required,
};
use okno_domain::{method::Disclosure, people::Applicant};
use okno_infra::security_log::{Action, Record, trail::Filter};
use okno_proto::v1;
use prost::Message;
use std::{collections::BTreeMap, ops::ControlFlow};
use uuid::Uuid;

/// The maximum number of cases in an answer. They take about 50 MiB.
const CASES_MAX: usize = 1_000_000;

/// How a caller reached one case.
#[derive(Debug, PartialEq, Eq)]
struct Reach {
    listed_only: bool,
    changed: bool,
    first_ms: u64,
    last_ms: u64,
}

fn add(cases: &mut BTreeMap<Uuid, Reach>, record: &Record) {
    let event = &record.event;
    let (listed, at) = (
        describe::discloses(event, Disclosure::Rows),
        describe::happened_ms(event).unwrap_or(record.time_ms),
    );
    for id in event.cases.iter().filter_map(|id| Uuid::try_parse(id).ok()) {
        let reach =
            cases.entry(id).or_insert(Reach { listed_only: true, changed: false, first_ms: at, last_ms: at });
        reach.listed_only &= listed;
        reach.changed |= event.action() == Action::Changed;
        (reach.first_ms, reach.last_ms) = (reach.first_ms.min(at), reach.last_ms.max(at));
    }
}

pub(super) async fn list(
    call: NodeCall,
    permits: Permits,
    mut message: v1::ListAffectedPeopleRequest,
) -> Result<v1::ListAffectedPeopleResponse> {
    let (token, size) = (std::mem::take(&mut message.page_token), std::mem::take(&mut message.page_size));
    let canonical = message.encode_to_vec();
    let page = call.page(size, PAGE, &canonical, &token)?;
    let after =
        page.after.as_deref().map(Uuid::from_slice).transpose().map_err(|_| Failure::page_token_stale())?;
    let (meta, time_ms) = (call.read_meta(), Some(period_ms(message.period.as_ref())?));
    let work = move |inquiry: &mut Inquiry| {
        let principal = inquiry.principal(required("principal", message.principal.trim())?)?;
        let actions = vec![Action::Read, Action::Changed, Action::Exported];
        let (mut cases, mut caseless) = (BTreeMap::new(), false);
        inquiry.scan(&Filter { principal, actions, time_ms, ..Filter::default() }, |record| {
            add(&mut cases, &record);
            let shown =
                [Disclosure::Person, Disclosure::Caseless].map(|one| describe::discloses(&record.event, one));
            caseless |= record.event.cases.is_empty() && shown.contains(&true);
            if cases.len() < CASES_MAX { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
        })?;
        inquiry.notices.extend(caseless.then_some(inquiry.language.t(
"В списке может не быть людей из просмотренных жалоб, реестров, черновиков и других записей без дела. Найдите эти просмотры в журнале.",
"The list may lack the people in viewed complaints, registers, drafts and other records without a case. Find those reads in the trail.")));
        inquiry.partial |= cases.len() >= CASES_MAX;
        let mut rest = cases.iter().filter(|(id, _)| after.is_none_or(|after| **id > after));
        let (mut people, mut last) = (Vec::<v1::AffectedPerson>::new(), None);
        for (id, reach) in rest.by_ref().take(page.size) {
            people.extend(inquiry.people_of(&id.to_string(), reach)?);
            last = Some(*id);
        }
        Ok((people, rest.next().and(last), cases.len() as u64))
    };
    let ((people, next, cases), warnings) = Inquiry::run(&call, &permits, None, work).await?;
    for case in people.iter().filter_map(|person| person.case.as_ref()) {
        call.context.audit.note_cases(&case.case_id);
    }
    let next_page_token = next.map(|next| call.next_page(&canonical, next.as_bytes())).unwrap_or_default();
    Ok(v1::ListAffectedPeopleResponse { meta, people, next_page_token, cases, warnings })
}

impl Inquiry {
    fn people_of(&self, id: &str, reach: &Reach) -> Result<Vec<v1::AffectedPerson>> {
        let Some(case) = self.case(id)? else { return Ok(Vec::new()) };
        let (language, world) = (self.language, self.backend.query.world());
        let roles = case
            .service(self.backend.dated(&world))
            .map(|service| service.details.roles.clone())
            .unwrap_or_default();
        let row = |party: &Applicant, role: &str| {
            let contact = party.contact();
            v1::AffectedPerson {
                name: party.visitor_name(),
                role: role.to_owned(),
                contact: if contact.phone.is_empty() { &contact.email } else { &contact.phone }.clone(),
                case: Some(audit_case(id, Some(&case))),
                office: case.head().office.clone(),
                listed_only: reach.listed_only,
                changed: reach.changed,
                first_at: timestamp(reach.first_ms),
                last_at: timestamp(reach.last_ms),
            }
        };
        let mut rows = Vec::new();
        for party in case.applicants() {
            let role = match roles.iter().find(|role| role.code == party.role()) {
                Some(role) if !role.name.en.is_empty() => language.t(&role.name.ru, &role.name.en),
                Some(role) => role.name.ru.as_str(),
                None => language.t("заявитель", "applicant"),
            };
            if let Applicant::AuthorisedRepresentative(representative) = party {
                rows.push(row(&representative.principal, role));
                rows.push(row(party, language.t("представитель", "representative")));
            } else {
                rows.push(row(party, role));
            }
        }
        Ok(rows)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use okno_domain::method::Method;
    use okno_infra::security_log::Event;

    #[test]
    fn a_case_is_listed_only_until_it_is_opened() {
        let (id, mut cases) = (Uuid::from_u128(1), BTreeMap::new());
        let record = |action, method: &str, time_ms| {
            let mut event = Event::new(action, String::new(), String::new(), method.into(), String::new());
            event.cases = vec![id.to_string(), "not an id".into()];
            Record { node: 1, sequence: 1, time_ms, event }
        };
        add(&mut cases, &record(Action::Read, Method::ListCases.path, 20));
        assert_eq!(cases[&id], Reach { listed_only: true, changed: false, first_ms: 20, last_ms: 20 });
        add(&mut cases, &record(Action::Changed, Method::AdvanceCase.path, 10));
        assert_eq!(cases[&id], Reach { listed_only: false, changed: true, first_ms: 10, last_ms: 20 });
        assert_eq!(cases.len(), 1);
    }
}
