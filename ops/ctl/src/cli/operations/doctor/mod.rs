//! `oknoctl doctor`: checks the whole service and says what to do about each problem.
//!
//! The nodes detect problems and raise alarms, so this command, Prometheus and the administrator's page agree. It adds only
//! what a node cannot know: whether it answers this caller, and the state of the caller's own host.

mod facts;
mod findings;

use self::findings::Finding;
use super::{
    alarms::RUNBOOKS,
    survey::{Metrics, Survey},
};
use crate::cli::{
    Failure, Session,
    output::{self, Format, printable, table},
};
use clap::Args;
use okno_client::{Class, advice::Area};
use serde_json::{Value, json};
use std::fmt::Write;

#[derive(Debug, Args)]
pub struct DoctorArgs {
    /// Exit with 0 if all problems are warnings
    #[arg(long)]
    allow_warnings: bool,
}

/// The state of one part of the service.
struct Check {
    name: &'static str,
    state: &'static str,
    facts: String,
}

pub async fn run(session: &Session, args: DoctorArgs) -> Result<(), Failure> {
    if session.endpoint().is_some() {
        return Err(Failure::Usage("doctor checks the whole cluster: leave out --node".into()));
    }
    let survey = Survey::of_members(session, Metrics::With).await;
    let now = jiff::Timestamp::now().as_second();
    let remarks = session.client.settings().tls.remarks();
    let remarks: Vec<_> = remarks.iter().map(|remark| (remark.fault, remark.to_string())).collect();
    let findings = findings::all(&survey, &remarks, now);
    let checks = checks(&survey, &findings, now);
    let russian =
        session.connection.lang.as_deref().is_some_and(|lang| lang.to_lowercase().starts_with("ru"));
    output::line(&match session.format {
        Format::Json => format!("{:#}", as_json(&survey, &checks, &findings, russian)),
        Format::Table => {
            let label = if russian { "Примечание" } else { "Note" };
            let notes =
                findings::notes(&survey, russian).into_iter().map(|note| format!("\n{label}: {note}"));
            as_text(&checks, &findings, russian) + &String::from_iter(notes)
        }
    });
    if survey.authority().is_none() {
        let mut errors = survey.probes.into_iter().filter_map(|probe| probe.answer.err());
        let refusal = errors.find(|error| error.class() == Class::Refused);
        return Err(refusal.map_or_else(|| Failure::NotDone("no node answers".into()), Failure::from));
    }
    let critical = findings.iter().filter(|finding| finding.critical).count();
    if findings.is_empty() || (critical == 0 && args.allow_warnings) {
        return Ok(());
    }
    Err(Failure::Broken(format!("problems: {critical} critical, {} warning", findings.len() - critical)))
}

fn checks(survey: &Survey, findings: &[Finding], now: i64) -> Vec<Check> {
    let facts = facts::Facts::of(survey, now);
    let has_leader = survey.member_nodes().iter().any(|node| node.status.leader != 0);
    let connected = survey.members().iter().filter(|member| member.connected || member.self_).count();
    let check = |(area, name, ..): (Area, &'static str, &str, &str)| {
        let worst =
            findings.iter().filter(|finding| finding.area == area).map(|finding| finding.critical).max();
        let can_tell = match area {
            // Only the leader raises the alarms about channels and offices.
            Area::Connectors | Area::Offices => has_leader,
            // A node that has lost all its peers has no clock to compare with.
            Area::Clocks => connected > 1 || survey.members().len() == 1,
            _ => true,
        };
        let is_known = survey.authority().is_some() && can_tell;
        let (is_used, facts) = if is_known { facts.about(area) } else { (false, String::new()) };
        let state = match worst {
            Some(critical) => severity(critical),
            None if !is_known => "unknown",
            None if is_used => "ok",
            None => "unused",
        };
        Check { name, state, facts }
    };
    Area::ALL.into_iter().map(check).collect()
}

fn severity(critical: bool) -> &'static str {
    if critical { "critical" } else { "warning" }
}

fn runbook(finding: &Finding, russian: bool) -> String {
    let page = if finding.runbook.is_empty() { "README" } else { &finding.runbook };
    format!("{RUNBOOKS}/{}{page}.md", if russian { "ru/" } else { "" })
}

fn as_text(checks: &[Check], findings: &[Finding], russian: bool) -> String {
    let rows =
        checks.iter().map(|check| [check.name.to_owned(), check.state.to_owned(), check.facts.clone()]);
    let mut text = table(["CHECK", "STATE", "FACTS"], rows);
    let (what_to_do, see) =
        if russian { ("Что делать", "Инструкция") } else { ("What to do", "Runbook") };
    for finding in findings {
        let (title, remedy) = finding.texts(russian);
        let _ = write!(text, "\n\n{} {}: {title}", severity(finding.critical).to_uppercase(), finding.kind);
        for (place, reason) in &finding.places {
            let _ = write!(text, "\n  {place}: {}", reason.replace('\n', " "));
        }
        let _ = write!(text, "\n  {what_to_do}: {remedy}\n  {see}: {}", runbook(finding, russian));
    }
    if findings.is_empty() {
        text.push_str(if russian { "\n\nНеполадок нет." } else { "\n\nNo problems were found." });
    }
    printable(&text)
}

fn as_json(survey: &Survey, checks: &[Check], findings: &[Finding], russian: bool) -> Value {
    let checks =
        checks.iter().map(|check| json!({"name": check.name, "state": check.state, "facts": check.facts}));
    let problems = findings.iter().map(|finding| {
        let (title, remedy) = finding.texts(russian);
        let places = finding.places.iter().map(|(place, reason)| json!({"place": place, "reason": reason}));
        json!({
            "kind": finding.kind,
            "severity": severity(finding.critical),
            "check": Area::ALL.iter().find(|(area, ..)| *area == finding.area).map(|(_, name, ..)| name),
            "title": title,
            "places": places.collect::<Vec<_>>(),
            "remedy": remedy,
            "runbook": runbook(finding, russian),
        })
    });
    let members = survey.members().iter().map(|member| {
        let probe = survey.of(member.node_id);
        let node = probe.and_then(|probe| probe.answer.as_ref().ok());
        json!({
            "node_id": member.node_id,
            "leader": member.leader,
            "learner": member.learner,
            "connected": member.connected || member.self_,
            "endpoint": probe.map(|probe| &probe.endpoint),
            "ready": node.map(|node| node.is_ready()),
            "version": node.map(|node| &node.status.version),
        })
    });
    json!({
        "state": findings.iter().map(|finding| finding.critical).max().map_or("ok", severity),
        "cluster": survey.authority().map(|node| &node.status.cluster),
        "members": members.collect::<Vec<_>>(),
        "failures_tolerated": survey.failures_tolerated(None).unwrap_or(0),
        "notes": findings::notes(survey, russian),
        "checks": checks.collect::<Vec<_>>(),
        "problems": problems.collect::<Vec<_>>(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::operations::survey::samples::{changed, node, silent};
    use okno_client::v1;

    fn examine(survey: &Survey) -> (Vec<Check>, Vec<Finding>) {
        let findings = findings::all(survey, &[], 0);
        (checks(survey, &findings, 0), findings)
    }

    #[test]
    fn what_could_not_be_checked_is_never_ok() {
        let (checks, _) = examine(&Survey { probes: vec![silent(1)] });
        assert_eq!(checks[0].state, "critical");
        assert!(checks[1..].iter().all(|check| check.state == "unknown"));
        let alone = changed(node(1, &[1, 2, 3], &[2, 3]), |node| node.status.leader = 0);
        let (checks, _) = examine(&Survey { probes: vec![alone] });
        let unknown = checks.iter().filter(|check| check.state == "unknown").map(|check| check.name);
        assert_eq!(unknown.collect::<Vec<_>>(), ["clocks", "connectors", "offices"]);
    }

    #[test]
    fn an_alarm_is_printed_as_text_with_its_remedy() {
        let alarm = v1::Alarm {
            node_id: 1,
            kind: "SIGNER_DOWN".into(),
            severity: v1::Severity::Alarm.into(),
            text_ru: "Средство подписи не отвечает".into(),
            reason: "no\nsocket\u{1b}[2J".into(),
            runbook: "signer".into(),
            since: None,
        };
        let probe = changed(node(1, &[1], &[]), |node| node.alarms.alarms.push(alarm));
        let (checks, findings) = examine(&Survey { probes: vec![probe] });
        let english = as_text(&checks, &findings, false);
        for expected in [
            "CRITICAL SIGNER_DOWN",
            "node 1: no socket\u{fffd}[2J",
            "okno-signer --check",
            "runbooks/signer.md",
        ] {
            assert!(english.contains(expected), "{english}");
        }
        let russian = as_text(&checks, &findings, true);
        assert!(
            russian.contains("Средство подписи не отвечает") && russian.contains("ru/signer.md"),
            "{russian}"
        );
    }
}
