//! The values that can be placed on a blank, and their keys.
//!
//! A key is `case.<name>`, `parties.<row>.<name>`, `roles.<code>.<row>.<name>` or `answers.<path>`. Rows count
//! from 0. The list of sources has only row 0, which stands for every row.

use okno_application::{Field, FieldType, Form, party};
use okno_domain::catalogue::PartyRole;
use okno_proto::v1;
use okno_templates::data;
use okno_text::{Language, capitalised};

/// A value's name in keys, its label, and the function that reads it.
type Source<T> = (&'static str, &'static str, fn(&T) -> String);

const CASE: [Source<data::Case>; 12] = [
    ("number", "Номер дела", |case| case.number.clone()),
    ("date", "Дата заявления", |case| act(case).at.chars().take(10).collect()),
    ("officer", "Специалист", |case| act(case).officer.clone()),
    ("office", "Офис", |case| case.office.name.clone()),
    ("office_address", "Адрес офиса", |case| case.office.address.clone()),
    ("service", "Услуга", |case| case.service.name.clone()),
    ("authority", "Ведомство", |case| case.service.authority.clone()),
    ("department", "Подразделение ведомства", |case| case.service.department.clone()),
    ("documents", "Приложенные документы", |case| {
        case.documents.iter().map(|document| document.name.as_str()).collect::<Vec<_>>().join("; ")
    }),
    ("fee", "Сумма платы", |case| case.fee.amount.clone()),
    ("payment", "Номер платежа", |case| case.fee.reference.clone()),
    ("note", "Примечание при печати", |case| case.note.clone()),
];

const APPLICANT: [Source<data::Applicant>; 3] = [
    ("role", "Роль", |one| one.role.clone()),
    ("signs", "Кто подписывает", |one| one.signs.clone()),
    ("acts_by", "Основание полномочий представителя", |one| {
        one.acts_by.clone()
    }),
];

/// Returns the name and label of each value of a party, and whether a representative has it too.
fn party_sources() -> impl Iterator<Item = (&'static str, String, bool)> {
    let whole = [("name", "ФИО или наименование"), ("identity", "Документ одной строкой")];
    let fields = party::fields().filter(|field| !field.blank.is_empty());
    let fields =
        fields.map(|field| (field.blank, capitalised(&field.title(Language::Russian)), field.is_of("rep")));
    whole.into_iter().map(|(name, label)| (name, label.to_owned(), true)).chain(fields)
}

fn read_party(name: &str, party: &data::Party) -> Option<(String, String)> {
    let (_, label, _) = party_sources().find(|source| source.0 == name)?;
    let (values, path) = (serde_json::to_value(party).ok()?, name.replace("address.", "address_parts."));
    Some((
        label,
        path.split('.').fold(&values, |value, step| &value[step]).as_str().unwrap_or_default().to_owned(),
    ))
}

const REPRESENTATIVE: &str = "representative.";

/// Returns the acceptance, or the printing if the case is a draft.
fn act(case: &data::Case) -> &data::Act {
    if case.accepted.at.is_empty() { &case.printed } else { &case.accepted }
}

fn read<T>(sources: &[Source<T>], name: &str, of: &T) -> Option<(String, String)> {
    sources.iter().find(|source| source.0 == name).map(|(_, label, read)| ((*label).to_owned(), read(of)))
}

/// Returns the label and the text of the case's own value `name`.
pub fn case_value(case: &data::Case, name: &str) -> Option<(String, String)> {
    read(&CASE, name, case)
}

/// Returns the label and the text of a party's value `name`.
pub fn party_value(one: &data::Applicant, name: &str) -> Option<(String, String)> {
    match name.strip_prefix(REPRESENTATIVE) {
        Some(name) => read_party(name, &one.representative)
            .map(|(label, text)| (format!("Представитель — {label}"), text)),
        None => read(&APPLICANT, name, one).or_else(|| read_party(name, &one.party)),
    }
}

/// Returns the index of the party that a key names, and the rest of the key.
pub fn party_of<'a>(case: &data::Case, key: &'a str) -> Option<(usize, &'a str)> {
    let (role, rest) = match key.split_once('.')? {
        ("parties", rest) => (None, rest),
        ("roles", rest) => {
            // A role's code may contain dots, so it is matched rather than split off.
            let mut codes = case.applicants.iter().map(|one| one.role_code.as_str());
            let after = |code: &str| {
                rest.strip_prefix(code)?.strip_prefix('.').filter(|rest| rest.starts_with(char::is_numeric))
            };
            codes.find_map(|code| Some((Some(code), after(code)?)))?
        }
        _ => return None,
    };
    let (row, name) = rest.split_once('.')?;
    let mut own =
        case.applicants.iter().enumerate().filter(|(_, one)| role.is_none_or(|role| one.role_code == role));
    Some((own.nth(row.parse().ok()?)?.0, name))
}

/// Returns true if `key` is the listed key, or the same value in other rows.
pub fn is_known(key: &str, listed: &str) -> bool {
    let is_row = |part: &str| part.parse::<u16>().is_ok_and(|row| row.to_string() == part);
    key.split('.').count() == listed.split('.').count()
        && key
            .split('.')
            .zip(listed.split('.'))
            .all(|(own, listed)| own == listed || (listed == "0" && is_row(own)))
}

fn choice(value: &str, label: &str) -> v1::BlankChoice {
    v1::BlankChoice { value: value.to_owned(), label: label.to_owned() }
}

fn add_answers(fields: &[Field], key: &str, above: &str, all: &mut Vec<v1::BlankSource>) {
    for field in fields {
        let (key, label) = (format!("{key}.{}", field.name), format!("{above}{}", field.label));
        if !matches!(field.kind, FieldType::Group | FieldType::List) {
            let choices = match field.kind {
                FieldType::Boolean => vec![choice("true", "Да"), choice("false", "Нет")],
                _ => field.choices.iter().map(|one| choice(&one.value, one.text())).collect(),
            };
            all.push(v1::BlankSource {
                key: key.clone(),
                group: "Ответы".to_owned(),
                label: label.clone(),
                choices,
            });
        }
        let key = if field.kind == FieldType::List { format!("{key}.0") } else { key };
        add_answers(&field.members(), &key, &format!("{label} — "), all);
    }
}

/// Lists the values of a service with this form and these roles.
pub fn list(form: &Form, roles: &[PartyRole]) -> Vec<v1::BlankSource> {
    let mut all = Vec::new();
    add_answers(&form.fields, "answers", "", &mut all);
    let mut add = |key: &str, group: &str, name: &str, label: &str| {
        let sexes = ["мужской", "женский"].map(|sex| choice(sex, sex));
        let choices = if name == "sex" { sexes.to_vec() } else { Vec::new() };
        all.push(v1::BlankSource {
            key: format!("{key}{name}"),
            group: group.to_owned(),
            label: label.to_owned(),
            choices,
        });
    };
    let roles = roles.iter().map(|role| (format!("roles.{}.0.", role.code), role.name.ru.as_str()));
    for (key, group) in [("parties.0.".to_owned(), "Заявитель")].into_iter().chain(roles) {
        let own = party_sources().map(|source| (source.0, source.1));
        for (name, label) in own.chain(APPLICANT.iter().map(|source| (source.0, source.1.to_owned()))) {
            add(&key, group, name, &label);
        }
        let (key, group) = (format!("{key}{REPRESENTATIVE}"), format!("{group}: представитель"));
        for (name, label, _) in party_sources().filter(|source| source.2) {
            add(&key, &group, name, &label);
        }
    }
    for (name, label, _) in CASE {
        add("case.", "Дело", name, label);
    }
    all
}
