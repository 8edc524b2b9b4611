//! The ticket kiosk, which asks for the visit's purpose and service and issues a ticket (R-Q1, R-Q2). It is
//! designed for touch and for poor eyesight. Staff with a tablet at the entrance use the same screens.
//!
//! The choices made so far are in the URL, so every step back is a plain link. `/kiosk/setup` configures
//! whether there is a printer.

mod choose;
mod hours;
mod keys;
mod rating;
mod refusal;
mod status;
mod ticket;

use crate::{prelude::*, service_search::icon, ui::site, visit::Device};
use okno_client::v1::VisitPurpose;

pub fn routes() -> Pages {
    Pages::new()
        .route("/kiosk", ANYONE, get(begin))
        .route("/kiosk/over", ANYONE, get(reset))
        .route("/kiosk/setup", ANYONE, get_post(setup, set_up))
        .route("/kiosk/questions", ANYONE, get(questions))
        .merge(choose::routes())
        .merge(rating::routes())
        .merge(status::routes())
        .merge(ticket::routes())
}

/// The kiosk's office, with its queue settings and opening hours.
struct KioskOffice {
    office: v1::Office,
    settings: v1::QueueSettings,
    open_days: Vec<v1::OpenDay>,
}

impl KioskOffice {
    async fn of(device: &Device) -> PageResult<Self> {
        let office = office(device)?.clone();
        let request = v1::GetQueueSettingsRequest { office: office.code.clone(), ..Default::default() };
        let answer = device.call(request).await?;
        Ok(Self { office, settings: answer.settings.unwrap_or_default(), open_days: answer.open_days })
    }

    /// Returns the codes of the office's priority categories, whose visitors are called earlier. Most offices
    /// have none.
    fn categories(&self) -> Vec<&str> {
        let own = self.office.priority_categories.iter();
        let weighed = self.settings.categories.iter().map(|category| &category.code);
        let mut codes: Vec<&str> = own.chain(weighed).map(String::as_str).collect();
        codes.sort_unstable();
        codes.dedup();
        codes
    }

    /// Wraps content in a form whose buttons issue a ticket, either directly or after asking for a priority
    /// category.
    fn form(&self, content: Html) -> Html {
        let has_categories = !self.categories().is_empty();
        html! {
            @if has_categories {
                form action="/kiosk/category" { (content) }
            } @else {
                form method="post" action="/kiosk/ticket" { (request()) (content) }
            }
        }
    }
}

fn office(device: &Device) -> PageResult<&v1::Office> {
    let l = device.l;
    device.me.works_in.first().ok_or_else(|| {
        let text = l.t(
            "Этот терминал не приписан ни к одному офису. Администратор делает это в разделе «Офисы и окна».",
            "This kiosk belongs to no office. An administrator changes that under “Offices and windows”.",
        );
        PageError::new(l, text)
    })
}

/// Renders a kiosk screen: a question, its choices and the navigation buttons. `back` is the URL of the
/// previous screen.
fn screen(l: Language, question: &str, back: &str, content: Html) -> Html {
    let content = html! {
        h1 { (question) }
        (content)
        nav.steps data-back="/kiosk/over" data-after="60" aria-label=(l.t("Шаги", "Steps")) {
            a.button.second href=(back) { "← " (l.t("Назад", "Back")) }
            a.button.second href="/kiosk" { (l.t("В начало", "Start again")) }
        }
    };
    frame(l, question, content)
}

fn frame(l: Language, title: &str, content: Html) -> Html {
    let lost = l.t(
        "Нет связи с системой. Подождите немного или подойдите к сотруднику.",
        "The system cannot be reached. Wait a little, or ask the staff.",
    );
    let content = html! {
        (content)
        // This message is visible between a tap and the response.
        p.wait aria-hidden="true" { (l.t("Подождите…", "One moment…")) }
    };
    page::visitors(l, title, "kiosk", None, lost, content)
}

/// Renders the content of a touch button: a large label and a smaller explanation.
fn tile(text: &str, more: &str) -> Html {
    html! { strong { (text) } @if !more.is_empty() { small { (more) } } }
}

async fn begin(device: Device) -> PageResult<Html> {
    let l = device.l;
    let place = KioskOffice::of(&device).await?;
    if !hours::is_open(&place.open_days, time::now(place.office.utc_offset_minutes)) {
        return Ok(refusal::closed(l, &place));
    }
    let has_questions =
        general_guide(&device).await.articles.iter().any(|one| one.kind() == v1::ArticleKind::ForApplicants);
    let purpose = |purpose: VisitPurpose, picture: &str, more: &str| {
        html! {
            button.tile name="purpose" value=(i32::from(purpose)) { (icon(picture)) (tile(labels::purpose(l, purpose), more)) }
        }
    };
    let content = html! {
        header.place {
            (site::hall_name(l, &place.office.name))
            button.second type="button" data-sight {
                (icon("eye"))
                span.off { (l.t("Для слабовидящих", "Low vision")) }
                span.on { (l.t("Обычная версия", "Usual version")) }
            }
            form method="post" action="/language" {
                input type="hidden" name="to" value="/kiosk";
                button.second name="language" value=(l.other().tag()) lang=(l.other().tag()) { (l.t("English", "По-русски")) }
            }
        }
        h1 { (l.t("Здравствуйте! Чем мы можем вам помочь?", "Welcome! How can we help you?")) }
        (place.form(html! {
            div.tiles data-back="/kiosk/over" data-after=(if l == Language::Russian { 300 } else { 60 }) {
                a.tile.first href="/kiosk/services" {
                    (icon("apply"))
                    (tile(labels::purpose(l, VisitPurpose::Apply), l.t("Паспорт, регистрация, пособия и другие услуги", "Passport, registration, benefits and other services")))
                }
                (purpose(VisitPurpose::CollectResult, "collect", l.t("Готовый документ или письмо", "A finished document or a letter")))
                @if device.visit.is_offline() {
                    (purpose(VisitPurpose::AskStatus, "status", l.t("Пригодится расписка", "Your receipt will help")))
                } @else {
                    a.tile href=(status::PATH) {
                        (icon("status"))
                        (tile(labels::purpose(l, VisitPurpose::AskStatus), l.t("По расписке, без очереди", "By your receipt, without queueing")))
                    }
                }
                (purpose(VisitPurpose::Other, "question", l.t("Если не знаете, что выбрать, нажмите сюда", "If you do not know what to choose, tap here")))
                a.tile.booked href="/kiosk/booking" {
                    (icon("booking"))
                    (tile(l.t("У меня запись", "I have an appointment"), l.t("Понадобится код из шести цифр", "You need its code of six digits")))
                }
                @if !device.visit.is_offline() {
                    a.tile.second.rate href=(rating::PATH) {
                        (icon("rate"))
                        (tile(l.t("Оценить услугу", "Rate a service"), l.t("Понадобится расписка", "You need your receipt")))
                    }
                }
                @if has_questions { a.tile.second href="/kiosk/questions" { (icon("question")) (tile(l.t("Частые вопросы", "Frequent questions"), l.t("Ответы без очереди", "Answers without queueing"))) } }
            }
        }))
    };
    Ok(frame(l, l.t("Талон", "Ticket"), content))
}

/// Resets the kiosk after a visitor has left, so that the next one starts in Russian.
async fn reset(device: Device) -> Response {
    let mut response = Redirect::to("/kiosk").into_response();
    device.visit.set_language_cookie(&mut response, Language::Russian);
    device.visit.set_device_cookie(&mut response, &device.visit.device);
    response
}

/// Returns true if the kiosk prints tickets. A staff tablet may have no printer, and the browser's print
/// dialog would get in the way.
fn prints(device: &Device) -> bool {
    device.visit.setup != "paper=no"
}

async fn setup(device: Device) -> Html {
    let l = device.l;
    let title = l.t("Печатать талоны?", "Print tickets?");
    let content = html! {
        h1 { (title) }
        p { (l.t("На планшете без принтера номер показывается только на экране.", "On a tablet without a printer the number is on the screen only.")) }
        form method="post" action="/kiosk/setup" {
            button name="paper" value="yes" { (l.t("Печатать", "Print")) } " "
            button.second name="paper" value="no" { (l.t("Только показывать", "Only show")) }
        }
    };
    page::bare(l, title, content)
}

#[derive(Deserialize)]
struct Setup {
    paper: String,
}

async fn set_up(device: Device, Form(setup): Form<Setup>) -> Response {
    let mut response = Redirect::to("/kiosk").into_response();
    device.visit.set_setup_cookie(&mut response, if setup.paper == "no" { "paper=no" } else { "paper=yes" });
    response
}

/// Returns the general guide, or an empty one if it cannot be read.
async fn general_guide(device: &Device) -> v1::Guide {
    device.call(v1::GetGuideRequest::default()).await.ok().and_then(|found| found.guide).unwrap_or_default()
}

async fn questions(device: Device) -> Html {
    let (l, guide) = (device.l, general_guide(&device).await);
    screen(
        l,
        l.t("Нажмите на вопрос", "Tap a question"),
        "/kiosk",
        super::registers::guides::for_applicants(l, &[guide], &[""]),
    )
}
