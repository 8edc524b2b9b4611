//! The made-up residents who visit the centres. A number determines everything about one of them.

use crate::fixtures;
use jiff::civil::Date;
use okno_client::v1 as proto;
use okno_domain::people::{Contact, IdentityDocument, Person, PersonName, Sex};

// The lengths of the lists have no common factor, so a full name rarely repeats.
const LAST_NAMES: &str = "Абстрактов Байкин Басенин Былинин Вариантов Виртуалов Воображаев Гипотезин Грёзин Демонстратов \
    Допущенов Загадкин Задумкин Затейкин Иллюзин Легендин Мечтаев Миражев Мифов Моделин Муляжев Мнимов Небывалов Нарочнов \
    Опытов Очерков Повестин Поговоркин Притчин Присказкин Прообразов Репетицын Рассказов Сочинилов Сюжетов Схемин Тестов \
    Трафаретов Тренажёров Учебников Утопин Фабулин Химеров Эталонов Этюдов Якобин Вымыслов";
const MEN: &str = "Андрей Борис Виктор Григорий Дмитрий Егор Захар Кирилл Леонид Максим Николай Руслан Тимур";
const WOMEN: &str =
    "Алина Валерия Галина Диана Евгения Жанна Зоя Ксения Лидия Надежда Оксана Светлана Татьяна";
const STREETS: &str = "Тихая Садовая Примерная Лесная Школьная Сказочная Озёрная";

pub const BIRTH_PLACE: &str = "Вымышленск";
const PASSPORT_SERIES: &str = "0000";
const PASSPORT_ISSUED_ON: Date = jiff::civil::date(2025, 3, 3);
const PASSPORT_ISSUER: &str = "Вымышленным отделом";

fn word(list: &'static str, n: u32) -> &'static str {
    let words = Vec::from_iter(list.split_whitespace());
    words[n as usize % words.len()]
}

#[derive(Debug, Clone)]
pub struct Resident {
    /// The last name, first name and patronymic, with spaces between them.
    pub name: String,
    born: Date,
    /// The number from which the СНИЛС, the passport, the telephone and the address derive.
    number: u32,
}

impl Resident {
    pub fn new(number: u32) -> Self {
        let (last, is_woman) = (word(LAST_NAMES, number), number.is_multiple_of(2));
        let father = word("Пример Вымысл Образц", number);
        let name = match is_woman {
            true => format!("{last}а {} {father}овна", word(WOMEN, number)),
            false => format!("{last} {} {father}ович", word(MEN, number)),
        };
        Self::named(&name, number)
    }

    pub fn named(name: &str, number: u32) -> Self {
        // The step is a prime, which spreads neighbouring numbers over 45 years.
        let days = (number % 16_500 * 7_919 % 16_500).cast_signed();
        Self {
            name: name.to_owned(),
            born: okno_domain::time::plus_days(jiff::civil::date(1955, 1, 1), days),
            number,
        }
    }

    pub fn phone(&self) -> String {
        format!("+7000{:07}", self.number)
    }

    pub fn email(&self) -> String {
        format!("resident-{}@mail.example", self.number)
    }

    fn names(&self) -> [String; 3] {
        let mut words = self.name.split(' ');
        std::array::from_fn(|_| words.next().unwrap_or_default().to_owned())
    }

    fn passport(&self) -> String {
        format!("{:06}", self.number % 1_000_000)
    }

    fn address(&self) -> String {
        let n = self.number;
        format!("г. {BIRTH_PLACE}, ул. {}, д. {}, кв. {}", word(STREETS, n), n % 31 + 1, n % 89 + 1)
    }

    /// Returns the resident as a call names them.
    pub fn in_call(&self) -> proto::Applicant {
        let [last_name, first_name, middle_name] = self.names();
        let person = proto::Person {
            name: Some(proto::PersonName { last_name, first_name, middle_name }),
            birth_date: self.born.to_string(),
            snils: fixtures::snils(self.number),
            identity: Some(proto::IdentityDocument {
                kind: "passport".into(),
                series: PASSPORT_SERIES.into(),
                number: self.passport(),
                issued_on: PASSPORT_ISSUED_ON.to_string(),
                issued_by: PASSPORT_ISSUER.into(),
                ..Default::default()
            }),
            contact: Some(proto::Contact {
                phone: self.phone(),
                address: self.address(),
                ..Default::default()
            }),
            ..Default::default()
        };
        proto::Applicant { kind: Some(proto::applicant::Kind::Person(person)), ..Default::default() }
    }

    /// Returns the resident as a command of the past names them.
    pub fn in_command(&self) -> Person {
        let [last_name, first_name, middle_name] = self.names();
        Person {
            name: PersonName { last_name, first_name, middle_name },
            birth_date: Some(self.born.into()),
            birth_place: BIRTH_PLACE.into(),
            sex: Some(if self.name.ends_with("на") { Sex::Female } else { Sex::Male }),
            snils: fixtures::snils(self.number),
            identity: Some(IdentityDocument {
                kind: "passport".into(),
                series: PASSPORT_SERIES.into(),
                number: self.passport(),
                issued_on: Some(PASSPORT_ISSUED_ON),
                issued_by: PASSPORT_ISSUER.into(),
                ..Default::default()
            }),
            contact: Contact { phone: self.phone(), address: self.address(), ..Default::default() },
            ..Default::default()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn a_thousand_residents_have_different_names() {
        let names = BTreeSet::from_iter((500_000..501_000).map(|number| Resident::new(number).name));
        assert_eq!(names.len(), 1_000);
    }
}
