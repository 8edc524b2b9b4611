//! `oknoctl complaint`: records, ends, lists and counts complaints (R-C16).

use super::{Failure, Session, output, registers::parse_enum};
use clap::{Args, Subcommand};
use okno_client::v1::{self, ComplaintGround, ComplaintOutcome};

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

const GROUND: &str = "COMPLAINT_GROUND_";
const OUTCOME: &str = "COMPLAINT_OUTCOME_";
fn ground(text: &str) -> Result<i32, String> {
    parse_enum(text, GROUND, |n| Some(ComplaintGround::try_from(n).ok()?.as_str_name()))
}

fn outcome(text: &str) -> Result<i32, String> {
    parse_enum(text, OUTCOME, |n| Some(ComplaintOutcome::try_from(n).ok()?.as_str_name()))
}

pub fn due(deadline: Option<&v1::Deadline>) -> String {
    deadline.map_or_else(
        || "no calendar".to_owned(),
        |last| format!("{}{}", last.date, if last.passed { " overdue" } else { "" }),
    )
}

fn state(complaint: &v1::Complaint) -> String {
    match complaint.outcome() {
        ComplaintOutcome::Unspecified => "open".to_owned(),
        outcome => output::enum_name(outcome.as_str_name(), OUTCOME),
    }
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
            session.confirm("Record the decision? It cannot be changed.")?;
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
                output::key_values([
                    ("number", one.number.clone()),
                    ("state", state(&one)),
                    ("ground", output::enum_name(one.ground().as_str_name(), GROUND)),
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
                    let ground = output::enum_name(one.ground().as_str_name(), GROUND);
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
                            output::enum_name(one.ground().as_str_name(), GROUND)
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
