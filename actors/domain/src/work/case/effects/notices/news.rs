//! Determines what there currently is to notify an applicant about, and the values for the notice templates.
//! Both are derived from the case's state alone, so a delayed notice is revalidated by deriving them again.

use crate::{
    case::{
        Addressee, Case, Event, Lifecycle, State, Step, StepKind, StepRecord, deadlines::TermContext,
        handover::HandoverEvent, inbox::ReviewResult,
    },
    directory::Office,
    notice::{Method, Occasion, Rules},
    time::{local_hour_ms, plus_days},
};
use jiff::civil::Date;
use std::collections::BTreeMap;

/// The local hour of the reminder that storage is ending, unless quiet hours delay it.
const REMIND_HOUR: i8 = 10;
/// The maximum length of a value inserted into a notice template, in characters. With the limit on templates,
/// it keeps a notice's request far below the maximum body size.
const FACT_MAX: usize = 1_000;

/// An occasion for a notice that currently applies to the case.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct News {
    pub occasion: Occasion,
    /// Distinguishes repeats of the same occasion; see [`super::Notice::about`].
    pub about: i64,
    /// The time from which the occasion applies. For the storage reminder, it may be in the future.
    pub since_ms: i64,
}

impl Case {
    /// Returns true if the event may change what there is to notify about, or may release a notice that is
    /// waiting for the case number.
    pub(super) fn is_news(&self, event: &Event) -> bool {
        match event {
            Event::Stepped(_) | Event::NumberGiven(_) | Event::Restricted(_) | Event::Identified(_) => true,
            // A choice that follows a corrected contact sets no timer of its own.
            Event::NoticesChosen(choice) => self.stored_choices().any(|own| own.number == choice.number),
            Event::Handover(event) => {
                matches!(**event, HandoverEvent::Reviewed(_)) || self.state() == State::ReadyForIssue
            }
            Event::DocumentAdded(_) | Event::Scanned { .. } => self.documents_wanted().is_some(),
            _ => false,
        }
    }

    /// Returns the documents requested from the applicant, their deadline and the time of the request: those of
    /// the latest open internal request, or else those requested in the inbox, unless one has arrived since.
    fn documents_wanted(&self) -> Option<(&str, Date, i64)> {
        let open = self.requests().filter_map(|request| Some((request, request.open_internal()?)));
        let latest = open.filter(|(_, internal)| internal.addressee == Addressee::Applicant).last();
        if let Some((request, internal)) = latest.filter(|_| self.state() == State::Interagency) {
            return Some((&request.subject, internal.due, request.sent_ms));
        }
        let review = self.review().filter(|_| self.is_in_inbox() && !self.documents_arrived())?;
        let ReviewResult::PapersAsked { what, until } = &review.verdict else { return None };
        Some((what, *until, review.stamp.at_ms))
    }

    fn last_step(&self, kind: StepKind) -> Option<&StepRecord> {
        self.history().rfind(|record| record.step.kind() == kind)
    }

    /// Returns the occasions that apply, latest first. For each notice method, only the first one that the
    /// region enables is sent.
    pub(super) fn news(&self, rules: &Rules, place: &TermContext<'_>) -> Vec<News> {
        let of = |occasion, kind| {
            let record = self.last_step(kind)?;
            // An imported step is dated at noon, which may be after the import.
            let since_ms =
                record.stamp.at_ms.min(if record.number == 0 { self.root.changed_ms } else { i64::MAX });
            Some(News { occasion, about: record.number.into(), since_ms })
        };
        let refused = || of(Occasion::Refused, StepKind::ReceiveRefusal);
        let wanted = self.documents_wanted().map(|(_, _, at_ms)| News {
            occasion: Occasion::PapersWanted,
            about: at_ms,
            since_ms: at_ms,
        });
        let declined = self.acceptance_refused();
        let news = match &self.root.life {
            Lifecycle::Unopened | Lifecycle::Draft => vec![wanted],
            Lifecycle::Accepted
            | Lifecycle::Interagency
            | Lifecycle::AtAuthority { .. }
            | Lifecycle::ResultReceived { .. } => {
                let mut moves =
                    [of(Occasion::Resumed, StepKind::Resume), of(Occasion::Extended, StepKind::Extend)];
                moves.sort_by_key(|news| news.map(|news| news.about));
                vec![wanted, moves[1], moves[0], of(Occasion::Accepted, StepKind::Accept)]
            }
            Lifecycle::Suspended(_) => vec![of(Occasion::Suspended, StepKind::Suspend)],
            Lifecycle::Refused { .. } => vec![refused()],
            Lifecycle::ReadyForIssue { keep_until, .. } => {
                let ready = of(Occasion::Ready, StepKind::MakeReady)
                    .or_else(|| of(Occasion::Ready, StepKind::RegisterResult));
                // The applicant is invited only to the office that has the paper, and again after each move.
                let ready = ready.filter(|_| self.paper_lies_in(self.issuing_office())).map(|ready| {
                    self.location().map_or(ready, |location| News {
                        about: ready.about + (i64::from(location.arrivals) << ARRIVALS_SHIFT),
                        since_ms: ready.since_ms.max(location.changed_ms),
                        ..ready
                    })
                });
                let ending = ready.zip(*keep_until).and_then(|(ready, last)| {
                    let day = plus_days(last, -i32::from(rules.remind_days));
                    let since_ms = local_hour_ms(day, REMIND_HOUR, place.office.utc_offset_minutes);
                    // Skip the reminder if it would fall on or before the day the result became ready. The
                    // "ready" notice is then enough.
                    let ending = News { occasion: Occasion::StorageEnding, since_ms, ..ready };
                    (day > place.date(ready.since_ms)).then_some(ending)
                });
                vec![ending, ready, refused()]
            }
            // Archiving does not change how the case ended.
            Lifecycle::Issued { .. } | Lifecycle::Archived { after: State::Issued } => {
                vec![of(Occasion::Issued, StepKind::Issue)]
            }
            Lifecycle::Unclaimed { .. } | Lifecycle::Archived { after: State::Unclaimed } => {
                // The applicant of an order that has ended by itself has probably fetched the result.
                let has_ended_itself = self.is_external()
                    && self.steps().any(|record| {
                        record.step == Step::MarkUnclaimed
                            && record.stamp.by.kind != "operator"
                            && self.placement().is_none()
                    });
                vec![of(Occasion::Unclaimed, StepKind::MarkUnclaimed).filter(|_| !has_ended_itself)]
            }
            Lifecycle::Withdrawn { .. } | Lifecycle::Archived { .. } => {
                vec![of(if declined { Occasion::Declined } else { Occasion::Withdrawn }, StepKind::Withdraw)]
            }
        };
        news.into_iter().flatten().collect()
    }

    /// Returns the time at which the case's current notices become outdated: the local midnight after the
    /// last day to collect the result or to supply documents. Returns `None` if the case has no such day.
    pub(super) fn news_end_ms(&self, place: &TermContext<'_>) -> Option<i64> {
        let last = match &self.root.life {
            Lifecycle::ReadyForIssue { keep_until, .. } => *keep_until,
            _ => self.documents_wanted().map(|(_, until, _)| until),
        }?;
        Some(local_hour_ms(plus_days(last, 1), 0, place.office.utc_offset_minutes))
    }

    /// Returns when the case ended for the applicant, if it has.
    pub(crate) fn ended_ms(&self) -> Option<i64> {
        let ends = |to: State| matches!(to, State::Issued | State::Withdrawn | State::Unclaimed);
        self.history().rfind(|step| ends(step.to)).map(|step| step.stamp.at_ms)
    }

    /// Returns all values that templates for this notice method may use.
    pub(super) fn facts(
        &self,
        method: Method,
        name: &str,
        place: &TermContext<'_>,
        office: &Office,
    ) -> BTreeMap<&'static str, String> {
        let day = |day: Option<Date>| day.map(|day| day.strftime("%d.%m.%Y").to_string()).unwrap_or_default();
        let why = |kind| match &self.last_step(kind)?.step {
            Step::ReceiveRefusal { reason, .. }
            | Step::Withdraw { reason }
            | Step::RefuseApplication { reason } => Some(reason.clone()),
            _ => None,
        };
        let refusal = why(StepKind::ReceiveRefusal);
        let refused = refusal.is_some();
        let (until, reason) = match &self.root.life {
            Lifecycle::Suspended(pause) => {
                let known = place.service.suspensions.iter().find(|known| known.code == pause.reason);
                (pause.until, known.map(|known| known.name.ru.clone()).unwrap_or_default())
            }
            Lifecycle::ReadyForIssue { keep_until, .. } => (*keep_until, refusal.unwrap_or_default()),
            _ => match self.documents_wanted() {
                Some((what, until, _)) => (Some(until), what.to_owned()),
                None => (None, refusal.or(why(StepKind::Withdraw)).unwrap_or_default()),
            },
        };
        let all = [
            ("number", self.root.public_number().map(|number| number.to_string()).unwrap_or_default()),
            ("office", office.name.clone()),
            ("address", office.address.clone()),
            ("deadline", day(self.root.deadline().map(|deadline| deadline.date))),
            ("until", day(until)),
            ("name", name.to_owned()),
            ("service", place.service.name.ru.clone()),
            ("reason", reason),
            ("refusal", if refused { "да".to_owned() } else { String::new() }),
        ];
        let allowed = all.into_iter().filter(|(name, _)| method.facts().any(|fact| fact == *name));
        allowed.map(|(name, text)| (name, cut(text))).collect()
    }
}

fn cut(text: String) -> String {
    match text.char_indices().nth(FACT_MAX) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text,
    }
}

/// The bit of [`News::about`] from which an invitation counts the paper's arrivals.
const ARRIVALS_SHIFT: u32 = 32;

impl super::Notice {
    /// Returns true if the notice tells of this step.
    pub(super) fn reports(&self, record: &StepRecord) -> bool {
        match self.occasion {
            Occasion::PapersWanted => self.about == record.stamp.at_ms,
            _ => self.about % (1 << ARRIVALS_SHIFT) == i64::from(record.number),
        }
    }
}
