//! Tests the forms of ratings, monitoring facts, ESIA accounts and portal statuses, and the choice of versions.

use crate::{about, kinds, put, run_cli, shipped, trial, value};
use okno_client::state::Outcome;
use okno_data_kinds::{Error, Kinds, Setup};
use serde_json::{Value, json};

const MANUAL: &str = include_str!("../../../../../docs/administrator/modules.md");

/// Renders a kind's sample request with some fields replaced. A null removes its field.
fn request(kinds: &Kinds, code: &str, replaced: Value) -> Result<String, Error> {
    let kind = kinds.get(code).unwrap();
    let mut fields = kind.sample().as_object().unwrap().clone();
    fields.extend(replaced.as_object().unwrap().clone());
    fields.retain(|_, value| !value.is_null());
    kind.request(&Value::Object(fields), &about())
}

fn assert_has(xml: &str, parts: &[&str]) {
    for part in parts {
        assert!(xml.contains(part), "{part} in {xml}");
    }
}

#[test]
fn ratings_have_times_a_list_version_and_an_international_number() {
    let kinds = kinds();
    let events = request(&kinds, "mkgu.events", json!({ "service_name": "<Справка>" })).unwrap();
    assert_has(
        &events,
        &[
            "<list-version>0.0.0</list-version></vendor>",
            "<mobile>+79000000001<",
            ">&lt;Справка&gt;</service>",
        ],
    );
    let queued_earlier = json!({ "received_at": null, "service_name": null, "authority_name": null, "received_date": "2026-11-30" });
    for code in ["mkgu.events", "mkgu.rates"] {
        assert_has(&request(&kinds, code, json!({})).unwrap(), &["<received-date>2026-12-01T06:30:00Z<"]);
        let old = request(&kinds, code, queued_earlier.clone()).unwrap();
        assert_has(&old, &["<received-date>2026-11-30T00:00:00+03:00<"]);
    }
}

#[test]
fn facts_have_numbered_attributes_typed_links_and_codes() {
    const LINK: &str = "00000000-0000-8000-8000-000000000001";
    let kinds = kinds();
    let fact = |what: &str, parent: &str, details: Value| {
        request(&kinds, "mdm.fact", json!({ "type": what, "links": { parent: LINK }, "details": details }))
            .unwrap()
    };
    let ended = fact("service-ended", "service-started", json!({ "cause": "withdrawn", "late": "false" }));
    assert_has(
        &ended,
        &[
            "type=\"22\"",
            "\"87\">4<",
            "\"225\">false<",
            "\"86\">2026-12-01 10:00:00.000+03<",
            &format!("\"209\">{LINK}<"),
        ],
    );
    let handed = fact("result-received", "service-ended", json!({ "form": "paper" }));
    assert_has(&handed, &["type=\"23\"", "\"91\">1<", &format!("\"210\">{LINK}<")]);
    let talk = fact("consultation", "attendance", json!({ "started": "2026-12-01T09:55:00.000+03:00" }));
    assert_has(
        &talk,
        &["\"37\">2026-12-01 09:55:00.000+03<", "\"38\">2026-12-01 10:00:00.000+03<", "\"42\">0<"],
    );
    assert_has(&fact("on-hold", "service-started", json!({ "reason": "unknown" })), &["\"181\">-1<"]);
    // The monitoring has no code for a letter, and a fact of an earlier release has no links.
    let letter =
        request(&kinds, "mdm.fact", json!({ "links": null, "details": { "way": "letter" } })).unwrap();
    assert!(!letter.contains("\"69\"") && !letter.contains("\"228\""), "{letter}");
}

#[test]
fn the_portal_gets_no_invented_target() {
    let with = |targets: &str| {
        let settings = toml::from_str(&format!("epgu.targets = {{ {targets} }}")).unwrap();
        request(
            &Kinds::open(&Setup { settings, ..trial() }).unwrap(),
            "epgu.status",
            json!({ "service": "a.b" }),
        )
    };
    for targets in ["", "other = '0'"] {
        assert!(
            matches!(with(targets), Err(Error::Setup(why)) if why.contains("для услуги a.b")),
            "{targets}"
        );
    }
    assert_has(&with("other = '10'").unwrap(), &["<serviceTargetCode>10<"]);
    assert_has(&with("other = '10', 'a.b' = '20'").unwrap(), &["<serviceTargetCode>20<"]);
}

#[test]
fn an_account_search_names_the_next_request() {
    let kinds = kinds();
    let kind = kinds.get("esia.find").unwrap();
    let read = |inner: &str| {
        let root = "ESIAFindAccountResponse";
        kind.answer(&format!("<{root} xmlns='{}'>{inner}</{root}>", kind.namespace())).unwrap()
    };
    let account = |state| {
        format!(
            "<account><oid>7</oid><stu>{state}</stu><matches><match>snils</match><match>idoc</match></matches></account>"
        )
    };
    let found = read(&account("unverified"));
    assert_eq!(found.summary, "Учётная запись найдена: упрощённая");
    assert_eq!(
        (value(&found, "Номер учётной записи"), value(&found, "Что совпало")),
        ("7", "СНИЛС, документ")
    );
    assert!(value(&found, "Что дальше").contains("Подтверждение упрощённой"));
    assert_eq!(read(&(account("trusted") + &account("verified"))).summary, "Найдено учётных записей: 2");
    let error =
        |code| format!("<errorStatusInfo><Code>{code}</Code><Message>нет</Message></errorStatusInfo>");
    assert_eq!(read(&error("ESIA-020002")).outcome, Outcome::NoData);
    assert_eq!(read(&error("ESIA-030001")).outcome, Outcome::Refused);
}

#[test]
fn accounts_are_confirmed_and_restored_with_the_whole_document_or_with_the_released_fields() {
    let kinds = kinds();
    let upgrade =
        request(&kinds, "esia.upgrade", json!({ "address": "Примерск", "postcode": "000001" })).unwrap();
    assert_has(&upgrade, &["</SnilsOperator><oid>2000000001</oid><ra>", "<t:zipCode>000001<"]);
    assert!(matches!(
        request(&kinds, "esia.upgrade", json!({ "address": "Примерск" })),
        Err(Error::Fields(_))
    ));
    assert_has(&request(&kinds, "esia.confirm", json!({})).unwrap(), &["<issueDate>03.02.2010<"]);
    let restore =
        request(&kinds, "esia.restore", json!({ "mode": "email", "email": "anna@example.org" })).unwrap();
    assert_has(&restore, &["<gender>F</gender><birthDate>02.01.1990<", "<citizenship>RUS<", "<mode>email<"]);
    assert!(matches!(request(&kinds, "esia.restore", json!({ "mode": "email" })), Err(Error::Fields(_))));
    let released = json!({ "gender": null, "birth_date": null, "birth_place": null, "citizenship": null, "issued_on": null });
    for code in ["esia.confirm", "esia.restore"] {
        assert_has(&request(&kinds, code, released.clone()).unwrap(), &["<number>000001</number></doc>"]);
    }
}

#[test]
fn a_kind_keeps_its_earlier_version_until_the_new_schema_is_installed() {
    let (from, home) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let setup = Setup { modules: shipped(), schemas: Some(home.path().to_owned()), ..Setup::default() };
    let namespace = |version: &str| format!("urn://roskazna.ru/gisgmp/xsd/services/export-charges/{version}");
    let used =
        |setup: &Setup| Kinds::open(setup).unwrap().get("gmp.charges-by-uin").unwrap().namespace().to_owned();
    let install = |version: &str| {
        let schema = format!(
            "<schema xmlns='http://www.w3.org/2001/XMLSchema' targetNamespace='{}'/>",
            namespace(version)
        );
        put(from.path(), "charges.xsd", schema);
        let (printed, ended) = run_cli(&setup, &["schemas", "install", from.path().to_str().unwrap()]);
        assert!(ended.is_ok() && printed.matches(&namespace("")).count() == 1, "{printed}");
    };
    let pinned = |version| Setup {
        settings: toml::from_str(&format!("gmp.version = '{version}'")).unwrap(),
        ..setup.clone()
    };
    assert_eq!(used(&setup), namespace("2.6.0"));
    install("2.1.1");
    assert_eq!((used(&setup), used(&pinned("2.6.0"))), (namespace("2.1.1"), namespace("2.6.0")));
    install("2.6.0");
    assert_eq!((used(&setup), used(&pinned("2.1.1"))), (namespace("2.6.0"), namespace("2.1.1")));
}

#[test]
fn the_manual_lists_every_kind_and_placeholders_say_what_they_are() {
    for kind in kinds().iter() {
        let code = format!("`{}`", kind.code());
        let row = MANUAL.lines().find(|line| line.starts_with('|') && line.contains(&code)).expect(&code);
        let is_placeholder = kind.namespace().starts_with("urn://okno/");
        assert_eq!(row.contains("**placeholder**"), is_placeholder, "{row}");
        let module = std::fs::read_to_string(kind.folder().join("module.toml")).unwrap();
        assert!(!is_placeholder || module.to_lowercase().contains("placeholder"), "{code}");
    }
}
