//! The handlers of queue commands, each submitted by a form in the strip or on a page. The cluster carries
//! the commands out, and this module only chooses the page to show next.

use super::{name, reference, services, tickets};
use crate::{
    error::{Shown, Trouble},
    forms,
    screens::{
        address,
        reception::{draft::Reception, people},
    },
    server::App,
    visit::Signed,
};
use axum::{
    Form, Router,
    response::{IntoResponse, Redirect},
    routing::post,
};
use okno_client::v1::{self, TicketState, VisitOutcome, VisitPurpose, redirect_ticket_request::To};
use serde::Deserialize;
use std::sync::Arc;

/// The fields of all queue command forms. Fields that a form does not send are empty.
#[derive(Debug, Deserialize, Default)]
#[serde(default)]
struct Act {
    request: String,
    ticket: String,
    /// A ticket number as the officer typed it.
    number: String,
    minutes: u32,
    window: String,
    /// The code of the service whose button was pressed.
    service: String,
    /// The text typed into the service search.
    q: String,
    note: String,
    /// Non-empty if the officer has confirmed the action.
    sure: String,
}

macro_rules! commands {
    ($($path:literal => $Request:ident { $($field:ident: $value:expr),* };)+) => {
        pub fn routes() -> Router<Arc<App>> {
            Router::new()
                .route("/desk/begin", post(begin))
                .route("/desk/finish", post(finish))
                .route("/desk/call-number", post(call_number))
                .route("/desk/redirect", post(redirect))
                .route("/desk/end", post(end))
                $(.route($path, post(async |signed: Signed, Form(act): Form<Act>| -> Shown {
                    let office = signed.office()?.code.clone();
                    let meta = forms::meta(&act.request, 0);
                    signed.call(v1::$Request { meta, office, $($field: $value(&signed, &act)?),* }).await?;
                    Ok(desk())
                })))+
        }
    };
}

commands! {
    "/desk/open" => OpenWindowRequest { window: here };
    "/desk/close" => CloseWindowRequest { window: here };
    "/desk/break" => StartBreakRequest { window: here, minutes: minutes };
    "/desk/call-next" => CallNextRequest { window: here };
    "/desk/call-again" => CallAgainRequest { ticket: ticket, window: here };
    "/desk/no-show" => FinishServiceRequest { ticket: ticket, window: here, outcome: no_show };
    "/desk/put-off" => PutOffTicketRequest { ticket: ticket, window: here, minutes: minutes };
    "/desk/return" => ReturnTicketRequest { ticket: ticket, window: here };
    "/desk/bind" => BindTicketRequest { ticket: ticket, window: chosen };
    "/desk/leave" => LeaveQueueRequest { ticket: ticket };
    "/desk/note" => SetTicketNoteRequest { ticket: ticket, note: note };
}

fn desk() -> axum::response::Response {
    Redirect::to("/desk").into_response()
}

/// Returns the window of the officer's workstation, or an error if it has none.
pub fn here(signed: &Signed, _: &impl Sized) -> Shown<String> {
    match signed.window() {
        "" => {
            let words = signed.l.t("Этот компьютер не стоит у окна", "This computer stands at no window");
            Err(Trouble::new(signed.l, words))
        }
        window => Ok(window.to_owned()),
    }
}

fn ticket(_: &Signed, act: &Act) -> Shown<Option<v1::TicketRef>> {
    Ok(reference(&act.ticket))
}

fn minutes(_: &Signed, act: &Act) -> Shown<u32> {
    Ok(act.minutes)
}

fn chosen(_: &Signed, act: &Act) -> Shown<String> {
    Ok(act.window.clone())
}

fn note(_: &Signed, act: &Act) -> Shown<String> {
    Ok(act.note.clone())
}

fn no_show(_: &Signed, _: &Act) -> Shown<i32> {
    Ok(VisitOutcome::NoShow.into())
}

/// Returns the page that handles a visit purpose: its path, and the button label in Russian and English.
pub fn work(purpose: VisitPurpose) -> (&'static str, &'static str, &'static str) {
    match purpose {
        VisitPurpose::CollectResult => ("/handing-out", "К выдаче", "Hand out"),
        VisitPurpose::AskStatus => ("/cases", "К делам", "Cases"),
        _ => ("/reception", "К приёму", "Take documents"),
    }
}

async fn begin(signed: Signed, Form(act): Form<Act>) -> Shown {
    let request = v1::BeginServiceRequest {
        meta: forms::meta(&act.request, 0),
        office: signed.office()?.code.clone(),
        ticket: reference(&act.ticket),
        window: here(&signed, &act)?,
    };
    let ticket = signed.call(request).await?.ticket.unwrap_or_default();
    Ok(Redirect::to(work(ticket.purpose()).0).into_response())
}

/// Finishes a visit. If a reception is half done it asks for confirmation first, so that a key pressed too
/// early does not send the visitor away.
async fn finish(signed: Signed, Form(act): Form<Act>) -> Shown {
    if act.sure.is_empty() {
        let reception = Reception::open(signed.clone(), act.ticket.clone()).await?;
        if reception.fields.has("service") && !people::name(&reception.fields).is_empty() {
            return Ok(Redirect::to(&address("/desk/unfinished", &[("of", &act.ticket)])).into_response());
        }
    }
    let request = v1::FinishServiceRequest {
        meta: forms::meta(&act.request, 0),
        office: signed.office()?.code.clone(),
        ticket: reference(&act.ticket),
        window: here(&signed, &act)?,
        outcome: VisitOutcome::Served.into(),
    };
    signed.call(request).await?;
    Ok(desk())
}

async fn call_number(signed: Signed, Form(act): Form<Act>) -> Shown {
    let (l, office) = (signed.l, signed.office()?.code.clone());
    let ticket = if act.ticket.is_empty() {
        let all = tickets(&signed, &office, &[TicketState::Waiting, TicketState::PutOff]).await?;
        let wrong = |words| Trouble::new(l, "").at("number", words);
        match okno_client::tickets::find(&all, &act.number)[..] {
            [ticket] => name(ticket),
            [] => return Err(wrong(l.t("Такой талон сейчас не ждёт", "No such ticket waits now"))),
            _ => {
                return Err(wrong(
                    l.t("Таких несколько: введите с буквой", "There are several: type the letter too"),
                ));
            }
        }
    } else {
        act.ticket.clone()
    };
    let meta = forms::meta(&act.request, 0);
    let window = here(&signed, &act)?;
    signed.call(v1::CallNumberRequest { meta, office, ticket: reference(&ticket), window }).await?;
    Ok(desk())
}

/// Redirects a ticket to the chosen window, or to another service if no window was chosen.
async fn redirect(signed: Signed, Form(act): Form<Act>) -> Shown {
    let to = match act.window.as_str() {
        "" => To::ToService(services::chosen(&signed, &act.service, &act.q).await?),
        window => To::ToWindow(window.to_owned()),
    };
    let request = v1::RedirectTicketRequest {
        meta: forms::meta(&act.request, 0),
        office: signed.office()?.code.clone(),
        ticket: reference(&act.ticket),
        window: here(&signed, &act)?,
        to: Some(to),
    };
    signed.call(request).await?;
    Ok(desk())
}

/// Ends the day of the whole office.
async fn end(signed: Signed, Form(act): Form<Act>) -> Shown {
    let office = signed.office()?.code.clone();
    let ended = signed.call(v1::CloseDayRequest { meta: forms::meta(&act.request, 0), office }).await?;
    let booked = ended.hindered_bookings().to_string();
    Ok(Redirect::to(&address("/desk", &[("ended", "true"), ("booked", &booked)])).into_response())
}
