//! The retention terms, with the preview that comes before every change, and the operator's legal entity.

use super::{PAGE, confirmation, enter, frame, hidden, input, records_table, requests};
use crate::{
    prelude::*,
    screens::{
        names::{self, clipped},
        registers::next_page_link,
    },
};
use http::StatusCode;

const TERMS: &str = "/privacy/terms";
const OPERATOR: &str = "/privacy/operator";
/// The number of records that a preview names.
const EXAMPLES: usize = 5;

fn kinds(l: Language) -> [(&'static str, &'static str); 4] {
    [
        ("case", l.t("Дела, от завершения", "Cases, from their end")),
        (
            "draft",
            l.t("Непринятые дела, от последнего изменения", "Cases never accepted, from the last change"),
        ),
        ("complaint", l.t("Жалобы, от решения", "Complaints, from the decision")),
        ("entry", l.t("Записи реестра, от последнего изменения", "Register entries, from the last change")),
    ]
}

fn term_of(form: &Posted) -> Option<v1::RetentionTerm> {
    Some(v1::RetentionTerm {
        kind: form.text("kind"),
        scope: form.text("scope"),
        term: form.text("term"),
        ..Default::default()
    })
}

/// Returns what a term can be limited to, as codes and labels: the services by name, and then the registers.
async fn scopes(signed: &SignedIn) -> PageResult<Vec<(String, String)>> {
    let (services, listed) = tokio::try_join!(
        names::service_titles(&signed.visit),
        signed.call(v1::ListRegistersRequest::default())
    )?;
    let mut scopes: Vec<_> = services.iter().map(|(code, name)| (code.clone(), name.clone())).collect();
    scopes.sort_by(|one, other| one.1.cmp(&other.1));
    let register = signed.l.t("Реестр", "Register");
    scopes.extend(listed.registers.into_iter().map(|one| (one.code, format!("{register}: {}", one.name))));
    Ok(scopes)
}

pub(super) async fn show(signed: SignedIn, Query(query): Query<Posted>) -> PageResult<Html> {
    let (l, offset) = (signed.l, enter(&signed).await?);
    let top = if query.has("term") {
        let request = v1::PreviewRetentionTermRequest { read: None, term: term_of(&query) };
        match signed.call(request).await.map_err(PageError::placed) {
            Ok(found) => preview(l, &found, offset),
            Err(error) if error.status == StatusCode::UNPROCESSABLE_ENTITY => {
                note(l, false, error.fields.values().next().unwrap_or(&error.text))
            }
            Err(error) => return Err(error),
        }
    } else {
        let policy = signed.call(v1::GetPrivacyPolicyRequest::default()).await?;
        html! {
            @if policy.paused { (note(l, false, l.t("После восстановления из копии сроки не действуют. Проверьте удержания, обращения и сроки, затем заново сохраните любой срок.", "After a restore the terms erase nothing. Check the holds, requests and terms, then save any term again."))) }
            (list(l, &policy.terms, query.number("page")))
        }
    };
    let scopes = scopes(&signed).await?;
    let scopes = [("", l.t("Все, у которых нет своего срока", "All without a term of their own"))]
        .into_iter()
        .chain(scopes.iter().map(|(code, name)| (code.as_str(), name.as_str())));
    let content = html! {
        @if query.has("saved") { (note(l, true, l.t("Срок сохранён", "The term is saved"))) }
        (top)
        form.panel #change method="get" action=(TERMS) {
            h2 { (l.t("Задать срок", "Set a term")) }
            (choice("kind", l.t("Что хранится", "What is kept"), query.get("kind"), kinds(l)))
            (choice("scope", l.t("Услуга или реестр", "Service or register"), query.get("scope"), scopes))
            (input(&query, "term", l.t("Срок", "Term"), l.t("5 лет, 18 месяцев, 90 дней или постоянно. Пусто: убрать срок", "5 years, 18 months, 90 days or forever. Empty: remove the term")))
            button { (l.t("Показать, что будет уничтожено", "Show what would be erased")) }
        }
    };
    Ok(frame(&signed, TERMS, "", content))
}

/// Renders a page of terms, beginning with the one at `first`.
fn list(l: Language, terms: &[v1::RetentionTerm], first: usize) -> Html {
    let end = first.saturating_add(PAGE as usize);
    let next = if end < terms.len() { end.to_string() } else { String::new() };
    let kind = |one: &v1::RetentionTerm| {
        kinds(l).into_iter().find(|kind| kind.0 == one.kind).map_or("", |kind| kind.1)
    };
    html! {
        @if terms.is_empty() { (empty_message(l.t("Сроки не заданы, поэтому ничего не уничтожается.", "No term is set, so nothing is erased."))) } @else {
            table #terms {
                (columns(l, &[
                    Column::Text("Что хранится", "What is kept"), Column::Text("Услуга или реестр", "Service or register"), Column::Text("Срок", "Term"),
                ]))
                tbody { @for one in terms.iter().skip(first).take(PAGE as usize) { tr {
                    th scope="row" { (kind(one)) }
                    td { @if one.scope.is_empty() { (l.t("все", "all")) } @else if one.scope_name.is_empty() { (one.scope) } @else { (clipped(&one.scope_name, names::TITLE_MAX)) } }
                    td { (one.term_text) }
                } } }
            }
            (next_page_link(l, TERMS, &[], &next))
        }
    }
}

fn preview(l: Language, found: &v1::PreviewRetentionTermResponse, offset: i32) -> Html {
    let term = found.term.clone().unwrap_or_default();
    let at_least = if found.partial { l.t("не менее ", "at least ") } else { "" };
    html! {
        form.panel #preview method="post" action=(TERMS) {
            h2 { @if term.term.is_empty() { (l.t("Убрать срок", "Remove the term")) } @else { (l.t("Новый срок: ", "New term: ")) (term.term_text) } }
            @if !term.scope.is_empty() { p { (term.scope_name) } }
            @if found.short { (note(l, false, l.t("Срок необычно короткий. Проверьте число и единицу.", "The term is unusually short. Check the number and the unit."))) }
            dl {
                dt { (l.t("Будет уничтожено сразу", "Erased at once")) } dd #due-now { (at_least) (found.due_now) }
                dt { (l.t("В следующие 30 дней", "Within the next 30 days")) } dd { (at_least) (found.due_soon) }
                dt { (l.t("На удержании или блокировано", "On hold or blocked")) } dd { (at_least) (found.held) }
            }
            @if !found.examples.is_empty() { (records_table(l, &found.examples[..found.examples.len().min(EXAMPLES)], offset)) }
            (request()) (hidden("kind", &term.kind)) (hidden("scope", &term.scope)) (hidden("term", &term.term))
            @if found.needs_confirmation { (confirmation("confirm", l.t("Срок верен. Записи исчезнут навсегда: резервная копия их не вернёт", "The term is right. The records go for good: no backup brings them back"))) }
            button.danger[found.needs_confirmation] { (l.t("Сохранить срок", "Save the term")) }
        }
    }
}

pub(super) async fn save(signed: SignedIn, form: Posted) -> PageResult<Redirect> {
    let meta = form.meta();
    signed
        .call(v1::PutRetentionTermRequest { meta, term: term_of(&form), confirmed: form.has("confirm") })
        .await?;
    Ok(Redirect::to(&url_with(TERMS, &[("saved", "1")])))
}

pub(super) async fn operator(signed: SignedIn, Query(query): Query<Posted>) -> PageResult<Html> {
    let l = signed.l;
    let settings = signed.call(v1::GetPrivacyPolicyRequest::default()).await?.settings.unwrap_or_default();
    let text =
        |name, label, value, required| field(Field { name, label, value, required, ..Field::default() });
    let content = html! {
        @if query.has("saved") { (note(l, true, l.t("Сведения сохранены", "The settings are saved"))) }
        form.panel #operator method="post" action=(OPERATOR) {
            p { (l.t("Оператор — юридическое лицо, а не его офис. Его называют согласие на обработку, ответ человеку и акт об уничтожении.", "The operator is the legal entity, not its office. The consent form, the answer to a person and the act of destruction name it.")) }
            (request())
            (text("operator_name", l.t("Полное наименование", "Full name"), &settings.operator_name, true))
            (text("operator_address", l.t("Адрес", "Address"), &settings.operator_address, true))
            (text("operator_inn", l.t("ИНН", "INN"), &settings.operator_inn, false))
            (text("processor", l.t("Кто обрабатывает данные по поручению: наименование и адрес", "Who processes the data on its behalf: name and address"), &settings.processor, false))
            h2 { (l.t("Сроки ответа на обращения", "Terms for answering requests")) }
            @for (kind, label) in requests::kinds(l) {
                @let days = settings.request_days.get(kind).map(u32::to_string).unwrap_or_default();
                @let hint = if kind == "consent-withdrawal" { l.t("календарных дней", "calendar days") } else { l.t("рабочих дней", "working days") };
                (field(Field { name: kind, label, hint, value: &days, required: true, digits: true, ..Field::default() }))
            }
            div.save { button { (l.t("Сохранить", "Save")) } }
        }
    };
    Ok(frame(&signed, OPERATOR, "", content))
}

pub(super) async fn save_operator(signed: SignedIn, form: Posted) -> PageResult<Redirect> {
    let l = signed.l;
    let mut settings = v1::PrivacySettings {
        operator_name: form.text("operator_name"),
        operator_address: form.text("operator_address"),
        operator_inn: form.text("operator_inn"),
        processor: form.text("processor"),
        ..Default::default()
    };
    for (kind, _) in requests::kinds(l) {
        let Ok(days) = form.get(kind).trim().parse() else {
            let text = l.t("Введите целое число", "Type a whole number");
            return Err(PageError::new(l, text).with_field(kind, text));
        };
        settings.request_days.insert(kind.to_owned(), days);
    }
    let request = v1::PutPrivacySettingsRequest { meta: form.meta(), settings: Some(settings) };
    signed.call(request).await.map_err(PageError::placed)?;
    Ok(Redirect::to(&url_with(OPERATOR, &[("saved", "1")])))
}
