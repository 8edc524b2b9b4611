//! Delivery reports: whether a notice that a gateway accepted has reached the applicant.
//!
//! A connector that can obtain a report starts the summary of its answer with `delivery-pending`. The case then
//! sends that answer back to the channel a few times, as a query of the kind `<method>-report`, until a summary is
//! `delivery-confirmed` or `delivery-failed: <reason>`. The case holds the schedule, so a connector needs no state,
//! and no message stays in the channel between two queries.

use super::{Notice, NoticeStatus, Noticed, wake};
use crate::{
    case::{Case, Event, Reply, decide::done},
    entity::{Decision, EntityRef},
    exchange::{ChannelAnswer, ChannelRequest, LINE_MAX, Outcome},
    message::Message,
    time::MINUTE_MS,
};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

pub(super) const PENDING: &str = "delivery-pending";
const CONFIRMED: &str = "delivery-confirmed";
const FAILED: &str = "delivery-failed:";

/// How long a query may wait in the channel.
const QUERY_EXPIRES_MS: i64 = 60 * MINUTE_MS;
/// The times after sending at which the report is asked for, and finally given up. Mobile operators try to deliver
/// an SMS for a day.
const SCHEDULE_MS: [i64; 7] = [
    15_000,
    2 * MINUTE_MS,
    10 * MINUTE_MS,
    60 * MINUTE_MS,
    360 * MINUTE_MS,
    1_500 * MINUTE_MS,
    1_560 * MINUTE_MS,
];

/// What is known about the arrival of a sent notice.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub enum DeliveryReport {
    /// The notice was not sent, or its connector obtains no reports.
    #[default]
    Untracked,
    /// `passed` counts the times of the schedule that have passed.
    Pending {
        passed: u8,
    },
    Delivered,
    /// The notice did not arrive. Its status is `Failed`, with the reason.
    Undelivered,
    /// No final report came in time.
    Unknown,
}

impl DeliveryReport {
    pub const fn name(self) -> &'static str {
        match self {
            Self::Untracked => "",
            Self::Pending { .. } => "pending",
            Self::Delivered => "delivered",
            Self::Undelivered => "undelivered",
            Self::Unknown => "unknown",
        }
    }
}

/// What a round does about a pending report.
pub(super) struct Next {
    pub report: DeliveryReport,
    pub query: Option<ChannelRequest>,
    pub wake_ms: Option<i64>,
}

impl Notice {
    /// Advances the schedule to `now_ms`. Times that were missed result in one query. Returns `None` unless a
    /// report is pending.
    pub(super) fn advance_report(&self, case: &str, now_ms: i64) -> Option<Next> {
        let DeliveryReport::Pending { passed: before } = self.report else { return None };
        let times = SCHEDULE_MS.map(|after_ms| self.since_ms + after_ms);
        let passed = times.iter().filter(|at_ms| **at_ms <= now_ms).count();
        let (Some(wake_ms), Some(body)) = (times.get(passed), &self.answer) else {
            return Some(Next { report: DeliveryReport::Unknown, query: None, wake_ms: None });
        };
        let passed = u8::try_from(passed).unwrap_or(u8::MAX).max(before);
        let query = (passed > before).then(|| ChannelRequest {
            id: format!("{case}.d{}-{passed}", self.number),
            case: case.to_owned(),
            kind: format!("{}-report", self.way.name()),
            // Without an ordering key, the query never delays the case's next notice.
            key: String::new(),
            subject: self.occasion.name().to_owned(),
            body: body.clone(),
            expires_ms: Some(now_ms + QUERY_EXPIRES_MS),
            depth: 0,
        });
        Some(Next { report: DeliveryReport::Pending { passed }, query, wake_ms: Some(*wake_ms) })
    }

    /// Returns the notice with a final report, or `None` if the answer has none.
    fn reported(&self, answer: &ChannelAnswer, now_ms: i64) -> Option<Self> {
        if answer.outcome != Outcome::Answered
            || !matches!(self.report, DeliveryReport::Pending { .. } | DeliveryReport::Unknown)
        {
            return None;
        }
        let (fate, report) = if answer.summary == CONFIRMED {
            (NoticeStatus::Sent, DeliveryReport::Delivered)
        } else {
            let reason = answer.summary.strip_prefix(FAILED)?.trim().chars().take(LINE_MAX).collect();
            (NoticeStatus::Failed(Outcome::Rejected { reason }), DeliveryReport::Undelivered)
        };
        Some(Self { fate, report, since_ms: now_ms, ..self.clone() })
    }
}

/// Returns the notice's number in the id of a query.
fn number_of(id: &str) -> Option<u32> {
    id.split_once('.')?.1.strip_prefix('d')?.split_once('-')?.0.parse().ok()
}

impl Case {
    /// Decides a channel's message about a query for a report. Returns `None` if it is about something else. A
    /// query that fails changes nothing, because the next one follows by the schedule.
    pub(super) fn take_report_message(
        &self,
        source: &EntityRef,
        message: &Message,
        now_ms: i64,
    ) -> Option<Decision<Self>> {
        let (id, answer) = match message {
            Message::ChannelAnswer(answer) => (&answer.id, Some(answer)),
            Message::ChannelProgress { id, .. } => (id, None),
            Message::Refused { of, .. } => {
                let Message::ChannelRequest(request) = of.as_ref() else { return None };
                (&request.id, None)
            }
            _ => return None,
        };
        let number = number_of(id)?;
        let notice = self.notices().find(|notice| notice.number == number && notice.channel == source.id)?;
        let Some(answer) = answer else { return Some(done(Vec::new(), Reply::None)) };
        let mut changed = notice.reported(answer, now_ms);
        // Bodies that a connector returns are retained and deleted with the notice's others.
        for body in answer.body.iter().chain(&answer.others) {
            changed.get_or_insert_with(|| notice.clone()).others.push(body.clone());
        }
        let Some(changed) = changed else { return Some(done(Vec::new(), Reply::None)) };
        let noticed = Noticed { notices: vec![Arc::new(changed)], orders: Vec::new() };
        let mut decision = done(vec![Event::Noticed(Box::new(noticed))], Reply::None);
        // A correction of a notice that never arrived is no longer needed.
        decision.timers.extend((!self.revoked.is_empty()).then(|| wake(now_ms)));
        Some(decision)
    }
}
