//! A notice round, which runs when a case's notice timer fires. It creates notices for the occasions that
//! apply, drops outdated ones, sends the rest outside quiet hours, asks for delivery reports, and deletes bodies
//! after their retention year. Each round calculates when the next is due.

use super::{
    DeliveryReport, DropReason, NOTICES_MAX, Notice, NoticeStatus, Noticed, news::News,
    recipients::Recipient, wake,
};
use crate::{
    case::{Case, Event, Reply, deadlines::TermContext, decide::done},
    channel::by_holder,
    directory::Office,
    entity::{Context, Decision, EntityRef, Kind, Refusal, Send},
    exchange::{BodyRef, ChannelRequest, Outcome},
    message::Message,
    notice::{self, Method, Occasion, Order, Rules},
    time::{DAY_MS, MINUTE_MS, year_over_ms},
};
use std::sync::Arc;

/// The offset of the body numbers under which a case stores its notices' requests. Lower numbers belong to
/// the bodies of interagency requests.
const FIRST_ORDER: u64 = 1 << 32;
/// How long a notice waits for the case number, which usually arrives from the office's queue at once.
const NUMBER_WAIT_MS: i64 = MINUTE_MS;
/// The number of notices whose bodies one round deletes. Each may refer to a few dozen bodies.
const SWEEP_NOTICES: usize = 8;
const SWEEP_PAUSE_MS: i64 = 1_000;

struct Round<'a> {
    case: &'a Case,
    place: TermContext<'a>,
    /// The office that the notices name, unless it has left the directory.
    office: Option<&'a Office>,
    this: &'a EntityRef,
    now_ms: i64,
    noticed: Noticed,
    sends: Vec<Send>,
    next_ms: Option<i64>,
}

impl Case {
    pub(crate) fn notice_round(&self, context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        let mut round = Round {
            case: self,
            place: self.term_context(context.dated())?,
            office: context.directory.office(self.applicant_office(context.directory)),
            this: context.this,
            now_ms: context.now_ms,
            noticed: Noticed::default(),
            sends: Vec::new(),
            next_ms: None,
        };
        if let Some(rules) = context.catalogue.notice_rules() {
            let mut last = self.notices().last().map_or(0, |notice| notice.number);
            for method in Method::ALL {
                let recipients = self.recipients(method);
                let unwanted = self.notices().filter(|notice| {
                    notice.way == method && recipients.iter().all(|one| one.to != notice.to)
                });
                unwanted.for_each(|notice| round.drop(notice, DropReason::ChoiceChanged));
                recipients.iter().for_each(|recipient| round.reconcile(method, recipient, rules, &mut last));
            }
        }
        round.ask_for_reports();
        round.forget();
        let Round { noticed, sends, next_ms, .. } = round;
        let changes = !noticed.notices.is_empty() || next_ms.is_some();
        let mut decision =
            done(Vec::from_iter(changes.then(|| Event::Noticed(Box::new(noticed)))), Reply::None);
        decision.sends = sends;
        decision.timers.extend(next_ms.map(wake));
        Ok(decision)
    }
}

impl Round<'_> {
    fn wake_at(&mut self, at_ms: i64) {
        self.next_ms = Some(self.next_ms.map_or(at_ms, |next_ms| next_ms.min(at_ms)));
    }

    fn put(&mut self, notice: Notice, fate: NoticeStatus) {
        self.noticed.notices.push(Arc::new(Notice { fate, since_ms: self.now_ms, ..notice }));
    }

    /// Reconciles the notices to one address with the case's state and the applicant's choice. `last` is the
    /// last notice number assigned.
    fn reconcile(&mut self, method: Method, recipient: &Recipient<'_>, rules: &Rules, last: &mut u32) {
        let (case, now_ms) = (self.case, self.now_ms);
        let Recipient { choice, to, ref name, is_silenced: silenced, has_collected } = *recipient;
        let over = case.news_end_ms(&self.place).is_some_and(|end_ms| end_ms <= now_ms);
        let mut all = case.news(rules, &self.place);
        case.insert_correction(method, to, &mut all);
        all.retain(|news| !over && !silenced && rules.of(news.occasion, method).is_some());
        all.retain(|news| !has_collected || matches!(news.occasion, Occasion::Issued | Occasion::Corrected));
        all.iter().filter(|news| news.since_ms > now_ms).for_each(|ahead| self.wake_at(ahead.since_ms));
        let latest = all.into_iter().find(|news| news.since_ms <= now_ms);
        // An invitation is repeated if the applicant has been told something else since.
        let sent =
            |notice: &&Notice| notice.way == method && notice.to == to && notice.fate == NoticeStatus::Sent;
        let last_sent = case.notices().filter(sent).last().map_or(0, |notice| notice.number);
        let is_current = |notice: &Notice| {
            latest.is_some_and(|news| (news.occasion, news.about) == (notice.occasion, notice.about))
                && (notice.occasion != Occasion::Ready || notice.number >= last_sent)
        };

        let mut notified = false;
        for notice in case.notices().filter(|notice| notice.way == method && notice.to == to) {
            if is_current(notice) {
                let good = matches!(
                    notice.fate,
                    NoticeStatus::Waiting { .. } | NoticeStatus::Sending | NoticeStatus::Sent
                );
                // A notice is sent again when a block ends, and an invitation also when a hand-out is revoked.
                let stopped = match notice.fate {
                    NoticeStatus::Recalled(why) | NoticeStatus::Dropped(why) => {
                        why == DropReason::Restricted
                            || why == DropReason::Outdated && notice.occasion == Occasion::Ready
                    }
                    _ => false,
                };
                notified |= good || (notice.choice == choice.number && !stopped);
                if matches!(notice.fate, NoticeStatus::Waiting { .. }) {
                    self.send(notice.clone(), name, rules, false);
                }
            } else if silenced {
                self.drop(notice, DropReason::Restricted);
            } else if rules.of(notice.occasion, method).is_none() {
                self.drop(notice, DropReason::RulesChanged);
            } else {
                self.drop(notice, DropReason::Outdated);
            }
        }

        let Some(News { occasion, about, since_ms }) = latest else { return };
        // A region that enables notices must not report what happened weeks ago, but a newly given address
        // does get the current status.
        let fresh = now_ms < since_ms.max(choice.at_ms) + i64::from(rules.try_days) * DAY_MS;
        // An invitation or its correction still matters after a long block or a late sync.
        let fresh =
            fresh || matches!(occasion, Occasion::Ready | Occasion::StorageEnding | Occasion::Corrected);
        if notified || !fresh || *last >= NOTICES_MAX {
            return;
        }
        *last += 1;
        let notice = Notice {
            number: *last,
            occasion,
            about,
            choice: choice.number,
            way: method,
            to: to.to_owned(),
            made_ms: now_ms,
            fate: NoticeStatus::Waiting { until_ms: now_ms },
            since_ms: now_ms,
            trouble: String::new(),
            channel: String::new(),
            order: None,
            answer: None,
            others: Vec::new(),
            forgotten: false,
            report: DeliveryReport::Untracked,
        };
        self.send(notice, name, rules, true);
    }

    fn drop(&mut self, notice: &Notice, why: DropReason) {
        match notice.fate {
            NoticeStatus::Waiting { .. } => self.put(notice.clone(), NoticeStatus::Dropped(why)),
            NoticeStatus::Sending => {
                let id = notice::message_id(&self.case.id, notice.number);
                self.sends.push(Send {
                    target: channel(&notice.channel),
                    message: Message::RequestWithdrawn { id },
                });
                self.put(notice.clone(), NoticeStatus::Recalled(why));
            }
            NoticeStatus::Recalled(_)
            | NoticeStatus::Sent
            | NoticeStatus::Failed(_)
            | NoticeStatus::Dropped(_) => {}
        }
    }

    /// Sends a notice that still applies to its channel, or schedules it for later.
    fn send(&mut self, mut notice: Notice, name: &str, rules: &Rules, new: bool) {
        let Some((route, template)) = rules.of(notice.occasion, notice.way) else { return };
        let (root, now_ms, offset) = (&self.case.root, self.now_ms, self.place.office.utc_offset_minutes);
        let last_ms = notice.made_ms + i64::from(rules.try_days) * DAY_MS;
        let lacks_number = root.due.is_some() && root.number.is_none();
        let from_ms = if lacks_number { now_ms.max(notice.made_ms + NUMBER_WAIT_MS) } else { now_ms };
        let until_ms = route.quiet.map_or(from_ms, |quiet| quiet.over_ms(from_ms, offset));
        if until_ms >= last_ms {
            return self.put(notice, NoticeStatus::Failed(Outcome::Expired));
        }
        if until_ms > now_ms {
            self.wake_at(until_ms);
            if new || notice.fate != (NoticeStatus::Waiting { until_ms }) {
                self.put(notice, NoticeStatus::Waiting { until_ms });
            }
            return;
        }
        // A retry on another day reuses the same order, so a receiver can recognise the duplicate.
        let body = notice.order.clone().unwrap_or_else(|| {
            let order = Order {
                to: &notice.to,
                occasion: notice.occasion.name(),
                subject: &template.subject,
                text: &template.text,
                facts: self.case.facts(
                    notice.way,
                    name,
                    &self.place,
                    self.office.unwrap_or(self.place.office),
                ),
            };
            let (number, content) = (FIRST_ORDER + u64::from(notice.number), order.content());
            let body = BodyRef::of(self.this, number, &content);
            self.noticed.orders.push((number, Some(content)));
            body
        });
        let night_ms = route.quiet.map(|quiet| quiet.begins_ms(now_ms, offset));
        let request = ChannelRequest {
            id: notice::message_id(&self.case.id, notice.number),
            case: self.case.id.to_string(),
            kind: notice.way.name().to_owned(),
            key: self.case.id.to_string(),
            subject: notice.occasion.name().to_owned(),
            body: body.clone(),
            expires_ms: [Some(last_ms), night_ms, self.case.news_end_ms(&self.place)]
                .into_iter()
                .flatten()
                .min(),
            depth: 0,
        };
        self.sends.push(Send {
            target: channel(&route.channel),
            message: Message::ChannelRequest(Box::new(request)),
        });
        notice.channel.clone_from(&route.channel);
        notice.order = Some(body);
        self.put(notice, NoticeStatus::Sending);
    }

    /// Sends the queries for delivery reports that are due. A query passes the applicant's number to the gateway,
    /// so none is sent for a case that may send no notices.
    fn ask_for_reports(&mut self) {
        let case = self.case;
        let is_allowed =
            |notice: &Notice| match case.recipients(notice.way).iter().find(|one| one.to == notice.to) {
                Some(recipient) => !recipient.is_silenced,
                None => !case.is_blocked() && case.restrictions().last_withdrawal_ms() < Some(notice.made_ms),
            };
        for notice in case.notices() {
            let Some(next) = notice.advance_report(&case.id, self.now_ms) else { continue };
            if let Some(query) = next.query.filter(|_| is_allowed(notice)) {
                let message = Message::ChannelRequest(Box::new(query));
                self.sends.push(Send { target: channel(&notice.channel), message });
            }
            if next.report != notice.report {
                self.noticed.notices.push(Arc::new(Notice { report: next.report, ..notice.clone() }));
            }
            if let Some(at_ms) = next.wake_ms {
                self.wake_at(at_ms);
            }
        }
    }

    /// Deletes bodies after the retention year (R-I2). The case deletes its orders and asks the channels to
    /// delete the responses.
    fn forget(&mut self) {
        let Some(ended_ms) = self.case.ended_ms() else { return };
        let changed = |notice: &Notice| self.noticed.notices.iter().any(|one| one.number == notice.number);
        let mut retained: Vec<_> =
            self.case.notices().filter(|one| one.order.is_some() && !one.forgotten).collect();
        if retained.is_empty() {
            return;
        }
        let over_ms = year_over_ms(ended_ms, self.place.office.utc_offset_minutes);
        if self.now_ms < over_ms {
            return self.wake_at(over_ms);
        }
        // Skip open notices. Each triggers another round when it finishes.
        retained.retain(|notice| !notice.fate.is_open() && !changed(notice) && !awaits_report(notice));
        if self.case.notices().any(awaits_report) {
            self.wake_at(self.now_ms + DAY_MS);
        }
        if retained.len() > SWEEP_NOTICES {
            retained.truncate(SWEEP_NOTICES);
            self.wake_at(self.now_ms + SWEEP_PAUSE_MS);
        }
        let elsewhere =
            by_holder(retained.iter().flat_map(|notice| notice.answer.iter().chain(&notice.others)));
        let forget = |(target, numbers)| Send { target, message: Message::ForgetBodies { numbers } };
        self.sends.extend(elsewhere.into_iter().map(forget));
        for notice in retained {
            self.noticed.orders.extend(notice.order.iter().map(|order| (order.number, None)));
            self.noticed.notices.push(Arc::new(Notice { forgotten: true, ..notice.clone() }));
        }
    }
}

/// Returns true if the notice's answer is still needed, as the body of the queries for its report.
const fn awaits_report(notice: &Notice) -> bool {
    matches!(notice.report, DeliveryReport::Pending { .. })
}

fn channel(code: &str) -> EntityRef {
    EntityRef { kind: Kind::Channel, id: code.to_owned() }
}
