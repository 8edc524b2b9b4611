//! `oknoctl work`: filtered case lists, assignment and comments.

use super::{
    case_list::state,
    cases::{format_deadline, resolve_case_id},
};
use crate::cli::{
    Failure, Session,
    output::{self, Format, enum_name, table, timestamp},
};
use clap::{Args, Subcommand};
use okno_client::{
    Class, reason,
    v1::{self, CaseState, WorkOrder, WorkUrgency},
};
use serde_json::json;

#[derive(Debug, Subcommand)]
pub enum WorkCommand {
    /// List and count cases by any combination of filters
    List(ListArgs),
    /// Assign cases to an officer; only a head of their office may
    Assign(AssignArgs),
    /// Add a comment to a case
    Comment {
        /// Case id or number
        case: String,
        text: String,
        /// Show the comment on this colleague's first page
        #[arg(long, value_name = "ID")]
        to: Option<String>,
    },
    /// List a case's comments
    Comments {
        /// Case id or number
        case: String,
    },
    /// List the unread comments for you and for the people for whom you substitute
    Unread,
    /// Mark a comment as read
    Read {
        /// Case id or number
        case: String,
        /// The comment's number
        number: u32,
    },
}

#[derive(Debug, Args)]
pub struct ListArgs {
    /// By default, all offices that you may read
    #[arg(long)]
    office: Option<String>,
    /// Case states, such as accepted,issued; by default, all unfinished ones
    #[arg(long, value_parser = state, value_delimiter = ',')]
    state: Vec<CaseState>,
    #[arg(long, value_name = "CODE")]
    service: Option<String>,
    /// The assigned officers
    #[arg(long, value_name = "ID", value_delimiter = ',')]
    officer: Vec<String>,
    /// Cases without an officer
    #[arg(long)]
    unassigned: bool,
    /// `due` includes today's deadlines; `transfer` selects the cases to pass to the authority by today
    #[arg(long, value_parser = ["overdue", "due", "transfer"])]
    urgency: Option<String>,
    /// Cases opened on or after this day
    #[arg(long, value_name = "YYYY-MM-DD")]
    from: Option<String>,
    /// Cases opened on or before this day
    #[arg(long, value_name = "YYYY-MM-DD")]
    to: Option<String>,
    #[arg(long, default_value = "newest", value_parser = ["newest", "oldest", "deadline"])]
    order: String,
    /// Number of cases per page
    #[arg(long, default_value_t = 50, value_parser = clap::value_parser!(u32).range(1..=200))]
    page_size: u32,
    /// Continue from the page token printed by an earlier call with the same filter
    #[arg(long, default_value = "")]
    page_token: String,
    /// Fetch every page
    #[arg(long)]
    all: bool,
}

#[derive(Debug, Args)]
pub struct AssignArgs {
    /// Case ids or numbers; without any, all unfinished cases of the officer in --from
    #[arg(value_name = "CASE", required_unless_present = "from")]
    cases: Vec<String>,
    /// The new officer
    #[arg(long, value_name = "ID")]
    to: String,
    /// The present officer; a case that someone else has by now is left alone
    #[arg(long, value_name = "ID", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    from: Option<String>,
    /// Assign the cases although the new officer is absent today
    #[arg(long)]
    even_if_absent: bool,
}

pub async fn run(session: &Session, command: WorkCommand) -> Result<(), Failure> {
    match command {
        WorkCommand::List(args) => list(session, args).await?,
        WorkCommand::Assign(args) => assign(session, args).await?,
        WorkCommand::Comment { case, text, to } => {
            let (case_id, addressee) = (resolve_case_id(session, case).await?, to.unwrap_or_default());
            let response = session
                .call(v1::AddCommentRequest { meta: session.meta(), case_id, text, addressee })
                .await?;
            output::print(session.format, &response, |_| "the comment was added".to_owned());
        }
        WorkCommand::Comments { case } => {
            let case_id = resolve_case_id(session, case.clone()).await?;
            let response = session.call(v1::ListCommentsRequest { read: session.read(), case_id }).await?;
            output::print(session.format, &response, |r| {
                comments(r.comments.iter().map(|one| (case.clone(), one)))
            });
        }
        WorkCommand::Unread => {
            let response = session.call(v1::ListUnreadCommentsRequest { read: session.read() }).await?;
            output::print(session.format, &response, |r| {
                let rows = r
                    .comments
                    .iter()
                    .filter_map(|one| Some((name(one.case.as_ref()?), one.comment.as_ref()?)));
                comments(rows)
                    + if r.truncated { "\nearlier comments appear when these are marked as read" } else { "" }
            });
        }
        WorkCommand::Read { case, number } => {
            let case_id = resolve_case_id(session, case).await?;
            let response =
                session.call(v1::MarkCommentReadRequest { meta: session.meta(), case_id, number }).await?;
            output::print(session.format, &response, |_| "the comment is marked as read".to_owned());
        }
    }
    Ok(())
}

/// Returns a case's number, or the id of a draft.
fn name(case: &v1::CaseSummary) -> String {
    if case.number.is_empty() { &case.case_id } else { &case.number }.clone()
}

fn comments<'a>(rows: impl Iterator<Item = (String, &'a v1::CaseComment)>) -> String {
    let rows = rows.map(|(case, one)| {
        let (written, read) = (timestamp(one.written_at.as_ref()), timestamp(one.read_at.as_ref()));
        [
            case,
            one.number.to_string(),
            written,
            one.author.clone(),
            one.addressee.clone(),
            read,
            one.text.clone(),
        ]
    });
    table(["CASE", "NUMBER", "WRITTEN", "BY", "TO", "READ", "TEXT"], rows)
}

async fn list(session: &Session, args: ListArgs) -> Result<(), Failure> {
    let urgency = args
        .urgency
        .and_then(|name| WorkUrgency::from_str_name(&format!("WORK_URGENCY_{}", name.to_uppercase())));
    let order =
        WorkOrder::from_str_name(&format!("WORK_ORDER_{}", args.order.to_uppercase())).unwrap_or_default();
    let filter = v1::WorkFilter {
        office: args.office.unwrap_or_default(),
        states: args.state.into_iter().map(i32::from).collect(),
        service: args.service.unwrap_or_default(),
        officers: args.officer.into_iter().chain(args.unassigned.then(String::new)).collect(),
        urgency: urgency.unwrap_or_default().into(),
        opened_from: args.from.unwrap_or_default(),
        opened_to: args.to.unwrap_or_default(),
        ..Default::default()
    };
    let request = v1::ListWorkRequest {
        read: session.read(),
        filter: Some(filter),
        order: order.into(),
        page_size: args.page_size,
        page_token: args.page_token,
        counts_only: false,
    };
    let response = if args.all { session.list(request).await? } else { session.call(request).await? };
    if response.order() != order {
        eprintln!("there are too many cases to sort by deadline, so the oldest come first");
    }
    output::print(session.format, &response, |r| {
        let rows = r.cases.iter().map(|case| {
            [
                name(case),
                case.office.clone(),
                case.service.clone(),
                enum_name(case.state().as_str_name(), "CASE_STATE_"),
                case.applicant.clone(),
                case.officer.clone(),
                case.deadline.as_ref().map(format_deadline).unwrap_or_default(),
                case.transfer_due.clone(),
            ]
        });
        let mut lines = vec![table(
            ["CASE", "OFFICE", "SERVICE", "STATE", "APPLICANT", "OFFICER", "DUE", "PASS ON BY"],
            rows,
        )];
        lines.extend(
            r.counts.iter().map(|counts| {
                format!("found: {}{}", if counts.exact { "" } else { "at least " }, counts.total)
            }),
        );
        if !r.next_page_token.is_empty() {
            lines.push(format!("more: --page-token {}", r.next_page_token));
        }
        lines.join("\n")
    });
    Ok(())
}

/// Returns the cases to assign, each with the officer who must still have it.
async fn cases_to_assign(session: &Session, args: &AssignArgs) -> Result<Vec<v1::CaseSummary>, Failure> {
    if args.cases.is_empty() {
        let filter =
            Some(v1::WorkFilter { officers: args.from.iter().cloned().collect(), ..Default::default() });
        let request = v1::ListWorkRequest { filter, page_size: 200, ..Default::default() };
        return Ok(session.list(request).await?.cases);
    }
    let mut cases = Vec::new();
    for case in &args.cases {
        let case_id = resolve_case_id(session, case.clone()).await?;
        let request = v1::GetCaseRequest { case_id: case_id.clone(), ..Default::default() };
        let v1::Case { number, officer, .. } = session.call(request).await?.case.unwrap_or_default();
        cases.push(v1::CaseSummary {
            case_id,
            number,
            officer: args.from.clone().unwrap_or(officer),
            ..Default::default()
        });
    }
    Ok(cases)
}

async fn assign(session: &Session, args: AssignArgs) -> Result<(), Failure> {
    // Repeating an assignment changes nothing, so a retry needs no request id.
    let session = &session.preliminary();
    let cases = cases_to_assign(session, &args).await?;
    let (mut assigned, mut refused) = (Vec::new(), Vec::new());
    for case in &cases {
        let request = v1::AssignCaseRequest {
            meta: session.meta(),
            case_id: case.case_id.clone(),
            officer: args.to.clone(),
            expected_officer: Some(case.officer.clone()),
            even_if_absent: args.even_if_absent,
        };
        let error = match session.call(request).await {
            Ok(_) => {
                assigned.push(&case.case_id);
                continue;
            }
            Err(Failure::Call(error)) => error,
            Err(other) => return Err(other),
        };
        let reason = error.problem().reason.clone();
        if error.class() != Class::Refused
            || matches!(reason.as_str(), reason::OFFICER_ABSENT | reason::ACCESS_DENIED)
        {
            eprintln!("stopped after assigning {} of {} cases", assigned.len(), cases.len());
            return Err(error.into());
        }
        eprintln!("{}: {}", name(case), output::error_text(&error));
        refused.push(json!({"case_id": case.case_id, "reason": reason}));
    }
    output::line(&match session.format {
        Format::Json => json!({"assigned": assigned, "refused": refused}).to_string(),
        Format::Table => format!("{} of {} cases are assigned to {}", assigned.len(), cases.len(), args.to),
    });
    if refused.is_empty() {
        Ok(())
    } else {
        Err(Failure::Broken(format!("cases not assigned: {}", refused.len())))
    }
}
