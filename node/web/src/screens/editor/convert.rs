//! Converts between a service of the API and the typed [`Sheet`].

use super::{
    properties::Label,
    sheet::{Sheet, new_code, one_line},
};
use crate::{prelude::*, screens::admin::fields::letter, ui::labels::typed_sum};
use jiff::civil::Date;
use okno_application::{Form, kopecks};
use okno_client::{
    catalogue::description::{Property, SERVICE, Shape, items},
    fields::Fields as _,
};

/// Returns the sheet of a new service, with the most common values.
pub fn blank() -> Sheet {
    let mut sheet = Sheet::default();
    for key in ["active", "representative", "receivers", "route"] {
        sheet.values.put(key, "1");
    }
    sheet.values.put("delivery.days", "0");
    sheet.values.put("ticket_group", "А");
    sheet
}

/// Returns the properties that are typed as they are stored. The authority is chosen or created instead.
fn edited() -> Vec<Property> {
    SERVICE.iter().filter(|one| !["code", "in_force_from", "authority"].contains(&one.key)).copied().collect()
}

pub fn to_sheet(service: &v1::Service, form: Form) -> Sheet {
    let mut sheet = Sheet { form, ..Sheet::default() };
    sheet.values.put("authority", &service.field("authority.code").unwrap_or_default());
    write(service, &edited(), ("", ""), &mut sheet);
    sheet
}

/// Writes the properties under the key `parent`. `entry` is the path of their list entry with a trailing dot, or empty.
fn write(service: &v1::Service, properties: &[Property], (entry, parent): (&str, &str), sheet: &mut Sheet) {
    for one in properties {
        let key = one.path(parent);
        let text = service.field(&format!("{entry}{key}")).unwrap_or_default();
        match one.shape {
            Shape::Table(members) | Shape::Section(members) => write(service, members, (entry, &key), sheet),
            Shape::List(members) => {
                let entries = items(service, &key).map(|item| {
                    let mut own = Sheet::default();
                    write(service, members, (&format!("{item}."), ""), &mut own);
                    own.values
                });
                sheet.lists.insert(key.clone(), entries.collect());
            }
            // An empty input stands for any number of parties, or for a full exemption.
            _ if text == "0" && matches!(key.as_str(), "max" | "kopecks") => {}
            Shape::Enum(_) if text == "0" => sheet.values.put(&key, "1"),
            Shape::Flag => sheet.values.put(&key, if text == "true" { "1" } else { "" }),
            Shape::Money => sheet.values.put(&key, &text.parse().map(typed_sum).unwrap_or_default()),
            Shape::Date => sheet.values.put(&key, &time::day(&text)),
            _ => sheet.values.put(&key, &text),
        }
    }
}

/// Reads typed values, and records a problem for each one that is unreadable.
struct Reader<'a> {
    sheet: &'a Sheet,
    values: &'a Fields,
    service: v1::Service,
    /// The path of the list entry that is read, with a trailing dot, or empty.
    path: String,
    today: Date,
    problems: Vec<v1::ServiceProblem>,
}

impl Reader<'_> {
    fn problem(&mut self, key: &str, (ru, en): Label) {
        let message = Some(v1::Text { ru: ru.to_owned(), en: en.to_owned() });
        self.problems.push(v1::ServiceProblem {
            service: String::new(),
            field: format!("{}{key}", self.path),
            message,
        });
    }

    fn line(&self, key: &str) -> String {
        one_line(self.values.get(key))
    }

    fn text(&self, key: &str) -> v1::Text {
        v1::Text { ru: self.line(&format!("{key}.ru")), en: self.line(&format!("{key}.en")) }
    }

    fn set(&mut self, key: &str, text: &str) {
        self.service.set_field(&format!("{}{key}", self.path), text);
    }

    /// Returns a value as the contract has it, or `None` if it is empty or unreadable.
    fn scalar(&mut self, shape: Shape, key: &str) -> Option<String> {
        let typed = self.line(key);
        let (value, expected) = match shape {
            Shape::Flag => return Some((!typed.is_empty()).to_string()),
            // Nothing chosen means the first value, which the list displays.
            Shape::Enum(_) => return Some(typed.parse().unwrap_or(1).to_string()),
            Shape::Date if typed.is_empty() => return Some(self.today.to_string()),
            _ if typed.is_empty() => return None,
            Shape::Date => (
                time::parse_date(&typed).map(|day| day.to_string()),
                ("Нужна дата, например 01.03.2026", "A date is needed, such as 01.03.2026"),
            ),
            Shape::Number => (
                typed.parse::<u32>().is_ok().then_some(typed),
                ("Нужно целое число, например 10", "A whole number is needed, such as 10"),
            ),
            Shape::Money => (
                kopecks(&typed).map(|sum| sum.to_string()),
                ("Нужна сумма в рублях, например 350,50", "A sum is needed, such as 350.50"),
            ),
            _ if key.strip_prefix("fee.payee.").is_some_and(|own| !matches!(own, "name" | "bank")) => {
                return Some(typed.replace(char::is_whitespace, ""));
            }
            _ => return Some(typed),
        };
        if value.is_none() {
            self.problem(key, expected);
        }
        value.or_else(|| matches!(shape, Shape::Date).then(|| self.today.to_string()))
    }

    /// Returns true if an optional table has a typed value. A fee of 0 for everybody is no fee.
    fn is_given(&mut self, members: &[Property], parent: &str) -> bool {
        let mut typed =
            members.iter().filter(|one| matches!(one.shape, Shape::Line | Shape::Number | Shape::Money));
        typed.any(|one| {
            self.scalar(one.shape, &one.path(parent))
                .is_some_and(|value| (one.key, value.as_str()) != ("kopecks", "0"))
        })
    }

    fn read(&mut self, properties: &[Property], parent: &str) {
        for one in properties {
            let key = one.path(parent);
            match one.shape {
                Shape::Table(members) | Shape::Section(members) => {
                    let first = members[0].path(&key);
                    if one.required && self.line(&first).is_empty() {
                        match members[0].key {
                            "ru" => self.problem(&first, ("Заполните это поле", "Fill in this field")),
                            "days" => self.problem(&first, ("Укажите число дней", "Give the number of days")),
                            _ => {}
                        }
                    }
                    if one.required || self.is_given(members, &key) {
                        self.set(&first, "");
                        self.read(members, &key);
                    }
                }
                Shape::List(members) => {
                    for (n, entry) in self.sheet.entries(&key).iter().enumerate() {
                        (self.values, self.path) = (entry, format!("{key}.{n}."));
                        self.read(members, "");
                    }
                    (self.values, self.path) = (&self.sheet.values, String::new());
                }
                Shape::Lines | Shape::Enums(_) => {
                    for (n, line) in self.values.lines(&key).iter().enumerate() {
                        self.set(&format!("{key}.{n}"), line);
                    }
                }
                shape => {
                    if let Some(value) = self.scalar(shape, &key) {
                        self.set(&key, &value);
                    }
                }
            }
        }
    }

    /// Reads the chosen authority, or the new one if its name is typed.
    fn authority(&mut self, known: &[v1::Authority]) -> v1::Authority {
        let (name, chosen) = (self.text("authority.name"), self.line("authority"));
        let named = |one: &&v1::Authority| {
            one.name.as_ref().is_some_and(|own| own.ru.to_lowercase() == name.ru.to_lowercase())
        };
        if let Some(existing) = known
            .iter()
            .find(named)
            .or_else(|| known.iter().find(|one| name.ru.is_empty() && one.code == chosen))
        {
            return existing.clone();
        }
        if name.ru.is_empty() {
            self.problem(
                "authority",
                ("Выберите ведомство или впишите новое", "Choose an authority or type a new one"),
            );
            return v1::Authority::default();
        }
        let short = Some(self.text("authority.short_name")).filter(|short| !short.ru.is_empty());
        let short = short.unwrap_or_else(|| name.clone());
        let code = new_code(&short.ru, '-', |code| known.iter().any(|one| one.code == code));
        v1::Authority { code, name: Some(name), short_name: Some(short), ..Default::default() }
    }
}

/// Builds the service from a sheet. It is complete only if no problems are returned.
pub fn to_service(
    code: &str,
    sheet: &Sheet,
    authorities: &[v1::Authority],
    today: Date,
) -> (v1::Service, Vec<v1::ServiceProblem>) {
    let (values, service) = (&sheet.values, v1::Service::default());
    let mut read = Reader { sheet, values, service, path: String::new(), today, problems: Vec::new() };
    let authority = Some(read.authority(authorities));
    read.read(&edited(), "");
    if read.service.fee.is_some() && values.get("fee.kopecks").is_empty() {
        read.problem("fee.kopecks", ("Укажите и сумму для граждан", "Give the sum for citizens too"));
    }
    read.problems.dedup();
    let service = v1::Service {
        code: code.to_owned(),
        authority,
        parent: read.service.parent.to_lowercase(),
        ticket_group: letter(&read.service.ticket_group),
        ..read.service
    };
    (service, read.problems)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::screens::editor::properties::{Group, Kind, SECTIONS, keyed};

    const TODAY: Date = jiff::civil::date(2026, 12, 22);

    /// Gives every property a valid value.
    fn fill(values: &mut Fields, groups: &'static [Group]) {
        for (_, property, key) in keyed(groups).filter(|(group, ..)| group.prefix != "authority.") {
            let value = match property.kind {
                Kind::One(options) | Kind::Many(options) => options[1].0,
                _ if key.ends_with("checked_on") => "01.03.2026",
                _ if key.ends_with("kopecks") => "350,50",
                _ => "1",
            };
            values.put(&key, value);
        }
    }

    #[test]
    fn every_property_reaches_the_service_and_comes_back() {
        let mut sheet = Sheet::default();
        for section in SECTIONS {
            fill(&mut sheet.values, section.groups);
            for list in section.lists {
                sheet.add_entry(list, "Пример");
                fill(&mut sheet.entries_mut(list.key)[0], list.groups);
            }
        }
        let authority = v1::Authority { code: "1".into(), ..Default::default() };
        let (service, problems) = to_service("example", &sheet, &[authority], TODAY);
        assert_eq!(problems, []);
        assert_eq!(service.fee.as_ref().map(|fee| fee.kopecks), Some(35_050));
        assert_eq!(to_sheet(&service, Form::default()), sheet);
    }

    #[test]
    fn unreadable_values_are_named_and_a_new_authority_gets_a_code() {
        let mut sheet = blank();
        for (key, value) in [
            ("name.ru", "Справка\r\nо примере"),
            ("authority.name.ru", "Комитет примеров"),
            ("execution.days", "десять"),
            ("fee.kopecks", "много"),
        ] {
            sheet.values.put(key, value);
        }
        let (service, problems) = to_service("example", &sheet, &[], TODAY);
        let fields: Vec<_> = problems.iter().map(|problem| problem.field.as_str()).collect();
        assert_eq!(fields, ["execution.days", "fee.kopecks"]);
        assert_eq!(service.name.expect("a name").ru, "Справка о примере");
        assert_eq!(service.authority.expect("an authority").code, "komitet-primerov");
        assert!(!service.source.expect("a source").verified);
    }
}
