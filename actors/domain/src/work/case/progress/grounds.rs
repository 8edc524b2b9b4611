//! The grounds of a refusal, chosen from the closed lists of the case's edition. Their names also fill the
//! refusal's reason, which is all that released clients see.

use crate::{
    case::{Case, Step, StepRecord, check},
    catalogue::{Dated, Ground},
    entity::Refusal,
    limits,
    refusal::{GROUND_UNKNOWN, refuse},
    typed,
    validators::expect_len,
};
use serde::{Deserialize, Serialize};

/// What a refusal records besides its reason.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Grounds {
    pub codes: Vec<String>,
    /// The codes of the required documents that were missing when acceptance was refused.
    pub missing_documents: Vec<String>,
}

/// Resolves typed codes against a closed list. Returns the codes in the list's order, and the reason to record:
/// the names of the grounds, followed by the officer's own text.
pub(crate) fn resolve(
    given: &[String],
    list: &[Ground],
    text: &str,
) -> Result<(Vec<String>, String), Refusal> {
    expect_len("reason", text, check::TEXT_MAX)?;
    let codes = || list.iter().map(|ground| ground.code.as_str());
    let known = |code: &String| {
        expect_len("grounds", code, limits::CODE_MAX)?;
        typed::resolve(code, codes())
            .ok_or_else(|| typed::with_known(refuse(GROUND_UNKNOWN), "ground", code, codes()))
    };
    let chosen = given.iter().map(known).collect::<Result<Vec<_>, _>>()?;
    let chosen = || list.iter().filter(|ground| chosen.contains(&ground.code.as_str()));
    // The names are shortened if necessary, so that the officer's text stays whole.
    let text = text.trim();
    let mut names = chosen().map(|ground| ground.name.ru.as_str()).collect::<Vec<_>>().join("; ");
    if let Some((end, _)) = names.char_indices().nth(check::TEXT_MAX) {
        names.replace_range(end.., "…");
    }
    let reason = match (names.as_str(), text) {
        (only, "") | ("", only) => only.to_owned(),
        _ => format!("{}. {text}", names.trim_end_matches('.')),
    };
    check::required("reason", &reason, usize::MAX).map_err(|refusal| Refusal {
        text_ru: "Отметьте основание или напишите причину отказа".to_owned(),
        text_en: "Choose a ground, or give the reason for the refusal".to_owned(),
        ..refusal
    })?;
    Ok((chosen().map(|ground| ground.code.clone()).collect(), reason))
}

impl Case {
    fn refusal_step(&self) -> Option<&StepRecord> {
        let refuses = |record: &&StepRecord| {
            matches!(record.step, Step::ReceiveRefusal { .. } | Step::RefuseApplication { .. })
        };
        self.steps().filter(refuses).last()
    }

    /// Returns true if the office refused to accept the application.
    pub fn acceptance_refused(&self) -> bool {
        self.root.due.is_none() && self.refusal_step().is_some()
    }

    /// Returns the grounds on which the application or the service was refused.
    pub fn grounds<'a>(&self, catalogue: Dated<'a>) -> Vec<&'a Ground> {
        let recorded = self.refusal_step().and_then(|record| record.grounds.as_deref());
        let (Some(recorded), Some(service)) = (recorded, self.service(catalogue)) else { return Vec::new() };
        let details = &service.details;
        let list =
            if self.acceptance_refused() { &details.acceptance_grounds } else { &details.refusal_grounds };
        list.iter().filter(|ground| recorded.codes.contains(&ground.code)).collect()
    }

    /// Returns the codes of the required documents that were missing when acceptance was refused.
    pub fn missing_documents(&self) -> &[String] {
        let recorded = self.refusal_step().and_then(|record| record.grounds.as_deref());
        recorded.map_or(&[], |grounds| &grounds.missing_documents)
    }
}
