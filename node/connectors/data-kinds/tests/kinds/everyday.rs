//! Tests the everyday kinds, and what they need of a module: packages, attachments, details and the envelope.

use crate::{about, kinds, put, trial, value};
use okno_client::state::{Answer, Outcome};
use okno_data_kinds::{Envelope, Error, Kinds, Setup, zip_files};
use serde_json::json;

const EXTRACT: &str = include_str!("../../../../../tests/emulator/src/providers/extract.xml");

fn read(code: &str, root: &str, inner: &str) -> Answer {
    let kinds = kinds();
    let kind = kinds.get(code).unwrap();
    kind.answer(&format!("<{root} xmlns='{}'>{inner}</{root}>", kind.namespace())).unwrap()
}

fn details(answer: &Answer) -> Vec<(&str, &str)> {
    let offered =
        answer.details.iter().filter(|(name, _)| !name.starts_with(okno_client::state::verdict::PREFIX));
    offered.map(|(name, value)| (name.as_str(), value.as_str())).collect()
}

#[test]
fn only_an_unambiguous_answer_offers_details_for_the_case() {
    let snils = |inner: &str| read("snils.by-name", "SnilsByDataResponse", inner);
    let one = "<FamilyName>Образцова</FamilyName><Snils>11223344595</Snils>";
    assert_eq!(details(&snils(one)), [("applicant.snils", "112-233-445 95")]);
    let namesakes = snils(&format!("{one}<TwinData><Snils>12345678964</Snils></TwinData>"));
    assert!(details(&namesakes).is_empty() && namesakes.sections.len() == 2, "{namesakes:?}");
    assert!(namesakes.details.contains_key(okno_client::state::verdict::DOUBT));
    assert_eq!(snils("").outcome, Outcome::NoData);
    assert_eq!(read("inn.by-document", "FNSINNSingularResponse", "").outcome, Outcome::NoData);

    let registration = |inner: &str| read("mvd.registration", "livingPlaceRegistrationResponse", inner);
    let former = "<regAddressItem fromDt='2010-03-01' toDt='2015-03-01' fullAddress='Прежняя, 2'/>";
    let current = "<regAddressItem fromDt='2015-03-02' fullAddress='Новая, 1'/>";
    assert_eq!(details(&registration(&format!("{former}{current}"))), [("applicant.address", "Новая, 1")]);
    assert!(
        details(&registration(former)).is_empty() && details(&registration(&current.repeat(2))).is_empty()
    );
    assert_eq!(registration("<notFoundRegistration/>").outcome, Outcome::NoData);
}

#[test]
fn a_passport_is_valid_only_by_its_known_code_and_convictions_stay_out_of_the_summary() {
    let passport = |inner: &str| {
        read("mvd.passport-validity", "response", &format!("<responseInfo>{inner}</responseInfo>")).summary
    };
    assert!(passport("<docStatus>300</docStatus>").ends_with(" действителен"));
    let invalid = passport("<docStatus>301</docStatus><invaliditySince>2011-07-16</invaliditySince>");
    assert!(invalid.ends_with("недействителен с 16.07.2011"), "{invalid}");
    assert!(passport("<docStatus>7</docStatus>").contains("не подтверждена"));

    let found =
        read("mvd.criminal-record", "response", "<records><additionalInfo>ст. 1</additionalInfo></records>");
    assert!(value(&found, "Сведения МВД") == "ст. 1" && !found.summary.contains("ст. 1"), "{found:?}");
    assert_eq!(read("mvd.criminal-record", "response", "<noRecords/>").summary, "Сведений о судимости нет");
}

#[test]
fn documents_are_written_as_each_authority_takes_them() {
    let kinds = kinds();
    let request =
        |code: &str| kinds.get(code).map(|kind| kind.request(&kind.sample(), &about()).unwrap()).unwrap();
    assert!(request("snils.by-passport").contains(">Учебным отделом 1 г. Примерска<"));
    assert!(request("inn.by-document").contains(r#"КодВидДок="21" СерНомДок="00 00 000001""#));
}

#[test]
fn a_request_to_the_register_of_real_estate_names_the_documents_of_its_package() {
    let kinds = kinds();
    let kind = kinds.get("egrn.extract").unwrap();
    let mut fields = kind.sample();
    let (request, package) =
        (kind.request(&fields, &about()).unwrap(), kind.package(&fields, &about()).unwrap());
    assert_eq!(package.len(), 2);
    for document in &package {
        assert!(
            request.contains(&format!(">{}<", document.name))
                && request.contains(&format!(">{}.sig<", document.name))
        );
        assert!(
            document.namespace.contains("/v0.26/") && document.xml.contains(&document.namespace),
            "{document:?}"
        );
    }
    assert!(package[0].xml.contains(">50:00:0000000:1<") && request.contains("<region>50</region>"));
    fields["cadastral_number"] = json!("50-00-0000000 - 1");
    assert!(kind.request(&fields, &about()).unwrap().contains("<region>50</region>"));
    assert!(kind.package(&fields, &about()).unwrap()[0].xml.contains(">50:00:0000000:1<"));
    fields["cadastral_number"] = json!("50:00:1");
    assert!(
        matches!(kind.request(&fields, &about()), Err(Error::Fields(why)) if why.contains("четыре числа"))
    );

    let strict = Kinds::open(&Setup { without_schemas: false, ..trial() }).unwrap();
    let unchecked = strict.get("egrn.extract").unwrap().package(&kind.sample(), &about());
    assert!(
        matches!(unchecked, Err(Error::SchemaMissing { namespace }) if namespace.ends_with("TStatementRequestEGRN"))
    );
}

#[test]
fn an_extract_is_read_from_its_archive_within_limits() {
    let kinds = kinds();
    let kind = kinds.get("egrn.extract").unwrap();
    let zipped = |name: &str, bytes: Vec<u8>| zip_files(&[(name.to_owned(), bytes)]).unwrap();
    let files = [
        ("a.xml", EXTRACT),
        ("a.xml.sig", "0\u{2}"),
        ("proto.xml", "<protocol/>"),
        ("a.html", "<p><br></p>"),
    ];
    let archive = zip_files(&files.map(|(name, text)| (name.to_owned(), text.as_bytes().to_vec()))).unwrap();
    let legacy = encoding_rs::WINDOWS_1251.encode(EXTRACT).0.into_owned();
    for bytes in [archive.clone(), zipped("inner.zip", archive.clone()), legacy] {
        let [answer] = <[Answer; 1]>::try_from(kind.read_file(&bytes).unwrap()).unwrap();
        assert_eq!(value(&answer, "Правообладатель"), "Образцов Пример Тестович");
        assert_eq!(value(&answer, "Вид ограничения"), "Ипотека в силу закона");
    }
    assert_eq!(value(&kind.read_file(&archive).unwrap()[0], "Не прочитаны"), "proto.xml");
    // The schema allows a code without its name.
    let unnamed =
        kind.read_file(EXTRACT.replace("<value>Ипотека в силу закона</value>", "").as_bytes()).unwrap();
    assert!(
        unnamed[0].details[okno_client::state::verdict::DOUBT].contains("encumbrance_type/code"),
        "{unnamed:?}"
    );
    let many: Vec<_> = (0..201).map(|number| (format!("{number}.txt"), Vec::new())).collect();
    for (bytes, expected) in [
        (archive[..archive.len() / 2].to_vec(), "повреждён"),
        (zipped("b.zip", zipped("a.zip", archive)), "глубоко"),
        (zip_files(&many).unwrap(), "200 файлов"),
        (zipped("large.xml", vec![0; 33 << 20]), "байт"),
    ] {
        let error = kind.read_file(&bytes).unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
}

/// Opens a module whose one kind, `k`, has these further keys and files.
fn module(keys: &str, files: &[(&str, &str)]) -> (tempfile::TempDir, Kinds) {
    let folder = tempfile::tempdir().unwrap();
    let head = "[module]\ncode = 'm'\n[[kind]]\ncode = 'k'\n[kind.connector]\nnamespace = 'urn:k'\nroot = 'R'\nrequest = 'r.xml'\nanswer = 'a.j2'";
    put(folder.path(), "m/module.toml", format!("{head}\n{keys}"));
    for (name, text) in [("r.xml", "<R xmlns='urn:k'/>"), ("a.j2", "")].iter().chain(files) {
        put(folder.path(), &format!("m/{name}"), text);
    }
    let kinds = Kinds::open(&Setup { modules: folder.path().to_owned(), ..trial() }).unwrap();
    (folder, kinds)
}

#[test]
fn a_template_fills_in_the_envelope() {
    let envelope = |inner: &str| {
        let (_folder, kinds) =
            module("envelope = 'e.xml'", &[("e.xml", format!("<Envelope>{inner}</Envelope>").as_str())]);
        kinds.get("k").unwrap().envelope(&json!({ "to": "A<1" }), &about())
    };
    let full = envelope(
        "<TransactionCode>t</TransactionCode><DynamicValue>{{ fields.to }}</DynamicValue><DynamicValue/><Archive/>\
         <BusinessProcessMetadata><p xmlns='urn:p'>{{ fields.to }}</p></BusinessProcessMetadata>\
         <RequestStatus code='7'>В работе</RequestStatus>",
    );
    let expected = Envelope {
        transaction_code: "t".into(),
        recipients: vec!["A<1".into()],
        process: "<p xmlns='urn:p'>A&lt;1</p>".into(),
        lists_archive: true,
        status: Some((7, "В работе".into())),
        ..Envelope::default()
    };
    assert_eq!(full, Ok(expected));
    assert!(matches!(
        envelope("<ReferenceMessageID>{{ fields.to }}</ReferenceMessageID>"),
        Err(Error::Fields(_))
    ));
    for wrong in ["<Typo/>", "<BusinessProcessMetadata><p/></BusinessProcessMetadata>", "<RequestStatus/>"] {
        assert!(matches!(envelope(wrong), Err(Error::Setup(why)) if why.contains("e.xml")), "{wrong}");
    }
}

/// The Social Fund's schemas have this shape.
#[test]
fn a_group_resolves_in_a_schema_that_is_imported_twice() {
    let schema = |name: &str, imports: &[&str], body: &str| {
        let imports: Vec<_> = imports
            .iter()
            .map(|other| format!("<xs:import namespace='urn:{other}' schemaLocation='{other}.xsd'/>"))
            .collect();
        format!(
            "<xs:schema xmlns:xs='http://www.w3.org/2001/XMLSchema' xmlns:a='urn:a' xmlns:b='urn:b' \
             targetNamespace='urn:{name}' elementFormDefault='qualified'>{}{body}</xs:schema>",
            imports.concat()
        )
    };
    let a = schema(
        "a",
        &[],
        "<xs:group name='A'><xs:choice><xs:element name='N' type='xs:int'/></xs:choice></xs:group>",
    );
    let b =
        schema("b", &["a"], "<xs:group name='B'><xs:sequence><xs:group ref='a:A'/></xs:sequence></xs:group>");
    let root = "<xs:element name='R'><xs:complexType><xs:sequence><xs:group ref='b:B'/></xs:sequence></xs:complexType></xs:element>";
    let k = schema("k", &["a", "b"], root);
    let (_folder, kinds) = module("", &[("a.xsd", a.as_str()), ("b.xsd", b.as_str()), ("k.xsd", k.as_str())]);
    let check = |number: &str| {
        kinds.get("k").unwrap().check(&format!("<R xmlns='urn:k'><N xmlns='urn:a'>{number}</N></R>"))
    };
    assert_eq!(check("1"), Ok(()));
    assert!(matches!(check("x"), Err(Error::Invalid(_))));
}
