//! The page of one request to an authority: its contents, its status and the answer in readable form.

use super::{FragmentQuery, advice, hidden, is_awaited, money, tag};
use crate::{
    prelude::*,
    screens::{cases, files},
};
use http::header;

fn answer_request(id: &str, number: u32, query: &FragmentQuery) -> v1::GetAnswerRequest {
    v1::GetAnswerRequest { case_id: id.to_owned(), number, letter: query.letter, read: None }
}

pub(super) async fn show(
    signed: SignedIn,
    Path((id, number)): Path<(String, u32)>,
    Query(query): Query<FragmentQuery>,
) -> PageResult<Html> {
    let l = signed.l;
    let (case, response) =
        tokio::try_join!(cases::case(&signed, &id), signed.call(answer_request(&id, number, &query)))?;
    let (offset, people) = (cases::offset(&signed, &case.office), cases::people(&signed, &case.office).await);
    let request = response.request.clone().unwrap_or_default();
    let follow = format!("/cases/{id}/answers/{number}/part?offset={offset}&letter={}", query.letter);
    let content = html! {
        h1 { (request.title) @if response.page > 1 { (l.t(", страница ", ", page ")) (response.page) } }
        p.subject { a #back href=(format!("/cases/{id}")) { (l.t("← К делу", "← To the case")) " " (labels::number(&case.number)) } }
        div.columns.case {
            div #answer data-follow=(follow) { (fragment(&signed.visit, &id, &response, offset, cases::documents::accepts_documents(case.state()))) }
            @if !request.letter { section #question.panel {
                h2 { (l.t("Запрос № ", "Request ")) (number) }
                dl {
                    @for row in &response.asked { dt { (row.label) } dd { (row.value) } }
                    dt { (l.t("Отправлен", "Sent")) } dd { (time::moment(request.asked_at.as_ref(), offset)) }
                    @if let Some(by) = &request.by { dt { (l.t("Кем", "By")) } dd { (people.get(&by.id).unwrap_or(&by.id)) } }
                }
                p.unprinted { a href=(crate::screens::signing::path(&id)) { (l.t("Подписи", "Signatures")) } }
            } }
        }
    };
    Ok(page::full(&signed, &request.title, content))
}

pub(super) async fn follow(
    visit: Visit,
    Path((id, number)): Path<(String, u32)>,
    Query(query): Query<FragmentQuery>,
) -> PageResult<Html> {
    Ok(fragment(
        &visit,
        &id,
        &visit.background(answer_request(&id, number, &query)).await?,
        query.offset,
        true,
    ))
}

fn fragment(visit: &Visit, id: &str, response: &v1::GetAnswerResponse, offset: i32, is_open: bool) -> Html {
    let (l, offline_ms) = (visit.l, visit.app.settings.offline_since_ms());
    let request = response.request.clone().unwrap_or_default();
    let none = v1::AuthorityAnswer::default();
    let answer = response.answer.as_ref().unwrap_or(&none);
    if let Some(form) = super::official::form(l, id, request.number, answer) {
        return form;
    }
    let summary = if answer.summary.is_empty() { &request.summary } else { &answer.summary };
    let (title, meaning) = match answer.outcome.as_str() {
        "no-data" => (
            l.t("Сведений нет", "There is no data"),
            l.t("Это ответ, а не сбой: по таким данным ведомство ничего не нашло.", "That is an answer, not a failure: the authority found nothing for these details."),
        ),
        "refused" => (
            l.t("Ведомство отказало", "The authority has refused"),
            l.t("Проверьте сведения и отправьте запрос снова; если они верны, покажите причину администратору.", "Check the details and send it again; if they are right, show the reason to an administrator."),
        ),
        _ => (l.t("Ответ", "Answer"), advice(l, &request, offline_ms)),
    };
    let unreadable = request.state == "answered" && response.answer.is_none() && !response.forgotten;
    let again = format!("/cases/{id}/asks/again");
    html! {
        section.panel data-outcome=(answer.outcome) {
            h2 { (title) @if request.state != "answered" { " " (tag(l, &request, offline_ms)) } }
            @if answer.test { (note(l, false, l.t("Ответ из тестовой среды: к делу он не относится.", "It comes from a test environment, and says nothing about the case."))) }
            @if request.state != "refused" && !summary.is_empty() {
                @if request.state == "answered" && answer.outcome != "refused" { p #summary { strong { (summary) } } }
                @else { div #summary { (crate::ui::failure::failure(l, summary)) } }
            }
            @if !meaning.is_empty() { p #advice { (meaning) } }
            @if !answer.details.is_empty() && !answer.test && !request.letter && is_open { p.unprinted {
                a #fill href=(format!("/cases/{id}/answers/{}/fill", request.number)) { (l.t("Внести сведения в дело", "Enter the details in the case")) }
            } }
            @if response.forgotten { p { (l.t("Срок хранения сообщений истёк.", "The messages are kept no longer.")) } }
            @if unreadable { p { (l.t("Ответ не удаётся показать: скачайте его ниже.", "The answer cannot be shown: download it below.")) } }
            @if answer.cut || answer.left_out > 0 { (note(l, false, l.t("Ответ очень велик и показан не весь. Целиком он в исходном сообщении.", "The answer is very large, and not all of it is shown. The message itself has all."))) }
            @if request.ended_at.is_some() { p { small {
                (time::moment(request.ended_at.as_ref(), offset))
                @if !answer.signed_by.is_empty() { (l.t(" · подпись проверена: ", " · signature checked: ")) (answer.signed_by) }
            } } }
            @if !request.letter && !response.forgotten && is_open { div.onward.unprinted {
                @if is_awaited(&request) {
                    (action_form(&format!("/cases/{id}/asks/give-up"), l.t("Не ждать ответа", "Stop waiting"), "", "small", hidden("number", request.asking)))
                    (super::restart::button(l, id, request.number))
                } @else {
                    @if answer.more { (action_form(&again, l.t("Запросить следующую страницу", "Ask for the next page"), "", "", html! { (hidden("number", request.number)) (hidden("next_page", true)) })) }
                    (action_form(&again, l.t("Повторить запрос", "Send it again"), "", "small", hidden("number", request.number)))
                    a href=(format!("/cases/{id}/ask/{}/0?like={}", request.kind, request.number)) { (l.t("Изменить и отправить", "Change and send")) }
                }
            } }
        }
        (money::charges(l, &format!("/cases/{id}/answers/{}/payment", request.number), &answer.charges, !request.letter))
        (money::payments(l, &answer.payments))
        @for section in &answer.sections { section.panel.facts {
            @if !section.title.is_empty() { h2 { (section.title) } }
            dl { @for row in &section.rows { dt { (row.label) } dd { (row.value) } } }
        } }
        (downloads(l, id, &request, &response.files))
    }
}

/// Renders download links for the attachments, followed by the raw messages as sent and received.
fn downloads(l: Language, id: &str, request: &v1::KindExchange, all: &[v1::AnswerFile]) -> Html {
    let item = |(place, file): (usize, &v1::AnswerFile)| {
        let link = match file.file.as_str() {
            "" => format!("/cases/{id}/answers/{}/files/{place}?letter={}", request.number, request.letter),
            file_id => url_with(&format!("/files/{file_id}"), &[("name", &file.name)]),
        };
        let name = match file.role.as_str() {
            "received" => l.t("Полученное сообщение", "The message that came"),
            "sent" => l.t("Отправленное сообщение", "The message that left"),
            _ => &file.name,
        };
        html! { li data-role=(file.role) {
            @if file.file.is_empty() && file.content.is_empty() { (name) } @else { a href=(link) download { (name) } }
            " " small { (files::size(l, file.size)) @if !file.signed_by.is_empty() { (l.t(" · подпись проверена: ", " · signature checked: ")) (file.signed_by) } }
            @if !file.fault.is_empty() { small.wrong { (file.fault) } }
        } }
    };
    let (attachments, messages): (Vec<_>, Vec<_>) =
        all.iter().enumerate().partition(|(_, file)| file.role == "attachment");
    html! { @for (title, files) in [(l.t("Вложения", "Attachments"), attachments), (l.t("Исходные сообщения", "The messages themselves"), messages)] {
        @if !files.is_empty() { section.panel.saved.unprinted { h2 { (title) } ul { @for file in files { (item(file)) } } } }
    } }
}

/// Serves a file of an answer as an attachment and never inline, so that external content cannot run as one
/// of our pages.
pub(super) async fn file(
    signed: SignedIn,
    Path((id, number, place)): Path<(String, u32, usize)>,
    Query(query): Query<FragmentQuery>,
) -> PageResult {
    let files = signed.call(answer_request(&id, number, &query)).await?.files;
    let file = files.into_iter().nth(place).ok_or_else(|| PageError::not_found(signed.l))?;
    let name: String = format!("{number}-{}", file.name).bytes().map(|byte| format!("%{byte:02X}")).collect();
    let headers = [
        (header::CONTENT_TYPE, "application/octet-stream".to_owned()),
        (header::CONTENT_DISPOSITION, format!("attachment; filename*=UTF-8''{name}")),
    ];
    Ok((headers, file.content).into_response())
}
