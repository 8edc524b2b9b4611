//! Makes up messages that together have every element, choice and code of a schema.

use super::{
    example,
    model::{Item, Particle},
};
use quick_xml::escape::escape;

pub(crate) fn covering(root: &Item) -> Vec<String> {
    (0..count(root)).map(|number| element(root, number)).collect()
}

/// Returns the number of messages that cover an item.
fn count(item: &Item) -> usize {
    let codes = item.value.iter().map(|value| value.choices.len());
    codes
        .chain(item.attributes.iter().map(count))
        .chain(item.content.iter().map(branches))
        .fold(1, usize::max)
}

fn branches(particle: &Particle) -> usize {
    match particle {
        Particle::Element(item) => count(item),
        Particle::Group(group) if group.choice => group.parts.iter().map(branches).sum::<usize>().max(1),
        Particle::Group(group) => group.parts.iter().map(branches).fold(1, usize::max),
        Particle::Any => 1,
    }
}

fn value(item: &Item, number: usize) -> String {
    let made = item.value.as_ref().map(|value| {
        value.choices.iter().cycle().nth(number).map_or_else(|| example::of(value), |(code, _)| code.clone())
    });
    escape(item.fixed.clone().or(made).unwrap_or_default()).into_owned()
}

fn element(item: &Item, number: usize) -> String {
    let attributes =
        Vec::from_iter(item.attributes.iter().map(|one| format!("{}=\"{}\"", one.name, value(one, number))))
            .join(" ");
    let inner = String::from_iter(item.content.iter().map(|part| content(part, number)));
    format!(
        "<{0} xmlns=\"{1}\" {attributes}>{2}{inner}</{0}>",
        item.name,
        escape(&item.namespace),
        value(item, number)
    )
}

fn content(particle: &Particle, number: usize) -> String {
    match particle {
        Particle::Element(item) => element(item, number),
        Particle::Group(group) if group.choice => {
            let all = group.parts.iter().flat_map(|part| (0..branches(part)).map(move |own| (part, own)));
            all.cycle().nth(number).map(|(part, own)| content(part, own)).unwrap_or_default()
        }
        Particle::Group(group) => group.parts.iter().map(|part| content(part, number)).collect(),
        Particle::Any => String::new(),
    }
}
