//! `oknoctl ask`: sends interagency requests to authorities and reads their answers. Each request is of a
//! data kind that an installed module defines; see `docs/administrator/requests.md`.

use super::bodies;
use crate::cli::{
    Failure, Session,
    casework::cases,
    documents::forms::OutputArgs,
    output::{self, key_values, table, timestamp},
};
use clap::Subcommand;
use okno_client::{money::roubles, v1};
use sha2::{Digest as _, Sha256};
use std::path::PathBuf;

#[derive(Debug, Subcommand)]
pub enum AskCommand {
    /// List the data kinds of the installed modules, with their fields
    Kinds,
    /// List the requests that a case needs or can make, with their prefilled fields
    Propose {
        /// Case id, or the case number on the receipt
        case: String,
    },
    /// Send requests; omitted fields are filled in from the case
    Send {
        /// Case id, or the case number on the receipt
        case: String,
        /// Data kinds, each followed by its fields, e.g. gmp.charges-by-uin uin=18810000000000000001
        /// fns.egrul
        #[arg(value_name = "KIND|FIELD=VALUE", required_unless_present = "needed")]
        words: Vec<String>,
        /// Send every needed request that is fully prefilled and not sent yet
        #[arg(long, conflicts_with_all = ["words", "dry_run"])]
        needed: bool,
        /// Position of the applicant that the requests are about, starting at 1
        #[arg(long, default_value_t = 0, hide_default_value = true, conflicts_with = "needed")]
        applicant: u32,
        /// Send each request only after the previous one is answered
        #[arg(long)]
        in_order: bool,
        /// Validate the fields without sending anything
        #[arg(long)]
        dry_run: bool,
    },
    /// Resend an earlier request, or request the next page of its answer
    Again {
        /// Case id, or the case number on the receipt
        case: String,
        number: u32,
        /// Request the next page of the answer
        #[arg(long)]
        next_page: bool,
        /// Stop waiting for its answer first; unanswered requests that were sent together with it are resent too
        #[arg(long, conflicts_with = "next_page")]
        give_up: bool,
    },
    /// List a case's requests with their status
    List {
        /// Case id, or the case number on the receipt
        case: String,
    },
    /// Show a request and its answer; the read is logged
    Show {
        /// Case id, or the case number on the receipt
        case: String,
        number: u32,
        /// The number refers to an unsolicited inbound message instead of a request
        #[arg(long)]
        letter: bool,
        /// Save the message or attachment with this number in the list of files
        #[arg(long, value_name = "N", requires = "out")]
        file: Option<usize>,
        /// New file to save it to
        #[arg(long, value_name = "FILE", requires = "file")]
        out: Option<PathBuf>,
    },
    /// Print the payment document for a charge in an answer, and store it with the case
    Payment {
        /// Case id, or the case number on the receipt
        case: String,
        /// Number of the request whose answer contains the charge
        number: u32,
        uin: String,
        #[command(flatten)]
        out: OutputArgs,
    },
}

pub async fn run(session: &Session, command: AskCommand) -> Result<(), Failure> {
    let (format, read) = (session.format, session.read());
    match command {
        AskCommand::Kinds => {
            output::print(format, &session.call(v1::ListDataKindsRequest { read }).await?, kinds)
        }
        AskCommand::Propose { case } => {
            let case_id = cases::resolve_case_id(session, case).await?;
            output::print(
                format,
                &session.call(v1::ProposeRequestsRequest { read, case_id }).await?,
                proposals,
            );
        }
        AskCommand::Send { case, words, needed, applicant, in_order, dry_run } => {
            let mut requests = requests(&words, applicant)?;
            let case_id = cases::resolve_case_id(session, case).await?;
            if dry_run {
                return check(session, &case_id, requests).await;
            }
            if needed {
                let all = session.call(v1::ProposeRequestsRequest { read, case_id: case_id.clone() }).await?;
                let due =
                    all.proposals.iter().filter(|one| !one.reason.is_empty() && one.ready && one.asked == 0);
                requests.extend(due.filter_map(|one| {
                    let kind = one.kind.as_ref()?.code.clone();
                    Some(v1::KindRequest { kind, applicant: one.applicant, ..Default::default() })
                }));
                if requests.is_empty() {
                    output::print(format, &v1::AskKindsResponse::default(), |_| {
                        "nothing is left to send".to_owned()
                    });
                    return Ok(());
                }
            }
            ask(session, case_id, requests, in_order).await?;
        }
        AskCommand::Again { case, number, give_up: true, .. } => {
            restart(session, cases::resolve_case_id(session, case).await?, number).await?;
        }
        AskCommand::Again { case, number, next_page, give_up: false } => {
            let request = v1::KindRequest { again: number, next_page, ..Default::default() };
            ask(session, cases::resolve_case_id(session, case).await?, vec![request], false).await?;
        }
        AskCommand::List { case } => {
            let case_id = cases::resolve_case_id(session, case).await?;
            output::print(format, &session.call(v1::ListKindRequestsRequest { read, case_id }).await?, list);
        }
        AskCommand::Show { case, number, letter, file, out } => {
            let case_id = cases::resolve_case_id(session, case).await?;
            let response = session.call(v1::GetAnswerRequest { read, case_id, number, letter }).await?;
            let Some(place) = file else {
                output::print(format, &response, answer);
                return Ok(());
            };
            let mut file = response.files.into_iter().nth(place.wrapping_sub(1)).ok_or_else(|| {
                Failure::Usage(format!("--file {place}: the request has no such file; see it without --file"))
            })?;
            if !file.file.is_empty() {
                file.content = session.client.download_file(&file.file).await?.1.into();
            } else if file.content.is_empty() {
                return Err(Failure::Usage(format!(
                    "--file {place}: it was not kept: {}",
                    sanitize(&file.fault)
                )));
            }
            let sha256 = Sha256::digest(&file.content);
            bodies::show(format, file, |file| &mut file.content, &sha256, out)?;
        }
        AskCommand::Payment { case, number, uin, out } => {
            let case_id = cases::resolve_case_id(session, case).await?;
            let request = v1::PrintPaymentDocumentRequest { meta: session.meta(), case_id, number, uin };
            out.write(session, session.call(request).await?, |response| &mut response.sheet)?;
        }
    }
    Ok(())
}

fn requests(words: &[String], applicant: u32) -> Result<Vec<v1::KindRequest>, Failure> {
    let mut requests: Vec<v1::KindRequest> = Vec::new();
    for word in words {
        match (word.split_once('='), requests.last_mut()) {
            (None, _) => {
                requests.push(v1::KindRequest { kind: word.clone(), applicant, ..Default::default() })
            }
            (Some((name, value)), Some(last)) => drop(last.values.insert(name.to_owned(), value.to_owned())),
            (Some(_), None) => {
                return Err(Failure::Usage(format!("{word:?}: expected a kind before its fields")));
            }
        }
    }
    Ok(requests)
}

async fn check(session: &Session, case_id: &str, requests: Vec<v1::KindRequest>) -> Result<(), Failure> {
    let mut good = true;
    for request in requests {
        let kind = request.kind.clone();
        let request = v1::CheckRequestRequest {
            read: session.read(),
            case_id: case_id.to_owned(),
            request: Some(request),
        };
        let checked = session.call(request).await?;
        good &= checked.faults.is_empty();
        output::print(session.format, &checked, |checked| {
            let faults = checked.faults.iter().map(|(name, fault)| (name.as_str(), sanitize(fault)));
            format!("{kind}\n{}{}", rows(&checked.fields), key_values(faults))
        });
    }
    if good { Ok(()) } else { Err(Failure::Broken("a request cannot be sent as it is".to_owned())) }
}

/// Gives up on a request and sends it again. A request that has already ended is just sent again.
async fn restart(session: &Session, case_id: String, number: u32) -> Result<(), Failure> {
    let listed = session.call(v1::ListKindRequestsRequest { read: None, case_id: case_id.clone() }).await?;
    let Some(plan) = okno_client::state::Restart::of(&listed.requests, number) else {
        return ask(session, case_id, vec![v1::KindRequest { again: number, ..Default::default() }], false)
            .await;
    };
    let first = session.preliminary();
    first
        .call(v1::GiveUpAskRequest { meta: first.meta(), case_id: case_id.clone(), asking: plan.asking })
        .await?;
    ask(session, case_id, plan.requests(), plan.sequential).await
}

async fn ask(
    session: &Session,
    case_id: String,
    requests: Vec<v1::KindRequest>,
    sequential: bool,
) -> Result<(), Failure> {
    let response =
        session.call(v1::AskKindsRequest { meta: session.meta(), case_id, requests, sequential }).await?;
    output::print(session.format, &response, |sent| {
        let numbers: Vec<_> = sent.requests.iter().map(u32::to_string).collect();
        format!("ask {}, requests {}; case is {}", sent.asking, numbers.join(", "), sent.state)
    });
    Ok(())
}

/// Replaces control characters with spaces, so that text from an authority cannot manipulate the terminal.
fn sanitize(text: &str) -> String {
    text.replace(char::is_control, " ")
}

fn rows(rows: &[v1::AnswerRow]) -> String {
    let labels: Vec<_> = rows.iter().map(|row| sanitize(&row.label)).collect();
    key_values(labels.iter().zip(rows).map(|(label, row)| (label.as_str(), sanitize(&row.value))))
}

fn kinds(response: &v1::ListDataKindsResponse) -> String {
    let all = response.kinds.iter().map(|kind| {
        let fields =
            kind.fields.iter().map(|one| format!("{}{}", one.name, if one.required { "" } else { "?" }));
        let fields =
            if kind.desk { fields.collect::<Vec<_>>().join(" ") } else { "(not at the desk)".to_owned() };
        [kind.code.clone(), kind.module.clone(), kind.channel.clone(), kind.title.clone(), fields]
    });
    table(["KIND", "MODULE", "CHANNEL", "TITLE", "FIELDS"], all)
}

fn proposals(response: &v1::ProposeRequestsResponse) -> String {
    let all = response.proposals.iter().map(|one| {
        let status = match (one.asked, one.ready) {
            (0, true) => "ready".to_owned(),
            (0, false) => "needs fields".to_owned(),
            (number, _) => format!("asked: {number}"),
        };
        let values: Vec<_> = one.values.iter().map(|(name, value)| format!("{name}={value}")).collect();
        let kind = one.kind.as_ref().map(|kind| kind.code.clone()).unwrap_or_default();
        [kind, one.applicant.to_string(), status, one.reason.clone(), values.join("\n")]
    });
    let by_hand = key_values(response.by_hand.iter().map(|name| ("to be asked by hand", name.clone())));
    format!("{}\n{by_hand}", table(["KIND", "APPLICANT", "STANDS", "NEEDED", "FILLED IN"], all))
        .trim_end()
        .to_owned()
}

fn list(response: &v1::ListKindRequestsResponse) -> String {
    let all = response.requests.iter().map(|one| {
        [
            format!("{}{}", if one.letter { "letter " } else { "" }, one.number),
            one.kind.clone(),
            format!("{} {}", one.state, one.held),
            timestamp(one.ended_at.as_ref().or(one.asked_at.as_ref())),
            sanitize(&one.summary),
        ]
    });
    table(["REQUEST", "KIND", "STATE", "SINCE", "TOLD"], all)
}

fn answer(response: &v1::GetAnswerResponse) -> String {
    let (request, answer) =
        (response.request.clone().unwrap_or_default(), response.answer.clone().unwrap_or_default());
    let note_if = |is: bool, words: &str| if is { words.to_owned() } else { String::new() };
    let mut parts = vec![
        key_values([
            ("kind", format!("{} ({})", request.kind, request.title)),
            ("state", format!("{} {}", request.state, request.held)),
            ("outcome", answer.outcome.clone()),
            ("told", sanitize(if answer.summary.is_empty() { &request.summary } else { &answer.summary })),
            ("signed by", sanitize(&answer.signed_by)),
            ("test", note_if(answer.test, "it answers a test message")),
            ("more", note_if(answer.more, "there is a next page")),
            ("cut", note_if(answer.cut || answer.left_out > 0, "only the message itself has all of it")),
            ("forgotten", note_if(response.forgotten, "its year is over")),
        ]),
        rows(&response.asked),
    ];
    parts.extend(
        answer
            .sections
            .iter()
            .map(|section| format!("{}\n{}", sanitize(&section.title), rows(&section.rows))),
    );
    let parties = |payer: &Option<v1::StatePayer>, payee: &Option<v1::StatePayee>| {
        let (payer, payee) = (payer.clone().unwrap_or_default(), payee.clone().unwrap_or_default());
        (
            sanitize(&format!("{} {}", payer.name, payer.id)),
            sanitize(&format!("{} {} {}", payee.name, payee.inn, payee.account)),
        )
    };
    parts.extend(answer.charges.iter().map(|one| {
        let (payer, payee) = parties(&one.payer, &one.payee);
        key_values([
            ("charge", sanitize(&format!("{} of {}, {}", one.uin, one.date, one.standing))),
            ("amount", format!("{}, to pay {}", roubles(one.amount), roubles(one.to_pay))),
            ("purpose", sanitize(&one.purpose)),
            ("payer", payer),
            ("payee", payee),
        ])
    }));
    parts.extend(answer.payments.iter().map(|one| {
        let (payer, payee) = parties(&one.payer, &one.payee);
        key_values([
            (
                "payment",
                sanitize(&format!("{} of {}{}", one.id, one.date, note_if(one.annulled, ", annulled"))),
            ),
            ("charge", sanitize(&one.uin)),
            ("amount", roubles(one.amount)),
            ("purpose", sanitize(&one.purpose)),
            ("payer", payer),
            ("payee", payee),
        ])
    }));
    if !response.files.is_empty() {
        let files = response.files.iter().zip(1..).map(|(one, place): (_, u32)| {
            [
                place.to_string(),
                one.role.clone(),
                sanitize(&one.name),
                one.size.to_string(),
                sanitize(&one.fault),
            ]
        });
        parts.push(table(["FILE", "IS", "NAME", "BYTES", "FAULT"], files));
    }
    parts.retain(|part| !part.is_empty());
    parts.join("\n\n")
}
