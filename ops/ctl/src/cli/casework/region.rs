//! `oknoctl region`, which finds cases in all offices and sets the office that issues a result.

use super::applicants;
use crate::cli::{
    Failure, Session,
    output::{self, enum_name, table},
};
use clap::{Args, Subcommand};
use okno_client::{
    pager::Pager,
    reason,
    v1::{
        self,
        case_filter::{By, TextFilter},
    },
};

#[derive(Debug, Subcommand)]
pub enum RegionCommand {
    /// Find cases in all offices; the audit trail records the search
    Find(FindArgs),
    /// Show the applicants of any office's case, and where its paper is
    Show {
        /// Case id, or the case number on the receipt
        case: String,
    },
    /// Show the name of the office that issues passports under a code, as earlier cases spell it
    Issuer {
        /// The code, e.g. 770-001
        code: String,
    },
    /// Set the office in which the applicant collects the result
    Collect {
        /// Case id, or the case number on the receipt
        case: String,
        #[arg(long)]
        office: String,
    },
}

#[derive(Debug, Args)]
#[group(required = true, multiple = false)]
pub struct FindArgs {
    /// Case number
    #[arg(long)]
    number: Option<String>,
    /// СНИЛС, ИНН, or series and number of an identity document
    #[arg(long)]
    applicant: Option<String>,
    /// Beginning of the last name, optionally followed by the other names
    #[arg(long)]
    name: Option<String>,
    /// Telephone number
    #[arg(long)]
    phone: Option<String>,
}

pub async fn run(session: &Session, command: RegionCommand) -> Result<(), Failure> {
    match command {
        RegionCommand::Find(FindArgs { number, applicant, name, phone }) => {
            let text = |text| TextFilter { office: String::new(), text };
            let by = number.map(By::Number).or(applicant.map(By::Applicant));
            let by = by.or(name.map(text).map(By::Name)).or(phone.map(text).map(By::Phone));
            output::print(session.format, &search(session, by).await?, |found| {
                cases_table(&found.cases)
                    + if found.truncated { "\nmore cases may match: narrow the search" } else { "" }
            });
        }
        RegionCommand::Show { case } => {
            let request =
                v1::GetRegionCaseRequest { read: session.read(), case_id: case_id(session, case).await? };
            output::print(session.format, &session.call(request).await?, |found| {
                let people: Vec<_> = found.applicants.iter().map(applicants::line).collect();
                format!("{}\n\n{}", cases_table(found.case.as_slice()), people.join("\n"))
            });
        }
        RegionCommand::Issuer { code } => {
            let request = v1::FindIssuerRequest { read: session.read(), code, issued_on: String::new() };
            output::print(session.format, &session.call(request).await?, |found| {
                if found.name.is_empty() { "no case has this code".to_owned() } else { found.name.clone() }
            });
        }
        RegionCommand::Collect { case, office } => {
            let done = format!("the result will be collected in {office}");
            let case_id = case_id(session, case).await?;
            let request = v1::ChooseIssuingOfficeRequest { meta: session.meta(), case_id, office };
            output::print(session.format, &session.call(request).await?, |_| done.clone());
        }
    }
    Ok(())
}

async fn search(session: &Session, by: Option<By>) -> Result<v1::SearchRegionResponse, Failure> {
    let mut pages = Pager::new(v1::SearchRegionRequest {
        read: session.read(),
        filter: Some(v1::CaseFilter { by }),
        page_token: String::new(),
    });
    let mut found = v1::SearchRegionResponse::default();
    while let Some(mut page) = pages.next(|request| session.call(request)).await? {
        page.cases.splice(..0, found.cases);
        found = page;
    }
    Ok(found)
}

/// Returns the id of the case with this id or number, in whichever office.
async fn case_id(session: &Session, case: String) -> Result<String, Failure> {
    if case.chars().filter(char::is_ascii_hexdigit).count() >= 32 {
        return Ok(case);
    }
    match &search(session, Some(By::Number(case.clone()))).await?.cases[..] {
        [only] => Ok(only.case_id.clone()),
        found => {
            let text = format!("{} cases have the number {case}; expected one", found.len());
            let problem = okno_client::Problem::local(tonic::Code::NotFound, reason::CASE_UNKNOWN, text);
            Err(okno_client::CallError::Refused(Box::new(problem)).into())
        }
    }
}

/// Says where a case's paper is and where it is collected.
pub fn location(location: &v1::CaseLocation) -> String {
    match location.in_transit_to.as_str() {
        "" => format!("in {}, collected in {}", location.holding_office, location.issuing_office),
        to => format!("on its way to {to}, collected in {}", location.issuing_office),
    }
}

fn cases_table(cases: &[v1::CaseSummary]) -> String {
    let rows = cases.iter().cloned().map(|case| {
        let state = enum_name(case.state().as_str_name(), "CASE_STATE_");
        let paper = case.location.as_ref().map_or_else(|| format!("in {}", case.office), location);
        [case.case_id, case.number, case.office, case.applicant, state, paper]
    });
    table(["CASE", "NUMBER", "OFFICE", "APPLICANT", "STATE", "PAPER"], rows)
}
