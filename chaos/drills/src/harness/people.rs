//! Fictitious offices, officers and visitors for tests. All identity numbers have valid check digits.

use okno_client::v1 as proto;

/// The office that tests use, free of background load.
pub const QUIET_OFFICE: &str = "tikhaya";
/// The office that the background load uses.
pub const BUSY_OFFICE: &str = "rechnaya";
/// The kiosk of the busy office.
pub const BUSY_KIOSK: &str = "hall-rechnaya";
/// The officer of the quiet office. The development cluster has a certificate for her.
pub const OFFICER: &str = "lipova";
/// The head of the quiet office.
pub const HEAD: &str = "sosnin";
/// The number of background writers that have certificates.
pub const WRITERS_MAX: usize = 16;
/// A service for citizens, with terms in working days and defined suspension reasons.
pub const SERVICE: &str = "rosreestr.rights";

const UTC_OFFSET_HOURS: i8 = 7;

/// Returns the date in the offices. Their day, and so their year, begins before UTC's.
pub fn today() -> jiff::civil::Date {
    jiff::tz::Offset::constant(UTC_OFFSET_HOURS).to_datetime(jiff::Timestamp::now()).date()
}

pub fn writer(n: usize) -> String {
    format!("officer-{:02}", n + 1)
}

pub fn offices() -> Vec<proto::Office> {
    let office = |code: &str, name: &str, kiosk: &str| proto::Office {
        code: code.into(),
        name: name.into(),
        address: "Вымышленск".into(),
        region: "42".into(),
        time_zone: "Asia/Novokuznetsk".into(),
        utc_offset_minutes: i32::from(UTC_OFFSET_HOURS) * 60,
        kiosks: vec![kiosk.into()],
        priority_categories: Vec::new(),
        boards: None,
        details: None,
        successor: String::new(),
    };
    vec![
        office(QUIET_OFFICE, "МФЦ «Тихая улица»", "hall-tikhaya"),
        office(BUSY_OFFICE, "МФЦ «Речная»", BUSY_KIOSK),
    ]
}

pub fn windows() -> Vec<proto::Window> {
    let window = |office: &str, number: usize, workstation: &str| proto::Window {
        office: office.into(),
        number: number.to_string(),
        ticket_groups: Vec::new(),
        workstation: workstation.into(),
        scanner: None,
    };
    vec![
        window(QUIET_OFFICE, 1, "ws-tikhaya-1"),
        window(QUIET_OFFICE, 2, "ws-tikhaya-2"),
        window(QUIET_OFFICE, 3, "ws-tikhaya-3"),
        window(BUSY_OFFICE, 1, ""),
        window(BUSY_OFFICE, 2, ""),
    ]
}

pub fn people() -> Vec<proto::OfficePerson> {
    let person = |id: &str, name: &str, office: &str| proto::OfficePerson {
        person_id: id.into(),
        name: name.into(),
        role: "officer".into(),
        offices: vec![office.into()],
        position: None,
    };
    let head = proto::OfficePerson {
        role: "head".into(),
        ..person(HEAD, "Соснин Пётр Примерович", QUIET_OFFICE)
    };
    let mut all = vec![person(OFFICER, "Липова Вера Примеровна", QUIET_OFFICE), head];
    all.extend(
        (0..WRITERS_MAX).map(|n| person(&writer(n), &format!("Примеров Номер {}", n + 1), BUSY_OFFICE)),
    );
    all
}

/// Returns the nth fictitious visitor, with identity numbers derived from `n`.
pub fn visitor(n: u32) -> proto::Applicant {
    proto::Applicant { kind: Some(proto::applicant::Kind::Person(person(n))), ..Default::default() }
}

pub fn person(n: u32) -> proto::Person {
    proto::Person {
        name: Some(proto::PersonName {
            last_name: "Посетителев".into(),
            first_name: "Пример".into(),
            middle_name: "Вымыслович".into(),
        }),
        birth_date: "1980-02-29".into(),
        snils: snils(n),
        inn: String::new(),
        identity: Some(proto::IdentityDocument {
            kind: "passport".into(),
            series: "0000".into(),
            number: format!("{:06}", n % 1_000_000),
            issued_on: "2025-03-03".into(),
            issued_by: "Вымышленным отделом".into(),
            ..Default::default()
        }),
        ..proto::Person::default()
    }
}

/// Returns a СНИЛС (insurance number) with valid check digits. It starts from 999-000-000, far above any
/// number ever issued.
pub fn snils(n: u32) -> String {
    let digits = format!("{:09}", 999_000_000 + n % 1_000_000);
    let sum: u32 =
        digits.bytes().zip((1..=9u32).rev()).map(|(digit, weight)| u32::from(digit - b'0') * weight).sum();
    format!("{}-{}-{} {:02}", &digits[..3], &digits[3..6], &digits[6..], sum % 101 % 100)
}

/// The ticket prefix of [`SERVICE`]. This and its suspension reasons below match the shipped catalogue.
pub const SERVICE_PREFIX: char = 'Н';
pub const SERVICE_SUSPENSIONS: [&str; 2] = ["registrar", "applicant"];
