//! What happens to a visitor's ticket, from the call to the end of the visit.

use super::ticket_ref;
use crate::cli::{
    Failure, Session,
    output::{self, plain},
};
use clap::{Args, Subcommand};
use okno_client::v1::{
    BeginServiceRequest, BindTicketRequest, CallAgainRequest, CallNextRequest, CallNumberRequest,
    FinishServiceRequest, LeaveQueueRequest, PutOffTicketRequest, RedirectTicketRequest, ReturnTicketRequest,
    SetTicketNoteRequest, Ticket, TicketRef, VisitOutcome, redirect_ticket_request::To,
};

#[derive(Debug, Subcommand)]
pub enum TurnCommand {
    /// Call the next visitor to a window, or the one with this number out of turn
    Call {
        /// Number of the ticket, e.g. А015; the next in turn unless given
        ticket: Option<String>,
        /// Day of the ticket; the latest one of that number unless given
        #[arg(long, requires = "ticket", value_name = "YYYY-MM-DD")]
        day: Option<String>,
        #[arg(long)]
        office: String,
        #[arg(long)]
        window: String,
    },
    /// Call the visitor of a window once more
    CallAgain(TurnArgs),
    /// The called visitor has come
    Begin(TurnArgs),
    /// Done with the visitor
    Finish {
        #[command(flatten)]
        turn: TurnArgs,
        /// The called visitor did not come
        #[arg(long)]
        no_show: bool,
    },
    /// Put the called visitor off: the ticket comes back by itself
    PutOff {
        #[command(flatten)]
        turn: TurnArgs,
        /// After so many minutes
        #[arg(long)]
        minutes: u32,
    },
    /// Send the visitor of a window on; number and place stay
    Redirect {
        #[command(flatten)]
        turn: TurnArgs,
        /// Only this window calls the visitor then
        #[arg(long, value_name = "WINDOW", required_unless_present = "to_service")]
        to_window: Option<String>,
        /// Code of a service: any window that serves it
        #[arg(long, value_name = "SERVICE", conflicts_with = "to_window")]
        to_service: Option<String>,
    },
    /// Let only one window call a waiting visitor
    Bind {
        #[command(flatten)]
        ticket: TicketArgs,
        /// Any window again unless given
        #[arg(long, default_value = "")]
        window: String,
    },
    /// Put the called visitor back into the queue, in the place by arrival
    Return(TurnArgs),
    /// The visitor left without service
    Leave(TicketArgs),
    /// Write a note for the office's people on a waiting ticket, such as "with a pram"
    Note {
        /// Number of the ticket, e.g. А015
        ticket: String,
        /// At most 200 characters, without names; left out, the note is removed
        #[arg(default_value = "")]
        note: String,
        /// Day of the ticket; the latest one of that number unless given
        #[arg(long, value_name = "YYYY-MM-DD")]
        day: Option<String>,
        #[arg(long)]
        office: String,
    },
}

#[derive(Debug, Args)]
pub struct TicketArgs {
    /// Number of the ticket, e.g. А015
    ticket: String,
    /// Day of the ticket; the latest one of that number unless given
    #[arg(long, value_name = "YYYY-MM-DD")]
    day: Option<String>,
    #[arg(long)]
    office: String,
}

impl TicketArgs {
    /// The office, and its ticket.
    async fn find(self, session: &Session) -> Result<(String, Option<TicketRef>), Failure> {
        let ticket = ticket_ref(session, &self.office, self.ticket, self.day).await?;
        Ok((self.office, Some(ticket)))
    }
}

#[derive(Debug, Args)]
pub struct TurnArgs {
    #[command(flatten)]
    ticket: TicketArgs,
    #[arg(long)]
    window: String,
}

/// Calls a method that answers with the ticket, and says how it stands.
macro_rules! moved {
    ($session:ident, $request:expr) => {{
        let response = $session.call($request).await?;
        output::print($session.format, &response, |r| line(r.ticket.as_ref()));
    }};
}

pub async fn run(session: &Session, command: TurnCommand) -> Result<(), Failure> {
    let meta = session.meta();
    match command {
        TurnCommand::Call { ticket: None, office, window, .. } => {
            moved!(session, CallNextRequest { meta, office, window });
        }
        TurnCommand::Call { ticket: Some(number), day, office, window } => {
            let ticket = Some(ticket_ref(session, &office, number, day).await?);
            moved!(session, CallNumberRequest { meta, office, ticket, window });
        }
        TurnCommand::CallAgain(TurnArgs { ticket, window }) => {
            let (office, ticket) = ticket.find(session).await?;
            moved!(session, CallAgainRequest { meta, office, ticket, window });
        }
        TurnCommand::Begin(TurnArgs { ticket, window }) => {
            let (office, ticket) = ticket.find(session).await?;
            moved!(session, BeginServiceRequest { meta, office, ticket, window });
        }
        TurnCommand::Finish { turn: TurnArgs { ticket, window }, no_show } => {
            let (office, ticket) = ticket.find(session).await?;
            let outcome = if no_show { VisitOutcome::NoShow } else { VisitOutcome::Served }.into();
            moved!(session, FinishServiceRequest { meta, office, ticket, window, outcome });
        }
        TurnCommand::PutOff { turn: TurnArgs { ticket, window }, minutes } => {
            let (office, ticket) = ticket.find(session).await?;
            moved!(session, PutOffTicketRequest { meta, office, ticket, window, minutes });
        }
        TurnCommand::Redirect { turn: TurnArgs { ticket, window }, to_window, to_service } => {
            let (office, ticket) = ticket.find(session).await?;
            let to = to_window.map(To::ToWindow).or(to_service.map(To::ToService));
            moved!(session, RedirectTicketRequest { meta, office, ticket, window, to });
        }
        TurnCommand::Bind { ticket, window } => {
            let (office, ticket) = ticket.find(session).await?;
            moved!(session, BindTicketRequest { meta, office, ticket, window });
        }
        TurnCommand::Return(TurnArgs { ticket, window }) => {
            let (office, ticket) = ticket.find(session).await?;
            moved!(session, ReturnTicketRequest { meta, office, ticket, window });
        }
        TurnCommand::Leave(ticket) => {
            let (office, ticket) = ticket.find(session).await?;
            moved!(session, LeaveQueueRequest { meta, office, ticket });
        }
        TurnCommand::Note { ticket, note, day, office } => {
            let ticket = Some(ticket_ref(session, &office, ticket, day).await?);
            moved!(session, SetTicketNoteRequest { meta, office, ticket, note });
        }
    }
    Ok(())
}

fn line(ticket: Option<&Ticket>) -> String {
    let Some(ticket) = ticket else { return String::new() };
    let window =
        if ticket.window.is_empty() { String::new() } else { format!(" at window {}", ticket.window) };
    let note = if ticket.note.is_empty() { String::new() } else { format!(" ({})", ticket.note) };
    format!(
        "ticket {} of {} is {}{window}{note}",
        ticket.number,
        ticket.day,
        plain(ticket.state().as_str_name(), "TICKET_STATE_")
    )
}
