//! Fills a form as a careful person would. Hidden and prefilled values stay, and every person and file is a new one.

use crate::{centre::Centre, oracles::markers, walk::Walk};
use okno_e2e::{
    calendars,
    pages::{Control, Form},
    people,
};
use std::collections::BTreeMap;

/// The choice that stands for a fitting text, file, option or tick.
pub const ANY: &str = "?";
/// The choices of a payment's reference: a new receipt's number, a new id of ГИС ГМП, the payment that was entered last, or one of
/// the oldest case that has any.
pub const REFERENCES: [&str; 4] = [ANY, "?long", "?shared", "?oldest"];

const USUAL: [&str; 9] = [
    "last_name",
    "first_name",
    "birth_date",
    "document",
    "issued_on",
    "issued_by",
    "snils",
    "phone",
    "email",
];

/// Returns the name of the field for a payment's sum, if this is the field for its reference.
pub fn sum_field(form: &Form, name: &str) -> Option<String> {
    let paid = format!("{}paid", name.strip_suffix("reference")?);
    form.controls.iter().any(|one| one.name == paid && one.usable).then_some(paid)
}

/// Returns the start of a field's name that says whose detail it is, and the detail.
fn owner_and_detail(name: &str) -> (String, &str) {
    let (owner, detail) = name.rsplit_once('.').unwrap_or(("", name));
    let owner =
        String::from_iter(owner.split('.').filter(|part| !["name", "identity", "contact"].contains(part)));
    match detail.strip_prefix("rep_") {
        Some(detail) => (owner + "rep", detail.trim_start_matches("poa_")),
        None => (owner, detail),
    }
}

/// Returns a person's ИНН. Each check digit weighs the digits before it.
fn inn(person: u32) -> String {
    let mut number = format!("99{person:08}");
    for _ in 0..2 {
        let weighed = number
            .bytes()
            .rev()
            .zip([8, 6, 4, 9, 5, 3, 10, 4, 2, 7, 3])
            .map(|(digit, weight)| u32::from(digit - b'0') * weight);
        number += &(weighed.sum::<u32>() % 11 % 10).to_string();
    }
    number
}

pub struct Typist<'a> {
    pub walk: &'a mut Walk,
    pub centre: &'a mut Centre,
    pub form: &'a mut Form,
    /// The person whose details go into the fields of each owner.
    pub people: BTreeMap<String, u32>,
}

impl Typist<'_> {
    /// Makes the choices, and then fills the required fields. An error names a field for which no text is known.
    pub fn fill(&mut self, choices: &[(String, String)], button: &Control) -> Result<(), String> {
        for (name, choice) in choices {
            let fits = |one: &Control| {
                one.name == *name
                    && self.form.shows(one)
                    && (!one.is_tick() || [ANY, &one.value].contains(&choice.as_str()))
            };
            if let Some(index) = self.form.controls.iter().position(fits) {
                self.set(index, choice)?;
            }
        }
        // A clerk asks each new person for all usual details, so that the privacy search can find them.
        for index in 0..self.form.controls.len() {
            let field = &self.form.controls[index];
            let (owner, detail) = owner_and_detail(&field.name);
            let is_named = |one: &Control| {
                owner_and_detail(&one.name) == (owner.clone(), "last_name")
                    && (one.has("required") || !one.value.is_empty())
            };
            if USUAL.contains(&detail)
                && field.value.is_empty()
                && self.form.shows(field)
                && self.form.controls.iter().any(is_named)
            {
                self.set(index, ANY)?;
            }
        }
        let is_required = |one: &Control| {
            (one.has("required") || one.has("aria-required")) && !button.has("formnovalidate")
        };
        while let Some(index) = self
            .form
            .controls
            .iter()
            .position(|one| is_required(one) && self.form.shows(one) && self.form.is_empty(one))
        {
            self.set(index, ANY)?;
        }
        Ok(())
    }

    /// Empties or unticks a field, even a required one.
    pub fn clear(&mut self, name: &str) {
        for field in self.form.controls.iter_mut().filter(|field| field.name == name && field.usable) {
            if field.is_tick() {
                field.checked = false;
            } else {
                field.value.clear();
            }
        }
    }

    fn set(&mut self, index: usize, choice: &str) -> Result<(), String> {
        let control = self.form.controls[index].clone();
        let value = match control.kind.as_str() {
            "checkbox" | "radio" => {
                self.form.tick(index);
                return Ok(());
            }
            "file" => {
                self.form.controls[index].files.push(self.walk.new_file(self.centre));
                return Ok(());
            }
            "select" if choice == ANY => control.options.iter().find(|option| !option.is_empty()).cloned(),
            "select" => Some(
                control.options.iter().find(|option| *option == choice).unwrap_or(&control.value).clone(),
            ),
            _ if sum_field(self.form, &control.name).is_some() && REFERENCES.contains(&choice) => {
                Some(self.walk.ledger.reference(self.centre, choice, &self.walk.cases))
            }
            _ if choice == "?case" => self.walk.focus().map(|case| case.number.clone()),
            _ if choice == ANY => self.text(&control).filter(|text| !text.is_empty()),
            _ => Some(choice.replace(';', "\n")),
        };
        self.form.controls[index].value = value.ok_or(format!("{} ({})", control.name, control.label))?;
        Ok(())
    }

    /// Returns the person whom the fields of this owner already name, or a new one.
    fn person(&mut self, owner: &str) -> u32 {
        let fields =
            self.form.controls.iter().filter(|one| one.usable && owner_and_detail(&one.name).0 == owner);
        let named = fields.flat_map(|one| markers::people_in(&one.value)).next();
        *self
            .people
            .entry(owner.to_owned())
            .or_insert_with(|| named.unwrap_or_else(|| self.walk.new_person(self.centre)))
    }

    fn text(&mut self, field: &Control) -> Option<String> {
        let ((owner, detail), path) = (owner_and_detail(&field.name), self.form.action.path().to_owned());
        let case = self.walk.focus().cloned().unwrap_or_default();
        let format = if field.kind == "date" { "%F" } else { "%d.%m.%Y" };
        let day = |from_today| calendars::day(from_today).strftime(format).to_string();
        let is_visitors = ["/status", "/mark", "/kiosk"].iter().any(|start| path.starts_with(start));
        let unnumbered =
            Vec::from_iter(field.name.split('.').filter(|part| part.parse::<u8>().is_err())).join(".");
        let label = field.label.to_lowercase();
        let is_legal =
            |one: &Control| one.name == field.name.replace("inn", "kind") && one.value.contains("legal");
        let is_company =
            label.contains("организац") || path.contains("egrul") || self.form.controls.iter().any(is_legal);
        Some(match detail {
            "region" if label.contains("код") => "42".into(),
            "year" => "2025".into(),
            "kpp" => "990001001".into(),
            "number" | "case" | "find" if owner.is_empty() => {
                Some(case.number).filter(|number| !number.is_empty()).unwrap_or("1".into())
            }
            "code" if is_visitors => {
                Some(case.receipt_code).filter(|code| !code.is_empty()).unwrap_or("1".into())
            }
            "phone" if is_visitors => markers::phone(markers::parties(&case).first().copied().unwrap_or(0)),
            "person" if path.starts_with("/privacy") => {
                people::snils(markers::parties(&case).first().copied().unwrap_or(0))
            }
            "number" if owner.ends_with("rep") => "5".into(),
            "sms" if self.walk.code.is_empty() => "000000".into(),
            "sms" => self.walk.code.clone(),
            "last_name" => markers::surname(self.person(&owner)),
            "first_name" => "Пример".into(),
            "middle_name" => "Вымыслович".into(),
            "snils" => people::snils(self.person(&owner)),
            "phone" => markers::phone(self.person(&owner)),
            "email" => format!("p{}@mail.example", self.person(&owner)),
            "document" => format!("0000 {:06}", self.person(&owner)),
            "passport" => format!("0000{:06}", self.person(&owner)),
            "series" => "0000".into(),
            "number" if field.name.contains("identity") => format!("{:06}", self.person(&owner)),
            "birth_date" => "29.02.1980".into(),
            "issuer_code" => "420-001".into(),
            _ if self.centre.examples.contains_key(&unnumbered) => self.centre.examples[&unnumbered].clone(),
            "objects" => "42:00:0000001:1\n42:00:0000001:2".into(),
            "q" => "выписка".into(),
            "paid" | "fee_paid" | "further_paid" => "500".into(),
            "total" | "assessed" | "fee_assessed" => "5000".into(),
            "days" | "sheets" | "term" => "2".into(),
            "until" | "valid_until" | "to" => day(5),
            "issued_on" => day(-30),
            _ if ["from", "day"].contains(&detail) || detail.ends_with("_on") => day(0),
            _ if label.contains("кадастров") => "42:00:0000001:7".into(),
            _ if label.contains("инн") && is_company => "9900000017".into(),
            _ if label.contains("инн") => inn(self.person(&owner)),
            _ if label.contains("огрнип") && !label.contains(',') => "304000000000007".into(),
            _ if label.contains("огрн") => "1020000000008".into(),
            _ if label.contains("уин") => okno_e2e::smev::UIN.into(),
            _ if label.contains("дата") || field.kind == "date" => day(-30),
            _ if label.contains("адрес") => "Примерск, Образцовая 7-12".into(),
            _ if field.kind == "number" || field.has("inputmode") || field.has("pattern") => return None,
            _ => "Учебный текст".into(),
        })
    }
}
