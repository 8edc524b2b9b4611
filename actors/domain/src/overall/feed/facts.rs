//! Builds the facts for the state's monitoring of service centres (R-I12). Each fact corresponds to a journal
//! event, has that event's time, and links to the fact of the type that the monitoring expects. Unrecorded values
//! are omitted, never invented. No fact contains personal data. This file has the facts of cases, and `hall` has
//! those of visits.
//!
//! Regions keep copies of the module, so the names of types and fields never change and no type is added.
//!
//! The monitoring cannot take a fact back. The facts of a revoked step are therefore withheld unless they have
//! reached the channel. If they have, they stand for the step that is taken in its place.

use super::{
    Item, Visit,
    gather::{BatchBuilder, Journal, case_events, steps},
    hall::{Trail, visit_name},
};
use crate::{
    case::{
        self, ExchangeState, GroupState, Opening, State, Step, StepKind, StepRecord, correspondence::Means,
    },
    exchange::{Content, sha256},
    registry::AnyEvent,
    time::local_date,
};
use jiff::civil::Date;
use std::collections::{BTreeMap, BTreeSet};
use uuid::Uuid;

/// The name of the entry whose id holds the first journal index at which `service-ended` is reported when the result
/// becomes ready. Earlier releases reported it when the case was closed.
const ENDS_WHEN_READY: &str = "rule/ends-when-ready";

#[derive(Clone)]
pub(super) struct Fact {
    pub(super) what: &'static str,
    pub(super) at_ms: i64,
    details: BTreeMap<&'static str, String>,
    /// The number and kind of the step that the fact reports, if it reports one.
    step: Option<(u32, StepKind)>,
}

impl Fact {
    pub(super) fn new(what: &'static str, at_ms: i64) -> Self {
        Self { what, at_ms, details: BTreeMap::new(), step: None }
    }

    /// Adds a detail, omitting it if the value is empty and therefore unknown.
    pub(super) fn with(mut self, name: &'static str, value: impl ToString) -> Self {
        self.details.extend(Some((name, value.to_string())).filter(|(_, value)| !value.is_empty()));
        self
    }

    /// Returns the type of the fact that this one links to.
    pub(super) fn parent(&self) -> Option<&'static str> {
        Some(match self.what {
            "ticket-issued" => "ticket-taken",
            "called" => "ticket-issued",
            "attendance" => "called",
            "reception-started" | "consultation" => "attendance",
            "reception-ended" => "reception-started",
            "application" => "reception-ended",
            "service-started" => "application",
            "request-sent" | "on-hold" | "service-ended" => "service-started",
            "result-received" => "service-ended",
            _ => return None,
        })
    }

    fn is_readiness(&self) -> bool {
        self.what == "service-ended"
            && matches!(self.step, Some((_, StepKind::MakeReady | StepKind::RegisterResult)))
    }

    fn of_step(self, record: &StepRecord) -> Self {
        Self { step: Some((record.number, record.step.kind())), ..self }
    }

    fn is_of(&self, steps: &BTreeSet<u32>) -> bool {
        self.step.is_some_and(|(number, _)| steps.contains(&number))
    }

    /// Returns true if the monitoring would count both facts as the same thing, whatever their details.
    fn counts_as(&self, other: &Self) -> bool {
        let kinds = self.step.zip(other.step).map(|((_, own), (_, other))| (own, other));
        self.what == other.what
            && kinds.is_some_and(|(own, other)| self.what != "request-sent" || own == other)
    }

    fn subject(&self, office: &str) -> String {
        format!("{}, {office}", self.what)
    }

    /// Returns the id of the `position`-th fact of an entity's commit. It includes the time, so a restored
    /// cluster never reuses an id.
    pub(super) fn id(&self, entity: &str, index: u64, position: usize) -> Uuid {
        opaque_id(&format!("{entity}/{index}/{position}/{}", self.at_ms))
    }
}

/// Derives an opaque UUID from a name. It is sent instead of a case id, which gives access to the applicant's
/// page and must stay secret.
pub(super) fn opaque_id(name: &str) -> Uuid {
    let digest = sha256(format!("okno/fact/1/{name}").as_bytes());
    uuid::Builder::from_custom_bytes(std::array::from_fn(|at| digest[at])).into_uuid()
}

/// Returns the name under which the feed remembers that it withheld a fact.
fn unsent_name(id: Uuid) -> String {
    format!("unsent/{id}")
}

fn message_key(order_key: &str) -> String {
    format!("f:{}", opaque_id(order_key))
}

impl<J: Journal> BatchBuilder<'_, J> {
    /// Returns the number of the fact's message, if it waits in the feed and is not among the `withdrawn` ones.
    fn waiting(
        &self,
        fact: &Fact,
        office: &str,
        order_key: &str,
        withdrawn: &[u64],
    ) -> Result<Option<u64>, J::Error> {
        let (key, subject) = (message_key(order_key), fact.subject(office));
        let held = self.journal.held_facts()?;
        let found = held.iter().rev().find(|held| {
            (&held.key, &held.subject, held.at_ms) == (&key, &subject, fact.at_ms)
                && !withdrawn.contains(&held.number)
                && !self.batch.withdrawn.contains(&held.number)
        });
        Ok(found.filter(|held| !held.out).map(|held| held.number))
    }

    pub(super) fn visit(&self, name: &str) -> Result<Option<Visit>, J::Error> {
        self.batch.visits.get(name).map_or_else(|| self.journal.visit(name), |visit| Ok(*visit))
    }

    /// Adds a fact to the batch. `order_key` is its ordering key: a visit together with the cases opened from it,
    /// or a single case. `previous` is the fact before it, and `link` is the fact of its [`Fact::parent`] type.
    pub(super) fn push_fact(
        &mut self,
        fact: Fact,
        (id, previous, link): (Uuid, Option<Uuid>, Option<Uuid>),
        office: &str,
        order_key: &str,
    ) {
        let mut body = serde_json::json!({
            "id": id.to_string(),
            "type": fact.what,
            "at": self.moment(fact.at_ms, office),
            "office": office,
            "details": fact.details,
            "links": {},
        });
        if let Some(previous) = previous {
            body["previous"] = previous.to_string().into();
        }
        if let Some((what, link)) = fact.parent().zip(link) {
            body["links"][what] = link.to_string().into();
        }
        self.batch.items.push(Item {
            key: message_key(order_key),
            case: String::new(),
            subject: fact.subject(office),
            at_ms: fact.at_ms,
            body: Content(body.to_string().into_bytes()),
        });
    }
}

/// The state accumulated from a case's events so far.
#[derive(Default)]
struct CaseProgress<'a> {
    opening: Option<&'a Opening>,
    /// The deadline for the result to reach the office. `ready` is the day on which it did.
    due: Option<Date>,
    ready: Option<Date>,
    /// The latest decision: `result` or `refusal`. It is empty if the journal has none.
    outcome: &'static str,
    /// The numbers of the requests that were sent to channels.
    sent: BTreeSet<u32>,
    /// The request group that sent the set through a channel, unless it failed. Its request was already
    /// reported as a fact.
    set_sent: Option<u32>,
    is_complex: bool,
    /// The value of `ready` before each step, by the step's number.
    ready_before: BTreeMap<u32, Option<Date>>,
}

/// A fact of a case that was reported, or is on its way.
struct Reported {
    id: Uuid,
    fact: Fact,
    /// True if its step was revoked, and it now stands for a later one.
    reused: bool,
}

fn records(events: &[AnyEvent]) -> impl Iterator<Item = &StepRecord> {
    case_events(events).flat_map(steps).map(AsRef::as_ref)
}

/// Returns the numbers of the steps that the events revoke.
fn revocations(events: &[AnyEvent]) -> impl Iterator<Item = u32> {
    records(events).filter_map(|record| match record.step {
        Step::Revoke { step, .. } => Some(step),
        _ => None,
    })
}

/// Adds the facts of a case's commit at `index`. It folds the case's whole history to find the previous fact.
pub(super) fn of_case<J: Journal>(
    gathering: &mut BatchBuilder<'_, J>,
    case: &str,
    index: u64,
) -> Result<(), J::Error> {
    let history = gathering.journal.history(case, u64::MAX)?;
    let ever_revoked: BTreeSet<_> = history.iter().flat_map(|(_, events)| revocations(events)).collect();
    let except =
        gathering.root.settings.as_ref().map(|settings| settings.except.as_slice()).unwrap_or_default();
    let (mut progress, mut revoked) = (CaseProgress::default(), BTreeSet::new());
    // Withheld facts are added to the batch only after every read has succeeded.
    let (mut chain, mut unsent, mut withdrawn) = (Vec::<Reported>::new(), Vec::new(), Vec::new());
    let mut is_archived = false;
    let rule = gathering.visit(ENDS_WHEN_READY)?;
    let rule_from = rule.map_or(index, |entry| entry.last.as_u64_pair().1);
    // The end of a case that became ready under an earlier release. It is reported with the case's next step.
    let mut owed: Option<Fact> = None;
    for (at, events) in history.iter().filter(|(at, _)| *at <= index) {
        let mut facts: Vec<_> =
            case_events(events).flat_map(|event| progress.follow(event, except, gathering)).collect();
        revoked.extend(revocations(events));
        let Some(opening) = progress.opening.filter(|_| *at > gathering.root.from) else { continue };
        let visit = opening.ticket.as_ref().map(|ticket| visit_name(&opening.office, ticket));
        let order_key = visit.as_deref().unwrap_or(case);
        if *at < rule_from {
            if let Some(position) = facts.iter().position(Fact::is_readiness) {
                owed = Some(facts.remove(position));
            }
        } else if records(events).any(|record| record.from == State::ReadyForIssue)
            && let Some(end) = owed.take().filter(|end| !end.is_of(&revoked))
        {
            facts.insert(0, end);
        }
        if *at == index {
            is_archived = records(events).any(|record| record.to == State::Archived);
            // Only the end of the chain is withdrawn, because a later fact refers to the one before it.
            let now_revoked = revocations(events).collect();
            while let Some(last) = chain.pop_if(|last| !last.reused && last.fact.is_of(&now_revoked)) {
                let Some(number) = gathering.waiting(&last.fact, &opening.office, order_key, &withdrawn)?
                else {
                    chain.push(last);
                    break;
                };
                withdrawn.push(number);
                unsent.push(last.id);
            }
        }
        for (position, fact) in facts.into_iter().enumerate() {
            if let Some(spare) =
                chain.iter_mut().find(|old| old.fact.is_of(&revoked) && old.fact.counts_as(&fact))
            {
                (spare.fact.step, spare.reused) = (fact.step, true);
                continue;
            }
            let id = fact.id(case, *at, position);
            if fact.is_of(&ever_revoked) && (*at == index || gathering.visit(&unsent_name(id))?.is_some()) {
                unsent.push(id);
                continue;
            }
            let mut previous = chain.last().map(|last| last.id);
            let mut link = chain.iter().rfind(|old| Some(old.fact.what) == fact.parent()).map(|old| old.id);
            chain.push(Reported { id, fact: fact.clone(), reused: false });
            if *at != index {
                continue;
            }
            let mut fact = fact.with("case", opaque_id(case)).with("service", &opening.service);
            if let (Some(ticket), "application") = (&opening.ticket, fact.what)
                && let Some(record) = records(events).next()
            {
                // No read follows this one, so the visit may change in the batch.
                let trail = Trail::of(gathering, &BTreeMap::new(), &opening.office, ticket)?;
                (previous, link) = trail.accept(gathering, index, &record.stamp);
                fact = fact.with("visit", opaque_id(order_key));
            }
            gathering.push_fact(fact, (id, previous, link), &opening.office, order_key);
        }
    }
    if rule.is_none() {
        let entry = Visit { last: Uuid::from_u64_pair(0, index), received: false };
        gathering.batch.visits.insert(ENDS_WHEN_READY.to_owned(), Some(entry));
    }
    gathering.batch.withdrawn.extend(withdrawn);
    let marks = unsent
        .into_iter()
        .map(|last| (unsent_name(last), (!is_archived).then_some(Visit { last, received: false })));
    gathering.batch.visits.extend(marks);
    Ok(())
}

impl<'a> CaseProgress<'a> {
    fn follow<J: Journal>(
        &mut self,
        event: &'a case::Event,
        except: &[String],
        gathering: &BatchBuilder<'_, J>,
    ) -> Vec<Fact> {
        let mut facts = Vec::new();
        match event {
            case::Event::Opened(opened) => self.opening = Some(&opened.opening),
            case::Event::Complex(_) => self.is_complex = true,
            case::Event::Imported(imported) => {
                let offset = self.opening.map_or(0, |opening| gathering.offset_minutes(&opening.office));
                self.due = Some(imported.due.deadlines.ready.date);
                self.ready = imported.ready_ms().map(|at_ms| local_date(at_ms, offset));
            }
            case::Event::Stepped(stepped) => {
                self.due = stepped.due.as_ref().map(|due| due.deadlines.ready.date);
                let is_internal = stepped.request.as_ref().is_some_and(|request| request.internal.is_some());
                if matches!(stepped.record.step, Step::RequestInteragency { .. }) && !is_internal {
                    let way = stepped.request.as_ref().and_then(|request| request.ways.sent.as_ref());
                    let way = way.map_or("", |way| match way.means {
                        Means::Letter => "letter",
                        Means::Telephone => "telephone",
                        Means::Courier => "courier",
                        Means::Email => "email",
                        Means::Fax => "fax",
                    });
                    let sent = Fact::new("request-sent", stepped.record.stamp.at_ms).with("way", way);
                    facts.push(sent.of_step(&stepped.record));
                }
            }
            // A planned request already has its step but may never be sent, so report only sent ones.
            case::Event::Asked(update) | case::Event::Exchanged(update) => {
                for exchange in update.exchanges.iter().filter(|exchange| !except.contains(&exchange.kind)) {
                    if let ExchangeState::Sent { at_ms } = exchange.state
                        && self.sent.insert(exchange.number)
                    {
                        let is_for_result = update
                            .asking
                            .as_ref()
                            .is_some_and(|group| group.code == case::kinds::RESULT_GROUP);
                        if exchange.kind == case::handover::SET_KIND || is_for_result {
                            self.set_sent = Some(exchange.asking);
                        }
                        facts.push(
                            Fact::new("request-sent", at_ms)
                                .with("way", "electronic")
                                .with("kind", &exchange.kind),
                        );
                    }
                }
                // Forget that the document set was sent only if its whole request group failed. One failed
                // request is not enough, since another channel may deliver the set.
                if let Some(asking) = &update.asking
                    && matches!(asking.state, GroupState::Failed { .. })
                {
                    self.set_sent.take_if(|number| *number == asking.number);
                }
            }
            _ => {}
        }
        let offset = self.opening.map_or(0, |opening| gathering.offset_minutes(&opening.office));
        facts.extend(steps(event).iter().flat_map(|step| self.follow_step(step, offset)));
        facts
    }

    fn follow_step(&mut self, record: &StepRecord, offset_minutes: i32) -> Vec<Fact> {
        if let Step::Revoke { step, .. } = record.step {
            self.ready = self.ready_before.remove(&step).unwrap_or(self.ready);
            return Vec::new();
        }
        self.ready_before.insert(record.number, self.ready);
        self.of_step(record, offset_minutes).into_iter().map(|fact| fact.of_step(record)).collect()
    }

    fn of_step(&mut self, step: &StepRecord, offset_minutes: i32) -> Vec<Fact> {
        let fact = |what| Fact::new(what, step.stamp.at_ms);
        let today = local_date(step.stamp.at_ms, offset_minutes);
        // Another centre's result arrives as a message to an existing case, and never opens one.
        let application =
            fact("application").with("complex", self.is_complex).with("from_other_centre", false);
        match (&step.step, step.step.kind()) {
            (_, StepKind::Accept) => vec![application, fact("service-started")],
            (Step::Suspend { reason, .. }, _) => vec![fact("on-hold").with("reason", reason)],
            (_, StepKind::SendToAuthority) if self.set_sent.take().is_none() => {
                vec![fact("request-sent").with("way", "courier")]
            }
            (_, StepKind::RegisterResult) => {
                (self.ready, self.outcome) = (Some(today), "result");
                vec![application, fact("service-started"), self.end(step, "ready-for-issue", today)]
            }
            // A result that the authority issues itself is never made ready, so the day of its arrival counts.
            (_, kind @ (StepKind::ReceiveResult | StepKind::ReceiveRefusal)) => {
                self.ready = Some(today);
                self.outcome = if kind == StepKind::ReceiveResult { "result" } else { "refusal" };
                Vec::new()
            }
            (_, StepKind::MakeReady) => {
                self.ready = Some(today);
                vec![self.end(step, "ready-for-issue", today)]
            }
            (_, StepKind::Issue) => {
                let handed = fact("result-received").with("outcome", self.outcome);
                if matches!(step.from, State::ResultReceived | State::Refused) {
                    vec![self.end(step, "issued-by-authority", today), handed]
                } else {
                    // An officer hands out paper, even if it is a copy of an electronic result.
                    let form = match step.stamp.by.kind.as_str() {
                        "operator" => "paper",
                        "portal" => "electronic",
                        _ => "",
                    };
                    vec![handed.with("form", form)]
                }
            }
            // A draft was never reported as started.
            (_, StepKind::Withdraw) if step.from != State::Draft => vec![self.end(step, "withdrawn", today)],
            _ => Vec::new(),
        }
    }

    /// Returns the fact that the work on the case has ended.
    fn end(&self, step: &StepRecord, cause: &str, today: Date) -> Fact {
        let due = self.due.filter(|_| step.from != State::Suspended);
        let late = due.map(|due| (self.ready.unwrap_or(today) > due).to_string());
        Fact::new("service-ended", step.stamp.at_ms)
            .with("cause", cause)
            .with("outcome", if step.to == State::Withdrawn { "" } else { self.outcome })
            .with("late", late.unwrap_or_default())
    }
}
