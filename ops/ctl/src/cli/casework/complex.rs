//! `oknoctl complex`: groups cases into a complex request, shows it and prints its receipt.

use super::cases::resolve_case_id;
use crate::cli::{Failure, Session, documents::forms::OutputArgs, output};
use clap::Subcommand;
use okno_client::v1;

#[derive(Debug, Subcommand)]
pub enum ComplexCommand {
    /// Add a case to the complex request of another case; do this before accepting it
    Join {
        /// Id or number of the case that joins
        case: String,
        /// Id or number of any accepted case of the request; defaults to the first --after
        #[arg(long, value_name = "CASE", required_unless_present = "after")]
        with: Option<String>,
        /// Id or number of a case whose result this one waits for; may be repeated
        #[arg(long, value_name = "CASE")]
        after: Vec<String>,
    },
    /// Let a waiting case proceed without the results; its term is counted from today
    Proceed {
        /// Id or number of the case
        case: String,
        /// Why the results are not needed
        #[arg(long)]
        reason: String,
    },
    /// Show the cases of a request and its overall term
    Show {
        /// Id or number of any of its cases
        case: String,
    },
    /// Render the receipt for all cases of a request
    Receipt {
        /// Id or number of any of its cases
        case: String,
        #[command(flatten)]
        out: OutputArgs,
    },
}

fn describe(request: &v1::ComplexRequest) -> String {
    let predecessor = |one: &v1::Predecessor| {
        format!("{} ({})", one.number, output::enum_name(one.status().as_str_name(), "PREDECESSOR_STATUS_"))
    };
    let rows = request.cases.iter().map(|one| {
        let state = output::enum_name(one.state().as_str_name(), "CASE_STATE_");
        [
            one.number.clone(),
            one.service.clone(),
            if one.waiting { format!("{state}, waiting") } else { state },
            one.ready_by.clone(),
            one.predecessors.iter().map(predecessor).collect::<Vec<_>>().join(", "),
        ]
    });
    let head =
        output::key_values([("request", request.number.clone()), ("all ready by", request.ready_by.clone())]);
    format!("{head}\n{}", output::table(["CASE", "SERVICE", "STATE", "DUE", "AFTER"], rows))
}

pub async fn run(session: &Session, command: ComplexCommand) -> Result<(), Failure> {
    let (format, meta, read) = (session.format, session.meta(), session.read());
    match command {
        ComplexCommand::Join { case, with, after } => {
            let mut request = v1::JoinComplexRequestRequest {
                meta,
                case_id: resolve_case_id(session, case).await?,
                with_case_id: resolve_case_id(session, with.or(after.first().cloned()).unwrap_or_default())
                    .await?,
                after_case_ids: Vec::new(),
            };
            for one in after {
                request.after_case_ids.push(resolve_case_id(session, one).await?);
            }
            output::print(format, &session.call(request).await?, |r| {
                format!("the case joined the request {}", r.number)
            });
        }
        ComplexCommand::Proceed { case, reason } => {
            session.confirm("Stop waiting? It cannot be undone.")?;
            let request =
                v1::StopWaitingRequest { meta, case_id: resolve_case_id(session, case).await?, reason };
            output::print(format, &session.call(request).await?, |_| "the case no longer waits".to_owned());
        }
        ComplexCommand::Show { case } => {
            let request =
                v1::GetComplexRequestRequest { read, case_id: resolve_case_id(session, case).await? };
            output::print(format, &session.call(request).await?, |r| {
                r.request
                    .as_ref()
                    .map_or_else(|| "the case belongs to no complex request".to_owned(), describe)
            });
        }
        ComplexCommand::Receipt { case, out } => {
            let request =
                v1::RenderComplexReceiptRequest { read, case_id: resolve_case_id(session, case).await? };
            out.write(session, session.call(request).await?, |response| &mut response.sheet)?;
        }
    }
    Ok(())
}
