//! The retry policy of a call: the next endpoint, the attempt number, the backoff and the final outcome.
//!
//! This module has no clock and does no I/O. [`Course`] is given the time and the result of each attempt, and
//! returns what to do next. Both `Client` and the simulator's clients in `chaos/sim` drive it, so the
//! simulator checks the code that real programs run.
//!
//! Invariants of one call:
//! - The attempt number grows only after an attempt whose outcome is unknown. An attempt that was not applied
//!   cannot take effect later, so the next one counts as the first, and its refusal is final without a commit
//!   (refusals are reads).
//! - Once an attempt ended unknown, "not applied" is reported as unknown.
//! - The deadline bounds everything, pauses included.

use crate::error::{CallError, Class, Problem};
use backon::{BackoffBuilder, ExponentialBackoff, ExponentialBuilder};
use std::{
    sync::atomic::{AtomicU64, AtomicUsize, Ordering::Relaxed},
    time::Duration,
};
use uuid::Uuid;

pub use crate::error::{Reading, Said};
pub use tonic::Code;

/// Limit on attempts per call. It only stops a loop of instant failures; with backoff, any sensible deadline
/// expires first.
pub const MAX_ATTEMPTS: u32 = 200;
/// Initial backoff between attempts. Backoffs are short because a new leader is elected within about a
/// second.
const BACKOFF_FIRST: Duration = Duration::from_millis(25);
const BACKOFF_LONGEST: Duration = Duration::from_millis(400);
/// Cap on a server's retry-after hint, which is meant to pace a caller, not to block it.
const RETRY_AFTER_MAX: Duration = Duration::from_secs(2);
/// How long a failed endpoint is skipped while others are available.
const DOWN_FOR: Duration = Duration::from_secs(1);
/// Number of mutating calls after which a client sends them straight to the leader. For fewer, a second
/// connection costs more than it saves.
const FOLLOW_AFTER: u64 = 16;
/// How long a client stays with its usual endpoint after a direct call to the leader failed. A follower may
/// reach the leader when the client cannot.
const FOLLOW_COOLDOWN: Duration = Duration::from_secs(30);
/// A direct call to the leader gets the attempt timeout divided by this, about one election, so that an
/// unresponsive leader costs no more time than it would through a follower.
const FOLLOW_DIVISOR: u32 = 3;
/// Extra time that the client waits past a timeout. A live server reports the timeout itself; this only cuts
/// off a dead one.
const DEADLINE_GRACE: Duration = Duration::from_millis(150);

/// Reason code for a request id that is too old for the cluster to remember. The cluster applies nothing
/// under such an id and cannot tell whether it once did. Nodes of the previous release report it as the cause
/// of an unknown outcome.
pub const REQUEST_ID_EXPIRED: &str = "REQUEST_ID_EXPIRED";

impl Reading {
    /// Returns true if the cluster evaluated the request and refused it. Authentication and permission errors
    /// do not count: they may precede evaluation, and may end when the certificate is renewed.
    pub fn is_judged(&self) -> bool {
        let denied = matches!(self.problem.code, Code::PermissionDenied | Code::Unauthenticated);
        self.authentic && self.class == Class::Refused && !denied
    }
}

/// The policy for choosing the endpoint that a call tries first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Route {
    /// Uses one endpoint for as long as it responds, and then moves to the next.
    Spread,
    /// Calls the last known leader, which saves a hop. Use `Client::find_leader` to find it initially.
    Leader,
    /// Like `Spread`, but a client that makes many mutating calls discovers the leader and sends them there.
    /// This spares a follower the cost of handling each call only to forward it.
    #[default]
    Follow,
}

#[derive(Debug, Default)]
struct EndpointState {
    /// The id of the node at this endpoint; 0 until it is known.
    node: AtomicU64,
    /// The endpoint is skipped until this time, in microseconds of the caller's clock.
    down_until: AtomicU64,
}

/// Health and leadership of the endpoints, shared by all calls of a client. Times are measured from a fixed
/// origin that the caller chooses.
#[derive(Debug)]
pub struct Endpoints {
    places: Vec<EndpointState>,
    /// Index of the endpoint that new calls try first.
    current: AtomicUsize,
    /// The id of the last known leader; 0 if unknown.
    leader: AtomicU64,
    route: Route,
    /// Number of mutating calls started.
    changes: AtomicU64,
    /// The time from which mutating calls may go straight to the leader again, in microseconds of the
    /// caller's clock.
    follow_from: AtomicU64,
}

impl Endpoints {
    /// Tracks `count` endpoints (at least one). Calls begin at index `start` modulo `count`.
    pub fn new(count: usize, start: usize, route: Route) -> Self {
        Self {
            places: (0..count).map(|_| EndpointState::default()).collect(),
            current: AtomicUsize::new(start % count),
            leader: AtomicU64::new(0),
            route,
            changes: AtomicU64::new(0),
            follow_from: AtomicU64::new(0),
        }
    }

    /// Records the node id and leader id from an endpoint's response; 0 means not reported.
    pub fn learn(&self, index: usize, node: u64, leader: u64) {
        if node != 0 {
            self.places[index].node.store(node, Relaxed);
        }
        if leader != 0 {
            self.set_leader(leader);
        }
    }

    pub fn set_leader(&self, node: u64) {
        self.leader.store(node, Relaxed);
    }

    /// Returns the id of the last known leader.
    pub fn leader(&self) -> Option<u64> {
        Some(self.leader.load(Relaxed)).filter(|leader| *leader != 0)
    }

    /// Returns the index of a node's endpoint, known once the node has responded there.
    pub fn of_node(&self, node: u64) -> Option<usize> {
        (node != 0).then(|| self.places.iter().position(|p| p.node.load(Relaxed) == node)).flatten()
    }

    /// Returns the leader's endpoint, unless it is marked down.
    fn live_leader(&self, now: Duration) -> Option<usize> {
        self.of_node(self.leader()?).filter(|index| !self.is_down(*index, now))
    }

    /// Chooses the endpoint for the next attempt.
    pub fn pick(&self, now: Duration) -> usize {
        if self.route == Route::Leader
            && let Some(index) = self.live_leader(now)
        {
            return index;
        }
        let current = self.current.load(Relaxed);
        let count = self.places.len();
        (0..count)
            .map(|step| (current + step) % count)
            .find(|index| !self.is_down(*index, now))
            .unwrap_or(current)
    }

    /// Counts a new mutating call and returns the endpoint that it should use instead of `usual`: the
    /// leader's, or an unidentified one that may be the leader's.
    fn detour(&self, usual: usize, now: Duration) -> Option<usize> {
        let busy = self.route == Route::Follow && self.changes.fetch_add(1, Relaxed) >= FOLLOW_AFTER;
        if !busy || micros(now) < self.follow_from.load(Relaxed) {
            return None;
        }
        // Endpoints that have failed are tried last.
        let unknown = || {
            let unknown = self.places.iter().enumerate().filter(|(_, state)| state.node.load(Relaxed) == 0);
            unknown.min_by_key(|(_, state)| state.down_until.load(Relaxed)).map(|(index, _)| index)
        };
        let index = self.of_node(self.leader()?).or_else(unknown)?;
        (index != usual && !self.is_down(index, now)).then_some(index)
    }

    fn is_down(&self, index: usize, now: Duration) -> bool {
        self.places[index].down_until.load(Relaxed) > micros(now)
    }

    /// Skips an endpoint for a while, because it did not respond or is not serving clients.
    pub fn mark_down(&self, index: usize, now: Duration) {
        self.places[index].down_until.store(micros(now + DOWN_FOR), Relaxed);
        self.leave(index);
    }

    /// Makes later calls start at the endpoint after `index`. If two callers race, it advances only once.
    pub fn leave(&self, index: usize) {
        let next = (index + 1) % self.places.len();
        let _ = self.current.compare_exchange(index, next, Relaxed, Relaxed);
    }
}

fn micros(at: Duration) -> u64 {
    u64::try_from(at.as_micros()).unwrap_or(u64::MAX)
}

/// The limits of one call.
#[derive(Debug, Clone, Copy)]
pub struct Limits {
    /// The time at which the whole call ends, including retries and pauses. It is measured from the same
    /// origin as `now`.
    pub deadline: Duration,
    /// How long one attempt may take.
    pub attempt_timeout: Duration,
    /// Restricts the call to the endpoint with this index.
    pub endpoint: Option<usize>,
    /// Disables retries.
    pub once: bool,
}

/// An attempt to be made now.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Attempt {
    pub endpoint: usize,
    /// The value for the request's `attempt` field.
    pub number: u32,
    /// The timeout sent to the node, which responds slightly before it expires.
    pub timeout: Duration,
    /// How long to wait for the response to start, counted from when the request is sent.
    pub patience: Duration,
    /// Time limit of the whole attempt, including connecting and receiving the response over a slow link.
    pub whole: Duration,
}

/// The next step after a failed attempt.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Next {
    /// Another attempt after this pause; zero: at once.
    Again(Duration),
    /// The call has failed; [`Course::error`] returns its error.
    Over,
}

/// The retry state of one call.
#[derive(Debug)]
pub struct Course {
    limits: Limits,
    /// Number of the first attempt: above 1 it continues an earlier call with the same id, whose outcome is unknown.
    first_attempt: u32,
    attempts: u32,
    /// Attempts that ended unknown.
    unknown: u32,
    /// The first attempt that ended unknown.
    doubt: Option<Problem>,
    /// An earlier call with this id ended unknown, so the outcome is uncertain from the start.
    doubtful: bool,
    last: Option<(Class, Problem)>,
    /// `last` is the answer of a closed node.
    was_closed: bool,
    /// Endpoint of the attempt under way.
    endpoint: usize,
    pauses: ExponentialBackoff,
    /// The latest attempts that reached no open node, and (`broken_in_a_row`) those that also lost their connection.
    away_in_a_row: usize,
    broken_in_a_row: usize,
    followed_hint: bool,
    /// Before the first attempt, true if the call may bypass the usual endpoint and go straight to the
    /// leader. During an attempt, true if this attempt did so.
    detour: bool,
}

impl Course {
    /// Starts a call. `jitter` seeds the random backoff; `None` uses a fresh seed.
    pub fn new(limits: Limits, first_attempt: u32, jitter: Option<u64>) -> Self {
        let pauses = ExponentialBuilder::default()
            .with_min_delay(BACKOFF_FIRST)
            .with_max_delay(BACKOFF_LONGEST)
            .with_factor(2.0)
            .with_jitter()
            .without_max_times();
        let pauses = match jitter {
            Some(seed) => pauses.with_jitter_seed(seed),
            None => pauses,
        };
        Self {
            limits,
            first_attempt,
            attempts: 0,
            unknown: 0,
            doubt: None,
            doubtful: first_attempt > 1,
            last: None,
            was_closed: false,
            endpoint: 0,
            pauses: pauses.build(),
            away_in_a_row: 0,
            broken_in_a_row: 0,
            followed_hint: false,
            detour: false,
        }
    }

    /// Marks the call as a small mutation, which [`Route::Follow`] may send straight to the leader.
    #[must_use]
    pub fn of_change(self) -> Self {
        Self { detour: self.limits.endpoint.is_none() && !self.limits.once, ..self }
    }

    /// Attempts made.
    pub fn attempts(&self) -> u32 {
        self.attempts
    }

    /// Starts the next attempt. Returns `None` if the call has used up its time or its attempts.
    pub fn begin(&mut self, endpoints: &Endpoints, now: Duration) -> Option<Attempt> {
        let left = self.limits.deadline.saturating_sub(now);
        let mut timeout = left.min(self.limits.attempt_timeout);
        if self.attempts >= MAX_ATTEMPTS || timeout.is_zero() {
            return None;
        }
        self.attempts += 1;
        self.endpoint = self.limits.endpoint.unwrap_or_else(|| endpoints.pick(now));
        let detour = self.detour.then(|| endpoints.detour(self.endpoint, now)).flatten();
        self.detour = detour.is_some();
        if let Some(leader) = detour {
            (self.endpoint, timeout) = (leader, timeout.min(self.limits.attempt_timeout / FOLLOW_DIVISOR));
        }
        Some(Attempt {
            endpoint: self.endpoint,
            number: self.first_attempt + self.unknown,
            timeout,
            patience: timeout + DEADLINE_GRACE,
            whole: left + DEADLINE_GRACE,
        })
    }

    /// Records the failure of the current attempt, switches away from an unusable endpoint and returns the
    /// next step.
    pub fn failed(&mut self, reading: Reading, endpoints: &Endpoints, now: Duration) -> Next {
        let index = self.endpoint;
        let unavailable = reading.unreachable || reading.closed;
        // A failure that no node has worded is a broken connection or a timeout.
        let is_broken = unavailable || !reading.authentic;
        // A refusal or an overload would be the same through any other node.
        let is_of_cluster =
            reading.class == Class::Refused || reading.problem.code == Code::ResourceExhausted;
        if std::mem::take(&mut self.detour) && !is_of_cluster {
            endpoints.follow_from.store(micros(now + FOLLOW_COOLDOWN), Relaxed);
        }
        if is_broken {
            endpoints.mark_down(index, now);
        } else if !is_of_cluster {
            // This node may be cut off from the leader, so try another.
            endpoints.leave(index);
        }
        self.away_in_a_row = if unavailable { self.away_in_a_row + 1 } else { 0 };
        self.broken_in_a_row = if is_broken { self.broken_in_a_row + 1 } else { 0 };
        let retry_after = reading.problem.retry_after.unwrap_or_default().min(RETRY_AFTER_MAX);
        let mistrust = reading.mistrust;
        // One node may have stale certificate files, but if all reject the certificate, waiting will not
        // help.
        let over = (self.settle(reading) && !mistrust) || self.limits.once;
        let all_tried = self.limits.endpoint.is_some() || self.away_in_a_row >= endpoints.places.len();
        if over || (mistrust && all_tried) {
            return Next::Over;
        }
        if self.limits.endpoint.is_none() {
            // Follow the first leader hint immediately. A busy client goes to the leader anyway, with a
            // shorter timeout.
            if !self.followed_hint
                && endpoints.changes.load(Relaxed) <= FOLLOW_AFTER
                && let Some(leader) = endpoints.live_leader(now).filter(|leader| *leader != index)
            {
                endpoints.current.store(leader, Relaxed);
                self.followed_hint = true;
                return Next::Again(Duration::ZERO);
            }
            // Another endpoint may be up.
            if (1..endpoints.places.len()).contains(&self.broken_in_a_row) {
                return Next::Again(Duration::ZERO);
            }
        }
        let pause = self.pauses.next().unwrap_or(BACKOFF_LONGEST).max(retry_after);
        if pause >= self.limits.deadline.saturating_sub(now) { Next::Over } else { Next::Again(pause) }
    }

    /// Records the result of a failed attempt. Returns true if the call must end, because no retry can change
    /// its result.
    fn settle(&mut self, reading: Reading) -> bool {
        let evaluated = reading.is_judged();
        let Reading { class, problem, authentic, unreachable, closed, mistrust } = reading;
        match class {
            Class::Refused => {
                let in_doubt = self.doubtful || self.doubt.is_some();
                // For an expired id, the cluster cannot tell what earlier attempts did.
                let settles = evaluated && problem.reason != REQUEST_ID_EXPIRED;
                let class = if in_doubt && !settles { Class::Unknown } else { Class::Refused };
                if class == Class::Refused {
                    self.doubt = None;
                    self.doubtful = false;
                }
                self.last = Some((class, problem));
                true
            }
            // A node's reason for being closed says more than a failed connection to another endpoint.
            Class::NotApplied if unreachable && !mistrust && self.was_closed => false,
            Class::NotApplied => {
                (self.last, self.was_closed) = (Some((class, problem)), closed);
                false
            }
            Class::Unknown => {
                // The id is too old to be remembered, so no retry can reveal the outcome.
                let for_ever =
                    authentic && problem.details.get("cause").is_some_and(|c| c == REQUEST_ID_EXPIRED);
                self.doubt.get_or_insert_with(|| problem.clone());
                self.unknown += 1;
                (self.last, self.was_closed) = (Some((class, problem)), false);
                for_ever
            }
        }
    }

    /// Returns the final error of a call that ended without a response.
    pub fn error(&self, request_id: Option<Uuid>) -> CallError {
        let in_doubt = self.doubtful || self.doubt.is_some();
        let (class, last) = self.last.clone().unwrap_or_else(|| {
            let text = "the deadline had passed before the call";
            (Class::NotApplied, Problem::local(Code::DeadlineExceeded, "DEADLINE_EXCEEDED", text))
        });
        let class = if in_doubt && class == Class::NotApplied { Class::Unknown } else { class };
        let problem = match (class, &self.doubt) {
            // Report the first unknown outcome, unless the id has since expired, which is more informative.
            (Class::Unknown, Some(first_unknown)) if last.reason != REQUEST_ID_EXPIRED => {
                first_unknown.clone()
            }
            _ => last,
        };
        CallError::new(class, Problem { request_id, attempts: self.attempts, ..problem })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use okno_proto::calls::Effect;

    const fn ms(ms: u64) -> Duration {
        Duration::from_millis(ms)
    }

    fn course(deadline: Duration) -> Course {
        let limits = Limits { deadline, attempt_timeout: ms(3_000), endpoint: None, once: false };
        Course::new(limits, 1, Some(7))
    }

    fn reading(code: Code, reason: &str, retry_after: Duration, origin: Said) -> Reading {
        let problem = Problem { retry_after: Some(retry_after), ..Problem::local(code, reason, "") };
        Reading::new(problem, origin, Effect::Mutates)
    }

    #[test]
    fn pauses_grow_to_their_longest_and_end_before_the_deadline() {
        let endpoints = Endpoints::new(1, 0, Route::Spread);
        let (mut course, mut now) = (course(ms(4_000)), Duration::ZERO);
        for shortest in [25, 50, 100, 200, 400, 400] {
            let attempt = course.begin(&endpoints, now).expect("there is time");
            assert_eq!((attempt.number, attempt.timeout), (1, ms(3_000).min(ms(4_000) - now)));
            let failed = reading(Code::Unavailable, "NO_LEADER", ms(0), Said::ByNode);
            let Next::Again(pause) = course.failed(failed, &endpoints, now) else { panic!("there is time") };
            assert!((ms(shortest)..=ms(2 * shortest)).contains(&pause), "{pause:?} after {shortest} ms");
            now += pause;
        }
        // A retry-after hint is honoured up to 2 s, and no pause extends past the deadline.
        let patient = || reading(Code::ResourceExhausted, "OVERLOADED", ms(60_000), Said::ByNode);
        course.begin(&endpoints, ms(1_900)).expect("there is time");
        assert_eq!(course.failed(patient(), &endpoints, ms(1_900)), Next::Again(ms(2_000)));
        course.begin(&endpoints, ms(3_900)).expect("there is time");
        assert_eq!(course.failed(patient(), &endpoints, ms(3_900)), Next::Over);
        assert!(course.begin(&endpoints, ms(4_000)).is_none());
        let error = course.error(None);
        assert_eq!(
            (error.class(), error.reason(), error.problem().attempts),
            (Class::NotApplied, "OVERLOADED", 8)
        );
    }

    #[test]
    fn the_reason_of_a_closed_node_outlasts_an_endpoint_without_a_server() {
        let (endpoints, mut course) = (Endpoints::new(2, 0, Route::Spread), course(ms(10_000)));
        for (reason, origin) in [("NODE_CLOSED", Said::ByNode), ("GRPC_UNAVAILABLE", Said::Unsent)] {
            course.begin(&endpoints, ms(0)).expect("there is time");
            course.failed(reading(Code::Unavailable, reason, ms(0), origin), &endpoints, ms(0));
        }
        let error = course.error(None);
        assert_eq!((error.class(), error.reason()), (Class::NotApplied, "NODE_CLOSED"));
    }

    #[test]
    fn a_broken_connection_does_not_count_as_a_node_that_mistrusts_the_certificate() {
        let (endpoints, mut course) = (Endpoints::new(2, 0, Route::Spread), course(ms(10_000)));
        let broken = reading(Code::Unavailable, "GRPC_UNAVAILABLE", ms(0), Said::Between);
        let mistrust =
            || Reading { mistrust: true, ..reading(Code::Unavailable, "UNREACHABLE", ms(0), Said::Unsent) };
        let is_over = [broken, mistrust(), mistrust()].map(|failure| {
            course.begin(&endpoints, ms(0)).expect("there is time");
            course.failed(failure, &endpoints, ms(0)) == Next::Over
        });
        assert_eq!(is_over, [false, false, true]);
    }

    #[test]
    fn an_endpoint_that_failed_is_passed_over_for_a_second() {
        let endpoints = Endpoints::new(3, 4, Route::Spread);
        let mut course = course(ms(10_000));
        assert_eq!(course.begin(&endpoints, ms(0)).expect("there is time").endpoint, 1);
        let cut = reading(Code::Unavailable, "GRPC_UNAVAILABLE", ms(0), Said::Between);
        assert_eq!(course.failed(cut, &endpoints, ms(0)), Next::Again(Duration::ZERO));
        // The first attempt may have taken effect, so the retry carries attempt number 2.
        let next = course.begin(&endpoints, ms(100)).expect("there is time");
        assert_eq!((next.endpoint, next.number), (2, 2));
        endpoints.leave(2);
        endpoints.leave(0);
        assert_eq!(endpoints.pick(ms(999)), 2);
        assert_eq!(endpoints.pick(ms(1_000)), 1);
    }

    #[test]
    fn a_busy_client_finds_the_leader_and_leaves_it_when_it_is_silent() {
        let endpoints = Endpoints::new(3, 0, Route::Follow);
        let begin =
            |mut course: Course, now| (course.begin(&endpoints, ms(now)).expect("there is time"), course);
        let change = |now| begin(course(ms(100_000)).of_change(), now);
        let asked: Vec<usize> = (0..FOLLOW_AFTER + 3)
            .map(|_| {
                let index = change(0).0.endpoint;
                endpoints.learn(index, index as u64 + 1, 3);
                index
            })
            .collect();
        assert_eq!(asked[FOLLOW_AFTER as usize - 1..], [0, 1, 2, 2]);
        assert_eq!(begin(course(ms(100_000)), 0).0.endpoint, 0, "reads stay");

        let (attempt, mut silent) = change(0);
        assert_eq!((attempt.endpoint, attempt.timeout), (2, ms(1_000)));
        silent.failed(
            reading(Code::DeadlineExceeded, "DEADLINE_EXCEEDED", ms(0), Said::Between),
            &endpoints,
            ms(1_150),
        );
        let (again, _) = begin(silent, 1_200);
        assert_eq!((again.endpoint, again.number, again.timeout), (0, 2, ms(3_000)));
        let (_, mut read) = begin(course(ms(100_000)), 3_000);
        read.failed(reading(Code::Unavailable, "NO_LEADER", ms(0), Said::ByNode), &endpoints, ms(3_000));
        assert_eq!(begin(read, 3_050).0.endpoint, 1, "not back to the silent one");
        assert_eq!((change(31_000).0.endpoint, change(31_150).0.endpoint), (1, 2));
    }

    #[test]
    fn a_retry_goes_to_the_leader_immediately_but_only_once() {
        let endpoints = Endpoints::new(3, 0, Route::Spread);
        endpoints.learn(0, 1, 3);
        endpoints.learn(2, 3, 0);
        let mut course = course(ms(10_000));
        let mut fail = |expected: usize| {
            let attempt = course.begin(&endpoints, ms(0)).expect("there is time");
            assert_eq!(attempt.endpoint, expected);
            course.failed(reading(Code::Unavailable, "NO_LEADER", ms(0), Said::ByNode), &endpoints, ms(0))
        };
        assert_eq!(fail(0), Next::Again(Duration::ZERO));
        assert!(matches!(fail(2), Next::Again(pause) if !pause.is_zero()));
        assert!(matches!(fail(0), Next::Again(pause) if !pause.is_zero()));
    }
}
