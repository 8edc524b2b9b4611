//! A connector's bookkeeping: the messages in progress, their delivery tokens and the verdicts not yet sent.
//! It does no I/O and outlives streams, so a connector can settle its messages after reattaching.
//!
//! Invariants:
//! - A message is processed only under its newest token; a verdict under an older one is dropped.
//! - At most [`Book::workers`] jobs run, and pending verdicts come only from jobs that have run.
//! - At most one settle call is in flight. If its outcome is unknown, it is resent with the same request id.

use crate::message::{BODY_BYTES_MAX, Verdict};
use okno_client::reason;
use okno_client::v1;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// Limit on the verdicts in one settle call.
const ITEMS_MAX: usize = 64;
/// Limit on the total body bytes in one settle call.
const CALL_BYTES_MAX: usize = 3 * BODY_BYTES_MAX;
/// How often a verdict is resent after it did not fit into the channel's commit.
const RESENDS_MAX: u32 = 16;

/// A message being processed. `J` is the caller's handle for the running task.
#[derive(Debug)]
pub struct Job<J> {
    pub token: String,
    /// True once an acknowledgement of the delivery has been sent.
    pub heard: bool,
    /// The number of progress reports queued for this delivery so far.
    pub reports: u32,
    pub task: J,
}

#[derive(Debug, Clone, PartialEq)]
struct Pending {
    verdict: v1::Verdict,
    bytes: usize,
    /// True for a final verdict, which frees its worker; false for a progress report.
    ends: bool,
    said: u32,
}

impl Pending {
    /// Returns true if sending this verdict should request a new message: it frees a worker and is not a
    /// resend.
    const fn requests_next(&self) -> bool {
        self.ends && self.said == 0
    }
}

/// The jobs and unsettled verdicts of one connector.
#[derive(Debug)]
pub struct Book<J> {
    pub workers: usize,
    jobs: BTreeMap<String, Job<J>>,
    unsaid: VecDeque<Pending>,
    /// The settle call in flight, with its verdicts.
    under_way: Option<(v1::SettleMessagesRequest, Vec<Pending>)>,
}

/// What to do about a delivery.
#[derive(Debug, PartialEq, Eq)]
pub enum Taken<J> {
    /// Start a job, first stopping the one in `stop`, which runs under an older token.
    Begin { stop: Option<J> },
    /// A job is already processing the message under the same token, so no new one is started.
    Known,
    /// No worker is free, because more messages arrived than credit was given for.
    NoRoom,
}

impl<J> Book<J> {
    pub fn new(workers: usize) -> Self {
        Self { workers, jobs: BTreeMap::new(), unsaid: VecDeque::new(), under_way: None }
    }

    /// Returns the number of idle workers.
    pub fn free(&self) -> usize {
        self.workers.saturating_sub(self.jobs.len())
    }

    pub fn jobs(&mut self) -> impl Iterator<Item = (&String, &mut Job<J>)> {
        self.jobs.iter_mut()
    }

    /// Returns the deliveries that this connector holds: those in progress and those with an unconfirmed
    /// verdict.
    pub fn held(&self) -> Vec<v1::DeliveryName> {
        let jobs = self.jobs.iter().map(|(id, job)| (id, &job.token));
        let said = self.under_way.iter().flat_map(|(_, said)| said).chain(&self.unsaid);
        let said = said.map(|one| (&one.verdict.message_id, &one.verdict.token));
        let held: BTreeSet<_> = jobs.chain(said).collect();
        held.into_iter()
            .map(|(id, token)| v1::DeliveryName { message_id: id.clone(), token: token.clone() })
            .collect()
    }

    pub fn is_idle(&self) -> bool {
        self.jobs.is_empty() && self.unsaid.is_empty() && self.under_way.is_none()
    }

    pub fn has_unsaid(&self) -> bool {
        !self.unsaid.is_empty()
    }

    /// Returns the number of new messages that unsent or unconfirmed verdicts request from the node. A free
    /// worker is already reserved for each.
    pub fn asked_for(&self) -> usize {
        let in_flight = self.under_way.as_ref().map_or(0, |(request, _)| request.take_messages);
        let waiting = self.unsaid.iter().filter(|pending| pending.requests_next()).count();
        usize::try_from(in_flight).unwrap_or(usize::MAX).saturating_add(waiting)
    }

    pub fn is_settling(&self) -> bool {
        self.under_way.is_some()
    }

    /// Registers an arriving delivery and returns what to do with it.
    pub fn take(&mut self, id: &str, token: &str) -> Taken<J> {
        if self.jobs.get(id).is_some_and(|job| job.token == token) {
            return Taken::Known;
        }
        let before = self.jobs.remove(id).map(|job| job.task);
        if before.is_none() && self.jobs.len() >= self.workers {
            return Taken::NoRoom;
        }
        // A verdict on an older delivery does not count any more.
        self.unsaid.retain(|pending| pending.verdict.message_id != id);
        Taken::Begin { stop: before }
    }

    /// Records that a delivery's job has started.
    pub fn began(&mut self, id: String, token: String, task: J) {
        self.jobs.insert(id, Job { token, heard: false, reports: 0, task });
    }

    /// Queues a handler's verdict. Returns false if the job no longer holds the message under this token.
    pub fn finished(&mut self, id: &str, token: &str, verdict: Verdict) -> bool {
        if self.jobs.get(id).is_none_or(|job| job.token != token) {
            return false;
        }
        self.jobs.remove(id);
        let bytes = verdict.bytes();
        self.enqueue(id, token, verdict.wire_form(), (bytes, true));
        true
    }

    /// Queues a progress report, which renews the work lease. Does nothing if the message is no longer held.
    pub fn report(&mut self, id: &str, text: String) {
        let Some(job) = self.jobs.get_mut(id) else { return };
        job.reports += 1;
        let token = job.token.clone();
        let said = v1::verdict::Said::Progress(v1::ReportProgress { text });
        self.enqueue(id, &token, said, (0, false));
    }

    fn enqueue(&mut self, id: &str, token: &str, said: v1::verdict::Said, (bytes, ends): (usize, bool)) {
        let verdict = v1::Verdict { message_id: id.to_owned(), token: token.to_owned(), said: Some(said) };
        self.unsaid.push_back(Pending { verdict, bytes: bytes.min(BODY_BYTES_MAX), ends, said: 0 });
    }

    /// Drops an invalidated delivery and its pending verdicts. Returns its job, which the caller must stop.
    pub fn lost(&mut self, id: &str, token: &str) -> Option<J> {
        let ours = |pending: &Pending| pending.verdict.message_id == id && pending.verdict.token == token;
        self.unsaid.retain(|pending| !ours(pending));
        if self.jobs.get(id).is_some_and(|job| job.token == token) {
            return self.jobs.remove(id).map(|job| job.task);
        }
        None
    }

    /// Builds the next settle call, if verdicts are pending and no call is in flight. It has as many verdicts
    /// as fit and, if `take` is set, requests one message for each worker that they free.
    pub fn settle(
        &mut self,
        frame: v1::SettleMessagesRequest,
        take: bool,
    ) -> Option<v1::SettleMessagesRequest> {
        if self.under_way.is_some() || self.unsaid.is_empty() {
            return None;
        }
        let (mut said, mut bytes): (Vec<Pending>, usize) = (Vec::new(), 0);
        while let Some(next) = self.unsaid.front() {
            // At most one verdict per message in a call: the second could not know the outcome of the first.
            let again = said.iter().any(|one| one.verdict.message_id == next.verdict.message_id);
            if said.len() >= ITEMS_MAX || again || (!said.is_empty() && bytes + next.bytes > CALL_BYTES_MAX) {
                break;
            }
            bytes += next.bytes;
            said.extend(self.unsaid.pop_front());
        }
        let ending = said.iter().filter(|one| one.requests_next()).count();
        let request = v1::SettleMessagesRequest {
            verdicts: said.iter().map(|one| one.verdict.clone()).collect(),
            take_messages: if take { u32::try_from(ending).unwrap_or(0) } else { 0 },
            ..frame
        };
        self.under_way = Some((request.clone(), said));
        Some(request)
    }

    /// Returns the in-flight call for resending, with the same request id and the next attempt number.
    pub fn settle_again(&mut self) -> Option<v1::SettleMessagesRequest> {
        let (request, _) = self.under_way.as_mut()?;
        let meta = request.meta.get_or_insert_default();
        meta.attempt = meta.attempt.max(1) + 1;
        Some(request.clone())
    }

    /// Processes the results of the in-flight call. Returns the message id and reason of each verdict that
    /// was refused.
    pub fn settled(&mut self, results: &[v1::VerdictResult]) -> Vec<(String, String)> {
        let Some((_, said)) = self.under_way.take() else { return Vec::new() };
        let mut refused = Vec::new();
        for (mut one, result) in said.into_iter().zip(results).rev() {
            match result.reason.as_str() {
                "" => {}
                // The commit was full, so resend the verdict.
                reason::CALL_FULL if one.said < RESENDS_MAX => {
                    one.said += 1;
                    self.unsaid.push_front(one);
                }
                reason => refused.push((one.verdict.message_id, reason.to_owned())),
            }
        }
        refused
    }

    /// Drops the verdicts of a call that was refused as a whole, because they would be refused again. Returns
    /// their number.
    pub fn refused(&mut self) -> usize {
        self.under_way.take().map_or(0, |(_, said)| said.len())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn frame() -> v1::SettleMessagesRequest {
        v1::SettleMessagesRequest {
            meta: Some(v1::RequestMeta { request_id: "r".into(), attempt: 1, ..Default::default() }),
            channel: "egrn".into(),
            instance: "i".into(),
            ..Default::default()
        }
    }

    fn begin(book: &mut Book<u32>, id: &str, token: &str, task: u32) -> Taken<u32> {
        let taken = book.take(id, token);
        if matches!(taken, Taken::Begin { .. }) {
            book.began(id.into(), token.into(), task);
        }
        taken
    }

    fn results(reasons: &[&str]) -> Vec<v1::VerdictResult> {
        reasons
            .iter()
            .map(|reason| v1::VerdictResult { reason: (*reason).to_owned(), ..Default::default() })
            .collect()
    }

    #[test]
    fn a_newer_token_takes_the_place_of_an_older_one() {
        let mut book = Book::new(2);
        assert_eq!(begin(&mut book, "a", "1.1.1", 1), Taken::Begin { stop: None });
        assert_eq!(begin(&mut book, "a", "1.1.1", 2), Taken::Known);
        assert_eq!(begin(&mut book, "a", "1.1.2", 3), Taken::Begin { stop: Some(1) });
        assert!(!book.finished("a", "1.1.1", Verdict::fail("late")), "the older job counts for nothing");
        assert_eq!(begin(&mut book, "b", "1.1.3", 4), Taken::Begin { stop: None });
        assert_eq!(begin(&mut book, "c", "1.1.4", 5), Taken::NoRoom, "more than there are workers");
        assert_eq!(book.lost("a", "1.1.1"), None);
        assert_eq!(book.lost("a", "1.1.2"), Some(3));
        assert_eq!(book.free(), 1);
    }

    #[test]
    fn verdicts_wait_for_the_previous_call_and_are_resent_under_its_id() {
        let mut book = Book::new(4);
        for (n, id) in ["a", "b", "c"].into_iter().enumerate() {
            begin(&mut book, id, "1.1.1", u32::try_from(n).expect("small"));
        }
        book.report("a", "half".into());
        assert!(book.finished("b", "1.1.1", Verdict::complete("ok", vec![1_u8])));
        let first = book.settle(frame(), true).expect("two verdicts");
        assert_eq!((first.verdicts.len(), first.take_messages), (2, 1), "a report sets nobody free");
        assert!(book.finished("a", "1.1.1", Verdict::reject("no")));
        assert!(book.settle(frame(), true).is_none(), "one call at a time");
        let held: Vec<_> = book.held().into_iter().map(|name| name.message_id).collect();
        assert_eq!(held, ["a", "b", "c"], "with a verdict that waits, one that is under way, and none");
        let again = book.settle_again().expect("its end is not known");
        assert_eq!(again.meta.as_ref().map(|meta| (meta.request_id.as_str(), meta.attempt)), Some(("r", 2)));
        assert_eq!(again.verdicts, first.verdicts);
        assert_eq!(
            book.settled(&results(&["", "DELIVERY_LOST"])),
            [("b".to_owned(), "DELIVERY_LOST".to_owned())]
        );
        assert!(book.settle_again().is_none());
        assert_eq!(book.settle(frame(), false).expect("the rest").take_messages, 0, "none when it ends");
        assert!(book.settled(&results(&["CALL_FULL"])).is_empty());
        assert!(book.has_unsaid(), "the same again");
        assert!(book.settle(frame(), true).is_some());
        assert!(book.settled(&results(&[""])).is_empty());
        assert!(!book.is_idle(), "c is worked on");
        assert_eq!(book.lost("c", "1.1.1"), Some(2));
        assert!(book.is_idle() && book.held().is_empty());
    }

    #[test]
    fn a_refused_call_is_not_resent() {
        let mut book = Book::new(2);
        begin(&mut book, "a", "1.1.1", 1);
        begin(&mut book, "b", "1.1.2", 2);
        book.report("a", "still at it".into());
        let lone = book.settle(frame(), true).expect("a report");
        assert_eq!((lone.verdicts.len(), lone.take_messages), (1, 0));
        assert_eq!(book.refused(), 1);
        assert!(book.settle_again().is_none(), "it would be refused again");
        assert!(book.finished("b", "1.1.2", Verdict::complete("ok", vec![1_u8])));
        assert_eq!(book.settle(frame(), true).expect("the next").verdicts[0].message_id, "b");
    }

    #[test]
    fn a_worker_is_offered_once() {
        let mut book = Book::new(2);
        begin(&mut book, "a", "1.1.1", 1);
        begin(&mut book, "b", "1.1.2", 2);
        assert!(book.finished("a", "1.1.1", Verdict::complete("ok", vec![1_u8])));
        assert_eq!((book.free(), book.asked_for()), (1, 1), "whoever attaches again offers nobody else");
        assert_eq!(book.settle(frame(), true).expect("one").take_messages, 1);
        assert_eq!((book.free(), book.asked_for()), (1, 1));
        assert!(book.settled(&results(&["CALL_FULL"])).is_empty());
        assert!(book.finished("b", "1.1.2", Verdict::complete("ok", vec![1_u8])));
        assert_eq!(book.asked_for(), 1);
        assert_eq!(book.settle(frame(), true).expect("both").take_messages, 1, "a was asked for before");
    }

    #[test]
    fn a_call_is_bounded() {
        let mut book = Book::new(100);
        for n in 0..70 {
            let id = format!("m{n}");
            begin(&mut book, &id, "1.1.1", n);
            let body = if n < 4 { vec![0_u8; BODY_BYTES_MAX] } else { Vec::new() };
            assert!(book.finished(&id, "1.1.1", Verdict::complete("", body)));
        }
        let mut sizes = Vec::new();
        while let Some(request) = book.settle(frame(), true) {
            sizes.push(request.verdicts.len());
            assert!(book.settled(&results(&vec![""; request.verdicts.len()])).is_empty());
        }
        assert_eq!(sizes, [3, 64, 3]);
    }
}
