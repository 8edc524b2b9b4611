//! The messages for an applicant's invalid fields, and the fields to which the cluster's refusals refer.

use super::REPRESENTATIVE;
use crate::prelude::*;
use okno_application::typed::DateFault;

/// Returns the message that tells the officer what a field should contain.
pub fn expected(l: Language, name: &str) -> &'static str {
    match name.trim_start_matches(REPRESENTATIVE) {
        "document" => l.t(
            "Впишите серию и номер так, как они напечатаны в документе",
            "Type the series and number as the document prints them",
        ),
        "snils" => {
            l.t("Проверьте цифры СНИЛС: такого номера не бывает", "Check the digits: there is no such SNILS")
        }
        "inn" => {
            l.t("Проверьте цифры ИНН: такого номера не бывает", "Check the digits: there is no such INN")
        }
        "ogrn" | "ogrnip" => {
            l.t("Проверьте цифры ОГРН: такого номера не бывает", "Check the digits: there is no such OGRN")
        }
        "kpp" => l.t("В КПП девять знаков", "KPP has nine characters"),
        "last_name" => l.t(
            "Впишите фамилию. Если её нет в документе, впишите только имя",
            "Type the last name. If the document has none, type only the first name",
        ),
        "organisation" => l.t("Впишите название организации", "Type the organisation's name"),
        "birth_date" => l.t(
            "Проверьте дату. Пример: 01.02.1990, а без дня и месяца — 00.00.1950",
            "Check the date. Example: 01.02.1990, or 00.00.1950 without the day and month",
        ),
        "issued_on" | "poa_issued_on" | "poa_valid_until" => {
            l.t("Проверьте дату. Пример: 01.02.1990", "Check the date. Example: 01.02.1990")
        }
        "poa_number" => l.t(
            "Впишите номер доверенности или другого документа о полномочиях",
            "Type the number of the power of attorney or other document of authority",
        ),
        "basis" => l.t(
            "Родитель представляет ребёнка до 18 лет, опекун — человека, руководитель — организацию",
            "A parent acts for a child under 18, a guardian for a person, and a director for a legal entity",
        ),
        "issuer_code" => {
            l.t("В коде шесть цифр. Пример: 770-001", "The code has six digits. Example: 770-001")
        }
        "address_postcode" => l.t("В индексе шесть цифр", "A postcode has six digits"),
        "citizenship" | "country" => l.t(
            "Выберите страну из списка или впишите её код из паспорта, например KAZ",
            "Choose a country from the list, or type its code from the passport, such as KAZ",
        ),
        "phone" => l.t(
            "Впишите один телефон с кодом города или страны. Пример: +7 900 000-00-00",
            "Type one number with its area or country code. Example: +7 900 000-00-00",
        ),
        "email" => l.t(
            "Проверьте адрес почты. Пример: anna@example.ru",
            "Check the address. Example: anna@example.ru",
        ),
        _ => l.t("Проверьте это поле", "Check this field"),
    }
}

/// Returns the message for a field that the cluster refused. `detail` is what the refusal says about it.
pub fn refused(l: Language, name: &str, detail: &str) -> &'static str {
    let message = DateFault::from_expected(detail).map(DateFault::message);
    message.map_or_else(|| expected(l, name), |(russian, english)| l.t(russian, english))
}

/// Maps a path in the cluster's refusal, such as `applicants[0].principal.identity.series`, to the name of a
/// form field.
pub fn field_of(path: &str, represented: bool) -> String {
    let name = match okno_application::party::by_path(path) {
        Some(field) if !field.input.is_empty() => field.input.to_owned(),
        None if path.ends_with(".role") => return "role".to_owned(),
        // The series is typed with the number. An error on the applicant as a whole means that nothing identifies them.
        _ => "document".to_owned(),
    };
    let representative = represented && !path.contains("principal");
    if representative { format!("{REPRESENTATIVE}{name}") } else { name }
}
