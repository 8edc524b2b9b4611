//! The security officer's pages about personal data: people's requests, holds, erasure, acts and retention terms.

mod erased;
mod record;
mod requests;
mod terms;

use super::prints;
use crate::prelude::*;

/// The number of rows on a page.
const PAGE: u32 = 20;

const TABS: [(&str, &str, &str); 6] = [
    ("/privacy", "Обращения", "Requests"),
    ("/privacy/record", "Уничтожить или удержать", "Erase or hold"),
    ("/privacy/holds", "Удержания", "Holds"),
    ("/privacy/erased", "Уничтоженное и акты", "Erased records and acts"),
    ("/privacy/terms", "Сроки хранения", "Retention terms"),
    ("/privacy/operator", "Оператор", "Operator"),
];

pub fn routes() -> Pages {
    Pages::new()
        .route("/privacy", SECURITY, get(requests::list))
        .route("/privacy/new", SECURITY, get_post(requests::begin, requests::find))
        .route("/privacy/requests", SECURITY, post(requests::register))
        .route("/privacy/requests/{id}", SECURITY, get(requests::show))
        .route("/privacy/requests/{id}/extend", SECURITY, post(requests::extend))
        .route("/privacy/requests/{id}/close", SECURITY, post(requests::close))
        .route("/privacy/requests/{id}/answer", SECURITY, get(requests::answer))
        .route("/privacy/requests/{id}/answer.json", SECURITY, get(requests::answer_json))
        .route("/privacy/record", SECURITY, get(record::show))
        .route("/privacy/record/hold", SECURITY, post(record::hold))
        .route("/privacy/record/erase", SECURITY, post(record::erase))
        .route("/privacy/holds", SECURITY, get(record::holds))
        .route("/privacy/erased", SECURITY, get(erased::list))
        .route("/privacy/erased/act", SECURITY, get(erased::act))
        .route("/privacy/erased/extract", SECURITY, get(erased::extract))
        .route("/privacy/terms", SECURITY, get_post(terms::show, terms::save))
        .route("/privacy/operator", SECURITY, get_post(terms::operator, terms::save_operator))
}

/// Checks the role, and returns the region's UTC offset in minutes.
async fn enter(signed: &SignedIn) -> PageResult<i32> {
    super::names::region_offset(&signed.visit).await
}

/// Renders a page under the tab at `path`. An empty `title` stands for the tab's.
fn frame(signed: &SignedIn, path: &str, title: &str, content: Html) -> Html {
    let l = signed.l;
    let tab = TABS.iter().find(|tab| tab.0 == path && title.is_empty());
    let title = tab.map_or(title, |(_, russian, english)| l.t(russian, english));
    let content = html! {
        h1 { (title) }
        nav.tabs.unprinted aria-label=(l.t("Персональные данные", "Personal data")) {
            @for (own, russian, english) in TABS { a href=(own) aria-current=[(own == path).then_some("page")] { (l.t(russian, english)) } }
        }
        (content)
    };
    page::full(signed, title, content)
}

/// Renders a page that shows a sheet for printing, with a warning if the sheet cannot name the operator.
async fn printable(signed: &SignedIn, title: &str, sheet: &str, back: &str) -> PageResult<Html> {
    let l = signed.l;
    let settings = signed.call(v1::GetPrivacyPolicyRequest::default()).await?.settings.unwrap_or_default();
    let warning = l.t(
        "В документе нет наименования или адреса оператора. Заполните вкладку «Оператор» и откройте его снова.",
        "The document lacks the operator's name or address. Fill in the tab Operator, and open it again.",
    );
    let content = html! {
        h1.unseen { (title) }
        @if settings.operator_name.is_empty() || settings.operator_address.is_empty() {
            div.unprinted #no-operator { (note(l, false, warning)) }
        }
        p.after.unprinted { (prints::button(l.t("Напечатать", "Print"))) " " a #back href=(back) { (l.t("Назад", "Back")) } }
        (prints::sheet(l, sheet, false))
    };
    Ok(page::full(signed, title, content))
}

/// Renders the text field `name` with the value that `form` has for it.
fn input(form: &Posted, name: &str, label: &str, hint: &str) -> Html {
    field(Field { name, label, hint, value: form.get(name), ..Field::default() })
}

fn hidden(name: &str, value: &str) -> Html {
    html! { input type="hidden" name=(name) value=(value); }
}

/// Renders a box that must be ticked before its form can be sent.
fn confirmation(name: &str, text: &str) -> Html {
    html! { label { input #(name) type="checkbox" name=(name) value="1" required; (text) } }
}

fn record_label(l: Language, record: &v1::PrivacyRecord) -> String {
    let (kind, number) = match record.kind.as_str() {
        "case" => (l.t("Дело", "Case"), labels::number(&record.number)),
        "complaint" => (l.t("Жалоба", "Complaint"), record.number.clone()),
        _ => (l.t("Запись реестра", "Register entry"), record.number.clone()),
    };
    format!(
        "{kind} {}",
        if record.number.is_empty() { l.t("без номера", "without a number") } else { &number }
    )
}

/// Renders a link to a record's page. `reason` prefills the reason of its erasure.
fn record_link(l: Language, record: &v1::PrivacyRecord, reason: &str) -> Html {
    let url = url_with("/privacy/record", &[("record", &record.record), ("reason", reason)]);
    html! { a href=(url) { (record_label(l, record)) } }
}

fn record_state(l: Language, record: &v1::PrivacyRecord, offset: i32) -> Html {
    html! {
        @if let Some(erasure) = &record.erasure {
            span.tag { (l.t("уничтожено ", "erased ")) (time::date(erasure.erased_at.as_ref(), offset)) } " "
            @if erasure.ground == "restore" { (l.t("повторно после восстановления; ", "again after a restore; ")) }
            (if erasure.ground == "term" { l.t("истёк срок хранения", "the retention term was over") } else { &erasure.reason })
        } @else {
            (if record.open { l.t("в работе", "open") } else { l.t("хранится", "kept") })
            @if record.blocked { " " (Tag::Late.of(l.t("блокировано", "blocked"))) }
            @if record.consent_withdrawn { " " (Tag::Plain.of(l.t("согласие отозвано", "consent withdrawn"))) }
            @if let Some(hold) = &record.hold { " " (Tag::Late.of(l.t("удержание", "on hold"))) " " (super::names::clipped(&hold.reason, 80)) }
        }
    }
}

fn records_table(l: Language, records: &[v1::PrivacyRecord], offset: i32) -> Html {
    html! {
        @if records.is_empty() { (empty_message(l.t("Таких записей нет.", "There are no such records."))) } @else {
            table #records {
                (columns(l, &[
                    Column::Text("Запись", "Record"), Column::Text("Услуга или реестр", "Service or register"), Column::Text("Состояние", "State"),
                ]))
                tbody { @for one in records { tr {
                    th scope="row" { (record_link(l, one, "")) }
                    td { (super::names::clipped(&one.subject, 60)) } td { (record_state(l, one, offset)) }
                } } }
            }
        }
    }
}
