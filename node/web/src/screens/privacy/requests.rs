//! The register of people's requests. The search for a person is posted, so that no name appears in a URL.

use super::{PAGE, enter, erased, frame, printable, record_label, record_link, record_state};
use crate::{prelude::*, screens::registers::next_page_link};
use http::header;

const PATH: &str = "/privacy";

pub(super) fn kinds(l: Language) -> [(&'static str, &'static str); 5] {
    [
        ("access", l.t("Запрос сведений", "Request for information")),
        ("correction", l.t("Исправление", "Correction")),
        ("erasure", l.t("Уничтожение", "Erasure")),
        ("block", l.t("Блокирование на время спора", "Blocking during a dispute")),
        ("consent-withdrawal", l.t("Отзыв согласия", "Withdrawal of consent")),
    ]
}

fn kind(l: Language, request: &v1::PrivacyRequest) -> &'static str {
    kinds(l).into_iter().find(|kind| kind.0 == request.kind).map_or("", |kind| kind.1)
}

/// Returns the path of a request's page. Its id comes from a URL, so anything but a UUID's characters is dropped.
fn path(id: &str) -> String {
    format!(
        "/privacy/requests/{}",
        id.replace(|letter: char| !letter.is_ascii_hexdigit() && letter != '-', "")
    )
}

fn due(l: Language, request: &v1::PrivacyRequest) -> Html {
    html! {
        @match &request.deadline {
            Some(deadline) => { (time::day(&deadline.date)) @if deadline.passed { " " (Tag::Late.of(l.t("просрочено", "overdue"))) } }
            None => (l.t("нет производственного календаря", "no production calendar")),
        }
    }
}

fn outcome(l: Language, request: &v1::PrivacyRequest) -> &'static str {
    match request.outcome.as_str() {
        "" => l.t("ждёт ответа", "open"),
        "refused" => l.t("отказано", "refused"),
        _ => l.t("исполнено", "satisfied"),
    }
}

fn person(l: Language, one: &v1::PersonRecord) -> Html {
    html! {
        (one.name) " " (time::day(&one.birth_date))
        @if one.representative { " " (Tag::Plain.of(l.t("представитель", "representative"))) }
        @if one.shared { " " (Tag::Late.of(l.t("в деле есть другие люди", "shared with other people"))) }
        @if one.doubtful { " " (Tag::Late.of(l.t("совпало только имя", "only the name matches"))) }
    }
}

pub(super) async fn list(signed: SignedIn, Query(query): Query<Posted>) -> PageResult<Html> {
    let (l, open_only) = (signed.l, !query.has("all"));
    let request = v1::ListPrivacyRequestsRequest {
        read: None,
        open_only,
        page_size: PAGE,
        page_token: query.text("page"),
    };
    let found = signed.call(request).await?;
    let content = html! {
        p {
            a.button #new href="/privacy/new" { (l.t("Принять обращение", "Record a request")) } " "
            @if open_only { a href="/privacy?all=1" { (l.t("Показать и закрытые", "Show closed ones too")) } }
        }
        @if found.requests.is_empty() { (empty_message(l.t("Обращений нет.", "There are no requests."))) } @else {
            table #requests {
                thead { tr { @for heading in l.t("Номер;О чём;Входящий номер;Ответить до;Состояние", "Number;Kind;Incoming number;Due;State").split(';') { th { (heading) } } } }
                tbody { @for one in &found.requests { tr {
                    th scope="row" { a href=(path(&one.id)) { (one.number) } }
                    td { (kind(l, one)) } td { (one.reference) } td { (due(l, one)) } td { (outcome(l, one)) }
                } } }
            }
        }
        (next_page_link(l, PATH, &[("all", query.get("all"))], &found.next_page_token))
    };
    Ok(frame(&signed, PATH, "", content))
}

fn search_page(signed: &SignedIn, value: &str, found: Html) -> Html {
    let l = signed.l;
    let (label, hint) = (
        l.t("Кто обратился", "Requested by"),
        l.t(
            "СНИЛС, номер паспорта или фамилия с именем",
            "SNILS, a passport number, or the last and first name",
        ),
    );
    let content = html! {
        form.days #find method="post" action="/privacy/new" {
            (field(Field { name: "person", label, hint, value, required: true, ..Field::default() }))
            button { (l.t("Найти", "Find")) }
        }
        (found)
    };
    frame(signed, PATH, l.t("Новое обращение", "New request"), content)
}

pub(super) async fn begin(signed: SignedIn) -> PageResult<Html> {
    Ok(search_page(&signed, "", html! {}))
}

pub(super) async fn find(signed: SignedIn, form: Posted) -> PageResult<Html> {
    let (l, typed) = (signed.l, form.text("person"));
    let search = v1::FindPersonRecordsRequest { read: None, person: typed.clone() };
    let found = signed.call(search).await.map_err(PageError::placed)?;
    let content = html! {
        form.panel #register method="post" action="/privacy/requests" {
            h2 { (l.t("Записи этого человека", "This person's records")) }
            (super::record::copies(l.t("Кроме того, найдены:", "Also found:"), &found.copies))
            @if found.partial { (note(l, false, l.t("Список неполный: ищите по СНИЛС или номеру документа.", "The list is incomplete: search by SNILS or a document's number."))) }
            @if !found.caveat.is_empty() { p.note { (found.caveat) } }
            @if found.records.is_empty() { (empty_message(l.t("Ничего не найдено. Сверьте номер и поищите по имени; обращение можно записать и без записей.", "Nothing was found. Check the number and search by name; a request may also have no records."))) }
            @for one in &found.records { @if let Some(record) = &one.record {
                label {
                    input type="checkbox" name="records" value=(format!("{} {} {} {}", one.party, one.representative, record.record, one.party_id)) checked[!one.doubtful];
                    (record_label(l, record)) ": " (person(l, one))
                }
            } }
            (request())
            (choice("kind", l.t("О чём обращение", "What the person asks for"), "access", kinds(l)))
            (field(Field { name: "reference", label: l.t("Входящий номер", "Incoming number"), hint: l.t("Хранится и после уничтожения: не пишите имя человека", "It outlasts an erasure: do not name the person"), required: true, ..Field::default() }))
            (field(Field { name: "received_on", label: l.t("Дата поступления", "Date of arrival"), hint: l.t("Пусто: сегодня", "Empty: today"), ..Field::default() }))
            button { (l.t("Зарегистрировать", "Register")) }
        }
    };
    Ok(search_page(&signed, &typed, content))
}

pub(super) async fn register(signed: SignedIn, form: Posted) -> PageResult<Redirect> {
    let chosen = |value: &str| {
        let mut words = value.splitn(4, ' ');
        let (party, representative) = (words.next()?.parse().ok()?, words.next()?.parse().ok()?);
        let record = Some(v1::PrivacyRecord { record: words.next()?.to_owned(), ..Default::default() });
        let party_id = words.next().and_then(|id| id.parse().ok()).unwrap_or(0);
        Some(v1::PersonRecord { record, party, party_id, representative, ..Default::default() })
    };
    let request = v1::RegisterPrivacyRequestRequest {
        meta: form.meta(),
        kind: form.text("kind"),
        reference: form.text("reference"),
        received_on: form.text("received_on"),
        records: form.all("records").filter_map(chosen).collect(),
    };
    let registered = signed.call(request).await.map_err(PageError::placed)?.request.unwrap_or_default();
    Ok(Redirect::to(&path(&registered.id)))
}

pub(super) async fn show(signed: SignedIn, Path(id): Path<String>) -> PageResult<Html> {
    let (l, offset) = (signed.l, enter(&signed).await?);
    let found = signed.call(v1::GetPrivacyRequestRequest { read: None, request: id }).await?;
    let one = found.request.unwrap_or_default();
    let (here, title) = (path(&one.id), format!("{} № {}", l.t("Обращение", "Request"), one.number));
    // The act is in Russian.
    let reason = format!("Обращение № {}", one.number);
    let rows = || found.records.iter().filter_map(|row| Some((row, row.record.as_ref()?)));
    let advice = match one.kind.as_str() { _ if one.records as usize >= okno_application::limits::PRIVACY_RECORDS_MAX => l.t("В обращение больше не помещается записей, а у человека могут быть и другие. Исполните его, повторите поиск и зарегистрируйте ещё одно.", "The request holds no more records, and the person may have others. Carry it out, search again and register another."),
        "access" => l.t(
            "Прочитайте ответ, напечатайте его и выдайте человеку.",
            "Read the answer, print it and give it to the person.",
        ),
        "correction" => l.t(
            "Сведения исправляет специалист офиса на странице дела.",
            "An officer of the office corrects the data on the case's page.",
        ),
        "block" => l.t(
            "Записи блокированы, пока обращение не закрыто.",
            "The records are blocked until the request is closed.",
        ),
        _ => l.t(
            "Откройте и уничтожьте каждую запись, которую закон не обязывает хранить.",
            "Open and erase each record that no law requires to be kept.",
        ),
    };
    let content = html! {
        section.panel { dl {
            dt { (l.t("О чём", "Kind")) } dd { (kind(l, &one)) }
            dt { (l.t("Входящий номер", "Incoming number")) } dd { (one.reference) ", " (time::day(&one.received_on)) }
            dt { (l.t("Ответить до", "Due")) } dd #due { (due(l, &one)) }
            @if !one.extension_reason.is_empty() { dt { (l.t("Срок продлён", "Extended")) } dd { (one.extension_reason) } }
            dt { (l.t("Состояние", "State")) } dd #outcome { (outcome(l, &one)) " " (time::day(&one.closed_on)) " " (one.answer) }
        } }
        @if found.records.is_empty() { (empty_message(l.t("Записей об этом человеке нет.", "There are no records of this person."))) } @else {
            table #records {
                (columns(l, &[Column::Text("Запись", "Record"), Column::Text("Человек", "Person"), Column::Text("Состояние", "State")]))
                tbody { @for (row, record) in rows() { tr {
                    th scope="row" { (record_link(l, record, &reason)) } td { (person(l, row)) } td { (record_state(l, record, offset)) }
                } } }
            }
        }
        @if rows().any(|(_, record)| record.erasure.is_some()) { (erased::links(l, &[("of", &one.id)])) }
        @if one.outcome.is_empty() {
            p { (advice) }
            p {
                a.button.second #answer-sheet href=(format!("{here}/answer")) { (l.t("Подготовить сведения", "Prepare the data")) } " "
                a href=(format!("{here}/answer.json")) download { (l.t("Скачать в JSON", "Download as JSON")) }
            }
            form.panel #close method="post" action=(format!("{here}/close")) {
                h2 { (l.t("Ответ отправлен", "The answer is sent")) }
                (request())
                (choice("result", l.t("Итог", "Outcome"), "satisfied", [("satisfied", l.t("Исполнено", "Satisfied")), ("refused", l.t("Отказано", "Refused"))]))
                (field(Field { name: "answer", label: l.t("Исходящий номер и причина отказа", "Outgoing number, and the reason of a refusal"), hint: l.t("Не пишите имя человека", "Do not name the person"), required: true, ..Field::default() }))
                button { (l.t("Закрыть обращение", "Close the request")) }
            }
            @if one.kind == "access" && one.extension_reason.is_empty() {
                form.panel #extend method="post" action=(format!("{here}/extend")) {
                    h2 { (l.t("Продление срока", "Extension")) }
                    (request())
                    (field(Field { name: "reason", label: l.t("Причина", "Reason"), hint: l.t("О ней нужно сообщить человеку", "The person must be told"), required: true, ..Field::default() }))
                    button.second { (l.t("Продлить на 5 рабочих дней", "Extend by 5 working days")) }
                }
            }
        }
    };
    Ok(frame(&signed, PATH, &title, content))
}

pub(super) async fn extend(signed: SignedIn, Path(id): Path<String>, form: Posted) -> PageResult<Redirect> {
    let (meta, here) = (form.meta(), path(&id));
    let request = v1::ExtendPrivacyRequestRequest { meta, request: id, reason: form.text("reason") };
    signed.call(request).await.map_err(PageError::placed)?;
    Ok(page::saved(&here))
}

pub(super) async fn close(signed: SignedIn, Path(id): Path<String>, form: Posted) -> PageResult<Redirect> {
    let (meta, here, refused) = (form.meta(), path(&id), form.text("result") == "refused");
    let request = v1::ClosePrivacyRequestRequest { meta, request: id, refused, answer: form.text("answer") };
    signed.call(request).await.map_err(PageError::placed)?;
    Ok(page::saved(&here))
}

pub(super) async fn answer(signed: SignedIn, Path(id): Path<String>) -> PageResult<Html> {
    let back = path(&id);
    let sheet = signed.call(v1::GetPersonExportRequest { read: None, request: id }).await?.sheet;
    printable(&signed, signed.l.t("Сведения для человека", "The person's data"), &sheet, &back).await
}

pub(super) async fn answer_json(signed: SignedIn, Path(id): Path<String>) -> PageResult<Response> {
    let json = signed.call(v1::GetPersonExportRequest { read: None, request: id }).await?.json;
    let headers = [
        (header::CONTENT_TYPE, "application/json"),
        (header::CONTENT_DISPOSITION, "attachment; filename=\"okno-personal-data.json\""),
    ];
    Ok((headers, json).into_response())
}
