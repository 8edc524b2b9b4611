//! Sets up the region of the past from the same catalogue, offices and staff that a cluster without a past gets by calls.

use super::{
    days::Day,
    plans,
    stage::{Stage, principal},
};
use crate::{fixtures, hours, mail};
use anyhow::{Context, Result, anyhow};
use okno_application::Form;
use okno_domain::{
    case::ledger::rehearsal,
    catalogue::{self, Catalogue, SourceFile},
    channel::{self, Channel},
    directory::{
        self, Command, DayHours, Directory, OfficeDetails, Position, QueueSettings, Role, SpecialDay,
    },
    entity::Principal,
    module_file, notice,
};
use okno_storage::{commit::SystemOp, level::FEATURE_LEVEL};
use std::{collections::BTreeMap, sync::Arc};

/// The application forms, by their services' codes.
pub type Forms = BTreeMap<String, Form>;

fn admin() -> Principal {
    principal("admin", "dev")
}

fn change(stage: &mut Stage, by: &Principal, command: Command) -> Result<()> {
    stage.give::<Directory>(by, directory::ENTITY_ID, command).map(drop)
}

pub fn set_up(stage: &mut Stage) -> Result<Forms> {
    stage.leader.system(SystemOp::Time)?;
    stage.leader.system(SystemOp::Level { level: FEATURE_LEVEL })?;
    change(stage, &rehearsal::node(), Command::CreateKey(rand::random::<[u8; 32]>().into()))?;
    let forms = load_catalogue(stage)?;
    load_directory(stage)?;
    change(stage, &rehearsal::node(), Command::CasesUpToDate { level: FEATURE_LEVEL })?;

    let module = module_file::read(&SourceFile::new("mail.toml", mail::module()));
    let settings = Box::new(module.map_err(|problems| anyhow!("the mail's module: {problems:?}"))?.settings);
    stage.give::<Channel>(&admin(), mail::CHANNEL, channel::Command::Configure { settings })?;
    let rules = notice::Rules::read(&mail::rules()).map_err(|refusal| anyhow!("the notices: {refusal:?}"))?;
    stage.give::<Catalogue>(
        &admin(),
        catalogue::ENTITY_ID,
        catalogue::Command::LoadNotices(Arc::new(rules)),
    )?;
    Ok(forms)
}

/// Gives extracts a storage term. Each region sets its own, so no shipped service has one.
fn with_storage(file: &str) -> String {
    const STORAGE: &str = r#"storage = { days = 14, kind = "calendar", source = { act = "Вымышленное соглашение (образец)", checked = 2026-11-21, against = "выдумано для учебного МФЦ", verified = false } }"#;
    let code = format!("\ncode = \"{}\"\n", plans::EXTRACT.service);
    file.replace(&code, &format!("{code}{STORAGE}\n"))
}

fn load_catalogue(stage: &mut Stage) -> Result<Forms> {
    let files = fixtures::catalogue().into_iter();
    let files = Vec::from_iter(files.map(|file| SourceFile::new(file.path, with_storage(&file.text))));
    let load = catalogue::files::read(&files, &stage.world().catalogue);
    let load = load.map_err(|problems| anyhow!("the catalogue: {problems:?}"))?;
    let mut forms = Forms::new();
    for service in &load.services {
        let Some(json) = service.details.form.as_ref().and_then(|form| load.forms.get(&form.sha256)) else {
            continue;
        };
        let form =
            Form::parse(str::from_utf8(&json.0)?).map_err(|problems| anyhow!("a form: {problems:?}"))?;
        forms.insert(service.code.clone(), form);
    }
    stage.give::<Catalogue>(&admin(), catalogue::ENTITY_ID, catalogue::Command::Load(load))?;
    Ok(forms)
}

fn load_directory(stage: &mut Stage) -> Result<()> {
    let mut commands = Vec::new();
    for (n, office) in (1..).zip(fixtures::offices()) {
        let details = fixtures::office_details(n);
        commands.push(Command::PutOffice(directory::Office {
            code: office.code,
            name: office.name,
            address: office.address,
            region: office.region,
            time_zone: office.time_zone,
            utc_offset_minutes: office.utc_offset_minutes,
            kiosks: office.kiosks,
            details: Box::new(OfficeDetails {
                legal_name: details.legal_name,
                founder: details.founder,
                phone: details.phone,
                coordinates: details.coordinates,
                ..Default::default()
            }),
            ..Default::default()
        }));
    }
    commands.extend(fixtures::windows().into_iter().map(|window| {
        Command::PutWindow(directory::Window {
            office: window.office,
            number: window.number,
            ticket_groups: window.ticket_groups,
            workstation: window.workstation,
            scanner: None,
        })
    }));
    for person in fixtures::people() {
        let position = person.position.unwrap_or_default();
        commands.push(Command::PutPerson(directory::Person {
            role: Role::parse(&person.role).with_context(|| format!("the role {}", person.role))?,
            id: person.person_id,
            name: person.name,
            offices: person.offices,
            position: Position {
                post: position.post,
                authority: position.authority,
                department: position.department,
            },
        }));
    }
    commands.into_iter().try_for_each(|command| change(stage, &admin(), command))
}

/// Gives the offices their weekly hours, and opens them on those of the days that are special.
pub fn set_hours(stage: &mut Stage, days: &[Day]) -> Result<()> {
    let special = Vec::from_iter(days.iter().filter_map(|day| {
        let (opens_minute, closes_minute) = day.special_minutes?;
        Some(SpecialDay { day: day.date, opens_minute, closes_minute })
    }));
    for office in fixtures::offices() {
        let hours = hours::week().map(|(weekday, opens_minute, closes_minute)| DayHours {
            weekday,
            opens_minute,
            closes_minute,
        });
        let mut settings = QueueSettings {
            office: office.code,
            hours: hours.collect(),
            rating_needs_code: true,
            ..Default::default()
        };
        settings.booking.capacity.by_windows = true;
        change(
            stage,
            &admin(),
            Command::PutTimetable { settings: Box::new(settings), days: special.clone() },
        )?;
    }
    Ok(())
}
