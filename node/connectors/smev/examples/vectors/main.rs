//! `make vectors DIR=…` checks Okno's messages against the public government schemas and samples, which may
//! not be redistributed. `xmllint` validates the XML, so the check is independent of our own library. Run it
//! from the repository root.

mod drafts;
mod generated;
mod kinds;
mod registries;
mod transport;
mod wrapping;

use anyhow::{Context as _, Result, bail, ensure};
use okno_templates::payment::{self, Account};
use std::{
    io::Write,
    path::{Path, PathBuf},
    process::{Command, ExitCode, Stdio},
};

type Outcomes = Vec<(String, Result<()>)>;

fn main() -> Result<ExitCode> {
    let folder = PathBuf::from(std::env::args_os().nth(1).context("usage: vectors FOLDER")?);
    let mut groups = transport::groups(&folder)?;
    groups.extend(kinds::groups(&folder)?);
    groups.push(("drafted modules", drafts::outcomes(&folder)));
    groups.extend(wrapping::groups(&folder)?);
    groups.push(("the adapter and the address register", registries::outcomes(&folder.join("registries"))));
    groups.push(("payment codes", codes(&folder)?));
    let (mut out, mut counts) = (std::io::stdout(), Vec::new());
    for (group, outcomes) in &groups {
        ensure!(!outcomes.is_empty(), "{}: there is nothing for {group}", folder.display());
        for (name, outcome) in outcomes {
            match outcome {
                Ok(()) => writeln!(out, "ok      {group}: {name}")?,
                Err(error) => writeln!(out, "FAILED  {group}: {name}: {error:#}")?,
            }
        }
        counts.push((group, outcomes.iter().filter(|(_, outcome)| outcome.is_ok()).count(), outcomes.len()));
    }
    let (mut good, mut all) = (0, 0);
    for (group, passed, checked) in counts {
        writeln!(out, "{group}: {passed} of {checked}")?;
        (good, all) = (good + passed, all + checked);
    }
    writeln!(out, "{good} of {all} vectors pass")?;
    Ok(if good == all { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

/// All files below a folder, by name.
fn files(folder: &Path) -> Result<Vec<PathBuf>> {
    let mut found = Vec::new();
    for entry in std::fs::read_dir(folder).with_context(|| folder.display().to_string())? {
        let path = entry?.path();
        if path.is_dir() { found.extend(files(&path)?) } else { found.push(path) }
    }
    found.sort();
    Ok(found)
}

fn name(path: &Path) -> String {
    path.file_name().unwrap_or_default().to_string_lossy().into_owned()
}

fn valid(schema: &Path, text: &str) -> Result<()> {
    let mut command = Command::new("xmllint");
    command.args(["--noout", "--nonet", "--schema"]).arg(schema).arg("-");
    let mut child = command
        .stdin(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .context("xmllint (package libxml2-utils)")?;
    child.stdin.take().context("xmllint")?.write_all(text.as_bytes())?;
    let output = child.wait_with_output()?;
    ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    Ok(())
}

/// Checks that Okno produces the same payment QR strings as another program for the same values.
fn codes(folder: &Path) -> Result<Outcomes> {
    let same = |expected: &str| -> Result<()> {
        let mut pairs = expected.get("ST00012".len()..).context("no line")?.chars();
        let separator = pairs.next().context("no separator")?;
        let pairs: Vec<(&str, &str)> =
            pairs.as_str().split(separator).filter_map(|pair| pair.split_once('=')).collect();
        let [(_, name), (_, number), (_, bank), (_, bik), (_, correspondent), ref further @ ..] = pairs[..]
        else {
            bail!("no account")
        };
        let ours = payment::line(Account { name, number, bank, bik, correspondent }, further);
        ensure!(ours == expected, "ours is {ours}");
        Ok(())
    };
    let samples: Vec<serde_json::Value> =
        serde_json::from_slice(&std::fs::read(folder.join("qr/payment-qr.json"))?)?;
    let text = |sample: &serde_json::Value, key: &str| sample[key].as_str().unwrap_or_default().to_owned();
    Ok(samples.iter().map(|sample| (text(sample, "name"), same(&text(sample, "expected")))).collect())
}
