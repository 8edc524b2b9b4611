//! The state of a case at the kiosk, by the number and the code of its receipt and without a ticket (R-C7).

use super::{KioskOffice, frame, keys, screen};
use crate::{
    prelude::*,
    screens::{
        applicant::{check_digits, progress::case_state},
        names,
    },
    visit::Device,
};
use okno_client::v1::{CaseState, VisitPurpose};

pub const PATH: &str = "/kiosk/status";

pub fn routes() -> Pages {
    Pages::new().route(PATH, ANYONE, get_post(begin, show))
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Receipt {
    number: String,
    code: Option<String>,
}

/// Renders the button that issues a ticket instead.
fn ticket(place: &KioskOffice, purpose: VisitPurpose, words: &str) -> Html {
    place.form(html! { p.instead { button.second name="purpose" value=(i32::from(purpose)) { (words) } } })
}

const fn ask_staff(l: Language) -> &'static str {
    l.t("Взять талон и спросить сотрудника", "Take a ticket and ask the staff")
}

/// Renders the screen that asks for the case number or, once `number` is known, for the code.
async fn ask(device: &Device, number: Option<&str>, refusal: &str) -> PageResult<Html> {
    let l = device.l;
    let place = KioskOffice::of(device).await?;
    let (name, question, label) = match number {
        None => (
            "number",
            l.t("Наберите номер дела", "Type the number of the case"),
            l.t(
                "Это 11 цифр на расписке. Можно поднести её штрихкод к сканеру",
                "It is the 11 digits on your receipt. You can also hold its barcode to the scanner",
            ),
        ),
        Some(_) => (
            "code",
            l.t("Наберите код", "Type the code"),
            l.t(
                "Это 6 цифр на расписке, рядом с номером дела",
                "It is the 6 digits beside the number on your receipt",
            ),
        ),
    };
    let content = html! {
        @if !refusal.is_empty() { div #trouble role="alert" { p { (refusal) } } }
        form.code.long method="post" action=(PATH) {
            @if let Some(number) = number { input type="hidden" name="number" value=(number); }
            label for=(name) { (label) }
            input id=(name) name=(name) inputmode="none" autocomplete="off" autofocus;
            (keys::digits(l))
        }
        (ticket(&place, VisitPurpose::AskStatus, ask_staff(l)))
    };
    Ok(screen(l, question, if number.is_some() { PATH } else { "/kiosk" }, content))
}

async fn begin(device: Device) -> PageResult<Html> {
    ask(&device, None, "").await
}

async fn show(device: Device, Form(Receipt { number, code }): Form<Receipt>) -> PageResult<Html> {
    let l = device.l;
    // A slip is caught here, because each wrong receipt uses up one of a few attempts.
    let slips = check_digits(l, &number, code.as_deref().unwrap_or_default()).err().map(|error| error.fields);
    let slips = slips.unwrap_or_default();
    if let Some(slip) = slips.get("number") {
        return ask(&device, None, slip).await;
    }
    let Some(code) = code else { return ask(&device, Some(&number), "").await };
    if let Some(slip) = slips.get("code") {
        return ask(&device, Some(&number), slip).await;
    }
    // The receipt authorises this call, as it does at home. The kiosk itself may read no case.
    let request = v1::GetProgressRequest { read: None, receipt: Some(v1::Receipt { number, code }) };
    let progress = match device.visit.call(request).await {
        Err(error) if error.needs_link() => {
            let later = l.t(
                "Сейчас терминал не может показать дело. Сотрудник поможет вам.",
                "The kiosk cannot show the case now. The staff will help you.",
            );
            return ask(&device, None, later).await;
        }
        Err(error) if error.is(reason::RECEIPT_UNKNOWN) || error.is(reason::TRIES_EXHAUSTED) => {
            return ask(&device, None, &error.text).await;
        }
        progress => progress?,
    };
    let place = KioskOffice::of(&device).await?;
    let next = if progress.state() == CaseState::ReadyForIssue && progress.office == place.office.code {
        ticket(
            &place,
            VisitPurpose::CollectResult,
            l.t("Взять талон на выдачу", "Take a ticket to collect it"),
        )
    } else {
        ticket(&place, VisitPurpose::AskStatus, ask_staff(l))
    };
    let content = html! {
        div.sorry {
            p #case { (l.t("Дело № ", "Case ")) (labels::number(&progress.number)) br; small { (names::clipped(&progress.service_name, names::TITLE_MAX)) } }
            (case_state(l, &progress))
        }
        (next)
        nav.steps data-back="/kiosk/over" data-after="30" aria-label=(l.t("Шаги", "Steps")) {
            a.button href="/kiosk/over" { (l.t("Готово", "Done")) }
        }
    };
    Ok(frame(l, l.t("Ход дела", "State of the case"), content))
}
