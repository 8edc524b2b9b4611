//! The report of all rights, and the accounts that nobody uses.

use super::{PAGE, caller, caller_link, csv_file, enter, frame, input, result_or_refusal, whole_number};
use crate::{
    prelude::*,
    screens::{admin::grants::reach, registers::next_page_link},
};
use okno_tables::write::Csv;

/// The number of days after which an account counts as unused, unless another is typed.
const UNUSED_DAYS: u32 = 45;

fn headings(l: Language) -> impl Iterator<Item = &'static str> {
    l.t("Кто;Права;Офисы;Вход;Последний раз", "Who;Rights;Offices;Account;Last used").split(';')
}

/// Returns the cells of a holder's row after the name.
fn cells(l: Language, holder: &v1::HolderRights, offset: i32) -> [String; 4] {
    let mut rights = vec![labels::role(l, &holder.role).to_owned()];
    let mut list = |label: &str, items: &[String]| {
        rights.extend((!items.is_empty()).then(|| format!("{label}: {}", items.join(", "))));
    };
    list(l.t("каналы", "channels"), &holder.channels);
    if let Some(grant) = &holder.grant {
        list(l.t("действия", "actions"), &grant.actions);
        list(l.t("услуги", "services"), &grant.services);
        rights.push(format!("{}: {}", l.t("дела", "cases"), reach(l, grant)));
    }
    rights.retain(|text| !text.is_empty());
    let account = match (holder.account.as_str(), holder.second_factor) {
        ("open", true) => l.t("открыт, со вторым фактором", "open, with a second factor"),
        ("open", false) => l.t("открыт", "open"),
        ("closed", _) => l.t("закрыт", "closed"),
        _ => l.t("нет", "none"),
    };
    [
        rights.join("; "),
        holder.offices.join(", "),
        account.to_owned(),
        time::moment(holder.used_at.as_ref(), offset),
    ]
}

async fn table(
    signed: &SignedIn,
    path: &str,
    query: &Posted,
    unused_days: u32,
    offset: i32,
) -> PageResult<Html> {
    let (l, days) = (signed.l, unused_days.to_string());
    let found = signed
        .call(v1::ListRightsRequest {
            read: None,
            unused_days,
            page_size: PAGE * 2,
            page_token: query.text("page"),
        })
        .await?;
    let legacy = l.t(
        "Включён прежний режим доступа: сертификаты, которых нет в этом списке, могут читать все дела.",
        "The legacy access mode is on: certificates that are not in this list may read all cases.",
    );
    Ok(html! {
        @if found.mode() == v1::AccessMode::Legacy { (note(l, false, legacy)) }
        @if found.holders.is_empty() { (empty_message(l.t("Таких учётных записей нет.", "There are no such accounts."))) } @else {
            table #rights {
                thead { tr { @for heading in headings(l) { th { (heading) } } } }
                tbody { @for one in &found.holders { tr {
                    th scope="row" { (caller_link(l, &one.principal, &one.name)) }
                    @for cell in cells(l, one, offset) { td { (cell) } }
                } } }
            }
            p { a href=(format!("/audit/rights.csv?days={days}")) download { (l.t("Скачать CSV", "Download CSV")) } }
        }
        (next_page_link(l, path, &[("days", &days)], &found.next_page_token))
    })
}

pub(super) async fn all(signed: SignedIn, Query(query): Query<Posted>) -> PageResult<Html> {
    let offset = enter(&signed).await?;
    Ok(frame(&signed, "/audit/rights", table(&signed, "/audit/rights", &query, 0, offset).await?))
}

pub(super) async fn unused(signed: SignedIn, Query(query): Query<Posted>) -> PageResult<Html> {
    let (l, offset) = (signed.l, enter(&signed).await?);
    let found = match whole_number(l, &query, "days", UNUSED_DAYS) {
        Ok(days) => table(&signed, "/audit/unused", &query, days.max(1), offset).await,
        Err(error) => Err(error),
    };
    let content = html! {
        form.days.unprinted method="get" action="/audit/unused" {
            (input(&query, "days", l.t("Не входили дней", "Days without use"), l.t("обычно 45", "45 by default")))
            button { (l.t("Показать", "Show")) }
        }
        (result_or_refusal(l, found)?)
    };
    Ok(frame(&signed, "/audit/unused", content))
}

pub(super) async fn download(signed: SignedIn, Query(query): Query<Posted>) -> PageResult<Response> {
    let (l, offset) = (signed.l, enter(&signed).await?);
    let days = whole_number(l, &query, "days", 0)?;
    let holders: Vec<v1::HolderRights> =
        every!(signed.call, ListRightsRequest { unused_days: days }, holders);
    let mut rows = vec![Csv::Sheet.row(headings(l).chain([l.t("Учётная запись", "Id")]))];
    rows.extend(holders.iter().map(|one| {
        let name = caller(l, &one.principal, &one.name);
        Csv::Sheet.row([name].into_iter().chain(cells(l, one, offset)).chain([one.principal.clone()]))
    }));
    Ok(csv_file(l, "rights", rows, Vec::new(), false))
}
