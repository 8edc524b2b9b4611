//! Lists the members of an object, including those that `if`, `dependencies`, `oneOf` and `anyOf` add.

use super::{
    json::Json,
    labels::clip,
    node::{Layer, Node, Resolver},
    notes::{Failure, Place, words},
};
use okno_application::{Condition, MAX_FIELDS};
use std::collections::BTreeSet;

/// The keywords of a branch that are taken, or that constrain nothing.
const TAKEN: &str = "$ref $comment $defs definitions title description type properties required additionalProperties \
                     allOf oneOf anyOf if then else dependencies dependentSchemas dependentRequired";

pub(super) struct Member<'a> {
    pub name: &'a str,
    pub layers: Vec<Layer<'a>>,
    pub required: bool,
    /// The condition, which names its field as the schema does.
    pub when: Option<Condition>,
    /// True if the member chooses among alternatives. Each of its layers then has some of its values.
    pub selects: bool,
}

/// A part of an object that applies only sometimes.
struct Branch<'a> {
    node: Node<'a>,
    when: Option<Condition>,
}

pub(super) fn members<'a>(
    resolver: &mut Resolver<'a>,
    node: &Node<'a>,
    place: &Place,
) -> Result<Vec<Member<'a>>, Failure> {
    let mut required = node.names("required");
    let misspelt = node.names("require");
    if !misspelt.is_empty() {
        resolver.note(
            place,
            words!("Опечатка «require» прочитана как «required».", "\"require\" was read as \"required\"."),
        );
        required.extend(misspelt);
    }
    let mut members = Vec::new();
    for (name, layers) in node.properties() {
        // Draft 3 marks a required property in the property itself.
        let marked = layers.iter().any(|layer| matches!(layer.json.get("required"), Some(Json::Bool(true))));
        members.push(Member {
            name,
            layers,
            required: required.contains(name) || marked,
            when: None,
            selects: false,
        });
    }
    let own = members.len();
    let mut sometimes = BTreeSet::new();
    let mut lost = BTreeSet::new();
    for branch in branches(resolver, node, place)? {
        for (key, _) in branch
            .node
            .layers
            .iter()
            .flat_map(|layer| layer.json.entries())
            .filter(|(key, _)| !TAKEN.split(' ').any(|own| own == *key))
        {
            let key = clip(key, 100);
            resolver.note(
                place,
                words!(
                    "В условной части схемы не перенесено свойство {key}.",
                    "The keyword {key} of a conditional part was not taken."
                ),
            );
        }
        if branch.node.layers.iter().any(|layer| *layer.json == Json::Bool(false)) {
            resolver.note(
                place,
                words!(
                    "Запрет в условной части схемы не перенесён.",
                    "A conditional part forbids answers, which was not taken."
                ),
            );
        }
        let needed = branch.node.names("required");
        sometimes.extend(
            members[..own]
                .iter()
                .filter(|one| !one.required && needed.contains(one.name))
                .map(|one| one.name),
        );
        for (name, layers) in branch.node.properties() {
            expect_few(&members, place)?;
            let required = needed.contains(name);
            let selects = branch.when.as_ref().is_some_and(|when| when.field == name);
            let is_same = |one: &Member<'_>| {
                one.layers.iter().map(|layer| layer.json).eq(layers.iter().map(|layer| layer.json))
            };
            // Two definitions become two fields, if no answer shows both.
            let is_apart = |one: &Member<'_>| {
                one.when.as_ref().zip(branch.when.as_ref()).is_some_and(|(one, other)| {
                    one.field == other.field && one.equals.iter().all(|value| !other.equals.contains(value))
                })
            };
            let namesakes = || members.iter().enumerate().filter(|(_, one)| one.name == name);
            let found = namesakes()
                .find(|(_, one)| is_same(one))
                .or_else(|| namesakes().find(|(_, one)| !is_apart(one)));
            if !selects
                && found.is_some_and(|(_, one)| !is_same(one))
                && layers.iter().any(|layer| layer.json.size() > 0 || *layer.json == Json::Bool(false))
            {
                lost.insert(name);
            }
            if found.is_none() && namesakes().next().is_some() {
                let words = words!(
                    "При разных ответах поле описано по-разному, поэтому оно стало несколькими полями.",
                    "The field differs between branches, so it became several fields."
                );
                resolver.note(&place.child(name), words);
            }
            match found.map(|(position, _)| position) {
                Some(position) if position < own => {}
                Some(position) => {
                    let member = &mut members[position];
                    member.layers.extend(layers.into_iter().filter(|_| selects));
                    if member.required != required && !selects {
                        sometimes.insert(name);
                    }
                    member.required &= required || selects;
                    member.when = either(member.when.take(), branch.when.clone());
                }
                None => {
                    let when = branch.when.clone().filter(|_| !selects);
                    members.push(Member { name, layers, required: required || selects, when, selects });
                }
            }
        }
    }
    expect_few(&members, place)?;
    // A field must follow the one on which it depends.
    members[own..].sort_by_key(|member| !member.selects);
    for name in lost {
        let words = words!(
            "При условии схема описывает поле иначе. Это не перенесено.",
            "Under a condition, the schema describes the field differently. That was not taken."
        );
        resolver.note(&place.child(name), words);
    }
    for member in members[own..].iter_mut().filter(|member| member.when.is_none() && !member.selects) {
        member.required = required.contains(member.name);
        sometimes.insert(member.name);
    }
    for name in sometimes {
        let words = words!(
            "В схеме поле нужно только при условии, которое не перенесено. Проверьте, когда его требовать.",
            "The schema needs the field only under a condition that was not taken. Check when to require it."
        );
        resolver.note(&place.child(name), words);
    }
    for name in required.into_iter().filter(|name| members.iter().all(|member| member.name != *name)) {
        let name = clip(name, 100);
        let words = words!(
            "Среди обязательных названо поле «{name}», которого в схеме нет.",
            "The required field \"{name}\" does not exist in the schema."
        );
        resolver.note(place, words);
    }
    Ok(members)
}

fn expect_few(members: &[Member<'_>], place: &Place) -> Result<(), Failure> {
    if members.len() <= MAX_FIELDS {
        return Ok(());
    }
    Err(place
        .fatal(words!("В форме больше {MAX_FIELDS} полей.", "The form has more than {MAX_FIELDS} fields.")))
}

/// Joins the conditions of two branches that have the same member.
fn either(first: Option<Condition>, second: Option<Condition>) -> Option<Condition> {
    let (mut first, second) = first.zip(second).filter(|(first, second)| first.field == second.field)?;
    first.equals.extend(second.equals);
    Some(first)
}

fn branches<'a>(
    resolver: &mut Resolver<'a>,
    node: &Node<'a>,
    place: &Place,
) -> Result<Vec<Branch<'a>>, Failure> {
    let mut branches = Vec::new();
    let mut open = vec![(node.clone(), true)];
    while let Some((node, is_own)) = open.pop() {
        let first = branches.len();
        for layer in &node.layers {
            let test =
                layer.json.get("if").filter(|test| test.get("properties").is_some_and(|all| all.size() == 1));
            let when = test.and_then(condition);
            for (key, when) in [("then", when.clone()), ("else", when.and_then(opposite))] {
                if let Some(json) = layer.json.get(key) {
                    branches.push(Branch { node: resolver.node(vec![layer.inner(json)], place)?, when });
                }
            }
            let keys = ["dependencies", "dependentSchemas", "dependentRequired"];
            for (_, json) in keys.iter().filter_map(|key| layer.json.get(key)).flat_map(Json::entries) {
                for name in json.items().iter().filter_map(Json::text) {
                    let words = words!(
                        "В схеме поле обязательно, если заполнено другое. Это правило не перенесено.",
                        "The schema requires the field if another one is filled in. That rule was not taken."
                    );
                    resolver.note(&place.child(name), words);
                }
                branches.push(Branch { node: resolver.node(vec![layer.inner(json)], place)?, when: None });
            }
        }
        let alternatives = node.alternatives();
        // A single alternative is already part of the node.
        for layer in if alternatives.len() > 1 { alternatives } else { Vec::new() } {
            let node = resolver.node(vec![layer], place)?;
            let when = node.layers.iter().find_map(|layer| condition(layer.json));
            branches.push(Branch { node, when });
        }
        // A condition within another one cannot be expressed, because a field has only one.
        branches[first..].iter_mut().filter(|_| !is_own).for_each(|branch| branch.when = None);
        open.extend(
            branches[first..].iter().map(|branch| (branch.node.clone(), is_own && branch.when.is_none())),
        );
    }
    Ok(branches)
}

/// Reads the condition of the first property that a schema limits to a constant, or else of its first property.
fn condition(json: &Json) -> Option<Condition> {
    let all = json.get("properties")?.entries();
    let is_constant = |test: &Json| {
        test.get("const").is_some() || test.get("enum").is_some_and(|values| values.size() == 1)
    };
    let is_test = |test: &Json| test.get("enum").is_some() && test.get("type").is_none();
    let (name, test) = *all
        .first()
        .filter(|(_, test)| is_test(test))
        .or_else(|| all.iter().find(|(_, test)| is_constant(test)))
        .or(all.first())?;
    let values = test.get("const").into_iter().chain(test.get("enum").map(Json::items).unwrap_or_default());
    let equals: Vec<String> = values.filter_map(Json::scalar).collect();
    (!equals.is_empty()).then(|| Condition { field: name.to_owned(), equals })
}

fn opposite(when: Condition) -> Option<Condition> {
    let [value] = when.equals.as_slice() else { return None };
    Some(Condition { equals: vec![(!value.parse::<bool>().ok()?).to_string()], ..when })
}
