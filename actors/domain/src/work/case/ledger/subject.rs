//! Whom a data request is about. An answer satisfies a service's rules only while it is about a party as the case describes them.

use super::Entry;
use crate::{
    case::{Case, Command, Event},
    catalogue::Route,
    entity::Context,
    kinds::{DataKind, fill::of_applicant},
    people::Applicant,
    privacy::Party,
    replay::digest,
    typed::name_key,
};
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// The details that differ only between people. A surname or a document may be an earlier one.
const DECISIVE: [&str; 6] = ["first_name", "birth_date", "snils", "inn", "ogrn", "name"];
/// The fields that name a person although nothing fills them, as in the request for a record of death.
const PERSONAL: [&str; 5] = ["last_name", "first_name", "middle_name", "birth_date", "snils"];

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct About {
    pub request: u32,
    /// The sources of a party's details that were sent, and the digest of their values. `None` stands for somebody else.
    pub party: Option<(Vec<String>, [u8; 8])>,
    /// The hash of the application's answers, if the request may have used them.
    pub answers: Option<[u8; 32]>,
}

fn details(applicant: &Applicant, sources: &[String]) -> [u8; 8] {
    digest(&Vec::from_iter(sources.iter().map(|source| of_applicant(applicant, source))))
}

/// Returns the sources that a request shares with an applicant, unless it is about somebody else.
fn shared_sources(kind: &DataKind, body: &Value, applicant: &Applicant) -> Option<Vec<String>> {
    let (mut same, mut other) = (Vec::new(), Vec::new());
    for field in &kind.fields {
        let Some((source, sent)) = source_of(&field.fill).zip(body.get(&field.name)) else { continue };
        let Some(own) = of_applicant(applicant, source)
            .filter(|own| !own.is_empty())
            // Ignored: a value that the field rejects cannot have been sent, so it proves nothing.
            .and_then(|own| field.holds.read(&own).ok())
        else {
            continue;
        };
        if name_key(&own.to_string()) == name_key(&sent.to_string()) { &mut same } else { &mut other }
            .push(source);
    }
    let decides = |sources: &[&str]| sources.iter().any(|source| DECISIVE.contains(source));
    (!decides(&other) && (decides(&same) || !other.contains(&"last_name")))
        .then(|| same.into_iter().map(str::to_owned).collect())
}

/// Returns the applicant with whom a request shares the most sources, with those.
fn best_fit<'a>(case: &'a Case, kind: &DataKind, body: &Value) -> Option<(Vec<String>, &'a Applicant)> {
    let fitting = case.applicants().filter_map(|one| Some((shared_sources(kind, body, one)?, one)));
    fitting.max_by_key(|(sources, _)| sources.len())
}

fn source_of(fill: &str) -> Option<&str> {
    fill.split(',').next()?.trim().strip_prefix("applicant.")
}

/// Returns the person whom a request names.
fn named(kind: &DataKind, body: &Value) -> Option<Party> {
    let fields = kind.fields.iter().filter_map(|field| {
        let own_name = PERSONAL.into_iter().find(|name| field.fill.is_empty() && field.name == *name);
        let source = source_of(&field.fill).or(own_name)?;
        let known = okno_application::party::fields().find(|known| known.source == source)?;
        Some((known.path.to_owned(), body.get(&field.name)?.as_str()?.to_owned()))
    });
    let person = Party { fields: fields.collect(), ..Party::default() };
    // A company's ИНН has ten digits.
    (!person.name().is_empty() || !person.field("snils").is_empty() || person.field("inn").len() == 12)
        .then_some(person)
}

impl Case {
    /// Returns false if a request is about somebody else, or about details that have changed. One from below feature level 11 counts.
    pub(crate) fn is_about_party(&self, request: u32) -> bool {
        self.ledger().subjects.iter().find(|about| about.request == request).is_none_or(|about| {
            about
                .party
                .as_ref()
                .is_some_and(|(sources, sent)| self.applicants().any(|one| details(one, sources) == *sent))
                && about.answers.is_none_or(|hash| self.answers().is_some_and(|own| own.body.sha256 == hash))
        })
    }

    /// Returns the person whom the body of a request names, unless that is one of the applicants.
    pub fn stranger_in(&self, kind: &DataKind, body: &[u8]) -> Option<Party> {
        // Ignored: a body that is no JSON has no fields that name anybody.
        let body = serde_json::from_slice(body).ok()?;
        named(kind, &body)
            .filter(|_| best_fit(self, kind, &body).is_none_or(|(sources, _)| sources.is_empty()))
    }

    /// Returns the events that record the subjects of a command's requests. Anybody who is no party becomes a former member, whom
    /// only the privacy search finds.
    pub(crate) fn subjects_of(
        &self,
        command: &Command,
        context: &Context<'_>,
        requests_before: u32,
    ) -> Vec<Event> {
        let (mut events, mut strangers) = (Vec::new(), Vec::new());
        for (exchange, sent) in
            self.exchanges().filter(|one| one.number > requests_before).zip(command.bodies())
        {
            let Some((_, kind)) = context.catalogue.data_kind(&exchange.kind) else { continue };
            let body = serde_json::from_slice(&sent.body.0).unwrap_or_default();
            let party = best_fit(self, kind, &body).map(|(sources, one)| {
                let sent = details(one, &sources);
                (sources, sent)
            });
            strangers.extend(self.stranger_in(kind, &sent.body.0));
            let uses_answers = self.route() == Route::OnTheSpot
                || kind.fields.iter().any(|field| field.fill.contains("answers."));
            let answers = self.answers().filter(|_| uses_answers).map(|own| own.body.sha256);
            events.push(Entry::Asked(About { request: exchange.number, party, answers }).into());
        }
        if !strangers.is_empty() {
            let mut members = self.members();
            for person in strangers {
                if !members.iter().any(|member| {
                    member.is_same(&person)
                        && (person.name().is_empty() || member.is_named_in(&person.name()))
                }) {
                    members.push(Party { id: Party::next_id(&members), ..person });
                }
            }
            events.extend(self.identify(members));
        }
        events
    }
}
