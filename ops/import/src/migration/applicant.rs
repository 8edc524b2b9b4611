//! The columns of a case's applicant.

use super::{
    cells::{Cells, Choices, Written},
    moments::Moment,
};
use crate::authorities::is_name_of_body;
use okno_application::{
    party,
    typed::{self, BirthDate, DOCUMENT_KINDS, DocumentKind},
};
use okno_proto::{
    fields::Fields as _,
    v1::{self, ReceiverKind, applicant::Kind},
};
use okno_tables::values::{clean, fold};
use std::sync::LazyLock;

pub(super) static KINDS: LazyLock<Choices<ReceiverKind>> = LazyLock::new(|| {
    Choices::new(&[
        (ReceiverKind::Person, &["физическое лицо", "фл", "физлицо", "физ лицо", "гражданин", "person"]),
        (
            ReceiverKind::NonCitizen,
            &["иностранный гражданин", "иностранец", "лицо без гражданства", "foreigner"],
        ),
        (ReceiverKind::SoleTrader, &["индивидуальный предприниматель", "ип", "sole trader"]),
        (
            ReceiverKind::LegalEntity,
            &["юридическое лицо", "юл", "юрлицо", "юр лицо", "организация", "legal entity"],
        ),
        (ReceiverKind::ForeignLegalEntity, &["иностранная организация", "foreign entity"]),
    ])
});

pub(crate) fn kind_label(kind: ReceiverKind) -> String {
    KINDS.label(kind)
}

/// Returns a person's fields that are plain text. Each has a column under its label.
pub(super) fn plain_fields() -> impl Iterator<Item = &'static party::Field> {
    let own = party::fields().filter(|field| field.is_of("person") && field.group().is_empty());
    own.filter(|field| matches!(field.format, party::Format::Line))
}

fn is_organisation(name: &str) -> bool {
    const FORMS: &str = "ооо ао пао зао оао нао ано нко тсж тсн снт днт жск гск спк кфх муп гуп фгуп гбу мбу мку гку гау мау фгбу фку \
                        мбоу маоу мбдоу мадоу гбоу гбуз общество товарищество кооператив предприятие компания банк исполком \
                         казначейство прокуратура суд палата совет дума правительство комиссия центр школа университет институт больница \
                         поликлиника союз ассоциация корпорация партнерство партнёрство организация федеральное федеральная государственное \
                         муниципальное области района республики россии";
    let words = Vec::from_iter(name.split(' '));
    // Some of these words are surnames too.
    if matches!(words[..], [last, _, middle] if typed::is_patronymic(middle) && last != last.to_uppercase()) {
        return false;
    }
    // An abbreviation is not written like these syllables of names.
    let others =
        name.split([' ', '(', ')']).filter(|word| !["Ао", "Пао", "Нао", "Мау", "Гау"].contains(word));
    is_name_of_body(name)
        || name.contains(['«', '"'])
        || others.map(str::to_lowercase).any(|word| FORMS.split(' ').any(|form| form == word))
}

fn is_russian(citizenship: &str) -> bool {
    let is_russia = |word: &str| {
        word.starts_with("росси") || ["рф", "rus", "ru", "643", "russia", "russian"].contains(&word)
    };
    citizenship.is_empty() || citizenship.to_lowercase().split([' ', '(', ')', ',']).any(is_russia)
}

/// Returns a sole trader's name without «ИП».
fn trader(name: &str) -> Option<&str> {
    let after = ["ИП ", "Индивидуальный предприниматель "].iter().find_map(|form| name.strip_prefix(form));
    after.or_else(|| [" ИП", " (ИП)"].iter().find_map(|form| name.strip_suffix(form)))
}

/// Tells the kind of an applicant from the other cells.
fn likely_kind(name: &str, inn: &str, citizenship: &str) -> ReceiverKind {
    if trader(name).is_some() {
        ReceiverKind::SoleTrader
    } else if is_organisation(name) || typed::inn_of_entity(inn).is_some() {
        ReceiverKind::LegalEntity
    } else if is_russian(citizenship) {
        ReceiverKind::Person
    } else {
        ReceiverKind::NonCitizen
    }
}

/// Splits a cell that names several applicants. A line break or a comma within one name stays.
fn names(text: &str) -> Vec<String> {
    let is_name = |piece: &String| {
        let words: Vec<&str> = piece.split(' ').collect();
        (2..=4).contains(&words.len())
            && typed::split_name(piece)[..2]
                .iter()
                .all(|part| part.rsplit(' ').next().is_some_and(|word| word.starts_with(char::is_uppercase)))
    };
    let pieces: Vec<String> =
        text.split([';', ',', '/']).flat_map(|piece| piece.split(" и ")).map(clean).collect();
    let are_people = pieces.iter().all(|piece| is_name(piece) && !is_organisation(piece));
    // A long name of an organisation may be broken over lines.
    let listed: Vec<String> = text.split(';').map(clean).collect();
    let is_whole = |piece: &String| {
        if is_organisation(piece) {
            piece.ends_with(['»', '"']) && !piece.starts_with(['«', '"'])
        } else {
            is_name(piece)
        }
    };
    match () {
        () if are_people => pieces,
        () if listed.iter().all(is_whole) => listed,
        () => Vec::from_iter(Some(clean(&text.replace(';', " "))).filter(|whole| !whole.is_empty())),
    }
}

/// Splits a name from one cell, in which the surname may also come last.
fn person_name(cells: &mut Cells, column: &str, whole: &str) -> v1::PersonName {
    let titled = whole.split_once([' ', '.']).filter(|(title, _)| {
        ["гр", "гр-н", "гр-ка", "г-н", "г-жа", "гражданин", "гражданка"].contains(&&*title.to_lowercase())
    });
    let whole = titled.map_or(whole, |(_, name)| name.trim());
    let [mut last_name, mut first_name, mut middle_name] = typed::split_name(trader(whole).unwrap_or(whole));
    let is_initials = |word: &str| word.ends_with('.') && word.chars().count() <= 4;
    if (typed::is_patronymic(&first_name) && !middle_name.is_empty() && !typed::is_patronymic(&middle_name))
        || (is_initials(&last_name) && is_initials(&first_name) && !middle_name.is_empty())
    {
        (last_name, first_name, middle_name) = (middle_name, last_name, first_name);
        cells.remark(column, "фамилией считается последнее слово", "the last word is taken as the surname");
    } else if is_initials(&last_name) && middle_name.is_empty() && !first_name.is_empty() {
        std::mem::swap(&mut last_name, &mut first_name);
    } else if let [second, middle] = Vec::from_iter(middle_name.split(' '))[..]
        && typed::is_patronymic(middle)
        && middle.chars().count() > 4
    {
        (first_name, middle_name) = (format!("{first_name} {second}"), middle.to_owned());
        cells.remark(
            column,
            &format!("именем считается «{first_name}»: проверьте"),
            &format!("the first name is taken to be {first_name}: check it"),
        );
    } else if middle_name.contains([' ', ',']) && !typed::is_patronymic(&middle_name)
        || middle_name.matches(' ').count() > 1
    {
        cells.remark(
            column,
            "всё после имени записано как отчество: проверьте",
            "all after the first name is the patronymic: check it",
        );
    }
    v1::PersonName { last_name, first_name, middle_name }
}

fn other(cells: &mut Cells, column: &str, whole: &str) -> v1::Applicant {
    let kind = if is_organisation(whole) {
        Kind::LegalEntity(v1::LegalEntity { name: whole.to_owned(), ..Default::default() })
    } else if trader(whole).is_some() {
        Kind::SoleTrader(v1::SoleTrader {
            name: Some(person_name(cells, column, whole)),
            ..Default::default()
        })
    } else {
        Kind::Person(v1::Person { name: Some(person_name(cells, column, whole)), ..Default::default() })
    };
    v1::Applicant { kind: Some(kind), role: String::new() }
}

pub(super) fn representative(cells: &mut Cells) -> Option<v1::AuthorisedRepresentative> {
    let [whole, last_name, first_name, middle_name, phone] = ["", "_last", "_first", "_middle", "_phone"]
        .map(|part| cells.optional(&format!("representative{part}")));
    let snils = cells.identifier("representative_snils", |text| typed::snils(text).is_some());
    let name = match () {
        () if whole.contains(' ') && (last_name.is_empty() || first_name.is_empty()) => {
            person_name(cells, "representative", &whole)
        }
        () if !last_name.is_empty() => v1::PersonName { last_name, first_name, middle_name },
        () => {
            if [whole, first_name, phone, snils].iter().any(|text| !text.is_empty()) {
                cells.remark(
                    "representative",
                    "без фамилии и имени не переносится",
                    "not imported without a full name",
                );
            }
            return None;
        }
    };
    let contact = Some(v1::Contact { phone, ..Default::default() });
    Some(v1::AuthorisedRepresentative { name: Some(name), snils, contact, ..Default::default() })
}

fn identity(cells: &mut Cells, usual: &str) -> Option<v1::IdentityDocument> {
    let series = cells.optional("series");
    let number = cells.optional("identity");
    if number.is_empty() {
        if !series.is_empty() {
            cells.remark("series", "без номера не переносится", "not imported without a number");
        }
        return None;
    }
    let named = fold(&cells.text("identity_kind"));
    let is_named =
        |kind: &&DocumentKind| [kind.russian, kind.code, kind.english].iter().any(|name| fold(name) == named);
    let kind = match named.as_str() {
        "" | "паспорт" => Some(usual),
        "паспорт рф" | "паспорт гражданина российской федерации" => {
            Some("passport")
        }
        _ => DOCUMENT_KINDS.iter().find(is_named).map(|kind| kind.code),
    };
    if kind.is_none() {
        cells.fault(
            "identity_kind",
            "такого вида нет: список есть в шаблоне",
            "unknown: the template lists the kinds",
        );
    }
    let (series, number) = typed::document(kind?, &format!("{series} {number}")).unwrap_or((series, number));
    Some(v1::IdentityDocument { kind: kind?.to_owned(), series, number, ..Default::default() })
}

fn birth_date(cells: &mut Cells) -> String {
    let text = cells.optional("birth_date");
    // A birth date may lack its day or month, and two digits of a year do not tell the century.
    let day = Moment::of(&text)
        .filter(|moment| !moment.is_ambiguous() && moment.zone.is_none())
        .map(|moment| moment.day);
    if let Some(born) = day.and_then(BirthDate::parse) {
        return born.written();
    }
    if day.is_some_and(|day| day.matches('.').count() == 2) {
        cells.fault(
            "birth_date",
            "такой даты нет, или год записан не полностью: пишите как 31.01.1990",
            "no such date, or the year lacks its century: write it as 31.01.1990",
        );
        return String::new();
    }
    cells.date("birth_date").map(|day| day.to_string()).unwrap_or_default()
}

/// Returns the first applicant, to whom the row's details belong, and the others.
pub(super) fn read(cells: &mut Cells) -> (v1::Applicant, Vec<v1::Applicant>) {
    let mut all = names(&cells.full_name("applicant")).into_iter();
    let whole = all.next().unwrap_or_default();
    if whole.is_empty()
        || typed::is_absent(&whole)
        || ["не указан", "неизвест"].iter().any(|words| whole.to_lowercase().contains(words))
            && whole.split(' ').filter(|word| word.starts_with(char::is_uppercase)).count()
                < 2 + usize::from(whole == whole.to_uppercase())
    {
        cells.missing("applicant");
    }
    let mut others: Vec<_> = all.map(|name| other(cells, "applicant", &name)).collect();
    if !others.is_empty() {
        cells.remark(
            "applicant",
            "заявителей несколько, и сведения строки отнесены к первому",
            "there are several, and the row's details go to the first",
        );
    }
    others.extend(names(&cells.optional("others")).iter().map(|name| other(cells, "others", name)));
    let name = |cells: &mut Cells| match cells.name_parts() {
        [last_name, first_name, middle_name] if !last_name.is_empty() && !first_name.is_empty() => {
            if !fold(&whole).contains(&fold(&last_name)) {
                cells.fault(
                    "applicant",
                    "в столбце «Фамилия» назван другой человек",
                    "the column of surnames names another person",
                );
            }
            Some(v1::PersonName { last_name, first_name, middle_name })
        }
        [_, first, middle] => {
            let rest = if whole.contains(' ') { String::new() } else { format!(" {first} {middle}") };
            Some(person_name(cells, "applicant", format!("{whole}{rest}").trim_end()))
        }
    };
    let inn =
        cells.identifier("inn", |text| typed::inn_of_entity(text).or(typed::inn_of_person(text)).is_some());
    let snils = cells.identifier("snils", |text| typed::snils(text).is_some());
    let (ogrn, citizenship) = (cells.optional("ogrn"), cells.optional("citizenship"));
    let contact = Some(v1::Contact {
        phone: cells.optional("phone"),
        email: cells.optional("email"),
        address: cells.optional("address"),
        address_parts: None,
    });
    let kind = match cells
        .choice("applicant_kind", &KINDS)
        .unwrap_or_else(|| likely_kind(&whole, &inn, &citizenship))
    {
        ReceiverKind::SoleTrader => {
            Kind::SoleTrader(v1::SoleTrader { name: name(cells), inn, ogrnip: ogrn, contact })
        }
        ReceiverKind::LegalEntity => {
            let kpp = cells.identifier("kpp", |text| text.len() == 9);
            Kind::LegalEntity(v1::LegalEntity { name: whole, inn, kpp, ogrn, contact, ..Default::default() })
        }
        ReceiverKind::ForeignLegalEntity => {
            Kind::ForeignEntityRepresentative(v1::ForeignEntityRepresentative {
                organisation: whole,
                country: citizenship,
                registration_number: ogrn,
                contact,
                ..Default::default()
            })
        }
        ReceiverKind::NonCitizen => {
            let (birth_date, identity) = (birth_date(cells), identity(cells, "foreign_passport"));
            Kind::ForeignPerson(v1::ForeignPerson {
                name: name(cells),
                birth_date,
                citizenship,
                identity,
                snils,
                contact,
                ..Default::default()
            })
        }
        _ => {
            let (birth_date, identity) = (birth_date(cells), identity(cells, "passport"));
            Kind::Person(v1::Person {
                name: name(cells),
                birth_date,
                snils,
                inn,
                identity,
                contact,
                ..Default::default()
            })
        }
    };
    let mut applicant = v1::Applicant { kind: Some(kind), role: String::new() };
    for field in plain_fields() {
        applicant.set_field(field.path, &cells.optional(field.path));
    }
    let kept = write(applicant.clone());
    let details = ["birth_date", "snils", "identity", "inn", "kpp", "ogrn", "citizenship"];
    for column in plain_fields().map(|field| field.path).chain(details) {
        let given = cells.optional(column);
        let is_kept = kept.iter().any(|(name, text)| *name == column && !text.is_empty());
        if !(given.is_empty() || is_kept || (column == "citizenship" && is_russian(&given))) {
            cells.remark(
                column,
                "не переносится для такого вида заявителя",
                "not imported for this kind of applicant",
            );
        }
    }
    (applicant, others)
}

/// Returns the cells of a name's parts, if its one cell would be split differently.
fn write_parts(columns: [&'static str; 3], parts: [String; 3]) -> Written {
    let is_plain = typed::split_name(&parts.join(" ")) == parts
        && !typed::is_patronymic(&parts[1])
        && !parts[2].contains(' ');
    columns.into_iter().zip(parts).filter(|_| !is_plain).collect()
}

pub(super) fn write_parties(
    others: Vec<v1::Applicant>,
    representative: Option<v1::AuthorisedRepresentative>,
) -> Written {
    let name = |one: v1::Applicant| {
        let form = if matches!(one.kind, Some(Kind::SoleTrader(_))) { "ИП " } else { "" };
        write(one).into_iter().next().map(|(_, name)| format!("{form}{name}"))
    };
    let v1::AuthorisedRepresentative { name: own, snils, contact, .. } = representative.unwrap_or_default();
    let v1::PersonName { last_name, first_name, middle_name } = own.unwrap_or_default();
    let parts = write_parts(
        ["representative_last", "representative_first", "representative_middle"],
        [&last_name, &first_name, &middle_name].map(String::clone),
    );
    let cells = vec![
        ("others", others.into_iter().filter_map(name).collect::<Vec<_>>().join("; ")),
        ("representative", clean(&[last_name, first_name, middle_name].join(" "))),
        ("representative_snils", snils),
        ("representative_phone", contact.unwrap_or_default().phone),
    ];
    [cells, parts].concat()
}

pub(super) fn write(applicant: v1::Applicant) -> Written {
    // Each kind of applicant has only some of the paths.
    let text = |paths: &str| {
        clean(&paths.split(' ').filter_map(|path| applicant.field(path)).collect::<Vec<_>>().join(" "))
    };
    let person = "name.last_name name.first_name name.middle_name";
    let (kind, name) = match applicant.kind {
        Some(Kind::Person(_)) => (ReceiverKind::Person, person),
        Some(Kind::ForeignPerson(_)) => (ReceiverKind::NonCitizen, person),
        Some(Kind::SoleTrader(_)) => (ReceiverKind::SoleTrader, person),
        Some(Kind::LegalEntity(_)) => (ReceiverKind::LegalEntity, "name"),
        Some(Kind::ForeignEntityRepresentative(_)) => (ReceiverKind::ForeignLegalEntity, "organisation"),
        // The cluster exports the represented applicant.
        Some(Kind::AuthorisedRepresentative(_)) | None => return Vec::new(),
    };
    let mut cells = vec![
        ("applicant", text(name)),
        ("applicant_kind", KINDS.label(kind)),
        ("citizenship", text("citizenship country")),
        ("ogrn", text("ogrn ogrnip registration_number")),
    ];
    cells.extend(["phone", "email", "address"].map(|name| (name, text(&format!("contact.{name}")))));
    const PARTS: [&str; 3] = ["last_name", "first_name", "middle_name"];
    if name == person {
        cells.extend(write_parts(PARTS, PARTS.map(|part| text(&format!("name.{part}")))));
    }
    let plain = plain_fields().map(|field| field.path).chain(["snils", "inn", "kpp"]);
    cells.extend(plain.map(|path| (path, text(path))));
    if let Some(born) = applicant.field("birth_date") {
        let document = DocumentKind::of(&text("identity.kind")).map_or("", |kind| kind.russian);
        cells.push(("birth_date", BirthDate::parse(&born).map(BirthDate::written).unwrap_or_default()));
        cells.extend([
            ("identity_kind", document.into()),
            ("identity", text("identity.series identity.number")),
        ]);
    }
    cells
}
