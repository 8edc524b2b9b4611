//! Admission decides which calls run when more arrive than can be done (ADR 0032).
//!
//! A [`Gate`] lets a limited number of calls run at once, and shares those places among the callers. Further calls wait briefly,
//! and are then refused as "not applied". The limit follows the measured delay (`limit`), so no host needs tuning.
//!
//! There are two gates on a call's way. Every node has one at its door for all calls, and the leader has one for commands.

mod gate;
mod limit;

pub use gate::{Entry, Gate, GateMetrics, Ticket};
pub use limit::WINDOW;

use crate::{budget::Priority, call::Answer, work::Work};
use okno_domain::registry::AnyCommand;
use parking_lot::Mutex;
use std::{
    hash::{DefaultHasher, Hash, Hasher},
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::sync::oneshot;

/// The numbers of calls in flight at one gate, and the delays that they may cause.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Settings {
    /// The limit never falls below this.
    pub least: usize,
    /// The limit of a gate that is not busy.
    pub start: usize,
    /// The bound of each class, whatever the limit is. It also bounds the class's waiting calls.
    pub most: usize,
    /// A caller's share is never smaller than this, so a person who works never waits, even on a slow disk.
    pub assured: usize,
    /// The delay that never cuts the limit, while the calls are mostly those of outsiders or those of the staff. More calls in
    /// flight make larger batches, so the staff may delay their own work more than outsiders may.
    pub delay_by_outsiders: Duration,
    pub delay_by_staff: Duration,
}

/// The delay at one stage that a clerk begins to feel, since a call passes several.
const FELT: Duration = Duration::from_millis(20);

impl Settings {
    /// The minimum lets commands share an fsync. The bounds of all classes together fit the Raft thread's limit of proposals.
    pub const LEADER: Self = Self {
        least: 16,
        start: 128,
        most: 4_096,
        assured: 2,
        delay_by_outsiders: FELT,
        delay_by_staff: Duration::from_millis(50),
    };
    /// A few large reads occupy all network threads, so the minimum is low. A page makes several calls at once.
    pub const DOOR: Self = Self {
        least: 4,
        start: 128,
        most: 4_096,
        assured: 4,
        delay_by_outsiders: FELT,
        delay_by_staff: FELT,
    };
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Class {
    /// People of the region, and the devices of its offices. They go first.
    Staff,
    /// Other systems, and the public site.
    Outside,
    /// Work that [the budget](crate::budget) paces, and that the limit therefore ignores.
    Background,
    /// Leases, the sync of offices, and the cluster's own work. The limit ignores them too.
    Exempt,
}

impl Class {
    pub const ALL: [Self; 4] = [Self::Staff, Self::Outside, Self::Background, Self::Exempt];

    /// Returns the class of a principal's kind. A web server is an outsider only in its own name: with a session, the caller is
    /// the session's holder.
    pub fn of_kind(kind: &str) -> Self {
        match kind {
            "operator" | "workstation" | "kiosk" | "board" | "admin" | "auditor" => Self::Staff,
            "portal" | "connector" | "web" | "telephone" | "partner" => Self::Outside,
            _ => Self::Exempt,
        }
    }

    /// Returns how long a call of this class waits for a place, unless half of its remaining time is shorter.
    pub const fn patience(self) -> Duration {
        match self {
            Self::Staff => Duration::from_secs(1),
            Self::Outside => Duration::from_millis(250),
            Self::Background | Self::Exempt => Duration::ZERO,
        }
    }

    /// Returns how long a call with this much time left may wait. The other half is for the work itself, whose outcome would
    /// otherwise become unknown.
    pub fn wait_within(self, left: Duration) -> Duration {
        self.patience().min(left / 2)
    }
}

/// The holder of a share. Two names with the same hash would merely have one share between them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CallerId {
    pub class: Class,
    name: u64,
}

impl CallerId {
    pub fn new(class: Class, name: impl Hash) -> Self {
        let mut hasher = DefaultHasher::new();
        name.hash(&mut hasher);
        Self { class, name: hasher.finish() }
    }

    /// Returns the caller of a command, as the leader sees it.
    pub fn of(work: &Work, priority: Priority) -> Self {
        let Work::Call(call) = work else { return Self::new(Class::Exempt, ()) };
        let principal = &call.origin.principal;
        let class = match (priority, &call.command) {
            (Priority::Background(_), _) => Class::Background,
            // A connector's commands to its channel keep its leases.
            (Priority::Exempt, AnyCommand::Channel(_)) => Class::Exempt,
            // A web server signs the staff in, and keeps their sessions, in its own name.
            (_, AnyCommand::Account(_)) if principal.kind == "web" => Class::Staff,
            _ => Class::of_kind(&principal.kind),
        };
        Self::new(class, (&principal.kind, &principal.id))
    }
}

/// Returns true if the time that a command `took` measures the leader's queues. It was submitted when `applied` was the last
/// applied index. A refusal and a remembered reply have not passed the log, and a short deadline has cut the wait short.
pub fn shows_delay(answer: &Answer, applied: u64, took: Duration) -> bool {
    match answer {
        Answer::Done { index, .. } => *index > applied,
        Answer::Unknown(_) => took > WINDOW,
        _ => false,
    }
}

/// A [`Gate`] that tasks can wait at. Cheap to clone.
#[derive(Clone)]
pub struct Admission(Arc<Shared>);

struct Shared {
    gate: Mutex<Gate<oneshot::Sender<()>>>,
    epoch: Instant,
}

/// A call's place at a gate, which is freed when this is dropped.
pub struct Place {
    admission: Admission,
    caller: CallerId,
    /// It is set while the call may still be waiting.
    ticket: Option<Ticket>,
    in_flight: usize,
}

impl Place {
    /// Returns how many calls of all classes were in flight when this one arrived.
    pub const fn in_flight(&self) -> usize {
        self.in_flight
    }
}

/// A call that has arrived at a gate and was not refused at once.
pub struct Arrival {
    place: Place,
    admitted: Option<oneshot::Receiver<()>>,
}

impl Admission {
    pub fn new(settings: Settings) -> Self {
        Self(Arc::new(Shared { gate: Mutex::new(Gate::new(settings)), epoch: Instant::now() }))
    }

    /// Returns `None` if the call is refused at once.
    pub fn arrive(&self, caller: CallerId) -> Option<Arrival> {
        let (mut admitted, now) = (None, self.0.epoch.elapsed());
        let waiter = || {
            let (sender, receiver) = oneshot::channel();
            admitted = Some(receiver);
            sender
        };
        let mut gate = self.0.gate.lock();
        let ticket = match gate.enter(caller, now, waiter) {
            Entry::Admitted => None,
            Entry::Waiting(ticket) => Some(ticket),
            Entry::Refused => return None,
        };
        let in_flight = gate.all_in_flight();
        Some(Arrival { place: Place { admission: self.clone(), caller, ticket, in_flight }, admitted })
    }

    /// See [`Gate::on_command`]. The command was submitted at `began`, and has just ended.
    pub fn on_command(&self, began: Instant, backlog: usize) {
        self.change(|gate, now| gate.on_command(began.saturating_duration_since(self.0.epoch), now, backlog));
    }

    /// See [`Gate::on_delay`].
    pub fn on_delay(&self, delay: Duration) {
        self.change(|gate, now| gate.on_delay(delay, now));
    }

    /// See [`Gate::on_refused_further_on`].
    pub fn on_refused_further_on(&self, caller: CallerId) {
        self.change(|gate, now| gate.on_refused_further_on(caller, now));
    }

    /// See [`Gate::is_at_rest`].
    pub fn is_at_rest(&self) -> bool {
        self.0.gate.lock().is_at_rest()
    }

    pub fn metrics(&self) -> GateMetrics {
        self.0.gate.lock().metrics()
    }

    fn change<T>(&self, change: impl FnOnce(&mut Gate<oneshot::Sender<()>>, Duration) -> T) -> T {
        let now = self.0.epoch.elapsed();
        let mut gate = self.0.gate.lock();
        let result = change(&mut gate, now);
        while let Some(waiter) = gate.admit_next() {
            // If the call has just been cancelled, its `Place` frees the place again.
            let _ = waiter.send(());
        }
        result
    }
}

impl Arrival {
    /// Waits for the call's turn. Returns `None` if that does not come in time.
    pub async fn place(self, deadline: Instant) -> Option<Place> {
        let Self { mut place, admitted } = self;
        let (Some(admitted), Some(ticket)) = (admitted, place.ticket) else { return Some(place) };
        let wait = place.caller.class.wait_within(deadline.saturating_duration_since(Instant::now()));
        let is_late = tokio::time::timeout(wait, admitted).await.is_err();
        if is_late && place.admission.change(|gate, now| gate.expire(place.caller, ticket, now)).is_some() {
            place.ticket = Some(EXPIRED);
            return None;
        }
        place.ticket = None;
        Some(place)
    }
}

/// The ticket of a call that has left its gate without being admitted. No gate gives it out.
const EXPIRED: Ticket = 0;

impl Drop for Place {
    fn drop(&mut self) {
        if self.ticket == Some(EXPIRED) {
            return;
        }
        self.admission.change(|gate, _| {
            if self.ticket.and_then(|ticket| gate.withdraw(self.caller, ticket)).is_none() {
                gate.leave(self.caller);
            }
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures::FutureExt;

    #[tokio::test]
    async fn a_call_that_is_cancelled_or_late_leaves_no_place_taken() {
        let admission = Admission::new(Settings { least: 2, start: 2, assured: 1, ..Settings::LEADER });
        let arrive = || admission.arrive(CallerId::new(Class::Staff, "anna")).unwrap();
        let later = Instant::now() + Duration::from_secs(600);
        let [running, other, cancelled_waiting, cancelled_admitted, served] = [(); 5].map(|()| arrive());
        assert!(arrive().place(Instant::now()).await.is_none(), "it has no time to wait");
        drop((cancelled_waiting, running));
        assert_eq!((admission.metrics().in_flight, admission.metrics().waiting), (2, 1));
        drop(cancelled_admitted);
        drop((served.place(later).now_or_never().unwrap().unwrap(), other));
        assert_eq!(admission.metrics(), GateMetrics { limit: 2, refused: 1, ..GateMetrics::default() });
    }
}
