//! Tests the editions of services: their dates, their forms, who may publish them, and their export.

use crate::catalogue::{
    entity::meta,
    support::{date, describe, released_files, shipped, shipped_load},
};
use okno_application::Form;
use okno_domain::{
    catalogue::{
        Catalogue, Command, Event, Expected, FeePayee, Load, Part, Publication, Reply, Service, Term, files,
    },
    directory::{self, Directory, Office, Person, Role},
    entity::{Context, Entity, EntityRef, Input, Kind, Origin, Principal, Refusal},
    level,
    time::local_hour_ms,
};
use std::{collections::BTreeMap, sync::Arc};
use uuid::Uuid;

const CODE: &str = "fns.inn";

/// A catalogue with its stored parts and bodies, in a region with two offices and an editor.
struct Region {
    catalogue: Catalogue,
    directory: Directory,
    parts: BTreeMap<String, Part>,
    bodies: BTreeMap<u64, Vec<u8>>,
    level: u32,
    today: &'static str,
    caller: (&'static str, &'static str),
}

impl Region {
    /// Loads the released catalogue at level 8, and raises the level.
    fn upgraded() -> Self {
        let mut directory = Directory::default();
        for code in ["north", "south"] {
            let office = Office { code: code.into(), utc_offset_minutes: 180, ..Office::default() };
            directory.evolve(&directory::Event::OfficePut(Arc::new(office)), &meta(0));
        }
        for (id, role) in [("editor", Role::Editor), ("head", Role::Head)] {
            let person = Person {
                id: id.into(),
                name: "Примерова".into(),
                role,
                offices: vec!["north".into()],
                position: Default::default(),
            };
            directory.evolve(&directory::Event::PersonPut(Arc::new(person)), &meta(0));
        }
        let mut region = Self {
            catalogue: Catalogue::default(),
            directory,
            parts: BTreeMap::new(),
            bodies: BTreeMap::new(),
            level: level::OFFICES,
            today: "2027-03-01",
            caller: ("admin", "root"),
        };
        region.run(&Command::Load(released())).expect("the test's data is valid");
        region.level = level::LEDGERS;
        region
    }

    fn now_ms(&self) -> i64 {
        local_hour_ms(date(self.today), 12, 180)
    }

    fn within<T>(&self, run: impl FnOnce(&Context<'_>) -> T) -> T {
        let principal = Principal { kind: self.caller.0.into(), id: self.caller.1.into() };
        run(&Context {
            this: &EntityRef { kind: Kind::Catalogue, id: "region".into() },
            now_ms: self.now_ms(),
            origin: &Origin { principal, workstation: String::new() },
            request_id: Uuid::nil(),
            catalogue: &self.catalogue,
            directory: &self.directory,
            level: self.level,
            fence: Default::default(),
        })
    }

    /// Commits a command and returns the number of changed records.
    fn run(&mut self, command: &Command) -> Result<u32, Refusal> {
        let decision = self.within(|context| {
            self.catalogue.authorise(command, context)?;
            self.catalogue.decide(command, context)
        })?;
        for write in self.catalogue.body_writes(&Input::Command(command), &decision.events) {
            assert!(
                self.bodies
                    .insert(write.number, write.body.expect("the test's data is valid").to_vec())
                    .is_none()
            );
        }
        for event in &decision.events {
            assert!(level::allows(self.level, Catalogue::level(event)));
            self.catalogue.evolve(event, &meta(7));
            if let Event::Put(part) = event {
                let earlier = self.parts.insert(
                    part.name(),
                    self.catalogue.part(&part.name()).expect("the test's data is valid"),
                );
                assert!(earlier.is_none() || !matches!(part, Part::Edition(_) | Part::Service(_)));
            }
        }
        let parts = self.parts.clone().into_iter().collect();
        assert_eq!(Catalogue::load("region", self.catalogue.root(), parts), self.catalogue);
        let Reply::Loaded { changed, .. } = decision.reply else { panic!("{:?}", decision.reply) };
        Ok(changed)
    }

    fn changed(&self, change: impl FnOnce(&mut Service)) -> Service {
        let mut service = self.catalogue.service(CODE).expect("the test's data is valid").clone();
        service.details.in_force_from = None;
        change(&mut service);
        service
    }

    /// Publishes the service with this term and first day, as an author who has seen the latest edition.
    fn publish(&mut self, days: u16, from: Option<&str>) -> Result<u32, Refusal> {
        let service = self.changed(|service| {
            (service.execution.days, service.details.in_force_from) = (days, from.map(date));
        });
        let seen = Expected::Edition(service.details.edition);
        self.run(&Command::Publish(publication(service, &Form::default(), Some(seen))))
    }

    fn days_on(&self, day: &str) -> u16 {
        self.catalogue.service_on(CODE, date(day)).expect("the test's data is valid").execution.days
    }

    /// Returns the fields that prevent a publication.
    fn faulty(&self, publication: &Publication) -> Vec<String> {
        let problems = self.catalogue.review(publication, &self.directory, self.now_ms()).problems;
        for problem in &problems {
            assert_eq!(problem.service, publication.load.services[0].code);
            assert!(problem.message.ru.contains(|letter| ('а'..='я').contains(&letter)), "{problem:?}");
            assert!(!problem.message.en.is_empty(), "{problem:?}");
        }
        problems.into_iter().map(|problem| problem.field).collect()
    }
}

fn released() -> Load {
    files::read(&released_files(), &Catalogue::default())
        .unwrap_or_else(|found| panic!("{}", describe(&found)))
}

fn publication(service: Service, form: &Form, expected: Option<Expected>) -> Publication {
    let expected = expected.map(|expected| (service.code.clone(), expected)).into_iter().collect();
    let mut load = Load::default();
    load.add_service(service, form);
    Publication { load, expected }
}

fn form(label: &str) -> Form {
    Form::parse(&format!(
        r#"{{"fields": [{{"name": "area", "label": "{label}", "type": "number", "min": 0.5}}]}}"#
    ))
    .expect("the test's data is valid")
}

#[test]
fn an_upgrade_keeps_the_released_records_as_edition_zero() {
    let mut region = Region::upgraded();
    assert_eq!(region.run(&Command::Load(released())), Ok(0));
    let before = region.catalogue.service(CODE).unwrap().clone();

    region.level = level::OFFICES;
    assert_eq!(region.run(&Command::Load(shipped_load())).unwrap_err().reason, "FEATURE_LEVEL_LOW");
    region.level = level::LEDGERS;
    assert_eq!(region.run(&Command::Load(shipped_load())), Ok(21));
    assert_eq!(region.run(&Command::Load(shipped_load())), Ok(0));
    assert_eq!(region.catalogue.edition(CODE, 0), Some(&before));
    assert_eq!(region.catalogue.editions(CODE).map(|one| one.details.edition).collect::<Vec<_>>(), [0, 1]);
    assert_eq!(region.catalogue.edition("portal.account", 0), None);
    for form in region.catalogue.services().filter_map(|service| service.details.form.as_ref()) {
        form.verify(&region.bodies[&form.number]).unwrap();
    }
}

#[test]
fn an_edition_takes_effect_on_its_day_unless_a_later_one_replaces_it() {
    let mut region = Region::upgraded();
    assert_eq!(region.publish(6, Some("2027-03-10")), Ok(1));
    assert_eq!(region.publish(6, Some("2027-03-10")), Ok(0));
    assert_eq!([region.days_on("2027-03-09"), region.days_on("2027-03-10")], [5, 6]);
    // Loading the files of the edition in force leaves the pending one alone.
    assert_eq!(region.run(&Command::Load(released())), Ok(0));

    // The author postpones it.
    assert_eq!(region.publish(6, Some("2027-03-20")), Ok(1));
    assert_eq!([region.days_on("2027-03-10"), region.days_on("2027-03-20")], [5, 6]);
    // An edition that has taken effect stays in force until the next one does.
    region.today = "2027-03-20";
    assert_eq!(region.publish(7, Some("2027-04-01")), Ok(1));
    assert_eq!(["2027-03-19", "2027-03-31", "2027-04-01"].map(|day| region.days_on(day)), [5, 6, 7]);
    // The author cancels the pending edition by publishing the one in force again.
    assert_eq!(region.publish(6, None), Ok(1));
    assert_eq!(region.days_on("2027-04-01"), 6);
    assert_eq!(region.catalogue.edition(CODE, 3).map(|one| one.execution.days), Some(7));

    // A past day is refused only for a change.
    assert_eq!(region.publish(6, Some("2027-03-19")), Ok(0));
    let refusal = region.publish(8, Some("2027-03-19")).unwrap_err();
    assert_eq!(refusal.details.keys().collect::<Vec<_>>(), ["fns.inn in_force_from"]);
}

#[test]
fn a_service_is_offered_only_from_its_day_and_in_its_offices() {
    let mut region = Region::upgraded();
    let service = region.changed(|service| {
        service.code = "city.new".into();
        service.details.in_force_from = Some(date("2027-03-10"));
        service.details.offices = vec!["north".into()];
    });
    region.run(&Command::Publish(publication(service, &Form::default(), Some(Expected::Absent)))).unwrap();
    let refusal = |office, day| {
        region
            .catalogue
            .offered("city.new", (&Default::default(), office), date(day))
            .err()
            .map(|one| one.text_ru)
    };
    assert_eq!(refusal("north", "2027-03-09").as_deref(), Some("Приём по этой услуге начнётся 10.03.2027"));
    assert_eq!(refusal("south", "2027-03-10").as_deref(), Some("Этот офис не оказывает эту услугу"));
    assert_eq!(refusal("north", "2027-03-10"), None);
    assert!(region.catalogue.services_on(date("2027-03-09")).all(|service| service.code != "city.new"));
}

#[test]
fn an_unknown_life_situation_is_refused() {
    let mut region = Region::upgraded();
    let service =
        region.changed(|service| service.details.situations = vec!["family".into(), "famly".into()]);
    let refusal = region.run(&Command::Publish(publication(service, &Form::default(), None))).unwrap_err();
    let keys: Vec<_> = refusal.details.keys().collect();
    assert_eq!(keys, ["service[0].situations[1]"]);
}

#[test]
fn an_author_does_not_overwrite_what_they_have_not_seen() {
    let mut region = Region::upgraded();
    region.publish(6, None).unwrap();
    let service = region.changed(|service| service.execution.days = 7);
    for (expected, reason) in
        [(Expected::Edition(0), "SERVICE_CHANGED"), (Expected::Absent, "SERVICE_EXISTS")]
    {
        let command = Command::Publish(publication(service.clone(), &Form::default(), Some(expected)));
        assert_eq!(region.run(&command).unwrap_err().reason, reason);
    }
}

#[test]
fn an_equal_form_is_stored_once() {
    let mut region = Region::upgraded();
    let mut load = Load::default();
    for (code, label) in [("a", "Площадь"), ("b", "Высота"), ("c", "Площадь")] {
        load.add_service(region.changed(|service| service.code = code.into()), &form(label));
    }
    assert_eq!(region.run(&Command::Load(load)), Ok(3));
    let later = publication(region.changed(|_| {}), &form("Высота"), None);
    assert_eq!(region.run(&Command::Publish(later)), Ok(1));
    let number = |code| region.catalogue.service(code).unwrap().details.form.as_ref().unwrap().number;
    assert_eq!(["a", "b", "c", CODE].map(number), [1, 2, 1, 2]);
    assert_eq!(region.bodies.len(), 2);
    assert_eq!(region.bodies[&2], form("Высота").to_json().as_bytes());
}

#[test]
fn an_editor_changes_only_services() {
    let mut region = Region::upgraded();
    region.caller = ("operator", "head");
    assert_eq!(region.publish(6, None).unwrap_err().reason, "ACCESS_DENIED");
    region.caller = ("operator", "editor");
    assert_eq!(region.publish(6, None), Ok(1));
    assert_eq!(region.run(&Command::Load(shipped_load())), Ok(21));

    let (mut calendar, mut authority) = (released(), released());
    Arc::make_mut(&mut calendar.calendars[0]).provisional = Some("проект".into());
    Arc::make_mut(&mut authority.authorities[0]).short.ru = "Другой".into();
    for load in [calendar, authority] {
        assert_eq!(region.run(&Command::Load(load)).unwrap_err().reason, "ACCESS_DENIED");
    }
    assert!(region.within(|context| okno_domain::access::officer_of(context, "north")).is_err());
    let editor = Arc::new(region.directory.person("editor").unwrap().clone());
    assert_eq!(Directory::level(&directory::Event::PersonPut(editor)), level::SERVICES);
}

#[test]
fn every_problem_names_its_field_in_both_languages() {
    let region = Region::upgraded();
    let mut service = shipped().service("rosreestr.rights.sale").unwrap().clone();
    service.name.ru = "я".repeat(1_000);
    service.name.en.clear();
    (service.source.act, service.source.against) = Default::default();
    assert_eq!(region.faulty(&publication(service.clone(), &form("Площадь"), None)), [""; 0]);
    assert_eq!(service.name.of(true), service.name.ru);

    service.name.ru.push('я');
    service.group = "Р".into();
    service.source.verified = true;
    service.documents[2].name.ru.clear();
    service.suspensions[1].longest = Some(Term::working(0));
    let details = &mut service.details;
    details.parent = "nowhere".into();
    details.roles[0].min = 9;
    details.roles[1].code = "seller".into();
    details.in_force_from = Some(date("2027-02-28"));
    details.offices = vec!["north".into(), "west".into()];
    let fee = details.fee.as_mut().unwrap();
    fee.exemptions[0].kopecks = u64::MAX;
    fee.payee = Some(FeePayee {
        name: "Казна".into(),
        bank: "Банк".into(),
        bik: "0".repeat(9),
        ..Default::default()
    });
    let mut broken = form("Площадь");
    broken.fields[0].label.clear();
    let expected = [
        "name",
        "ticket_group",
        "source.act",
        "source.against",
        "documents.2.name",
        "suspension_reasons.1.longest.days",
        "parent",
        "roles.1.code",
        "roles",
        "fee.exemptions.0.kopecks",
        "fee.payee.inn",
        "fee.payee.account",
        "form.area",
        "in_force_from",
        "offices.1",
    ];
    assert_eq!(region.faulty(&publication(service, &broken, None)), expected);
}
