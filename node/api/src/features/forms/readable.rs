//! Writes structured documents as indented lines of labels and values.

use okno_client::state::Answer;
use quick_xml::{
    Reader,
    escape::{resolve_predefined_entity, unescape},
    events::Event,
};

/// Makes a browser show an automatic result as a page.
pub(crate) const STYLE: &str = r#"<style xmlns="http://www.w3.org/1999/xhtml">
Результат { display: block; max-width: 50em; margin: 2em auto; padding: 0 1em; font: 16px/1.4 sans-serif; overflow-wrap: anywhere }
Результат :not(style) { display: block; margin: .3em 0 }
Услуга { font-size: 1.4em; font-weight: bold }
Результат ::before { color: #555 }
Результат Раздел::before { content: attr(название); display: block; margin-top: 1.2em; border-bottom: 1px solid; color: #000; font-weight: bold }
Сведение::before { content: attr(название) ": " }
Дело::before { content: "Дело № " } МФЦ::before { content: "МФЦ: " } Запрос::before { content: "Запрос: " } Ответ::before { content: "Ответ: " }
Получен::before { content: "Ответ получен: " } Подписал::before { content: "Ответ подписал: " } Сообщение::before { content: "Сообщение СМЭВ: " }
</style>"#;

/// Deeper elements are indented no further.
const INDENT_MAX: usize = 12;

fn line(depth: usize, label: &str) -> String {
    format!("\n{}{label}", "    ".repeat(depth.min(INDENT_MAX)))
}

/// Returns every name and value of a document except its XML signatures, or `None` if the text is not XML.
pub(super) fn xml(text: &str) -> Option<String> {
    // Only the centre's own results have labels in attributes.
    let (is_own, text) = (text.contains(STYLE), text.replace(STYLE, ""));
    if okno_text::xml::check_limits(&text) == Err(okno_text::xml::Excess::Shape) {
        return None;
    }
    let mut reader = Reader::from_str(Some(text.trim_start()).filter(|text| text.starts_with('<'))?);
    reader.config_mut().expand_empty_elements = true;
    // `label` is the end of the line that a value continues.
    let (mut lines, mut value, mut depth, mut label) = (String::new(), String::new(), 0_usize, 0);
    let local = |name: &str| name.rsplit(':').next().unwrap_or_default().to_owned();
    loop {
        // The caller refuses a longer text.
        if lines.len() > super::copies::TEXT_BYTES_MAX {
            return Some(lines);
        }
        let event = reader.read_event().ok()?;
        if matches!(event, Event::Start(_) | Event::End(_)) && !value.trim().is_empty() {
            lines +=
                &if label == lines.len() { format!(": {}", value.trim()) } else { line(depth, value.trim()) };
        }
        match event {
            Event::Start(tag)
                if local(tag.name().0) == "Signature"
                    && tag.contains("http://www.w3.org/2000/09/xmldsig#") =>
            {
                reader.read_to_end(tag.name()).ok()?;
                value.clear();
            }
            Event::Start(ref tag)
                if is_own
                    && tag.attributes().count() == 1
                    && let Ok(Some(name)) = tag.try_get_attribute("название") =>
            {
                lines += &line(depth, &unescape(&name.value).ok()?);
                (depth, label) = (depth + 1, lines.len());
                value.clear();
            }
            Event::Start(tag) => {
                lines += &line(depth, &local(tag.name().0));
                (depth, label) = (depth + 1, lines.len());
                for attribute in tag.attributes().with_checks(false) {
                    let attribute = attribute.ok()?;
                    if !attribute.key.0.starts_with("xmlns") {
                        lines += &line(
                            depth,
                            &format!("{}: {}", local(attribute.key.0), unescape(&attribute.value).ok()?),
                        );
                    }
                }
                value.clear();
            }
            Event::End(_) => {
                (depth, label) = (depth.checked_sub(1)?, 0);
                value.clear();
            }
            Event::Text(text) => value += &text,
            Event::CData(text) => value += &text,
            Event::GeneralRef(name) => match name.resolve_char_ref().ok()? {
                Some(letter) => value.push(letter),
                None => value += resolve_predefined_entity(&name)?,
            },
            Event::Eof => {
                return (depth == 0 && !lines.is_empty() && value.trim().is_empty()).then_some(lines);
            }
            _ => {}
        }
    }
}

/// Returns an authority's answer by its module's sections. Payments have none, so their message itself is written.
pub(super) fn answer(answer: &Answer) -> String {
    let mut lines = if answer.test {
        "ТЕСТОВОЕ СООБЩЕНИЕ: сведения недействительны\n".to_owned()
    } else {
        String::new()
    };
    lines += &answer.summary;
    for section in &answer.sections {
        lines += &format!("\n\n{}", section.title);
        section.rows.iter().for_each(|row| lines += &line(1, &format!("{}: {}", row.label, row.value)));
    }
    if !(answer.charges.is_empty() && answer.payments.is_empty()) {
        lines += &xml(&answer.received.text).unwrap_or_default();
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::xml;

    #[test]
    fn every_value_of_a_document_is_printed_under_its_name() {
        let text = r#"<?xml version="1.0"?><в:Выписка xmlns:в="urn:x" Номер="7 &amp; 8"><Дом>A&#66; &lt;1&gt;</Дом><Право вид="доля">½<Кто><![CDATA[<Я>]]></Кто>всё</Право>
            <ds:Signature xmlns:ds="http://www.w3.org/2000/09/xmldsig#">AAAA</ds:Signature></в:Выписка>"#;
        let lines = "\nВыписка\n    Номер: 7 & 8\n    Дом: AB <1>\n    Право\n        вид: доля\n        ½\n        Кто: <Я>\n        всё";
        assert_eq!(xml(text).as_deref(), Some(lines));
        for other in ["текст", "<а>", "<а></б>", "<а>&своё;</а>", "<а/>и ещё"] {
            assert_eq!(xml(other), None, "{other}");
        }
    }
}
