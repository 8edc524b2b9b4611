//! `oknoctl case advance`: the steps of a case's life cycle.

use super::{
    applicants::warnings,
    cases::{format_deadline, resolve_case_id},
};
use crate::cli::{
    Failure, Session,
    administration::registers::parse_enum,
    output::{self, Format, enum_name},
};
use clap::{Args, Subcommand, ValueEnum};
use okno_client::v1::{
    AcceptStep, Addressee, AddresseeKind, AdvanceCaseRequest, ArchiveStep, CompleteOnTheSpotStep, DayKind,
    GetCaseRequest, InteragencyAnsweredStep, IssueStep, MakeReadyStep, MarkUnclaimedStep, ReceiveRefusalStep,
    ReceiveResultStep, RefuseAcceptanceStep, RegisterResultStep, RequestInteragencyStep, ResumeStep,
    ReturnForCorrectionStep, SendToAuthorityStep, SuspendStep, Term, WithdrawStep,
    advance_case_request::Step,
};

#[derive(Debug, Args)]
pub struct AdvanceArgs {
    /// Case id, or the case number on the receipt
    case: String,
    #[command(subcommand)]
    step: StepCommand,
}

#[derive(Debug, Subcommand)]
enum StepCommand {
    /// Accept the documents and start the time limit
    Accept,
    /// Record a request to another authority
    RequestInteragency {
        #[arg(long)]
        authority: String,
        #[arg(long)]
        subject: String,
    },
    /// Send an internal request to a unit, the head of the office, an officer or the applicant
    RequestInternal {
        /// Kind of addressee: unit, head, officer or applicant
        #[arg(long, value_parser = addressee_kind)]
        to: i32,
        /// Name of the unit, or id of the officer
        #[arg(long, default_value = "")]
        name: String,
        #[arg(long)]
        subject: String,
        /// Time limit for the answer
        #[arg(long)]
        days: u32,
        #[arg(long, value_enum, default_value_t = Days::Working)]
        day_kind: Days,
    },
    /// Record the answer to an interagency or internal request
    InteragencyAnswered {
        /// Number of the request within the case
        #[arg(long)]
        number: u32,
        #[arg(long, default_value = "")]
        answer: String,
    },
    /// Send the document set to the deciding authority
    SendToAuthority {
        /// Number of the transfer register
        #[arg(long, default_value = "")]
        register: String,
    },
    /// Suspend the case, pausing its time limit
    Suspend {
        /// Code of one of the service's suspension reasons
        #[arg(long)]
        reason: String,
        /// Length of the suspension, if the legal act leaves it to the authority
        #[arg(long)]
        days: Option<u32>,
        #[arg(long, value_enum, default_value_t = Days::Working, requires = "days")]
        day_kind: Days,
    },
    /// Resume a suspended case
    Resume {
        #[arg(long, default_value = "")]
        note: String,
    },
    /// Record that the authority's result has arrived
    ReceiveResult {
        /// Number and date of the result
        #[arg(long)]
        reference: String,
        #[arg(long, default_value = "")]
        note: String,
    },
    /// Record that the authority has refused the service
    ReceiveRefusal {
        #[command(flatten)]
        why: RefusalArgs,
        #[arg(long, default_value = "")]
        reference: String,
    },
    /// Mark the result as ready for collection
    MakeReady {
        #[arg(long, default_value = "")]
        note: String,
    },
    /// Hand the result out to the applicant
    Issue {
        /// Name of the person who received the result
        #[arg(long)]
        to: String,
        /// Hand out only the copy of the party with this id, which `case show` lists
        #[arg(long, value_name = "ID")]
        party: Option<u32>,
        /// The result is issued as a paper copy of an electronic original
        #[arg(long)]
        paper_copy: bool,
    },
    /// Record that the applicant has withdrawn the application
    Withdraw {
        #[arg(long)]
        reason: String,
    },
    /// Mark the result as unclaimed
    MarkUnclaimed,
    /// Close the case permanently
    Archive,
    /// Record that the authority has returned the case for correction
    ReturnForCorrection {
        #[arg(long)]
        reason: String,
    },
    /// Accept the application and issue the result at once, for a service that is done on the spot
    CompleteOnTheSpot {
        /// Name of the person who received the result
        #[arg(long)]
        to: String,
        /// Number and date of the result
        #[arg(long, default_value = "")]
        reference: String,
    },
    /// Make a draft ready for issue with a result that was ordered elsewhere, such as on the state portal
    RegisterResult {
        /// Number of the application on the portal, or number and date of the result
        #[arg(long)]
        reference: String,
        #[arg(long, default_value = "")]
        note: String,
    },
    /// Refuse to accept a draft
    RefuseAcceptance(RefusalArgs),
}

#[derive(Debug, Args)]
struct RefusalArgs {
    /// Code from the service's list of grounds; may be repeated
    #[arg(long = "ground", value_name = "CODE", value_delimiter = ',')]
    grounds: Vec<String>,
    /// The reason in words; required without --ground
    #[arg(long, required_unless_present = "grounds")]
    reason: Option<String>,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
pub enum Days {
    Working,
    Calendar,
}

impl Days {
    pub fn term(self, days: u32) -> Term {
        let kind = match self {
            Self::Working => DayKind::Working,
            Self::Calendar => DayKind::Calendar,
        };
        Term { days, kind: kind.into() }
    }
}

fn addressee_kind(text: &str) -> Result<i32, String> {
    parse_enum(text, "ADDRESSEE_KIND_", |n| Some(AddresseeKind::try_from(n).ok()?.as_str_name()))
}

pub async fn advance(session: &Session, args: AdvanceArgs) -> Result<(), Failure> {
    let case_id = resolve_case_id(session, args.case).await?;
    let step = step(args.step);
    let gives_number = matches!(step, Step::Accept(_) | Step::CompleteOnTheSpot(_) | Step::RegisterResult(_));
    let request = AdvanceCaseRequest { meta: session.meta(), case_id: case_id.clone(), step: Some(step) };
    let response = session.call(request).await?;
    let number = if gives_number && session.format == Format::Table {
        Some(number_line(session, case_id).await)
    } else {
        None
    };
    output::print(session.format, &response, |r| {
        let mut text = format!("case is {}", enum_name(r.state().as_str_name(), "CASE_STATE_"));
        if let Some(deadline) = &r.deadline {
            text.push_str(&format!("; due {}", format_deadline(deadline)));
        }
        if r.interagency_number != 0 {
            text.push_str(&format!("; request {}", r.interagency_number));
        }
        if let Some(number) = number {
            text.push_str(&format!("\n{number}"));
        }
        warnings(&mut text, &r.warnings);
        text
    });
    Ok(())
}

/// Returns the line that names the case's number. The step has succeeded by now, so a failed read does not
/// fail the command.
async fn number_line(session: &Session, case_id: String) -> String {
    let read = session.call(GetCaseRequest { read: None, case_id: case_id.clone() }).await;
    match read.ok().and_then(|response| response.case).filter(|case| !case.number.is_empty()) {
        Some(case) => format!("number {}", case.number),
        None => format!("the number is not known yet: oknoctl case show {case_id}"),
    }
}

fn step(command: StepCommand) -> Step {
    match command {
        StepCommand::Accept => Step::Accept(AcceptStep {}),
        StepCommand::RequestInteragency { authority, subject } => {
            Step::RequestInteragency(RequestInteragencyStep { authority, subject, ..Default::default() })
        }
        StepCommand::RequestInternal { to, name, subject, days, day_kind } => {
            Step::RequestInteragency(RequestInteragencyStep {
                authority: String::new(),
                subject,
                addressee: Some(Addressee { kind: to, name }),
                term: Some(day_kind.term(days)),
            })
        }
        StepCommand::InteragencyAnswered { number, answer } => {
            Step::InteragencyAnswered(InteragencyAnsweredStep { number, answer })
        }
        StepCommand::SendToAuthority { register } => {
            Step::SendToAuthority(SendToAuthorityStep { register_number: register })
        }
        StepCommand::Suspend { reason, days, day_kind } => {
            Step::Suspend(SuspendStep { reason, term: days.map(|days| day_kind.term(days)) })
        }
        StepCommand::Resume { note } => Step::Resume(ResumeStep { note }),
        StepCommand::ReceiveResult { reference, note } => {
            Step::ReceiveResult(ReceiveResultStep { reference, note })
        }
        StepCommand::ReceiveRefusal { why: RefusalArgs { grounds, reason }, reference } => {
            Step::ReceiveRefusal(ReceiveRefusalStep {
                reason: reason.unwrap_or_default(),
                reference,
                grounds,
            })
        }
        StepCommand::MakeReady { note } => Step::MakeReady(MakeReadyStep { note }),
        StepCommand::Issue { to, party, paper_copy } => {
            Step::Issue(IssueStep { received_by: to, paper_copy, party_id: party.unwrap_or(0) })
        }
        StepCommand::Withdraw { reason } => Step::Withdraw(WithdrawStep { reason }),
        StepCommand::MarkUnclaimed => Step::MarkUnclaimed(MarkUnclaimedStep {}),
        StepCommand::Archive => Step::Archive(ArchiveStep {}),
        StepCommand::ReturnForCorrection { reason } => {
            Step::ReturnForCorrection(ReturnForCorrectionStep { reason })
        }
        StepCommand::CompleteOnTheSpot { to, reference } => {
            Step::CompleteOnTheSpot(CompleteOnTheSpotStep { reference, received_by: to })
        }
        StepCommand::RegisterResult { reference, note } => {
            Step::RegisterResult(RegisterResultStep { reference, note })
        }
        StepCommand::RefuseAcceptance(RefusalArgs { grounds, reason }) => {
            Step::RefuseAcceptance(RefuseAcceptanceStep { grounds, reason: reason.unwrap_or_default() })
        }
    }
}
