//! Every case ends: by the acts of its route's own people and by passing days, without an annulment or a withdrawal.

use super::Invariant::Ends;
use crate::histories::{
    cluster::IN_MEMORY,
    region::{AUTHORITY, OFFICES, head, principal, staff},
    world::World,
};
use okno_domain::{
    case::{
        AnswerNotes, Case, Command, ExchangeState, FormAnswers, RequestBody, State, Step,
        authority::AuthorityAction,
        complex,
        ledger::{self, custody::Holder},
        release::Way,
        signatures::{Check, Signing, Subject},
    },
    catalogue::Route,
    directory::Role,
    entity::{EntityRef, Kind, Principal},
    exchange::Content,
    file::Media,
    level,
    registry::AnyCommand,
    time::HOUR_MS,
};

/// More acts than any route has.
const ACTS_MAX: usize = 30;
/// Longer than any service of the histories keeps a result.
const WAITING_MS: i64 = 100 * 24 * HOUR_MS;

/// Returns true if a case is over and its retention term runs.
fn has_ended(case: &Case) -> bool {
    case.state() != State::Draft && case.age().is_some()
}

impl World {
    /// Checks that each case can end from where the history has left it. Months pass here, so this is the last check.
    pub fn check_endings(&mut self) {
        if self.cluster.level() < level::DELIVERIES {
            return;
        }
        let mut orders = Vec::new();
        for seen in Vec::from_iter(self.cases.iter().filter_map(|tracked| tracked.seen.clone())) {
            let case = self.upgraded(seen.id()).unwrap_or_else(|| Case::clone(&seen));
            // A draft has its own retention term. A block waits for a person's request, and a register for its courier.
            if case.head().opened.is_none()
                || case.state() == State::Draft
                || case.is_blocked()
                || case.placement().is_some()
            {
                continue;
            }
            if self.is_delivered_by_portal(&case) {
                orders.push(case.id().to_owned());
            } else {
                self.check_acts_end(&case);
            }
        }
        if !orders.is_empty() {
            self.cluster.pass(WAITING_MS);
        }
        for id in orders {
            let state =
                self.cluster.read::<Case>(&id).filter(|case| !has_ended(case)).map(|case| case.state());
            self.expect(state.is_none(), Ends, "an order that nobody confirms never ends", &state);
        }
    }

    /// Takes the step of the leader's migration that a history may have ended before, and returns the case if there was one.
    fn upgraded(&mut self, id: &str) -> Option<Case> {
        let this = EntityRef { kind: Kind::Case, id: id.to_owned() };
        let (level, world) = (self.cluster.level(), self.cluster.world());
        let command = self.cluster.snapshot().upgrade_of(&this, level, &world).expect(IN_MEMORY)?;
        self.cluster.call(&ledger::rehearsal::node(), id, AnyCommand::Case(command)).ok()?;
        self.cluster.read::<Case>(id).map(|case| Case::clone(&case))
    }

    /// Returns true for a ready order whose portal has got a file. Its applicant has left no paper, and never comes to a desk.
    fn is_delivered_by_portal(&self, case: &Case) -> bool {
        let released = case.release(Way::Portal, self.cluster.world().at(self.cluster.now_ms));
        case.is_external()
            && case.state() == State::ReadyForIssue
            && case.route() == Route::Automatic
            && case.documents().all(|one| one.added_by.kind != "operator")
            && released.is_ok_and(|documents| documents.iter().any(|one| case.scan(one.number).is_some()))
    }

    /// Takes the first possible act on a copy of the case, until that has ended.
    fn check_acts_end(&mut self, case: &Case) {
        let (mut copy, mut refusals) = (case.clone(), Vec::new());
        for _ in 0..ACTS_MAX {
            if has_ended(&copy) {
                return;
            }
            refusals.clear();
            let next = self.acts(&copy).into_iter().find_map(|(by, command)| {
                let after = self.applied_by(by, &copy, &command);
                after.map_err(|reason| refusals.push(reason)).ok().filter(|after| *after != copy)
            });
            let Some(next) = next else { break };
            copy = next;
        }
        // A copy gets no answer from a channel, so a case that only waits for one is not followed further.
        let world = self.cluster.world();
        let can_ask =
            copy.owed_requests(world.at(self.cluster.now_ms)).iter().any(|owed| owed.obstacle.is_none())
                || self.can_ask_mandatory_group(&copy);
        if can_ask && refusals.iter().any(|reason| reason == "ASK_UNSATISFIED") {
            return;
        }
        refusals.sort();
        refusals.dedup();
        self.expect(
            false,
            Ends,
            "the route's people cannot end a case",
            &(copy.route(), copy.state(), refusals),
        );
    }

    fn can_ask_mandatory_group(&mut self, case: &Case) -> bool {
        let world = self.cluster.world();
        let body =
            RequestBody { subject: "конец".into(), key: String::new(), body: Content(b"{}".to_vec()) };
        world.catalogue.request_groups_of(&case.head().service).filter(|group| group.mandatory).any(|group| {
            let ask =
                Command::Ask { code: group.code.clone(), bodies: vec![body.clone(); group.requests.len()] };
            OFFICES.iter().any(|office| self.applied_by(head(office), case, &ask).is_ok())
        })
    }

    /// Returns what the route's people would try next, in that order.
    fn acts(&self, case: &Case) -> Vec<(Principal, Command)> {
        if case.route() == Route::IssuedByAuthority && case.has_result() {
            let official = principal("operator", &staff(Role::Authority, AUTHORITY).id);
            let issue = AuthorityAction::Issue { received_by: String::new() };
            return vec![(official, Command::Authority(Box::new(issue)))];
        }
        let commands = [self.steps_forward(case), self.remedies(case)].concat();
        let by_heads = |command: Command| OFFICES.map(|office| (head(office), command.clone()));
        commands.into_iter().flat_map(by_heads).collect()
    }

    fn steps_forward(&self, case: &Case) -> Vec<Command> {
        let text = || "конец".to_owned();
        let steps = match case.state() {
            State::Suspended => vec![Step::Resume { note: text() }],
            State::Accepted | State::AtAuthority => vec![
                Step::SendToAuthority { register_number: text() },
                Step::ReceiveResult { reference: text(), note: text() },
            ],
            State::ResultReceived | State::Refused => vec![Step::MakeReady { note: text() }],
            State::ReadyForIssue => vec![Step::Issue { received_by: text(), paper_copy: false }],
            _ => Vec::new(),
        };
        steps.into_iter().map(|step| Command::Advance { step }).collect()
    }

    /// Returns the acts that remove what holds a case back, or what it still owes.
    fn remedies(&self, case: &Case) -> Vec<Command> {
        let (world, text, mut acts) = (self.cluster.world(), || "конец".to_owned(), Vec::new());
        let dated = world.at(self.cluster.now_ms);
        for request in case.requests().filter(|request| request.answered_ms.is_none()) {
            let step = Step::InteragencyAnswered { request: request.number, answer: text() };
            acts.push(Command::Advance { step });
        }
        for exchange in case.exchanges().filter(|one| !matches!(one.state, ExchangeState::Closed { .. })) {
            acts.push(Command::GiveUpAsk { asking: exchange.asking });
        }
        for owed in case.owed_requests(dated) {
            acts.push(ledger::Command::WaiveRequest { kind: owed.kind.code.clone(), reason: text() }.into());
        }
        if case.issuing_office() != case.holding_office() {
            acts.push(Command::ChooseIssuer { office: case.holding_office().to_owned() });
        }
        if case.is_waiting() {
            acts.push(Command::Complex(complex::Command::StopWaiting { reason: text() }));
        }
        let form = case.service(dated).and_then(|service| service.details.form.as_ref());
        if let Some(form) = form.filter(|_| case.has_outdated_answers()) {
            let notes = AnswerNotes { reason: text(), ..AnswerNotes::default() };
            let answers = FormAnswers { form: form.sha256, json: Content(b"{}".to_vec()), notes };
            acts.push(Command::PutAnswers(Box::new(answers)));
        }
        for (item, holder) in case.papers().filter(|_| !case.is_open()) {
            let to = match holder {
                Holder::Centre => Holder::Recipient,
                Holder::Authority => Holder::Centre,
                _ => continue,
            };
            acts.push(
                ledger::Command::Move { items: vec![item], to, note: text(), seen: None, twin: 0 }.into(),
            );
        }
        if let Some(decision) = case.steps().filter(|record| record.is_decision() && case.is_open()).last() {
            acts.push(Command::SignStatement(Box::new(Signing {
                subject: Subject::Decision(decision.number),
                content: self.file(Media::Html),
                signature: self.file(Media::Signature),
                check: Check::Valid(Box::default()),
            })));
        }
        acts
    }
}
