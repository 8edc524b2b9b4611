//! `oknoctl authority …`: the work of an authority's own staff.

use crate::cli::{
    Failure, Session,
    output::{self, enum_name, table, timestamp},
};
use clap::Subcommand;
use okno_client::v1::{
    AuthorityAction, AuthoritySet, GetAuthoritySetRequest, HandleAuthoritySetRequest,
    ListAuthoritySetsRequest,
};

#[derive(Debug, Subcommand)]
pub enum AuthorityCommand {
    /// List the sets that are with your authority and department
    List,
    /// Show a set with its documents, by the case's number or id
    Show { case: String },
    /// Confirm that a set has arrived
    Receive { case: String },
    /// Return a set for correction
    Return {
        case: String,
        #[arg(long)]
        reason: String,
    },
    /// Enter the result
    Result {
        case: String,
        /// Number and date of the decision
        #[arg(long, default_value = "")]
        reference: String,
        #[command(flatten)]
        files: DecisionFiles,
    },
    /// Enter a refusal
    Refuse {
        case: String,
        #[arg(long)]
        reason: String,
        /// Number and date of the decision
        #[arg(long, default_value = "")]
        reference: String,
        #[command(flatten)]
        files: DecisionFiles,
    },
    /// Resume a suspended case
    Resume { case: String },
}

#[derive(Debug, Default, clap::Args)]
pub struct DecisionFiles {
    /// The file of the decision
    #[arg(long)]
    file: Option<std::path::PathBuf>,
    /// Its detached signature
    #[arg(long, requires = "file")]
    signature: Option<std::path::PathBuf>,
}

pub async fn run(session: &Session, command: AuthorityCommand) -> Result<(), Failure> {
    let mut paths = DecisionFiles::default();
    let none = String::new;
    let (case, action, reason, reference) = match command {
        AuthorityCommand::List => return list(session).await,
        AuthorityCommand::Show { case } => return show(session, case).await,
        AuthorityCommand::Resume { case } => (case, AuthorityAction::Resume, none(), none()),
        AuthorityCommand::Receive { case } => (case, AuthorityAction::Receive, none(), none()),
        AuthorityCommand::Return { case, reason } => (case, AuthorityAction::Return, reason, none()),
        AuthorityCommand::Result { case, reference, files } => {
            paths = files;
            (case, AuthorityAction::Result, none(), reference)
        }
        AuthorityCommand::Refuse { case, reason, reference, files } => {
            paths = files;
            (case, AuthorityAction::Refusal, reason, reference)
        }
    };
    let case_id = case_id(session, case).await?;
    let mut request = HandleAuthoritySetRequest {
        meta: session.meta(),
        case_id,
        action: action.into(),
        reason,
        reference,
        ..Default::default()
    };
    for (path, field) in [(paths.file, &mut request.file), (paths.signature, &mut request.signature)] {
        if let Some(path) = path {
            let file = crate::cli::documents::files::upload(session, "", &path).await?;
            *field = Some(okno_client::v1::NamedFile { id: file.id, name: file.name });
        }
    }
    output::print(session.format, &session.call(request).await?, |_| "recorded".to_owned());
    Ok(())
}

/// Resolves a case number among the caller's sets, because an authority's staff cannot search all cases.
pub(crate) async fn case_id(session: &Session, case: String) -> Result<String, Failure> {
    if case.trim().is_empty() || uuid::Uuid::try_parse(&case).is_ok() {
        return Ok(case);
    }
    let found = session.call(ListAuthoritySetsRequest { number: case.clone(), ..Default::default() }).await?;
    match &found.sets[..] {
        [AuthoritySet { case: Some(only), .. }] => Ok(only.case_id.clone()),
        [] => Err(Failure::Broken(format!("your authority has no set with the number {case}"))),
        _ => Err(Failure::Usage(format!("several cases had the number {case}: give the current number"))),
    }
}

async fn list(session: &Session) -> Result<(), Failure> {
    let request = ListAuthoritySetsRequest { read: session.read(), page_size: 200, ..Default::default() };
    output::print(session.format, &session.list(request).await?, |r| sets(&r.sets));
    Ok(())
}

async fn show(session: &Session, case: String) -> Result<(), Failure> {
    let request = GetAuthoritySetRequest { read: session.read(), case_id: case_id(session, case).await? };
    output::print(session.format, &session.call(request).await?, |r| {
        let rows = r.documents.iter().map(|one| {
            let form = enum_name(one.form().as_str_name(), "DOCUMENT_FORM_");
            let files = one.files.iter().flat_map(|own| own.file.iter().chain(&own.signatures));
            let files: Vec<_> = files.map(|file| file.id.as_str()).collect();
            [one.name.clone(), one.reference.clone(), form, one.sheets.to_string(), files.join(" ")]
        });
        format!(
            "{}\n\n{}",
            sets(r.set.as_slice()),
            table(["DOCUMENT", "REFERENCE", "FORM", "SHEETS", "FILES"], rows)
        )
    });
    Ok(())
}

fn sets(sets: &[AuthoritySet]) -> String {
    let rows = sets.iter().map(|set| {
        let case = set.case.clone().unwrap_or_default();
        [
            case.number,
            case.applicant,
            case.service,
            case.office,
            timestamp(set.received_at.as_ref()),
            set.due.clone(),
        ]
    });
    table(["NUMBER", "APPLICANT", "SERVICE", "OFFICE", "RECEIVED", "DUE"], rows)
}
