//! A region's rules for quality ratings: when a case may be rated, the monitoring system's ids for criteria,
//! offices and services, and how answers from the region's own rating system map to scores. They are one TOML
//! file, which the catalogue stores as written. `ops/marks/rules.toml` is the shipped one.

use crate::{
    entity::Refusal,
    refusal::{MARK_RULES_INVALID, refuse},
    validators::{invalid_field, is_code},
};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The maximum size of the file. A commit holds it twice: as source and parsed.
pub const FILE_BYTES_MAX: usize = 64 * 1024;
/// The maximum number of questions in a region's own rating system.
pub const QUESTIONS_MAX: usize = 16;
/// The maximum number of digits in an id from the federal registry of services.
const ID_DIGITS_MAX: usize = 20;
/// The maximum number of errors listed in one refusal.
const ERRORS_MAX: usize = 32;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rules {
    /// The file's source text, including comments.
    pub source: String,
    /// If true, a case may be rated only after its result was handed out.
    pub only_issued: bool,
    /// The channel to the monitoring system. If empty, ratings are not forwarded.
    pub channel: String,
    /// The region's id in the monitoring system.
    pub vendor: String,
    /// The monitoring system's indicators, keyed by criterion.
    pub indicators: BTreeMap<String, Indicator>,
    /// The monitoring system's ids of the offices, keyed by office code.
    pub offices: BTreeMap<String, OfficeIds>,
    pub services: BTreeMap<String, ServiceIds>,
    /// The ids of the connectors that may import ratings from the region's own system.
    pub connectors: Vec<String>,
    pub questions: BTreeMap<String, Question>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Indicator {
    pub id: u32,
    /// The monitoring system's value ids for the scores 1 to 5.
    pub values: [u32; 5],
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OfficeIds {
    pub authority: String,
    pub okato: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ServiceIds {
    /// It is empty if the catalogue has both ids.
    #[serde(default)]
    pub service: String,
    /// The id of the service's procedure. Empty if it has none.
    #[serde(default)]
    pub procedure: String,
}

impl ServiceIds {
    /// Returns these ids, or else the service's own. Returns `None` if neither has any.
    pub fn or_those_of(&self, service: Option<&super::Service>) -> Option<Self> {
        if !self.service.is_empty() {
            return Some(self.clone());
        }
        let id = |of| Some(service?.details.registry_id(of)?.to_owned());
        Some(Self { service: id("service")?, procedure: id("procedure").unwrap_or_default() })
    }
}

/// A question in the region's own rating system.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Question {
    /// The criteria that the question's answer applies to.
    pub criteria: Vec<String>,
    /// Maps each answer to a score.
    pub answers: BTreeMap<String, u8>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct FileV1 {
    format: u32,
    #[serde(default)]
    only_issued: bool,
    monitoring: Option<MonitoringV1>,
    #[serde(default)]
    indicators: BTreeMap<String, Indicator>,
    #[serde(default)]
    offices: BTreeMap<String, OfficeIds>,
    #[serde(default)]
    services: BTreeMap<String, ServiceIds>,
    #[serde(default)]
    regional: RegionalV1,
}

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
struct MonitoringV1 {
    channel: String,
    vendor: String,
}

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
struct RegionalV1 {
    connectors: Vec<String>,
    questions: BTreeMap<String, Question>,
}

impl Rules {
    /// Parses and validates a rules file. The refusal's details list the invalid keys.
    pub fn read(source: &str) -> Result<Self, Refusal> {
        let invalid = |key: &str, expected: String| refuse(MARK_RULES_INVALID).with(key, expected);
        if source.len() > FILE_BYTES_MAX {
            return Err(invalid("file", format!("at most {FILE_BYTES_MAX} bytes")));
        }
        let file: FileV1 = okno_toml_errors::from_toml(source)
            .map_err(|error| invalid(&format!("line {}", error.line), error.english))?;
        let faults = errors(&file);
        if !faults.is_empty() {
            return Err(Refusal { details: faults, ..refuse(MARK_RULES_INVALID) });
        }
        let MonitoringV1 { channel, vendor } = file.monitoring.unwrap_or_default();
        Ok(Self {
            source: source.to_owned(),
            only_issued: file.only_issued,
            channel,
            vendor,
            indicators: file.indicators,
            offices: file.offices,
            services: file.services,
            connectors: file.regional.connectors,
            questions: file.regional.questions,
        })
    }

    /// Returns true if ratings of this service are forwarded to the monitoring system.
    pub fn forwards(&self, service: &str) -> bool {
        !self.channel.is_empty() && self.services.contains_key(service)
    }

    /// Converts answers from the region's own system to scores. A criterion that no answer covers is 0.
    pub fn scores_of(&self, answers: &BTreeMap<String, String>) -> Result<Scores, Refusal> {
        let one_of = |field: &str, known: Vec<&str>| {
            let known = known.join(", ");
            invalid_field(
                field,
                &format!("В таблице сопоставления есть только: {known}"),
                &format!("one of {known}"),
            )
        };
        let questions = || one_of("answers", self.questions.keys().map(String::as_str).collect());
        let mut scores = Scores::default();
        for (code, answer) in answers {
            let question = self.questions.get(code).ok_or_else(questions)?;
            let known = || question.answers.keys().map(String::as_str).collect();
            let score = question.answers.get(answer.trim());
            let score = *score.ok_or_else(|| one_of(&format!("answers.{code}"), known()))?;
            for (criterion, own) in CRITERIA.iter().zip(&mut scores) {
                if question.criteria.iter().any(|one| one == criterion) {
                    *own = score;
                }
            }
        }
        if answers.is_empty() { Err(questions()) } else { Ok(scores) }
    }
}

/// Validates the file. Returns a map from each invalid key to what was expected.
fn errors(file: &FileV1) -> BTreeMap<String, String> {
    let mut errors = BTreeMap::new();
    let mut expect = |holds: bool, key: String, expected: &str| {
        if !holds && errors.len() < ERRORS_MAX {
            errors.insert(key.chars().take(100).collect(), expected.to_owned());
        }
    };
    let is_id =
        |id: &str| (1..=ID_DIGITS_MAX).contains(&id.len()) && id.bytes().all(|byte| byte.is_ascii_digit());
    let (digits, criteria) = ("1 to 20 digits", format!("one of {}", CRITERIA.join(", ")));
    expect(file.format == 1, "format".into(), "1");
    if let Some(MonitoringV1 { channel, vendor }) = &file.monitoring {
        expect(is_code(channel), "monitoring.channel".into(), "the code of a channel");
        expect(is_id(vendor), "monitoring.vendor".into(), digits);
        for criterion in CRITERIA {
            expect(
                file.indicators.contains_key(criterion),
                format!("indicators.{criterion}"),
                "its id and values",
            );
        }
    }
    let mut values = BTreeSet::new();
    for (name, indicator) in &file.indicators {
        expect(CRITERIA.contains(&name.as_str()), format!("indicators.{name}"), &criteria);
        let own = indicator.values.iter().all(|value| values.insert((indicator.id, *value)));
        expect(
            own,
            format!("indicators.{name}.values"),
            "five ids that stand nowhere else for this indicator",
        );
    }
    for (code, office) in &file.offices {
        expect(is_id(&office.authority), format!("offices.{code}.authority"), digits);
        expect(
            is_id(&office.okato) && office.okato.len() == 11,
            format!("offices.{code}.okato"),
            "11 digits",
        );
    }
    for (code, ids) in &file.services {
        expect(
            is_id(&ids.service) || (ids.service.is_empty() && ids.procedure.is_empty()),
            format!("services.{code}.service"),
            digits,
        );
        expect(
            ids.procedure.is_empty() || is_id(&ids.procedure),
            format!("services.{code}.procedure"),
            digits,
        );
    }
    let questions = &file.regional.questions;
    expect(questions.len() <= QUESTIONS_MAX, "regional.questions".into(), "at most 16");
    let mut taken = BTreeSet::new();
    for (code, question) in questions {
        let key = |name: &str| format!("regional.questions.{code}.{name}");
        let own = question.criteria.iter().all(|one| CRITERIA.contains(&one.as_str()) && taken.insert(one));
        let expected = format!("at least {criteria}, and none that another question has");
        expect(own && !question.criteria.is_empty(), key("criteria"), &expected);
        let scores = question.answers.values().all(|score| (1..=5).contains(score));
        expect(scores && !question.answers.is_empty(), key("answers"), "for each answer a mark from 1 to 5");
    }
    errors
}

/// The rating criteria of Decree 1284, in the order of [`Scores`].
pub const CRITERIA: [&str; 5] = ["time", "queue", "staff", "comfort", "information"];

/// A score from 1 to 5 for each of [`CRITERIA`], or 0 if a region's own rating system did not ask about it.
pub type Scores = [u8; 5];
