//! Checks the settings that a topology passes through, by giving them to the programs that will read them.
//!
//! The certificates exist only on the hosts, so only errors in the settings themselves count here. The playbooks
//! run the same programs on each host before they replace a file.

use super::{
    Plan,
    settings::{self, SIGNER_SOCKET},
    source::with_suggestion,
    state::Sites,
    topology::{SHIPPED_CONNECTORS, connector_program},
};
use anyhow::{Context as _, Result};
use std::{
    collections::BTreeSet,
    fs,
    process::{Command, Stdio},
};

/// The exit code of `okno` and `okno-office` for invalid settings.
const INVALID: i32 = 2;

/// A settings file, and the program that reads it.
struct Probe {
    program: String,
    text: String,
    /// The tables of the topology that the file's values come from, the most specific first.
    tables: Vec<String>,
}

/// Returns the mistakes that the programs find. A program that is not installed gives a warning.
pub fn problems(plan: &Plan, sites: &Sites, warnings: &mut Vec<String>) -> Result<Vec<String>> {
    let scratch = tempfile::tempdir().context("creating a temporary folder")?;
    let path = scratch.path().join("settings.toml");
    let (mut problems, mut missing) = (BTreeSet::new(), BTreeSet::new());
    for probe in probes(plan, sites)? {
        let program = plan.programs.join(&probe.program);
        if !program.exists() {
            missing.insert(probe.program);
            continue;
        }
        // No program may reach a signer that runs on this host.
        let text = probe.text.replace(SIGNER_SOCKET, &scratch.path().join("socket").to_string_lossy());
        fs::write(&path, &text).with_context(|| path.display().to_string())?;
        let is_server = matches!(probe.program.as_str(), "okno" | "okno-office");
        let mut command = Command::new(&program);
        command.arg(if is_server { "check-config" } else { "--check" }).arg("--config").arg(&path);
        let output = command.env_clear().stdin(Stdio::null()).output();
        let output = output.with_context(|| program.display().to_string())?;
        let said = String::from_utf8_lossy(&output.stderr);
        let Some((_, said)) = said.split_once("settings.toml") else { continue };
        let said = said.lines().next().unwrap_or_default();
        let found = match (is_server, output.status.code()) {
            (true, Some(INVALID)) => Some(server_error(said)),
            (false, Some(1..)) => line_error(said, &text),
            _ => None,
        };
        if let Some((key, detail)) = found {
            let keys: Vec<String> = probe.tables.iter().map(|table| format!("{table}{key}")).collect();
            let key = keys.iter().find(|key| plan.source.has(key)).or(keys.last());
            let key = key.map_or("", |key| key.trim_end_matches('.'));
            problems.insert(plan.source.problem(key, with_suggestion(detail)));
        }
    }
    let unchecked =
        |program| format!("{program} is not installed here, so only the hosts check its settings");
    warnings.extend(missing.into_iter().map(unchecked));
    Ok(problems.into_iter().collect())
}

fn probes(plan: &Plan, sites: &Sites) -> Result<Vec<Probe>> {
    let topology = &plan.topology;
    let mut probes = Vec::new();
    let mut add = |program: &str, text: String, tables: Vec<String>| {
        probes.push(Probe { program: program.to_owned(), text, tables });
    };
    for placed in topology.all_nodes() {
        let mut tables = vec![placed.key("settings.")];
        tables.extend(placed.is_standby.then(|| "standby.settings.".to_owned()));
        tables.extend([String::new(), "settings.".to_owned()]);
        add("okno", settings::node(topology, sites, placed)?, tables);
    }
    if let Some(signer) = &topology.signer {
        add("okno-signer", settings::signer(signer)?, vec!["signer.".to_owned()]);
    }
    for (name, table) in &topology.connectors {
        let program =
            connector_program(name, table).filter(|path| SHIPPED_CONNECTORS.contains(&path.as_str()));
        if let Some((program, node)) = program.zip(topology.nodes.first()) {
            let text = settings::connector(plan, node, name, table)?;
            add(program.trim_start_matches("/usr/bin/"), text, vec![format!("connectors.{name}.")]);
        }
    }
    for (index, office) in
        topology.offices.iter().enumerate().filter(|(_, office)| !office.settings.is_empty())
    {
        add("okno-office", settings::office(topology, office)?, vec![format!("offices.{index}.settings.")]);
    }
    Ok(probes)
}

/// Splits `:LINE: KEY: DETAIL`, which follows the file's name in a server's message. The line may be absent.
fn server_error(said: &str) -> (String, &str) {
    let said = said.trim_start_matches(|letter: char| letter.is_ascii_digit() || ": ".contains(letter));
    match said.split_once(": ") {
        Some((key, detail)) if !key.contains(' ') => (key.replace('[', ".").replace(']', ""), detail),
        _ => (String::new(), said),
    }
}

/// Reads `line N: DETAIL (at …)` from a message about `text`, and returns the dotted key of that line.
fn line_error<'a>(said: &'a str, text: &str) -> Option<(String, &'a str)> {
    let (number, detail) = said.split_once(": line ")?.1.split_once(": ")?;
    let lines: Vec<&str> = text.lines().take(number.parse().ok()?).collect();
    let table = lines.iter().rfind(|line| line.starts_with('[')).map(|line| line.trim_matches(['[', ']']));
    let key = lines.last()?.split_once(" = ").map(|(key, _)| key);
    let path: Vec<&str> = table.into_iter().chain(key).collect();
    Some((path.join("."), detail.split(" (at `").next()?))
}
