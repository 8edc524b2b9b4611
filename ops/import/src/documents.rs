//! Builds a service's documents from their names. Reception fills in and ticks the identity document and the
//! power of attorney by their codes, so these two get the codes of the shipped catalogue.

use crate::plan::russian;
use okno_proto::v1::{self, DocumentNeed, DocumentPresentation};
use okno_tables::values::fold;

pub(crate) const IDENTITY: &str = "passport";
const POWER_OF_ATTORNEY: &str = "power-of-attorney";

fn kind(code: &str, name: &str, required: bool) -> v1::DocumentKind {
    let need = if required { DocumentNeed::Required } else { DocumentNeed::WhenApplies };
    v1::DocumentKind {
        code: code.to_owned(),
        name: russian(name),
        need: need.into(),
        presentation: DocumentPresentation::Any.into(),
        ..Default::default()
    }
}

pub(crate) fn identity() -> v1::DocumentKind {
    v1::DocumentKind {
        presentation: DocumentPresentation::Original.into(),
        returned: true,
        ..kind(IDENTITY, "Паспорт или иной документ, удостоверяющий личность", true)
    }
}

/// Appends a document. A power of attorney is never required, because the applicant may come in person.
pub(crate) fn add(documents: &mut Vec<v1::DocumentKind>, code: &str, name: &str, required: bool) {
    let folded = fold(name);
    let is = |names: &[&str]| {
        let own = |name: &&str| {
            [String::new(), " заявителя".into(), " представителя".into()].map(|end| format!("{name}{end}"))
        };
        names.iter().flat_map(own).any(|name| name == folded)
    };
    let document = if is(&["паспорт", "паспорт гражданина рф", "документ удостоверяющий личность"])
    {
        identity()
    } else if is(&["доверенность", "документ подтверждающий полномочия"])
    {
        kind(POWER_OF_ATTORNEY, "Доверенность или иной документ о полномочиях представителя", false)
    } else {
        // A property named `passport` may be the passport of a building.
        let own = if [IDENTITY, POWER_OF_ATTORNEY].contains(&code) {
            format!("{code}-other")
        } else {
            code.to_owned()
        };
        kind(&own, name, required && !folded.contains("доверенност"))
    };
    if documents.iter().all(|one| one.code != document.code) {
        documents.push(document);
    }
}

/// Removes the bullet or the number, such as `1.` or `2.1)`, from an item of a pasted list.
pub fn without_marker(item: &str) -> &str {
    let item = item.trim();
    let rest = item.trim_start_matches(|letter: char| letter.is_ascii_digit() || letter == '.');
    let rest = match rest.strip_prefix(')') {
        Some(rest) => rest,
        None if item[..item.len() - rest.len()].ends_with('.') => rest,
        None => item.trim_start_matches(['-', '–', '—', '•', '·', '*']),
    };
    Some(rest.trim_start()).filter(|rest| !rest.is_empty()).unwrap_or(item)
}

/// Breaks a list such as `1) заявление 2) паспорт` before each number.
pub(crate) fn with_line_breaks(list: &str) -> String {
    let Some(mark) = [") ", ". "].into_iter().find(|mark| list.starts_with(&format!("1{mark}"))) else {
        return list.to_owned();
    };
    let (mut lines, mut rest) = (String::new(), list);
    for number in 2.. {
        let Some(at) = rest.find(&format!(" {number}{mark}")) else { break };
        lines += rest[..at].trim_end_matches(',');
        lines.push('\n');
        rest = &rest[at..];
    }
    lines + rest
}

/// Splits a line at the commas that separate documents. A comma in brackets or before a clause, as in «документ,
/// удостоверяющий личность», belongs to the name.
pub(crate) fn split_at_commas(line: &str) -> Vec<String> {
    let (mut names, is_digit) = (Vec::<String>::new(), |letter: char| letter.is_ascii_digit());
    for piece in line.split(',') {
        let word = piece.split_whitespace().next().unwrap_or_default().to_lowercase();
        let is_clause = ["в", "если", "при", "а", "или", "либо", "на", "с", "для", "не"]
            .contains(&word.as_str())
            || ["ющ", "ящ", "ащи", "аща", "котор", "выданн", "заверенн", "подписанн"]
                .iter()
                .any(|part| word.contains(part));
        match names.last_mut() {
            Some(last)
                if is_clause
                    || (last.ends_with(is_digit) && piece.starts_with(is_digit))
                    || last.matches('(').count() > last.matches(')').count() =>
            {
                last.push(',');
                last.push_str(piece);
            }
            _ if word.is_empty() => {}
            _ => names.push(piece.trim_start().to_owned()),
        }
    }
    names
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn markers_are_removed_and_numbers_in_names_stay() {
        for item in ["1. 2-НДФЛ", "12) 2-НДФЛ", "1.2.\t2-НДФЛ", "• 2-НДФЛ", "2-НДФЛ"] {
            assert_eq!(without_marker(item), "2-НДФЛ", "{item}");
        }
        assert_eq!(
            ["1.Паспорт", "2 фотографии", "1."].map(without_marker),
            ["Паспорт", "2 фотографии", "1."]
        );
    }

    #[test]
    fn only_commas_between_documents_split() {
        assert_eq!(
            split_at_commas("документ, подтверждающий право, устав (копия, выписка), схема"),
            ["документ, подтверждающий право", "устав (копия, выписка)", "схема"]
        );
    }

    #[test]
    fn a_power_of_attorney_is_optional_and_known_to_reception() {
        let mut documents = Vec::new();
        for (code, name) in
            [("a", "Доверенность"), ("b", "Доверенность"), ("passport", "Паспорт БТИ"), ("c", "Паспорт")]
        {
            add(&mut documents, code, name, true);
        }
        let found: Vec<_> =
            documents.iter().map(|one| (&*one.code, one.need() == DocumentNeed::Required)).collect();
        assert_eq!(found, [(POWER_OF_ATTORNEY, false), ("passport-other", true), (IDENTITY, true)]);
    }
}
