//! A transfer register (реестр передачи, R-C4): a list of cases that go on paper to one authority or
//! to another office, and of what has become of them. Each is an entity `transfer/<office>:<n>`, where `n`
//! numbers the sending office's registers from 1.
//!
//! The register sends orders, and each case decides for itself (`crate::case::handover`). This ensures that a
//! case is on at most one register. The register has a line per case, which stores the case's latest report.
//!
//! Invariants:
//!
//! - A line has at most one order in flight, except that a handover or cancellation order may follow it in
//!   sequence.
//! - A register is handed over only as printed, and with every order answered. After that, no line is added,
//!   and only an erasure removes one.
//! - It holds the files of its print and scans (`crate::file`).

mod decide;
pub mod types;

pub use types::{
    AuthorityResponse, Command, ENTRIES_MAX, Event, HandoverRecord, Keeping, LINE_MAX, LINES_MAX, Line,
    LineStatus, Order, OrderKind, Part, Print, Purpose, Reply, Report, Root, SCANS_MAX,
};

use crate::{
    access,
    directory::Role,
    entity::{Context, Decision, Entity, EntityRef, EventMeta, Kind, PartName, Refusal, Row},
    level,
    message::Message,
    rows::{self, Table},
};
use std::{collections::BTreeMap, sync::Arc};

/// Returns the id of an office's `n`-th transfer register.
pub fn transfer_id(office: &str, n: u32) -> String {
    format!("{office}:{n}")
}

/// Parses a transfer register's id into office and number. Returns `None` if it is invalid.
pub fn parse_id(id: &str) -> Option<(&str, u32)> {
    let (office, n) = id.rsplit_once(':')?;
    let n = n.parse().ok().filter(|n| *n > 0)?;
    crate::validators::code(office, 64).then_some((office, n))
}

/// The state of a transfer register.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum State {
    /// Cases can be added and removed.
    Open,
    /// The register was handed over, and some cases have not come back yet.
    HandedOver,
    Closed,
    Cancelled,
}

impl State {
    pub const fn name(self) -> &'static str {
        match self {
            Self::Open => "open",
            Self::HandedOver => "handed-over",
            Self::Closed => "closed",
            Self::Cancelled => "cancelled",
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Transfer {
    id: Box<str>,
    root: Box<Root>,
    /// The lines, keyed by case id.
    lines: BTreeMap<String, Arc<Line>>,
}

impl Transfer {
    pub fn id(&self) -> &str {
        &self.id
    }

    pub fn office(&self) -> &str {
        parse_id(&self.id).map_or("", |(office, _)| office)
    }

    /// Returns the receiving office of a register between offices.
    pub fn destination(&self) -> Option<&str> {
        (self.root.purpose == Purpose::Office).then_some(&self.root.authority)
    }

    /// Returns the office that gives this command: the receiver checks cases off, and the sender does the rest.
    pub fn acting_office(&self, command: &Command) -> &str {
        self.destination().filter(|_| matches!(command, Command::CheckOff { .. })).unwrap_or(self.office())
    }

    /// Returns the root: the register's state without its lines.
    pub fn head(&self) -> &Root {
        &self.root
    }

    pub fn state(&self) -> State {
        match (&self.root.cancelled, &self.root.handed) {
            (Some(_), _) => State::Cancelled,
            (None, None) => State::Open,
            (None, Some(_)) if self.lines.values().any(|line| line.stands.holds()) => State::HandedOver,
            (None, Some(_)) => State::Closed,
        }
    }

    /// Returns the lines of the cases on the register, in the order added.
    pub fn lines(&self) -> Vec<&Line> {
        let mut lines: Vec<_> =
            self.lines.values().map(Arc::as_ref).filter(|line| line.stands != LineStatus::Off).collect();
        lines.sort_by_key(|line| line.place);
        lines
    }

    /// Returns a case's line, even if the case is no longer on the register.
    pub fn line(&self, case: &str) -> Option<&Line> {
        self.lines.get(case).map(Arc::as_ref)
    }

    /// Returns true if every case has answered its orders.
    pub fn is_settled(&self) -> bool {
        let open = self.state() == State::Open;
        self.lines.values().all(|line| !line.awaited && (open || line.stands != LineStatus::Listed))
    }

    /// Returns the printed sheet, unless a case was added or removed since.
    pub fn print(&self) -> Option<&Print> {
        self.root.print.as_ref().filter(|print| print.revision == self.root.revision)
    }

    fn put(&mut self, line: &Arc<Line>) {
        let was_on = self.line(&line.case).is_some_and(|line| line.stands != LineStatus::Off);
        if self.root.handed.is_none() && was_on != (line.stands != LineStatus::Off) {
            self.root.revision += 1;
        }
        self.root.places_last = self.root.places_last.max(line.place);
        self.lines.insert(line.case.clone(), Arc::clone(line));
    }
}

impl Entity for Transfer {
    const KIND: Kind = Kind::Transfer;
    type Command = Command;
    type Event = Event;
    type Reply = Reply;
    type Root = Root;
    type Part = Part;

    fn empty(id: &str) -> Self {
        Self { id: id.into(), root: Box::default(), lines: BTreeMap::new() }
    }

    fn exists(&self) -> bool {
        self.root.opened.is_some()
    }

    fn decide(&self, command: &Command, context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        self.take_command(command, context)
    }

    fn receive(
        &self,
        source: &EntityRef,
        message: &Message,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        self.take_message(source, message, context.now_ms)
    }

    fn evolve(&mut self, event: &Event, _meta: &EventMeta) {
        match event {
            Event::LinePut(line) => self.put(line),
            Event::Opened { number, authority, purpose, stamp } => {
                *self.root = Root {
                    number: number.clone(),
                    authority: authority.clone(),
                    purpose: *purpose,
                    opened: Some(stamp.clone()),
                    ..Root::default()
                };
            }
            Event::Printed(print) => self.root.print = Some(print.clone()),
            Event::HandedOver(handed) => self.root.handed = Some(handed.clone()),
            Event::ScanAttached(file) => self.root.scans.push(file.clone()),
            Event::Cancelled(stamp) => self.root.cancelled = Some(stamp.clone()),
            Event::KeepingChanged { keeping, sheets } => {
                self.root.keeping.clone_from(keeping);
                if *sheets {
                    (self.root.print, self.root.scans) = Default::default();
                }
            }
            Event::LineErased { case, sheets } => {
                let was_on = self.lines.remove(case).is_some_and(|line| line.stands != LineStatus::Off);
                self.root.revision += u32::from(was_on && self.root.handed.is_none());
                if *sheets {
                    (self.root.print, self.root.scans) = Default::default();
                }
            }
        }
    }

    fn touched(event: &Event) -> Vec<PartName> {
        match event {
            Event::LinePut(line) => vec![format!("line:{}", line.case)],
            Event::LineErased { case, .. } => vec![format!("line:{case}")],
            Event::Opened { .. }
            | Event::Printed(_)
            | Event::HandedOver(_)
            | Event::ScanAttached(_)
            | Event::KeepingChanged { .. }
            | Event::Cancelled(_) => Vec::new(),
        }
    }

    fn level(event: &Event) -> u32 {
        match event {
            Event::ScanAttached(scan) => scan.media.level(),
            Event::Opened { purpose: Purpose::Office, .. } => level::SERVICES,
            Event::Printed(Print { rows: Some(_), .. }) => level::DELIVERIES,
            Event::KeepingChanged { .. } => level::PARTIES,
            Event::LineErased { .. } => level::LIFE_CYCLE,
            _ => level::DOCUMENTS,
        }
    }

    fn root(&self) -> Root {
        (*self.root).clone()
    }

    fn part(&self, name: &str) -> Option<Part> {
        self.lines.get(name.strip_prefix("line:")?).cloned().map(Part::Line)
    }

    fn load(id: &str, root: Root, parts: Vec<(PartName, Part)>) -> Self {
        let lines = parts.into_iter().map(|(_, Part::Line(line))| (line.case.clone(), line)).collect();
        Self { id: id.into(), root: Box::new(root), lines }
    }

    fn rows(&self, part: Option<&str>) -> Vec<Row> {
        let (None, true, Some((office, n))) = (part, self.exists(), parse_id(&self.id)) else {
            return Vec::new();
        };
        let mut found = vec![rows::transfer(Table::TransferByOffice, office, n)];
        if matches!(self.state(), State::Open | State::HandedOver) {
            found.push(rows::transfer(Table::TransferUnfinished, office, n));
        }
        if let (Some(to), Some(handed), State::HandedOver) =
            (self.destination(), &self.root.handed, self.state())
        {
            found.push(rows::transfer_incoming(to, handed.stamp.at_ms));
        }
        found
    }

    fn no_reply() -> Reply {
        Reply::None
    }

    fn authorise(&self, command: &Command, context: &Context<'_>) -> Result<(), Refusal> {
        command.row().check(context)?;
        let is_courier = context.directory.person(&context.origin.principal.id).is_some_and(|person| {
            person.role == Role::Courier && person.offices.iter().any(|own| own == self.office())
        });
        if is_courier && matches!(command, Command::HandOver { .. }) {
            return Ok(());
        }
        access::officer_of(context, self.acting_office(command))
    }
}
