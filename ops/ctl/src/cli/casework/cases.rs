//! `oknoctl case …`: the commands on cases. It opens cases, changes their documents and follows their events.

use super::{
    applicants::{self, CorrectArgs, PartyArgs, warnings},
    case_answers::{self, AnswersArgs},
    case_corrections::{self, CorrectionCommand},
    case_fee::{self, FeeArgs},
    case_list::{self, ListArgs},
    case_show,
    case_steps::{self, AdvanceArgs},
};
use crate::cli::{
    Failure, Session,
    integration::exchanges::{self, ExchangeCommand},
    output::{self, enum_name, table, timestamp},
    queue,
    security::proof,
};
use clap::{Args, Subcommand, ValueEnum};
use okno_client::{
    CaseWatch, reason,
    v1::{
        AddDocumentRequest, CaseFilter, Deadline, DocumentForm, DocumentHandling, GetCaseHistoryRequest,
        JournalEvent, ListCasesRequest, OpenCaseRequest, RemoveDocumentRequest, TakeOverCaseRequest,
        WatchCasesRequest, WatchCasesResponse, case_filter, watch_cases_response,
    },
};
use std::path::PathBuf;

#[derive(Debug, Subcommand)]
pub enum CaseCommand {
    /// Open a new case as a draft
    Open(Box<OpenArgs>),
    /// Submit a whole application in one step: parties, answers, documents and payment
    Submit(Box<super::submit::SubmitArgs>),
    /// Add an entry for a document
    AddDocument(DocumentArgs),
    /// Remove a document entry while the case is a draft
    RemoveDocument {
        /// Case id, or the case number on the receipt
        case: String,
        number: u32,
    },
    /// Take over a case from another officer
    TakeOver {
        /// Case id, or the case number on the receipt
        case: String,
    },
    #[command(flatten)]
    Exchange(ExchangeCommand),
    /// Correct an applicant's details
    Correct(CorrectArgs),
    /// Show or replace the answers to the application form
    Answers(AnswersArgs),
    /// Show the fee, or record an exemption or a payment
    Fee(FeeArgs),
    /// List an office's unanswered internal requests
    InternalRequests {
        #[arg(long)]
        office: String,
    },
    /// Perform a step of the case's life cycle
    Advance(AdvanceArgs),
    #[command(flatten)]
    Correction(CorrectionCommand),
    /// Show a case
    Show {
        /// Case id, or the case number on the receipt
        case: String,
    },
    /// List cases by number, applicant, name, telephone, officer, office and state, or deadline
    List(ListArgs),
    /// Show all events of a case
    History {
        /// Case id, or the case number on the receipt
        case: String,
    },
    /// Export a case's history with signed proofs, which `oknoctl proof verify` checks offline
    Proof {
        /// Case id, or the case number on the receipt
        case: String,
        /// New file to write; defaults to standard output
        #[arg(long, value_name = "FILE")]
        out: Option<PathBuf>,
    },
    /// Stream case changes as they happen
    Watch(WatchArgs),
}

#[derive(Debug, Args)]
pub struct OpenArgs {
    /// Code of the office
    #[arg(long)]
    office: String,
    /// Code of the service in the catalogue
    #[arg(long)]
    service: String,
    #[command(flatten)]
    parties: PartyArgs,
    /// JSON file with the answers to the service's application form, or - for standard input. `oknoctl
    /// catalogue form SERVICE --example` prints a sample
    #[arg(long, value_name = "FILE")]
    answers: Option<PathBuf>,
    /// Edition of the service whose form was filled in; the call is refused if another one is in force
    #[arg(long, requires = "answers")]
    edition: Option<u32>,
    /// The ticket the visitor came with, e.g. А015
    #[arg(long)]
    ticket: Option<String>,
    /// Day on which the ticket was issued; defaults to the latest ticket with that number
    #[arg(long, requires = "ticket", value_name = "YYYY-MM-DD")]
    ticket_day: Option<String>,
    #[arg(long, default_value = "")]
    note: String,
}

#[derive(Debug, Args)]
pub struct DocumentArgs {
    /// Case id, or the case number on the receipt
    case: String,
    /// Document kind, as named in the catalogue
    #[arg(long)]
    kind: String,
    #[arg(long, value_enum, default_value_t = Form::Original)]
    form: Form,
    #[arg(long, default_value_t = 1)]
    sheets: u32,
    /// Series, number and date of the document
    #[arg(long, default_value = "")]
    reference: String,
    #[arg(long, default_value = "")]
    note: String,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
pub enum Form {
    Original,
    Copy,
    /// The original and a copy
    Both,
    /// The applicant showed the original and took it back
    Shown,
}

impl Form {
    pub const fn wire(self) -> (DocumentForm, DocumentHandling) {
        match self {
            Self::Original => (DocumentForm::Original, DocumentHandling::Unspecified),
            Self::Copy => (DocumentForm::Copy, DocumentHandling::Unspecified),
            Self::Both => (DocumentForm::Original, DocumentHandling::OriginalAndCopy),
            Self::Shown => (DocumentForm::Original, DocumentHandling::Shown),
        }
    }
}

#[derive(Debug, Args)]
pub struct WatchArgs {
    /// Id or number of the case to watch; defaults to all cases
    case: Option<String>,
    #[arg(long, default_value = "")]
    office: String,
    /// Resume token printed by an earlier watch
    #[arg(long, default_value = "")]
    resume: String,
    /// Exit after this many changes
    #[arg(long)]
    count: Option<u64>,
}

pub async fn run(session: &Session, command: CaseCommand) -> Result<(), Failure> {
    match command {
        CaseCommand::Open(args) => open(session, *args).await,
        CaseCommand::Submit(args) => super::submit::run(session, *args).await,
        CaseCommand::AddDocument(args) => add_document(session, args).await,
        CaseCommand::RemoveDocument { case, number } => {
            let case_id = resolve_case_id(session, case).await?;
            let request = RemoveDocumentRequest { meta: session.meta(), case_id, document_number: number };
            let response = session.call(request).await?;
            output::print(session.format, &response, |_| format!("document {number} removed"));
            Ok(())
        }
        CaseCommand::TakeOver { case } => {
            let case_id = resolve_case_id(session, case).await?;
            let response = session.call(TakeOverCaseRequest { meta: session.meta(), case_id }).await?;
            output::print(session.format, &response, |r| match r.officer_before.as_str() {
                "" => format!("{} has the case", r.officer),
                before => format!("{} has the case, {before} had it", r.officer),
            });
            Ok(())
        }
        CaseCommand::Exchange(command) => exchanges::run(session, command).await,
        CaseCommand::Correct(args) => {
            let case = resolve_case_id(session, args.case.clone()).await?;
            applicants::correct(session, case, args).await
        }
        CaseCommand::Answers(args) => case_answers::run(session, args).await,
        CaseCommand::Fee(args) => case_fee::run(session, args).await,
        CaseCommand::InternalRequests { office } => case_show::internal_requests(session, office).await,
        CaseCommand::Advance(args) => case_steps::advance(session, args).await,
        CaseCommand::Correction(command) => case_corrections::run(session, command).await,
        CaseCommand::Show { case } => case_show::run(session, resolve_case_id(session, case).await?).await,
        CaseCommand::List(args) => case_list::run(session, args).await,
        CaseCommand::History { case } => history(session, case).await,
        CaseCommand::Proof { case, out } => {
            proof::export(session, resolve_case_id(session, case).await?, out).await
        }
        CaseCommand::Watch(args) => watch(session, args).await,
    }
}

/// Resolves a case id, a case number or an imported case's old number to the id.
pub async fn resolve_case_id(session: &Session, case: String) -> Result<String, Failure> {
    // Case ids are lowercase.
    let case = case.trim().to_lowercase();
    if case.chars().filter(char::is_ascii_hexdigit).count() >= 32
        || !case.contains(|one: char| one.is_ascii_digit())
    {
        return Ok(case);
    }
    let request = ListCasesRequest {
        read: session.read(),
        filter: Some(CaseFilter { by: Some(case_filter::By::Number(case.clone())) }),
        ..ListCasesRequest::default()
    };
    let mut found = match session.call(request).await {
        // A text with letters that is no old number is refused as a mistyped id by the call that follows.
        Err(Failure::Call(okno_client::CallError::Refused(_))) if case.contains(char::is_alphabetic) => {
            return Ok(case);
        }
        found => found?,
    };
    // A corrected row of an import has the old number of the annulled case that it replaces.
    for case_id in Vec::from_iter(found.cases.iter().map(|one| one.case_id.clone())) {
        let request = okno_client::v1::GetCaseRequest { read: session.read(), case_id: case_id.clone() };
        if found.cases.len() > 1
            && session.call(request).await.is_ok_and(|got| got.case.is_some_and(|case| case.annulled))
        {
            found.cases.retain(|one| one.case_id != case_id);
        }
    }
    if found.cases.len() > 1 {
        let all: Vec<_> =
            found.cases.iter().map(|one| format!("{} (office {})", one.case_id, one.office)).collect();
        return Err(Failure::Usage(format!(
            "several cases have or had the number {case}: {}",
            all.join(", ")
        )));
    }
    let erased = Some(found.erased_id).filter(|id| !id.is_empty());
    found.cases.pop().map(|found| found.case_id).or(erased).ok_or_else(|| {
        // Scripts get the same reason as for an unknown id.
        let text = format!(
            "no case that you may see has the number {case}; if the cluster was restored, look for it in dropped.csv in a node's \
             data directory"
        );
        let problem = okno_client::Problem::local(tonic::Code::NotFound, reason::CASE_UNKNOWN, text);
        okno_client::CallError::Refused(Box::new(problem)).into()
    })
}

pub(super) async fn opening(session: &Session, args: OpenArgs) -> Result<OpenCaseRequest, Failure> {
    let applicants = args.parties.applicants()?;
    let answers_json = args.answers.as_deref().map(case_answers::from_file).transpose()?.unwrap_or_default();
    let ticket = match args.ticket {
        None => None,
        Some(number) => Some(queue::ticket_ref(session, &args.office, number, args.ticket_day).await?),
    };
    Ok(OpenCaseRequest {
        meta: session.meta(),
        office: args.office,
        service: args.service,
        applicants,
        ticket,
        note: args.note,
        answers_json,
        edition: args.edition.unwrap_or_default(),
    })
}

async fn open(session: &Session, args: OpenArgs) -> Result<(), Failure> {
    let response = session.call(opening(session, args).await?).await?;
    output::print(session.format, &response, |r| {
        let mut text =
            format!("case {} opened: {}", r.case_id, enum_name(r.state().as_str_name(), "CASE_STATE_"));
        warnings(&mut text, &r.warnings);
        text
    });
    Ok(())
}

async fn add_document(session: &Session, args: DocumentArgs) -> Result<(), Failure> {
    let (form, handling) = args.form.wire();
    let request = AddDocumentRequest {
        meta: session.meta(),
        case_id: resolve_case_id(session, args.case).await?,
        kind: args.kind,
        form: form.into(),
        sheets: args.sheets,
        reference: args.reference,
        note: args.note,
        handling: handling.into(),
    };
    let response = session.call(request).await?;
    output::print(session.format, &response, |r| {
        let mut text = format!("document {} added", r.document_number);
        warnings(&mut text, &r.warnings);
        text
    });
    Ok(())
}

async fn history(session: &Session, case: String) -> Result<(), Failure> {
    let request = GetCaseHistoryRequest {
        read: session.read(),
        case_id: resolve_case_id(session, case).await?,
        page_size: 0,
        page_token: String::new(),
    };
    let response = session.list(request).await?;
    output::print(session.format, &response, |r| {
        let rows = r
            .events
            .iter()
            .map(|e| [e.index.to_string(), timestamp(e.time.as_ref()), actor(e), event_text(e)]);
        table(["INDEX", "TIME", "BY", "WHAT"], rows)
    });
    Ok(())
}

async fn watch(session: &Session, args: WatchArgs) -> Result<(), Failure> {
    let case_id = match args.case {
        Some(case) => resolve_case_id(session, case).await?,
        None => String::new(),
    };
    let request = WatchCasesRequest { case_id, office: args.office, resume_token: args.resume };
    let mut watch = CaseWatch::new(session.client.clone(), request);
    let mut seen = 0;
    while args.count.is_none_or(|count| seen < count) {
        let response = watch.next().await?;
        seen += u64::from(matches!(response.change, Some(watch_cases_response::Change::Changed(_))));
        output::print_line(session.format, &response, changed);
    }
    eprintln!("resume with --resume {}", watch.resume_token());
    Ok(())
}

/// Formats a case change as one line. Progress messages appear only in JSON output.
fn changed(response: &WatchCasesResponse) -> Option<String> {
    let watch_cases_response::Change::Changed(changed) = response.change.as_ref()? else { return None };
    let event = changed.event.clone().unwrap_or_default();
    let state = enum_name(changed.state().as_str_name(), "CASE_STATE_");
    Some(format!(
        "{} {} {state} {} {}",
        timestamp(event.time.as_ref()),
        changed.case_id,
        actor(&event),
        event_text(&event)
    ))
}

fn actor(event: &JournalEvent) -> String {
    let Some(actor) = &event.actor else { return String::new() };
    let place = match (actor.workstation.as_str(), actor.window.as_str()) {
        ("", "") => String::new(),
        (workstation, "") => format!(" ({workstation})"),
        (workstation, window) => format!(" ({workstation}, window {window})"),
    };
    format!("{}/{}{place}", actor.kind, actor.id)
}

fn event_text(event: &JournalEvent) -> String {
    if event.text.is_empty() { event.kind.clone() } else { event.text.clone() }
}

/// Formats a deadline with its flags (near, passed, provisional), which must be visible wherever a deadline
/// is displayed.
pub fn format_deadline(deadline: &Deadline) -> String {
    let mut text = deadline.date.clone();
    if deadline.passed {
        text.push_str(" PASSED");
    } else if deadline.near {
        text.push_str(" near");
    }
    if !deadline.provisional.is_empty() {
        text.push_str(&format!(" (provisional: {})", deadline.provisional));
    }
    text
}
