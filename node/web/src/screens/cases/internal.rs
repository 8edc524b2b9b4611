//! Internal requests to a unit, the head, an officer or the applicant (R-C11): sending one, and the list of an
//! office's open ones. The answer is entered like that of an interagency request.

use super::{catalogue::Catalogue, people, steps::explain_conflict};
use crate::{prelude::*, screens::names};
use okno_client::v1::{AddresseeKind, DayKind, advance_case_request::Step};
use std::collections::BTreeMap;

/// The beginning of the value that chooses an officer. The officer's id follows.
const OFFICER: &str = "officer:";

pub fn routes() -> Pages {
    Pages::new().route("/cases/{id}/internal", CLERKS, post(send)).route(
        "/requests/internal",
        CLERKS,
        get(list),
    )
}

fn addressee<'a>(l: Language, to: &'a v1::Addressee, people: &'a BTreeMap<String, String>) -> &'a str {
    match to.kind() {
        AddresseeKind::Head => l.t("Руководитель офиса", "Head of the office"),
        AddresseeKind::Applicant => l.t("Заявитель", "Applicant"),
        AddresseeKind::Officer => people.get(&to.name).unwrap_or(&to.name),
        AddresseeKind::Unit | AddresseeKind::Unspecified => &to.name,
    }
}

/// Returns the name of whoever a request went to, inside or outside the centre.
pub fn recipient<'a>(
    l: Language,
    one: &'a v1::InteragencyRequest,
    catalogue: &'a Catalogue,
    people: &'a BTreeMap<String, String>,
) -> &'a str {
    one.addressee.as_ref().map_or_else(|| catalogue.authority(&one.authority), |to| addressee(l, to, people))
}

/// Renders the last day for the answer to an open request, marked if it has passed.
pub fn due(l: Language, one: &v1::InteragencyRequest, offset: i32) -> Html {
    html! {
        @if !one.due.is_empty() {
            span.date { (l.t("до ", "by ")) (time::day(&one.due)) }
            @if one.due < time::today(offset).to_string() { " " (Tag::Late.of(l.t("просрочено", "overdue"))) }
        }
    }
}

pub async fn fields(signed: &SignedIn, office: &str) -> PageResult<Html> {
    let (l, people) =
        (signed.l, every!(signed.call, ListPeopleRequest { office: office.to_owned() }, people));
    let mut officers: Vec<_> = people
        .iter()
        .filter(|one| is_among(&one.role, CLERKS))
        .map(|one| (format!("{OFFICER}{}", one.person_id), one.name.as_str()))
        .collect();
    officers.sort_by_key(|(_, name)| *name);
    let others = [
        ("head", l.t("Руководителю офиса", "The head of the office")),
        ("applicant", l.t("Заявителю", "The applicant")),
        ("unit", l.t("В подразделение", "A unit")),
    ];
    Ok(html! {
        (choice("addressee", l.t("Кому", "To"), "", others.into_iter().chain(officers.iter().map(|(id, name)| (id.as_str(), *name)))))
        (field(Field { name: "unit", label: l.t("Подразделение, если запрос в него", "The unit, if it goes to one"), ..Field::default() }))
        (field(Field { name: "question", label: l.t("Что нужно", "What is needed"), required: true, ..Field::default() }))
        (field(Field { name: "term", label: l.t("Рабочих дней на ответ", "Working days for the answer"), value: "3", digits: true, required: true, ..Field::default() }))
    })
}

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
struct Asked {
    request: String,
    addressee: String,
    unit: String,
    question: String,
    term: String,
}

impl Asked {
    fn step(&self, l: Language) -> PageResult<v1::RequestInteragencyStep> {
        let wrong = |field: &str, text: &str| PageError::new(l, "").with_field(field, text);
        let (kind, name) = match (self.addressee.as_str(), self.unit.trim()) {
            ("unit", "") => return Err(wrong("unit", l.t("Впишите подразделение", "Type the unit"))),
            ("unit", unit) => (AddresseeKind::Unit, unit),
            ("head", "") => (AddresseeKind::Head, ""),
            ("applicant", "") => (AddresseeKind::Applicant, ""),
            (officer, "") => (AddresseeKind::Officer, officer.strip_prefix(OFFICER).unwrap_or(officer)),
            _ => {
                return Err(wrong(
                    "unit",
                    l.t(
                        "Выберите «В подразделение» или очистите это поле",
                        "Choose “A unit”, or clear this field",
                    ),
                ));
            }
        };
        let days = self
            .term
            .trim()
            .parse()
            .map_err(|_| wrong("term", l.t("Число дней, например 3", "A number of days, such as 3")))?;
        Ok(v1::RequestInteragencyStep {
            authority: String::new(),
            subject: self.question.clone(),
            addressee: Some(v1::Addressee { kind: kind.into(), name: name.to_owned() }),
            term: Some(v1::Term { days, kind: DayKind::Working.into() }),
        })
    }
}

async fn send(signed: SignedIn, Path(id): Path<String>, Form(asked): Form<Asked>) -> PageResult {
    let step = Some(Step::RequestInteragency(asked.step(signed.l)?));
    let request = v1::AdvanceCaseRequest { meta: forms::meta(&asked.request, 0), case_id: id.clone(), step };
    signed.call(request).await.map_err(|error| explain_conflict(signed.l, error))?;
    Ok(page::saved(&format!("/cases/{id}#requests")).into_response())
}

async fn list(signed: SignedIn) -> PageResult<Html> {
    let (l, office) = (signed.l, signed.office()?);
    let request = v1::ListInternalRequestsRequest { read: None, office: office.code.clone() };
    let (found, services) = tokio::try_join!(signed.call(request), names::service_titles(&signed.visit))?;
    let people = people(&signed, &office.code).await;
    let is_mine = |to: &v1::Addressee| match to.kind() {
        AddresseeKind::Officer => to.name == signed.me.id,
        kind => kind == AddresseeKind::Head && signed.is(Role::Head),
    };
    let title = l.t("Внутренние запросы без ответа", "Internal requests without an answer");
    let content = html! {
        h1 { (title) }
        p.subject { (l.t("Ответ вносится на странице дела.", "The answer is entered on the case's page.")) }
        @if found.requests.is_empty() { (empty_message(l.t("Таких запросов нет.", "There are none."))) } @else {
            table #waiting {
                (columns(l, &[
                    Column::Text("Дело", "Case"), Column::Text("Кому", "To"), Column::Text("Что нужно", "What is needed"),
                    Column::Text("Срок", "Due"),
                ]))
                tbody { @for one in &found.requests { @if let (Some(case), Some(asked)) = (&one.case, &one.request) { tr {
                    th scope="row" {
                        a href=(format!("/cases/{}", case.case_id)) { span.unseen { (l.t("Дело ", "Case ")) } (labels::number(&case.number)) }
                        br; small { (names::named(&services, &case.service)) }
                    }
                    td { @if let Some(to) = &asked.addressee { (addressee(l, to, &people)) @if is_mine(to) { " " (Tag::Plain.of(l.t("вам", "you"))) } } }
                    td { (asked.subject) }
                    td { (due(l, asked, office.utc_offset_minutes)) }
                } } } }
            }
        }
        @if found.truncated { (note(l, false, l.t("Показаны только самые срочные запросы.", "Only the most urgent requests are shown."))) }
    };
    Ok(page::full(&signed, title, content))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_goes_to_exactly_one_addressee() {
        let to = |addressee: &str, unit: &str| {
            let asked = Asked {
                addressee: addressee.into(),
                unit: unit.into(),
                term: " 3".into(),
                ..Asked::default()
            };
            asked.step(Language::Russian).ok().and_then(|step| step.addressee).map(|to| (to.kind(), to.name))
        };
        assert_eq!(to("officer:head", ""), Some((AddresseeKind::Officer, "head".into())));
        assert_eq!(to("unit", " Архив "), Some((AddresseeKind::Unit, "Архив".into())));
        assert_eq!((to("unit", ""), to("head", "Архив")), (None, None));
    }
}
