//! Tests agreements with authorities, the contracts of engaged organisations, and the register of all services.

use crate::entities::{
    laws::person,
    registers::permits,
    replay_cases::{ADMIN, case, open, step},
    services::world_with,
    world::World,
};
use jiff::civil::date;
use okno_domain::{
    case::{Opening, Step},
    catalogue::{
        self, Authority, Load, Term,
        agreement::{Agreement, Contract},
        register::Definition,
    },
    directory,
    file::{FileId, FileRef, Media},
};

fn at_level_10() -> World {
    let mut world = world_with("", |_| {});
    world.level = okno_domain::level::RULES;
    let other =
        catalogue::Service { code: "other".into(), ..world.catalogue.service("paper").unwrap().clone() };
    let mut load = Load::default();
    load.add_service(other, &Default::default());
    world.by(ADMIN, |world| world.load(catalogue::Command::Load(load))).unwrap();
    world
}

pub fn load(world: &mut World, agreement: Option<Agreement>) {
    try_load(world, agreement).unwrap();
}

fn try_load(world: &mut World, agreement: Option<Agreement>) -> Result<(), okno_domain::entity::Refusal> {
    let service = world.catalogue.service("paper").unwrap();
    let authority = Authority {
        agreement: agreement.map(Box::new),
        ..world.catalogue.authority(&service.authority).unwrap().clone()
    };
    let load = Load { authorities: vec![authority.into()], ..Load::default() };
    world.by(ADMIN, |world| world.load(catalogue::Command::Load(load)))
}

fn opening(world: &mut World) -> String {
    world
        .open(&Opening::new("tikhaya", "paper", [person()]).into())
        .1
        .map_or_else(|refusal| refusal.text_ru, |_| "opened".into())
}

#[test]
fn a_case_needs_the_agreement_and_the_offices_contract_to_cover_its_service_today() {
    let contract = || Contract {
        number: "7".into(),
        from: Some(date(2026, 3, 2)),
        until: Some(date(2026, 3, 2)),
        services: vec!["paper".into()],
    };
    for (contract, words) in [
        (contract(), "opened"),
        (
            Contract { from: None, until: Some(date(2026, 3, 1)), ..contract() },
            "№ 7 не действует после 01.03.2026",
        ),
        (Contract { from: Some(date(2026, 3, 3)), until: None, ..contract() }, "№ 7 действует с 03.03.2026"),
        (Contract { services: vec!["other".into()], ..contract() }, "№ 7 не включает эту услугу"),
    ] {
        let mut world = at_level_10();
        load(&mut world, Some(Agreement { contract: contract.clone(), ..Agreement::default() }));
        // A service's exported file names its authority without the agreement.
        load(&mut world, None);
        assert!(opening(&mut world).ends_with(words), "{words}");

        let mut world = at_level_10();
        let mut office = world.directory.state.office("tikhaya").unwrap().clone();
        office.details.contract = Some(contract);
        world.by(ADMIN, |world| world.directory(&directory::Command::PutOffice(office))).unwrap();
        let offered = world.catalogue.offered("paper", (&world.directory.state, "tikhaya"), date(2026, 3, 2));
        assert_eq!(offered.is_ok(), words == "opened", "tickets and bookings follow the contract");
        assert!(opening(&mut world).ends_with(words), "{words}");
    }
}

#[test]
fn an_agreement_sets_the_term_for_passing_on_and_the_files_of_a_set() {
    let contract = Contract { number: "7".into(), ..Contract::default() };
    let agreement = Agreement {
        contract,
        transfer: Some(Term::working(2)),
        formats: vec!["pdf".into()],
        file_megabytes: Some(1),
        signed_files: true,
        kinds: Vec::new(),
        file_names: "{number}_{document}_{n}".into(),
    };
    let mut world = at_level_10();
    load(&mut world, Some(agreement.clone()));
    let id = open(&mut world);
    step(&mut world, &id, Step::Accept);
    assert_eq!(case(&world, &id).transfer_due(), Some(date(2026, 3, 4)));
    let fits = |media, size, is_signed| {
        agreement
            .expect_file(&FileRef { id: FileId([1; 32]), size, media, pages: 1, name: "a".into() }, is_signed)
            .is_ok()
    };
    assert!(fits(Media::Pdf, 1 << 20, true));
    assert_eq!(
        agreement.file_name("1234-5678", "passport", 2, Media::Pdf).unwrap(),
        "1234-5678_passport_2.pdf"
    );
    assert!(
        !fits(Media::Jpeg, 1, true) && !fits(Media::Pdf, (1 << 20) + 1, true) && !fits(Media::Pdf, 1, false)
    );
}

#[test]
fn the_register_of_all_services_gets_every_result() {
    let mut world = at_level_10();
    world.by(ADMIN, |world| world.register(Definition { services: vec!["*".into()], ..permits() })).unwrap();
    let (id, none) = (open(&mut world), String::new);
    for next in [
        Step::Accept,
        Step::SendToAuthority { register_number: none() },
        Step::ReceiveResult { reference: none(), note: none() },
    ] {
        step(&mut world, &id, next);
    }
    assert!(
        world
            .held::<okno_domain::entry::Entry>(&okno_domain::entry::entry_id("permits", &id))
            .state
            .head()
            .number
            > 0
    );
}

#[test]
fn a_rating_takes_the_registrys_ids_from_the_catalogue() {
    let mut service = at_level_10().catalogue.service("paper").unwrap().clone();
    let rules = catalogue::rating::Rules::read("format = 1\n[services]\npaper = {}").unwrap();
    assert_eq!(rules.services["paper"].or_those_of(Some(&service)), None);
    service.details.registry_ids = vec!["target:3".into(), "procedure:2".into(), "service:1".into()];
    let ids = rules.services["paper"].or_those_of(Some(&service)).unwrap();
    assert_eq!([ids.service, ids.procedure], ["1", "2"]);
}

#[test]
fn a_typo_in_an_agreement_is_refused() {
    let contract = |service: &str| Contract {
        number: "7".into(),
        services: vec![service.into()],
        ..Contract::default()
    };
    for (service, file_names, key) in [
        ("papre", "", "services"),
        ("paper", "{number}", "file_names"),
        ("paper", "{nomer}{n}", "file_names"),
    ] {
        let agreement =
            Agreement { contract: contract(service), file_names: file_names.into(), ..Agreement::default() };
        let refusal = try_load(&mut at_level_10(), Some(agreement)).unwrap_err();
        assert!(refusal.details.contains_key(&format!("authority[0].agreement.{key}")), "{refusal:?}");
    }
}
