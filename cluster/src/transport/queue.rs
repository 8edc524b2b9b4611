//! The outbound queue of one peer, and the forwarded calls that await its response.
//!
//! Invariants:
//! - Nothing is queued while the link is down: messages are dropped and calls fail with `NotSent`.
//! - A call is either in `forwards` (not sent yet) or in `sent` (sent on the current link), and completes
//!   exactly once: with `NotSent` from the former, and with its reply or `Unknown` from the latter.
//! - Messages are sent in order. On a busy link, those that no commit waits for may be delayed by [`LINGER`]
//!   to share a frame.
//! - The constants in `settings` bound every queue.

use super::{ForwardError, ForwardRefusal, Gossip, Inlet, wire};
use crate::settings::{
    APPENDS_IN_FLIGHT_MAX, FORWARDS_MAX, FRAME_BYTES_MAX, LINGER, PEER_QUEUE_BYTES_MAX,
    PEER_QUEUE_MESSAGES_MAX,
};
use crate::shell::{pace::Pace, system};
use bytes::Bytes;
use okno_proto::okno::peer::v1 as pb;
use parking_lot::Mutex;
use raft::eraftpb::{Message, MessageType};
use std::{
    collections::{BTreeMap, VecDeque},
    sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed},
};
use tokio::sync::{Notify, oneshot};

/// A queue that reaches this size or message count is flushed at once, even if nothing in it is urgent.
const LINGER_BYTES_MAX: usize = 256 * 1024;
const LINGER_MESSAGES_MAX: usize = APPENDS_IN_FLIGHT_MAX / 2;

type Reply = oneshot::Sender<Result<Bytes, ForwardError>>;

#[derive(Default)]
struct State {
    /// The number of the current connection, or 0 while the link is down.
    link: u64,
    closed: bool,
    messages: VecDeque<Message>,
    bytes: usize,
    forwards: VecDeque<(u64, Bytes, Reply)>,
    sent: BTreeMap<u64, Reply>,
    gossip: Option<Gossip>,
    /// The term of the pulse that the next frame carries, or 0.
    pulse_term: u64,
    next_id: u64,
    /// True while non-urgent messages are being delayed, for up to [`LINGER`], so that they can share a
    /// frame.
    lingering: bool,
    /// Detects a busy stream of appends.
    pace: Pace,
}

/// The contents of one frame, before they are encoded.
struct Frame {
    messages: Vec<Message>,
    forwards: Vec<pb::Forward>,
    gossip: Option<Gossip>,
    pulse_term: u64,
}

#[derive(Default)]
pub struct PeerQueue {
    state: Mutex<State>,
    wake: Notify,
    linger: Notify,
    /// True if the quorum does not currently need this peer.
    pub spare: AtomicBool,
    pub frames: AtomicU64,
    pub messages: AtomicU64,
    pub dropped: AtomicU64,
    pub forwards: AtomicU64,
}

impl PeerQueue {
    /// Queues raft messages. Returns false if any was dropped.
    pub fn push(&self, messages: impl Iterator<Item = Message>) -> bool {
        let (mut dropped, mut urgent, spare) = (0, false, self.spare.load(Relaxed));
        let mut state = self.state.lock();
        let mut appends = false;
        for message in messages {
            appends |= message.get_msg_type() == MessageType::MsgAppend;
            urgent |=
                message.get_msg_type() != MessageType::MsgAppend || !(spare || message.entries.is_empty());
            if state.link == 0
                || state.messages.len() >= PEER_QUEUE_MESSAGES_MAX
                || state.bytes >= PEER_QUEUE_BYTES_MAX
            {
                dropped += 1;
            } else {
                state.bytes += wire::weight(&message);
                state.messages.push_back(message);
            }
        }
        urgent |= !(appends && state.pace.is_busy(system::monotonic()));
        // A peer that is catching up must not be delayed, or exhaust raft's limit of appends in flight.
        urgent |= state.bytes >= LINGER_BYTES_MAX || state.messages.len() >= LINGER_MESSAGES_MAX;
        let begins = !urgent && !std::mem::replace(&mut state.lingering, true);
        drop(state);
        if urgent {
            self.wake.notify_one();
        } else if begins {
            self.linger.notify_one();
        }
        self.dropped.fetch_add(dropped, Relaxed);
        dropped == 0
    }

    /// Runs the linger timer, which flushes delayed messages. Never returns.
    pub async fn run_linger_timer(&self) {
        loop {
            self.linger.notified().await;
            tokio::time::sleep(LINGER).await;
            self.state.lock().lingering = false;
            self.wake.notify_one();
        }
    }

    /// Queues gossip, replacing any that has not been sent yet.
    pub fn gossip(&self, gossip: Gossip) {
        let mut state = self.state.lock();
        if state.link != 0 {
            state.gossip = Some(gossip);
            drop(state);
            self.wake.notify_one();
        }
    }

    pub fn pulse(&self, term: u64) {
        let mut state = self.state.lock();
        if state.link != 0 {
            state.pulse_term = term;
            drop(state);
            self.wake.notify_one();
        }
    }

    /// Queues a forwarded call. The returned id can be used to abandon it.
    pub fn forward(
        &self,
        payload: Bytes,
    ) -> Result<(u64, oneshot::Receiver<Result<Bytes, ForwardError>>), ForwardError> {
        let mut state = self.state.lock();
        if state.link == 0 || state.forwards.len() + state.sent.len() >= FORWARDS_MAX {
            return Err(ForwardError::NotSent);
        }
        state.next_id += 1;
        let id = state.next_id;
        let (reply, answer) = oneshot::channel();
        state.forwards.push_back((id, payload, reply));
        drop(state);
        self.wake.notify_one();
        self.forwards.fetch_add(1, Relaxed);
        Ok((id, answer))
    }

    /// Abandons a call. Returns `NotSent` if it was still queued, and `Unknown` otherwise.
    pub fn abandon(&self, id: u64) -> ForwardError {
        let mut state = self.state.lock();
        if let Some(at) = state.forwards.iter().position(|f| f.0 == id) {
            state.forwards.remove(at);
            return ForwardError::NotSent;
        }
        state.sent.remove(&id);
        ForwardError::Unknown
    }

    pub fn answer(&self, reply: pb::ForwardReply) {
        let Some(waiting) = self.state.lock().sent.remove(&reply.id) else { return };
        let result = match reply.result {
            Some(pb::forward_reply::Result::Payload(payload)) => Ok(payload),
            Some(pb::forward_reply::Result::Refusal(_)) => Err(ForwardError::NotSent),
            None => Err(ForwardError::Unknown),
        };
        // The caller may have given up.
        let _ = waiting.send(result);
    }

    /// Marks the link as up after the handshake of connection number `link`.
    pub fn up(&self, link: u64) {
        let mut state = self.state.lock();
        if !state.closed {
            state.link = link;
        }
        drop(state);
        self.wake.notify_one();
    }

    /// Marks the link as down, dropping queued messages and failing pending calls.
    pub fn down(&self) {
        let mut state = self.state.lock();
        state.link = 0;
        state.messages.clear();
        state.bytes = 0;
        (state.gossip, state.pulse_term) = (None, 0);
        let forwards = std::mem::take(&mut state.forwards);
        let sent = std::mem::take(&mut state.sent);
        drop(state);
        // Wake the ended connection's frame stream so that it notices.
        self.wake.notify_one();
        for (_, _, reply) in forwards {
            let _ = reply.send(Err(ForwardError::NotSent));
        }
        for (_, reply) in sent {
            let _ = reply.send(Err(ForwardError::Unknown));
        }
    }

    pub fn close(&self) {
        self.state.lock().closed = true;
        self.down();
    }

    pub fn is_up(&self) -> bool {
        self.state.lock().link != 0
    }

    /// Waits for the next frame of connection `link`, which holds everything queued up to the frame size.
    /// Returns `None` once that connection has ended.
    pub async fn next_frame(&self, link: u64, inlet: &dyn Inlet) -> Option<pb::LinkRequest> {
        loop {
            if let Some(Frame { messages, forwards, gossip, pulse_term }) = self.take(link)? {
                self.frames.fetch_add(1, Relaxed);
                self.messages.fetch_add(messages.len() as u64, Relaxed);
                return Some(pb::LinkRequest {
                    hello: None,
                    raft: messages.iter().map(wire::message_out).collect(),
                    forwards,
                    gossip: gossip.map(|g| wire::gossip_out(&g, inlet.clock_ms())),
                    pulse_term,
                });
            }
            self.wake.notified().await;
        }
    }

    /// Takes the contents of one frame. Returns `None` if the connection has ended, and `Some(None)` if
    /// nothing is queued.
    fn take(&self, link: u64) -> Option<Option<Frame>> {
        let mut state = self.state.lock();
        let state = &mut *state;
        if state.closed || (state.link != 0 && state.link != link) {
            return None;
        }
        // During the handshake the link counts as down, so the stream waits. After the link has ended, its
        // task drops the stream.
        let has_status = state.gossip.is_some() || state.pulse_term != 0;
        if state.link == 0 || (state.messages.is_empty() && state.forwards.is_empty() && !has_status) {
            return Some(None);
        }
        let mut size = 0;
        let mut messages = Vec::with_capacity(state.messages.len());
        while size < FRAME_BYTES_MAX
            && let Some(message) = state.messages.pop_front()
        {
            let weight = wire::weight(&message);
            state.bytes = state.bytes.saturating_sub(weight);
            size += weight;
            messages.push(message);
        }
        let mut forwards = Vec::with_capacity(state.forwards.len());
        while size < FRAME_BYTES_MAX
            && let Some((id, payload, reply)) = state.forwards.pop_front()
        {
            size += payload.len() + 16;
            state.sent.insert(id, reply);
            forwards.push(pb::Forward { id, payload });
        }
        let (gossip, pulse_term) = (state.gossip.take(), std::mem::take(&mut state.pulse_term));
        Some(Some(Frame { messages, forwards, gossip, pulse_term }))
    }
}

/// The replies to forwarded calls that are queued for an inbound link.
#[derive(Default)]
pub struct ReplyQueue {
    state: Mutex<(Vec<pb::ForwardReply>, bool)>,
    wake: Notify,
}

impl ReplyQueue {
    pub fn push(&self, id: u64, result: Result<Bytes, ForwardRefusal>) {
        let result = match result {
            Ok(payload) => pb::forward_reply::Result::Payload(payload),
            Err(ForwardRefusal::Full) => pb::forward_reply::Result::Refusal(pb::ForwardRefusal::Full as i32),
            Err(ForwardRefusal::Closed) => {
                pb::forward_reply::Result::Refusal(pb::ForwardRefusal::Closed as i32)
            }
        };
        self.state.lock().0.push(pb::ForwardReply { id, result: Some(result) });
        self.wake.notify_one();
    }

    pub fn end(&self) {
        self.state.lock().1 = true;
        self.wake.notify_one();
    }

    /// Takes all queued replies. Returns `None` once the link has ended.
    pub fn take(&self) -> Option<Vec<pb::ForwardReply>> {
        let mut state = self.state.lock();
        if state.1 { None } else { Some(std::mem::take(&mut state.0)) }
    }

    pub async fn changed(&self) {
        self.wake.notified().await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        api::NodeId,
        transport::{Hello, PeerIdentity, Refusal, SnapshotSink},
    };
    use futures::{FutureExt, future::BoxFuture};
    use raft::eraftpb::Entry;

    /// A stub inlet of which only the clock is used.
    struct Clock;

    impl Inlet for Clock {
        fn hello(&self, _: NodeId) -> Hello {
            unreachable!("not asked")
        }
        fn on_rejected(&self, _: NodeId) {}
        fn removed(&self, _: NodeId) {}
        fn receive_snapshot(
            self: std::sync::Arc<Self>,
            _: NodeId,
            _: &[u8],
            _: &[u8],
        ) -> Result<Box<dyn SnapshotSink>, String> {
            Err("not here".into())
        }
        fn on_hello(&self, _: &Hello, _: &PeerIdentity) -> Result<(), Refusal> {
            unreachable!("not asked")
        }
        fn on_hello_reply(&self, _: &Hello) -> Result<(), Refusal> {
            unreachable!("not asked")
        }
        fn on_accepted(&self, _: NodeId, _: uuid::Uuid) {}
        fn messages(&self, _: NodeId, _: Vec<Message>) {}
        fn gossip(&self, _: NodeId, _: Gossip) -> Result<(), Refusal> {
            Ok(())
        }
        fn forward(&self, _: NodeId, _: Bytes) -> Result<BoxFuture<'static, Bytes>, ForwardRefusal> {
            Err(ForwardRefusal::Closed)
        }
        fn unreachable(&self, _: NodeId) {}
        fn clock_ms(&self) -> i64 {
            77
        }
    }

    fn frame(queue: &PeerQueue, link: u64) -> Option<pb::LinkRequest> {
        queue.next_frame(link, &Clock).now_or_never().expect("something waits")
    }

    fn message(bytes: usize) -> Message {
        Message { entries: vec![Entry { data: vec![0; bytes], ..Entry::default() }], ..Message::default() }
    }

    #[test]
    fn an_unsent_call_fails_as_not_sent_and_a_sent_one_as_unknown() {
        let queue = PeerQueue::default();
        assert!(matches!(queue.forward(Bytes::new()), Err(ForwardError::NotSent)), "down");
        queue.up(1);
        let (_, mut sent) = queue.forward(Bytes::from_static(b"a")).expect("up");
        assert_eq!(frame(&queue, 1).expect("link 1").forwards.len(), 1);
        let (_, mut waiting) = queue.forward(Bytes::from_static(b"b")).expect("up");
        queue.down();
        assert_eq!(sent.try_recv(), Ok(Err(ForwardError::Unknown)));
        assert_eq!(waiting.try_recv(), Ok(Err(ForwardError::NotSent)));
    }

    #[test]
    fn cancelling_reports_whether_the_call_was_sent() {
        let queue = PeerQueue::default();
        queue.up(1);
        let (early, _answer) = queue.forward(Bytes::from_static(b"a")).expect("up");
        assert_eq!(queue.abandon(early), ForwardError::NotSent);
        let (late, _answer) = queue.forward(Bytes::from_static(b"b")).expect("up");
        let forwards = frame(&queue, 1).expect("link 1").forwards;
        assert_eq!(forwards.len(), 1, "what was given up does not leave");
        assert_eq!(queue.abandon(late), ForwardError::Unknown);
        // A response that nobody awaits is ignored.
        queue.answer(pb::ForwardReply { id: late, result: None });
    }

    #[test]
    fn a_refused_call_was_not_sent() {
        let queue = PeerQueue::default();
        queue.up(1);
        let (id, mut answer) = queue.forward(Bytes::from_static(b"a")).expect("up");
        frame(&queue, 1);
        let refusal = pb::forward_reply::Result::Refusal(pb::ForwardRefusal::Full as i32);
        queue.answer(pb::ForwardReply { id, result: Some(refusal) });
        assert_eq!(answer.try_recv(), Ok(Err(ForwardError::NotSent)));
    }

    #[test]
    fn queued_messages_are_batched_up_to_the_frame_size() {
        let queue = PeerQueue::default();
        queue.up(1);
        assert!(queue.push((0..10).map(|_| message(1_000))));
        queue.gossip(Gossip::default());
        let first = frame(&queue, 1).expect("link 1");
        assert_eq!((first.raft.len(), first.gossip.map(|g| g.clock_ms)), (10, Some(77)));
        assert!(queue.push((0..6).map(|_| message(1 << 20))));
        assert_eq!(frame(&queue, 1).expect("link 1").raft.len(), 4);
        assert_eq!(frame(&queue, 1).expect("link 1").raft.len(), 2);
    }

    #[test]
    fn queues_are_bounded_and_a_link_that_is_down_takes_nothing() {
        let queue = PeerQueue::default();
        assert!(!queue.push(std::iter::once(message(1))));
        queue.up(1);
        assert!(!queue.push((0..=PEER_QUEUE_MESSAGES_MAX).map(|_| message(1))));
        queue.down();
        queue.up(2);
        assert!(!queue.push((0..64).map(|_| message(1 << 20))), "bytes");
        for _ in 0..FORWARDS_MAX {
            queue.forward(Bytes::new()).expect("room");
        }
        assert!(queue.forward(Bytes::new()).is_err());
        assert!(frame(&queue, 1).is_none(), "an old link carries nothing");
        assert!(frame(&queue, 2).is_some());
    }
}
