//! `oknoctl channel …`: manages integration channels, their dead letters and their parked inbound messages.

use super::bodies;
use crate::cli::{
    Failure, Session,
    casework::cases,
    output::{self, enum_name, key_values, table, timestamp},
};
use clap::{Args, Subcommand};
use okno_client::v1::{
    AssignLetterRequest, AttachedConnector, ChannelFigures, DiscardDeadLettersRequest, DrainChannelRequest,
    DropLetterRequest, FailedAttempt, GetChannelBodyRequest, InstallModuleRequest, ListChannelsRequest,
    ListDeadLettersRequest, ListDeadLettersResponse, ListParkedLettersRequest, ListParkedLettersResponse,
    PauseChannelRequest, RecheckLettersRequest, RedriveDeadLettersRequest, ResumeChannelRequest,
    ShowChannelRequest, get_channel_body_request::Whose,
};
use std::path::PathBuf;

/// The page size for lists. A backlog holds at most 100,000 messages.
const PAGE_SIZE: u32 = 1_000;
/// The maximum number of dead letters that one call can redrive or discard.
const MOVED_MAX: u32 = 64;
/// The maximum size of a module file, in bytes.
const FILE_MAX: u64 = 256 * 1024;

#[derive(Debug, Subcommand)]
pub enum ChannelCommand {
    /// List all channels with their statistics
    List,
    /// Show a channel's statistics, settings and attached connectors
    Show { channel: String },
    /// Install a module from its file, or update its settings
    Install {
        file: PathBuf,
        /// Validate the file against the cluster without changing anything
        #[arg(long)]
        dry_run: bool,
    },
    /// Stop dispatching messages; new requests are still accepted, and dispatched messages can still be
    /// settled
    Pause {
        channel: String,
        /// Reason for the pause, at most 300 characters
        #[arg(long, default_value = "")]
        reason: String,
    },
    /// Reopen a channel and close its circuit breaker
    Resume { channel: String },
    /// Refuse new requests and dispatch the remaining backlog
    Drain {
        channel: String,
        /// Reason for draining, at most 300 characters
        #[arg(long, default_value = "")]
        reason: String,
    },
    /// List dead letters (messages that exhausted their attempts) with the reason for each
    DeadLetters { channel: String },
    /// Move dead letters to the end of the backlog and reset their attempts
    Redrive(DeadLetterArgs),
    /// Discard dead letters permanently and notify their requesters
    Discard {
        #[command(flatten)]
        which: DeadLetterArgs,
        /// Reason for discarding, shown to the requester
        #[arg(long)]
        reason: String,
    },
    /// List inbound messages that are waiting to be assigned or dropped
    Parked { channel: String },
    /// Ask the connector to check the parked messages again; those that now pass reach their requests
    Recheck { channel: String },
    /// Show the body of an inbound message that no case holds, to decide where it belongs; the read is logged
    Letter {
        channel: String,
        /// Number of the inbound message, as listed by parked
        letter: u64,
        /// Write the raw bytes to this new file
        #[arg(long, value_name = "FILE")]
        out: Option<PathBuf>,
    },
    /// Show a body received with a failed attempt of a message; the read is logged
    Attempt {
        channel: String,
        /// Id of the message, as listed by dead-letters
        message: String,
        /// Number of the body, as listed by dead-letters
        body: u64,
        /// Write the raw bytes to this new file
        #[arg(long, value_name = "FILE")]
        out: Option<PathBuf>,
    },
    /// Assign a parked inbound message to a case
    Assign {
        channel: String,
        /// Number of the inbound message, as listed by parked
        letter: u64,
        /// Case id, or the case number on the receipt
        case: String,
    },
    /// Drop a parked inbound message that belongs to no case
    Drop {
        channel: String,
        /// Number of the inbound message, as listed by parked
        letter: u64,
        #[arg(long)]
        reason: String,
    },
}

#[derive(Debug, Args)]
pub struct DeadLetterArgs {
    channel: String,
    /// Ids of the messages, as listed by dead-letters
    #[arg(required_unless_present = "oldest", conflicts_with = "oldest", num_args = 0..=64)]
    messages: Vec<String>,
    /// Select this many of the oldest dead letters, at most 64
    #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(u32).range(1..=i64::from(MOVED_MAX)))]
    oldest: Option<u32>,
}

pub async fn run(session: &Session, command: ChannelCommand) -> Result<(), Failure> {
    match command {
        ChannelCommand::List => {
            let response = session.call(ListChannelsRequest { read: session.read() }).await?;
            output::print(session.format, &response, |r| list(&r.channels));
        }
        ChannelCommand::Show { channel } => {
            let request = ShowChannelRequest { channel, read: session.read() };
            let response = session.call(request).await?;
            output::print(session.format, &response, |r| {
                let figures = r.figures.as_ref().map(details).unwrap_or_default();
                let attached = if r.connectors.is_empty() {
                    "no connector is attached".to_owned()
                } else {
                    connectors(&r.connectors)
                };
                format!("{figures}\n\n{attached}\n\n{}", r.settings)
            });
        }
        ChannelCommand::Install { file, dry_run } => {
            let usage = |cause: String| Failure::Usage(format!("{}: {cause}", file.display()));
            let text = okno_settings::read_text(&file, FILE_MAX).map_err(|error| usage(error.to_string()))?;
            let path = file.display().to_string();
            let request = InstallModuleRequest { meta: session.meta(), path, text, dry_run };
            let response = session.call(request).await?;
            output::print(session.format, &response, |r| {
                let kinds = format!("{}: {} kinds of data", r.module, r.kinds);
                if !r.module.is_empty() {
                    let done = if dry_run { "can be installed" } else { "are installed" };
                    return format!("{kinds} {done}; {} has settings of version {}", r.channel, r.version);
                }
                if dry_run {
                    return format!(
                        "{} can be installed; its settings are of version {} now",
                        r.channel, r.version
                    );
                }
                format!(
                    "{}: settings of version {}; {} processes put, {} were there already",
                    r.channel, r.version, r.processes_changed, r.processes_unchanged
                )
            });
        }
        ChannelCommand::Pause { channel, reason } => {
            let request = PauseChannelRequest { meta: session.meta(), channel, reason };
            let response = session.call(request).await?;
            output::print(session.format, &response, |r| r.figures.as_ref().map(details).unwrap_or_default());
        }
        ChannelCommand::Resume { channel } => {
            let response = session.call(ResumeChannelRequest { meta: session.meta(), channel }).await?;
            output::print(session.format, &response, |r| r.figures.as_ref().map(details).unwrap_or_default());
        }
        ChannelCommand::Drain { channel, reason } => {
            let request = DrainChannelRequest { meta: session.meta(), channel, reason };
            let response = session.call(request).await?;
            output::print(session.format, &response, |r| {
                format!(
                    "{}\n{} messages are left",
                    r.figures.as_ref().map(details).unwrap_or_default(),
                    r.left
                )
            });
        }
        ChannelCommand::DeadLetters { channel } => {
            let (page_size, page_token) = (PAGE_SIZE, String::new());
            let request = ListDeadLettersRequest { channel, page_size, page_token, read: session.read() };
            let response = session.list(request).await?;
            output::print(session.format, &response, dead_table);
        }
        ChannelCommand::Redrive(DeadLetterArgs { channel, messages, oldest }) => {
            let request = RedriveDeadLettersRequest {
                meta: session.meta(),
                channel,
                message_ids: messages,
                oldest: oldest.unwrap_or_default(),
            };
            let response = session.call(request).await?;
            output::print(session.format, &response, |r| {
                format!("{} dead letters wait again; {} are left", r.moved, r.left)
            });
        }
        ChannelCommand::Discard { which: DeadLetterArgs { channel, messages, oldest }, reason } => {
            session.confirm("These dead letters are given up for good, and whoever asked is told.")?;
            let request = DiscardDeadLettersRequest {
                meta: session.meta(),
                channel,
                message_ids: messages,
                oldest: oldest.unwrap_or_default(),
                reason,
            };
            let response = session.call(request).await?;
            output::print(session.format, &response, |r| {
                format!("{} dead letters were given up; {} are left", r.moved, r.left)
            });
        }
        ChannelCommand::Parked { channel } => {
            let (page_size, page_token) = (PAGE_SIZE, String::new());
            let request = ListParkedLettersRequest { channel, page_size, page_token, read: session.read() };
            let response = session.list(request).await?;
            output::print(session.format, &response, parked_table);
        }
        ChannelCommand::Recheck { channel } => {
            let response = session.call(RecheckLettersRequest { meta: session.meta(), channel }).await?;
            output::print(session.format, &response, |r| {
                format!("{} messages are parked; the connector checks them again within seconds", r.parked)
            });
        }
        ChannelCommand::Letter { channel, letter, out } => {
            let whose = Whose::Letter(letter);
            read_body(session, channel, whose, out).await?;
        }
        ChannelCommand::Attempt { channel, message, body, out } => {
            let whose = Whose::Attempt(FailedAttempt { message_id: message, body });
            read_body(session, channel, whose, out).await?;
        }
        ChannelCommand::Assign { channel, letter, case } => {
            let case_id = cases::resolve_case_id(session, case).await?;
            let request = AssignLetterRequest { meta: session.meta(), channel, number: letter, case_id };
            let response = session.call(request).await?;
            output::print(session.format, &response, |_| "the letter is on its way to the case".to_owned());
        }
        ChannelCommand::Drop { channel, letter, reason } => {
            session.confirm(&format!("Letter {letter} will belong to nobody."))?;
            let request = DropLetterRequest { meta: session.meta(), channel, number: letter, reason };
            let response = session.call(request).await?;
            output::print(session.format, &response, |_| format!("letter {letter} was dropped"));
        }
    }
    Ok(())
}

/// Fetches a body from a channel, and prints it or saves it to `out`.
async fn read_body(
    session: &Session,
    channel: String,
    whose: Whose,
    out: Option<PathBuf>,
) -> Result<(), Failure> {
    let request = GetChannelBodyRequest { channel, whose: Some(whose), read: session.read() };
    let response = session.call(request).await?;
    let sha256 = response.sha256.clone();
    bodies::show(session.format, response, |response| &mut response.body, &sha256, out)
}

fn list(channels: &[ChannelFigures]) -> String {
    let rows = channels.iter().map(|c| {
        [
            c.channel.clone(),
            enum_name(c.mode().as_str_name(), "CHANNEL_MODE_"),
            enum_name(c.breaker().as_str_name(), "BREAKER_STATE_"),
            c.live.to_string(),
            c.out.to_string(),
            c.asking.to_string(),
            c.dead.to_string(),
            c.parked.to_string(),
            timestamp(c.oldest.as_ref()),
            c.title.clone(),
        ]
    });
    table(
        ["CHANNEL", "MODE", "BREAKER", "WAITING", "OUT", "ASKING", "DEAD", "PARKED", "OLDEST", "TITLE"],
        rows,
    )
}

fn details(c: &ChannelFigures) -> String {
    key_values([
        ("channel", format!("{} {}", c.channel, c.title)),
        ("mode", enum_name(c.mode().as_str_name(), "CHANNEL_MODE_")),
        ("reason", c.mode_reason.clone()),
        ("since", timestamp(c.mode_since.as_ref())),
        ("breaker", enum_name(c.breaker().as_str_name(), "BREAKER_STATE_")),
        ("open until", timestamp(c.breaker_until.as_ref())),
        ("messages", c.live.to_string()),
        ("out", c.out.to_string()),
        ("asking others", c.asking.to_string()),
        ("awaiting answers", c.awaiting.to_string()),
        ("dead", c.dead.to_string()),
        ("oldest", timestamp(c.oldest.as_ref())),
        ("letters", format!("{}, of them {} parked", c.letters, c.parked)),
        ("handed out", c.handed_total.to_string()),
        ("failed", c.failed_total.to_string()),
        ("not acknowledged", c.unheard_total.to_string()),
        ("overdue", c.overdue_total.to_string()),
        ("connector gone", c.gone_total.to_string()),
        ("ended", c.ended_total.to_string()),
        ("settings version", c.version.to_string()),
    ])
}

fn connectors(connectors: &[AttachedConnector]) -> String {
    let rows = connectors.iter().map(|c| {
        [
            c.connector.clone(),
            c.instance.clone(),
            c.node_id.to_string(),
            timestamp(c.heard_at.as_ref()),
            c.unacknowledged.to_string(),
            c.working.to_string(),
            c.software.clone(),
        ]
    });
    table(["CONNECTOR", "INSTANCE", "NODE", "HEARD", "UNACKNOWLEDGED", "WORKING", "SOFTWARE"], rows)
}

fn dead_table(response: &ListDeadLettersResponse) -> String {
    let rows = response.letters.iter().map(|l| {
        [
            l.message_id.clone(),
            l.kind.clone(),
            l.attempts.to_string(),
            timestamp(l.accepted_at.as_ref()),
            timestamp(l.buried_at.as_ref()),
            timestamp(l.expires_at.as_ref()),
            l.received.iter().map(|body| body.number.to_string()).collect::<Vec<_>>().join(","),
            l.reason.clone(),
        ]
    });
    table(["MESSAGE", "KIND", "ATTEMPTS", "ACCEPTED", "BURIED", "EXPIRES", "RECEIVED", "REASON"], rows)
}

fn parked_table(response: &ListParkedLettersResponse) -> String {
    let rows = response.letters.iter().map(|l| {
        [
            l.number.to_string(),
            l.outside_id.clone(),
            l.about.clone(),
            l.kind.clone(),
            l.subject.clone(),
            timestamp(l.received_at.as_ref()),
            l.reason.clone(),
        ]
    });
    table(["LETTER", "OUTSIDE ID", "ABOUT", "KIND", "SUBJECT", "RECEIVED", "REASON"], rows)
}
