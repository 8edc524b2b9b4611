//! Runs golden scripts of membership changes. The transcripts under `scripts/members/` are reviewed by hand;
//! set `UPDATE_GOLDENFILES=1` to regenerate them.

use super::world::{World, add};
use goldenscript::{Command, Runner};
use okno_cluster::{api::Role, core::event::Event};
use okno_storage::members::MemberChange;
use std::error::Error;

impl Runner for World {
    type Command = Command;

    fn run(&mut self, command: &Command, _: &goldenscript::Context) -> Result<String, Box<dyn Error>> {
        let mut args = command.consume_args();
        let mut id = || -> Result<u64, Box<dyn Error>> { Ok(args.next_pos().ok_or("which node?")?.parse()?) };
        match command.name.as_str() {
            // nodes COUNT: creates the founders
            "nodes" => {
                let count = id()?;
                self.found(count);
            }
            // join NODE: starts an empty node that is set up to join
            "join" => {
                let node = id()?;
                self.join(node);
            }
            // elect NODE: ticks only this node, until it leads or 40 ticks have passed
            "elect" => {
                let id = id()?;
                for _ in 0..40 {
                    self.tick(Some(id));
                    let role = self.live(id).map(|live| live.driver.role().role);
                    if matches!(role, Some(Role::Leader { ready: true })) {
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
            // propose NODE [TIMES]: commits, omitting the "applied" lines from the transcript
            "propose" => {
                let node = id()?;
                let times = args.next_pos().map_or(Ok(1), |a| a.parse::<u64>())?;
                let before = std::mem::take(&mut self.out);
                for _ in 0..times {
                    self.propose(node);
                    self.deliver();
                }
                let output = std::mem::replace(&mut self.out, before);
                let others = output.lines().filter(|line| !line.contains(": applied at"));
                let others: Vec<String> = others.map(str::to_owned).collect();
                for line in others {
                    self.log_line(format_args!("{line}"));
                }
            }
            // add|promote|remove NODE ID [dry=true] [after=TIMES]: requests a change, after TIMES proposals
            // in the same turn
            "add" | "promote" | "remove" => {
                let (node, node_id) = (id()?, id()?);
                let dry = args.take_key("dry").map(str::parse).transpose()?.unwrap_or(false);
                let change = match command.name.as_str() {
                    "add" => add(node_id),
                    "promote" => MemberChange::Promote { node_id },
                    _ => MemberChange::Remove { node_id },
                };
                let after = args.take_key("after").map(str::parse).transpose()?.unwrap_or(0);
                self.change(node, change, dry, after);
            }
            // move NODE ID ADDRESS: asks NODE to change a member's address
            "move" => {
                let (node, node_id) = (id()?, id()?);
                let address = args.next_pos().ok_or("where to?")?.to_owned();
                let change = MemberChange::Move { addresses: [(node_id, address)].into(), term: 0 };
                self.change(node, change, false, 0);
            }
            // tell NODE ADDRESS…: gives a stopped node the members' new addresses, starting with node 1
            "tell" => {
                let node = id()?;
                let addresses =
                    (1..).zip(std::iter::from_fn(|| args.next_pos()).map(str::to_owned)).collect();
                self.set_overrides(node, addresses);
            }
            // pile NODE TIMES: runs TIMES turns with one proposal each before delivering anything
            "pile" => {
                let (node, times) = (id()?, id()?);
                for _ in 0..times {
                    self.propose(node);
                }
                self.deliver();
            }
            // late NODE: until `settle`, delays its apply of a membership change that raft has already
            // adopted
            "late" => {
                let node = id()?;
                self.nodes.get_mut(&node).ok_or("no such node")?.late = true;
            }
            "settle" => {
                let node = id()?;
                self.catch_up(node);
                self.deliver();
            }
            "deliver" => self.deliver(),
            // transfer NODE to=N
            "transfer" => {
                let node = id()?;
                let to = args.take_key("to").map(str::parse).transpose()?;
                self.feed(node, vec![Event::Transfer { ticket: 1, why: to.into() }]);
                self.deliver();
            }
            // keep TAIL: truncates the log to TAIL entries on every tick
            "keep" => self.tail = Some(id()?),
            // unheard true|false: drops the reports that a snapshot was installed
            "unheard" => self.lose_install_reports = args.next_pos().ok_or("true or false?")?.parse()?,
            // ends NODE: crashes the node right after its next snapshot installation
            "ends" => {
                let node = id()?;
                self.ends_after_install.insert(node);
            }
            // cut A: isolates A
            "cut" => {
                let a = id()?;
                let others: Vec<u64> = self.nodes.keys().copied().filter(|n| *n != a).collect();
                for b in others {
                    self.cuts.extend([(a, b), (b, a)]);
                }
            }
            // block A B: drops everything from A to B
            "block" => {
                let direction = (id()?, id()?);
                self.cuts.insert(direction);
            }
            // hush A B: drops messages from A to B that carry only a commit index
            "hush" => {
                let direction = (id()?, id()?);
                self.commit_blocked.insert(direction);
            }
            "heal" => {
                self.cuts.clear();
                self.commit_blocked.clear();
            }
            // lag NODE: stops its apply until it restarts
            "lag" => {
                let node = id()?;
                self.nodes.get_mut(&node).ok_or("no such node")?.lags = true;
            }
            "slow" => {
                let node = id()?;
                self.nodes.get_mut(&node).ok_or("no such node")?.slow = true;
            }
            "flush" => {
                let node = id()?;
                self.flush(node);
                self.deliver();
            }
            "crash" => {
                let node = id()?;
                self.crash(node);
            }
            "start" => {
                let node = id()?;
                self.start(node);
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
            let file = format!("{}/tests/scripts/members/{}", env!("CARGO_MANIFEST_DIR"), stringify!($name));
            goldenscript::run(&mut World::default(), file).expect("transcript");
        }
    )*};
}

scripts!(
    grow,
    one_at_a_time,
    quorum,
    removed_leader,
    new_leader,
    cut_off,
    left_behind,
    last_two,
    last_two_led_by_who_goes,
    led_by_who_goes,
    removed_under_load,
    moved,
    moved_without_a_leader,
    learner_promotion,
    judged_by_its_log,
    copies,
    copy_in_vain,
);
