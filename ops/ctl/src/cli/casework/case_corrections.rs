//! The commands of `oknoctl case` that revoke a step, extend the term, and correct documents and results.

use super::{
    applicants::warnings,
    case_steps::Days,
    cases::{Form, resolve_case_id},
};
use crate::cli::{
    Failure, Session,
    output::{self, enum_name},
};
use clap::{Args, Subcommand};
use okno_client::v1::{self, extend_term_request::Length};

#[derive(Debug, Subcommand)]
pub enum CorrectionCommand {
    /// Revoke the last step; the history keeps the step and its revocation
    Revoke {
        #[command(flatten)]
        target: Target,
        /// Number of the step, as in `case show`; required right after another revocation
        #[arg(long, value_name = "NUMBER")]
        step: Option<u32>,
    },
    /// Extend the term for the decision
    Extend {
        /// Case id, or the case number on the receipt
        case: String,
        /// Number of days to add
        #[arg(long, required_unless_present = "until", conflicts_with = "until")]
        days: Option<u32>,
        /// Which days are counted
        #[arg(long, value_enum, default_value_t = Days::Working)]
        day_kind: Days,
        /// New last day for the decision
        #[arg(long, value_name = "YYYY-MM-DD")]
        until: Option<String>,
        /// The legal provision or the authority's letter
        #[arg(long)]
        ground: String,
    },
    /// Correct a document entry; what is not given stays as it is
    CorrectDocument {
        #[command(flatten)]
        target: Target,
        /// Number of the document within the case
        number: u32,
        /// Document kind, as named in the catalogue
        #[arg(long)]
        kind: Option<String>,
        #[arg(long, value_enum)]
        form: Option<Form>,
        #[arg(long)]
        sheets: Option<u32>,
        /// Series, number and date of the document
        #[arg(long)]
        reference: Option<String>,
        #[arg(long)]
        note: Option<String>,
    },
    /// Strike out a document entry of an accepted case
    StrikeDocument {
        #[command(flatten)]
        target: Target,
        /// Number of the document within the case
        number: u32,
    },
    /// Correct the details of the result or refusal; what is not given stays as it is
    CorrectResult {
        #[command(flatten)]
        target: Target,
        /// Number and date of the decision
        #[arg(long, required_unless_present = "text")]
        reference: Option<String>,
        /// Note of a result, or the authority's reason for a refusal
        #[arg(long)]
        text: Option<String>,
    },
    /// Annul a case that was entered by mistake, as the head of its office
    Annul(Target),
}

#[derive(Debug, Args)]
pub struct Target {
    /// Case id, or the case number on the receipt
    case: String,
    /// What the mistake was; it stays in the case's history
    #[arg(long, value_name = "TEXT")]
    reason: String,
}

pub async fn run(session: &Session, command: CorrectionCommand) -> Result<(), Failure> {
    let (format, meta) = (session.format, session.meta());
    match command {
        CorrectionCommand::Revoke { target: Target { case, reason }, step } => {
            let (case_id, step_number) = (resolve_case_id(session, case).await?, step.unwrap_or(0));
            let response = session.call(v1::RevokeStepRequest { meta, case_id, step_number, reason }).await?;
            output::print(format, &response, |r| {
                format!("step revoked; case is {}", enum_name(r.state().as_str_name(), "CASE_STATE_"))
            });
        }
        CorrectionCommand::Annul(Target { case, reason }) => {
            session.confirm(&format!(
                "Case {case} is annulled for good, and leaves the reports and registers."
            ))?;
            let request =
                v1::AnnulCaseRequest { meta, case_id: resolve_case_id(session, case).await?, reason };
            output::print(format, &session.call(request).await?, |_| "case annulled".to_owned());
        }
        CorrectionCommand::Extend { case, days, day_kind, until, ground } => {
            let case_id = resolve_case_id(session, case).await?;
            let length = until.map(Length::Until).or(days.map(|days| Length::Term(day_kind.term(days))));
            let response = session.call(v1::ExtendTermRequest { meta, case_id, length, ground }).await?;
            output::print(format, &response, |r| format!("term extended; due {}", r.deadline));
        }
        CorrectionCommand::CorrectDocument { target, number, kind, form, sheets, reference, note } => {
            let (form, handling) = form.map(Form::wire).unwrap_or_default();
            let request = v1::CorrectDocumentRequest {
                meta,
                case_id: resolve_case_id(session, target.case).await?,
                document_number: number,
                kind,
                form: form.into(),
                handling: handling.into(),
                sheets,
                reference,
                note,
                reason: target.reason,
            };
            output::print(format, &session.call(request).await?, |r| {
                let mut text = format!("document {number} corrected");
                warnings(&mut text, &r.warnings);
                text
            });
        }
        CorrectionCommand::StrikeDocument { target: Target { case, reason }, number } => {
            let case_id = resolve_case_id(session, case).await?;
            let request = v1::StrikeDocumentRequest { meta, case_id, document_number: number, reason };
            output::print(format, &session.call(request).await?, |_| format!("document {number} struck out"));
        }
        CorrectionCommand::CorrectResult { target: Target { case, reason }, reference, text } => {
            let case_id = resolve_case_id(session, case).await?;
            let request = v1::CorrectResultRequest { meta, case_id, reference, text, reason };
            output::print(format, &session.call(request).await?, |_| "result corrected".to_owned());
        }
    }
    Ok(())
}
