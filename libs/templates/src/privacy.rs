//! The documents about personal data: the act of destruction and the log extract of Roskomnadzor's order 179, and the
//! answer to a person's request. The law prescribes their content, so a region cannot change their templates.

use crate::{Error, data::Operator, render_html};
use serde::Serialize;

/// The data of an act of destruction and of its log extract.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Destruction {
    pub operator: Operator,
    /// The day on which the documents are drawn up.
    pub date: String,
    /// The names of the categories of data, which [`Destroyed::categories`] refers to by position, from 1.
    pub categories: Vec<String>,
    /// Who destroyed the records, each once.
    pub destroyers: Vec<String>,
    pub records: Vec<Destroyed>,
}

#[derive(Debug, Clone, Default, Serialize)]
pub struct Destroyed {
    /// The kind and number of the record, which identify its person.
    pub record: String,
    pub categories: String,
    pub reason: String,
    pub at: String,
    pub by: String,
}

/// Everything that a person is told about their data. It is also the JSON form, so fields are never renamed.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Export {
    pub operator: Operator,
    /// The request's number.
    pub request: String,
    pub date: String,
    pub records: Vec<ExportedRecord>,
}

#[derive(Debug, Clone, Default, Serialize)]
pub struct ExportedRecord {
    /// The kind of record: `case`, `complaint` or `entry`.
    pub kind: &'static str,
    pub title: String,
    pub sections: Vec<Section>,
    /// The number of values that are left out because they may be about other people.
    pub withheld: usize,
}

#[derive(Debug, Clone, Default, Serialize)]
pub struct Section {
    pub key: &'static str,
    pub title: &'static str,
    pub facts: Vec<Fact>,
}

#[derive(Debug, Clone, Default, Serialize)]
pub struct Fact {
    pub key: String,
    pub label: String,
    pub value: String,
}

impl Destruction {
    pub fn act(&self) -> Result<String, Error> {
        render_html(include_str!("../templates/destruction-act.html"), self)
    }

    pub fn log_extract(&self) -> Result<String, Error> {
        render_html(include_str!("../templates/destruction-log.html"), self)
    }
}

impl Export {
    pub fn sheet(&self) -> Result<String, Error> {
        render_html(include_str!("../templates/personal-data.html"), self)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::text_of;

    fn operator() -> Operator {
        Operator {
            name: "ГАУ «МФЦ Примера»".into(),
            address: "ул. Вымышленная, 1".into(),
            ..Operator::default()
        }
    }

    #[test]
    fn a_full_act_and_its_extract_name_what_order_179_requires() {
        let record = Destroyed {
            record: "Дело № 10000000018".into(),
            categories: "1".into(),
            reason: "Обращение <b>3</b>".into(),
            at: "02.03.2026 10:05".into(),
            by: "Образцова Анна Ивановна, специалист по безопасности".into(),
        };
        let destruction = Destruction {
            operator: operator(),
            date: "03.03.2026".into(),
            categories: vec!["фамилия, имя, отчество".into()],
            destroyers: vec![record.by.clone()],
            records: vec![record; 1_000],
        };
        for sheet in [destruction.act(), destruction.log_extract()] {
            let sheet = sheet.expect("renders");
            assert!(!sheet.contains("<b>"));
            let text = text_of(&sheet);
            for wanted in [
                "ГАУ «МФЦ Примера»",
                "10000000018",
                "Обращение",
                "02.03.2026",
                "Образцова",
                "фамилия",
                "Окно",
            ] {
                assert!(text.contains(wanted), "{wanted}");
            }
        }
    }

    #[test]
    fn an_export_says_what_is_held_and_what_is_withheld() {
        let mut export = Export { operator: operator(), ..Export::default() };
        assert!(text_of(&export.sheet().expect("renders")).contains("не найдены"));
        let facts =
            vec![Fact { key: "snils".into(), label: "СНИЛС".into(), value: "000-000-001 01".into() }];
        let sections = vec![Section { key: "person", title: "Ваши данные", facts }];
        export
            .records
            .push(ExportedRecord { kind: "case", title: "Дело № 1".into(), sections, withheld: 2 });
        let text = text_of(&export.sheet().expect("renders"));
        assert!(text.contains("000-000-001 01") && text.contains("других людей: 2"), "{text}");
    }
}
