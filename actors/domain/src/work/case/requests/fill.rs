//! Prefills data requests from a case, and determines which requests the case needs (R-C5).

use crate::case::FeeStatus;
use crate::{
    case::{Case, Step},
    catalogue::{Catalogue, Dated, DocumentKind, Text},
    directory::Directory,
    file::FileRef,
    kinds::{
        DataKind, EXTRAS, FieldType, KindsModule, Proposal,
        fill::{OFFICER_SNILS, days_ago, is_source, of_applicant},
        text,
        values::{FieldErrors, Request, incomplete_date, no_document},
    },
    people::Applicant,
    time::{local_date, plus_days},
    typed,
};
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;

/// The context from which a request's fields are prefilled.
#[derive(Debug, Clone, Copy)]
pub struct FillContext<'a> {
    pub case: &'a Case,
    pub case_id: &'a str,
    /// The index of the applicant that the request is about, from 0.
    pub applicant: usize,
    /// The id of the requesting officer.
    pub officer: &'a str,
    /// The officer's СНИЛС as entered by an administrator. Empty if there is none.
    pub officer_snils: &'a str,
    pub now_ms: i64,
    pub catalogue: &'a Catalogue,
    pub directory: &'a Directory,
    /// The case's answers by path, for the sources `answers.<path>`.
    pub answers: &'a BTreeMap<String, String>,
}

impl<'a> FillContext<'a> {
    /// Returns the catalogue as of the moment at which the request is filled in.
    pub fn dated(&self) -> Dated<'a> {
        Dated { catalogue: self.catalogue, directory: self.directory, now_ms: self.now_ms }
    }

    /// Returns the value of the first source in `fill` that has one.
    pub(crate) fn source_value(&self, fill: &str) -> Option<String> {
        fill.split(',').filter_map(|source| self.value_of(source.trim())).find(|value| !value.is_empty())
    }

    /// Returns true if `detail` is a source such as `applicant.snils`, and the applicant at this index lacks it.
    fn lacks(&self, applicant: usize, detail: &str) -> bool {
        detail.starts_with("applicant.")
            && is_source(detail)
            && Self { applicant, ..*self }.source_value(detail).is_none()
    }

    /// Returns true if the applicant at this index has one of the roles, or if nobody in the case has.
    fn has_role(&self, applicant: usize, roles: &[String]) -> bool {
        let has = |one: &Applicant| roles.iter().any(|role| role == one.role());
        self.case.applicants().nth(applicant).is_some_and(has) || !self.case.applicants().any(has)
    }

    fn value_of(&self, fill: &str) -> Option<String> {
        if let Some(what) = fill.strip_prefix("applicant.") {
            return of_applicant(self.case.applicants().nth(self.applicant)?, what);
        }
        if let Some(path) = fill.strip_prefix("answers.") {
            return self.answers.get(path).cloned();
        }
        let head = self.case.head();
        let office = self.directory.office(&head.office);
        Some(match fill {
            "case.id" => self.case_id.to_owned(),
            "case.number" => head.public_number()?.to_string(),
            "case.service" => head.service.clone(),
            "case.service_name" => self.case.service(self.dated())?.name.ru.clone(),
            "case.accepted_on" => head.due.as_ref()?.accepted_on.to_string(),
            "case.result" => self.case.steps().find_map(|record| match &record.step {
                Step::ReceiveResult { reference, .. }
                | Step::ReceiveRefusal { reference, .. }
                | Step::RegisterResult { reference, .. } => Some(reference.clone()),
                _ => None,
            })?,
            "office.code" => head.office.clone(),
            "office.name" => office?.name.clone(),
            "officer.id" => self.officer.to_owned(),
            OFFICER_SNILS => self.officer_snils.to_owned(),
            "officer.name" => self.directory.person(self.officer)?.name.clone(),
            _ => {
                let today = local_date(self.now_ms, office.map_or(0, |office| office.utc_offset_minutes));
                plus_days(today, -i32::from(days_ago(fill)?)).to_string()
            }
        })
    }

    /// Returns all requests that the case can make, the needed ones first. A kind that uses no applicant data
    /// is offered once, and any other once per matching applicant.
    pub fn offers(&self) -> Vec<Offer<'a>> {
        let (case, service) = (self.case, &self.case.head().service);
        let wanted: Vec<_> = wanted(case, self.dated()).collect();
        let mut offers = Vec::new();
        for (module, kind) in
            self.catalogue.data_kinds().filter(|(_, kind)| case.may_request(kind, self.dated()))
        {
            let personal = kind.fields.iter().any(|field| field.fill.starts_with("applicant."));
            let receivers = case.applicants().map(Applicant::receiver_kind).enumerate();
            let suited = receivers.filter(|(_, receiver)| kind.scope.holds(service, *receiver));
            let mut own: Vec<_> = suited
                .map(|(applicant, receiver)| {
                    let holds = |one: &&Proposal| {
                        one.scope.holds(service, receiver)
                            && self.has_role(applicant, &one.roles)
                            && (one.documents.is_empty()
                                || wanted.iter().any(|document| one.documents.contains(&document.code))
                                || one.documents.iter().any(|detail| self.lacks(applicant, detail)))
                    };
                    Offer {
                        module,
                        kind,
                        applicant,
                        reason: kind.proposals.iter().find(holds).map(|one| &one.reason),
                    }
                })
                .collect();
            if !personal {
                own.sort_by_key(|offer| offer.reason.is_none());
                own.truncate(1);
            }
            offers.append(&mut own);
        }
        offers.sort_by_key(|offer| offer.reason.is_none());
        offers
    }
}

/// A data request that a case can make.
#[derive(Debug, Clone)]
pub struct Offer<'a> {
    pub module: &'a KindsModule,
    pub kind: &'a DataKind,
    /// The index of the applicant that the request is about, from 0.
    pub applicant: usize,
    /// The reason the request is needed, or `None` if it is merely available.
    pub reason: Option<&'a Text>,
}

/// Returns the service's interagency documents that the applicant has not supplied. A settled fee needs no proof.
fn wanted<'a>(case: &'a Case, catalogue: Dated<'a>) -> impl Iterator<Item = &'a DocumentKind> {
    let all = case.service(catalogue).into_iter().flat_map(|service| service.interagency_documents());
    all.filter(|document| case.documents().all(|supplied| supplied.kind != document.code)).filter(
        move |document| {
            !["fee", "payment"].contains(&document.code.as_str())
                || case
                    .fee(catalogue)
                    .is_none_or(|fee| !matches!(fee.status, FeeStatus::Paid | FeeStatus::Exempt))
        },
    )
}

/// Returns the missing interagency documents that none of the offers provides. An officer must request them
/// by other means.
pub fn not_offered<'a>(case: &'a Case, catalogue: Dated<'a>, offers: &[Offer<'_>]) -> Vec<&'a DocumentKind> {
    let proposals =
        || offers.iter().filter(|offer| offer.reason.is_some()).flat_map(|offer| &offer.kind.proposals);
    wanted(case, catalogue)
        .filter(|document| !proposals().any(|one| one.documents.contains(&document.code)))
        .collect()
}

impl DataKind {
    /// Returns the prefilled field values, formatted for display. Values that a field would reject are
    /// omitted, such as a person's ИНН where a company's is required.
    pub fn filled(&self, filling: &FillContext<'_>) -> BTreeMap<String, String> {
        let mut filled = BTreeMap::new();
        for field in &self.fields {
            let texts = filling.source_value(&field.fill).into_iter().chain([field.default.clone()]);
            // Ignored: the clerk fills in a field that stays empty.
            let value = texts.filter(|text| !text.is_empty()).find_map(|text| field.holds.read(&text).ok());
            filled.extend(value.map(|value| (field.name.clone(), field.holds.written(&value))));
        }
        if let Some(first) = self.one_of.iter().find(|name| filled.contains_key(*name)) {
            filled.retain(|name, _| name == first || !self.one_of.contains(name));
        }
        filled
    }
}

/// Returns a document's files as JSON references that the connector may fetch.
fn files_of(case: &Case, number: &Value) -> Result<Value, Text> {
    let scan = number.as_u64().and_then(|number| case.scan(u32::try_from(number).ok()?));
    let scan = scan.filter(|scan| !scan.files.is_empty()).ok_or_else(no_document)?;
    let named = |file: &FileRef| {
        let signature =
            scan.signatures.iter().rfind(|one| one.signs == file.id).map(|one| one.file.id.to_string());
        json!({ "file": file.id.to_string(), "name": file.name, "signature": signature.unwrap_or_default() })
    };
    Ok(scan.files.iter().map(named).collect())
}

fn no_snils() -> Text {
    text(
        "ваш СНИЛС не записан: попросите администратора записать его в разделе «Сотрудники»",
        "your own SNILS, which an administrator enters under People",
    )
}

impl DataKind {
    /// Returns the label of a field in which a request's body differs from the application: from its answers, or from
    /// its applicant as they are now.
    pub fn differs_from_application(&self, body: &[u8], filling: &FillContext<'_>) -> Option<&Text> {
        let (sent, filled) =
            (serde_json::from_slice::<Value>(body).unwrap_or_default(), self.filled(filling));
        let is_stated = |source: &str| {
            source.starts_with("applicant.")
                || source.starts_with("answers.") && filling.source_value(source).is_some()
        };
        let mut stated =
            self.fields.iter().filter(|field| field.fill.split(',').map(str::trim).any(is_stated));
        let differing = stated.find(|field| {
            sent.get(&field.name).map(|value| field.holds.written(value)).as_ref() != filled.get(&field.name)
        });
        differing.map(|field| &field.label)
    }

    /// Returns the label of a field in which an answer is about something else than its request's body. `subject` gives the
    /// answer's value by a field's name. Case, spaces and the kind of punctuation do not matter.
    pub fn differs_from_answer<'a>(
        &self,
        body: &[u8],
        subject: impl Fn(&str) -> Option<&'a String>,
    ) -> Option<&Text> {
        let sent = serde_json::from_slice::<Value>(body).unwrap_or_default();
        let parts = |text: &str| {
            Vec::from_iter(text.split(|letter: char| letter.is_ascii_punctuation()).map(typed::name_key))
        };
        let differing = self.fields.iter().find(|field| {
            sent.get(&field.name).zip(subject(&field.name)).is_some_and(|(asked, answered)| {
                parts(&asked.as_str().map_or_else(|| asked.to_string(), str::to_owned)) != parts(answered)
            })
        });
        differing.map(|field| &field.label)
    }

    /// Returns true if a request about the applicant has found another СНИЛС or ИНН than theirs, which suggests a namesake.
    pub fn finds_namesake(&self, details: &BTreeMap<String, String>, filling: &FillContext<'_>) -> bool {
        let differs = |source: &str| {
            let both = details.get(source).zip(filling.source_value(source));
            both.is_some_and(|(found, own)| typed::digits(found) != typed::digits(&own))
        };
        self.fields.iter().any(|field| field.fill.starts_with("applicant."))
            && (differs("applicant.snils") || differs("applicant.inn"))
    }

    /// Prepares an earlier request for resending by the current officer, replacing the original sender's
    /// СНИЛС with theirs.
    pub fn for_resend(
        &self,
        mut earlier: Request,
        filling: &FillContext<'_>,
    ) -> Result<Request, FieldErrors> {
        let mut errors = FieldErrors::default();
        for field in self.fields.iter().filter(|field| field.is_officers()) {
            match field.holds.read(filling.officer_snils) {
                Ok(value) if !filling.officer_snils.is_empty() => {
                    drop(earlier.0.insert(field.name.clone(), value))
                }
                _ if field.required => errors.add(field, no_snils()),
                _ => drop(earlier.0.remove(&field.name)),
            }
        }
        if errors.0.is_empty() { Ok(earlier) } else { Err(errors) }
    }

    /// Builds a request from typed input. A field missing from `typed` is prefilled, while one that is
    /// present but empty stays empty.
    pub fn request(
        &self,
        typed: &BTreeMap<String, String>,
        filling: &FillContext<'_>,
    ) -> Result<Request, FieldErrors> {
        let (mut request, mut errors) = (Map::new(), FieldErrors::default());
        let mut filled = self.filled(filling);
        if self.one_of.iter().any(|name| typed.contains_key(name)) {
            filled.retain(|name, _| !self.one_of.contains(name));
        }
        let mut given = Vec::new();
        for field in &self.fields {
            let own = typed.get(&field.name).filter(|_| !field.fixed);
            let value = own.or(filled.get(&field.name)).filter(|value| !typed::line(value).is_empty());
            given.extend(value.and(Some(field)).filter(|_| self.one_of.contains(&field.name)));
            let read = |value: &String| match (&field.holds, field.holds.read(value)?) {
                (FieldType::Document, number) => files_of(filling.case, &number),
                (_, value) => Ok(value),
            };
            match value.map(read) {
                Some(Ok(value)) => drop(request.insert(field.name.clone(), value)),
                Some(Err(error)) => errors.add(field, error),
                None if field.required && field.is_officers() => errors.add(field, no_snils()),
                None if field.required && field.fixed => {
                    errors.add(field, text("в деле этого пока нет", "a case that has it"));
                }
                None if field.required => {
                    let known = filling
                        .source_value(&field.fill)
                        .filter(|_| matches!(field.holds, FieldType::Day { .. }));
                    let error = known.and_then(|known| incomplete_date(&known));
                    errors.add(field, error.unwrap_or_else(|| text("заполните это поле", "a value")));
                }
                None => {}
            }
        }
        let group: Vec<_> = self.one_of.iter().filter_map(|name| self.field(name)).collect();
        if let Some(field) = given.last().or(group.first()).filter(|_| given.len() != 1) {
            let labels = |english| group.iter().map(|field| field.label.of(english)).collect::<Vec<_>>();
            let (ru, en) = (labels(false).join(" или "), labels(true).join(" or "));
            errors.add(field, text(format!("укажите что-то одно: {ru}"), format!("just one of {en}")));
        }
        for field in &self.fields {
            let FieldType::Day { not_before } = &field.holds else { continue };
            let day = |name: &str| request.get(name).and_then(Value::as_str);
            // ISO dates with four-digit years sort correctly as text.
            if let (Some(own), Some(other), Some(first)) =
                (day(&field.name), day(not_before), self.field(not_before))
                && own < other
            {
                let Text { ru, en } = &first.label;
                errors
                    .add(field, text(format!("не раньше, чем «{ru}»"), format!("a day not before \"{en}\"")));
            }
        }
        if let Some(name) = typed.keys().find(|name| self.field(name).is_none()) {
            let name: String = name.chars().take(64).collect();
            let names = self.fields.iter().map(|field| field.name.as_str()).collect::<Vec<_>>().join(", ");
            let error = text(format!("такого поля нет; есть {names}"), format!("one of the fields {names}"));
            errors.0.push((name.clone(), text(&name, &name), error));
        }
        let documents = self.fields.iter().filter(|field| field.holds == FieldType::Document);
        let files: Vec<_> =
            documents.filter_map(|field| request.get(&field.name)?.as_array()).flatten().cloned().collect();
        if !files.is_empty() {
            request.insert(EXTRAS.to_owned(), json!({ "attachments": files }));
        }
        if errors.0.is_empty() { Ok(Request(request)) } else { Err(errors) }
    }
}
