//! The officer's desk: the queue strip at the top of every officer's page, and the office's tickets and
//! appointments (R-Q4 to R-Q10).
//!
//! Code map:
//! - `strip`: the bar that is always visible.
//! - `commands`: the handlers of its buttons.
//! - `ticket`: a single ticket, and issuing one without the kiosk.
//! - `bookings`: appointments.
//! - `services`: choosing a service by typing.

pub(super) mod bookings;
mod commands;
mod services;
mod strip;
mod ticket;

pub use strip::strip;

use super::names;
use crate::prelude::*;
use okno_client::v1::TicketState;
use serde::Serialize;

pub fn routes() -> Pages {
    Pages::new()
        .route("/desk", CLERKS, get(show))
        .route("/desk/tickets", CLERKS, get(fragment))
        .route("/desk/services", CLERKS, get(services::list))
        .route("/desk/ticket", CLERKS, get(ticket::show))
        .route("/desk/new", CLERKS, get_post(ticket::new, ticket::take))
        .route("/desk/unfinished", CLERKS, get(ticket::unfinished))
        .route("/desk/bookings", CLERKS, get(bookings::show))
        .route("/desk/book", CLERKS, get_post(bookings::choose, bookings::book))
        .route("/desk/booked", CLERKS, get(bookings::open_case))
        .route("/desk/came", CLERKS, post(bookings::check_in))
        .route("/desk/unbook", CLERKS, post(bookings::cancel))
        .route("/desk/missed", CLERKS, get(missed))
        .merge(commands::routes())
}

/// Returns the string that identifies a ticket in forms, e.g. `2026-12-22:А015`.
pub fn name(ticket: &v1::Ticket) -> String {
    format!("{}:{}", ticket.day, ticket.number)
}

pub fn reference(name: &str) -> Option<v1::TicketRef> {
    let (day, number) = name.split_once(':')?;
    Some(v1::TicketRef { day: day.to_owned(), number: number.to_owned() })
}

/// Fetches all of an office's tickets in the given states, or in any state if `states` is empty. An office
/// has a few hundred.
async fn tickets(signed: &SignedIn, office: &str, states: &[TicketState]) -> PageResult<Vec<v1::Ticket>> {
    let states = || states.iter().map(|state| (*state).into()).collect();
    Ok(every!(signed.call, ListTicketsRequest { office: office.to_owned(), states: states() }, tickets))
}

/// Wraps content in a desk page with tabs to the other desk pages.
pub fn frame(signed: &SignedIn, title: &str, content: Html) -> Html {
    let l = signed.l;
    let pages = [
        ("/desk", l.t("Очередь", "Queue")),
        ("/desk/bookings", l.t("Запись", "Appointments")),
        ("/desk/new", l.t("Выдать талон", "Issue a ticket")),
        ("/reception/parked", l.t("Отложенные приёмы", "Parked receptions")),
        ("/desk/missed", l.t("Неявки", "No-shows")),
    ];
    let path = signed.visit.path.split('?').next().unwrap_or_default();
    let content = html! {
        h1 { (title) }
        nav.tabs aria-label=(l.t("Очередь", "Queue")) {
            @for (own, words) in pages { a href=(own) aria-current=[(own == path).then_some("page")] { (words) } }
        }
        (content)
    };
    page::full(signed, title, content)
}

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
struct DeskQuery {
    /// True if the head has just ended the office's day.
    ended: bool,
    /// The number of visits booked for the rest of the ended day.
    booked: u64,
}

async fn show(signed: SignedIn, Query(query): Query<DeskQuery>) -> PageResult<Html> {
    let l = signed.l;
    let office = signed.office()?;
    let settings = v1::GetQueueSettingsRequest { office: office.code.clone(), ..Default::default() };
    let (settings, reminder, parked) = tokio::join!(
        signed.call(settings),
        super::work::reminder(&signed, &office.code),
        super::reception::parking::latest(&signed, &office.code),
    );
    let params = ListParams {
        office: office.code.clone(),
        offset: office.utc_offset_minutes,
        window: !signed.window().is_empty(),
        norm: settings?.settings.unwrap_or_default().norm_minutes(),
    };
    let refresh_url = format!("/desk/tickets?{}", serde_urlencoded::to_string(&params).unwrap_or_default());
    let content = html! {
        @if query.ended { (note(l, true, l.t("День закончен, талоны больше не выдаются.", "The day has ended; there are no more tickets."))) }
        @if query.booked > 0 {
            p { a href="/desk/bookings" { (l.t("На остаток дня записаны, предупредите их: ", "Tell the visitors who have booked for the rest of the day: ")) (query.booked) } }
        }
        (reminder)
        div #tickets data-refresh=(refresh_url) { (lists(&signed.visit, &params).await?) }
        p.onward { a.button.second href="/reception" { (l.t("Обслужить без талона", "Serve without a ticket")) } }
        (parked)
        @if signed.is(Role::Head) && !query.ended { (end(l)) }
    };
    Ok(frame(&signed, &format!("{} · {}", l.t("Очередь", "Queue"), office.name), content))
}

/// Lists today's no-shows, the latest first, so that one can get its place back.
async fn missed(signed: SignedIn) -> PageResult<Html> {
    let (l, office) = (signed.l, signed.office()?);
    let mut all = tickets(&signed, &office.code, &[TicketState::Finished]).await?;
    let today = time::today(office.utc_offset_minutes).to_string();
    all.retain(|one| one.begun_at.is_none() && one.outside_system.is_empty() && one.day == today);
    all.sort_by_key(|one| std::cmp::Reverse(time::millis(one.finished_at.as_ref())));
    let content = html! { @if all.is_empty() { (empty_message(l.t("Сегодня неявок нет", "There are no no-shows today"))) } @else {
        table #missed {
            (columns(l, &[Column::Text("Талон", "Ticket"), Column::Text("Окно", "Window"), Column::Text("Закрыт", "Closed"), Column::Actions]))
            tbody { @for one in &all { tr {
                th scope="row" { (one.number) } td { (one.window) } td { (time::clock(one.finished_at.as_ref(), office.utc_offset_minutes)) }
                td.actions { @if signed.has_level(crate::visit::LEDGERS_LEVEL) {
                    @let fields = html! { input type="hidden" name="ticket" value=(name(one)); input type="hidden" name="missed" value="true"; };
                    (action_form("/desk/return", l.t("Вернуть на прежнее место", "Restore its place"), "", "small", fields))
                } }
            } } }
        }
    } };
    Ok(frame(&signed, l.t("Неявки", "No-shows"), content))
}

/// Renders the control with which the head can end the day early.
fn end(l: Language) -> Html {
    html! {
        details.discard {
            summary { (l.t("Закончить день раньше", "End the day early")) }
            p { (l.t("Талоны всех, кто ещё ждёт, закроются, а новых сегодня не будет. Вернуть это нельзя.", "All waiting tickets are closed, and no more are issued today. This cannot be undone.")) }
            p { a href="/desk/bookings" { (l.t("Кто записан на остаток дня", "Who has booked for the rest of the day")) } }
            (action_form("/desk/end", l.t("Закончить день для всего офиса", "End the day for the whole office"), "", "danger", html! {}))
        }
    }
}

/// The parameters of the ticket lists: the office, and the settings that affect their display.
#[derive(Debug, Serialize, Deserialize)]
struct ListParams {
    office: String,
    /// The office's UTC offset, in minutes.
    offset: i32,
    /// True if the user is at a window and can therefore call tickets.
    window: bool,
    /// The waiting time target, in minutes.
    norm: u32,
}

/// Renders only the ticket lists, which the page fetches whenever the queue changes.
async fn fragment(visit: Visit, Query(params): Query<ListParams>) -> PageResult<Html> {
    lists(&visit, &params).await
}

async fn lists(visit: &Visit, params: &ListParams) -> PageResult<Html> {
    let l = visit.l;
    let states = || vec![TicketState::Waiting.into(), TicketState::PutOff.into()];
    let mut all = every!(
        visit.background,
        ListTicketsRequest { office: params.office.clone(), states: states() },
        tickets
    );
    all.sort_by_key(|ticket| time::millis(ticket.waits_from.as_ref()));
    let (waiting, put_off): (Vec<_>, Vec<_>) =
        all.into_iter().partition(|ticket| ticket.state() == TicketState::Waiting);
    let services = names::service_titles(visit).await?;
    Ok(html! {
        section {
            h2 { (l.t("Ждут", "Waiting")) " " span.count { (waiting.len()) } }
            (table(l, &waiting, params, &services))
        }
        @if !put_off.is_empty() {
            section {
                h2 { (l.t("Отложены", "On hold")) " " span.count { (put_off.len()) } }
                (table(l, &put_off, params, &services))
            }
        }
    })
}

fn table(l: Language, tickets: &[v1::Ticket], params: &ListParams, services: &names::Names) -> Html {
    if tickets.is_empty() {
        return empty_message(l.t("Никого нет", "Nobody is waiting"));
    }
    html! {
        table.queue {
            (columns(l, &[
                Column::Text("Талон", "Ticket"), Column::Text("Цель визита", "Purpose"), Column::Text("Ждёт", "Waiting for"),
                Column::Text("Заметка", "Note"), Column::Actions,
            ]))
            tbody { @for ticket in tickets { (row(l, ticket, params, services)) } }
        }
    }
}

fn row(l: Language, ticket: &v1::Ticket, params: &ListParams, services: &names::Names) -> Html {
    let field = html! { input type="hidden" name="ticket" value=(name(ticket)); };
    html! {
        tr id=(ticket.number) {
            th scope="row" {
                a href=(url_with("/desk/ticket", &[("of", &name(ticket))])) { (okno_client::tickets::printed(ticket)) }
                @if !ticket.category.is_empty() { " " (Tag::Plain.of(l.t("льгота", "priority"))) }
                @if ticket.booking.is_some() { " " (Tag::Plain.of(l.t("по записи", "booked"))) }
                @if !ticket.bound_window.is_empty() { " " span.tag { (l.t("к окну", "to window")) " " (ticket.bound_window) } }
            }
            td { @if ticket.service.is_empty() { (labels::purpose(l, ticket.purpose())) } @else { (names::named(services, &ticket.service)) } }
            td {
                @match ticket.back_at {
                    Some(_) => { (l.t("вернётся в", "back at")) " " (time::clock(ticket.back_at.as_ref(), params.offset)) }
                    None => (time::running_within(l, ticket.waits_from.as_ref(), params.norm, l.t("дольше нормы", "over target"))),
                }
            }
            td { (ticket.note) }
            td.actions {
                @if params.window { (action_form("/desk/call-number", l.t("Вызвать", "Call"), "", "small", field)) }
            }
        }
    }
}
