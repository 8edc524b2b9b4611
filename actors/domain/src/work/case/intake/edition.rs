//! The edition of the service that a case belongs to, and the answers to that edition's form (ADR 0022).
//!
//! A draft has the edition that is in force, and [`Case::service`] alone chooses it. Acceptance fixes that edition. What was
//! entered in a draft is compared under the edition that it was given for, which the case stores.
//!
//! The answers are a body of the case. The node that receives them validates them, because a decision cannot
//! read the form. The case only checks that they were validated against the right form.

use crate::{
    case::{Case, Event, Reply, State, check, decide::done},
    catalogue::{Catalogue, Dated, Route, Service},
    entity::{BodyWrite, Context, Decision, Refusal},
    exchange::{BODY_BYTES_MAX, BodyRef, Content},
    level,
    refusal::{
        ANSWERS_FIXED, ANSWERS_INVALID, ANSWERS_MISSING, BODY_TOO_LARGE, EDITION_CHANGED, SERVICE_UNKNOWN,
        refuse,
    },
};
use serde::{Deserialize, Serialize};

/// The body number of a case's first answers. It is above the numbers of requests and notices.
const FIRST_ANSWERS: u64 = 1 << 40;

/// An edition of a case's service, with the route that the edition prescribes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Edition {
    pub number: u32,
    pub route: Route,
    /// True if the answer to a request is the result. Index rows depend on it, and they cannot read the catalogue.
    #[serde(
        default,
        with = "crate::since::Since::<10>",
        skip_serializing_if = "crate::since::Since::<10>::is_absent"
    )]
    pub has_result_kinds: bool,
}

impl Edition {
    pub const fn of(service: &Service) -> Self {
        Self {
            number: service.details.edition,
            route: service.details.route,
            has_result_kinds: !service.details.result_kinds.is_empty(),
        }
    }

    /// Returns the edition to record, or `None` below feature level 9.
    pub(crate) fn recorded(service: &Service, context: &Context<'_>) -> Option<Self> {
        level::allows(context.level, level::SERVICES).then(|| Self::of(service))
    }
}

/// Validated answers, as a command carries them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FormAnswers {
    /// The SHA-256 of the form against which they were validated, from `ServiceDetails::form`.
    pub form: [u8; 32],
    /// The normalized answers as a JSON object.
    pub json: Content,
    #[serde(
        default,
        with = "crate::since::Since::<10>",
        skip_serializing_if = "crate::since::Since::<10>::is_absent"
    )]
    pub notes: AnswerNotes,
}

/// What decisions and lists know about answers, whose body they cannot read.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct AnswerNotes {
    /// The facts for the service's rules.
    pub facts: Vec<String>,
    /// The cadastral number that the application is about, or empty.
    pub object: String,
    /// Why the answers of an accepted case were corrected. Only the history keeps it.
    pub reason: String,
}

/// A case's answers after a correction of the applicant's details that they repeat.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Refilled {
    /// The SHA-256 of the answers from which these were derived.
    pub replaces: [u8; 32],
    pub answers: FormAnswers,
}

/// A reference to a case's answers.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredAnswers {
    /// The edition whose form was filled in.
    pub edition: Edition,
    pub body: BodyRef,
    #[serde(
        default,
        with = "crate::since::Since::<10>",
        skip_serializing_if = "crate::since::Since::<10>::is_absent"
    )]
    pub notes: AnswerNotes,
}

impl Case {
    /// Returns the edition of the service that applies to the case: the one in force for a draft, and its own after that. No service
    /// leaves the catalogue, so only an erased case has none, or one that an office has synced into a cluster restored without it.
    pub fn service<'a>(&self, catalogue: Dated<'a>) -> Option<&'a Service> {
        let is_draft = self.state() == State::Draft;
        let in_force = is_draft.then(|| catalogue.in_force(&self.root.office, &self.root.service)).flatten();
        in_force.or_else(|| self.stored_service(catalogue.catalogue))
    }

    /// Like [`Self::service`], but refuses a case that has none.
    pub fn known_service<'a>(&self, catalogue: Dated<'a>) -> Result<&'a Service, Refusal> {
        self.service(catalogue)
            .ok_or_else(|| refuse(SERVICE_UNKNOWN).with("service", self.root.service.as_str()))
    }

    /// Returns the edition under which the case was opened, last got answers, or was accepted. For a case from below feature level 9,
    /// it is the record that the service had at that level.
    pub(crate) fn stored_service<'a>(&self, catalogue: &'a Catalogue) -> Option<&'a Service> {
        let code = &self.root.service;
        let number = self.root.edition.map_or(0, |edition| edition.number);
        catalogue.edition(code, number).or_else(|| catalogue.service(code))
    }

    /// Returns the case's edition, or `None` for a case from below feature level 9.
    pub fn edition(&self) -> Option<Edition> {
        self.root.edition
    }

    /// Returns the reference to the case's answers, if it has any.
    pub fn answers(&self) -> Option<&StoredAnswers> {
        self.root.answers.as_deref()
    }

    /// Returns the cadastral number that the application is about, or an empty text.
    pub fn object(&self) -> &str {
        self.answers().map_or("", |answers| &answers.notes.object)
    }

    /// Returns true if the answers can be replaced: in a draft, and in a case that was returned for correction.
    pub fn takes_answers(&self) -> bool {
        self.state() == State::Draft || self.returned().is_some()
    }

    /// Returns true if the answers were given before a party left, so that they may be about that party.
    pub fn has_outdated_answers(&self) -> bool {
        self.answers().is_some_and(|answers| answers.body.number <= self.ledger().outdated_answers)
    }

    /// Refuses to pass a case on, or to print its application, while its answers are outdated and can still be saved again.
    pub fn expect_current_answers(&self) -> Result<(), Refusal> {
        if self.has_outdated_answers() && (self.takes_answers() || self.is_correctable()) {
            return Err(crate::case::amend::explained(
                ANSWERS_INVALID,
                "Участник сменился, а в заявлении остались прежние ответы. Проверьте и сохраните их заново",
                "A party has changed, and the application still has the earlier answers: check them and save them again",
            ));
        }
        Ok(())
    }

    /// Decides new answers to the form of `service`.
    pub(crate) fn put_answers(
        &self,
        answers: &FormAnswers,
        service: Option<&Service>,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let reason = &answers.notes.reason;
        crate::validators::expect_len("reason", reason, check::LINE_MAX)?;
        let is_justified =
            !reason.is_empty() && self.is_correctable() && context.origin.principal.kind == "operator";
        if !self.takes_answers() && !is_justified {
            return Err(refuse(ANSWERS_FIXED).with("state", self.state().name()));
        }
        let service =
            service.ok_or_else(|| refuse(SERVICE_UNKNOWN).with("service", self.root.service.as_str()))?;
        let stored = self.stored_answers(answers, service, context)?;
        let same = self.answers().is_some_and(|own| {
            (own.edition, own.body.sha256, &own.notes.facts)
                == (stored.edition, stored.body.sha256, &stored.notes.facts)
        });
        let event = (!same || self.has_outdated_answers()).then(|| Event::AnswersPut(Box::new(stored)));
        Ok(done(event.into_iter().collect(), Reply::None))
    }

    /// Adds the refilled answers to a correction that changes an applicant, also after the acceptance. Answers that were
    /// replaced in the meantime stay.
    pub(crate) fn with_refilled(
        &self,
        mut decision: Decision<Self>,
        refilled: Option<&Refilled>,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        if let (Some(refilled), Some(own)) = (refilled, self.answers())
            && refilled.replaces == own.body.sha256
            && !decision.events.is_empty()
            && let Some(service) = context.catalogue.edition(&self.root.service, own.edition.number)
        {
            let stored = self.stored_answers(&refilled.answers, service, context)?;

            decision.events.push(Event::AnswersPut(Box::new(stored)));
        }
        Ok(decision)
    }

    /// Checks that the answers belong to the form of `service`, and assigns their body number.
    pub(crate) fn stored_answers(
        &self,
        answers: &FormAnswers,
        service: &Service,
        context: &Context<'_>,
    ) -> Result<StoredAnswers, Refusal> {
        context.require_level(level::SERVICES)?;
        match &service.details.form {
            None => {
                return Err(refuse(ANSWERS_INVALID).with("answers_json", "empty: the service has no form"));
            }
            Some(form) if form.sha256 != answers.form => return Err(changed(service)),
            Some(_) => {}
        }
        if answers.json.0.is_empty() {
            return Err(refuse(ANSWERS_MISSING));
        }
        if answers.json.0.len() > BODY_BYTES_MAX {
            return Err(refuse(BODY_TOO_LARGE).with("bytes", format!("at most {BODY_BYTES_MAX}")));
        }
        let body = BodyRef::of(context.this, self.next_answers(), &answers.json);
        Ok(StoredAnswers { edition: Edition::of(service), body, notes: answers.notes.clone() })
    }

    pub(crate) fn next_answers(&self) -> u64 {
        self.answers().map_or(FIRST_ANSWERS, |own| own.body.number + 1)
    }

    /// Refuses if the case's answers were given to another form than that of `service`.
    pub(crate) fn expect_same_form(&self, service: &Service, catalogue: &Catalogue) -> Result<(), Refusal> {
        let (Some(answers), Some(form)) = (self.answers(), &service.details.form) else { return Ok(()) };
        let own = catalogue.edition(&self.root.service, answers.edition.number);
        let own = own.and_then(|edition| edition.details.form.as_ref());
        if own.is_some_and(|own| own.sha256 == form.sha256) { Ok(()) } else { Err(changed(service)) }
    }

    /// Returns the warning for a case that has no answers although `service` has a form.
    pub(crate) fn answers_warning(&self, service: &Service) -> Option<String> {
        (service.details.form.is_some() && self.answers().is_none()).then(|| ANSWERS_MISSING.code.to_owned())
    }

    pub(crate) fn apply_answers(&mut self, stored: &StoredAnswers) {
        if self.state() == State::Draft {
            self.root.edition = Some(stored.edition);
        }
        let notes = AnswerNotes { reason: String::new(), ..stored.notes.clone() };
        self.root.answers = Some(Box::new(StoredAnswers { notes, ..stored.clone() }));
        self.root.warnings.retain(|warning| warning != ANSWERS_MISSING.code);
    }

    /// Returns the writes that replace the case's answers.
    pub(crate) fn answers_writes<'a>(
        &self,
        stored: &StoredAnswers,
        new: &'a FormAnswers,
    ) -> Vec<BodyWrite<'a>> {
        let old = self.answers().map(|old| BodyWrite { number: old.body.number, body: None });
        old.into_iter().chain([BodyWrite { number: stored.body.number, body: Some(&new.json.0) }]).collect()
    }
}

fn changed(service: &Service) -> Refusal {
    refuse(EDITION_CHANGED).with("edition", service.details.edition.to_string())
}
