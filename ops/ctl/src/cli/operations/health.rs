//! `oknoctl health`: prints the health checks of every member and the active alarms.
//!
//! The exit code says only whether the members are ready, because upgrades wait for it and an alarm may last for days.

use super::survey::{Metrics, Probe, Survey};
use crate::cli::{
    Failure, Session,
    output::{self, Format, enum_name, printable, table},
};
use okno_client::v1::Alarm;
use serde_json::json;

#[derive(Debug, clap::Args)]
pub struct HealthArgs {
    /// Ask instead whether this member may be stopped; exit code 1 unless the others can commit without it
    #[arg(long, value_name = "NODE")]
    without: Option<u64>,
}

pub async fn run(session: &Session, args: HealthArgs) -> Result<(), Failure> {
    // A caller that names nodes on the command line asks about those nodes.
    let whole = session.endpoint().is_none() && session.connection.endpoints.is_empty();
    if args.without.is_some() && session.endpoint().is_some() {
        return Err(Failure::Usage("--without asks the whole cluster: leave out --node".into()));
    }
    let survey = if whole || args.without.is_some() {
        Survey::of_members(session, Metrics::Without).await
    } else {
        Survey::of_endpoints(session, Metrics::Without).await
    };
    let verdict = match (args.without, unhealthy(&survey, whole)) {
        (Some(node), _) => may_stop(&survey, node),
        (None, unhealthy) if unhealthy.is_empty() => Ok(()),
        (None, unhealthy) => Err(Failure::Broken(format!("not healthy: {}", unhealthy.join(", ")))),
    };
    let active = survey.alarms();
    match session.format {
        Format::Json => {
            let nodes = survey.probes.iter().map(|probe| {
                let mut node = match &probe.answer {
                    Ok(node) => json!({"health": output::to_json(&node.health)}),
                    Err(error) => output::error_json(error),
                };
                node["endpoint"] = json!(probe.endpoint);
                node["member"] = json!(!survey.is_outsider(probe));
                node
            });
            let nodes: Vec<_> = nodes.collect();
            let alarms: Vec<_> = active.alarms.iter().map(output::to_json).collect();
            output::line(&format!(
                "{:#}",
                json!({"healthy": verdict.is_ok(), "nodes": nodes, "alarms": alarms})
            ));
        }
        Format::Table => {
            let rows = survey.probes.iter().map(|probe| row(probe, survey.is_outsider(probe)));
            output::line(&table(["ENDPOINT", "NODE", "LIVE", "READY", "FAILING"], rows));
            if !active.alarms.is_empty() {
                output::line(&format!("\n{}\n`oknoctl doctor` says what to do", alarm_lines(&active.alarms)));
            }
            if let (Some(node), Ok(())) = (args.without, &verdict) {
                output::line(&format!("\nnode {node} may be stopped: the others can commit without it"));
            }
        }
    }
    verdict
}

fn may_stop(survey: &Survey, node: u64) -> Result<(), Failure> {
    let members = survey.members();
    if !members.is_empty() && members.iter().all(|member| member.node_id != node) {
        return Err(Failure::Usage(format!("--without: node {node} is not a member")));
    }
    survey.failures_tolerated(Some(node)).map(drop).ok_or_else(|| {
        let others = || survey.voters().filter(|id| *id != node);
        let fault = |id| {
            let Some(Ok(other)) = survey.of(id).map(|probe| &probe.answer) else {
                return Some("does not answer");
            };
            let mut cut = other.status.members.iter().filter(|member| !member.connected);
            let is_cut = cut.any(|member| others().any(|id| id == member.node_id));
            let faults = [
                (!other.is_ready(), "is not ready"),
                (other.is_slow(), "is slow"),
                (is_cut, "lacks a link"),
                (!other.stores_files(), "cannot store files"),
            ];
            faults.into_iter().find_map(|(applies, text)| applies.then_some(text))
        };
        let faults = String::from_iter(others().filter_map(|id| Some(format!("; node {id} {}", fault(id)?))));
        Failure::Broken(format!("do not stop node {node}: the others are no sound majority{faults}"))
    })
}

/// Formats each alarm as a heading and its reason. In a table, one long reason would widen every row.
fn alarm_lines(alarms: &[Alarm]) -> String {
    let lines = alarms.iter().map(|alarm| {
        let severity = enum_name(alarm.severity().as_str_name(), "SEVERITY_");
        format!("node {}: {} ({severity})\n    {}", alarm.node_id, alarm.kind, alarm.reason)
    });
    printable(&lines.collect::<Vec<_>>().join("\n"))
}

/// Names the endpoints and members that are not ready. For the `whole` cluster, only members count.
fn unhealthy(survey: &Survey, whole: bool) -> Vec<String> {
    let counted = survey.probes.iter().filter(|probe| !(whole && survey.is_outsider(probe)));
    let failing = counted.filter(|probe| !probe.answer.as_ref().is_ok_and(|node| node.is_ready()));
    let down = survey.unanswered().filter(|member| whole && !member.connected);
    failing
        .map(|probe| probe.endpoint.clone())
        .chain(down.map(|member| format!("node {}", member.node_id)))
        .collect()
}

fn row(probe: &Probe, is_outsider: bool) -> [String; 5] {
    let yes = |holds: bool| if holds { "yes" } else { "no" }.to_owned();
    let (id, live, ready, reason) = match &probe.answer {
        Ok(node) => (node.health.served_by.to_string(), node.health.live, node.health.ready, node.failing()),
        Err(error) => {
            (String::new(), false, false, format!("{}: {}", error.reason(), error.problem().message))
        }
    };
    let reason = if is_outsider { format!("(not a member) {reason}") } else { reason };
    [probe.endpoint.clone(), id, yes(live), yes(ready), reason]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::operations::survey::samples::{changed, node, silent};

    #[test]
    fn a_long_reason_does_not_widen_the_other_alarms() {
        let alarm = |reason: &str| Alarm {
            node_id: 2,
            kind: "SIGNER_DOWN".into(),
            reason: reason.into(),
            ..Default::default()
        };
        let text = alarm_lines(&[alarm(&"long ".repeat(50)), alarm("short")]);
        assert!(text.ends_with("\nnode 2: SIGNER_DOWN (unspecified)\n    short"), "{text}");
    }

    #[test]
    fn a_member_may_stop_only_if_the_others_are_ready_and_reach_each_other() {
        let all = [1, 2, 3];
        let allowed = |third| {
            let survey = Survey { probes: vec![node(1, &all, &[]), node(2, &all, &[]), third] };
            Vec::from_iter((1..=4).filter(|id| may_stop(&survey, *id).is_ok()))
        };
        assert_eq!(allowed(node(3, &all, &[])), [1, 2, 3]);
        assert_eq!(allowed(node(3, &all, &[2])), [2, 3]);
        assert_eq!(allowed(silent(3)), [3]);
        assert_eq!(allowed(changed(node(3, &all, &[]), |node| node.health.ready = false)), [3]);
        for kind in ["MEMBER_SLOW", "DISK_SLOW"] {
            let slow = Alarm { node_id: 3, kind: kind.into(), ..Default::default() };
            assert_eq!(allowed(changed(node(3, &all, &[]), |node| node.alarms.alarms.push(slow))), [3]);
        }
    }

    #[test]
    fn members_decide_the_result_and_not_endpoints() {
        let now = [1, 2, 4];
        let replaced =
            Survey { probes: vec![node(1, &now, &[]), node(2, &now, &[]), silent(3), node(4, &now, &[])] };
        assert!(unhealthy(&replaced, true).is_empty());
        assert_eq!(unhealthy(&replaced, false), ["node3.example:7400"]);
        let unlisted_is_down = Survey { probes: vec![node(1, &now, &[4]), node(2, &now, &[4])] };
        assert_eq!(unhealthy(&unlisted_is_down, true), ["node 4"]);
        let port_is_closed = Survey { probes: vec![node(1, &now, &[]), node(2, &now, &[]), silent(4)] };
        assert_eq!(unhealthy(&port_is_closed, true), ["node4.example:7400"]);
        assert_eq!(unhealthy(&Survey { probes: vec![silent(1)] }, true), ["node1.example:7400"]);
    }
}
