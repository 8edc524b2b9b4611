//! The rules of a service: which documents, fee, payer, requests and collector follow from the answers and the parties.
//!
//! A **fact** is a text such as `reason=lost` or `buyer.kind=legal_entity`. A rule lists facts: those about one subject are
//! alternatives, and every subject must have one that holds. For each target, the first matching rule wins.

mod check;
mod questions;

pub use check::{Fault, Known, check};
pub use questions::{Question, questions};

use crate::{Answers, Field, FieldType, Form, typed::BirthDate, value::scalar};
use jiff::{ToSpan, civil::Date};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeSet;

/// The scope of the facts that hold for any party, whatever its role.
pub const ANY_PARTY: &str = "applicant";
/// The values of [`Rule::collect`].
pub const IN_PERSON: &str = "in_person";
pub const ANYBODY: &str = "anybody";

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Rule {
    pub code: String,
    pub name: String,
    pub name_en: String,
    pub when: Vec<String>,
    /// The codes of the documents that must be brought.
    pub require: Vec<String>,
    /// The codes of the documents that are not asked for.
    pub waive: Vec<String>,
    /// The sum that replaces both usual sums.
    pub fee_kopecks: Option<u64>,
    /// The code of the role that pays, or empty.
    pub payer: String,
    /// The data kinds of which one must be answered.
    pub requests: Vec<String>,
    /// [`IN_PERSON`], [`ANYBODY`] or empty.
    pub collect: String,
}

/// What rules may ask about a party. An empty text gives no fact.
#[derive(Debug, Clone, Copy, Default)]
pub struct Party<'a> {
    pub role: &'a str,
    /// The kind of receiver, as catalogue files name it.
    pub kind: &'a str,
    pub born: Option<BirthDate>,
    pub sex: &'a str,
    /// The representative's capacity, or `none`.
    pub representative: &'a str,
}

/// A fact about a person that an application may leave out.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PartyFact {
    BirthDate,
    Sex,
}

impl PartyFact {
    /// Returns the name of the party's field that gives the fact.
    pub const fn field(self) -> &'static str {
        match self {
            Self::BirthDate => "birth_date",
            Self::Sex => "sex",
        }
    }
}

impl Party<'_> {
    /// Returns the facts that some of these conditions of rules ask about this party, and that it has not given. A rule does not hold
    /// without its fact, so the fee or the documents may be wrong until that is known.
    pub fn unknown_facts<'a>(&self, conditions: impl Iterator<Item = &'a String>) -> Vec<PartyFact> {
        if !matches!(self.kind, "person" | "non_citizen") {
            return Vec::new();
        }
        let subjects = conditions.filter_map(|condition| subject(condition).split_once('.'));
        let asked = BTreeSet::from_iter(
            subjects.filter(|(scope, _)| [ANY_PARTY, self.role].contains(scope)).map(|(_, name)| name),
        );
        let all = [
            (PartyFact::BirthDate, "age", self.born.is_none()),
            (PartyFact::Sex, "sex", self.sex.is_empty()),
        ];
        all.into_iter()
            .filter(|(_, name, is_unknown)| *is_unknown && asked.contains(name))
            .map(|(fact, ..)| fact)
            .collect()
    }

    fn age(&self, day: Date) -> &'static str {
        match self.born.map(BirthDate::latest) {
            None => "",
            Some(born) if day < born.saturating_add(14.years()) => "0-13",
            Some(born) if day < born.saturating_add(18.years()) => "14-17",
            Some(_) => "18+",
        }
    }

    fn is_organisation(&self) -> bool {
        self.kind.ends_with("legal_entity")
    }
}

/// Returns the subject of a fact: `reason` for `reason=lost`.
pub fn subject(fact: &str) -> &str {
    fact.split_once('=').map_or(fact, |(subject, _)| subject)
}

/// Returns the facts that the parties give on a day.
pub fn party_facts(parties: &[Party<'_>], day: Date) -> Vec<String> {
    let mut facts = Vec::new();
    for party in parties {
        let own = [
            ("kind", party.kind),
            ("age", party.age(day)),
            ("sex", party.sex),
            ("representative", party.representative),
        ];
        for scope in [ANY_PARTY, party.role].into_iter().filter(|scope| !scope.is_empty()) {
            let known = own.iter().filter(|(_, value)| !value.is_empty());
            facts.extend(known.map(|(name, value)| [scope, ".", name, "=", value].concat()));
        }
    }
    facts
}

/// Returns the facts that validated answers give: their choices and booleans outside lists.
pub fn answer_facts(form: &Form, answers: &Answers) -> Vec<String> {
    let mut facts = Vec::new();
    for (path, _) in form.single_fields().into_iter().filter(|(_, field)| gives_facts(field)) {
        let values = match answer_at(answers, &path) {
            Some(Value::Array(values)) => values.iter().collect(),
            value => Vec::from_iter(value),
        };
        facts.extend(values.into_iter().filter_map(scalar).map(|value| format!("{path}={value}")));
    }
    facts
}

/// The start of the fact that a sum in the answers is too high for the flat fee.
pub const HIGH_VALUE: &str = "@value=";

/// Returns that fact, if a sum outside lists exceeds `above` kopecks.
pub fn value_fact(form: &Form, answers: &Answers, above: Option<u64>) -> Option<String> {
    let (above, fields) =
        (above?, form.single_fields().into_iter().filter(|(_, field)| field.kind == FieldType::Money));
    let highest =
        fields.filter_map(|(path, _)| crate::kopecks(&scalar(answer_at(answers, &path)?)?)).max()?;
    (highest > above).then(|| format!("{HIGH_VALUE}{highest}"))
}

/// Returns the answer at a path outside lists.
pub fn answer_at<'a>(answers: &'a Answers, path: &str) -> Option<&'a Value> {
    let mut steps = path.split('.');
    let first = answers.get(steps.next()?)?;
    steps.try_fold(first, |group, step| group.get(step))
}

fn gives_facts(field: &Field) -> bool {
    matches!(field.kind, FieldType::Choice | FieldType::MultipleChoice | FieldType::Boolean)
}

impl Rule {
    pub fn holds(&self, facts: &BTreeSet<String>) -> bool {
        self.when
            .iter()
            .all(|one| self.when.iter().any(|other| subject(other) == subject(one) && facts.contains(other)))
    }
}

/// The rules that hold for one application, in their order.
#[derive(Debug, Clone, Default)]
pub struct Requirements {
    pub rules: Vec<Rule>,
    /// The position of the payer among the parties, from 0.
    pub payer: usize,
    payer_is_organisation: bool,
}

impl Requirements {
    /// Applies the rules to the parties on a day, and to the facts of the answers.
    pub fn of(rules: &[Rule], parties: &[Party<'_>], answers: &[String], day: Date) -> Self {
        let facts = party_facts(parties, day).into_iter().chain(answers.iter().cloned()).collect();
        let rules: Vec<Rule> = rules.iter().filter(|rule| rule.holds(&facts)).cloned().collect();
        let mut found = Self { rules, ..Self::default() };
        // An organisation among the payers decides the sum, so that their order does not matter.
        let payers = (0..parties.len()).filter(|at| Some(parties[*at].role) == found.payer_role());
        found.payer = payers.min_by_key(|at| !parties[*at].is_organisation()).unwrap_or(0);
        found.payer_is_organisation = parties.get(found.payer).is_some_and(Party::is_organisation);
        found
    }

    /// Returns true for a document that a rule requires, false for one that it waives, and `None` if no rule names it.
    pub fn document(&self, code: &str) -> Option<bool> {
        let lists = |codes: &[String]| codes.iter().any(|one| one == code);
        self.rules
            .iter()
            .find(|rule| lists(&rule.require) || lists(&rule.waive))
            .map(|rule| lists(&rule.require))
    }

    pub fn payer_role(&self) -> Option<&str> {
        self.rules.iter().map(|rule| rule.payer.as_str()).find(|role| !role.is_empty())
    }

    /// Returns the sum that a rule sets.
    pub fn fee_kopecks(&self) -> Option<u64> {
        self.rules.iter().find_map(|rule| rule.fee_kopecks)
    }

    /// Returns the kopecks that the payer owes. `exempted` is the sum that an exemption leaves.
    pub fn fee(&self, usual: u64, of_organisations: Option<u64>, exempted: Option<u64>) -> u64 {
        let full =
            self.fee_kopecks().or(of_organisations.filter(|_| self.payer_is_organisation)).unwrap_or(usual);
        exempted.map_or(full, |left| left.min(full))
    }

    /// Returns the lists of data kinds. One kind of each list must be answered.
    pub fn requests(&self) -> impl Iterator<Item = &[String]> {
        self.rules.iter().map(|rule| &rule.requests[..]).filter(|kinds| !kinds.is_empty())
    }

    /// Returns true if no attorney may collect the result. Without a rule, whoever may apply may collect.
    pub fn is_collected_in_person(&self, attorney_may_apply: bool) -> bool {
        self.rules
            .iter()
            .find(|rule| !rule.collect.is_empty())
            .map_or(!attorney_may_apply, |rule| rule.collect == IN_PERSON)
    }
}
