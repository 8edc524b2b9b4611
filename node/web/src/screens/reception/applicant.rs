//! The second step of a reception: the parties, one per page. The identity document comes first, because it
//! prefills the other fields for a returning visitor.
//!
//! All kinds of applicant share one form. The script shows only the fields of the chosen kind (`data-when`), so no
//! input is lost when the kind changes.

use super::{
    draft::{Reception, StepForm},
    parties,
    people::{self, BASES, KINDS, REPRESENTATIVE},
    reader, service, visits,
};
use crate::{prelude::*, screens::cases::find::Area};
use okno_application::{
    countries,
    limits::APPLICANTS_MAX,
    party,
    typed::{DOCUMENT_KINDS, DocumentKind},
};
use std::collections::BTreeSet;

/// Returns a field's label. That of a representative's document depends on the capacity, `basis`.
pub fn label(l: Language, field: &party::Field, basis: &str) -> &'static str {
    match (field.input, basis) {
        ("poa_number", "parent") => l.t("Свидетельство о рождении №", "Birth certificate №"),
        ("poa_number", "guardian") => l.t("Акт о назначении №", "Act of appointment №"),
        ("poa_number", "director") => l.t("Решение о назначении №", "Decision of appointment №"),
        ("poa_issued_on", basis) if !basis.is_empty() => l.t("Дата документа", "Date of the document"),
        ("poa_certified_by", basis) if !basis.is_empty() => l.t("Кто выдал", "Issued by"),
        _ => l.t(field.question.0, field.question.1),
    }
}

/// Returns the values and labels of a drop-down list. A text field has none. `recent` adds the values that
/// need feature level 9.
pub fn choices(l: Language, field: &party::Field, recent: bool) -> Vec<(&'static str, &'static str)> {
    match field.input {
        "document_kind" => document_kinds(l, recent).collect(),
        "basis" => BASES.iter().map(|(one, russian, english, _)| (*one, l.t(russian, english))).collect(),
        _ if let party::Format::Choice(all) = field.format => {
            [("", "—")].into_iter().chain(all.iter().map(|(one, (ru, en))| (*one, l.t(ru, en)))).collect()
        }
        _ => Vec::new(),
    }
}

/// Returns the codes and labels of the kinds of identity document. `recent` adds those of feature level 9.
pub fn document_kinds(l: Language, recent: bool) -> impl Iterator<Item = (&'static str, &'static str)> {
    let kinds = DOCUMENT_KINDS.into_iter().filter(move |kind| recent || !kind.recent);
    kinds.map(move |kind| (kind.code, l.t(kind.russian, kind.english)))
}

/// Returns the label of a kind of identity document.
pub fn document_kind(l: Language, kind: &str) -> &str {
    DocumentKind::of(kind).map_or(kind, |kind| l.t(kind.russian, kind.english))
}

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
pub struct PartyQuery {
    party: String,
}

pub async fn show(reception: Reception, Query(query): Query<PartyQuery>) -> PageResult {
    if let Some(elsewhere) = super::detour(&reception) {
        return Ok(elsewhere);
    }
    let service = service::chosen(&reception).await?;
    let content = form(&reception, &service, parties::position(&reception.fields, &query.party));
    Ok(super::step(&reception, "applicant", Some(&service), content).into_response())
}

/// Renders the form of the party at position `n`.
fn form(reception: &Reception, service: &v1::Service, n: usize) -> Html {
    let l = reception.l;
    let mut all = parties::all(&reception.fields);
    let mut fields = all.get(n).cloned().unwrap_or_default();
    ["", REPRESENTATIVE].into_iter().for_each(|prefix| people::join_address(&mut fields, prefix));
    if parties::role(service, &fields).is_none() {
        fields.set("role", parties::next_role(service, &all).map_or("", |role| role.code.as_str()));
    }
    if reception.has_services_level() {
        people::assume_parent(&mut fields, reception.today());
    }
    all.resize(all.len().max(n + 1), Fields::default());
    all[n] = fields.clone();
    let kinds: Vec<_> = KINDS.iter().filter(|(kind, ..)| service::is_eligible(service, kind)).collect();
    let kind = kinds.iter().map(|(kind, ..)| *kind).find(|one| *one == people::kind(&fields));
    let kind = kind.or_else(|| kinds.first().map(|(kind, ..)| *kind)).unwrap_or("person");
    let errors = fields.within("wrong.");
    let complete = errors.is_empty() && people::read(l, &fields, reception.today()).is_ok();
    // Choose the initial focus: the first refused field, the Next button if the form is complete, or else the
    // identifying number.
    let first = match errors.iter().next() {
        Some((name, _)) => name,
        None if complete => "",
        None if ["sole_trader", "legal_entity"].contains(&kind) => "inn",
        None => "document",
    };
    let lines = |prefix: &'static str| lines(reception, &fields, kind, prefix, &errors, first);
    let lacking = parties::lacking(service, &all);
    let next = match () {
        () if n + 1 < all.len() || lacking.is_some() => {
            l.t("Дальше: следующий участник", "Next: the next party")
        }
        () if service.has_form => l.t("Дальше: заявление", "Next: application"),
        () => l.t("Дальше: документы", "Next: documents"),
    };
    let has_room = all.len() < APPLICANTS_MAX
        && (service.roles.is_empty() || parties::next_role(service, &all).is_some());
    html! {
        @if all.len() > 1 {
            nav.states aria-label=(l.t("Участники", "Parties")) {
                @for (place, party) in all.iter().enumerate() {
                    a href=(reception.party_path(place)) aria-current=[(place == n).then_some("page")] {
                        (place + 1) ". " (parties::title(l, service, party)) " " (people::name(party))
                    }
                }
            }
        }
        form.panel.applicant #applicant method="post" action=(reception.path("applicant")) data-steps data-draft=(reception.path("draft")) {
            // Without the script, Enter activates the form's first button.
            button.unseen tabindex="-1" aria-hidden="true" { (l.t("Дальше", "Next")) }
            (reception.hidden())
            input type="hidden" name="party" value=(n);
            div.row.who {
                @if !service.roles.is_empty() {
                    @let roles = service.roles.iter().map(|role| (role.code.as_str(), service::text(l, role.name.as_ref())));
                    (choice("role", l.t("Роль в деле", "Role in the case"), fields.get("role"), roles))
                }
                (choice("kind", l.t("Кто обращается", "Type of applicant"), kind, kinds.iter().map(|(kind, russian, english, _)| (*kind, l.t(russian, english)))))
            }
            (lines(""))
            input type="hidden" name="undocumented" value="";
            @if !reception.signed.visit.is_offline() {
                p { a #by-certificate href=(format!("{}&party={n}", reception.path("certificate"))) tabindex="-1" { (l.t("Заполнить по электронной подписи или МЧД", "Fill in from an electronic signature or power of attorney")) } }
            }
            @if parties::may_lack_numbers(service) {
                label.one { input type="checkbox" name="undocumented" value="1" checked[fields.has("undocumented")]; (l.t("Паспорт утрачен, и заявитель не знает ни одного номера", "The passport is lost, and the applicant knows no number")) }
            }
            // A parent, guardian or director may act even where an attorney may not.
            @if service.representative || reception.has_services_level() {
                details.representative open[people::is_represented(&fields)] {
                    summary { (l.t("За заявителя пришёл представитель", "A representative has come for the applicant")) }
                    (lines(REPRESENTATIVE))
                }
            }
            @if !service.representative {
                p { small { (l.t("По доверенности эту услугу получить нельзя.", "This service is not given by a power of attorney.")) } }
            }
            datalist #countries { @for name in countries::names() { option value=(name) {} } }
            p.onward {
                button data-next autofocus[first.is_empty()] { (next) " " kbd { "Ctrl+Enter" } }
                button.second name="go" value="back" { (l.t("Назад", "Back")) }
                @if has_room { button.plain name="go" value="add" { (l.t("Добавить участника", "Add a party")) } }
                @if !complete && !reception.signed.visit.is_offline() { (visits::wider_button(l, "plain")) }
                @if n > 0 { button.plain name="go" value="remove" { (l.t("Убрать этого участника", "Remove this party")) } }
                small { (l.t("* — обязательное поле", "* marks a required field")) }
            }
        }
    }
}

/// The groups of the form, each with the inputs of its rows. An input that is not listed ends the second group.
const GROUPS: [(party::Label, &[&[&str]]); 4] = [
    (("Документ", "Document"), &[&["document_kind", "document", "issued_on"], &["issuer_code", "issued_by"]]),
    (
        ("Сведения", "Details"),
        &[
            &["snils", "inn", "ogrnip", "ogrn", "kpp"],
            &["organisation", "country", "registration"],
            &["position", "last_name", "first_name", "middle_name"],
            &["birth_date", "sex", "citizenship", "birth_place"],
        ],
    ),
    (
        ("Полномочия", "Authority"),
        &[&["basis", "poa_number"], &["poa_issued_on", "poa_valid_until", "poa_certified_by"]],
    ),
    (("Связь", "Contact"), &[&["phone", "address", "email"]]),
];

/// Returns the rows of a group, with the fields that `is_shown` admits.
fn rows_of(group: usize, is_shown: impl Fn(&party::Field) -> bool) -> Vec<Vec<&'static party::Field>> {
    let asked = || {
        party::fields()
            .filter(|line| !line.input.is_empty() && !line.input.starts_with("address_") && is_shown(line))
    };
    let listed = GROUPS[group]
        .1
        .iter()
        .map(|row| row.iter().filter_map(|input| asked().find(|line| line.input == *input)).collect());
    let is_listed = |input| GROUPS.iter().flat_map(|(_, rows)| *rows).any(|row| row.contains(&input));
    let others: Vec<_> = asked().filter(|line| group == 1 && !is_listed(line.input)).collect();
    listed.chain([others]).filter(|row| !row.is_empty()).collect()
}

fn lines(
    reception: &Reception,
    fields: &Fields,
    kind: &str,
    prefix: &str,
    errors: &Fields,
    first: &str,
) -> Html {
    let l = reception.l;
    let filled = visits::filled(fields, prefix);
    let from = fields.get(&format!("{prefix}filled_from")).to_owned();
    let is_shown = |line: &party::Field| {
        reception.signed.has_level(line.level)
            && if prefix.is_empty() { line.of != "rep" } else { line.is_of("rep") }
    };
    // The applicant's parts are shown only for the kinds that have them.
    let kinds = |lines: &[&party::Field]| {
        prefix.is_empty().then(|| {
            serde_json::Value::from_iter(
                lines.iter().flat_map(|line| line.of.split(' ')).collect::<BTreeSet<_>>(),
            )
            .to_string()
        })
    };
    let is_hidden = |lines: &[&party::Field]| prefix.is_empty() && lines.iter().all(|line| !line.is_of(kind));
    html! {
        div id={ (prefix) "known" } { @if !filled.is_empty() { (visits::notice(l, prefix, &from, filled.iter())) } }
        div id={ (prefix) "issuer" } {}
        (reader::confirmation(l, fields, prefix))
        @for (group, (title, _)) in GROUPS.iter().enumerate() {
            @let rows = rows_of(group, is_shown);
            @let all = rows.concat();
            fieldset.group data-when=[kinds(&all).map(|_| "kind")] data-equals=[kinds(&all)] hidden[is_hidden(&all)] {
                legend { (l.t(title.0, title.1)) }
                @for row in rows { div.row { @for line in row {
                    div.line data-name=(line.input) data-when=[kinds(&[line]).map(|_| "kind")] data-equals=[kinds(&[line])] hidden[is_hidden(&[line])] {
                        @let name = format!("{prefix}{}", line.input);
                        @let shown = Field { name: &name, value: fields.get(&name), error: errors.get(&name), filled: filled.has(&name), focus: name == first, ..Field::default() };
                        (input(reception, line, (kind, prefix), shown))
                    }
                } } }
            }
        }
    }
}

/// Renders one input. `shown` has its name and state.
fn input(reception: &Reception, line: &party::Field, (kind, prefix): (&str, &str), shown: Field<'_>) -> Html {
    let l = reception.l;
    let choices = choices(l, line, reception.has_services_level());
    if !choices.is_empty() {
        let chosen = if shown.value.is_empty() && line.input == "document_kind" {
            people::usual_document(kind, prefix)
        } else {
            shown.value
        };
        return html! { (choice(shown.name, label(l, line, ""), chosen, choices)) @if !shown.error.is_empty() { small.wrong { (shown.error) } } };
    }
    // With a choice of capacities, the labels of the representative's document must fit all of them.
    let any_basis = !prefix.is_empty() && reception.has_services_level();
    let (label, hint) = match line.input {
        "poa_number" if any_basis => (
            l.t("Документ о полномочиях №", "Document of authority №"),
            l.t(
                "Родителю не нужен, если выше указано свидетельство о рождении",
                "A parent needs none if the birth certificate is given above",
            ),
        ),
        "document" => (
            label(l, line, ""),
            l.t("Или строки со считывателя паспортов", "Or the lines from a passport reader"),
        ),
        "address" => {
            (label(l, line, ""), l.t("Например: Примерск, Мира 5-12", "For example: Примерск, Мира 5-12"))
        }
        _ => (label(l, line, if any_basis { "any" } else { "" }), ""),
    };
    let is_required = match line.input {
        "document" | "organisation" | "country" => true,
        "last_name" => kind != "legal_entity" || !prefix.is_empty(),
        "inn" => kind != "person",
        _ => false,
    };
    let is_number = visits::NUMBERS.contains(&line.input);
    let (known, issuer) = (format!("#{prefix}known"), format!("#{prefix}issuer"));
    field(Field {
        label: &format!("{label}{}", if is_required { " *" } else { "" }),
        hint,
        digits: ["snils", "inn", "ogrn", "ogrnip"].contains(&line.input),
        kind: if line.input == "phone" { "tel" } else { "text" },
        find: if line.input == "issuer_code" {
            Some(("/reception/issuer", &issuer))
        } else {
            is_number.then_some(("/reception/known", &known))
        },
        personal: is_number || line.input == "issuer_code",
        list: if matches!(line.format, party::Format::Country) { "countries" } else { "" },
        ..shown
    })
}

/// Splits the posted addresses of party `n` into the parts that requests and blanks use.  The line itself is kept.
pub fn with_address_parts(reception: &Reception, n: usize, mut posted: Fields) -> Fields {
    for prefix in ["", REPRESENTATIVE] {
        let name = format!("{prefix}address");
        // A page of the previous release posts the parts itself.
        if !posted.has(&name) || posted.has(&format!("{name}_street")) {
            continue;
        }
        let (line, stored) = (
            posted.get(&name).to_owned(),
            reception.fields.within(&format!("{}{prefix}", parties::prefix(n))),
        );
        let split = okno_application::split_address(&line);
        let is_split = reception.has_services_level() && split.contains_key("house");
        let is_same = line == people::address(&stored);
        for field in party::fields().filter(|field| field.input.starts_with("address")) {
            let text = match field.input.strip_prefix("address_") {
                _ if is_same => stored.get(field.input),
                Some(part) if is_split => split.get(part).and_then(|text| text.as_str()).unwrap_or_default(),
                None => &line,
                _ => "",
            };
            posted.set(format!("{prefix}{}", field.input), text);
        }
    }
    posted
}

/// Prefills the fields of the person under `prefix` from earlier cases. Returns true if the person is known.
async fn prefill(reception: &Reception, area: Area, prefix: &str, fields: &mut Fields) -> PageResult<bool> {
    for name in visits::NUMBERS {
        let own = fields.within(prefix);
        let Some(mut known) = visits::known(&reception.signed, area, name, own.get(name)).await? else {
            continue;
        };
        if !own.get("document").is_empty() {
            visits::keep_document_if_same(&mut known.fields, own.get("document"));
        }
        for (name, text) in
            known.fields.under(prefix).iter().filter(|(name, _)| !name.ends_with("document_kind"))
        {
            if fields.get(name).is_empty() {
                fields.set(name, text);
                fields.set(format!("filled.{name}"), text);
            }
        }
        fields.set(
            format!("{prefix}filled_from"),
            visits::source(&reception.signed, &known.case.number, known.case.opened_at.as_ref()),
        );
        return Ok(true);
    }
    Ok(false)
}

pub async fn next(mut reception: Reception, Form(form): Form<StepForm>) -> PageResult {
    reception.check_form(&form).await?;
    let StepForm { base, request, go, party, mut fields, .. } = form;
    let n = parties::position(&reception.fields, &party);
    if go == "remove" {
        // A repeated submission must not remove the party that has moved up.
        if reception.fields.get("turn") != request {
            reception.save(&base, &request, parties::removal(&reception.fields, n)).await?;
        }
        return Ok(reception.redirect_to_party(n.saturating_sub(1)));
    }
    // Clear the cluster's earlier errors, since the officer is resubmitting the fields.
    for (name, _) in reception.fields.within(&format!("{}wrong.", parties::prefix(n))).iter() {
        fields.set(format!("wrong.{name}"), "");
    }
    let undo = fields.has("undo");
    if undo {
        let prefix = fields.get("undo").to_owned();
        for (name, _) in visits::filled(&fields, &prefix).iter() {
            fields.set(name, "");
        }
        fields.set("undo", "");
        fields.set(format!("{}names_read", prefix), "");
    }
    let onward = go.is_empty() || go == "add";
    let is_read = reader::replace_lines(&reception, &mut fields).await?;
    let filled = if go == "region" {
        let applicant = prefill(&reception, Area::Region, "", &mut fields).await?;
        if !(prefill(&reception, Area::Region, REPRESENTATIVE, &mut fields).await? || applicant) {
            return Err(crate::error::PageError::new(reception.l, reception.l.t(
                "Ни в одном офисе такого заявителя нет. Проверьте номер документа, СНИЛС или ИНН либо заполните поля сами.",
                "No office knows this applicant. Check the document's number, SNILS or INN, or fill in the fields.",
            )));
        }
        true
    } else {
        // The number may have been submitted before the script could look it up.
        !undo
            && onward
            && people::name(&fields).is_empty()
            && prefill(&reception, Area::Office, "", &mut fields).await?
    };
    let mut fields = with_address_parts(&reception, n, fields);
    if undo || filled || is_read {
        reception.save(&base, &request, parties::changes(&reception.fields, n, fields)).await?;
        return Ok(reception.redirect_to_party(n));
    }
    let (l, today) = (reception.l, reception.today());
    let service = service::chosen(&reception).await?;
    if reception.has_services_level() {
        people::assume_parent(&mut fields, today);
    }
    let power = super::certificate::POWER_FOR;
    fields.set(power, reception.fields.get(&format!("{}{power}", parties::prefix(n))));
    let checked = parties::read_one(l, &service, &parties::all(&reception.fields)[..n], &fields, today);
    if let Ok(applicant) = &checked {
        // Normalise the fields with grouped numbers and full years, so that they are easy to compare with a
        // document. This also drops input for other kinds of applicant.
        let written = people::write(applicant);
        for line in party::fields().filter(|field| !field.input.is_empty()) {
            for name in [line.input.to_owned(), format!("{REPRESENTATIVE}{}", line.input)] {
                fields.set(&name, written.get(&name));
            }
        }
    }
    // Leaving the blank page of a new party does not add it.
    let blank = n == parties::count(&reception.fields)
        && visits::number(&fields).is_none()
        && people::name(&fields).is_empty();
    let mut changes = if blank { Fields::default() } else { parties::changes(&reception.fields, n, fields) };
    let mut draft = reception.fields.clone();
    draft.merge(changes.clone());
    let count = parties::count(&draft);
    let (step, party) = match go.as_str() {
        _ if onward && checked.is_err() => ("applicant", Some(n)),
        "add" => ("applicant", Some(count)),
        "" if n + 1 < count => ("applicant", Some(n + 1)),
        "" => match parties::read(l, &service, &draft, today) {
            Ok(_) => (super::after_applicant(&service), None),
            Err(party) => ("applicant", Some(party)),
        },
        _ if n > 0 => ("applicant", Some(n - 1)),
        _ => ("service", None),
    };
    changes.set("step", step);
    reception.save(&base, &request, changes).await?;
    match checked {
        Err(errors) if onward => Err(super::invalid_fields(&reception, errors)),
        _ => Ok(party.map_or_else(|| reception.redirect(step), |n| reception.redirect_to_party(n))),
    }
}
