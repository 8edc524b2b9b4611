//! The list of erased records, the act of destruction and the log extract.

use super::{PAGE, enter, frame, input, printable, records_table};
use crate::{prelude::*, screens::registers::next_page_link};

const PATH: &str = "/privacy/erased";
/// The maximum number of records in an act that a page prints.
const ACT_RECORDS: u32 = 1_000;

fn selection(query: &Posted) -> v1::ListErasuresRequest {
    v1::ListErasuresRequest {
        from: query.text("from"),
        to: query.text("to"),
        record: query.text("record"),
        request: query.text("of"),
        page_size: PAGE,
        page_token: query.text("page"),
        ..Default::default()
    }
}

/// Renders the links to the two documents for the erased records that `selection` names.
pub(super) fn links(l: Language, selection: &[(&str, &str)]) -> Html {
    html! { p {
        a.button.second #act href=(url_with("/privacy/erased/act", selection)) { (l.t("Составить акт об уничтожении", "Draw up the act of destruction")) } " "
        a.button.second #extract href=(url_with("/privacy/erased/extract", selection)) { (l.t("Выгрузить журнал", "Export the log")) }
    } }
}

pub(super) async fn list(signed: SignedIn, Query(query): Query<Posted>) -> PageResult<Html> {
    let (l, offset) = (signed.l, enter(&signed).await?);
    let (from, to) = (query.text("from"), query.text("to"));
    let period = [("from", from.as_str()), ("to", to.as_str())];
    let found = match signed.call(selection(&query)).await.map_err(PageError::placed) {
        Ok(found) => html! {
            (records_table(l, &found.records, offset))
            (next_page_link(l, PATH, &period, &found.next_page_token))
            @if !found.records.is_empty() { (links(l, &period)) }
        },
        Err(error) if !error.fields.is_empty() => {
            html! { @for text in error.fields.values() { (note(l, false, text)) } }
        }
        Err(error) => return Err(error),
    };
    let content = html! {
        form.days.unprinted method="get" action=(PATH) {
            (input(&query, "from", l.t("С даты", "From"), l.t("ДД.ММ.ГГГГ", "DD.MM.YYYY")))
            (input(&query, "to", l.t("По дату", "To"), l.t("включительно", "inclusive")))
            button { (l.t("Показать", "Show")) }
        }
        (found)
    };
    Ok(frame(&signed, PATH, "", content))
}

async fn sheets(signed: &SignedIn, query: &Posted) -> PageResult<v1::ListErasuresResponse> {
    let l = signed.l;
    let found = signed
        .call(v1::ListErasuresRequest { sheets: true, page_size: ACT_RECORDS, ..selection(query) })
        .await?;
    if found.records.is_empty() {
        Err(PageError::new(l, l.t("Уничтоженных записей нет", "No record was erased")))
    } else if found.next_page_token.is_empty() {
        Ok(found)
    } else {
        Err(PageError::new(
            l,
            l.t(
                "Записей больше тысячи. Сократите период или попросите инженера выгрузить акты командой oknoctl privacy act",
                "There are more than a thousand records. Shorten the period, or ask the operator to run oknoctl privacy act",
            ),
        ))
    }
}

pub(super) async fn act(signed: SignedIn, Query(query): Query<Posted>) -> PageResult<Html> {
    let sheet = sheets(&signed, &query).await?.act;
    printable(&signed, signed.l.t("Акт об уничтожении", "Act of destruction"), &sheet, PATH).await
}

pub(super) async fn extract(signed: SignedIn, Query(query): Query<Posted>) -> PageResult<Html> {
    let sheet = sheets(&signed, &query).await?.log_extract;
    printable(&signed, signed.l.t("Выгрузка из журнала", "Log extract"), &sheet, PATH).await
}
