//! `oknoctl complaint`: records, corrects, ends, prints, lists and counts complaints (R-C16).

use crate::cli::{
    Failure, Session,
    administration::registers::parse_enum,
    documents::{files, forms::OutputArgs},
    output,
};
use clap::{Args, Subcommand};
use okno_client::v1::{self, ComplaintGround, ComplaintOutcome, ComplaintRespondent};
use std::path::PathBuf;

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
        /// Whose act it is: employee, head, centre or authority. All but the first can only be forwarded
        #[arg(long, value_parser = respondent)]
        respondent: Option<i32>,
        #[arg(long)]
        text: String,
        /// Id or number of the case that the complaint concerns
        #[arg(long, default_value = "")]
        case: String,
        /// Date of registration; defaults to today
        #[arg(long, default_value = "")]
        day: String,
    },
    /// Decide a complaint, or forward it; for the office's head and the director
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
        /// For an upheld complaint, the date by which the violation will be remedied
        #[arg(long, default_value = "")]
        remedy_by: String,
    },
    /// Correct a complaint; what is not given stays as it is
    Correct {
        /// Id of the complaint
        complaint: String,
        /// Reason for the correction
        #[arg(long)]
        reason: String,
        /// New name of the complainant
        #[arg(long)]
        complainant: Option<String>,
        /// New address for the answer
        #[arg(long)]
        contact: Option<String>,
        /// New ground, as for `record`
        #[arg(long, value_parser = ground)]
        ground: Option<i32>,
        /// New name of the body or person complained about
        #[arg(long)]
        against: Option<String>,
        /// New respondent, as for `record`
        #[arg(long, value_parser = respondent)]
        respondent: Option<i32>,
        /// New text
        #[arg(long)]
        text: Option<String>,
        /// Id or number of the case; empty for none
        #[arg(long)]
        case: Option<String>,
        /// New date of registration
        #[arg(long)]
        day: Option<String>,
    },
    /// Take a decision back before its answer is sent
    Revoke {
        /// Id of the complaint
        complaint: String,
        /// Reason for the correction
        #[arg(long)]
        reason: String,
    },
    /// Upload files and attach them to a complaint
    Attach {
        /// Id of the complaint
        complaint: String,
        /// Scans or other documents
        #[arg(required = true)]
        paths: Vec<PathBuf>,
    },
    /// Remove a wrong attachment
    Detach {
        /// Id of the complaint
        complaint: String,
        /// Id of the file, as `show` lists it
        file: String,
        /// Reason for the correction
        #[arg(long)]
        reason: String,
    },
    /// Record that the answer was sent to the complainant
    Sent {
        /// Id of the complaint
        complaint: String,
        /// How the answer was sent
        #[arg(long)]
        means: String,
        /// Date of sending; defaults to today
        #[arg(long, default_value = "")]
        day: String,
    },
    /// Render the acknowledgement of a complaint, or the answer
    Print {
        /// Id of the complaint
        complaint: String,
        /// Render the answer
        #[arg(long)]
        answer: bool,
        #[command(flatten)]
        out: OutputArgs,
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
        /// List only complaints that are open or whose answer is not sent yet
        #[arg(long)]
        pending: bool,
    },
    /// Count complaints by ground and outcome
    Count(Period),
}

#[derive(Debug, Args)]
pub struct Period {
    #[arg(long, required_unless_present = "all_offices")]
    office: Option<String>,
    /// Include every office; for the director and auditors
    #[arg(long, conflicts_with = "office")]
    all_offices: bool,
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

fn respondent(text: &str) -> Result<i32, String> {
    parse_enum(text, "COMPLAINT_RESPONDENT_", |n| Some(ComplaintRespondent::try_from(n).ok()?.as_str_name()))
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
        ComplaintCommand::Record {
            office,
            complainant,
            contact,
            ground,
            against,
            respondent,
            text,
            case,
            day,
        } => {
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
                respondent: respondent.unwrap_or_default(),
            };
            output::print(format, &session.call(request).await?, |r| {
                format!("complaint {} has the id {}", r.number, r.complaint_id)
            });
        }
        ComplaintCommand::End { complaint, outcome, answer, reference, day, to, remedy_by } => {
            session.confirm("Record the decision? It is final once the answer is sent.")?;
            let request = v1::EndComplaintRequest {
                meta,
                complaint_id: complaint,
                outcome,
                answer,
                reference,
                forwarded_to: to,
                ended_on: day,
                remedy_by,
            };
            output::print(format, &session.call(request).await?, |_| "the decision is recorded".to_owned());
        }
        ComplaintCommand::Correct {
            complaint,
            reason,
            complainant,
            contact,
            ground,
            against,
            respondent,
            text,
            case,
            day,
        } => {
            let request = v1::CorrectComplaintRequest {
                meta,
                complaint_id: complaint,
                reason,
                complainant,
                contact,
                ground: ground.unwrap_or_default(),
                against,
                text,
                case,
                registered_on: day,
                respondent: respondent.unwrap_or_default(),
                seen_corrections: None,
            };
            output::print(format, &session.call(request).await?, |_| "the complaint is corrected".to_owned());
        }
        ComplaintCommand::Revoke { complaint, reason } => {
            let request = v1::RevokeComplaintDecisionRequest { meta, complaint_id: complaint, reason };
            output::print(format, &session.call(request).await?, |_| {
                "the complaint is open again".to_owned()
            });
        }
        ComplaintCommand::Attach { complaint, paths } => {
            let found =
                session.call(v1::GetComplaintRequest { read, complaint_id: complaint.clone() }).await?;
            let office = found.complaint.unwrap_or_default().office;
            let mut request =
                v1::AttachComplaintFilesRequest { meta, complaint_id: complaint, files: Vec::new() };
            for path in paths {
                let file = files::upload(session, &office, &path).await?;
                request.files.push(v1::NamedFile { id: file.id, name: file.name });
            }
            output::print(format, &session.call(request).await?, |_| "the files are attached".to_owned());
        }
        ComplaintCommand::Detach { complaint, file, reason } => {
            let request = v1::RemoveComplaintFileRequest { meta, complaint_id: complaint, file, reason };
            output::print(format, &session.call(request).await?, |_| "the attachment is removed".to_owned());
        }
        ComplaintCommand::Sent { complaint, means, day } => {
            session.confirm("Record the sending? The decision is final after that.")?;
            let request =
                v1::RecordComplaintAnswerSentRequest { meta, complaint_id: complaint, means, sent_on: day };
            output::print(format, &session.call(request).await?, |_| "the sending is recorded".to_owned());
        }
        ComplaintCommand::Print { complaint, answer, out } => {
            let request = v1::RenderComplaintRequest { read, complaint_id: complaint, answer };
            out.write(session, session.call(request).await?, |response| &mut response.sheet)?;
        }
        ComplaintCommand::Show { complaint } => {
            let response = session.call(v1::GetComplaintRequest { read, complaint_id: complaint }).await?;
            output::print(format, &response, |r| {
                let one = r.complaint.clone().unwrap_or_default();
                let recipient = output::enum_name(one.recipient().as_str_name(), "COMPLAINT_RECIPIENT_");
                let forwarding = one
                    .forwarding_deadline
                    .as_ref()
                    .map(|last| ("must go to", format!("the {recipient} by {}", due(Some(last)))));
                let sending = one.answer_deadline.as_ref().map(|last| ("answer due", due(Some(last))));
                let files =
                    one.attachments.iter().map(|file| ("attachment", format!("{} {}", file.id, file.name)));
                let corrections = r.corrections.iter().map(|one| {
                    ("corrected", format!("{} {}", output::timestamp(one.at.as_ref()), one.reason))
                });
                let facts = [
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
                    ("remedy by", one.remedy_by),
                    ("answer sent", one.sent_on),
                    ("sent by", one.sent_means),
                ];
                output::key_values(
                    facts.into_iter().chain(forwarding).chain(sending).chain(files).chain(corrections),
                )
            });
        }
        ComplaintCommand::List { period: Period { office, all_offices, from, to }, open, pending } => {
            let request = v1::ListComplaintsRequest {
                read,
                office: office.unwrap_or_default(),
                all_offices,
                pending_only: pending,
                from,
                to,
                open_only: open,
                page_size: 200,
                page_token: String::new(),
            };
            output::print(format, &session.list(request).await?, |r| {
                let rows = r.complaints.iter().map(|one| {
                    let ground = output::enum_name(one.ground().as_str_name(), GROUND);
                    [
                        if all_offices {
                            format!("{} {}", one.office, one.number)
                        } else {
                            one.number.clone()
                        },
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
        ComplaintCommand::Count(Period { office, all_offices, from, to }) => {
            output::print(
                format,
                &session
                    .call(v1::GetComplaintCountsRequest {
                        read,
                        office: office.unwrap_or_default(),
                        all_offices,
                        from,
                        to,
                    })
                    .await?,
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
