//! The `oknoctl queue` subcommands that open and close an office's windows and end its day.

use super::ticket_ref;
use crate::cli::{
    Failure, Session, attend,
    output::{self, enum_name, table},
};
use clap::{Args, Subcommand};
use okno_client::v1::{
    CloseDayRequest, CloseWindowRequest, Desk, ListDesksRequest, OpenWindowRequest, StartBreakRequest,
};

#[derive(Debug, Subcommand)]
pub enum WindowCommand {
    /// List an office's windows with their current visitors
    Windows {
        #[arg(long)]
        office: String,
    },
    /// Open a window, or end its break
    OpenWindow(WindowArgs),
    /// Close a window
    CloseWindow {
        #[command(flatten)]
        at: WindowArgs,
        /// Number of the ticket at the window, which returns to the head of the queue; for a head
        #[arg(long, value_name = "TICKET")]
        return_ticket: Option<String>,
    },
    /// Start a break, which ends when its time is up or when the window calls the next visitor
    Break {
        #[command(flatten)]
        at: WindowArgs,
        #[arg(long)]
        minutes: u32,
    },
    /// Act as a window's workstation, holding its lease until interrupted
    Attend(attend::AttendArgs),
    /// End an office's day early; for its head
    CloseDay {
        #[arg(long)]
        office: String,
    },
}

#[derive(Debug, Args)]
pub struct WindowArgs {
    #[arg(long)]
    office: String,
    #[arg(long)]
    window: String,
}

pub async fn run(session: &Session, command: WindowCommand) -> Result<(), Failure> {
    let meta = session.meta();
    match command {
        WindowCommand::Windows { office } => {
            let request = ListDesksRequest { read: session.read(), office, window: String::new() };
            let response = session.call(request).await?;
            output::print(session.format, &response, |r| desks(&r.desks));
        }
        WindowCommand::OpenWindow(WindowArgs { office, window }) => {
            let response = session.call(OpenWindowRequest { meta, office, window }).await?;
            output::print(session.format, &response, |r| desks(r.desk.as_slice()));
        }
        WindowCommand::CloseWindow { at: WindowArgs { office, window }, return_ticket } => {
            let returned_ticket = match return_ticket {
                Some(number) => Some(ticket_ref(session, &office, number, None).await?),
                None => None,
            };
            let response = session.call(CloseWindowRequest { meta, office, window, returned_ticket }).await?;
            output::print(session.format, &response, |r| desks(r.desk.as_slice()));
        }
        WindowCommand::Break { at: WindowArgs { office, window }, minutes } => {
            let response = session.call(StartBreakRequest { meta, office, window, minutes }).await?;
            output::print(session.format, &response, |r| desks(r.desk.as_slice()));
        }
        WindowCommand::Attend(args) => attend::run(session, args).await?,
        WindowCommand::CloseDay { office } => {
            let response = session.call(CloseDayRequest { meta, office: office.clone() }).await?;
            output::print(session.format, &response, |r| {
                let hindered = output::conflict_warning(r.hindered_bookings, &office);
                format!("the day is over; {} tickets get their final state within seconds{hindered}", r.left)
            });
        }
    }
    Ok(())
}

fn desks(desks: &[Desk]) -> String {
    table(["WINDOW", "STATE", "ATTENDED", "OFFICER", "TICKET"], desks.iter().map(row))
}

fn row(desk: &Desk) -> [String; 5] {
    let attended = match (desk.unattended, desk.attached) {
        (true, _) => "lost",
        (false, true) => "yes",
        (false, false) => "",
    };
    let ticket = desk.ticket.as_ref().map(|ticket| {
        format!("{} {}", ticket.number, enum_name(ticket.state().as_str_name(), "TICKET_STATE_"))
    });
    [
        desk.window.clone(),
        enum_name(desk.state().as_str_name(), "DESK_STATE_"),
        attended.to_owned(),
        desk.officer.clone(),
        ticket.unwrap_or_default(),
    ]
}
