//! Notices to the applicant (R-C18): choosing them at reception, and listing them with their delivery status
//! on a case's page. `labels` has the labels for occasions and statuses.
//!
//! If the region sends no notices, the pages do not mention them.

pub mod labels;

use super::reception::people::{self, REPRESENTATIVE};
use crate::{prelude::*, ui::failure::failure};
use okno_client::v1::CaseState;

/// The number from which [`forms::meta`] derives the request id of the call that saves the notice choice at a
/// reception. It is above the documents' numbers and below the acceptance's.
const CHOICE_CALL: u32 = 999;

pub fn routes() -> Pages {
    Pages::new().route("/cases/{id}/notices", CLERKS, post(choose))
}

/// Treats `METHOD_UNKNOWN` as an empty response. A node of the previous release returns it, and sends no
/// notices either.
fn default_if_unsupported<T: Default>(answer: PageResult<T>) -> PageResult<T> {
    match answer {
        Err(error) if error.is(reason::METHOD_UNKNOWN) => Ok(T::default()),
        answer => answer,
    }
}

/// Returns the applicant's contact for a means of notice, or else the representative's, or an empty string.
/// `name` is `email`, `call`, or `phone` for text messages, which need a mobile number.
fn contact(fields: &Fields, name: &str) -> String {
    let (mobile, name) = (name == "phone", if name == "call" { "phone" } else { name });
    let both = [fields.get(name), fields.get(&format!("{REPRESENTATIVE}{name}"))];
    let suits = |text: &&str| if mobile { looks_mobile(text) } else { !text.is_empty() };
    both.into_iter().find(suits).unwrap_or_default().to_owned()
}

/// Returns true if a number looks mobile enough to offer text messages. The cluster does the real validation.
fn looks_mobile(phone: &str) -> bool {
    let digits: Vec<_> = phone.bytes().filter(u8::is_ascii_digit).collect();
    let foreign = phone.starts_with('+') && !phone.starts_with("+7");
    foreign || matches!((digits.len(), &digits[..]), (10, [b'9', ..]) | (11, [_, b'9', ..]))
}

/// Renders the notice options for the reception's final form. Nothing is preselected, because the applicant
/// must opt in.
pub async fn offer(signed: &SignedIn, applicant: &Fields) -> PageResult<Html> {
    let l = signed.l;
    let channels = match default_if_unsupported(signed.call(v1::GetNoticeRulesRequest::default()).await) {
        Err(error) if error.needs_link() => return Ok(offline_placeholder(l)),
        rules => rules?.ways,
    };
    let offers = [
        (
            "sms",
            "phone",
            l.t("СМС на номер", "Text messages to"),
            l.t("Для СМС нужен мобильный телефон заявителя", "Text messages need a mobile number"),
        ),
        (
            "call",
            "call",
            l.t("Звонки на номер", "Calls to"),
            l.t("Для звонков нужен телефон заявителя", "Calls need a telephone number"),
        ),
        (
            "mail",
            "email",
            l.t("Письма на адрес", "Mail to"),
            l.t("Для писем нужна электронная почта заявителя", "E-mail needs an address"),
        ),
    ];
    Ok(html! {
        @if !channels.is_empty() {
            fieldset #notify.panel {
                legend { (l.t("Сообщать о ходе дела, если заявитель согласен", "Send status updates, if the applicant agrees")) }
                @for (_, name, words, lacking) in offers.iter().filter(|(way, ..)| channels.iter().any(|one| one == way)) {
                    @let to = contact(applicant, name);
                    @if to.is_empty() { p { small { (lacking) } } }
                    @else { label.one { input type="checkbox" name=(format!("notify_{name}")) value=(to); (words) " " (to) } }
                }
            }
        }
    })
}

/// Renders the placeholder that replaces [`offer`] while the office is offline.
fn offline_placeholder(l: Language) -> Html {
    html! { p.waits #notify { (l.t(
        "Уведомления заявителю можно будет выбрать в деле, когда появится связь.",
        "Notices to the applicant can be chosen in the case when the line is back.",
    )) } }
}

/// Saves the options that were ticked in [`offer`].
pub async fn chosen(signed: &SignedIn, request: &str, case: &str, form: &Fields) -> PageResult<()> {
    let (email, phone) = (form.get("notify_email").to_owned(), form.get("notify_phone").to_owned());
    let call = form.get("notify_call").to_owned();
    if email.is_empty() && phone.is_empty() && call.is_empty() {
        return Ok(());
    }
    let request = v1::ChooseNoticesRequest {
        meta: forms::meta(request, CHOICE_CALL),
        case_id: case.to_owned(),
        email,
        phone,
        call,
        party_id: 0,
    };
    match signed.call(request).await {
        Err(error) if error.is(reason::FIELD_INVALID) => Err(PageError::new(
            signed.l,
            signed.l.t(
                "На этот номер или адрес сообщать нельзя. Снимите отметку и примите документы; другой можно указать в деле.",
                "This number or address takes no notices. Untick it and go on; another one can be given in the case.",
            ),
        )),
        done => done.map(drop),
    }
}

pub async fn load(signed: &SignedIn, case: &str) -> PageResult<v1::ListCaseNoticesResponse> {
    default_if_unsupported(
        signed.call(v1::ListCaseNoticesRequest { case_id: case.to_owned(), read: None }).await,
    )
}

pub fn section(l: Language, case: &v1::Case, listing: &v1::ListCaseNoticesResponse, offset: i32) -> Html {
    let (choice, further) =
        (listing.choice.clone().unwrap_or_default(), listing.choices.get(1..).unwrap_or_default());
    let party_of =
        |choice: &v1::NoticeChoice| case.parties.iter().find(|party| party.party_id == choice.party_id);
    let choice_of =
        |id| listing.choices.iter().find(|choice| choice.party_id == id).cloned().unwrap_or_default();
    html! {
        @if !listing.ways.is_empty() || listing.choice.is_some() {
            section #told.panel {
                h2 { (l.t("Уведомления заявителю", "Notices to the applicant")) }
                @for choice in [&choice].into_iter().chain(further) { p.chosen {
                    @if let Some(party) = party_of(choice) { span { (party.name) } }
                    @if listing.choice.is_none() { (l.t("Заявитель не выбрал уведомления: ничего не отправляется.", "The applicant has not chosen: nothing is sent.")) }
                    @else if choice.phone.is_empty() && choice.email.is_empty() && choice.call.is_empty() { (l.t("Заявитель отказался от уведомлений.", "The applicant wants none.")) }
                    @if !choice.phone.is_empty() { span { (l.t("СМС: ", "Text messages: ")) strong { (choice.phone) } } }
                    @if !choice.call.is_empty() { span { (l.t("Звонки: ", "Calls: ")) strong { (choice.call) } } }
                    @if !choice.email.is_empty() { span { (l.t("Письма: ", "Mail: ")) strong { (choice.email) } } }
                    @if !choice.silenced.is_empty() { span { (l.t("Не отправляются из-за отзыва согласия или блокирования: ", "Stopped by a withdrawn consent or a block: ")) strong { (choice.silenced.join(", ")) } } }
                } }
                @if listing.full { (note(l, false, l.t("По этому делу уведомлений слишком много: новые не отправляются", "This case has had too many notices: no more are sent"))) }
                @if !listing.notices.is_empty() {
                    table {
                        (columns(l, &[Column::Text("О чём", "About"), Column::Text("Куда", "To"), Column::Text("Что с ним", "Fate")]))
                        tbody { @for one in listing.notices.iter().rev() { (row(l, one, offset)) } }
                    }
                }
                @if case.state() != CaseState::Archived {
                    (form(l, case, None, &choice, &listing.ways))
                    @for (at, party) in case.parties.iter().enumerate().filter(|_| case.parties.len() > 1) {
                        (form(l, case, Some(at), &choice_of(party.party_id), &listing.ways))
                    }
                }
            }
        }
    }
}

fn row(l: Language, notice: &v1::CaseNotice, offset: i32) -> Html {
    let (class, status) = labels::status(l, notice);
    html! {
        tr data-state=(notice.state) data-way=(notice.way) {
            th scope="row" {
                @if notice.text.is_empty() { (labels::occasion(l, &notice.occasion)) } @else {
                    details {
                        summary { (labels::occasion(l, &notice.occasion)) }
                        @if !notice.subject.is_empty() { p.said { strong { (notice.subject) } } }
                        p.said { (notice.text) }
                    }
                }
            }
            td { @if notice.way == "call" { (l.t("звонок: ", "call: ")) } (notice.to) }
            td {
                span class=(format!("tag {class}")) { (status) } " "
                small.date { (time::moment(notice.waits_until.as_ref().or(notice.state_since.as_ref()), offset)) }
                @if let Some(why) = labels::why(l, notice) { br; small { (why) } }
                @if !notice.detail.is_empty() { div.detail { (failure(l, &notice.detail)) } }
            }
        }
    }
}

fn form(
    l: Language,
    case: &v1::Case,
    position: Option<usize>,
    choice: &v1::NoticeChoice,
    channels: &[String],
) -> Html {
    let party = position.and_then(|at| case.parties.get(at));
    let suffix = party.map(|party| format!("-{}", party.party_id)).unwrap_or_default();
    let known = case.applicants.get(position.unwrap_or(0)).map(people::write).unwrap_or_default();
    let lines = [
        (
            "sms",
            "phone",
            &choice.phone,
            l.t("Присылать СМС", "Send text messages"),
            l.t("Мобильный телефон", "Mobile number"),
        ),
        ("call", "call", &choice.call, l.t("Звонить", "Call"), l.t("Телефон для звонков", "Number to call")),
        (
            "mail",
            "email",
            &choice.email,
            l.t("Присылать письма", "Send mail"),
            l.t("Электронная почта", "E-mail"),
        ),
    ];
    html! {
        details.unprinted.anew {
            summary {
                @if let Some(party) = party { (l.t("Свои уведомления: ", "Own notices: ")) (party.name) }
                @else if case.parties.len() > 1 { (l.t("Заменить все адреса одним общим", "Replace all addresses with a common one")) }
                @else { (l.t("Изменить или отправить ещё раз", "Change, or send again")) }
            }
            form method="post" action=(format!("/cases/{}/notices", case.case_id)) {
                (request())
                input type="hidden" name="party" value=(party.map_or(0, |party| party.party_id));
                div.row { @for (way, name, chosen, tick, label) in lines {
                    // Show a channel that was chosen earlier even if the region no longer offers it, so that
                    // it can be deselected.
                    @if channels.iter().any(|one| one == way) || !chosen.is_empty() {
                        @let value = if chosen.is_empty() { contact(&known, name) } else { chosen.clone() };
                        div {
                            label.one { input type="checkbox" name=(if way == "call" { "calls" } else { way }) value="1" checked[!chosen.is_empty()]; (tick) }
                            (field(Field { name, id: &format!("notify-{name}{suffix}"), label, value: &value, kind: if way == "mail" { "" } else { "tel" }, ..Field::default() }))
                        }
                    }
                } }
                p { small { (l.t("На новый номер или адрес сразу уйдёт, что с делом сейчас. Что не удалось отправить, уйдёт ещё раз.", "A new number or address is told how the case stands. What has failed is sent again.")) } }
                button.small { (l.t("Сохранить выбор", "Keep the choice")) }
            }
        }
    }
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct ChoiceForm {
    request: String,
    sms: String,
    phone: String,
    mail: String,
    email: String,
    calls: String,
    party: u32,
    call: String,
}

async fn choose(signed: SignedIn, Path(id): Path<String>, Form(form): Form<ChoiceForm>) -> PageResult {
    let l = signed.l;
    let invalid = |name: &str| {
        let expected = match name {
            "phone" => l.t(
                "Нужен мобильный номер, например +7 900 000-00-00",
                "A mobile number, such as +7 900 000-00-00",
            ),
            "call" => l.t(
                "Нужен российский номер с кодом, например +7 384 200-00-00",
                "A Russian number with its code, such as +7 384 200-00-00",
            ),
            _ => l.t("Нужен адрес, например anna@example.ru", "An address, such as anna@example.ru"),
        };
        PageError::new(l, l.t("Проверьте отмеченные поля", "Check the marked fields"))
            .with_field(name, expected)
    };
    let ticked = |tick: &str, name: &str, text: &str| match (tick, text.trim()) {
        ("", _) => Ok(String::new()),
        (_, "") => Err(invalid(name)),
        (_, text) => Ok(text.to_owned()),
    };
    let request = v1::ChooseNoticesRequest {
        meta: forms::meta(&form.request, 0),
        case_id: id.clone(),
        phone: ticked(&form.sms, "phone", &form.phone)?,
        email: ticked(&form.mail, "email", &form.email)?,
        call: ticked(&form.calls, "call", &form.call)?,
        party_id: form.party,
    };
    signed.call(request).await.map_err(|error| {
        ["phone", "email", "call"]
            .into_iter()
            .find(|name| error.details.contains_key(*name))
            .map_or(error, invalid)
    })?;
    Ok(page::saved(&format!("/cases/{id}")).into_response())
}
