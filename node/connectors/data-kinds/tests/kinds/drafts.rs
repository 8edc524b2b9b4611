//! Tests drafting modules from schemas, testing them, and loading them into a running connector. The schemas are
//! made up, and use the constructs of the state's.

use crate::{about, put, run_cli, value};
use okno_client::state::Outcome;
use okno_data_kinds::{Error, Kinds, LiveKinds, Setup};
use serde_json::json;
use std::{path::Path, sync::Arc};

const ROOT: &str = r#"<xs:import namespace="urn:types" schemaLocation="common/types.xsd"/>
<xs:include schemaLocation="answer.xsd"/>
<xs:element name="PersonRequest">
  <xs:annotation><xs:documentation>Запрос "о лице" {{ 1 }}.</xs:documentation></xs:annotation>
  <xs:complexType><xs:sequence>
    <xs:element name="СведЮЛ"><xs:annotation><xs:documentation>Отправитель</xs:documentation></xs:annotation>
      <xs:complexType><xs:attribute name="НаимОрг" use="required"><xs:simpleType>
        <xs:restriction base="xs:string"><xs:maxLength value="20"/></xs:restriction>
      </xs:simpleType></xs:attribute></xs:complexType></xs:element>
    <xs:element name="СведФЛ" type="t:Лицо"/>
    <xs:choice><xs:element name="ИНН" type="t:ИНН"/><xs:element name="Запись" type="t:Код"/></xs:choice>
    <xs:group ref="t:Документы" minOccurs="0"/>
  </xs:sequence>
  <xs:attribute name="ИдЗапрос" type="xs:string" use="required"/>
  <xs:attribute name="Версия" type="xs:string" use="required" fixed="2"/></xs:complexType>
</xs:element>"#;

const ANSWER: &str = r#"<xs:element name="PersonResponse"><xs:complexType>
  <xs:sequence><xs:element name="Дело" type="r:Дело" minOccurs="0" maxOccurs="unbounded"/></xs:sequence>
  <xs:attribute name="ИдЗапрос" type="xs:string" use="required"/></xs:complexType></xs:element>
<xs:complexType name="Дело"><xs:sequence><xs:element name="Дело" type="r:Дело" minOccurs="0"/></xs:sequence>
  <xs:attribute name="Открыто" type="xs:date"><xs:annotation><xs:documentation>Дата открытия</xs:documentation></xs:annotation></xs:attribute>
</xs:complexType>"#;

const TYPES: &str = r#"<xs:complexType name="Имя"><xs:attributeGroup ref="t:ФИО"/></xs:complexType>
<xs:attributeGroup name="ФИО">
  <xs:attribute name="Фамилия" type="t:Строка" use="required"/><xs:attribute name="Отчество" type="t:Строка"/>
</xs:attributeGroup>
<xs:complexType name="Лицо"><xs:complexContent><xs:extension base="t:Имя">
  <xs:attribute name="ДатаРожд" type="xs:date" use="required"/></xs:extension></xs:complexContent></xs:complexType>
<xs:complexType name="Документ"><xs:sequence>
  <xs:element name="Series" type="t:Код"/><xs:element name="Number" type="t:Код"/></xs:sequence></xs:complexType>
<xs:group name="Документы"><xs:sequence><xs:choice>
  <xs:element name="Passport" type="t:Документ"/><xs:element name="Certificate" type="t:Документ"/>
</xs:choice></xs:sequence></xs:group>
<xs:simpleType name="Строка"><xs:restriction base="xs:string"><xs:maxLength value="10"/></xs:restriction></xs:simpleType>
<xs:simpleType name="Код"><xs:restriction base="xs:string"><xs:pattern value="\d{4}"/></xs:restriction></xs:simpleType>
<xs:simpleType name="ИНН"><xs:restriction base="xs:string"><xs:length value="12"/><xs:pattern value="\d+"/></xs:restriction></xs:simpleType>"#;

/// The request is inside an envelope, which declares its namespaces.
const SAMPLE_REQUEST: &str = r#"<Envelope xmlns:r="urn:root" xmlns:t="urn:types"><r:PersonRequest ИдЗапрос="AC439881-0000-0000-0000-000000000001" Версия="2">
  <r:СведЮЛ НаимОрг="Учебный центр"/><r:СведФЛ Фамилия="Образцова" ДатаРожд="1990-01-02"/><r:ИНН>990000000362</r:ИНН>
  <t:Passport><t:Series>0000</t:Series><t:Number>0001</t:Number></t:Passport>
</r:PersonRequest></Envelope>"#;
const SAMPLE_ANSWER: &str = r#"<PersonResponse xmlns="urn:root" ИдЗапрос="1">
  <Дело Открыто="2020-03-04"><Дело Открыто="2019-01-01"/></Дело></PersonResponse>"#;

fn schema(namespace: &str, body: &str) -> String {
    format!(
        "<xs:schema xmlns:xs='http://www.w3.org/2001/XMLSchema' xmlns:t='urn:types' xmlns:r='urn:root' \
         targetNamespace='{namespace}' elementFormDefault='qualified'>{body}</xs:schema>"
    )
}

fn in_1251(xml: &str) -> Vec<u8> {
    encoding_rs::WINDOWS_1251
        .encode(&format!("<?xml version='1.0' encoding='windows-1251'?>{xml}"))
        .0
        .into_owned()
}

/// A folder with the authority's files in `given`, and an empty folder of modules.
struct Desk {
    home: tempfile::TempDir,
    setup: Setup,
}

impl Desk {
    fn new() -> Self {
        let home = tempfile::tempdir().unwrap();
        put(home.path(), "given/root.xsd", in_1251(&schema("urn:root", ROOT)));
        put(home.path(), "given/answer.xsd", format!("\u{feff}{}", schema("urn:root", ANSWER)));
        put(home.path(), "given/common/types.xsd", schema("urn:types", TYPES));
        put(home.path(), "given/request.xml", in_1251(SAMPLE_REQUEST));
        put(home.path(), "given/answer.xml", format!("\u{feff}{SAMPLE_ANSWER}"));
        Self { setup: Setup { modules: home.path().join("modules"), ..Setup::default() }, home }
    }

    fn draft(&self, code: &str, samples: &[&str], more: &[&str]) -> (String, Result<(), Error>) {
        let given = |name: &str| self.home.path().join("given").join(name).display().to_string();
        let mut args =
            vec!["module".to_owned(), "new".into(), code.into(), "--schema".into(), given("root.xsd")];
        args.extend(samples.iter().flat_map(|name| ["--sample".to_owned(), given(name)]));
        let args: Vec<&str> = args.iter().map(String::as_str).chain(more.iter().copied()).collect();
        run_cli(&self.setup, &args)
    }
}

fn edit(file: &Path, from: &str, to: &str) {
    let text = std::fs::read_to_string(file).unwrap();
    assert!(text.contains(from), "{from} in {text}");
    std::fs::write(file, text.replace(from, to)).unwrap();
}

#[test]
fn a_draft_has_the_fields_templates_and_test_of_its_schema_and_samples() {
    let desk = Desk::new();
    let (printed, ended) = desk.draft("who", &["answer.xml", "request.xml"], &[]);
    assert_eq!(ended, Ok(()), "{printed}");
    assert!(printed.contains("SET THIS in module.toml: naim_org = \"Учебный центр\""), "{printed}");
    assert_eq!(printed.matches("ok      who.request").count(), 2, "{printed}");

    let folder = desk.setup.modules.join("who");
    let manifest: toml::Table = std::fs::read_to_string(folder.join("module.toml")).unwrap().parse().unwrap();
    let manifest = json!(manifest["kind"][0]);
    assert_eq!(manifest["title"]["ru"], "Запрос \"о лице\" {{ 1 }}");
    assert_eq!(manifest["one_of"], json!(["inn", "zapis"]));
    let fields = manifest["field"].as_array().unwrap().iter();
    let fields: Vec<_> =
        fields.map(|one| json!([one["name"], one["type"], one["required"], one["fill"]])).collect();
    assert_eq!(
        json!(fields),
        json!([
            ["last_name", "text", true, "applicant.last_name"],
            ["middle_name", "text", null, "applicant.middle_name"],
            ["birth_date", "day", true, "applicant.birth_date"],
            ["inn", "inn", null, "applicant.inn"],
            ["zapis", "text", null, null],
            ["series", "text", null, "applicant.document.series"],
            ["number", "text", null, "applicant.document.number"],
            ["certificate_series", "text", null, null],
            ["certificate_number", "text", null, null],
        ])
    );

    let kinds = Kinds::open(&desk.setup).unwrap();
    let kind = kinds.get("who.request").unwrap();
    let ask = |more: serde_json::Value| {
        let mut fields = json!({ "last_name": "О'Пробова<", "birth_date": "1990-01-02", "zapis": "0007" });
        fields.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
        kind.request(&fields, &about())
    };
    let xml = ask(json!({})).unwrap();
    assert!(
        xml.contains("ИдЗапрос=\"1\"") && xml.contains("О&apos;Пробова&lt;") && !xml.contains("Отчество"),
        "{xml}"
    );
    assert!(
        ask(json!({ "certificate_series": "1111", "certificate_number": "2222" }))
            .unwrap()
            .contains("Certificate>")
    );
    for (more, reason) in [
        (json!({ "series": "1111" }), "не заполнено поле"),
        (json!({ "series": "1111", "number": "2222", "certificate_series": "1111" }), "ровно один вариант"),
        (json!({ "last_name": "Одиннадцать" }), "length of '11'; this exceeds"),
    ] {
        let refusal = ask(more).unwrap_err().in_russian();
        assert!(refusal.contains(reason), "{refusal}");
    }
    let answer = kind.answer(SAMPLE_ANSWER).unwrap();
    assert_eq!((answer.outcome, value(&answer, "Дата открытия")), (Outcome::Data, "04.03.2020"));
    assert_eq!(
        value(&answer, "Открыто"),
        "2019-01-01",
        "a type that contains itself is shown by its XML names"
    );
    assert_eq!(
        kind.answer("<PersonResponse xmlns='urn:root' ИдЗапрос='1'/>").unwrap().outcome,
        Outcome::NoData
    );

    // The test does not depend on the region's settings, and notices a change of either template.
    edit(&folder.join("module.toml"), "Учебный центр", "Наш центр");
    assert_eq!(run_cli(&desk.setup, &["module", "test"]).1, Ok(()));
    assert!(Kinds::open(&desk.setup).unwrap().check_settings().is_ok());
    edit(&folder.join("module.toml"), "Наш центр", "Центр с именем длиннее схемы");
    let error = Kinds::open(&desk.setup).unwrap().check_settings().unwrap_err().to_string();
    assert!(error.contains("who.request violates its schema; check the module's settings"), "{error}");
    edit(&folder.join("request.xml"), "fields.number or", "fields.series or");
    edit(&folder.join("answer.j2"), "Дата открытия", "Дата");
    let (printed, ended) = run_cli(&desk.setup, &["module", "test", "who"]);
    assert_eq!(ended, Err(Error::Setup("2 of 2 tests failed".into())));
    assert!(printed.contains("Number = «0001»") && printed.contains("no row «Дата открытия"), "{printed}");
}

#[test]
fn a_draft_without_samples_makes_up_a_valid_request() {
    let desk = Desk::new();
    let (printed, ended) = desk.draft("who", &[], &["--setting", "ДатаРожд"]);
    assert_eq!(ended, Ok(()), "{printed}");
    assert!(
        printed.contains("birth_date = \"1990-01-02\"") && printed.contains("no sample answer"),
        "{printed}"
    );
    assert!(run_cli(&desk.setup, &["module", "try", "who.request"]).0.contains(">111111111111<"));
}

#[test]
fn bad_input_is_refused_with_a_reason_and_leaves_no_module() {
    let desk = Desk::new();
    let refused = |code: &str, samples: &[&str], more: &[&str], reason: &str| {
        let error = desk.draft(code, samples, more).1.unwrap_err().to_string();
        assert!(error.contains(reason), "{reason} in {error}");
        assert!(!desk.setup.modules.join("who").exists());
    };
    let home = desk.home.path();
    put(home, "given/other.xml", "<PersonRequest xmlns='urn:root/2'/>");
    put(home, "given/invalid.xml", SAMPLE_REQUEST.replace("0001", "1"));
    put(home, "given/entity.xml", "<!DOCTYPE a [<!ENTITY b 'c'>]><a/>");
    refused("../who", &[], &[], "a module's code");
    refused("who", &["other.xml"], &[], "a message of urn:root/2");
    refused("who", &["invalid.xml"], &[], "against the schema");
    refused("who", &["entity.xml"], &[], "document type");
    refused("who", &["request.xml", "request.xml"], &[], "second sample request");
    refused("who", &[], &["--root", "Nothing"], "it has: PersonRequest");
    refused("who", &[], &["--setting", "Nothing"], "no such element");

    // The address is a port of this test, which must see no connection.
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    listener.set_nonblocking(true).unwrap();
    let address = format!("http://{}/types.xsd", listener.local_addr().unwrap());
    put(home, "given/root.xsd", schema("urn:root", &ROOT.replace("common/types.xsd", &address)));
    std::fs::remove_file(home.join("given/common/types.xsd")).unwrap();
    refused("who", &[], &[], &format!("imports {address} from the network, and nothing is fetched"));
    put(home, "given/saved.xsd", schema("urn:types", TYPES));
    assert_eq!(desk.draft("who", &[], &[]).1, Ok(()), "a local copy is used");
    assert!(desk.draft("who", &[], &[]).1.unwrap_err().to_string().contains("exists already"));
    edit(&desk.setup.modules.join("who/urn_root.xsd"), "urn_types.xsd", &address);
    let error = Kinds::open(&desk.setup).unwrap().check_schemas().unwrap_err().to_string();
    assert!(error.contains("from the network"), "{error}");
    assert_eq!(listener.accept().unwrap_err().kind(), std::io::ErrorKind::WouldBlock);
}

#[test]
fn a_running_connector_takes_new_and_changed_modules_and_survives_a_broken_one() {
    let desk = Desk::new();
    desk.draft("first", &[], &[]).1.unwrap();
    let live = LiveKinds::open(&desk.setup).unwrap();
    let before = live.current();
    assert!(live.get("second.request").is_none() && live.check_schemas().is_ok());
    assert!(Arc::ptr_eq(&before, &live.current()), "unchanged files are not read again");

    desk.draft("second", &[], &[]).1.unwrap();
    assert!(!live.get("second.request").unwrap().is_repeatable());
    let manifest = desk.setup.modules.join("second/module.toml");
    edit(&manifest, "repeatable = false", "repeatable = perhaps");
    assert!(live.check_schemas().unwrap_err().to_string().contains("second/module.toml"));
    assert!(live.get("second.request").is_some(), "the last valid version stays in use");
    edit(&manifest, "perhaps", "true");
    assert!(live.check_schemas().is_ok() && live.get("second.request").unwrap().is_repeatable());

    std::fs::remove_file(desk.setup.modules.join("second/urn_root.xsd")).unwrap();
    std::fs::remove_file(desk.setup.modules.join("second/urn_root_answer.xsd")).unwrap();
    assert!(live.check_schemas().unwrap_err().to_string().contains("1 of 2 kinds have no schema"));
    std::fs::remove_dir_all(desk.setup.modules.join("second")).unwrap();
    assert!(live.check_schemas().is_ok() && live.get("second.request").is_none());
}
