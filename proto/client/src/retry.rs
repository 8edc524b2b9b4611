//! One call over its attempts: which endpoint next, under which number, after which pause, and what the call has come to.
//!
//! There is no clock and no network here: [`Course`] is told the time and how each attempt ended, and says what to do
//! next. `Client` drives it, and so do the clients of the simulator in `chaos/sim`, so that what is proved there is what
//! programs do.
//!
//! Invariants of one call:
//! - The attempt number grows only with attempts that ended unknown. An attempt that was not applied cannot take effect
//!   later, so the next one counts as the first, and its refusal is final without a commit (refusals are reads).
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

/// With the back-off's ceiling this is above what any sensible deadline allows; it stops a loop of instant failures.
pub const MAX_ATTEMPTS: u32 = 200;
/// First and longest pause between attempts: a new leader is there within about a second.
const BACKOFF_FIRST: Duration = Duration::from_millis(25);
const BACKOFF_LONGEST: Duration = Duration::from_millis(400);
/// A server's hint beyond this is cut: hints are for pacing, not for parking a caller.
const RETRY_AFTER_MAX: Duration = Duration::from_secs(2);
/// How long an endpoint that failed is passed over while others are there.
const DOWN_FOR: Duration = Duration::from_secs(1);
/// Changes after which a client turns to the leader: for a few, a second connection costs more than it saves.
const FOLLOW_AFTER: u64 = 16;
/// How long it keeps to its own endpoint after such a call has failed. The leader may be out of its reach, and within a follower's.
const FOLLOW_REST: Duration = Duration::from_secs(30);
/// Such a call gets this part of an attempt's time, about an election: a silent leader must not cost more than through a follower.
const FOLLOW_PART: u32 = 3;
/// The server answers a deadline itself; only a dead one is cut off from here, this much later.
const DEADLINE_GRACE: Duration = Duration::from_millis(150);

/// The cluster no longer remembers requests of that age: it does nothing under such an id any more, and
/// cannot say whether it once did. Nodes of the release before name it as the cause of an unknown outcome.
pub const REQUEST_ID_EXPIRED: &str = "REQUEST_ID_EXPIRED";

impl Reading {
    /// The cluster itself has looked at the request and refused it. A denial at the door may come before that, and
    /// ends when the certificate is renewed.
    pub fn is_judged(&self) -> bool {
        let denied = matches!(self.problem.code, Code::PermissionDenied | Code::Unauthenticated);
        self.authentic && self.class == Class::Refused && !denied
    }
}

/// Which node calls go to first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Route {
    /// One endpoint after the other, staying with one while it answers.
    Spread,
    /// The leader as last heard of: saves a hop. `Client::find_leader` finds it at the start.
    Leader,
    /// As `Spread`, but a client that makes many changes takes them to the leader, which it finds by itself. A follower would
    /// pay for the whole way of a call, only to hand it on.
    #[default]
    Follow,
}

#[derive(Debug, Default)]
struct EndpointState {
    /// Node that answers there, as learned; 0: not yet.
    node: AtomicU64,
    /// Until when it is passed over, in microseconds of the caller's time.
    down_until: AtomicU64,
}

/// What is known of the endpoints, for all calls of a client together. Times are counted from one moment that the caller
/// chooses and keeps.
#[derive(Debug)]
pub struct Endpoints {
    places: Vec<EndpointState>,
    /// Where calls go now.
    current: AtomicUsize,
    /// Node that leads, as last heard; 0: unknown.
    leader: AtomicU64,
    route: Route,
    /// Changes that were begun.
    changes: AtomicU64,
    /// From when on changes go to the leader again, in microseconds of the caller's time.
    follow_from: AtomicU64,
}

impl Endpoints {
    /// `count` endpoints, at least one; calls begin at number `start`, counted round.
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

    /// An endpoint has answered: which node it is, and who leads; 0: it did not say.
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

    /// The node that leads, as last heard.
    pub fn leader(&self) -> Option<u64> {
        Some(self.leader.load(Relaxed)).filter(|leader| *leader != 0)
    }

    /// The endpoint of a node, once it has answered there.
    pub fn of_node(&self, node: u64) -> Option<usize> {
        (node != 0).then(|| self.places.iter().position(|p| p.node.load(Relaxed) == node)).flatten()
    }

    /// The endpoint of the leader, unless it is passed over now.
    fn leading(&self, now: Duration) -> Option<usize> {
        self.of_node(self.leader()?).filter(|index| !self.is_down(*index, now))
    }

    /// Where a call goes now.
    pub fn pick(&self, now: Duration) -> usize {
        if self.route == Route::Leader
            && let Some(index) = self.leading(now)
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

    /// Where a change that begins now goes, if not to `usual`: to the leader, or to an endpoint that may turn out to be it.
    fn detour(&self, usual: usize, now: Duration) -> Option<usize> {
        let busy = self.route == Route::Follow && self.changes.fetch_add(1, Relaxed) >= FOLLOW_AFTER;
        if !busy || micros(now) < self.follow_from.load(Relaxed) {
            return None;
        }
        // One that has failed is asked last.
        let unknown = || {
            let unknown = self.places.iter().enumerate().filter(|(_, place)| place.node.load(Relaxed) == 0);
            unknown.min_by_key(|(_, place)| place.down_until.load(Relaxed)).map(|(index, _)| index)
        };
        let index = self.of_node(self.leader()?).or_else(unknown)?;
        (index != usual && !self.is_down(index, now)).then_some(index)
    }

    fn is_down(&self, index: usize, now: Duration) -> bool {
        self.places[index].down_until.load(Relaxed) > micros(now)
    }

    /// An endpoint did not answer, or serves nobody: it is passed over for a while.
    pub fn mark_down(&self, index: usize, now: Duration) {
        self.places[index].down_until.store(micros(now + DOWN_FOR), Relaxed);
        self.leave(index);
    }

    /// Later calls begin with the next endpoint; a race between two callers moves on once.
    pub fn leave(&self, index: usize) {
        let next = (index + 1) % self.places.len();
        let _ = self.current.compare_exchange(index, next, Relaxed, Relaxed);
    }
}

fn micros(at: Duration) -> u64 {
    u64::try_from(at.as_micros()).unwrap_or(u64::MAX)
}

/// What bounds a call.
#[derive(Debug, Clone, Copy)]
pub struct Limits {
    /// The moment at which the whole call is over, retries and pauses included.
    pub deadline: Duration,
    /// How long one attempt may take.
    pub attempt_timeout: Duration,
    /// Only this endpoint.
    pub endpoint: Option<usize>,
    /// One attempt and no more.
    pub once: bool,
}

/// An attempt to be made now.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Attempt {
    pub endpoint: usize,
    /// Goes into the request's `attempt`.
    pub number: u32,
    /// The time the node is given. It answers a little before.
    pub timeout: Duration,
    /// How long the beginning of an answer is waited for, from when the request has left.
    pub patience: Duration,
    /// How long all of it may take: connecting before, and an answer that comes over a slow link.
    pub whole: Duration,
}

/// What follows a failed attempt.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Next {
    /// Another attempt after this pause; zero: at once.
    Again(Duration),
    /// The call is over; [`Course::error`] says what it has come to.
    Over,
}

/// One call: what has come of it so far, and what comes next.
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
    /// An earlier call with this id ended unknown: its outcome is in doubt from the beginning.
    doubtful: bool,
    last: Option<(Class, Problem)>,
    /// Endpoint of the attempt under way.
    endpoint: usize,
    pauses: ExponentialBackoff,
    away_in_a_row: usize,
    followed_hint: bool,
    /// The first attempt may go to the leader; later: it has.
    detour: bool,
}

impl Course {
    /// `jitter`: the seed that the pauses are drawn from; `None`: another one each time.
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
            endpoint: 0,
            pauses: pauses.build(),
            away_in_a_row: 0,
            followed_hint: false,
            detour: false,
        }
    }

    /// The same for a small change, which [`Route::Follow`] takes to the leader.
    #[must_use]
    pub fn of_change(self) -> Self {
        Self { detour: self.limits.endpoint.is_none() && !self.limits.once, ..self }
    }

    /// Attempts made.
    pub fn attempts(&self) -> u32 {
        self.attempts
    }

    /// Begins an attempt; `None`: the call is over, because its time or its attempts are used up.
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
            (self.endpoint, timeout) = (leader, timeout.min(self.limits.attempt_timeout / FOLLOW_PART));
        }
        Some(Attempt {
            endpoint: self.endpoint,
            number: self.first_attempt + self.unknown,
            timeout,
            patience: timeout + DEADLINE_GRACE,
            whole: left + DEADLINE_GRACE,
        })
    }

    /// Takes in how the attempt under way failed, and turns away from an endpoint that is of no use now.
    pub fn failed(&mut self, reading: Reading, endpoints: &Endpoints, now: Duration) -> Next {
        let index = self.endpoint;
        let away = reading.unreachable || reading.closed;
        if std::mem::take(&mut self.detour) && reading.class != Class::Refused {
            endpoints.follow_from.store(micros(now + FOLLOW_REST), Relaxed);
        }
        if away || !reading.authentic {
            endpoints.mark_down(index, now);
        } else if reading.class != Class::Refused && reading.problem.code != Code::ResourceExhausted {
            // A node that cannot reach the leader answers too; another one may. Overload is the cluster's.
            endpoints.leave(index);
        }
        self.away_in_a_row = if away { self.away_in_a_row + 1 } else { 0 };
        let retry_after = reading.problem.retry_after.unwrap_or_default().min(RETRY_AFTER_MAX);
        let mistrust = reading.mistrust;
        // One node may have old files; what all say of a certificate does not change by waiting.
        let over = (self.settle(reading) && !mistrust) || self.limits.once;
        let all_asked = self.limits.endpoint.is_some() || self.away_in_a_row >= endpoints.places.len();
        if over || (mistrust && all_asked) {
            return Next::Over;
        }
        if self.limits.endpoint.is_none() {
            // The one that leads is worth going to at once, the first time. Who follows it anyway does so with less patience.
            if !self.followed_hint
                && endpoints.changes.load(Relaxed) <= FOLLOW_AFTER
                && let Some(leader) = endpoints.leading(now).filter(|leader| *leader != index)
            {
                endpoints.current.store(leader, Relaxed);
                self.followed_hint = true;
                return Next::Again(Duration::ZERO);
            }
            // Another endpoint may be up.
            if self.away_in_a_row > 0 && self.away_in_a_row < endpoints.places.len() {
                return Next::Again(Duration::ZERO);
            }
        }
        let pause = self.pauses.next().unwrap_or(BACKOFF_LONGEST).max(retry_after);
        if pause >= self.limits.deadline.saturating_sub(now) { Next::Over } else { Next::Again(pause) }
    }

    /// Records how an attempt ended; true: the call is over.
    fn settle(&mut self, reading: Reading) -> bool {
        let judged = reading.is_judged();
        let Reading { class, problem, authentic, .. } = reading;
        match class {
            Class::Refused => {
                let in_doubt = self.doubtful || self.doubt.is_some();
                // What was done under an id that is too old, the cluster does not know.
                let settles = judged && problem.reason != REQUEST_ID_EXPIRED;
                let class = if in_doubt && !settles { Class::Unknown } else { Class::Refused };
                if class == Class::Refused {
                    self.doubt = None;
                    self.doubtful = false;
                }
                self.last = Some((class, problem));
                true
            }
            Class::NotApplied => {
                self.last = Some((class, problem));
                false
            }
            Class::Unknown => {
                // Out of the window of remembered ids: the cluster will never know, however often it is asked.
                let for_ever =
                    authentic && problem.details.get("cause").is_some_and(|c| c == REQUEST_ID_EXPIRED);
                self.doubt.get_or_insert_with(|| problem.clone());
                self.unknown += 1;
                self.last = Some((class, problem));
                for_ever
            }
        }
    }

    /// What the call has come to, now that it is over without a result.
    pub fn error(&self, request_id: Option<Uuid>) -> CallError {
        let in_doubt = self.doubtful || self.doubt.is_some();
        let (class, last) = self.last.clone().unwrap_or_else(|| {
            let text = "the deadline had passed before the call";
            (Class::NotApplied, Problem::local(Code::DeadlineExceeded, "DEADLINE_EXCEEDED", text))
        });
        let class = if in_doubt && class == Class::NotApplied { Class::Unknown } else { class };
        let problem = match (class, &self.doubt) {
            // That nobody will ever know says more than why nobody knew at first.
            (Class::Unknown, Some(doubt)) if last.reason != REQUEST_ID_EXPIRED => doubt.clone(),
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

    fn reading(code: Code, reason: &str, retry_after: Duration, said: Said) -> Reading {
        let problem = Problem { retry_after: Some(retry_after), ..Problem::local(code, reason, "") };
        Reading::new(problem, said, Effect::Mutates)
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
        // What a node asks for is heeded up to 2 s, and no pause ends behind the deadline.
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
    fn an_endpoint_that_failed_is_passed_over_for_a_second() {
        let endpoints = Endpoints::new(3, 4, Route::Spread);
        let mut course = course(ms(10_000));
        assert_eq!(course.begin(&endpoints, ms(0)).expect("there is time").endpoint, 1);
        let cut = reading(Code::Unavailable, "GRPC_UNAVAILABLE", ms(0), Said::Between);
        assert!(matches!(course.failed(cut, &endpoints, ms(0)), Next::Again(pause) if !pause.is_zero()));
        // It may have taken effect there, so this one is the second.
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
    fn the_leader_is_turned_to_at_once_and_once() {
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
