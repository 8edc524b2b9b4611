//! Enters a case's result into the registers that its service feeds (R-C12). Each register gets only the data
//! that its columns require.

use crate::{
    case::{Case, Step, StepRecord, check},
    catalogue::register::VALUE_MAX,
    entity::{Context, EntityRef, Kind, Send},
    entry::{NewEntry, Value, entry_id},
    level,
    mutants::{self, Fault},
    people::Applicant,
    refusal::RECORD_BLOCKED,
    register::{Column, Definition, RegisterMessage, Source},
};

impl Case {
    /// Returns the step that brought the result which is in force.
    fn result_step(&self) -> Option<&StepRecord> {
        let brings = |record: &&StepRecord| {
            matches!(record.step, Step::ReceiveResult { .. } | Step::RegisterResult { .. })
        };
        self.steps().filter(brings).last().filter(|_| !self.is_annulled())
    }

    /// Returns the messages by which the register entries follow the case into its state `after`. A register that is defined later
    /// gets no entry for an earlier result.
    pub(crate) fn entry_changes(&self, after: &Self, context: &Context<'_>) -> Vec<Send> {
        let values = |case: &Self, result, register: &Definition| -> Vec<_> {
            register.columns.iter().map(|column| case.column_value(column, result, context)).collect()
        };
        let may_have_entry = |register: &&Definition| {
            register.is_fed_by(&self.root.service)
                || self
                    .recorded_copies()
                    .any(|own| own.kind == Kind::Entry && *own == self.entry_in(register))
        };
        let own = context
            .catalogue
            .registers()
            .filter(may_have_entry)
            .filter(|_| level::allows(context.level, level::SERVICES));
        let has_waited = |result: &StepRecord| {
            self.is_blocked()
                && !after.is_blocked()
                && result.warnings.iter().any(|own| own == RECORD_BLOCKED.code)
        };
        match (self.result_step().filter(|old| !has_waited(old)), after.result_step()) {
            (None, None) => Vec::new(),
            (Some(_), None) => {
                own.map(|register| RegisterMessage::Revoke.to(self.entry_in(register))).collect()
            }
            (None, Some(new)) => {
                Vec::from_iter(context.catalogue.fed_by(&self.root.service).map(|register| {
                    let values = values(after, new, register)
                        .into_iter()
                        .filter(|value| !value.text.is_empty())
                        .collect();
                    let entry =
                        NewEntry { office: self.root.office.clone(), case: self.id.to_string(), values };
                    RegisterMessage::Enter(Box::new(entry)).to(self.entry_in(register))
                }))
            }
            (Some(old), Some(new)) => Vec::from_iter(own.filter_map(|register| {
                let (before, mut changed) = (values(self, old, register), values(after, new, register));
                changed
                    .retain(|value| !before.contains(value) && !mutants::is_active(Fault::KeepStaleEntries));
                (!changed.is_empty()).then(|| RegisterMessage::Correct(changed).to(self.entry_in(register)))
            })),
        }
    }

    fn entry_in(&self, register: &Definition) -> EntityRef {
        EntityRef { kind: Kind::Entry, id: entry_id(&register.code, &self.id) }
    }

    fn column_value(&self, column: &Column, result: &StepRecord, context: &Context<'_>) -> Value {
        let text = self.source_text(column.source, result, context);
        let text = text.split_whitespace().collect::<Vec<_>>().join(" ").chars().take(VALUE_MAX).collect();
        Value { column: column.code.clone(), text, personal: column.source.personal() }
    }

    fn source_text(&self, source: Source, result: &StepRecord, context: &Context<'_>) -> String {
        let (root, (reference, note)) = (&self.root, result.step.result_details().unwrap_or_default());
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
            Source::Service => self.service(context.dated()).map(|service| service.name.ru.clone()),
            Source::Office => context.directory.office(&root.office).map(|office| office.name.clone()),
            Source::ResultDate => Some(
                check::today(&root.office, &Context { now_ms: result.stamp.at_ms, ..*context }).to_string(),
            ),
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
