//! Expands an element of an XML schema into a tree in which all types, groups and references are resolved.

use super::example;
use crate::{error::one_line, schemas::XS};
use std::collections::{BTreeMap, BTreeSet};

type Node<'a> = roxmltree::Node<'a, 'a>;

/// Limit on nested definitions, which bounds the stack. One level of elements takes two to six.
const DEPTH_MAX: usize = 100;
/// Limit on the definitions visited for one root element, because shared types multiply when expanded.
const STEPS_MAX: usize = 200_000;
/// Maximum length of a label, in characters.
const LABEL_MAX: usize = 150;

/// An element or an attribute.
#[derive(Debug, Default)]
pub(crate) struct Item {
    /// Empty if the name is unqualified.
    pub namespace: String,
    pub name: String,
    /// The schema's documentation of the item; it may be empty.
    pub label: String,
    pub optional: bool,
    pub repeated: bool,
    pub fixed: Option<String>,
    /// The type of the item's text, if it has text.
    pub value: Option<Simple>,
    pub attributes: Vec<Item>,
    pub content: Vec<Particle>,
}

/// A simple type, with the facets that a draft uses.
#[derive(Debug, Default)]
pub(crate) struct Simple {
    /// The built-in type from which it derives, such as `date`.
    pub base: String,
    pub min_length: usize,
    pub max_length: Option<usize>,
    pub pattern: Option<String>,
    /// The allowed values, each with its documentation.
    pub choices: Vec<(String, String)>,
    /// A value that is known to be valid.
    pub known: Option<String>,
}

#[derive(Debug)]
pub(crate) enum Particle {
    Element(Box<Item>),
    Group(Group),
    /// Unknown content: a wildcard, a type that contains itself, or a part beyond the limits.
    Any,
}

/// A sequence or a choice.
#[derive(Debug, Default)]
pub(crate) struct Group {
    pub choice: bool,
    pub optional: bool,
    pub repeated: bool,
    pub parts: Vec<Particle>,
}

impl Item {
    /// Returns the documentation, or the name if there is none.
    pub fn title(&self) -> &str {
        if self.label.is_empty() { &self.name } else { &self.label }
    }

    /// Returns true if the item has text and nothing else.
    pub fn is_leaf(&self) -> bool {
        self.value.is_some() && self.attributes.is_empty() && self.content.is_empty()
    }

    /// Returns true if an attribute or a descendant has this name.
    pub fn has_part(&self, name: &str) -> bool {
        self.attributes.iter().any(|attribute| attribute.name == name)
            || self.children().iter().any(|child| child.name == name || child.has_part(name))
    }

    /// Returns the possible child elements, each name once.
    pub fn children(&self) -> Vec<&Item> {
        let mut seen = BTreeSet::new();
        let all = self.content.iter().flat_map(Particle::elements);
        all.filter(|child| seen.insert(child.name.clone())).collect()
    }
}

impl Particle {
    /// Returns the elements of this particle, without their descendants.
    pub fn elements(&self) -> Vec<&Item> {
        match self {
            Self::Element(item) => vec![item.as_ref()],
            Self::Group(group) => group.parts.iter().flat_map(Self::elements).collect(),
            Self::Any => Vec::new(),
        }
    }

    /// Returns true if it allows elements that [`Self::elements`] does not list.
    pub fn is_open(&self) -> bool {
        match self {
            Self::Element(_) => false,
            Self::Group(group) => group.parts.iter().any(Self::is_open),
            Self::Any => true,
        }
    }
}

/// The top-level definitions of a schema and of all the files that it imports.
pub(crate) struct Definitions<'a> {
    namespace: &'a str,
    by_name: BTreeMap<&'a str, Vec<Node<'a>>>,
    elements: Vec<Node<'a>>,
    /// The definitions that are being expanded, outermost first.
    open: Vec<Node<'a>>,
    steps: usize,
}

fn parts_of<'a>(node: Node<'a>) -> impl Iterator<Item = Node<'a>> {
    node.children().filter(|child| child.tag_name().namespace() == Some(XS))
}

fn is_set(node: Node<'_>, attribute: &str) -> bool {
    matches!(node.attribute(attribute), Some("true" | "1"))
}

/// Returns whether a particle is optional and whether it may be repeated.
fn occurrence(node: Node<'_>) -> (bool, bool) {
    (node.attribute("minOccurs") == Some("0"), node.attribute("maxOccurs").is_some_and(|most| most != "1"))
}

/// Returns a definition's documentation as one line, in Russian if there is a choice.
fn documentation(node: Node<'_>) -> String {
    let notes = parts_of(node).filter(|part| part.has_tag_name("annotation")).flat_map(parts_of);
    let texts: Vec<&str> =
        notes.filter(|note| note.has_tag_name("documentation")).filter_map(|note| note.text()).collect();
    let russian = texts.iter().find(|text| text.contains(|c: char| ('а'..='я').contains(&c)));
    let line = one_line(russian.or(texts.first()).copied().unwrap_or_default(), LABEL_MAX);
    line.trim_end_matches(['.', ':']).trim().to_owned()
}

impl<'a> Definitions<'a> {
    /// Indexes the `xs:schema` elements of all files. `namespace` is that of the top-level file.
    pub fn new(namespace: &'a str, schemas: impl IntoIterator<Item = Node<'a>>) -> Self {
        let mut all =
            Self { namespace, by_name: BTreeMap::new(), elements: Vec::new(), open: Vec::new(), steps: 0 };
        for node in schemas.into_iter().flat_map(parts_of) {
            let Some(name) = node.attribute("name") else { continue };
            all.by_name.entry(name).or_default().push(node);
            if node.has_tag_name("element") {
                all.elements.push(node);
            }
        }
        all
    }

    /// Returns the names of the elements that can be the root of a message.
    pub fn roots(&self) -> Vec<&'a str> {
        let own = self.elements.iter().filter(|node| self.namespace_of(**node) == self.namespace);
        own.filter_map(|node| node.attribute("name")).collect()
    }

    /// Expands the top-level element with this name.
    pub fn expand(&mut self, name: &str) -> Result<Item, String> {
        let root = self.find(self.namespace, name, &["element"]).ok_or_else(|| {
            match self.roots().join(", ").as_str() {
                "" => "the schema has no top-level elements; name the kind's main schema".to_owned(),
                roots => format!("the schema has no top-level element {name}; it has: {roots}"),
            }
        })?;
        self.steps = 0;
        self.item(root)
    }

    /// A file without a target namespace takes that of the schema that includes it.
    fn namespace_of(&self, node: Node<'a>) -> &'a str {
        node.document().root_element().attribute("targetNamespace").unwrap_or(self.namespace)
    }

    fn find(&self, namespace: &str, name: &str, tags: &[&str]) -> Option<Node<'a>> {
        let named = self.by_name.get(name)?.iter().copied();
        let mut fitting = named.filter(|node| tags.contains(&node.tag_name().name()));
        let exact = fitting.clone().find(|node| self.namespace_of(*node) == namespace);
        exact
            .or_else(|| fitting.find(|node| !node.document().root_element().has_attribute("targetNamespace")))
    }

    /// Finds the definition that a qualified name in an attribute of `at` refers to.
    fn resolve(&self, at: Node<'a>, name: &str, tags: &[&str]) -> Result<Node<'a>, String> {
        let (namespace, local) = qualified(at, name);
        self.find(namespace, local, tags)
            .ok_or_else(|| format!("the schema uses {local} of {namespace}, which none of its files defines"))
    }

    fn item(&mut self, node: Node<'a>) -> Result<Item, String> {
        let schema = node.document().root_element();
        let usual = if node.has_tag_name("element") { "elementFormDefault" } else { "attributeFormDefault" };
        let is_qualified = node.parent() == Some(schema)
            || node.attribute("form").or(schema.attribute(usual)) == Some("qualified");
        let mut item = Item {
            namespace: if is_qualified { self.namespace_of(node) } else { "" }.to_owned(),
            name: node.attribute("name").unwrap_or_default().to_owned(),
            label: documentation(node),
            fixed: node.attribute("fixed").map(str::to_owned),
            ..Item::default()
        };
        if node.has_attribute("type") || parts_of(node).any(|part| part.tag_name().name().ends_with("Type")) {
            self.fill(node, &mut item)?;
        } else {
            item.value = Some(Simple::of("string"));
        }
        Ok(item)
    }

    /// Adds to `item` what a declaration, a type or a part of a type says.
    fn fill(&mut self, node: Node<'a>, item: &mut Item) -> Result<(), String> {
        if !self.enter(node) {
            item.content.push(Particle::Any);
            return Ok(());
        }
        if item.label.is_empty() && node.has_tag_name("complexType") {
            item.label = documentation(node);
        }
        let first_member = node.attribute("memberTypes").and_then(|names| names.split_whitespace().next());
        let named = ["type", "base", "itemType"].into_iter().find_map(|key| node.attribute(key));
        if let Some(name) = named.or(first_member) {
            match qualified(node, name) {
                (XS, "anyType") => item.content.push(Particle::Any),
                (XS, base) => item.value = Some(Simple::of(base)),
                _ => {
                    let definition = self.resolve(node, name, &["complexType", "simpleType"])?;
                    self.fill(definition, item)?;
                }
            }
        }
        if node.has_tag_name("restriction") {
            // A restriction repeats the content that it keeps, but inherits the attributes.
            item.content.clear();
        }
        for part in parts_of(node) {
            match part.tag_name().name() {
                "complexType" | "simpleType" | "complexContent" | "simpleContent" | "extension"
                | "restriction" | "union" | "list" => self.fill(part, item)?,
                "sequence" | "choice" | "all" | "group" => item.content.push(self.particle(part)?),
                "attribute" => self.attribute(part, item)?,
                "attributeGroup" => {
                    let name = part.attribute("ref").unwrap_or_default();
                    let group = self.resolve(part, name, &["attributeGroup"])?;
                    self.fill(group, item)?;
                }
                _ => {}
            }
        }
        match (node.tag_name().name(), &mut item.value) {
            ("restriction", Some(value)) => value.restrict(node),
            ("union" | "list", Some(value)) => {
                let known = Some(example::of(value));
                *value = Simple { known, ..Simple::of("string") };
            }
            _ => {}
        }
        self.open.pop();
        Ok(())
    }

    /// Marks a definition as being expanded. Returns false if it already is, or if a limit is reached.
    fn enter(&mut self, node: Node<'a>) -> bool {
        self.steps += 1;
        let allowed = self.steps <= STEPS_MAX && self.open.len() < DEPTH_MAX && !self.open.contains(&node);
        if allowed {
            self.open.push(node);
        }
        allowed
    }

    fn attribute(&mut self, node: Node<'a>, owner: &mut Item) -> Result<(), String> {
        let declaration = match node.attribute("ref") {
            // SMEV cannot sign attributes such as `xml:lang`.
            Some(name) if name.starts_with("xml:") => return Ok(()),
            Some(name) => self.resolve(node, name, &["attribute"])?,
            None => node,
        };
        let mut item = self.item(declaration)?;
        item.optional = node.attribute("use") != Some("required");
        item.fixed = node.attribute("fixed").map(str::to_owned).or(item.fixed);
        owner.attributes.retain(|inherited| inherited.name != item.name);
        if node.attribute("use") != Some("prohibited") {
            owner.attributes.push(item);
        }
        Ok(())
    }

    fn particle(&mut self, node: Node<'a>) -> Result<Particle, String> {
        let (optional, repeated) = occurrence(node);
        let mut group = Group { choice: node.has_tag_name("choice"), optional, repeated, parts: Vec::new() };
        if node.attribute("maxOccurs") == Some("0") {
            return Ok(Particle::Group(Group::default()));
        }
        if node.has_tag_name("any") || !self.enter(node) {
            group.parts.push(Particle::Any);
            return Ok(Particle::Group(group));
        }
        let mut inner: Vec<Node<'a>> = Vec::new();
        match (node.tag_name().name(), node.attribute("ref")) {
            ("element", Some(name)) => {
                group.choice = true;
                for member in self.substitutes(self.resolve(node, name, &["element"])?) {
                    let mut item = self.item(member)?;
                    if item.label.is_empty() {
                        item.label = documentation(node);
                    }
                    group.parts.push(Particle::Element(Box::new(item)));
                }
            }
            ("element", None) => {
                // `fill` enters the same declaration.
                self.open.pop();
                return Ok(Particle::Element(Box::new(Item { optional, repeated, ..self.item(node)? })));
            }
            ("group", Some(name)) => inner.extend(parts_of(self.resolve(node, name, &["group"])?)),
            _ => inner.extend(parts_of(node)),
        }
        for part in inner.into_iter().filter(|part| !part.has_tag_name("annotation")) {
            group.parts.push(self.particle(part)?);
        }
        self.open.pop();
        // A reference that only one element can satisfy is that element.
        if node.has_tag_name("element")
            && group.parts.len() == 1
            && let Some(Particle::Element(item)) = group.parts.pop()
        {
            return Ok(Particle::Element(Box::new(Item { optional, repeated, ..*item })));
        }
        Ok(Particle::Group(group))
    }

    /// Returns the elements that may appear where `head` is referred to: itself and its substitution group.
    fn substitutes(&self, head: Node<'a>) -> Vec<Node<'a>> {
        let (mut members, mut next) = (vec![head], 0);
        while let Some(known) = members.get(next).copied() {
            for node in self.elements.iter().copied() {
                let Some(name) = node.attribute("substitutionGroup") else { continue };
                if self.resolve(node, name, &["element"]) == Ok(known) && !members.contains(&node) {
                    members.push(node);
                }
            }
            next += 1;
        }
        members.retain(|node| !is_set(*node, "abstract"));
        members
    }
}

/// Splits a qualified name in an attribute of `at` into its namespace and local name.
fn qualified<'a, 'n>(at: Node<'a>, name: &'n str) -> (&'a str, &'n str) {
    let name = name.trim();
    let (prefix, local) = name.split_once(':').map_or((None, name), |(prefix, local)| (Some(prefix), local));
    (at.lookup_namespace_uri(prefix).unwrap_or_default(), local)
}

impl Simple {
    pub fn of(base: &str) -> Self {
        Self { base: base.to_owned(), ..Self::default() }
    }

    /// Applies the facets of an `xs:restriction`.
    fn restrict(&mut self, restriction: Node<'_>) {
        let (mut choices, mut pattern) = (Vec::new(), None);
        for facet in parts_of(restriction) {
            let Some(value) = facet.attribute("value") else { continue };
            let number = value.trim().parse::<usize>().ok();
            match facet.tag_name().name() {
                "enumeration" => choices.push((value.to_owned(), documentation(facet))),
                "pattern" => pattern = Some(value.to_owned()),
                "length" => (self.min_length, self.max_length) = (number.unwrap_or_default(), number),
                "minLength" => self.min_length = number.unwrap_or_default(),
                "maxLength" => self.max_length = number,
                "minInclusive" => self.known = Some(value.to_owned()),
                _ => {}
            }
        }
        if !choices.is_empty() {
            self.choices = choices;
        }
        if pattern.is_some() {
            (self.pattern, self.known) = (pattern, None);
        }
    }
}
