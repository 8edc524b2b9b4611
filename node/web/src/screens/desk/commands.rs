//! The handlers of queue commands, each submitted by a form in the strip or on a page. The cluster carries
//! the commands out, and this module only chooses the page to show next.

use super::{name, reference, services, tickets};
use crate::{
    prelude::*,
    screens::reception::{draft::Reception, people},
};
use okno_client::v1::{TicketState, VisitOutcome, VisitPurpose, redirect_ticket_request::To};

/// The fields of all queue command forms. Fields that a form does not send are empty.
#[derive(Debug, Deserialize, Default)]
#[serde(default)]
struct CommandForm {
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
    /// True if the ticket to return was closed as a no-show.
    missed: bool,
}

macro_rules! commands {
    ($($path:literal => $Request:ident { $($field:ident: $value:expr),* };)+) => {
        pub fn routes() -> Pages {
            Pages::new()
                .route("/desk/begin", CLERKS, post(begin))
                .route("/desk/finish", CLERKS, post(finish))
                .route("/desk/call-number", CLERKS, post(call_number))
                .route("/desk/redirect", CLERKS, post(redirect))
                .route("/desk/end", CLERKS, post(end))
                .route("/desk/vacate", HEADS, post(vacate))
                $(.route($path, CLERKS, post(async |signed: SignedIn, Form(act): Form<CommandForm>| -> PageResult {
                    let office = signed.office()?.code.clone();
                    let meta = forms::meta(&act.request, 0);
                    signed.call(v1::$Request { meta, office, $($field: $value(&signed, &act)?),* }).await?;
                    Ok(desk())
                })))+
        }
    };
}

commands! {
    "/desk/open" => OpenWindowRequest { window: own_window };
    "/desk/close" => CloseWindowRequest { window: own_window, returned_ticket: nobody };
    "/desk/break" => StartBreakRequest { window: own_window, minutes: minutes };
    "/desk/call-next" => CallNextRequest { window: own_window };
    "/desk/call-again" => CallAgainRequest { ticket: ticket, window: own_window };
    "/desk/no-show" => FinishServiceRequest { ticket: ticket, window: own_window, outcome: no_show };
    "/desk/put-off" => PutOffTicketRequest { ticket: ticket, window: own_window, minutes: minutes };
    "/desk/return" => ReturnTicketRequest { ticket: ticket, window: returning_window, no_show: missed };
    "/desk/bind" => BindTicketRequest { ticket: ticket, window: chosen };
    "/desk/leave" => LeaveQueueRequest { ticket: ticket };
    "/desk/note" => SetTicketNoteRequest { ticket: ticket, note: note };
}

fn desk() -> axum::response::Response {
    Redirect::to("/desk").into_response()
}

/// Returns the window of the officer's workstation, or an error if it has none.
pub fn own_window(signed: &SignedIn, _: &impl Sized) -> PageResult<String> {
    match signed.window() {
        "" => {
            let message =
                signed.l.t("Этот компьютер не стоит у окна", "This computer is not assigned to a window");
            Err(PageError::new(signed.l, message))
        }
        window => Ok(window.to_owned()),
    }
}

fn ticket(_: &SignedIn, act: &CommandForm) -> PageResult<Option<v1::TicketRef>> {
    Ok(reference(&act.ticket))
}

fn nobody(_: &SignedIn, _: &CommandForm) -> PageResult<Option<v1::TicketRef>> {
    Ok(None)
}

fn missed(_: &SignedIn, act: &CommandForm) -> PageResult<bool> {
    Ok(act.missed)
}

fn returning_window(signed: &SignedIn, act: &CommandForm) -> PageResult<String> {
    if act.missed { Ok(String::new()) } else { own_window(signed, act) }
}

fn minutes(_: &SignedIn, act: &CommandForm) -> PageResult<u32> {
    Ok(act.minutes)
}

fn chosen(_: &SignedIn, act: &CommandForm) -> PageResult<String> {
    Ok(act.window.clone())
}

fn note(_: &SignedIn, act: &CommandForm) -> PageResult<String> {
    Ok(act.note.clone())
}

fn no_show(_: &SignedIn, _: &CommandForm) -> PageResult<i32> {
    Ok(VisitOutcome::NoShow.into())
}

/// Returns the page on which a ticket's visitor is served: its address, and the button label in Russian and English.
pub fn work_page(ticket: &v1::Ticket) -> (String, &'static str, &'static str) {
    match &ticket.booking {
        // A visit that was booked for a case names the case's service, and is no new application.
        Some(booking) if ticket.purpose() != VisitPurpose::Apply && !ticket.service.is_empty() => {
            let params = [("day", booking.day.as_str()), ("booked", booking.code.as_str())];
            (url_with("/desk/booked", &params), "Открыть дело", "Open the case")
        }
        _ => {
            let (path, russian, english) = purpose_page(ticket.purpose());
            (path.to_owned(), russian, english)
        }
    }
}

/// Returns the page that handles a visit purpose: its path, and the button label in Russian and English.
pub fn purpose_page(purpose: VisitPurpose) -> (&'static str, &'static str, &'static str) {
    match purpose {
        VisitPurpose::CollectResult => ("/handing-out", "Перейти к выдаче", "Go to the hand-out"),
        VisitPurpose::AskStatus => ("/cases", "Найти дело", "Find the case"),
        _ => ("/reception", "Перейти к приёму", "Go to the reception"),
    }
}

async fn begin(signed: SignedIn, Form(act): Form<CommandForm>) -> PageResult {
    let request = v1::BeginServiceRequest {
        meta: forms::meta(&act.request, 0),
        office: signed.office()?.code.clone(),
        ticket: reference(&act.ticket),
        window: own_window(&signed, &act)?,
    };
    let ticket = signed.call(request).await?.ticket.unwrap_or_default();
    Ok(Redirect::to(&work_page(&ticket).0).into_response())
}

/// Finishes a visit. If a reception is half done it asks for confirmation first, so that a key pressed too
/// early does not send the visitor away.
async fn finish(signed: SignedIn, Form(act): Form<CommandForm>) -> PageResult {
    let mut unused = None;
    if act.sure.is_empty() {
        let reception = Reception::open(signed.clone(), act.ticket.clone()).await?;
        if reception.fields.has("service") && !people::name(&reception.fields).is_empty() {
            return Ok(Redirect::to(&url_with("/desk/unfinished", &[("of", &act.ticket)])).into_response());
        }
        unused = Some(reception).filter(Reception::has_only_service);
    }
    let request = v1::FinishServiceRequest {
        meta: forms::meta(&act.request, 0),
        office: signed.office()?.code.clone(),
        ticket: reference(&act.ticket),
        window: own_window(&signed, &act)?,
        outcome: VisitOutcome::Served.into(),
    };
    signed.call(request).await?;
    if let Some(reception) = unused {
        // It would count towards the clerk's quota for a month. If this fails, it expires like any other draft.
        let _ = reception.remove(&forms::new_id()).await;
    }
    Ok(desk())
}

async fn call_number(signed: SignedIn, Form(act): Form<CommandForm>) -> PageResult {
    let (l, office) = (signed.l, signed.office()?.code.clone());
    let ticket = if act.ticket.is_empty() {
        let all = tickets(&signed, &office, &[TicketState::Waiting, TicketState::PutOff]).await?;
        let invalid = |message| PageError::new(l, "").with_field("number", message);
        match okno_client::tickets::find(&all, &act.number)[..] {
            [ticket] => name(ticket),
            [] => return Err(invalid(l.t("Такой талон сейчас не ждёт", "No such ticket is waiting"))),
            _ => {
                return Err(invalid(
                    l.t("Таких несколько: введите с буквой", "There are several: type the letter too"),
                ));
            }
        }
    } else {
        act.ticket.clone()
    };
    let meta = forms::meta(&act.request, 0);
    let window = own_window(&signed, &act)?;
    signed.call(v1::CallNumberRequest { meta, office, ticket: reference(&ticket), window }).await?;
    Ok(desk())
}

/// Redirects a ticket to the chosen window, or to another service if no window was chosen.
async fn redirect(signed: SignedIn, Form(act): Form<CommandForm>) -> PageResult {
    let to = match act.window.as_str() {
        "" => To::ToService(services::chosen(&signed, &act.service, &act.q).await?),
        window => To::ToWindow(window.to_owned()),
    };
    let request = v1::RedirectTicketRequest {
        meta: forms::meta(&act.request, 0),
        office: signed.office()?.code.clone(),
        ticket: reference(&act.ticket),
        window: own_window(&signed, &act)?,
        to: Some(to),
    };
    signed.call(request).await?;
    Ok(desk())
}

/// Closes a window from the head's page. The visitor whom the page showed there returns to the head of the queue.
async fn vacate(signed: SignedIn, posted: Posted) -> PageResult<Redirect> {
    let request = v1::CloseWindowRequest {
        meta: posted.meta(),
        office: posted.text("office"),
        window: posted.text("window"),
        returned_ticket: reference(posted.get("ticket")),
    };
    signed.call(request).await?;
    Ok(Redirect::to(&url_with("/head", &[("office", posted.get("office"))])))
}

/// Ends the day of the whole office.
async fn end(signed: SignedIn, Form(act): Form<CommandForm>) -> PageResult {
    let office = signed.office()?.code.clone();
    let ended = signed.call(v1::CloseDayRequest { meta: forms::meta(&act.request, 0), office }).await?;
    let booked = ended.hindered_bookings().to_string();
    Ok(Redirect::to(&url_with("/desk", &[("ended", "true"), ("booked", &booked)])).into_response())
}
