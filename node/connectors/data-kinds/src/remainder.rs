//! Shows what a template has neither read nor ignored by name. The schema's descriptions label it, and anything without one is
//! shown under its XML name and leaves the answer to an officer.

use crate::{
    add_verdict,
    draft::model::Item,
    error::one_line,
    reading::{ITEMS_MAX, LINE_MAX, VALUE_MAX},
    tree::Element,
};
use okno_client::state::{Answer, Row, Section, verdict};
use std::collections::BTreeSet;

/// The number of children among which a sibling is sought, so that the work stays linear.
const SIBLINGS_MAX: usize = 100;

struct Remainder<'a> {
    ignored: &'a BTreeSet<String>,
    sections: Vec<Section>,
    unknown: Vec<Row>,
    rows: usize,
}

pub(crate) fn append(answer: &mut Answer, root: &Element, schema: Option<&Item>, ignored: &BTreeSet<String>) {
    let mut rest = Remainder { ignored, sections: Vec::new(), unknown: Vec::new(), rows: 0 };
    rest.visit(root, schema, "", "");
    if let Some(count @ 1..) = rest.rows.checked_sub(ITEMS_MAX) {
        rest.unknown.push(Row {
            label: "Не показано значений".to_owned(), value: count.to_string()
        });
    }
    if let Some(first) = rest.unknown.first() {
        add_verdict(
            answer,
            verdict::DOUBT.to_owned(),
            format!("В ответе есть незнакомые сведения ({}): прочтите его", first.label),
        );
        answer
            .sections
            .push(Section { title: "Незнакомые сведения".to_owned(), rows: rest.unknown });
    }
    answer.sections.extend(rest.sections);
}

/// Returns a value in the schema's words, or `None` if the schema does not describe it or lacks this code.
fn in_words(item: &Item, text: &str) -> Option<Row> {
    let value = match &item.value {
        _ if text.is_empty() => "указано без значения".to_owned(),
        Some(kind) if !kind.choices.is_empty() => {
            let (_, words) = kind.choices.iter().find(|(code, _)| code == text)?;
            if words.is_empty() { text } else { words }.to_owned()
        }
        Some(kind) if kind.base == "boolean" && ["true", "1"].contains(&text) => "да".to_owned(),
        Some(kind) if kind.base == "boolean" && ["false", "0"].contains(&text) => "нет".to_owned(),
        Some(kind) if kind.base == "date" => crate::template::day(text).ok()?,
        _ => one_line(text, VALUE_MAX),
    };
    (!item.label.is_empty()).then(|| Row { label: item.label.clone(), value })
}

impl Remainder<'_> {
    fn is_ignored(&self, parent: &Element, name: &str) -> bool {
        let mut siblings = self.ignored.iter().filter_map(|one| one.strip_prefix(name)?.strip_prefix('+'));
        self.ignored.contains(name)
            || self.ignored.contains(&format!("{}/{name}", parent.name))
            || siblings.any(|sibling| {
                parent
                    .children
                    .iter()
                    .take(SIBLINGS_MAX)
                    .any(|one| one.name == sibling && !one.text.is_empty())
            })
    }

    fn visit(&mut self, element: &Element, item: Option<&Item>, path: &str, title: &str) {
        let declared = item.map(Item::children).unwrap_or_default();
        let own = element.text.unread().filter(|text| !text.is_empty());
        let (mut values, mut branches) =
            (Vec::from_iter(own.map(|text| (".".to_owned(), item, text))), Vec::new());
        for (name, text) in &element.attributes {
            let item = item.and_then(|item| item.attributes.iter().find(|one| one.name == *name));
            let name = Some(format!("@{name}")).filter(|name| !self.is_ignored(element, name));
            values.extend(name.zip(text.unread()).map(|(name, text)| (name, item, text)));
        }
        for same in element
            .children
            .chunk_by(|one, next| one.name == next.name)
            .filter(|same| !self.is_ignored(element, &same[0].name))
        {
            for (number, child) in (1..).zip(same) {
                let item = declared.iter().copied().find(|one| one.name == child.name);
                if child.children.is_empty() && child.attributes.is_empty() {
                    values.extend(child.text.unread().map(|text| (child.name.clone(), item, text)));
                } else {
                    branches.push((
                        child,
                        item,
                        if same.len() > 1 { format!(" ({number})") } else { String::new() },
                    ));
                }
            }
        }
        let (room, mut rows) = (ITEMS_MAX.saturating_sub(self.rows), Vec::new());
        self.rows += values.len();
        for (name, item, text) in values.into_iter().take(room) {
            match item.and_then(|item| in_words(item, text)) {
                Some(row) => rows.push(row),
                None => self.unknown.push(Row {
                    label: one_line(&format!("{path}{name}"), LINE_MAX),
                    value: one_line(if text.is_empty() { "—" } else { text }, VALUE_MAX),
                }),
            }
        }
        if !rows.is_empty() {
            self.sections.push(Section { title: format!("Подробности{title}"), rows });
        }
        for (child, item, number) in branches {
            let title = format!("{title} › {}{number}", item.map_or("", Item::title));
            self.visit(child, item, &format!("{path}{}{number}/", one_line(&child.name, LINE_MAX)), &title);
        }
    }
}
