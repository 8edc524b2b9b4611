//! The rows of offices and staff. An empty cell keeps the value that the directory has.

use super::{
    Known,
    cells::{Cells, Choices, Written, is_digits},
};
use okno_application::typed;
use okno_proto::v1;
use std::{collections::BTreeMap, sync::LazyLock};

pub(super) static ROLES: LazyLock<Choices<&str>> = LazyLock::new(|| {
    Choices::new(&[
        (
            "officer",
            &[
                "специалист",
                "officer",
                "сотрудник",
                "специалист приёма",
                "универсальный специалист",
                "оператор",
            ],
        ),
        (
            "head",
            &["руководитель", "head", "руководитель офиса", "начальник", "начальник отдела", "заведующий"],
        ),
        ("director", &["директор сети", "director"]),
        ("courier", &["курьер", "courier"]),
        (
            "call-operator",
            &["оператор колл-центра", "call-operator", "оператор контакт-центра", "оператор call-центра"],
        ),
        ("authority", &["сотрудник ведомства", "authority"]),
        // In a centre's staff list, «администратор» alone is usually the person who meets visitors in the hall.
        ("administrator", &["администратор системы", "administrator", "системный администратор"]),
        ("editor", &["методолог", "editor"]),
        ("auditor", &["аудитор", "auditor", "проверяющий"]),
        ("security", &["специалист по безопасности", "security"]),
    ])
});

/// Reads the cell that identifies an entry. Returns the directory's own spelling if the entry exists.
fn code<T>(cells: &mut Cells, name: &str, present: &BTreeMap<String, T>) -> String {
    let code = typed::latin(&typed::normalise(&cells.text(name)));
    if !code.chars().all(|letter| letter.is_ascii_alphanumeric() || "._-".contains(letter)) {
        let ru = "допустимы латинские буквы, цифры, точка, дефис и подчёркивание";
        cells.fault(name, ru, "expected Latin letters, digits, dots, hyphens and underscores");
    }
    if present.contains_key(&code) {
        return code;
    }
    present.keys().find(|known| known.eq_ignore_ascii_case(&code)).cloned().unwrap_or(code)
}

fn overwrite(stored: &mut String, given: String) {
    if !given.is_empty() {
        *stored = given;
    }
}

fn office_texts(office: &mut v1::Office) -> [(&'static str, &mut String); 13] {
    let details = office.details.get_or_insert_default();
    [
        ("name", &mut office.name),
        ("address", &mut office.address),
        ("region", &mut office.region),
        ("time_zone", &mut office.time_zone),
        ("phone", &mut details.phone),
        ("email", &mut details.email),
        ("coordinates", &mut details.coordinates),
        ("legal_name", &mut details.legal_name),
        ("inn", &mut details.inn),
        ("kpp", &mut details.kpp),
        ("ogrn", &mut details.ogrn),
        ("legal_address", &mut details.legal_address),
        ("founder", &mut details.founder),
    ]
}

/// Returns the first of an office's telephone numbers.
fn first_phone(cells: &mut Cells) -> String {
    let all = cells.optional("phone");
    let first = all.split([',', ';']).next().unwrap_or_default();
    if first.len() == all.len() || typed::Phone::parse(&all).is_some() {
        return all;
    }
    cells.remark("phone", "переносится только первый номер", "only the first number is imported");
    first.to_owned()
}

pub(super) fn read_office(cells: &mut Cells, known: &Known) -> v1::Office {
    let code = code(cells, "code", &known.offices);
    let present = known.offices.get(&code);
    let mut office = v1::Office { code, ..present.cloned().unwrap_or_default() };
    for (name, stored) in office_texts(&mut office) {
        let given = match name {
            "region" => cells.identifier(name, |text| text.len() == 2),
            "inn" => cells.identifier(name, |text| typed::inn_of_entity(text).is_some()),
            "kpp" => cells.identifier(name, |text| text.len() == 9),
            "phone" => first_phone(cells),
            "coordinates" if !cells.text("latitude").is_empty() => {
                format!("{}; {}", cells.text("latitude"), cells.text("longitude"))
            }
            _ => cells.optional(name),
        };
        if name == "inn" && !given.is_empty() && typed::inn_of_entity(&given).is_none() {
            let ru = "нужен ИНН организации: 10 цифр с верной контрольной";
            cells.fault(name, ru, "expected an organisation's ИНН: 10 digits with a valid check digit");
        }
        overwrite(stored, given);
    }
    let zone = cells.text("time_zone").to_lowercase();
    if zone.starts_with("etc/") {
        cells.remark(
            "time_zone",
            "в таких названиях знак обратный: Etc/GMT+7 — это UTC−7",
            "such names invert the sign: Etc/GMT+7 is UTC−7",
        );
    } else if zone.starts_with(|letter: char| "+-−".contains(letter) || letter.is_ascii_digit()) {
        cells.remark(
            "time_zone",
            "понят как сдвиг от UTC; сдвиг от Москвы пишите как МСК+4",
            "read as the offset from UTC; write one from Moscow as МСК+4",
        );
    }
    if present.is_none() && office.code.contains(|letter: char| letter.is_uppercase() || letter == '.') {
        cells.remark(
            "code",
            "офису с сервером нужен код без заглавных букв и точек",
            "an office with a server needs a code without capitals and dots",
        );
    }
    match present {
        // The cluster derives the offset from the new zone.
        Some(present) if present.time_zone != office.time_zone => office.utc_offset_minutes = 0,
        None if office.time_zone.is_empty() => {
            cells.fault(
                "time_zone",
                "нужен новому офису, например МСК+4",
                "a new office needs one, such as МСК+4",
            );
        }
        _ => {}
    }
    if office.region.is_empty() {
        let ru = "не заполнено: сроки не учтут региональные праздники";
        cells.remark("region", ru, "the cell is empty: deadlines will ignore regional holidays");
    } else if !is_digits(&office.region) && present.is_none_or(|present| present.region != office.region) {
        cells.fault("region", "нужен номер региона, например 42", "expected the region's number, such as 42");
    }
    office
}

pub(super) fn write_office(office: &v1::Office) -> Written {
    let mut copy = office.clone();
    let texts = office_texts(&mut copy).map(|(name, text)| (name, std::mem::take(text)));
    texts.into_iter().chain([("code", office.code.clone())]).collect()
}

pub(super) fn read_person(cells: &mut Cells, known: &Known) -> v1::OfficePerson {
    let person_id = code(cells, "id", &known.people);
    let present = known.people.get(&person_id).cloned().unwrap_or_default();
    let mut person = v1::OfficePerson { person_id, ..present };
    overwrite(&mut person.name, cells.full_name("name"));
    if person.name.is_empty() {
        cells.missing("name");
    }
    overwrite(&mut person.role, cells.choice("role", &ROLES).unwrap_or_default().to_owned());
    let position = person.position.get_or_insert_default();
    overwrite(&mut position.post, cells.optional("post"));
    overwrite(&mut position.authority, known.authorities.read(cells, "authority"));
    overwrite(&mut position.department, cells.optional("department"));
    let mut offices = Vec::new();
    for text in cells.optional("offices").split(';').map(str::trim).filter(|text| !text.is_empty()) {
        // A comma separates offices, unless it is a part of one's name.
        let is_name = !known.office_names.find(text).is_empty();
        for one in text.split(|letter| letter == ',' && !is_name) {
            offices.push(known.office_names.resolve(one.trim(), cells, "offices"));
        }
    }
    if !offices.is_empty() {
        person.offices = offices;
    } else if person.offices.is_empty() && ["officer", "head"].contains(&person.role.as_str()) {
        cells.remark(
            "offices",
            "не заполнено: сотрудник не увидит дел",
            "the cell is empty: the person will see no cases",
        );
    }
    person
}

pub(super) fn write_person(person: &v1::OfficePerson) -> Written {
    let position = person.position.clone().unwrap_or_default();
    vec![
        ("id", person.person_id.clone()),
        ("name", person.name.clone()),
        ("role", ROLES.find(&person.role).map_or_else(|| person.role.clone(), |role| ROLES.label(role))),
        ("post", position.post),
        ("offices", person.offices.join("; ")),
        ("authority", position.authority),
        ("department", position.department),
    ]
}
