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

pub async fn run(session: &Session) -> Result<(), Failure> {
    // A caller that names nodes on the command line asks about those nodes.
    let whole = session.endpoint().is_none() && session.connection.endpoints.is_empty();
    let survey = if whole {
        Survey::of_members(session, Metrics::Without).await
    } else {
        Survey::of_endpoints(session, Metrics::Without).await
    };
    let (unhealthy, active) = (unhealthy(&survey, whole), survey.alarms());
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
                json!({"healthy": unhealthy.is_empty(), "nodes": nodes, "alarms": alarms})
            ));
        }
        Format::Table => {
            let rows = survey.probes.iter().map(|probe| row(probe, survey.is_outsider(probe)));
            output::line(&table(["ENDPOINT", "NODE", "LIVE", "READY", "FAILING"], rows));
            if !active.alarms.is_empty() {
                output::line(&format!("\n{}\n`oknoctl doctor` says what to do", alarm_lines(&active.alarms)));
            }
        }
    }
    if unhealthy.is_empty() {
        Ok(())
    } else {
        Err(Failure::Broken(format!("not healthy: {}", unhealthy.join(", "))))
    }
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
    use crate::cli::operations::survey::samples::{node, silent};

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
