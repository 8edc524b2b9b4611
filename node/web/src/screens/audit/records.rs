//! Searches the audit trail by case, person, employee, action and period. The form is posted, so that a person's name or
//! number never appears in a URL.

use super::{
    CASES_SHOWN, DOWNLOAD, PAGE, caller, caller_link, case_label, case_links, csv_file, enter, frame, input,
    period, period_fields, principal_field, result_or_refusal, warnings,
};
use crate::prelude::*;
use okno_tables::write::Csv;

const FIELDS: [&str; 6] = ["case", "person", "principal", "action", "from", "to"];
const ACTIONS: [(&str, &str, &str); 8] = [
    ("", "Все", "All"),
    ("read", "Просмотр данных", "Reads"),
    ("changed", "Изменение данных", "Changes"),
    ("exported", "Печать и выгрузка", "Prints and exports"),
    ("denied", "Отказы в доступе", "Refusals"),
    ("sign_in,sign_out", "Входы и выходы", "Sign-ins and sign-outs"),
    ("rights_changed", "Изменение прав", "Changes of rights"),
    ("settings_changed", "Изменение настроек", "Changes of settings"),
];

fn request(l: Language, form: &Posted, offset: i32) -> PageResult<v1::ListAuditRecordsRequest> {
    Ok(v1::ListAuditRecordsRequest {
        case: form.text("case"),
        person: form.text("person"),
        principal: form.text("principal"),
        actions: form.get("action").split_terminator(',').map(str::to_owned).collect(),
        period: period(l, form, offset)?,
        page_size: PAGE,
        page_token: form.text("page"),
    })
}

/// Returns the address of a record without its port.
fn address(record: &v1::AuditRecord) -> String {
    record
        .remote
        .parse::<std::net::SocketAddr>()
        .map_or_else(|_| record.remote.clone(), |at| at.ip().to_string())
}

fn moment(record: &v1::AuditRecord, offset: i32) -> String {
    time::local(record.at.as_ref(), offset)
        .map(|at| at.strftime("%d.%m.%Y %H:%M:%S").to_string())
        .unwrap_or_default()
}

pub(super) async fn show(signed: SignedIn, Query(query): Query<Posted>) -> PageResult<Html> {
    if query.has("person") {
        return Err(PageError::not_found(signed.l));
    }
    search(signed, query).await
}

pub(super) async fn search(signed: SignedIn, form: Posted) -> PageResult<Html> {
    let (l, offset) = (signed.l, enter(&signed).await?);
    let found = result_or_refusal(l, found(&signed, &form, offset).await)?;
    let actions = ACTIONS.iter().map(|(value, russian, english)| (*value, l.t(russian, english)));
    let person_hint = l.t("Фамилия, СНИЛС, паспорт или телефон", "A name, SNILS, passport or telephone");
    let content = html! {
        form.days.unprinted #inquiry method="post" action="/audit" {
            (input(&form, "case", l.t("Номер дела", "Case number"), ""))
            (input(&form, "person", l.t("Заявитель", "Applicant"), person_hint))
            (principal_field(l, &form))
            (choice("action", l.t("Действия", "Actions"), form.get("action"), actions))
            (period_fields(l, &form))
            button { (l.t("Найти", "Find")) }
        }
        (found)
    };
    Ok(frame(&signed, "/audit", content))
}

async fn found(signed: &SignedIn, form: &Posted, offset: i32) -> PageResult<Html> {
    let l = signed.l;
    let found = signed.call(request(l, form, offset)?).await?;
    let same = html! { @for name in FIELDS { input type="hidden" name=(name) value=(form.text(name)); } };
    let (principal, from, to) = (form.text("principal"), form.text("from"), form.text("to"));
    let affected = url_with("/audit/affected", &[("principal", &principal), ("from", &from), ("to", &to)]);
    Ok(html! {
        (warnings(l, &found.warnings))
        @if found.records.is_empty() { (empty_message(l.t("Таких записей нет.", "There are no such records."))) } @else {
            table #records {
                (columns(l, &[
                    Column::Text("Когда", "When"), Column::Text("Кто", "Who"), Column::Text("Что", "What"),
                    Column::Text("Дела", "Cases"), Column::Text("Откуда", "From"),
                ]))
                tbody { @for one in &found.records { tr {
                    td { (moment(one, offset)) }
                    td { (caller_link(l, &one.principal, &one.principal_name)) }
                    td { (one.description) }
                    td { (case_links(l, &one.cases, CASES_SHOWN)) }
                    td { (address(one)) @if !one.office.is_empty() { ", " (l.t("сервер офиса ", "office server ")) (one.office) } }
                } } }
            }
            div.bar.unprinted {
                @if !found.next_page_token.is_empty() {
                    form method="post" action="/audit" { (same) button.second #further name="page" value=(found.next_page_token) { (l.t("Дальше", "Next")) } }
                }
                // The script leaves a form with a target to the browser, which saves the file.
                form method="post" action="/audit/records.csv" target="_self" { (same) button.second { (l.t("Скачать CSV", "Download CSV")) } }
                @if !principal.trim().is_empty() { a href=(affected) { (l.t("Чьи данные затронуты", "Whose data was reached")) } }
            }
        }
    })
}

pub(super) async fn download(signed: SignedIn, form: Posted) -> PageResult<Response> {
    let (l, offset) = (signed.l, enter(&signed).await?);
    let mut request = v1::ListAuditRecordsRequest { page_size: DOWNLOAD.0, ..request(l, &form, offset)? };
    let head = l.t(
        "Когда;Кто;Учётная запись;Что;Дела;Адрес;Сервер офиса;Запись",
        "When;Who;Account;What;Cases;Address;Office server;Record",
    );
    let (mut rows, mut warnings) = (vec![Csv::Sheet.row(head.split(';'))], Vec::new());
    for _ in 0..DOWNLOAD.1 {
        let page = signed.call(request.clone()).await?;
        rows.extend(page.records.iter().map(|one| {
            Csv::Sheet.row([
                moment(one, offset),
                caller(l, &one.principal, &one.principal_name),
                one.principal.clone(),
                one.description.clone(),
                one.cases.iter().map(|case| case_label(l, case)).collect::<Vec<_>>().join(", "),
                address(one),
                one.office.clone(),
                format!("{} #{}", one.node, one.sequence),
            ])
        }));
        warnings.extend(page.warnings);
        request.page_token = page.next_page_token;
        if request.page_token.is_empty() {
            break;
        }
    }
    Ok(csv_file(l, "audit", rows, warnings, !request.page_token.is_empty()))
}
