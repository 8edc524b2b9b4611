//! The site's first page and its statistics, and what its pages share.

use super::{
    month_name, months, offices,
    services::{self, Catalogue, Filter},
};
use crate::{
    prelude::*,
    service_search::icon,
    ui::site::{self, Paged, language_field, link},
};
use jiff::civil::Date;

/// The numbers of services and offices that the first page names.
const HOME_SERVICES: usize = 4;
const HOME_OFFICES: usize = 3;
/// The number of offices on one page of statistics.
const ROWS_PER_PAGE: usize = 40;

pub fn text(l: Language, text: Option<&v1::Text>) -> &str {
    text.map_or("", |text| if l == Language::English && !text.en.is_empty() { &text.en } else { &text.ru })
}

pub fn frame(l: Language, title: &str, content: Html) -> Html {
    site::page(l, title, "public", content)
}

/// Renders the link to the JSON file with a page's data.
pub fn data_link(l: Language, file: &str, month: &str) -> Html {
    let address = link(Language::Russian, &format!("/public/data/{file}"), &[("month", month)]);
    html! { p.data { a href=(address) target="_blank" { (l.t("Эти сведения для программ (JSON)", "This data as JSON")) } } }
}

pub fn home(l: Language, catalogue: Catalogue<'_>, all: &[v1::PublishedOffice]) -> Html {
    let title = l.t("Все документы — в\u{a0}одном окне", "All your documents at one window");
    let shortcuts = [
        (
            link(l, services::PATH, &[]),
            "booking",
            l.t("Записаться на приём", "Book a visit"),
            l.t("Выберите услугу и время", "Choose a service and a time"),
        ),
        (
            link(l, "/status", &[]),
            "status",
            l.t("Проверить готовность", "Check your case"),
            l.t("По номеру и коду с расписки", "By the receipt's number and code"),
        ),
        (
            link(l, offices::PATH, &[]),
            "place",
            l.t("Найти ближайший офис", "Find the nearest office"),
            l.t("Адреса, часы работы, очереди", "Addresses, hours and queues"),
        ),
    ];
    let content = html! {
        section.hero {
            h1 { (title) }
            p.lead { (l.t("Узнайте, что взять с собой, и запишитесь на удобное время.", "Learn what to bring, and book a time that suits you.")) }
            (services::finder(l, Filter::default()))
            (services::popular(l, catalogue, HOME_SERVICES))
        }
        ul.shortcuts { @for (address, picture, words, more) in shortcuts {
            li { a href=(address) { (icon(picture)) span { (words) " " small { (more) } } } }
        } }
        @if !catalogue.services.is_empty() {
            h2 { (l.t("Жизненные ситуации", "Life situations")) }
            (catalogue.situations(l))
        }
        h2 { (l.t("Наши офисы", "Our offices")) }
        @if all.len() > HOME_OFFICES { (offices::finder(l, "")) }
        (offices::cards(l, all.iter().take(HOME_OFFICES).map(|office| (office, None))))
        @if all.len() > HOME_OFFICES {
            p.data { a href=(link(l, offices::PATH, &[])) { (l.t("Все офисы: ", "All offices: ")) (all.len()) } }
        }
    };
    frame(l, title, content)
}

/// Names a month, as in `декабрь 2026 года`.
fn month_label(l: Language, month: Date) -> String {
    const MONTHS: [&str; 12] = [
        "январь",
        "февраль",
        "март",
        "апрель",
        "май",
        "июнь",
        "июль",
        "август",
        "сентябрь",
        "октябрь",
        "ноябрь",
        "декабрь",
    ];
    match l {
        Language::Russian => {
            format!("{} {} года", MONTHS[usize::from(month.month().unsigned_abs()) - 1], month.year())
        }
        Language::English => month.strftime("%B %Y").to_string(),
    }
}

pub fn statistics(l: Language, month: Date, rows: &[v1::PublishedFigures], page: &str) -> Html {
    let all: Vec<_> = months().map(|month| (month_name(month), month_label(l, month))).collect();
    let value = |figure: &v1::PublishedFigure| {
        figure.value.map_or("—".to_owned(), |value| value.to_string().replace('.', l.t(",", ".")))
    };
    let (name, region) = (month_name(month), rows.first().map_or(&[][..], |row| &row.figures));
    let paged = Paged::of(rows.get(1..).unwrap_or_default(), ROWS_PER_PAGE, page);
    let title = format!("{} {}", l.t("МФЦ в цифрах за", "The centres in numbers,"), month_label(l, month));
    let content = html! {
        h1 { (title) }
        form.inline method="get" action="/public/figures" {
            (language_field(l))
            (choice("month", l.t("Месяц", "Month"), &name, all.iter().map(|(name, words)| (name.as_str(), words.as_str()))))
            button.second { (l.t("Показать", "Show")) }
        }
        dl.cards { @for figure in region { div data-figure=(figure.code) { dt { (text(l, figure.name.as_ref())) } dd { (value(figure)) } } } }
        h2 #by-office { (l.t("По офисам", "By office")) }
        div.wide tabindex="0" role="region" aria-labelledby="by-office" { table.figures {
            thead { tr { th { (l.t("Офис", "Office")) } @for figure in region { th.number { (text(l, figure.name.as_ref())) } } } }
            tbody { @for row in paged.items { tr {
                th scope="row" { (row.name) } @for figure in &row.figures { td.number { (value(figure)) } }
            } } }
        } }
        (paged.links(l, "/public/figures", &[("month", name.as_str())]))
        (data_link(l, "figures.json", &name))
    };
    frame(l, &title, content)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::service_search::ServiceIndex;

    /// The limit of a page's own markup before compression.
    const PAGE_BYTES_MAX: usize = 50_000;

    #[test]
    fn the_heading_of_statistics_names_the_month() {
        let page = statistics(Language::Russian, jiff::civil::date(2026, 12, 1), &[], "").into_string();
        assert!(page.contains("<h1>МФЦ в цифрах за декабрь 2026 года</h1>"), "{page}");
    }

    #[test]
    fn pages_of_a_large_region_stay_small() {
        let l = Language::Russian;
        let words = |count: usize| {
            Some(v1::Text { ru: "выдача справки ".repeat(count), en: String::new() })
        };
        let service = |n: u32| v1::Service {
            code: format!("authority.service-{n}"),
            name: words(60),
            parent: if n == 0 { String::new() } else { "authority.service-0".to_owned() },
            ..Default::default()
        };
        let office = |n: u32| v1::PublishedOffice {
            code: format!("office-{n}"),
            name: format!("Отдел № {n} многофункционального центра Вымышленного городского округа"),
            address: format!("Вымышленная область, г. Вымышленск, ул. Примерная, {n}"),
            phone: "+7 000 000-00-00".into(),
            coordinates: format!("55.{n}, 86.{n}"),
            nearest_slot: Some(prost_types::Timestamp::default()),
            ..Default::default()
        };
        let figure = v1::PublishedFigure { value: Some(12_345.6), ..Default::default() };
        let row =
            v1::PublishedFigures { name: office(0).name, figures: vec![figure; 8], ..Default::default() };
        let (all, places): (Vec<_>, Vec<_>) =
            ((0..1_000).map(service).collect(), (0..200).map(office).collect());
        let index = ServiceIndex::of_services(&all);
        let catalogue = Catalogue { services: &all, index: &index };
        let last = services::list(l, catalogue, Filter::default(), "40");
        assert!(last.clone().into_string().contains("/public/book?service=authority.service-999"));
        for page in [
            last,
            home(l, catalogue, &places),
            services::list(l, catalogue, Filter { query: "справка", ..Filter::default() }, ""),
            services::one(l, &all, &all[0], "", &[], &[]),
            offices::list(l, &places, "9"),
            offices::nearby(l, &places, "Вымышленск", None),
            statistics(l, jiff::civil::date(2026, 12, 1), &vec![row; 201], ""),
        ] {
            let page = page.into_string();
            assert!(page.len() <= PAGE_BYTES_MAX, "{} bytes: {page}", page.len());
        }
    }
}
