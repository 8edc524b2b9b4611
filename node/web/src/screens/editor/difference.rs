//! Describes in words how two editions of a service differ.

use super::{
    Choices,
    field::{condition_text, fill_text},
    form::kind_label,
    inputs::{full_label, shown},
    properties::{Group, Kind, List, SECTIONS, keyed},
    sheet::{Sheet, find},
    tree,
};
use crate::{prelude::*, screens::names};
use okno_application::{Choice, Form};
use serde_json::Number;

/// The number of changes that a page lists. The others are only counted.
const CHANGES_MAX: usize = 120;

#[derive(Debug, PartialEq, Eq)]
pub struct Change {
    pub what: String,
    pub before: String,
    pub after: String,
}

struct Comparison<'a> {
    l: Language,
    choices: &'a Choices,
    /// The questions of each edition, by which the conditions of its rules are worded.
    questions: [Choices; 2],
    changes: Vec<Change>,
}

pub fn compare(l: Language, before: &Sheet, after: &Sheet, choices: &Choices) -> Vec<Change> {
    let mut comparison = Comparison {
        l,
        choices,
        questions: [before, after].map(|side| Choices::default().with(side)),
        changes: Vec::new(),
    };
    for section in SECTIONS {
        comparison.values("", section.groups, &before.values, &after.values);
        for list in section.lists {
            comparison.list(list, before.entries(list.key), after.entries(list.key));
        }
    }
    comparison.form(&before.form, &after.form);
    comparison.changes
}

impl Comparison<'_> {
    fn note(&mut self, what: String, before: &str, after: &str) {
        if before != after {
            self.changes.push(Change { what, before: before.to_owned(), after: after.to_owned() });
        }
    }

    /// Notes a change of order among the items that both sides have.
    fn order(&mut self, title: &str, before: &[&str], after: &[&str]) {
        if !before
            .iter()
            .filter(|one| after.contains(one))
            .eq(after.iter().filter(|one| before.contains(one)))
        {
            self.note(title.to_owned(), "", self.l.t("изменён порядок", "the order has changed"));
        }
    }

    fn values(&mut self, title: &str, groups: &'static [Group], before: &Fields, after: &Fields) {
        for (group, property, key) in keyed(groups) {
            let [old, new] = [(before, 0), (after, 1)].map(|(side, n)| {
                let choices = if property.kind == Kind::Facts { &self.questions[n] } else { self.choices };
                shown(self.l, property.kind, side.get(&key), choices)
            });
            self.note(format!("{title}{}", full_label(self.l, group, property)), &old, &new);
        }
    }

    fn list(&mut self, list: &List, before: &[Fields], after: &[Fields]) {
        let l = self.l;
        let title = l.t(list.title.0, list.title.1);
        for old in before.iter().filter(|old| find(after, old.get("code")).is_none()) {
            self.note(format!("{title}: {}", l.t("удалено", "removed")), old.get("name.ru"), "");
        }
        for new in after {
            let name = new.get("name.ru");
            match find(before, new.get("code")) {
                Some(place) => self.values(&format!("{title} › {name} › "), list.groups, &before[place], new),
                None => self.note(format!("{title}: {}", l.t("добавлено", "added")), "", name),
            }
        }
        let [old, new] =
            [before, after].map(|side| side.iter().map(|one| one.get("code")).collect::<Vec<_>>());
        self.order(title, &old, &new);
    }

    fn form(&mut self, before: &Form, after: &Form) {
        let l = self.l;
        let title = l.t("Заявление", "Application form");
        let (old, new) = (tree::flatten(before), tree::flatten(after));
        for node in old.iter().filter(|node| tree::get(after, &node.path).is_none()) {
            self.note(format!("{title}: {}", l.t("удалено поле", "field removed")), &node.title, "");
        }
        for node in &new {
            if tree::get(before, &node.path).is_none() {
                let field = format!("{} ({})", node.title, kind_label(l, node.field.kind));
                self.note(format!("{title}: {}", l.t("добавлено поле", "field added")), "", &field);
                continue;
            }
            let sides = self.settings(before, &node.path).into_iter().zip(self.settings(after, &node.path));
            for ((label, old), (_, new)) in sides {
                self.note(format!("{title} › {} › {label}", node.title), &old, &new);
            }
        }
        let [old, new] =
            [&old, &new].map(|side| side.iter().map(|node| node.path.as_str()).collect::<Vec<_>>());
        self.order(title, &old, &new);
    }

    /// Returns every setting of a field in words, with its label.
    fn settings(&self, form: &Form, path: &str) -> Vec<(&'static str, String)> {
        let l = self.l;
        let (Some(field), Some(siblings)) = (tree::get(form, path), tree::members(form, tree::split(path).0))
        else {
            return Vec::new();
        };
        let bound = |bound: &Option<Number>| bound.as_ref().map(Number::to_string).unwrap_or_default();
        vec![
            (l.t("Подпись", "Label"), field.label.clone()),
            (l.t("Подпись по-английски", "Label in English"), field.label_en.clone()),
            (l.t("Вид поля", "Kind of field"), kind_label(l, field.kind).to_owned()),
            (
                l.t("Обязательное", "Required"),
                shown(l, Kind::Flag, if field.required { "1" } else { "" }, self.choices),
            ),
            (
                l.t("Варианты", "Choices"),
                field.choices.iter().map(Choice::text).collect::<Vec<_>>().join("; "),
            ),
            (l.t("Подсказка", "Hint"), field.hint.clone()),
            (l.t("Условие показа", "Condition"), condition_text(l, field, siblings)),
            (l.t("Заполняется из", "Prefilled from"), fill_text(l, &field.fill).to_owned()),
            (l.t("Значение по умолчанию", "Default value"), field.default.clone()),
            (l.t("Не меньше", "At least"), bound(&field.min)),
            (l.t("Не больше", "At most"), bound(&field.max)),
            (l.t("Образец заполнения", "Sample value"), field.example.clone()),
            (l.t("Регулярное выражение", "Regular expression"), field.pattern.clone()),
        ]
    }
}

pub fn table(l: Language, changes: &[Change]) -> Html {
    html! {
        @if changes.is_empty() { p.nothing { (l.t("Отличий нет", "There is no difference")) } } @else {
            table.changes {
                (columns(l, &[Column::Text("Что", "What"), Column::Text("Было", "Before"), Column::Text("Стало", "After")]))
                tbody { @for change in changes.iter().take(CHANGES_MAX) { tr {
                    th scope="row" { (names::clipped(&change.what, names::TITLE_MAX)) }
                    td { del { (change.before) } }
                    td { ins { (change.after) } }
                } } }
            }
            @if changes.len() > CHANGES_MAX { p { (l.t("Не показано отличий: ", "Differences not shown: ")) (changes.len() - CHANGES_MAX) } }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use okno_application::FieldType;

    #[test]
    fn changes_are_described_in_words() {
        let list = SECTIONS
            .iter()
            .flat_map(|section| section.lists)
            .find(|list| list.key == "documents")
            .expect("a list");
        let mut before = Sheet::default();
        before.add_entry(list, "Паспорт");
        tree::add(&mut before.form, "", "Площадь", FieldType::Number);
        let mut after = before.clone();
        assert_eq!(compare(Language::Russian, &before, &after, &Choices::default()), []);
        after.values.put("execution.days", "7");
        after.entries_mut(list.key)[0].put("presentation", "2");
        after.add_entry(list, "Договор");
        after.form.fields[0].required = true;
        let changes = compare(Language::Russian, &before, &after, &Choices::default());
        let lines: Vec<_> =
            changes.iter().map(|one| format!("{}|{}|{}", one.what, one.before, one.after)).collect();
        assert_eq!(
            lines,
            [
                "Срок оказания услуги › Дней||7",
                "Документы заявителя › Паспорт › В каком виде|оригинал|копия",
                "Документы заявителя: добавлено||Договор",
                "Заявление › Площадь › Обязательное|нет|да",
            ]
        );
    }
}
