//! Issues a ticket to a walk-in visitor or for an appointment, displays it in large type and prints it on an
//! 80 mm roll.

use super::{
    choose::{title, to_variants},
    frame, keys, office, prints, refusal, screen,
};
use crate::{
    prelude::*,
    screens::{
        booking::place::{Early, ahead_text, wait_text},
        names,
        prints::sheet,
    },
    visit::Device,
};
use okno_client::v1::TicketState;
use qrcode::{QrCode, render::svg};
use serde::Serialize;

pub fn routes() -> Pages {
    Pages::new()
        .route("/kiosk/ticket", ANYONE, get_post(show, take))
        .route("/kiosk/given", ANYONE, get(given))
        .route("/kiosk/booking", ANYONE, get_post(booking, check_in))
        .route("/kiosk/sorry", ANYONE, get(refusal::show))
}

#[derive(Deserialize)]
struct TicketForm {
    request: String,
    purpose: i32,
    #[serde(default)]
    service: String,
    #[serde(default)]
    category: String,
}

async fn take(device: Device, Form(take): Form<TicketForm>) -> PageResult {
    if let Some(variants) = to_variants(&device, &take.service).await {
        return Ok(variants.into_response());
    }
    let request = v1::TakeTicketRequest {
        meta: forms::meta(&take.request, 0),
        office: office(&device)?.code.clone(),
        purpose: take.purpose,
        service: take.service,
        category: take.category,
    };
    let answer = device.call(request).await;
    redirect_to_outcome(answer.map(|answer| (answer.ticket, answer.ahead)))
}

async fn booking(device: Device) -> Html {
    let l = device.l;
    let question = l.t("Введите код записи", "Type the code of your appointment");
    let content = html! {
        form.code method="post" action="/kiosk/booking" {
            (request())
            label for="code" { (l.t("Это 6 цифр со страницы записи на сайте, из СМС или из талона", "It is the 6 digits on the booking's web page, in the message or on the slip")) }
            input #code name="code" inputmode="none" autocomplete="off" autofocus;
            (keys::digits(l))
        }
    };
    screen(l, question, "/kiosk", content)
}

#[derive(Deserialize)]
struct CheckIn {
    request: String,
    code: String,
}

async fn check_in(device: Device, Form(check): Form<CheckIn>) -> PageResult {
    let l = device.l;
    let office = office(&device)?;
    let code = check.code.chars().filter(char::is_ascii_digit).collect();
    let day = time::today(office.utc_offset_minutes).to_string();
    let request = v1::CheckInRequest {
        meta: forms::meta(&check.request, 0),
        office: office.code.clone(),
        booking: Some(v1::BookingRef { day, code }),
    };
    let answer = device.call(request).await.map_err(|mut error| {
        if error.is(reason::BOOKING_UNKNOWN) && device.visit.is_offline() {
            // The booking may have been made after the link went down.
            let message = "Запись не найдена. Проверьте цифры. Если они верны, подойдите к сотруднику: вас примут.";
            error.text = l.t(message, "The appointment was not found. Check the digits. If they are right, ask the staff: you will be served.").to_owned();
        } else if error.is(reason::BOOKING_UNKNOWN) || error.is(reason::FIELD_INVALID) {
            error.text = l
                .t(
                    "На сегодня такой записи нет. Проверьте цифры. Если вы переносили запись, нужен её новый код.",
                    "There is no such appointment today. Check the digits. If you moved it, type its new code.",
                )
                .to_owned();
        }
        error
    });
    redirect_to_outcome(answer.map(|answer| (answer.ticket, answer.ahead)))
}

/// The query parameters of a ticket's page. They are self-contained, so a reload shows the same ticket.
#[derive(Debug, Serialize, Deserialize)]
struct TicketQuery {
    #[serde(default)]
    number: String,
    /// The number of people who were ahead in the queue when the ticket was issued.
    ahead: Option<u32>,
}

/// Redirects to the issued ticket, or to the screen that explains the refusal.
fn redirect_to_outcome(answer: PageResult<(Option<v1::Ticket>, u32)>) -> PageResult {
    let to = match answer {
        Ok((ticket, ahead)) => {
            let given = TicketQuery { number: ticket.unwrap_or_default().number, ahead: Some(ahead) };
            format!("/kiosk/ticket?{}", serde_urlencoded::to_string(given).unwrap_or_default())
        }
        Err(error) if error.is(reason::KIOSK_REPEATS) => {
            let number = error.details.get("ticket").cloned().unwrap_or_default();
            let given = TicketQuery { number, ahead: None };
            format!("/kiosk/given?{}", serde_urlencoded::to_string(given).unwrap_or_default())
        }
        Err(error) => refusal::address(&error).ok_or(error)?,
    };
    Ok(Redirect::to(&to).into_response())
}

/// Finds an unfinished ticket by its number.
async fn find(device: &Device, number: &str) -> PageResult<Option<v1::Ticket>> {
    let open = [TicketState::Waiting, TicketState::Called, TicketState::InService, TicketState::PutOff];
    let mut request = v1::ListTicketsRequest {
        office: office(device)?.code.clone(),
        states: open.map(i32::from).into(),
        page_size: 500,
        ..Default::default()
    };
    loop {
        let answer = device.call(request.clone()).await?;
        let found = answer.tickets.into_iter().find(|ticket| ticket.number == number);
        if found.is_some() || answer.next_page_token.is_empty() {
            return Ok(found);
        }
        request.page_token = answer.next_page_token;
    }
}

async fn show(device: Device, Query(given): Query<TicketQuery>) -> PageResult {
    let l = device.l;
    let Some(ticket) = find(&device, &given.number).await? else { return Ok(start()) };
    let paper = prints(&device);
    let again = serde_urlencoded::to_string(&given).unwrap_or_default();
    let content = html! {
        h1.over-slip.unprinted {
            @if paper { (l.t("Возьмите талон", "Take your ticket")) } @else { (l.t("Запомните номер", "Remember your number")) }
        }
        (slip(&device, &ticket, given.ahead, paper).await?)
        p.hint.unprinted {
            (l.t("Номер и окно покажет табло. Их назовут вслух.", "The board shows the number and the window, and they are read out."))
            @if paper {
                br;
                (l.t("Талон не вышел? Запомните номер: этого достаточно.", "No paper? Remember the number: that is enough."))
            }
        }
        nav.steps.unprinted data-print[paper] data-back="/kiosk/over" data-after="25" aria-label=(l.t("Шаги", "Steps")) {
            @if paper { a.button.second href={ "/kiosk/ticket?" (again) } { (l.t("Напечатать ещё раз", "Print again")) } }
            a.button href="/kiosk/over" { (l.t("Готово", "Done")) }
        }
    };
    Ok(frame(l, l.t("Талон", "Ticket"), content).into_response())
}

fn start() -> Response {
    Redirect::to("/kiosk").into_response()
}

/// Shows the ticket that this kiosk issued for an identical request a moment ago. Either the visitor tapped
/// twice, or the next visitor wants the same service.
async fn given(device: Device, Query(given): Query<TicketQuery>) -> PageResult {
    let l = device.l;
    let Some(ticket) = find(&device, &given.number).await? else { return Ok(start()) };
    let again = serde_urlencoded::to_string(&given).unwrap_or_default();
    let content = html! {
        h1.over-slip { (l.t("Этот талон только что выдан. Он ваш?", "This ticket was given out a moment ago. Is it yours?")) }
        (slip(&device, &ticket, None, false).await?)
        p.hint { (l.t("Если вы следующий посетитель, подождите минуту и возьмите свой талон.", "If you are the next visitor, wait a minute and take your own ticket.")) }
        nav.steps data-back="/kiosk/over" data-after="25" aria-label=(l.t("Шаги", "Steps")) {
            @if prints(&device) {
                a.button.second href={ "/kiosk/ticket?" (again) } { (l.t("Мой, напечатать ещё раз", "Mine: print it again")) }
            }
            a.button href="/kiosk/over" { (l.t("В начало", "Start again")) }
        }
    };
    Ok(frame(l, l.t("Талон", "Ticket"), content).into_response())
}

/// Renders the ticket on screen, since the printer may be out of paper. With `paper` it also renders the
/// printable sheet. If that sheet is unavailable, the on-screen version is printed.
async fn slip(device: &Device, ticket: &v1::Ticket, ahead: Option<u32>, paper: bool) -> PageResult<Html> {
    let l = device.l;
    let office = office(device)?;
    let service = match ticket.service.as_str() {
        "" => labels::purpose(l, ticket.purpose()).to_owned(),
        code => {
            let list = names::device_service_list(device).await?;
            let service = list.all.iter().find(|service| service.code == code);
            service
                .map_or_else(|| code.to_owned(), |service| title(l, service, names::TITLE_MAX).into_owned())
        }
    };
    let early = Early::of_ticket(ticket, office.utc_offset_minutes, time::now_ms());
    let ahead = match (ticket.window.as_str(), &early) {
        ("", Some(early)) => early.booked_text(l),
        ("", None) => ahead.map(|ahead| ahead_text(l, ahead)).unwrap_or_default(),
        (window, _) => format!("{} {window}", l.t("Вас уже ждут: окно", "You are awaited: window")),
    };
    // The ticket is valid without the forecast, which a node of the previous release does not give.
    let asked =
        v1::GetWaitsRequest { read: None, office: office.code.clone(), number: ticket.number.clone() };
    let v1::GetWaitsResponse { waiting, place_url, .. } = device.call(asked).await.unwrap_or_default();
    let minutes = waiting.iter().find(|one| one.number == ticket.number).and_then(|one| one.expected_minutes);
    let wait = minutes.map(|minutes| wait_text(l, minutes, early.as_ref())).unwrap_or_default();
    let request = v1::RenderTicketRequest {
        office: office.code.clone(),
        number: ticket.number.clone(),
        service: service.clone(),
        ahead: ahead.clone(),
        taken_at: ticket.taken_at,
        wait: wait.clone(),
        place_url: place_url.clone(),
    };
    let rendered = if paper { device.call(request).await.ok() } else { None };
    Ok(html! {
        section.slip aria-label=(l.t("Талон", "Ticket")) {
            p.office { (office.name) }
            p.ticket { (ticket.number) }
            p.service { (service) }
            @if !ahead.is_empty() { p.ahead { (ahead) } }
            @if !wait.is_empty() { p.ahead.expected { (wait) } }
            @if let Some(picture) = qr_code(&place_url) {
                div.follow data-url=(place_url) {
                    div aria-hidden="true" { (picture) }
                    p { (l.t("Наведите камеру телефона, чтобы следить за очередью", "Point your phone's camera here to follow the queue")) }
                }
            }
            p.moment { (time::moment(ticket.taken_at.as_ref(), office.utc_offset_minutes)) }
        }
        @if let Some(rendered) = rendered { (sheet(l, &rendered.sheet, false)) }
    })
}

fn qr_code(address: &str) -> Option<Html> {
    let code = QrCode::new(address).ok().filter(|_| !address.is_empty())?;
    let picture = code.render::<svg::Color<'_>>().min_dimensions(160, 160).build();
    // The renderer emits only numbers and colours, so its output needs no escaping. HTML has no XML declaration.
    Some(Html::from_already_escaped(picture[picture.find("<svg")?..].to_owned()))
}
