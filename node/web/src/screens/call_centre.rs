//! The pages of a call-centre operator: the status of a caller's case, and visits to any office.

use crate::{
    prelude::*,
    screens::{
        absences::typed_day,
        desk::bookings::{self, BookingForm},
        directory, names,
        reception::search::search,
    },
};
use okno_application::typed;
use okno_client::v1::{CaseState, VisitPurpose};

/// The maximum number of services that a search offers.
const SERVICES_MAX: usize = 10;

pub fn routes() -> Pages {
    Pages::new()
        .route("/calls", CALL_OPERATORS, get_post(find, find))
        .route("/calls/{office}/{purpose}", CALL_OPERATORS, get_post(choose, book))
        .route("/calls/{office}", CALL_OPERATORS, post(cancel))
}

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
struct Fields {
    request: String,
    q: String,
    service: String,
    day: String,
    code: String,
}

async fn find(signed: SignedIn, Form(form): Form<Fields>) -> PageResult<Html> {
    let l = signed.l;
    let expected = l.t(
        "Номер дела, телефон, СНИЛС, ИНН или паспорт заявителя",
        "Case number, or the applicant's telephone, SNILS, INN or passport",
    );
    let found = match form.q.trim() {
        "" => None,
        text => match signed.call(v1::FindCaseStatusRequest { read: None, query: text.to_owned() }).await {
            Err(error) if error.is(reason::FIELD_INVALID) => {
                let message = l.t(
                    "Введите один номер: по фамилии искать нельзя",
                    "Enter one number: a search by name is not possible",
                );
                return Err(PageError::new(l, "").with_field("q", message));
            }
            found => Some(found?),
        },
    };
    let offices = directory::all_offices(&signed).await?;
    let title = l.t("Звонки", "Calls");
    let content = html! {
        h1 { (title) }
        form.panel method="post" action="/calls" role="search" data-personal {
            (field(Field { name: "q", label: expected, value: &form.q, kind: "search", focus: true, hint: l.t("Каждый поиск записывается в журнал", "Every search is recorded"), ..Field::default() }))
            button { (l.t("Найти дело", "Find the case")) }
        }
        @if let Some(found) = &found { section #found { (statuses(l, found)) } }
        h2 { (l.t("Запись на приём", "Appointments")) }
        div.field {
            label for="narrow" { (l.t("Название или адрес офиса", "Name or address of the office")) }
            input #narrow type="search" data-narrow="#offices" autocomplete="off";
        }
        table {
            (columns(l, &[Column::Text("Офис", "Office"), Column::Text("Адрес", "Address"), Column::Text("Телефон", "Telephone")]))
            tbody #offices { @for office in offices.iter() { tr {
                th scope="row" { a href=(format!("/calls/{}/apply", office.code)) { (office.name) } }
                td { (office.address) } td { @if let Some(details) = &office.details { (details.phone) } }
            } } }
        }
    };
    Ok(page::full(&signed, title, content))
}

fn statuses(l: Language, found: &v1::FindCaseStatusResponse) -> Html {
    html! {
        @if found.cases.is_empty() { (empty_message(l.t("Дело не найдено. Попросите назвать номер ещё раз, полностью", "No case was found. Ask for the full number again"))) }
        @else {
            p { (l.t("Прежде чем ответить, попросите звонящего назвать фамилию заявителя.", "Before you answer, ask the caller for the applicant's name.")) }
            table {
                (columns(l, &[
                    Column::Text("Дело", "Case"), Column::Text("Услуга", "Service"), Column::Text("Состояние", "State"),
                    Column::Text("Офис", "Office"),
                ]))
                tbody { @for case in &found.cases { @if let Some(status) = &case.status { tr {
                    th scope="row" { (labels::number(&status.number)) br; (case.applicant) }
                    td { (names::clipped(&status.service_name, names::TITLE_MAX)) }
                    td { strong { (labels::case(l, status.state())) } br; @if status.state() != CaseState::ReadyForIssue || !super::cases::papers::is_result_away(case.obligations.as_ref()) { (outlook(l, status)) } (super::cases::tasks::whereabouts(l, case.obligations.as_ref()))
                        @for line in super::cases::tasks::advice(l, case.obligations.as_ref()) { p { (line) } } }
                    td { (status.office_name) br; (status.office_address) br; (case.office_phone) }
                } } } }
            }
            @if found.more { p { (l.t("Показаны последние дела. Более раннее ищите по его номеру.", "These are the latest cases. Find an earlier one by its number.")) } }
        }
    }
}

/// Renders what the caller may expect next.
fn outlook(l: Language, status: &v1::TelephoneCase) -> Html {
    let dated = |label: &str, day: &str| html! { @if !day.is_empty() { (label) (time::day(day)) br; } };
    match status.state() {
        CaseState::ReadyForIssue => html! {
            (dated(l.t("Хранится до ", "Kept until "), &status.keep_until))
            a href=(url_with(&format!("/calls/{}/collect", status.office), &[("service", &status.service)])) { (l.t("Записать на выдачу", "Book the collection")) }
        },
        CaseState::Suspended => dated(l.t("До ", "Until "), &status.suspended_until),
        CaseState::Issued | CaseState::Withdrawn | CaseState::Unclaimed | CaseState::Archived => html! {},
        _ => dated(l.t("Срок: ", "Due on "), status.deadline.as_ref().map_or("", |deadline| &deadline.date)),
    }
}

async fn office(signed: &SignedIn, code: String) -> PageResult<v1::Office> {
    Ok(signed.call(v1::GetOfficeRequest { read: None, code }).await?.office.unwrap_or_default())
}

fn purpose(l: Language, name: &str) -> PageResult<VisitPurpose> {
    match name {
        "apply" => Ok(VisitPurpose::Apply),
        "collect" => Ok(VisitPurpose::CollectResult),
        _ => Err(PageError::not_found(l)),
    }
}

fn frame(signed: &SignedIn, office: &v1::Office, content: Html) -> Html {
    let l = signed.l;
    let title = l.t("Запись на приём", "Appointments");
    let content = html! {
        p { a href="/calls" { "← " (l.t("К следующему звонку", "Next call")) } }
        h1 { (title) " · " (office.name) }
        p { (office.address) }
        (content)
    };
    page::full(signed, title, content)
}

/// Lets the operator choose a service and then a time, or cancel a visit.
async fn choose(
    signed: SignedIn,
    Path((code, name)): Path<(String, String)>,
    Query(query): Query<Fields>,
) -> PageResult<Html> {
    let (l, office) = (signed.l, office(&signed, code).await?);
    purpose(l, &name)?;
    let path = format!("/calls/{}/{name}", office.code);
    if !query.service.is_empty() {
        let slots = bookings::slot_picker(&signed, &office, &query.service, &query.day, &path).await?;
        return Ok(frame(&signed, &office, slots));
    }
    let services = names::service_list(&signed.visit).await?;
    let content = html! {
        form.panel method="get" action=(path) role="search" {
            (field(Field { name: "q", label: l.t("Какая услуга нужна", "Service needed"), value: &query.q, kind: "search", required: true, focus: true, ..Field::default() }))
            button { (l.t("Найти услугу", "Find the service")) }
            @if !query.q.trim().is_empty() {
                @let found = search(&services, &office.code, &query.q);
                @if found.is_empty() { (empty_message(l.t("В этом офисе такой услуги нет", "This office has no such service"))) }
                @else { ul #services { @for service in found.iter().take(SERVICES_MAX) {
                    li { a href=(url_with(&path, &[("service", &service.code)])) { (names::clipped(names::title(service, l == Language::English), names::TITLE_MAX)) } }
                } } }
            }
        }
        form.panel method="post" action=(format!("/calls/{}", office.code)) {
            (request())
            h2 { (l.t("Отмена записи", "Cancellation")) }
            div.row {
                (field(Field { name: "day", label: l.t("День приёма", "Day of the visit"), required: true, ..Field::default() }))
                (field(Field { name: "code", label: l.t("Код записи", "Booking code"), required: true, digits: true, ..Field::default() }))
            }
            button.second { (l.t("Отменить запись", "Cancel the visit")) }
        }
    };
    Ok(frame(&signed, &office, content))
}

async fn book(
    signed: SignedIn,
    Path((code, name)): Path<(String, String)>,
    Form(form): Form<BookingForm>,
) -> PageResult<Html> {
    let (l, office) = (signed.l, office(&signed, code).await?);
    let booking = form.book(&signed, &office.code, purpose(l, &name)?).await?;
    Ok(frame(
        &signed,
        &office,
        note(l, true, &bookings::confirmation(l, &booking, office.utc_offset_minutes)),
    ))
}

async fn cancel(signed: SignedIn, Path(code): Path<String>, Form(form): Form<Fields>) -> PageResult<Html> {
    let (l, office) = (signed.l, office(&signed, code).await?);
    let booking =
        Some(v1::BookingRef { day: typed_day(l, "day", &form.day)?, code: typed::digits(&form.code) });
    let meta = forms::meta(&form.request, 0);
    signed.call(v1::CancelBookingRequest { meta, office: office.code.clone(), booking }).await?;
    Ok(frame(&signed, &office, note(l, true, l.t("Запись отменена", "The visit is cancelled"))))
}
