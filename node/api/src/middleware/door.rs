//! The door is a node's gate for all calls ([`okno_runtime::admission`]). It turns a call away before that costs anything:
//! before its message is decoded, its read is run or its command is forwarded.
//!
//! Its limit follows the time for which a ready task waits for a network thread. A caller whose commands the leader turns away
//! is also capped here, at what the leader takes.

use super::callers::Callers;
use crate::{
    access::Rule,
    failure::{Failure, Language},
};
use http::{HeaderMap, Response};
use http_body::Body as _;
use okno_domain::method::{AuditClass, Flag};
use okno_infra::identity::{Caller, Kind};
use okno_runtime::admission::{Admission, Arrival, CallerId, Class, GateMetrics, Settings, WINDOW};
use std::{
    future::poll_fn,
    pin::{Pin, pin},
    sync::{
        Arc, LazyLock,
        atomic::{AtomicBool, AtomicU64, Ordering::Relaxed},
    },
    time::{Duration, Instant},
};
use tonic::body::Body;

/// The interval at which the delay of the network threads is sampled while the node is busy.
const SAMPLE_EVERY: Duration = Duration::from_millis(10);
/// At this delay, the threads cannot even keep up with refusing. A refusal then waits for [`PACING`], so that a caller who
/// asks again at once runs out of streams. With a smaller delay that would do harm: the calls of a client that does not wait
/// would expire in its own queue.
const PACE_FROM: Duration = Duration::from_millis(50);
const PACING: Duration = Duration::from_millis(100);
/// How long the rest of a refused request is read.
const DRAIN_WITHIN: Duration = Duration::from_millis(100);

pub struct Door {
    admission: Admission,
    pub callers: Callers,
    is_sampling: AtomicBool,
    /// The mean delay of the network threads in the last window, in microseconds.
    delay_us: AtomicU64,
}

/// What the door does with a call.
pub(super) enum Verdict {
    Exempt,
    Enters(Arrival),
    Refused,
}

impl Default for Door {
    fn default() -> Self {
        Self {
            admission: Admission::new(Settings::DOOR),
            callers: Callers::default(),
            is_sampling: AtomicBool::new(false),
            delay_us: AtomicU64::new(0),
        }
    }
}

impl Door {
    pub(super) fn arrive(self: &Arc<Self>, caller: &Caller, rule: &Rule) -> Verdict {
        // These are the operators' diagnostics, and the streams that keep leases.
        let is_diagnosis = rule.always && matches!(caller.kind, Kind::Admin | Kind::Auditor);
        if is_diagnosis || rule.spec.has(Flag::Duplex) {
            return Verdict::Exempt;
        }
        // Nobody is known yet, so a clerk would have one share with every stranger. The checks of passwords have their own shares.
        if rule.spec.audit == AuditClass::SignIn {
            return Verdict::Exempt;
        }
        let Some(arrival) = self.admission.arrive(id_of(caller, rule)) else { return Verdict::Refused };
        if !self.is_sampling.load(Relaxed)
            && !self.admission.is_at_rest()
            && !self.is_sampling.swap(true, Relaxed)
        {
            tokio::spawn(self.clone().sample());
        }
        Verdict::Enters(arrival)
    }

    /// Steers the limit until the node is at rest. A timer fires as late as a call is read from its socket.
    async fn sample(self: Arc<Self>) {
        while !self.admission.is_at_rest() {
            let (began, mut samples) = (Instant::now(), 0);
            while began.elapsed() < WINDOW {
                tokio::time::sleep(SAMPLE_EVERY).await;
                samples += 1;
            }
            let delay = (began.elapsed() / samples).saturating_sub(SAMPLE_EVERY);
            self.delay_us.store(u64::try_from(delay.as_micros()).unwrap_or(u64::MAX), Relaxed);
            self.admission.on_delay(delay);
        }
        self.delay_us.store(0, Relaxed);
        self.is_sampling.store(false, Relaxed);
    }

    /// Returns how long a call has probably waited before it was read.
    pub fn delay(&self) -> Duration {
        Duration::from_micros(self.delay_us.load(Relaxed))
    }

    /// Records that the leader has turned away the command of a call that is in flight here.
    pub(crate) fn note_leader_refused(&self, caller: &Caller, rule: &Rule) {
        self.admission.on_refused_further_on(id_of(caller, rule));
    }

    pub fn metrics(&self) -> GateMetrics {
        self.admission.metrics()
    }

    /// Answers a call that was refused at once.
    pub(super) async fn refuse(&self, mut request: Body, language: Language) -> Response<Body> {
        // Otherwise the stream would be reset, and HTTP/2 closes a connection that has too many resets.
        let mut drain = pin!(async {
            while let Some(Ok(_)) = poll_fn(|cx| Pin::new(&mut request).poll_frame(cx)).await {}
        });
        // It has nearly always arrived, which saves the timer.
        if futures::poll!(&mut drain).is_pending() {
            let _in_time = tokio::time::timeout(DRAIN_WITHIN, drain).await;
        }
        if self.delay() >= PACE_FROM {
            tokio::time::sleep(PACING).await;
        }
        refusal(language)
    }
}

fn id_of(caller: &Caller, rule: &Rule) -> CallerId {
    // A web server calls in its own name for all visitors of the public site. A flood of one page must not stop the others.
    // Likewise, a client must be able to ask who leads while its other calls wait.
    let purpose = if caller.kind == Kind::Web || rule.always { rule.method } else { "" };
    CallerId::new(Class::of_kind(caller.kind.name()), (&*caller.principal, purpose))
}

/// Returns the response to a call that was turned away. It is encoded only once, because a flood needs thousands a second.
pub(super) fn refusal(language: Language) -> Response<Body> {
    static HEADERS: LazyLock<[HeaderMap; 2]> = LazyLock::new(|| {
        let failure = Failure::exhausted("OVERLOADED", "");
        [Language::Russian, Language::English]
            .map(|own| failure.status(own).into_http::<Body>().into_parts().0.headers)
    });
    let mut response = Response::new(Body::empty());
    *response.headers_mut() = HEADERS[usize::from(language == Language::English)].clone();
    response
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::access::{RULES, find};

    #[tokio::test]
    async fn only_operators_of_the_cluster_ask_for_its_state_without_a_share() {
        let door = Arc::new(Door::default());
        let is_exempt = |kind| {
            let rule = &RULES[find("/grpc.health.v1.Health/Check").unwrap()];
            matches!(door.arrive(&Caller::new("okno", kind, "some"), rule), Verdict::Exempt)
        };
        assert_eq!([Kind::Admin, Kind::Portal, Kind::Kiosk].map(is_exempt), [true, false, false]);
    }
}
