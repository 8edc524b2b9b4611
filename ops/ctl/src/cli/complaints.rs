//! `oknoctl complaint` for out-of-court complaints, and `oknoctl request` for interagency requests sent
//! outside the integration channels.

use super::{Failure, Session, cases::by_id, output, registers::named};
use clap::{Args, Subcommand};
use okno_client::v1::{self, ComplaintGround, ComplaintOutcome, RequestMeans};

#[derive(Debug, Subcommand)]
pub enum ComplaintCommand {
    /// Register a complaint
    Record {
        #[arg(long)]
        office: String,
        /// Name of the person or organisation that complains
        #[arg(long)]
        complainant: String,
        /// Address to which the answer is sent
        #[arg(long, default_value = "")]
        contact: String,
        /// Ground of the complaint: registration-late, service-late, extra-documents, documents-refused,
        /// service-refused, extra-payment, correction-refused, issue-wrong, suspended, new-demands or other
        #[arg(long, value_parser = ground)]
        ground: i32,
        /// The body, office or person that the complaint is about
        #[arg(long, default_value = "")]
        against: String,
        #[arg(long)]
        text: String,
        /// Id or number of the case that the complaint concerns
        #[arg(long, default_value = "")]
        case: String,
        /// Date of registration; defaults to today
        #[arg(long, default_value = "")]
        day: String,
    },
    /// Decide a complaint, or forward it; for the office's head
    End {
        /// Id of the complaint
        complaint: String,
        /// Outcome: upheld, partly-upheld, rejected, unanswered or forwarded
        #[arg(long, value_parser = outcome)]
        outcome: i32,
        /// Text of the answer to the complainant
        #[arg(long)]
        answer: String,
        /// Outgoing number of the answer
        #[arg(long, default_value = "")]
        reference: String,
        /// Date of the decision; defaults to today
        #[arg(long, default_value = "")]
        day: String,
        /// The body to which the complaint is forwarded
        #[arg(long, default_value = "")]
        to: String,
    },
    /// Show a complaint by its id
    Show { complaint: String },
    /// List an office's complaints in order of registration
    List {
        #[command(flatten)]
        period: Period,
        /// List only complaints that are not decided yet
        #[arg(long)]
        open: bool,
    },
    /// Count complaints by ground and outcome
    Count(Period),
}

#[derive(Debug, Args)]
pub struct Period {
    #[arg(long)]
    office: String,
    /// Earliest registration date to include
    #[arg(long, default_value = "")]
    from: String,
    /// Latest registration date to include
    #[arg(long, default_value = "")]
    to: String,
}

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

impl From<Way> for v1::RequestWay {
    fn from(Way { by, number, person, phone, day }: Way) -> Self {
        Self { means: by, number, person, phone, day }
    }
}

const GROUND: &str = "COMPLAINT_GROUND_";
const OUTCOME: &str = "COMPLAINT_OUTCOME_";
const MEANS: &str = "REQUEST_MEANS_";

fn ground(text: &str) -> Result<i32, String> {
    named(text, GROUND, |n| Some(ComplaintGround::try_from(n).ok()?.as_str_name()))
}

fn outcome(text: &str) -> Result<i32, String> {
    named(text, OUTCOME, |n| Some(ComplaintOutcome::try_from(n).ok()?.as_str_name()))
}

fn means(text: &str) -> Result<i32, String> {
    named(text, MEANS, |n| Some(RequestMeans::try_from(n).ok()?.as_str_name()))
}

fn due(deadline: Option<&v1::Deadline>) -> String {
    deadline.map_or_else(
        || "no calendar".to_owned(),
        |last| format!("{}{}", last.date, if last.passed { " overdue" } else { "" }),
    )
}

fn state(complaint: &v1::Complaint) -> String {
    match complaint.outcome() {
        ComplaintOutcome::Unspecified => "open".to_owned(),
        outcome => output::plain(outcome.as_str_name(), OUTCOME),
    }
}

/// Formats how a request or answer was delivered as one line. Returns an empty string for `None`.
pub fn way(way: Option<&v1::RequestWay>) -> String {
    let Some(way) = way else { return String::new() };
    let means = output::plain(way.means().as_str_name(), MEANS);
    let parts = [&means, &way.day, &way.number, &way.person, &way.phone].map(String::as_str);
    parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(", ")
}

pub async fn complaint(session: &Session, command: ComplaintCommand) -> Result<(), Failure> {
    let (format, meta, read) = (session.format, session.meta(), session.read());
    match command {
        ComplaintCommand::Record { office, complainant, contact, ground, against, text, case, day } => {
            let request = v1::RecordComplaintRequest {
                meta,
                office,
                complainant,
                contact,
                ground,
                against,
                text,
                case,
                registered_on: day,
            };
            output::print(format, &session.call(request).await?, |r| {
                format!("complaint {} has the id {}", r.number, r.complaint_id)
            });
        }
        ComplaintCommand::End { complaint, outcome, answer, reference, day, to } => {
            session.ask("Record the decision? It cannot be changed.")?;
            let request = v1::EndComplaintRequest {
                meta,
                complaint_id: complaint,
                outcome,
                answer,
                reference,
                forwarded_to: to,
                ended_on: day,
            };
            output::print(format, &session.call(request).await?, |_| "the decision is recorded".to_owned());
        }
        ComplaintCommand::Show { complaint } => {
            let response = session.call(v1::GetComplaintRequest { read, complaint_id: complaint }).await?;
            output::print(format, &response, |r| {
                let one = r.complaint.clone().unwrap_or_default();
                output::facts([
                    ("number", one.number.clone()),
                    ("state", state(&one)),
                    ("ground", output::plain(one.ground().as_str_name(), GROUND)),
                    ("office", one.office),
                    ("registered", one.registered_on),
                    ("due", due(one.deadline.as_ref())),
                    ("complainant", one.complainant),
                    ("contact", one.contact),
                    ("against", one.against),
                    ("case", one.case_number),
                    ("text", one.text),
                    ("ended", one.ended_on),
                    ("forwarded to", one.forwarded_to),
                    ("answer", one.answer),
                    ("outgoing number", one.reference),
                ])
            });
        }
        ComplaintCommand::List { period: Period { office, from, to }, open } => {
            let request = v1::ListComplaintsRequest {
                read,
                office,
                from,
                to,
                open_only: open,
                page_size: 200,
                page_token: String::new(),
            };
            output::print(format, &every_page!(session, request, complaints), |r| {
                let rows = r.complaints.iter().map(|one| {
                    let ground = output::plain(one.ground().as_str_name(), GROUND);
                    [
                        one.number.clone(),
                        one.registered_on.clone(),
                        one.complainant.clone(),
                        ground,
                        due(one.deadline.as_ref()),
                        state(one),
                        one.complaint_id.clone(),
                    ]
                });
                output::table(["NUMBER", "REGISTERED", "WHO", "GROUND", "DUE", "STATE", "ID"], rows)
            });
        }
        ComplaintCommand::Count(Period { office, from, to }) => {
            output::print(
                format,
                &session.call(v1::GetComplaintCountsRequest { read, office, from, to }).await?,
                |r| {
                    let rows = r.grounds.iter().chain(&r.all).map(|one| {
                        let counts = [
                            0,
                            one.registered,
                            one.open,
                            one.upheld,
                            one.partly_upheld,
                            one.rejected,
                            one.unanswered,
                            one.forwarded,
                            one.overdue,
                        ];
                        let mut row = counts.map(|count| count.to_string());
                        row[0] = if one.ground == 0 {
                            "all".to_owned()
                        } else {
                            output::plain(one.ground().as_str_name(), GROUND)
                        };
                        row
                    });
                    output::table(
                        [
                            "GROUND",
                            "REGISTERED",
                            "OPEN",
                            "UPHELD",
                            "PARTLY",
                            "REJECTED",
                            "UNANSWERED",
                            "FORWARDED",
                            "OVERDUE",
                        ],
                        rows,
                    )
                },
            );
        }
    }
    Ok(())
}

pub async fn request(session: &Session, command: RequestCommand) -> Result<(), Failure> {
    let (format, meta, read) = (session.format, session.meta(), session.read());
    match command {
        RequestCommand::Send { case, authority, subject, way } => {
            let (case_id, way) = (by_id(session, case).await?, Some(way.into()));
            let response =
                session.call(v1::RecordRequestRequest { meta, case_id, authority, subject, way }).await?;
            output::print(format, &response, |r| format!("request {}", r.number));
        }
        RequestCommand::Answer { case, request: number, answer, way } => {
            let (case_id, way) = (by_id(session, case).await?, Some(way.into()));
            let response =
                session.call(v1::RecordAnswerRequest { meta, case_id, number, answer, way }).await?;
            output::print(format, &response, |_| format!("request {number} is answered"));
        }
        RequestCommand::Waiting { office } => {
            let request =
                v1::ListWaitingRequestsRequest { read, office, page_size: 200, page_token: String::new() };
            output::print(format, &every_page!(session, request, requests), |r| {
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
