//! Lists the people whose data an account reached, for the notice after a leak.

use super::{
    DOWNLOAD, PAGE, case_label, case_links, csv_file, enter, frame, period, period_fields, principal_field,
    result_or_refusal, warnings,
};
use crate::{prelude::*, screens::registers::next_page_link};
use okno_tables::write::Csv;

fn request(l: Language, form: &Posted, offset: i32) -> PageResult<v1::ListAffectedPeopleRequest> {
    let (principal, page_token) = (form.text("principal"), form.text("page"));
    Ok(v1::ListAffectedPeopleRequest {
        principal,
        period: period(l, form, offset)?,
        page_size: PAGE,
        page_token,
    })
}

fn reach(l: Language, person: &v1::AffectedPerson) -> &'static str {
    match (person.changed, person.listed_only) {
        (true, _) => l.t("дело изменено", "changed"),
        (false, true) => l.t("только строка в списке", "only listed"),
        (false, false) => l.t("дело открыто", "opened"),
    }
}

fn headings(l: Language) -> impl Iterator<Item = &'static str> {
    l.t(
        "Человек;Роль;Связь;Дело;Что было;Впервые;Последний раз",
        "Person;Role;Contact;Case;Access;First;Last",
    )
    .split(';')
}

pub(super) async fn show(signed: SignedIn, Query(query): Query<Posted>) -> PageResult<Html> {
    let (l, offset) = (signed.l, enter(&signed).await?);
    let found = match query.get("principal").trim() {
        "" => empty_message(l.t(
            "Укажите, чьей учётной записью мог воспользоваться посторонний.",
            "Name the account that may have been stolen.",
        )),
        _ => result_or_refusal(l, found(&signed, &query, offset).await)?,
    };
    let content = html! {
        form.days.unprinted method="get" action="/audit/affected" {
            (principal_field(l, &query)) (period_fields(l, &query)) button { (l.t("Показать", "Show")) }
        }
        (found)
    };
    Ok(frame(&signed, "/audit/affected", content))
}

async fn found(signed: &SignedIn, query: &Posted, offset: i32) -> PageResult<Html> {
    let l = signed.l;
    let found = signed.call(request(l, query, offset)?).await?;
    let (principal, from, to) = (query.text("principal"), query.text("from"), query.text("to"));
    let same = [("principal", principal.as_str()), ("from", from.as_str()), ("to", to.as_str())];
    Ok(html! {
        (warnings(l, &found.warnings))
        // After a warning, a zero would read as an all-clear.
        @if found.cases > 0 || found.warnings.is_empty() { p #total { (l.t("Затронуто дел: ", "Cases reached: ")) (found.cases) } }
        @if !found.people.is_empty() {
            table #affected {
                thead { tr { @for heading in headings(l) { th { (heading) } } } }
                tbody { @for one in &found.people { tr {
                    th scope="row" { (one.name) } td { (one.role) } td { (one.contact) }
                    td { (case_links(l, one.case.as_slice(), 1)) } td { (reach(l, one)) }
                    td { (time::moment(one.first_at.as_ref(), offset)) } td { (time::moment(one.last_at.as_ref(), offset)) }
                } } }
            }
            p { a href=(url_with("/audit/affected.csv", &same)) download { (l.t("Скачать CSV", "Download CSV")) } }
        }
        (next_page_link(l, "/audit/affected", &same, &found.next_page_token))
    })
}

pub(super) async fn download(signed: SignedIn, Query(query): Query<Posted>) -> PageResult<Response> {
    let (l, offset) = (signed.l, enter(&signed).await?);
    let mut request = v1::ListAffectedPeopleRequest { page_size: DOWNLOAD.0, ..request(l, &query, offset)? };
    let (mut rows, mut warnings) = (vec![Csv::Sheet.row(headings(l))], Vec::new());
    for _ in 0..DOWNLOAD.1 {
        let page = signed.call(request.clone()).await?;
        rows.extend(page.people.iter().map(|one| {
            let case = one.case.as_ref().map(|case| case_label(l, case)).unwrap_or_default();
            let [first, last] = [&one.first_at, &one.last_at].map(|at| time::moment(at.as_ref(), offset));
            Csv::Sheet.row([one.name.as_str(), &one.role, &one.contact, &case, reach(l, one), &first, &last])
        }));
        warnings.extend(page.warnings);
        request.page_token = page.next_page_token;
        if request.page_token.is_empty() {
            break;
        }
    }
    Ok(csv_file(l, "affected", rows, warnings, !request.page_token.is_empty()))
}
