//! A single search box for anything a visitor can provide: a case number, СНИЛС, ИНН, identity document,
//! phone number or name.
//!
//! Eleven digits may be a case number, a СНИЛС or a phone number. Every interpretation that fits is queried,
//! and the cluster validates the check digits.

use crate::prelude::*;
use futures::future::join_all;
use okno_client::v1::case_filter::By;
use std::collections::BTreeSet;

/// The maximum number of cases displayed per kind of search. The user narrows a larger result by typing more.
const RESULTS_MAX: u32 = 20;
/// The maximum number of calls per kind of search, enough to read two million names.
const PAGES_MAX: usize = 8;

/// Where a search looks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Area {
    /// The cases that the user's office owns or holds.
    Office,
    /// All offices. The user must ask for this, because the audit trail singles it out.
    Region,
}

/// A possible interpretation of the search text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum SearchKind {
    Number,
    /// The number that an imported case had before, which may look like anything.
    OldNumber,
    /// СНИЛС, ИНН or an identity document.
    Applicant,
    Phone,
    Name,
    /// A cadastral number.
    Object,
}

fn search_kinds(text: &str) -> Vec<SearchKind> {
    let digits = text.chars().filter(char::is_ascii_digit).count();
    let letters = text.chars().filter(|letter| letter.is_alphabetic()).count();
    match (letters, digits) {
        _ if text.matches([':', 'Ж']).count() == 3
            && okno_application::typed::cadastral_number(text).is_some() =>
        {
            vec![SearchKind::Object]
        }
        (0, 10..=15) if text.contains(['+', '(']) => vec![SearchKind::Phone],
        (0, 7..=9) if text.contains('+') => vec![SearchKind::Phone],
        (0, 11..=15) => vec![SearchKind::Number, SearchKind::Applicant, SearchKind::Phone],
        (0, 10) => vec![SearchKind::Applicant, SearchKind::Phone],
        // Birth certificates and foreign passports have letters in their series.
        (_, 6..) => vec![SearchKind::Applicant],
        (1.., 1..) => vec![SearchKind::Applicant, SearchKind::Name],
        (2.., _) => vec![SearchKind::Name],
        _ => Vec::new(),
    }
}

/// Strips a label that was pasted together with a number, e.g. `Паспорт: 0000 000001` → `0000 000001`.
fn strip_label(text: &str) -> String {
    let russian = |letter: char| matches!(letter, 'А'..='я' | 'Ё' | 'ё' | '.' | ':' | ',');
    let names = |word: &str| word.chars().count() > 2 && word.chars().all(russian);
    if text.chars().filter(char::is_ascii_digit).count() < 6 {
        return text.trim().to_owned();
    }
    text.split_whitespace().filter(|word| !names(word)).collect::<Vec<_>>().join(" ")
}

/// Returns a name without the birth date that was added to it, or `None` if the text is no such pair.
fn without_birth_date(text: &str) -> Option<String> {
    let is_date = |word: &&str| {
        let word = word.trim_matches(|letter: char| !letter.is_ascii_digit());
        word.parse()
            .map_or_else(|_| okno_text::date(word).is_some(), |year: u64| (1900..2100).contains(&year))
    };
    let words = text.split_whitespace().filter(|word| !["г.р.", "г.", "р.", "д.р.", "род."].contains(word));
    let (dates, name): (Vec<_>, Vec<_>) = words.partition(is_date);
    Some(name.join(" ")).filter(|name| dates.len() == 1 && search_kinds(name) == [SearchKind::Name])
}

/// Separates initials: `Образцова А.П.` or `Образцова АП` → `Образцова А П`. In the Latin layout, a full stop is a letter.
fn spaced(name: &str) -> String {
    let name = if name.is_ascii() { name.replace('/', " ") } else { name.replace(['.', ','], " ") };
    match name.rsplit_once(' ').map(|(last_name, rest)| (last_name, Vec::from_iter(rest.chars()))) {
        Some((last_name, rest)) if rest.len() == 2 && rest.iter().all(|letter| letter.is_uppercase()) => {
            format!("{last_name} {} {}", rest[0], rest[1])
        }
        _ => name,
    }
}

fn filter(kind: SearchKind, office: &str, text: String) -> By {
    let office = office.to_owned();
    match kind {
        SearchKind::Number | SearchKind::OldNumber => By::Number(text),
        SearchKind::Object => By::Object(text),
        SearchKind::Applicant => By::Applicant(text),
        SearchKind::Phone => By::Phone(v1::case_filter::TextFilter { office, text }),
        SearchKind::Name => By::Name(v1::case_filter::TextFilter { office, text }),
    }
}

#[derive(Default)]
pub struct SearchResults {
    pub cases: Vec<v1::CaseSummary>,
    /// True if the text is the full number of exactly one case.
    pub exact: bool,
    /// True if more cases match than are displayed.
    more: bool,
    /// The searches that failed, with their errors.
    errors: Vec<(SearchKind, PageError)>,
    /// True if the text is too short to search for.
    too_short: bool,
    /// True if the office is offline, so that only its replica was searched.
    offline: bool,
    /// True if the text is the number of an erased case.
    erased: bool,
    /// The text with which the search can be repeated in all offices. It is empty after such a search.
    wider: String,
    /// The names that the cluster suggests for one that it does not know.
    similar: Vec<String>,
    /// True if the cases match only a corrected text.
    pub inexact: bool,
}

/// The number of responses, of 20 cases each, that an applicant's history in the region shows.
const HISTORY_PAGES_MAX: usize = 25;
const NAME_PAGES_MAX: usize = 1;

/// Fetches the first cases of a list. A search by name in a large office returns short pages.
async fn list(signed: &SignedIn, area: Area, by: By) -> PageResult<SearchResults> {
    // A common name would disclose hundreds of strangers.
    let pages = if matches!(by, By::Name(_)) { NAME_PAGES_MAX } else { HISTORY_PAGES_MAX };
    // Nothing can be added to a number, so its list goes on.
    let most = if matches!(by, By::Name(_)) { RESULTS_MAX as usize } else { usize::MAX };
    let filter = Some(v1::CaseFilter { by: Some(by) });
    if area == Area::Region {
        let (mut all, mut page_token) = (SearchResults::default(), String::new());
        for _ in 0..pages {
            let found = signed
                .call(v1::SearchRegionRequest { read: None, filter: filter.clone(), page_token })
                .await?;
            all.cases.extend(found.cases);
            (all.more, page_token) = (found.truncated, found.next_page_token);
            if page_token.is_empty() {
                break;
            }
        }
        return Ok(all);
    }
    let (mut found, mut page_token) = (SearchResults::default(), String::new());
    for _ in 0..PAGES_MAX {
        let page_size = u32::try_from(most - found.cases.len()).unwrap_or(u32::MAX).min(RESULTS_MAX);
        let request = v1::ListCasesRequest {
            filter: filter.clone(),
            page_size,
            page_token,
            suggest: true,
            only_own: false,
            read: None,
        };
        let page = signed.call(request).await?;
        found.cases.extend(page.cases);
        (page_token, found.similar) = (page.next_page_token, page.similar_names);
        (found.more, found.erased) = (!page_token.is_empty(), !page.erased_id.is_empty());
        if !found.more || found.cases.len() >= most {
            break;
        }
    }
    Ok(found)
}

pub async fn find(signed: &SignedIn, text: &str) -> PageResult<SearchResults> {
    find_in(signed, Area::Office, text).await
}

/// Searches for the text as it was typed, and if that finds nothing, for what it may mean.
pub async fn find_in(signed: &SignedIn, area: Area, typed: &str) -> PageResult<SearchResults> {
    let mut found = find_exactly(signed, area, typed).await?;
    let undated = without_birth_date(typed);
    let name = spaced(undated.as_deref().unwrap_or(typed));
    if found.cases.is_empty() && name != typed && search_kinds(&name) == [SearchKind::Name] {
        found = SearchResults { inexact: undated.is_some(), ..find_exactly(signed, area, &name).await? };
    }
    if found.cases.is_empty() {
        for name in std::mem::take(&mut found.similar) {
            let mut other = find_exactly(signed, area, &name).await?;
            other.cases.retain(|case| found.cases.iter().all(|known| known.case_id != case.case_id));
            found.cases.extend(other.cases);
            found.errors.extend(other.errors);
            (found.inexact, found.more) = (true, found.more || other.more);
        }
    }
    Ok(found)
}

async fn find_exactly(signed: &SignedIn, area: Area, typed: &str) -> PageResult<SearchResults> {
    // The director has no office, and searches by name or telephone need one.
    let numbers_only = signed.is(Role::Director);
    let office = if numbers_only { "" } else { signed.office()?.code.as_str() };
    let text = strip_label(typed);
    let mut ways = search_kinds(&text);
    let mut found = SearchResults {
        too_short: ways.is_empty(),
        offline: signed.visit.is_offline(),
        wider: if area == Area::Office && !numbers_only { typed.to_owned() } else { String::new() },
        ..SearchResults::default()
    };
    ways.retain(|kind| !(numbers_only && matches!(kind, SearchKind::Name | SearchKind::Phone)));
    if !ways.contains(&SearchKind::Number) && text.contains(|letter: char| letter.is_ascii_digit()) {
        ways.push(SearchKind::OldNumber);
    }
    let text_of = |kind| if kind == SearchKind::OldNumber { typed.to_owned() } else { text.clone() };
    let answers = join_all(ways.iter().map(|kind| list(signed, area, filter(*kind, office, text_of(*kind)))));
    let mut known = BTreeSet::new();
    for (kind, answer) in ways.iter().zip(answers.await) {
        match answer {
            Ok(page) => {
                found.erased |= page.erased;
                found.more |= page.more;
                found.similar.extend(page.similar);
                found.exact |=
                    matches!(kind, SearchKind::Number | SearchKind::OldNumber) && !page.cases.is_empty();
                found.cases.extend(page.cases.into_iter().filter(|case| known.insert(case.case_id.clone())));
            }
            Err(error) if error.is(reason::SESSION_OVER) => return Err(error),
            Err(error) if error.needs_link() && area == Area::Region => return Err(error),
            // No case had this number.
            Err(error) if *kind == SearchKind::OldNumber && error.is(reason::FIELD_INVALID) => {}
            Err(error) if error.needs_link() => found.offline = true,
            Err(error) => found.errors.push((*kind, error)),
        }
    }
    found.too_short &= found.cases.is_empty();
    found.exact &= found.cases.len() == 1;
    Ok(found)
}

impl SearchResults {
    /// Renders the notes that accompany the results, such as "nothing found", an offline notice or search
    /// errors.
    pub fn remarks(&self, l: Language) -> Html {
        let wrong_digit = |(kind, error): &&(SearchKind, PageError)| {
            *kind == SearchKind::Number && error.is(reason::FIELD_INVALID)
        };
        html! {
            @if self.inexact && !self.cases.is_empty() {
                (note(l, false, l.t("Показаны похожие: сверьте имя и дату рождения с документом.", "These are similar: compare the name and the birth date with the document.")))
            }
            @if self.too_short {
                (empty_message(l.t("Введите две буквы фамилии или номер целиком", "Type two letters of the last name, or a whole number")))
            } @else if self.offline {
                @if self.cases.is_empty() { (empty_message(l.t("Среди открытых дел офиса ничего не найдено", "Nothing was found among the office's open cases"))) }
                p.waits #only-open { (l.t(
                    "Пока нет связи, здесь есть только открытые дела этого офиса. Закрытые дела и дела других офисов найдутся, когда она появится.",
                    "While the line is down, only this office's open cases are here. Closed cases and those of other offices are found when it is back.",
                )) }
            } @else if self.erased {
                (empty_message(l.t("Персональные данные дела с этим номером уничтожены", "The personal data of the case with this number has been erased")))
            } @else if self.cases.is_empty() {
                (empty_message(l.t("Ничего не найдено", "Nothing was found")))
                @if self.errors.iter().any(|one| wrong_digit(&one)) {
                    p { (l.t("Если это номер дела, одна из цифр неверна: сверьте с распиской.", "If this is the number of a case, a digit is wrong.")) }
                }
            }
            @if self.more { p { (l.t("Показаны не все: введите больше.", "There are more: type on.")) } }
            @if self.more && !self.wider.is_empty() { p { (l.t("Самые новые дела покажет поиск во всех офисах.", "The search of all offices shows the newest cases.")) } }
            @for (_, trouble) in self.errors.iter().filter(|one| !wrong_digit(one)) { (list_unavailable(l, trouble)) }
            @if !(self.wider.is_empty() || self.too_short || self.offline || self.exact || self.erased) {
                form #wider method="post" action="/region" data-personal {
                    input type="hidden" name="find" value=(self.wider);
                    p { button.second { (l.t("Искать во всех офисах", "Search all offices")) } }
                }
            }
        }
    }
}

/// Renders the message for a list that the cluster failed to return. During an upgrade, some nodes may not
/// support the query yet.
pub fn list_unavailable(l: Language, error: &PageError) -> Html {
    let upgrading = error.is(reason::FIELD_INVALID) || error.is(reason::FEATURE_LEVEL_LOW);
    empty_message(if upgrading {
        l.t(
            "Поиск по имени и телефону появится, когда закончится обновление системы",
            "Search by name and telephone comes when the system has been upgraded",
        )
    } else {
        &error.text
    })
}

pub const fn search_label(l: Language) -> &'static str {
    l.t(
        "Номер дела или объекта, СНИЛС, ИНН, паспорт, телефон или фамилия",
        "Case or object number, SNILS, INN, passport, telephone or last name",
    )
}

/// Renders the search box. Pressing Enter also sends `open`, which makes a full case number open that case
/// directly. Results fetched while typing never navigate. The text is posted, so that it stays out of URLs; the
/// handlers also read it from the query of an old bookmark.
pub fn search_box(l: Language, action: &str, typed: &str) -> Html {
    html! {
        form.find role="search" method="post" action=(action) data-personal {
            input type="hidden" name="open" value="1";
            label for="find" { (search_label(l)) }
            div.row {
                input #find type="search" name="find" value=(typed) autocomplete="off" spellcheck="false" autofocus
                    data-find=(format!("{action}/find")) data-into="#found";
                button { (l.t("Найти", "Find")) }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_search_query_is_classified_by_its_format() {
        for (text, expected) in [
            ("10000010005", vec![SearchKind::Number, SearchKind::Applicant, SearchKind::Phone]),
            ("№ 100 0001 0005", vec![SearchKind::Number, SearchKind::Applicant, SearchKind::Phone]),
            ("112-233-445 95", vec![SearchKind::Number, SearchKind::Applicant, SearchKind::Phone]),
            ("0000 000001", vec![SearchKind::Applicant, SearchKind::Phone]),
            ("+7 900 000-00-00", vec![SearchKind::Phone]),
            ("8(900)0000000", vec![SearchKind::Phone]),
            ("500100732259", vec![SearchKind::Number, SearchKind::Applicant, SearchKind::Phone]),
            ("IV-АИ 000001", vec![SearchKind::Applicant]),
            ("обр ан", vec![SearchKind::Name]),
            ("C00X00T", vec![SearchKind::Applicant, SearchKind::Name]),
            ("о", vec![]),
            ("1000", vec![]),
            ("", vec![]),
        ] {
            assert_eq!(search_kinds(text), expected, "{text}");
        }
    }

    #[test]
    fn a_label_before_a_number_is_ignored() {
        for (typed, bare_text) in [
            ("Паспорт: 0000 000001 ", "0000 000001"),
            ("СНИЛС 112-233-445 95", "112-233-445 95"),
            ("VIII-АИ 000001", "VIII-АИ 000001"),
            (" Образцова Анна", "Образцова Анна"),
        ] {
            assert_eq!(strip_label(typed), bare_text);
        }
    }
}
