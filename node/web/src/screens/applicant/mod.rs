//! The applicant's public pages (R-C7): the status of a case, what to do next, and booking a visit. They are
//! designed primarily for phones.
//!
//! There is no sign-in. The receipt's number and code are sent in form bodies and never in a URL, because
//! browsers store URLs and show them to others. The forms therefore respond with a page rather than a
//! redirect, and each one is idempotent.

pub(super) mod progress;
mod result;
mod visits;
mod wording;

pub(super) use visits::hindrance_text;

use crate::{prelude::*, ui::site};
use http::StatusCode;

/// The number of digits in a case number, followed by the number in a receipt's code.
const NUMBER_DIGITS: usize = 11;
pub(super) const CODE_DIGITS: usize = 6;

pub fn routes() -> Pages {
    Pages::new()
        .route("/status", ANYONE, get_post(begin, show))
        .route("/status/times", ANYONE, get_post(begin, super::booking::for_case))
        .route("/status/book", ANYONE, get_post(begin, visits::book))
        .route("/status/cancel", ANYONE, get_post(begin, visits::cancel))
        .route("/status/code", ANYONE, get_post(begin, result::send_code))
        .route("/status/result", ANYONE, get_post(begin, result::download))
}

/// The fields of all forms on these pages. Every form includes the receipt's number and code.
#[derive(Deserialize, Default)]
#[serde(default)]
struct ReceiptForm {
    number: String,
    code: String,
    request: String,
    /// The chosen time slot, in seconds since the Unix epoch.
    slot: i64,
    /// The day of a booked visit. Together with the booking code in `visit`, it identifies the booking.
    day: String,
    visit: String,
    /// The number that gets a code for the result, and that code.
    phone: String,
    sms: String,
}

impl ReceiptForm {
    fn receipt(&self) -> Option<v1::Receipt> {
        Some(v1::Receipt { number: self.number.clone(), code: self.code.clone() })
    }

    /// Renders hidden fields that pass the receipt on to the next form.
    fn fields(&self) -> Html {
        html! {
            input type="hidden" name="number" value=(self.number);
            input type="hidden" name="code" value=(self.code);
        }
    }
}

pub(super) fn frame(l: Language, title: &str, content: Html) -> Html {
    site::page(l, title, "applicant", content)
}

/// A page that asks for a receipt's number and code.
pub(super) struct ReceiptPage {
    pub l: Language,
    pub title: &'static str,
    pub action: &'static str,
    pub button: &'static str,
}

impl ReceiptPage {
    fn of_status(l: Language) -> Self {
        let title = l.t("Готовы ли мои документы?", "Are my documents ready?");
        Self { l, title, action: "/status", button: l.t("Узнать", "Show") }
    }

    pub fn render(&self, number: &str, code: &str, refusal: Option<&PageError>) -> Html {
        let l = self.l;
        let content = html! {
            h1 { (self.title) }
            p.lead { (l.t("Введите номер дела и код с расписки, которую вам выдали в МФЦ.", "Enter the case number and the code from the receipt that the centre gave you.")) }
            @if let Some(refusal) = refusal { (refusal.message()) }
            form.panel method="post" action=(self.action) {
                (field(Field {
                    name: "number", label: l.t("Номер дела", "Number of the case"), hint: l.t("11 цифр", "11 digits"),
                    value: number, autocomplete: "on", digits: true, required: true, ..Field::default()
                }))
                (field(Field {
                    name: "code", label: l.t("Код", "Code"), hint: l.t("6 цифр рядом с номером", "6 digits beside the number"),
                    value: code, digits: true, required: true, ..Field::default()
                }))
                button { (self.button) }
            }
        };
        frame(l, self.title, content)
    }

    /// Responds with the next page, or after a refusal with the form as it was filled in.
    pub fn or_again(&self, number: &str, code: &str, next: PageResult<Html>) -> PageResult {
        match next {
            Err(error) if error.status == StatusCode::UNPROCESSABLE_ENTITY => {
                Ok((error.response_status(), self.render(number, code, Some(&error))).into_response())
            }
            next => next.map(IntoResponse::into_response),
        }
    }
}

async fn begin(visit: Visit) -> Html {
    ReceiptPage::of_status(visit.l).render("", "", None)
}

async fn show(visit: Visit, Form(form): Form<ReceiptForm>) -> PageResult {
    let next = match check_digits(visit.l, &form.number, &form.code) {
        Ok(()) => progress::show(&visit, &form, "").await,
        Err(error) => Err(error),
    };
    ReceiptPage::of_status(visit.l).or_again(&form.number, &form.code, next)
}

/// Checks that the case number and code have the right number of digits. This runs before calling the
/// cluster, where each wrong receipt uses up one of a few allowed attempts.
pub(super) fn check_digits(l: Language, number: &str, code: &str) -> PageResult<()> {
    let digits = |text: &str| text.chars().filter(char::is_ascii_digit).count();
    let mut error = PageError::new(l, "");
    for (name, subject, typed, expected) in [
        ("number", l.t("В номере дела", "The case number"), number, NUMBER_DIGITS),
        ("code", l.t("В коде", "The code"), code, CODE_DIGITS),
    ] {
        let found = digits(typed);
        if found != expected {
            let message = match l {
                Language::Russian => format!("{subject} {expected} цифр, а введено {found}"),
                Language::English => format!("{subject} has {expected} digits, and {found} were typed"),
            };
            error = error.with_field(name, message);
        }
    }
    if error.fields.is_empty() { Ok(()) } else { Err(error) }
}

/// Adds an explanation and an alternative to the error for too many attempts.
fn explain_lockout(mut error: PageError) -> PageError {
    if error.is(reason::TRIES_EXHAUSTED) {
        let more = error.l.t(
            " Так мы бережём ваше дело от чужих глаз. Ответ можно узнать и в офисе, с паспортом.",
            " This keeps your case from strangers. You can also ask at the office, with your passport.",
        );
        error.text.push_str(more);
    }
    error
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_receipt_is_taken_as_people_type_it() {
        let check = |number: &str, code: &str| {
            check_digits(Language::Russian, number, code)
                .map_err(|error| error.fields.into_keys().collect::<Vec<_>>())
        };
        assert_eq!(check("100 0000-0018", "123 456"), Ok(()));
        assert_eq!(check("100 0000 001", "12345"), Err(vec!["code".to_owned(), "number".to_owned()]));
    }
}
