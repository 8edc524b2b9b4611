//! `oknoctl transfer`, for transfer registers and the document sets sent to authorities, and `oknoctl inbox`,
//! for an office's electronic applications.

use crate::cli::{
    Failure, Session,
    casework::cases,
    output::{self, enum_name, key_values, table, timestamp},
};
use clap::Subcommand;
use okno_client::v1::{
    self, CaseOutcome, TransferPurpose,
    review_application_request::{AskForPapers, Refuse, Verdict},
};

#[derive(Debug, Subcommand)]
pub enum TransferCommand {
    /// List the cases that can be added to a register, with any documents missing from their sets
    Ready {
        #[arg(long)]
        office: String,
        /// Code of an authority; defaults to all
        #[arg(long, default_value = "")]
        authority: String,
        /// List unclaimed results instead
        #[arg(long)]
        unclaimed: bool,
        /// List instead the results that are collected in another office
        #[arg(long, conflicts_with = "unclaimed")]
        for_offices: bool,
    },
    /// Open a register for an authority or for another office
    Open {
        #[arg(required_unless_present = "to_office")]
        authority: Option<String>,
        /// Send the paper to this office instead of an authority
        #[arg(long, value_name = "OFFICE", conflicts_with_all = ["authority", "unclaimed"])]
        to_office: Option<String>,
        #[arg(long)]
        office: String,
        /// Open a register for returning unclaimed results
        #[arg(long)]
        unclaimed: bool,
    },
    /// Add a case to a register
    Add {
        /// Id of the register (OFFICE:NUMBER), as shown by list
        transfer: String,
        /// Case id, or the case number on the receipt
        case: String,
        /// Reason for sending the case although its document set is incomplete
        #[arg(long, default_value = "")]
        reason: String,
    },
    /// Remove a case from a register that is still open, or take back paper that did not reach another office
    Remove { transfer: String, case: String },
    /// Print a register and store the sheet with it as a file
    Print { transfer: String },
    /// Record that both parties have signed the printed register
    HandOver {
        transfer: String,
        /// Name of the person who signed for the office
        #[arg(long, value_name = "NAME")]
        given_by: String,
        /// Name of the person who signed for the authority, or of the courier
        #[arg(long, value_name = "NAME")]
        taken_by: String,
    },
    /// Attach the scan of the signed sheet to a register
    Attach {
        transfer: String,
        /// Id of an uploaded file
        file: String,
        #[arg(long, default_value = "")]
        name: String,
    },
    /// Record that a result or a refusal has come back for a case
    CheckOff {
        /// Case id, or the case number on the receipt
        case: String,
        /// Id of the register; defaults to the one on which the case was sent
        #[arg(long, default_value = "")]
        transfer: String,
        /// Record a refusal, with the authority's reason
        #[arg(long, value_name = "REASON")]
        refusal: Option<String>,
        /// Number and date of the result or the refusal
        #[arg(long, default_value = "")]
        reference: String,
        /// Also mark the case as ready for issue
        #[arg(long)]
        ready: bool,
    },
    /// Record that a case's paper has arrived from another office
    Receive {
        /// Id of the sender's register, as shown by list --incoming
        transfer: String,
        /// Case id, or the case number on the receipt
        case: String,
        /// Also mark a result that is collected here as ready for issue
        #[arg(long)]
        ready: bool,
    },
    /// Cancel a register that has not been handed over
    Cancel { transfer: String },
    /// Show a register with its cases, and which of them are still with the authority
    Show { transfer: String },
    /// List an office's registers, newest first
    List {
        #[arg(long)]
        office: String,
        /// List only registers that are open or still have cases with the authority
        #[arg(long)]
        unfinished: bool,
        /// List the registers that are on their way to this office
        #[arg(long, conflicts_with = "unfinished")]
        incoming: bool,
        #[arg(long, default_value_t = 100)]
        limit: u32,
    },
    /// Show the documents of a case that go to the authority, and any that are missing
    Set { case: String },
    /// Send a case's document set through an integration channel
    Send {
        case: String,
        /// Code of the outbound request; defaults to the service's first one for document sets
        #[arg(long, default_value = "")]
        ask: String,
        /// Reason for sending the set although it is incomplete
        #[arg(long, default_value = "")]
        reason: String,
    },
}

#[derive(Debug, Subcommand)]
pub enum InboxCommand {
    /// List the applications waiting for an officer; accept them like any other draft
    List {
        #[arg(long)]
        office: String,
    },
    /// Request documents from the applicant
    Ask {
        case: String,
        /// The documents requested, as the applicant will read it
        what: String,
        /// Last day for submitting the documents
        #[arg(long, value_name = "DATE")]
        until: String,
    },
    /// Refuse an application and close it
    Refuse { case: String, reason: String },
}

const fn purpose(unclaimed: bool, between_offices: bool) -> i32 {
    (match (unclaimed, between_offices) {
        (_, true) => TransferPurpose::Office,
        (true, false) => TransferPurpose::Unclaimed,
        (false, false) => TransferPurpose::Sets,
    }) as i32
}

pub async fn transfer(session: &Session, command: TransferCommand) -> Result<(), Failure> {
    let (format, meta, read) = (session.format, session.meta(), session.read());
    // Every command responds with the register's resulting state, so one macro calls and prints.
    macro_rules! told {
        ($request:expr) => {
            output::print(format, &session.call($request).await?, |r| details(r.transfer.as_ref()))
        };
    }
    match command {
        TransferCommand::Ready { office, authority, unclaimed, for_offices } => {
            let purpose = purpose(unclaimed, for_offices);
            let request = v1::ListReadyCasesRequest {
                read,
                office,
                authority,
                purpose,
                page_size: 200,
                ..Default::default()
            };
            output::print(format, &session.list(request).await?, |r| {
                let rows = r.cases.iter().map(|ready| {
                    let case = ready.case.clone().unwrap_or_default();
                    let issuer =
                        case.location.filter(|_| for_offices).map(|location| location.issuing_office);
                    [
                        case.number,
                        issuer.unwrap_or_else(|| ready.authority.clone()),
                        case.service,
                        case.applicant,
                        gaps(&ready.gaps),
                    ]
                });
                table(
                    [
                        "CASE",
                        if for_offices { "OFFICE" } else { "AUTHORITY" },
                        "SERVICE",
                        "APPLICANT",
                        "LACKING",
                    ],
                    rows,
                )
            });
        }
        TransferCommand::Open { authority, to_office, office, unclaimed } => {
            let purpose = purpose(unclaimed, to_office.is_some());
            let (authority, to_office) = (authority.unwrap_or_default(), to_office.unwrap_or_default());
            told!(v1::OpenTransferRequest { meta, office, authority, purpose, to_office });
        }
        TransferCommand::Add { transfer, case, reason } => {
            told!(v1::AddToTransferRequest { meta, transfer_id: transfer, case, reason, check_tasks: false });
        }
        TransferCommand::Remove { transfer, case } => {
            told!(v1::RemoveFromTransferRequest { meta, transfer_id: transfer, case, left_behind: false });
        }
        TransferCommand::Print { transfer } => {
            told!(v1::PrintTransferRequest { meta, transfer_id: transfer })
        }
        TransferCommand::HandOver { transfer, given_by, taken_by } => {
            session
                .confirm(&format!("Register {transfer} is marked as handed over; this cannot be undone."))?;
            told!(v1::HandOverTransferRequest {
                meta,
                transfer_id: transfer,
                given_by,
                taken_by,
                check_tasks: false
            });
        }
        TransferCommand::Attach { transfer, file, name } => {
            told!(v1::AttachTransferScanRequest { meta, transfer_id: transfer, file_id: file, name });
        }
        TransferCommand::CheckOff { case, transfer, refusal, reference, ready } => {
            let outcome = if refusal.is_some() { CaseOutcome::Refusal } else { CaseOutcome::Result };
            told!(v1::CheckOffCaseRequest {
                meta,
                transfer_id: transfer,
                case,
                outcome: outcome.into(),
                reason: refusal.unwrap_or_default(),
                reference,
                make_ready: ready,
                without_register: false,
            });
        }
        TransferCommand::Receive { transfer: transfer_id, case, ready: make_ready } => {
            told!(v1::CheckOffCaseRequest { meta, transfer_id, case, make_ready, ..Default::default() });
        }
        TransferCommand::Cancel { transfer } => {
            told!(v1::CancelTransferRequest { meta, transfer_id: transfer })
        }
        TransferCommand::Show { transfer } => told!(v1::GetTransferRequest { read, transfer_id: transfer }),
        TransferCommand::List { office, unfinished, incoming, limit } => {
            let request = v1::ListTransfersRequest {
                read,
                office,
                unfinished,
                incoming,
                page_size: 100,
                ..Default::default()
            };
            output::print(format, &session.list_at_most(request, limit).await?, transfers_table);
        }
        TransferCommand::Set { case } => {
            let case_id = cases::resolve_case_id(session, case).await?;
            output::print(format, &session.call(v1::GetDocumentSetRequest { read, case_id }).await?, set);
        }
        TransferCommand::Send { case, ask, reason } => {
            let case_id = cases::resolve_case_id(session, case).await?;
            let response = session.call(v1::SendDocumentSetRequest { meta, case_id, ask, reason }).await?;
            output::print(format, &response, |r| format!("sent as ask {}", r.asking));
        }
    }
    Ok(())
}

pub async fn inbox(session: &Session, command: InboxCommand) -> Result<(), Failure> {
    let (case, verdict, done) = match command {
        InboxCommand::List { office } => {
            let request =
                v1::ListInboxRequest { read: session.read(), office, page_size: 200, ..Default::default() };
            output::print(session.format, &session.list(request).await?, inbox_table);
            return Ok(());
        }
        InboxCommand::Ask { case, what, until } => {
            (case, Verdict::AskForPapers(AskForPapers { what, until }), "papers are asked for")
        }
        InboxCommand::Refuse { case, reason } => {
            session.confirm(&format!("Application {case} is refused and closed; this cannot be undone."))?;
            (case, Verdict::Refuse(Refuse { reason }), "refused")
        }
    };
    let case_id = cases::resolve_case_id(session, case).await?;
    let request = v1::ReviewApplicationRequest { meta: session.meta(), case_id, verdict: Some(verdict) };
    output::print(session.format, &session.call(request).await?, |_| done.to_owned());
    Ok(())
}

fn gaps(gaps: &[v1::SetGap]) -> String {
    gaps.iter().map(|gap| format!("{} ({})", gap.kind, gap.lack)).collect::<Vec<_>>().join(", ")
}

fn state(transfer: &v1::Transfer) -> String {
    enum_name(transfer.state().as_str_name(), "TRANSFER_STATE_")
}

fn details(transfer: Option<&v1::Transfer>) -> String {
    let Some(transfer) = transfer else { return String::new() };
    let scans: Vec<_> = transfer.scans.iter().map(|scan| scan.id.as_str()).collect();
    let told = [
        ("register", transfer.transfer_id.clone()),
        ("number", transfer.number.clone()),
        ("authority", transfer.authority.clone()),
        ("to office", transfer.to_office.clone()),
        ("purpose", enum_name(transfer.purpose().as_str_name(), "TRANSFER_PURPOSE_")),
        ("state", state(transfer) + if transfer.settled { "" } else { "; some cases have yet to answer" }),
        ("cases", format!("{}, {} of them out", transfer.cases, transfer.out)),
        ("sheet", transfer.print.as_ref().map(|file| file.id.clone()).unwrap_or_default()),
        ("handed over", timestamp(transfer.handed_over_at.as_ref())),
        ("given by", transfer.given_by.clone()),
        ("taken by", transfer.taken_by.clone()),
        ("scans", scans.join(", ")),
    ];
    let head = key_values(told.into_iter().filter(|(_, value)| !value.is_empty()));
    if transfer.lines.is_empty() {
        return head;
    }
    let rows = transfer.lines.iter().map(|line| {
        let case = line.case.clone().unwrap_or_default();
        let state = enum_name(line.state().as_str_name(), "TRANSFER_LINE_STATE_");
        let due = line.authority_deadline.clone().unwrap_or_default().date;
        [case.number, case.applicant, state, timestamp(line.since.as_ref()), due, line.reason.clone()]
    });
    format!("{head}\n\n{}", table(["CASE", "APPLICANT", "STATE", "SINCE", "DUE", "INCOMPLETE"], rows))
}

fn transfers_table(response: &v1::ListTransfersResponse) -> String {
    let rows = response.transfers.iter().map(|one| {
        [
            one.transfer_id.clone(),
            if one.to_office.is_empty() { one.authority.clone() } else { one.to_office.clone() },
            enum_name(one.purpose().as_str_name(), "TRANSFER_PURPOSE_"),
            state(one),
            one.cases.to_string(),
            one.out.to_string(),
            timestamp(one.handed_over_at.as_ref()),
        ]
    });
    table(["REGISTER", "AUTHORITY", "PURPOSE", "STATE", "CASES", "OUT", "HANDED OVER"], rows)
}

fn set(response: &v1::GetDocumentSetResponse) -> String {
    let told = [
        ("authority", response.authority.clone()),
        ("lacking on paper", gaps(&response.paper_gaps)),
        ("lacking for a channel", gaps(&response.channel_gaps)),
        ("asks", response.asks.join(", ")),
        ("register", response.transfer_id.clone()),
        ("sending", response.sending.clone()),
        ("reason", response.reason.clone()),
    ];
    let rows = response.documents.iter().map(|one| {
        let signatures: usize = one.files.iter().map(|file| file.signatures.len()).sum();
        let form = enum_name(one.form().as_str_name(), "DOCUMENT_FORM_");
        [one.number.to_string(), one.kind.clone(), form, one.files.len().to_string(), signatures.to_string()]
    });
    let head = key_values(told.into_iter().filter(|(_, value)| !value.is_empty()));
    format!("{head}\n\n{}", table(["DOCUMENT", "KIND", "FORM", "FILES", "SIGNATURES"], rows))
}

fn inbox_table(response: &v1::ListInboxResponse) -> String {
    let rows = response.entries.iter().map(|entry| {
        let case = entry.case.clone().unwrap_or_default();
        let status = match &entry.review {
            None => "new".to_owned(),
            Some(review) if review.papers_came => "papers came".to_owned(),
            Some(review) => format!("papers until {}", review.until),
        };
        let from = entry.opened_by.clone().unwrap_or_default().id;
        [case.case_id, case.service, case.applicant, from, timestamp(case.opened_at.as_ref()), status]
    });
    table(["CASE", "SERVICE", "APPLICANT", "FROM", "CAME", "STANDS"], rows)
}
