//! Builds the status messages for the state portal (R-I9): one for each state change of an accepted
//! application.

use super::{
    Item,
    gather::{BatchBuilder, Journal, Stall, case_events, steps},
};
use crate::{
    case::{Case, Event, State, Step, StepRecord},
    catalogue::Route,
    exchange::Content,
    people::{Applicant, IdentityDocument, PersonName},
    privacy::Restrictions,
    registry::AnyEvent,
};
use serde_json::{Value, json};

fn is_news(step: &StepRecord) -> bool {
    match (step.from, step.to) {
        (from, to) if from == to => false,
        // The portal never knew about a draft, and archiving is internal to the centre.
        (State::Draft, State::Withdrawn) | (_, State::Draft | State::Archived) | (State::Archived, _) => {
            false
        }
        _ => true,
    }
}

fn statuses(events: &[AnyEvent]) -> impl Iterator<Item = &StepRecord> {
    case_events(events).flat_map(steps).map(AsRef::as_ref).filter(|step| is_news(step))
}

/// Returns true if a later revocation has undone the record, and reports the right state itself.
fn is_undone(record: &StepRecord, case: &Case) -> bool {
    case.revoked_steps()
        .filter(|later| later.number > record.number && is_news(later))
        .any(|later| matches!(later.step, Step::Revoke { step, .. } if step <= record.number))
}

pub(super) fn add<J: Journal>(
    gathering: &mut BatchBuilder<'_, J>,
    id: &str,
    index: u64,
    events: &[AnyEvent],
) -> Result<(), Stall<J::Error>> {
    let restricts = case_events(events).any(|event| matches!(event, Event::Restricted(_)));
    if statuses(events).next().is_none() && !restricts {
        return Ok(());
    }
    let Some(case) = gathering.journal.case(id)? else { return Ok(()) };
    // The application of such a case was made elsewhere. A status would show it on the portal a second time.
    if case.route() == Route::ResultOnly {
        return Ok(());
    }
    let Some(applicant) = case.applicants().next().and_then(portal_identity) else { return Ok(()) };
    let root = case.head();
    let number = root.number.ok_or_else(|| Stall::NoNumber(id.to_owned()))?.to_string();
    // The previous system has announced such an application, under its own number.
    let announced = case.imported().filter(|imported| imported.on_portal);
    let number = announced.map_or(number, |imported| imported.old_number.clone());
    let history = gathering.journal.history(id, index - 1)?;
    // The statuses of a blocked case wait until its last block ends.
    let (mut restrictions, mut waiting, mut first) = (Restrictions::NONE, Vec::new(), announced.is_none());
    for (at, events) in history.iter().map(|(at, events)| (*at, &events[..])).chain([(index, events)]) {
        if !restrictions.is_blocked() {
            first &= std::mem::take(&mut waiting).is_empty();
        }
        waiting.extend(statuses(events).filter(|_| at > gathering.root.from));
        for event in case_events(events) {
            if let Event::Restricted(change) = event {
                restrictions.apply(change);
            }
        }
    }
    for step in waiting.into_iter().filter(|_| !restrictions.is_blocked()) {
        // The first status creates the order on the portal, so it is always sent.
        if !first && is_undone(step, &case) {
            continue;
        }
        let at_ms = step.stamp.at_ms;
        let mut body = json!({
            "first": first,
            "number": number,
            "state": step.to.name(),
            "at": gathering.moment(at_ms, &root.office),
            "service": root.service,
            "office": root.office,
        });
        if std::mem::take(&mut first) {
            if let Some(target) = gathering
                .catalogue
                .service(&root.service)
                .and_then(|service| service.details.registry_id("target"))
            {
                body["target"] = target.into();
            }
            let office = gathering.directory.office(&root.office);
            body["office_name"] = office.map_or(&root.office, |office| &office.name).as_str().into();
            body["accepted_at"] =
                gathering.moment(root.due.as_ref().map_or(at_ms, |due| due.accepted_ms), &root.office).into();
            body["applicant"] = applicant.clone();
        }
        gathering.batch.items.push(Item {
            key: format!("s:{id}"),
            case: id.to_owned(),
            subject: format!("{number}: {}", step.to.text_ru()),
            at_ms,
            body: Content(body.to_string().into_bytes()),
        });
    }
    Ok(())
}

/// Returns the minimum data by which the portal can identify its user, or `None` if the applicant has none.
fn portal_identity(applicant: &Applicant) -> Option<Value> {
    let person = |name: &PersonName,
                  (snils, inn): (&str, &str),
                  passport: Option<&IdentityDocument>,
                  citizenship: &str| {
        let mut known = match passport.filter(|document| document.kind == "passport") {
            _ if !snils.is_empty() => json!({ "snils": digits(snils) }),
            Some(passport) => {
                json!({ "series": digits(&passport.series), "number": digits(&passport.number) })
            }
            None if !inn.is_empty() => json!({ "inn": digits(inn) }),
            None => return None,
        };
        known["last_name"] = name.last_name.as_str().into();
        known["first_name"] = name.first_name.as_str().into();
        known["middle_name"] = name.middle_name.as_str().into();
        known["citizenship"] = citizenship.into();
        Some(known)
    };
    let business = |ogrn: &str, inn: &str| {
        (!ogrn.is_empty()).then(|| json!({ "ogrn": digits(ogrn), "inn": digits(inn) }))
    };
    match applicant {
        Applicant::Person(one) => person(&one.name, (&one.snils, &one.inn), one.identity.as_ref(), "RUS"),
        Applicant::ForeignPerson(one) => person(&one.name, (&one.snils, ""), None, &one.citizenship),
        Applicant::SoleTrader(one) => business(&one.ogrnip, &one.inn),
        Applicant::LegalEntity(one) => business(&one.ogrn, &one.inn),
        Applicant::AuthorisedRepresentative(one) => portal_identity(&one.principal),
        Applicant::ForeignEntityRepresentative(_) => None,
    }
}

fn digits(text: &str) -> String {
    text.chars().filter(char::is_ascii_digit).collect()
}
