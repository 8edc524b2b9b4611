//! Finds behaviour that deserves a question. A finding is a count for one caller and one day, and proves nothing by itself.

use super::{Inquiry, Permits, audit_case, describe, period_ms};
use crate::{
    access::recorder::SUPPRESSED,
    call::NodeCall,
    failure::{Failure, Result},
};
use jiff::{Timestamp, civil::Date, tz::Offset};
use okno_domain::{
    case::{self, Case},
    directory::Directory,
    method::{Disclosure, Flag, Method},
};
use okno_infra::security_log::{Action, Event, trail::Filter};
use okno_proto::v1;
use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    ops::{ControlFlow, Range},
    time::Instant,
};
use uuid::Uuid;

const DAY_MS: u64 = 24 * 3_600 * 1_000;
const DAYS_DEFAULT: u64 = 7;
const DAYS_MAX: u64 = 31;
/// The number of cases that a person may open in a day without a ticket, unless the request names another.
const WITHOUT_TICKET_DEFAULT: usize = 30;
/// The number of refusals in a day from which a caller is reported.
const REFUSALS_MIN: usize = 20;
/// The maximum number of callers' days and cases that an inquiry holds in memory.
const ENTRIES_MAX: usize = 1_000_000;
const FINDINGS_MAX: usize = 200;
const CASES_PER_FINDING: usize = 20;

/// The patterns, most notable first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Pattern {
    WithdrawnDrafts,
    WithoutTicket,
    Refusals,
}

impl Pattern {
    /// Returns the pattern's name, and its description in Russian and English.
    const fn texts(self) -> (&'static str, &'static str, &'static str) {
        match self {
            Self::WithdrawnDrafts => (
                "requests_from_withdrawn_drafts",
                "Запросы в ведомства по черновикам, которые затем отозваны",
                "Requests to authorities from drafts that were then withdrawn",
            ),
            Self::WithoutTicket => (
                "cases_without_ticket",
                "Много дел открыто без талона посетителя",
                "Many cases opened without a visitor's ticket",
            ),
            Self::Refusals => ("many_refusals", "Много отказов в доступе", "Many refusals of access"),
        }
    }
}

/// What one caller did on one day.
#[derive(Default)]
struct Day {
    opened: BTreeSet<Uuid>,
    /// The cases in which the caller sent a request to an authority.
    asked: BTreeSet<Uuid>,
    refusals: usize,
}

impl Day {
    /// Returns whether an event can contribute to a finding.
    fn counts(event: &Event) -> bool {
        event.action() == Action::Denied
            || event.principal.starts_with("operator/") && (Self::opens(event) || Self::asks(event))
    }

    fn opens(event: &Event) -> bool {
        describe::discloses(event, Disclosure::Person)
            || [Method::OpenCase.path, Method::SubmitApplication.path].contains(&event.method.as_str())
    }

    fn asks(event: &Event) -> bool {
        Flag::AsksAuthority.is_on(&event.method)
    }

    /// Adds an event that [`Self::counts`], and returns the number of new entries.
    fn add(&mut self, event: &Event) -> usize {
        if event.action() == Action::Denied {
            let summary = describe::subject(event).strip_prefix(SUPPRESSED);
            let count = summary.and_then(|rest| rest.split_whitespace().next()?.parse().ok());
            self.refusals = self.refusals.saturating_add(count.unwrap_or(1));
            return 0;
        }
        let cases = || event.cases.iter().filter_map(|id| Uuid::try_parse(id).ok());
        cases().filter(|id| Self::opens(event) && self.opened.insert(*id)).count()
            + cases().filter(|id| Self::asks(event) && self.asked.insert(*id)).count()
    }
}

/// Returns the date of a moment in the caller's first office, or else in the region's first office.
fn local_day(directory: &Directory, principal: &str, ms: i64) -> Date {
    let person = principal.strip_prefix("operator/").and_then(|id| directory.person(id));
    let office = person.and_then(|person| directory.office(person.offices.first()?));
    let minutes = office.or_else(|| directory.offices().next()).map_or(0, |office| office.utc_offset_minutes);
    let offset = Offset::from_seconds(minutes * 60).unwrap_or(Offset::UTC);
    offset.to_datetime(Timestamp::from_millisecond(ms).unwrap_or_default()).date()
}

/// Completes the open ends of a period, and checks its length.
fn bounded_period(given: Range<u64>, now_ms: u64) -> Result<Range<u64>> {
    let end = given.end.min(now_ms);
    let start = if given.start == 0 { end.saturating_sub(DAYS_DEFAULT * DAY_MS) } else { given.start };
    if end.saturating_sub(start) > DAYS_MAX * DAY_MS {
        return Err(Failure::field("period", "не больше 31 дня", "expected at most 31 days"));
    }
    Ok(start..given.end)
}

pub(super) async fn list(
    call: NodeCall,
    permits: Permits,
    message: v1::ListUnusualActivityRequest,
) -> Result<v1::ListUnusualActivityResponse> {
    let (meta, now_ms) = (call.read_meta(), u64::try_from(Timestamp::now().as_millisecond()).unwrap_or(0));
    let time_ms = Some(bounded_period(period_ms(message.period.as_ref())?, now_ms)?);
    let allowed = match message.cases_without_ticket {
        0 => WITHOUT_TICKET_DEFAULT,
        given => given as usize,
    };
    let work = move |inquiry: &mut Inquiry| {
        let world = inquiry.backend.query.world();
        let (mut days, mut entries) = (BTreeMap::<(Date, String), Day>::new(), 0);
        let actions = vec![Action::Read, Action::Changed, Action::Exported, Action::Denied];
        // Half of the time is left for loading the cases.
        let (now, until) = (Instant::now(), inquiry.scan_until);
        inquiry.scan_until = now + until.saturating_duration_since(now) / 2;
        let mut tried = BTreeMap::<(Date, String, String), usize>::new();
        inquiry.scan(&Filter { actions, time_ms, ..Filter::default() }, |record| {
            let event = &record.event;
            if Day::counts(event) {
                let at = i64::try_from(describe::happened_ms(event).unwrap_or(record.time_ms)).unwrap_or(0);
                let principal = describe::principal(&event.principal).to_owned();
                if let Some(account) = describe::tried_account(event) {
                    *tried
                        .entry((local_day(&world.directory, &account, at), account, principal))
                        .or_default() += 1;
                } else {
                    let key = (local_day(&world.directory, &principal, at), principal);
                    entries += days.entry(key).or_default().add(event);
                }
            }
            if entries + days.len() + tried.len() < ENTRIES_MAX {
                ControlFlow::Continue(())
            } else {
                ControlFlow::Break(())
            }
        })?;
        inquiry.partial |= entries + days.len() + tried.len() >= ENTRIES_MAX;
        for ((date, account, caller), count) in tried {
            // Older releases also recorded names that are no account.
            let principal = if inquiry.has_account(&account)? { account } else { caller };
            let day = days.entry((date, principal)).or_default();
            day.refusals = day.refusals.saturating_add(count);
        }
        let mut findings = Vec::new();
        for ((date, principal), day) in days.iter().rev() {
            if Instant::now() >= until {
                inquiry.partial = true;
                break;
            }
            findings.extend(inquiry.findings(&world.directory, (*date, principal), day, allowed)?);
        }
        findings.sort_by_key(|(pattern, finding)| (*pattern, Reverse(finding.count)));
        inquiry.partial |= findings.len() > FINDINGS_MAX;
        Ok(findings.into_iter().take(FINDINGS_MAX).map(|(_, finding)| finding).collect::<Vec<_>>())
    };
    let (findings, warnings) = Inquiry::run(&call, &permits, None, work).await?;
    Ok(v1::ListUnusualActivityResponse { meta, findings, warnings })
}

impl Inquiry {
    fn findings(
        &self,
        directory: &Directory,
        (date, principal): (Date, &str),
        day: &Day,
        allowed: usize,
    ) -> Result<Vec<(Pattern, v1::UnusualActivity)>> {
        let finding = |pattern: Pattern, count: usize, mut cases: Vec<v1::AuditCase>| {
            let (name, russian, english) = pattern.texts();
            cases.truncate(CASES_PER_FINDING);
            let activity = v1::UnusualActivity {
                pattern: name.to_owned(),
                principal: principal.to_owned(),
                principal_name: describe::name(principal, directory),
                day: date.to_string(),
                count: u32::try_from(count).unwrap_or(u32::MAX),
                cases,
                description: self.language.t(russian, english).to_owned(),
            };
            (pattern, activity)
        };
        let mut found = Vec::new();
        let withdrawn = self.cases_where(&day.asked, |case| {
            case.head().public_number().is_none()
                && matches!(case.state(), case::State::Withdrawn | case::State::Archived)
        })?;
        if !withdrawn.is_empty() {
            found.push(finding(Pattern::WithdrawnDrafts, withdrawn.len(), withdrawn));
        }
        if day.opened.len() > allowed {
            // A visitor came if the case was opened from a ticket, or its result was handed out, on that day.
            let unvisited = self.cases_where(&day.opened, |case| {
                let mut issues = case.steps().filter(|step| step.to == case::State::Issued);
                case.head().ticket.as_ref().is_none_or(|link| link.ticket.day != date)
                    && !issues.any(|step| local_day(directory, principal, step.stamp.at_ms) == date)
            })?;
            if unvisited.len() > allowed {
                found.push(finding(Pattern::WithoutTicket, unvisited.len(), unvisited));
            }
        }
        if day.refusals >= REFUSALS_MIN {
            found.push(finding(Pattern::Refusals, day.refusals, Vec::new()));
        }
        Ok(found)
    }

    fn cases_where(
        &self,
        ids: &BTreeSet<Uuid>,
        wanted: impl Fn(&Case) -> bool,
    ) -> Result<Vec<v1::AuditCase>> {
        let mut found = Vec::new();
        for id in ids.iter().map(Uuid::to_string) {
            found.extend(self.case(&id)?.filter(&wanted).map(|case| audit_case(&id, Some(&case))));
        }
        Ok(found)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_day_counts_distinct_cases_and_suppressed_refusals() {
        let event = |action, method: &str, subject: &str| Event {
            cases: vec![Uuid::from_u128(1).to_string()],
            ..Event::new(action, "operator/anna".into(), String::new(), method.into(), subject.into())
        };
        let events = [
            event(Action::Read, Method::GetCase.path, ""),
            event(Action::Read, Method::GetCase.path, ""),
            event(Action::Changed, Method::AskKinds.path, ""),
            event(Action::Denied, Method::GetCase.path, "OFFICE_FOREIGN"),
            event(Action::Denied, "", "SUPPRESSED 40 OFFICE_FOREIGN"),
        ];
        assert!(
            events.iter().all(Day::counts) && !Day::counts(&event(Action::Read, Method::ListCases.path, ""))
        );
        let mut day = Day::default();
        assert_eq!(events.iter().map(|event| day.add(event)).sum::<usize>(), 2);
        assert_eq!((day.opened.len(), day.asked.len(), day.refusals), (1, 1, 41));
    }

    #[test]
    fn a_period_is_the_last_week_by_default_and_at_most_31_days() {
        let now = 100 * DAY_MS;
        assert_eq!(bounded_period(0..u64::MAX, now), Ok(93 * DAY_MS..u64::MAX));
        assert!(
            bounded_period(69 * DAY_MS..now, now).is_ok() && bounded_period(68 * DAY_MS..now, now).is_err()
        );
    }
}
