//! The page that extends a case's term.

use super::{back_to, frame, load, path};
use crate::{prelude::*, screens::cases};
use okno_client::v1::{DayKind, extend_term_request::Length};

pub const fn title(l: Language) -> &'static str {
    l.t("Продлить срок", "Extend the term")
}

/// Says why this user cannot extend the term, if it is overdue and they are not the head.
pub fn obstacle(signed: &SignedIn, case: &v1::Case) -> Option<&'static str> {
    if case.waiting {
        return Some(signed.l.t(
            "Пока дело ждёт другую услугу, его срок не идёт.",
            "The term does not run while the case waits for another one.",
        ));
    }
    let today = time::today(cases::offset(signed, &case.office)).to_string();
    let is_overdue = case.deadline.as_ref().is_some_and(|deadline| deadline.date < today);
    (is_overdue && !signed.is(Role::Head)).then_some(signed.l.t(
        "Срок уже нарушен. Продлить его может только руководитель офиса.",
        "The term is overdue. Only the head of the office may extend it.",
    ))
}

pub async fn show(signed: SignedIn, Path(id): Path<String>) -> PageResult<Html> {
    let (l, case) = (signed.l, load(&signed, &id).await?);
    if let Some(obstacle) = obstacle(&signed, &case) {
        return Ok(frame(&signed, &case, title(l), note(l, false, obstacle)));
    }
    let kinds = [("working", l.t("рабочие", "working")), ("calendar", l.t("календарные", "calendar"))];
    let content = html! {
        form.panel method="post" action=(path(&case, "term")) data-steps {
            @if let Some((decision, ready)) = case.authority_deadline.as_ref().zip(case.deadline.as_ref()) {
                dl {
                    dt { (l.t("Срок решения", "The decision is due")) } dd { (time::day(&decision.date)) }
                    dt { (l.t("Результат в офисе", "The result is due in the office")) } dd { (time::day(&ready.date)) }
                }
            }
            (request())
            div.row {
                (field(Field { name: "days", label: l.t("На сколько дней", "By how many days"), digits: true, focus: true, ..Field::default() }))
                (choice("kind", l.t("Какие дни", "Which days"), "working", kinds))
            }
            (field(Field {
                name: "until", label: l.t("Или новый срок решения", "Or the new day for the decision"),
                hint: l.t("ДД.ММ.ГГГГ. Дни на доставку в офис прибавятся сами", "DD.MM.YYYY. The days of delivery are added to it"),
                ..Field::default()
            }))
            (field(Field {
                name: "ground", label: l.t("Основание", "Ground"), required: true,
                hint: l.t("Пункт регламента или письмо ведомства", "The provision, or the authority's letter"),
                ..Field::default()
            }))
            button #confirm data-next { (title(l)) }
        }
    };
    Ok(frame(&signed, &case, title(l), content))
}

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
pub struct Extension {
    request: String,
    days: String,
    kind: String,
    until: String,
    ground: String,
}

impl Extension {
    fn length(&self, l: Language) -> PageResult<Length> {
        let wrong = |field: &str, text: &str| PageError::new(l, "").with_field(field, text);
        let (days, until) = (self.days.trim(), self.until.trim());
        if days.is_empty() == until.is_empty() {
            return Err(wrong(
                "days",
                l.t("Впишите что-то одно: число дней или дату", "Type either the days or the date"),
            ));
        }
        if days.is_empty() {
            let day = time::parse_date(until).map(|day| Length::Until(day.to_string()));
            return day.ok_or_else(|| {
                wrong("until", l.t("Нужна дата, например 21.11.2027", "Enter a date, such as 21.11.2027"))
            });
        }
        let days: u16 = days
            .parse()
            .map_err(|_| wrong("days", l.t("Впишите число, например 10", "Type a number, such as 10")))?;
        let kind = if self.kind == "calendar" { DayKind::Calendar } else { DayKind::Working };
        Ok(Length::Term(v1::Term { days: days.into(), kind: kind.into() }))
    }
}

pub async fn save(signed: SignedIn, Path(id): Path<String>, Form(form): Form<Extension>) -> PageResult {
    let (meta, length) = (forms::meta(&form.request, 0), Some(form.length(signed.l)?));
    signed.call(v1::ExtendTermRequest { meta, case_id: id.clone(), length, ground: form.ground }).await?;
    Ok(back_to(&id))
}
