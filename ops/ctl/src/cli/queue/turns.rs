//! The `oknoctl queue` subcommands that move a ticket through its life cycle, from the call to the end of the
//! visit.

use super::ticket_ref;
use crate::cli::{
    Failure, Session,
    output::{self, enum_name},
};
use clap::{Args, Subcommand};
use okno_client::v1::{
    BeginServiceRequest, BindTicketRequest, CallAgainRequest, CallNextRequest, CallNumberRequest,
    FinishServiceRequest, LeaveQueueRequest, PutOffTicketRequest, RedirectTicketRequest, ReturnTicketRequest,
    SetTicketNoteRequest, Ticket, TicketRef, VisitOutcome, redirect_ticket_request::To,
};

#[derive(Debug, Subcommand)]
pub enum TurnCommand {
    /// Call the next visitor to a window, or call a given ticket out of turn
    Call {
        /// Number of the ticket, e.g. А015; defaults to the next in the queue
        ticket: Option<String>,
        /// Day on which the ticket was issued; defaults to the latest ticket with that number
        #[arg(long, requires = "ticket", value_name = "YYYY-MM-DD")]
        day: Option<String>,
        #[arg(long)]
        office: String,
        #[arg(long)]
        window: String,
    },
    /// Repeat the call for a window's current visitor
    CallAgain(TurnArgs),
    /// Record that the called visitor has come to the window
    Begin(TurnArgs),
    /// Finish the visit
    Finish {
        #[command(flatten)]
        turn: TurnArgs,
        /// The called visitor did not come
        #[arg(long)]
        no_show: bool,
    },
    /// Put the called visitor off; the ticket returns to the queue automatically
    PutOff {
        #[command(flatten)]
        turn: TurnArgs,
        /// Minutes after which the ticket returns
        #[arg(long)]
        minutes: u32,
    },
    /// Send a window's visitor to another window or service; the ticket keeps its number and place
    Redirect {
        #[command(flatten)]
        turn: TurnArgs,
        /// The only window that may then call the visitor
        #[arg(long, value_name = "WINDOW", required_unless_present = "to_service")]
        to_window: Option<String>,
        /// Code of the new service; any window that serves it may call the visitor
        #[arg(long, value_name = "SERVICE", conflicts_with = "to_window")]
        to_service: Option<String>,
    },
    /// Let only one window call a waiting visitor
    Bind {
        #[command(flatten)]
        ticket: TicketArgs,
        /// The window that may call the visitor; omit it to allow any window again
        #[arg(long, default_value = "")]
        window: String,
    },
    /// Return the called visitor to the queue, at the position given by their arrival time
    Return(TurnArgs),
    /// Record that the visitor left without being served
    Leave(TicketArgs),
    /// Set a note for office staff on a waiting ticket, such as "with a pram"
    Note {
        /// Number of the ticket, e.g. А015
        ticket: String,
        /// Text of the note: at most 200 characters, without names; omit it to remove the note
        #[arg(default_value = "")]
        note: String,
        /// Day on which the ticket was issued; defaults to the latest ticket with that number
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
    /// Day on which the ticket was issued; defaults to the latest ticket with that number
    #[arg(long, value_name = "YYYY-MM-DD")]
    day: Option<String>,
    #[arg(long)]
    office: String,
}

impl TicketArgs {
    /// Resolves the arguments to the office's code and a reference to the ticket.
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

/// Calls a method that returns a ticket, and prints the ticket's new state.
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
            moved!(session, ReturnTicketRequest { meta, office, ticket, window, no_show: false });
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
        enum_name(ticket.state().as_str_name(), "TICKET_STATE_")
    )
}
