//! Appointments: who is expected today, who has arrived, and booking on behalf of a phone caller (R-Q1).

use super::{commands::purpose_page, frame, services, ticket};
use crate::{
    prelude::*,
    screens::{names, reception::service},
};
use futures::future::try_join_all;
use jiff::{ToSpan, civil::Date};
use okno_application::typed::Phone;
use okno_client::v1::{BookingHindrance, BookingState, VisitPurpose};
use std::collections::BTreeMap;

/// The number of days ahead that are offered for booking.
const DAYS: i32 = 14;
/// The maximum length of a booking's reference, in characters.
const REFERENCE_MAX: usize = 64;

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
pub struct BookingQuery {
    /// The selected day in ISO 8601. If empty, it is today in the list, or the first day with a free slot
    /// when booking.
    day: String,
    /// The code of the booking that was just made, for the confirmation message.
    booked: String,
    service: String,
    q: String,
}

fn state(l: Language, state: BookingState) -> &'static str {
    match state {
        BookingState::Booked | BookingState::Unspecified => l.t("Ждём", "Expected"),
        BookingState::Cancelled => l.t("Отменена", "Cancelled"),
        BookingState::Came => l.t("Пришёл", "Arrived"),
        BookingState::Lapsed => l.t("Опаздывает", "Late"),
    }
}

/// Returns the label that says why a visit cannot take place as booked.
fn hindered(l: Language, hindrance: BookingHindrance) -> &'static str {
    match hindrance {
        BookingHindrance::Unspecified => "",
        BookingHindrance::Closed => l.t("офис закрыт", "the office is closed"),
        BookingHindrance::ServiceEnded => l.t("услуги больше нет", "the service has ended"),
        BookingHindrance::NoWindow => l.t("нет окна", "no window serves it"),
        BookingHindrance::OfficeRemoved => l.t("офиса больше нет", "the office is gone"),
    }
}

/// Renders the note on «Сегодня» that leads to the first day with visits that cannot take place.
pub async fn hindered_note(signed: &SignedIn, office: &str) -> Html {
    let l = signed.l;
    let request = v1::ListBookingsRequest { office: office.to_owned(), hindered: true, ..Default::default() };
    let (found, unloaded) = optional(signed.call(request).await, l.t("запись на приём", "the appointments"));
    html! {
        (unloaded)
        @if let Some(first) = found.bookings.first().and_then(|first| first.booking.as_ref()) {
            p #to-warn.note { a href=(url_with("/desk/bookings", &[("day", &first.day)])) {
                (l.t("Приёмы, которые не состоятся: ", "Appointments that cannot take place: ")) (found.bookings.len())
                @if !found.next_page_token.is_empty() { "+" }
                (l.t(". Предупредите посетителей", ". Let the visitors know"))
            } }
        }
    }
}

/// Returns a part of a booking's reference as a telephone number that can be dialled.
fn phone_of(part: &str) -> Option<Phone> {
    Phone::parse(part).filter(|phone| phone.international().is_some())
}

/// Returns the parts of a reference as the privacy search splits it.
fn parts(reference: &str) -> impl Iterator<Item = &str> {
    reference.split([',', ';']).map(str::trim).filter(|part| !part.is_empty())
}

/// Renders whom to warn about a booking. Its reference may also be a case number or a portal's own text.
fn contact(l: Language, reference: &str) -> Html {
    html! {
        @for part in parts(reference) { div {
            @match phone_of(part) {
                Some(phone) => { a.phone href={ "tel:" (phone.international().unwrap_or_default()) } { (phone.written()) } }
                None => { (part) }
            }
        } }
        @if parts(reference).all(|part| phone_of(part).is_none()) { div { small { (l.t("телефон не записан", "no telephone on record")) } } }
    }
}

/// Renders, by day, the number of booked visits that cannot take place, so that staff can warn the visitors.
fn to_warn(l: Language, hindered: &[v1::Booking]) -> Html {
    let mut days: BTreeMap<&str, usize> = BTreeMap::new();
    for booking in hindered.iter().filter_map(|booking| booking.booking.as_ref()) {
        *days.entry(&booking.day).or_default() += 1;
    }
    html! {
        @if !days.is_empty() {
            div #to-warn.note {
                p { (l.t("Эти приёмы не состоятся, как записано. Предупредите посетителей; кто всё же придёт, получит талон.", "These visits cannot take place as booked. Let the visitors know; anyone who still comes gets a ticket.")) }
                p { @for (day, count) in days {
                    a href=(url_with("/desk/bookings", &[("day", day)])) { (time::day(day)) ": " (count) } " "
                } }
            }
        }
    }
}

/// `GET /desk/bookings`: lists the appointments of one day.
pub async fn show(signed: SignedIn, Query(query): Query<BookingQuery>) -> PageResult<Html> {
    let l = signed.l;
    let office = signed.office()?;
    let offset = office.utc_offset_minutes;
    let today = time::today(offset);
    let day = if query.day.trim().is_empty() { Some(today) } else { time::parse_date(&query.day) };
    let day =
        day.ok_or_else(|| PageError::new(l, l.t("Нужна дата: ДД.ММ.ГГГГ", "Enter a date: DD.MM.YYYY")))?;
    let of = || (office.code.clone(), day.to_string());
    let mut all = every!(signed.call, ListBookingsRequest { office: of().0, day: of().1 }, bookings);
    all.sort_by_key(|booking| time::millis(booking.slot.as_ref()));
    let hindered =
        every!(signed.call, ListBookingsRequest { office: office.code.clone(), hindered: true }, bookings);
    let services = names::service_titles(&signed.visit).await?;
    let booked = all.iter().find(|one| one.booking.as_ref().is_some_and(|one| one.code == query.booked));
    let content = html! {
        @if let Some(booking) = booked { (note(l, true, &confirmation(l, booking, offset))) }
        (to_warn(l, &hindered))
        div.bar {
            nav.choices aria-label=(l.t("День", "Day")) {
                @for date in days(today) {
                    a href=(url_with("/desk/bookings", &[("day", &date.to_string())])) aria-current=[(date == day).then_some("date")] { (short_date(l, date, today)) }
                }
            }
            form.inline method="get" action="/desk/bookings" {
                (field(Field { name: "day", label: l.t("Дата", "Date"), value: &time::day(&day.to_string()), ..Field::default() }))
                button.second { (l.t("Показать", "Show")) }
            }
            a.button href="/desk/book" { (l.t("Записать посетителя", "Book an appointment")) }
        }
        @if all.is_empty() { (empty_message(l.t("На этот день никто не записан", "Nobody has booked for this day"))) }
        @else { (table(l, &all, &services, day == today, offset)) }
    };
    Ok(frame(&signed, l.t("Запись", "Appointments"), content))
}

/// `GET /desk/booked?day=…&booked=…`: opens the case for which a visitor booked, at its handing out if it is ready.
/// Without such a case, it opens the page for the visit's purpose.
pub async fn open_case(signed: SignedIn, Query(query): Query<BookingQuery>) -> PageResult<Redirect> {
    let office = signed.office()?;
    let all = every!(
        signed.call,
        ListBookingsRequest { office: office.code.clone(), day: query.day.clone() },
        bookings
    );
    let booking =
        all.into_iter().find(|one| one.booking.as_ref().is_some_and(|name| name.code == query.booked));
    let booking = booking.unwrap_or_default();
    let mut case = None;
    // The digits of a telephone number are not a case number.
    if parts(&booking.reference).next().is_some()
        && parts(&booking.reference).all(|part| phone_of(part).is_none())
    {
        let filter =
            Some(v1::CaseFilter { by: Some(v1::case_filter::By::Number(booking.reference.clone())) });
        // A portal's reference may be any text, and an offline office knows only its open cases.
        let found = signed.call(v1::ListCasesRequest { filter, ..Default::default() }).await;
        case = found.ok().and_then(|found| found.cases.into_iter().next());
    }
    Ok(Redirect::to(&match case {
        Some(case) if case.state() == v1::CaseState::ReadyForIssue => {
            format!("/handing-out/{}", case.case_id)
        }
        Some(case) => format!("/cases/{}", case.case_id),
        None => purpose_page(booking.purpose()).0.to_owned(),
    }))
}

fn days(today: Date) -> impl Iterator<Item = Date> {
    (0..DAYS).map(move |days| today.saturating_add(days.days()))
}

/// Formats a date relative to today: `сегодня`, `завтра` or `чт 24.12`.
fn short_date(l: Language, date: Date, today: Date) -> String {
    const DAYS: [&str; 7] = ["пн", "вт", "ср", "чт", "пт", "сб", "вс"];
    match (date - today).get_days() {
        0 => l.t("сегодня", "today").to_owned(),
        1 => l.t("завтра", "tomorrow").to_owned(),
        _ if l == Language::English => date.strftime("%a %d.%m").to_string(),
        _ => {
            let weekday = usize::from(date.weekday().to_monday_zero_offset().unsigned_abs());
            format!("{} {}", DAYS[weekday], date.strftime("%d.%m"))
        }
    }
}

/// Returns the booking confirmation that the officer reads out to the caller.
pub fn confirmation(l: Language, booking: &v1::Booking, offset: i32) -> String {
    let code = grouped(booking);
    let at = time::local(booking.slot.as_ref(), offset).unwrap_or_default();
    let (day, clock) = (time::long_day(at.date(), l), at.strftime("%H:%M"));
    match l {
        Language::Russian => {
            format!("Записано: {day}, {clock}. Продиктуйте код: {code}. Его введут в терминале.")
        }
        Language::English => {
            format!("Booked: {day}, {clock}. Read out the code: {code}. It is typed at the kiosk.")
        }
    }
}

fn grouped(booking: &v1::Booking) -> String {
    let code = booking.booking.as_ref().map(|one| one.code.as_str()).unwrap_or_default();
    code.split_at_checked(3).map_or_else(|| code.to_owned(), |(first, rest)| format!("{first} {rest}"))
}

fn table(l: Language, all: &[v1::Booking], services: &names::Names, today: bool, offset: i32) -> Html {
    html! {
        table #bookings {
            (columns(l, &[
                Column::Text("Время", "Time"), Column::Text("Услуга", "Service"), Column::Text("Код", "Code"),
                Column::Text("Состояние", "State"), Column::Actions,
            ]))
            tbody { @for booking in all {
                @let of = html! { @if let Some(one) = &booking.booking { input type="hidden" name="day" value=(one.day); input type="hidden" name="code" value=(one.code); } };
                @let state_now = booking.state();
                tr {
                    th scope="row" { (time::clock(booking.slot.as_ref(), offset)) }
                    td { @if booking.service.is_empty() { (labels::purpose(l, booking.purpose())) } @else { (names::named(services, &booking.service)) } }
                    td { (grouped(booking)) }
                    td { (state(l, state_now)) @if let Some(ticket) = &booking.ticket { " · " (ticket.number) }
                        @if booking.hindrance() != BookingHindrance::Unspecified { " · " strong { (hindered(l, booking.hindrance())) } (contact(l, &booking.reference)) }
                    }
                    td.actions {
                        @if today && matches!(state_now, BookingState::Booked | BookingState::Lapsed) {
                            (action_form("/desk/came", l.t("Отметить приход", "Check in"), "", "small", of.clone()))
                        }
                        @if state_now == BookingState::Booked {
                            details {
                                summary { (l.t("Отменить", "Cancel")) }
                                (action_form("/desk/unbook", l.t("Да, отменить запись", "Yes, cancel it"), "", "small", of))
                            }
                        }
                    }
                }
            } }
        }
    }
}

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
pub struct BookingForm {
    request: String,
    day: String,
    code: String,
    service: String,
    /// The start of the slot, in milliseconds since the Unix epoch.
    slot: i64,
    /// The visitor's name and telephone, for a warning if the visit cannot take place.
    name: String,
    phone: String,
}

impl BookingForm {
    /// Joins the name and the telephone into a reference, which a privacy request finds, exports and erases.
    fn reference(&self, l: Language) -> PageResult<String> {
        let wrong = |field: &str, text: &str| PageError::new(l, "").with_field(field, text);
        let name = Vec::from_iter(parts(&self.name).flat_map(str::split_whitespace)).join(" ");
        let phone = match self.phone.trim() {
            "" => String::new(),
            typed => phone_of(typed).map(|phone| phone.written()).ok_or_else(|| {
                wrong(
                    "phone",
                    l.t(
                        "Нужен номер с кодом, например +7 900 000-00-00",
                        "Enter the full number, such as +7 900 000-00-00",
                    ),
                )
            })?,
        };
        let reference = Vec::from_iter([name, phone].into_iter().filter(|part| !part.is_empty())).join(", ");
        if reference.chars().count() > REFERENCE_MAX {
            return Err(wrong(
                "name",
                l.t("Слишком длинно: оставьте фамилию и имя", "Too long: keep only the last and first name"),
            ));
        }
        Ok(reference)
    }

    /// Books the chosen slot.
    pub async fn book(
        self,
        signed: &SignedIn,
        office: &str,
        purpose: VisitPurpose,
    ) -> PageResult<v1::Booking> {
        let request = v1::BookSlotRequest {
            meta: forms::meta(&self.request, 0),
            office: office.to_owned(),
            purpose: purpose.into(),
            reference: self.reference(signed.l)?,
            service: self.service,
            slot: Some(prost_types::Timestamp { seconds: self.slot / 1_000, nanos: 0 }),
            ..Default::default()
        };
        Ok(signed.call(request).await?.booking.unwrap_or_default())
    }

    fn booking(&self) -> Option<v1::BookingRef> {
        Some(v1::BookingRef { day: self.day.clone(), code: self.code.clone() })
    }
}

/// Checks in a visitor who has arrived, and redirects to the page with the new ticket's number.
pub async fn check_in(signed: SignedIn, Form(form): Form<BookingForm>) -> PageResult {
    let office = signed.office()?.code.clone();
    let meta = forms::meta(&form.request, 0);
    let check_in = signed.call(v1::CheckInRequest { meta, office, booking: form.booking() }).await?;
    Ok(ticket::redirect_to_ticket(&check_in.ticket.unwrap_or_default(), check_in.ahead))
}

pub async fn cancel(signed: SignedIn, Form(form): Form<BookingForm>) -> PageResult {
    let office = signed.office()?.code.clone();
    let meta = forms::meta(&form.request, 0);
    signed.call(v1::CancelBookingRequest { meta, office, booking: form.booking() }).await?;
    Ok(page::saved(&url_with("/desk/bookings", &[("day", &form.day)])).into_response())
}

/// `GET /desk/book`: lets the officer choose a service, and then a day and a time.
pub async fn choose(signed: SignedIn, Query(query): Query<BookingQuery>) -> PageResult<Html> {
    let l = signed.l;
    let title = l.t("Записать посетителя", "Book an appointment");
    if query.service.is_empty()
        && (query.q.is_empty() || !services::is_unambiguous(&signed, &query.q).await?)
    {
        let found = services::matches(&signed, &query.q).await?;
        let content = html! {
            form.panel.new method="get" action="/desk/book" {
                (services::field(l, "book-service", l.t("Какая услуга нужна", "Service needed"), true))
                @if !query.q.is_empty() { div.found { (found) } }
            }
        };
        return Ok(frame(&signed, title, content));
    }
    let code = services::chosen(&signed, &query.service, &query.q).await?;
    let content = slot_picker(&signed, signed.office()?, &code, &query.day, "/desk/book").await?;
    Ok(frame(&signed, title, content))
}

/// Renders the days with free slots for a service, and the slots of `day` as a [`BookingForm`]. The links and the
/// form lead to `path`.
pub async fn slot_picker(
    signed: &SignedIn,
    office: &v1::Office,
    code: &str,
    day: &str,
    path: &str,
) -> PageResult<Html> {
    let (l, service) = (signed.l, service::of(signed, code).await?);
    let today = time::today(office.utc_offset_minutes);
    let free = try_join_all(days(today).map(async |date| {
        let (office, service, day) = (office.code.clone(), code.to_owned(), date.to_string());
        let slots =
            signed.call(v1::ListSlotsRequest { office, service, day, ..Default::default() }).await?.slots;
        PageResult::Ok((date, slots))
    }))
    .await?;
    let free: Vec<_> = free.into_iter().filter(|(_, slots)| !slots.is_empty()).collect();
    let chosen = free.iter().find(|(date, _)| date.to_string() == day).or(free.first());
    Ok(html! {
        p.subject { (service::name(l, &service)) " · " a href=(path) { (l.t("Другая услуга", "Another service")) } }
        @match chosen {
            None => (empty_message(l.t("Свободного времени нет на две недели вперёд", "There is no free time within two weeks"))),
            Some((day, slots)) => {
                nav.choices aria-label=(l.t("День", "Day")) {
                    @for (date, _) in &free {
                        a href=(url_with(path, &[("service", code), ("day", &date.to_string())])) aria-current=[(date == day).then_some("date")] { (short_date(l, *date, today)) }
                    }
                }
                h2 { (time::long_day(*day, l)) }
                form.panel method="post" action=(path) {
                    (request())
                    input type="hidden" name="service" value=(code);
                    // Enter presses a form's first button. A disabled one keeps it from booking the first time.
                    button disabled hidden {}
                    div.row.new {
                        (field(Field { name: "name", label: l.t("Фамилия и имя", "Last and first name"), ..Field::default() }))
                        (field(Field { name: "phone", label: l.t("Телефон", "Telephone"), kind: "tel", hint: l.t("Позвоним, если приём не состоится", "We call if the visit cannot take place"), ..Field::default() }))
                    }
                    div.slots {
                        @for slot in slots {
                            button.small name="slot" value=(time::millis(Some(slot)).unwrap_or_default()) { (time::clock(Some(slot), office.utc_offset_minutes)) }
                        }
                    }
                }
            }
        }
    })
}

pub async fn book(signed: SignedIn, Form(form): Form<BookingForm>) -> PageResult {
    let booked =
        form.book(&signed, &signed.office()?.code, VisitPurpose::Apply).await?.booking.unwrap_or_default();
    let params = [("day", booked.day.as_str()), ("booked", booked.code.as_str())];
    Ok(Redirect::to(&url_with("/desk/bookings", &params)).into_response())
}
