//! Runs the actions of one history, and remembers what its people did and received.

use super::{
    CASES, Outcome, PLAIN,
    checks::{Invariant, Reports, View},
    cluster::{Cluster, IN_MEMORY},
    commands,
    region::{self, HOME, MAIL, REGISTRY, Resident},
    script::Action,
    verbs::Feature,
};
use crate::clients::fixtures::OFFSET_MINUTES;
use jiff::civil::Date;
use okno_domain::level;
use okno_domain::{
    case::{self, Case, Step, import::OldCase, submit::Submission},
    channel::{self, Channel, MessageState, Outgoing, Take, Verdict, VerdictKind},
    entity::{Kind, Principal},
    exchange::{Content, sha256},
    file::{FileId, FileRef, Media},
    method::Routing,
    people::Applicant,
    registry::{AnyCommand, AnyReply, Registered},
    time::{HOUR_MS, MINUTE_MS, local_date},
};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// What the history knows about one case, apart from the product's own state.
#[derive(Default)]
pub struct Tracked {
    /// The id, which is empty until the case is opened.
    pub id: String,
    /// The case after the last action.
    pub seen: Option<Arc<Case>>,
    pub features: BTreeSet<Feature>,
    /// The free texts that were typed into the case.
    pub texts: BTreeSet<String>,
    /// Everybody who has been a party or a representative.
    pub people: BTreeSet<Resident>,
    /// The parties who asked for notices, and have not withdrawn their consent since.
    pub listeners: BTreeSet<Resident>,
    pub objectors: BTreeSet<Resident>,
    /// The occasion of the last notice that each person received.
    pub told: BTreeMap<Resident, String>,
    pub collectors: BTreeSet<Resident>,
    pub exempt: BTreeSet<Resident>,
    /// The case as a row of an import or an export.
    pub row: Option<OldCase>,
    /// The id of an imported copy that has had the same commands since.
    pub twin: Option<String>,
    /// The texts of the offline acts that have yet to be synced, and the decision that was handed out offline.
    pub offline_texts: Vec<String>,
    pub offline_decision: Option<Step>,
    /// The payment that was recorded in the cluster while the link was cut.
    pub online_payment: Option<String>,
    /// The sum that was paid, unless an offline office may have recorded another.
    pub paid: Option<u64>,
    /// The sums of the applications for a refund that stand, by their print numbers.
    pub refunds: BTreeMap<u32, u64>,
    /// True if the portal's last submission was made below feature level 11, which keeps no digest of it.
    pub is_order_old: bool,
    /// The step number of the last hand-out, if its clerk has said that the other originals are still with the authority.
    pub awaits_rest: Option<u32>,
    /// The portal's last submission that succeeded.
    pub order: Option<Submission>,
    /// The parties whose names were last checked.
    pub named: Vec<Applicant>,
    pub imported_on: Option<Date>,
    /// True if the case was imported, and no person's command has named it since.
    pub is_untouched: bool,
    pub complaint: String,
    /// True if somebody has changed the register entry by hand.
    pub is_entry_edited: bool,
    /// True if the case was opened below feature level 10.
    pub is_old: bool,
    pub is_erased: bool,
}

/// A person's request about their data.
#[derive(Clone)]
pub struct Request {
    pub id: String,
    pub person: Resident,
    pub case: usize,
}

pub struct World {
    pub cluster: Cluster,
    pub outcome: Outcome,
    pub cases: [Tracked; CASES],
    pub requests: Vec<Request>,
    pub transfers: Vec<String>,
    /// The sums that the bank has received, by their references.
    pub payments: BTreeMap<String, u64>,
    /// The registers whose signed sheets name a person who was erased on request.
    pub spoiled_sheets: BTreeSet<String>,
    /// The people who have imported twins, which no erasure covers.
    pub twinned: BTreeSet<Resident>,
    /// The people who may have a booking or a draft.
    pub visitors: BTreeSet<Resident>,
    /// The requests that the registry's connector has taken and not answered.
    pub taken: Vec<Arc<Outgoing>>,
    pub reports: Reports,
    /// The last day of the agreement with the authority.
    pub agreed_until: Option<Date>,
    /// The case on which the last action took a single step, and its view before that.
    pub undoable: Option<(usize, View)>,
    /// The number of actions after which messages are delivered again.
    pub lag: u8,
    /// True if a request below feature level 11 named somebody who is no party. Only the upgrade to level 12 indexes that person.
    pub has_early_request: bool,
    /// The case of the current action.
    pub slot: usize,
    pub offline: bool,
    choice: usize,
    details: usize,
    /// The reason of the cluster's last refusal.
    pub(super) refusal: String,
    note: String,
    typed: Vec<String>,
}

impl World {
    pub fn new(level: u32) -> Self {
        let (cluster, mut outcome) = (region::cluster(level), Outcome::default());
        outcome.script.level = level;
        Self {
            reports: Reports::new(&cluster.snapshot()),
            cluster,
            outcome,
            cases: Default::default(),
            requests: Vec::new(),
            transfers: Vec::new(),
            payments: BTreeMap::new(),
            spoiled_sheets: BTreeSet::new(),
            twinned: BTreeSet::new(),
            visitors: BTreeSet::new(),
            taken: Vec::new(),
            agreed_until: None,
            undoable: None,
            lag: 0,
            has_early_request: false,
            slot: 0,
            offline: false,
            choice: 0,
            details: 0,
            refusal: String::new(),
            note: String::new(),
            typed: Vec::new(),
        }
    }

    /// Tries an action. If it has an effect, it joins the script and the invariants are checked.
    pub fn act(&mut self, action: Action) {
        if action.offline && !(self.cluster.is_cut && action.verb.is_offline) {
            return;
        }
        (self.slot, self.choice, self.offline) = (action.case, action.choice % PLAIN, action.offline);
        self.details = action.choice / PLAIN;
        self.typed.clear();
        let (commands, before) = (self.cluster.commands, self.view(self.slot).filter(|_| self.lag == 0));
        let payments = self.payments.clone();
        let succeeded = (action.verb.run)(self).is_some();
        if !succeeded && commands == self.cluster.commands {
            self.payments = payments;
            return;
        }
        self.cases[self.slot].texts.extend(self.typed.drain(..));
        if succeeded && !self.tracked().id.is_empty() {
            self.tracked()
                .features
                .extend([action.verb.feature].into_iter().chain(action.offline.then_some(Feature::Offline)));
        }
        self.outcome.script.actions.push(Action { note: std::mem::take(&mut self.note), ..action });
        self.lag = self.lag.saturating_sub(1);
        if self.lag == 0 {
            self.settle();
            self.check_revocation(before);
        } else {
            // Below feature level 10, only the times tell whether a correction came before a request.
            self.cluster.now_ms += 1;
            self.undoable = None;
            self.observe();
        }
    }

    pub fn finish(mut self) -> Outcome {
        (self.offline, self.lag) = (false, 0);
        self.sync();
        self.cases.iter_mut().for_each(|tracked| tracked.named.clear());
        self.settle();
        self.check_search();
        self.check_erased();
        let world = self.cluster.world();
        for tracked in &self.cases {
            if let Some(service) =
                tracked.seen.as_ref().and_then(|case| case.service(world.at(self.cluster.now_ms)))
            {
                self.outcome.fields.note(&(service, world.catalogue.agreement(service)));
            }
            self.outcome.pairs.extend(Feature::pairs(&Vec::from_iter(tracked.features.iter().copied())));
        }
        self.check_endings();
        self.outcome
    }

    pub fn sync(&mut self) -> Option<()> {
        self.cluster.is_cut.then(|| {
            self.cluster.sync();
            // The timers of replayed actions wait for the rest of the journal.
            self.cluster.pass(HOUR_MS);
            self.check_sync();
        })
    }

    fn observe(&mut self) {
        for tracked in self.cases.iter_mut().filter(|tracked| !tracked.id.is_empty()) {
            tracked.seen = self.cluster.read(&tracked.id).map(Arc::new);
        }
    }

    /// Delivers everything, lets the connectors take their messages, and checks the invariants.
    pub fn settle(&mut self) {
        let before = self.cases.each_ref().map(|tracked| tracked.seen.clone());
        self.judge_claims();
        self.cluster.pass(MINUTE_MS);
        loop {
            self.observe();
            let letters = self.take(MAIL);
            if letters.is_empty() {
                break;
            }
            for letter in letters {
                self.check_letter(&letter);
                self.complete(MAIL, &letter, String::new());
            }
            self.cluster.pass(0);
        }
        let taken = self.take(REGISTRY);
        self.taken.extend(taken);
        for kind in self.reports.catch_up(&self.cluster.snapshot()) {
            self.expect(false, Invariant::Facts, "a restarted extractor gives other facts", &kind);
        }
        for failure in std::mem::take(&mut self.cluster.failures) {
            self.expect(false, Invariant::Sound, "an entity fails", &failure);
        }
        (0..CASES).for_each(|slot| self.check_case(slot, before[slot].as_deref()));
        self.check_sheets();
    }

    fn exchange(&mut self, channel: &str, verdicts: Vec<Verdict>, messages: u16) -> Vec<Arc<Outgoing>> {
        let command = channel::Command::Exchange { verdicts, take: Take { messages, bytes: 100_000 } };
        match self.cluster.call(&region::connector(), channel, AnyCommand::Channel(command)) {
            Ok(AnyReply::Channel(channel::Reply::Exchanged(exchanged))) => exchanged.handed,
            other => unreachable!("a channel answers its connector, but gave {other:?}"),
        }
    }

    fn take(&mut self, code: &str) -> Vec<Arc<Outgoing>> {
        let channel = self.cluster.read::<Channel>(code).expect(IN_MEMORY);
        let is_ready = channel.messages().any(|message| message.state == MessageState::Ready);
        let taken = if is_ready { self.exchange(code, Vec::new(), 16) } else { Vec::new() };
        taken.iter().for_each(|message| self.check_outgoing(message));
        taken
    }

    /// Answers a message as its connector.
    pub fn complete(&mut self, channel: &str, message: &Outgoing, summary: String) {
        let MessageState::Out { token, .. } = message.state else { return };
        let said =
            VerdictKind::Complete { body: Some(Content(format!("[{summary}]").into_bytes())), summary };
        self.exchange(channel, vec![Verdict { id: message.id.clone(), token, said }], 0);
    }

    /// Returns a number below `bound`, which the action's choice determines.
    pub const fn pick(&mut self, bound: usize) -> usize {
        let picked = self.choice % bound;
        self.choice /= bound;
        picked
    }

    /// Returns true for a third of the choices, and never for one below [`PLAIN`].
    pub const fn varies(&mut self) -> bool {
        let varies = self.details % 3 == 1;
        self.details /= 3;
        varies
    }

    /// Returns an optional detail or its default. Released clients, which the earlier levels stand for, give none.
    pub fn maybe<T: Default>(&mut self, detail: impl FnOnce(&mut Self) -> T) -> T {
        if self.varies() && self.has_rules() { detail(self) } else { T::default() }
    }

    pub fn one_of<T>(&mut self, all: impl IntoIterator<Item = T>) -> Option<T> {
        let mut all = Vec::from_iter(all);
        (!all.is_empty()).then(|| all.swap_remove(self.pick(all.len())))
    }

    /// Returns a unique text about the current case.
    pub fn text(&mut self) -> String {
        let text = format!("tx{}y{}z", self.outcome.script.actions.len(), self.typed.len());
        self.typed.push(text.clone());

        text
    }

    /// Returns a unique file. Its bytes play no part in the rules.
    pub fn file(&self, media: Media) -> FileRef {
        FileRef {
            id: FileId(sha256(format!("{} {media:?}", self.cluster.commands).as_bytes())),
            size: 1,
            media,
            pages: u32::from(media.has_pages()),
            name: "файл".into(),
        }
    }

    pub fn today(&self) -> Date {
        local_date(self.cluster.now_ms, OFFSET_MINUTES)
    }

    pub fn has_rules(&self) -> bool {
        self.cluster.level() >= level::RULES
    }

    pub fn has_ledgers(&self) -> bool {
        self.cluster.level() >= level::LEDGERS
    }

    pub const fn tracked(&mut self) -> &mut Tracked {
        &mut self.cases[self.slot]
    }

    /// Returns the current case, as the place of the action shows it.
    pub fn case(&self) -> Option<Arc<Case>> {
        let tracked = &self.cases[self.slot];
        if self.offline { self.cluster.read_offline(&tracked.id).map(Arc::new) } else { tracked.seen.clone() }
    }

    /// Returns one of the current case's parties.
    pub fn party(&mut self) -> Option<Resident> {
        self.one_of(self.case()?.applicants().map(Resident::of))
    }

    /// Returns a head who works for an office.
    pub fn head_of(&self, office: &str) -> Principal {
        let world = self.cluster.world();
        let mut heads = region::OFFICES.into_iter().map(region::head);
        let works = |head: &Principal| {
            world.directory.person(&head.id).is_some_and(|one| one.works_on_cases_in(office))
        };
        heads.find(works).filter(|_| !self.offline).unwrap_or_else(|| region::head(HOME))
    }

    pub fn send_any(&mut self, by: &Principal, id: &str, command: AnyCommand) -> Option<AnyReply> {
        match command {
            AnyCommand::Case(own) if own.is_rehearsed() => self.pass_gate(by, id, own),
            other => self.send_past_gate(by, id, other),
        }
    }

    /// Counts a command that no verb has given itself.
    pub(super) fn note_generated(&mut self, command: &AnyCommand) {
        self.outcome.commands.extend(commands::kinds_of(command).iter().flatten());
    }

    pub(super) fn send_past_gate(
        &mut self,
        by: &Principal,
        id: &str,
        command: AnyCommand,
    ) -> Option<AnyReply> {
        let (kinds, is_case) = (commands::kinds_of(&command), command.kind() == Kind::Case);
        let reply = if self.offline {
            command.row().methods.iter().find(|method| method.routing == Routing::Offline)?;
            self.cluster.call_offline(by, id, command.clone())?
        } else {
            self.cluster.call(by, id, command.clone()).map_err(|refusal| self.refusal = refusal).ok()?
        };
        self.remember(by, id, &command);
        if self.offline && is_case {
            self.cases[self.slot].offline_texts.extend(self.typed.first().cloned());
        }
        self.outcome.commands.extend(kinds.iter().flatten());
        self.note.extend(kinds[1].or(kinds[0]).into_iter().flat_map(|kind| [" ", kind]));
        self.tracked().twin = None;
        Some(reply)
    }

    /// Notes what the invariants need to know about a command that has succeeded.
    fn remember(&mut self, by: &Principal, id: &str, command: &AnyCommand) {
        for tracked in self.cases.iter_mut().filter(|tracked| tracked.is_untouched && by.kind != "node") {
            tracked.is_untouched = !format!("{id} {command:?}").contains(&tracked.id);
        }
        let AnyCommand::Case(command) = command else { return };
        self.outcome.fields.note(command);
        if let Some(tracked) = self
            .cases
            .iter_mut()
            .find(|tracked| tracked.id == id && matches!(command, case::Command::Ledger(_)))
        {
            (tracked.paid, tracked.twin, tracked.online_payment) = (None, None, None);
        }
        if matches!(command, case::Command::Submit(own) if !own.is_final) && by.kind == "portal" {
            self.tracked().is_order_old = !self.has_ledgers();
        }
        let record = match command {
            case::Command::RecordFee(record) => Some(&**record),
            case::Command::Submit(submission) if !submission.is_final => submission.fee.as_ref(),
            _ => None,
        };
        if let Some(record) = record {
            self.tracked().paid = (!self.cluster.is_cut).then_some(record.paid_kopecks);
            if self.cluster.is_cut && !self.offline {
                let is_checked = record.checked && !record.reference.is_empty();
                self.tracked().online_payment = is_checked.then(|| record.reference.clone());
            }
        }
    }

    /// Gives the current case a command in the cluster, and returns the reason if it is refused.
    pub fn refusal_of(&mut self, by: &Principal, command: case::Command) -> Option<String> {
        let id = self.tracked().id.clone();
        let is_refused = self.send::<Case>(by, &id, command).is_none();
        self.refusal.split(' ').next().filter(|_| is_refused).map(str::to_owned)
    }

    pub fn send<E: Registered>(&mut self, by: &Principal, id: &str, command: E::Command) -> Option<()> {
        self.send_any(by, id, E::command_into(command)).map(drop)
    }

    /// Gives the current case a command, as the head of the office that holds its paper.
    pub fn give(&mut self, command: case::Command) -> Option<()> {
        let case = self.case()?;
        self.send::<Case>(&self.head_of(case.holding_office()), case.id(), command)
    }

    /// Gives the current case a command, and its imported twin too.
    pub fn give_both(&mut self, command: case::Command) -> Option<()> {
        let (twin, by) = (self.tracked().twin.clone(), self.head_of(self.case()?.holding_office()));
        self.give(command.clone())?;
        if let Some(twin) = twin.filter(|_| !self.offline) {
            let mut command = command;
            // The same payment in both cases would be disputed.
            if let case::Command::RecordFee(record) = &mut command
                && !record.reference.is_empty()
            {
                record.reference.push_str(" twin");
            }
            let reply = self.cluster.call(&by, &twin, AnyCommand::Case(command));
            self.expect(
                reply.is_ok(),
                Invariant::Twin,
                "the twin refuses what the native case takes",
                &reply,
            );
            // The twin keeps these texts when the native case is erased.
            self.typed.clear();
            self.tracked().twin = Some(twin);
        }
        Some(())
    }

    pub fn step(&mut self, step: Step) -> Option<()> {
        self.give_both(case::Command::Advance { step })
    }
}
