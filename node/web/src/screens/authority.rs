//! The pages of an authority's own staff: the sets that were sent to them, and the decision on each.

use crate::{
    prelude::*,
    screens::{
        cases::{answers, papers::whereabouts},
        files::{self, UploadForm},
        names,
    },
    ui::application,
};
use okno_client::v1::AuthorityAction;

const PAGE_SIZE: u32 = 200;
/// The maximum number of calls that fill one page. A call may find few sets among those of other authorities.
const CALLS_MAX: usize = 10;

pub fn routes() -> Pages {
    Pages::new()
        .route("/authority", AUTHORITIES, get(list))
        .route("/authority/{id}", AUTHORITIES, get_post(one, handle))
        .route("/authority/{id}/decision", AUTHORITIES, files::upload_route(decide))
}

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
struct Fields {
    request: String,
    number: String,
    after: String,
    /// The action to confirm or take. On the list, it is the action that was just taken.
    // A control named `action` would hide the address of its form from scripts.
    #[serde(rename = "step")]
    action: i32,
    reason: String,
    reference: String,
    ground: String,
}

impl Fields {
    fn action(&self) -> AuthorityAction {
        AuthorityAction::try_from(self.action).unwrap_or_default()
    }
}

/// Returns an action's button label and the message that follows it.
fn words(l: Language, action: AuthorityAction) -> (&'static str, &'static str) {
    match action {
        AuthorityAction::Unspecified => ("", ""),
        AuthorityAction::Suspend => {
            (l.t("Приостановить", "Suspend"), l.t("Рассмотрение приостановлено", "The case is suspended"))
        }
        AuthorityAction::Receive => (
            l.t("Подтвердить получение", "Confirm the receipt"),
            l.t("Получение подтверждено", "The receipt is confirmed"),
        ),
        AuthorityAction::Issue => (
            l.t("Отметить выдачу заявителю", "Record the issue"),
            l.t("Выдача отмечена", "The issue is recorded"),
        ),
        AuthorityAction::Resume => {
            (l.t("Возобновить", "Resume"), l.t("Рассмотрение возобновлено", "The case is resumed"))
        }
        AuthorityAction::Return => (
            l.t("Вернуть на исправление", "Return for correction"),
            l.t("Комплект возвращён в МФЦ", "The set is returned to the centre"),
        ),
        AuthorityAction::Result => {
            (l.t("Внести результат", "Enter the result"), l.t("Результат внесён", "The result is entered"))
        }
        AuthorityAction::Refusal => {
            (l.t("Внести отказ", "Enter a refusal"), l.t("Отказ внесён", "The refusal is entered"))
        }
    }
}

async fn list(signed: SignedIn, Query(query): Query<Fields>) -> PageResult<Html> {
    let l = signed.l;
    let mut found =
        v1::ListAuthoritySetsResponse { next_page_token: query.after.clone(), ..Default::default() };
    let (mut sets, mut recalled, mut to_issue) = (Vec::new(), Vec::new(), Vec::new());
    for _ in 0..CALLS_MAX {
        let (number, page_token) = (query.number.clone(), found.next_page_token);
        found = signed
            .call(v1::ListAuthoritySetsRequest { read: None, number, page_size: PAGE_SIZE, page_token })
            .await?;
        sets.append(&mut found.sets);
        recalled.append(&mut found.recalled);
        to_issue.append(&mut found.to_issue);
        if found.next_page_token.is_empty() || sets.len() >= PAGE_SIZE as usize {
            break;
        }
    }
    sets.sort_by_cached_key(|set| (set.due.is_empty(), set.due.clone()));
    let (received, sent): (Vec<_>, Vec<_>) = sets.iter().partition(|set| set.received_at.is_some());
    let (title, done) = (l.t("Комплекты из МФЦ", "Sets from the centres"), words(l, query.action()).1);
    let content = html! {
        h1 { (title) }
        p.subject { (found.authority_name) @if !found.department.is_empty() { " · " (found.department) } }
        @if !done.is_empty() { (note(l, true, done)) }
        form.inline method="get" action="/authority" role="search" {
            (field(Field { name: "number", label: l.t("Номер дела", "Case number"), value: &query.number, kind: "search", ..Field::default() }))
            button.second { (l.t("Найти", "Find")) }
        }
        @if sets.is_empty() && to_issue.is_empty() && found.next_page_token.is_empty() {
            @if query.number.is_empty() { (empty_message(l.t("Комплектов в работе нет", "There are no sets to work on"))) }
            @else { (empty_message(l.t("Комплекта с таким номером в работе нет. Проверьте номер. Дела, документы которых нужно вернуть, перечислены на странице без поиска", "No set with this number awaits your work. Check the number. Papers to send back are listed when the search is empty"))) }
        }
        @if !recalled.is_empty() {
            section #recalled {
                h2 { (l.t("Верните документы в МФЦ", "Send these papers back to the centre")) }
                @for (set, case) in recalled.iter().filter_map(|set| Some((set, set.case.as_ref()?))) {
                    div.panel {
                        h3 { (labels::number(&case.number)) " · " (case.applicant) }
                        p { (labels::listed(l, case)) " · " (set.office_name) " · " (sending(l, set)) }
                        p { (set.remark) }
                        (whereabouts(l, case.obligations.as_ref()))
                    }
                }
            }
        }
        (table(l, "sent", l.t("Отправлены вам", "Sent to you"), &sent))
        (table(l, "received", l.t("Ждут решения", "Awaiting a decision"), &received))
        (table(l, "to-issue", l.t("Выдайте решение заявителю", "Issue the decision to the applicant"), &Vec::from_iter(&to_issue)))
        @if !found.next_page_token.is_empty() {
            p { (l.t("Это не все комплекты. ", "These are not all the sets. ")) a href=(url_with("/authority", &[("after", &found.next_page_token)])) { (l.t("Показать следующие", "Show more")) } }
        }
    };
    Ok(page::full(&signed, title, content))
}

fn due(l: Language, set: &v1::AuthoritySet) -> Html {
    html! {
        @if set.due.is_empty() { (l.t("приостановлено", "suspended")) } @else {
            (time::day(&set.due))
            @if set.due < time::today(set.utc_offset_minutes).to_string() { " " span.tag.bad { (l.t("просрочено", "overdue")) } }
        }
    }
}

fn sending(l: Language, set: &v1::AuthoritySet) -> Html {
    html! {
        (time::date(set.sent_at.as_ref(), set.utc_offset_minutes))
        @if !set.register_number.is_empty() { (l.t(", реестр № ", ", register ")) (set.register_number) }
    }
}

fn table(l: Language, id: &str, title: &str, sets: &[&v1::AuthoritySet]) -> Html {
    html! { @if !sets.is_empty() { section id=(id) {
        h2 { (title) " " span.count { (sets.len()) } }
        table.cases {
            (columns(l, &[
                Column::Text("Дело", "Case"), Column::Text("Заявитель", "Applicant"), Column::Text("Услуга", "Service"),
                Column::Text("Откуда", "From"), Column::Text("Срок решения", "Decision due"),
            ]))
            tbody { @for set in sets { @if let Some(case) = &set.case { tr {
                th scope="row" { a href=(format!("/authority/{}", case.case_id)) { (labels::number(&case.number)) } @if !case.old_number.is_empty() { br; small { (case.old_number) } } }
                td { (case.applicant) @if !set.remark.is_empty() { br; strong { (set.remark) } } } td { (names::clipped(&set.service_name, names::TITLE_MAX)) }
                td { (set.office_name) br; small { (sending(l, set)) } } td { (due(l, set)) }
            } } } }
        }
    } } }
}

async fn one(signed: SignedIn, Path(id): Path<String>, Query(query): Query<Fields>) -> PageResult<Html> {
    let l = signed.l;
    let found = signed.call(v1::GetAuthoritySetRequest { read: None, case_id: id }).await?;
    let set = found.set.clone().unwrap_or_default();
    let case = set.case.clone().unwrap_or_default();
    let path = format!("/authority/{}", case.case_id);
    let title = format!("{} {}", l.t("Комплект по делу", "The set of case"), labels::number(&case.number));
    let filled = match found.answers_json.as_str() {
        "" => None,
        json => Some(answers::parse(l, &found.form_json, json)?),
    };
    let content = html! {
        p { a href="/authority" { "← " (l.t("Ко всем комплектам", "To all sets")) } }
        h1 { (title) }
        @if !found.incomplete_reason.is_empty() { (note(l, false, &format!("{}: {}", l.t("Комплект неполон", "The set is incomplete"), found.incomplete_reason))) }
        dl.panel {
            @if !case.old_number.is_empty() { dt { (l.t("Прежний номер", "Old number")) } dd { (case.old_number) } }
            dt { (l.t("Заявитель", "Applicant")) } dd { (case.applicant) }
            dt { (l.t("Услуга", "Service")) } dd { (set.service_name) }
            dt { (l.t("Офис", "Office")) } dd { (set.office_name) @if !set.office_phone.is_empty() { ", " (set.office_phone) } }
            @if set.sent_at.is_some() { dt { (l.t("Отправлен", "Sent")) } dd { (sending(l, &set)) } }
            @if set.received_at.is_some() { dt { (l.t("Получен", "Received")) } dd { (time::moment(set.received_at.as_ref(), set.utc_offset_minutes)) } }
            dt { (l.t("Срок решения", "Decision due")) } dd { (due(l, &set)) }
        }
        @if !set.remark.is_empty() { (note(l, false, &format!("{} {}", l.t("МФЦ сообщает:", "The centre says:"), set.remark))) }
        (whereabouts(l, case.obligations.as_ref()))
        (documents(l, &case, &found.documents))
        @if let Some((form, given)) = &filled {
            details #answers.panel { summary { (l.t("Сведения из заявления", "Answers in the application")) } (application::view(l, form, given)) }
        }
        @if found.actions.contains(&query.action) { (confirmation(l, &path, query.action(), &found.suspension_grounds)) }
        @else { p #actions { @for (n, action) in found.actions().enumerate() {
            a.button.second[n > 0] href=(format!("{path}?step={}", i32::from(action))) { (words(l, action).0) } " "
        } } }
    };
    Ok(page::full(&signed, &title, content))
}

fn documents(l: Language, case: &v1::CaseSummary, documents: &[v1::SetDocument]) -> Html {
    let is_imported = !case.old_number.is_empty();
    html! {
        h2 { (l.t("Документы", "Documents")) }
        @if is_imported { p { (l.t(
            "Дело перенесено из прежней системы МФЦ без описи документов. Сверьтесь с описью, которая пришла с бумагами.",
            "The case was imported from the centre's old system without its list of documents. Check the list that came with the papers.",
        )) } }
        @if documents.is_empty() { @if !is_imported { (empty_message(l.t("Бумажных документов в комплекте нет", "The set has no paper documents"))) } }
        @else { table #documents {
            (columns(l, &[
                Column::Text("Документ", "Document"), Column::Text("Реквизиты", "Details"), Column::Text("Вид", "Form"),
                Column::Text("Листов", "Sheets"), Column::Text("Скан", "Scan"),
            ]))
            tbody { @for document in documents { tr {
                th scope="row" { (document.name) } td { (document.reference) }
                td { @if document.form() == v1::DocumentForm::Original { (l.t("оригинал", "original")) } @else { (l.t("копия", "copy")) } }
                td { (document.sheets) }
                td { @for file in document.files.iter().flat_map(|one| one.file.iter().chain(&one.signatures)) {
                    p { a download href=(url_with(&format!("/files/{}", file.id), &[("name", &file.name), ("case", &case.case_id)])) {
                        @if file.name.is_empty() { (l.t("Скачать", "Download")) } @else { (file.name) }
                    } }
                } }
            } } }
        } }
    }
}

fn confirmation(l: Language, path: &str, action: AuthorityAction, grounds: &[v1::Ground]) -> Html {
    let label = words(l, action).0;
    let has_reason = matches!(action, AuthorityAction::Return | AuthorityAction::Refusal);
    let is_decision = matches!(action, AuthorityAction::Result | AuthorityAction::Refusal);
    let target = if is_decision { format!("{path}/decision") } else { path.to_owned() };
    html! { form.panel method="post" action=(target) enctype=[is_decision.then_some("multipart/form-data")] {
        (request())
        input type="hidden" name="step" value=(i32::from(action));
        h2 { (label) }
        @if action == AuthorityAction::Suspend {
                (choice("ground", l.t("Основание", "Ground"), "", grounds.iter().map(|one| (one.code.as_str(), labels::text(l, one.name.as_ref())))))
                (field(Field { name: "reason", label: l.t("Что нужно от заявителя", "What the applicant must do"), ..Field::default() }))
            }
            @if action == AuthorityAction::Issue { (field(Field { name: "reason", label: l.t("Кто получил, если не сам заявитель", "The recipient, unless it is the applicant"), ..Field::default() })) }
            @if has_reason { (field(Field { name: "reason", label: l.t("Причина", "Reason"), required: true, focus: true, ..Field::default() })) }
        @if is_decision {
            (field(Field { name: "reference", label: l.t("Номер и дата решения", "Number and date of the decision"), focus: !has_reason, ..Field::default() }))
            (files::field("file", l.t("Файл решения, если он есть", "The decision's file, if there is one"), files::SCANS, false))
            (files::field("signature", l.t("Его электронная подпись", "Its electronic signature"), files::SIGNATURES, false))
        }
        p {
            @if action == AuthorityAction::Receive { (l.t("Сверьте полученные документы со списком.", "Check the documents that arrived against the list.")) }
            @else if action == AuthorityAction::Suspend { (l.t("Это увидят МФЦ и заявитель.", "The centre and the applicant will see this.")) }
                @else if action == AuthorityAction::Return { (l.t("Причину прочтут МФЦ и заявитель. Возврат бумаг МФЦ отметит, когда получит их.", "The centre and the applicant will read the reason. The centre checks the papers off when they arrive.")) }
                @else if action == AuthorityAction::Issue { (l.t("Дело будет завершено и уйдёт из вашего списка.", "The case will end, and leave your list.")) }
                @else if action == AuthorityAction::Resume { (l.t("Срок снова пойдёт с сегодняшнего дня.", "The term runs again from today.")) }
                @else { (l.t("Это прочтёт МФЦ, заявитель увидит новое состояние дела, а комплект уйдёт из ожидающих решения. Возврат бумаг МФЦ отметит, когда получит их.", "The centre will read this, the applicant will see the new state, and the set will no longer await a decision. The centre checks the papers off when they arrive.")) }
        }
        button #confirm { (label) } " " a href=(path) { (l.t("Вернуться без изменений", "Go back without a change")) }
    } }
}

async fn handle(signed: SignedIn, Path(id): Path<String>, Form(form): Form<Fields>) -> PageResult<Redirect> {
    send(&signed, id, form, [None, None]).await
}

async fn decide(Path(id): Path<String>, form: UploadForm) -> PageResult<Redirect> {
    let [request, reason, reference] =
        ["request", "reason", "reference"].map(|name| form.text(name).to_owned());
    let fields = Fields {
        request,
        reason,
        reference,
        action: form.text("step").parse().unwrap_or_default(),
        ..Fields::default()
    };
    send(
        &form.signed,
        id,
        fields,
        ["file", "signature"].map(|name| form.files(name).first().map(files::named)),
    )
    .await
}

async fn send(
    signed: &SignedIn,
    id: String,
    form: Fields,
    [file, signature]: [Option<v1::NamedFile>; 2],
) -> PageResult<Redirect> {
    let l = signed.l;
    let request = v1::HandleAuthoritySetRequest {
        meta: forms::meta(&form.request, 0),
        case_id: id,
        action: form.action,
        reason: form.reason,
        ground: form.ground,
        reference: form.reference,
        file,
        signature,
    };
    signed.call(request).await.map_err(|error: PageError| {
        let message = match error.is(reason::FIELD_TOO_LONG) {
            true => l.t("Сократите этот текст", "Shorten this text"),
            false => l.t("Заполните это поле", "Fill in this field"),
        };
        match ["reason", "reference"].into_iter().find(|name| error.details.contains_key(*name)) {
            Some(name) => error.with_field(name, message),
            None => error,
        }
    })?;
    Ok(Redirect::to(&format!("/authority?step={}", form.action)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_documents_of_an_imported_case_are_unknown_rather_than_absent() {
        let shown = |old_number: &str| {
            let case = v1::CaseSummary { old_number: old_number.to_owned(), ..Default::default() };
            let text = documents(Language::Russian, &case, &[]).into_string();
            ["без описи", "в комплекте нет"].map(|words| text.contains(words))
        };
        assert_eq!([shown("МФЦ-1/26"), shown("")], [[true, false], [false, true]]);
    }
}
