//! Submits a whole application. It is decided as the ordinary commands that bring a draft to its contents, in one commit.
//!
//! A submission says what the draft must hold, so repeating it changes nothing.

use crate::case::ledger;
use crate::level;
use crate::{
    case::{
        Case, Command, Document, DocumentForm, DocumentHandling, FeeRecord, Opening, Reply, State, check,
        decide::done,
        get,
        scans::{Action, Change},
    },
    catalogue::Dated,
    entity::{Context, Decision, Entity, EventMeta, Principal, Refusal},
    file::FileRef,
    refusal::{CASE_LIMIT, CASE_STEP_IMPOSSIBLE, FIELD_INVALID, KEY_REUSED, refuse},
};
use okno_application::limits::BATCH_MAX;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Submission {
    pub opening: Arc<Opening>,
    pub documents: Vec<SubmittedDocument>,
    /// `None` keeps the case's record.
    pub fee: Option<FeeRecord>,
    /// As [`Change::case_bytes_max`].
    pub case_bytes_max: u64,
    /// True if an existing case is only compared.
    pub is_final: bool,
    /// The outside system's own name for the application, if the case's id derives from it.
    #[serde(
        default,
        with = "crate::since::Since::<11>",
        skip_serializing_if = "crate::since::Since::<11>::is_absent"
    )]
    pub key: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SubmittedDocument {
    pub kind: String,
    pub form: DocumentForm,
    pub handling: DocumentHandling,
    pub sheets: u32,
    pub reference: String,
    pub note: String,
    pub files: Vec<FileRef>,
}

impl Submission {
    fn digest(&self) -> [u8; 16] {
        let Opening { office, service, applicants, details, answers, .. } = &*self.opening;
        crate::replay::digest(&(
            office,
            service,
            applicants,
            details,
            answers.as_ref().map(|own| &own.json),
            &self.documents,
            &self.fee,
        ))
    }
}

impl Case {
    /// Returns the commands that bring the case to a submission's contents, and the numbers that its documents will then have.
    pub fn plan(
        &self,
        submission: &Submission,
        by: &Principal,
        catalogue: Dated<'_>,
    ) -> Result<(Vec<Command>, Vec<u32>), Refusal> {
        let (opening, mut commands) = (&submission.opening, Vec::new());
        if submission.documents.len() > BATCH_MAX {
            return Err(refuse(CASE_LIMIT).with("documents", format!("at most {BATCH_MAX}")));
        }
        // Staff may have worked on the case since, and a repeated order must not undo that.
        if let Some((digest, numbers, _)) = &self.ledger().order
            && *digest == submission.digest()
            && (submission.is_final || self.state() != State::Draft)
        {
            return Ok((commands, numbers.clone()));
        }
        if !self.exists() {
            commands.push(Command::Open(Arc::clone(opening)));
        } else if (&opening.office, &opening.service) != (&self.root.office, &self.root.service) {
            return Err(refuse(FIELD_INVALID).with(
                "key",
                "a new key: this one was used for an application to another office or service",
            ));
        } else if !["", &self.root.details.note].contains(&opening.details.note.as_str()) {
            return Err(refuse(FIELD_INVALID)
                .with("note", "the note of the first submission, or none: it cannot be changed"));
        } else {
            if self.applicants != opening.applicants {
                let (applicants, reason) = (opening.applicants.clone(), String::new());
                commands.push(Command::CorrectApplicants {
                    applicants,
                    reason,
                    refilled: None,
                    ids: Vec::new(),
                    clears_contacts: false,
                });
            }
            // An accepted case is only compared. A draft also follows a new edition with its answers.
            let is_new = |json: &[u8]| {
                self.state() == State::Draft && !submission.is_final
                    // Ignored: the only error is that the bytes differ.
                    || self.answers().is_none_or(|own| own.body.verify(json).is_err())
            };
            let answers = opening.answers.clone().filter(|answers| is_new(&answers.json.0));
            commands.extend(answers.map(|answers| Command::PutAnswers(Box::new(answers))));
        }

        let service =
            self.service(catalogue).or_else(|| catalogue.in_force(&opening.office, &opening.service));
        let is_own = |one: &&Document| {
            if by.kind == "operator" { one.added_by.kind == by.kind } else { one.added_by == *by }
        };
        let mut left: Vec<&Document> = self.documents().filter(is_own).collect();
        let (mut numbers, mut added, mut last) = (Vec::new(), Vec::new(), self.root.documents_last);
        for wanted in &submission.documents {
            let SubmittedDocument { kind, form, handling, sheets, reference, note, files } = wanted.clone();
            let kind = check::document_kind(&kind, service).0;
            let has_files = |number| {
                files.is_empty()
                    || get(&self.scans, number).is_some_and(|scan| {
                        files.iter().all(|file| scan.files.contains(file))
                            && scan.files.iter().all(|file| files.contains(file))
                    })
            };
            let same = left.iter().position(|own| {
                (&own.kind, own.form, own.handling, own.sheets) == (&kind, form, handling, sheets)
                    && (&own.reference, &own.note) == (&reference, &note)
                    && has_files(own.number)
            });
            if let Some(at) = same {
                numbers.push(left.remove(at).number);
                continue;
            }
            last += 1;
            numbers.push(last);
            added.push(Command::AddDocument { kind, form, sheets, reference, note, handling });
            if !files.is_empty() {
                let (case_bytes_max, act) = (submission.case_bytes_max, Action::Add(files));
                added.push(Command::Scan(Box::new(Change {
                    document: last,
                    revision: None,
                    case_bytes_max,
                    act,
                    check: Default::default(),
                })));
            }
        }
        commands.extend(left.iter().map(|one| Command::RemoveDocument { document: one.number }));
        commands.extend(added);

        let none = FeeRecord::default();
        let fee = submission.fee.as_ref().filter(|new| *new != self.root.fee.as_deref().unwrap_or(&none));
        commands.extend(fee.map(|new| Command::RecordFee(Box::new(new.clone()))));
        if self.exists() && submission.is_final && !commands.is_empty() {
            return Err(refuse(KEY_REUSED).with("case", self.id()));
        }
        if self.exists() && self.state() != State::Draft && !commands.is_empty() {
            return Err(refuse(CASE_STEP_IMPOSSIBLE)
                .with("state", self.state().name())
                .with("step", "submit")
                .with("case", self.id()));
        }
        Ok((commands, numbers))
    }

    /// Decides a submission. Unless `removes` is set, documents that it does not list stay.
    pub(crate) fn submit(
        &self,
        submission: &Submission,
        removes: bool,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let (mut commands, documents) = self.plan(submission, &context.origin.principal, context.dated())?;
        commands.retain(|command| removes || !matches!(command, Command::RemoveDocument { .. }));
        let meta = EventMeta { time_ms: context.now_ms, origin: context.origin.clone() };
        let (mut case, mut decision, mut all) = (self.clone(), done(Vec::new(), Reply::None), Vec::new());
        for command in &commands {
            // An outside system may do only what it could do with single calls, correct its own draft's parties, and remove its own documents.
            if context.origin.principal.kind != "operator"
                && !matches!(command, Command::RemoveDocument { .. } | Command::CorrectApplicants { .. })
            {
                case.admit_command(command, context, &|_| false)?;
                case.authorise_command(command, context)?;
            }
            let next = case.decide_command(command, context).map_err(|refusal| {
                let (number, part) = match command {
                    Command::AddDocument { .. } => (case.root.documents_last + 1, ".entry"),
                    Command::Scan(change) => (change.document, ""),
                    _ => return refusal,
                };
                let place = documents.iter().position(|own| *own == number).unwrap_or_default();
                refusal.within(&format!("documents[{place}]{part}"))
            })?;
            next.events.iter().for_each(|event| case.evolve(event, &meta));
            decision.events.extend(next.events);
            decision.sends.extend(next.sends);
            decision.timers.extend(next.timers);
            all.extend(next.reply.into_warnings());
        }
        if context.origin.principal.kind != "operator" && level::allows(context.level, level::LEDGERS) {
            let known = self.ledger().order.as_ref().map(|order| &order.2).filter(|key| !key.is_empty());
            let order = (submission.digest(), documents.clone(), known.unwrap_or(&submission.key).clone());
            decision.events.extend(
                (self.ledger().order.as_ref() != Some(&order))
                    .then(|| ledger::Entry::Submitted(order).into()),
            );
        }
        decision.reply = Reply::Submitted { state: case.state(), documents, warnings: all };
        Ok(decision)
    }
}

impl Reply {
    /// Returns the warnings of a reply to one of a submission's commands.
    pub fn into_warnings(self) -> Vec<String> {
        match self {
            Self::Opened { warnings, .. }
            | Self::Corrected { warnings }
            | Self::DocumentDoubted { warnings, .. } => warnings,
            _ => Vec::new(),
        }
    }
}
