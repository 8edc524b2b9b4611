//! `oknoctl signs`: lists early warnings with their evidence.

use crate::cli::{Failure, Session, output};
use okno_client::v1;
use std::fmt::Write;

#[derive(Debug, clap::Args)]
pub struct EarlyWarningArgs {
    /// Show warnings for this office only; defaults to all offices that you may see
    #[arg(long)]
    office: Option<String>,
    /// Also list the cases that contribute to each warning
    #[arg(long)]
    cases: bool,
}

pub async fn run(session: &Session, args: EarlyWarningArgs) -> Result<(), Failure> {
    let request =
        v1::ListSignsRequest { read: session.read(), office: args.office.unwrap_or_default(), fresh: true };
    output::print(session.format, &session.call(request).await?, |found| {
        let mut text = String::new();
        for warning in &found.signs {
            let office = if warning.office.is_empty() { "all offices" } else { &warning.office };
            let _ = writeln!(text, "{office}: {}\n  {}", warning.title, warning.grounds);
            for case in warning.cases.iter().filter(|_| args.cases) {
                let _ = writeln!(
                    text,
                    "    {}  {}  {:<11}  {}",
                    case.day, case.case_id, case.case_number, case.service
                );
            }
        }
        match found.total as usize {
            0 => "no signs of trouble".to_owned(),
            total if total > found.signs.len() => format!("{text}these are the most urgent of {total}"),
            _ => text,
        }
    });
    Ok(())
}
