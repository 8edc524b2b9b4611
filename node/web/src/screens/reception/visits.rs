//! Earlier visits of an applicant: they fill in what the officer would type again, and tell of another open case.

use super::{
    draft::Fields,
    people::{self, REPRESENTATIVE},
    typed,
};
use crate::{
    trouble::Shown,
    ui::{Language, time, words},
    visit::Signed,
};
use axum::{
    extract::Query,
    response::{IntoResponse, Response},
};
use http::StatusCode;
use maud::{Markup, html};
use okno_client::v1::{self, CaseState, case_filter::By};

/// Fields by which somebody is known.
pub const NUMBERS: [&str; 3] = ["document", "snils", "inn"];
/// Authority is given for one errand, and may be over.
const NEVER_FILLED: [&str; 2] = ["kind", "poa_"];

/// Earlier visits that are looked at.
const VISITS_MAX: usize = 5;

/// Cases of whoever has this number, the oldest first.
pub async fn cases_of(signed: &Signed, number: &str) -> Shown<Vec<v1::CaseSummary>> {
    let mut all = Vec::new();
    let mut page_token = String::new();
    loop {
        let filter = Some(v1::CaseFilter { by: Some(By::Applicant(number.to_owned())) });
        let page = signed
            .call(v1::ListCasesRequest { filter, page_size: 200, page_token, ..Default::default() })
            .await?;
        all.extend(page.cases);
        page_token = page.next_page_token;
        if page_token.is_empty() {
            return Ok(all);
        }
    }
}

pub async fn case(signed: &Signed, id: &str) -> Shown<v1::Case> {
    let request = v1::GetCaseRequest { case_id: id.to_owned(), ..Default::default() };
    Ok(signed.call(request).await?.case.unwrap_or_default())
}

/// May another case of the same person be a mistake?
pub fn is_open(state: CaseState) -> bool {
    !matches!(state, CaseState::Issued | CaseState::Withdrawn | CaseState::Unclaimed | CaseState::Archived)
}

/// A number as it is looked for; `None`: it is not whole yet.
fn whole(name: &str, text: &str) -> Option<String> {
    match name {
        "snils" => typed::snils(text),
        "inn" => typed::inn_of_person(text).or_else(|| typed::inn_of_entity(text)),
        // Digits alone are a citizen's passport; others have letters, and no length of their own.
        _ => match typed::digits(text) {
            Some(digits) => (digits.len() == 10).then_some(digits),
            None => typed::document("other", text).map(|(series, number)| format!("{series}{number}")),
        },
    }
}

/// What earlier visits tell of somebody.
pub struct Known {
    pub fields: Fields,
    /// The latest one.
    pub case: v1::Case,
}

/// What is known of whoever has the number in this field, as applicant or for somebody else. The latest visit counts; those before it
/// tell what it left out, as a representative's birthday.
pub async fn known(signed: &Signed, name: &str, text: &str) -> Shown<Option<Known>> {
    let Some(number) = whole(name, text) else { return Ok(None) };
    let mut known: Option<Known> = None;
    for summary in cases_of(signed, &number).await?.iter().rev().take(VISITS_MAX) {
        let case = case(signed, &summary.case_id).await?;
        let people = case.applicants.iter().map(people::write);
        let mut people = people.flat_map(|all| [all.within(REPRESENTATIVE), all]);
        let Some(mut fields) = people.find(|person| is_same(person.get(name), &number)) else { continue };
        fields.retain(|name, _| {
            !name.starts_with(REPRESENTATIVE) && !NEVER_FILLED.iter().any(|no| name.starts_with(no))
        });
        let known = known.get_or_insert_with(|| Known { fields: Fields::default(), case });
        fields.take(std::mem::take(&mut known.fields));
        known.fields = fields;
        if known.fields.has("birth_date") {
            break;
        }
    }
    Ok(known)
}

/// Separators and case do not count.
fn is_same(one: &str, other: &str) -> bool {
    let counts = |text: &str| {
        text.to_uppercase().chars().filter(|letter| letter.is_alphanumeric()).collect::<String>()
    };
    counts(one) == counts(other)
}

/// `GET /reception/known?snils=…`: what the script fills in, with where it comes from.
pub async fn show(signed: Signed, Query(ask): Query<Fields>) -> Shown {
    signed.needs(&["officer", "head"])?;
    let Some((asked, text)) = ask.iter().next() else { return Ok(StatusCode::NO_CONTENT.into_response()) };
    let name = asked.trim_start_matches(REPRESENTATIVE);
    let prefix = if name == asked { "" } else { REPRESENTATIVE };
    if !NUMBERS.contains(&name) || whole(name, text).is_none() {
        return Ok(StatusCode::NO_CONTENT.into_response());
    }
    let answer: Response = match known(&signed, name, text).await? {
        Some(known) => {
            let fields = known.fields.under(prefix);
            let from = source(&signed, &known.case);
            notice(signed.l, prefix, &from, fields.iter().filter(|(name, _)| *name != asked)).into_response()
        }
        None if name == "document" && signed.visit.is_alone() => {
            let words = signed.l.t(
                "Открытых дел с этим документом в офисе нет; прежние визиты без связи не видны",
                "The office has no open case with this document; earlier visits are not seen without the line",
            );
            html! { p { small { (words) } } }.into_response()
        }
        // Only the document says who it is: a new one may belong to somebody who is known by СНИЛС.
        None if name == "document" => {
            let words =
                signed.l.t("С этим документом ещё не приходили", "Nobody has come with this document before");
            html! { p { small { (words) } } }.into_response()
        }
        None => StatusCode::NO_CONTENT.into_response(),
    };
    Ok(answer)
}

/// The case that an earlier visit left: `100 0000 0018 от 22.12.2026`.
pub fn source(signed: &Signed, case: &v1::Case) -> String {
    let offset = signed.office().map(|office| office.utc_offset_minutes).unwrap_or_default();
    let moment = time::moment(case.opened_at.as_ref(), offset);
    let day = moment.split(' ').next().unwrap_or_default();
    format!("{} {} {day}", words::number(&case.number), signed.l.t("от", "of")).trim().to_owned()
}

/// Fields that were filled in and not changed since, of the applicant (prefix empty) or of whoever acts for them.
pub fn filled(fields: &Fields, prefix: &str) -> Fields {
    let mut filled = fields.within("filled.");
    filled.retain(|name, text| {
        text == fields.get(name) && !text.is_empty() && name.starts_with(REPRESENTATIVE) != prefix.is_empty()
    });
    filled
}

/// Says that fields were filled in, and takes it back. The script puts the values into fields that are empty.
pub fn notice<'a>(
    l: Language,
    prefix: &str,
    from: &str,
    filled: impl Iterator<Item = (&'a str, &'a str)>,
) -> Markup {
    html! {
        p.note.good role="status" {
            (l.t("Заполнено по прошлому делу ", "Filled in from the earlier case ")) (from) ". "
            (l.t("Сверьте с документами. ", "Compare it with the documents. "))
            button.small name="undo" value=(prefix) { (l.t("Отменить", "Undo")) }
        }
        input type="hidden" name=(format!("{prefix}filled_from")) value=(from);
        @for (name, text) in filled { input type="hidden" name=(format!("filled.{name}")) value=(text) data-fill=(name); }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_whole_numbers_are_looked_for() {
        assert_eq!(whole("document", "45 12 123456").as_deref(), Some("4512123456"));
        assert_eq!(whole("document", "45 12 12345"), None);
        assert_eq!(whole("document", "IV-АИ 123456").as_deref(), Some("IV-АИ123456"));
        assert_eq!(whole("snils", "112-233-445 9"), None);
        assert_eq!(whole("inn", "7707083893").as_deref(), Some("7707083893"));
    }
}
