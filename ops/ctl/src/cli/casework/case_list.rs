//! `oknoctl case list`: searches for cases by one filter. If nothing matches, it reports what was searched
//! for.

use super::cases::format_deadline;
use crate::cli::{
    Failure, Session,
    output::{self, enum_name, table},
};
use clap::Args;
use okno_client::v1::{CaseFilter, CaseState, ListCasesRequest, case_filter};

#[derive(Debug, Args)]
pub struct ListArgs {
    /// Case number, as printed on the receipt
    #[arg(long, conflicts_with_all = ["applicant", "officer", "office", "state", "due_from", "due_to"])]
    number: Option<String>,
    /// An applicant's СНИЛС, ИНН, or identity document series and number
    #[arg(long, conflicts_with_all = ["officer", "office", "state", "due_from", "due_to"])]
    applicant: Option<String>,
    /// Any parts of an applicant's name, in any order; one or two letters must
    /// begin a word; requires --office
    #[arg(long, requires = "office", conflicts_with_all = ["state", "due_from", "due_to"])]
    name: Option<String>,
    /// An applicant's telephone number; requires --office
    #[arg(long, requires = "office", conflicts_with_all = ["name", "state", "due_from", "due_to"])]
    phone: Option<String>,
    /// List the open cases assigned to this officer
    #[arg(long, value_name = "ID", conflicts_with_all = ["office", "state", "due_from", "due_to"])]
    officer: Option<String>,
    #[arg(long)]
    office: Option<String>,
    /// Case state: draft, accepted, interagency, at-authority, suspended, result-received, refused,
    /// ready-for-issue, issued, withdrawn, unclaimed or archived
    #[arg(long, value_parser = state, conflicts_with_all = ["due_from", "due_to"])]
    state: Option<CaseState>,
    /// List cases due on or after this day
    #[arg(long, value_name = "YYYY-MM-DD")]
    due_from: Option<String>,
    /// List cases due on or before this day
    #[arg(long, value_name = "YYYY-MM-DD")]
    due_to: Option<String>,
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

pub fn state(text: &str) -> Result<CaseState, String> {
    CaseState::from_str_name(&format!("CASE_STATE_{}", text.to_uppercase().replace('-', "_")))
        .filter(|state| *state != CaseState::Unspecified)
        .ok_or_else(|| "expected a state such as draft, at-authority or ready-for-issue".to_owned())
}

pub async fn run(session: &Session, args: ListArgs) -> Result<(), Failure> {
    let by = if let Some(number) = args.number {
        case_filter::By::Number(number)
    } else if let Some(applicant) = args.applicant {
        if !applicant.contains(char::is_numeric) {
            return Err(Failure::Usage(format!(
                "--applicant {applicant:?}: expected a number: СНИЛС, ИНН, ОГРН, or series and number of a document; by name: \
                 case list --office OFFICE --name {applicant:?}"
            )));
        }
        case_filter::By::Applicant(applicant)
    } else if let Some(text) = args.name {
        case_filter::By::Name(case_filter::TextFilter { office: args.office.unwrap_or_default(), text })
    } else if let Some(text) = args.phone {
        case_filter::By::Phone(case_filter::TextFilter { office: args.office.unwrap_or_default(), text })
    } else if let Some(officer) = args.officer {
        case_filter::By::Officer(case_filter::OfficerFilter { officer })
    } else if args.due_from.is_some() || args.due_to.is_some() {
        case_filter::By::Deadline(case_filter::DeadlineFilter {
            office: args.office.unwrap_or_default(),
            from: args.due_from.unwrap_or_default(),
            to: args.due_to.unwrap_or_default(),
        })
    } else if args.office.is_some() || args.state.is_some() {
        case_filter::By::Office(case_filter::OfficeFilter {
            office: args.office.unwrap_or_default(),
            state: args.state.unwrap_or_default().into(),
        })
    } else {
        return Err(Failure::Usage(
            "list by --number, --applicant, --name, --phone, --officer, --office, --state, --due-from or --due-to".to_owned(),
        ));
    };
    let searched = describe_filter(&by);
    let mut request = ListCasesRequest {
        read: session.read(),
        filter: Some(CaseFilter { by: Some(by) }),
        page_size: args.page_size,
        page_token: args.page_token,
        ..Default::default()
    };
    let mut response =
        if args.all { session.list(request.clone()).await? } else { session.call(request.clone()).await? };
    // A page may be empty although later ones are not.
    while response.cases.is_empty() && !response.next_page_token.is_empty() {
        request.page_token = response.next_page_token;
        response = session.call(request.clone()).await?;
    }
    if response.cases.is_empty() {
        eprintln!("no case was found {searched}");
    }
    output::print(session.format, &response, |r| {
        let rows = r.cases.iter().map(|case| {
            [
                case.case_id.clone(),
                case.office.clone(),
                case.service.clone(),
                enum_name(case.state().as_str_name(), "CASE_STATE_"),
                case.applicant.clone(),
                case.documents.to_string(),
                case.deadline.as_ref().map(format_deadline).unwrap_or_default(),
                output::opened(case.opened_at.as_ref(), &case.opened_on),
                case.number.clone(),
            ]
        });
        let mut text = table(
            ["CASE", "OFFICE", "SERVICE", "STATE", "APPLICANT", "DOCS", "DUE", "OPENED", "NUMBER"],
            rows,
        );
        if !r.next_page_token.is_empty() {
            text.push_str(&format!("\nmore: --page-token {}", r.next_page_token));
        }
        text
    });
    Ok(())
}

/// Describes the filter, for the message printed when no case matches.
fn describe_filter(by: &case_filter::By) -> String {
    let within =
        |office: &str| if office.is_empty() { String::new() } else { format!(" in office {office}") };
    match by {
        case_filter::By::Number(number) => format!("with the number {number}"),
        case_filter::By::Applicant(number) => format!("whose applicant has the number {number}"),
        case_filter::By::Name(by) => {
            format!("whose applicant's last name begins with {:?}{}", by.text, within(&by.office))
        }
        case_filter::By::Phone(by) => {
            format!("whose applicant has the telephone {}{}", by.text, within(&by.office))
        }
        case_filter::By::Officer(by) => format!("that is open and {} works on", by.officer),
        case_filter::By::Object(number) => format!("about the object {number}"),
        case_filter::By::Held(by) => format!("of another office that {} holds", by.office),
        case_filter::By::Deadline(by) => {
            let day =
                |text: &str, none: &str| if text.is_empty() { none.to_owned() } else { text.to_owned() };
            let (from, to) = (day(&by.from, "any day"), day(&by.to, "any day"));
            format!("due from {from} to {to}{}", within(&by.office))
        }
        case_filter::By::Office(by) => {
            let state = match by.state() {
                CaseState::Unspecified => "of any state".to_owned(),
                state => format!("that is {}", enum_name(state.as_str_name(), "CASE_STATE_")),
            };
            format!("{state}{}", within(&by.office))
        }
    }
}
