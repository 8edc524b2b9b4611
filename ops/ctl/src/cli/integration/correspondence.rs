//! `oknoctl request`: requests to authorities that staff send by letter, telephone or in person, and their answers (R-C19).

use crate::cli::{
    Failure, Session,
    administration::registers::parse_enum,
    casework::{cases::resolve_case_id, complaints::due},
    output,
};
use clap::{Args, Subcommand};
use okno_client::v1::{self, RequestMeans};

const MEANS: &str = "REQUEST_MEANS_";

#[derive(Debug, Subcommand)]
pub enum RequestCommand {
    /// Record a request sent by letter, telephone or other manual means
    Send {
        /// Case id, or the case number on the receipt
        case: String,
        #[arg(long)]
        authority: String,
        #[arg(long)]
        subject: String,
        #[command(flatten)]
        way: Way,
    },
    /// Record the answer to a request
    Answer {
        /// Case id, or the case number on the receipt
        case: String,
        /// Number of the request within the case
        request: u32,
        #[arg(long)]
        answer: String,
        #[command(flatten)]
        way: Way,
    },
    /// List an office's requests that are waiting for an answer
    Waiting {
        #[arg(long)]
        office: String,
    },
}

#[derive(Debug, Args)]
pub struct Way {
    /// Delivery method: letter, telephone, courier, email or fax
    #[arg(long, value_parser = means)]
    by: i32,
    /// Outgoing number of a request, or incoming number of an answer; required for a letter
    #[arg(long, default_value = "")]
    number: String,
    /// The person who spoke for the authority or signed; required for a telephone call
    #[arg(long, default_value = "")]
    person: String,
    /// Telephone number; required for a telephone call
    #[arg(long, default_value = "")]
    phone: String,
    /// Date on which it was sent or received; defaults to today
    #[arg(long, default_value = "")]
    day: String,
}

fn means(text: &str) -> Result<i32, String> {
    parse_enum(text, MEANS, |n| Some(RequestMeans::try_from(n).ok()?.as_str_name()))
}

/// Formats how a request or answer was delivered as one line. Returns an empty string for `None`.
pub fn way(way: Option<&v1::RequestWay>) -> String {
    let Some(way) = way else { return String::new() };
    let means = output::enum_name(way.means().as_str_name(), MEANS);
    let parts = [&means, &way.day, &way.number, &way.person, &way.phone].map(String::as_str);
    parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(", ")
}

pub async fn request(session: &Session, command: RequestCommand) -> Result<(), Failure> {
    let (format, meta, read) = (session.format, session.meta(), session.read());
    match command {
        RequestCommand::Send { case, authority, subject, way } => {
            let (case_id, way) = (resolve_case_id(session, case).await?, Some(way.into()));
            let response =
                session.call(v1::RecordRequestRequest { meta, case_id, authority, subject, way }).await?;
            output::print(format, &response, |r| format!("request {}", r.number));
        }
        RequestCommand::Answer { case, request: number, answer, way } => {
            let (case_id, way) = (resolve_case_id(session, case).await?, Some(way.into()));
            let response =
                session.call(v1::RecordAnswerRequest { meta, case_id, number, answer, way }).await?;
            output::print(format, &response, |_| format!("request {number} is answered"));
        }
        RequestCommand::Waiting { office } => {
            let request =
                v1::ListWaitingRequestsRequest { read, office, page_size: 200, page_token: String::new() };
            output::print(format, &session.list(request).await?, |r| {
                let rows = r.requests.iter().map(|one| {
                    let asked = one.request.clone().unwrap_or_default();
                    let sent = way(asked.sent_by.as_ref());
                    [
                        one.case_number.clone(),
                        asked.number.to_string(),
                        asked.authority,
                        asked.subject,
                        sent,
                        due(one.expected.as_ref()),
                    ]
                });
                output::table(["CASE", "REQUEST", "AUTHORITY", "SUBJECT", "SENT", "EXPECTED"], rows)
            });
        }
    }
    Ok(())
}
impl From<Way> for v1::RequestWay {
    fn from(Way { by, number, person, phone, day }: Way) -> Self {
        Self { means: by, number, person, phone, day }
    }
}
