//! Renders the public data as HTML pages, designed primarily for phones.

use super::{month_name, months};
use crate::{
    screens::url_with,
    ui::{
        Language, counted, page,
        parts::{choice, empty_message},
        time,
    },
};
use jiff::{ToSpan, civil::Date};
use maud::{Markup, html};
use okno_client::v1::{self, DayKind, DocumentNeed, DocumentPresentation};

/// The number of days for which an office's opening hours are displayed.
const DAYS: i32 = 7;

/// Formats minutes since midnight as `09:30`.
pub fn clock(minute: u32) -> String {
    format!("{:02}:{:02}", minute / 60, minute % 60)
}

fn link(l: Language, path: &str, month: &str) -> String {
    url_with(path, &[("month", month), ("lang", l.t("", "en"))]).trim_end_matches('?').to_owned()
}

fn text(l: Language, text: Option<&v1::Text>) -> &str {
    text.map_or("", |text| if l == Language::English && !text.en.is_empty() { &text.en } else { &text.ru })
}

/// Wraps content in the layout of the public pages. `(path, month)` is the page's own address, and `file`
/// names the JSON file with the same data.
fn frame(l: Language, (path, month): (&str, &str), title: &str, file: &str, content: Markup) -> Markup {
    let places = [
        ("/public", l.t("Офисы", "Offices")),
        ("/public/services", l.t("Услуги", "Services")),
        ("/public/figures", l.t("Цифры", "Numbers")),
    ];
    let content = html! {
        nav.tabs aria-label=(l.t("Разделы", "Sections")) {
            @for (own, words) in places { a href=(link(l, own, "")) aria-current=[(own == path).then_some("page")] { (words) } }
            a href="/status" { (l.t("Моё дело", "My case")) }
            a href=(link(l.other(), path, month)) lang=(l.other().tag()) { (l.t("English", "По-русски")) }
        }
        h1 { (title) }
        (content)
        p.data { a href=(link(Language::Russian, &format!("/public/data/{file}"), month)) target="_blank" { (l.t("Эти сведения для программ (JSON)", "The same for programs (JSON)")) } }
    };
    let lost = l.t("Нет связи. Страница продолжит сама.", "No connection. The page goes on by itself.");
    page::visitors(l, title, "public", None, lost, content)
}

pub fn offices(l: Language, offices: &[v1::PublishedOffice]) -> Markup {
    let content = html! {
        @if offices.is_empty() { (empty_message(l.t("Офисов пока нет", "There are no offices yet"))) }
        div.offices { @for one in offices { (office(l, one)) } }
    };
    frame(
        l,
        ("/public", ""),
        l.t("Офисы МФЦ: часы работы и очереди", "Offices: hours and queues"),
        "offices.json",
        content,
    )
}

fn office(l: Language, office: &v1::PublishedOffice) -> Markup {
    let now = time::now(office.utc_offset_minutes);
    let hours = |day: Date| office.days.iter().find(|open| open.day == day.to_string());
    let minute = u32::from(now.hour().unsigned_abs()) * 60 + u32::from(now.minute().unsigned_abs());
    let open = |day: &v1::OpenDay| (day.opens_minute..day.closes_minute).contains(&minute);
    let closed = office.has_hours && !hours(now.date()).is_some_and(open);
    let minutes = l.t(" мин", " min");
    html! {
        section.panel data-office=(office.code) {
            h2 { (office.name) }
            p { (office.address) }
            p.waits {
                @if office.waiting == 0 { (if closed { l.t("Закрыто", "Closed") } else { l.t("Никто не ждёт", "Nobody waits") }) } @else {
                    (l.t("В очереди: ", "In the queue: ")) (office.waiting)
                    (l.t(", дольше всех ждут ", "; the longest wait is ")) (office.longest_wait_minutes) (minutes)
                }
                " " small { (l.t("на ", "at ")) (now.strftime("%H:%M")) }
            }
            @if let Some(recent) = office.recent_wait_minutes {
                p { (l.t("За последний час ждали в среднем ", "In the last hour the mean wait was ")) (recent) (minutes) }
            }
            @if office.has_hours {
                dl { @for day in (0..DAYS).map(|ahead| now.date().saturating_add(ahead.days())) {
                    dt { (time::long_day(day, l)) }
                    dd { @match hours(day) {
                        Some(open) => { (clock(open.opens_minute)) "–" (clock(open.closes_minute)) }
                        None => (l.t("закрыто", "closed")),
                    } }
                } }
            } @else { p { small { (l.t("Часы работы не указаны", "Its hours are not stated")) } } }
        }
    }
}

fn days(l: Language, term: &v1::Term) -> String {
    match (l, term.kind() == DayKind::Working) {
        (Language::Russian, true) => {
            counted(term.days.into(), ["рабочий день", "рабочих дня", "рабочих дней"])
        }
        (Language::Russian, false) => counted(term.days.into(), ["день", "дня", "дней"]),
        (Language::English, working) => {
            format!(
                "{}{} day{}",
                term.days,
                if working { " working" } else { "" },
                if term.days == 1 { "" } else { "s" }
            )
        }
    }
}

fn term(l: Language, service: &v1::Service) -> Markup {
    html! {
        @if let Some(execution) = &service.execution {
            @if execution.days == 0 { (l.t("в день обращения", "on the same day")) } @else { (days(l, execution)) }
        }
        @if let Some(delivery) = service.delivery.as_ref().filter(|delivery| delivery.days > 0) {
            (l.t(" и ", " and ")) (days(l, delivery)) (l.t(" на доставку", " for delivery"))
        }
        @if !service.term_verified { " " small { (l.t("(уточните в офисе)", "(ask at the office)")) } }
    }
}

pub fn services(l: Language, services: &[v1::Service]) -> Markup {
    let mut services: Vec<_> = services.iter().collect();
    services.sort_by_key(|service| text(l, service.name.as_ref()));
    let content = html! {
        div.field {
            label for="narrow" { (l.t("Найти услугу", "Find a service")) }
            input #narrow type="search" data-narrow="#services" autocomplete="off";
        }
        table {
            thead { tr { th { (l.t("Услуга", "Service")) } th { (l.t("Срок", "Term")) } } }
            tbody #services { @for service in services { tr {
                td { a href=(link(l, &format!("/public/services/{}", service.code), "")) { (text(l, service.name.as_ref())) } }
                td { (term(l, service)) }
            } } }
        }
    };
    frame(l, ("/public/services", ""), l.t("Услуги МФЦ", "Services"), "services.json", content)
}

pub fn service(l: Language, service: &v1::Service) -> Markup {
    let needs = [
        (DocumentNeed::Required, l.t("Возьмите с собой", "Bring")),
        (DocumentNeed::WhenApplies, l.t("Если относится к вам", "If it applies to you")),
        (
            DocumentNeed::Interagency,
            l.t("Можно не приносить: мы запросим сами", "You need not bring: we ask for it"),
        ),
    ];
    let form = |document: &v1::DocumentKind| match document.presentation() {
        DocumentPresentation::Original => l.t("оригинал", "original"),
        DocumentPresentation::Copy => l.t("копия", "copy"),
        DocumentPresentation::OriginalAndCopy => l.t("оригинал и копия", "original and copy"),
        DocumentPresentation::Any | DocumentPresentation::Unspecified => {
            l.t("оригинал или копия", "original or copy")
        }
    };
    let content = html! {
        dl.panel.terms {
            dt { (l.t("Срок", "Term")) } dd { (term(l, service)) }
            dt { (l.t("Решает", "Decided by")) } dd { (text(l, service.authority.as_ref().and_then(|one| one.name.as_ref()))) }
            @if let Some(kept) = service.storage.as_ref().and_then(|storage| storage.term.as_ref()) {
                dt { (l.t("Храним результат", "The result is kept")) } dd { (days(l, kept)) }
            }
            @if let Some(source) = &service.source { dt { (l.t("Основание", "Act")) } dd lang="ru" { (source.act) } }
        }
        @for (need, words) in needs {
            @let own: Vec<_> = service.documents.iter().filter(|document| document.need() == need).collect();
            @if !own.is_empty() {
                section.panel {
                    h2 { (words) }
                    ul { @for document in own { li { (text(l, document.name.as_ref())) " " small { "(" (form(document)) ")" } } } }
                }
            }
        }
    };
    let path = format!("/public/services/{}", service.code);
    frame(l, (&path, ""), text(l, service.name.as_ref()), "services.json", content)
}

pub fn statistics(l: Language, month: Date, rows: &[v1::PublishedFigures]) -> Markup {
    let month_label = |month: Date| month.strftime("%m.%Y").to_string();
    let all: Vec<_> = months().map(|month| (month_name(month), month_label(month))).collect();
    let value = |figure: &v1::PublishedFigure| {
        figure.value.map_or("—".to_owned(), |value| value.to_string().replace('.', l.t(",", ".")))
    };
    let (name, region) = (month_name(month), rows.first().map_or(&[][..], |row| &row.figures));
    let content = html! {
        form.inline method="get" action="/public/figures" {
            @if l == Language::English { input type="hidden" name="lang" value="en"; }
            (choice("month", l.t("Месяц", "Month"), &name, all.iter().map(|(name, words)| (name.as_str(), words.as_str()))))
            button.second { (l.t("Показать", "Show")) }
        }
        dl.cards { @for figure in region { div data-figure=(figure.code) { dt { (text(l, figure.name.as_ref())) } dd { (value(figure)) } } } }
        h2 #by-office { (l.t("По офисам", "By office")) }
        div.wide tabindex="0" role="region" aria-labelledby="by-office" { table.figures {
            thead { tr { th { (l.t("Офис", "Office")) } @for figure in region { th.number { (text(l, figure.name.as_ref())) } } } }
            tbody { @for row in rows.iter().skip(1) { tr {
                th scope="row" { (row.name) } @for figure in &row.figures { td.number { (value(figure)) } }
            } } }
        } }
    };
    let title = format!("{} {}", l.t("МФЦ в цифрах за", "The centres in numbers,"), month_label(month));
    frame(l, ("/public/figures", &name), &title, "figures.json", content)
}
