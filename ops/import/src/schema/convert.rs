//! Walks a schema and builds the form, its documents and its parties.

use super::{
    Converted,
    branches::{self, Member},
    documents::{self, Upload},
    json::Json,
    labels::{self, Wording, clip},
    layout,
    library::Library,
    node::{Node, Resolver},
    notes::{Failure, Place, Words, words},
    parties::{self, Block, Role},
    scalar, shapes,
};
use okno_application::{Condition, Field, FieldType, Form, MAX_DEPTH, MAX_FIELDS, Problem, limits::NAME_MAX};
use std::collections::BTreeMap;

/// The nesting of a schema. It exceeds that of a form, because needless groups are removed.
const DEPTH_MAX: usize = 2 * MAX_DEPTH;
/// The number of properties that one form may have after expansion, files and parties included.
const PROPERTIES_MAX: usize = 2 * MAX_FIELDS;
/// The number of documents of a service.
const DOCUMENTS_MAX: usize = 100;
const PARTY_NAME_MAX: usize = 400;
/// The keywords that are taken, or that neither constrain a value nor tell a clerk anything.
const KNOWN: &str = "$schema $id id $anchor $ref $comment $defs definitions title description type nullable \
    properties required require items minItems maxItems uniqueItems enum enumNames \
    x-enumNames enum_titles const examples example format pattern minLength maxLength minimum maximum \
    exclusiveMinimum exclusiveMaximum allOf oneOf anyOf if then else dependencies dependentSchemas \
    dependentRequired discriminator contentEncoding contentMediaType";

pub(super) fn form(library: &Library, path: &str) -> Result<Converted, Failure> {
    let mut converter = Converter { resolver: Resolver::new(library), blocks: Vec::new(), properties: 0 };
    let whole = Place::default();
    let root = converter.resolver.root(path)?;
    if !is_object(&root) {
        return Err(whole.fatal(words!(
            "Это не форма: схема должна описывать объект с полями («properties»).",
            "This is not a form: the schema must describe an object with \"properties\"."
        )));
    }
    converter.note_keywords(&root, &whole);
    let Parts { mut fields, uploads } = converter.members(&root, &whole, 0, false)?;
    for field in &mut fields {
        field.fill = scalar::fill(field);
    }
    if uploads.len() > DOCUMENTS_MAX {
        return Err(whole.fatal(words!(
            "В форме больше {DOCUMENTS_MAX} полей для файлов.",
            "The form has more than {DOCUMENTS_MAX} file fields."
        )));
    }
    let form = Form { fields };
    let problems = form.check();
    if !problems.is_empty() {
        return Err(Failure { problems, fatal: true });
    }
    let Converter { mut resolver, blocks, .. } = converter;
    let documents = documents::finish(&mut resolver, &uploads);
    let (parties, receivers) = parties::finish(&mut resolver, &blocks);
    let acceptance_grounds =
        library.grounds_of(path).map(|file| grounds(&mut resolver, &file)).unwrap_or_default();
    let title = clip(root.text("title").unwrap_or_default(), NAME_MAX);
    Ok(Converted { title, form, documents, parties, receivers, acceptance_grounds, notes: resolver.notes })
}

/// Reads the grounds for refusing to accept. They are the choices of `reject_reasons`.
fn grounds(resolver: &mut Resolver<'_>, file: &str) -> Vec<String> {
    let place = Place::default();
    let mut read = || -> Result<Vec<String>, Failure> {
        let reasons =
            resolver.root(file)?.properties().into_iter().find(|(name, _)| *name == "reject_reasons");
        let missing =
            || place.failure(words!("В нём нет «reject_reasons».", "It has no \"reject_reasons\"."));
        let list = resolver.node(reasons.ok_or_else(missing)?.1, &place)?;
        let item =
            if list.kind() == Some("array") { resolver.node(list.all("items"), &place)? } else { list };
        Ok(scalar::choices(resolver, &item, &place)?
            .iter()
            .map(|choice| clip(choice.text(), NAME_MAX))
            .collect())
    };
    read().unwrap_or_else(|failure| {
        for Problem { ru, en, .. } in failure.problems {
            let words = words!(
                "Основания для отказа из файла {file} не перенесены. {ru}",
                "The grounds for refusal in {file} were not taken. {en}"
            );
            resolver.note(&place, words);
        }
        Vec::new()
    })
}

fn is_object(node: &Node<'_>) -> bool {
    let has_members = |json: &Json| json.get("properties").is_some();
    node.kind().map_or_else(
        || node.alternatives().iter().any(|layer| has_members(layer.json)),
        |kind| kind == "object",
    )
}

/// What a part of a schema becomes.
#[derive(Default)]
struct Parts {
    fields: Vec<Field>,
    uploads: Vec<Upload>,
}

impl Parts {
    /// Returns false if a required file alone satisfies the required group around these parts.
    fn needs_fields(&self) -> bool {
        self.fields.iter().any(|field| field.required) || !self.uploads.iter().any(|upload| upload.required)
    }
}

impl From<Field> for Parts {
    fn from(field: Field) -> Self {
        Self { fields: vec![field], uploads: Vec::new() }
    }
}

/// A property while it is converted.
struct Slot<'a> {
    name: &'a str,
    /// The field with its name, hint and requirement. Its label is empty if the schema gives none.
    field: Field,
    place: Place,
    depth: usize,
}

struct Converter<'a> {
    resolver: Resolver<'a>,
    blocks: Vec<Block>,
    properties: usize,
}

impl<'a> Converter<'a> {
    /// Converts the members of an object. Of a party, it takes only those for which reception does not ask.
    fn members(
        &mut self,
        node: &Node<'a>,
        place: &Place,
        depth: usize,
        of_party: bool,
    ) -> Result<Parts, Failure> {
        let members = branches::members(&mut self.resolver, node, place)?;
        self.properties += members.len();
        if self.properties > PROPERTIES_MAX {
            let words =
                words!("В форме больше {MAX_FIELDS} полей.", "The form has more than {MAX_FIELDS} fields.");
            return Err(Place::default().fatal(words));
        }
        let filled = members.iter().filter(|member| member.layers.iter().any(|layer| layer.json.size() > 0));
        let siblings: Vec<String> = filled.map(|member| labels::snake(member.name)).collect();
        let mut all = Parts::default();
        let mut names = BTreeMap::new();
        for member in members.iter().filter(|member| !(of_party && parties::is_party_data(member.name))) {
            let place = place.child(member.name);
            let parts = match self.member(member, place.clone(), depth, &siblings) {
                Ok(parts) => parts,
                Err(failure) if failure.fatal || member.required => {
                    return Err(Failure { fatal: true, ..failure });
                }
                Err(failure) => {
                    for Problem { ru, en, .. } in failure.problems {
                        let words = words!(
                            "Необязательное поле пропущено. {ru}",
                            "The optional field was left out. {en}"
                        );
                        self.resolver.note(&place, words);
                    }
                    continue;
                }
            };
            let when = member.when.as_ref().and_then(|when| condition(when, &names, &all.fields));
            let is_lost = member.when.is_some() && (when.is_none() || !parts.uploads.is_empty());
            if is_lost {
                let words = words!(
                    "Условие показа не перенесено: поле или документ предлагается всегда и не обязателен.",
                    "The condition was not taken: the field or document is always offered and is optional."
                );
                self.resolver.note(&place, words);
            }
            for mut field in parts.fields {
                field.required &= member.when.is_none() || when.is_some();
                field.when.clone_from(&when);
                let name = layout::push(&mut all.fields, field);
                names.entry(member.name).or_insert(name);
            }
            for mut upload in parts.uploads {
                upload.required &= !is_lost;
                all.uploads.push(upload);
            }
        }
        layout::distinguish(&mut all.fields);
        layout::name_first(&mut all.fields);
        Ok(all)
    }

    fn member(
        &mut self,
        member: &Member<'a>,
        mut place: Place,
        depth: usize,
        siblings: &[String],
    ) -> Result<Parts, Failure> {
        let node = self.resolver.node(member.layers.clone(), &place)?;
        if node.is_empty() && depth == 0 && parties::is_party_name(member.name) {
            return Ok(Parts::default());
        }
        if node.is_empty() && !member.required {
            return Err(place.failure(words!("Его схема пуста.", "Its schema is empty.")));
        }
        let Wording { label, hint } = labels::wording(&node);
        if !label.is_empty() {
            place.label.clone_from(&label);
        }
        let field = Field {
            name: labels::field_name(member.name),
            label,
            hint,
            required: member.required && !node.is_nullable(),
            ..Field::default()
        };
        let slot = Slot { name: member.name, field, place, depth };
        if member.selects {
            let choices = scalar::choices_of_layers(&node);
            return Ok(Field { kind: FieldType::Choice, choices, ..self.labelled(&slot) }.into());
        }
        if depth == 0 {
            let repeated = node.kind() == Some("array");
            let one =
                if repeated { self.resolver.node(node.all("items"), &slot.place)? } else { node.clone() };
            if let Some(role) = parties::role(member.name, &slot.field.label, &one, siblings) {
                return self.party(&one, slot, role, repeated);
            }
        }
        self.value(&node, slot)
    }

    fn party(
        &mut self,
        node: &Node<'a>,
        mut slot: Slot<'a>,
        role: Role,
        repeated: bool,
    ) -> Result<Parts, Failure> {
        let place = Place { path: slot.place.path.clone(), label: clip(&slot.field.label, PARTY_NAME_MAX) };
        let receivers = parties::receivers(node);
        self.blocks.push(Block { role, place, required: slot.field.required, repeated, receivers });
        if role == Role::Details {
            let words = words!(
                "Адрес, документ и контакты вводятся при приёме вместе с заявителем.",
                "Reception enters the address, the document and the contacts with the applicant."
            );
            self.resolver.note(&slot.place, words);
        }
        let mut parts = self.members(node, &slot.place, slot.depth + 1, true)?;

        if slot.field.label.is_empty() {
            slot.field.label =
                if role == Role::Agent { "Представитель" } else { "Заявитель" }.to_owned();
        }
        slot.field.required &=
            parts.fields.iter().any(|field| field.required) || parts.uploads.iter().any(|one| one.required);
        if repeated && !parts.fields.is_empty() {
            parts
                .uploads
                .iter_mut()
                .for_each(|one| one.enter(slot.name, &slot.field.label, "", slot.field.required));
            let list = Field { kind: FieldType::List, fields: parts.fields, ..slot.field };
            return Ok(Parts { fields: vec![list], uploads: parts.uploads });
        }
        Ok(self.group(parts, slot))
    }

    fn value(&mut self, node: &Node<'a>, mut slot: Slot<'a>) -> Result<Parts, Failure> {
        if slot.depth > DEPTH_MAX {
            return Err(slot.place.fatal(words!(
                "Группы вложены слишком глубоко: уровней должно быть не больше {MAX_DEPTH}.",
                "The groups are nested too deeply: there may be at most {MAX_DEPTH} levels."
            )));
        }
        if shapes::is_geometry(node) {
            return Ok(self.geometry(node, slot).into());
        }
        self.note_keywords(node, &slot.place);
        if shapes::is_file(node) {
            return Ok(upload(slot));
        }
        if node.kind() == Some("array") {
            return self.array(node, slot);
        }
        if !is_object(node) && !self.is_union(node, &slot.place)? {
            let field = self.labelled(&slot);
            return scalar::field(&mut self.resolver, node, field, &slot.place).map(Parts::from);
        }
        if let Some(extras) = shapes::address(node) {
            return Ok(self.address(node, slot, &extras).into());
        }
        if shapes::is_phone(node) {
            return Ok(Field { kind: FieldType::Phone, ..self.labelled(&slot) }.into());
        }
        if shapes::is_full_name(node) {
            if node.text("title").is_none() {
                slot.field.label = "ФИО".to_owned();
            }
            return Ok(Field { hint: String::new(), ..self.labelled(&slot) }.into());
        }
        let parts = self.members(node, &slot.place, slot.depth + 1, false)?;
        if parts.fields.is_empty() && parts.uploads.is_empty() {
            return Ok(self.as_text(&slot).into());
        }
        Ok(self.group(parts, slot))
    }

    /// Returns true if a value is one of several objects, which references may name.
    fn is_union(&mut self, node: &Node<'a>, place: &Place) -> Result<bool, Failure> {
        let mut are_objects = node.kind().is_none() && node.alternatives().len() > 1;
        for layer in node.alternatives() {
            are_objects = are_objects && self.resolver.node(vec![layer], place)?.get("properties").is_some();
        }
        Ok(are_objects)
    }

    fn group(&mut self, mut parts: Parts, slot: Slot<'a>) -> Parts {
        let Field { label, hint, required, .. } = &slot.field;

        parts.uploads.iter_mut().for_each(|upload| upload.enter(slot.name, label, hint, *required));
        let required = *required && parts.needs_fields();
        let mut fields = layout::group(Field {
            kind: FieldType::Group,
            fields: parts.fields,
            required,
            ..slot.field.clone()
        });
        for field in fields.iter_mut().filter(|field| field.label.is_empty()) {
            field.label = self.labelled(&slot).label;
        }
        Parts { fields, uploads: parts.uploads }
    }

    fn array(&mut self, node: &Node<'a>, mut slot: Slot<'a>) -> Result<Parts, Failure> {
        let (min, max) = (scalar::count(node, "minItems"), scalar::count(node, "maxItems"));
        // A required array that the schema lets stay empty asks for nothing.
        let starts_empty = node.get("default").is_some_and(|default| default.size() == 0);
        slot.field.required &= min.is_some() || (node.get("minItems").is_none() && !starts_empty);
        let min = min.filter(|min| min.as_u64() > Some(1));
        let item = self.resolver.node(node.all("items"), &slot.place)?;
        if item.is_empty() || matches!(node.get("items"), Some(Json::Array(_))) {
            return Ok(self.as_text(&slot).into());
        }
        let own = labels::wording(&item);
        if slot.field.label.is_empty() && node.text("title").is_none() {
            slot.field.label.clone_from(&own.label);
        }
        if shapes::is_file(&item) {
            return Ok(upload(slot));
        }
        let is_union = self.is_union(&item, &slot.place)?;
        if !is_object(&item) && !is_union && item.kind() != Some("array") {
            // If there are no choices, the row repeats the notes about them.
            let notes = self.resolver.notes.len();
            let choices = scalar::choices(&mut self.resolver, &item, &slot.place)?;
            if !choices.is_empty() {
                let field =
                    Field { kind: FieldType::MultipleChoice, choices, min, max, ..self.labelled(&slot) };
                return Ok(scalar::repair(&mut self.resolver, field, &slot.place).into());
            }
            self.resolver.notes.truncate(notes);
        }
        if max.as_ref().is_some_and(|max| max.as_u64() == Some(1)) {
            slot.depth += 1;
            return self.value(&item, slot);
        }
        let list = self.labelled(&slot);
        let mut row = self.row(&item, &slot, own, &list.label)?;
        row.uploads.iter_mut().for_each(|one| one.enter(slot.name, &list.label, &list.hint, list.required));
        let required = list.required && row.needs_fields();
        let fields = match row.fields.as_slice() {
            [] => Vec::new(),
            // The files are documents now, so one text describes them all.
            [only] if only.kind == FieldType::LongText && !row.uploads.is_empty() => {
                let label = labels::within(&list.label, &only.label);
                vec![Field { kind: FieldType::LongText, label, required, ..list }]
            }
            _ => {
                let list = Field { kind: FieldType::List, fields: row.fields, required, min, max, ..list };
                vec![scalar::repair(&mut self.resolver, list, &slot.place)]
            }
        };
        Ok(Parts { fields, uploads: row.uploads })
    }

    /// Converts the item of an array to the members of a row.
    fn row(
        &mut self,
        item: &Node<'a>,
        list: &Slot<'a>,
        own: Wording,
        list_label: &str,
    ) -> Result<Parts, Failure> {
        let is_single = shapes::is_geometry(item)
            || shapes::address(item).is_some()
            || shapes::is_full_name(item)
            || shapes::is_phone(item);
        if (is_object(item) || self.is_union(item, &list.place)?)
            && !is_single
            && (item.get("properties").is_some() || !item.alternatives().is_empty())
        {
            self.note_keywords(item, &list.place);
            return self.members(item, &list.place, list.depth + 1, false);
        }
        let label = if own.label.is_empty() { list_label.to_owned() } else { own.label };
        // The list's name may tell the type of its values, as `phones` does.
        let name =
            list.field.name.strip_suffix('s').filter(|name| !name.is_empty()).unwrap_or("value").to_owned();
        let field = Field { name, label, hint: own.hint, required: true, ..Field::default() };
        self.value(item, Slot { name: "file", field, place: list.place.clone(), depth: list.depth + 1 })
    }

    fn address(&mut self, node: &Node<'a>, mut slot: Slot<'a>, extras: &[String]) -> Field {
        let mut required = node.names("required");
        required
            .retain(|name| !extras.contains(&labels::snake(name)) && !matches!(*name, "city" | "locality"));
        let mut words = Words { ru: String::new(), en: String::new() };
        if !extras.is_empty() {
            let names = extras.join(", ");
            words = words!(
                " Служебные поля не перенесены: {names}.",
                " These technical fields were not taken: {names}."
            );
        }
        if !required.is_empty() {
            words.ru.push_str(" Обязателен только населённый пункт.");
            words.en.push_str(" Only the locality is required.");
        }
        if let Words { ru, en } = words
            && !ru.is_empty()
        {
            self.resolver.note(
                &slot.place,
                words!("Адрес вводится по частям.{ru}", "The address is typed in parts.{en}"),
            );
        }
        if slot.field.label.is_empty() {
            slot.field.label = "Адрес".to_owned();
        }
        Field { kind: FieldType::Address, ..slot.field }
    }

    fn geometry(&mut self, node: &Node<'a>, slot: Slot<'a>) -> Field {
        if node.properties().iter().any(|(name, _)| *name == "type") {
            let words = words!(
                "Фигура на карте вводится как координаты её точек.",
                "The shape on the map is typed as the coordinates of its points."
            );
            self.resolver.note(&slot.place, words);
        }
        // The GeoJSON standard's own titles and descriptions are not meant for clerks.
        let own = labels::wording(&Node {
            layers: node.layers.iter().take(1).cloned().collect(),
            ..Node::default()
        });
        Field {
            kind: FieldType::Coordinates,
            name: if labels::snake(slot.name) == "geo_json" {
                "coordinates".to_owned()
            } else {
                slot.field.name
            },
            label: if own.label.is_empty() { "Координаты".to_owned() } else { own.label },
            hint: own.hint,
            // The default, an empty map, satisfies the schema.
            required: slot.field.required && node.get("default").is_none(),
            ..Field::default()
        }
    }

    fn as_text(&mut self, slot: &Slot<'a>) -> Field {
        let words = words!(
            "Состав значения в схеме не описан или не поддерживается, поэтому оно вводится текстом.",
            "The structure of the value is missing or unsupported, so it is typed as text."
        );
        self.resolver.note(&slot.place, words);
        Field { kind: FieldType::LongText, ..self.labelled(slot) }
    }

    /// Returns the slot's field with a label, which is made of its name if need be.
    fn labelled(&mut self, slot: &Slot<'a>) -> Field {
        let mut field = slot.field.clone();
        if field.label.is_empty() {
            field.label = labels::usual(slot.name).unwrap_or_else(|| {
                let words = words!(
                    "В схеме нет подписи; она составлена из имени поля. Проверьте её.",
                    "The schema has no title, so the label was made of the field's name. Check it."
                );
                self.resolver.note(&slot.place, words);
                labels::from_name(slot.name)
            });
        }
        field
    }

    fn note_keywords(&mut self, node: &Node<'a>, place: &Place) {
        let is_taken = |key: &str, value: &Json| match key {
            "additionalProperties" | "default" => value.size() == 0,
            _ => KNOWN.split(' ').any(|known| known == key),
        };
        let keywords = node.layers.iter().flat_map(|layer| layer.json.entries());
        let mut others: Vec<&str> =
            keywords.filter(|(key, value)| !is_taken(key, value)).map(|(key, _)| key).collect();
        // Of two different constraints, only the first is read.
        let is_contested = |key: &&str| node.all(key).iter().any(|layer| Some(layer.json) != node.get(key));
        others.extend(
            "minimum maximum minLength maxLength minItems maxItems pattern enum const"
                .split(' ')
                .filter(is_contested),
        );
        others.sort_unstable();
        others.dedup();
        if !others.is_empty() {
            let keys = clip(&others.join(", "), 300);
            let words =
                words!("Не перенесены свойства схемы: {keys}.", "These keywords were not taken: {keys}.");
            self.resolver.note(place, words);
        }
    }
}

fn upload(slot: Slot<'_>) -> Parts {
    let Field { label, hint, required, .. } = slot.field;
    Parts { fields: Vec::new(), uploads: vec![Upload::new(slot.name, label, hint, required)] }
}

/// Returns the condition in the form's terms, if an earlier choice or boolean can satisfy it.
fn condition(when: &Condition, names: &BTreeMap<&str, String>, earlier: &[Field]) -> Option<Condition> {
    let name = names.get(when.field.as_str())?;
    let other = earlier.iter().find(|field| field.name == *name)?;
    let is_possible = |value: &String| match other.kind {
        FieldType::Boolean => value.parse::<bool>().is_ok(),
        _ => other.choices.iter().any(|choice| choice.value == *value),
    };
    when.equals
        .iter()
        .all(is_possible)
        .then(|| Condition { field: name.clone(), equals: when.equals.clone() })
}
