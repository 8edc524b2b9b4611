//! Tests installing the government schemas and validating messages against them.

use crate::{about, put, run_cli, shipped};
use okno_data_kinds::{Error, Kinds, Setup};
use serde_json::json;

const EGRUL: &str = "urn://x-artefacts-fns-vipul-tosmv-ru/311-14/4.0.6";

fn schema(namespace: &str, body: &str) -> String {
    format!(
        "<xs:schema xmlns:xs='http://www.w3.org/2001/XMLSchema' xmlns:t='urn:types' targetNamespace='{namespace}' elementFormDefault='qualified'>{body}</xs:schema>"
    )
}

#[test]
fn schemas_resolve_by_namespace_with_imports_and_missing_ones_are_reported() {
    let (from, home) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let setup = Setup { modules: shipped(), schemas: Some(home.path().join("schemas")), ..Setup::default() };
    let install = || run_cli(&setup, &["schemas", "install", from.path().to_str().unwrap()]);
    let kinds = Kinds::open(&setup).unwrap();
    let ask = |ogrn| kinds.get("fns.egrul").unwrap().request(&json!({ "ogrn": ogrn }), &about());
    assert_eq!(ask("1020000000002"), Err(Error::SchemaMissing { namespace: EGRUL.to_owned() }));

    // As the tax service ships them: in Windows-1251, with an import that names a place on its author's disk.
    let head = "<xs:import namespace='urn:types' schemaLocation='C:\\xsd\\types.xsd'/>
        <xs:element name='FNSVipULRequest'><xs:complexType><xs:sequence><xs:element name='ЗапросЮЛ'><xs:complexType><xs:sequence>
        <xs:element name='ОГРН' type='t:Ogrn'/></xs:sequence></xs:complexType></xs:element></xs:sequence>
        <xs:attribute name='ИдДок' type='xs:string'/></xs:complexType></xs:element>";
    let head = format!("<?xml version='1.0' encoding='windows-1251'?>{}", schema(EGRUL, head));
    put(from.path(), "ЕГРЮЛ/схема (1).XSD", encoding_rs::WINDOWS_1251.encode(&head).0);
    put(from.path(), "egrip.xsd", schema("urn://x-artefacts-fns-vipip-tosmv-ru/311-15/4.0.4", ""));
    put(from.path(), "junk.xsd", "<html>");
    let (printed, ended) = install();
    assert!(ended.is_err());
    for told in [
        "needs urn:types, which is not there",
        "has another version",
        "for gmp.payments-by-payer, gmp.payments-by-uin",
        "junk.xsd",
    ] {
        assert!(printed.contains(told), "{told} in {printed}");
    }
    assert!(matches!(ask("1"), Err(Error::SchemaMissing { .. })));

    put(from.path(), "else/a.xsd", schema("urn:types", "<xs:include schemaLocation='more/b.xsd'/>"));
    let ogrn = "<xs:simpleType name='Ogrn'><xs:restriction base='xs:string'><xs:pattern value='\\d{13}'/><xs:pattern value='[&lt;x]'/></xs:restriction></xs:simpleType>";
    put(from.path(), "else/more/b.xsd", schema("urn:types", ogrn));
    let (printed, ended) = install();
    assert!(ended.is_ok() && printed.contains(&format!("installed {EGRUL} (files: 3)")), "{printed}");
    // The running connector takes it without a restart.
    assert!(ask("1020000000002").is_ok() && ask("<").is_ok(), "patterns of one type are alternatives");
    assert!(matches!(ask("102"), Err(Error::Invalid(_))));
    let (listed, _) = run_cli(&setup, &["schemas", "list"]);
    assert!(
        listed.contains(&format!("{EGRUL}: installed")) && listed.contains("4.0.5: NOT INSTALLED"),
        "{listed}"
    );

    // Trial mode still uses installed schemas, another version counts as missing, and a lost import is an
    // error.
    let ask_with = |setup: &Setup| {
        Kinds::open(setup)?.get("fns.egrul").unwrap().request(&json!({ "ogrn": "102" }), &about())
    };
    assert!(matches!(ask_with(&Setup { without_schemas: true, ..setup.clone() }), Err(Error::Invalid(_))));
    let newer = Setup { settings: toml::from_str("fns.egrul_version = '4.0.7'").unwrap(), ..setup.clone() };
    assert!(
        matches!(ask_with(&newer), Err(Error::SchemaMissing { namespace }) if namespace.ends_with("4.0.7"))
    );
    std::fs::remove_file(home.path().join("schemas/urn_types_b.xsd")).unwrap();
    assert!(matches!(ask_with(&setup), Err(Error::Setup(why)) if why.contains("urn_types_b.xsd")));
}

#[test]
fn groups_and_extensions_compose_as_the_standard_says() {
    let samples = "../../../tests/e2e/data/imports";
    for (schema, valid, invalid) in [
        ("c1/later-group.xsd", "<Plot>1</Plot><Period>1</Period>", "<Period>1</Period>"),
        ("c2/extension-choice.xsd", "<Area>1</Area><Flat>1</Flat>", "<Flat>1</Flat>"),
    ] {
        let home = tempfile::tempdir().unwrap();
        let setup = Setup { modules: home.path().to_owned(), ..Setup::default() };
        let (printed, ended) = run_cli(
            &setup,
            &["module", "new", "m", "--title", "M", "--schema", &format!("{samples}/{schema}")],
        );
        assert_eq!(ended, Ok(()), "{printed}");
        let check = |body: &str| {
            okno_data_kinds::schemas::check(
                &home.path().join("m"),
                &format!("<ProbaRequest xmlns='urn:proba/1.0'>{body}</ProbaRequest>"),
            )
        };
        assert_eq!(check(valid), Ok(()));
        assert!(
            matches!(check(invalid), Err(Error::Invalid(why)) if why.contains("not expected")),
            "{schema}"
        );
    }
}
