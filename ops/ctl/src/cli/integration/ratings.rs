//! `oknoctl mark`: shows aggregated quality ratings, and manages the region's rating rules.

use crate::cli::{
    Failure, Session,
    output::{self, table},
};
use clap::Subcommand;
use okno_client::v1::{
    GetMarkRulesRequest, GetMarkSummaryRequest, GetMarkSummaryResponse, LoadMarkRulesRequest, MarkTally,
};
use std::path::PathBuf;

/// The maximum size of a rules file that the cluster accepts.
const FILE_MAX: u64 = 64 * 1024;
const SHIPPED: &str = include_str!("../../../../marks/rules.toml");

#[derive(Debug, Subcommand)]
pub enum RatingCommand {
    /// Show a period's mean ratings by office and service, and how many reached the monitoring system
    Summary {
        /// Office to summarize; defaults to all offices that you may see
        #[arg(long)]
        office: Option<String>,
        /// First day of the period
        #[arg(long)]
        from: String,
        /// Last day of the period, which may span at most 366 days
        #[arg(long)]
        to: String,
    },
    /// Replace the rules file, which holds the monitoring system's ids and the mapping for regional ratings
    Load {
        file: PathBuf,
        /// Validate the file without loading it
        #[arg(long)]
        dry_run: bool,
    },
    /// Show the rules file currently in effect
    Rules {
        /// Show the built-in rules file instead
        #[arg(long)]
        shipped: bool,
    },
}

pub async fn run(session: &Session, command: RatingCommand) -> Result<(), Failure> {
    match command {
        RatingCommand::Summary { office, from, to } => {
            let office = office.unwrap_or_default();
            let response =
                session.call(GetMarkSummaryRequest { read: session.read(), office, from, to }).await?;
            output::print(session.format, &response, summary);
        }
        RatingCommand::Load { file, dry_run } => {
            let text = okno_settings::read_text(&file, FILE_MAX)
                .map_err(|error| Failure::Usage(format!("{}: {error}", file.display())))?;
            let response = session.call(LoadMarkRulesRequest { meta: session.meta(), text, dry_run }).await?;
            output::print(session.format, &response, |response| {
                let what = match (dry_run, response.changed) {
                    (true, _) => "the rules are good; nothing was loaded",
                    (false, true) => "the rules are loaded",
                    (false, false) => "these rules were there already",
                };
                [&[what.to_owned()], &response.warnings[..]].concat().join("\n")
            });
        }
        RatingCommand::Rules { shipped } => {
            let mut response = session.call(GetMarkRulesRequest { read: session.read() }).await?;
            if shipped {
                SHIPPED.clone_into(&mut response.text);
            }
            output::print(session.format, &response, |response| match response.text.trim_end() {
                "" => "# No rules are loaded: marks stay in the region. To begin with: --shipped".to_owned(),
                text => text.to_owned(),
            });
        }
    }
    Ok(())
}

fn summary(response: &GetMarkSummaryResponse) -> String {
    let row = |tally: &MarkTally| {
        let mean = |at: usize| {
            let counts = tally.criteria.get(at).map_or(&[][..], |criterion| &criterion.counts);
            let sum: u64 = (1..).zip(counts).map(|(rating, count)| rating * count).sum();
            match counts.iter().sum::<u64>() {
                0 => "-".to_owned(),
                count => format!("{:.2}", sum as f64 / count as f64),
            }
        };
        let code = if tally.code.is_empty() { "all" } else { &tally.code };
        [code.to_owned(), tally.cases.to_string(), mean(0), mean(1), mean(2), mean(3), mean(4)]
    };
    let head = |first| [first, "CASES", "TIME", "QUEUE", "STAFF", "COMFORT", "INFORMATION"];
    let GetMarkSummaryResponse { passed, waiting, failed, kept_only, .. } = response;
    [
        table(head("OFFICE"), response.offices.iter().chain(&response.total).map(row)),
        table(head("SERVICE"), response.services.iter().map(row)),
        format!(
            "monitoring: {passed} taken, {waiting} on their way, {failed} rejected, {kept_only} not for it"
        ),
    ]
    .join("\n\n")
}
