//! `oknoctl alarm list`: shows the active alarms of all nodes.
//!
//! Every node reports the alarms of its peers too. The command still queries every endpoint, so that it
//! includes a node that is cut off from its peers.

use super::fan_out;
use crate::cli::{
    Failure, Session,
    output::{self, Format, enum_name, table, timestamp},
};
use clap::Subcommand;
use okno_client::v1::{Alarm, ListAlarmsRequest, ListAlarmsResponse};
use std::collections::{BTreeMap, BTreeSet};

/// The directory in which the package installs the runbooks.
pub const RUNBOOKS: &str = "/usr/share/doc/okno/runbooks";

#[derive(Debug, Subcommand)]
pub enum AlarmCommand {
    /// List active alarms; they need no acknowledgement and clear automatically
    List,
}

pub async fn run(session: &Session, command: AlarmCommand) -> Result<(), Failure> {
    let AlarmCommand::List = command;
    let found = gather(session).await?;
    output::print(session.format, &found, |found| {
        if found.alarms.is_empty() { "no alarms".to_owned() } else { as_table(&found.alarms) }
    });
    if !found.unheard.is_empty() && session.format == Format::Table {
        let nodes: Vec<String> = found.unheard.iter().map(u64::to_string).collect();
        output::line(&format!("not heard of: node {}", nodes.join(", ")));
    }
    Ok(())
}

fn as_table(alarms: &[Alarm]) -> String {
    let rows = alarms.iter().map(|alarm| {
        [
            alarm.node_id.to_string(),
            alarm.kind.clone(),
            enum_name(alarm.severity().as_str_name(), "SEVERITY_"),
            timestamp(alarm.since.as_ref()),
            alarm.reason.clone(),
            alarm.runbook.clone(),
        ]
    });
    let alarms = table(["NODE", "ALARM", "SEVERITY", "SINCE", "REASON", "RUNBOOK"], rows);
    format!("{alarms}\nrunbooks: {RUNBOOKS}/<RUNBOOK>.md")
}

/// Collects the alarms of all nodes. Fails only if no endpoint responds.
pub async fn gather(session: &Session) -> Result<ListAlarmsResponse, Failure> {
    let mut answers = Vec::new();
    let mut first_error = None;
    for reply in fan_out::call_all(session, ListAlarmsRequest {}).await {
        match reply.answer {
            Ok(answer) => answers.push(answer),
            Err(error) => first_error = first_error.or(Some(error)),
        }
    }
    match (answers.is_empty(), first_error) {
        (true, Some(error)) => Err(error.into()),
        _ => Ok(merge(&answers)),
    }
}

/// Merges the alarm lists of several nodes. A node's own report of its alarms overrides what its peers report
/// about it.
pub fn merge(answers: &[ListAlarmsResponse]) -> ListAlarmsResponse {
    let responded: BTreeSet<u64> = answers.iter().map(|answer| answer.served_by).collect();
    let served_by = responded.first().copied().unwrap_or_default();
    let mut heard: BTreeSet<u64> = responded.clone();
    let mut unheard: BTreeSet<u64> = BTreeSet::new();
    let mut alarms: BTreeMap<(u64, String), Alarm> = BTreeMap::new();
    for answer in answers {
        unheard.extend(&answer.unheard);
        for alarm in &answer.alarms {
            let own = alarm.node_id == answer.served_by;
            if own || !responded.contains(&alarm.node_id) {
                // A peer that no longer hears the node may be reporting stale alarms, so they do not count as
                // hearing from it.
                if !answer.unheard.contains(&alarm.node_id) {
                    heard.insert(alarm.node_id);
                }
                alarms.insert((alarm.node_id, alarm.kind.clone()), alarm.clone());
            }
        }
    }
    ListAlarmsResponse {
        served_by,
        alarms: alarms.into_values().collect(),
        unheard: unheard.difference(&heard).copied().collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn alarm(node_id: u64, kind: &str, reason: &str) -> Alarm {
        Alarm { node_id, kind: kind.into(), reason: reason.into(), ..Alarm::default() }
    }

    #[test]
    fn a_nodes_own_alarms_override_second_hand_reports() {
        let first = ListAlarmsResponse {
            served_by: 1,
            alarms: vec![alarm(1, "A", "own"), alarm(2, "B", "heard"), alarm(3, "C", "heard")],
            unheard: vec![4],
        };
        let second = ListAlarmsResponse {
            served_by: 2,
            alarms: vec![alarm(1, "A", "old"), alarm(2, "D", "own")],
            unheard: vec![1, 3],
        };
        let found = merge(&[first, second]);
        let list: Vec<(u64, &str, &str)> =
            found.alarms.iter().map(|a| (a.node_id, a.kind.as_str(), a.reason.as_str())).collect();
        assert_eq!(list, [(1, "A", "own"), (2, "D", "own"), (3, "C", "heard")]);
        assert_eq!(found.unheard, [4]);
    }

    #[test]
    fn a_lost_nodes_last_alarms_are_listed_and_it_is_marked_unreachable() {
        let survivor = |served_by| ListAlarmsResponse {
            served_by,
            alarms: vec![alarm(1, "NO_LEADER", "old")],
            unheard: vec![1],
        };
        let found = merge(&[survivor(2), survivor(3)]);
        assert_eq!((found.alarms.len(), found.unheard), (1, vec![1]));
    }
}
