//! Tries on a copy of a case what its views, its reminders and the manuals say that somebody can do.

use super::Invariant::{NoDeadEnd, Offered, Timers};
use crate::histories::{
    region::{self, OFFICES, Resident, admin, principal},
    world::World,
};
use okno_domain::{
    case::{AnswerNotes, FormAnswers},
    case::{Case, Command, DocumentForm, RequestBody, Step, amend::Action, kinds::KindsRequest, work::Cause},
    catalogue::{Catalogue, SendOrder},
    entity::{Context, Entity, EntityRef, Kind, Origin, Principal},
    erasure::Order,
    exchange::Content,
    grant::RECEIPT_PORTAL,
};

/// The refusals whose cause the centre's own staff can remove: they save the answers again, complete a request, or move the paper on.
const REMOVABLE: [&str; 4] =
    ["ANSWERS_INVALID", "ASK_UNSATISFIED", "CASE_STEP_IMPOSSIBLE", "PAPER_TRAVELLING"];

impl World {
    /// Returns a copy of a case after a command, or the reason for its refusal. Nothing is stored.
    pub fn applied_by(&self, by: Principal, case: &Case, command: &Command) -> Result<Case, String> {
        self.applied_under(&self.cluster.world().catalogue, by, case, command)
    }

    pub(super) fn applied_under(
        &self,
        catalogue: &Catalogue,
        by: Principal,
        case: &Case,
        command: &Command,
    ) -> Result<Case, String> {
        let world = self.cluster.world();
        let context = Context {
            this: &EntityRef { kind: Kind::Case, id: case.id().to_owned() },
            now_ms: self.cluster.now_ms,
            origin: &Origin { principal: by, workstation: String::new() },
            request_id: self.cluster.request_id(),
            catalogue,
            directory: &world.directory,
            level: self.cluster.level(),
            fence: Default::default(),
        };
        let decision = case.authorise(command, &context).and_then(|()| case.decide(command, &context));
        let (events, mut after) = (decision.map_err(|refusal| refusal.reason)?.events, case.clone());
        let meta = okno_domain::entity::EventMeta { time_ms: context.now_ms, origin: context.origin.clone() };
        events.iter().for_each(|event| after.evolve(event, &meta));
        Ok(after)
    }

    fn tried_by(&self, by: Principal, case: &Case, command: &Command) -> Option<String> {
        self.applied_by(by, case, command).err()
    }

    /// Returns the reason that the head with the paper gets, if no head may give a command.
    pub(super) fn tried(&self, case: &Case, command: &Command) -> Option<String> {
        let refuses = |office| self.tried_by(region::head(office), case, command).is_some();
        self.tried_by(self.head_of(case.holding_office()), case, command)
            .filter(|_| OFFICES.into_iter().all(refuses))
    }

    pub(super) fn check_offers(&mut self, slot: usize, case: &Case) {
        let (world, mut refused) = (self.cluster.world(), Vec::new());
        if case.electronic_result(world.at(self.cluster.now_ms)).is_ok() {
            let phones = case.applicants().map(|one| Resident::of(one).phone());
            for phone in phones.filter(|phone| case.party_by_phone(phone).is_ok()) {
                let by = principal("portal", RECEIPT_PORTAL);
                refused.push((
                    "download".to_owned(),
                    self.tried_by(by, case, &Command::Collect { phone, files: Vec::new() }),
                ));
            }
        }
        if self.has_ledgers() && case.can_return_result() {
            let command = okno_domain::case::ledger::Command::ReturnResult {
                reason: "опечатка".into(),
                term: region::working(5),
            };
            refused.push(("return of a result".into(), self.tried(case, &command.into())));
        }
        let form = case.service(world.at(self.cluster.now_ms)).and_then(|own| own.details.form.as_ref());
        if let Some(form) =
            form.filter(|_| case.has_outdated_answers() && case.is_correctable() && !case.is_blocked())
        {
            let notes = AnswerNotes { reason: "проверены".into(), ..AnswerNotes::default() };
            let answers = FormAnswers { form: form.sha256, json: Content(b"{}".to_vec()), notes };
            let saved = self.applied_by(
                self.head_of(case.holding_office()),
                case,
                &Command::PutAnswers(Box::new(answers)),
            );
            let reason = saved.map(|after| after.has_outdated_answers().then(|| "still outdated".to_owned()));
            refused.push(("outdated answers".into(), reason.unwrap_or_else(Some)));
        }
        if let Ok(record) = case.revocable() {
            refused.push((
                format!("revocation back to {:?}", record.from),
                self.tried(case, &Action::Revoke { step: record.number }.because("ошибка")),
            ));
        }
        if let Some(owed) =
            case.service(world.at(self.cluster.now_ms)).and_then(|own| case.owed_documents(own).pop())
        {
            let (kind, form, (reference, note, handling)) =
                (owed.code.clone(), DocumentForm::Original, Default::default());
            let add = Command::AddDocument { kind, form, sheets: 1, reference, note, handling };
            refused.push(("missing document".into(), self.tried(case, &add)));
        }
        for owed in case.owed_requests(world.at(self.cluster.now_ms)).into_iter().filter(|_| case.is_open()) {
            let kind = owed.kind.code.clone();
            if owed.obstacle.is_some() {
                // The case offers a letter instead, and from level 12 a waiver.
                let letter = okno_domain::case::Step::RequestInteragency {
                    authority: "МВД".into(),
                    subject: kind.clone(),
                };
                if case.next_steps().contains(&letter.kind()) {
                    refused.push(("letter".into(), self.tried(case, &Command::Advance { step: letter })));
                }
                if self.cluster.level() >= okno_domain::level::DELIVERIES {
                    let waive =
                        okno_domain::case::ledger::Command::WaiveRequest { kind, reason: "нет".into() };
                    refused.push(("waiver".into(), self.tried(case, &waive.into())));
                }
                continue;
            }
            let bodies =
                vec![RequestBody {
                    subject: "запрос".into(), key: String::new(), body: Content(vec![1])
                }];
            let ask = KindsRequest { kinds: vec![kind], bodies, order: SendOrder::Parallel };
            refused.push(("awaited request".into(), self.tried(case, &Command::AskKinds(Box::new(ask)))));
        }
        for (offer, reason) in refused {
            self.expect(reason.is_none(), Offered, "an offer is refused", &(offer, &reason));
        }
        if self.cases[slot].is_untouched {
            let reason = self.tried_by(admin(), case, &Command::Erase(Order::take_back(self.today()).into()));
            let detail = (&reason, case.state());
            self.expect(reason.is_none(), Offered, "an untouched import cannot be undone", &detail);
        }
    }

    /// Checks that a head can take back the hand-out that was just recorded, since it may be a mistake.
    pub(super) fn check_hand_out(&mut self, before: &Case, case: &Case) {
        let last = case.all_steps().next_back().filter(|last| last.number > before.head().steps_last);
        let Some(last) = last.filter(|last| last.step.kind().hands_out()) else { return };
        let reason = self.tried(case, &Action::Revoke { step: last.number }.because("ошибка"));
        // A delayed message may have moved the paper since, and a sync may find the receipt signed.
        let is_signed =
            case.prints().any(|print| print.stamp.at_ms >= last.stamp.at_ms && !print.signed.is_empty());
        let holds = reason.is_none()
            || is_signed
            || before.placement() != case.placement()
            || self.cluster.has_task(case.id());
        self.expect(holds, NoDeadEnd, "nobody can take a hand-out back", &(&last.stamp.by.kind, reason));
    }

    /// Checks that the addressee of each new reminder can do what it asks for.
    pub(super) fn check_reminders(&mut self, before: &Case, case: &Case) {
        for comment in case.comments().skip(before.comments().len()) {
            let Some(Cause::Due(procedure) | Cause::Missed(procedure)) = comment.cause else { continue };
            let step = match procedure.request {
                0 => Step::SendToAuthority { register_number: String::new() },
                request => Step::InteragencyAnswered { request, answer: "ответ".into() },
            };
            let exchange = case.exchanges().find(|one| one.number == procedure.request);
            let (name, command) = (
                step.name(),
                exchange.map_or(Command::Advance { step }, |one| Command::GiveUpAsk { asking: one.asking }),
            );
            // The timer may have fired on either side of the last action.
            let tried = |case| self.tried_by(principal("operator", &comment.addressee), case, &command);
            let Some(reason) = tried(before).and(tried(case)) else { continue };
            self.expect(
                REMOVABLE.contains(&&*reason),
                Timers,
                "a timer runs for somebody who cannot act",
                &(name, &reason),
            );
        }
    }
}
