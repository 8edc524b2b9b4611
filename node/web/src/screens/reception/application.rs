//! The application step of a reception: the answers to the service's form.
//!
//! The draft holds the answers as typed (`answers`, in JSON), with the service (`answers_of`) and the edition
//! (`edition`) whose form was shown. If another edition is in force, the answers are carried over to its form.
//! `answers_filled` holds the applicant's details at that time, so that a corrected detail reaches its answer.
//! `answers_for` holds digests of the parties at that time, so that one person's answers are not printed for another.

use super::{
    batch,
    draft::{Reception, StepForm},
    lookup, parties, people,
    service::{self, Chosen},
    visits,
};
use crate::{prelude::*, ui::application};
use http::StatusCode;
use okno_application::{Answers, Form, Problem, from_flat, lines, to_flat, validate};
use serde_json::Value;
use std::collections::BTreeMap;

/// The draft's field that is set while its answers may be about a party that a colleague has replaced.
pub const UNCONFIRMED: &str = "answers_unconfirmed";

/// Returns the digests of each party's name and of its document, or its ИНН if it is an organisation.
pub fn identities(draft: &Fields) -> Vec<[String; 2]> {
    let identity = |party: &Fields| {
        let number = if people::kind(party) == "legal_entity" { "inn" } else { "document" };
        [people::name(party), party.get(number).replace(' ', "")].map(forms::digest)
    };
    parties::all(draft).iter().map(identity).collect()
}

/// Compares two [`identities`]. A party that keeps its name or its document was only corrected.
pub fn is_same_party(one: &[String; 2], other: &[String; 2]) -> bool {
    one[0] == other[0] || one[1] == other[1]
}

/// Returns true if the answers may be about a party that has left.
pub fn is_unconfirmed(draft: &Fields) -> bool {
    // A draft of the previous release has no digests.
    let before: Vec<[String; 2]> = serde_json::from_str(draft.get("answers_for")).unwrap_or_default();
    let now = identities(draft);
    draft.has(UNCONFIRMED) || before.iter().any(|party| !now.iter().any(|one| is_same_party(one, party)))
}

/// Returns the answers that were typed for this service, if any.
pub fn typed(draft: &Fields, service: &v1::Service) -> Option<Answers> {
    (draft.get("answers_of") == service.code)
        .then(|| serde_json::from_str(draft.get("answers")).unwrap_or_default())
}

/// Returns the first party's details that can prefill answers, by source.
fn from_applicant(draft: &Fields) -> BTreeMap<String, String> {
    okno_application::FILL_SOURCES
        .iter()
        .filter_map(|(source, ..)| Some((source.clone(), people::fill(draft, source)?)))
        .collect()
}

/// Applies corrections of the applicant to the answers that were prefilled and have not been edited.
fn corrected(draft: &Fields, form: &Form, answers: Answers) -> Answers {
    let before: BTreeMap<String, String> =
        serde_json::from_str(draft.get("answers_filled")).unwrap_or_default();
    okno_application::refill(form, answers, &|fill| before.get(fill).cloned(), &|fill| {
        people::fill(draft, fill)
    })
}

/// Returns the fields that hold these answers, which already agree with the draft's applicant.
pub fn holding(draft: &Fields, service: &str, edition: u32, answers: Answers) -> Fields {
    Fields::from_iter([
        ("answers", Value::Object(answers).to_string()),
        ("answers_of", service.to_owned()),
        ("edition", edition.to_string()),
        ("answers_filled", serde_json::to_string(&from_applicant(draft)).unwrap_or_default()),
    ])
}

fn edition(fields: &Fields) -> u32 {
    fields.get("edition").parse().unwrap_or_default()
}

/// Returns the normalized answers if they are complete and belong to the service's edition.
pub fn valid(draft: &Fields, service: &v1::Service, form: &Form) -> Option<Answers> {
    if !service.has_form {
        return Some(Answers::new());
    }
    let answers =
        typed(draft, service).filter(|_| edition(draft) == service.edition && !is_unconfirmed(draft))?;
    let checked = validate(form, &corrected(draft, form, answers));
    checked.problems.is_empty().then_some(checked.answers)
}

/// Returns true if the answers were typed for another edition of the service.
pub fn is_outdated(draft: &Fields, service: &v1::Service) -> bool {
    draft.get("answers_of") == service.code && edition(draft) != service.edition
}

/// Converts a posted application to changes of the draft. The second value is true if a row button was pressed.
pub async fn changes(reception: &Reception, posted: &Fields) -> PageResult<(Fields, bool)> {
    let code = reception.fields.get("service");
    if posted.get("answers_of") != code {
        return Err(reception.changed());
    }
    let (_, form) = service::with_form(&reception.signed, code, Some(edition(posted))).await?;
    let (answers, pressed) = application::read(&form, posted.iter());
    let mut changes = posted.clone();
    if reception.fields.has(UNCONFIRMED) {
        changes.set(UNCONFIRMED, "");
    }
    // A draft's fields have one line each.
    changes.set(batch::OBJECTS, posted.get(batch::OBJECTS).replace('\n', ";"));
    changes.retain(|name, _| !application::is_control(name));
    changes.set("answers", Value::Object(answers).to_string());
    changes
        .set("answers_filled", serde_json::to_string(&from_applicant(&reception.fields)).unwrap_or_default());
    changes.set("answers_for", serde_json::to_string(&identities(&reception.fields)).unwrap_or_default());
    Ok((changes, pressed))
}

pub async fn show(reception: Reception) -> PageResult {
    if let Some(elsewhere) = super::detour(&reception) {
        return Ok(elsewhere);
    }
    let Chosen { service, form, .. } = Chosen::of(&reception).await?;
    if !service.has_form {
        return Ok(reception.redirect("documents"));
    }
    page(&reception, &service, &form, false).await
}

pub async fn next(mut reception: Reception, axum::Form(sent): axum::Form<StepForm>) -> PageResult {
    reception.check_form(&sent).await?;
    let (mut changes, pressed) = changes(&reception, &sent.fields).await?;
    let Chosen { service, form, .. } = Chosen::of(&reception).await?;
    batch::fill_first(&form, &mut changes);
    let mut draft = reception.fields.clone();
    draft.merge(changes.clone());
    let listed = batch::all(reception.l, &draft, &form, &typed(&draft, &service).unwrap_or_default());
    let next = match valid(&draft, &service, &form) {
        _ if sent.go == "applicant" => "applicant",
        _ if sent.go == "lookup" => "application",
        Some(_) if !pressed && listed.is_ok() => "documents",
        _ => "application",
    };
    changes.set("step", next);
    if next == "documents" {
        changes.set("left_out", "");
    }
    reception.save(&sent.base, &sent.request, changes).await?;
    if sent.go == "lookup" {
        return lookup::begin(&mut reception).await;
    }
    if let (Err(message), "application", false) = (listed, next, pressed) {
        return Err(super::invalid_fields(&reception, [(batch::OBJECTS.to_owned(), message)].into()));
    }
    if next == "application" && service.has_form {
        return page(&reception, &service, &form, !pressed).await;
    }
    Ok(reception.redirect(next))
}

/// Renders the step. If `checked` is set, it marks the problems of the answers.
async fn page(
    reception: &Reception,
    service: &v1::Service,
    form: &Form,
    checked: bool,
) -> PageResult<Response> {
    let (l, draft) = (reception.l, &reception.fields);
    let outdated = is_outdated(draft, service);
    let (mut left_out, mut source) = (Vec::<String>::new(), None);
    let answers = match typed(draft, service) {
        Some(answers) => {
            left_out = serde_json::from_str(draft.get("left_out")).unwrap_or_default();
            if outdated {
                let (_, old) =
                    service::with_form(&reception.signed, &service.code, Some(edition(draft))).await?;
                let (carried, lost) = carry_over(l, &old, form, &answers);
                left_out.extend(lost);
                carried
            } else {
                corrected(draft, form, answers)
            }
        }
        None => {
            let (answers, from) = prefilled(reception, service, form).await?;
            source = from;
            answers
        }
    };
    let problems: Vec<Problem> =
        if checked || outdated { validate(form, &answers).problems } else { Vec::new() };
    let content = html! {
        @if outdated {
            (note(l, false, l.t(
                "Пока вы заполняли заявление, вышла новая редакция услуги. Ответы перенесены в новую форму: проверьте их.",
                "A new edition of the service came out while you were typing. The answers are in the new form: check them.",
            )))
        }
        @if !left_out.is_empty() {
            div.note #left-out {
                p { (l.t("Для этих ответов в новой форме нет места:", "The new form has no place for these answers:")) }
                ul { @for line in &left_out { li { (line) } } }
            }
        }
        @if let Some((source, labels)) = source {
            p.note.good role="status" {
                (l.t("По прошлому делу ", "From the earlier case ")) (source) (l.t(" заполнены поля: ", ", these fields are filled in: ")) (labels) ". "
                (l.t("Сверьте их с заявителем.", "Check them with the applicant."))
            }
        }
        form.panel #application method="post" action=(reception.path("application")) data-steps data-draft=(reception.path("draft"))
            data-start[problems.is_empty()] {
            button.unseen tabindex="-1" aria-hidden="true" { (l.t("Дальше", "Next")) }
            (reception.hidden())
            input type="hidden" name="answers_of" value=(service.code);
            input type="hidden" name="edition" value=(service.edition);
            input type="hidden" name="left_out" value=(if left_out.is_empty() { String::new() } else { Value::from(left_out.clone()).to_string() });
            (application::inputs(l, form, &answers, &problems))
            @if reception.has_batches() && service.roles.is_empty() { (batch::input(l, draft, form)) }
            p.onward {
                button data-next { (l.t("Дальше: документы", "Next: documents")) " " kbd { "Ctrl+Enter" } }
                button.second name="go" value="applicant" { (l.t("Назад", "Back")) }
                @if lookup::is_company_needed(draft) {
                    button.second name="go" value="lookup" { (l.t("Запросить сведения по ИНН", "Request the details by the INN")) }
                } @else if lookup::is_needed(draft, form, &answers) {
                    button.second name="go" value="lookup" { (l.t("Запросить СНИЛС или ИНН", "Request the SNILS or INN")) }
                }
                small { (l.t("* — обязательное поле", "* marks a required field")) }
            }
        }
    };
    Ok(super::step(reception, "application", Some(service), content).into_response())
}

/// Moves answers to another edition's form. It also returns, as text, the answers that have no field there.
fn carry_over(l: Language, old: &Form, new: &Form, answers: &Answers) -> (Answers, Vec<String>) {
    let values = to_flat(answers);
    let carried = from_flat(new, values.iter().map(|(path, text)| (path.as_str(), text.as_str())));
    let kept = to_flat(&carried);
    let is_kept = |path: &str| {
        let inside = format!("{path}.");
        kept.iter().any(|(one, text)| !text.is_empty() && (one == path || one.starts_with(&inside)))
    };
    let lost = lines(&crate::ui::english::choices(l, old), answers, l == Language::English)
        .into_iter()
        .filter(|line| !is_kept(&line.path));
    let lost = lost.filter_map(|line| Some(format!("{}: {}", line.label, line.value?))).collect();
    (carried, lost)
}

/// Returns the initial answers, and describes the earlier case and the fields that it supplied, if any.
async fn prefilled(
    reception: &Reception,
    service: &v1::Service,
    form: &Form,
) -> PageResult<(Answers, Option<(String, String)>)> {
    let source = |fill: &str| match fill {
        "today" => Some(reception.today().to_string()),
        _ => people::fill(&reception.fields, fill),
    };
    let own = okno_application::prefill(form, &source, &Answers::new());
    let Some((earlier, case)) = earlier(reception, service, form).await? else { return Ok((own, None)) };
    // The next application is rarely about the same object.
    let mut earlier = earlier;
    batch::forget_object(form, &mut earlier);
    let answers = okno_application::prefill(form, &source, &earlier);
    let filled = form
        .fields
        .iter()
        .filter(|one| answers.get(&one.name).is_some_and(|value| own.get(&one.name) != Some(value)));
    let labels: Vec<_> =
        filled.map(|one| format!("«{}»", one.label_in(reception.l == Language::English))).collect();
    let from = (!labels.is_empty()).then(|| {
        (visits::source(&reception.signed, &case.number, case.opened_at.as_ref()), labels.join(", "))
    });
    Ok((answers, from))
}

/// Returns the answers of the first party's latest own case that has any for this form.
async fn earlier(
    reception: &Reception,
    service: &v1::Service,
    form: &Form,
) -> PageResult<Option<(Answers, v1::CaseSummary)>> {
    let Some(number) = visits::number(&reception.fields) else { return Ok(None) };
    let mut cases = visits::cases_of(&reception.signed, number).await?;
    cases.reverse();
    cases.sort_by_key(|case| case.service != service.code);
    for case in cases.into_iter().take(visits::VISITS_MAX) {
        let request = v1::GetAnswersRequest { case_id: case.case_id.clone(), read: None };
        let found = match reception.signed.call(request).await {
            // The answers may be out of the officer's reach, or need the line.
            Err(error) if error.status == StatusCode::UNPROCESSABLE_ENTITY => continue,
            found => found?,
        };
        let mut answers = okno_application::parse_answers(&found.answers_json).unwrap_or_default();
        if case.service != service.code && !answers.is_empty() {
            let asked = Form::parse(&found.form_json).unwrap_or_default();
            let request = v1::GetServiceRequest { code: case.service.clone(), ..Default::default() };
            let other = match reception.signed.call(request).await {
                Err(error) if error.status == StatusCode::UNPROCESSABLE_ENTITY => continue,
                found => found?.service.unwrap_or_default(),
            };
            answers.retain(|name, _| carries_over(name, (service, form), (&other, &asked)));
        }
        if !answers.is_empty()
            && visits::is_subject(&visits::case(&reception.signed, &case.case_id).await?, number)
        {
            return Ok(Some((answers, case)));
        }
    }
    Ok(None)
}

/// Returns true if another service's answer also answers the field `name`. Variants of one service share the
/// answers to equal questions. Unrelated services share only what describes the applicant.
fn carries_over(
    name: &str,
    (service, form): (&v1::Service, &Form),
    (other, asked): (&v1::Service, &Form),
) -> bool {
    let [Some(own), Some(theirs)] = [form, asked].map(|form| form.fields.iter().find(|one| one.name == name))
    else {
        return false;
    };
    let [family, other_family] =
        [service, other].map(|one| if one.parent.is_empty() { &one.code } else { &one.parent });
    own.label == theirs.label
        && (family == other_family || (own.fill.starts_with("applicant.") && own.fill == theirs.fill))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn form(names: [&str; 2]) -> Form {
        let fields = names.map(|name| json!({"name": name, "label": name, "type": "text", "required": true}));
        Form::parse(&json!({ "fields": fields }).to_string()).expect("a valid form")
    }

    #[test]
    fn a_new_edition_keeps_compatible_answers_and_lists_the_rest() {
        let (old, new) = (form(["title", "colour"]), form(["title", "size"]));
        let answers = from_flat(&old, [("title", "дом"), ("colour", "синий")]);
        let (carried, lost) = carry_over(Language::Russian, &old, &new, &answers);
        assert_eq!(carried["title"], "дом");
        assert_eq!(lost, ["colour: синий"]);
    }

    #[test]
    fn answers_are_valid_only_for_their_service_and_edition() {
        let form = form(["title", "size"]);
        let service = v1::Service { code: "a".to_owned(), edition: 2, has_form: true, ..Default::default() };
        let mut draft = Fields::default();
        assert_eq!(valid(&draft, &service, &form), None, "a released draft has no answers");
        draft.set("answers", r#"{"title":"дом","size":"5"}"#);
        draft.set("answers_of", "a");
        draft.set("edition", "1");
        assert!(is_outdated(&draft, &service) && valid(&draft, &service, &form).is_none());
        draft.set("edition", "2");
        assert!(valid(&draft, &service, &form).is_some());
    }

    #[test]
    fn unrelated_services_share_only_answers_about_the_applicant() {
        let mut form = form(["address", "phone"]);
        form.fields[1].fill = "applicant.phone".to_owned();
        let service = |code: &str, parent: &str| v1::Service {
            code: code.to_owned(),
            parent: parent.to_owned(),
            ..Default::default()
        };
        let own = service("sale.flat", "sale");
        let carried = |other: v1::Service| {
            ["address", "phone"].map(|name| carries_over(name, (&own, &form), (&other, &form)))
        };
        assert_eq!(carried(service("sale", "")), [true, true]);
        assert_eq!(carried(service("sale.plot", "sale")), [true, true]);
        assert_eq!(carried(service("felling", "")), [false, true]);
    }
}
