//! The sample data of a development cluster: two offices with their windows, officers and visitors. Every
//! person is obviously fictional. Every number has valid check digits, so validation needs no exceptions.

use crate::residents::Resident;
use okno_client::v1 as proto;

/// The name of every development cluster, as it appears in certificates.
pub const CLUSTER: &str = "dev";

/// The region of both offices, and its offset from UTC.
pub const REGION: &str = "42";
pub const OFFSET_MINUTES: i32 = 7 * 60;

/// The office where the narrated visit takes place.
pub const STORY_OFFICE: &str = "tikhaya";
/// The office where the background clients work, so that they do not take the narrated visitor's turn.
pub const BUSY_OFFICE: &str = "rechnaya";
/// The number of background clients.
pub const WRITERS: usize = WRITER_NAMES.len();
/// So many of the background clients' officers have worked in the past. The others are new.
pub const VETERANS: usize = 3;
/// The officers as whom the background clients work.
const WRITER_NAMES: [&str; 16] = [
    "Вишнёва Алиса Примеровна",
    "Грабов Тимофей Примерович",
    "Ёлкина Марина Примеровна",
    "Жасминов Лев Примерович",
    "Калинина Дина Примеровна",
    "Каштанов Егор Примерович",
    "Лаврова Юлия Примеровна",
    "Можжевелов Яков Примерович",
    "Ольхова Таисия Примеровна",
    "Осинин Марк Примерович",
    "Пихтина Лариса Примеровна",
    "Платанов Савва Примерович",
    "Сиренева Элла Примеровна",
    "Тополев Денис Примерович",
    "Черёмухина Ника Примеровна",
    "Яблонев Антон Примерович",
];
/// The officer who serves the narrated visitor.
pub const STORY_OFFICER: &str = "lipova";
pub const STORY_WINDOW: &str = "3";
/// The other officers of `STORY_OFFICE`.
pub const COLLEAGUES: [Colleague; 2] = [
    Colleague { id: "orekhov", name: "Орехов Вадим Примерович", window: "4" },
    Colleague { id: "ryabinina", name: "Рябинина Кира Примеровна", window: "5" },
];
/// The head of `STORY_OFFICE`.
pub const HEAD: &str = "sosnin";
/// The administrator who manages staff, offices and devices.
pub const ADMINISTRATOR: &str = "berezina";
/// The security officer who reads the audit trail.
pub const SECURITY_OFFICER: &str = "dubov";
/// The director of the network.
pub const DIRECTOR: &str = "kedrova";
pub const COURIER: &str = "klenov";
pub const CALL_OPERATOR: &str = "ivina";
/// An employee of the authority that issues passports.
pub const AUTHORITY_CLERK: &str = "yasenev";
/// The workstation at `STORY_WINDOW`.
pub const STORY_WORKSTATION: &str = "ws-tikhaya-3";
pub const STORY_KIOSK: &str = "hall-tikhaya";
pub const STORY_BOARD: &str = "board-tikhaya";
pub const BUSY_KIOSK: &str = "hall-rechnaya";
/// The number of the receipt with which the narrated visitor paid the fee.
pub const PAYMENT: &str = "0000001";
/// The staff's СНИЛС, which requests to ЕСИА need. They are those of the signer's trial certificates.
pub const STAFF_SNILS: [(&str, &str); 2] = [(STORY_OFFICER, "11223344595"), (HEAD, "12345678964")];

pub struct Colleague {
    pub id: &'static str,
    pub name: &'static str,
    pub window: &'static str,
}

/// Returns the shipped catalogue, with payees, and with calendars up to next year.
pub fn catalogue() -> Vec<proto::CatalogueFile> {
    let mut files = okno_ops::embedded::catalogue_files();
    add_payees(&mut files);
    let year = jiff::Timestamp::now().to_zoned_datetime(jiff::tz::TimeZone::UTC).year();
    okno_client::trial_calendars::extend(&mut files, year);
    files
}

/// Gives every fee bank details to which nobody can pay, so that payment slips print.
fn add_payees(files: &mut [proto::CatalogueFile]) {
    const FEE: &str = "\n[service.fee]\n";
    const PAYEE: &str = r#"payee.name = "Вымышленное казначейство (образец, не для оплаты)"
payee.inn = "0000000018"
payee.kpp = "000000000"
payee.account = "00000000000000000000"
payee.bank = "Вымышленный банк"
payee.bik = "000000000"
"#;
    for file in files {
        file.text = file.text.replace(FEE, &format!("{FEE}{PAYEE}"));
    }
}

/// Returns the officer id of background client `n`, counting from 0.
pub fn writer_officer(n: usize) -> String {
    format!("officer-{:02}", n + 1)
}

/// Returns the kind and id of every identity that a development cluster has a certificate for.
pub fn identities() -> Vec<(&'static str, String)> {
    let mut all: Vec<(&'static str, String)> = vec![
        ("admin", "dev".into()),
        ("operator", STORY_OFFICER.into()),
        ("workstation", STORY_WORKSTATION.into()),
        ("kiosk", STORY_KIOSK.into()),
        ("kiosk", BUSY_KIOSK.into()),
        ("board", STORY_BOARD.into()),
        ("connector", "smev".into()),
        ("portal", "region".into()),
        ("auditor", "revizor".into()),
        ("web", "pages".into()),
        ("telephone", "centre".into()),
        ("office", STORY_OFFICE.into()),
    ];
    all.extend(COLLEAGUES.map(|own| ("operator", own.id.into())));
    all.extend((0..WRITERS).map(|n| ("operator", writer_officer(n))));
    all
}

pub fn offices() -> Vec<proto::Office> {
    let office = |code: &str, name: &str, address: &str, kiosk: &str| proto::Office {
        code: code.into(),
        name: name.into(),
        address: address.into(),
        region: REGION.into(),
        time_zone: "Asia/Novokuznetsk".into(),
        utc_offset_minutes: OFFSET_MINUTES,
        kiosks: vec![kiosk.into()],
        priority_categories: Vec::new(),
        boards: None,
        details: None,
        successor: String::new(),
    };
    vec![
        office(STORY_OFFICE, "МФЦ «Тихая улица»", "Вымышленск, ул. Тихая, 1", STORY_KIOSK),
        office(BUSY_OFFICE, "МФЦ «Речная»", "Вымышленск, наб. Речная, 7", BUSY_KIOSK),
    ]
}

pub fn windows() -> Vec<proto::Window> {
    let window = |office: &str, number: usize| proto::Window {
        office: office.into(),
        number: number.to_string(),
        ticket_groups: Vec::new(),
        // The first windows of this office have workstations, so that users can try the pages beside the narrated
        // visit.
        workstation: if office == STORY_OFFICE { format!("ws-{office}-{number}") } else { String::new() },
        scanner: None,
    };
    let story = (1..=3).map(|number| window(STORY_OFFICE, number));
    let colleagues = COLLEAGUES.map(|own| proto::Window {
        office: STORY_OFFICE.into(),
        number: own.window.into(),
        ..Default::default()
    });
    // Each background client needs its own window, because a window holds one called ticket at a time.
    let busy = (1..=WRITERS).map(|number| window(BUSY_OFFICE, number));
    story.chain(colleagues).chain(busy).collect()
}

pub fn people() -> Vec<proto::OfficePerson> {
    let person = |id: &str, name: &str, role: &str, offices: &[&str]| proto::OfficePerson {
        person_id: id.into(),
        name: name.into(),
        role: role.into(),
        offices: offices.iter().map(|office| (*office).to_owned()).collect(),
        position: None,
    };
    let both = [STORY_OFFICE, BUSY_OFFICE];
    let inspector =
        proto::StaffPosition {
            post: "инспектор".into(), authority: "mvd".into(), department: String::new()
        };
    let mut all = vec![
        // She works in both offices, so that her certificate can be used with oknoctl anywhere.
        person(STORY_OFFICER, "Липова Вера Примеровна", "officer", &both),
        person(HEAD, "Соснин Пётр Примерович", "head", &[STORY_OFFICE]),
        person(ADMINISTRATOR, "Березина Анна Примеровна", "administrator", &[]),
        person(SECURITY_OFFICER, "Дубов Олег Примерович", "security", &[]),
        person(DIRECTOR, "Кедрова Нина Примеровна", "director", &[]),
        person(CALL_OPERATOR, "Ивина Ольга Примеровна", "call-operator", &[]),
        person(COURIER, "Клёнов Илья Примерович", "courier", &both),
        proto::OfficePerson {
            position: Some(inspector),
            ..person(AUTHORITY_CLERK, "Ясенев Глеб Примерович", "authority", &[])
        },
    ];
    all.extend(COLLEAGUES.map(|own| person(own.id, own.name, "officer", &[STORY_OFFICE])));
    all.extend((0..WRITERS).map(|n| person(&writer_officer(n), WRITER_NAMES[n], "officer", &[BUSY_OFFICE])));
    all
}

/// Returns the details of office `n`.
pub fn office_details(n: u8) -> proto::OfficeDetails {
    proto::OfficeDetails {
        contract: None,
        legal_name: "ГАУ «МФЦ Вымышленной области»".into(),
        founder: "Министерство цифрового развития Вымышленной области".into(),
        phone: format!("+7 000 000-00-{n:02}"),
        coordinates: format!("55.{n}, 86.{n}"),
        ..Default::default()
    }
}

/// Returns the applicant of the narrated visit.
pub fn visitor() -> proto::Applicant {
    Resident::named("Образцова Анна Вымысловна", 1).in_call()
}

/// Returns what the narrated visitor writes in the shipped application for a passport.
pub fn visitor_answers() -> okno_application::Answers {
    [("reason", "age"), ("birth_place", "Вымышленск"), ("mother", "Образцова Мария Примеровна")]
        .into_iter()
        .map(|(name, value)| (name.to_owned(), value.into()))
        .collect()
}

/// Returns a СНИЛС (personal insurance number) with valid check digits. The numbers start at 999-000-000, far
/// above any that has been issued.
pub fn snils(n: u32) -> String {
    let number = 999_000_000 + n % 1_000_000;
    let digits = format!("{number:09}");
    let sum: u32 =
        digits.bytes().zip((1..=9u32).rev()).map(|(digit, weight)| u32::from(digit - b'0') * weight).sum();
    let check = sum % 101 % 100;
    format!("{}-{}-{} {check:02}", &digits[..3], &digits[3..6], &digits[6..])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_of_made_up_people_carry_valid_check_digits() {
        // 999-000-000: 9·9 + 9·8 + 9·7 = 216 = 2·101 + 14.
        assert_eq!(snils(0), "999-000-000 14");
        for n in 0..5_000 {
            okno_domain::validators::snils(&snils(n)).unwrap();
        }
    }

    #[test]
    fn every_client_at_work_has_a_certificate_and_a_desk() {
        let identities = identities();
        for n in 0..WRITERS {
            let id = writer_officer(n);
            assert!(identities.contains(&("operator", id.clone())));
            assert!(people().iter().any(|person| person.person_id == id));
        }
        assert!(windows().iter().filter(|window| window.office == BUSY_OFFICE).count() >= WRITERS);
    }

    #[test]
    fn every_fee_gets_made_up_bank_details() {
        let files = catalogue();
        let tables: Vec<toml::Table> = files.iter().map(|file| file.text.parse().unwrap()).collect();
        let services = tables.iter().filter_map(|table| table.get("service")?.as_array()).flatten();
        let fees: Vec<_> = services.filter_map(|service| service.get("fee")).collect();
        assert!(!fees.is_empty());
        for fee in fees {
            assert!(fee["payee"]["name"].as_str().unwrap().contains("не для оплаты"));
        }
    }
}
