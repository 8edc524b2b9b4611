//! The second step of a reception: the applicant. The identity document comes first, because it prefills the
//! other fields for a returning visitor.
//!
//! All kinds of applicant share one form. CSS shows only the fields of the chosen kind (`data-for`), so no
//! input is lost when the kind changes.

use super::{
    countries,
    draft::{Fields, Reception, StepForm},
    people::{self, KINDS, REPRESENTATIVE},
    service, visits,
};
use crate::{
    error::PageResult,
    ui::{
        Language,
        parts::{Field, choice, field},
        time,
    },
};
use axum::{
    Form,
    response::{IntoResponse, Redirect, Response},
};
use maud::{Markup, html};
use okno_client::v1;

/// A field of the applicant form: its name, its labels, and the kinds of applicant that have it. The kind
/// `rep` is a representative.
pub struct FieldSpec {
    pub name: &'static str,
    russian: &'static str,
    english: &'static str,
    of: &'static str,
}

impl FieldSpec {
    pub fn label(&self, l: Language) -> &'static str {
        l.t(self.russian, self.english)
    }

    pub fn is_of(&self, kind: &str) -> bool {
        self.of.split(' ').any(|one| one == kind)
    }
}

const fn line(
    name: &'static str,
    russian: &'static str,
    english: &'static str,
    of: &'static str,
) -> FieldSpec {
    FieldSpec { name, russian, english, of }
}

const BEARERS: &str = "person foreign_person foreign_entity_representative rep";
const PEOPLE: &str = "person foreign_person";
const NAMED: &str = "person foreign_person sole_trader legal_entity foreign_entity_representative rep";
const ORGANISATIONS: &str = "legal_entity foreign_entity_representative";
const TRUSTED: &str = "foreign_entity_representative rep";

/// The form's fields, grouped by row.
pub const ROWS: [&[FieldSpec]; 7] = [
    &[
        line("document_kind", "Документ", "Document", BEARERS),
        line("document", "Серия и номер", "Series and number", BEARERS),
        line("snils", "СНИЛС", "СНИЛС", "person foreign_person rep"),
        line("inn", "ИНН", "ИНН", "person sole_trader legal_entity"),
        line("ogrnip", "ОГРНИП", "ОГРНИП", "sole_trader"),
        line("ogrn", "ОГРН", "ОГРН", "legal_entity"),
        line("kpp", "КПП", "КПП", "legal_entity"),
    ],
    &[
        line("organisation", "Название организации", "Organisation", ORGANISATIONS),
        line("country", "Страна регистрации", "Country of registration", "foreign_entity_representative"),
        line("registration", "Регистрационный номер", "Registration number", "foreign_entity_representative"),
    ],
    &[
        line("position", "Должность руководителя", "Position of the head", "legal_entity"),
        line("last_name", "Фамилия", "Last name", NAMED),
        line("first_name", "Имя", "First name", NAMED),
        line("middle_name", "Отчество", "Patronymic", NAMED),
    ],
    &[
        line("birth_date", "Дата рождения", "Date of birth", PEOPLE),
        line("birth_place", "Место рождения", "Place of birth", PEOPLE),
        line("citizenship", "Гражданство", "Citizenship", "foreign_person"),
    ],
    &[
        line("issued_on", "Документ выдан (дата)", "Document issued on", BEARERS),
        line("issued_by", "Кем выдан", "Issued by", BEARERS),
    ],
    &[
        line("poa_number", "Доверенность №", "Power of attorney №", TRUSTED),
        line("poa_issued_on", "Выдана (дата)", "Issued on", TRUSTED),
        line("poa_valid_until", "Действует до", "Valid until", TRUSTED),
        line("poa_certified_by", "Кем удостоверена", "Certified by", TRUSTED),
    ],
    &[
        line("phone", "Телефон", "Telephone", NAMED),
        line("email", "Электронная почта", "E-mail", NAMED),
        line("address", "Адрес", "Address", NAMED),
    ],
];

/// The kinds of identity document: the API code, and the Russian and English labels.
const DOCUMENTS: [(&str, &str, &str); 6] = [
    ("passport", "Паспорт гражданина России", "Passport of a citizen of Russia"),
    ("foreign_passport", "Паспорт иностранного гражданина", "Foreign passport"),
    ("residence_permit", "Вид на жительство", "Residence permit"),
    ("birth_certificate", "Свидетельство о рождении", "Birth certificate"),
    ("refugee_certificate", "Удостоверение беженца", "Refugee certificate"),
    ("other", "Другой документ", "Another document"),
];

/// Returns the label of a kind of identity document.
pub fn document_kind(l: Language, kind: &str) -> &str {
    DOCUMENTS
        .iter()
        .find(|(one, ..)| *one == kind)
        .map_or(kind, |(_, russian, english)| l.t(russian, english))
}

pub async fn show(reception: Reception) -> PageResult {
    if reception.is_sealed() {
        return Ok(Redirect::to(&reception.path("check")).into_response());
    }
    let code = reception.fields.get("service");
    if code.is_empty() {
        return Ok(Redirect::to(&reception.path("service")).into_response());
    }
    let service = service::of(&reception.signed, code).await?;
    let content = form(&reception, &service);
    Ok(super::step(&reception, "applicant", Some(&service), content).into_response())
}

fn form(reception: &Reception, service: &v1::Service) -> Markup {
    let (l, fields) = (reception.l, &reception.fields);
    let today = time::today(reception.office.utc_offset_minutes);
    let kinds: Vec<_> = KINDS.iter().filter(|(kind, ..)| service::is_eligible(service, kind)).collect();
    let kind = kinds.iter().map(|(kind, ..)| *kind).find(|one| *one == people::kind(fields));
    let kind = kind.or_else(|| kinds.first().map(|(kind, ..)| *kind)).unwrap_or("person");
    let errors = fields.within("wrong.");
    let complete = errors.is_empty() && people::read(l, fields, today).is_ok();
    // Choose the initial focus: the first refused field, the Next button if the form is complete, or else the
    // identifying number.
    let first = match errors.iter().next() {
        Some((name, _)) => name,
        None if complete => "",
        None if ["sole_trader", "legal_entity"].contains(&kind) => "inn",
        None => "document",
    };
    let lines = |prefix: &'static str| lines(reception, kind, prefix, &errors, first);
    html! {
        form.panel.applicant #applicant method="post" action=(reception.path("applicant")) data-steps data-draft=(reception.path("draft")) {
            // Without the script, Enter activates the form's first button.
            button.unseen tabindex="-1" aria-hidden="true" { (l.t("Дальше", "Next")) }
            (reception.hidden())
            (choice("kind", l.t("Кто обращается", "Who asks"), kind, kinds.iter().map(|(kind, russian, english, _)| (*kind, l.t(russian, english)))))
            (lines(""))
            @if service.representative {
                details.representative open[people::is_represented(fields)] {
                    summary { (l.t("За заявителя пришёл представитель", "A representative has come for the applicant")) }
                    (lines(REPRESENTATIVE))
                }
            } @else {
                p { small { (l.t("Эту услугу получают лично: через представителя нельзя.", "This service is for the applicant in person only.")) } }
            }
            datalist #countries { @for name in countries::names() { option value=(name) {} } }
            p.onward {
                button data-next autofocus[first.is_empty()] { (l.t("Дальше: документы", "Next: documents")) " " kbd { "Ctrl+Enter" } }
                button.second name="go" value="service" { (l.t("Назад", "Back")) }
            }
        }
    }
}

fn lines(reception: &Reception, kind: &str, prefix: &str, errors: &Fields, first: &str) -> Markup {
    let (l, fields) = (reception.l, &reception.fields);
    let filled = visits::filled(fields, prefix);
    let from = fields.get(&format!("{prefix}filled_from")).to_owned();
    let place = format!("{prefix}known");
    let find = format!("#{place}");
    html! {
        div id=(place) {
            @if !filled.is_empty() { (visits::notice(l, prefix, &from, filled.iter())) }
        }
        @for row in ROWS {
            div.row {
                @for line in row.iter().filter(|line| prefix.is_empty() || line.is_of("rep")) {
                    @let name = format!("{prefix}{}", line.name);
                    div.line data-name=(line.name) data-for=[prefix.is_empty().then_some(line.of)] {
                        @if line.name == "document_kind" {
                            @let usual = if kind == "person" || !prefix.is_empty() { "passport" } else { "foreign_passport" };
                            @let chosen = if fields.has(&name) { fields.get(&name) } else { usual };
                            (choice(&name, line.label(l), chosen, DOCUMENTS.iter().map(|(one, russian, english)| (*one, l.t(russian, english)))))
                        } @else {
                            (field(Field {
                                name: &name,
                                label: line.label(l),
                                value: fields.get(&name),
                                error: errors.get(&name),
                                filled: filled.has(&name),
                                focus: name == first,
                                digits: ["snils", "inn", "ogrn", "ogrnip"].contains(&line.name),
                                kind: if line.name == "phone" { "tel" } else { "text" },
                                find: visits::NUMBERS.contains(&line.name).then_some(("/reception/known", &find)),
                                ..Field::default()
                            }))
                        }
                    }
                }
            }
        }
    }
}

pub async fn next(mut reception: Reception, Form(mut form): Form<StepForm>) -> PageResult {
    reception.check_base(&form.base)?;
    let go = |reception: &Reception, step: &str| -> Response {
        Redirect::to(&reception.path(step)).into_response()
    };
    // Clear the cluster's earlier errors, since the officer is resubmitting the fields.
    for (name, _) in reception.fields.within("wrong.").iter() {
        form.fields.set(format!("wrong.{name}"), "");
    }
    if form.fields.has("undo") {
        for (name, _) in visits::filled(&form.fields, form.fields.get("undo")).iter() {
            form.fields.set(name, "");
        }
        form.fields.set("undo", "");
        reception.save(&form.base, &form.request, form.fields).await?;
        return Ok(go(&reception, "applicant"));
    }
    // The number was submitted before the script could prefill the other fields, so prefill them here.
    if form.go.is_empty() && people::name(&form.fields).is_empty() {
        for name in visits::NUMBERS {
            let Some(known) = visits::known(&reception.signed, name, form.fields.get(name)).await? else {
                continue;
            };
            for (name, text) in known.fields.iter().filter(|(name, _)| *name != "document_kind") {
                if form.fields.get(name).is_empty() {
                    form.fields.set(name, text);
                    form.fields.set(format!("filled.{name}"), text);
                }
            }
            form.fields.set("filled_from", visits::source(&reception.signed, &known.case));
            reception.save(&form.base, &form.request, form.fields).await?;
            return Ok(go(&reception, "applicant"));
        }
    }
    let mut fields = form.fields;
    let today = time::today(reception.office.utc_offset_minutes);
    let checked = people::read(reception.l, &fields, today);
    let next = match (form.go.as_str(), &checked) {
        ("", Ok(_)) => "documents",
        ("", Err(_)) => "applicant",
        _ => "service",
    };
    fields.set("step", next);
    if let Ok(applicant) = &checked {
        // Normalise the fields with grouped numbers and full years, so that they are easy to compare with a
        // document. This also drops input for other kinds of applicant.
        let written = people::write(applicant);
        for line in ROWS.iter().copied().flatten() {
            for name in [line.name.to_owned(), format!("{REPRESENTATIVE}{}", line.name)] {
                fields.set(&name, written.get(&name));
            }
        }
    }
    reception.save(&form.base, &form.request, fields).await?;
    match checked {
        Err(errors) if form.go.is_empty() => Err(super::invalid_fields(&reception, errors)),
        _ => Ok(go(&reception, next)),
    }
}
