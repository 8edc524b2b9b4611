//! The queue strip, a bar on every officer's page. It shows the window, the current visitor, the elapsed
//! time, the number of people waiting and the available actions.
//!
//! Each key has a single meaning, so that pressing it twice never triggers the next action: F2 calls, F4
//! calls again, F6 records a no-show, F8 begins service and opens the work page, and F10 finishes.

use super::{commands::work_page, name, services};
use crate::{hall::QueueSnapshot, prelude::*};
use okno_client::v1::{DeskState, TicketState};

/// The time within which documents must be accepted under the centres' regulations, in minutes.
const SERVICE_NORM: u32 = 15;
/// The number of minutes after which a called visitor is flagged as unlikely to come.
const ARRIVAL_NORM: u32 = 2;
const MINUTES: [(&str, &str); 5] = [("5", "5"), ("10", "10"), ("15", "15"), ("30", "30"), ("60", "60")];

/// Renders the queue strip for an officer from a snapshot of the office's queue.
pub fn strip(signed: &SignedIn, office: &v1::Office, snapshot: &QueueSnapshot) -> Html {
    let l = signed.l;
    let window = signed.window();
    let QueueSnapshot { desks, windows, waiting } = snapshot;
    let own = desks.iter().find(|desk| desk.window == window);
    let place = windows.iter().find(|one| one.number == window);
    let ours = place.map(|place| waiting.iter().filter(|ticket| may_call(place, ticket)).count());
    let others: Vec<&str> = desks
        .iter()
        .filter(|desk| desk.window != window && desk.state() != DeskState::Closed && !desk.unattended)
        .map(|desk| desk.window.as_str())
        .collect();
    html! {
        @match own {
            Some(desk) => {
                p.window { (l.t("Окно", "Window")) " " strong { (desk.window) } }
                (at_window(l, desk, &others, office.utc_offset_minutes))
            }
            None if signed.is(Role::Head) => {},
            None => p { (l.t("Этот компьютер не стоит у окна.", "This computer is not assigned to a window.")) " " a href="/device" { (l.t("Подключить", "Assign it")) } },
        }
        p.waiting {
            (l.t("Ждут: ", "Waiting: ")) strong { (waiting.len()) }
            @if let Some(ours) = ours.filter(|ours| *ours < waiting.len()) { (l.t(", к вам: ", ", for you: ")) strong { (ours) } }
        }
        p.elsewhere { (l.t("Вы работаете в другой вкладке. Щёлкните здесь, чтобы продолжить в этой.", "You are working in another tab. Click here to continue in this one.")) }
    }
}

/// Returns true if this window is eligible to call the ticket.
fn may_call(window: &v1::Window, ticket: &v1::Ticket) -> bool {
    let serves = window.ticket_groups.is_empty() || window.ticket_groups.contains(&ticket.group);
    match ticket.bound_window.as_str() {
        "" => serves,
        bound => bound == window.number,
    }
}

/// Renders a drop-down menu for rarely used actions.
fn more(label: &str, content: Html) -> Html {
    html! { details.menu name="strip" { summary { (label) } div { (content) } } }
}

fn at_window(l: Language, desk: &v1::Desk, others: &[&str], offset: i32) -> Html {
    let open = |words| action_form("/desk/open", words, "F8", "idle", html! {});
    if let Some(ticket) = &desk.ticket {
        return if ticket.state() == TicketState::Called {
            called(l, ticket, others)
        } else {
            in_service(l, ticket, others)
        };
    }
    match desk.state() {
        DeskState::Closed | DeskState::Unspecified => html! {
            p.now { (l.t("Закрыто", "Closed")) }
            (open(l.t("Открыть окно", "Open the window")))
        },
        _ if desk.unattended => html! {
            p.now { (l.t("Связь прерывалась: к вам не вызывают", "The connection was lost: nobody is called here")) }
            (open(l.t("Я на месте", "I am here")))
        },
        DeskState::Break => html! {
            p.now { (l.t("Перерыв до", "Break until")) " " strong { (time::clock(desk.break_until.as_ref(), offset)) } }
            (open(l.t("Закончить перерыв", "End the break")))
        },
        DeskState::Open => html! {
            p.now { (l.t("Свободно", "Available")) }
            (action_form("/desk/call-next", l.t("Вызвать следующего", "Call next"), "F2", "idle", html! {}))
            (more(l.t("Ещё", "More"), html! {
                (action_form("/desk/call-number", l.t("Вызвать по номеру", "Call this number"), "", "small", field(Field {
                    name: "number", id: "strip-number", label: l.t("Номер талона", "Ticket"), ..Field::default()
                })))
                (action_form("/desk/break", l.t("Начать перерыв", "Start the break"), "", "small", choice("minutes", l.t("Перерыв, минут", "Break, minutes"), "15", MINUTES)))
                (action_form("/desk/close", l.t("Закрыть окно", "Close the window"), "", "small", html! {}))
            }))
        },
    }
}

fn ticket_field(ticket: &v1::Ticket) -> Html {
    html! { input type="hidden" name="ticket" value=(name(ticket)); }
}

/// Renders the current visitor: the ticket number, the purpose and the elapsed time.
fn visitor(l: Language, ticket: &v1::Ticket, state: &str, running: Html) -> Html {
    html! {
        p.ticket data-state=(state) {
            strong { (okno_client::tickets::printed(ticket)) }
            span { (labels::purpose(l, ticket.purpose())) br; small { (running) } }
        }
        @if !ticket.note.is_empty() { p.remark { (ticket.note) } }
    }
}

fn called(l: Language, ticket: &v1::Ticket, others: &[&str]) -> Html {
    let since =
        time::running_within(l, ticket.called_at.as_ref(), ARRIVAL_NORM, l.t("не идёт", "not here yet"));
    let running = html! {
        (l.t("вызван", "called")) @if ticket.calls > 1 { " " (ticket.calls) (l.t(" раза", " times")) } " " (since)
    };
    html! {
        (visitor(l, ticket, "called", running))
        (action_form("/desk/begin", l.t("Начать приём", "Start serving"), "F8", "", ticket_field(ticket)))
        (action_form("/desk/call-again", l.t("Вызвать ещё раз", "Call again"), "F4", "small", ticket_field(ticket)))
        (action_form("/desk/no-show", l.t("Отметить неявку", "Record a no-show"), "F6", "small", ticket_field(ticket)))
        (more(l.t("Ещё", "More"), html! {
            (action_form("/desk/put-off", l.t("Отложить", "Put on hold"), "", "small", html! { (ticket_field(ticket)) (choice("minutes", l.t("На сколько минут", "Minutes"), "10", MINUTES)) }))
            (action_form("/desk/return", l.t("Вернуть в очередь", "Return to the queue"), "", "small", ticket_field(ticket)))
            (redirect_forms(l, ticket, others))
        }))
    }
}

fn in_service(l: Language, ticket: &v1::Ticket, others: &[&str]) -> Html {
    let since =
        time::running_within(l, ticket.begun_at.as_ref(), SERVICE_NORM, l.t("дольше нормы", "over target"));
    let (place, russian, english) = work_page(ticket);
    html! {
        (visitor(l, ticket, "in-service", html! { (l.t("на приёме", "being served")) " " (since) }))
        a.button.second href=(place) data-key="F8" { (l.t(russian, english)) " " kbd { "F8" } }
        (action_form("/desk/finish", l.t("Завершить", "Finish the visit"), "F10", "small", ticket_field(ticket)))
        (more(l.t("Перенаправить", "Redirect"), redirect_forms(l, ticket, others)))
    }
}

/// Renders the forms that redirect a ticket to another window or another service.
fn redirect_forms(l: Language, ticket: &v1::Ticket, others: &[&str]) -> Html {
    let windows = others.iter().map(|window| (*window, *window));
    html! {
        @if !others.is_empty() {
            (action_form("/desk/redirect", l.t("Направить в окно", "Send to this window"), "", "small", html! { (ticket_field(ticket)) (choice("window", l.t("В окно", "To window"), "", windows)) }))
        }
        form.service method="post" action="/desk/redirect" {
            (crate::ui::parts::request()) (ticket_field(ticket))
            (services::field(l, "strip-service", l.t("На другую услугу", "For another service"), false))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_window_counts_those_it_may_call() {
        let window =
            v1::Window { number: "2".to_owned(), ticket_groups: vec!["А".to_owned()], ..Default::default() };
        let ticket = |group: &str, bound: &str| v1::Ticket {
            group: group.to_owned(),
            bound_window: bound.to_owned(),
            ..Default::default()
        };
        assert!(may_call(&window, &ticket("А", "")));
        assert!(!may_call(&window, &ticket("П", "")));
        assert!(may_call(&window, &ticket("П", "2")), "sent to this window");
        assert!(!may_call(&window, &ticket("А", "1")));
        assert!(may_call(&v1::Window::default(), &ticket("П", "")), "without groups it serves all");
    }
}
