//! The pages of offices: the list, the nearest ones, and one office.

use super::{
    geo::{self, Point},
    pages::{data_link, frame},
};
use crate::{
    prelude::*,
    service_search::icon,
    ui::{
        hours::{self, clock},
        site::{Paged, link, telephone},
    },
};

pub const PATH: &str = "/public/offices";
/// The number of offices on one page, and among the nearest.
const PAGE_SIZE: usize = 12;
/// The maximum length of a typed place.
pub const PLACE_CHARS_MAX: usize = 200;

pub fn list(l: Language, offices: &[v1::PublishedOffice], page: &str) -> Html {
    with_finder(l, "", all(l, offices, page))
}

fn all(l: Language, offices: &[v1::PublishedOffice], page: &str) -> Html {
    let mut offices: Vec<_> = offices.iter().collect();
    offices.sort_by(|one, other| one.name.cmp(&other.name));
    let paged = Paged::of(&offices, PAGE_SIZE, page);
    html! {
        h2 { (l.t("Все офисы", "All offices")) }
        (cards(l, paged.items.iter().map(|office| (*office, None))))
        (paged.links(l, PATH, &[]))
    }
}

/// Renders the offices near a position, or else near a typed place.
pub fn nearby(l: Language, offices: &[v1::PublishedOffice], place: &str, position: Option<Point>) -> Html {
    let found: Vec<_> = match position {
        Some(from) => {
            geo::nearest(offices, from).into_iter().map(|(office, km)| (office, Some(km))).collect()
        }
        None => geo::around(offices, place).into_iter().map(|office| (office, None)).collect(),
    };
    let found = html! {
        @if found.is_empty() {
            (note(l, false, l.t(
                "В адресах наших офисов такого места нет. Укажите только город или посёлок либо выберите офис из списка ниже.",
                "No office has this place in its address. Give only the town, or choose an office from the list below.",
            )))
            (all(l, offices, ""))
        } @else {
            h2 { (l.t("Ближайшие офисы", "The nearest offices")) }
            (cards(l, found.iter().copied().take(PAGE_SIZE)))
            p.data { a href=(link(l, PATH, &[])) { (l.t("Показать все офисы", "Show all offices")) } }
        }
    };
    with_finder(l, place, found)
}

fn with_finder(l: Language, place: &str, found: Html) -> Html {
    let title = l.t("Офисы МФЦ", "Offices");
    let content = html! {
        h1 { (title) }
        p.lead { (l.t("Адреса, часы работы и очереди прямо сейчас.", "Addresses, opening hours and the queues right now.")) }
        (finder(l, place))
        (found)
        (data_link(l, "offices.json", ""))
        p { a href="/public/data/offices.geojson" target="_blank" { (l.t("Офисы для геоинформационных систем (GeoJSON)", "Offices for maps (GeoJSON)")) } }
    };
    frame(l, title, content)
}

/// Renders the form that finds the nearest offices. It is posted, so a visitor's place stays out of URLs and logs.
pub fn finder(l: Language, place: &str) -> Html {
    let failed = l.t(
        "Не удалось определить, где вы находитесь. Пожалуйста, введите город или улицу.",
        "Your position is not available. Please type a town or a street.",
    );
    html! {
        form.finder method="post" action=(link(l, PATH, &[])) {
            label for="place" { (l.t("Ваш город или улица", "Your town or street")) }
            input #place name="place" type="search" value=(place) maxlength=(PLACE_CHARS_MAX) autocomplete="off";
            input type="hidden" name="position";
            button { (l.t("Найти офис", "Find an office")) }
            button.second type="button" data-locate=(failed) { (l.t("Рядом со мной", "Near me")) }
            small role="status" {}
        }
    }
}

/// Renders offices as cards, each with its distance in kilometres if that is known.
pub fn cards<'a>(l: Language, offices: impl Iterator<Item = (&'a v1::PublishedOffice, Option<f64>)>) -> Html {
    let offices: Vec<_> = offices.collect();
    html! {
        @if offices.is_empty() { (empty_message(l.t("Офисов пока нет", "There are no offices yet"))) } @else {
            ul.entries.offices { @for (office, km) in offices {
                li.entry data-office=(office.code) {
                    div {
                        h3 { a href=(link(l, &format!("{PATH}/{}", office.code), &[])) { (office.name) } }
                        (opening(l, office))
                        @if let Some(km) = km {
                            span.pill { (format!("{km:.1}").replace('.', l.t(",", "."))) (l.t(" км по прямой", " km in a straight line")) }
                        }
                        (particulars(l, office))
                    }
                    (actions(l, office))
                }
            } }
        }
    }
}

/// Returns true if the office is open now, or `None` if it has no hours.
fn is_open(office: &v1::PublishedOffice) -> Option<bool> {
    office.has_hours.then(|| hours::open_until(&office.days, time::now(office.utc_offset_minutes)).is_some())
}

fn opening(l: Language, office: &v1::PublishedOffice) -> Html {
    let now = time::now(office.utc_offset_minutes);
    html! {
        @if hours::is_open_all_day(&office.days, now.date()) {
            span.pill.good { (l.t("Сегодня открыто круглосуточно", "Open 24 hours today")) }
        } @else if let Some(closes) = hours::open_until(&office.days, now) {
            span.pill.good { (l.t("Открыто до ", "Open until ")) (clock(closes)) }
        } @else if office.has_hours {
            span.pill {
                (l.t("Закрыто", "Closed"))
                @if let Some((day, opens)) = hours::next_opening(&office.days, now) {
                    (l.t(". Откроется: ", ". Opens: ")) (hours::near_day(l, day, now.date())) ", " (clock(opens))
                }
            }
        }
    }
}

fn particulars(l: Language, office: &v1::PublishedOffice) -> Html {
    let (offset, minutes) = (office.utc_offset_minutes, l.t("\u{a0}мин", "\u{a0}min"));
    let now = time::now(offset);
    html! {
        p.line { (icon("place")) span { (office.address) } }
        @if !office.phone.is_empty() { p.line { (icon("phone")) span { (telephone(&office.phone)) } } }
        @if office.waiting > 0 || is_open(office) != Some(false) {
            p.line.waits { (icon("status")) span {
                @if office.waiting == 0 { (l.t("Очереди нет", "There is no queue")) } @else { (l.t("В очереди: ", "In the queue: ")) (office.waiting) }
                @if let Some(expected) = office.expected_wait_minutes.filter(|expected| *expected > 0) {
                    (l.t(", ожидание около ", "; the wait is about ")) strong { (expected) (minutes) }
                } @else if office.waiting > 0 && office.longest_wait_minutes > 0 {
                    (l.t(", ждут до ", "; the longest wait is ")) (office.longest_wait_minutes) (minutes)
                }
                " " small { (l.t("(данные на\u{a0}", "(as of\u{a0}")) (now.strftime("%H:%M")) ")" }
            } }
        }
        p.line.slot { (icon("booking")) span {
            @if let Some(slot) = time::local(office.nearest_slot.as_ref(), offset) {
                (l.t("Ближайшая запись: ", "Nearest free time: "))
                strong { (hours::near_day(l, slot.date(), now.date())) ", " (slot.strftime("%H:%M")) }
            } @else { (l.t("Свободного времени для записи нет", "There is no free time to book")) }
        } }
    }
}

fn actions(l: Language, office: &v1::PublishedOffice) -> Html {
    html! {
        p.actions {
            @if office.nearest_slot.is_some() {
                a.button href=(link(l, super::services::PATH, &[("office", office.code.as_str())])) {
                    (l.t("Записаться", "Book a visit")) span.unseen { ": " (office.name) }
                }
            }
            @if let Some(point) = Point::of(office) {
                a href=(point.uri()) { (l.t("Открыть на карте", "Open the map")) span.unseen { ": " (office.name) } }
            }
        }
    }
}

pub fn one(l: Language, office: &v1::PublishedOffice) -> Html {
    let content = html! {
        a.back href=(link(l, PATH, &[])) { "← " (l.t("Все офисы", "All offices")) }
        h1 { (office.name) }
        (opening(l, office))
        div.halves {
            section.panel data-office=(office.code) {
                h2 { (l.t("Как нас найти", "How to find us")) }
                (particulars(l, office))
                @if let Some(recent) = office.recent_wait_minutes {
                    p {
                        (l.t("Среднее ожидание за последний час: ", "The mean wait in the last hour: "))
                        @if recent == 0 { (l.t("меньше минуты", "under a minute")) } @else { (recent) (l.t("\u{a0}мин", "\u{a0}min")) }
                    }
                }
                @if let Some(point) = Point::of(office) {
                    p { small { (l.t("Координаты: ", "Coordinates: ")) (point.latitude) ", " (point.longitude) } }
                }
                (actions(l, office))
            }
            section.panel {
                h2 { (l.t("Часы работы", "Opening hours")) }
                @if office.has_hours { (hours::week(l, &office.days, office.utc_offset_minutes)) } @else {
                    p { (l.t("Пожалуйста, уточните часы работы по телефону.", "Please ask for the hours by telephone.")) }
                }
            }
        }
    };
    frame(l, &office.name, content)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unknown_place_is_followed_by_all_offices() {
        let offices = [v1::PublishedOffice { code: "tikhaya".into(), ..Default::default() }];
        let page = nearby(Language::Russian, &offices, "Нигдеево", None).into_string();
        assert!(page.contains("такого места нет") && page.contains("data-office=\"tikhaya\""), "{page}");
    }

    #[test]
    fn an_empty_office_is_described_in_words() {
        let office = v1::PublishedOffice { recent_wait_minutes: Some(0), ..Default::default() };
        let page = one(Language::Russian, &office).into_string();
        assert!(page.contains("Очереди нет <small>(данные на") && page.contains("меньше минуты"), "{page}");
    }
}
