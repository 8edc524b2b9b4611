//! Tests what an application has from feature level 9 on: its edition, answers, parties, documents and fee.

use crate::entities::{
    laws::person,
    replay_cases::{PORTAL, case, open, send, step},
    services::{
        advance, answers, correct, fee, numbered, open_with, pay, publish, put, refused, returned, role,
        stored, warnings, world_with,
    },
    world::World,
};
use okno_domain::{
    case::{
        Case, Command, DocumentForm, DocumentHandling, Event, FeeStatus, Opening, Refilled, Reply, Step,
        copies::payment_key, set::Medium,
    },
    catalogue::{Route, Term},
    entity::{Entity, EventMeta, Refusal},
    exchange::BODY_BYTES_MAX,
    level,
    people::{
        Applicant, AuthorisedRepresentative, IdentityDocument, LegalEntity, Person, PersonName,
        PostalAddress, PowerOfAttorney, RepresentationBasis, Sex, applicant_key,
    },
    rows::Table,
    since,
    time::DAY_MS,
};

const NONE: [&str; 0] = [];

fn open_for(
    world: &mut World,
    applicants: impl IntoIterator<Item = Applicant>,
) -> (String, Result<Reply, Refusal>) {
    world.open(&Opening::new("tikhaya", "paper", applicants).into())
}

fn changed(applicant: Applicant, change: impl FnOnce(&mut Person)) -> Applicant {
    let Applicant::Person(mut person) = applicant else { panic!("a person") };
    change(&mut person);
    Applicant::Person(person)
}

fn born(day: &str) -> Applicant {
    changed(numbered(1), |person| person.birth_date = Some(day.parse().unwrap()))
}

fn company() -> Applicant {
    Applicant::LegalEntity(LegalEntity {
        name: "ООО «Образец»".into(),
        inn: "9900000017".into(),
        ..Default::default()
    })
}

fn represented(principal: Applicant, basis: RepresentationBasis, document: &str) -> Applicant {
    Applicant::AuthorisedRepresentative(AuthorisedRepresentative {
        name: PersonName { last_name: "Заступникова".into(), ..PersonName::default() },
        snils: "087-654-303 00".into(),
        identity: None,
        authority: PowerOfAttorney { number: document.into(), ..PowerOfAttorney::default() },
        contact: Default::default(),
        principal: Box::new(principal),
        basis,
        role: String::new(),
    })
}

#[test]
fn a_case_stays_on_the_edition_it_was_accepted_under() {
    let mut world = world_with("", |service| service.details.transfer = Some(Term::working(2)));
    let (accepted, draft) = (open(&mut world), open(&mut world));
    step(&mut world, &accepted, Step::Accept);
    let due = case(&world, &accepted).head().due.clone();
    assert_eq!(case(&world, &accepted).transfer_due(), "2026-03-04".parse().ok());
    publish(&mut world, "", |service| {
        (service.details.route, service.execution) = (Route::Centre, Term::working(20));
        service.suspensions.clear();
    });
    // An edition that is not in force yet does not count.
    publish(&mut world, "", |service| {
        (service.details.route, service.details.in_force_from) =
            (Route::ResultOnly, "2026-04-01".parse().ok());
    });
    step(&mut world, &draft, Step::Accept);
    let edition = |world: &World, id| case(world, id).service(world.dated()).unwrap().details.edition;
    assert_eq!([edition(&world, &accepted), edition(&world, &draft)], [1, 2]);
    assert_eq!([&accepted, &draft].map(|id| case(&world, id).route()), [Route::Authority, Route::Centre]);
    assert_eq!(case(&world, &draft).transfer_due(), None, "the centre passes nothing on");
    let suspend = Step::Suspend { reason: "more-papers".into(), term: None };
    assert_eq!(refused(advance(&mut world, &draft, suspend.clone())), "SUSPENSION_REASON_UNKNOWN");
    step(&mut world, &accepted, suspend);
    step(&mut world, &accepted, Step::Resume { note: String::new() });
    assert_eq!(case(&world, &accepted).head().due, due);
    assert!(!world.is_miscounted(&accepted));
}

#[test]
fn an_office_opens_only_what_it_offers() {
    let mut world = world_with("", |_| {});
    world.by(("admin", "root"), |world| world.put_office("rechnaya", &[]));
    publish(&mut world, "", |service| service.details.offices = vec!["rechnaya".into()]);
    let refusal = open_for(&mut world, [person()]).1.unwrap_err();
    assert_eq!(
        (refusal.reason.as_str(), refusal.details["office"].as_str()),
        ("SERVICE_INACTIVE", "tikhaya")
    );
    world.by(PORTAL, |world| world.open(&Opening::new("rechnaya", "paper", [person()]).into())).1.unwrap();
}

#[test]
fn answers_are_one_body_and_never_stand_in_an_event_or_the_root() {
    let mut world = world_with("flat", |_| {});
    world.journal = Some(Vec::new());
    let id = open_with(&mut world, r#"{"flat":"тайна один"}"#);
    assert_eq!(case(&world, &id).head().warnings, NONE);
    let second = put(answers(&world, r#"{"flat":"тайна два"}"#));
    world.case(&id, &second).unwrap();
    let events = world.cases[&id].events;
    world.case(&id, &second).unwrap();
    assert_eq!(world.cases[&id].events, events, "the same answers are not written again");
    assert_eq!((stored(&world, &id), world.bodies.len()), (r#"{"flat":"тайна два"}"#, 1));
    let events = Vec::from_iter(world.journal.iter().flatten().flat_map(|(_, _, events)| events));
    let written = bincode::serialize(&(events, case(&world, &id).root())).unwrap();
    assert!(!written.windows("тайна".len()).any(|bytes| bytes == "тайна".as_bytes()));

    for (json, reason) in
        [(String::new(), "ANSWERS_MISSING"), (" ".repeat(BODY_BYTES_MAX + 1), "BODY_TOO_LARGE")]
    {
        assert_eq!(refused(world.case(&id, &put(answers(&world, &json)))), reason);
    }
    assert_eq!(refused(world.by(PORTAL, |world| world.case(&id, &second))), "ACCESS_DENIED");
    send(&mut world, &id);
    let third = put(answers(&world, "{}"));
    assert_eq!(refused(world.case(&id, &third)), "ANSWERS_FIXED");
    // A returned case is corrected in the form of its own edition.
    publish(&mut world, "house", |_| {});
    step(&mut world, &id, returned());
    assert_eq!(refused(world.case(&id, &put(answers(&world, "{}")))), "EDITION_CHANGED");
    world.case(&id, &third).unwrap();
    assert_eq!((stored(&world, &id), case(&world, &id).edition().unwrap().number), ("{}", 1));
}

#[test]
fn a_correction_of_the_applicant_refills_the_answers_that_it_was_derived_from() {
    let mut world = world_with("phone", |_| {});
    let id = open_with(&mut world, r#"{"phone":"1"}"#);
    send(&mut world, &id);
    let replaces = case(&world, &id).answers().unwrap().body.sha256;
    for (number, json) in [(1, r#"{"phone":"2"}"#), (2, r#"{"phone":"3"}"#)] {
        let refilled = Some(Box::new(Refilled { replaces, answers: answers(&world, json) }));
        let applicants = vec![numbered(number).into()];
        world
            .case(
                &id,
                &Command::CorrectApplicants {
                    applicants,
                    reason: String::new(),
                    refilled,
                    ids: Vec::new(),
                    clears_contacts: false,
                },
            )
            .unwrap();
        assert_eq!((stored(&world, &id), world.bodies.len()), (r#"{"phone":"2"}"#, 1));
    }
}

#[test]
fn only_another_form_stops_a_draft_of_an_earlier_edition() {
    let mut world = world_with("flat", |_| {});
    let [same, other, formless] = [(); 3].map(|()| open_with(&mut world, "{}"));
    let old = answers(&world, r#"{"flat":"1"}"#);
    publish(&mut world, "flat", |service| service.execution = Term::working(9));
    step(&mut world, &same, Step::Accept);
    assert_eq!(case(&world, &same).edition().unwrap().number, 2);
    publish(&mut world, "house", |_| {});
    assert_eq!(refused(advance(&mut world, &other, Step::Accept)), "EDITION_CHANGED");
    assert_eq!(refused(world.case(&other, &put(old.clone()))), "EDITION_CHANGED");
    assert_eq!(stored(&world, &other), "{}", "nothing is lost");
    world.case(&other, &put(answers(&world, r#"{"house":"1"}"#))).unwrap();
    step(&mut world, &other, Step::Accept);
    publish(&mut world, "", |_| {});
    assert_eq!(refused(world.case(&formless, &put(old))), "ANSWERS_INVALID");
    step(&mut world, &formless, Step::Accept);
}

#[test]
fn a_released_client_is_warned_and_not_stopped() {
    let mut world = world_with("flat", |service| {
        (service.details.roles, service.details.fee) = (vec![role("seller", 1, 0)], Some(fee()));
    });
    let (id, opened) = open_for(&mut world, [person()]);
    assert_eq!(warnings(opened), ["ANSWERS_MISSING"]);
    let accepted = warnings(advance(&mut world, &id, Step::Accept));
    assert_eq!(accepted, ["ANSWERS_MISSING", "PARTIES_MISCOUNTED seller: at least 1", "FEE_UNPAID"]);
    let later = open(&mut world);
    world.case(&later, &put(answers(&world, "{}"))).unwrap();
    assert_eq!(case(&world, &later).head().warnings, NONE);
}

#[test]
fn roles_are_counted_at_acceptance_and_a_draft_gains_and_loses_parties() {
    let mut world =
        world_with("", |service| service.details.roles = vec![role("seller", 1, 0), role("buyer", 1, 1)]);
    let party = |number, role: &str| numbered(number).with_role(role);
    assert_eq!(refused(open_for(&mut world, [party(1, "tenant")]).1), "ROLE_UNKNOWN");
    let (id, _) = open_for(&mut world, [party(1, "seller")]);
    let miscounted =
        |world: &mut World| advance(world, &id, Step::Accept).unwrap_err().details["buyer"].clone();
    assert_eq!(miscounted(&mut world), "at least 1");
    world.case(&id, &correct([party(1, "seller"), party(2, "buyer"), party(3, "buyer")])).unwrap();
    assert_eq!(miscounted(&mut world), "at most 1");
    world.case(&id, &correct([party(1, "seller"), party(3, "buyer")])).unwrap();
    assert_eq!(warnings(advance(&mut world, &id, Step::Accept)), NONE);

    assert_eq!(refused(world.case(&id, &correct([party(1, "seller")]))), "FIELD_INVALID");
    assert_eq!(
        refused(world.case(&id, &correct([party(1, "seller"), party(3, "seller")]))),
        "PARTIES_MISCOUNTED"
    );
    // A released client knows no roles, and its correction does not erase them.
    world.case(&id, &correct([numbered(1), numbered(4)])).unwrap();
    assert!(case(&world, &id).applicants().eq(&[party(1, "seller"), party(4, "buyer")]));
}

#[test]
fn every_party_has_exactly_one_index_row() {
    let mut world = world_with("", |_| {});
    let found = |world: &World, id: &str| {
        let rows = Vec::from_iter(world.cases[id].rows().into_values().flatten());
        let has = |number: usize| {
            let key = applicant_key(&format!("{number:06}")).unwrap();
            rows.iter().filter(|row| row.table == Table::CaseByApplicant && row.key.starts_with(&key)).count()
        };
        Vec::from_iter((1..=9).map(has))
    };
    let (id, _) = open_for(&mut world, (1..=8).map(numbered));
    assert_eq!(found(&world, &id), [1, 1, 1, 1, 1, 1, 1, 1, 0]);
    world.case(&id, &correct((2..=9).rev().map(numbered))).unwrap();
    assert_eq!(found(&world, &id), [0, 1, 1, 1, 1, 1, 1, 1, 1]);
    world.case(&id, &correct([numbered(2)])).unwrap();
    assert_eq!(found(&world, &id), [0, 1, 0, 0, 0, 0, 0, 0, 0]);
}

#[test]
fn a_representative_has_the_document_that_fits() {
    use RepresentationBasis::{Attorney, Director, Guardian, Parent};
    let mut world = world_with("", |service| service.representative = false);
    let (child, adult) = (|| born("2008-03-03"), || born("2008-03-02"));
    assert_eq!(warnings(open_for(&mut world, [adult(), child()]).1), ["MINOR_UNREPRESENTED applicants[1]"]);
    for good in [
        represented(child(), Parent, ""),
        represented(adult(), Guardian, "7"),
        represented(company(), Director, "7"),
    ] {
        assert_eq!(warnings(open_for(&mut world, [good]).1), NONE);
    }
    for (bad, field) in [
        (represented(adult(), Parent, ""), "applicants[0].basis"),
        (represented(company(), Guardian, "7"), "applicants[0].basis"),
        (represented(adult(), Director, "7"), "applicants[0].basis"),
        (represented(child(), Guardian, ""), "applicants[0].authority.number"),
    ] {
        assert!(open_for(&mut world, [bad]).1.unwrap_err().details.keys().eq([field]));
    }
    let attorney = represented(child(), Attorney, "7");
    assert_eq!(refused(open_for(&mut world, [attorney.clone()]).1), "REPRESENTATIVE_NOT_ALLOWED");
    let (id, _) = open_for(&mut world, [represented(child(), Parent, "")]);
    assert_eq!(refused(world.case(&id, &correct([attorney]))), "REPRESENTATIVE_NOT_ALLOWED");
}

#[test]
fn a_person_has_a_sex_an_issuer_code_and_an_address_in_parts() {
    let mut world = world_with("", |_| {});
    let address = |postcode: &str| PostalAddress {
        postcode: postcode.into(),
        region: "г. Образцов".into(),
        locality: "г. Образцов".into(),
        street: "ул. Тихая".into(),
        house: "1".into(),
        flat: "пом. 2".into(),
        ..PostalAddress::default()
    };
    assert_eq!(address("000001").line(), "000001, г. Образцов, ул. Тихая, д. 1, пом. 2");
    let full = |code: &str, postcode| {
        changed(person(), |person| {
            let (kind, series, number) = ("passport".into(), "00 01".into(), "000002".into());
            person.identity = Some(IdentityDocument {
                kind,
                series,
                number,
                issuer_code: code.into(),
                ..Default::default()
            });
            (person.sex, person.contact.address_parts) = (Some(Sex::Male), Some(Box::new(address(postcode))));
        })
    };
    let id = open(&mut world);
    let wrong = world.case(&id, &correct([full("77-1", "1")])).unwrap_err();
    assert!(
        wrong
            .details
            .keys()
            .eq(["applicants[0].contact.address_parts.postcode", "applicants[0].identity.issuer_code"])
    );
    world.case(&id, &correct([full("770-001", "000001")])).unwrap();
    let fields = case(&world, &id).applicants().next().unwrap().fields();
    for (name, value) in
        [("sex", "male"), ("identity.issuer_code", "770-001"), ("contact.address_parts.house", "1")]
    {
        assert!(fields.contains(&(name.to_owned(), value.to_owned())), "{name}");
    }
}

#[test]
fn a_document_that_was_only_shown_stays_out_of_the_set() {
    let mut world = world_with("", |service| service.details.returned_documents = vec!["passport".into()]);
    let id = open(&mut world);
    let add = |kind: &str, form, handling| {
        let (kind, reference, note) = (kind.into(), String::new(), String::new());
        Command::AddDocument { kind, form, sheets: 1, reference, note, handling }
    };
    let both = |form| add("application", form, DocumentHandling::OriginalAndCopy);
    assert_eq!(refused(world.case(&id, &both(DocumentForm::Copy))), "FIELD_INVALID");
    for kind in ["passport", "application"] {
        world.case(&id, &add(kind, DocumentForm::Original, DocumentHandling::Shown)).unwrap();
    }
    let set = |world: &World| {
        let set = case(world, &id).set(world.catalogue.service("paper").unwrap(), Medium::Paper);
        (
            Vec::from_iter(set.documents.iter().map(|one| one.number)),
            Vec::from_iter(set.gaps.into_iter().map(|gap| gap.kind)),
        )
    };
    assert_eq!(set(&world), (vec![], vec!["application".to_owned()]));
    world.case(&id, &both(DocumentForm::Original)).unwrap();
    assert_eq!(set(&world), (vec![3], vec![]));
}

#[test]
fn the_fee_follows_the_payer_and_the_exemption() {
    let mut world = world_with("", |_| {});
    let free = open(&mut world);
    assert_eq!(refused(world.case(&free, &pay("", "1", 1))), "FEE_NONE");
    publish(&mut world, "", |service| service.details.fee = Some(fee()));
    let state =
        |world: &World, id: &str| case(world, id).fee(world.dated()).map(|fee| (fee.kopecks, fee.status));
    let (id, entity) = (open(&mut world), open_for(&mut world, [company()]).0);
    assert_eq!(state(&world, &entity), Some((2_200_000, FeeStatus::Due)));
    for (command, reason) in [
        (pay("", "1", 199_999), "FEE_UNDERPAID"),
        (pay("", "", 200_000), "FIELD_INVALID"),
        (pay("friend", "", 0), "FEE_EXEMPTION_UNKNOWN"),
    ] {
        assert_eq!(refused(world.case(&id, &command)), reason);
    }
    for (command, expected) in [
        (pay("veteran", "", 0), (0, FeeStatus::Exempt)),
        (pay(" Half", "", 0), (100_000, FeeStatus::Due)),
        (pay("half", "1", 100_000), (100_000, FeeStatus::Paid)),
    ] {
        let Ok(Reply::FeeRecorded(fee)) = world.case(&id, &command) else { panic!("{command:?}") };
        assert_eq!(((fee.kopecks, fee.status), state(&world, &id)), (expected, Some(expected)));
    }
    assert_eq!(warnings(advance(&mut world, &id, Step::Accept)), NONE);
    // The fee rises between the payment and the acceptance.
    world.case(&entity, &pay("", "2", 2_200_000)).unwrap();
    publish(&mut world, "", |service| {
        service.details.fee.as_mut().unwrap().legal_entity_kopecks = Some(2_300_000)
    });
    assert_eq!(warnings(advance(&mut world, &entity, Step::Accept)), ["FEE_UNPAID"]);
}

#[test]
fn below_level_nine_nothing_new_is_written_and_older_cases_go_on_as_before() {
    let mut world = World::with_server();
    world.journal = Some(Vec::new());
    let (id, opened) = open_for(&mut world, [born("2020-01-01")].into_iter().chain((2..=8).map(numbered)));
    assert_eq!(warnings(opened), NONE);
    assert_eq!(refused(world.case(&id, &correct([person()]))), "FIELD_INVALID");
    step(&mut world, &id, Step::Accept);
    assert_eq!(refused(advance(&mut world, &id, returned())), "FEATURE_LEVEL_LOW");
    assert_eq!(refused(world.case(&id, &pay("", "1", 1))), "FEATURE_LEVEL_LOW");
    let events = Vec::from_iter(world.journal.iter().flatten().flat_map(|(_, _, events)| events));
    let written = since::write_at(level::OFFICES, || bincode::serialize(&(events, case(&world, &id).root())));
    assert_eq!(written.needed, None);
    // Offline preconditions are digests of JSON, which must stay what released office servers calculate.
    let json = since::write_at(level::OFFICES, || serde_json::to_string(&numbered(1)).unwrap()).value;
    assert!(
        json.ends_with(
            r#""issued_by":""},"contact":{"phone":"","email":"","address":""},"birth_place":""}}"#
        ),
        "{json}"
    );

    world.level = level::SERVICES;
    publish(&mut world, "flat", |service| {
        (service.details.route, service.details.fee) = (Route::Centre, Some(fee()))
    });
    world.advance_to(world.now_ms + DAY_MS);
    let older = case(&world, &id);
    assert_eq!((older.edition(), older.route(), older.fee(world.dated())), (None, Route::Authority, None));
    let sent = advance(&mut world, &id, Step::SendToAuthority { register_number: String::new() });
    assert_eq!(warnings(sent), NONE);
}

#[test]
fn an_upgrade_lists_a_payment_under_its_bare_number() {
    let mut world = world_with("", |service| service.details.fee = Some(fee()));
    let id = open(&mut world);
    // A release of level 11 listed this payment only under its whole text.
    let Command::RecordFee(record) = pay("", "чек № 25341", 100) else { unreachable!() };
    let meta = EventMeta { time_ms: world.now_ms, origin: world.origin.clone() };
    world.held::<Case>(&id).commit(&id, &[Event::FeeRecorded(record)], &meta);
    let key = payment_key("25341").unwrap();
    let is_listed =
        |world: &World| world.cases[&id].rows().values().flatten().any(|row| row.key.starts_with(&key));
    let lacks_list = |world: &World, level| world.cases[&id].state.lacks_list(world.dated(), level);
    assert!(!is_listed(&world) && lacks_list(&world, 12) && !lacks_list(&world, 11));

    world.level = level::CLAIMS;
    world.by(("node", "1"), |world| world.case(&id, &Command::BringUpToDate)).unwrap();
    assert!(is_listed(&world) && !lacks_list(&world, 12));
}
