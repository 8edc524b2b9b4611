//! The page of one record, where it is erased or put on hold, and the list of holds.

use super::{PAGE, confirmation, enter, erased, frame, hidden, input, record_link, records_table};
use crate::{prelude::*, screens::registers::next_page_link};
use http::StatusCode;

const PATH: &str = "/privacy/record";

pub(super) async fn show(signed: SignedIn, Query(query): Query<Posted>) -> PageResult<Html> {
    let (l, offset, record) = (signed.l, enter(&signed).await?, query.text("record"));
    let found = match record.trim() {
        "" => html! {},
        _ => {
            match signed
                .call(v1::PreviewErasureRequest { read: None, record })
                .await
                .map_err(PageError::placed)
            {
                Ok(found) => {
                    html! { (records_table(l, &found.records, offset)) (actions(l, &found, &query)) }
                }
                Err(error) if error.status == StatusCode::UNPROCESSABLE_ENTITY => {
                    note(l, false, error.fields.values().next().unwrap_or(&error.text))
                }
                Err(error) => return Err(error),
            }
        }
    };
    let hint = l.t(
        "Жалобы и записи реестров человека найдёт его обращение",
        "A person's request finds their complaints and register entries",
    );
    let content = html! {
        form.days.unprinted #lookup method="get" action=(PATH) {
            (input(&query, "record", l.t("Номер дела", "Case number"), hint)) button { (l.t("Показать", "Show")) }
        }
        (found)
    };
    Ok(frame(&signed, PATH, "", content))
}

/// Renders what can be done with the first of the records. The others are erased with it.
fn actions(l: Language, found: &v1::PreviewErasureResponse, query: &Posted) -> Html {
    let records = &found.records;
    let Some(first) = records.first() else { return html! {} };
    let left = || records.iter().filter(|one| one.erasure.is_none());
    let reason = |id, value, hint| {
        field(Field {
            name: "reason",
            id,
            label: l.t("Основание", "Reason"),
            value,
            hint,
            required: true,
            ..Field::default()
        })
    };
    let prefilled = query.text("reason");
    html! {
        @if first.erasure.is_some() { (erased::links(l, &[("record", &first.record)])) } @else {
            form.panel #hold method="post" action="/privacy/record/hold" {
                h2 { (l.t("Удержание", "Legal hold")) }
                p { (l.t("Пока действует удержание, запись не уничтожается по сроку хранения.", "While a hold lasts, the retention term does not erase the record.")) }
                (request()) (hidden("record", &first.record))
                @if first.hold.is_some() { (hidden("release", "1")) }
                (reason("hold-reason", "", l.t("Например, номер судебного дела", "For example, the number of a court case")))
                button { (if first.hold.is_some() { l.t("Снять удержание", "Release the hold") } else { l.t("Удержать", "Place a hold") }) }
            }
        }
        @if left().next().is_some() {
            form.panel #erase method="post" action="/privacy/record/erase" {
                h2 { (l.t("Уничтожение", "Erasure")) }
                (request()) (hidden("record", &first.record))
                (reason("erase-reason", &prefilled, l.t("Попадёт в акт и хранится: не пишите имя человека", "It is kept for the act: do not name the person")))
                (copies(l.t("Будут уничтожены и данные здесь:", "The data here is erased too:"), found.copies.iter().filter(|copy| !copy.kept)))
                (copies(l.t("Останутся:", "These stay:"), found.copies.iter().filter(|copy| copy.kept)))
                @if !found.kept.is_empty() {
                    p { (l.t("Эти жалобы по делу останутся: их мог подать другой человек. Каждую можно уничтожить отдельно.", "These complaints about the case stay, because another person may have lodged them. Each can be erased by itself.")) }
                    ul #kept { @for one in &found.kept { li { (record_link(l, one, &prefilled)) } } }
                }
                @if found.shared { (confirmation("confirm-shared", l.t("В деле есть другие люди, и они тоже лишатся этого дела", "The case has other people, and they lose it too"))) }
                @if left().any(|one| one.open) { (confirmation("confirm-open", l.t("Работа по записи не закончена, и я прекращаю её без результата", "The record is still open, and I end the work on it without a result"))) }
                @if left().any(|one| one.hold.is_some() || one.blocked) { (confirmation("confirm-hold", l.t("Запись на удержании или блокирована, и я всё равно уничтожаю её", "The record is on hold or blocked, and I erase it anyway"))) }
                (confirmation("confirm", l.t("Все записи из таблицы исчезнут навсегда: резервная копия их не вернёт", "Every record in the table goes for good: no backup brings it back")))
                button.danger { (l.t("Уничтожить", "Erase")) }
            }
        }
    }
}

pub(super) async fn hold(signed: SignedIn, form: Posted) -> PageResult<Redirect> {
    let request = v1::PutHoldRequest {
        meta: form.meta(),
        record: form.text("record"),
        reason: form.text("reason"),
        release: form.has("release"),
    };
    signed.call(request).await.map_err(PageError::placed)?;
    Ok(page::saved(&url_with(PATH, &[("record", form.get("record"))])))
}

pub(super) async fn erase(signed: SignedIn, form: Posted) -> PageResult<Redirect> {
    if !form.has("confirm") {
        return Err(PageError::new(signed.l, signed.l.t("Подтвердите уничтожение", "Confirm the erasure")));
    }
    let request = v1::EraseRecordRequest {
        meta: form.meta(),
        record: form.text("record"),
        reason: form.text("reason"),
        confirm_open: form.has("confirm-open"),
        confirm_hold: form.has("confirm-hold"),
    };
    signed.call(request).await.map_err(PageError::placed)?;
    Ok(page::saved(&url_with(PATH, &[("record", form.get("record"))])))
}

pub(super) async fn holds(signed: SignedIn, Query(query): Query<Posted>) -> PageResult<Html> {
    let (l, offset) = (signed.l, enter(&signed).await?);
    let found = signed
        .call(v1::ListHoldsRequest { read: None, page_size: PAGE, page_token: query.text("page") })
        .await?;
    let content = html! {
        p { (l.t("Эти записи на удержании или блокированы и не уничтожаются по сроку хранения.", "These records are on hold or blocked, so their retention terms do not erase them.")) }
        (records_table(l, &found.records, offset))
        (next_page_link(l, "/privacy/holds", &[], &found.next_page_token))
    };
    Ok(frame(&signed, "/privacy/holds", "", content))
}

/// Lists personal data outside records, if there is any.
pub(super) fn copies<'a>(heading: &str, all: impl IntoIterator<Item = &'a v1::PersonalCopy>) -> Html {
    let all = Vec::from_iter(all);
    html! { @if !all.is_empty() { p { (heading) } ul.copies { @for copy in all { li { (copy.text) } } } } }
}
