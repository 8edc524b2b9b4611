//! `oknoctl enquiry`: a call-centre operator's search for the status of a case.

use crate::cli::{
    Failure, Session,
    output::{self, enum_name, table},
};
use clap::Args;
use okno_client::v1::FindCaseStatusRequest;

#[derive(Debug, Args)]
pub struct EnquiryArgs {
    /// A case number, or an applicant's telephone number, СНИЛС, ИНН or document number
    query: String,
}

pub async fn run(session: &Session, args: EnquiryArgs) -> Result<(), Failure> {
    let response = session.call(FindCaseStatusRequest { read: session.read(), query: args.query }).await?;
    output::print(session.format, &response, |r| {
        let rows = r.cases.iter().map(|case| {
            let status = case.status.clone().unwrap_or_default();
            let state = enum_name(status.state().as_str_name(), "CASE_STATE_");
            let due = status.deadline.unwrap_or_default().date;
            [status.number, case.applicant.clone(), state, due, status.office, case.office_phone.clone()]
        });
        let more = if r.more { "\nonly the newest cases are shown" } else { "" };
        table(["NUMBER", "APPLICANT", "STATE", "DUE", "OFFICE", "TELEPHONE"], rows) + more
    });
    Ok(())
}
