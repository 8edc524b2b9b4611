//! Runs the golden scripts in `tests/scripts/{case,queue,channel,directory}`, with one test per folder. To
//! accept a changed transcript, run with `UPDATE_GOLDENFILES=1` and review the diff.
//!
//! - `now TIME` advances the offices' clock, `as KIND/ID [ws=ID]` changes the caller, and `timers` lists the
//!   timers.
//! - Directory: `office`, `window`, `person`, `remove-office`, `remove-window`, `remove-person`.
//! - Cases: `open NAME …`, `add NAME …`, `remove NAME N`, `step NAME STEP …`, `show NAME`.
//! - `correct NAME … [reason=]` corrects the applicants. `found NAME` prints the case's name, telephone and
//!   officer index rows.
//! - `calendar YEAR off=DATES work=DATES provisional=TEXT` loads a calendar with these days off and working
//!   days.
//! - `recount NAME` recalculates a case's dates under the current calendars, as a node would.
//! - `take-over NAME` assigns a case to the caller. `update NAME` upgrades it to the current feature level.
//! - `level N` sets the replicated feature level. `generation N` simulates a restore.
//! - Queue commands are in `crate::entities::queue_script`, and channel commands in
//!   `crate::entities::channels`.

use crate::entities::world::{World, local, moment, origin};
use goldenscript::Command;
use okno_domain::{
    case::{self, Case, DocumentForm, Marker, State, Step},
    catalogue::{DayKind, Holiday, Term},
    directory::{self, Office, Person, Role, Window},
    entity::Refusal,
    people::{
        Applicant, AuthorisedRepresentative, ForeignEntityRepresentative, ForeignPerson, IdentityDocument,
        LegalEntity, PersonName, PowerOfAttorney, SoleTrader,
    },
    queue::{BookingRef, TicketRef},
    rows::{self, Table},
};
use std::{collections::BTreeMap, error::Error, fs, path::Path, sync::Arc};

fn check(folder: &str) {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/scripts").join(folder);
    let mut scripts: Vec<_> = fs::read_dir(&folder)
        .expect("the folder is there")
        .map(|entry| entry.expect("an entry").path())
        .collect();
    scripts.sort();
    assert!(!scripts.is_empty(), "no scripts in {}", folder.display());
    for script in scripts {
        let mut runner =
            Runner { world: World::with_office(), names: BTreeMap::new(), bookings: BTreeMap::new() };
        goldenscript::run(&mut runner, &script).expect("the script can be run");
    }
}

#[test]
fn cases_go_as_their_scripts_say() {
    check("case");
}

#[test]
fn queues_go_as_their_scripts_say() {
    check("queue");
}

#[test]
fn channels_go_as_their_scripts_say() {
    check("channel");
}

#[test]
fn the_directory_goes_as_its_scripts_say() {
    check("directory");
}

pub struct Runner {
    pub world: World,
    /// Maps a case's name in the script to its id.
    names: BTreeMap<String, String>,
    /// Maps a booking's name in the script to its reference.
    pub bookings: BTreeMap<String, BookingRef>,
}

/// A script command's keyed and positional arguments.
pub struct Args<'a> {
    keys: BTreeMap<&'a str, &'a str>,
    positions: std::vec::IntoIter<&'a str>,
}

impl<'a> Args<'a> {
    fn of(command: &'a Command) -> Self {
        let mut args = command.consume_args();
        let positions = Vec::from_iter(std::iter::from_fn(|| args.next_pos()));
        let keys = std::iter::from_fn(|| args.next_key());
        Self { keys: keys.collect(), positions: positions.into_iter() }
    }

    pub fn next(&mut self) -> Result<&'a str, String> {
        self.positions.next().ok_or_else(|| "an argument is missing".to_owned())
    }

    pub fn take(&mut self, key: &str) -> &'a str {
        self.keys.remove(key).unwrap_or_default()
    }

    pub fn list(&mut self, key: &str) -> Vec<String> {
        self.take(key).split(',').filter(|item| !item.is_empty()).map(str::to_owned).collect()
    }

    fn end(mut self) -> Result<(), String> {
        match (self.keys.pop_first(), self.positions.next()) {
            (None, None) => Ok(()),
            (Some((key, _)), _) => Err(format!("unknown argument {key}")),
            (None, Some(extra)) => Err(format!("one argument too many: {extra}")),
        }
    }
}

impl goldenscript::Runner for Runner {
    type Command = Command;

    fn run(&mut self, command: &Command, _: &goldenscript::Context) -> Result<String, Box<dyn Error>> {
        let mut args = Args::of(command);
        let mut output = match command.name.as_str() {
            "now" => {
                self.world.advance_to(moment(args.next()?));
                String::new()
            }
            "as" => {
                let (kind, id) = args.next()?.split_once('/').ok_or("kind/id")?;
                self.world.origin = origin(kind, id, args.take("ws"));
                String::new()
            }
            "timers" => {
                let timers = self.world.timers();
                timers
                    .iter()
                    .map(|(due, entity, name)| {
                        format!("{} {} {name}\n", local(*due), self.world.show(entity))
                    })
                    .collect()
            }
            "office" | "window" | "person" | "remove-office" | "remove-window" | "remove-person" => {
                let command = directory_command(&command.name, &mut args)?;
                match self.world.directory(&command) {
                    Ok(directory::Reply::Version(version)) => format!("version {version}\n"),
                    Ok(directory::Reply::None) => unreachable!("commands are answered"),
                    Err(refusal) => refused(&refusal),
                }
            }
            "open" => self.open(&mut args)?,
            "add" | "remove" | "step" => self.case(&command.name, &mut args)?,
            "show" => self.show(args.next()?)?,
            "level" => {
                self.world.level = args.next()?.parse()?;
                String::new()
            }
            "generation" => {
                self.world.generation = args.next()?.parse()?;
                String::new()
            }
            "found" => self.found(args.next()?)?,
            "calendar" => self.calendar(&mut args)?,
            "take-over" | "update" | "correct" | "recount" => self.case(&command.name, &mut args)?,
            "after" | "term" | "process" | "ask" | "give-up" | "bodies" | "channel" | "take" | "settle"
            | "lapse" | "letter" | "assign" | "drop" | "steer" | "redrive" | "discard" | "backlog" => {
                crate::entities::channels::run(&mut self.world, &self.names, &command.name, &mut args)?
            }
            other => self.queue(other, &mut args)?,
        };
        args.end()?;
        for line in self.world.log.drain(..) {
            output.push_str(&format!("  {line}\n"));
        }
        Ok(output)
    }
}

impl Runner {
    fn open(&mut self, args: &mut Args<'_>) -> Result<String, Box<dyn Error>> {
        let name = args.next()?.to_owned();
        let (service, office) = (args.take("service").to_owned(), args.take("office").to_owned());
        let office = if office.is_empty() { "tikhaya" } else { &office };
        let service = if service.is_empty() { "paper" } else { &service };
        let ticket = ticket(args)?;
        let opening = case::Opening { ticket, ..case::Opening::new(office, service, applicants(args)?) };
        let (id, reply) = self.world.open(&opening.into());
        Ok(match reply {
            Ok(reply) => {
                self.names.insert(name, id);
                show_reply(&reply)
            }
            Err(refusal) => refused(&refusal),
        })
    }

    fn case(&mut self, name: &str, args: &mut Args<'_>) -> Result<String, Box<dyn Error>> {
        let case = args.next()?;
        let id = self.names.get(case).cloned().unwrap_or_else(|| case.to_owned());
        let command = match name {
            "add" => case::Command::AddDocument {
                kind: args.next()?.into(),
                form: if args.take("form") == "copy" { DocumentForm::Copy } else { DocumentForm::Original },
                sheets: args.take("sheets").parse().unwrap_or(1),
                reference: args.take("reference").into(),
                note: args.take("note").into(),
                handling: Default::default(),
            },
            "take-over" => case::Command::TakeOver,
            "update" => case::Command::BringUpToDate,
            "recount" => case::Command::Recount,
            "correct" => case::Command::CorrectApplicants {
                refilled: None,
                reason: args.take("reason").into(),
                applicants: applicants(args)?.into_iter().map(Arc::new).collect(),
                ids: Vec::new(),
                clears_contacts: false,
            },
            "remove" => case::Command::RemoveDocument { document: args.next()?.parse()? },
            _ => case::Command::Advance { step: step(args)? },
        };
        Ok(self
            .world
            .case(&id, &command)
            .map_or_else(|refusal| refused(&refusal), |reply| show_reply(&reply)))
    }

    fn calendar(&mut self, args: &mut Args<'_>) -> Result<String, Box<dyn Error>> {
        let year = args.next()?.parse()?;
        let dates = |text: Vec<String>| text.iter().map(|day| day.parse()).collect::<Result<Vec<_>, _>>();
        let (off, work) = (dates(args.list("off"))?, dates(args.list("work"))?);
        let provisional = Some(args.take("provisional").to_owned()).filter(|text| !text.is_empty());
        let loaded = self.world.calendar(year, |calendar| {
            calendar.holidays.retain(|holiday| !work.contains(&holiday.date));
            calendar.moved.retain(|moved| !work.contains(&moved.to));
            let holidays = off.into_iter().map(|date| Holiday { date, name: "праздник".into() });
            calendar.holidays.extend(holidays);
            calendar.provisional = provisional;
        });
        loaded.map_err(|refusal| format!("{refusal:?}"))?;
        let version = self.world.catalogue.version();
        let behind = self.names.iter().filter(|(_, id)| self.world.is_miscounted(id));
        let behind: String = behind.map(|(name, _)| format!(", {name} to be counted anew")).collect();
        Ok(format!("version {version}{behind}\n"))
    }

    /// Formats a case's index rows by name, telephone and officer.
    fn found(&self, name: &str) -> Result<String, Box<dyn Error>> {
        let id = self.names.get(name).ok_or("no such case")?;
        let rows = self.world.cases[id].rows().into_values().flatten();
        let shown = rows.filter_map(|row| match row.table {
            Table::CaseByName => {
                Some(format!("name {}\n", rows::case_by_name_parts(&row.key)?.join(" ").trim()))
            }
            Table::CaseByPhone | Table::CaseByOfficer => {
                let mut texts = row.key.split(|byte| *byte == 0).map(String::from_utf8_lossy);
                let (what, text) = match row.table {
                    Table::CaseByPhone => ("phone", texts.nth(1)?),
                    _ => ("officer", texts.next()?),
                };
                Some(format!("{what} {text}\n"))
            }
            _ => None,
        });
        Ok(shown.collect())
    }

    fn show(&self, name: &str) -> Result<String, Box<dyn Error>> {
        let id = self.names.get(name).ok_or("no such case")?;
        Ok(show_case(&self.world.cases[id].state))
    }
}

fn directory_command(name: &str, args: &mut Args<'_>) -> Result<directory::Command, Box<dyn Error>> {
    let first = args.next()?.to_owned();
    Ok(match name {
        "office" => directory::Command::PutOffice(Office {
            code: first,
            name: args.take("name").into(),
            utc_offset_minutes: args.take("offset").parse().unwrap_or(420),
            kiosks: args.list("kiosks"),
            priority_categories: args.list("categories"),
            ..Office::default()
        }),
        "window" => directory::Command::PutWindow(Window {
            office: first,
            number: args.next()?.into(),
            ticket_groups: args.list("groups"),
            workstation: args.take("workstation").into(),
            scanner: None,
        }),
        "person" => directory::Command::PutPerson(Person {
            id: first,
            name: args.take("name").into(),
            role: Role::parse(args.take("role")).ok_or("which role?")?,
            offices: args.list("offices"),
            position: Default::default(),
        }),
        "remove-office" => directory::Command::RemoveOffice { code: first },
        "remove-window" => directory::Command::RemoveWindow { office: first, number: args.next()?.into() },
        _ => directory::Command::RemovePerson { id: first },
    })
}

fn step(args: &mut Args<'_>) -> Result<Step, Box<dyn Error>> {
    let mut text = |key: &str| args.take(key).to_owned();
    let reason = text("reason");
    let (reference, note) = (text("reference"), text("note"));
    Ok(match args.next()? {
        "accept" => Step::Accept,
        "request-interagency" => Step::RequestInteragency {
            authority: args.take("authority").into(),
            subject: args.take("subject").into(),
        },
        "interagency-answered" => Step::InteragencyAnswered {
            request: args.take("request").parse()?,
            answer: args.take("answer").into(),
        },
        "send-to-authority" => Step::SendToAuthority { register_number: args.take("register").into() },
        "suspend" => {
            let days = args.take("days").parse().ok();
            let kind = if args.take("kind") == "working" { DayKind::Working } else { DayKind::Calendar };
            Step::Suspend { reason, term: days.map(|days| Term { days, kind }) }
        }
        "resume" => Step::Resume { note },
        "receive-result" => Step::ReceiveResult { reference, note },
        "receive-refusal" => Step::ReceiveRefusal { reason, reference },
        "make-ready" => Step::MakeReady { note },
        "issue" => {
            Step::Issue { received_by: args.take("to").into(), paper_copy: args.take("copy") == "paper" }
        }
        "withdraw" => Step::Withdraw { reason },
        "mark-unclaimed" => Step::MarkUnclaimed,
        "archive" => Step::Archive,
        other => return Err(format!("unknown step {other}").into()),
    })
}

pub fn ticket(args: &mut Args<'_>) -> Result<Option<TicketRef>, Box<dyn Error>> {
    let (number, day) = (args.take("ticket"), args.take("day"));
    let day = if day.is_empty() { "2026-03-02" } else { day };
    Ok(if number.is_empty() { None } else { Some(TicketRef { day: day.parse()?, number: number.into() }) })
}

/// Builds one applicant of the requested kind, or none. `for=represented` gives a representative of a person.
fn applicants(args: &mut Args<'_>) -> Result<Vec<Applicant>, Box<dyn Error>> {
    let text = |given: &str, usual: &str| if given.is_empty() { usual.to_owned() } else { given.to_owned() };
    let (last, phone) = (text(args.take("last"), "Образцов"), args.take("phone").to_owned());
    let name =
        || PersonName { last_name: last.clone(), first_name: "Пётр".into(), middle_name: String::new() };
    let identity = |kind: &str, series: &str, number: &str| IdentityDocument {
        kind: kind.into(),
        series: series.into(),
        number: number.into(),
        ..IdentityDocument::default()
    };
    let mut day = |key: &str| args.take(key).parse().ok();
    let (born, issued, until) = (day("born"), day("issued"), day("until"));
    let authority =
        || PowerOfAttorney { number: "77/1".into(), valid_until: until, ..PowerOfAttorney::default() };
    let (snils, inn) = (args.take("snils"), args.take("inn"));
    let person = okno_domain::people::Person {
        name: name(),
        snils: text(snils, "112-233-445 95"),
        inn: inn.into(),
        birth_date: born.map(okno_domain::people::BirthDate::from),
        identity: Some(IdentityDocument {
            issued_on: issued,
            ..identity(
                text(args.take("document"), "passport").as_str(),
                "0000",
                text(args.take("passport"), "123456").as_str(),
            )
        }),
        contact: okno_domain::people::Contact { phone, ..Default::default() },
        ..okno_domain::people::Person::default()
    };
    Ok(vec![match args.take("by") {
        "nobody" => return Ok(Vec::new()),
        "" | "person" => Applicant::Person(person),
        "foreigner" => Applicant::ForeignPerson(ForeignPerson {
            name: name(),
            citizenship: text(args.take("citizenship"), "KAZ"),
            identity: Some(identity("foreign_passport", "N", "12345678")),
            ..ForeignPerson::default()
        }),
        "trader" => Applicant::SoleTrader(SoleTrader {
            name: name(),
            inn: text(inn, "990000000115"),
            ogrnip: text(args.take("ogrnip"), "399990000000002"),
            ..SoleTrader::default()
        }),
        "entity" => Applicant::LegalEntity(LegalEntity {
            name: "ООО «Образец»".into(),
            inn: text(inn, "9900000017"),
            ogrn: text(args.take("ogrn"), "1999900000000"),
            kpp: text(args.take("kpp"), "990001001"),
            ..LegalEntity::default()
        }),
        "foreign-entity" => Applicant::ForeignEntityRepresentative(ForeignEntityRepresentative {
            name: name(),
            organisation: "Sample Ltd".into(),
            country: text(args.take("citizenship"), "CHN"),
            registration_number: "SAMPLE-1".into(),
            authority: authority(),
            ..ForeignEntityRepresentative::default()
        }),
        "representative" => Applicant::AuthorisedRepresentative(AuthorisedRepresentative {
            name: PersonName { last_name: "Заступников".into(), ..PersonName::default() },
            snils: "087-654-303 00".into(),
            identity: None,
            authority: authority(),
            contact: okno_domain::people::Contact::default(),
            principal: Box::new(Applicant::Person(person)),
            basis: Default::default(),
            role: String::new(),
        }),
        other => return Err(format!("unknown kind of applicant {other}").into()),
    }])
}

pub fn refused(refusal: &Refusal) -> String {
    let details: String = refusal.details.iter().map(|(key, value)| format!(" {key}={value:?}")).collect();
    format!("refused {}{details}\n", refusal.reason)
}

pub fn show_reply(reply: &case::Reply) -> String {
    let warnings =
        |all: &[String]| all.iter().map(|warning| format!("warning {warning}\n")).collect::<String>();
    match reply {
        case::Reply::None => "done\n".into(),
        case::Reply::Opened { state, warnings: all } => format!("{}\n{}", state.name(), warnings(all)),
        case::Reply::DocumentAdded { document } => format!("document {document}\n"),
        case::Reply::DocumentDoubted { document, warnings: all } => {
            format!("document {document}\n{}", warnings(all))
        }
        case::Reply::Corrected { warnings: all } => format!("corrected\n{}", warnings(all)),
        case::Reply::DocumentRemoved => "removed\n".into(),
        case::Reply::TakenOver { officer, before } => format!("taken over by {officer} from {before:?}\n"),
        case::Reply::Asked { asking, state } => format!("ask {asking} · {}\n", state.name()),
        case::Reply::Advanced(advanced) => {
            let mut line = format!("{}. {}", advanced.step, advanced.state.name());
            if let Some(deadline) = advanced.deadline {
                line.push_str(&format!(" · deadline {deadline}"));
            }
            if let Some(mark) = &advanced.provisional {
                line.push_str(&format!(" ({mark})"));
            }
            if advanced.request > 0 {
                line.push_str(&format!(" · request {}", advanced.request));
            }
            format!("{line}\n{}", warnings(&advanced.warnings))
        }
        other => format!("{other:?}\n"),
    }
}

fn show_case(case: &Case) -> String {
    let head = case.head();
    let mut text =
        format!("{} of {} in {}: {:?}\n", case.state().name(), head.service, head.office, head.life);
    for applicant in case.applicants() {
        text.push_str(&format!("applicant {}\n", applicant.display_name()));
    }
    if let Some(number) = head.public_number() {
        text.push_str(&format!("number {number}\n"));
    }
    if let Some(due) = &head.due {
        let verified = if due.verified { "" } else { ", not verified" };
        text.push_str(&format!(
            "accepted on {} by catalogue {}; authority until {}, office until {}{verified}\n",
            due.accepted_on, due.catalogue_version, due.deadlines.execution.date, due.deadlines.ready.date
        ));
    }
    for mark in Marker::ALL {
        if let Some(at) = *head.marks.clone().get_mut(mark) {
            text.push_str(&format!("mark {} since {}\n", mark.timer(), local(at)));
        }
    }
    if let Some(link) = &head.ticket {
        text.push_str(&format!("ticket {} {}: {:?}\n", link.ticket.day, link.ticket.number, link.answer));
    }
    if let Some(officer) = case.officer() {
        let own = head
            .opened
            .as_ref()
            .is_some_and(|opened| (opened.at_ms, &opened.by.id) == (officer.since_ms, &officer.officer));
        let how = match (officer.by_load, own) {
            (true, _) => "given by load",
            (false, true) => "opened it",
            (false, false) => "taken over",
        };
        text.push_str(&format!("officer {}: {how} at {}\n", officer.officer, local(officer.since_ms)));
    }
    for document in case.documents() {
        text.push_str(&format!(
            "document {} {} {} {} sheets, by {}\n",
            document.number,
            document.kind,
            document.form.name(),
            document.sheets,
            document.added_by.id
        ));
    }
    for request in case.requests() {
        let answered =
            request.answered_ms.map_or_else(|| "open".into(), |at| format!("answered {}", local(at)));
        text.push_str(&format!("request {} to {}: {answered}\n", request.number, request.authority));
    }
    crate::entities::channels::show_traffic(case, &mut text);
    for step in case.steps() {
        let stamp = &step.stamp;
        text.push_str(&format!(
            "{}. {} {} → {} at {} by {}/{} ws={} window={}\n",
            step.number,
            step.step.name(),
            step.from.name(),
            step.to.name(),
            local(stamp.at_ms),
            stamp.by.kind,
            stamp.by.id,
            stamp.workstation,
            stamp.window
        ));
    }
    debug_assert_ne!(case.state(), State::Unopened);
    text
}
