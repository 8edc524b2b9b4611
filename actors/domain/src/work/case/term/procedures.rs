//! Watches the terms of single procedures (R-C2): passing a case on, and every awaited request.
//!
//! On the last day, whoever must act gets a comment. After that day, a head gets one. The comments are the only state.

use crate::case::{Exchange, ExchangeState, handover::SET_KIND};
use crate::{
    case::{
        Addressee, Case, InteragencyRequest, Reply, correspondence::ANSWER_TERM, decide::done, get,
        work::Cause,
    },
    catalogue::{Catalogue, Deadline},
    directory::Office,
    entity::{Context, Decision, TimerChange},
    level,
    mutants::{self, Fault},
    time::{local_date, local_hour_ms, plus_days},
};
use jiff::civil::Date;
use serde::{Deserialize, Serialize};

pub(crate) const TIMER: &str = "procedures";

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Procedure {
    /// The number of the request, or 0 for passing the case on.
    pub request: u32,
    pub last_day: Date,
}

impl InteragencyRequest {
    /// Returns the last day for the answer to a request.
    pub fn last_day(&self, office: &Office, catalogue: &Catalogue) -> Option<Deadline> {
        if let Some(internal) = &self.internal {
            return Some(Deadline { date: internal.due, provisional: None });
        }
        let sent_on = self.ways.sent.as_ref().and_then(|way| way.on);
        let sent_on = sent_on.unwrap_or_else(|| local_date(self.sent_ms, office.utc_offset_minutes));
        // Ignored: without a calendar, the request shows no date.
        catalogue.deadline(&ANSWER_TERM, sent_on, &office.region).ok()
    }
}

impl Case {
    /// Returns the next comment of each open procedure, with the time at which it is due.
    fn reminders(&self, context: &Context<'_>) -> Vec<(i64, Cause)> {
        let is_watched = level::allows(context.level, level::RULES)
            && self.state().term_runs()
            && self.may_remind()
            && !self.is_blocked();
        let Some(office) = context.directory.office(&self.root.office).filter(|_| is_watched) else {
            return Vec::new();
        };
        // The previous system may have passed an imported case on without a record.
        let transfer = self
            .running_transfer_due()
            .filter(|_| self.imported.is_none() && self.result_group().is_none() && !self.is_waiting());
        // The day of an imported request is unknown. The case's own term covers its set and the request for its result.
        let is_data_request = |one: &Exchange| {
            matches!(one.state, ExchangeState::Sent { .. })
                && one.kind != SET_KIND
                && self.result_group().is_none_or(|group| group.number != one.asking)
        };
        let open = self.requests().skip(self.imported_requests()).filter(|one| {
            one.answered_ms.is_none() && self.exchange_of(one.number).is_none_or(|own| is_data_request(own))
        });
        let requests =
            open.filter_map(|one| Some((one.number, one.last_day(office, context.catalogue)?.date)));
        let next = |(request, last_day): (u32, Date)| {
            let (procedure, at) = (Procedure { request, last_day }, |day, hour| {
                local_hour_ms(day, hour, office.utc_offset_minutes)
            });
            let missed = (at(plus_days(last_day, 1), 0), Cause::Missed(procedure));
            let due = (at(last_day, super::timers::NEAR_HOUR), Cause::Due(procedure));
            (!self.has_comment(missed.1))
                .then(|| if self.has_comment(due.1) || context.now_ms >= missed.0 { missed } else { due })
        };
        transfer.map(|day| (0, day)).into_iter().chain(requests).filter_map(next).collect()
    }

    /// Returns the timer's state that the open procedures need.
    pub(crate) fn procedures_timer(&self, context: &Context<'_>) -> TimerChange {
        let name = TIMER.to_owned();
        match self.reminders(context).into_iter().map(|(at_ms, _)| at_ms).min() {
            Some(due_ms) => TimerChange::Set { name, due_ms },
            None => TimerChange::Clear { name },
        }
    }

    pub(crate) fn remind(&self, context: &Context<'_>) -> Decision<Self> {
        let mut decision = done(Vec::new(), Reply::None);
        let is_officer_here = context
            .directory
            .person(self.officer_id())
            .is_some_and(|one| one.works_on_cases_in(self.holding_office()))
            || mutants::is_active(Fault::RemindFormerOffice);
        for (_, cause) in self.reminders(context).into_iter().filter(|(at_ms, _)| *at_ms <= context.now_ms) {
            let (Cause::Due(procedure) | Cause::Missed(procedure)) = cause else { continue };
            let (day, request) =
                (procedure.last_day.strftime("%d.%m.%Y"), get(&self.requests, procedure.request));
            let what = request.map_or_else(
                || "передачи в ведомство".to_owned(),
                |one| format!("ответа на запрос № {}", one.number),
            );
            let (text, addressee) =
                match (cause, request.and_then(|one| one.internal.as_ref()).map(|one| &one.addressee)) {
                    (Cause::Missed(_), _) => (format!("Нарушен срок {what}: он истёк {day}"), ""),
                    (_, addressee) => (
                        format!("{day} — последний день {what}"),
                        match addressee {
                            Some(Addressee::Officer(id)) => id,
                            Some(Addressee::Head) => "",
                            // Only the office that has the paper can pass it on.
                            None if request.is_none() && !is_officer_here => "",
                            _ => self.officer_id(),
                        },
                    ),
                };
            let case = self.after(&decision, context);
            decision
                .events
                .extend(case.may_remind().then(|| case.own_comment(cause, &text, addressee, context)));
        }
        // A new calendar may have moved the day since the timer was set.
        let next = self.after(&decision, context).procedures_timer(context);
        decision.timers.extend(matches!(next, TimerChange::Set { .. }).then_some(next));
        decision
    }
}
