//! Sends a case's commands as the API's gate does: rehearsed by the domain, after their follow-ups, and with a verdict on each claim.

use super::{cluster::IN_MEMORY, world::World};
use okno_domain::{
    case::{
        Case, Command,
        ledger::{
            List,
            claims::Standing,
            plans::Plan,
            rehearsal::{self, Cases, Order, Rehearsal, Stop},
        },
    },
    entity::{Context, EntityRef, Kind, Origin, Principal},
    level,
    refusal::PAYMENT_UNJUDGED,
    registry::{AnyCommand, AnyReply},
};
use okno_runtime::CaseFilter;

impl World {
    /// Completes a plan on these cases.
    pub fn rehearse<C: Cases>(
        &self,
        cases: &C,
        by: &Principal,
        plan: Plan,
    ) -> Result<Vec<Order>, Stop<C::Error>> {
        let world = self.cluster.world();
        let context = Context {
            this: &EntityRef { kind: Kind::Case, id: String::new() },
            now_ms: self.cluster.now_ms,
            origin: &Origin { principal: by.clone(), workstation: String::new() },
            request_id: self.cluster.request_id(),
            catalogue: &world.catalogue,
            directory: &world.directory,
            level: self.cluster.level_at(self.offline),
            fence: Default::default(),
        };
        Rehearsal::new(cases, &context, &|_| true, self.offline).complete(plan)
    }

    pub(super) fn pass_gate(&mut self, by: &Principal, id: &str, command: Command) -> Option<AnyReply> {
        self.check_absences(by, id, &command);
        let plan = vec![(id.to_owned(), command.clone())];
        let mut completed = self.rehearse(&self.cluster.snapshot_at(self.offline), by, plan.clone());
        if matches!(&completed, Err(Stop::Refused { refusal, .. }) if refusal.reason == PAYMENT_UNJUDGED.code)
        {
            self.judge(id);
            completed = self.rehearse(&self.cluster.snapshot_at(self.offline), by, plan);
        }
        let mut orders = match completed {
            Ok(orders) => orders,
            Err(Stop::Refused { .. }) => Vec::new(),
            Err(Stop::Forbidden(refusal)) => {
                self.refusal = refusal.reason;
                return None;
            }
            Err(Stop::Unread(error)) => panic!("{IN_MEMORY}: {error}"),
        };
        orders.pop();
        for Order { case, command, by_node } in orders {
            let listeners =
                self.cases.iter().filter(|one| one.id == id).flat_map(|one| one.listeners.clone());
            let listeners =
                Vec::from_iter(listeners.filter(|_| matches!(command, Command::ChooseNotices(_))));
            self.send_past_gate(
                &if by_node { rehearsal::node() } else { by.clone() },
                &case,
                AnyCommand::Case(command),
            )?;
            for other in self.cases.iter_mut().filter(|one| one.id == case) {
                other.listeners.extend(listeners.clone());
                other.twin = None;
            }
        }
        let reply = self.send_past_gate(by, id, AnyCommand::Case(command))?;
        // While the effects lag, so do the verdicts, and claims race.
        if self.lag == 0
            && self.cluster.read::<Case>(id).is_some_and(|case| case.has_claim(Standing::Claimed))
        {
            self.judge(id);
        }
        Some(reply)
    }

    /// Judges the claims that no call has judged, as the leader's task does.
    pub(super) fn judge_claims(&mut self) {
        let filter = CaseFilter::Applicant(List::Claimed.key(""));
        let was_offline = std::mem::replace(&mut self.offline, false);
        for read in self.cluster.snapshot().list_cases(&filter, None, 100).expect(IN_MEMORY).cases {
            self.judge(read.value.id());
        }
        self.offline = was_offline;
    }

    fn judge(&mut self, id: &str) {
        if self.offline || self.cluster.level() < level::CLAIMS {
            return;
        }
        let snapshot = self.cluster.snapshot();
        let case = snapshot.case(id).expect(IN_MEMORY);
        let claimants = snapshot.claimants(&case).expect(IN_MEMORY);
        for (other, command) in case.plan_reclaims(&claimants, self.cluster.world().at(self.cluster.now_ms)) {
            let reply = self.cluster.call(&rehearsal::node(), &other, AnyCommand::Case(command));
            self.expect(reply.is_ok(), super::Invariant::Money, "a share cannot be claimed again", &reply);
            self.judge_alone(&other);
        }
        self.judge_alone(id);
    }

    fn judge_alone(&mut self, id: &str) {
        let snapshot = self.cluster.snapshot();
        let case = snapshot.case(id).expect(IN_MEMORY);
        let claimants = snapshot.claimants(&case).expect(IN_MEMORY);
        for (id, command) in case.plan_verdicts(&claimants, self.cluster.world().at(self.cluster.now_ms)) {
            let command = AnyCommand::Case(command);
            self.note_generated(&command);
            let reply = self.cluster.call(&rehearsal::node(), &id, command);
            self.expect(reply.is_ok(), super::Invariant::Money, "a verdict is refused", &reply);
        }
    }
}
