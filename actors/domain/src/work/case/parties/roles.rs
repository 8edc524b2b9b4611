//! The parties of a case: their roles, minors among them, and the index keys that do not fit into the root.

use crate::{
    case::{APPLICANT_KEYS_MAX, Case, Event, Part, check::is_minor, part_name},
    catalogue::{PartyRole, Service},
    entity::{Context, PartName, Refusal, Row},
    level,
    people::{Applicant, applicant_key},
    refusal::{MINOR_UNREPRESENTED, PARTIES_MISCOUNTED, ROLE_UNKNOWN, refuse},
    rows::{self, ApplicantKey},
    typed,
};
use jiff::civil::Date;
use std::sync::Arc;

/// The number of keys in one part, which is the limit of a part's index rows.
const KEYS_PER_PART: usize = 9;
/// The number of such parts. With the root, they hold five identifiers of each of eight applicants.
const KEY_PARTS: u32 = 4;

/// Refuses a role that the service does not have.
pub(crate) fn expect_known_roles(applicants: &[Arc<Applicant>], service: &Service) -> Result<(), Refusal> {
    let codes = || service.details.roles.iter().map(|role| role.code.as_str());
    let mut roles = applicants.iter().map(|applicant| applicant.role());
    match roles.find(|role| !role.is_empty() && codes().all(|code| code != *role)) {
        Some(role) => Err(typed::with_known(refuse(ROLE_UNKNOWN), "role", role, codes())),
        None => Ok(()),
    }
}

/// Refuses wrong numbers of parties. If no party has a role, as with released clients, it returns them as
/// warnings.
pub(crate) fn expect_counts(
    applicants: &[Arc<Applicant>],
    service: &Service,
) -> Result<Vec<String>, Refusal> {
    let wrong = service.details.roles.iter().filter_map(|PartyRole { code, min, max, .. }| {
        let count = applicants.iter().filter(|applicant| applicant.role() == code).count();
        if count < *min as usize {
            Some((code, format!("at least {min}")))
        } else {
            (*max > 0 && count > *max as usize).then(|| (code, format!("at most {max}")))
        }
    });
    if applicants.iter().all(|applicant| applicant.role().is_empty()) {
        return Ok(wrong
            .map(|(role, count)| format!("{} {role}: {count}", PARTIES_MISCOUNTED.code))
            .collect());
    }
    let refusal = wrong.fold(refuse(PARTIES_MISCOUNTED), |refusal, (role, count)| refusal.with(role, count));
    if refusal.details.is_empty() { Ok(Vec::new()) } else { Err(refusal) }
}

/// Returns a warning for each minor who has no representative.
pub(crate) fn minor_warnings(
    applicants: &[Arc<Applicant>],
    today: Date,
    context: &Context<'_>,
) -> Vec<String> {
    if !level::allows(context.level, level::SERVICES) {
        return Vec::new();
    }
    let minors = applicants.iter().enumerate().filter(|(_, one)| is_minor(one, today) == Some(true));
    minors.map(|(n, _)| format!("{} applicants[{n}]", MINOR_UNREPRESENTED.code)).collect()
}

/// Returns all index keys: first each applicant's most reliable identifier, then the others.
fn all_keys(applicants: &[Arc<Applicant>]) -> Vec<ApplicantKey> {
    let identifiers: Vec<_> = applicants.iter().map(|applicant| applicant.identifiers()).collect();
    let longest = identifiers.iter().map(Vec::len).max().unwrap_or(0);
    let mut keys = Vec::new();
    for rank in 0..longest {
        for key in identifiers.iter().filter_map(|own| own.get(rank)).filter_map(|text| applicant_key(text)) {
            if !keys.contains(&key) {
                keys.push(key);
            }
        }
    }
    keys
}

/// Returns the index keys that the root holds.
pub(crate) fn root_keys(applicants: &[Arc<Applicant>]) -> Vec<ApplicantKey> {
    let mut keys = all_keys(applicants);
    keys.truncate(APPLICANT_KEYS_MAX);
    keys
}

/// Returns the index keys that parts hold.
pub(crate) fn further_keys(applicants: &[Arc<Applicant>]) -> Vec<ApplicantKey> {
    all_keys(applicants).into_iter().skip(APPLICANT_KEYS_MAX).collect()
}

pub(crate) fn key_parts() -> Vec<PartName> {
    (1..=KEY_PARTS).map(|number| part_name("keys", number)).collect()
}

impl Case {
    /// Returns the event that indexes the further keys of these applicants, if they differ from the case's.
    pub(crate) fn list_keys(&self, applicants: &[Arc<Applicant>], context: &Context<'_>) -> Option<Event> {
        let keys = level::allows(context.level, level::SERVICES).then(|| further_keys(applicants))?;
        (keys != self.further_keys).then_some(Event::KeysListed(keys))
    }

    fn keys_of(&self, part: u32) -> Option<&[ApplicantKey]> {
        self.further_keys.chunks(KEYS_PER_PART).nth(part.checked_sub(1)? as usize)
    }

    pub(crate) fn key_part(&self, part: u32) -> Option<Part> {
        self.keys_of(part).map(|keys| Part::Keys(keys.to_vec()))
    }

    pub(crate) fn key_rows(&self, part: u8, opened_ms: i64) -> Vec<Row> {
        let keys = self.keys_of(part.into()).unwrap_or_default();
        keys.iter().map(|key| rows::case_by_further_applicant(key, opened_ms, part)).collect()
    }
}
