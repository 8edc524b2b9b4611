//! The sources from which the fields of a data request are prefilled (R-C5).

use super::payers;
use crate::people::Applicant;
use okno_application::{FILL_SOURCES, countries::STATELESS, party};

/// The fill source for the officer's СНИЛС, which only an administrator can set.
pub(crate) const OFFICER_SNILS: &str = "officer.snils";

/// The sources besides those of application forms.
const SOURCES: [&str; 12] = [
    "applicant.payers",
    "case.id",
    "case.number",
    "case.service",
    "case.service_name",
    "case.accepted_on",
    "case.result",
    "office.code",
    "office.name",
    "officer.id",
    "officer.name",
    OFFICER_SNILS,
];

/// Returns true if `fill` is a source, or several between commas.
pub(super) fn is_known(fill: &str) -> bool {
    fill.split(',').all(|source| is_source(source.trim()))
}

pub(crate) fn is_source(fill: &str) -> bool {
    SOURCES.contains(&fill)
        || FILL_SOURCES.iter().any(|(source, ..)| source == fill)
        || fill.strip_prefix("answers.").is_some_and(|path| !path.is_empty())
        || days_ago(fill).is_some()
}

pub(crate) fn days_ago(fill: &str) -> Option<u16> {
    match fill.strip_prefix("today")? {
        "" => Some(0),
        days => days.strip_prefix('-')?.parse().ok(),
    }
}

/// Returns the value of the source `applicant.<what>`. A representative gives the principal's.
pub fn of_applicant(applicant: &Applicant, what: &str) -> Option<String> {
    let applicant = match applicant {
        Applicant::AuthorisedRepresentative(one) => &one.principal,
        own => own,
    };
    Some(match (what, applicant) {
        ("name", _) => applicant.display_name(),
        ("payers", _) => payers::of(applicant),
        ("citizenship", Applicant::Person(_)) => "RUS".to_owned(),
        ("citizenship", Applicant::ForeignPerson(one)) if one.citizenship.is_empty() => STATELESS.to_owned(),
        ("ogrn", Applicant::SoleTrader(one)) => one.ogrnip.clone(),
        _ => {
            // The name and the document in a foreign entity's record are its representative's.
            let is_own = |field: &party::Field| {
                field.group() == "contact" || !matches!(applicant, Applicant::ForeignEntityRepresentative(_))
            };
            let field = party::fields().find(|field| field.source == what && is_own(field))?;
            applicant.fields().into_iter().find(|(path, _)| path == field.path)?.1
        }
    })
}
