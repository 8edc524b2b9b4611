//! Enters a case's result into the registers that its service feeds (R-C12). Each register gets only the data
//! that its columns require.

use super::{Case, Step, check};
use crate::{
    entity::{Context, EntityRef, Kind, Send},
    entry::{NewEntry, Value, entry_id},
    people::Applicant,
    register::{Column, RegisterMessage, Source, definition::VALUE_MAX},
};

impl Case {
    /// Returns the messages that create register entries. Only a step that brings a result produces any.
    pub(super) fn feed(&self, step: &Step, context: &Context<'_>) -> Vec<Send> {
        let (Step::ReceiveResult { reference, note } | Step::RegisterResult { reference, note }) = step
        else {
            return Vec::new();
        };
        let value = |column: &Column| {
            let text = self.source_text(column.source, (reference, note), context);
            let text: String =
                text.split_whitespace().collect::<Vec<_>>().join(" ").chars().take(VALUE_MAX).collect();
            let personal = column.source.personal();
            (!text.is_empty()).then(|| Value { column: column.code.clone(), text, personal })
        };
        let sends = context.catalogue.fed_by(&self.root.service).map(|register| {
            let values = register.columns.iter().filter_map(value).collect();
            let entry = NewEntry { office: self.root.office.clone(), case: self.id.to_string(), values };
            let target = EntityRef { kind: Kind::Entry, id: entry_id(&register.code, &self.id) };
            RegisterMessage::Enter(Box::new(entry)).to(target)
        });
        sends.collect()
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
