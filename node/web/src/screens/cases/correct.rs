//! The form that corrects mistakes in a case's applicant data. The previous values remain in the case
//! history.

use super::{
    applicant::{self, Field as Own},
    case,
    catalogue::Catalogue,
    recipient,
    step_forms::suggest_field,
};
use crate::{
    prelude::*,
    screens::reception::{applicant::document_kinds, parties::repeated_numbers, people},
};
use okno_application::{countries, party::Format};
use std::collections::BTreeMap;

pub fn routes() -> Pages {
    Pages::new().route("/cases/{id}/applicants", CLERKS, get_post(show, save))
}

#[derive(Debug, serde::Deserialize, Default)]
#[serde(default)]
struct Adding {
    /// The kind of a party that the form adds: `person` or `legal_entity`. It is empty if there is none.
    add: String,
}

/// Returns a party of this kind with nothing filled in.
fn blank(kind: &str) -> Option<v1::Applicant> {
    let kind = match kind {
        "person" => v1::applicant::Kind::Person(v1::Person::default()),
        "legal_entity" => v1::applicant::Kind::LegalEntity(v1::LegalEntity::default()),
        _ => return None,
    };
    Some(v1::Applicant { kind: Some(kind), role: String::new() })
}

fn digest(applicants: &[v1::Applicant]) -> String {
    forms::digest(format!("{applicants:?}"))
}

/// Returns what is wrong if two parties, or a party and its representative, have the same number.
fn repeated_number(l: Language, applicants: &[v1::Applicant], today: jiff::civil::Date) -> Option<String> {
    let written = Vec::from_iter(applicants.iter().map(people::write));
    applicants
        .iter()
        .enumerate()
        .find_map(|(n, party)| repeated_numbers(l, party, &written[..n], today).into_values().next())
}

async fn show(
    signed: SignedIn,
    Path(id): Path<String>,
    Query(Adding { add }): Query<Adding>,
) -> PageResult<Html> {
    let l = signed.l;
    let mut case = case(&signed, &id).await?;
    let (known, seen) = (case.applicants.len(), digest(&case.applicants));
    case.applicants.extend(blank(&add));
    let may_change = case.state() == v1::CaseState::Draft
        || case.obligations.as_ref().is_some_and(|owed| owed.correctable);
    let catalogue = Catalogue::of(&signed, &case).await?;
    let several = case.applicants.len() > 1;
    let title = l.t("Исправить сведения о заявителе", "Correct the applicant's details");
    let content = html! {
        h1 { (title) }
        p { a href=(format!("/cases/{id}")) { (l.t("Дело", "Case")) " " (labels::number(&case.number)) } }
        @for doubt in case.applicants.iter().flat_map(|party| people::doubts(l, &people::write(party))) {
            p.note.doubt role="status" { (doubt) " " a href=(format!("/cases/{id}")) { (l.t("Так в документе", "The document has it so")) } }
        }

        form.correct method="post" action=(format!("/cases/{id}/applicants")) data-steps {
            (request())
            input type="hidden" name="add" value=(add);
            input type="hidden" name=(forms::SEEN) value=(seen);
            @for (number, party) in case.applicants.iter().enumerate() {
                @let path = format!("applicants[{number}]");
                @if several { h2 { @if number < known { (applicant::title(l, party)) } @else { (l.t("Новый участник", "New party")) } } }
                @for (place, group) in applicant::groups(party, &path).iter().enumerate() {
                    @let has_parts = group.fields.iter().any(Own::is_address_part);
                    @let typed = group.fields.iter().filter(|one| !(has_parts && one.follows_from_parts()));
                    @let typed = typed.filter(|one| signed.has_level(one.spec.level));
                    fieldset.panel {
                        legend { (l.t(group.title.0, group.title.1)) }
                        div.row { @for (n, one) in typed.enumerate() {
                            div.long[is_long(one)] { (input(l, one, number + place + n == 0, signed.has_editions())) }
                        } }
                    }
                }
                @if signed.has_editions() { div.row { (role(l, party, &path, &catalogue)) } }
                @if may_change && several && number < known {
                    label.one { input type="checkbox" name={ "remove." (number) } value="1"; (l.t("Убрать этого участника из дела", "Remove this party from the case")) }
                }
            }
            @if may_change && add.is_empty() {
                p {
                    (l.t("Добавить участника: ", "Add a party: "))
                    a href={ "/cases/" (id) "/applicants?add=person" } { (l.t("гражданина", "a citizen")) } ", "
                    a href={ "/cases/" (id) "/applicants?add=legal_entity" } { (l.t("организацию", "an organisation")) }
                }
            }
            @if !case.batch.is_empty() && case.ledger.is_some() {
                input type="hidden" name="batch_offered" value="1";
                label.one { input type="checkbox" name="batch" value="1" checked; (l.t("Исправить во всех открытых делах этого приёма с теми же участниками", "Correct all open cases of this reception that have the same parties")) }
            }
            (field(Field {
                name: "reason", label: l.t("Почему исправляете", "Reason for the correction"),
                hint: l.t("Останется в истории вместе с прежними сведениями", "Stays in the history with what stood there before"),
                ..Field::default()
            }))
            button data-next { (l.t("Сохранить", "Save")) " " kbd { "Ctrl+Enter" } } " "
            a href=(format!("/cases/{id}")) { (l.t("Не менять", "Change nothing")) }
        }
    };
    Ok(page::full(&signed, title, content))
}

fn role(l: Language, party: &v1::Applicant, path: &str, catalogue: &Catalogue) -> Html {
    let roles =
        catalogue.service.roles.iter().map(|role| (role.code.as_str(), catalogue.text(role.name.as_ref())));
    html! {
        @if !catalogue.service.roles.is_empty() {
            (choice(&format!("{path}.role"), l.t("Роль", "Role"), &party.role, std::iter::once(("", l.t("не указана", "not given"))).chain(roles)))
        }
    }
}

/// Applies the posted fields to a party. What the form does not have stays as it is.
fn apply(party: &mut v1::Applicant, path: &str, form: &BTreeMap<String, String>) {
    for group in applicant::groups(party, path) {
        let mut moved = false;
        for field in &group.fields {
            let Some(typed) = form.get(&field.name) else { continue };
            moved |= field.is_address_part() && field.value != *typed;
            let code =
                if matches!(field.spec.format, Format::Country) { countries::code(typed) } else { None };
            field.set(party, code.unwrap_or(typed));
        }
        // The cluster composes the line anew, and the id in ГАР was that of the old address.
        for field in group.fields.iter().filter(|field| moved && field.follows_from_parts()) {
            field.set(party, "");
        }
    }
    if let Some(role) = form.get(&format!("{path}.role")) {
        party.role.clone_from(role);
    }
    applicant::remove_empty(party);
}

/// Renders the input for one applicant field. If `focus` is set, it receives the initial focus. `recent`
/// offers the kinds of document that need feature level 9.
fn input(l: Language, one: &Own, focus: bool, recent: bool) -> Html {
    let label = l.t(one.spec.label.0, one.spec.label.1);
    if let Format::Choice(all) = one.spec.format {
        let options: Vec<_> = all
            .iter()
            .zip(1..)
            .map(|((_, label), number): (_, u8)| (number.to_string(), l.t(label.0, label.1)))
            .collect();
        let unset = (one.spec.path != "basis").then_some(("0", l.t("не указан", "not given")));
        return choice(
            &one.name,
            label,
            &one.value,
            unset.into_iter().chain(options.iter().map(|(number, label)| (number.as_str(), *label))),
        );
    }
    if one.name.ends_with(".kind") {
        let kinds: Vec<(&str, &str)> = document_kinds(l, recent).collect();
        return choice(&one.name, label, &one.value, kinds);
    }
    let value = applicant::display_value(l, &one.name, &one.value);
    if matches!(one.spec.format, Format::Country) {
        return suggest_field(&one.name, label, &value, false, countries::names());
    }
    let kind = if one.name.ends_with(".phone") { "tel" } else { "" };
    field(Field { name: &one.name, label, value: &value, kind, focus, ..Field::default() })
}

/// Returns true for the fields whose values need a wide box.
fn is_long(one: &Own) -> bool {
    matches!((one.spec.group(), one.spec.format), ("", Format::Line))
        || ["kind", "_by", "address"].iter().any(|end| one.name.ends_with(end))
}

async fn save(
    signed: SignedIn,
    Path(id): Path<String>,
    Form(form): Form<BTreeMap<String, String>>,
) -> PageResult {
    let l = signed.l;
    let typed = |name: &str| form.get(name).cloned();
    let case = case(&signed, &id).await?;
    let today = crate::ui::time::today(signed.office()?.utc_offset_minutes);
    let (is_draft, known) = (case.state() == v1::CaseState::Draft, case.applicants.len());
    let mut applicants = case.applicants.clone();
    applicants.extend(blank(&typed("add").unwrap_or_default()));
    for (number, party) in applicants.iter_mut().enumerate() {
        let path = format!("applicants[{number}]");
        let obstacle = |party: &v1::Applicant| {
            recipient::known(l, party, today).into_iter().find_map(|one| one.obstacle)
        };
        let before = obstacle(party);
        apply(party, &path, &form);
        // An authority that has ended since the reception does not block other corrections.
        if let Some(reason) = obstacle(party).filter(|reason| before.as_ref() != Some(reason)) {
            return Err(PageError::new(l, reason));
        }
    }
    let is_added = applicants.len() > known;
    let mut removed = (0..).map(|number| form.contains_key(&format!("remove.{number}")));
    applicants.retain(|_| removed.next() == Some(false));
    if (is_added || applicants.len() < known)
        && !is_draft
        && typed("reason").is_none_or(|reason| reason.trim().is_empty())
    {
        return Err(PageError::new(l, "").with_field(
            "reason",
            l.t("Напишите, почему меняется состав участников", "Say why the parties change"),
        ));
    }
    if applicants != case.applicants {
        forms::expect_seen(l, &typed(forms::SEEN).unwrap_or_default(), &digest(&case.applicants))?;
    }
    if let (Some(text), None) =
        (repeated_number(l, &applicants, today), repeated_number(l, &case.applicants, today))
    {
        return Err(PageError::new(l, text));
    }
    let request = v1::CorrectApplicantsRequest {
        meta: forms::meta(&typed("request").unwrap_or_default(), 0),
        case_id: id.clone(),
        applicants,
        reason: typed("reason").unwrap_or_default(),
        complete: true,
        party_ids: Vec::new(),
    };
    // Version 0.3.0 had no box, and always corrected the batch. Its post looks like one of 0.4.0 with the box unticked.
    let is_implied = signed.visit.app.settings.correct_whole_batch && !form.contains_key("batch_offered");
    let warnings = match form.contains_key("batch") || is_implied {
        true => signed
            .call(v1::CorrectBatchRequest { meta: request.meta.clone(), correction: Some(request) })
            .await
            .map(|saved| saved.warnings),
        false => signed.call(request).await.map(|saved| saved.warnings),
    };
    let warnings = warnings.map_err(|error| attach_field_errors(l, error))?;
    // The form is shown again with what looks mistyped, and the officer corrects or confirms it.
    let is_doubted = warnings.iter().any(|warning| warning.starts_with(reason::FIELD_DOUBTFUL));
    Ok(super::remarks::then(
        &signed,
        &warnings,
        &if is_doubted { format!("/cases/{id}/applicants") } else { page::saved_at(&format!("/cases/{id}")) },
    ))
}

/// Attaches the cluster's validation errors to their form fields. The cluster identifies each field by its
/// path in the applicant.
fn attach_field_errors(l: Language, mut error: PageError) -> PageError {
    if error.is(reason::METHOD_UNKNOWN) || error.is(reason::FEATURE_LEVEL_LOW) {
        let text = l.t(
            "Исправлять сведения можно будет, когда закончится обновление системы",
            "Details can be corrected when the system has been upgraded",
        );
        return PageError::new(l, text);
    }
    const KINDS: [&str; 6] = [
        ".person.",
        ".foreign_person.",
        ".sole_trader.",
        ".legal_entity.",
        ".foreign_entity_representative.",
        ".authorised_representative.",
    ];
    for (position, detail) in std::mem::take(&mut error.details) {
        // Date errors arise while the API message is parsed, so their paths still contain the applicant's
        // kind. Strip it.
        let position = KINDS.iter().fold(position, |position, kind| position.replace(kind, "."));
        let text = people::refused(l, &people::field_of(&position, false), &detail);
        error.fields.insert(position, text.to_owned());
    }
    error
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_correction_changes_only_what_is_typed() {
        let parts = v1::PostalAddress { house: "1".into(), gar_id: "id".into(), ..Default::default() };
        let contact =
            v1::Contact { address: "д. 1".into(), address_parts: Some(parts), ..Default::default() };
        let person = v1::Person {
            name: Some(v1::PersonName::default()),
            identity: Some(v1::IdentityDocument { issuer_code: "000-001".into(), ..Default::default() }),
            contact: Some(contact),
            sex: v1::Sex::Female.into(),
            ..Default::default()
        };
        let before = v1::Applicant { kind: Some(v1::applicant::Kind::Person(person)), role: "buyer".into() };
        let corrected = |house: &str| {
            let mut party = before.clone();
            apply(&mut party, "a", &[("a.contact.address_parts.house".to_owned(), house.to_owned())].into());
            party
        };
        assert_eq!(corrected("1"), before);
        let Some(v1::applicant::Kind::Person(moved)) = corrected("2").kind else { panic!("another kind") };
        let parts = v1::PostalAddress { house: "2".into(), ..Default::default() };
        assert_eq!(moved.contact, Some(v1::Contact { address_parts: Some(parts), ..Default::default() }));
    }

    #[test]
    fn two_parties_cannot_share_a_passport() {
        let party = |number: &str| {
            let fields = [
                ("document", number),
                ("last_name", "Примерова"),
                ("first_name", "Анна"),
                ("birth_date", "01.02.1990"),
            ];
            people::read(Language::Russian, &fields.into_iter().collect(), jiff::civil::date(2026, 12, 1))
                .expect("a party")
        };
        let repeats = |other| {
            repeated_number(
                Language::Russian,
                &[party("0000 000101"), party(other)],
                jiff::civil::date(2026, 12, 1),
            )
        };
        assert!(repeats("0000 000101").is_some() && repeats("0000 000102").is_none());
    }

    #[test]
    fn errors_appear_beside_their_fields() {
        let mut error = PageError::new(Language::Russian, "Сведения о заявителе заполнены неверно");
        error.details.insert("applicants[0].person.birth_date".into(), "a date".into());
        error.details.insert("applicants[0].snils".into(), "СНИЛС of 11 digits".into());
        let fields = attach_field_errors(Language::Russian, error).fields;
        assert!(fields["applicants[0].birth_date"].contains("дату"));
        assert!(fields["applicants[0].snils"].contains("СНИЛС"));
    }
}
