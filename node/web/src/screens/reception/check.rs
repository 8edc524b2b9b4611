//! The last step of a reception: a summary to review before accepting, with warnings at the top.

use super::{
    applicant, application, documents,
    draft::{Fields, ISSUING_OFFICE, Reception},
    fee, parties,
    people::{self, KINDS, REPRESENTATIVE},
    scans::{self, Scans},
    service, visits,
};
use crate::{
    error::PageResult,
    screens::{complex, notices},
    ui::{
        self, Language, labels,
        parts::{Field, field},
    },
};
use axum::response::IntoResponse;
use jiff::civil::Date;
use maud::{Markup, html};
use okno_application::{
    Answers, party,
    typed::{self, BirthDate, DateFault},
};
use okno_client::v1::{self, Route};
use std::collections::BTreeMap;

/// The form field whose answer prefills the number of a result from the state portal.
const PORTAL_NUMBER: &str = "order_number";

pub async fn show(reception: Reception) -> PageResult {
    let (l, draft, today) = (reception.l, &reception.fields, reception.today());
    if draft.get("service").is_empty() {
        return Ok(reception.redirect("service"));
    }
    let (service, form) = service::chosen_with_form(&reception).await?;
    // Display the fields as the case will store them, with full years and grouped numbers.
    let parties: Vec<Fields> = match parties::read(l, &service, draft, today) {
        Ok(applicants) => applicants.iter().map(people::write).collect(),
        Err(party) => return Ok(reception.redirect_to_party(party)),
    };
    let first = parties.first().cloned().unwrap_or_default();
    let answers = application::valid(draft, &service, &form);
    let scans = Scans::of(&reception).await?;
    let rows = documents::rows(&service, draft, &scans);
    // Skip the search once the acceptance has begun, because it would find this reception's own case.
    let others =
        if reception.is_sealed() { Vec::new() } else { other_cases(&reception, &service, &first).await? };
    let is_immediate = matches!(service.route(), Route::OnTheSpot | Route::ResultOnly);
    let offer = if is_immediate {
        html! {}
    } else {
        let issuer =
            crate::screens::region::offer(&reception.signed, service.route(), draft.get(ISSUING_OFFICE));
        let (notices, issuer) = tokio::join!(notices::offer(&reception.signed, &first), issuer);
        html! { (issuer) (notices?) }
    };
    let joining = complex::offer(&reception.signed, draft.get("complex"), !is_immediate).await?;
    let offer = html! { (joining) (offer) };
    let content = html! {
        @if draft.has("sent_for_fee") {
            form.note method="post" action=(reception.path("fee")) {
                (reception.hidden())
                (l.t("Черновик дела начали заводить и не закончили. ", "The draft case was begun and not finished. "))
                button.small { (l.t("Продолжить", "Go on")) }
            }
        } @else if reception.is_sealed() {
            p.note role="status" {
                (l.t("Приём документов начат и не закончен. ", "The acceptance was begun and not finished. "))
                (l.t("Нажмите ту же кнопку ещё раз: дело не задвоится.", "Press the button again: there will be one case."))
            }
        }
        @for (id, number, state) in &others {
            p.note role="status" {
                (l.t("У заявителя уже есть дело по этой услуге: ", "The applicant has a case for this service already: "))
                a href=(format!("/cases/{id}")) { (number) } " (" (state) ")"
            }
        }
        @for (n, party) in parties.iter().enumerate() {
            @for doubt in people::doubts(l, party) {
                p.note.doubt role="status" {
                    (doubt) " " (l.t("Сверьте с документом: если всё верно, принимайте.", "Compare it with the document, and go on if it is right."))
                    @if !reception.is_sealed() { " " a href=(reception.party_path(n)) { (l.t("Исправить", "Correct")) } }
                }
            }
            @for warning in warnings(l, party, today) {
                p.note role="status" { @if parties.len() > 1 { (people::name(party)) ". " } (warning) }
            }
        }
        @if !is_immediate && !parties.iter().any(has_phone) {
            p.note role="status" { (l.t("Нет телефона: сообщить о готовности будет некуда.", "No telephone: nobody can be told when the result is ready.")) }
        }
        div.columns.check {
            div {
                section.panel {
                    (heading(&reception, l.t("Услуга", "Service"), &reception.path("service")))
                    p { strong { (service::name(l, &service)) } }
                    p { (service::authority(l, &service))
                        @if !is_immediate {
                            " · " (l.t("срок ", "term ")) (service::term(l, &service))
                            @if !service.term_verified { " " small { (l.t("(ориентировочно)", "(the term is not confirmed)")) } }
                        }
                    }
                }
                @if service.has_form {
                    section.panel #answers {
                        (heading(&reception, l.t("Заявление", "Application"), &reception.path("application")))
                        @match &answers {
                            Some(answers) => (ui::application::view(l, &form, answers)),
                            None if application::is_outdated(draft, &service) => p.note role="status" {
                                (l.t("Вышла новая редакция услуги: проверьте заявление.", "A new edition of the service came out: check the application."))
                            },
                            None => p.note role="status" { (l.t("Заявление заполнено не до конца.", "The application is not complete.")) },
                        }
                    }
                }
                section.panel {
                    (heading(&reception, l.t("Документы", "Documents"), &reception.path("documents")))
                    (list(&reception, &scans, &rows))
                }
            }
            div {
                @if let (Some(terms), Some(payment)) = (&service.fee, fee::Payment::of(l, &service, draft)) {
                    section.panel #payment {
                        (heading(&reception, l.t("Оплата", "Fee"), &reception.path("fee")))
                        (fee::summary(&reception, terms, &payment))
                    }
                }
                @for (n, party) in parties.iter().enumerate() {
                    section.panel {
                        (heading(&reception, parties::title(l, &service, party), &reception.party_path(n)))
                        (person(l, party, ""))
                        @if people::is_represented(party) {
                            h3 { (l.t("Представитель", "Representative")) }
                            (person(l, party, REPRESENTATIVE))
                        }
                    }
                }
            }
        }
        @if let Some(answers) = &answers { (acceptance(&reception, &service, answers, offer)) }
        @else { p { a.button href=(reception.path("application")) autofocus { (l.t("Заполнить заявление", "Fill in the application")) } } }
        (refusal(&reception, &service))
    };
    Ok(super::step(&reception, "check", Some(&service), content).into_response())
}

/// Renders the hidden fields that say what the officer saw.
fn seen(reception: &Reception, service: &v1::Service) -> Markup {
    html! {
        (reception.hidden())
        input type="hidden" name="revision" value=(reception.revision());
        input type="hidden" name="edition" value=(service.edition);
    }
}

/// Renders the form that takes the first step of the service's route.
fn acceptance(reception: &Reception, service: &v1::Service, answers: &Answers, offer: Markup) -> Markup {
    let (l, asks_number) = (reception.l, service.route() == Route::ResultOnly);
    let label = match service.route() {
        Route::OnTheSpot => l.t("Оказать услугу", "Provide the service"),
        Route::ResultOnly => l.t("Перейти к выдаче", "Go on to handing out"),
        _ => l.t("Принять документы", "Take the documents in"),
    };
    html! {
        form #accept method="post" action=(reception.path("check")) data-steps data-draft=(reception.path("issuing-office")) data-after-uploads=(scans::uploads(reception)) {
            (seen(reception, service))
            (offer)
            @if asks_number {
                (field(Field {
                    name: "reference",
                    label: l.t("Номер заявления на портале госуслуг", "The application's number on the state portal"),
                    value: answers.get(PORTAL_NUMBER).and_then(|number| number.as_str()).unwrap_or_default(),
                    required: true,
                    focus: true,
                    ..Field::default()
                }))
            }
            button data-next autofocus[!asks_number] { (label) " " kbd { "Enter" } }
        }
    }
}

fn refusal(reception: &Reception, service: &v1::Service) -> Markup {
    let (l, grounds) = (reception.l, &service.acceptance_grounds);
    let label = if grounds.is_empty() {
        l.t("Причина: она будет напечатана в уведомлении", "Reason: it is printed in the notice")
    } else {
        l.t("Пояснение для уведомления, если нужно", "An explanation for the notice, if needed")
    };
    html! {
        details #turn-away {
            summary { (l.t("Отказать в приёме", "Refuse the application")) }
            form method="post" action=(reception.path("check")) data-steps {
                (seen(reception, service))
                input type="hidden" name="verdict" value="refuse";
                @if !grounds.is_empty() {
                    fieldset {
                        legend { (l.t("Основания", "Grounds")) }
                        @for ground in grounds {
                            label.option { input type="checkbox" name={ "ground." (ground.code) } value="1"; span { (service::text(l, ground.name.as_ref())) } }
                        }
                    }
                }
                (field(Field { name: "ground", label, required: grounds.is_empty(), ..Field::default() }))
                button.danger { (l.t("Да, отказать", "Yes, refuse")) }
            }
        }
    }
}

fn heading(reception: &Reception, text: &str, path: &str) -> Markup {
    html! {
        h2 {
            (text)
            @if !reception.is_sealed() {
                " " a.change href=(path) { (reception.l.t("Изменить", "Change")) span.unseen { ": " (text) } }
            }
        }
    }
}

fn person(l: Language, fields: &Fields, prefix: &str) -> Markup {
    const TITLE: [&str; 5] = ["last_name", "first_name", "middle_name", "organisation", "document_kind"];
    let kind = if prefix.is_empty() { people::kind(fields) } else { "rep" };
    let mut own = fields.within(prefix);
    own.set("address", people::address(&own));
    own.retain(|name, text| !name.starts_with("address_") && !text.is_empty());
    let lines = party::fields().filter(|line| line.is_of(kind) && own.has(line.input));
    // For an organisation, also list the person's name, because its head is not the applicant.
    let organisation = people::name(&own) != people::person(&own);
    let hidden = |name: &str| TITLE.contains(&name) && !(organisation && name.ends_with("_name"));
    html! {
        p { strong { (people::name(&own)) } }
        @if let Some((_, russian, english, _)) = KINDS.iter().find(|(one, ..)| *one == kind) { p { (l.t(russian, english)) } }
        dl {
            @for line in lines.filter(|line| !hidden(line.input)) {
                dt { @if line.input == "document" { (applicant::document_kind(l, own.get("document_kind"))) } @else if line.input == "address" { (l.t("Адрес", "Address")) } @else { (applicant::label(l, line, own.get("basis"))) } }
                @let text = own.get(line.input);
                dd { (applicant::choices(l, line, true).into_iter().find(|(value, _)| *value == text).map_or(text, |(_, label)| label)) }
            }
        }
    }
}

fn list(reception: &Reception, scans: &Scans, rows: &[documents::Row]) -> Markup {
    let l = reception.l;
    html! {
        ul.brought {
            @for row in rows.iter().filter(|row| row.taken) { li { (row.label(l)) " " small { (row.details(l)) } " " (scans.summary(reception, &row.field)) } }
        }
        // An upload may finish while this page is open.
        div #scan-notes data-uploaded {
            @for row in rows.iter().filter(|row| !row.taken && scans.has(&row.field)) {
                p.note role="status" { (l.t("Отсканирован, но не отмечен и в дело не попадёт: ", "Scanned and not ticked, so left out: ")) (row.label(l)) }
            }
            @if rows.iter().any(documents::Row::is_unnamed) {
                p.note role="status" { (l.t(
                    "У отсканированного документа нет названия. Впишите его, иначе в расписке будет «Иной документ».",
                    "A scanned document has no name. Type one, or the receipt will say “Other document”.",
                )) }
            }
            @for field in scans.without_row(rows) {
                p.note role="status" {
                    (l.t("Отсканирован для другой услуги и в дело не попадёт: ", "Scanned for another service, so left out: "))
                    (scans.summary(reception, field))
                }
            }
        }
        @if rows.iter().any(documents::Row::is_missing) {
            p.note role="status" {
                (l.t("Не принесли: ", "Missing: "))
                (rows.iter().filter(|row| row.is_missing()).map(|row| row.label(l)).collect::<Vec<_>>().join(", "))
            }
        }
    }
}

/// Returns the id, number and state of the applicant's open cases for the same service.
async fn other_cases(
    reception: &Reception,
    service: &v1::Service,
    fields: &Fields,
) -> PageResult<Vec<(String, String, &'static str)>> {
    let mut found = BTreeMap::new();
    for number in visits::NUMBERS.map(|name| fields.get(name)).into_iter().filter(|number| !number.is_empty())
    {
        let cases = visits::cases_of(&reception.signed, number).await?;
        let same =
            cases.into_iter().filter(|case| case.service == service.code && visits::is_open(case.state()));
        found.extend(same.map(|case| (case.case_id.clone(), case)));
    }
    found.remove(reception.fields.get("opened"));
    let l = reception.l;
    let number = |case: &v1::CaseSummary| match case.number.as_str() {
        "" => l.t("открыть", "open").to_owned(),
        number => labels::number(number),
    };
    Ok(found
        .into_values()
        .map(|case| (case.case_id.clone(), number(&case), labels::case(l, case.state())))
        .collect())
}

fn has_phone(party: &Fields) -> bool {
    party.has("phone") || party.has("rep_phone")
}

/// Returns a party's warnings, which do not block acceptance: an expired passport, or a
/// minor without a representative.
fn warnings(l: Language, fields: &Fields, today: Date) -> Vec<&'static str> {
    let (issued, born) = (typed::date(fields.get("issued_on")), BirthDate::parse(fields.get("birth_date")));
    let expired =
        DateFault::of_expiry(fields.get("document_kind"), issued, born, today).map(DateFault::message);
    let alone = (people::is_minor(fields, today) && !people::is_represented(fields)).then_some((
        "Заявителю нет 18 лет, а представителя нет. Проверьте, может ли он обратиться сам.",
        "The applicant is under 18 and has no representative. Check that they may apply alone.",
    ));
    expired.into_iter().chain(alone).map(|(russian, english)| l.t(russian, english)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use jiff::civil::date;

    #[test]
    fn a_minor_alone_gets_a_warning() {
        let mut fields = Fields::default();
        fields.set("birth_date", "22.12.2008");
        assert_eq!(warnings(Language::English, &fields, date(2026, 12, 21)).len(), 1);
        assert!(warnings(Language::English, &fields, date(2026, 12, 22)).is_empty(), "she is 18 today");
        assert!(!has_phone(&fields));
        fields.set("birth_date", "01.02.2020");
        fields.set("rep_phone", "+7 900 000-00-00");
        assert!(has_phone(&fields));
        assert!(warnings(Language::English, &fields, date(2026, 12, 22)).is_empty());
    }
}
