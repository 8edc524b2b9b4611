//! Interagency requests and answers exchanged by letter or phone: the list of unanswered requests, and the
//! delivery details on a case's page.

use super::{ListQuery, next_page_link};
use crate::{prelude::*, screens::names};
use okno_client::v1::{RequestMeans, advance_case_request::Step};

const MEANS: [(RequestMeans, &str, &str); 5] = [
    (RequestMeans::Letter, "письмом", "by letter"),
    (RequestMeans::Telephone, "по телефону", "by telephone"),
    (RequestMeans::Courier, "с курьером", "by courier"),
    (RequestMeans::Email, "по электронной почте", "by e-mail"),
    (RequestMeans::Fax, "по факсу", "by fax"),
];

pub fn routes() -> Pages {
    Pages::new().route("/requests", CLERKS, get(waiting))
}

/// The delivery details submitted by [`fields`]: how a request was sent or its answer arrived.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub struct DeliveryForm {
    #[serde(rename = "way.means")]
    means: String,
    #[serde(rename = "way.number")]
    number: String,
    #[serde(rename = "way.person")]
    person: String,
    #[serde(rename = "way.phone")]
    phone: String,
    #[serde(rename = "way.day")]
    day: String,
}

/// Renders the fields for how a request was sent or, if `answer` is set, how its answer arrived.
pub fn fields(l: Language, answer: bool) -> Html {
    let line = |name, label| field(Field { name, label, ..Field::default() });
    let means =
        serde_json::Value::from_iter(MEANS.map(|(means, ..)| i32::from(means).to_string())).to_string();
    html! {
        div.way {
            div.field {
                label for="way.means" { (if answer { l.t("Как пришёл", "How it came") } else { l.t("Как отправлен", "How it goes") }) }
                select id="way.means" name="way.means" {
                    option value="" { (l.t("не указывать", "not said")) }
                    @for (means, russian, english) in MEANS { option value=(i32::from(means)) { (l.t(russian, english)) } }
                }
            }
            div.said data-when="way.means" data-equals=(means) {
                (line("way.number", if answer { l.t("Входящий номер", "Incoming number") } else { l.t("Исходящий номер", "Outgoing number") }))
                (line("way.person", l.t("Кто говорил или подписал", "Who spoke or signed")))
                (line("way.phone", l.t("Телефон", "Telephone")))
                (line("way.day", l.t("Дата, если не сегодня", "Day, unless today")))
            }
        }
    }
}

impl DeliveryForm {
    /// Performs the step together with its delivery details. Returns false and does nothing if no means of
    /// delivery was chosen or the step has no such details.
    pub async fn record(
        self,
        signed: &SignedIn,
        meta: Option<v1::RequestMeta>,
        case_id: &str,
        step: &Step,
    ) -> Result<bool, PageError> {
        let Self { means, number, person, phone, day } = self;
        let Ok(means) = means.parse() else { return Ok(false) };
        let (case_id, way) = (case_id.to_owned(), Some(v1::RequestWay { means, number, person, phone, day }));
        let done = match step.clone() {
            Step::RequestInteragency(v1::RequestInteragencyStep { authority, subject, .. }) => signed
                .call(v1::RecordRequestRequest { meta, case_id, authority, subject, way })
                .await
                .map(drop),
            Step::InteragencyAnswered(v1::InteragencyAnsweredStep { number, answer }) => {
                signed.call(v1::RecordAnswerRequest { meta, case_id, number, answer, way }).await.map(drop)
            }
            _ => return Ok(false),
        };
        done.map(|()| true).map_err(PageError::placed)
    }
}

/// Describes when and how a request was sent or its answer arrived, e.g. `25.12.2026 письмом, исх. № 12`.
/// Without delivery details it returns `recorded`, the time of recording.
pub fn describe_delivery(l: Language, way: Option<&v1::RequestWay>, answer: bool, recorded: &str) -> String {
    let Some(way) = way else { return recorded.to_owned() };
    let means = MEANS
        .iter()
        .find(|(means, ..)| *means == way.means())
        .map_or("", |(_, russian, english)| l.t(russian, english));
    let number = if answer {
        l.t("вх.\u{a0}№\u{a0}", "in no. ")
    } else {
        l.t("исх.\u{a0}№\u{a0}", "out no. ")
    };
    let more = [(number, &way.number), ("", &way.person), (l.t("тел.\u{a0}", "tel. "), &way.phone)];
    let more =
        more.into_iter().filter(|(_, text)| !text.is_empty()).map(|(name, text)| format!(", {name}{text}"));
    format!("{} {means}{}", time::day(&way.day), more.collect::<String>())
}

async fn waiting(signed: SignedIn, Query(query): Query<ListQuery>) -> PageResult<Html> {
    let (l, office) = (signed.l, signed.office()?);
    let list = v1::ListWaitingRequestsRequest {
        read: None,
        office: office.code.clone(),
        page_size: 200,
        page_token: query.page,
    };
    let (found, services) = tokio::try_join!(signed.call(list), names::service_titles(&signed.visit))?;
    let mut waiting = found.requests;
    waiting.sort_by_key(|one| one.expected.as_ref().map(|expected| expected.date.clone()));
    let title = l.t("Запросы без ответа", "Requests without an answer");
    let content = html! {
        h1 { (title) }
        p.subject { (l.t("Отправленные письмом, по телефону или иначе вручную. Ответ вносится на странице дела.", "Those that went by letter, telephone or otherwise by hand. The answer is entered on the case's page.")) }
        @if signed.has_editions() { p { a href="/requests/internal" { (l.t("Внутренние запросы", "Internal requests")) } } }
        @if waiting.is_empty() { (empty_message(l.t("Таких запросов нет.", "There are none."))) } @else {
            table #waiting {
                (columns(l, &[
                    Column::Text("Дело", "Case"), Column::Text("Куда", "To"), Column::Text("О чём", "About"),
                    Column::Text("Отправлен", "Sent"), Column::Text("Ждём до", "Expected by"),
                ]))
                tbody { @for one in &waiting { @if let Some(asked) = &one.request { tr {
                    th scope="row" {
                        a href=(format!("/cases/{}", one.case_id)) { span.unseen { (l.t("Дело ", "Case ")) } (labels::number(&one.case_number)) }
                        br; small { (names::named(&services, &one.service)) }
                    }
                    td { (asked.authority) }
                    td { (asked.subject) }
                    td { (describe_delivery(l, asked.sent_by.as_ref(), false, &time::date(asked.sent_at.as_ref(), office.utc_offset_minutes))) }
                    td { @if let Some(expected) = &one.expected {
                        (time::day(&expected.date)) @if expected.passed { " " (Tag::Late.of(l.t("срок прошёл", "overdue"))) }
                    } }
                } } } }
            }
        }
        (next_page_link(l, "/requests", &[], &found.next_page_token))
    };
    Ok(page::full(&signed, title, content))
}
