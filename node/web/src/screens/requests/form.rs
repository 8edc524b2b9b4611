//! The form for one request, built from the fields that its module describes. They are prefilled from the
//! case and validated while the officer types.

use super::confirm::{self, CONFIRMED, EDIT, Pending};
use crate::prelude::*;
use std::collections::BTreeMap;

/// The prefix of a data kind's field names, which separates them from the form's own fields.
const FIELD_PREFIX: &str = "f.";

/// The URL path parameters: the case id, the data kind's code and the applicant's number.
type RequestPath = Path<(String, String, u32)>;

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
pub(super) struct Like {
    /// The number of an earlier request whose values prefill the form, or 0.
    like: u32,
}

pub(super) async fn show(
    signed: SignedIn,
    Path((id, code, applicant)): RequestPath,
    Query(Like { like }): Query<Like>,
) -> PageResult<Html> {
    render(&signed, &id, v1::KindRequest { kind: code, applicant, ..Default::default() }, like).await
}

/// Renders the form with the values of `wanted`, over those of the earlier request `like` and of the case.
async fn render(signed: &SignedIn, id: &str, wanted: v1::KindRequest, like: u32) -> PageResult<Html> {
    let (l, code, applicant) = (signed.l, wanted.kind, wanted.applicant);
    let all = signed.call(v1::ProposeRequestsRequest { case_id: id.to_owned(), read: None }).await?.proposals;
    let meant = |one: &v1::RequestProposal| {
        one.kind.as_ref().is_some_and(|kind| kind.code == code)
            && (applicant == 0 || one.applicant == applicant)
    };
    let proposal = all.into_iter().find(meant).ok_or_else(|| {
        PageError::new(
            l,
            l.t("По этому делу такой запрос направить нельзя", "This case cannot make such a request"),
        )
    })?;
    let (kind, mut values) = (proposal.kind.unwrap_or_default(), proposal.values.clone());
    if like > 0 {
        let earlier = signed
            .call(v1::GetAnswerRequest { case_id: id.to_owned(), number: like, ..Default::default() })
            .await?;
        let typed = |name: &String| {
            kind.fields.iter().any(|one| one.name == *name && !one.fixed && one.r#type != "document")
        };
        values.extend(earlier.values.into_iter().filter(|(name, _)| typed(name)));
    }
    values.extend(wanted.values);
    let action = format!("/cases/{id}/ask/{code}/{}", proposal.applicant);
    let value = |one: &v1::DataField| values.get(&one.name).map_or("", String::as_str);
    let (fixed, open): (Vec<_>, Vec<_>) = kind.fields.iter().partition(|one| one.fixed);
    let first = open.iter().position(|one| one.required && value(one).is_empty()).unwrap_or_default();
    let content = html! {
        h1 { (kind.title) }
        p.subject { (kind.module_title) " · " (proposal.applicant_name) }
        @if proposal.asked > 0 && like == 0 {
            p.note { (l.t("Такой запрос по делу уже был: ", "The case has made such a request: ")) a href=(format!("/cases/{id}/answers/{}", proposal.asked)) { "№ " (proposal.asked) } }
        } @else if !proposal.reason.is_empty() { (note(l, true, &proposal.reason)) }
        form #ask.panel method="post" action=(action) data-steps {
            (request())
            @if fixed.iter().any(|one| !value(one).is_empty()) {
                dl { @for one in fixed.iter().filter(|one| !value(one).is_empty()) { dt { (one.label) } dd { (value(one)) } } }
            }
            @for one in fixed.iter().filter(|one| one.required && value(one).is_empty()) {
                p.note.lacking { (one.label) ": " (l.t("пока нет, без этого запрос не уйдёт. ", "not there yet, and the request needs it. ")) (one.hint) }
            }
            div.fields { @for (place, one) in open.iter().enumerate() {
                @let filled = !value(one).is_empty() && proposal.values.get(&one.name).is_some_and(|known| known == value(one));
                (input(l, &kind, one, (value(one), filled), (&action, place, place == first)))
            } }
            p { small { (l.t("* — обязательное поле", "* marks a required field")) } }
            div.onward {
                button data-next { (l.t("Отправить запрос", "Send the request")) }
                button.second name="signed" value="1" { (l.t("Подписать и отправить", "Sign and send")) }
                a href=(format!("/cases/{id}")) { (l.t("К делу", "To the case")) }
            }
        }
    };
    Ok(page::full(signed, &kind.title, content))
}

fn input(
    l: Language,
    kind: &v1::DataKind,
    one: &v1::DataField,
    (value, filled): (&str, bool),
    (action, place, focus): (&str, usize, bool),
) -> Html {
    let (name, holds) = (format!("{FIELD_PREFIX}{}", one.name), one.r#type.as_str());
    let grouped = kind.one_of.contains(&one.name);
    let label = match (one.required, grouped) {
        (true, false) => format!("{} *", one.label),
        _ => one.label.clone(),
    };
    let usual = match holds {
        _ if grouped => l.t("Заполните что-то одно", "Fill in just one"),
        "day" => l.t("дд.мм.гггг", "dd.mm.yyyy"),
        "uin" => l.t("20 или 25 знаков, из квитанции или уведомления", "20 or 25 characters, from the bill"),
        "payers" => l.t(
            "Через запятую: паспорт, СНИЛС, ИНН; у организации ИНН/КПП",
            "Between commas: passport, SNILS, INN; INN/KPP of a company",
        ),
        _ => "",
    };
    let hint = if one.hint.is_empty() { usual } else { &one.hint };
    let (check, result_id) = (format!("{action}/check"), format!("checked-{place}"));
    let selector = format!("#{result_id}");
    // Validate while typing, except for free text and dates. Dates depend on the other fields, so they are
    // validated on submission.
    let checked = !matches!(holds, "text" | "day");
    html! { div data-holds=(holds) {
        @if matches!(holds, "choice" | "document") {
            @let none = (!one.required || value.is_empty()).then_some(("", "—"));
            (choice(&name, &label, value, none.into_iter().chain(one.choices.iter().map(|one| (one.value.as_str(), one.label.as_str())))))
            @if !hint.is_empty() { p.checked { small { (hint) } } }
        } @else {
            (field(Field {
                name: &name, label: &label, value, hint, required: one.required, focus, filled,
                kind: if holds == "phone" { "tel" } else { "" },
                digits: matches!(holds, "inn" | "ogrn" | "snils" | "digits"),
                find: checked.then_some((&check, &selector)),
                personal: checked,
                ..Field::default()
            }))
            @if checked { p.checked id=(result_id) aria-live="polite" {} }
        }
    } }
}

fn typed(kind: String, applicant: u32, fields: &BTreeMap<String, String>) -> v1::KindRequest {
    let values = fields
        .iter()
        .filter_map(|(name, value)| Some((name.strip_prefix(FIELD_PREFIX)?.to_owned(), value.clone())));
    v1::KindRequest { kind, applicant, values: values.collect(), ..Default::default() }
}

async fn faults(
    signed: &SignedIn,
    id: &str,
    request: &v1::KindRequest,
) -> PageResult<BTreeMap<String, String>> {
    let request =
        v1::CheckRequestRequest { case_id: id.to_owned(), request: Some(request.clone()), read: None };
    Ok(signed.call(request).await?.faults)
}

/// Renders the validation result displayed below the field that is being typed.
pub(super) async fn check(
    signed: SignedIn,
    Path((id, kind, applicant)): RequestPath,
    Form(fields): Form<BTreeMap<String, String>>,
) -> PageResult<Html> {
    let request = typed(kind, applicant, &fields);
    let Some((name, _)) = request.values.iter().find(|(_, value)| !value.trim().is_empty()) else {
        return Ok(html! {});
    };
    Ok(match faults(&signed, &id, &request).await?.get(name) {
        Some(fault) => html! { small.doubt { (fault) } },
        None => html! { small.right { (signed.l.t("✓ формат верный", "✓ no slip is seen")) } },
    })
}

pub(super) async fn send(
    signed: SignedIn,
    Path((id, kind, applicant)): RequestPath,
    Form(fields): Form<BTreeMap<String, String>>,
) -> PageResult {
    let request = typed(kind, applicant, &fields);
    if fields.contains_key(EDIT) {
        return Ok(render(&signed, &id, request, 0).await?.into_response());
    }
    let faults = faults(&signed, &id, &request).await?;
    // A fault in a field that cannot be edited has no input to mark, so the next call reports it.
    if !faults.is_empty() && faults.keys().all(|name| request.values.contains_key(name)) {
        let error = PageError::new(
            signed.l,
            signed
                .l
                .t("Запрос не отправлен: исправьте отмеченное", "It was not sent: correct the marked fields"),
        );
        return Err(faults
            .into_iter()
            .fold(error, |error, (name, fault)| error.with_field(&format!("{FIELD_PREFIX}{name}"), fault)));
    }
    if fields.contains_key("signed") {
        return Ok(super::signed::show(&signed, &id, request).await?.into_response());
    }
    if !fields.contains_key(CONFIRMED) {
        let action = format!("/cases/{id}/ask/{}/{applicant}", request.kind);
        let pending =
            Pending { action, fields: confirm::carried(&fields), requests: vec![request], editable: true };
        return confirm::show(&signed, &id, pending).await;
    }
    super::send(&signed, &id, fields.get("request").map_or("", String::as_str), vec![request], false).await
}
