//! The answers to a case's application form: their validation on the way in, and the handlers that replace and
//! return them.
//!
//! A decision cannot read a form, so the node that receives answers validates them. Its verdict depends on the
//! edition in force, which may change between two attempts of one request. The node therefore never refuses by
//! itself: see [`WriteCall::command_with_answers`].

use crate::{
    access::grants::outside_rights,
    backend::Backend,
    call::{Call, ReadCall, WriteCall},
    failure::{Failure, Language, Result},
    lookup::case_ref,
};
use okno_application::{
    Answers, Form, MAX_ANSWERS_BYTES, Problem, countries, parse_answers, refill, rules, validate,
};
use okno_domain::{
    case::{AnswerNotes, Case, Command, Edition, FormAnswers, Refilled, Reply},
    catalogue::Service,
    checked::Checked,
    entity::{EntityRef, Refusal},
    exchange::{Content, sha256},
    kinds, level,
    people::Applicant,
    refusal::{ANSWERS_INVALID, ANSWERS_UNCORRECTED, BODY_TOO_LARGE, EDITION_CHANGED, refuse},
};
use okno_proto::v1;
use std::collections::BTreeMap;

/// The field that a problem of the whole answers is reported under.
const FIELD: &str = "answers_json";
/// The longest label in a refusal, in characters. A detail's size is limited, and the message follows the label.
const LABEL_CHARS_MAX: usize = 80;

/// The bytes of facts that a case keeps although no rule names them, for the rules of a later edition.
const SPARE_FACTS_BYTES: usize = 2_048;

/// The node's verdict on answers. They are `None` if there are none to store.
pub(super) type Verdict = Result<Option<FormAnswers>, Refusal>;

/// Returns the refusal with one detail for each field that has a problem. A form's labels are only Russian.
fn invalid(problems: &[Problem], language: Language) -> Refusal {
    let mut refusal = refuse(ANSWERS_INVALID);
    for Problem { path, label, ru, en, .. } in problems {
        let fault = language.t(ru, en);
        let text = match label.char_indices().nth(LABEL_CHARS_MAX) {
            _ if label.is_empty() => fault.to_owned(),
            Some((end, _)) => format!("{}…: {fault}", &label[..end]),
            None => format!("{label}: {fault}"),
        };
        refusal.details.entry(if path.is_empty() { FIELD } else { path }.to_owned()).or_insert(text);
    }
    refusal
}

fn notes(service: &Service, form: &Form, answers: &Answers) -> AnswerNotes {
    let (mut facts, mut spare) = (rules::answer_facts(form, answers), 0);
    facts.retain(|fact| {
        service.details.rules.iter().any(|rule| rule.when.contains(fact)) || {
            spare += fact.len();
            spare <= SPARE_FACTS_BYTES
        }
    });
    facts.extend(rules::value_fact(
        form,
        answers,
        service.details.fee.as_ref().and_then(|fee| fee.assessed_above),
    ));
    let object = form.object_path().and_then(|path| rules::answer_at(answers, &path)?.as_str());
    AnswerNotes { facts, object: object.unwrap_or_default().to_owned(), reason: String::new() }
}

fn no_form(language: Language) -> Refusal {
    refuse(ANSWERS_INVALID)
        .with(FIELD, language.t("у этой услуги нет формы заявления", "this service has no application form"))
}

/// Refuses if the caller named an edition, and it is not that of `service`.
fn expect_edition(service: &Service, named: u32) -> Result<(), Refusal> {
    let own = service.details.edition;
    if named == 0 || named == own {
        Ok(())
    } else {
        Err(refuse(EDITION_CHANGED).with("edition", own.to_string()))
    }
}

/// Returns what the reception prefills from a party for a source such as `applicant.phone`.
fn party_value(party: &Applicant, source: &str) -> Option<String> {
    let what = source.strip_prefix("applicant.")?;
    let own = kinds::of_applicant(party, what).filter(|text| !text.is_empty());
    let text = match what {
        // A child is reached through the parent.
        "phone" => own.unwrap_or_else(|| party.contact().phone.clone()),
        "email" => own.unwrap_or_else(|| party.contact().email.clone()),
        "citizenship" => countries::name(&own?).to_owned(),
        _ => own?,
    };
    (!text.is_empty()).then_some(text)
}

impl Backend {
    /// Returns a case's answers as they must be once its first party is `after`, if they need a change. They are unknown if their form is
    /// missing, or does not take the corrected details.
    pub(super) fn refilled(&self, case: &Case, after: &Applicant) -> Result<Checked<Box<Refilled>>> {
        let unknown = || Checked::Unknown(refuse(ANSWERS_UNCORRECTED));
        let (Some(before), Some(stored)) = (case.applicants().next(), case.answers()) else {
            return Ok(Checked::No);
        };
        let world = self.query.world();
        let service = world.catalogue.edition(&case.head().service, stored.edition.number);
        let (Some(service), Some((_, answers))) = (service, self.case_answers(case)?) else {
            return Ok(unknown());
        };
        let form = self.service_form(service)?;
        let (old, new) = (|fill: &str| party_value(before, fill), |fill: &str| party_value(after, fill));
        let mut refilled = validate(&form, &refill(&form, answers.clone(), &old, &new));
        if !refilled.problems.is_empty() {
            // A required answer outlives the detail that was removed.
            let kept = |fill: &str| new(fill).or_else(|| old(fill));
            refilled = validate(&form, &refill(&form, answers.clone(), &old, &kept));
        }
        if refilled.answers == answers {
            return Ok(Checked::No);
        }
        let json = serde_json::Value::Object(refilled.answers).to_string();
        Ok(match self.judge(Some(service), &json, 0, Language::Russian)? {
            Ok(Some(answers)) => Checked::Yes(Box::new(Refilled { replaces: stored.body.sha256, answers })),
            Ok(None) | Err(_) => unknown(),
        })
    }

    /// Returns a case's own answers, if `json` gives the same ones under the edition that they were given for.
    pub(super) fn same_answers(&self, case: &Case, json: &str) -> Result<Option<FormAnswers>> {
        let Some(stored) = case.answers() else { return Ok(None) };
        let world = self.query.world();
        let service = world.catalogue.edition(&case.head().service, stored.edition.number);
        Ok(match self.judge(service, json, 0, Language::Russian)? {
            Ok(Some(answers)) if sha256(&answers.json.0) == stored.body.sha256 => Some(answers),
            Ok(_) | Err(_) => None,
        })
    }

    /// Validates and normalizes answers to the form of `service`. Without a service, the case itself will name the
    /// cause, unless the service has come into force in the meantime.
    fn judge(
        &self,
        service: Option<&Service>,
        json: &str,
        edition: u32,
        language: Language,
    ) -> Result<Verdict> {
        let Some(service) = service else { return Ok(Err(refuse(EDITION_CHANGED))) };
        let parsed = parse_answers(json).map_err(|problem| invalid(&[problem], language));
        let answers = match expect_edition(service, edition).and(parsed) {
            Ok(answers) => answers,
            Err(refusal) => return Ok(Err(refusal)),
        };
        let Some(form) = &service.details.form else {
            return Ok(if answers.is_empty() { Ok(None) } else { Err(no_form(language)) });
        };
        let fields = self.service_form(service)?;
        let validated = validate(&fields, &answers);
        if !validated.problems.is_empty() {
            return Ok(Err(invalid(&validated.problems, language)));
        }
        let is_stored = self.platform.level() >= level::RULES;
        let notes =
            if is_stored { notes(service, &fields, &validated.answers) } else { AnswerNotes::default() };
        let json = serde_json::Value::Object(validated.answers).to_string();
        if json.len() > MAX_ANSWERS_BYTES {
            return Ok(Err(refuse(BODY_TOO_LARGE).with("bytes", format!("at most {MAX_ANSWERS_BYTES}"))));
        }
        Ok(Ok(Some(FormAnswers { form: form.sha256, json: Content(json.into_bytes()), notes })))
    }

    /// Returns a case's answers with the edition of their form, or `None` if it has none.
    pub(crate) fn case_answers(&self, case: &Case) -> Result<Option<(Edition, Answers)>> {
        let Some(stored) = case.answers() else { return Ok(None) };
        let read = self.query.snapshot().and_then(|snapshot| {
            if let Some(bytes) = snapshot.body(&stored.body)? {
                return Ok(Some((stored.edition, bytes)));
            }
            // The answers were replaced after `case` was read.
            let now = snapshot.entity::<Case>(case.id())?;
            let Some(stored) = now.as_ref().and_then(|now| now.value.answers()) else { return Ok(None) };
            Ok(snapshot.body(&stored.body)?.map(|bytes| (stored.edition, bytes)))
        });
        let unreadable = || Failure::Internal { detail: "the case's answers cannot be read".into() };
        let (edition, bytes) = read
            .map_err(|error| self.storage_failure(error))?
            .ok_or_else(|| self.platform.not_found(unreadable()))?;
        Ok(Some((edition, serde_json::from_slice(&bytes).map_err(|_| unreadable())?)))
    }

    /// Returns a case's answers by path, for prefilling requests.
    pub(crate) fn flat_answers(&self, case: &Case) -> Result<BTreeMap<String, String>> {
        Ok(self
            .case_answers(case)?
            .map(|(_, answers)| okno_application::to_flat(&answers))
            .unwrap_or_default())
    }
}

impl Call {
    /// Judges the answers with which a case is opened. A request that names neither answers nor an edition needs
    /// no verdict, and so does not wait for the catalogue.
    pub(super) async fn judge_opening(
        &self,
        (office, service): (&str, &str),
        json: &str,
        edition: u32,
    ) -> Result<Verdict> {
        let is_blank = json.trim().is_empty();
        if is_blank && edition == 0 {
            return Ok(Ok(None));
        }
        self.read_barrier(None).await?;
        let world = self.query.world();
        match self.dated(&world).in_force(office, service) {
            Some(service) if is_blank => Ok(expect_edition(service, edition).map(|()| None)),
            service => self.judge(service, json, edition, self.context.language),
        }
    }
}

impl WriteCall {
    /// Sends the command that `command` builds from the judged answers.
    ///
    /// If the verdict is a refusal, the command is sent with answers that fit no form. The leader then returns the
    /// reply to an earlier attempt if there was one, and otherwise refuses. It also checks the caller's rights first,
    /// so the verdict tells a stranger nothing about the case.
    pub(super) async fn command_with_answers(
        &self,
        target: EntityRef,
        verdict: Result<FormAnswers, Refusal>,
        command: impl FnOnce(FormAnswers) -> Command,
    ) -> Result<(Reply, Option<v1::WriteMeta>)> {
        self.require_level(level::SERVICES).await?;
        let (answers, refusal) = match verdict {
            Ok(answers) => (answers, None),
            Err(refusal) => (
                FormAnswers { form: [0; 32], json: Content(Vec::new()), notes: AnswerNotes::default() },
                Some(refusal),
            ),
        };
        match (self.command_to::<Case>(target, command(answers)).await, refusal) {
            (Err(failure), Some(refusal))
                if [EDITION_CHANGED.code, ANSWERS_INVALID.code].contains(&failure.reason()) =>
            {
                Err(Failure::Refused(refusal))
            }
            (outcome, _) => outcome,
        }
    }
}

pub(super) async fn put(call: WriteCall, message: v1::PutAnswersRequest) -> Result<v1::PutAnswersResponse> {
    let target = case_ref(&message.case_id)?;
    call.read_barrier(None).await?;
    let case = call.query.case(&target.id).map_err(|error| call.storage_failure(error))?;
    let world = call.query.world();
    // The faults of the answers would reveal the service of a case beyond the caller's reach.
    if outside_rights(call.caller(), &world.directory).is_some() {
        call.check_case(&case.as_ref().ok_or_else(crate::lookup::case_unknown)?.value)?;
    }
    let service = case.as_ref().and_then(|read| read.value.service(call.dated(&world)));
    let verdict = call.judge(service, &message.answers_json, message.edition, call.context.language)?;
    let verdict = verdict.and_then(|answers| answers.ok_or_else(|| no_form(call.context.language)));
    let reason = okno_domain::typed::line(&message.reason);
    if !reason.is_empty() {
        call.require_level(level::RULES).await?;
    }
    let command = |mut answers: FormAnswers| {
        answers.notes.reason = reason;
        Command::PutAnswers(Box::new(answers))
    };
    let (_, meta) = call.command_with_answers(target, verdict, command).await?;
    Ok(v1::PutAnswersResponse { meta })
}

pub(super) async fn get(call: ReadCall, message: v1::GetAnswersRequest) -> Result<v1::GetAnswersResponse> {
    let target = case_ref(&message.case_id)?;
    let call = call.read_barrier(message.read.as_ref()).await?;
    let read = call.readable_case(&target.id)?;
    let (case, answers) = (&read.value, call.case_answers(&read.value)?);
    let world = call.query.world();
    let edition = answers.as_ref().map(|(edition, _)| *edition).or(case.edition());
    let service = edition.and_then(|edition| world.catalogue.edition(&case.head().service, edition.number));
    let form =
        service.filter(|service| service.details.form.is_some()).map(|service| call.service_form(service));
    Ok(v1::GetAnswersResponse {
        meta: call.read_meta_at(read.applied_index),
        form_json: form.transpose()?.map(|form| form.to_json()).unwrap_or_default(),
        answers_json: answers
            .map(|(_, answers)| serde_json::Value::Object(answers).to_string())
            .unwrap_or_default(),
        edition: edition.map_or(0, |edition| edition.number),
    })
}

pub(super) async fn check(
    call: ReadCall,
    message: v1::CheckAnswersRequest,
) -> Result<v1::CheckAnswersResponse> {
    let code = okno_domain::typed::code(crate::wire::required("service", &message.service)?);
    let call = call.read_barrier(message.read.as_ref()).await?;
    let (meta, catalogue) = call.catalogue_with_meta();
    let service = catalogue.service_on(&code, call.catalogue_day());
    let service = service.ok_or_else(|| crate::features::catalogue::unknown_service(&catalogue, &code))?;
    expect_edition(service, message.edition).map_err(Failure::Refused)?;
    let form = if service.details.form.is_some() { call.service_form(service)? } else { Default::default() };
    let (answers, problems) =
        match parse_answers(&message.answers_json).map(|answers| validate(&form, &answers)) {
            Ok(validated) => (validated.answers, validated.problems),
            Err(problem) => (Answers::new(), vec![problem]),
        };
    let is_english = call.context.language == crate::failure::Language::English;
    let problem = |Problem { path, code, ru, en, .. }| v1::AnswerProblem {
        path,
        code: code.to_owned(),
        message: if is_english { en } else { ru },
    };
    Ok(v1::CheckAnswersResponse {
        meta,
        problems: problems.into_iter().map(problem).collect(),
        answers_json: serde_json::Value::Object(answers).to_string(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_has_one_detail_per_field_and_room_for_its_message() {
        let problem = |path: &str, label: &str, ru: &str| Problem {
            path: path.into(),
            label: label.into(),
            ru: ru.into(),
            ..Problem::default()
        };
        let refusal = invalid(
            &[
                problem("flat.area", "Площадь", "нужно число"),
                problem("flat.area", "Площадь", "вторая ошибка"),
                problem("note", &"я".repeat(500), "заполните поле"),
                problem("", "", "это не JSON"),
            ],
            Language::Russian,
        );
        assert_eq!(refusal.details.len(), 3);
        assert_eq!(refusal.details["flat.area"], "Площадь: нужно число");
        assert_eq!(refusal.details["note"], format!("{}…: заполните поле", "я".repeat(LABEL_CHARS_MAX)));
        assert_eq!(refusal.details[FIELD], "это не JSON");
    }
}
