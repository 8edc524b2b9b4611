//! Describes the invalid fields of a request by its own paths, in the caller's language.
//!
//! The domain names a field as its own types do, and those names are in `ErrorInfo.metadata`, on which released
//! programs rely. They lack some of the contract's wrappers, so the path is sought in the request itself.

use crate::{blobs::known::ID_EXPECTED, failure::Language};
use okno_domain::{
    entity::Refusal,
    refusal::{FIELD_INVALID, FIELD_TOO_LONG},
};
use prost_reflect::{DescriptorPool, DynamicMessage, ReflectMessage, Value};
use std::sync::LazyLock;

/// The details of these refusals name places in a file or in a form's answers.
const OWN_PATHS: [&str; 4] = ["ANSWERS_INVALID", "ANSWERS_MISSING", "CATALOGUE_INVALID", "TEMPLATE_INVALID"];
/// The domain's names that have nothing in common with the contract's.
const RENAMED: [(&str, &str); 3] = [("id", "office"), ("until", "last_day"), ("from", "first_day")];
/// The detail that lists the valid values of another one. It names no field.
pub(crate) const KNOWN: &str = "known";
/// The maximum number of wrappers that a path may lack in a row.
const WRAPPERS_MAX: u32 = 3;

/// Decodes the request of the method at `path`, such as `/okno.v1.CaseService/GetCase`.
pub(crate) fn decode(path: &str, bytes: &[u8]) -> Option<DynamicMessage> {
    static POOL: LazyLock<Option<DescriptorPool>> =
        LazyLock::new(|| DescriptorPool::decode(okno_proto::FILE_DESCRIPTOR_SET).ok());
    let (service, name) = path.strip_prefix('/')?.split_once('/')?;
    let method = POOL.as_ref()?.get_service_by_name(service)?.methods().find(|own| own.name() == name)?;
    DynamicMessage::decode(method.input(), bytes).ok()
}

/// Returns a detail's name without the place of its document or file, which version 0.3.0 did not give ([`Refusal::within`]).
pub(crate) fn short_name<'a>(refusal: &Refusal, mut detail: &'a str) -> &'a str {
    if ![FIELD_INVALID.code, FIELD_TOO_LONG.code].contains(&refusal.reason.as_str()) {
        return detail;
    }
    while let Some((parent, rest)) = detail.split_once('.')
        && (parent == "entry" || parent.starts_with("documents[") || parent.starts_with("files["))
    {
        detail = rest;
    }
    detail
}

/// Returns the request's path for a detail, or `None` if the detail names none of its fields.
pub(crate) fn path(refusal: &Refusal, request: &DynamicMessage, detail: &str) -> Option<String> {
    if OWN_PATHS.contains(&refusal.reason.as_str()) && detail != "answers_json" {
        return None;
    }
    // A request may have other ids beside that of a file.
    let is_file = detail == "id" && refusal.details.get(detail).is_some_and(|text| text == ID_EXPECTED);
    if is_file && request.descriptor().get_field_by_name("file_id").is_some() {
        return Some("file_id".into());
    }
    let names = Vec::from_iter(detail.split('.'));
    // The domain may also have a wrapper that the contract lacks.
    (0..names.len()).find_map(|skipped| closest(request, &names[skipped..], 0)).map(|(_, path)| path)
}

/// Returns the path in `message` that differs least from `names`, after its distance.
fn closest(message: &DynamicMessage, names: &[&str], wrappers: u32) -> Option<(u32, String)> {
    let (first, rest) = names.split_first()?;
    let (name, index) = first.split_at(first.find('[').unwrap_or(first.len()));
    let mut found = Vec::new();
    for field in message.descriptor().fields() {
        let (own, value) = (field.name(), message.get_field(&field));
        // Without an index, only a list's sole item can be meant.
        let inner = |index: &str, names: &[&str], wrappers| {
            let (item, index) = match &*value {
                Value::List(items) if index.is_empty() => {
                    (items.first().filter(|_| items.len() == 1)?, "[0]")
                }
                Value::List(items) => {
                    (items.get(index.trim_matches(['[', ']']).parse::<usize>().ok()?)?, index)
                }
                other => (other, ""),
            };
            closest(item.as_message()?, names, wrappers)
                .map(|(distance, path)| (distance, format!("{own}{index}.{path}")))
        };
        let is_similar = own.ends_with(&format!("_{name}"))
            || own.starts_with(&format!("{name}_"))
            || name.strip_suffix("_ms") == Some(own)
            || own.strip_suffix('s') == Some(name)
            || RENAMED.contains(&(name, own));
        if own == name || is_similar {
            // A well-formed id is not the malformed one, and a message yields to its field of the same name.
            let is_unlikely = !message.has_field(&field)
                || value.as_str().is_some_and(|id| uuid::Uuid::try_parse(id).is_ok());
            let yields = rest.is_empty()
                && value
                    .as_message()
                    .is_some_and(|inner| inner.descriptor().get_field_by_name(name).is_some());
            let distance = if own == name {
                2 * u32::from(yields && message.has_field(&field))
            } else {
                2 * WRAPPERS_MAX + u32::from(is_unlikely)
            };
            let below = match rest {
                [] => Some((0, format!("{own}{index}"))),
                _ if field.is_map() => Some((0, format!("{own}.{}", rest.join(".")))),
                _ => inner(index, rest, 0),
            };
            found.extend(below.map(|(more, path)| (distance + more, path)));
        }
        let is_present = message.has_field(&field) || wrappers == 0 && field.containing_oneof().is_none();
        if wrappers < WRAPPERS_MAX && is_present && !["meta", "read"].contains(&own) {
            let distance = if message.has_field(&field) { 1 } else { 4 * WRAPPERS_MAX };
            found.extend(inner("", names, wrappers + 1).map(|(more, path)| (distance + more, path)));
        }
    }
    found.into_iter().min_by_key(|(distance, _)| *distance)
}

/// Returns what is wrong with the field that a detail names.
pub(crate) fn description(refusal: &Refusal, (detail, value): (&str, &str), language: Language) -> String {
    if refusal.details.contains_key(KNOWN) {
        return format!("{}: {value}", language.t("Неизвестное значение", "an unknown value"));
    }
    if refusal.reason == "ENTITY_ID_MALFORMED" {
        return language.t(&refusal.text_ru, &refusal.text_en).to_owned();
    }
    if language == Language::English || OWN_PATHS.contains(&refusal.reason.as_str()) {
        return value.to_owned();
    }
    let stated = refusal.text_ru.strip_prefix(&format!("{detail}: ")).map(str::to_owned);
    let is_russian = value.contains(|ch| matches!(ch, 'а'..='я'));
    // Such a refusal has a Russian message of its own.
    let is_explained = refusal.details.len() == 1 && refusal.text_en.ends_with(value) && !is_russian;
    stated
        .or_else(|| okno_text::expectation_in_russian(value))
        .unwrap_or_else(|| if is_explained { refusal.text_ru.clone() } else { value.to_owned() })
}
