//! Rating a service at the kiosk (R-I11): the visitor types or scans the case number, types the receipt's code
//! if the office requires it, answers five questions and optionally gives a phone number.

use super::{frame, keys, screen};
use crate::{
    prelude::*,
    screens::{
        applicant::CODE_DIGITS,
        ratings::{RatingForm, consent, questions, thanks},
    },
    visit::Device,
};

pub const PATH: &str = "/kiosk/mark";

pub fn routes() -> Pages {
    Pages::new()
        .route(PATH, ANYONE, get_post(begin, show_questions))
        .route("/kiosk/mark/phone", ANYONE, post(phone))
        .route("/kiosk/mark/give", ANYONE, post(give))
}

async fn begin(device: Device) -> Html {
    number(device.l, "")
}

/// Renders the case number screen, with an optional refusal message. The field is always empty and focused,
/// because a scanner just types the digits and presses Enter.
fn number(l: Language, refusal: &str) -> Html {
    let content = html! {
        @if !refusal.is_empty() { div #trouble role="alert" { p { (refusal) } } }
        form.code.long method="post" action=(PATH) {
            label for="number" { (l.t("Наберите номер с расписки или поднесите её штрихкод к сканеру", "Type the number on your receipt, or hold its barcode to the scanner")) }
            input #number name="number" inputmode="none" autocomplete="off" autofocus;
            (keys::digits(l))
        }
    };
    screen(l, l.t("Какое дело вы оцениваете?", "Which case do you rate?"), "/kiosk", content)
}

/// Renders the screen that asks for the receipt's code, with an optional refusal message.
fn code(l: Language, number: &str, refusal: &str) -> Html {
    let content = html! {
        @if !refusal.is_empty() { div #trouble role="alert" { p { (refusal) } } }
        form.code.long method="post" action=(PATH) {
            input type="hidden" name="number" value=(number);
            label for="code" { (l.t("Это 6 цифр на расписке, рядом с номером дела", "It is the 6 digits beside the number on your receipt")) }
            input #code name="code" inputmode="none" autocomplete="off" autofocus;
            (keys::digits(l))
        }
    };
    screen(l, l.t("Наберите код", "Type the code"), PATH, content)
}

/// Returns the message displayed while the office is offline and cannot take ratings.
const fn offline_message(l: Language) -> &'static str {
    l.t(
        "Сейчас оценку принять нельзя. Её можно поставить позже, и из дома тоже.",
        "Ratings cannot be taken now. You can leave yours later, from home too.",
    )
}

async fn show_questions(device: Device, Form(sent): Form<RatingForm>) -> PageResult<Html> {
    let l = device.l;
    // A slip is caught here, because each wrong code uses up one of a few attempts.
    if !sent.code.is_empty() && sent.code.chars().filter(char::is_ascii_digit).count() != CODE_DIGITS {
        return Ok(code(l, &sent.number, l.t("В коде 6 цифр", "The code has 6 digits")));
    }
    let checked = match device.call(sent.check()).await {
        Err(error) if error.is(reason::MARK_CODE_NEEDED) => return Ok(code(l, &sent.number, "")),
        Err(error) if error.is(reason::RECEIPT_UNKNOWN) => {
            let wrong = l.t(
                "Код не подходит: проверьте его по расписке",
                "The code is wrong: compare it with the receipt",
            );
            return Ok(code(l, &sent.number, wrong));
        }
        Err(error) if error.is(reason::TRIES_EXHAUSTED) => return Ok(number(l, &error.text)),
        Err(error) if error.reason.starts_with("MARK_") => return Ok(number(l, &error.text)),
        Err(error) if error.needs_link() => return Ok(number(l, offline_message(l))),
        checked => checked?,
    };
    let content = html! {
        form.ratings method="post" action=(if checked.survey { "/kiosk/mark/phone" } else { "/kiosk/mark/give" }) {
            (request())
            input type="hidden" name="number" value=(checked.number);
            input type="hidden" name="code" value=(sent.code);
            (questions(l))
            button { (if checked.survey { l.t("Дальше", "Next") } else { l.t("Отправить оценку", "Send") }) }
        }
    };
    Ok(screen(l, l.t("Оцените услугу", "Rate the service"), PATH, content))
}

async fn phone(device: Device, Form(sent): Form<RatingForm>) -> Html {
    let l = device.l;
    let content = html! {
        form.code method="post" action="/kiosk/mark/give" {
            (request()) (sent.hidden_fields())
            button.without { (l.t("Отправить оценку без телефона", "Send my ratings without a number")) }
        }
        form.code.long method="post" action="/kiosk/mark/give" {
            (request()) (sent.hidden_fields())
            label for="phone" { (l.t("Или наберите мобильный номер", "Or type your mobile number")) }
            input #phone name="phone" inputmode="none" autocomplete="off" aria-describedby="consent";
            small #consent { (consent(l)) }
            (keys::digits(l))
        }
    };
    screen(
        l,
        l.t("Хотите ответить и на опрос по СМС?", "Would you answer a survey by text message?"),
        PATH,
        content,
    )
}

async fn give(device: Device, Form(form): Form<RatingForm>) -> PageResult<Html> {
    let l = device.l;
    match device.call(form.give()).await {
        Err(error) if error.needs_link() => return Ok(number(l, offline_message(l))),
        given => given?,
    };
    let content = html! {
        div.sorry { h1 { (thanks(l)) } }
        nav.steps data-back="/kiosk/over" data-after="8" aria-label=(l.t("Шаги", "Steps")) {
            a.button href="/kiosk/over" { (l.t("В начало", "Start again")) }
        }
    };
    Ok(frame(l, thanks(l), content))
}
