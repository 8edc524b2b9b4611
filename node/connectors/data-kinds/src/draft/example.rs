//! Makes up a valid value of a simple type, for the parts of a request that no sample shows.

use super::model::Simple;
use regex_syntax::hir::{Class, Hir, HirKind};

/// Limit on the length of a made-up value, in bytes.
const BYTES_MAX: usize = 4_000;
/// The most repetitions that are added to a pattern's minimum in order to reach a type's minimum length.
const EXTRA_MAX: u32 = 64;

pub(super) fn of(value: &Simple) -> String {
    if let Some((first, _)) = value.choices.iter().find(|(choice, _)| !choice.is_empty()) {
        return first.clone();
    }
    if let Some(known) = &value.known {
        return known.clone();
    }
    let usual = match value.base.as_str() {
        "date" => return "1990-01-02".to_owned(),
        "dateTime" => return "2026-01-02T10:00:00+03:00".to_owned(),
        "time" => "10:00:00",
        "gYear" => "2026",
        "gYearMonth" => "2026-01",
        "gMonth" => "--01",
        "gDay" => "---02",
        "boolean" => "false",
        "base64Binary" | "hexBinary" => "AAAA",
        "negativeInteger" | "nonPositiveInteger" => "-1",
        "string" | "normalizedString" | "token" | "anySimpleType" => "Пример",
        "anyURI" | "Name" | "NCName" | "NMTOKEN" | "ID" | "IDREF" | "language" => "ru",
        _ => "1",
    };
    value.pattern.as_deref().and_then(|pattern| matching(pattern, value.min_length)).unwrap_or_else(|| {
        let length = usual.chars().count().max(value.min_length);
        usual.chars().cycle().take(length.min(value.max_length.unwrap_or(length)).min(BYTES_MAX)).collect()
    })
}

/// Returns a short text of at least `length` characters that matches the pattern.
fn matching(pattern: &str, length: usize) -> Option<String> {
    let parsed = regex_syntax::parse(pattern).ok()?;
    let mut texts = (0..=EXTRA_MAX).map(|mut extra| {
        let mut text = String::new();
        write(&parsed, &mut extra, &mut text);
        text
    });
    texts.find(|text| text.chars().count() >= length.max(1))
}

/// Appends the first alternative of a pattern. Repetitions take their minimum, and use up `extra` beyond it.
fn write(pattern: &Hir, extra: &mut u32, text: &mut String) {
    if text.len() > BYTES_MAX {
        return;
    }
    match pattern.kind() {
        HirKind::Literal(literal) => text.push_str(&String::from_utf8_lossy(&literal.0)),
        HirKind::Class(Class::Unicode(class)) => {
            let has = |c: &char| class.ranges().iter().any(|range| (range.start()..=range.end()).contains(c));
            let first = class.ranges().first().map(|range| range.start());
            text.extend(['А', 'а', '1', 'A', 'a'].into_iter().find(has).or(first));
        }
        HirKind::Repetition(repetition) => {
            let more = (*extra).min(repetition.max.unwrap_or(u32::MAX).saturating_sub(repetition.min));
            *extra -= more;
            for _ in 0..repetition.min.saturating_add(more) {
                let before = text.len();
                write(&repetition.sub, extra, text);
                if text.len() == before {
                    break;
                }
            }
        }
        HirKind::Capture(capture) => write(&capture.sub, extra, text),
        HirKind::Concat(parts) => parts.iter().for_each(|part| write(part, extra, text)),
        HirKind::Alternation(parts) => parts.iter().take(1).for_each(|part| write(part, extra, text)),
        HirKind::Empty | HirKind::Look(_) | HirKind::Class(Class::Bytes(_)) => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_made_up_value_fits_the_pattern_and_the_lengths() {
        for (pattern, min_length, max_length, expected) in [
            (Some(r"\d{3}-\d{2}"), 0, None, "111-11"),
            (Some(r"\+7\(\d{3}\)\d{7}"), 0, None, "+7(111)1111111"),
            (Some("([125][0-9]{2})|(нет)"), 0, None, "111"),
            (Some("[А-Я][а-я]*"), 3, None, "Ааа"),
            (Some("[0-9]*"), 0, None, "1"),
            (None, 0, Some(3), "При"),
            (None, 8, None, "ПримерПр"),
        ] {
            let pattern = pattern.map(str::to_owned);
            assert_eq!(of(&Simple { pattern, min_length, max_length, ..Simple::of("string") }), expected);
        }
    }
}
