//! `oknoctl queue …`: issues and lists tickets, and shows the board and statistics. The submodules cover
//! ticket transitions, windows, bookings and settings.

mod bookings;
mod hours;
mod settings;
mod turns;
mod windows;

use super::{
    Failure, Session,
    output::{self, enum_name, table, timestamp},
};
use bookings::BookingCommand;
use clap::{Args, Subcommand, ValueEnum};
use okno_client::{
    BoardWatch, QueueWatch, read_error, tickets,
    v1::{
        BoardEntry, BookingHindrance, GetQueueStatisticsRequest, ListConsultationsRequest,
        ListTicketsRequest, ListTicketsResponse, QueueTally, RecordConsultationRequest, TakeTicketRequest,
        Ticket, TicketRef, TicketState, VisitPurpose, WatchBoardRequest, WatchQueueRequest,
        WatchQueueResponse,
    },
};
use settings::SettingsCommand;
use turns::TurnCommand;
use windows::WindowCommand;

#[derive(Debug, Subcommand)]
pub enum QueueCommand {
    /// Take a ticket
    Ticket {
        #[arg(long)]
        office: String,
        #[arg(long, value_enum, default_value_t = Purpose::Apply)]
        purpose: Purpose,
        /// Code of the service in the catalogue
        #[arg(long, default_value = "")]
        service: String,
        /// Category of citizens with calling priority
        #[arg(long, default_value = "")]
        category: String,
    },
    #[command(flatten)]
    Turn(TurnCommand),
    #[command(flatten)]
    Window(WindowCommand),
    #[command(flatten)]
    Booking(BookingCommand),
    /// Show or change the queue's settings: opening hours, booking, ticket groups
    #[command(subcommand)]
    Settings(SettingsCommand),
    /// Follow the hall's display board, which shows who is called to which window
    Board {
        #[arg(long)]
        office: String,
        /// Exit after this many frames; the first frame is a full snapshot
        #[arg(long)]
        count: Option<u64>,
    },
    /// Record a consultation, with or without a ticket
    Consult {
        #[arg(long)]
        office: String,
        /// Code of the service discussed
        #[arg(long, default_value = "")]
        service: String,
        /// Code of the topic, such as topic-documents
        #[arg(long, default_value = "")]
        topic: String,
        /// How many minutes it took. With a ticket, the default is the time since its service began
        #[arg(long)]
        minutes: Option<u16>,
        /// A note of at most 200 characters, without names
        #[arg(long, default_value = "")]
        note: String,
        /// Window at which the consultation was given
        #[arg(long, default_value = "")]
        window: String,
        /// The visitor's ticket, e.g. А015
        #[arg(long)]
        ticket: Option<String>,
        /// Day on which the ticket was issued; defaults to the latest ticket with that number
        #[arg(long, requires = "ticket", value_name = "YYYY-MM-DD")]
        ticket_day: Option<String>,
    },
    /// List an office's consultations on one day
    Consultations {
        #[arg(long)]
        office: String,
        #[arg(long, value_name = "YYYY-MM-DD")]
        day: String,
    },
    /// List the tickets in an office's queue
    List {
        #[arg(long)]
        office: String,
        /// State to list: waiting, called, in-service, finished, put-off or closed; may be repeated
        #[arg(long = "state", value_parser = state)]
        states: Vec<TicketState>,
    },
    /// Show a period's visit counts, waiting times and service times by hour, service, window and officer
    Statistics {
        #[arg(long)]
        office: String,
        /// First day of the period
        #[arg(long, value_name = "YYYY-MM-DD")]
        from: String,
        /// Last day of the period
        #[arg(long, value_name = "YYYY-MM-DD")]
        to: String,
    },
    /// Export all events of an office's tickets from the journal, one per line
    Export(ExportArgs),
}

impl QueueCommand {
    /// Returns true if the command is meant for directory administrators, who change the settings and review
    /// the bookings that conflict with a change.
    pub fn is_for_admin(&self) -> bool {
        matches!(self, Self::Settings(_) | Self::Booking(BookingCommand::Bookings { hindered: true, .. }))
    }
}

#[derive(Debug, Args)]
pub struct ExportArgs {
    #[arg(long)]
    office: String,
    /// Keep streaming new events, and bookings that have a conflict, until interrupted
    #[arg(long)]
    follow: bool,
    /// Resume after the event with this `resume_token`, as shown by `-o json`
    #[arg(long, default_value = "", value_name = "TOKEN")]
    resume: String,
    /// Exit after this many events
    #[arg(long)]
    count: Option<u64>,
}

/// Resolves a ticket number to a reference. Without `day`, picks the latest ticket with that number in the
/// queue. This host's date cannot be used, because the office may be in another time zone.
pub async fn ticket_ref(
    session: &Session,
    office: &str,
    number: String,
    day: Option<String>,
) -> Result<TicketRef, Failure> {
    if let Some(day) = day {
        return Ok(TicketRef { day, number });
    }
    let all = list(session, office.to_owned(), Vec::new()).await?.tickets;
    latest(&all, &number).map_err(|others| match others[..] {
        [] => Failure::Broken(format!("no ticket {number} in the queue of {office}")),
        _ => Failure::Usage(format!("{number} may be any of {}: type the letter, too", others.join(", "))),
    })
}

/// Returns the latest ticket that matches `number`. If there is no unique match, returns the candidates'
/// numbers.
fn latest<'a>(all: &'a [Ticket], number: &str) -> Result<TicketRef, Vec<&'a str>> {
    let mut found = tickets::find(all, number);
    let day = found.iter().map(|ticket| &ticket.day).max().cloned();
    found.retain(|ticket| Some(&ticket.day) == day.as_ref());
    match found[..] {
        [one] => Ok(TicketRef { day: one.day.clone(), number: one.number.clone() }),
        _ => Err(found.into_iter().map(|ticket| ticket.number.as_str()).collect()),
    }
}

/// Fetches all pages of an office's tickets.
async fn list(
    session: &Session,
    office: String,
    states: Vec<TicketState>,
) -> Result<ListTicketsResponse, Failure> {
    let request = ListTicketsRequest {
        read: session.read(),
        office,
        states: states.into_iter().map(Into::into).collect(),
        page_size: 0,
        page_token: String::new(),
    };
    let response = session.list(request).await?;
    Ok(response)
}

#[derive(Debug, Clone, Copy, ValueEnum)]
pub enum Purpose {
    Apply,
    AskStatus,
    CollectResult,
    Other,
}

impl From<Purpose> for VisitPurpose {
    fn from(purpose: Purpose) -> Self {
        match purpose {
            Purpose::Apply => Self::Apply,
            Purpose::AskStatus => Self::AskStatus,
            Purpose::CollectResult => Self::CollectResult,
            Purpose::Other => Self::Other,
        }
    }
}

fn state(text: &str) -> Result<TicketState, String> {
    TicketState::from_str_name(&format!("TICKET_STATE_{}", text.to_uppercase().replace('-', "_")))
        .filter(|state| *state != TicketState::Unspecified)
        .ok_or_else(|| "expected waiting, called, in-service, finished, put-off or closed".to_owned())
}

pub async fn run(session: &Session, command: QueueCommand) -> Result<(), Failure> {
    match command {
        QueueCommand::Ticket { office, purpose, service, category } => {
            let purpose = VisitPurpose::from(purpose).into();
            let request = TakeTicketRequest { meta: session.meta(), office, purpose, service, category };
            let response = session.call(request).await?;
            output::print(session.format, &response, |r| {
                let ticket = r.ticket.clone().unwrap_or_default();
                format!("ticket {} of {}; {} before it", ticket.number, ticket.day, r.ahead)
            });
        }
        QueueCommand::Turn(command) => turns::run(session, command).await?,
        QueueCommand::Window(command) => windows::run(session, command).await?,
        QueueCommand::Booking(command) => bookings::run(session, command).await?,
        QueueCommand::Settings(command) => settings::run(session, command).await?,
        QueueCommand::Board { office, count } => board(session, office, count).await?,
        QueueCommand::Consult { office, service, topic, minutes, note, window, ticket, ticket_day } => {
            let ticket = match ticket {
                None => None,
                Some(number) => Some(ticket_ref(session, &office, number, ticket_day).await?),
            };
            let meta = session.meta();
            let request = RecordConsultationRequest {
                meta,
                office,
                window,
                ticket,
                service,
                note,
                topic,
                seconds: minutes.map(|minutes| u32::from(minutes) * 60),
            };
            let response = session.call(request).await?;
            output::print(session.format, &response, |r| {
                let number = r.consultation.as_ref().map_or(0, |consultation| consultation.number);
                format!("consultation {number} recorded")
            });
        }
        QueueCommand::Consultations { office, day } => {
            let request = ListConsultationsRequest {
                read: session.read(),
                office,
                day,
                ..ListConsultationsRequest::default()
            };
            let response = session.list(request).await?;
            output::print(session.format, &response, |r| {
                let rows = r.consultations.iter().map(|one| {
                    [
                        one.number.to_string(),
                        timestamp(one.at.as_ref()),
                        one.service.clone(),
                        one.officer.clone(),
                        one.window.clone(),
                        one.ticket.as_ref().map(|ticket| ticket.number.clone()).unwrap_or_default(),
                        one.note.clone(),
                    ]
                });
                table(["NUMBER", "TIME", "SERVICE", "OFFICER", "WINDOW", "TICKET", "NOTE"], rows)
            });
        }
        QueueCommand::List { office, states } => {
            let response = list(session, office, states).await?;
            output::print(session.format, &response, |r| {
                let rows = r.tickets.iter().map(|t| {
                    [
                        t.number.clone(),
                        t.day.clone(),
                        enum_name(t.state().as_str_name(), "TICKET_STATE_"),
                        t.window.clone(),
                        enum_name(t.purpose().as_str_name(), "VISIT_PURPOSE_"),
                        t.service.clone(),
                        if t.priority { t.category.clone() } else { String::new() },
                        timestamp(t.taken_at.as_ref()),
                        t.case_ids.join(" "),
                        t.note.clone(),
                    ]
                });
                let head = [
                    "TICKET", "DAY", "STATE", "WINDOW", "PURPOSE", "SERVICE", "PRIORITY", "TAKEN", "CASES",
                    "NOTE",
                ];
                table(head, rows)
            });
        }
        QueueCommand::Statistics { office, from, to } => {
            let request = GetQueueStatisticsRequest { read: session.read(), office, from, to };
            let response = session.call(request).await?;
            output::print(session.format, &response, |r| {
                let all = r.all.iter().map(|tally| tally_row("all", "", tally));
                let mut rows: Vec<_> = all.collect();
                for (what, tallies) in [
                    ("hour", &r.hours),
                    ("service", &r.services),
                    ("window", &r.windows),
                    ("officer", &r.officers),
                ] {
                    let mut sorted: Vec<_> = tallies.iter().collect();
                    sorted.sort_by_key(|(key, _)| key.as_str());
                    rows.extend(sorted.into_iter().map(|(key, tally)| tally_row(what, key, tally)));
                }
                table(
                    [
                        "BY",
                        "OF",
                        "VISITS",
                        "SERVED",
                        "DID NOT COME",
                        "LEFT",
                        "UNSERVED",
                        "IN NORM",
                        "WAIT",
                        "WAIT P90",
                        "SERVICE",
                        "SERVICE P90",
                        "CONSULTED",
                    ],
                    rows,
                )
            });
        }
        QueueCommand::Export(args) => export(session, args).await?,
    }
    Ok(())
}

/// Prints an office's ticket events. With `--follow`, streams new events and fails over to another node if
/// the connection is lost.
async fn export(session: &Session, args: ExportArgs) -> Result<(), Failure> {
    let request =
        WatchQueueRequest { office: args.office, resume_token: args.resume, ..WatchQueueRequest::default() };
    let mut seen = 0;
    let mut emit = |response: &WatchQueueResponse| {
        seen += u64::from(response.event.is_some() || response.booking.is_some());
        output::print_line(session.format, response, event_line);
        args.count.is_none_or(|count| seen < count)
    };
    if args.follow {
        let mut watch = QueueWatch::new(session.client.clone(), request);
        while emit(&watch.next().await?) {}
        eprintln!("resume with --resume {}", watch.resume_token());
        return Ok(());
    }
    let mut stream = session.client.watch_queue(session.endpoint(), request).await?;
    while let Some(response) = stream.message().await.map_err(|status| read_error(&status))? {
        if !emit(&response) {
            break;
        }
    }
    Ok(())
}

/// Formats a ticket or booking event as one line. Keep-alives appear only in JSON output.
fn event_line(response: &WatchQueueResponse) -> Option<String> {
    if let Some(booking) = &response.booking {
        let name = booking.booking.clone().unwrap_or_default();
        let hindrance = match booking.hindrance() {
            BookingHindrance::Unspecified => "takes place after all".to_owned(),
            hindrance => format!("is hindered: {}", enum_name(hindrance.as_str_name(), "BOOKING_HINDRANCE_")),
        };
        return Some(format!("booking {} of {} {hindrance}", name.code, name.day));
    }
    let event = response.event.as_ref()?;
    let kind = enum_name(event.kind().as_str_name(), "OUTSIDE_KIND_");
    Some(format!("{} {} {kind} {}", timestamp(event.at.as_ref()), event.ticket, event.window))
}

/// Follows the hall's display board, printing one line per change.
async fn board(session: &Session, office: String, count: Option<u64>) -> Result<(), Failure> {
    let request = WatchBoardRequest { read: session.read(), office, after: None };
    let mut watch = BoardWatch::new(session.client.clone(), request);
    let mut seen = 0;
    while count.is_none_or(|count| seen < count) {
        let frame = watch.next().await?;
        seen += 1;
        output::print_line(session.format, &frame, |frame| {
            let line = |entry: &BoardEntry| {
                let number = entry
                    .ticket
                    .as_ref()
                    .filter(|_| entry.outside_number.is_empty())
                    .map_or(&entry.outside_number, |ticket| &ticket.number);
                let state = enum_name(entry.state().as_str_name(), "BOARD_STATE_");
                format!("{} {number} {state} {}", timestamp(entry.at.as_ref()), entry.window)
            };
            let lines: Vec<String> = frame.entries.iter().map(line).collect();
            (!lines.is_empty()).then(|| lines.join("\n"))
        });
    }
    Ok(())
}

fn tally_row(what: &str, key: &str, tally: &QueueTally) -> [String; 13] {
    // Whole seconds are precise enough for visitors' waiting and service times.
    let seconds = |ms: Option<u64>| ms.map_or_else(String::new, |ms| format!("{} s", ms / 1_000));
    let in_norm = if tally.called == 0 {
        String::new()
    } else {
        format!("{} %", u64::from(tally.in_norm) * 100 / u64::from(tally.called))
    };
    [
        what.to_owned(),
        key.to_owned(),
        tally.visits.to_string(),
        tally.served.to_string(),
        tally.did_not_come.to_string(),
        tally.left.to_string(),
        tally.unserved.to_string(),
        in_norm,
        seconds(tally.wait_average_ms),
        seconds(tally.wait_p90_ms),
        seconds(tally.service_average_ms),
        seconds(tally.service_p90_ms),
        tally.consultations.to_string(),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_means_the_latest_ticket_that_has_it() {
        let ticket = |day: &str, number: &str| Ticket {
            day: day.to_owned(),
            number: number.to_owned(),
            ..Ticket::default()
        };
        let all = [ticket("2026-12-22", "Н001"), ticket("2026-12-23", "Н001"), ticket("2026-12-23", "А015")];
        for typed in ["Н001", "H-001", "№ H001", "h1", "1"] {
            let found = latest(&all, typed).expect(typed);
            assert_eq!((found.day.as_str(), found.number.as_str()), ("2026-12-23", "Н001"), "{typed}");
        }
        assert_eq!(latest(&all, "Н002"), Err(Vec::new()));
        let both = [ticket("2026-12-23", "Н015"), ticket("2026-12-23", "А015")];
        assert_eq!(latest(&both, "15"), Err(vec!["Н015", "А015"]));
    }
}
