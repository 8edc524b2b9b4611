//! Tests the conversion of applicants between form fields and API messages.

use super::*;
use jiff::civil::date;

const TODAY: Date = date(2026, 12, 22);

fn fields(pairs: &[(&str, &str)]) -> Fields {
    let mut fields = Fields::default();
    pairs.iter().for_each(|(name, text)| fields.set(*name, *text));
    fields
}

#[test]
fn every_applicant_kind_round_trips() {
    let person = [
        ("kind", "person"),
        ("last_name", "Образцова"),
        ("document", "4512 123456"),
        ("document_kind", "passport"),
        ("birth_date", "01.02.1990"),
        ("snils", "112-233-445 95"),
    ];
    let foreign = [
        ("kind", "foreign_person"),
        ("last_name", "Примеров"),
        ("document", "N 12345678"),
        ("document_kind", "foreign_passport"),
        ("citizenship", "Казахстан"),
    ];
    let trader = [("kind", "sole_trader"), ("last_name", "Примеров"), ("inn", "500100732259")];
    let entity = [
        ("kind", "legal_entity"),
        ("organisation", "ООО «Пример»"),
        ("inn", "7707083893"),
        ("position", "директор"),
    ];
    let abroad = [
        ("kind", "foreign_entity_representative"),
        ("organisation", "Example"),
        ("country", "Китай"),
        ("last_name", "Примеров"),
        ("poa_number", "7"),
        ("poa_issued_on", "01.12.2026"),
        ("registration", "77"),
    ];
    let represented = [
        person.as_slice(),
        &[("rep_last_name", "Заменов"), ("rep_poa_number", "7"), ("rep_poa_valid_until", "31.12.2027")],
    ]
    .concat();
    for pairs in [&person[..], &foreign, &trader, &entity, &abroad, &represented] {
        let fields = fields(pairs);
        let applicant = read(Language::Russian, &fields, TODAY).expect("nothing is wrong");
        assert_eq!(write(&applicant), fields);
    }
}

#[test]
fn a_typo_is_reported_at_its_field() {
    let slips = fields(&[
        ("document", "4512 12345"),
        ("snils", "1"),
        ("birth_date", "1.2.2030"),
        ("rep_last_name", "Заменов"),
    ]);
    let errors = read(Language::Russian, &slips, TODAY).expect_err("four slips");
    assert_eq!(
        errors.keys().collect::<Vec<_>>(),
        ["birth_date", "document", "last_name", "rep_poa_issued_on", "rep_poa_number", "snils"]
    );
    let nobody = read(Language::Russian, &fields(&[("last_name", "Образцова")]), TODAY)
        .expect_err("nothing identifies her");
    assert_eq!(nobody.keys().collect::<Vec<_>>(), ["document"]);
}

#[test]
fn a_pasted_name_is_taken_apart() {
    let pasted = fields(&[("last_name", "Образцова Анна Вымысловна"), ("document", "4512123456")]);
    let applicant = read(Language::Russian, &pasted, TODAY).expect("nothing is wrong");
    assert_eq!(write(&applicant).get("first_name"), "Анна");
}

#[test]
fn a_foreigner_is_taken_as_the_passport_has_it() {
    let passport = [("kind", "foreign_person"), ("document", "C0000000L"), ("first_name", "Али")];
    for (name, text, kept) in [
        ("phone", "+84 912 000 000", "+84 912 000 000"),
        ("phone", "8 701 000 00 00 доб. 2", "+7 701 000-00-00 доб. 2"),
        ("document", "C0000000L", "C0000000L"),
        ("citizenship", "Беларусь", "Беларусь"),
        ("citizenship", "Кыргызстан", "Киргизия"),
        ("citizenship", "Эквадор", "Эквадор"),
        ("middle_name", "пример угли", "Пример угли"),
        ("middle_name", "нет", ""),
        ("last_name", "", ""),
        ("birth_date", "1950", "00.00.1950"),
    ] {
        let typed = fields(&[&passport[..], &[(name, text)]].concat());
        let written = write(&read(Language::Russian, &typed, TODAY).expect(text));
        assert_eq!((written.get(name), doubts(Language::Russian, &written)), (kept, Vec::new()));
    }
    for slip in ["Ghj,jd", "Пр0бов"] {
        let typed = fields(&[&passport[..], &[("last_name", slip)]].concat());
        let written = write(&read(Language::Russian, &typed, TODAY).expect(slip));
        assert_eq!((written.get("last_name"), doubts(Language::Russian, &written).len()), (slip, 1));
    }
}

#[test]
fn a_passport_older_than_its_holder_is_reported_at_once() {
    let typed = [
        ("document", "0000 777777"),
        ("last_name", "Пробов"),
        ("birth_date", "01.02.1982"),
        ("issued_on", "01.01.1975"),
    ];
    let errors = read(Language::Russian, &fields(&typed), TODAY).expect_err("it was issued too early");
    assert!(errors["issued_on"].contains("раньше даты рождения"), "{errors:?}");
}

#[test]
fn cluster_error_paths_map_to_form_fields() {
    for (path, represented, field) in [
        ("applicants[0].snils", false, "snils"),
        ("applicants[0].name.last_name", false, "last_name"),
        ("applicants[0].person.birth_date", false, "birth_date"),
        ("applicants[0]", false, "document"),
        ("applicants[0].identity.series", true, "rep_document"),
        ("applicants[0].authority.number", true, "rep_poa_number"),
        ("applicants[0].principal.contact.phone", true, "phone"),
    ] {
        assert_eq!(field_of(path, represented), field, "{path}");
    }
}

#[test]
fn a_mother_acts_by_the_child_s_birth_certificate() {
    let typed = fields(&[
        ("kind", "person"),
        ("document_kind", "birth_certificate"),
        ("document", "IV-АИ 123456"),
        ("last_name", "Образцова"),
        ("sex", "female"),
        ("address_street", "ул. Примерная"),
        ("address_house", "1"),
        ("rep_basis", "parent"),
        ("rep_last_name", "Образцова"),
        ("rep_document_kind", "passport"),
        ("rep_document", "0000 000001"),
        ("rep_issuer_code", "770-001"),
        ("rep_phone", "+7 900 000-00-00"),
    ]);
    let applicant = read(Language::Russian, &typed, TODAY).expect("no power of attorney is needed");
    let Some(Kind::AuthorisedRepresentative(mother)) = &applicant.kind else { panic!("{applicant:?}") };
    assert_eq!(mother.basis(), RepresentationBasis::Parent);
    assert_eq!(mother.authority.as_ref().map(|one| one.number.as_str()), Some("IV-АИ 123456"));
    assert_eq!(write(&applicant), typed);
    let filled = |source| fill(&typed, source);
    assert_eq!(filled("applicant.address").as_deref(), Some("ул. Примерная, д. 1"));
    assert_eq!(filled("applicant.document.number").as_deref(), Some("123456"));
    assert_eq!(filled("applicant.phone").as_deref(), Some("+7 900 000-00-00"));
    assert_eq!(filled("applicant.snils"), None);
}

#[test]
fn a_minor_s_representative_is_a_parent_by_default() {
    for (born, number, basis) in
        [("01.02.2020", "", "parent"), ("01.02.2020", "7", ""), ("01.02.1990", "", "")]
    {
        let mut typed = fields(&[("birth_date", born), ("rep_poa_number", number)]);
        assume_parent(&mut typed, TODAY);
        assert_eq!((typed.get("rep_basis"), is_represented(&typed)), (basis, !number.is_empty()));
    }
}

#[test]
fn the_reception_refuses_a_power_of_attorney_that_the_hand_out_would_refuse() {
    for (basis, issued, until, fault) in [
        ("", "01.01.2020", "", Some(DateFault::YearEnded)),
        ("", "21.12.2025", "", Some(DateFault::YearEnded)),
        ("", "22.12.2025", "", None),
        ("", "01.01.2020", "21.12.2026", Some(DateFault::Ended)),
        ("", "01.01.2020", "22.12.2026", None),
        ("guardian", "01.01.2020", "", None),
    ] {
        let typed = fields(&[
            ("last_name", "Образцова"),
            ("snils", "112-233-445 95"),
            ("rep_last_name", "Примеров"),
            ("rep_basis", basis),
            ("rep_poa_number", "1"),
            ("rep_poa_issued_on", issued),
            ("rep_poa_valid_until", until),
        ]);
        let expected =
            fault.map(|fault| FieldErrors::from([("rep_poa_valid_until".into(), fault.message().0.into())]));
        assert_eq!(read(Language::Russian, &typed, TODAY).err(), expected, "{basis} {issued} {until}");
    }
}
