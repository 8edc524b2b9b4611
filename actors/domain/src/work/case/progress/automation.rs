//! Services whose result is an authority's answer to a request (R-C11, R-C17).
//!
//! A decision can neither read bodies nor sign, so the leader does that and sends a [`Command`]. Each command is valid only while
//! its [`Task`] is open, and ends that task. A repeated command is therefore refused, whichever node sends it.

use crate::{
    case::{
        Case, DocumentForm, DocumentHandling, Event, Exchange, GroupState, Reply, RequestGroup, State, Step,
        StepKind,
        decide::done,
        kinds::{KindsRequest, RESULT_GROUP},
        scans::{Action, Change, Check},
        work::Cause,
    },
    catalogue::{Dated, Route},
    entity::{Context, Decision, Refusal},
    file::FileRef,
    level,
    people::Applicant,
    refusal::{CASE_STEP_IMPOSSIBLE, REQUEST_UNCHECKED, refuse},
};
use okno_application::documents::RESULT;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Accepts a complete application and sends the request for its result.
    Accept(KindsRequest),
    /// Attaches the result that a positive answer to this request group has given.
    Finish { group: u32, files: Vec<ResultFile> },
    /// Leaves the case to its officer. `group` is 0 for an application.
    Stop { group: u32, reason: String },
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ResultFile {
    pub file: FileRef,
    /// A detached signature, with the signer's verdict.
    pub signature: Option<(FileRef, Check)>,
}

/// What the leader must do for a case.
#[derive(Debug, Clone, Copy)]
pub enum Task<'a> {
    Accept,
    /// The request for the result has ended, with or without an answer.
    Finish(&'a Exchange),
}

impl Task<'_> {
    pub const fn group(self) -> u32 {
        match self {
            Self::Accept => 0,
            Self::Finish(exchange) => exchange.asking,
        }
    }
}

impl Case {
    pub(crate) fn has_result_kinds(&self) -> bool {
        self.root.edition.is_some_and(|edition| edition.has_result_kinds)
    }

    /// Returns true if the leader has made a result from an answer.
    pub(crate) fn has_automatic_result(&self) -> bool {
        self.has_result_kinds()
            && self
                .steps()
                .any(|record| record.step.kind() == StepKind::ReceiveResult && record.stamp.by.kind == "node")
    }

    /// Returns true if an automatic result's files were revoked with their download, so that a new request makes new ones.
    pub(crate) fn has_lost_its_result(&self, context: &Context<'_>) -> bool {
        level::allows(context.level, level::DELIVERIES)
            && (self.route(), self.state()) == (Route::Automatic, State::ReadyForIssue)
            && self.has_automatic_result()
            && self.result_files().next().is_none()
    }

    /// Returns the latest request group for the result, unless the case was returned for correction after it.
    pub(crate) fn result_group(&self) -> Option<&RequestGroup> {
        let group = self.request_groups().filter(|group| group.code == RESULT_GROUP).last()?;
        let last = self
            .steps()
            .filter(|record| {
                matches!(record.step.kind(), StepKind::ReturnForCorrection | StepKind::RequestInteragency)
            })
            .last();
        last.is_none_or(|record| record.step.kind() != StepKind::ReturnForCorrection).then_some(group)
    }

    /// Returns the open task, as far as the case alone decides it. The index of such cases follows this.
    pub(crate) fn next_task(&self) -> Option<Task<'_>> {
        let task = match (self.route(), self.state()) {
            _ if !self.has_result_kinds() => return None,
            (Route::Automatic, State::Draft) if self.is_external() => Task::Accept,
            (Route::Automatic, State::Accepted) | (Route::Authority, State::AtAuthority) => {
                let group = self.result_group().filter(|group| group.state != GroupState::Open)?;
                Task::Finish(self.exchanges().find(|exchange| exchange.asking == group.number)?)
            }
            (Route::Automatic, State::ReadyForIssue) => {
                let decided_ms = self.decision()?.stamp.at_ms;
                let group = self
                    .result_group()
                    .filter(|group| group.state != GroupState::Open && group.asked_ms > decided_ms)?;
                Task::Finish(self.exchanges().find(|exchange| exchange.asking == group.number)?)
            }
            _ => return None,
        };
        (!self.has_comment(Cause::Stopped { group: task.group() })).then_some(task)
    }

    /// Returns the task that the leader can do now. An application waits until it is complete, and is an officer's once one has
    /// answered it.
    pub fn task(&self, catalogue: Dated<'_>) -> Option<Task<'_>> {
        let is_complete = || {
            self.root.number.is_some()
                && self.review().is_none()
                && self.service(catalogue).is_some_and(|service| {
                    let needs = self.requirements(service);
                    self.lacking(service, &needs).is_empty()
                        && self.answers_warning(service).or(self.fee_warning(service, &needs)).is_none()
                })
        };
        self.next_task().filter(|task| !self.is_blocked() && (task.group() > 0 || is_complete()))
    }

    pub(crate) fn automate(
        &self,
        command: &Command,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let group = match command {
            Command::Accept(_) => 0,
            Command::Finish { group, .. } | Command::Stop { group, .. } => *group,
        };
        if self.task(context.dated()).is_none_or(|task| task.group() != group) {
            return Err(refuse(CASE_STEP_IMPOSSIBLE)
                .with("state", self.state().name())
                .with("step", "automate"));
        }
        let outcome = match command {
            Command::Accept(request) => self.accept_alone(request, context),
            Command::Finish { files, .. } => {
                self.finish_alone(group, files, context).map_err(|refusal| refusal.text_ru)
            }
            Command::Stop { reason, .. } => Err(reason.clone()),
        };
        Ok(outcome.unwrap_or_else(|reason| {
            let text = format!("Дело не завершено автоматически, его нужно рассмотреть. {reason}");
            done(
                vec![self.own_comment(Cause::Stopped { group }, &text, self.officer_id(), context)],
                Reply::None,
            )
        }))
    }

    /// The error tells an officer why the application needs one.
    fn accept_alone(&self, request: &KindsRequest, context: &Context<'_>) -> Result<Decision<Self>, String> {
        if self.route_ahead(context.dated()) != Route::Automatic {
            return Err("Услуга больше не оказывается автоматически".to_owned());
        }
        if self.applicants().any(|one| {
            matches!(one, Applicant::AuthorisedRepresentative(_) | Applicant::ForeignEntityRepresentative(_))
        }) {
            return Err("Полномочия представителя проверяет специалист".to_owned());
        }
        let mut decision = done(Vec::new(), Reply::None);
        self.then_step(&mut decision, &Step::Accept, context).map_err(|refusal| refusal.text_ru)?;
        let accepted = self.after(&decision, context);
        let warnings = Vec::from_iter(
            accepted
                .root
                .warnings
                .iter()
                .chain(accepted.steps().flat_map(|record| &record.warnings))
                .map(String::as_str),
        );
        if !warnings.is_empty() {
            return Err(format!("К заявлению есть замечания: {}", warnings.join(", ")));
        }
        let asked = accepted.request_kinds(request, context).map_err(|refusal| refusal.text_ru)?;
        decision.events.extend(asked.events);
        decision.sends.extend(asked.sends);
        match self.after(&decision, context) {
            case if case.route() == Route::Automatic && case.result_group().is_some() => Ok(decision),
            _ => Err("У услуги новая редакция".to_owned()),
        }
    }

    fn finish_alone(
        &self,
        group: u32,
        files: &[ResultFile],
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let mut decision = done(Vec::new(), Reply::None);
        self.expect_satisfied(context)?;
        if !self.unchecked_requests(context.dated()).is_empty() {
            return Err(refuse(REQUEST_UNCHECKED));
        }
        self.attach_result(&mut decision, files, context)?;
        if self.state() == State::ReadyForIssue {
            // No step follows, so the comment ends the task.
            let text = "По новому ответу готов новый результат";
            decision.events.push(self.own_comment(
                Cause::Stopped { group },
                text,
                self.officer_id(),
                context,
            ));
            return Ok(decision);
        }
        let step = Step::ReceiveResult {
            reference: String::new(),
            note: "Результат — ответ ведомства на запрос".to_owned(),
        };
        self.then_step(&mut decision, &step, context)?;
        // On the other route, an officer prints the paper copy first.
        if self.route() == Route::Automatic {
            self.then_step(&mut decision, &Step::MakeReady { note: String::new() }, context)?;
        }
        Ok(decision)
    }

    /// Appends to a decision a result document for each file. An invalid signature refuses it.
    pub(crate) fn attach_result(
        &self,
        decision: &mut Decision<Self>,
        files: &[ResultFile],
        context: &Context<'_>,
    ) -> Result<(), Refusal> {
        for ResultFile { file, signature } in files {
            let form = (DocumentForm::Original, DocumentHandling::Taken);
            let added = self.after(decision, context).decide_add_document(
                RESULT,
                form,
                file.pages.max(1),
                "",
                "",
                context,
            )?;
            let Some(Event::DocumentAdded(added)) = added.events.into_iter().next() else { continue };
            let document = added.number;
            decision.events.push(Event::DocumentAdded(added));
            let signs = signature
                .clone()
                .map(|(signature, check)| (Action::Sign { signs: file.id, signature }, check));
            for (act, check) in [(Action::Add(vec![file.clone()]), Check::Unchecked)].into_iter().chain(signs)
            {
                check.expect_not_invalid()?;
                // A result must fit, however many files the applicant has brought.
                let change = Change { document, revision: None, case_bytes_max: u64::MAX, act, check };
                let next = self.after(decision, context).change_scan(&change, context)?;
                decision.events.extend(next.events);
                decision.sends.extend(next.sends);
            }
        }
        Ok(())
    }
}
