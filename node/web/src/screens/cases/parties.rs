//! The parties on a case's page: a summary that is always in view, and their full details.

use super::{applicant, catalogue::Catalogue, documents::accepts_documents, recipient};
use crate::{prelude::*, screens::reception::people::written_phone};
use jiff::civil::Date;

pub fn summary(l: Language, case: &v1::Case, catalogue: &Catalogue, today: Date, editable: bool) -> Html {
    html! {
        section #applicants.unprinted {
            h2 { (if case.applicants.len() > 1 { l.t("Заявители", "Applicants") } else { l.t("Заявитель", "Applicant") }) }
            @for party in &case.applicants { div.party {
                @let title = applicant::title(l, party);
                h3 { (title) @if !party.role.is_empty() { " " span.tag { (catalogue.role(&party.role)) } } }
                @for one in recipient::known(l, party, today).iter().rev() {
                    @if one.person.name != title { p { (l.t("Представитель: ", "Representative: ")) (one.person.name) } }
                    p { small { (one.mandate.as_ref().unwrap_or(&one.person.document)) } }
                    @if !one.person.phone.is_empty() { p { a href=(format!("tel:{}", one.person.phone)) { (written_phone(&one.person.phone)) } } }
                }
            } }
            div.ways {
                a href="#parties" { (l.t("Показать все сведения", "Show all details")) }
                @if editable && accepts_documents(case.state()) { a href=(format!("/cases/{}/applicants", case.case_id)) { (l.t("Исправить сведения", "Correct the details")) } }
            }
        }
    }
}

pub fn details(l: Language, case: &v1::Case, catalogue: &Catalogue) -> Html {
    html! {
        section #parties.panel {
            h2 { (l.t("Сведения о заявителях", "Details of the applicants")) }
            @for party in &case.applicants { div.party { (person(l, party, catalogue.role(&party.role))) } }
        }
    }
}

fn person(l: Language, applicant: &v1::Applicant, role: &str) -> Html {
    let number = applicant::number(applicant);
    let (title, groups) = (applicant::title(l, applicant), applicant::groups(applicant, ""));
    let is_principal = |group: &applicant::Group| group.fields[0].name.starts_with(".principal.");
    html! {
        h3 { (title) @if !role.is_empty() { " " span.tag { (role) } } }
        // The represented party comes first, under its name, and the representative has a list of their own.
        @for (n, own) in groups.chunk_by(|one, next| is_principal(one) == is_principal(next)).rev().enumerate() {
        @if n > 0 { h4 { (l.t("Сведения о представителе", "Details of the representative")) } }
        dl { @for group in own { @if group.is_one_line() {
            @let line = group.line(l);
            // Skip a name that is already displayed as the heading.
            @if !line.is_empty() && line != title { dt { (l.t(group.title.0, group.title.1)) } dd { (line) } }
        } @else { @for field in group.fields.iter().filter(|field| !field.value.is_empty() && field.value != title && !field.is_address_part()) {
            @let shown = applicant::display_value(l, &field.name, &field.value);
            @if !shown.is_empty() {
                dt { (l.t(field.spec.label.0, field.spec.label.1)) }
                dd { @if field.name.ends_with(".phone") { a href=(format!("tel:{}", field.value)) { (shown) } } @else { (shown) } }
            }
        } } } } }
        @if let Some(number) = number {
            form.unprinted method="post" action="/cases" data-personal {
                input type="hidden" name="find" value=(number);
                button.plain { (l.t("Найти другие дела заявителя", "Find other cases of the applicant")) }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_representative_is_listed_apart_from_the_applicant() {
        use okno_client::{fields::Fields, v1::applicant::Kind};
        let of = |kind| v1::Applicant { kind: Some(kind), role: String::new() };
        let principal = Some(Box::new(of(Kind::Person(Default::default()))));
        let mut party = of(Kind::AuthorisedRepresentative(Box::new(v1::AuthorisedRepresentative {
            principal,
            ..Default::default()
        })));
        assert!(party.set_field("name.last_name", "Поверенный") && party.set_field("principal.sex", "2"));
        let page = person(Language::Russian, &party, "").into_string();
        let (own, other) = page.split_once("</dl><h4>").unwrap();
        assert!(
            own.contains("женский") && other.contains("Поверенный") && !other.contains("женский"),
            "{page}"
        );
    }
}
