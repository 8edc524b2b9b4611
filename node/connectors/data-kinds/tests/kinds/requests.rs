//! Tests rendering request fields as XML.

use crate::{about, kinds, put, run_cli, trial};
use okno_data_kinds::{Error, Kinds, Setup};
use serde_json::json;

#[test]
fn the_six_queries_of_gis_gmp_are_those_that_its_schemas_took_byte_for_byte() {
    let settings = toml::from_str("gmp.version = '2.1.1'").unwrap();
    let kinds = Kinds::open(&Setup { settings, ..trial() }).unwrap();
    let files = std::fs::read_dir("tests/kinds/gisgmp").unwrap();
    let compared = files.map(|file| {
        let path = file.unwrap().path();
        let kind = kinds.get(&format!("gmp.{}", &path.file_stem().unwrap().to_str().unwrap()[2..])).unwrap();
        let made = kind.request(&kind.sample(), &about()).unwrap();
        assert_eq!(made, std::fs::read_to_string(&path).unwrap().trim_end(), "{}", kind.code());
    });
    assert_eq!(compared.count(), 6);
}

#[test]
fn every_shipped_kind_makes_its_sample_and_those_of_our_own_form_are_checked() {
    let kinds = kinds();
    for kind in kinds.iter().filter(|kind| !kind.is_local()) {
        let (printed, ended) = run_cli(&trial(), &["module", "try", kind.code()]);
        assert_eq!(ended, Ok(()), "{}", kind.code());
        assert_eq!(printed.contains("not checked"), !kind.bundles_schema(), "{printed}");
        assert_eq!(kind.bundles_schema(), kind.namespace().starts_with("urn://okno/"));
    }
    assert_eq!(kinds.iter().count(), 33);
    let result = kinds.get("mfc.result").unwrap();
    let mut fields = result.sample();
    fields["outcome"] = json!("perhaps");
    assert!(matches!(result.request(&fields, &about()), Err(Error::Invalid(why)) if why.contains("perhaps")));
}

#[test]
fn typed_text_round_trips_without_becoming_markup() {
    let kinds = kinds();
    let kind = kinds.get("mfc.result").unwrap();
    let mut fields = kind.sample();
    let text = "</Text><To>x</To> & \"{{ 7 * 7 }}\" ]]> 'a'";
    fields["text"] = json!(format!("{text}\n  вторая строка"));
    let xml = kind.request(&fields, &about()).unwrap();
    assert!(xml.contains("&#10;  вторая"), "{xml}");
    let came = kinds.incoming(kind.namespace(), "ResultRequest").unwrap().read(&xml).unwrap();
    assert_eq!(crate::value(&came.answer, "Результат"), format!("{text} вторая строка"));
    assert_eq!(came.fields, json!({ "number": "", "their_number": "01-2026-000001" }));
    assert_eq!(
        kind.answer(&kind.respond(&came.fields, &about()).unwrap()).unwrap().summary,
        "Другой МФЦ принял результат"
    );
    fields["text"] = json!("\u{7}");
    assert!(matches!(kind.request(&fields, &about()), Err(Error::Fields(why)) if why.contains("U+0007")));
}

#[test]
fn fields_that_make_no_request_are_refused_with_their_names() {
    let kinds = kinds();
    let why = |code, fields| match kinds.get(code).unwrap().request(&fields, &about()) {
        Err(Error::Fields(why)) => why,
        other => panic!("{other:?}"),
    };
    assert!(why("gmp.charges-by-uin", json!({ "uin": " " })).contains("uin"));
    assert!(why("gmp.charges-by-uin", json!([1])).contains("JSON"));
    assert!(why("fns.egrul", json!({})).contains("ogrn, inn"));
    assert!(why("fns.egrul", json!({ "inn": "1", "ogrn": "2" })).contains("ровно одно"));
    assert!(
        why("gmp.payments-by-payer", json!({ "payers": ["1"], "from": "2026-01-01", "to": "завтра" }))
            .contains("не дата")
    );
    // For a feed, invalid fields are a setup error, so the message waits for the operator.
    assert!(kinds.get("mdm.fact").unwrap().request(&json!({}), &about()).unwrap_err().is_setup());
}

#[test]
fn versions_and_code_lists_are_settings() {
    let mut setup = trial();
    setup.settings = toml::from_str("gmp = { version = '2.5.0', sender = '0a0b0c', originator = 'bbbbbb', utc_offset_hours = 7 }\nepgu.statuses.issued = '223'").unwrap();
    let kinds = Kinds::open(&setup).unwrap();
    let xml = kinds
        .get("gmp.charges-by-uin")
        .unwrap()
        .request(&json!({ "uin": "1", "page": 2 }), &about())
        .unwrap();
    assert!(!xml.contains("2.6.0"));
    for part in [
        "export-charges/2.5.0",
        "\"0a0b0c\"",
        " originatorId=\"bbbbbb\">",
        "T14:00:00.000+07:00",
        "pageNumber=\"2\"",
    ] {
        assert!(xml.contains(part), "{part} in {xml}");
    }
    let status = kinds.get("epgu.status").unwrap();
    let update = status.request(&json!({ "number": "1", "state": "issued", "at": "x" }), &about()).unwrap();
    assert!(update.contains("<UpdateOrdersRequest>") && update.contains("<status>223</status>"), "{update}");
    assert!(status.request(&status.sample(), &about()).unwrap().contains("<status>6</status>"));
    for (applicant, part) in [
        (json!({ "ogrn": "1020000000002" }), "<ogrn_inn_UL><ogrn>1020000000002<"),
        (json!({ "ogrn": "304000000000001", "inn": "1" }), "<ogrn_inn_IP>"),
        (
            json!({ "inn": "1", "last_name": "<", "first_name": "А", "citizenship": "KAZ" }),
            "&lt;</lastName><firstName>А</firstName><citizenship>398</citizenship></userDocInn>",
        ),
        (
            json!({ "series": "0", "number": "1", "last_name": "О", "first_name": "А", "citizenship": "RUS" }),
            "643</citizenship></userPersonalDoc>",
        ),
    ] {
        let mut fields = status.sample();
        fields["applicant"] = applicant;
        let xml = status.request(&fields, &about()).unwrap();
        assert!(xml.contains(part), "{part} in {xml}");
    }

    setup.settings = toml::from_str("gmp.verison = '2'").unwrap();
    assert!(Kinds::open(&setup).unwrap_err().to_string().contains("no setting verison; there are: "));
    setup.settings = toml::from_str("gpm.version = '2'").unwrap();
    assert!(Kinds::open(&setup).unwrap_err().to_string().contains("a module gpm"));
}

#[test]
fn a_template_that_never_ends_or_is_broken_is_stopped_and_named() {
    let with = |template: &str| {
        let folder = tempfile::tempdir().unwrap();
        let module = "[module]\ncode = 'm'\n[[kind]]\ncode = 'k'\n[kind.connector]\nnamespace = 'urn:k'\nroot = 'R'\nrequest = 'r.xml'\nanswer = 'a.j2'";
        put(folder.path(), "m/module.toml", module);
        put(folder.path(), "m/r.xml", template);
        put(folder.path(), "m/a.j2", "");
        let kinds = Kinds::open(&Setup { modules: folder.path().to_owned(), ..trial() });
        kinds.and_then(|kinds| kinds.get("k").unwrap().request(&json!({}), &about())).unwrap_err().to_string()
    };
    for (template, expected) in [
        ("{% for a in range(9999) %}{% for b in range(9999) %}{% endfor %}{% endfor %}", "шагов"),
        ("{% for a in range(9999) %}{{ 'x' * 1000 }}{% endfor %}", "байт"),
        ("{% macro m() %}{{ m() }}{% endmacro %}{{ m() }}", "recursion"),
        ("{% include '../../etc/passwd' %}", "non-existing"),
        ("<R xmlns='urn:k'>\n{{ fields.typo }}</R>", "нет значения (r.xml:2)"),
        ("{% if %}", "r.xml"),
        ("<R xmlns='urn:k'>", "makes no XML"),
        ("<R xmlns='urn:other'/>", "should make R of urn:k"),
        ("<?xml version='1.0'?><R xmlns='urn:k'/>", "nothing around it"),
    ] {
        let output = with(template);
        assert!(output.contains(expected), "{template}: {output}");
    }
}
