//! Shows a failure of an exchange or a notice to an officer: what happened in plain words, and folded below it the
//! technical text that an administrator needs.
//!
//! Connectors report one text, and cases keep the texts of earlier releases, so the parts are found by their form.

use super::Language;
use maud::{Html, html};

/// Maximum characters of a refused value that are quoted.
const VALUE_MAX: usize = 60;

/// Renders the text that a connector or a channel gave for a failure.
pub fn failure(l: Language, text: &str) -> Html {
    let (plain, technical) = explain(l, text);
    html! {
        p { (plain) }
        @if !technical.is_empty() {
            details.technical {
                summary { small { (l.t("Подробности для администратора", "Details for an administrator")) } }
                small { (technical) }
            }
        }
    }
}

/// Returns the plain words and the technical part, which is empty if the text is plain already.
fn explain(l: Language, text: &str) -> (String, &str) {
    if let Some(plain) = untranslated(l, text) {
        return (plain.to_owned(), text);
    }
    let Some((plain, technical)) = split(text) else { return (text.to_owned(), "") };
    match schema_error(l, technical) {
        Some(hint) => (format!("{plain}. {hint}"), technical),
        None => (format!("{plain}."), technical),
    }
}

/// Describes the failures that channels and connectors report only in English or by a code.
fn untranslated(l: Language, text: &str) -> Option<&'static str> {
    let starts = |prefixes: &[&str]| prefixes.iter().any(|prefix| text.starts_with(prefix));
    if starts(&["LEASE_", "CONNECTOR_GONE", "the connector failed"]) {
        Some(l.t("Программа обмена не отвечает.", "The connector does not respond."))
    } else if starts(&["no connection", "no answer", "the answer broke off", "TLS:", "gateway:"]) {
        Some(l.t("Нет связи с внешней системой.", "The other system cannot be reached."))
    } else if starts(&["HTTP ", "SMTP,"]) {
        Some(l.t("Внешняя система ответила ошибкой.", "The other system responded with an error."))
    } else {
        None
    }
}

fn is_russian(text: &str) -> bool {
    text.chars().any(|letter| matches!(letter, 'А'..='я'))
}

/// Finds where the Russian description ends and the technical text begins.
fn split(text: &str) -> Option<(&str, &str)> {
    if let Some(parts) = text.split_once(". Подробности: ") {
        return Some(parts);
    }
    // SMEV's faults: «Описание (FaultName). Its own text».
    let is_fault = |at: &usize| {
        let name = text[at + 2..].split_once(").").map_or("", |(name, _)| name);
        name.bytes().all(|byte| byte.is_ascii_alphabetic())
            && name.starts_with(char::is_uppercase)
            && name.ends_with(char::is_lowercase)
    };
    let fault = text.match_indices(" (").map(|(at, _)| at).find(is_fault);
    let marker = || ["SMEV-", "cvc-"].into_iter().filter_map(|marker| text.find(marker)).min();
    // «Нет связи со СМЭВ: connection refused». A code alone, as in «Код: 234», is not English.
    let is_english =
        |rest: &str| !is_russian(rest) && rest.contains(|letter: char| letter.is_ascii_lowercase());
    let english = || text.find(": ").filter(|at| is_english(&text[*at..]));
    let (plain, technical) = text.split_at(fault.or_else(marker).or_else(english)?);
    let plain = plain.trim_end_matches([' ', '.', ':']);
    is_russian(plain).then(|| (plain, technical.trim_start_matches([' ', ':'])))
}

/// Describes an error of schema validation. `cvc-…` names the rule of XML Schema that a message breaks.
fn schema_error(l: Language, technical: &str) -> Option<String> {
    let (_, rule) = technical.split_once("cvc-")?;
    let starts = |prefixes: &[&str]| prefixes.iter().any(|prefix| rule.starts_with(prefix));
    if starts(&["complex-type.2.4.b", "complex-type.4"]) {
        return Some(
            l.t("В запросе не хватает обязательных сведений.", "The request lacks required details.")
                .to_owned(),
        );
    }
    let value = rule.split('\'').nth(1).filter(|_| !starts(&["complex-type", "elt", "identity"]));
    Some(match value.map(|value| value.chars().take(VALUE_MAX).collect::<String>()) {
        Some(value) if value.is_empty() => {
            l.t("Обязательное поле не заполнено.", "A required field is empty.").to_owned()
        }
        Some(value) => format!(
            "{} «{value}».",
            l.t("Ведомство не принимает значение", "The authority does not accept the value")
        ),
        None => l
            .t(
                "Запрос не соответствует форме ведомства: нужного поля нет или есть лишнее.",
                "The request does not match the authority's form: a field is missing or unexpected.",
            )
            .to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn officers_read_plain_russian_and_the_technical_text_is_kept() {
        let invalid = "СМЭВ не принял содержимое запроса";
        for (text, plain, technical) in [
            (
                format!(
                    "{invalid} (InvalidContent). SMEV-403: cvc-complex-type.2.4.b: The content of element 'doc' is not complete."
                ),
                format!("{invalid}. В запросе не хватает обязательных сведений."),
                "(InvalidContent). SMEV-403: cvc-complex-type.2.4.b",
            ),
            (
                format!("{invalid} (InvalidContent). cvc-pattern-valid: Value '12-34' is not facet-valid"),
                format!("{invalid}. Ведомство не принимает значение «12-34»."),
                "(InvalidContent). cvc-pattern-valid",
            ),
            (
                "СМЭВ ответил ошибкой. SMEV-60: Ошибка".into(),
                "СМЭВ ответил ошибкой.".into(),
                "SMEV-60: Ошибка",
            ),
            ("Нет связи со СМЭВ: no connection".into(), "Нет связи со СМЭВ.".into(), "no connection"),
            ("Нет денег. Подробности: HTTP 200 {}".into(), "Нет денег.".into(), "HTTP 200 {}"),
            ("HTTP 503 занято".into(), "Внешняя система ответила ошибкой.".into(), "HTTP 503 занято"),
            ("LEASE_OVERDUE".into(), "Программа обмена не отвечает.".into(), "LEASE_OVERDUE"),
        ] {
            let found = explain(Language::Russian, &text);
            assert_eq!(found.0, plain);
            assert!(found.1.starts_with(technical) && text.ends_with(found.1), "{found:?}");
        }
    }

    #[test]
    fn a_plain_reason_is_shown_whole_and_stays_text() {
        for text in
            ["Отказ (ФНС). Причина: нет согласия", "Не ответили или занято, попыток: 3", "Нет (", "queued"]
        {
            assert_eq!(explain(Language::Russian, text), (text.to_owned(), ""));
        }
        let page = failure(Language::Russian, "<b>Сбой</b>. Подробности: <img src=x>").into_string();
        assert!(page.contains("&lt;b&gt;Сбой") && page.contains("&lt;img"), "{page}");
    }
}
