//! Quality ratings (R-I11): the five questions shared by the kiosk and the public rating page, and that page
//! itself.
//!
//! The chosen ratings are sent in form bodies, never in a URL, so the next visitor cannot find them in the
//! browser history.

use super::applicant::{ReceiptPage, frame};
use crate::prelude::*;

/// The rating criteria: the field name in forms and in the API, and the question in Russian and English.
pub const CRITERIA: [(&str, &str, &str); 5] = [
    ("time", "Срок оказания услуги", "How long the service took"),
    ("queue", "Ожидание в очереди", "The wait in the queue"),
    ("staff", "Вежливость и компетентность сотрудника", "Politeness and competence of the officer"),
    ("comfort", "Удобство помещения", "Comfort of the rooms"),
    ("information", "Доступность сведений об услуге", "How easy it was to learn about the service"),
];

pub fn routes() -> Pages {
    Pages::new().route("/mark", ANYONE, get_post(begin, show_questions)).route(
        "/mark/give",
        ANYONE,
        post(give),
    )
}

/// The fields of all rating forms. A rating that was not chosen is 0.
#[derive(Deserialize, Default)]
#[serde(default)]
pub struct RatingForm {
    request: String,
    pub number: String,
    pub code: String,
    time: u32,
    queue: u32,
    staff: u32,
    comfort: u32,
    information: u32,
    pub phone: String,
}

impl RatingForm {
    fn receipt(&self) -> Option<v1::Receipt> {
        Some(v1::Receipt { number: self.number.clone(), code: self.code.clone() })
    }

    pub fn check(&self) -> v1::CheckMarkRequest {
        v1::CheckMarkRequest { read: None, receipt: self.receipt() }
    }

    pub fn give(&self) -> v1::GiveMarkRequest {
        let Self { time, queue, staff, comfort, information, .. } = *self;
        v1::GiveMarkRequest {
            meta: forms::meta(&self.request, 0),
            receipt: self.receipt(),
            marks: Some(v1::QualityMarks { time, queue, staff, comfort, information }),
            phone: self.phone.clone(),
        }
    }

    /// Renders hidden fields that pass the receipt and the ratings on to the next form.
    pub fn hidden_fields(&self) -> Html {
        let marks = [self.time, self.queue, self.staff, self.comfort, self.information];
        html! {
            input type="hidden" name="number" value=(self.number);
            input type="hidden" name="code" value=(self.code);
            @for ((name, ..), mark) in CRITERIA.iter().zip(marks) { input type="hidden" name=(name) value=(mark); }
        }
    }
}

/// Renders the five rating questions with no answer preselected.
pub fn questions(l: Language) -> Html {
    html! {
        p.hint { (l.t("1 — очень плохо, 5 — отлично. Сотрудник вашу оценку не увидит.", "1 is very bad, 5 is excellent. The officer will not see your marks.")) }
        @for (name, russian, english) in CRITERIA {
            fieldset.rating {
                legend { (l.t(russian, english)) }
                div { @for mark in 1..=5 { label { input type="radio" name=(name) value=(mark) required; span { (mark) } } } }
            }
        }
    }
}

/// Returns the consent text for a visitor who enters a phone number.
pub fn consent(l: Language) -> &'static str {
    l.t(
        "Указав номер, вы соглашаетесь передать его федеральной системе «Ваш контроль»: она пришлёт СМС с опросом.",
        "By giving it you agree that it goes to the federal system “Vash kontrol”, which will send a survey by text message.",
    )
}

pub fn thanks(l: Language) -> &'static str {
    l.t("Спасибо, оценка принята", "Thank you, your marks are in")
}

/// Refuses a rating from a staff session or a workstation. Officers have seen the code on the receipt, so
/// this at least stops them from rating from their desk.
fn refuse_staff(visit: &Visit) -> PageResult<()> {
    if visit.session.is_empty() && !visit.device.starts_with("workstation.") {
        return Ok(());
    }
    let message = visit.l.t(
        "С рабочего места оценку поставить нельзя: заявитель делает это сам, на терминале или со своего телефона.",
        "Ratings cannot be left from a staff computer: the applicant leaves one at the kiosk or from their own telephone.",
    );
    Err(PageError::new(visit.l, message))
}

/// The query of a link to the rating page. It may prefill the case number, but never the code.
#[derive(Deserialize, Default)]
#[serde(default)]
struct Link {
    number: String,
}

fn receipt_page(l: Language) -> ReceiptPage {
    ReceiptPage {
        l,
        title: l.t("Оцените услугу", "Rate the service"),
        action: "/mark",
        button: l.t("Дальше", "Next"),
    }
}

async fn begin(visit: Visit, Query(link): Query<Link>) -> Html {
    receipt_page(visit.l).render(&link.number, "", None)
}

async fn show_questions(visit: Visit, Form(sent): Form<RatingForm>) -> PageResult {
    let next = questions_page(&visit, &sent).await;
    receipt_page(visit.l).or_again(&sent.number, &sent.code, next)
}

async fn questions_page(visit: &Visit, sent: &RatingForm) -> PageResult<Html> {
    let l = visit.l;
    refuse_staff(visit)?;
    super::applicant::check_digits(l, &sent.number, &sent.code)?;
    let checked = visit.call(sent.check()).await?;
    let title = l.t("Оцените услугу", "Rate the service");
    let content = html! {
        h1 { (title) }
        p { (l.t("Дело ", "Case ")) (labels::number(&checked.number)) }
        form method="post" action="/mark/give" {
            (request())
            input type="hidden" name="number" value=(checked.number);
            input type="hidden" name="code" value=(sent.code);
            (questions(l))
            @if checked.survey {
                (field(Field {
                    name: "phone", label: l.t("Мобильный телефон, если хотите", "Your mobile number, if you like"),
                    hint: consent(l), kind: "tel", ..Field::default()
                }))
            }
            button { (l.t("Отправить оценку", "Send")) }
        }
    };
    Ok(frame(l, title, content))
}

async fn give(visit: Visit, Form(form): Form<RatingForm>) -> PageResult<Html> {
    let l = visit.l;
    refuse_staff(&visit)?;
    visit.call(form.give()).await?;
    Ok(frame(l, thanks(l), html! { section.state data-state="CASE_STATE_ISSUED" { h1 { (thanks(l)) } } }))
}
