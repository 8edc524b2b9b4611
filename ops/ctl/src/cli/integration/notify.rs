//! `oknoctl notify`: manages notices to applicants by e-mail, text message and telephone, and the region's
//! notice rules.

use crate::cli::{
    Failure, Session,
    casework::cases,
    output::{self, table, timestamp},
};
use clap::{ArgGroup, Subcommand};
use okno_client::v1::{
    ChooseNoticesRequest, GetNoticeRulesRequest, ListCaseNoticesRequest, ListCaseNoticesResponse,
    LoadNoticeRulesRequest, LoadNoticeRulesResponse,
};
use std::path::PathBuf;

/// The maximum size of a rules file that the cluster accepts.
const FILE_MAX: u64 = 64 * 1024;
const SHIPPED: &str = include_str!("../../../../notices/rules.toml");

#[derive(Debug, Subcommand)]
pub enum NotifyCommand {
    /// Set how the applicant is notified about a case, replacing the previous choice
    #[command(group(ArgGroup::new("where").required(true).multiple(true)))]
    Choose {
        /// Case id, or the case number on the receipt
        case: String,
        /// Send e-mail to this address
        #[arg(long, group = "where")]
        email: Option<String>,
        /// Send text messages to this mobile number
        #[arg(long, group = "where")]
        phone: Option<String>,
        /// Make voice calls to this Russian number
        #[arg(long, group = "where")]
        call: Option<String>,
        /// Set only the addresses of the party with this id, which `case show` lists
        #[arg(long, value_name = "ID")]
        party: Option<u32>,
        /// Send no notices
        #[arg(long, group = "where", conflicts_with_all = ["email", "phone", "call"])]
        none: bool,
    },
    /// List a case's notices with their delivery status and text; the read is logged
    List {
        /// Case id, or the case number on the receipt
        case: String,
    },
    /// Replace the rules file, which defines the triggering events, texts, channels and quiet hours
    Load {
        file: PathBuf,
        /// Validate the file without loading it, and show every text rendered for a sample case
        #[arg(long)]
        dry_run: bool,
    },
    /// Show the rules file currently in effect
    Rules {
        /// Show the built-in rules file instead
        #[arg(long)]
        shipped: bool,
    },
}

pub async fn run(session: &Session, command: NotifyCommand) -> Result<(), Failure> {
    match command {
        NotifyCommand::Choose { case, email, phone, call, party, none } => {
            let case_id = cases::resolve_case_id(session, case).await?;
            let (email, phone) = (email.unwrap_or_default(), phone.unwrap_or_default());
            let response = session
                .call(ChooseNoticesRequest {
                    meta: session.meta(),
                    case_id,
                    email,
                    phone,
                    call: call.unwrap_or_default(),
                    party_id: party.unwrap_or(0),
                })
                .await?;
            let message = if none { "nothing more will be sent" } else { "the choice is kept" };
            output::print(session.format, &response, |_| message.to_owned());
        }
        NotifyCommand::List { case } => {
            let case_id = cases::resolve_case_id(session, case).await?;
            let response = session.call(ListCaseNoticesRequest { read: session.read(), case_id }).await?;
            output::print(session.format, &response, notices_text);
        }
        NotifyCommand::Load { file, dry_run } => {
            let text = okno_settings::read_text(&file, FILE_MAX)
                .map_err(|error| Failure::Usage(format!("{}: {error}", file.display())))?;
            let response =
                session.call(LoadNoticeRulesRequest { meta: session.meta(), text, dry_run }).await?;
            output::print(session.format, &response, |response| load_summary(response, dry_run));
        }
        NotifyCommand::Rules { shipped } => {
            let mut response =
                session.call(GetNoticeRulesRequest { read: session.read(), with_text: true }).await?;
            if shipped {
                SHIPPED.clone_into(&mut response.text);
            }
            output::print(session.format, &response, |response| match response.text.trim_end() {
                "" => {
                    "# No rules are loaded: applicants are told nothing. To begin with: --shipped".to_owned()
                }
                text => text.to_owned(),
            });
        }
    }
    Ok(())
}

fn indented_text(subject: &str, text: &str) -> String {
    let lines = subject.lines().chain(text.lines());
    lines.map(|line| format!("    {line}").trim_end().to_owned()).collect::<Vec<_>>().join("\n")
}

fn load_summary(response: &LoadNoticeRulesResponse, dry_run: bool) -> String {
    let examples = response.examples.iter().filter(|_| dry_run);
    let mut parts: Vec<_> = examples
        .map(|one| format!("{}, {}:\n{}\n", one.occasion, one.way, indented_text(&one.subject, &one.text)))
        .collect();
    let what = match (dry_run, response.changed) {
        (true, _) => "the rules are good; nothing was loaded",
        (false, true) => "the rules are loaded",
        (false, false) => "these rules were there already",
    };
    parts.push(format!("{what}: {} texts", response.examples.len()));
    let missing = response.missing_channels.iter();
    parts
        .extend(missing.map(|code| format!("channel {code} is not installed: its notices fail until it is")));
    parts.join("\n")
}

fn notices_text(response: &ListCaseNoticesResponse) -> String {
    let chosen = response.choice.iter().chain(response.choices.iter().skip(1)).map(|choice| {
        let mut to: Vec<_> =
            [&choice.email, &choice.phone].into_iter().filter(|to| !to.is_empty()).cloned().collect();
        to.extend((!choice.call.is_empty()).then(|| format!("calls to {}", choice.call)));
        to.extend(
            choice.silenced.iter().map(|to| format!("nothing goes to {to} (a block or a withdrawn consent)")),
        );
        let to = if to.is_empty() { "none".to_owned() } else { to.join(", ") };
        let party =
            if choice.party_id == 0 { String::new() } else { format!(" for party {}", choice.party_id) };
        format!("chosen{party}: {to} ({}, {})", timestamp(choice.chosen_at.as_ref()), choice.chosen_by)
    });
    let choice = chosen
        .reduce(|all, next| format!("{all}\n{next}"))
        .unwrap_or_else(|| "the applicant has not chosen".to_owned());
    let rows = response.notices.iter().map(|one| {
        let until = one.waits_until.as_ref().map(|until| format!("until {}", timestamp(Some(until))));
        let why = [until.unwrap_or_default(), one.why.clone(), one.detail.clone()];
        [
            one.number.to_string(),
            one.occasion.clone(),
            if one.way == "call" { format!("call {}", one.to) } else { one.to.clone() },
            if one.delivery.is_empty() {
                one.state.clone()
            } else {
                format!("{} ({})", one.state, one.delivery)
            },
            timestamp(one.state_since.as_ref()),
            why.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(": "),
        ]
    });
    let mut parts = vec![choice, table(["NOTICE", "OCCASION", "TO", "STATE", "SINCE", "WHY"], rows)];
    let sent = response.notices.iter().filter(|one| !one.text.is_empty());
    parts.extend(sent.map(|one| format!("{}:\n{}", one.number, indented_text(&one.subject, &one.text))));
    parts.join("\n\n")
}
