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

/// Reads a cell under a header, which may name the unit of its bare numbers.
pub(crate) fn read(text: &str, header: &str) -> Result<Fee, Message> {
    if let Some((number, "" | "." | ". руб." | ". руб" | " руб." | " руб" | ". рублей")) =
        text.split_once(" тыс")
    {
        return read(number, "тыс");
    }
    let single = sum(text).map(|kopecks| Fee { kopecks, legal_entity: None });
    let (header, has_unit) =
        (header.to_lowercase(), text.contains('₽') || text.to_lowercase().contains("руб"));
    let scaled = |sum: u64| match () {
        () if has_unit => Some(sum),
        () if header.contains("тыс") => sum.checked_mul(1_000),
        () if header.contains("млн") => sum.checked_mul(1_000_000),
        () if (header.contains("коп") || header.contains("kop")) && !header.contains("руб") => {
            sum.is_multiple_of(100).then_some(sum / 100)
        }
        () => Some(sum),
    };
    let scale = |fee: Fee| {
        Some(Fee {
            kopecks: scaled(fee.kopecks)?,
            legal_entity: fee.legal_entity.map_or(Some(None), |sum| scaled(sum).map(Some))?,
        })
    };
    single.or_else(|| by_applicant(text)).and_then(scale).ok_or_else(|| {
        Message::new(
            "услуга не импортирована, потому что пошлина непонятна: напишите «1200,50», «200 для ФЛ, 600 для ЮЛ» или «бесплатно»",
            "the service was not imported because its fee is unclear: write \"1200.50\", \"200 for persons, 600 for legal entities\" or \"free\"",
        )
    })
}

fn sum(text: &str) -> Option<u64> {
    const FREE: &str =
        "бесплатно бесплатная бесплатной безвозмездно безвозмездной нет не без отсутствует free none";
    const OTHERS: &str = "услуга предоставляется оказывается на основе взимается взимания предусмотрена требуется оплаты платы плата \
                      оплата пошлина госпошлина государственная за предоставление услуги of charge";
    let among = |words: &str, word: &str| words.split(' ').any(|one| fold(one) == word);
    let words = fold(text);
    let is_free = words.split(' ').filter(|word| among(FREE, word)).count() == 1
        && words.split(' ').all(|word| among(FREE, word) || among(OTHERS, word));
    if is_free { Some(0) } else { kopecks(text) }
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

    fn read(text: &str) -> Result<Fee, Message> {
        super::read(text, "")
    }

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
