//! The fourth step of a reception: a summary to review before accepting, with warnings at the top.

use super::{
    applicant::{self, ROWS},
    documents,
    draft::{Fields, Reception},
    parse,
    people::{self, KINDS, REPRESENTATIVE},
    scans::{self, Scans},
    service, visits,
};
use crate::{
    error::PageResult,
    screens::notices,
    ui::{
        Language, labels,
        parts::{Field, field},
        time,
    },
};
use axum::response::{IntoResponse, Redirect};
use jiff::{ToSpan, civil::Date};
use maud::{Markup, html};
use okno_client::v1;
use std::collections::BTreeMap;

/// The ages at which a Russian passport expires. It remains usable for another 90 days.
const PASSPORT_EXPIRY_AGES: [i32; 2] = [20, 45];

pub async fn show(reception: Reception) -> PageResult {
    let l = reception.l;
    let code = reception.fields.get("service");
    let today = time::today(reception.office.utc_offset_minutes);
    let (service, applicant) = match (code, people::read(l, &reception.fields, today)) {
        ("", _) => return Ok(Redirect::to(&reception.path("service")).into_response()),
        (_, Err(_)) => return Ok(Redirect::to(&reception.path("applicant")).into_response()),
        (code, Ok(applicant)) => (service::of(&reception.signed, code).await?, applicant),
    };
    // Display the fields as the case will store them, with full years and grouped numbers.
    let fields = people::write(&applicant);
    let rows = documents::rows(&service, &reception.fields);
    let scans = Scans::of(&reception).await?;
    // Skip the search once the acceptance has begun, because it would find this reception's own case.
    let others =
        if reception.is_sealed() { Vec::new() } else { other_cases(&reception, &service, &fields).await? };
    let offer = notices::offer(&reception.signed, &fields).await?;
    let content = html! {
        @if reception.is_sealed() {
            p.note role="status" {
                (l.t("Приём документов начат и не закончен. ", "The acceptance was begun and not finished. "))
                (l.t("Нажмите «Принять документы» ещё раз: дело не задвоится.", "Press the button again: there will be one case."))
            }
        }
        @for (id, number, state) in &others {
            p.note role="status" {
                (l.t("У заявителя уже есть дело по этой услуге: ", "The applicant has a case for this service already: "))
                a href=(format!("/cases/{id}")) { (number) } " (" (state) ")"
            }
        }
        @for warning in warnings(l, &fields, today) { p.note role="status" { (warning) } }
        div.columns.check {
            div {
                section.panel {
                    (heading(&reception, l.t("Услуга", "Service"), "service"))
                    p { strong { (service::name(l, &service)) } }
                    p { (service::authority(l, &service)) " · " (l.t("срок ", "term ")) (service::term(l, &service))
                        @if !service.term_verified { " " small { (l.t("(ориентировочно)", "(the term is not confirmed)")) } }
                    }
                }
                section.panel {
                    (heading(&reception, l.t("Документы", "Documents"), "documents"))
                    (list(&reception, &scans, &rows))
                }
            }
            section.panel {
                (heading(&reception, l.t("Заявитель", "Applicant"), "applicant"))
                (person(l, &fields, ""))
                @if people::is_represented(&fields) {
                    h3 { (l.t("Представитель", "Representative")) }
                    (person(l, &fields, REPRESENTATIVE))
                }
            }
        }
        form #accept method="post" action=(reception.path("check")) data-steps data-after-uploads=(scans::uploads(&reception)) {
            (reception.hidden())
            input type="hidden" name="revision" value=(reception.revision());
            (offer)
            button data-next autofocus { (l.t("Принять документы", "Take the documents in")) " " kbd { "Enter" } }
        }
        details #turn-away {
            summary { (l.t("Отказать в приёме", "Refuse the application")) }
            form method="post" action=(reception.path("check")) data-steps {
                (reception.hidden())
                input type="hidden" name="revision" value=(reception.revision());
                input type="hidden" name="verdict" value="refuse";
                (field(Field {
                    name: "ground",
                    label: l.t("Причина: она будет напечатана в уведомлении", "Reason: it is printed in the notice"),
                    required: true,
                    ..Field::default()
                }))
                button.danger { (l.t("Да, отказать", "Yes, refuse")) }
            }
        }
    };
    Ok(super::step(&reception, "check", Some(&service), content).into_response())
}

fn heading(reception: &Reception, text: &str, step: &str) -> Markup {
    html! {
        h2 {
            (text)
            @if !reception.is_sealed() {
                " " a.change href=(reception.path(step)) { (reception.l.t("Изменить", "Change")) span.unseen { ": " (text) } }
            }
        }
    }
}

fn person(l: Language, fields: &Fields, prefix: &str) -> Markup {
    const TITLE: [&str; 5] = ["last_name", "first_name", "middle_name", "organisation", "document_kind"];
    let kind = if prefix.is_empty() { people::kind(fields) } else { "rep" };
    let own = fields.within(prefix);
    let lines = ROWS.iter().copied().flatten().filter(|line| line.is_of(kind) && own.has(line.name));
    // For an organisation, also list the person's name, because its head is not the applicant.
    let organisation = people::name(&own) != people::person(&own);
    let hidden = |name: &str| TITLE.contains(&name) && !(organisation && name.ends_with("_name"));
    html! {
        p { strong { (people::name(&own)) } }
        @if let Some((_, russian, english, _)) = KINDS.iter().find(|(one, ..)| *one == kind) { p { (l.t(russian, english)) } }
        dl {
            @for line in lines.filter(|line| !hidden(line.name)) {
                dt { @if line.name == "document" { (applicant::document_kind(l, own.get("document_kind"))) } @else { (line.label(l)) } }
                dd { (own.get(line.name)) }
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
        @for row in rows.iter().filter(|row| !row.taken && scans.has(&row.field)) {
            p.note role="status" { (l.t("Отсканирован, но не отмечен и в дело не попадёт: ", "Scanned and not ticked, so left out: ")) (row.label(l)) }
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

/// Returns warnings that do not block acceptance: an expired passport or power of attorney, or a missing
/// phone number.
fn warnings(l: Language, fields: &Fields, today: Date) -> Vec<&'static str> {
    let day = |name: &str| parse::date(fields.get(name), today);
    let passport = fields.get("document_kind") == "passport";
    let over = passport
        && day("birth_date")
            .zip(day("issued_on"))
            .is_some_and(|(born, issued)| passport_expired(born, issued, today));
    let authority =
        ["poa_valid_until", "rep_poa_valid_until"].into_iter().filter_map(day).any(|last| last < today);
    let no_phone = ["phone", "rep_phone"].iter().all(|name| fields.get(name).is_empty());
    [
        (
            over,
            l.t(
                "Срок паспорта вышел: его меняют в 20 и в 45 лет.",
                "The passport is over: it is renewed at 20 and at 45.",
            ),
        ),
        (authority, l.t("Срок доверенности вышел.", "The power of attorney is over.")),
        (
            no_phone,
            l.t(
                "Нет телефона: сообщить о готовности будет некуда.",
                "No telephone: nobody can be told when the result is ready.",
            ),
        ),
    ]
    .into_iter()
    .filter_map(|(holds, text)| holds.then_some(text))
    .collect()
}

fn passport_expired(born: Date, issued: Date, today: Date) -> bool {
    PASSPORT_EXPIRY_AGES
        .into_iter()
        .map(|age| born.saturating_add(age.years()))
        .any(|birthday| issued < birthday && birthday.saturating_add(90.days()) < today)
}

#[cfg(test)]
mod tests {
    use super::*;
    use jiff::civil::date;

    #[test]
    fn a_passport_ends_at_20_and_at_45() {
        let born = date(1990, 2, 1);
        let today = date(2026, 12, 22);
        assert!(passport_expired(born, date(2004, 3, 1), today), "given at 14");
        assert!(!passport_expired(born, date(2010, 2, 1), today), "given at 20");
        assert!(!passport_expired(date(2006, 11, 1), date(2020, 12, 1), today), "90 days are not over");
    }

    #[test]
    fn people_without_a_telephone_cannot_be_told() {
        let mut fields = Fields::default();
        assert_eq!(warnings(Language::English, &fields, date(2026, 12, 22)).len(), 1);
        fields.set("rep_phone", "+7 900 000-00-00");
        fields.set("rep_poa_valid_until", "21.12.2026");
        assert_eq!(
            warnings(Language::English, &fields, date(2026, 12, 22)),
            ["The power of attorney is over."]
        );
    }
}
