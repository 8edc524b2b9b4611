//! Applies a service's rules for the pages that have no case yet: the reception, the public site and the editor's trial.

use crate::prelude::*;
use jiff::civil::Date;
use okno_application::rules::{Party, Question, Requirements, Rule};
use okno_client::v1::DocumentNeed;

/// The name of the inputs that [`inputs`] renders. Each value is a fact.
pub const FACT: &str = "w";

pub fn requirements(
    service: &v1::Service,
    parties: &[Party<'_>],
    facts: &[String],
    day: Date,
) -> Requirements {
    let rule =
        |v1::ServiceRule { code, name, when, require, waive, fee_kopecks, payer, requests, collect }| {
            let v1::Text { ru: name, en: name_en } = name.unwrap_or_default();
            Rule { code, name, name_en, when, require, waive, fee_kopecks, payer, requests, collect }
        };
    Requirements::of(&Vec::from_iter(service.rules.iter().cloned().map(rule)), parties, facts, day)
}

/// Returns the service with the documents and the fee that the rules give.
pub fn applied(mut service: v1::Service, needs: &Requirements) -> v1::Service {
    service.documents.retain(|kind| needs.document(&kind.code) != Some(false));
    for kind in service.documents.iter_mut().filter(|kind| needs.document(&kind.code).is_some()) {
        kind.set_need(DocumentNeed::Required);
    }
    if let Some(fee) = &mut service.fee {
        fee.kopecks = needs.fee(fee.kopecks, fee.legal_entity_kopecks, None);
        fee.legal_entity_kopecks = fee.legal_entity_kopecks.filter(|_| needs.fee_kopecks().is_none());
    }
    service
}

/// Returns the questions that a published service's rules depend on.
pub fn questions(service: &v1::Service) -> Vec<Question> {
    let pair = |text: Option<v1::Text>| text.map(|text| (text.ru, text.en)).unwrap_or_default();
    let question = |one: v1::RuleQuestion| Question {
        subject: String::new(),
        label: pair(one.label),
        options: one.options.into_iter().map(|option| (option.code, pair(option.name))).collect(),
        multiple: one.multiple,
    };
    service.questions.iter().cloned().map(question).collect()
}

pub fn label(l: Language, (russian, english): &(String, String)) -> &str {
    if l == Language::English && !english.is_empty() { english } else { russian }
}

/// Renders the questions, with `facts` chosen.
pub fn inputs(l: Language, questions: &[Question], facts: &[String]) -> Html {
    html! { @for (n, question) in questions.iter().enumerate() {
        @if question.multiple {
            fieldset {
                legend { (label(l, &question.label)) }
                @for (fact, words) in &question.options {
                    label.option { input type="checkbox" name=(FACT) value=(fact) checked[facts.contains(fact)]; span { (label(l, words)) } }
                }
            }
        } @else {
            div.field {
                label for={ (FACT) (n) } { (label(l, &question.label)) }
                select id={ (FACT) (n) } name=(FACT) {
                    option value="" { "—" }
                    @for (fact, words) in &question.options { option value=(fact) selected[facts.contains(fact)] { (label(l, words)) } }
                }
            }
        }
    } }
}

/// Says who may collect the result, if that is restricted.
pub fn in_person(l: Language) -> &'static str {
    l.t(
        "Результат выдаётся лично заявителю или его законному представителю. По доверенности его получить нельзя.",
        "The result goes to the applicant in person, or to a parent or guardian. An attorney cannot collect it.",
    )
}
