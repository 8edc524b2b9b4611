//! The choice of an office and of a time. A first visit, a case's visit and a move share the page of times.

use super::{Choices, Guest, address, explain, frame, moment, service_name};
use crate::{
    prelude::*,
    ui::site::{language_field, link},
};
use jiff::civil::Date;

/// The maximum number of times on a page. An office with shorter slots shows every second or third one.
const TIMES_MAX: usize = 150;

/// `GET /public/book?service=CODE[&office=CODE][&day=DATE]`.
pub async fn show(Guest(visit): Guest, Query(query): Query<Choices>) -> PageResult {
    // A receipt is never taken from an address.
    let choices = Choices { number: String::new(), code: String::new(), phone: String::new(), ..query };
    if choices.service.is_empty() {
        return Ok(Redirect::to(&link(visit.l, "/public/services", &[])).into_response());
    }
    let page = if choices.office.is_empty() {
        offices(&visit, &choices).await
    } else {
        times(&visit, &choices, "").await
    };
    Ok(page?.into_response())
}

/// `POST /status/times`: the times for a visit about a case.
pub async fn for_case(Guest(visit): Guest, Form(choices): Form<Choices>) -> PageResult<Html> {
    times(&visit, &choices, "").await
}

pub async fn for_move(
    Guest(visit): Guest,
    Path(link): Path<String>,
    Query(query): Query<Choices>,
) -> PageResult<Html> {
    times(&visit, &Choices { link, day: query.day, ..Choices::default() }, "").await
}

async fn offices(visit: &Visit, choices: &Choices) -> PageResult<Html> {
    let (l, service) = (visit.l, choices.service.as_str());
    let asked = v1::ListAppointmentOfficesRequest { service: service.to_owned(), find: choices.find.clone() };
    let found = visit.call(asked).await.map_err(explain)?;
    let title = l.t("В каком офисе вам удобно?", "Which office suits you?");
    let content = html! {
        h1 { (title) }
        p.lead { (service_name(l, found.service_name.as_ref())) }
        @if found.truncated || !choices.find.is_empty() {
            form.panel action="/public/book" {
                (choices.subject_fields()) (language_field(l))
                (field(Field {
                    name: "find", label: l.t("Город или улица", "Town or street"), value: &choices.find, kind: "search",
                    hint: if found.truncated { l.t("Здесь показаны не все офисы", "Not all offices are shown here") } else { "" },
                    ..Field::default()
                }))
                button.second { (l.t("Найти офис", "Find an office")) }
            }
        }
        @if found.offices.is_empty() {
            (empty_message(l.t("Мы не нашли офисов с этой услугой.", "We found no office with this service.")))
        } @else {
            ul.entries { @for office in &found.offices {
                li.entry data-office=(office.code) {
                    div {
                        h2 { (office.name) }
                        p { (office.address) }
                        @if office.nearest_slot.is_some() {
                            p { (l.t("Ближайшее время: ", "Earliest time: ")) strong { (moment(l, office.nearest_slot.as_ref(), office.utc_offset_minutes)) } }
                        } @else { p { (no_time(l)) } }
                    }
                    @if office.nearest_slot.is_some() {
                        a.button href=(link(l, "/public/book", &[("service", service), ("office", office.code.as_str())])) {
                            (l.t("Выбрать время", "Choose a time")) span.unseen { ": " (office.name) }
                        }
                    }
                }
            } }
        }
    };
    Ok(frame(l, title, content))
}

const fn no_time(l: Language) -> &'static str {
    l.t(
        "Свободного времени нет. Можно прийти без записи и взять талон.",
        "There is no free time. You can come without a booking and take a ticket.",
    )
}

pub(super) const fn time_gone(l: Language) -> &'static str {
    l.t(
        "К сожалению, это время уже недоступно. Пожалуйста, выберите другое.",
        "Unfortunately, this time is no longer free. Please choose another.",
    )
}

pub(super) async fn free_times(
    visit: &Visit,
    choices: &Choices,
) -> PageResult<v1::ListAppointmentTimesResponse> {
    let day = choices.day.parse::<Date>().map(|day| day.to_string()).unwrap_or_default();
    visit.call(v1::ListAppointmentTimesRequest { subject: choices.subject(), day }).await.map_err(explain)
}

/// Renders the free days and one day's times. `warning` says why the visitor is back here, and may be empty.
pub(super) async fn times(visit: &Visit, choices: &Choices, warning: &str) -> PageResult<Html> {
    Ok(times_page(visit.l, choices, &free_times(visit, choices).await?, warning))
}

pub(super) fn times_page(
    l: Language,
    choices: &Choices,
    free: &v1::ListAppointmentTimesResponse,
    warning: &str,
) -> Html {
    let office = free.office.clone().unwrap_or_default();
    let is_move = !choices.link.is_empty();
    let (days_method, days_action, action) = if is_move {
        (
            "get",
            address(Language::Russian, &choices.link, "/move", &[]),
            address(l, &choices.link, "/move", &[]),
        )
    } else if !choices.is_for_case() {
        ("get", "/public/book".to_owned(), link(l, "/public/book/check", &[]))
    } else if free.level_low {
        ("post", "/status/times".to_owned(), "/status/book".to_owned())
    } else {
        ("post", "/status/times".to_owned(), link(l, "/public/book/check", &[]))
    };
    let title = if is_move {
        l.t("На какое время перенести?", "Which time instead?")
    } else {
        l.t("Когда вам удобно?", "When does it suit you?")
    };
    let content = html! {
        h1 { (title) }
        @if !warning.is_empty() { (note(l, false, warning)) }
        p.lead { (service_name(l, free.service_name.as_ref())) }
        p { strong { (office.name) } br; (office.address) }
        @if is_move { p #new-code { (l.t("После переноса вы получите новый код записи.", "After the move, you will get a new booking code.")) } }
        @if let Ok(day) = free.day.parse::<Date>() {
            form.days method=(days_method) action=(days_action) aria-label=(l.t("День", "Day")) {
                (choices.subject_fields()) (language_field(l))
                @for date in free.days.iter().filter_map(|text| text.parse::<Date>().ok()) {
                    button.second[date != day] name="day" value=(date) aria-current=[(date == day).then_some("date")] {
                        small { (weekday(l, date)) } " " (date.strftime("%d.%m"))
                    }
                }
            }
            @if skips_days(&free.days) {
                p #skipped { small { (l.t("Нерабочие, праздничные и полностью занятые дни не показаны.", "Days off, holidays and fully booked days are not shown.")) } }
            }
            form.times method="post" action=(action) {
                (request()) (choices.subject_fields())
                input type="hidden" name="day" value=(day);
                @if free.confirms_phone && !is_move {
                    // Enter in the field would otherwise press the first time.
                    button hidden disabled {}
                    (phone_field(l, choices))
                }
                h2 { (okno_text::capitalised(&time::long_day(day, l))) }
                section.slots { @for slot in free.slots.iter().step_by(free.slots.len().div_ceil(TIMES_MAX).max(1)) {
                    button.second name="slot" value=(slot.seconds) { (time::clock(Some(slot), office.utc_offset_minutes)) }
                } }
            }
        } @else { (empty_message(no_time(l))) }
        @if choices.is_for_case() {
            form.more method="post" action="/status" { (choices.subject_fields()) button.second { (l.t("Назад к делу", "Back to the case")) } }
        } @else if is_move {
            div.more { a.button.second href=(address(l, &choices.link, "", &[])) { (l.t("Оставить как есть", "Leave it as it is")) } }
        } @else {
            div.more { a.button.second href=(link(l, "/public/book", &[("service", choices.service.as_str())])) { (l.t("Выбрать другой офис", "Choose another office")) } }
        }
    };
    frame(l, title, content)
}

fn phone_field(l: Language, choices: &Choices) -> Html {
    let optional = choices.is_for_case();
    field(Field {
        name: "phone",
        label: if optional {
            l.t("Мобильный телефон, если нужно напоминание", "Mobile number, if you want a reminder")
        } else {
            l.t("Ваш мобильный телефон", "Your mobile number")
        },
        hint: l.t(
            "Пришлём код и напоминание. После дня приёма номер удаляется.",
            "We will send a code and a reminder. The number is deleted after the day of the visit.",
        ),
        value: &choices.phone,
        kind: "tel",
        autocomplete: "tel",
        required: !optional,
        ..Field::default()
    })
}

/// Returns true if some day between the first and the last of these is missing.
fn skips_days(days: &[String]) -> bool {
    let dates: Vec<Date> = days.iter().filter_map(|day| day.parse().ok()).collect();
    dates.iter().zip(dates.iter().skip(1)).any(|(day, next)| day.tomorrow().ok() != Some(*next))
}

fn weekday(l: Language, date: Date) -> String {
    const DAYS: [&str; 7] = ["пн", "вт", "ср", "чт", "пт", "сб", "вс"];
    match l {
        Language::Russian => {
            DAYS[usize::from(date.weekday().to_monday_zero_offset().unsigned_abs())].to_owned()
        }
        Language::English => date.strftime("%a").to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn page(link: &str, days: [&str; 2]) -> String {
        let free = v1::ListAppointmentTimesResponse {
            days: days.map(str::to_owned).into(),
            day: days[0].to_owned(),
            ..Default::default()
        };
        times_page(Language::Russian, &Choices { link: link.to_owned(), ..Choices::default() }, &free, "")
            .into_string()
    }

    #[test]
    fn the_page_of_times_explains_missing_days_and_a_new_code() {
        let (first, moved) =
            (page("", ["2026-12-29", "2026-12-30"]), page("secret", ["2026-12-30", "2027-01-09"]));
        assert!(first.contains("<h2>Вторник, 29 декабря</h2>"), "{first}");
        for words in ["праздничные", "новый код"] {
            assert!(moved.contains(words) && !first.contains(words), "{words}");
        }
    }
}
