//! Looks up an applicant's earlier cases, to prefill the form and to warn about another open case.

use super::people::{self, REPRESENTATIVE};
use crate::{prelude::*, screens::cases::find::Area};
use http::StatusCode;
use okno_application::typed;
use okno_client::v1::{CaseState, case_filter::By};

/// The form fields that identify a person.
pub const NUMBERS: [&str; 3] = ["document", "snils", "inn"];
/// The prefixes of fields that are never prefilled. A power of attorney is issued for one purpose and may
/// have expired.
const NEVER_FILLED: [&str; 5] = ["kind", "role", "basis", "poa_", "undocumented"];
/// The fields that describe one identity document.
const OF_DOCUMENT: [&str; 5] = ["document", "document_kind", "issued_on", "issued_by", "issuer_code"];

/// The maximum number of earlier cases examined.
pub const VISITS_MAX: usize = 5;

/// Returns the first of a party's identifying numbers.
pub fn number(party: &Fields) -> Option<&str> {
    NUMBERS.map(|name| party.get(name)).into_iter().find(|number| !number.is_empty())
}

/// Fetches all cases of the applicant with this identifying number, oldest first.
pub async fn cases_of(signed: &SignedIn, number: &str) -> PageResult<Vec<v1::CaseSummary>> {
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

pub async fn case(signed: &SignedIn, id: &str) -> PageResult<v1::Case> {
    let request = v1::GetCaseRequest { case_id: id.to_owned(), ..Default::default() };
    Ok(signed.call(request).await?.case.unwrap_or_default())
}

/// Returns true if [`case`] has failed because the case is erased, or not in this office.
pub fn is_out_of_reach(error: &PageError) -> bool {
    [reason::CASE_UNKNOWN, reason::RECORD_ERASED, reason::LINE_NEEDED].iter().any(|own| error.is(own))
}

/// Returns true if a case in this state is still open, so that a second case for the same person may be a
/// mistake.
pub fn is_open(state: CaseState) -> bool {
    !matches!(state, CaseState::Issued | CaseState::Withdrawn | CaseState::Unclaimed | CaseState::Archived)
}

/// Normalises an identifying number for a lookup. Returns `None` if it is not complete yet.
fn complete_number(name: &str, text: &str) -> Option<String> {
    match name {
        "snils" => typed::snils(text),
        "inn" => typed::inn_of_person(text).or_else(|| typed::inn_of_entity(text)),
        // Digits alone must be a Russian passport, which has ten. Other documents have letters and no fixed
        // length. The cluster finds no number without a digit.
        _ => typed::document("passport", text)
            .or_else(|| typed::document("other", text).filter(|_| text.contains(char::is_alphabetic)))
            .map(|(series, number)| format!("{series}{number}"))
            .filter(|number| number.contains(|letter: char| letter.is_ascii_digit())),
    }
}

/// A person's data, collected from earlier cases.
pub struct Known {
    pub fields: Fields,
    /// The most recent case in which the person appears.
    pub case: v1::CaseSummary,
}

/// Looks up the person whose number is in the field `name`, as an applicant or as a representative. The
/// latest case takes precedence, and earlier ones fill its gaps, such as a representative's date of birth.
pub async fn known(signed: &SignedIn, area: Area, name: &str, text: &str) -> PageResult<Option<Known>> {
    let Some(number) = complete_number(name, text) else { return Ok(None) };
    let mut known: Option<Known> = None;
    let newest_first = match area {
        Area::Office => cases_of(signed, &number).await?.into_iter().rev().collect(),
        Area::Region => {
            let filter = Some(v1::CaseFilter { by: Some(By::Applicant(number.clone())) });
            signed.call(v1::SearchRegionRequest { filter, ..Default::default() }).await?.cases
        }
    };
    for summary in newest_first.into_iter().take(VISITS_MAX) {
        let case_id = summary.case_id.clone();
        let applicants = match area {
            Area::Office => {
                Some(case(signed, &case_id).await?)
                    .filter(|case| !case.blocked)
                    .unwrap_or_default()
                    .applicants
            }
            Area::Region => signed.call(v1::GetRegionCaseRequest { read: None, case_id }).await?.applicants,
        };
        let people = applicants.iter().map(people::write);
        let mut people = people.flat_map(|all| [all.within(REPRESENTATIVE), all]);
        let Some(mut fields) = people.find(|person| is_same(person.get(name), &number)) else { continue };
        fields.retain(|name, _| {
            !name.starts_with(REPRESENTATIVE) && !NEVER_FILLED.iter().any(|no| name.starts_with(no))
        });
        let known = known.get_or_insert_with(|| Known { fields: Fields::default(), case: summary });
        people::join_address(&mut fields, "");
        if known.fields.has("document") {
            keep_document_if_same(&mut fields, known.fields.get("document"));
        }
        fields.merge(std::mem::take(&mut known.fields));
        known.fields = fields;
        if known.fields.has("birth_date") {
            break;
        }
    }
    Ok(known)
}

/// Removes the identity document from `fields` unless it has this number.
pub fn keep_document_if_same(fields: &mut Fields, number: &str) {
    if !is_same(fields.get("document"), number) {
        fields.retain(|name, _| !OF_DOCUMENT.contains(&name));
    }
}

/// Returns true if the person's latest case has another document than `fields`.
async fn is_replaced(signed: &SignedIn, fields: &Fields) -> PageResult<bool> {
    let latest = known(signed, Area::Office, "snils", fields.get("snils"))
        .await?
        .map(|known| known.fields)
        .unwrap_or_default();
    Ok(latest.has("document") && !is_same(latest.get("document"), fields.get("document")))
}

/// Returns true if the person with this number is the case's first party, whom its application describes. A
/// representative is not.
pub fn is_subject(case: &v1::Case, number: &str) -> bool {
    let party = case.applicants.first().map(people::write).unwrap_or_default();
    NUMBERS.iter().any(|name| is_same(party.get(name), number))
}

/// Compares two numbers, ignoring separators and case.
pub fn is_same(one: &str, other: &str) -> bool {
    let counts = |text: &str| {
        text.to_uppercase().chars().filter(|letter| letter.is_alphanumeric()).collect::<String>()
    };
    counts(one) == counts(other)
}

/// `POST /reception/known`: returns the values that the script prefills, and the case that they come
/// from.
pub async fn show(signed: SignedIn, Form(query): Form<Fields>) -> PageResult {
    let Some((field_name, text)) = query.iter().next() else {
        return Ok(StatusCode::NO_CONTENT.into_response());
    };
    let name = field_name.trim_start_matches(REPRESENTATIVE);
    let prefix = if name == field_name { "" } else { REPRESENTATIVE };
    if name == "document" && okno_application::mrz::is_zone(text) {
        return super::reader::fragment(&signed, field_name, text).await;
    }
    if !NUMBERS.contains(&name) || complete_number(name, text).is_none() {
        return Ok(StatusCode::NO_CONTENT.into_response());
    }
    let answer: Response = match known(&signed, Area::Office, name, text).await? {
        Some(known) => {
            let is_replaced = name == "document" && is_replaced(&signed, &known.fields).await?;
            let fields = known.fields.under(prefix);
            let from = source(&signed, &known.case.number, known.case.opened_at.as_ref());
            let warning = signed.l.t(
"Позже этот человек приходил с другим документом. Проверьте, действует ли этот и не сменилась ли фамилия.",
"This person came with another document later. Check that this one is valid, and that the name has not changed.",
);
            html! {
            (notice(signed.l, prefix, &from, fields.iter().filter(|(name, _)| *name != field_name)))
            @if is_replaced { p.note role="status" { (warning) } }
            }
            .into_response()
        }
        None if name == "document" && signed.visit.is_offline() => {
            let message = signed.l.t(
                "Открытых дел с этим документом в офисе нет; прежние визиты без связи не видны",
                "The office has no open case with this document; earlier visits are not seen without the line",
            );
            html! { p { small { (message) } } }.into_response()
        }
        // Say that the document is unknown, not the person, who may have come before with another document
        // and be known by СНИЛС.
        None if name == "document" => {
            let message = signed.l.t(
                "С этим документом ещё не приходили в наш офис",
                "Nobody has come to this office with this document",
            );
            html! { p { small { (message) } " " (wider_button(signed.l, "small")) } }.into_response()
        }
        None => StatusCode::NO_CONTENT.into_response(),
    };
    Ok(answer)
}

/// Renders the button that prefills the form from the cases of all offices.
pub fn wider_button(l: Language, class: &str) -> Html {
    html! { button class=(class) name="go" value="region" { (l.t("Найти в других офисах", "Look in other offices")) } }
}

/// Describes the earlier case that supplied the data, e.g. `100 0000 0018 от 22.12.2026`.
pub fn source(signed: &SignedIn, number: &str, opened: Option<&prost_types::Timestamp>) -> String {
    let offset = signed.office().map(|office| office.utc_offset_minutes).unwrap_or_default();
    let moment = time::moment(opened, offset);
    let day = moment.split(' ').next().unwrap_or_default();
    format!("{} {} {day}", labels::number(number), signed.l.t("от", "of")).trim().to_owned()
}

/// Returns the prefilled fields that have not been edited since. An empty `prefix` selects the applicant's
/// fields, and any other the representative's.
pub fn filled(fields: &Fields, prefix: &str) -> Fields {
    let mut filled = fields.within("filled.");
    filled.retain(|name, text| {
        text == fields.get(name) && !text.is_empty() && name.starts_with(REPRESENTATIVE) != prefix.is_empty()
    });
    filled
}

/// Renders the notice that fields were prefilled, with an Undo button. The script copies the values into the
/// fields that are empty, and a document's details only beside its own number.
pub fn notice<'a>(
    l: Language,
    prefix: &str,
    from: &str,
    filled: impl Iterator<Item = (&'a str, &'a str)>,
) -> Html {
    html! {
        p.note.good role="status" {
            (l.t("Заполнено по прошлому делу ", "Filled in from the earlier case ")) (from) ". "
            (l.t("Сверьте с документами. ", "Compare it with the documents. "))
            button.small name="undo" value=(prefix) { (l.t("Отменить", "Undo")) }
        }
        input type="hidden" name=(format!("{prefix}filled_from")) value=(from);
        @for (name, text) in filled {
            @let with = OF_DOCUMENT[2..].contains(&name.trim_start_matches(REPRESENTATIVE)).then(|| format!("{prefix}document"));
            input type="hidden" name=(format!("filled.{name}")) value=(text) data-fill=(name) data-beside=[with];
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_whole_numbers_are_looked_for() {
        assert_eq!(complete_number("document", "45 12 123456").as_deref(), Some("4512123456"));
        assert_eq!(complete_number("document", "45 12 12345"), None);
        assert_eq!(complete_number("document", "IV-АИ 123456").as_deref(), Some("IV-АИ123456"));
        assert_eq!(complete_number("document", "C0000000L").as_deref(), Some("C0000000L"));
        assert_eq!(complete_number("snils", "112-233-445 9"), None);
        assert_eq!(complete_number("inn", "7707083893").as_deref(), Some("7707083893"));
    }
}
