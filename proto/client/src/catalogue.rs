//! Computes what loading catalogue files would change. Records from the files and from the cluster are
//! converted to the file format (ops/catalogue/README.md) and compared key by key.

use okno_proto::v1;
use std::collections::BTreeMap;
use toml::{Table, Value};

/// The tables that a catalogue file may hold.
pub const KINDS: [&str; 3] = ["authority", "service", "calendar"];

/// Parses a catalogue file into its records, each with its kind.
pub fn records(text: &str) -> Result<Vec<(&'static str, Table)>, toml::de::Error> {
    let mut file: Table = toml::from_str(text)?;
    let mut records = Vec::new();
    for kind in KINDS {
        if let Some(Value::Array(items)) = file.remove(kind) {
            records.extend(items.into_iter().filter_map(|item| match item {
                Value::Table(record) => Some((kind, record)),
                _ => None,
            }));
        }
    }
    Ok(records)
}

/// A catalogue record flattened to dotted keys: `execution.days` → `5`. An empty value equals an absent one.
pub type Record = BTreeMap<String, String>;

/// One difference between two records: the key's path, its current value and its new value.
pub type Line = (String, String, String);

pub fn compare(now: &Record, file: &Record) -> Vec<Line> {
    let mut keys: Vec<&String> = now.keys().chain(file.keys()).collect();
    keys.sort();
    keys.dedup();
    let value = |record: &Record, key: &String| record.get(key).cloned().unwrap_or_default();
    keys.into_iter()
        .map(|key| (key.clone(), value(now, key), value(file, key)))
        .filter(|(_, now, file)| now != file)
        .collect()
}

/// Flattens a record from a file, filling in the format's defaults.
pub fn of_file(kind: &str, table: &Table) -> Record {
    let mut table = table.clone();
    if kind == "service" {
        for key in ["active", "representative"] {
            table.entry(key).or_insert(Value::Boolean(true));
        }
        // The first day belongs to the publication, not to the content.
        table.remove("in_force_from");
    }
    // `working_days` is only a cross-check of a calendar's listed days, so it is not compared.
    table.remove("working_days");
    flat(table)
}

/// Returns true if a key of a service has the value that the format gives to an omitted key.
fn is_default(path: &str, value: &str) -> bool {
    let (table, key) = (path.split('.').next().unwrap_or(path), path.rsplit('.').next().unwrap_or(path));
    match (table, key) {
        ("route", _) => matches!(value, "authority" | "unspecified"),
        ("documents", "returned") | ("form", "required") => value == "false",
        ("roles", "min" | "max") | ("fee", "kopecks") => value == "0",
        ("form", "type") => value == "text",
        _ => false,
    }
}

fn flat(table: Table) -> Record {
    let mut record = Record::new();
    flatten_into(&mut record, String::new(), &Value::Table(table));
    record.retain(|path, value| !is_default(path, value));
    record
}

/// Keys that identify a list item, so that inserting an item does not show all later ones as changed.
const ITEM_KEYS: [&str; 5] = ["code", "date", "from", "name", "value"];

fn flatten_into(record: &mut Record, path: String, value: &Value) {
    let under = |key: &str| if path.is_empty() { key.to_owned() } else { format!("{path}.{key}") };
    match value {
        Value::Table(table) => {
            for (key, value) in table {
                flatten_into(record, under(key), value);
            }
        }
        Value::Array(items) if items.iter().any(Value::is_table) => {
            let mut names = Vec::new();
            for (n, item) in items.iter().enumerate() {
                let name =
                    ITEM_KEYS.iter().find_map(|name| item.get(*name)).map_or_else(|| n.to_string(), plain);
                flatten_into(record, under(&name), item);
                names.push(name);
            }
            // The order of a form's fields is part of its content.
            if path.starts_with("form.") {
                record.insert(path, names.join(", "));
            }
        }
        Value::Array(items) => {
            let items: Vec<String> = items.iter().map(plain).collect();
            flatten_into(record, path, &Value::String(items.join(", ")));
        }
        value => {
            let text = plain(value);
            if !text.is_empty() {
                record.insert(path, text);
            }
        }
    }
}

fn plain(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        other => other.to_string(),
    }
}

// ---- Records of the cluster in the form of the files ----

fn table<const N: usize>(pairs: [(&str, Value); N]) -> Value {
    Value::Table(pairs.into_iter().map(|(key, value)| (key.to_owned(), value)).collect())
}

fn string_value(text: &str) -> Value {
    Value::String(text.to_owned())
}

fn text(text: Option<&v1::Text>) -> Value {
    text.map_or(string_value(""), |text| {
        table([("ru", string_value(&text.ru)), ("en", string_value(&text.en))])
    })
}

/// Converts a protobuf enum name to its spelling in files: `DOCUMENT_NEED_WHEN_APPLIES` → `when_applies`.
fn enum_value(name: &str, prefix: &str) -> Value {
    string_value(&name.trim_start_matches(prefix).to_lowercase())
}

fn source(source: Option<&v1::Source>) -> Value {
    source.map_or(string_value(""), |source| {
        table([
            ("act", string_value(&source.act)),
            ("clause", string_value(&source.clause)),
            ("checked", string_value(&source.checked_on)),
            ("against", string_value(&source.against)),
            ("verified", Value::Boolean(source.verified)),
        ])
    })
}

fn term(term: Option<&v1::Term>, of: Option<&v1::Source>) -> Value {
    term.map_or(string_value(""), |term| {
        let kind = enum_value(term.kind().as_str_name(), "DAY_KIND_");
        table([("days", Value::Integer(term.days.into())), ("kind", kind), ("source", source(of))])
    })
}

fn strings(items: &[String]) -> Value {
    Value::Array(items.iter().map(|item| string_value(item)).collect())
}

fn number(number: impl ToString) -> Value {
    Value::String(number.to_string())
}

fn grounds(grounds: &[v1::Ground]) -> Value {
    let ground =
        |one: &v1::Ground| table([("code", string_value(&one.code)), ("name", text(one.name.as_ref()))]);
    Value::Array(grounds.iter().map(ground).collect())
}

fn fee(fee: &v1::Fee) -> Value {
    let exemptions = fee.exemptions.iter().map(|one| {
        table([
            ("code", string_value(&one.code)),
            ("name", text(one.name.as_ref())),
            ("kopecks", number(one.kopecks)),
        ])
    });
    let payee = fee.payee.clone().unwrap_or_default();
    let payee = [
        ("name", payee.name),
        ("inn", payee.inn),
        ("kpp", payee.kpp),
        ("account", payee.account),
        ("bank", payee.bank),
        ("bik", payee.bik),
        ("bank_account", payee.bank_account),
        ("kbk", payee.kbk),
        ("oktmo", payee.oktmo),
    ];
    table([
        ("name", text(fee.name.as_ref())),
        ("kopecks", number(fee.kopecks)),
        ("legal_entity_kopecks", fee.legal_entity_kopecks.map_or(string_value(""), number)),
        ("exemptions", Value::Array(exemptions.collect())),
        ("payee", table(payee.map(|(key, value)| (key, Value::String(value))))),
    ])
}

/// Flattens a service without its application form. [`of_definition`] includes the form.
pub fn of_service(service: &v1::Service) -> Record {
    of_definition(service, "")
}

/// Flattens a service with its application form, as `GetService` returns them.
pub fn of_definition(service: &v1::Service, form_json: &str) -> Record {
    let roles = service.roles.iter().map(|role| {
        let (code, name) = (string_value(&role.code), text(role.name.as_ref()));
        table([("code", code), ("name", name), ("min", number(role.min)), ("max", number(role.max))])
    });
    let documents = service.documents.iter().map(|document| {
        table([
            ("code", string_value(&document.code)),
            ("name", text(document.name.as_ref())),
            ("need", enum_value(document.need().as_str_name(), "DOCUMENT_NEED_")),
            ("form", enum_value(document.presentation().as_str_name(), "DOCUMENT_PRESENTATION_")),
            ("set", string_value(&document.set)),
            ("returned", Value::Boolean(document.returned)),
        ])
    });
    let suspensions = service.suspension_reasons.iter().map(|reason| {
        table([
            ("code", string_value(&reason.code)),
            ("name", text(reason.name.as_ref())),
            ("longest", term(reason.longest.as_ref(), None)),
            ("source", source(reason.source.as_ref())),
        ])
    });
    let receivers = service.receivers().map(|kind| enum_value(kind.as_str_name(), "RECEIVER_KIND_"));
    let storage = service.storage.as_ref();
    let record = table([
        ("code", string_value(&service.code)),
        ("name", text(service.name.as_ref())),
        ("authority", string_value(service.authority.as_ref().map_or("", |authority| &authority.code))),
        ("group", string_value(&service.ticket_group)),
        ("active", Value::Boolean(service.active)),
        ("execution", term(service.execution.as_ref(), None)),
        ("source", source(service.source.as_ref())),
        ("delivery", term(service.delivery.as_ref(), service.delivery_source.as_ref())),
        ("receivers", Value::Array(receivers.collect())),
        ("representative", Value::Boolean(service.representative)),
        ("documents", Value::Array(documents.collect())),
        ("documents_source", source(service.documents_source.as_ref())),
        ("suspensions", Value::Array(suspensions.collect())),
        ("short_name", text(service.short_name.as_ref())),
        ("parent", string_value(&service.parent)),
        ("synonyms", strings(&service.synonyms)),
        ("situations", strings(&service.situations)),
        ("registry_ids", strings(&service.registry_ids)),
        ("offices", strings(&service.offices)),
        ("department", string_value(&service.department)),
        ("route", enum_value(service.route().as_str_name(), "ROUTE_")),
        ("roles", Value::Array(roles.collect())),
        ("fee", service.fee.as_ref().map_or(string_value(""), fee)),
        ("acceptance_grounds", grounds(&service.acceptance_grounds)),
        ("refusal_grounds", grounds(&service.refusal_grounds)),
        ("transfer", term(service.transfer.as_ref(), None)),
        ("form", serde_json::from_str(form_json).unwrap_or_else(|_| string_value(form_json))),
        (
            "storage",
            term(
                storage.and_then(|storage| storage.term.as_ref()),
                storage.and_then(|storage| storage.source.as_ref()),
            ),
        ),
    ]);
    flat(Table::try_from(record).unwrap_or_default())
}

pub fn of_authority(authority: &v1::Authority) -> Record {
    let record = table([
        ("code", string_value(&authority.code)),
        ("name", text(authority.name.as_ref())),
        ("short", text(authority.short_name.as_ref())),
    ]);
    flat(Table::try_from(record).unwrap_or_default())
}

pub fn of_calendar(calendar: &v1::Calendar) -> Record {
    let holidays = calendar
        .holidays
        .iter()
        .map(|day| table([("date", string_value(&day.date)), ("name", string_value(&day.name))]));
    let moved = calendar
        .moved
        .iter()
        .map(|day| table([("from", string_value(&day.from)), ("to", string_value(&day.to))]));
    let record = table([
        ("year", Value::Integer(calendar.year.into())),
        ("region", string_value(&calendar.region)),
        ("provisional", string_value(&calendar.provisional)),
        ("source", source(calendar.source.as_ref())),
        ("holidays", Value::Array(holidays.collect())),
        ("moved", Value::Array(moved.collect())),
        ("short", Value::Array(calendar.short_days.iter().map(|day| string_value(day)).collect())),
    ]);
    flat(Table::try_from(record).unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_of_files_and_of_the_cluster_are_the_same() {
        let file = r#"
            code = "x.y"
            name = { ru = "Справка", en = "Note" }
            authority = "x"
            group = "А"
            receivers = ["person", "sole_trader"]
            execution = { days = 5, kind = "working" }
            source = { act = "Акт", checked = 2026-11-21, against = "", verified = true }
            documents = [{ code = "passport", name = { ru = "П", en = "P" }, need = "when_applies", form = "any" }]
        "#;
        let service = v1::Service {
            code: "x.y".into(),
            name: Some(v1::Text { ru: "Справка".into(), en: "Note".into() }),
            authority: Some(v1::Authority { code: "x".into(), ..Default::default() }),
            ticket_group: "А".into(),
            active: true,
            representative: true,
            receivers: vec![v1::ReceiverKind::Person.into(), v1::ReceiverKind::SoleTrader.into()],
            execution: Some(v1::Term { days: 5, kind: v1::DayKind::Working.into() }),
            source: Some(v1::Source {
                act: "Акт".into(),
                checked_on: "2026-11-21".into(),
                verified: true,
                ..Default::default()
            }),
            documents: vec![v1::DocumentKind {
                code: "passport".into(),
                name: Some(v1::Text { ru: "П".into(), en: "P".into() }),
                need: v1::DocumentNeed::WhenApplies.into(),
                presentation: v1::DocumentPresentation::Any.into(),
                ..Default::default()
            }],
            ..Default::default()
        };
        let of = |text: &str| of_file("service", &toml::from_str(text).expect("a record"));
        assert_eq!(compare(&of_service(&service), &of(file)), []);
        let lines = compare(&of_service(&service), &of(&file.replace("days = 5", "days = 7")));
        assert_eq!(lines, [("execution.days".to_owned(), "5".to_owned(), "7".to_owned())]);

        let with_form =
            format!("{file}route = 'centre'\n[[form.fields]]\nname = 'area'\nlabel = 'Площадь'\nmin = 1");
        let service = v1::Service { route: v1::Route::Centre.into(), ..service };
        let json = r#"{"fields":[{"name":"area","label":"Площадь","type":"text","min":1}]}"#;
        assert_eq!(compare(&of_definition(&service, json), &of(&with_form)), []);
        let lines = compare(&of_definition(&service, &json.replace("text", "number")), &of(&with_form));
        assert_eq!(lines, [("form.fields.area.type".to_owned(), "number".to_owned(), String::new())]);
    }
}
