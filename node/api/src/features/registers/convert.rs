//! Converts registers and their entries between protobuf and domain types.

use crate::wire::{Converted, from_wire, timestamp, to_wire, wire_enum};
use okno_domain::{
    entry::{Entry, Value},
    register::{Column, Definition, Source, ValueKind},
    typed,
};
use okno_proto::v1;
use std::collections::BTreeMap;

wire_enum! { ValueKind = v1::ColumnKind { Text, Date, Number }, Unspecified => Text }

wire_enum! {
    Source = v1::ColumnSource {
        Service, Office, ResultDate, ResultReference, ResultNote, CaseNumber, ApplicantName, ApplicantInn,
        ApplicantSnils, ApplicantAddress,
    }, Unspecified = Hand
}

pub fn definition_from(register: v1::Register) -> Converted<Definition> {
    let column = |(place, column): (usize, v1::RegisterColumn)| {
        let source = from_wire(&format!("columns[{place}].source"), column.source)?;
        let kind = from_wire(&format!("columns[{place}].kind"), column.kind)?;
        Ok(Column {
            code: column.code.trim().to_owned(),
            name: typed::line(&column.name),
            // An unspecified kind defaults to the kind of the column's source.
            kind: if column.kind == 0 && source == Source::ResultDate { ValueKind::Date } else { kind },
            source,
            required: column.required,
            publish_personal: column.publish_personal,
        })
    };
    let mut services: Vec<_> = register.services.iter().map(|service| typed::code(service)).collect();
    services.sort();
    services.dedup();
    Ok(Definition {
        code: register.code.trim().to_owned(),
        name: typed::line(&register.name),
        public: register.public,
        closed: register.closed,
        columns: register.columns.into_iter().enumerate().map(column).collect::<Converted<_>>()?,
        services,
        revision: register.revision,
    })
}

/// Converts a register's definition. `entries` is the last entry number that was assigned.
pub fn register(definition: &Definition, entries: u64) -> v1::Register {
    let column = |column: &Column| v1::RegisterColumn {
        code: column.code.clone(),
        name: column.name.clone(),
        kind: to_wire(&column.kind),
        source: to_wire(&column.source),
        required: column.required,
        publish_personal: column.publish_personal,
    };
    v1::Register {
        code: definition.code.clone(),
        name: definition.name.clone(),
        public: definition.public,
        closed: definition.closed,
        columns: definition.columns.iter().map(column).collect(),
        services: definition.services.clone(),
        revision: definition.revision,
        entries,
    }
}

pub fn values<'a>(values: impl IntoIterator<Item = &'a Value>) -> BTreeMap<String, String> {
    values.into_iter().map(|value| (value.column.clone(), value.text.clone())).collect()
}

/// Converts an entry with only its public fields and the given values.
pub fn public_entry<'a>(entry: &Entry, visible: impl IntoIterator<Item = &'a Value>) -> v1::RegisterEntry {
    let head = entry.head();
    v1::RegisterEntry {
        number: head.number,
        values: values(visible),
        made_at: timestamp(head.made_ms),
        changed_at: timestamp(head.changed_ms),
        struck: head.struck.is_some(),
        revision: head.revision,
        ..Default::default()
    }
}

pub fn entry(entry: &Entry) -> v1::RegisterEntry {
    let head = entry.head();
    v1::RegisterEntry {
        struck_reason: head.struck.clone().unwrap_or_default(),
        office: head.content.office.clone(),
        case_id: head.content.case.clone(),
        ..public_entry(entry, &head.content.values)
    }
}
