//! The routes and methods that write a case. A campaign must succeed with each, apart from those in `unreached.txt`.

use crate::coverage::Coverage;
use okno_domain::{
    case::Command,
    method::{AuditClass, Method},
};
use serde::Deserialize;
use std::collections::BTreeSet;

/// The number of walks from which a run is a campaign.
pub const CAMPAIGN_WALKS: usize = 48;

/// The recorded journeys of releases have the same goals, and keep the list of what changes no case.
#[derive(Deserialize)]
struct Unrecorded {
    change_no_case: Vec<String>,
}

/// Tells whether a text fits a pattern, in which `*` stands for anything.
fn fits(pattern: &str, text: &str) -> bool {
    let Some((start, rest)) = pattern.split_once('*') else { return pattern == text };
    let Some(text) = text.strip_prefix(start) else { return false };
    (0..=text.len()).any(|at| text.get(at..).is_some_and(|end| fits(rest, end)))
}

/// Returns a method's service without its package, and its name.
fn split(method: &Method) -> (&'static str, &'static str) {
    method.path.rsplit('.').next().and_then(|path| path.split_once('/')).expect("a method's path")
}

/// Returns the goals, such as `PutPayment` and `POST /cases/{id}/fee`.
fn all(coverage: &Coverage) -> BTreeSet<&str> {
    let unrecorded: Unrecorded =
        toml::from_str(include_str!("../../../data/journeys/unrecorded.toml")).expect("TOML");
    let may_write = |name: &str| !unrecorded.change_no_case.iter().any(|pattern| fits(pattern, name));
    let commands = Vec::from_iter(Command::ROWS.iter().flat_map(|row| row.methods).map(|one| split(one)));
    // A method that only translates into other commands has no row, but shares its service with some that have.
    let changing = Method::all().filter(|method| method.audit == AuditClass::Changed).map(split);
    let beside = changing.filter(|(service, name)| {
        commands.iter().any(|(own, _)| own == service) && may_write(&format!("{service}/{name}"))
    });
    let routes = coverage.routes.keys().filter(|route| route.strip_prefix("POST ").is_some_and(may_write));
    beside.chain(commands.iter().copied()).map(|(_, name)| name).chain(routes.map(String::as_str)).collect()
}

fn exempt() -> BTreeSet<&'static str> {
    let lines =
        include_str!("unreached.txt").lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
    lines
        .map(|line| line.split_once(" | ").unwrap_or_else(|| panic!("{line}: expected GOAL | REASON")).0)
        .collect()
}

/// Prints the goals that a number of walks has missed. Returns false if that fails the run.
pub fn judge(coverage: &Coverage, walks: usize) -> bool {
    let (goals, exempt) = (all(coverage), exempt());
    let open = BTreeSet::from_iter(goals.iter().copied().filter(|goal| !coverage.has_written(goal)));
    for (kind, is_route) in [("routes", true), ("methods", false)] {
        let count = |of: &BTreeSet<&str>| of.iter().filter(|goal| goal.contains('/') == is_route).count();
        println!("{} of {} {kind} that write a case succeeded.", count(&goals) - count(&open), count(&goals));
    }
    let (missed, stale) = (Vec::from_iter(&open - &exempt), Vec::from_iter(&exempt - &open));
    if !missed.is_empty() {
        println!("Missed, which fails a campaign of {CAMPAIGN_WALKS} walks or more: {}", missed.join(", "));
    }
    if !stale.is_empty() {
        println!(
            "Delete these from unreached.txt, because they succeeded or are no goals: {}",
            stale.join(", ")
        );
    }
    stale.is_empty() && (missed.is_empty() || walks < CAMPAIGN_WALKS)
}
