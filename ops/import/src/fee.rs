//! Reads a fee as people write it in a cell: one sum, or a sum for people and one for legal entities.

use crate::Message;
use okno_tables::values::{clean, fold, kopecks};

/// A fee in kopecks. A sum of 0 means that the service is free.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Fee {
    pub kopecks: u64,
    /// The sum for a legal entity, if the source gives it separately.
    pub legal_entity: Option<u64>,
}

pub(crate) fn read(text: &str) -> Result<Fee, Message> {
    let single = sum(text).map(|kopecks| Fee { kopecks, legal_entity: None });
    single.or_else(|| by_applicant(text)).ok_or_else(|| {
        Message::new(
            "услуга не импортирована, потому что пошлина непонятна: напишите «1200,50», «200 для ФЛ, 600 для ЮЛ» или «бесплатно»",
            "the service was not imported because its fee is unclear: write \"1200.50\", \"200 for persons, 600 for legal entities\" or \"free\"",
        )
    })
}

fn sum(text: &str) -> Option<u64> {
    let free = ["бесплатно", "нет", "не взимается", "не предусмотрена", "без оплаты", "free", "none"];
    if free.iter().any(|word| fold(word) == fold(text)) { Some(0) } else { kopecks(text) }
}

/// A sole trader pays as a person does, so a different sum for one cannot be taken.
fn by_applicant(text: &str) -> Option<Fee> {
    let text = clean(&text.replace('\n', ";")).to_lowercase().replace(", ", ";");
    let (mut person, mut entity) = (None, None);
    for part in text.split([';', '/']).filter(|part| !part.trim().is_empty()) {
        let (mut of_person, mut of_entity, mut rest) = (false, false, Vec::new());
        for word in part.split([' ', ':', '(', ')', '-', '–', '—']).filter(|word| !word.is_empty()) {
            let starts = |stems: &[&str]| stems.iter().any(|stem| word.starts_with(stem));
            if starts(&["фл", "физ", "граждан", "ип", "person"]) {
                of_person = true;
            } else if starts(&["юл", "юр", "организац", "legal"]) {
                of_entity = true;
            } else if !starts(&["лиц", "entit"]) && !matches!(word, "для" | "и" | "с" | "for") {
                rest.push(word);
            }
        }
        // Two numbers in a row are a range or a typo, unless they are the groups of one sum.
        let rest = rest.join(" ");
        let amount = sum(&rest).filter(|_| (of_person || of_entity) && part.contains(&rest))?;
        for (named, known) in [(of_person, &mut person), (of_entity, &mut entity)] {
            if named && *known.get_or_insert(amount) != amount {
                return None;
            }
        }
    }
    Some(Fee { kopecks: person?, legal_entity: Some(entity?) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fees_may_differ_by_applicant_and_are_never_guessed() {
        for text in [
            "200 для ФЛ, 1600 для ЮЛ",
            "ЮЛ: 1 600 руб.; ФЛ и ИП — 200,00 руб.",
            "для физических лиц 200 р.\nдля юр. лиц 1600",
        ] {
            assert_eq!(read(text), Ok(Fee { kopecks: 20_000, legal_entity: Some(160_000) }), "{text}");
        }
        assert_eq!(read("ФЛ бесплатно, ЮЛ 5"), Ok(Fee { kopecks: 0, legal_entity: Some(500) }));
        for text in ["по тарифу", "?", "200, 600", "200 для ФЛ", "ФЛ 200-300, ЮЛ 600", "ФЛ 1, ИП 2, ЮЛ 3"]
        {
            assert!(read(text).is_err(), "{text}");
        }
    }

    #[test]
    fn a_fee_is_read_like_a_typed_sum() {
        for text in ["1200 руб. 50 коп.", "1200-50"] {
            assert_eq!(read(text).ok().map(|fee| fee.kopecks), Some(120_050), "{text}");
        }
    }
}
