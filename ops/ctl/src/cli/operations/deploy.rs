//! `oknoctl deploy …`: checks a topology file and renders a deployment from it. No command contacts a host.

use crate::{
    cli::{
        Failure,
        output::{self, Format, table},
    },
    deploy::{self, Error, Options, Report},
};
use clap::{Args, Subcommand};
use okno_pki::format_time;
use serde_json::json;
use std::{path::PathBuf, time::Duration};

const PLAYBOOKS: &str = "/usr/share/okno/ansible";

#[derive(Debug, Args)]
pub struct DeployArgs {
    /// Topology file; /usr/share/okno/ansible/topology.toml is an example
    #[arg(long, global = true, value_name = "FILE", default_value = "topology.toml")]
    topology: PathBuf,
    /// Directory for the keys and the rendered files [default: okno-deploy beside the topology]
    #[arg(long, global = true, value_name = "DIR")]
    dir: Option<PathBuf>,
    #[command(subcommand)]
    command: DeployCommand,
}

#[derive(Debug, Subcommand)]
enum DeployCommand {
    /// Check the topology and show when its certificates expire; exit code 1 if one expires within 30 days
    Check,
    /// Issue the missing certificates, and write the settings of all hosts and the inventory
    Render,
    /// Render, and also renew the revocation lists and the certificates that expire soon
    Renew {
        /// Renew the certificates that expire within this time
        #[arg(long, value_name = "TIME", default_value = "60d", value_parser = humantime::parse_duration)]
        within: Duration,
    },
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        match error {
            Error::Topology(problems) => Self::Usage(problems.join("\noknoctl: ")),
            Error::Other(error) => Self::Broken(format!("oknoctl: {error:#}")),
        }
    }
}

pub fn run(args: &DeployArgs, format: Format) -> Result<(), Failure> {
    let program = std::env::current_exe().map_err(|error| Failure::NotDone(format!("oknoctl: {error}")))?;
    let options = Options {
        topology: args.topology.clone(),
        dir: args.dir.clone().unwrap_or_else(|| args.topology.with_file_name("okno-deploy")),
        programs: program.with_file_name(""),
    };
    let (report, playbook) = match args.command {
        DeployCommand::Check => (deploy::check(&options)?, None),
        DeployCommand::Render => (deploy::render(&options, None)?, Some("install")),
        DeployCommand::Renew { within } => (deploy::render(&options, Some(within))?, Some("renew")),
    };
    match (format, playbook) {
        (Format::Json, _) => output::line(&format!("{:#}", json!(report))),
        (Format::Table, None) => output::line(&checked(&report)),
        (Format::Table, Some(playbook)) => output::line(&rendered(&report, &options, playbook)),
    }
    let ending =
        report.expiries.iter().filter(|expiry| expiry.soon).map(|expiry| {
            format!("{} expires on {}: {}", expiry.what, format_time(expiry.ends), expiry.remedy)
        });
    let ending: Vec<String> = ending.collect();
    if format == Format::Table {
        report.warnings.iter().chain(&ending).for_each(|text| eprintln!("oknoctl: warning: {text}"));
    }
    if playbook.is_none() && !ending.is_empty() {
        return Err(Failure::Broken(format!("certificates and lists that expire soon: {}", ending.len())));
    }
    Ok(())
}

fn checked(report: &Report) -> String {
    if report.expiries.is_empty() {
        return "the topology is valid; next: oknoctl deploy render".to_owned();
    }
    let rows = report.expiries.iter().map(|expiry| [format_time(expiry.ends), expiry.what.clone()]);
    format!("the topology is valid\n{}", table(["EXPIRES", "WHAT"], rows))
}

fn rendered(report: &Report, options: &Options, playbook: &str) -> String {
    let mut lines = vec![format!("cluster id {}", report.cluster_id.unwrap_or_default())];
    if !report.issued.is_empty() {
        lines.push(format!("issued: {}", report.issued.join(", ")));
    }
    lines.push(format!(
        "files changed in {}: {}",
        options.dir.join("rendered").display(),
        report.changed.len()
    ));
    lines.extend(report.notes.iter().cloned());
    let inventory = options.dir.join("inventory.json");
    let when = if report.changed.is_empty() { "if the hosts lack earlier changes" } else { "next" };
    lines.push(format!("{when}: ansible-playbook -i {} {PLAYBOOKS}/{playbook}.yml", inventory.display()));
    lines.join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_playbook_is_the_next_step_only_after_a_change() {
        let options = Options { topology: "topology.toml".into(), dir: "out".into(), programs: "".into() };
        let mut report = Report::default();
        assert!(!rendered(&report, &options, "renew").contains("next:"));
        report.changed.push("peers.crl".into());
        assert!(
            rendered(&report, &options, "renew").contains("next: ansible-playbook -i out/inventory.json")
        );
    }
}
