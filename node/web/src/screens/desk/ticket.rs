//! The page of a single ticket with its actions, and issuing a ticket to a visitor who did not use the kiosk.

use super::{commands::own_window, frame, name, reference, services, tickets};
use crate::{prelude::*, screens::names, ui::counted};
use okno_client::v1::{DeskState, TicketState, VisitPurpose};

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
pub struct TicketQuery {
    /// The ticket's day and number, e.g. `2026-12-22:А015`.
    of: String,
    /// The number of people ahead in the queue. It is set only if the ticket was just issued.
    ahead: Option<u32>,
}

/// `GET /desk/ticket?of=2026-12-22:А015`: shows one ticket.
pub async fn show(signed: SignedIn, Query(query): Query<TicketQuery>) -> PageResult<Html> {
    let l = signed.l;
    let office = signed.office()?;
    let all = tickets(&signed, &office.code, &[]).await?;
    let Some(ticket) = all.iter().find(|ticket| name(ticket) == query.of) else {
        return Err(PageError::new(l, l.t("Такого талона сегодня нет", "There is no such ticket today")));
    };
    let waits = matches!(ticket.state(), TicketState::Waiting | TicketState::PutOff);
    let title = format!("{} {}", l.t("Талон", "Ticket"), okno_client::tickets::printed(ticket));
    let content = html! {
        @if let Some(ahead) = query.ahead { (note(l, true, &issued_message(l, ticket, ahead))) }
        div.columns {
            section.panel {
                (facts(&signed, ticket, office.utc_offset_minutes).await?)
                @if waits && !signed.window().is_empty() {
                    div.onward { (action_form("/desk/call-number", l.t("Вызвать к себе", "Call to my window"), "", "", of(ticket))) }
                }
            }
            @if waits { (changes(&signed, ticket).await?) }
        }
    };
    Ok(frame(&signed, &title, content))
}

fn of(ticket: &v1::Ticket) -> Html {
    html! { input type="hidden" name="ticket" value=(name(ticket)); }
}

/// Returns the message that the officer passes on to the visitor for a newly issued ticket.
fn issued_message(l: Language, ticket: &v1::Ticket, ahead: u32) -> String {
    let number = &ticket.number;
    match (l, ahead) {
        (Language::English, _) => {
            format!("Tell the visitor the number: {number}. People before them: {ahead}.")
        }
        (_, 0) => format!("Назовите посетителю номер: {number}. Он следующий."),
        _ => format!(
            "Назовите посетителю номер: {number}. Перед ним {}.",
            counted(ahead.into(), ["человек", "человека", "человек"])
        ),
    }
}

async fn facts(signed: &SignedIn, ticket: &v1::Ticket, offset: i32) -> PageResult<Html> {
    let l = signed.l;
    let services = names::service_titles(&signed.visit).await?;
    let times = |count: u32| counted(count.into(), ["раз", "раза", "раз"]);
    Ok(html! {
        dl {
            dt { (l.t("Состояние", "State")) } dd {
                (labels::ticket(l, ticket.state()))
                @if !ticket.window.is_empty() { ", " (l.t("окно", "window")) " " (ticket.window) }
                @if ticket.back_at.is_some() { " " (l.t("до", "until")) " " (time::clock(ticket.back_at.as_ref(), offset)) }
            }
            dt { (l.t("Цель визита", "Purpose")) } dd { (labels::purpose(l, ticket.purpose())) }
            @if !ticket.service.is_empty() { dt { (l.t("Услуга", "Service")) } dd { (names::named(&services, &ticket.service)) } }
            @if !ticket.category.is_empty() { dt { (l.t("Льгота", "Priority")) } dd { (category(l, &ticket.category)) } }
            dt { (l.t("Талон взят в", "Taken at")) } dd { (time::clock(ticket.taken_at.as_ref(), offset)) }
            @if ticket.put_offs > 0 { dt { (l.t("Откладывали", "Put on hold")) } dd { (times(ticket.put_offs)) } }
            @if !ticket.note.is_empty() { dt { (l.t("Заметка", "Note")) } dd { (ticket.note) } }
        }
    })
}

/// Renders the forms that change a waiting ticket: its note, its window, or closing it.
async fn changes(signed: &SignedIn, ticket: &v1::Ticket) -> PageResult<Html> {
    let l = signed.l;
    let request = v1::ListDesksRequest { office: signed.office()?.code.clone(), ..Default::default() };
    let desks = signed.call(request).await?.desks;
    let open =
        desks.iter().filter(|desk| desk.state() != DeskState::Closed || desk.window == ticket.bound_window);
    Ok(html! {
        section.panel {
            (action_form("/desk/note", l.t("Сохранить заметку", "Save the note"), "", "small", html! {
                (of(ticket))
                (field(Field {
                    name: "note", label: l.t("Заметка для коллег", "Note for colleagues"), value: &ticket.note,
                    hint: l.t("Например: с коляской. Без имён", "For example: with a pram. No names"), ..Field::default()
                }))
            }))
            (action_form("/desk/bind", l.t("Сохранить", "Save"), "", "small", html! {
                (of(ticket))
                label for="bound" { (l.t("Кто вызовет", "Who may call it")) }
                select.field #bound name="window" {
                    option value="" { (l.t("Любое окно", "Any window")) }
                    @for desk in open {
                        option value=(desk.window) selected[desk.window == ticket.bound_window] { (l.t("Только окно", "Only window")) " " (desk.window) }
                    }
                }
            }))
            details {
                summary { (l.t("Посетитель ушёл", "The visitor has left")) }
                p { (l.t("Талон закроется, вызвать по нему будет нельзя.", "The ticket is closed and cannot be called any more.")) }
                (action_form("/desk/leave", l.t("Закрыть талон", "Close the ticket"), "", "danger", of(ticket)))
            }
        }
    })
}

/// Returns the label of a priority category. Unknown codes are returned unchanged, because administrators may
/// use free text as a code.
fn category(l: Language, code: &str) -> &str {
    match code {
        "veterans" => l.t("Ветеран", "Veteran"),
        "heroes" => l.t("Герой или кавалер ордена Славы", "Holder of a state honour"),
        "disabled" => l.t("Человек с инвалидностью", "Disabled person"),
        "large-families" => l.t("Многодетная семья", "Large family"),
        "pregnant" => l.t("Беременная", "Pregnant"),
        "infants" => l.t("С маленьким ребёнком", "With a small child"),
        text => text,
    }
}

/// The visit purposes that need no service to be chosen.
const OTHER_PURPOSES: [VisitPurpose; 3] =
    [VisitPurpose::CollectResult, VisitPurpose::AskStatus, VisitPurpose::Other];

/// `GET /desk/new`: the form that issues a ticket to a visitor who did not use the kiosk.
pub async fn new(signed: SignedIn) -> PageResult<Html> {
    let l = signed.l;
    let office = signed.office()?;
    let of = v1::GetQueueSettingsRequest { office: office.code.clone(), ..Default::default() };
    let settings = signed.call(of).await?.settings.unwrap_or_default();
    let own = office.priority_categories.iter().chain(settings.categories.iter().map(|one| &one.code));
    let mut categories: Vec<&String> = own.collect();
    categories.sort_unstable();
    categories.dedup();
    let content = html! {
        form.panel.new method="post" action="/desk/new" {
            (request())
            // The ticket's options come first, because each button below issues the ticket immediately.
            @if !categories.is_empty() {
                div.field {
                label for="category" { (l.t("Льготная категория", "Priority")) }
                select #category name="category" {
                    option value="" { (l.t("Нет", "None")) }
                    @for code in categories { option value=(code) { (category(l, code)) } }
                }
                }
            }
            @if !signed.window().is_empty() {
                label.one { input type="checkbox" name="call" value="1"; (l.t("Сразу вызвать к себе", "Call to my window at once")) }
            }
            (services::field(l, "new-service", l.t("Какая услуга нужна", "Service needed"), true))
            fieldset {
                legend { (l.t("Или другая цель", "Or another purpose")) }
                div.buttons {
                    @for purpose in OTHER_PURPOSES {
                        button.small name="purpose" value=(i32::from(purpose)) { (labels::purpose(l, purpose)) }
                    }
                }
            }
        }
    };
    Ok(frame(&signed, l.t("Талон без терминала", "Issue a ticket at the desk"), content))
}

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
pub struct IssueForm {
    request: String,
    purpose: i32,
    service: String,
    q: String,
    category: String,
    call: String,
}

pub async fn take(signed: SignedIn, Form(take): Form<IssueForm>) -> PageResult {
    let (purpose, service) = match take.purpose {
        0 => (VisitPurpose::Apply.into(), services::chosen(&signed, &take.service, &take.q).await?),
        purpose => (purpose, String::new()),
    };
    let office = signed.office()?.code.clone();
    let request = v1::TakeTicketRequest {
        meta: forms::meta(&take.request, 0),
        office: office.clone(),
        purpose,
        service,
        category: take.category,
    };
    let taken = signed.call(request).await?;
    let ticket = taken.ticket.unwrap_or_default();
    if !take.call.is_empty() {
        let call = v1::CallNumberRequest {
            meta: forms::meta(&take.request, 1),
            office,
            ticket: reference(&name(&ticket)),
            window: own_window(&signed, &())?,
        };
        // If the call fails because the window is busy, the ticket is still issued, and its page shows that.
        if signed.call(call).await.is_ok() {
            return Ok(Redirect::to("/desk").into_response());
        }
    }
    Ok(redirect_to_ticket(&ticket, taken.ahead))
}

/// Redirects to the page of a ticket that was just issued.
pub fn redirect_to_ticket(ticket: &v1::Ticket, ahead: u32) -> Response {
    Redirect::to(&url_with("/desk/ticket", &[("of", &name(ticket)), ("ahead", &ahead.to_string())]))
        .into_response()
}

/// `GET /desk/unfinished?of=…`: asks for confirmation before finishing a visit whose reception is half done.
pub async fn unfinished(signed: SignedIn, Query(query): Query<TicketQuery>) -> PageResult<Html> {
    let l = signed.l;
    let content = html! {
        section.panel {
            p { (l.t("Документы этого посетителя начали принимать, но не приняли. Расписки ещё нет.", "The documents of this visitor are not taken in yet. There is no receipt.")) }
            div.onward {
                a.button href="/reception" autofocus { (l.t("Вернуться к приёму", "Return to the reception")) }
                (action_form("/desk/finish", l.t("Всё равно завершить", "Finish anyway"), "", "second", html! {
                    input type="hidden" name="ticket" value=(query.of);
                    input type="hidden" name="sure" value="1";
                }))
            }
        }
    };
    Ok(frame(&signed, l.t("Завершить приём?", "Finish the visit?"), content))
}
