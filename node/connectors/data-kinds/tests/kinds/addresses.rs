//! The address register: import, deltas, and looking up what people type.

use crate::{run_cli, trial, value};
use okno_client::state::Outcome;
use okno_data_kinds::{Kinds, Setup};
use serde_json::json;
use std::{io::Write, path::Path};

fn guid(id: u32) -> String {
    format!("00000000-0000-4000-8000-{id:012}")
}

fn place(id: u32, kind: &str, name: &str) -> String {
    format!(
        "<OBJECT ID='{id}' OBJECTID='{id}' OBJECTGUID='{}' NAME='{name}' TYPENAME='{kind}' ISACTUAL='1' ISACTIVE='1'/>",
        guid(id)
    )
}

fn house(id: u32, number: &str, more: &str) -> String {
    format!(
        "<HOUSE ID='{id}' OBJECTID='{id}' OBJECTGUID='{}' HOUSENUM='{number}' HOUSETYPE='2' {more} ISACTUAL='1' ISACTIVE='1'/>",
        guid(id)
    )
}

fn within(parent: u32, ids: &[u32]) -> String {
    ids.iter()
        .map(|id| format!("<ITEM ID='{id}' OBJECTID='{id}' PARENTOBJID='{parent}' ISACTIVE='1'/>"))
        .collect()
}

fn archive(folder: &Path, version: &str, tables: &[(&str, String)]) -> String {
    let path = folder.join(format!("{version}.zip"));
    let mut zip = zip::ZipWriter::new(std::fs::File::create(&path).unwrap());
    let mut add = |name: String, text: String| {
        zip.start_file(name, zip::write::SimpleFileOptions::default()).unwrap();
        zip.write_all(text.as_bytes()).unwrap();
    };
    add("version.txt".to_owned(), format!("{version}\r\nv.223"));
    let kinds = [
        ("AS_HOUSE_TYPES", "<T ID='2' SHORTNAME='д.'/>".to_owned()),
        ("AS_ADDHOUSE_TYPES", "<T ID='1' SHORTNAME='к.'/>".to_owned()),
    ];
    for (table, records) in kinds.iter().chain(tables) {
        add(
            format!("{table}_20261201_0a.XML"),
            format!("\u{feff}<?xml version=\"1.0\" encoding=\"utf-8\"?><ALL>{records}</ALL>"),
        );
    }
    zip.finish().unwrap();
    path.to_str().unwrap().to_owned()
}

#[test]
fn a_region_is_imported_found_as_people_type_it_and_kept_up_by_deltas() {
    let home = tempfile::tempdir().unwrap();
    let setup = Setup { addresses: Some(home.path().join("gar")), ..trial() };
    let kinds = Kinds::open(&setup).unwrap();
    let ask = |text: &str| kinds.get("gar.address").unwrap().answer_locally(&json!({ "text": text }));
    assert!(ask("Ленина").unwrap_err().to_string().contains("addresses import"));

    let places = [
        place(1, "обл", "Примерная"),
        place(2, "г", "Примерск"),
        place(3, "с", "Берёзовка"),
        place(10, "ул", "Ленина"),
        place(11, "пр-кт", "Ленина"),
        place(12, "ул", "Ленина"),
        place(13, "ул", "8 Марта"),
        place(14, "ул", "Набережная"),
        place(15, "ул", "2-я Заречная"),
        place(16, "ул", "Маршала Жукова"),
        place(17, "ул", "Старая").replace("ISACTUAL='1'", "ISACTUAL='0'"),
    ];
    let houses = [
        house(100, "5", ""),
        house(101, "5А", ""),
        house(102, "7", "ADDNUM1='2' ADDTYPE1='1'"),
        house(103, "5", ""),
        house(104, "5", ""),
        house(105, "8", ""),
        house(106, "1/2", ""),
        house(107, "2", ""),
        house(108, "3", ""),
    ];
    let hierarchy = [
        within(0, &[1]),
        within(1, &[2, 3]),
        within(2, &[10, 11, 13, 14, 15, 16, 17]),
        within(3, &[12]),
        within(10, &[100, 101, 102]),
        within(11, &[103]),
        within(12, &[104]),
        within(13, &[105]),
        within(14, &[106]),
        within(15, &[107]),
        within(16, &[108]),
    ];
    let whole = archive(
        home.path(),
        "2026.12.01",
        &[
            ("42/AS_ADDR_OBJ", places.concat()),
            ("42/AS_HOUSES", houses.concat()),
            ("42/AS_ADM_HIERARCHY", hierarchy.concat()),
            (
                "42/AS_HOUSES_PARAMS",
                "<PARAM ID='1' OBJECTID='100' TYPEID='5' VALUE='000123' CHANGEIDEND='0'/>".to_owned(),
            ),
            ("43/AS_ADDR_OBJ", "never read <".to_owned()),
        ],
    );
    assert!(run_cli(&setup, &["addresses", "import", &whole, "--region", "44"]).1.is_err());
    let (printed, _) = run_cli(&setup, &["addresses", "import", &whole, "--region", "42"]);
    assert_eq!(printed, "region 42 as of 2026.12.01: 10 places and streets, 9 houses\n");

    let first = ask("000123, Примерная обл., г. Примерск, ул. Ленина, д. 5, кв. 12").unwrap();
    assert_eq!(first.summary, "Примерная обл, г Примерск, ул Ленина, д. 5");
    assert_eq!(value(&first, "Индекс"), "000123");
    for (text, id) in [
        ("примерск ленина проспект 5", 103),
        ("ЛЕНИНА 5 березовка", 104),
        ("ул.Ленина д.5-а", 101),
        ("Ленина 5a", 101),
        ("ленина 5 А кв 3", 101),
        ("Ленина д7к2", 102),
        ("Ленина, 7", 102),
        ("8 марта 8", 105),
        ("ул. Набережная 1/2", 106),
        ("2 заречная 2", 107),
        ("Заречная 2-я, дом 2", 107),
        ("Жукова 3", 108),
        ("Прмерск, Жуокова 3", 108),
        ("берез лен 5", 104),
        ("Примерск", 2),
    ] {
        let answer = ask(text).unwrap();
        assert_eq!((answer.outcome, answer.sections.len()), (Outcome::Data, 1), "{text}: {answer:?}");
        assert_eq!(value(&answer, "Идентификатор в ГАР (ФИАС)"), guid(id), "{text}");
    }
    assert_eq!(ask("Ленина 5").unwrap().summary, "Подходит адресов: 3");
    assert_eq!(
        ask("Жукова 4").unwrap().summary,
        "Такого дома в ГАР нет. Есть: Примерная обл, г Примерск, ул Маршала Жукова"
    );
    for text in ["Примерск, Старая", "Березовка, Жукова 3", "5", "<>"] {
        assert_eq!(ask(text).unwrap().outcome, Outcome::NoData, "{text}");
    }
    assert!(ask(&"а ".repeat(200)).is_err());

    // The delta renames a street (new record first), removes one house and adds another.
    let renamed = place(16, "ул", "Победы").replace(" ID='16'", " ID='900'")
        + &places[9].replace("ISACTUAL='1'", "ISACTUAL='0'");
    let delta = archive(
        home.path(),
        "2026.12.04",
        &[
            ("42/AS_ADDR_OBJ", renamed),
            ("42/AS_HOUSES", houses[1].replace("ISACTIVE='1'", "ISACTIVE='0'") + &house(109, "4", "")),
            ("42/AS_ADM_HIERARCHY", within(16, &[109])),
        ],
    );
    let damaged = archive(home.path(), "2026.12.08", &[("42/AS_HOUSES", "<HOUSE OBJECTID='x'/>".to_owned())]);
    assert!(run_cli(&setup, &["addresses", "update", &damaged, &delta]).1.is_err());
    assert_eq!(ask("Жукова 3").unwrap().outcome, Outcome::Data);
    assert_eq!(run_cli(&setup, &["addresses", "update", &delta]).1, Ok(()));
    assert_eq!(ask("Победы 4").unwrap().summary, "Примерная обл, г Примерск, ул Победы, д. 4");
    assert_eq!(
        [ask("Жукова 3"), ask("Ленина 5а")].map(|answer| answer.unwrap().outcome),
        [Outcome::NoData; 2]
    );
    assert!(run_cli(&setup, &["addresses", "update", &delta]).0.starts_with("skipped"));
}
