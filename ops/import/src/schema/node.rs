//! A schema merged with everything that it includes by `$ref` and `allOf`.

use super::{
    json::Json,
    labels::clip,
    library::{Library, stem},
    notes::{Failure, Place, Words, words},
};
use okno_application::Problem;
use std::collections::{BTreeMap, BTreeSet};

/// The number of references and inclusions that may lead to one schema.
const CHAIN_MAX: usize = 48;
/// The amount of work for one form, counted in keywords and items. A few references that include each other
/// twice would otherwise expand without bound.
const WORK_MAX: usize = 100_000;
/// The number of bytes of text that count as one unit of work.
const TEXT_UNIT: usize = 64;

/// One JSON object that describes a value.
#[derive(Clone)]
pub(super) struct Layer<'a> {
    pub json: &'a Json,
    pub file: &'a str,
    /// The definitions within which this layer lies. A reference to one of them is a cycle.
    pub trail: Vec<&'a Json>,
}

impl<'a> Layer<'a> {
    pub fn inner(&self, json: &'a Json) -> Self {
        Self { json, ..self.clone() }
    }
}

/// All layers of a value. An earlier layer overrides a later one, so keywords beside a `$ref` win.
#[derive(Clone, Default)]
pub(super) struct Node<'a> {
    pub layers: Vec<Layer<'a>>,
    /// The names of the definitions to which it refers.
    pub definitions: Vec<&'a str>,
}

/// A member of an object, not yet resolved.
pub(super) type Property<'a> = (&'a str, Vec<Layer<'a>>);

impl<'a> Node<'a> {
    pub fn get(&self, key: &str) -> Option<&'a Json> {
        self.layers.iter().find_map(|layer| layer.json.get(key))
    }

    pub fn text(&self, key: &str) -> Option<&'a str> {
        self.get(key)?.text()
    }

    /// Returns the keyword's value in every layer that has it.
    pub fn all(&self, key: &str) -> Vec<Layer<'a>> {
        self.layers.iter().filter_map(|layer| Some(layer.inner(layer.json.get(key)?))).collect()
    }

    /// Returns the types other than `null`.
    pub fn types(&self) -> Vec<&'a str> {
        let listed = self.get("type").into_iter().flat_map(|kind| kind.items().iter().chain([kind]));
        listed.filter_map(Json::text).filter(|kind| *kind != "null").collect()
    }

    /// Returns the first type, or the one that the other keywords imply.
    pub fn kind(&self) -> Option<&'a str> {
        let implied = [("properties", "object"), ("items", "array"), ("prefixItems", "array")];
        let implied = || implied.into_iter().find(|(key, _)| self.get(key).is_some()).map(|(_, kind)| kind);
        self.types().first().copied().or_else(implied)
    }

    /// Returns the properties in order, those of included schemas first.
    pub fn properties(&self) -> Vec<Property<'a>> {
        let mut properties: Vec<Property<'a>> = Vec::new();
        let mut positions = BTreeMap::new();
        let mut layers = self.all("properties");
        // A layer that includes others comes before them, but its own properties follow theirs.
        layers.sort_by_key(|layer| {
            self.layers.first().is_some_and(|own| {
                own.json.get("properties").is_some_and(|json| std::ptr::eq(json, layer.json))
            })
        });
        for layer in layers {
            for (name, json) in layer.json.entries() {
                let position = *positions.entry(name).or_insert(properties.len());
                if position == properties.len() {
                    properties.push((name, Vec::new()));
                }
                properties[position].1.insert(0, layer.inner(json));
            }
        }
        properties
    }

    /// Returns the names listed under a keyword such as `required`.
    pub fn names(&self, key: &str) -> BTreeSet<&'a str> {
        self.all(key).iter().flat_map(|layer| layer.json.items()).filter_map(Json::text).collect()
    }

    /// Returns the alternatives of `oneOf` and `anyOf`, other than `null`.
    pub fn alternatives(&self) -> Vec<Layer<'a>> {
        self.layers.iter().flat_map(alternatives).collect()
    }

    /// Returns true if the value may be `null`.
    pub fn is_nullable(&self) -> bool {
        let is_null = |kind: &Json| kind.items().iter().chain([kind]).any(|one| one.text() == Some("null"));
        let listed = ["oneOf", "anyOf"].into_iter().filter_map(|key| self.get(key)).flat_map(Json::items);
        listed.filter_map(|json| json.get("type")).chain(self.get("type")).any(is_null)
            || self.get("nullable") == Some(&Json::Bool(true))
    }

    pub fn is_empty(&self) -> bool {
        self.layers.iter().all(|layer| layer.json.size() == 0)
    }
}

fn alternatives<'a>(layer: &Layer<'a>) -> Vec<Layer<'a>> {
    let listed = ["oneOf", "anyOf"].into_iter().filter_map(|key| layer.json.get(key)).flat_map(Json::items);
    let real = listed.filter(|json| json.get("type").and_then(Json::text) != Some("null"));
    let mut real: Vec<_> = real.map(|json| layer.inner(json)).collect();
    // Pydantic writes a decimal as a number or its text.
    let is = |one: &Layer<'_>, kind: &str| one.json.get("type").and_then(Json::text) == Some(kind);
    if let [number, text] = &real[..]
        && is(number, "number")
        && is(text, "string")
        && text.json.size() == 1 + usize::from(text.json.get("pattern").is_some())
    {
        real.pop();
    }
    real
}

/// Resolves the schemas of one form, and collects its notes.
pub(super) struct Resolver<'a> {
    library: &'a Library,
    work: usize,
    corrected: BTreeSet<&'a str>,
    pub notes: Vec<Problem>,
}

impl<'a> Resolver<'a> {
    pub fn new(library: &'a Library) -> Self {
        Self { library, work: 0, corrected: BTreeSet::new(), notes: Vec::new() }
    }

    pub fn note(&mut self, place: &Place, words: Words) {
        self.notes.push(place.problem(words));
    }

    pub fn root(&mut self, path: &str) -> Result<Node<'a>, Failure> {
        let place = Place::default();
        let root = self.library.root(path).map_err(|words| place.fatal(words))?;
        self.node(vec![Layer { json: root.json, file: root.file, trail: vec![root.json] }], &place)
    }

    pub fn node(&mut self, layers: Vec<Layer<'a>>, place: &Place) -> Result<Node<'a>, Failure> {
        let mut node = Node::default();
        for layer in layers {
            self.include(&mut node, layer, place, 0)?;
        }
        Ok(node)
    }

    fn include(
        &mut self,
        node: &mut Node<'a>,
        layer: Layer<'a>,
        place: &Place,
        depth: usize,
    ) -> Result<(), Failure> {
        self.work += weight(layer.json);
        if self.work > WORK_MAX {
            return Err(Place::default().fatal(words!(
                "Схема слишком велика после раскрытия ссылок.",
                "The schema is too large once its references are expanded."
            )));
        }
        if depth.max(layer.trail.len()) > CHAIN_MAX {
            return Err(place.fatal(words!(
                "Ссылки вложены слишком глубоко: больше {CHAIN_MAX} подряд.",
                "The references are nested too deeply: there are more than {CHAIN_MAX} in a row."
            )));
        }
        node.layers.push(layer.clone());
        if let Some(reference) = layer.json.get("$ref").and_then(Json::text) {
            let target = self.follow(&layer, reference, place)?;
            node.definitions.push(stem(reference));
            self.include(node, target, place, depth + 1)?;
        }
        let parts = layer.json.get("allOf").map(Json::items).unwrap_or_default();
        let mut parts: Vec<Layer<'a>> = parts.iter().map(|part| layer.inner(part)).collect();
        // A single alternative beside `null` is how generators write an optional value.
        parts.extend(Some(alternatives(&layer)).filter(|all| all.len() == 1).into_iter().flatten());
        parts.into_iter().try_for_each(|part| self.include(node, part, place, depth + 1))
    }

    fn follow(&mut self, layer: &Layer<'a>, reference: &'a str, place: &Place) -> Result<Layer<'a>, Failure> {
        let target = self.library.resolve(layer.file, reference).map_err(|words| place.failure(words))?;
        let (shown, file) = (clip(reference, 200), target.file);
        if layer.trail.iter().any(|outer| std::ptr::eq(*outer, target.json)) {
            return Err(place.failure(words!(
                "Ссылка {shown} циклическая: определение включает само себя.",
                "The reference {shown} is cyclic: the definition includes itself."
            )));
        }
        if target.guessed && self.corrected.insert(reference) {
            let words = words!(
                "Адрес ссылки {shown} неточен; взято определение с тем же именем из {file}.",
                "The address {shown} is inexact; the definition of that name in {file} was taken."
            );
            self.note(place, words);
        }
        let trail = layer.trail.iter().copied().chain([target.json]).collect();
        Ok(Layer { json: target.json, file, trail })
    }
}

/// Estimates the work of reading one layer.
fn weight(json: &Json) -> usize {
    let text = |json: &Json| json.text().map_or(0, |text| text.len() / TEXT_UNIT);
    let keywords = json.entries().into_iter().filter(|(key, _)| !matches!(*key, "definitions" | "$defs"));
    let weights = keywords
        .map(|(_, value)| 1 + value.size() + text(value) + value.items().iter().map(text).sum::<usize>());
    1 + weights.sum::<usize>()
}
