//! The requests that correct a case, and the corrections of its document rows and its result. `revoke` and `extend`
//! decide the two requests that are recorded as steps.
//!
//! A correction replaces the stored record. Its event keeps the previous record and the reason for the history.

use crate::{
    case::{
        Case, Document, DocumentForm, DocumentHandling, Event, Lifecycle, Reply, State, Step, StepRecord,
        check,
        decide::{done, known},
        get, part_name, put,
    },
    catalogue::Term,
    entity::{Context, Decision, PartName, Refusal},
    refusal::{CASE_CLOSED, CORRECTION_IMPOSSIBLE, DOCUMENT_UNKNOWN, Reason, refuse},
    validators::{expect_len, expect_text},
};
use jiff::civil::Date;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Request {
    pub action: Action,
    /// Why the case is corrected, or the ground of an extension.
    pub reason: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Action {
    /// Revokes the last step in force, which must have this number unless it is 0. The reply is
    /// [`Reply::Advanced`].
    Revoke { step: u32 },
    /// Extends the term for the decision. The reply is [`Reply::Advanced`].
    Extend(Length),
    /// Corrects a document row. The reply is [`Reply::DocumentDoubted`], with any warnings.
    CorrectDocument { document: u32, edit: DocumentEdit },
    /// Strikes a document row out. The reply is [`Reply::None`].
    StrikeDocument { document: u32 },
    /// Corrects the given details of the result or refusal. The reply is [`Reply::None`].
    CorrectResult { reference: Option<String>, text: Option<String> },
    /// Annuls the case. The reply is [`Reply::Advanced`].
    Annul,
}

/// How far a term is extended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Length {
    By(Term),
    Until(Date),
}

/// The new values of a document row. `None` keeps a value.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct DocumentEdit {
    pub kind: Option<String>,
    pub form: Option<(DocumentForm, DocumentHandling)>,
    pub sheets: Option<u32>,
    pub reference: Option<String>,
    pub note: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Amended {
    pub change: Change,
    pub reason: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Change {
    Document { before: Arc<Document>, after: Arc<Document> },
    Struck(Arc<Document>),
    Result { before: Arc<StepRecord>, after: Arc<StepRecord> },
}

impl Action {
    /// Returns the command that performs the action for this reason.
    pub fn because(self, reason: impl Into<String>) -> crate::case::Command {
        crate::case::Command::Amend(Box::new(Request { action: self, reason: reason.into() }))
    }
}

impl Amended {
    pub(crate) fn touched(&self) -> Vec<PartName> {
        vec![match &self.change {
            Change::Document { before, .. } | Change::Struck(before) => part_name("document", before.number),
            Change::Result { before, .. } => part_name("step", before.number),
        }]
    }
}

impl Step {
    /// Returns the reference of a result or refusal, and its note or reason.
    pub fn result_details(&self) -> Option<(&str, &str)> {
        match self {
            Self::ReceiveResult { reference, note: text }
            | Self::RegisterResult { reference, note: text }
            | Self::ReceiveRefusal { reference, reason: text } => Some((reference, text)),
            _ => None,
        }
    }
}

/// Returns a refusal whose texts name the particular cause.
pub(crate) fn explained(reason: Reason, russian: impl Into<String>, english: impl Into<String>) -> Refusal {
    Refusal { text_ru: russian.into(), text_en: english.into(), ..refuse(reason) }
}

fn amended(change: Change, reason: &str, reply: Reply) -> Decision<Case> {
    done(vec![Event::Amended(Box::new(Amended { change, reason: reason.to_owned() }))], reply)
}

fn unchanged() -> Refusal {
    explained(
        CORRECTION_IMPOSSIBLE,
        "Исправлять нечего: в деле записано то же самое",
        "There is nothing to correct: the case already has these values",
    )
}

impl Case {
    pub(crate) fn amend(&self, request: &Request, context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        known(self)?;
        let reason = request.reason.trim();
        let (field, label) = match request.action {
            Action::Extend(_) => ("ground", "Основание"),
            _ => ("reason", "Причина"),
        };
        expect_text(field, label, reason, check::LINE_MAX)?;
        match &request.action {
            Action::Revoke { step } => self.revoke(*step, reason, context),
            Action::Annul => self.annul(reason, context),
            Action::Extend(length) => self.extend_term(*length, reason, false, context),
            Action::CorrectDocument { document, edit } => {
                self.correct_document(*document, edit, reason, context)
            }
            Action::StrikeDocument { document } => {
                Ok(amended(Change::Struck(self.correctable_document(*document)?), reason, Reply::None))
            }
            Action::CorrectResult { reference, text } => {
                self.correct_result(reference.as_deref(), text.as_deref(), reason, context)
            }
        }
    }

    fn correctable_document(&self, number: u32) -> Result<Arc<Document>, Refusal> {
        let document = get(&self.documents, number)
            .ok_or_else(|| refuse(DOCUMENT_UNKNOWN).with("document", number.to_string()))?;
        if !self.state().takes_documents() {
            return Err(refuse(CASE_CLOSED).with("state", self.state().name()));
        }
        if document.added_by.kind != "operator" && !self.is_superseded(document) {
            return Err(explained(
                CORRECTION_IMPOSSIBLE,
                "Документ поступил из внешней системы, менять его нельзя. Добавьте верный документ отдельной строкой",
                "The document came from an outside system and cannot be changed: add the right one as a new row",
            ));
        }
        Ok(Arc::clone(document))
    }

    fn correct_document(
        &self,
        number: u32,
        edit: &DocumentEdit,
        reason: &str,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let before = self.correctable_document(number)?;
        let (old, edit) = (Document::clone(&before), edit.clone());
        let (form, handling) = edit.form.unwrap_or((old.form, old.handling));
        let mut after = Document {
            kind: edit.kind.unwrap_or(old.kind),
            form,
            handling,
            sheets: edit.sheets.unwrap_or(old.sheets),
            reference: edit.reference.unwrap_or(old.reference),
            note: edit.note.unwrap_or(old.note),
            ..old
        };
        crate::case::decide::expect_document(
            &after.kind,
            (form, handling),
            after.sheets,
            &after.reference,
            &after.note,
        )?;
        let mut warnings = Vec::new();
        if after.kind != before.kind {
            (after.kind, warnings) = check::document_kind(&after.kind, self.service(context.dated()));
        }
        if after == *before {
            return Err(unchanged());
        }
        let reply = Reply::DocumentDoubted { document: number, warnings };
        Ok(amended(Change::Document { before, after: Arc::new(after) }, reason, reply))
    }

    fn correct_result(
        &self,
        reference: Option<&str>,
        text: Option<&str>,
        reason: &str,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let impossible =
            |russian: &str, english: &str| Err(explained(CORRECTION_IMPOSSIBLE, russian, english));
        let found =
            self.steps.iter().rev().find_map(|(_, record)| Some((record, record.step.result_details()?)));
        let Some((before, old)) = found else {
            return impossible(
                "В деле не записан ни результат, ни отказ",
                "The case has no recorded result or refusal",
            );
        };
        if self.state() == State::Archived {
            return Err(refuse(CASE_CLOSED).with("state", self.state().name()));
        }
        if self.is_step_signed(before.number) {
            return impossible(
                "Решение подписано электронной подписью, исправить его нельзя",
                "The decision has an electronic signature and cannot be corrected",
            );
        }
        if before.stamp.by.kind != "operator" {
            return impossible(
                "Решение внёс не сотрудник, а информационная система, исправить его нельзя",
                "A system has entered the decision, so staff cannot correct it",
            );
        }
        expect_len("reference", reference.unwrap_or_default(), check::LINE_MAX)?;
        expect_len("text", text.unwrap_or_default(), check::TEXT_MAX)?;
        let (reference, text) = (reference.unwrap_or(old.0).to_owned(), text.unwrap_or(old.1).to_owned());
        let step = match before.step {
            Step::ReceiveRefusal { .. } => {
                expect_text("text", "Причина отказа", &text, usize::MAX)?;
                Step::ReceiveRefusal { reason: text, reference }
            }
            Step::RegisterResult { .. } => {
                expect_text("reference", "Номер и дата", &reference, check::LINE_MAX)?;
                Step::RegisterResult { reference, note: text }
            }
            _ => Step::ReceiveResult { reference, note: text },
        };
        if step == before.step {
            return Err(unchanged());
        }
        // The record names whoever wrote its present text, and the history keeps the first author.
        let stamp = crate::case::Stamp {
            at_ms: before.stamp.at_ms,
            ..crate::access::stamp(self.acting_office(context), context)
        };
        let after = Arc::new(StepRecord { step, stamp, ..StepRecord::clone(before) });
        Ok(amended(Change::Result { before: Arc::clone(before), after }, reason, Reply::None))
    }

    pub(crate) fn apply_amendment(&mut self, amended: &Amended) {
        match &amended.change {
            Change::Document { after, .. } => self.put_document(Arc::clone(after)),
            // The scan keeps its files until the case is erased, but `Case::scans` no longer returns it.
            Change::Struck(document) => self.remove_document(document.number),
            Change::Result { after, .. } => {
                put(&mut self.steps, after.number, Arc::clone(after));
                if let Some(life) = decided(&after.step).filter(|life| life.state() == self.state()) {
                    self.root.life = life;
                }
            }
        }
    }
}

/// Returns the state to which a received result or refusal leads.
pub(crate) fn decided(step: &Step) -> Option<Lifecycle> {
    match step.clone() {
        Step::ReceiveResult { reference, .. } => Some(Lifecycle::ResultReceived { reference }),
        Step::ReceiveRefusal { reason, reference } => Some(Lifecycle::Refused { reason, reference }),
        _ => None,
    }
}
