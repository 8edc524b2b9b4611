//! Checks that every alarm of a node reaches Prometheus: promtool raises each alarm alone, and an alert that links to the
//! alarm's runbook must fire.

use crate::rules::{promtool, read};
use serde_json::{Value, json};

/// The alarms whose rules read a metric instead of `okno_alarm`, each with the samples that a node exports whenever the
/// alarm is active. A second rule on the alarm would page twice.
const ALSO_EXPORTED: &[(&str, &str, &str)] = &[
    ("BACKUP_DAMAGED", "okno_backup_damaged_files{", "1"),
    ("CHANNEL_BEHIND", "okno_channel_messages{channel=\"smev\",state=\"waiting\",", "1"),
    ("CHANNEL_BEHIND", "okno_channel_oldest_seconds{channel=\"smev\",", "14401"),
    ("CHANNEL_BREAKER_OPEN", "okno_channel_breaker{channel=\"smev\",", "1"),
    ("CHANNEL_DEAD_LETTERS", "okno_channel_messages{channel=\"smev\",state=\"dead\",", "1"),
    ("CHANNEL_UNSERVED", "okno_channel_messages{channel=\"smev\",state=\"waiting\",", "1"),
    ("DISK_FULL", "okno_disk_level{", "2"),
    ("DISK_LOW", "okno_disk_level{", "1"),
    ("DISK_STOPPED", "okno_disk_level{", "3"),
    ("ENTITIES_QUARANTINED", "okno_entities_quarantined{", "1"),
    ("MEMBER_DOWN", "okno_cluster_member_connected{member=\"2\",", "0"),
    ("NODE_QUARANTINED", "okno_cluster_phase{phase=\"quarantined\",", "1"),
    ("SECURITY_LOG", "okno_security_log_failed{", "1"),
];

/// Returns the kind and the runbook of every alarm.
fn alarms() -> Vec<(String, String)> {
    let source = read("node/infra/src/alarms/kinds.rs");
    let table =
        source.split("\nkinds! {\n").nth(1).and_then(|rest| rest.split("\n}\n").next()).expect("the table");
    let rows = table.lines().map(str::trim).filter(|line| !line.starts_with("//"));
    let parse = |row: &str| Some((row.split_once(':')?.0.to_owned(), row.split('"').nth(1)?.to_owned()));
    let found: Vec<_> = rows.map(|row| parse(row).expect("a row of the table")).collect();
    assert!(found.len() > 60, "only {} alarms were found", found.len());
    found
}

/// Returns a series of one node with a constant value. `start` ends inside the braces.
fn series(start: &str, value: &str) -> Value {
    json!({"series": format!("{start}job=\"okno\",instance=\"n1\"}}"), "values": format!("{value}x40")})
}

/// Returns a promtool test in which a healthy cluster also exports `more`, and one of `alerts` must or must not fire.
fn case(name: &str, more: Vec<Value>, alerts: &str, fires: bool) -> Value {
    let healthy =
        [series("up{", "1"), series("okno_cluster_leader{", "1"), series("okno_backup_age_seconds{", "60")];
    let expected =
        if fires { json!([{"labels": format!("{{alarm=\"{name}\"}}"), "value": 1}]) } else { json!([]) };
    let firing = format!("group(ALERTS{{alertstate=\"firing\",alertname=~\"{alerts}\"}})");
    json!({
        "interval": "1m",
        "input_series": healthy.into_iter().chain(more).collect::<Vec<_>>(),
        "promql_expr_test": [{
            "expr": format!("label_replace({firing}, \"alarm\", \"{name}\", \"\", \"\")"),
            "eval_time": "30m",
            "exp_samples": expected,
        }],
    })
}

#[test]
fn every_alarm_fires_an_alert_with_its_runbook() {
    let (rules, alarms) = (read("ops/prometheus/rules.yml"), alarms());
    let alarm = |kind: &str, value| series(&format!("okno_alarm{{kind=\"{kind}\","), value);
    let mut tests =
        vec![case("none", alarms.iter().map(|(kind, _)| alarm(kind, "0")).collect(), ".+", false)];
    for (kind, runbook) in &alarms {
        let own =
            rules.split("- alert: ").skip(1).filter(|rule| rule.contains(&format!("/runbooks/{runbook}.md")));
        let alerts: Vec<&str> = own.filter_map(|rule| rule.lines().next()).collect();
        let also =
            ALSO_EXPORTED.iter().filter(|(of, ..)| of == kind).map(|(_, start, value)| series(start, value));
        tests.push(case(kind, also.chain([alarm(kind, "1")]).collect(), &alerts.join("|"), true));
    }
    let rule_file = crate::root().join("ops/prometheus/rules.yml");
    let file = std::env::temp_dir().join(format!("okno-alarms-{}.yml", std::process::id()));
    let text = json!({"rule_files": [rule_file], "evaluation_interval": "10m", "tests": tests});
    std::fs::write(&file, text.to_string()).expect("the temporary folder is writable");
    promtool(&["test", "rules", file.to_str().expect("a plain name")]);
    std::fs::remove_file(file).expect("the file is ours");
}

#[test]
fn the_alarms_that_forbid_a_live_drill_exist() {
    let (source, alarms) = (read("chaos/drills/src/live/cluster.rs"), alarms());
    let list = source.split("const BLOCKING_ALARMS").nth(1).and_then(|rest| rest.split("];").next());
    let names: Vec<&str> = list.expect("the list").split('"').skip(1).step_by(2).collect();
    let unknown: Vec<_> = names.iter().filter(|name| alarms.iter().all(|(kind, _)| kind != **name)).collect();
    assert!(!names.is_empty() && unknown.is_empty(), "{unknown:?}");
}

#[test]
fn every_alarm_is_named_in_its_runbook() {
    let is_named = |(kind, runbook): &(String, String)| {
        read(&format!("docs/runbooks/{runbook}.md")).contains(&format!("`{kind}`"))
    };
    let unnamed: Vec<_> = alarms().into_iter().filter(|alarm| !is_named(alarm)).collect();
    assert!(unnamed.is_empty(), "{unnamed:?}");
}
