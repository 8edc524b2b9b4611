//! Drafts the request's template, and decides which of its values are fields, settings or generated.

use super::{
    example,
    field::{self, Field, Holds},
    model::{Group, Item, Particle, Simple},
    quoted,
};
use std::collections::{BTreeSet, VecDeque};

type Node<'a> = roxmltree::Node<'a, 'a>;
/// The sample's elements that no declaration has matched yet.
type Unread<'a> = VecDeque<Node<'a>>;

/// The number of fields from which a form is tiring, so that the draft leaves out what the sample lacks.
const FIELDS_WANTED: usize = 20;
/// The cluster's limit on the fields of a kind.
const FIELDS_MAX: usize = 40;
/// The names of the id of a request, in the form of [`field::plain`].
const IDS: [&str; 8] =
    ["идзапрос", "идзапроса", "иддок", "id", "requestid", "idrequest", "rqid", "messageid"];
/// Parts of names and of documentation that mark data about the sender, which is the same in every request.
const SENDER_NAMES: [&str; 4] = ["sender", "routingcode", "отправител", "свзапраш"];
const SENDER_WORDS: [&str; 5] =
    ["осуществляющем запрос", "запрашивающ", "отправител", "инициатор", "центра обслуживания"];

/// What the draft leaves out if the sample does not have it. Each level includes the earlier ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Omit {
    Nothing,
    Branches,
    OptionalGroups,
    OptionalValues,
}

/// A key of the module's `[connector]` table.
pub(super) struct Setting {
    pub name: String,
    pub label: String,
    pub value: String,
}

/// The drafted request.
#[derive(Default)]
pub(super) struct Request {
    pub template: String,
    pub fields: Vec<Field>,
    pub settings: Vec<Setting>,
    pub one_of: Vec<String>,
    /// The names of the elements and attributes that were left out.
    pub omitted: BTreeSet<String>,
    /// What the integrator must do by hand.
    pub notes: BTreeSet<String>,
}

/// Drafts the fullest request that has a reasonable number of fields. `constant` names the elements and
/// attributes whose values must be settings.
pub(super) fn draft(root: &Item, sample: Option<Node<'_>>, constant: &[String]) -> Result<Request, String> {
    let drafts = [Omit::Nothing, Omit::Branches, Omit::OptionalGroups, Omit::OptionalValues].map(|omit| {
        let namespaces = vec![root.namespace.clone()];
        let made_up = sample.is_none();
        Writer { omit, constant, made_up, namespaces, ids: 0, out: Request::default() }.finish(root, sample)
    });
    // Optional values, such as a middle name, are left out only if the cluster would refuse the form.
    let limits = [FIELDS_WANTED, FIELDS_WANTED, FIELDS_MAX, FIELDS_MAX];
    let fitting = drafts.into_iter().zip(limits).find(|(draft, most)| draft.fields.len() <= *most);
    fitting.map(|(draft, _)| draft).ok_or_else(|| {
        format!(
            "{} needs more than {FIELDS_MAX} fields: give a shorter sample, or name its constant parts with --setting",
            root.name
        )
    })
}

/// The place in the request that is being written.
#[derive(Clone, Copy)]
struct Scope<'a> {
    parent: &'a Item,
    /// True among the root's own attributes and children.
    top: bool,
    /// True inside an optional part or a branch of a choice.
    conditional: bool,
    /// True if the sample request has this part.
    present: bool,
    /// True if the values here are settings.
    constant: bool,
}

struct Writer<'a> {
    omit: Omit,
    constant: &'a [String],
    /// True if no sample was given. The made-up one has the required parts and the first branch of each choice.
    made_up: bool,
    /// The namespaces in use. The prefix of each is `n` and its position.
    namespaces: Vec<String>,
    ids: usize,
    out: Request,
}

/// Escapes a text for XML and for the template engine.
fn literal(text: &str) -> String {
    quick_xml::escape::escape(text).replace('{', "&#123;")
}

fn indented(lines: Vec<String>) -> impl Iterator<Item = String> {
    lines.into_iter().map(|line| format!("  {line}"))
}

fn fail(message: &str) -> String {
    format!("fail({})", quoted(message))
}

fn is_next(particle: &Particle, unread: &Unread<'_>) -> bool {
    let next = unread.front().map(|node| node.tag_name().name());
    particle.elements().iter().any(|item| Some(item.name.as_str()) == next)
}

fn is_leaf(particle: &Particle) -> bool {
    matches!(particle, Particle::Element(item) if item.is_leaf())
}

/// Returns `name` if it is free, otherwise `name` after `parent`, otherwise `name` with a number.
fn unique(name: &str, parent: &Item, taken: &[&str]) -> String {
    let named = [name.to_owned(), field::identifier(&format!("{}_{name}", parent.name))];
    let numbered = (2..taken.len() + 3).map(|number| format!("{name}_{number}"));
    named.into_iter().chain(numbered).find(|name| !taken.contains(&name.as_str())).unwrap_or_default()
}

impl Writer<'_> {
    fn finish(mut self, root: &Item, sample: Option<Node<'_>>) -> Request {
        let scope = Scope { parent: root, top: true, conditional: false, present: true, constant: false };
        let lines = self.element(root, sample, scope);
        let mut declarations = " xmlns:n0=\"{{ ns }}\"".to_owned();
        for (number, namespace) in self.namespaces.iter().enumerate().skip(1) {
            declarations.push_str(&format!("\n  xmlns:n{number}=\"{}\"", literal(namespace)));
        }
        self.out.template = lines.join("\n") + "\n";
        self.out.template.insert_str("<n0:".len() + root.name.len(), &declarations);
        self.out
    }

    fn tag(&mut self, item: &Item) -> String {
        if item.namespace.is_empty() {
            return item.name.clone();
        }
        let known = self.namespaces.iter().position(|namespace| *namespace == item.namespace);
        let number = known.unwrap_or_else(|| {
            self.namespaces.push(item.namespace.clone());
            self.namespaces.len() - 1
        });
        format!("n{number}:{}", item.name)
    }

    fn is_constant(&self, item: &Item) -> bool {
        let (name, label) = (field::plain(&item.name), item.label.to_lowercase());
        self.constant.contains(&item.name)
            || SENDER_NAMES.iter().any(|part| name.contains(part))
            || SENDER_WORDS.iter().any(|words| label.contains(words))
    }

    fn element(&mut self, item: &Item, sample: Option<Node<'_>>, outer: Scope<'_>) -> Vec<String> {
        let top = std::ptr::eq(item, outer.parent);
        let constant = outer.constant || (!top && self.is_constant(item));
        let scope =
            Scope { parent: item, top, conditional: outer.conditional, present: outer.present, constant };
        if item.namespace.is_empty() {
            self.out.notes.insert(format!("{} has no namespace, so SMEV cannot sign the request", item.name));
        }
        let tag = self.tag(item);
        let mut attributes = Vec::new();
        for attribute in &item.attributes {
            let text = sample.and_then(|node| node.attribute(attribute.name.as_str()));
            let write = |writer: &mut Self, scope: Scope<'_>| {
                vec![format!("{}=\"{}\"", writer.tag(attribute), writer.value(attribute, text, scope))]
            };
            attributes.extend(if !attribute.optional {
                write(self, scope)
            } else if self.omits(text.is_some(), true) {
                self.out.omitted.insert(attribute.name.clone());
                Vec::new()
            } else {
                self.optional(scope, text.is_some(), write)
            });
        }
        let mut unread: Unread<'_> =
            sample.into_iter().flat_map(|node| node.children()).filter(|node| node.is_element()).collect();
        let mut content = Vec::new();
        for particle in &item.content {
            content.extend(self.particle(particle, &mut unread, scope));
        }
        let end = if item.value.is_some() {
            format!(">{}</{tag}>", self.value(item, sample.and_then(|node| node.text()), outer))
        } else if content.is_empty() {
            "/>".to_owned()
        } else {
            ">".to_owned()
        };
        let mut lines = vec![format!("<{tag}")];
        lines.extend(indented(attributes));
        if let Some(last) = lines.last_mut() {
            last.push_str(&end);
        }
        if end == ">" {
            lines.extend(indented(content));
            lines.push(format!("</{tag}>"));
        }
        lines
    }

    /// Returns true if an optional part is left out.
    fn omits(&self, in_sample: bool, leaf: bool) -> bool {
        !in_sample && self.omit >= if leaf { Omit::OptionalValues } else { Omit::OptionalGroups }
    }

    fn leave_out(&mut self, particle: &Particle) {
        self.out.omitted.extend(particle.elements().iter().map(|item| item.name.clone()));
    }

    /// Returns the condition that one of the fields from number `first` on is filled in.
    fn any_filled(&self, first: usize) -> String {
        let names = self.out.fields[first..].iter().map(|field| format!("fields.{}", field.name));
        names.collect::<Vec<_>>().join(" or ")
    }

    /// Writes a part that is sent only if one of its fields is filled in. A part without fields is sent if the
    /// sample has it.
    fn optional(
        &mut self,
        scope: Scope<'_>,
        in_sample: bool,
        write: impl FnOnce(&mut Self, Scope<'_>) -> Vec<String>,
    ) -> Vec<String> {
        let (fields, settings) = (self.out.fields.len(), self.out.settings.len());
        let lines = write(self, Scope { conditional: true, present: scope.present && in_sample, ..scope });
        let condition = self.any_filled(fields);
        if condition.is_empty() {
            if in_sample {
                return lines;
            }
            self.out.settings.truncate(settings);
            return Vec::new();
        }
        // Prefilling makes the part appear, which is harmless only for a single value in a part that is sent.
        let single = self.out.fields.len() == fields + 1;
        if !(scope.present && (in_sample || single)) {
            self.unfill(fields);
        }
        match &lines[..] {
            [line] => vec![format!("{{% if {condition} %}}{line}{{% endif %}}")],
            _ => {
                let opening = [format!("{{% if {condition} %}}")];
                opening.into_iter().chain(indented(lines)).chain(["{% endif %}".to_owned()]).collect()
            }
        }
    }

    fn unfill(&mut self, first: usize) {
        self.out.fields[first..].iter_mut().for_each(|field| field.fill = "");
    }

    /// Writes a particle once, or as often as the sample has it.
    fn particle(&mut self, particle: &Particle, unread: &mut Unread<'_>, scope: Scope<'_>) -> Vec<String> {
        let (mut optional, repeated) = match particle {
            Particle::Element(item) => (item.optional, item.repeated),
            Particle::Group(group) => (group.optional, group.repeated),
            Particle::Any => (false, false),
        };
        let mut lines = Vec::new();
        loop {
            let (in_sample, before) = (is_next(particle, unread), unread.len());
            if !optional {
                lines.extend(self.once(particle, unread, scope));
            } else if self.omits(in_sample, is_leaf(particle)) {
                self.leave_out(particle);
            } else {
                lines.extend(
                    self.optional(scope, in_sample, |writer, scope| writer.once(particle, unread, scope)),
                );
            }
            if !(repeated && unread.len() < before && is_next(particle, unread)) {
                return lines;
            }
            optional = true;
        }
    }

    fn once(&mut self, particle: &Particle, unread: &mut Unread<'_>, scope: Scope<'_>) -> Vec<String> {
        match particle {
            Particle::Element(item) => {
                let sample = if is_next(particle, unread) { unread.pop_front() } else { None };
                self.element(item, sample, scope)
            }
            Particle::Group(group) if group.choice => self.choice(group, unread, scope),
            Particle::Group(group) => {
                group.parts.iter().flat_map(|part| self.particle(part, unread, scope)).collect()
            }
            Particle::Any => {
                if scope.present {
                    let name = &scope.parent.name;
                    self.out
                        .notes
                        .insert(format!("the schema does not define all of {name}: add it to request.xml"));
                }
                Vec::new()
            }
        }
    }

    /// Writes the branch whose fields are filled in. The template fails if several branches are, or none.
    fn choice(&mut self, group: &Group, unread: &mut Unread<'_>, scope: Scope<'_>) -> Vec<String> {
        let chosen = group.parts.iter().position(|part| is_next(part, unread));
        // A sample may show no branch, if a branch can be empty.
        let chosen = chosen.or(self.made_up.then_some(0));
        let leaves = group.parts.iter().all(is_leaf);
        let only_one = group.parts.len() == 1 || scope.constant || (self.omit >= Omit::Branches && !leaves);
        let (first, mut branches, mut otherwise) = (self.out.fields.len(), Vec::new(), None);
        for (number, part) in group.parts.iter().enumerate() {
            let is_chosen = chosen == Some(number);
            if only_one && number != chosen.unwrap_or(0) {
                self.leave_out(part);
                continue;
            }
            if only_one {
                otherwise = Some(self.particle(part, unread, scope));
                continue;
            }
            let (fields, settings) = (self.out.fields.len(), self.out.settings.len());
            let inner = Scope { conditional: true, present: scope.present && is_chosen, ..scope };
            let lines = if is_chosen {
                self.particle(part, unread, inner)
            } else {
                let lines = self.particle(part, &mut Unread::new(), inner);
                self.unfill(fields);
                lines
            };
            if self.out.fields.len() > fields {
                branches.push((self.any_filled(fields), lines));
            } else if is_chosen {
                otherwise = Some(lines);
            } else {
                self.out.settings.truncate(settings);
                self.leave_out(part);
            }
        }
        if branches.is_empty() {
            return otherwise.unwrap_or_default();
        }
        let may_be_empty = group.parts.iter().any(|part| match part {
            Particle::Element(item) => item.optional,
            Particle::Group(group) => group.optional,
            Particle::Any => false,
        });
        let titles: Vec<_> = group.parts.iter().flat_map(Particle::elements).map(Item::title).collect();
        let message = format!("заполните ровно один вариант: {}", titles.join("; "));
        let refusal = format!("{{{{ {} }}}}", fail(&crate::error::one_line(&message, 280)));
        let mut lines = Vec::new();
        let exactly_one = !scope.conditional && !may_be_empty && otherwise.is_none();
        if leaves && exactly_one && branches.len() == group.parts.len() && self.out.one_of.is_empty() {
            self.out.one_of = self.out.fields[first..].iter().map(|field| field.name.clone()).collect();
        } else if branches.len() > 1 {
            let filled: Vec<_> =
                branches.iter().map(|(condition, _)| format!("(1 if {condition} else 0)")).collect();
            lines.push(format!("{{% if {} > 1 %}}{refusal}{{% endif %}}", filled.join(" + ")));
        }
        for (number, (condition, branch)) in branches.into_iter().enumerate() {
            lines.push(format!("{{% {} {condition} %}}", if number == 0 { "if" } else { "elif" }));
            lines.extend(indented(branch));
        }
        if let Some(rest) = otherwise.or_else(|| (!may_be_empty).then(|| vec![refusal])) {
            lines.push("{% else %}".to_owned());
            lines.extend(indented(rest));
        }
        lines.push("{% endif %}".to_owned());
        lines
    }

    /// Returns the template's text for the value of an element or attribute.
    fn value(&mut self, item: &Item, sample: Option<&str>, scope: Scope<'_>) -> String {
        let text = Simple::of("string");
        let value = item.value.as_ref().unwrap_or(&text);
        if let Some(fixed) = &item.fixed {
            return literal(fixed);
        }
        if let ([(only, _)], false) = (&value.choices[..], item.optional) {
            return literal(only);
        }
        let sample = sample.map(str::trim).filter(|sample| !sample.is_empty());
        let example = sample.map_or_else(|| example::of(value), str::to_owned);
        let is_id = scope.top && IDS.contains(&field::plain(&item.name).as_str());
        let fits_uuid = match (sample, &value.pattern) {
            (None, None) => value.base == "string" && value.max_length.is_none_or(|most| most >= 36),
            _ => example.len() == 36,
        };
        if value.base == "ID" {
            self.ids += 1;
            return format!("I{}_{{{{ about.id }}}}", self.ids);
        } else if is_id && fits_uuid {
            let upper =
                value.pattern.as_ref().is_some_and(|text| text.contains("A-") && !text.contains("a-"));
            return if upper { "{{ about.id | upper }}" } else { "{{ about.id }}" }.to_owned();
        } else if scope.top && value.base == "dateTime" && !item.optional {
            return "{{ about.now }}".to_owned();
        }
        let meaning = field::meaning_of(item, scope.parent);
        let name = meaning.map_or_else(|| field::identifier(&item.name), |meaning| meaning.field.to_owned());
        let of_officer = name == "officer_snils";
        if !of_officer && (scope.constant || self.is_constant(item)) {
            let taken: Vec<_> = self.out.settings.iter().map(|setting| setting.name.as_str()).collect();
            let name = unique(&name, scope.parent, &taken);
            let text = format!("{{{{ settings.{name} }}}}");
            self.out.settings.push(Setting { name, label: item.title().to_owned(), value: example });
            return text;
        }

        let mut holds = Holds::of(value, &name, &example);
        let fields = &self.out.fields;
        let fill = meaning.filter(|meaning| holds.accepts(meaning)).map_or("", |meaning| meaning.fill);
        let fill = if fields.iter().any(|other| other.fill == fill) { "" } else { fill };
        if let Holds::Text { example, .. } = &mut holds {
            let has_form = value.pattern.is_some() || value.known.is_some() || value.base != "string";
            example.take_if(|text| text.is_empty() || !fill.is_empty() || !(has_form || sample.is_some()));
        }
        let mut ru =
            meaning.filter(|_| item.label.is_empty()).map_or(item.title(), |meaning| meaning.ru).to_owned();
        let mut en = meaning.map_or(item.name.as_str(), |meaning| meaning.en).to_owned();
        let in_branch = scope.conditional && !scope.top && !item.optional;
        if in_branch || fields.iter().any(|other| other.ru == ru) {
            (ru, en) = (format!("{}: {ru}", scope.parent.title()), format!("{}: {en}", scope.parent.name));
        }
        let taken: Vec<_> = fields.iter().map(|field| field.name.as_str()).collect();
        let name = unique(&name, scope.parent, &taken);
        // A value that is empty in the sample may be left empty.
        let given = scope.present && (sample.is_some() || self.made_up);
        let may_be_empty = scope.present && !given;
        let mut text = match (may_be_empty, scope.conditional && !(item.optional && item.is_leaf())) {
            (true, _) => format!("fields.{name} or \"\""),
            (_, true) => format!("fields.{name} or {}", fail(&format!("не заполнено поле «{ru}»"))),
            _ => format!("fields.{name}"),
        };
        if matches!(holds, Holds::Checked("snils", _)) && example.contains('-') {
            text = format!("({text}) | snils");
        }
        let required = !scope.conditional && !may_be_empty;
        self.out.fields.push(Field { name, ru, en, required, fill, holds, sample: given.then_some(example) });
        format!("{{{{ {text} }}}}")
    }
}
