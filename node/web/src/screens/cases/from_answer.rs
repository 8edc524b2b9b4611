//! The page on which an officer copies details from an authority's answer into the case. Only empty fields are filled,
//! and only those of the applicant whom the request was about. The change is a correction, so the history shows it.

use super::{
    answers,
    applicant::{self, Label},
    case,
};
use crate::prelude::*;
use okno_application::Answers;
use okno_client::v1::applicant::Kind;
use std::collections::BTreeMap;

pub fn routes() -> Pages {
    Pages::new().route("/cases/{id}/answers/{number}/fill", CLERKS, get_post(show, save))
}

/// The details that an answer may offer.
const DETAILS: &str = "applicant.snils applicant.inn applicant.birth_date applicant.birth_place applicant.address applicant.ogrn applicant.kpp";

/// A value of an answer, beside the one that the case has.
#[derive(Debug, PartialEq, Eq)]
struct Line {
    detail: &'static str,
    label: Label,
    offered: String,
    present: String,
}

/// Lists the offered details that the party has fields for, and fills in the empty ones that `is_chosen` accepts. The
/// details of a representative's party are the principal's.
fn fill(
    party: &mut v1::Applicant,
    offered: &BTreeMap<String, String>,
    is_chosen: &dyn Fn(&str) -> bool,
) -> Vec<Line> {
    let is_represented = matches!(party.kind, Some(Kind::AuthorisedRepresentative(_)));
    let prefix = if is_represented { "party.principal." } else { "party." };
    let mut lines = Vec::new();
    for field in applicant::groups(party, "party").into_iter().flat_map(|group| group.fields) {
        let is_own = |detail: &&str| detail.strip_prefix("applicant.") == Some(field.spec.source);
        let Some(detail) = DETAILS.split(' ').find(is_own) else { continue };
        let Some(value) = offered.get(detail).filter(|_| field.name.starts_with(prefix)) else { continue };
        lines.push(Line {
            detail,
            label: field.spec.label,
            offered: value.clone(),
            present: field.value.clone(),
        });
        if field.value.is_empty() && is_chosen(detail) {
            field.set(party, value);
        }
    }
    applicant::remove_empty(party);
    lines
}

/// Returns the index of the only applicant whose details the request carried unchanged. An officer may have typed
/// another person's details over them, and then the answer is about nobody in the case.
fn subject(proposals: &[v1::RequestProposal], kind: &str, sent: &BTreeMap<String, String>) -> Option<usize> {
    let mut fitting = proposals.iter().filter(|proposal| {
        let is_sent = |name: &String| sent.get(name).is_some_and(|value| !value.is_empty());
        let shared: Vec<_> = proposal.values.iter().filter(|(name, _)| is_sent(name)).collect();
        proposal.kind.as_ref().is_some_and(|own| own.code == kind)
            && !shared.is_empty()
            && shared.into_iter().all(|(name, value)| sent.get(name) == Some(value))
    });
    let only = fitting.next().filter(|_| fitting.next().is_none())?;
    usize::try_from(only.applicant).ok()?.checked_sub(1)
}

/// Returns the labels and values that the officer typed into the request. The case has nothing to compare them with.
fn typed(proposal: &v1::RequestProposal, sent: &BTreeMap<String, String>) -> Vec<(String, String)> {
    let fields = proposal.kind.iter().flat_map(|kind| &kind.fields);
    let fields =
        fields.filter(|field| field.choices.is_empty() && !proposal.values.contains_key(&field.name));
    let values = fields.filter_map(|field| Some((field.label.clone(), sent.get(&field.name)?.clone())));
    values.filter(|(_, value)| !value.is_empty()).collect()
}

/// What an answer offers to a case.
struct Offer {
    case: v1::Case,
    /// The title of the request.
    title: String,
    /// The index of the applicant that the answer is about.
    party: usize,
    details: BTreeMap<String, String>,
    typed: Vec<(String, String)>,
}

/// The reason of the error for an answer that may be about somebody else.
const OTHER_PERSON: &str = "ANSWER_ABOUT_OTHER_PERSON";

impl Offer {
    async fn load(signed: &SignedIn, id: &str, number: u32) -> PageResult<Self> {
        let l = signed.l;
        let (case, response, proposed) = tokio::try_join!(
            case(signed, id),
            signed.call(v1::GetAnswerRequest { case_id: id.to_owned(), number, ..Default::default() }),
            signed.call(v1::ProposeRequestsRequest { case_id: id.to_owned(), read: None })
        )?;
        let request = response.request.unwrap_or_default();
        let Some(answer) = response.answer.filter(|answer| !answer.test && !answer.details.is_empty()) else {
            let text = l.t(
                "В этом ответе нет сведений, которые можно внести в дело",
                "This answer has nothing to enter in the case",
            );
            return Err(PageError::new(l, text));
        };
        let party = subject(&proposed.proposals, &request.kind, &response.values);
        let Some(party) = party.filter(|party| *party < case.applicants.len()) else {
            let error = PageError::new(l, l.t(
                "Сведения не внести: дело завершено или данные в запросе отличаются от данных заявителя. Если ответ всё же о нём, нажмите в деле «Исправить сведения».",
                "Nothing can be entered: the case is over, or the request's details differ from the applicant's. If the answer is about them, correct the details in the case.",
            ));
            return Err(PageError { reason: OTHER_PERSON.to_owned(), ..error });
        };
        let own = proposed.proposals.iter().find(|proposal| {
            proposal.applicant as usize == party + 1
                && proposal.kind.as_ref().is_some_and(|kind| kind.code == request.kind)
        });
        let typed = own.map(|proposal| typed(proposal, &response.values)).unwrap_or_default();
        Ok(Self { case, title: request.title, party, details: answer.details, typed })
    }
}

async fn show(signed: SignedIn, Path((id, number)): Path<(String, u32)>) -> PageResult<Html> {
    let l = signed.l;
    let Offer { mut case, title, party, details, typed } = match Offer::load(&signed, &id, number).await {
        Err(error) if error.is(OTHER_PERSON) => {
            let heading = l.t("Внести сведения нельзя", "The details cannot be entered");
            let content = html! {
                h1 { (heading) }
                (note(l, false, &error.text))
                p.onward { a #back href=(format!("/cases/{id}")) { (l.t("К делу", "To the case")) } }
            };
            return Ok(page::full(&signed, heading, content));
        }
        offer => offer?,
    };
    let lines = fill(&mut case.applicants[party], &details, &|_| false);
    let shown = |line: &Line, value: &str| applicant::display_value(l, line.detail, value);
    let heading = l.t("Внести сведения из ответа?", "Enter the details from the answer?");
    let content = html! {
        h1 { (heading) }
        p.subject { (l.t("Дело", "Case")) " " (labels::number(&case.number)) " · " (applicant::title(l, &case.applicants[party])) " · " (title) }
        form #from-answer.panel method="post" action=(format!("/cases/{id}/answers/{number}/fill")) {
            (request())
            @if !typed.is_empty() { div.note #typed {
                p { (l.t("Эти сведения введены в запрос вручную. Убедитесь, что они относятся к заявителю:", "These details were typed into the request. Make sure that they are the applicant's:")) }
                ul { @for (label, value) in &typed { li { (label) ": " (value) } } }
            } }
            table {
                (columns(l, &[Column::Text("Поле", "Field"), Column::Text("В ответе", "In the answer"), Column::Text("В деле", "In the case")]))
                tbody { @for line in &lines { tr {
                    th scope="row" { (l.t(line.label.0, line.label.1)) }
                    td { (shown(line, &line.offered)) }
                    td {
                        @if line.present.is_empty() {
                            label { input type="checkbox" name=(line.detail) checked; (l.t("пусто, заполнить", "empty, fill it in")) }
                        } @else if shown(line, &line.present) == shown(line, &line.offered) {
                            (Tag::Plain.of(l.t("совпадает", "the same")))
                        } @else {
                            (shown(line, &line.present)) " " (Tag::Late.of(l.t("отличается", "differs")))
                        }
                    }
                } } }
            }
            @let can_fill = lines.iter().any(|line| line.present.is_empty());
            @if !can_fill { (empty_message(l.t("Пустых полей для этих сведений в деле нет.", "The case has no empty fields for these details."))) }
            p { small {
                (l.t("Заполненные поля не меняются. Если в них ошибка: ", "Filled fields stay as they are. If one is wrong: "))
                a href=(format!("/cases/{id}/applicants")) { (l.t("исправить сведения", "correct the details")) }
            } }
            div.onward {
                @if can_fill { button #confirm { (l.t("Внести в дело", "Enter in the case")) } }
                a href=(format!("/cases/{id}")) { (l.t("К делу", "To the case")) }
            }
        }
    };
    Ok(page::full(&signed, heading, content))
}

/// Saves the ticked details. The form only names them; the values come from the stored answer.
async fn save(
    signed: SignedIn,
    Path((id, number)): Path<(String, u32)>,
    Form(form): Form<BTreeMap<String, String>>,
) -> PageResult {
    let Offer { mut case, title, party, mut details, .. } = Offer::load(&signed, &id, number).await?;
    let form_id = form.get("request").map_or("", String::as_str);
    let lines = fill(&mut case.applicants[party], &details, &|detail| form.contains_key(detail));
    details.retain(|detail, _| {
        form.contains_key(detail) && lines.iter().any(|line| line.detail == detail && line.present.is_empty())
    });
    if !details.is_empty() {
        let request = v1::CorrectApplicantsRequest {
            meta: forms::meta(form_id, 0),
            case_id: id.clone(),
            applicants: case.applicants.clone(),
            reason: format!(
                "из ответа на запрос № {number} «{}»",
                title.chars().take(200).collect::<String>()
            ),
            complete: true,
            party_ids: Vec::new(),
        };
        signed.call(request).await?;
        // An application's form is filled from the first party.
        if party == 0 {
            fill_application(&signed, &case, &details, form_id).await?;
        }
    }
    Ok(page::saved(&format!("/cases/{id}")).into_response())
}

/// Answers the unanswered questions that take these details, while the application can still be corrected.
async fn fill_application(
    signed: &SignedIn,
    case: &v1::Case,
    details: &BTreeMap<String, String>,
    form_id: &str,
) -> PageResult<()> {
    if !case.has_answers || answers::needs_reason(case) {
        return Ok(());
    }
    let (form, before) = answers::stored(signed, case).await?;
    let mut found = okno_application::prefill(&form, &|source| details.get(source).cloned(), &Answers::new());
    let mut after = before.clone();
    for field in form.fields.iter().filter(|field| details.contains_key(&field.fill)) {
        if let Some(value) = found.remove(&field.name) {
            after.entry(field.name.clone()).or_insert(value);
        }
    }
    let checked = okno_application::validate(&form, &after);
    if checked.answers == before || !checked.problems.is_empty() {
        return Ok(());
    }
    let request = v1::PutAnswersRequest {
        reason: String::new(),
        meta: forms::meta(form_id, 1),
        case_id: case.case_id.clone(),
        answers_json: serde_json::Value::Object(checked.answers).to_string(),
        edition: case.edition,
    };
    match signed.call(request).await {
        // The officer fills in the new edition's form anyway.
        Err(error) if error.is(reason::EDITION_CHANGED) => Ok(()),
        saved => saved.map(drop),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn map(pairs: &[(&str, &str)]) -> BTreeMap<String, String> {
        pairs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
    }

    #[test]
    fn only_the_principals_empty_and_ticked_fields_are_filled() {
        let person = v1::Person { inn: "500100732259".into(), ..Default::default() };
        let principal = v1::Applicant { kind: Some(Kind::Person(person)), ..Default::default() };
        let representative =
            v1::AuthorisedRepresentative { principal: Some(principal.into()), ..Default::default() };
        let mut party = v1::Applicant {
            kind: Some(Kind::AuthorisedRepresentative(representative.into())),
            ..Default::default()
        };
        let offered = map(&[
            ("applicant.snils", "112-233-445 95"),
            ("applicant.inn", "990000000362"),
            ("applicant.address", "Примерск"),
            ("applicant.last_name", "Другая"),
        ]);
        let lines = fill(&mut party, &offered, &|detail| detail != "applicant.address");
        let seen: Vec<_> = lines.iter().map(|line| (line.detail, line.present.as_str())).collect();
        assert_eq!(
            seen,
            [("applicant.snils", ""), ("applicant.inn", "500100732259"), ("applicant.address", "")]
        );
        let Some(Kind::AuthorisedRepresentative(representative)) = party.kind else { panic!("another kind") };
        assert_eq!(representative.snils, "");
        let principal = representative.principal.as_ref().and_then(|principal| principal.kind.as_ref());
        let Some(Kind::Person(person)) = principal else { panic!("another kind") };
        assert_eq!((person.snils.as_str(), person.inn.as_str()), ("112-233-445 95", "500100732259"));
        assert_eq!(person.contact, None);
    }

    #[test]
    fn values_that_the_case_did_not_supply_are_listed() {
        let field =
            |name: &str| v1::DataField { name: name.into(), label: name.into(), ..Default::default() };
        let fields = ["last_name", "series_number", "remark"].map(field).into();
        let proposal = v1::RequestProposal {
            kind: Some(v1::DataKind { fields, ..Default::default() }),
            values: map(&[("last_name", "Образцова")]),
            ..Default::default()
        };
        let sent = map(&[("last_name", "Образцова"), ("series_number", "00 00 000001"), ("remark", "")]);
        assert_eq!(typed(&proposal, &sent), [("series_number".to_owned(), "00 00 000001".to_owned())]);
    }

    #[test]
    fn an_answer_belongs_to_the_one_applicant_whose_details_were_sent() {
        let proposal = |applicant, name| v1::RequestProposal {
            kind: Some(v1::DataKind { code: "k".into(), ..Default::default() }),
            applicant,
            values: map(&[("last_name", "Образцова"), ("first_name", name), ("birth_place", "Примерск")]),
            ..Default::default()
        };
        let both = [proposal(1, "Анна"), proposal(2, "Вера")];
        let sent = |name| {
            map(&[("last_name", "Образцова"), ("first_name", name), ("birth_place", ""), ("sex", "Female")])
        };
        assert_eq!(subject(&both, "k", &sent("Вера")), Some(1));
        assert_eq!(subject(&both, "other", &sent("Вера")), None);
        assert_eq!(subject(&both, "k", &sent("Нина")), None, "another person was typed in");
        assert_eq!(subject(&both, "k", &sent("")), None, "both applicants fit");
    }
}
