//! Runs golden scripts on a virtual cluster of drivers. The transcripts under `scripts/` are reviewed by
//! hand; set `UPDATE_GOLDENFILES=1` to regenerate them.

use crate::world::World;
use bytes::Bytes;
use goldenscript::{Command, Runner};
use okno_cluster::{
    api::{Lane, Proposal, Role},
    core::{
        driver::Driver,
        event::{Event, ReadId, ReadRequest},
    },
};
use okno_storage::{
    log::{EntryKind, LogStore},
    memory::MemoryEngine,
};
use raft::eraftpb::{Entry, Message, MessageType};
use std::{error::Error, fmt::Write as _};
use uuid::Uuid;

impl Runner for World {
    type Command = Command;

    fn run(&mut self, command: &Command, _: &goldenscript::Context) -> Result<String, Box<dyn Error>> {
        let mut args = command.consume_args();
        let mut id = || -> Result<u64, Box<dyn Error>> { Ok(args.next_pos().ok_or("which node?")?.parse()?) };
        match command.name.as_str() {
            // nodes COUNT [pinned=false]
            "nodes" => {
                let count = id()?;
                let pinned = args.take_key("pinned").map(str::parse).transpose()?.unwrap_or(true);
                self.add_nodes(count, pinned);
            }
            // pin NODE…: writes all incarnations to the node's identity
            "pin" => {
                let pins: Vec<_> = self.nodes.keys().map(|i| (*i, Uuid::from_u128(u128::from(*i)))).collect();
                while let Some(arg) = args.next_pos() {
                    let id = arg.parse()?;
                    let n = self.nodes.get_mut(&id).ok_or("no such node")?;
                    n.identity.update(|r| r.pins.clone_from(&pins))?;
                    self.feed(id, vec![Event::Pinned]);
                }
            }
            // elect NODE: ticks only this node, until it leads or 40 ticks have passed
            "elect" => {
                let id = id()?;
                for _ in 0..40 {
                    self.tick(Some(id));
                    let role = self.nodes[&id].driver.as_ref().map(|d| d.role().role);
                    if matches!(role, Some(Role::Leader { .. })) {
                        break;
                    }
                }
            }
            // tick [TIMES] [node=N]
            "tick" => {
                let times = args.next_pos().map_or(Ok(1), |a| a.parse::<u64>())?;
                let only = args.take_key("node").map(str::parse).transpose()?;
                for _ in 0..times {
                    self.tick(only);
                }
            }
            // propose NODE LANE SEQ DATA… [term=T]: submits the proposals as one batch
            "propose" => {
                let (node, lane, seq) = (id()?, id()?, id()?);
                let data = Vec::from_iter(std::iter::from_fn(|| args.next_pos()));
                let term = args
                    .take_key("term")
                    .map(str::parse)
                    .transpose()?
                    .unwrap_or_else(|| self.nodes[&node].driver.as_ref().map_or(0, Driver::term));
                let lane = Lane { shard: 0, activation: lane };
                let proposals = data
                    .iter()
                    .zip(seq..)
                    .map(|(d, seq)| Proposal { lane, seq, term, data: Bytes::copy_from_slice(d.as_bytes()) })
                    .collect();
                self.feed(node, vec![Event::Propose(proposals)]);
            }
            "deliver" => self.deliver(),
            "close-lane" => {
                let (node, lane) = (id()?, id()?);
                self.feed(node, vec![Event::CloseLane(Lane { shard: 0, activation: lane })]);
            }
            // read NODE NUMBER; confirm NODE TICKET
            "read" | "confirm" => {
                let (node, number) = (id()?, id()?);
                let id = if command.name == "read" {
                    ReadId::Call(number)
                } else {
                    ReadId::Shard { shard: 0, ticket: number }
                };
                let deadline_ms = self.now_ms + 2_000;
                self.feed(node, vec![Event::Read(ReadRequest { id, deadline_ms })]);
            }
            // transfer NODE [to=N]
            "transfer" => {
                let node = id()?;
                let to = args.take_key("to").map(str::parse).transpose()?;
                self.feed(node, vec![Event::Transfer { ticket: 1, why: to.into() }]);
            }
            "stop-intake" => {
                let node = id()?;
                self.feed(node, vec![Event::StopIntake]);
            }
            "close" => {
                let node = id()?;
                self.feed(node, vec![Event::Close]);
            }
            // cut A B: partitions A from B; cut A: isolates A
            "cut" => {
                let a = id()?;
                let others: Vec<u64> = match args.next_pos() {
                    Some(b) => vec![b.parse()?],
                    None => self.nodes.keys().copied().filter(|n| *n != a).collect(),
                };
                for b in others {
                    self.cuts.extend([(a, b), (b, a)]);
                }
            }
            "heal" => self.cuts.clear(),
            // slow NODE: holds its appends; flush NODE: completes them
            "slow" => {
                let node = id()?;
                self.nodes.get_mut(&node).ok_or("no such node")?.slow = true;
            }
            "flush" => {
                let node = id()?;
                self.flush(node);
            }
            "hold-apply" => {
                let node = id()?;
                self.nodes.get_mut(&node).ok_or("no such node")?.apply_held = true;
            }
            "release-apply" => {
                let node = id()?;
                self.nodes.get_mut(&node).ok_or("no such node")?.apply_held = false;
                self.apply(node);
            }
            // crash NODE: loses its unsynced writes; start NODE
            "crash" => {
                let node = id()?;
                self.crash(node);
            }
            "start" => {
                let node = id()?;
                self.start(node);
            }
            // wipe NODE: deletes its database but not its identity
            "wipe" => {
                let node = id()?;
                self.nodes.get_mut(&node).ok_or("no such node")?.engine = MemoryEngine::new();
            }
            // second-vote NODE: makes its database record a different vote in the same term
            "second-vote" => {
                let (node, vote) = (id()?, id()?);
                let n = self.nodes.get_mut(&node).ok_or("no such node")?;
                let log = LogStore::open(std::sync::Arc::new(n.engine.clone()))?;
                let mut hard_state = log.hard_state()?;
                hard_state.vote = vote;
                log.persist(Vec::new(), Some(hard_state), true)?;
            }
            // inject TO from=N kind=… [term=…] [index=…] [commit=…] [entry=…]
            "inject" => {
                let to = id()?;
                let from = args.take_key("from").map(str::parse).transpose()?.ok_or("from whom?")?;
                let term = args.take_key("term").map(str::parse).transpose()?.unwrap_or(0);
                let mut m = Message { to, from, term, ..Message::default() };
                m.index = args.take_key("index").map(str::parse).transpose()?.unwrap_or(0);
                m.commit = args.take_key("commit").map(str::parse).transpose()?.unwrap_or(0);
                if let Some(index) = args.take_key("entry").map(str::parse).transpose()? {
                    m.entries.push(Entry { index, term, ..Entry::default() });
                }
                let kind: String = args.take_key("kind").map(str::parse).transpose()?.ok_or("what kind?")?;
                m.set_msg_type(match kind.as_str() {
                    "heartbeat" => MessageType::MsgHeartbeat,
                    "append" => MessageType::MsgAppend,
                    "propose" => MessageType::MsgPropose,
                    "snapshot" => MessageType::MsgSnapshot,
                    "read" => MessageType::MsgReadIndex,
                    "confirm" => MessageType::MsgAppendResponse,
                    "timeout-now" => MessageType::MsgTimeoutNow,
                    other => return Err(format!("kind {other}?").into()),
                });
                let link = args.take_key("link").map(str::parse).transpose()?.unwrap_or(from);
                self.feed(to, vec![Event::Messages { from: link, messages: vec![m] }]);
            }
            "log" => {
                for (id, n) in &self.nodes {
                    let entries = n.log.entries(1, n.log.last_index() + 1, usize::MAX)?;
                    let line: Vec<_> = entries
                        .iter()
                        .map(|e| {
                            assert_eq!(e.kind, EntryKind::Normal);
                            let data = String::from_utf8_lossy(&e.data);
                            format!("{}@{}:{}", e.index, e.term, if data.is_empty() { "-" } else { &data })
                        })
                        .collect();
                    writeln!(self.out, "n{id} {}", line.join(" "))?;
                }
            }
            "status" => {
                let status = self.status();
                self.out.push_str(&status);
            }
            other => return Err(format!("unknown command {other}").into()),
        }
        args.reject_next()?;
        Ok(std::mem::take(&mut self.out))
    }
}

macro_rules! scripts {
    ($($name:ident),* $(,)?) => {$(
        #[test]
        fn $name() {
            let file = format!("{}/tests/scripts/raft/{}", env!("CARGO_MANIFEST_DIR"), stringify!($name));
            goldenscript::run(&mut World::default(), file).expect("transcript");
        }
    )*};
}

scripts!(
    election,
    replication,
    batch,
    conflict,
    reads,
    read_quorum,
    lanes,
    transfer,
    restart,
    pinning,
    quarantine,
    slow_disk,
    single,
);
