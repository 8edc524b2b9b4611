//! Transfer registers and sets (`oknoctl transfer`), and the office's inbox (`oknoctl inbox`).

use super::{
    Failure, Session, cases,
    output::{self, facts, moment, plain, table},
};
use clap::Subcommand;
use okno_client::v1::{
    self, CaseOutcome, TransferPurpose,
    review_application_request::{AskForPapers, Refuse, Verdict},
};

#[derive(Debug, Subcommand)]
pub enum TransferCommand {
    /// Cases that can go on a register, with what their sets lack
    Ready {
        #[arg(long)]
        office: String,
        /// Code of an authority; without it, for any
        #[arg(long, default_value = "")]
        authority: String,
        /// Results that nobody came for
        #[arg(long)]
        unclaimed: bool,
    },
    /// Begin a register for an authority
    Open {
        authority: String,
        #[arg(long)]
        office: String,
        /// A register of results that nobody came for
        #[arg(long)]
        unclaimed: bool,
    },
    /// Put a case on a register
    Add {
        /// OFFICE:NUMBER, as list shows it
        transfer: String,
        /// Its id, or the number on the receipt
        case: String,
        /// Why it goes though its set is incomplete
        #[arg(long, default_value = "")]
        reason: String,
    },
    /// Take a case off a register that is still open
    Remove { transfer: String, case: String },
    /// Print a register; the sheet is a file that is kept with it
    Print { transfer: String },
    /// Both sides have signed the printed register
    HandOver {
        transfer: String,
        /// Who signed for the office
        #[arg(long, value_name = "NAME")]
        given_by: String,
        /// Who signed for the authority
        #[arg(long, value_name = "NAME")]
        taken_by: String,
    },
    /// Keep the scan of the signed sheet with a register
    Attach {
        transfer: String,
        /// Id of an uploaded file
        file: String,
        #[arg(long, default_value = "")]
        name: String,
    },
    /// A result has come back for a case, or a refusal
    CheckOff {
        /// Its id, or the number on the receipt
        case: String,
        /// Without it: the register that the case went on
        #[arg(long, default_value = "")]
        transfer: String,
        /// The authority refuses, for this reason
        #[arg(long, value_name = "REASON")]
        refusal: Option<String>,
        /// Number and date of the result or the refusal
        #[arg(long, default_value = "")]
        reference: String,
        /// Make the case ready for issue at once
        #[arg(long)]
        ready: bool,
    },
    /// Give up a register that was not handed over
    Cancel { transfer: String },
    /// A register with its cases, and what is still out
    Show { transfer: String },
    /// Registers of an office, the newest first
    List {
        #[arg(long)]
        office: String,
        /// Only those that are open or have something out
        #[arg(long)]
        unfinished: bool,
        #[arg(long, default_value_t = 100)]
        limit: u32,
    },
    /// What of a case goes to the authority, and what is lacking
    Set { case: String },
    /// Send the set of a case through a channel
    Send {
        case: String,
        /// Code of the ask; without it, the service's first for sets
        #[arg(long, default_value = "")]
        ask: String,
        /// Why it goes though it is incomplete
        #[arg(long, default_value = "")]
        reason: String,
    },
}

#[derive(Debug, Subcommand)]
pub enum InboxCommand {
    /// Applications that wait for an officer; they are accepted as any draft
    List {
        #[arg(long)]
        office: String,
    },
    /// Ask the applicant for papers
    Ask {
        case: String,
        /// As the applicant will read it
        what: String,
        /// The last day
        #[arg(long, value_name = "DATE")]
        until: String,
    },
    /// Refuse an application; it is closed
    Refuse { case: String, reason: String },
}

const fn purpose(unclaimed: bool) -> i32 {
    (if unclaimed { TransferPurpose::Unclaimed } else { TransferPurpose::Sets }) as i32
}

pub async fn transfer(session: &Session, command: TransferCommand) -> Result<(), Failure> {
    let (format, meta, read) = (session.format, session.meta(), session.read());
    // Every command is answered with the register as it stands then.
    macro_rules! told {
        ($request:expr) => {
            output::print(format, &session.call($request).await?, |r| shown(r.transfer.as_ref()))
        };
    }
    match command {
        TransferCommand::Ready { office, authority, unclaimed } => {
            let purpose = purpose(unclaimed);
            let request = v1::ListReadyCasesRequest {
                read,
                office,
                authority,
                purpose,
                page_size: 200,
                ..Default::default()
            };
            output::print(format, &every_page!(session, request, cases), |r| {
                let rows = r.cases.iter().map(|ready| {
                    let case = ready.case.clone().unwrap_or_default();
                    [case.number, ready.authority.clone(), case.service, case.applicant, gaps(&ready.gaps)]
                });
                table(["CASE", "AUTHORITY", "SERVICE", "APPLICANT", "LACKING"], rows)
            });
        }
        TransferCommand::Open { authority, office, unclaimed } => {
            told!(v1::OpenTransferRequest { meta, office, authority, purpose: purpose(unclaimed) });
        }
        TransferCommand::Add { transfer, case, reason } => {
            told!(v1::AddToTransferRequest { meta, transfer_id: transfer, case, reason });
        }
        TransferCommand::Remove { transfer, case } => {
            told!(v1::RemoveFromTransferRequest { meta, transfer_id: transfer, case });
        }
        TransferCommand::Print { transfer } => {
            told!(v1::PrintTransferRequest { meta, transfer_id: transfer })
        }
        TransferCommand::HandOver { transfer, given_by, taken_by } => {
            session.ask(&format!("Register {transfer} is marked as handed over; this cannot be undone."))?;
            told!(v1::HandOverTransferRequest { meta, transfer_id: transfer, given_by, taken_by });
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
            });
        }
        TransferCommand::Cancel { transfer } => {
            told!(v1::CancelTransferRequest { meta, transfer_id: transfer })
        }
        TransferCommand::Show { transfer } => told!(v1::GetTransferRequest { read, transfer_id: transfer }),
        TransferCommand::List { office, unfinished, limit } => {
            let request =
                v1::ListTransfersRequest { read, office, unfinished, page_size: 100, ..Default::default() };
            output::print(format, &every_page!(session, request, transfers, at_most limit), listed);
        }
        TransferCommand::Set { case } => {
            let case_id = cases::by_id(session, case).await?;
            output::print(format, &session.call(v1::GetDocumentSetRequest { read, case_id }).await?, set);
        }
        TransferCommand::Send { case, ask, reason } => {
            let case_id = cases::by_id(session, case).await?;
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
            output::print(session.format, &every_page!(session, request, entries), waiting);
            return Ok(());
        }
        InboxCommand::Ask { case, what, until } => {
            (case, Verdict::AskForPapers(AskForPapers { what, until }), "papers are asked for")
        }
        InboxCommand::Refuse { case, reason } => {
            session.ask(&format!("Application {case} is refused and closed; this cannot be undone."))?;
            (case, Verdict::Refuse(Refuse { reason }), "refused")
        }
    };
    let case_id = cases::by_id(session, case).await?;
    let request = v1::ReviewApplicationRequest { meta: session.meta(), case_id, verdict: Some(verdict) };
    output::print(session.format, &session.call(request).await?, |_| done.to_owned());
    Ok(())
}

fn gaps(gaps: &[v1::SetGap]) -> String {
    gaps.iter().map(|gap| format!("{} ({})", gap.kind, gap.lack)).collect::<Vec<_>>().join(", ")
}

fn state(transfer: &v1::Transfer) -> String {
    plain(transfer.state().as_str_name(), "TRANSFER_STATE_")
}

fn shown(transfer: Option<&v1::Transfer>) -> String {
    let Some(transfer) = transfer else { return String::new() };
    let scans: Vec<_> = transfer.scans.iter().map(|scan| scan.id.as_str()).collect();
    let told = [
        ("register", transfer.transfer_id.clone()),
        ("number", transfer.number.clone()),
        ("authority", transfer.authority.clone()),
        ("purpose", plain(transfer.purpose().as_str_name(), "TRANSFER_PURPOSE_")),
        ("state", state(transfer) + if transfer.settled { "" } else { "; some cases have yet to answer" }),
        ("cases", format!("{}, {} of them out", transfer.cases, transfer.out)),
        ("sheet", transfer.print.as_ref().map(|file| file.id.clone()).unwrap_or_default()),
        ("handed over", moment(transfer.handed_over_at.as_ref())),
        ("given by", transfer.given_by.clone()),
        ("taken by", transfer.taken_by.clone()),
        ("scans", scans.join(", ")),
    ];
    let head = facts(told.into_iter().filter(|(_, value)| !value.is_empty()));
    if transfer.lines.is_empty() {
        return head;
    }
    let rows = transfer.lines.iter().map(|line| {
        let case = line.case.clone().unwrap_or_default();
        let state = plain(line.state().as_str_name(), "TRANSFER_LINE_STATE_");
        let due = line.authority_deadline.clone().unwrap_or_default().date;
        [case.number, case.applicant, state, moment(line.since.as_ref()), due, line.reason.clone()]
    });
    format!("{head}\n\n{}", table(["CASE", "APPLICANT", "STATE", "SINCE", "DUE", "INCOMPLETE"], rows))
}

fn listed(response: &v1::ListTransfersResponse) -> String {
    let rows = response.transfers.iter().map(|one| {
        [
            one.transfer_id.clone(),
            one.authority.clone(),
            plain(one.purpose().as_str_name(), "TRANSFER_PURPOSE_"),
            state(one),
            one.cases.to_string(),
            one.out.to_string(),
            moment(one.handed_over_at.as_ref()),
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
        let form = plain(one.form().as_str_name(), "DOCUMENT_FORM_");
        [one.number.to_string(), one.kind.clone(), form, one.files.len().to_string(), signatures.to_string()]
    });
    let head = facts(told.into_iter().filter(|(_, value)| !value.is_empty()));
    format!("{head}\n\n{}", table(["DOCUMENT", "KIND", "FORM", "FILES", "SIGNATURES"], rows))
}

fn waiting(response: &v1::ListInboxResponse) -> String {
    let rows = response.entries.iter().map(|entry| {
        let case = entry.case.clone().unwrap_or_default();
        let stands = match &entry.review {
            None => "new".to_owned(),
            Some(review) if review.papers_came => "papers came".to_owned(),
            Some(review) => format!("papers until {}", review.until),
        };
        let from = entry.opened_by.clone().unwrap_or_default().id;
        [case.case_id, case.service, case.applicant, from, moment(case.opened_at.as_ref()), stands]
    });
    table(["CASE", "SERVICE", "APPLICANT", "FROM", "CAME", "STANDS"], rows)
}
