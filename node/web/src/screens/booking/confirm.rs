//! The last step of booking: the visitor checks the choices, types the code from the text message, and confirms.

use super::{
    Choices, Guest, address,
    choose::{free_times, time_gone, times, times_page},
    explain, frame, is_time_gone, moment, service_name,
};
use crate::{prelude::*, ui::site::link};

/// Answers a browser that opens the address of a form's result again.
pub async fn restart(Guest(visit): Guest) -> Redirect {
    Redirect::to(&link(visit.l, "/public/services", &[]))
}

/// Shows the chosen visit, and sends the code if the region confirms numbers.
pub async fn check(Guest(visit): Guest, Form(mut choices): Form<Choices>) -> PageResult<Html> {
    let l = visit.l;
    let free = free_times(&visit, &choices).await?;
    if !free.slots.iter().any(|slot| slot.seconds == choices.slot) {
        return Ok(times_page(l, &choices, &free, time_gone(l)));
    }
    if !free.confirms_phone || (choices.is_for_case() && choices.phone.trim().is_empty()) {
        choices.phone.clear();
        return Ok(page(l, &choices, &free, ""));
    }
    let send = v1::SendAppointmentCodeRequest {
        meta: forms::meta(&choices.request, 0),
        office: free.office.as_ref().map(|office| office.code.clone()).unwrap_or_default(),
        phone: choices.phone.clone(),
    };
    match visit.call(send).await {
        Ok(_) => Ok(page(l, &choices, &free, "")),
        Err(error) if error.is(reason::FIELD_INVALID) => {
            let wrong = l.t(
                "Проверьте телефон: нужен российский мобильный номер, например 900 000-00-00.",
                "Check the number: it must be a Russian mobile one, such as 900 000-00-00.",
            );
            Ok(times_page(l, &choices, &free, wrong))
        }
        Err(error) => Err(explain(error)),
    }
}

pub async fn book(Guest(visit): Guest, Form(choices): Form<Choices>) -> PageResult {
    let l = visit.l;
    let asked = v1::BookAppointmentRequest {
        meta: forms::meta(&choices.request, 0),
        subject: choices.subject(),
        slot: choices.slot(),
        phone: choices.phone.clone(),
        code: choices.sms.clone(),
    };
    let error = match visit.call(asked).await {
        Ok(booked) => {
            return Ok(Redirect::to(&address(l, &booked.link, "", &[("done", "booked")])).into_response());
        }
        Err(error) => error,
    };
    if is_time_gone(&error) {
        return Ok(times(&visit, &choices, time_gone(l)).await?.into_response());
    }
    let wrong = match (error.reason.as_str(), error.details.get("guesses_left").map(String::as_str)) {
        (reason::PHONE_CODE_VOID, _) | (reason::PHONE_CODE_WRONG, Some("0")) => l.t(
            "Этот код больше не действует. Запросите новый.",
            "This code is no longer valid. Ask for a new one.",
        ),
        (reason::PHONE_CODE_WRONG, _) => l.t(
            "Код не подходит. Проверьте его по сообщению.",
            "The code is wrong. Compare it with the message.",
        ),
        _ => return Err(explain(error)),
    };
    Ok(page(l, &choices, &free_times(&visit, &choices).await?, wrong).into_response())
}

fn page(l: Language, choices: &Choices, free: &v1::ListAppointmentTimesResponse, wrong: &str) -> Html {
    let office = free.office.clone().unwrap_or_default();
    let has_code = !choices.phone.is_empty();
    let fields = html! {
        (choices.subject_fields())
        input type="hidden" name="day" value=(choices.day);
        input type="hidden" name="slot" value=(choices.slot);
        input type="hidden" name="phone" value=(choices.phone);
    };
    let sent = format!("{} {}", l.t("Мы отправили его на номер", "We have sent it to"), choices.phone);
    let title = l.t("Проверьте и подтвердите", "Check and confirm");
    let content = html! {
        h1 { (title) }
        form.panel method="post" action=(link(l, "/public/book/confirm", &[])) {
            (request()) (fields)
            dl.facts {
                dt { (l.t("Когда", "When")) } dd { strong { (moment(l, choices.slot().as_ref(), office.utc_offset_minutes)) } }
                dt { (l.t("Где", "Where")) } dd { (office.name) br; (office.address) }
                dt { (l.t("Услуга", "Service")) } dd { (service_name(l, free.service_name.as_ref())) }
            }
            @if has_code {
                (field(Field {
                    name: "sms", label: l.t("Код из сообщения", "Code from the message"), hint: &sent, error: wrong,
                    autocomplete: "one-time-code", digits: true, required: true, focus: true, ..Field::default()
                }))
            }
            button #confirm { (l.t("Подтвердить запись", "Confirm the booking")) }
        }
        @if has_code {
            form.more method="post" action=(link(l, "/public/book/check", &[])) {
                (request()) (fields)
                button.second { (l.t("Отправить код ещё раз", "Send the code again")) }
                small { (l.t("Новый код можно получить через минуту после прежнего.", "A new code can be sent a minute after the last.")) }
            }
        }
        form.more method="post" action=(link(l, "/status/times", &[])) {
            (fields)
            button.second { (l.t("Выбрать другое время", "Choose another time")) }
        }
    };
    frame(l, title, content)
}
