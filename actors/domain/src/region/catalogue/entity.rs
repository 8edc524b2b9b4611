//! The catalogue entity. One load is one command, one commit and one version.
//!
//! Invariants:
//!
//! - Every process refers to a service in the catalogue, and every service to an authority. Every record
//!   satisfies [`super::check`].
//! - A region has calendars only for years that have a national calendar.
//! - The version increases by one with every load that changes anything. Loading existing records changes
//!   nothing, so reloading the shipped files at every start is harmless.
//! - `counted` is the deadline basis with which all open cases were last recalculated. Nodes maintain it.
//! - From feature level 9 on, a changed service is added as a new edition, and no stored service changes. Each
//!   distinct application form is one body, which the commit of its first edition stores.
//! - Records are never removed, because existing cases need them. Setting `active = false` stops new cases.

mod absent;

pub use self::absent::Records;

use super::{
    calendar::DeadlineBasis,
    check::{self, Problem},
    details::ServiceDetails,
    editions::{Edition, Expected, History, region_day},
    model::{Authority, Calendar, CalendarKey, Service},
    process::{GroupSpec, Process},
    publish::Publication,
    register::Definition,
};
use crate::{
    access,
    command::{begins, rows},
    entity::{
        BodyWrite, Context, Decision, Entity, EntityRef, EventMeta, Input, Kind, PartName, Refusal, Row,
        decision_of,
    },
    exchange::Content,
    kinds::KindsModule,
    level,
    message::Message,
    method::Method,
    notice::Rules,
    refusal::{CATALOGUE_EMPTY_LOAD, MESSAGE_UNEXPECTED, TIMER_UNKNOWN, refuse},
    since::Since,
};
use jiff::civil::Date;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, sync::Arc};

/// The records that one load adds or replaces. Records that it does not mention are unchanged.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Load {
    pub authorities: Vec<Arc<Authority>>,
    pub services: Vec<Arc<Service>>,
    pub calendars: Vec<Arc<Calendar>>,
    /// The services' application forms in JSON, by SHA-256. [`Load::add_service`] fills it.
    #[serde(with = "Since::<9>")]
    pub forms: BTreeMap<[u8; 32], Content>,
}

impl Load {
    pub fn is_empty(&self) -> bool {
        self.authorities.is_empty() && self.services.is_empty() && self.calendars.is_empty()
    }

    /// Returns the lowest feature level at which the load can be stored.
    pub fn level(&self) -> u32 {
        let needs = |service: &Service| match service.details.rules[..] {
            _ if service.details.fee.as_ref().is_some_and(|fee| fee.assessed_above.is_some()) => {
                level::LEDGERS
            }
            [_, ..] => level::RULES,
            [] if service.details.signed_decision || service.details.electronic_result => level::RULES,
            [] if !service.details.result_kinds.is_empty() => level::RULES,
            [] if is_plain(service) => level::BASE,
            [] => level::SERVICES,
        };
        let is_extended = |one: &&Arc<Authority>| one.agreement.is_some() || !one.registry_id.is_empty();
        let authorities = self.authorities.iter().filter(is_extended).map(|_| level::RULES);
        self.services.iter().map(|service| needs(service)).chain(authorities).max().unwrap_or(level::BASE)
    }

    /// Returns the load with the agreements and ids that its authorities omit. A service's file repeats its authority's names only.
    fn completed(&self, present: &Catalogue) -> Self {
        let complete = |new: &Arc<Authority>| {
            let mut new = Authority::clone(new);
            if let Some(old) = present.authority(&new.code) {
                new.agreement = new.agreement.or_else(|| old.agreement.clone());
                if new.registry_id.is_empty() {
                    new.registry_id.clone_from(&old.registry_id);
                }
            }
            Arc::new(new)
        };
        Self { authorities: self.authorities.iter().map(complete).collect(), ..self.clone() }
    }

    /// Returns the records as parts, with each kind in the given order and `services` in place of the services.
    fn parts(&self, services: impl IntoIterator<Item = Part>) -> impl Iterator<Item = Part> {
        let authorities = self.authorities.iter().cloned().map(Part::Authority);
        let calendars = self.calendars.iter().cloned().map(Part::Calendar);
        authorities.chain(services).chain(calendars)
    }
}

/// Returns true if the service has nothing that needs feature level 9.
fn is_plain(service: &Service) -> bool {
    service.details == ServiceDetails::default()
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Loads all of the records atomically.
    Load(Load),
    /// Loads modules' processes atomically. Other modules' processes are unchanged.
    LoadProcesses(Vec<Arc<Process>>),
    /// Reserves the codes of processes about to be loaded (`Process::claimed`). It is refused if the load
    /// would be, and guarantees that the load will then succeed.
    ClaimProcesses(Vec<Arc<Process>>),
    /// A node reports that it has recalculated the deadlines of all open cases. Holds the digest of the
    /// calendars and office settings that it used.
    DaysCounted(DeadlineBasis),
    /// Creates or changes a register's definition (R-C12).
    PutRegister(Arc<Definition>),
    /// Replaces the region's rules for notices.
    LoadNotices(Arc<Rules>),
    /// Replaces one module's data kinds. Other modules' kinds are unchanged.
    LoadKinds(Arc<KindsModule>),
    /// Replaces the region's rules for quality ratings.
    LoadMarks(Arc<super::rating::Rules>),
    /// Loads services like [`Command::Load`], unless they have changed since their author read them.
    Publish(Publication),
}

// Loads count as new work: they may be megabytes, and can wait.
rows! { Command {
    Self::Load(_) => begins(&[Method::LoadCatalogue]),
    Self::LoadProcesses(_) => begins(&[Method::InstallModule]),
    Self::ClaimProcesses(_) => begins(&[Method::InstallModule]),
    Self::DaysCounted(_) => begins(&[]).since(level::CALENDARS),
    Self::PutRegister(_) => begins(&[Method::PutRegister]).since(level::DOCUMENTS),
    Self::LoadNotices(_) => begins(&[Method::LoadNoticeRules]).since(level::DOCUMENTS),
    Self::LoadKinds(_) => begins(&[Method::InstallModule]).since(level::STATE),
    Self::LoadMarks(_) => begins(&[Method::LoadMarkRules]).since(level::STATE),
    Self::Publish(_) => begins(&[Method::PublishServices]).since(level::SERVICES),
} }

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Event {
    /// A record was added or replaced. The event holds the part as stored, so a commit shares their bytes.
    Put(Part),
    /// A load is complete. This is always the last event of its commit.
    Loaded { version: u64 },
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Reply {
    Loaded {
        /// The catalogue's version after the load.
        version: u64,
        /// The number of records that the load added or replaced.
        changed: u32,
        /// The number of records in the load that were already present.
        unchanged: u32,
    },
    Nothing,
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Root {
    pub version: u64,
    /// When the latest version was loaded.
    pub loaded_ms: i64,
    /// The principal that loaded the latest version, as `kind/id`.
    pub loaded_by: String,
}

/// A catalogue record, stored as a part named `authority:<code>`, `service:<code>`, `calendar:<year>`,
/// `calendar:<year>:<region>`, `process:<service>:<module>`, `register:<code>` or `counted:`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Part {
    Authority(Arc<Authority>),
    Service(Arc<Service>),
    Calendar(Arc<Calendar>),
    Process(Arc<Process>),
    Counted(DeadlineBasis),
    Register(Arc<Definition>),
    /// The rules for notices, named `notices:`.
    Notices(Arc<Rules>),
    /// A module's data kinds, named `kinds:<module>`.
    Kinds(Arc<KindsModule>),
    /// The rules for quality ratings, named `marks:`.
    Marks(Arc<super::rating::Rules>),
    /// An edition of a service, named `edition:<code>:<number>`. [`Part::Service`] is edition 0.
    Edition(Edition),
}

impl Part {
    pub fn name(&self) -> PartName {
        match self {
            Part::Authority(authority) => format!("authority:{}", authority.code),
            Part::Service(service) => format!("service:{}", service.code),
            Part::Calendar(calendar) => format!("calendar:{}", calendar.key()),
            Part::Process(process) => format!("process:{}:{}", process.service, process.module),
            Part::Counted(_) => "counted:".to_owned(),
            Part::Register(register) => format!("register:{}", register.code),
            Part::Notices(_) => "notices:".to_owned(),
            Part::Kinds(module) => format!("kinds:{}", module.code),
            Part::Marks(_) => "marks:".to_owned(),
            Part::Edition(Edition { service, .. }) => {
                format!("edition:{}:{:04}", service.code, service.details.edition)
            }
        }
    }
}

/// The loaded catalogue. Records are reference-counted, so it is cheap to clone for speculative state and for
/// readers.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Catalogue {
    root: Root,
    authorities: BTreeMap<String, Arc<Authority>>,
    services: BTreeMap<String, History>,
    /// The body numbers of the stored application forms, by SHA-256.
    forms: BTreeMap<[u8; 32], u64>,
    calendars: BTreeMap<CalendarKey, Arc<Calendar>>,
    /// The processes, keyed by service and module.
    processes: BTreeMap<(String, String), Arc<Process>>,
    counted: Option<DeadlineBasis>,
    registers: BTreeMap<String, Arc<Definition>>,
    notices: Option<Arc<Rules>>,
    kinds: BTreeMap<String, Arc<KindsModule>>,
    marks: Option<Arc<super::rating::Rules>>,
}

impl Catalogue {
    /// Builds a catalogue from an initial load, for tests and tools that run without a cluster. A service
    /// is edition 1 if it needs feature level 9, and edition 0 otherwise.
    pub fn of(load: &Load) -> Result<Self, Vec<Problem>> {
        let problems = check::load(load, &Catalogue::default());
        if !problems.is_empty() {
            return Err(problems);
        }
        let mut catalogue = Catalogue::default();
        let (plain, others): (Vec<_>, Vec<_>) = load.services.iter().cloned().partition(|one| is_plain(one));
        let editions = catalogue.numbered(others.iter().map(Arc::as_ref), Date::ZERO);
        for part in load.parts(plain.into_iter().map(Part::Service).chain(editions)) {
            catalogue.put(part);
        }
        catalogue.root.version = 1;
        Ok(catalogue)
    }

    /// Returns the version, which increases with every load that changes anything. It is 0 before the first
    /// load.
    pub fn version(&self) -> u64 {
        self.root.version
    }

    /// Returns when the current version was loaded, in replicated time, and by whom.
    pub fn loaded(&self) -> (i64, &str) {
        (self.root.loaded_ms, &self.root.loaded_by)
    }

    /// Returns a service's latest edition, which may not be in force yet. It suits checks of a code and labels.
    /// New work needs [`Catalogue::offered`], and a case needs its own [`Catalogue::edition`].
    pub fn service(&self, code: &str) -> Option<&Service> {
        self.services.get(code)?.latest()
    }

    /// Returns the latest edition of every service, ordered by code.
    pub fn services(&self) -> impl Iterator<Item = &Service> {
        self.histories().filter_map(History::latest)
    }

    pub(super) fn history(&self, code: &str) -> Option<&History> {
        self.services.get(code)
    }

    pub(super) fn histories(&self) -> impl Iterator<Item = &History> {
        self.services.values()
    }

    /// Returns the body number of the stored form with this digest.
    pub(super) fn form_number(&self, sha256: &[u8; 32]) -> Option<u64> {
        self.forms.get(sha256).copied()
    }

    pub(super) fn form_count(&self) -> usize {
        self.forms.len()
    }

    pub fn authority(&self, code: &str) -> Option<&Authority> {
        self.authorities.get(code).map(Arc::as_ref)
    }

    /// Returns all authorities, ordered by code.
    pub fn authorities(&self) -> impl Iterator<Item = &Authority> {
        self.authorities.values().map(Arc::as_ref)
    }

    /// Returns a region's calendar for a year, or the national one if `region` is empty.
    pub fn calendar(&self, year: i16, region: &str) -> Option<&Calendar> {
        let key = CalendarKey { region: region.to_owned(), year };
        self.calendars.get(&key).map(Arc::as_ref)
    }

    /// Returns all calendars: the national ones by year, then the regional ones.
    pub fn calendars(&self) -> impl Iterator<Item = &Calendar> {
        self.calendars.values().map(Arc::as_ref)
    }

    /// Returns the processes that modules have added to a service, ordered by module.
    pub fn processes_of(&self, service: &str) -> impl Iterator<Item = &Process> {
        let from = (service.to_owned(), String::new());
        let until = from.0.clone();
        self.processes
            .range(from..)
            .take_while(move |(key, _)| key.0 == until)
            .map(|(_, process)| process.as_ref())
    }

    /// Returns all processes, ordered by service and module.
    pub fn processes(&self) -> impl Iterator<Item = &Process> {
        self.processes.values().map(Arc::as_ref)
    }

    /// Returns the request groups that a case of this service may or must send.
    pub fn request_groups_of(&self, service: &str) -> impl Iterator<Item = &GroupSpec> {
        self.processes_of(service).flat_map(|process| &process.asks)
    }

    pub fn register(&self, code: &str) -> Option<&Definition> {
        self.registers.get(code).map(Arc::as_ref)
    }

    /// Returns all register definitions, ordered by code.
    pub fn registers(&self) -> impl Iterator<Item = &Definition> {
        self.registers.values().map(Arc::as_ref)
    }

    /// Returns the open registers in which a result of this service creates an entry.
    pub fn fed_by(&self, service: &str) -> impl Iterator<Item = &Definition> {
        self.registers().filter(move |register| !register.closed && register.is_fed_by(service))
    }

    /// Returns the digest of the calendars and office settings with which all open cases were last
    /// recalculated. If it differs from [`Catalogue::deadline_basis`], they must be recalculated again.
    pub fn recounted_basis(&self) -> Option<DeadlineBasis> {
        self.counted
    }

    /// Returns true if the region confirms telephone numbers by text message.
    pub fn sends_codes(&self) -> bool {
        use crate::notice::{Method, Occasion};
        self.notice_rules().is_some_and(|rules| rules.of(Occasion::BookingCode, Method::Sms).is_some())
    }

    /// Returns the rules for notifying applicants. Without them, no notices are sent.
    pub fn notice_rules(&self) -> Option<&Rules> {
        self.notices.as_deref()
    }

    /// Returns the modules that provide data kinds, ordered by code.
    pub fn kinds_modules(&self) -> impl Iterator<Item = &KindsModule> {
        self.kinds.values().map(Arc::as_ref)
    }

    /// Returns the rules for quality ratings. Without them, every accepted case may be rated and ratings do
    /// not leave the region.
    pub fn rating_rules(&self) -> Option<&super::rating::Rules> {
        self.marks.as_deref()
    }

    /// Returns true if the region has its own calendar for any year.
    pub(super) fn has_calendars_of(&self, region: &str) -> bool {
        let from = CalendarKey { region: region.to_owned(), year: i16::MIN };
        self.calendars.range(from..).next().is_some_and(|(key, _)| key.region == region)
    }

    pub(super) fn put(&mut self, part: Part) {
        match part {
            Part::Authority(authority) => {
                self.authorities.insert(authority.code.clone(), authority);
            }
            Part::Service(service) => {
                let history = self.services.entry(service.code.clone()).or_default();
                history.original = Some(service);
            }
            Part::Edition(edition) => {
                self.forms.extend(edition.service.details.form.iter().map(|form| (form.sha256, form.number)));
                self.services.entry(edition.service.code.clone()).or_default().put(edition);
            }
            Part::Calendar(calendar) => {
                self.calendars.insert(calendar.key(), calendar);
            }
            Part::Process(process) => {
                self.processes.insert((process.service.clone(), process.module.clone()), process);
            }
            Part::Counted(basis) => self.counted = Some(basis),
            Part::Register(register) => {
                self.registers.insert(register.code.clone(), register);
            }
            Part::Notices(rules) => self.notices = Some(rules),
            Part::Kinds(module) => {
                self.kinds.insert(module.code.clone(), module);
            }
            Part::Marks(rules) => self.marks = Some(rules),
        }
    }

    fn has(&self, part: &Part) -> bool {
        match part {
            Part::Authority(authority) => self.authorities.get(&authority.code) == Some(authority),
            Part::Service(service) => self.edition(&service.code, 0) == Some(service),
            Part::Edition(Edition { service, .. }) => {
                self.edition(&service.code, service.details.edition).is_some()
            }
            Part::Calendar(calendar) => self.calendars.get(&calendar.key()) == Some(calendar),
            Part::Process(process) => {
                self.processes.get(&(process.service.clone(), process.module.clone())) == Some(process)
            }
            Part::Counted(basis) => self.counted == Some(*basis),
            Part::Register(register) => self.registers.get(&register.code) == Some(register),
            Part::Notices(rules) => self.notices.as_ref() == Some(rules),
            Part::Kinds(module) => self.kinds.get(&module.code) == Some(module),
            Part::Marks(rules) => self.marks.as_ref() == Some(rules),
        }
    }

    fn decide_load(
        &self,
        load: &Load,
        expected: &BTreeMap<String, Expected>,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        context.require_level(load.level())?;
        self.expect_valid(load)?;
        if !level::allows(context.level, level::SERVICES) {
            return Ok(self.put_all(load.parts(load.services.iter().cloned().map(Part::Service))));
        }
        let today = region_day(context.directory, context.now_ms);
        let editions = self.new_editions(load, expected, context.directory, today)?;
        let kept = u32::try_from(load.services.len() - editions.len()).unwrap_or(u32::MAX);
        let mut decision = self.put_all(load.completed(self).parts(editions));
        if let Reply::Loaded { unchanged, .. } = &mut decision.reply {
            *unchanged += kept;
        }
        Ok(decision)
    }

    /// Checks that the caller may make this load. A service editor may change only services and add authorities.
    fn authorise_load(&self, load: &Load, context: &Context<'_>) -> Result<(), Refusal> {
        let replaces = |part: Part| match &part {
            Part::Authority(authority) if self.authority(&authority.code).is_none() => {
                authority.agreement.is_some()
            }
            part => !self.has(part),
        };
        if load.completed(self).parts([]).any(replaces) {
            access::administrator(context)
        } else {
            access::service_editor(context)
        }
    }

    fn decide_load_processes(&self, processes: &[Arc<Process>]) -> Result<Decision<Self>, Refusal> {
        self.expect_processes(processes)?;
        Ok(self.put_all(processes.iter().cloned().map(Part::Process)))
    }

    /// Reserves the codes of the request groups that a module is about to install. The module's current
    /// groups remain in force.
    fn decide_claim_processes(&self, processes: &[Arc<Process>]) -> Result<Decision<Self>, Refusal> {
        self.expect_processes(processes)?;
        let claims = processes.iter().map(|process| {
            let present = self.processes.get(&(process.service.clone(), process.module.clone()));
            let asks = present.map_or_else(Vec::new, |present| present.asks.clone());
            let claimed = if asks == process.asks { Vec::new() } else { process.asks.clone() };
            (present.is_some(), Process { asks, claimed, ..process.as_ref().clone() })
        });
        // A new process without request groups claims no codes.
        let claims = claims.filter(|(present, process)| *present || !process.claimed.is_empty());
        Ok(self.put_all(claims.map(|(_, process)| Part::Process(Arc::new(process)))))
    }

    fn expect_processes(&self, processes: &[Arc<Process>]) -> Result<(), Refusal> {
        if processes.is_empty() {
            return Err(refuse(CATALOGUE_EMPTY_LOAD));
        }
        let problems = check::processes(processes, self);
        if problems.is_empty() { Ok(()) } else { Err(check::refusal(&problems)) }
    }

    fn put_all(&self, parts: impl Iterator<Item = Part>) -> Decision<Self> {
        let mut events = Vec::new();
        let mut unchanged = 0_u32;
        for part in parts {
            if self.has(&part) {
                unchanged += 1;
            } else {
                events.push(Event::Put(part));
            }
        }
        let changed = u32::try_from(events.len()).unwrap_or(u32::MAX);
        let mut version = self.root.version;
        if changed > 0 {
            version += 1;
            events.push(Event::Loaded { version });
        }
        let reply = Reply::Loaded { version, changed, unchanged };
        Decision { events, reply, sends: Vec::new(), timers: Vec::new() }
    }
}

impl Entity for Catalogue {
    const KIND: Kind = Kind::Catalogue;
    type Command = Command;
    type Event = Event;
    type Reply = Reply;
    type Root = Root;
    type Part = Part;

    fn empty(_id: &str) -> Self {
        Self::default()
    }

    fn exists(&self) -> bool {
        self.root.version > 0
    }

    fn decide(&self, command: &Command, context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        match command {
            Command::Load(load) => self.decide_load(load, &BTreeMap::new(), context),
            Command::Publish(publication) => {
                self.expect(publication, region_day(context.directory, context.now_ms))?;
                self.decide_load(&publication.load, &publication.expected, context)
            }
            Command::LoadProcesses(processes) => self.decide_load_processes(processes),
            Command::ClaimProcesses(processes) => self.decide_claim_processes(processes),
            // Registers have their own revisions, so the catalogue's version does not change.
            Command::PutRegister(register) => {
                if register.is_fed_by(super::register::ALL_SERVICES) {
                    context.require_level(level::RULES)?;
                }
                let part = Part::Register(Arc::new(register.checked(self)?));
                let events = if self.has(&part) { Vec::new() } else { vec![Event::Put(part)] };
                Ok(Decision { events, reply: Reply::Nothing, sends: Vec::new(), timers: Vec::new() })
            }
            Command::LoadMarks(rules) => Ok(self.put_all(std::iter::once(Part::Marks(Arc::clone(rules))))),
            Command::LoadNotices(rules) => {
                context.require_level(rules.level())?;
                Ok(self.put_all(std::iter::once(Part::Notices(Arc::clone(rules)))))
            }
            Command::LoadKinds(module) => match module.problems(self).as_slice() {
                [] => Ok(self.put_all(std::iter::once(Part::Kinds(Arc::clone(module))))),
                problems => Err(check::refusal(problems)),
            },
            // Nothing was loaded, so the version does not change.
            Command::DaysCounted(basis) => {
                Ok(decision_of(vec![Event::Put(Part::Counted(*basis))], Reply::Nothing))
            }
        }
    }

    fn receive(
        &self,
        _source: &EntityRef,
        _message: &Message,
        _context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        Err(refuse(MESSAGE_UNEXPECTED))
    }

    fn fire(&self, _timer: &str, _context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        Err(refuse(TIMER_UNKNOWN))
    }

    fn evolve(&mut self, event: &Event, meta: &EventMeta) {
        match event {
            Event::Put(part) => self.put(part.clone()),
            Event::Loaded { version } => {
                let by = &meta.origin.principal;
                self.root = Root {
                    version: *version,
                    loaded_ms: meta.time_ms,
                    loaded_by: format!("{}/{}", by.kind, by.id),
                };
            }
        }
    }

    fn touched(event: &Event) -> Vec<PartName> {
        match event {
            Event::Put(part) => vec![part.name()],
            Event::Loaded { .. } => Vec::new(),
        }
    }

    fn level(event: &Event) -> u32 {
        match event {
            Event::Put(Part::Counted(_)) => level::CALENDARS,
            Event::Put(Part::Register(_)) => level::DOCUMENTS,
            Event::Put(Part::Kinds(module))
                if module.kinds.iter().flat_map(|kind| &kind.proposals).any(|one| !one.roles.is_empty()) =>
            {
                level::RULES
            }
            Event::Put(Part::Kinds(_)) => level::STATE,
            Event::Put(Part::Notices(rules)) => rules.level(),
            Event::Put(Part::Marks(_)) => level::STATE,
            Event::Put(Part::Edition(_)) => level::SERVICES,
            _ => level::BASE,
        }
    }

    fn root(&self) -> Root {
        self.root.clone()
    }

    fn part(&self, name: &str) -> Option<Part> {
        let (kind, code) = name.split_once(':')?;
        match kind {
            "authority" => self.authorities.get(code).cloned().map(Part::Authority),
            "service" => self.services.get(code)?.original.clone().map(Part::Service),
            "edition" => {
                let (code, number) = code.split_once(':')?;
                self.services.get(code)?.stored(number.parse().ok()?).cloned().map(Part::Edition)
            }
            "calendar" => {
                let (year, region) = code.split_once(':').unwrap_or((code, ""));
                let key = CalendarKey { region: region.to_owned(), year: year.parse().ok()? };
                self.calendars.get(&key).cloned().map(Part::Calendar)
            }
            "process" => {
                let (service, module) = code.split_once(':')?;
                let process = self.processes.get(&(service.to_owned(), module.to_owned()));
                process.cloned().map(Part::Process)
            }
            "notices" => self.notices.clone().map(Part::Notices),
            "kinds" => self.kinds.get(code).cloned().map(Part::Kinds),
            "marks" => self.marks.clone().map(Part::Marks),
            "counted" => self.counted.map(Part::Counted),
            "register" => self.registers.get(code).cloned().map(Part::Register),
            _ => None,
        }
    }

    fn load(_id: &str, root: Root, parts: Vec<(PartName, Part)>) -> Self {
        let mut catalogue = Catalogue { root, ..Catalogue::default() };
        for (_, part) in parts {
            catalogue.put(part);
        }
        catalogue
    }

    /// The catalogue has no index rows, because readers hold all of it in memory.
    fn rows(&self, _part: Option<&str>) -> Vec<Row> {
        Vec::new()
    }

    fn body_writes<'a>(&self, input: &Input<'a, Self>, events: &'a [Event]) -> Vec<BodyWrite<'a>> {
        let load: &'a Load = match *input {
            Input::Command(Command::Load(load) | Command::Publish(Publication { load, .. })) => load,
            _ => return Vec::new(),
        };
        let write = |event: &Event| {
            let Event::Put(Part::Edition(edition)) = event else { return None };
            let form = edition.stored_form()?;
            Some(BodyWrite { number: form.number, body: Some(&load.forms.get(&form.sha256)?.0) })
        };
        events.iter().filter_map(write).collect()
    }

    fn no_reply() -> Reply {
        Reply::Nothing
    }

    fn authorise(&self, command: &Command, context: &Context<'_>) -> Result<(), Refusal> {
        command.row().check(context)?;
        match command {
            Command::DaysCounted(_) => Ok(()),
            Command::Load(load) | Command::Publish(Publication { load, .. }) => {
                self.authorise_load(load, context)
            }
            _ => access::administrator(context),
        }
    }
}
