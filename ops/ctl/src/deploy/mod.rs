//! Turns one topology file into everything that the playbooks of `ops/ansible` put on the hosts. The manual is
//! `docs/operator/install.md`.
//!
//! ```text
//! state/           ids, keys and authorities; they cannot be made again
//! rendered/        a link to the complete result of the last rendering
//! inventory.json   links into rendered/
//! oknoctl.toml
//! ```
//!
//! Invariants: nothing is written for an invalid topology, rendering again changes nothing, and `rendered/` is
//! replaced as a whole or not at all.

mod certificates;
mod consumers;
mod expiry;
mod hosts;
mod inputs;
mod pages;
mod services;
mod settings;
mod source;
mod state;
mod topology;
mod tree;
mod validate;

pub use expiry::Expiry;

use self::{
    certificates::Issuer,
    inputs::Inputs,
    source::Source,
    state::{Sites, State},
    topology::Topology,
};
use anyhow::Context as _;
use serde::Serialize;
use std::{
    path::{PathBuf, absolute},
    time::Duration,
};
use uuid::Uuid;

pub struct Options {
    pub topology: PathBuf,
    /// The directory for the state and the rendered files.
    pub dir: PathBuf,
    /// The directory with Okno's programs on this host.
    pub programs: PathBuf,
}

#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The mistakes in the topology, each with its file and line.
    #[error("{}", .0.join("\n"))]
    Topology(Vec<String>),
    #[error(transparent)]
    Other(#[from] anyhow::Error),
}

#[derive(Debug, Default, Serialize)]
pub struct Report {
    /// The cluster's id. A check does not report it.
    pub cluster_id: Option<Uuid>,
    /// The certificates and revocation lists that this run issued.
    pub issued: Vec<String>,
    /// The rendered files that are new, different or gone.
    pub changed: Vec<String>,
    /// Everything rendered that expires, earliest first.
    pub expiries: Vec<Expiry>,
    /// What the operator must do once.
    pub notes: Vec<String>,
    pub warnings: Vec<String>,
}

/// A valid topology with the files that it names. All paths are absolute.
struct Plan {
    source: Source,
    topology: Topology,
    inputs: Inputs,
    dir: PathBuf,
    programs: PathBuf,
}

/// Validates the topology, and reports when the rendered certificates expire. It writes nothing.
pub fn check(options: &Options) -> Result<Report, Error> {
    let mut report = Report::default();
    let plan = plan(options, &mut report)?;
    report.expiries = expiry::of(&plan, &tree::read(&plan.dir)?);
    Ok(report)
}

/// Renders the topology. With `renew`, it also renews the certificates that expire within that time, and the
/// revocation lists.
pub fn render(options: &Options, renew: Option<Duration>) -> Result<Report, Error> {
    let mut report = Report::default();
    let plan = plan(options, &mut report)?;
    let state = State::open(&plan.dir)?;
    let mut issuer = Issuer::open(&plan, &state, renew)?;
    let sites = state.sites(&plan.topology, &mut report.notes)?;
    let files = hosts::render(&plan, &sites, &mut issuer)?;
    report.changed = tree::replace(&plan.dir, &files)?;
    report.cluster_id = Some(sites.id);
    report.expiries = expiry::of(&plan, &files);
    issuer.finish(&mut report);
    Ok(report)
}

fn plan(options: &Options, report: &mut Report) -> Result<Plan, Error> {
    let source = Source::read(&options.topology)?;
    let topology: Topology = source.parse()?;
    let mut problems = validate::problems(&source, &topology);
    let inputs = Inputs::read(&source, &topology, &mut problems);
    if !problems.is_empty() {
        return Err(Error::Topology(problems));
    }
    report.warnings = validate::warnings(&source, &topology);
    let dir = absolute(&options.dir).context("--dir")?;
    for path in [&dir, &source.path, &options.programs] {
        inputs::check_path(path).map_err(|detail| Error::Topology(vec![detail]))?;
    }
    let plan = Plan { source, topology, inputs, dir, programs: options.programs.clone() };
    let problems = consumers::problems(&plan, &Sites::sample(&plan.topology), &mut report.warnings)?;
    if problems.is_empty() { Ok(plan) } else { Err(Error::Topology(problems)) }
}

#[cfg(test)]
mod tests;
