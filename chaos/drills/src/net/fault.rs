//! Packet faults between two nodes, implemented as iptables rules on the receiver's input. The receiver
//! always drops, because a sender would get an error if its own output were dropped.
//!
//! Invariants:
//! - A rule exists as long as its [`Rule`] value, and its packet count is read when it is removed.
//! - Each rule has a unique comment, so that identical rules stay distinct.

use super::lab;
use crate::tools;
use std::sync::atomic::{AtomicU64, Ordering};

/// The fault applied to packets from one node to another.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Fault {
    /// The packet is dropped.
    Drop,
    /// The packet is dropped with this probability.
    Lose(f64),
    /// The packet is answered with a TCP reset.
    Reset,
    /// Like `Reset`, but only on connections to this port.
    Refuse(u16),
}

/// An iptables rule, which is removed on drop.
#[derive(Debug)]
#[must_use = "dropped at once, it ends at once"]
pub struct Rule {
    namespace: String,
    tag: String,
    specification: Vec<String>,
    removed: bool,
}

/// The process-wide counter for rule comments.
static NUMBER: AtomicU64 = AtomicU64::new(1);

/// Applies a fault to packets from `from` to `to`, leaving the other direction intact.
pub fn one_way(from: u64, to: u64, fault: Fault) -> Rule {
    let tag = format!("okno-{}", NUMBER.fetch_add(1, Ordering::Relaxed));
    let mut specification = vec!["-s".to_owned(), lab::address(from).to_string()];
    let mut add = |words: &[&str]| specification.extend(words.iter().map(|word| (*word).to_owned()));
    add(&["-m", "comment", "--comment", &tag]);
    match fault {
        Fault::Drop => add(&["-j", "DROP"]),
        Fault::Lose(probability) => {
            let probability = format!("{probability:.4}");
            add(&["-m", "statistic", "--mode", "random", "--probability", &probability, "-j", "DROP"]);
        }
        Fault::Reset => add(&["-p", "tcp", "-j", "REJECT", "--reject-with", "tcp-reset"]),
        Fault::Refuse(port) => {
            add(&["-p", "tcp", "--dport", &port.to_string(), "-j", "REJECT", "--reject-with", "tcp-reset"])
        }
    }
    let rule = Rule { namespace: lab::namespace(to), tag, specification, removed: false };
    let ruled = rule.iptables(&["-I", "INPUT"], &rule.specification);
    ruled.unwrap_or_else(|why| crate::drill::no_fault(why));
    rule
}

/// Applies a fault in both directions between two nodes.
pub fn between(a: u64, b: u64, fault: Fault) -> Vec<Rule> {
    vec![one_way(a, b, fault), one_way(b, a, fault)]
}

/// Applies a fault in both directions between a node and all others.
pub fn around(node: u64, all: &[u64], fault: Fault) -> Vec<Rule> {
    all.iter().filter(|other| **other != node).flat_map(|other| between(node, *other, fault)).collect()
}

/// Removes rules and returns the number of packets that they matched.
pub fn heal(rules: Vec<Rule>) -> u64 {
    rules.into_iter().map(Rule::remove).sum()
}

impl Rule {
    /// Returns the number of packets matched so far.
    pub fn caught(&self) -> u64 {
        let output = self.iptables(&["-L", "INPUT", "-nvx"], &[]).unwrap_or_else(|why| panic!("{why}"));
        packets(&output, &self.tag)
            .unwrap_or_else(|| panic!("the rule {} is gone from {}", self.tag, self.namespace))
    }

    /// Removes the rule and returns the number of packets that it matched.
    pub fn remove(mut self) -> u64 {
        let caught = self.caught();
        self.take_away().unwrap_or_else(|why| panic!("{why}"));
        caught
    }

    fn take_away(&mut self) -> Result<(), String> {
        if !std::mem::replace(&mut self.removed, true) {
            self.iptables(&["-D", "INPUT"], &self.specification)?;
        }
        Ok(())
    }

    fn iptables(&self, command: &[&str], rest: &[String]) -> Result<String, String> {
        let fixed = ["netns", "exec", &self.namespace, "iptables", "-w", "5"];
        let arguments = fixed.iter().chain(command).copied().chain(rest.iter().map(String::as_str));
        tools::try_run("ip", arguments)
    }
}

impl Drop for Rule {
    fn drop(&mut self) {
        // The namespace may be gone already, and the rule with it.
        let _ = self.take_away();
    }
}

/// Parses the packet count of the rule with comment `tag` from the output of `iptables -L -nvx`.
fn packets(text: &str, tag: &str) -> Option<u64> {
    let carries = |line: &&str| line.split_whitespace().any(|word| word == tag);
    text.lines().find(carries)?.split_whitespace().next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_what_iptables_prints() {
        let text = "Chain INPUT (policy ACCEPT 0 packets, 0 bytes)\n\
             pkts bytes target prot opt in out source destination\n\
             17 1020 DROP 0 -- * * 10.213.77.1 0.0.0.0/0 /* okno-12 */\n\
             4 200 DROP 0 -- * * 10.213.77.1 0.0.0.0/0 /* okno-1 */";
        assert_eq!(packets(text, "okno-1"), Some(4));
        assert_eq!(packets(text, "okno-12"), Some(17));
        assert_eq!(packets(text, "okno-3"), None);
    }
}
