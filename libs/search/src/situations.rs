//! The life situations under which visitors look for services.

#[derive(Debug, PartialEq, Eq)]
pub struct Situation {
    /// The code that catalogues store and addresses contain. It never changes.
    pub code: &'static str,
    pub ru: &'static str,
    pub en: &'static str,
}

const fn situation(code: &'static str, ru: &'static str, en: &'static str) -> Situation {
    Situation { code, ru, en }
}

/// All life situations, in the order in which pages list them. The last one takes the services that fit no other.
pub static SITUATIONS: [Situation; 17] = [
    situation("documents", "Паспорт и документы", "Passport and documents"),
    situation("moving", "Прописка и переезд", "Registration and moving"),
    situation("family", "Семья и дети", "Family and children"),
    situation("benefits", "Пособия и льготы", "Benefits"),
    situation("property", "Жильё и недвижимость", "Housing and property"),
    situation("land", "Земля и строительство", "Land and building"),
    situation("transport", "Автомобиль и транспорт", "Driving and transport"),
    situation("pension", "Пенсия", "Pension"),
    situation("health", "Здоровье и инвалидность", "Health and disability"),
    situation("work", "Работа и учёба", "Work and study"),
    situation("money", "Налоги и долги", "Taxes and debts"),
    situation("business", "Своё дело", "Business"),
    situation("certificates", "Справки и выписки", "Certificates and extracts"),
    situation("portal", "Госуслуги", "State portal"),
    situation("nature", "Природа и сельское хозяйство", "Nature and farming"),
    situation("loss", "Утрата близкого", "Bereavement"),
    situation("other", "Другие услуги", "Other services"),
];

impl Situation {
    /// Finds a life situation by its code or name. Case, punctuation and «ё» are ignored.
    pub fn named(text: &str) -> Option<&'static Self> {
        let by_name = || {
            let words = crate::words::split(text);
            let is_named = |name: &&str| crate::words::split(name) == words;
            SITUATIONS.iter().find(|one| [one.code, one.ru, one.en].iter().any(is_named))
        };
        SITUATIONS.iter().find(|one| one.code == text).or_else(by_name)
    }
}
