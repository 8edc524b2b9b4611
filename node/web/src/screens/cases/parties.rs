//! The parties on a case's page: a summary that is always in view, and their full details.

use super::{applicant, catalogue::Catalogue, documents::accepts_documents, recipient};
use crate::{screens::reception::people::written_phone, ui::Language};
use jiff::civil::Date;
use maud::{Markup, html};
use okno_client::v1;

pub fn summary(l: Language, case: &v1::Case, catalogue: &Catalogue, today: Date, editable: bool) -> Markup {
    html! {
        section #applicants.panel.unprinted {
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

pub fn details(l: Language, case: &v1::Case, catalogue: &Catalogue) -> Markup {
    html! {
        section #parties.panel {
            h2 { (l.t("Сведения о заявителях", "Details of the applicants")) }
            @for party in &case.applicants { div.party { (person(l, party, catalogue.role(&party.role))) } }
        }
    }
}

fn person(l: Language, applicant: &v1::Applicant, role: &str) -> Markup {
    let number = applicant::number(applicant);
    let mut applicant = applicant.clone();
    let title = applicant::title(l, &applicant);
    let given = applicant::chosen(&mut applicant, "").into_iter().filter(|one| *one.value > 0);
    let given: Vec<_> = given
        .filter_map(|one| Some((one.label, *one.options.get(usize::try_from(*one.value).ok()?)?)))
        .collect();
    let groups = applicant::groups(&mut applicant, "", (l.t("Заявитель", "Applicant"), "Applicant"));
    html! {
        h3 { (title) @if !role.is_empty() { " " span.tag { (role) } } }
        dl { @for group in &groups { @if group.is_one_line() {
            @let line = group.line(l);
            // Skip a name that is already displayed as the heading.
            @if !line.is_empty() && line != title { dt { (l.t(group.title.0, group.title.1)) } dd { (line) } }
        } @else { @for field in group.fields.iter().filter(|field| !field.value.is_empty() && **field.value != title && !field.is_address_part()) {
            dt { (l.t(field.label.0, field.label.1)) }
            dd {
                @let shown = applicant::display_value(l, &field.name, field.value);
                @if field.name.ends_with(".phone") { a href=(format!("tel:{}", field.value)) { (shown) } } @else { (shown) }
            }
        } } } @for (label, value) in &given { dt { (l.t(label.0, label.1)) } dd { (l.t(value.0, value.1)) } } }
        @if let Some(number) = number {
            form.unprinted method="post" action="/cases" data-personal {
                input type="hidden" name="find" value=(number);
                button.plain { (l.t("Найти другие дела заявителя", "Find other cases of the applicant")) }
            }
        }
    }
}
