//! Writes a service as a catalogue file that loads back unchanged.

use super::description::{AUTHORITY, Property, SERVICE, Shape, items};
use okno_proto::{fields::Fields, v1};
use std::collections::BTreeMap;

/// Returns the file's text. It includes the authority, so that another region can load it too.
pub fn export(
    service: &v1::Service,
    form: Option<&impl serde::Serialize>,
) -> Result<String, toml::ser::Error> {
    let mut file = String::from("format = 1\n");
    if let Some(authority) = &service.authority {
        file += &format!("\n[[authority]]\n{}", section(authority, AUTHORITY, "", "authority."));
    }
    file += &format!("\n[[service]]\n{}", section(service, SERVICE, "", "service."));
    if let Some(form) = form {
        // The serializer omits the headers of tables without values, which leaves `[[service.form.fields]]`.
        file += "\n";
        file += &toml::to_string(&BTreeMap::from([("service", BTreeMap::from([("form", form)]))]))?;
    }
    Ok(file)
}

/// Writes the table at `path`, and then its own sections. Their headers begin with `prefix`.
pub(super) fn section(message: &dyn Fields, properties: &[Property], path: &str, prefix: &str) -> String {
    let mut text = assignments(message, properties, path).join("\n") + "\n";
    for one in properties {
        if let Shape::Section(members) = one.shape
            && message.field(&one.path(path)).is_some()
        {
            let header = format!("{prefix}{}", one.key);
            text += &format!(
                "\n[{header}]\n{}",
                section(message, members, &one.path(path), &format!("{header}."))
            );
        }
    }
    text
}

fn assignments(message: &dyn Fields, properties: &[Property], path: &str) -> Vec<String> {
    let assignment = |one: &Property| {
        let value = value(message, one.shape, &one.path(path)).filter(|value| value != one.omitted)?;
        Some(format!("{} = {value}", one.key))
    };
    properties.iter().filter_map(assignment).collect()
}

/// Returns a value in TOML syntax, or `None` if it is empty.
fn value(message: &dyn Fields, shape: Shape, path: &str) -> Option<String> {
    let text = message.field(path)?;
    let each = |shape| items(message, path).filter_map(|item| value(message, shape, &item)).collect();
    let (open, parts, between, close): (_, Vec<_>, _, _) = match shape {
        Shape::Lines => ("[", each(Shape::Line), ", ", "]"),
        Shape::Enums(name) => ("[", each(Shape::Enum(name)), ", ", "]"),
        Shape::List(members) => ("[\n    ", each(Shape::Table(members)), ",\n    ", ",\n]"),
        Shape::Table(members) => ("{ ", assignments(message, members, path), ", ", " }"),
        _ if text.is_empty() => return None,
        Shape::Enum(name) => return Some(format!("\"{}\"", name(text.parse().ok()?)?.to_lowercase())),
        Shape::Flag | Shape::Number | Shape::Money | Shape::Date if text.parse::<toml::Value>().is_ok() => {
            return Some(text);
        }
        _ => return Some(toml::Value::from(text).to_string()),
    };
    (!parts.is_empty()).then(|| format!("{open}{}{close}", parts.join(between)))
}
