//! Enters a case's result into the registers that its service feeds (R-C12). Each register gets only the data
//! that its columns require.

use crate::{
    case::{Case, Step, check},
    catalogue::register::VALUE_MAX,
    entity::{Context, EntityRef, Kind, Send},
    entry::{NewEntry, Value, entry_id},
    people::Applicant,
    register::{Column, Definition, RegisterMessage, Source},
};

/// Returns the reference and the note of a step that brings a result.
fn result_of(step: &Step) -> Option<(&str, &str)> {
    step.result_details().filter(|_| !matches!(step, Step::ReceiveRefusal { .. }))
}

impl Case {
    /// Returns the messages that create register entries. Only a step that brings a result produces any.
    pub(crate) fn feed(&self, step: &Step, context: &Context<'_>) -> Vec<Send> {
        let Some(result) = result_of(step) else { return Vec::new() };
        let sends = context.catalogue.fed_by(&self.root.service).map(|register| {
            let values = register.columns.iter().map(|column| self.column_value(column, result, context));
            let values = values.filter(|value| !value.text.is_empty()).collect();
            let entry = NewEntry { office: self.root.office.clone(), case: self.id.to_string(), values };
            RegisterMessage::Enter(Box::new(entry)).to(self.entry_in(register))
        });
        sends.collect()
    }

    /// Returns the messages that strike out the entries of a revoked result.
    pub(crate) fn revoke_entries(&self, context: &Context<'_>) -> Vec<Send> {
        self.own_registers(context)
            .map(|register| RegisterMessage::Revoke.to(self.entry_in(register)))
            .collect()
    }

    /// Returns the messages that update the columns which a corrected result changes.
    pub(crate) fn correct_entries(&self, before: &Step, after: &Step, context: &Context<'_>) -> Vec<Send> {
        let Some((before, after)) = result_of(before).zip(result_of(after)) else { return Vec::new() };
        let changed = |column: &Column| {
            let value = self.column_value(column, after, context);
            (value != self.column_value(column, before, context)).then_some(value)
        };
        let sends = self.own_registers(context).filter_map(|register| {
            let values: Vec<_> = register.columns.iter().filter_map(changed).collect();
            (!values.is_empty()).then(|| RegisterMessage::Correct(values).to(self.entry_in(register)))
        });
        sends.collect()
    }

    /// Returns the registers that may have an entry of the case, including closed ones.
    fn own_registers<'a>(&'a self, context: &'a Context<'_>) -> impl Iterator<Item = &'a Definition> {
        context.catalogue.registers().filter(|register| register.services.contains(&self.root.service))
    }

    fn entry_in(&self, register: &Definition) -> EntityRef {
        EntityRef { kind: Kind::Entry, id: entry_id(&register.code, &self.id) }
    }

    fn column_value(&self, column: &Column, result: (&str, &str), context: &Context<'_>) -> Value {
        let text = self.source_text(column.source, result, context);
        let text = text.split_whitespace().collect::<Vec<_>>().join(" ").chars().take(VALUE_MAX).collect();
        Value { column: column.code.clone(), text, personal: column.source.personal() }
    }

    fn source_text(&self, source: Source, (reference, note): (&str, &str), context: &Context<'_>) -> String {
        let root = &self.root;
        let applicant = self.applicants().next().map(|first| match first {
            Applicant::AuthorisedRepresentative(representative) => &*representative.principal,
            own => own,
        });
        let field = |name: &str| {
            let mut fields = applicant?.fields().into_iter();
            fields.find(|(own, _)| own == name).map(|(_, text)| text)
        };
        let text = match source {
            Source::Hand => None,
            Source::Service => self.service(context.catalogue).map(|service| service.name.ru.clone()),
            Source::Office => context.directory.office(&root.office).map(|office| office.name.clone()),
            Source::ResultDate => Some(check::today(&root.office, context).to_string()),
            Source::ResultReference => Some(reference.to_owned()),
            Source::ResultNote => Some(note.to_owned()),
            Source::CaseNumber => root.number.map(|number| number.to_string()),
            Source::ApplicantName => applicant.map(Applicant::display_name),
            Source::ApplicantInn => field("inn"),
            Source::ApplicantSnils => field("snils"),
            Source::ApplicantAddress => field("contact.address"),
        };
        text.unwrap_or_default()
    }
}
