//! Human-readable labels for dimension keys, days and periods, in Russian or English.

use crate::{
    Period,
    dimension::{Base, Dimension},
};
use jiff::civil::Date;
use okno_domain::{catalogue::Catalogue, directory::Directory, time::plus_days};

const MONTHS: [(&str, &str); 12] = [
    ("январь", "January"),
    ("февраль", "February"),
    ("март", "March"),
    ("апрель", "April"),
    ("май", "May"),
    ("июнь", "June"),
    ("июль", "July"),
    ("август", "August"),
    ("сентябрь", "September"),
    ("октябрь", "October"),
    ("ноябрь", "November"),
    ("декабрь", "December"),
];

const WEEKDAYS: [(&str, &str); 7] = [
    ("понедельник", "Monday"),
    ("вторник", "Tuesday"),
    ("среда", "Wednesday"),
    ("четверг", "Thursday"),
    ("пятница", "Friday"),
    ("суббота", "Saturday"),
    ("воскресенье", "Sunday"),
];

/// The Russian and English labels of the `detail` keys: purposes of visits, grounds of complaints and rating
/// criteria.
const DETAILS: &[(&str, &str, &str)] = &[
    ("apply", "Подача документов", "Applying"),
    ("ask-status", "Справка о ходе дела", "Asking about a case"),
    ("collect-result", "Получение результата", "Collecting a result"),
    ("other", "Другое", "Other"),
    ("registration-late", "Нарушен срок регистрации", "Registered late"),
    ("service-late", "Нарушен срок услуги", "Service was late"),
    ("extra-documents", "Требовали лишние документы", "Extra documents demanded"),
    ("documents-refused", "Отказ в приёме документов", "Documents refused"),
    ("service-refused", "Отказ в услуге", "Service refused"),
    ("extra-payment", "Требовали лишнюю плату", "Extra payment demanded"),
    ("correction-refused", "Не исправлены ошибки", "Errors not corrected"),
    ("issue-wrong", "Нарушен срок или порядок выдачи", "Issued late or wrongly"),
    ("suspended", "Необоснованное приостановление", "Suspended without ground"),
    ("new-demands", "Новые требования после отказа", "New demands after a refusal"),
    ("time", "Время предоставления услуги", "Time of the service"),
    ("queue", "Ожидание в очереди", "Waiting in the queue"),
    ("staff", "Вежливость и компетентность", "Courtesy and competence"),
    ("comfort", "Комфортность помещения", "Comfort"),
    ("information", "Доступность информации", "Information"),
];

/// The systems that answer requests without being authorities of the catalogue, by module or channel.
const SYSTEMS: [(&str, &str, &str); 15] = [
    ("zags", "ЕГР ЗАГС", "Civil records"),
    ("incomes", "ФНС: доходы", "Tax service: incomes"),
    ("frgu", "Федеральный реестр услуг", "Federal registry of services"),
    ("egrn", "Росреестр: ЕГРН", "Rosreestr: register of real estate"),
    ("inn", "ФНС: ИНН", "Tax service: INN"),
    ("snils", "СФР: СНИЛС", "Social Fund: SNILS"),
    ("gar", "Адреса (ГАР)", "Addresses (GAR)"),
    ("portal", "Результаты с Госуслуг", "Results from the state portal"),
    ("mdm", "ИС МДМ", "Monitoring of centres (MDM)"),
    ("mkgu", "ИАС МКГУ", "Quality monitoring (MKGU)"),
    ("gmp", "ГИС ГМП", "State payments"),
    ("esia", "ЕСИА", "ESIA"),
    ("epgu", "Портал госуслуг", "Portal of public services"),
    ("mfc", "Другие МФЦ", "Other centres"),
    ("register", "Внешний реестр", "External register"),
];

#[derive(Clone, Copy)]
pub struct Labeler<'a> {
    pub english: bool,
    pub catalogue: &'a Catalogue,
    pub directory: &'a Directory,
}

impl Labeler<'_> {
    pub fn pick<'t>(&self, russian: &'t str, english: &'t str) -> &'t str {
        if self.english { english } else { russian }
    }

    pub fn day(&self, day: Date) -> String {
        if self.english { day.to_string() } else { day.strftime("%d.%m.%Y").to_string() }
    }

    pub fn period(&self, Period { from, to }: Period) -> String {
        if from == to { self.day(from) } else { format!("{} – {}", self.day(from), self.day(to)) }
    }

    pub fn label(&self, dimension: &Dimension, key: &str) -> String {
        match dimension.as_base() {
            _ if key.is_empty() => self.pick("Не указано", "None").to_owned(),
            Some(base) => self.name(base, key),
            None => key.to_owned(),
        }
    }

    /// Returns the label of a key in a base dimension, or the key itself if it has none.
    pub fn name(&self, base: Base, key: &str) -> String {
        self.known(base, key).unwrap_or_else(|| key.to_owned())
    }

    fn known(&self, base: Base, key: &str) -> Option<String> {
        let nth = |names: &[(&'static str, &'static str)], number: &str| {
            names.get(number.parse::<usize>().ok()?.checked_sub(1)?).map(|(ru, en)| self.pick(ru, en))
        };
        Some(match base {
            Base::Office => self.directory.office(key)?.name.clone(),
            Base::Officer => self.directory.person(key)?.name.clone(),
            Base::Service => self.catalogue.service(key)?.name.of(self.english).to_owned(),
            Base::Authority => match self.catalogue.authority(key) {
                Some(authority) => authority.short.of(self.english).to_owned(),
                None => {
                    SYSTEMS.iter().find(|one| one.0 == key).map(|(_, ru, en)| self.pick(ru, en))?.to_owned()
                }
            },
            Base::Detail => DETAILS
                .iter()
                .chain(&okno_application::topics::TOPICS)
                .find(|one| one.0 == key)
                .map(|(_, ru, en)| self.pick(ru, en))?
                .to_owned(),
            Base::Day => self.day(key.parse().ok()?),
            Base::Week => {
                key.parse().ok().map(|from| self.period(Period { from, to: plus_days(from, 6) }))?
            }
            Base::Month => key
                .split_once('-')
                .and_then(|(year, month)| Some(format!("{} {year}", nth(&MONTHS, month)?)))?,
            Base::Quarter if !self.english => {
                key.split_once("-Q").map(|(year, nth)| format!("{nth} квартал {year}"))?
            }
            Base::Weekday => nth(&WEEKDAYS, key)?.to_owned(),
            Base::Hour => format!("{key}:00"),
            Base::Window | Base::Quarter | Base::Year => return None,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_shipped_module_has_a_name() {
        let modules = std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../../ops/modules")).unwrap();
        for module in modules.map(Result::unwrap).filter(|entry| entry.path().is_dir()) {
            let code = module.file_name().into_string().unwrap();
            let is_authority = ["fns", "mvd"].contains(&code.as_str());
            assert!(is_authority || SYSTEMS.iter().any(|one| one.0 == code), "{code}");
        }
    }
}
