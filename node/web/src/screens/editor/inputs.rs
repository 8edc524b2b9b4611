//! Renders the inputs of a service's properties, and reads them back.

use super::{
    Choices,
    problems::Placed,
    properties::{Group, Kind, Options, Property, keyed},
};
use crate::{
    prelude::*,
    screens::rules,
    service_search::{SITUATIONS, situation_name},
};

/// Returns a property's label with the title of its group.
pub fn full_label(l: Language, group: &Group, property: &Property) -> String {
    let label = l.t(property.label.0, property.label.1);
    match l.t(group.title.0, group.title.1) {
        "" => label.to_owned(),
        title => format!("{title} › {label}"),
    }
}

/// Returns the values that a property offers, with their labels. A typed property has none.
fn options(l: Language, kind: Kind, choices: &Choices) -> Vec<(String, String)> {
    let fixed = |all: Options| {
        all.iter().map(|(value, label)| ((*value).to_owned(), l.t(label.0, label.1).to_owned())).collect()
    };
    match kind {
        Kind::Line | Kind::Long | Kind::Lines | Kind::Flag => Vec::new(),
        Kind::One(all) | Kind::Many(all) => fixed(all),
        Kind::Route => labels::ROUTES
            .map(|route| (i32::from(route).to_string(), labels::route(l, route).to_owned()))
            .into(),
        Kind::Authority => {
            let known = choices
                .authorities
                .iter()
                .map(|one| (one.code.clone(), labels::text(l, one.short_name.as_ref()).to_owned()));
            std::iter::once((String::new(), l.t("не выбрано", "not chosen").to_owned()))
                .chain(known)
                .collect()
        }
        Kind::Facts => {
            let options = choices
                .questions
                .iter()
                .flat_map(|question| question.options.iter().map(move |option| (question, option)));
            options
                .map(|(question, (fact, words))| {
                    (
                        fact.clone(),
                        format!("{} — {}", rules::label(l, &question.label), rules::label(l, words)),
                    )
                })
                .collect()
        }
        Kind::Documents => choices.documents.clone(),
        Kind::Role => [(String::new(), l.t("как обычно", "as usual").to_owned())]
            .into_iter()
            .chain(choices.roles.clone())
            .collect(),
        Kind::Situations => {
            SITUATIONS.iter().map(|one| (one.code.to_owned(), situation_name(l, one).to_owned())).collect()
        }
        Kind::Offices => {
            choices.offices.iter().map(|office| (office.code.clone(), office.name.clone())).collect()
        }
    }
}

/// Formats a property's value as people read it.
pub fn shown(l: Language, kind: Kind, value: &str, choices: &Choices) -> String {
    if kind == Kind::Flag {
        return if value.is_empty() { l.t("нет", "no") } else { l.t("да", "yes") }.to_owned();
    }
    let options = options(l, kind, choices);
    let label =
        |value| options.iter().find(|(own, _)| own == value).map_or(value, |(_, label)| label.as_str());
    value.split('\n').map(label).collect::<Vec<_>>().join("; ")
}

/// Stores what a page posted for these groups.
pub fn read(groups: &'static [Group], posted: &Posted, values: &mut Fields) {
    for (_, property, key) in keyed(groups) {
        let typed: Vec<&str> = posted.all(&key).collect();
        // Boxes are posted in the page's order, and a list always posts its first option. Neither is a change.
        let unchanged = match property.kind {
            Kind::Many(_) | Kind::Offices | Kind::Situations | Kind::Facts | Kind::Documents => {
                let before = values.lines(&key);
                before.len() == typed.len() && before.iter().all(|one| typed.contains(&one.as_str()))
            }
            Kind::One(options) => values.get(&key).is_empty() && posted.get(&key) == options[0].0,
            _ => false,
        };
        if !unchanged {
            values.put(&key, &typed.join("\n"));
        }
    }
}

/// Returns the message of an input's problem, or an empty string.
pub fn error<'a>(problems: &'a [Placed], input: &str) -> &'a str {
    problems.iter().find(|problem| problem.input == input).map_or("", |problem| &problem.message)
}

pub fn groups(
    l: Language,
    groups: &[Group],
    values: &Fields,
    choices: &Choices,
    problems: &[Placed],
) -> Html {
    html! {
        @for group in groups {
            @let key = |property: &Property| format!("{}{}", group.prefix, property.key);
            @let title = l.t(group.title.0, group.title.1);
            @let inputs = html! { @for property in group.properties {
                @let key = key(property);
                (input(l, property, &key, values.get(&key), choices, error(problems, &key)))
            } };
            @if group.folded {
                @let wrong = group.properties.iter().any(|property| !error(problems, &key(property)).is_empty());
                // A typed authority overrides the chosen one, so it must be in sight.
                @let overrides = group.prefix == "authority." && values.has_under(group.prefix);
                details open[wrong || overrides] { summary { (title) } (inputs) }
            } @else if title.is_empty() { (inputs) }
            @else { fieldset { legend { (title) } div.row { (inputs) } } }
        }
    }
}

fn input(l: Language, property: &Property, key: &str, value: &str, choices: &Choices, error: &str) -> Html {
    let (label, hint) = (l.t(property.label.0, property.label.1), l.t(property.hint.0, property.hint.1));
    let line = Field { name: key, label, value, hint, error, ..Field::default() };
    let mut options = options(l, property.kind, choices);
    match property.kind {
        Kind::Line => field(line),
        Kind::Long => text_area(line, 2),
        Kind::Lines => text_area(Field { hint: l.t("По одному в строке", "One per line"), ..line }, 3),
        Kind::Flag => flag(key, label, !value.is_empty()),
        Kind::One(_) | Kind::Route | Kind::Authority | Kind::Role => html! {
            div.field {
                label for=(key) { (label) }
                select id=(key) name=(key) aria-invalid=[(!error.is_empty()).then_some("true")] {
                    @for (own, words) in &options { option value=(own) selected[own == value] { (words) } }
                }
                @if !error.is_empty() { small.wrong { (error) } }
            }
        },
        Kind::Many(_) | Kind::Offices | Kind::Situations | Kind::Facts | Kind::Documents => {
            // An office that was removed stays visible, so that saving the page does not drop it unnoticed.
            let gone: Vec<_> =
                value.lines().filter(|one| options.iter().all(|(own, _)| own != one)).collect();
            options.extend(gone.into_iter().map(|one| (one.to_owned(), one.to_owned())));
            let tick = |own: &str, words: &str| html! { label { input type="checkbox" name=(key) value=(own) checked[value.lines().any(|one| one == own)]; (words) } };
            html! {
                fieldset id=(key) {
                    legend { (label) }
                    @if property.kind == Kind::Facts {
                        @for question in &choices.questions { fieldset.question {
                            legend { (rules::label(l, &question.label)) }
                            @for (fact, words) in &question.options { (tick(fact, rules::label(l, words))) }
                        } }
                    }
                    div.boxes { @for (own, words) in options.iter().filter(|(own, words)| property.kind != Kind::Facts || own == words) { (tick(own, words)) } }
                    @if !error.is_empty() { small.wrong { (error) } }
                    @if !hint.is_empty() { small { (hint) } }
                }
            }
        }
    }
}

/// Renders the buttons that move the item at `place` among `count` items. They submit the form `#move` with
/// the value `<new place> <item>`. If `focus` is set, one of them gets the focus, so that it can be pressed
/// again.
pub fn move_buttons(
    l: Language,
    item: &str,
    name: &str,
    place: usize,
    count: usize,
    focus: Option<Direction>,
) -> Html {
    let (first, last) = (place == 0, place + 1 == count);
    let up = focus.is_some_and(|direction| !first && (direction == Direction::Up || last));
    html! {
        span.moves {
            @if !first {
                button.small form="move" name="up" value=(format!("{} {item}", place - 1)) autofocus[up]
                    aria-label=(format!("{}: {name}", l.t("Выше", "Up"))) { "↑" }
            }
            @if !last {
                button.small form="move" name="down" value=(format!("{} {item}", place + 1)) autofocus[focus.is_some() && !up]
                    aria-label=(format!("{}: {name}", l.t("Ниже", "Down"))) { "↓" }
            }
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Direction {
    Up,
    Down,
}

/// Reads a press of one of the [`move_buttons`]: the button's name, the item and its new place.
pub fn read_move(posted: &Posted) -> Option<(&'static str, &str, usize)> {
    ["up", "down"].into_iter().find_map(|button| {
        let (place, item) = posted.get(button).split_once(' ')?;
        Some((button, item, place.parse().ok()?))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::screens::editor::properties::SECTIONS;

    #[test]
    fn a_page_changes_only_its_own_values() {
        let parties = SECTIONS.iter().find(|section| section.slug == "parties").expect("a section");
        let mut values = Fields::default();
        for (key, value) in [("name.ru", "Справка"), ("receivers", "4\n1"), ("representative", "1")] {
            values.put(key, value);
        }
        let posted = Posted(["1", "4"].map(|kind| ("receivers".to_owned(), kind.to_owned())).into());
        read(parties.groups, &posted, &mut values);
        assert_eq!(
            ["name.ru", "receivers", "representative"].map(|key| values.get(key)),
            ["Справка", "4\n1", ""]
        );
    }
}
