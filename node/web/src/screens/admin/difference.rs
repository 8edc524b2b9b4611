//! Human-readable labels for the changes that catalogue files would make. [`okno_client::catalogue`] does the
//! comparison.

use crate::ui::Language;

pub use okno_client::catalogue::{
    Line, Record, compare, of_authority, of_calendar, of_definition, of_file, records,
};

/// Returns the label of a catalogue key, e.g. `execution.days` → `срок исполнения › дней`.
pub fn key_label(l: Language, key: &str) -> String {
    let word = |part: &str| match (l, part) {
        (Language::English, _) => None,
        (_, "name") => Some("название"),
        (_, "ru") => Some("по-русски"),
        (_, "en") => Some("по-английски"),
        (_, "short") => Some("кратко"),
        (_, "authority") => Some("ведомство"),
        (_, "group") => Some("буква талонов"),
        (_, "active") => Some("приём открыт"),
        (_, "execution") => Some("срок исполнения"),
        (_, "days") => Some("дней"),
        (_, "kind") => Some("какие дни"),
        (_, "delivery") => Some("доставка"),
        (_, "storage") => Some("хранение результата"),
        (_, "receivers") => Some("кому"),
        (_, "representative") => Some("через представителя"),
        (_, "documents") => Some("документы"),
        (_, "documents_source") => Some("основание списка документов"),
        (_, "need") => Some("нужен ли"),
        (_, "form") if key.starts_with("documents.") => Some("в каком виде"),
        (_, "form") => Some("заявление"),
        (_, "fields") => Some("поля"),
        (_, "label") => Some("подпись"),
        (_, "type") => Some("вид"),
        (_, "required") => Some("обязательное"),
        (_, "choices") => Some("варианты"),
        (_, "short_name") => Some("краткое название"),
        (_, "parent") => Some("основная услуга"),
        (_, "synonyms") => Some("синонимы"),
        (_, "situations") => Some("жизненные ситуации"),
        (_, "registry_ids") => Some("номера в реестре"),
        (_, "offices") => Some("офисы"),
        (_, "department") => Some("подразделение"),
        (_, "route") => Some("маршрут"),
        (_, "roles") => Some("роли"),
        (_, "returned") => Some("возвращается"),
        (_, "fee") => Some("пошлина"),
        (_, "kopecks") => Some("копеек"),
        (_, "exemptions") => Some("льготы"),
        (_, "payee") => Some("реквизиты"),
        (_, "acceptance_grounds") => Some("основания отказа в приёме"),
        (_, "refusal_grounds") => Some("основания отказа"),
        (_, "transfer") => Some("срок передачи"),
        (_, "suspensions") => Some("приостановления"),
        (_, "longest") => Some("не дольше"),
        (_, "source") => Some("основание"),
        (_, "act") => Some("акт"),
        (_, "clause") => Some("пункт"),
        (_, "checked") => Some("проверено"),
        (_, "against") => Some("по чему проверено"),
        (_, "verified") => Some("подтверждено"),
        (_, "holidays") => Some("праздники"),
        (_, "moved") => Some("переносы"),
        (_, "to") => Some("на"),
        (_, "provisional") => Some("предварительно"),
        _ => None,
    };
    key.split('.').map(|part| word(part).unwrap_or(part)).collect::<Vec<_>>().join(" › ")
}

/// Returns the display text of a catalogue value, e.g. `true` → `да`.
pub fn value(l: Language, text: &str) -> &str {
    match (l, text) {
        (Language::Russian, "true") => "да",
        (Language::Russian, "false") => "нет",
        (Language::Russian, "working") => "рабочие",
        (Language::Russian, "calendar") => "календарные",
        _ => text,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_and_values_have_labels() {
        assert_eq!(key_label(Language::Russian, "execution.days"), "срок исполнения › дней");
        assert_eq!(key_label(Language::English, "execution.days"), "execution › days");
        assert_eq!(value(Language::Russian, "working"), "рабочие");
    }
}
