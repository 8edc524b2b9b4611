//! The directory of the region's offices, windows, people and grants (R-O5, R-S1). It is the single entity
//! `directory/region`.
//!
//! Invariants:
//!
//! - Every window belongs to an existing office. Every office of a person existed when the person was stored.
//! - A workstation is assigned to at most one window.
//! - Queue settings and special days belong to an existing office and are removed with it.
//! - Absences and their substitutes name existing people.
//! - The version increases by one with every change. A command that changes nothing produces no event.

mod absences;
mod check;
mod closing;
mod details;
mod devices;
mod grants;
mod opening;
mod queue_settings;
mod retention;
mod scanner;
mod typed;
mod types;
mod zone;

pub use absences::{Absence, Absences};
pub use details::{OfficeDetails, Position};
pub use opening::{OpeningHours, Timetable};
pub use queue_settings::{
    BookingSettings, CLOSED_DAYS_MAX, Capacity, DayHours, ExternalSystem, PlannedBreak, PriorityCategory,
    QueueSettings, SERVICES_MAX, ServiceGroup, ServiceSlots,
};
pub use scanner::Scanner;

pub use types::{
    Command, Event, OFFICES_MAX, OFFICES_PER_PERSON_MAX, Office, PEOPLE_MAX, PER_OFFICE_MAX, Part, Person,
    Reply, Role, Root, Seen, SpecialDay, SpecialDays, WINDOWS_PER_OFFICE_MAX, Window,
};

use crate::{
    access,
    entity::{
        Context, Decision, Entity, EntityRef, EventMeta, Kind, PartName, Refusal, Row, Send, unexpected,
    },
    grant::{Grant, Grantee},
    level,
    message::Message,
    number::{BLOCK, BLOCKS_MAX},
    refusal::{
        DIRECTORY_ENTRY_UNKNOWN, DIRECTORY_LIMIT, ENTRY_CHANGED, OFFICE_IN_USE, OFFICE_UNKNOWN, OWN_RIGHTS,
        WORKSTATION_TAKEN, refuse,
    },
    retention::Policy,
    secret::ClusterKey,
    typed::with_known,
};
use closing::with_inherited;
use std::{
    collections::BTreeMap,
    sync::{Arc, LazyLock},
};
use types::{absences_part, grant_part, office_part, person_part, settings_part, special_part, window_part};

/// The id of the single directory entity.
pub const ENTITY_ID: &str = "region";

/// The loaded directory. Entries are reference-counted, so it is cheap to clone.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Directory {
    root: Root,
    offices: BTreeMap<String, Arc<Office>>,
    /// The windows, keyed by office and number.
    windows: BTreeMap<(String, String), Arc<Window>>,
    people: BTreeMap<String, Arc<Person>>,
    /// The queue settings, keyed by office. An office without an entry uses the defaults.
    queue_settings: BTreeMap<String, Arc<QueueSettings>>,
    /// The special days, keyed by office. No list is empty.
    special_days: BTreeMap<String, Arc<SpecialDays>>,
    /// The grants by id, one map for each of [`Grantee::ALL`].
    grants: [BTreeMap<String, Arc<Grant>>; 3],
    privacy: Policy,
    /// The absences, keyed by person. No list is empty.
    absences: BTreeMap<String, Arc<Absences>>,
    /// Maps a workstation to its window. Derived from `windows`.
    workstations: BTreeMap<String, (String, String)>,
}

impl Directory {
    pub fn version(&self) -> u64 {
        self.root.version
    }

    /// Returns the feature level up to which all cases have been upgraded.
    pub fn cases_level(&self) -> u32 {
        self.root.cases_level
    }

    /// Returns the offices whose lists by name or telephone cover the region.
    pub fn index_offices(&self) -> Vec<String> {
        if self.cases_level() >= level::LEDGERS {
            vec![crate::rows::ALL_OFFICES.to_owned()]
        } else {
            self.offices.keys().cloned().collect()
        }
    }

    /// Returns true if the strict defaults apply, as they do in a new cluster. A cluster that was upgraded or
    /// restored from a release before [`level::ACCESS`] keeps that release's defaults until an administrator
    /// switches the mode.
    pub fn is_strict(&self) -> bool {
        self.root.strict
    }

    /// Returns the cluster's secret key. There is none below [`level::ACCESS`].
    pub fn key(&self) -> Option<&ClusterKey> {
        self.root.key.as_ref()
    }

    pub fn office(&self, code: &str) -> Option<&Office> {
        self.offices.get(code).map(Arc::as_ref)
    }

    /// Returns all offices, ordered by code.
    pub fn offices(&self) -> impl Iterator<Item = &Office> {
        self.offices.values().map(Arc::as_ref)
    }

    pub fn window(&self, office: &str, number: &str) -> Option<&Window> {
        self.windows.get(&(office.to_owned(), number.to_owned())).map(Arc::as_ref)
    }

    /// Returns an office's windows, ordered by number.
    pub fn windows(&self, office: &str) -> impl Iterator<Item = &Window> {
        let from = (office.to_owned(), String::new());
        self.windows
            .range(from.clone()..)
            .take_while(move |(key, _)| key.0 == from.0)
            .map(|(_, window)| window.as_ref())
    }

    /// Returns the window that a workstation is assigned to.
    pub fn window_of(&self, workstation: &str) -> Option<&Window> {
        self.workstations.get(workstation).and_then(|key| self.windows.get(key)).map(Arc::as_ref)
    }

    pub fn person(&self, id: &str) -> Option<&Person> {
        self.people.get(id).map(Arc::as_ref)
    }

    /// Returns an office's queue settings, or the defaults if it has none.
    pub fn queue_settings(&self, office: &str) -> &QueueSettings {
        static DEFAULT: LazyLock<QueueSettings> = LazyLock::new(QueueSettings::default);
        self.queue_settings.get(office).map_or_else(|| &*DEFAULT, Arc::as_ref)
    }

    /// Returns the days on which an office has special hours.
    pub fn special_days(&self, office: &str) -> &[SpecialDay] {
        self.special_days.get(office).map_or(&[], |special| &special.days)
    }

    /// Returns all people, ordered by id.
    pub fn people(&self) -> impl Iterator<Item = &Person> {
        self.people.values().map(Arc::as_ref)
    }

    fn put_office(&self, office: &Office, now_ms: i64) -> Result<Vec<Event>, Refusal> {
        check::office(office)?;
        let mut office = zone::resolve(office, self.office(&office.code), now_ms)?;
        office.details.successor = self.successor(&office.code).unwrap_or_default().to_owned();
        let office = &office;
        limit("offices", self.offices.len(), OFFICES_MAX, self.offices.contains_key(&office.code))?;
        Ok(self.unless_same(self.office(&office.code), office, || Event::OfficePut(Arc::new(office.clone()))))
    }

    fn put_window(&self, window: &Window) -> Result<Vec<Event>, Refusal> {
        check::window(window)?;
        self.known_office(&window.office)?;
        self.expect_open(&window.office)?;
        let existing = self.window(&window.office, &window.number);
        limit("windows", self.windows(&window.office).count(), WINDOWS_PER_OFFICE_MAX, existing.is_some())?;
        if let Some(other) = self.window_of(&window.workstation)
            && (other.office != window.office || other.number != window.number)
        {
            return Err(refuse(WORKSTATION_TAKEN)
                .with("workstation", window.workstation.clone())
                .with("office", other.office.clone())
                .with("window", other.number.clone()));
        }
        Ok(self.unless_same(existing, window, || Event::WindowPut(Arc::new(window.clone()))))
    }

    fn put_person(&self, person: &Person, context: &Context<'_>) -> Result<Vec<Event>, Refusal> {
        check::person(person)?;
        person.check_position(self.person(&person.id), context.catalogue)?;
        for office in &person.offices {
            self.known_office(office)?;
        }
        let (named, person) = (&person.offices, &with_inherited(person, &self.successions()));
        let had = |office| self.person(&person.id).is_some_and(|old| old.offices.contains(office));
        named
            .iter()
            .filter(|office| !person.offices.contains(office) && !had(office))
            .try_for_each(|office| self.expect_open(office))?;
        limit("people", self.people.len(), PEOPLE_MAX, self.people.contains_key(&person.id))?;
        Ok(self.unless_same(self.person(&person.id), person, || Event::PersonPut(Arc::new(person.clone()))))
    }

    /// Refuses a command with which a person would change their own role or offices.
    fn expect_same_own_rights(&self, command: &Command, context: &Context<'_>) -> Result<(), Refusal> {
        let caller = &context.origin.principal;
        match command {
            Command::Resting { change, .. } => self.expect_same_own_rights(change, context),
            Command::PutPerson(new) if caller.kind == "operator" && caller.id == new.id => {
                let within = |one: &Person, other: &Person| {
                    one.offices.iter().all(|office| other.offices.contains(office))
                };
                let same = |old: &Person| old.role == new.role && within(old, new) && within(new, old);
                if self.person(&new.id).is_some_and(same) { Ok(()) } else { Err(refuse(OWN_RIGHTS)) }
            }
            _ => Ok(()),
        }
    }

    fn put_queue_settings(&self, settings: &QueueSettings, now_ms: i64) -> Result<Vec<Event>, Refusal> {
        let closed_days = queue_settings::with_room(&settings.closed_days, |day| *day, now_ms);
        let settings = &QueueSettings { closed_days, ..settings.clone() };
        let existing = self.queue_settings.get(&settings.office).map(Arc::as_ref);
        queue_settings::check(settings, existing)?;
        self.known_office(&settings.office)?;
        Ok(self.unless_same(existing, settings, || Event::QueueSettingsPut(Arc::new(settings.clone()))))
    }

    fn put_special_days(&self, office: &str, days: &[SpecialDay]) -> Vec<Event> {
        if self.special_days(office) == days {
            return Vec::new();
        }
        let special = SpecialDays { office: office.to_owned(), days: days.to_vec() };
        vec![Event::SpecialDaysPut(Arc::new(special))]
    }

    fn remove_office(&self, code: &str) -> Result<Vec<Event>, Refusal> {
        if !self.offices.contains_key(code) {
            return Err(refuse(DIRECTORY_ENTRY_UNKNOWN).with("office", code));
        }
        self.expect_vacated(code)?;
        if let Some((closed, _)) = self.successions().into_iter().find(|(_, next)| *next == code) {
            return Err(refuse(OFFICE_IN_USE).with("successor_of", closed));
        }
        let mut events = self.put_special_days(code, &[]);
        events.push(Event::OfficeRemoved { code: code.to_owned() });
        Ok(events)
    }

    /// Decides a conditional change, refusing it if the entry differs from what the caller saw.
    fn conditional(
        &self,
        seen: &Seen,
        change: &Command,
        context: &Context<'_>,
    ) -> Result<Vec<Event>, Refusal> {
        let events = self.changed(change, context)?;
        let now = change.parts().iter().filter_map(|name| self.part(name)).collect();
        // A change without effect overwrites nothing, so a resubmitted form succeeds.
        if events.is_empty() || *seen == Seen::As(now) {
            return Ok(events);
        }
        Err(refuse(ENTRY_CHANGED).with("version", self.root.version.to_string()))
    }

    fn changed(&self, command: &Command, context: &Context<'_>) -> Result<Vec<Event>, Refusal> {
        Ok(match command {
            Command::PutOffice(office) => self.put_office(office, context.now_ms)?,
            Command::PutWindow(window) => self.put_window(window)?,
            Command::PutPerson(person) => self.put_person(person, context)?,
            Command::PutAbsence { person, absence } => self.put_absence(person, absence, context.now_ms)?,
            Command::RemoveAbsence { person, first_day } => self.remove_absence(person, *first_day)?,
            Command::PutQueueSettings(settings) => self.put_queue_settings(settings, context.now_ms)?,
            Command::PutTimetable { settings, days } => {
                let mut events = self.put_queue_settings(settings, context.now_ms)?;
                let days = &queue_settings::with_room(days, |one| one.day, context.now_ms);
                queue_settings::check_special(days)?;
                events.extend(self.put_special_days(&settings.office, days));
                events
            }
            Command::CloseOffice { code, successor } => self.close_office(code, successor)?,
            Command::RemoveOffice { code } => self.remove_office(code)?,
            Command::RemoveWindow { office, number } => {
                if self.window(office, number).is_none() {
                    return Err(refuse(DIRECTORY_ENTRY_UNKNOWN).with("window", format!("{office}/{number}")));
                }
                vec![Event::WindowRemoved { office: office.clone(), number: number.clone() }]
            }
            Command::RemovePerson { id } => {
                if self.person(id).is_none() {
                    return Err(refuse(DIRECTORY_ENTRY_UNKNOWN).with("person", id.clone()));
                }
                let mut events = self.remove_from_absences(id);
                events.push(Event::PersonRemoved { id: id.clone() });
                events
            }
            Command::Resting { seen, change } => self.conditional(seen, change, context)?,
            Command::PutGrant(grant) => self.put_grant(grant, context)?,
            Command::RevokeGrant { kind, id } => self.revoke_grant(*kind, id, context)?,
            Command::PutRetention { rule, confirmed } => self.put_retention(rule, *confirmed, context)?,
            Command::PutPrivacySettings(settings) => self.put_privacy_settings(settings)?,
            Command::SetMode { strict } => self.set_mode(*strict, context),
            Command::CasesUpToDate { level } => vec![Event::CasesUpToDate { level: *level }],
            Command::CreateKey(_) if self.key().is_some() => Vec::new(),
            Command::CreateKey(bytes) => {
                vec![Event::KeyCreated(ClusterKey::new(bytes.clone(), context.now_ms))]
            }
        })
    }

    fn known_office(&self, code: &str) -> Result<(), Refusal> {
        if self.offices.contains_key(code) {
            Ok(())
        } else {
            let known = self.offices.keys().map(String::as_str);
            Err(with_known(refuse(OFFICE_UNKNOWN), "office", code, known))
        }
    }

    fn unless_same<T: PartialEq>(
        &self,
        existing: Option<&T>,
        new: &T,
        event: impl FnOnce() -> Event,
    ) -> Vec<Event> {
        if existing == Some(new) { Vec::new() } else { vec![event()] }
    }

    fn insert_window(&mut self, window: Arc<Window>) {
        let key = (window.office.clone(), window.number.clone());
        self.remove_window(&key);
        if !window.workstation.is_empty() {
            self.workstations.insert(window.workstation.clone(), key.clone());
        }
        self.windows.insert(key, window);
    }

    fn remove_window(&mut self, key: &(String, String)) {
        if let Some(old) = self.windows.remove(key) {
            self.workstations.remove(&old.workstation);
        }
    }
}

fn limit(what: &str, have: usize, max: usize, replaces: bool) -> Result<(), Refusal> {
    if replaces || have < max {
        Ok(())
    } else {
        Err(refuse(DIRECTORY_LIMIT).with(what, format!("at most {max}")))
    }
}

impl Entity for Directory {
    const KIND: Kind = Kind::Directory;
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
        let mut events = self.changed(command, context)?;
        events.extend(self.first_mode(&events, context));
        let changes = events.iter().filter(|event| event.bumps_version()).count();
        // A region without offices has no cases to migrate.
        if self.root.version == 0 && changes > 0 && level::allows(context.level, level::PARTIES) {
            events.push(Event::CasesUpToDate { level: context.level.min(level::DELIVERIES) });
        }
        let reply = Reply::Version(self.root.version + changes as u64);
        Ok(Decision { events, reply, sends: Vec::new(), timers: Vec::new() })
    }

    fn receive(
        &self,
        source: &EntityRef,
        message: &Message,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        if !matches!(source.kind, Kind::Queue | Kind::Outpost) || *message != Message::BlockWanted {
            return Err(unexpected(source, message));
        }
        // The block count continues across restores, each of which begins a new series.
        let block = self.root.blocks;
        limit("case numbers", usize::try_from(block).unwrap_or(usize::MAX), BLOCKS_MAX as usize, false)?;
        let given = Message::BlockGiven {
            series: context.fence.generation,
            from: block * BLOCK,
            to: (block + 1) * BLOCK,
        };
        Ok(Decision {
            events: vec![Event::NumbersGiven { office: source.id.clone(), block }],
            reply: Reply::None,
            sends: vec![Send { target: source.clone(), message: given }],
            timers: Vec::new(),
        })
    }

    fn evolve(&mut self, event: &Event, _meta: &EventMeta) {
        match event {
            Event::OfficePut(office) => {
                self.offices.insert(office.code.clone(), Arc::clone(office));
            }
            Event::WindowPut(window) => self.insert_window(Arc::clone(window)),
            Event::PersonPut(person) => {
                self.people.insert(person.id.clone(), Arc::clone(person));
            }
            Event::QueueSettingsPut(settings) => {
                self.queue_settings.insert(settings.office.clone(), Arc::clone(settings));
            }
            Event::SpecialDaysPut(special) if special.days.is_empty() => {
                self.special_days.remove(&special.office);
            }
            Event::SpecialDaysPut(special) => {
                self.special_days.insert(special.office.clone(), Arc::clone(special));
            }
            Event::OfficeRemoved { code } => {
                self.offices.remove(code);
                self.queue_settings.remove(code);
            }
            Event::WindowRemoved { office, number } => self.remove_window(&(office.clone(), number.clone())),
            Event::PersonRemoved { id } => {
                self.people.remove(id);
            }
            Event::AbsencesPut(all) if all.periods.is_empty() => {
                self.absences.remove(&all.person);
            }
            Event::AbsencesPut(all) => {
                self.absences.insert(all.person.clone(), Arc::clone(all));
            }
            Event::GrantPut(grant) => self.insert_grant(Arc::clone(grant)),
            Event::TermsConfirmed { generation } => self.privacy.generation = Some(*generation),
            Event::RetentionPut(rule) => self.privacy.put(rule),
            Event::PrivacySettingsPut(settings) => self.privacy.settings = Some(Arc::clone(settings)),
            Event::ModeSet { strict } => self.root.strict = *strict,
            Event::StartedStrict => self.root.strict = true,
            Event::NumbersGiven { block, .. } => self.root.blocks = block + 1,
            Event::CasesUpToDate { level } => self.root.cases_level = *level,
            Event::KeyCreated(key) => self.root.key = Some(key.clone()),
        }
        self.root.version += u64::from(event.bumps_version());
    }

    fn touched(event: &Event) -> Vec<PartName> {
        vec![match event {
            Event::OfficeRemoved { code } => return vec![office_part(code), settings_part(code)],
            Event::QueueSettingsPut(settings) => settings_part(&settings.office),
            Event::SpecialDaysPut(special) => special_part(&special.office),
            Event::OfficePut(office) => office_part(&office.code),
            Event::WindowPut(window) => window_part(&window.office, &window.number),
            Event::PersonPut(person) => person_part(&person.id),
            Event::WindowRemoved { office, number } => window_part(office, number),
            Event::PersonRemoved { id } => person_part(id),
            Event::AbsencesPut(all) => absences_part(&all.person),
            Event::TermsConfirmed { .. } => retention::GENERATION_PART.to_owned(),
            Event::RetentionPut(rule) => rule.part_name(),
            Event::PrivacySettingsPut(_) => retention::SETTINGS_PART.to_owned(),
            Event::GrantPut(grant) => grant_part(grant.kind, &grant.id),
            Event::NumbersGiven { .. }
            | Event::CasesUpToDate { .. }
            | Event::KeyCreated(_)
            | Event::ModeSet { .. }
            | Event::StartedStrict => return Vec::new(),
        }]
    }

    fn level(event: &Event) -> u32 {
        match event {
            Event::NumbersGiven { .. } | Event::CasesUpToDate { .. } => level::NUMBERS,
            Event::SpecialDaysPut(_) => level::CALENDARS,
            Event::KeyCreated(_) => level::ACCESS,
            Event::RetentionPut(_) | Event::PrivacySettingsPut(_) | Event::TermsConfirmed { .. } => {
                level::LIFE_CYCLE
            }
            Event::QueueSettingsPut(settings) if settings.rating_needs_code => level::ACCESS,
            Event::QueueSettingsPut(settings) if settings.booking.capacity != Capacity::default() => {
                level::VISITORS
            }
            Event::GrantPut(grant) if let Some(needed) = grant.explicit_level() => needed,
            Event::GrantPut(_) | Event::ModeSet { .. } | Event::StartedStrict => level::ACCESS,
            Event::WindowPut(window) if window.scanner.is_some() => level::INTAKE,
            Event::AbsencesPut(_) => level::SERVICES,
            Event::OfficePut(office) if office.details.contract.is_some() => level::RULES,
            Event::OfficePut(office) if *office.details != OfficeDetails::default() => level::SERVICES,
            Event::PersonPut(person) if person.position != Position::default() => level::SERVICES,
            Event::PersonPut(person) => person.role.level(),
            _ => level::BASE,
        }
    }

    fn root(&self) -> Root {
        self.root.clone()
    }

    fn part(&self, name: &str) -> Option<Part> {
        let (kind, key) = name.split_once(':')?;
        match kind {
            "office" => self.offices.get(key).cloned().map(Part::Office),
            "window" => {
                let (office, number) = key.split_once(':')?;
                self.windows.get(&(office.to_owned(), number.to_owned())).cloned().map(Part::Window)
            }
            "person" => self.people.get(key).cloned().map(Part::Person),
            "queue-settings" => self.queue_settings.get(key).cloned().map(Part::QueueSettings),
            "special-days" => self.special_days.get(key).cloned().map(Part::SpecialDays),
            "privacy" if name == retention::GENERATION_PART => {
                self.privacy.generation.map(|generation| Part::TermsConfirmed { generation })
            }
            "absences" => self.absences.get(key).cloned().map(Part::Absences),
            "retention" => self.retention_part(key),
            "privacy" if name == retention::SETTINGS_PART => {
                self.privacy.settings.clone().map(Part::PrivacySettings)
            }
            "grant" => {
                let (kind, id) = key.split_once(':')?;
                self.grants[Grantee::parse(kind)? as usize].get(id).cloned().map(Part::Grant)
            }
            _ => None,
        }
    }

    fn load(_id: &str, root: Root, parts: Vec<(PartName, Part)>) -> Self {
        let mut directory = Self { root, ..Self::default() };
        for (_, part) in parts {
            match part {
                Part::Office(office) => {
                    directory.offices.insert(office.code.clone(), office);
                }
                Part::TermsConfirmed { generation } => directory.privacy.generation = Some(generation),
                Part::Retention(rule) => directory.privacy.put(&rule),
                Part::PrivacySettings(settings) => directory.privacy.settings = Some(settings),
                Part::Absences(all) => {
                    directory.absences.insert(all.person.clone(), all);
                }
                Part::Grant(grant) => directory.insert_grant(grant),
                Part::Window(window) => directory.insert_window(window),
                Part::Person(person) => {
                    directory.people.insert(person.id.clone(), person);
                }
                Part::QueueSettings(settings) => {
                    directory.queue_settings.insert(settings.office.clone(), settings);
                }
                Part::SpecialDays(special) => {
                    directory.special_days.insert(special.office.clone(), special);
                }
            }
        }
        directory
    }

    /// The directory has no index rows, because readers hold all of it in memory.
    fn rows(&self, _part: Option<&str>) -> Vec<Row> {
        Vec::new()
    }

    fn no_reply() -> Reply {
        Reply::None
    }

    fn authorise(&self, command: &Command, context: &Context<'_>) -> Result<(), Refusal> {
        command.row().check(context)?;
        match command {
            Command::CasesUpToDate { .. } | Command::CreateKey(_) => Ok(()),
            Command::PutRetention { .. } | Command::PutPrivacySettings(_) => {
                access::expect_responsible(context)
            }
            Command::PutAbsence { person, .. } | Command::RemoveAbsence { person, .. } => {
                self.expect_superior(person, context)
            }
            Command::Resting { change, .. } => self.authorise(change, context),
            _ => access::administrator(context).and_then(|()| self.expect_same_own_rights(command, context)),
        }
    }
}
