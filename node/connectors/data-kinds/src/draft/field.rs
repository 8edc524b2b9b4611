//! Derives an officer's field from an element or attribute: its name, its type and what prefills it.

use super::{
    model::{Item, Simple},
    quoted,
};

/// The cluster's limits on the choices of a field, on the length of a choice and on the length of a text.
const CHOICES_MAX: usize = 100;
const CHOICE_CHARS_MAX: usize = 200;
const TEXT_MAX: usize = 2_000;
/// Maximum length of a name, which leaves room for a number within the cluster's 64 characters.
const NAME_MAX: usize = 56;

/// A value that many schemas have and that a case can supply.
pub(super) struct Meaning {
    /// The XML names that authorities use for it, in lower case and without separators.
    names: &'static str,
    pub field: &'static str,
    pub ru: &'static str,
    pub en: &'static str,
    pub fill: &'static str,
}

const fn meaning(names: &'static str, [field, ru, en, fill]: [&'static str; 4]) -> Meaning {
    Meaning { names, field, ru, en, fill }
}

#[rustfmt::skip]
static ANYWHERE: [Meaning; 13] = [
    meaning("фамилия familyname lastname surname", ["last_name", "Фамилия", "Last name", "applicant.last_name"]),
    meaning("имя firstname givenname", ["first_name", "Имя", "First name", "applicant.first_name"]),
    meaning("отчество patronymic middlename", ["middle_name", "Отчество", "Middle name", "applicant.middle_name"]),
    meaning("датарожд датарождения birthdate dateofbirth", ["birth_date", "Дата рождения", "Date of birth", "applicant.birth_date"]),
    meaning("месторожд месторождения birthplace", ["birth_place", "Место рождения", "Place of birth", "applicant.birth_place"]),
    meaning("пол gender sex", ["sex", "Пол", "Sex", "applicant.sex"]),
    meaning("снилс snils", ["snils", "СНИЛС", "SNILS", "applicant.snils"]),
    meaning("snilsoperator operatorsnils", ["officer_snils", "СНИЛС сотрудника", "The officer's SNILS", "officer.snils"]),
    meaning("инн иннфл иннюл inn", ["inn", "ИНН", "INN", "applicant.inn"]),
    meaning("огрн огрнип ogrn ogrnip", ["ogrn", "ОГРН", "OGRN", "applicant.ogrn"]),
    meaning("телефон phone mobile", ["phone", "Телефон", "Telephone", "applicant.phone"]),
    meaning("уин uin supplierbillid", ["uin", "УИН", "Charge id", ""]),
    meaning("email", ["email", "Электронная почта", "E-mail", "applicant.email"]),
];

#[rustfmt::skip]
static IN_DOCUMENT: [Meaning; 7] = [
    meaning("кодвиддок documentcode type", ["document_kind", "Вид документа", "Kind of document", "applicant.document.kind"]),
    meaning("серия series", ["series", "Серия", "Series", "applicant.document.series"]),
    meaning("номер number", ["number", "Номер", "Number", "applicant.document.number"]),
    meaning("серномдок seriesnumber", ["series_number", "Серия и номер", "Series and number", ""]),
    meaning("датадок датавыдачи issuedate issuerdate", ["issued_on", "Дата выдачи", "Date of issue", "applicant.document.issued_on"]),
    meaning("выддок кемвыдан issuer issuedby", ["issued_by", "Кем выдан", "Issued by", "applicant.document.issued_by"]),
    meaning("кодвыддок issueid issuercode", ["issuer_code", "Код подразделения", "Issuer's code", "applicant.document.issuer_code"]),
];

/// Parts of the names of elements that describe an identity document.
const DOCUMENTS: [&str; 6] = ["doc", "passport", "certificate", "удлич", "паспорт", "документ"];

/// Returns a name in lower case and without separators.
pub(super) fn plain(name: &str) -> String {
    name.to_lowercase().replace(['_', '-', '.'], "")
}

pub(super) fn meaning_of(item: &Item, parent: &Item) -> Option<&'static Meaning> {
    let (name, parent) = (plain(&item.name), plain(&parent.name));
    let in_document = DOCUMENTS.iter().any(|part| parent.contains(part));
    let mut known = ANYWHERE.iter().chain(IN_DOCUMENT.iter().filter(|_| in_document));
    known.find(|meaning| meaning.names.split(' ').any(|one| one == name))
}

/// Converts an XML name to Latin snake case: `НаимОрг` becomes `naim_org`.
pub(super) fn identifier(name: &str) -> String {
    const LATIN: [&str; 32] = [
        "a", "b", "v", "g", "d", "e", "zh", "z", "i", "y", "k", "l", "m", "n", "o", "p", "r", "s", "t", "u",
        "f", "kh", "ts", "ch", "sh", "shch", "", "y", "", "e", "yu", "ya",
    ];
    let (mut latin, mut after_lower) = (String::new(), false);
    for c in name.chars() {
        if after_lower && c.is_uppercase() {
            latin.push('_');
        }
        after_lower = c.is_lowercase();
        match c.to_lowercase().next().unwrap_or(c) {
            c @ 'а'..='я' => latin.push_str(LATIN[c as usize - 'а' as usize]),
            'ё' => latin.push('e'),
            c if c.is_ascii_alphanumeric() => latin.push(c),
            _ => latin.push('_'),
        }
    }
    latin.truncate(NAME_MAX);
    match latin.trim_matches('_') {
        // The cluster reserves the first two, and a template cannot name a key that starts with a digit.
        name if ["page", "smev", ""].contains(&name) || name.starts_with(|c: char| c.is_ascii_digit()) => {
            format!("value_{name}")
        }
        name => name.to_owned(),
    }
}

/// A `[[kind.field]]` table.
#[derive(Debug)]
pub(super) struct Field {
    pub name: String,
    pub ru: String,
    pub en: String,
    pub required: bool,
    pub fill: &'static str,
    pub holds: Holds,
    /// The field's value in the sample request, if it has one there.
    pub sample: Option<String>,
}

/// The type of a field.
#[derive(Debug)]
pub(super) enum Holds {
    /// Free text. The example is shown as a hint.
    Text { max: Option<usize>, example: Option<String> },
    /// A type that the cluster checks, with its `length` if it has one.
    Checked(&'static str, Option<usize>),
    /// Values with their labels.
    Choice(Vec<(String, String)>),
}

impl Holds {
    /// Chooses the type. A checked type is used only if `example` has the form in which the cluster sends it.
    pub fn of(value: &Simple, meaning: &str, example: &str) -> Self {
        let usable = |choice: &str| !choice.trim().is_empty() && choice.chars().count() <= CHOICE_CHARS_MAX;
        if (1..=CHOICES_MAX).contains(&value.choices.len())
            && value.choices.iter().all(|(choice, _)| usable(choice))
        {
            return Self::Choice(value.choices.clone());
        }
        let digits = example.chars().filter(char::is_ascii_digit).count();
        let length = (digits == example.len()).then_some(digits);
        // A type that allows both lengths of ИНН or ОГРН must not be narrowed to that of the example.
        let only = length.filter(|length| value.max_length == Some(*length) && value.min_length == *length);
        match (value.base.as_str(), meaning, length) {
            ("date", ..) => Self::Checked("day", None),
            ("boolean", ..) => {
                let values = if length.is_some() { ["1", "0"] } else { ["true", "false"] };
                Self::Choice(
                    values.into_iter().map(str::to_owned).zip(["Да", "Нет"].map(str::to_owned)).collect(),
                )
            }
            (_, "inn", Some(10 | 12)) => Self::Checked("inn", only),
            (_, "ogrn", Some(13 | 15)) => Self::Checked("ogrn", only),
            (_, "snils" | "officer_snils", _) if digits == 11 => Self::Checked("snils", None),
            (_, "uin", Some(20 | 25)) => Self::Checked("uin", None),
            (_, "email", _) => Self::Checked("email", None),
            (_, "phone", _) if example.starts_with("+7") && (digits, example.len()) == (11, 12) => {
                Self::Checked("phone", None)
            }
            _ => Self::Text {
                max: value.max_length.map(|max| max.clamp(1, TEXT_MAX)),
                example: Some(crate::error::one_line(example, 100)),
            },
        }
    }

    /// Returns true if the case's value has the form that the schema expects.
    pub fn accepts(&self, meaning: &Meaning) -> bool {
        match (self, meaning.field) {
            (Self::Choice(choices), field) => choices.iter().any(|(value, _)| when(field, value).is_some()),
            (Self::Text { .. }, "sex" | "document_kind" | "phone" | "birth_date" | "issued_on") => false,
            _ => true,
        }
    }
}

/// Returns the word with which a case selects this choice, and a label for it.
pub(super) fn when(field: &str, value: &str) -> Option<(&'static str, &'static str)> {
    match (field, plain(value).as_str()) {
        ("sex", "m" | "male" | "м" | "мужской" | "1") => Some(("male", "Мужской")),
        ("sex", "f" | "female" | "ж" | "женский" | "2") => Some(("female", "Женский")),
        ("document_kind", "21" | "rfpassport" | "passportrf") => {
            Some(("passport", "Паспорт гражданина России"))
        }
        _ => None,
    }
}

pub(super) fn bilingual(ru: &str, en: &str) -> String {
    format!("{{ ru = {}, en = {} }}", quoted(ru), quoted(en))
}

impl Field {
    /// Returns the lines of the field's table.
    pub fn to_toml(&self) -> Vec<String> {
        let mut lines = vec![
            "\n[[kind.field]]".to_owned(),
            format!("name = {}", quoted(&self.name)),
            format!("label = {}", bilingual(&self.ru, &self.en)),
        ];
        match &self.holds {
            Holds::Text { max, example } => {
                lines.push("type = \"text\"".to_owned());
                lines.extend(max.map(|max| format!("max = {max}")));
                if let Some(example) = example {
                    let hint = bilingual(&format!("Например: {example}"), &format!("For example: {example}"));
                    lines.push(format!("hint = {hint}"));
                }
            }
            Holds::Checked(name, length) => {
                lines.push(format!("type = \"{name}\""));
                lines.extend(length.map(|length| format!("length = {length}")));
            }
            Holds::Choice(choices) => {
                lines.push("type = \"choice\"\nchoices = [".to_owned());
                for (value, label) in choices {
                    let known = when(&self.name, value);
                    let usual = known.map_or(value.as_str(), |(_, label)| label);
                    let label = bilingual(if label.is_empty() { usual } else { label.as_str() }, value);
                    let word = known.map(|(word, _)| format!(", when = \"{word}\"")).unwrap_or_default();
                    lines.push(format!("  {{ value = {}, label = {label}{word} }},", quoted(value)));
                }
                lines.push("]".to_owned());
            }
        }
        if self.required {
            lines.push("required = true".to_owned());
        }
        if !self.fill.is_empty() {
            lines.push(format!("fill = \"{}\"", self.fill));
        }
        if self.fill.starts_with("officer.") {
            lines.push("fixed = true".to_owned());
        }
        lines
    }
}

#[cfg(test)]
mod tests {
    use super::identifier;

    #[test]
    fn any_xml_name_becomes_a_valid_field_name() {
        let names = ["НаимОрг", "ИННЮЛ", "regAddressType", "Page", "Ёж-1", "_1"].map(identifier);
        assert_eq!(names, ["naim_org", "innyul", "reg_address_type", "value_page", "ezh_1", "value_1"]);
    }
}
