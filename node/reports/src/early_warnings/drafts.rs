//! Detects an officer with unusually many open drafts. A draft is a case that was opened but neither accepted
//! nor withdrawn, so no time limit is running for its applicant.

use super::{CitedCase, EarlyWarning, WarningKind, WarningText, decimal, statistics};
use okno_domain::directory::Directory;
use std::collections::BTreeMap;

const SIGNIFICANCE: f64 = 1e-3;
/// The bounds to which the colleagues' average number of drafts is clamped. The lower bound allows for the
/// occasional visitor who leaves to fetch a document. The upper bound ensures that many drafts are flagged
/// even if everyone has many. As a result, a warning needs at least six drafts, and ten always cause one.
const USUAL: (f64, f64) = (0.5, 2.0);

/// The open drafts of one office, by officer.
#[derive(Debug, Default)]
pub struct Drafts(BTreeMap<String, Vec<CitedCase>>);

impl Drafts {
    /// Registers an officer who accepts cases, so that they count as a colleague even without drafts.
    pub fn add_officer(&mut self, officer: &str) {
        if !officer.is_empty() {
            self.0.entry(officer.to_owned()).or_default();
        }
    }

    pub fn add(&mut self, officer: &str, draft: CitedCase) {
        self.0.entry(officer.to_owned()).or_default().push(draft);
    }

    pub fn warnings(&self, directory: &Directory) -> Vec<EarlyWarning> {
        let all: usize = self.0.values().map(Vec::len).sum();
        let colleagues = self.0.len().saturating_sub(1);
        let warning = |(officer, drafts): (&String, &Vec<CitedCase>)| {
            let count = drafts.len() as u64;
            let others = (all - drafts.len()) as f64 / colleagues.max(1) as f64;
            // Subtract one draft for the visitor currently at the window.
            if statistics::poisson_tail(count.checked_sub(1)?, others.clamp(USUAL.0, USUAL.1)) >= SIGNIFICANCE
            {
                return None;
            }
            let name = directory.person(officer).map_or(officer, |person| &person.name);
            let oldest = drafts.iter().map(|draft| draft.day).min()?.strftime("%d.%m.%Y");
            let title = WarningText::new(
                format!(
                    "{name}: {}",
                    okno_text::counted(
                        count,
                        ["открытый черновик", "открытых черновика", "открытых черновиков"]
                    )
                ),
                format!("{name}: {count} open drafts"),
            );
            let (ru, en) = match colleagues {
                0 => ("Обычно открыт один".to_owned(), "One is usual".to_owned()),
                _ => (
                    format!("У коллег по офису в среднем {}", decimal(others)),
                    format!("Colleagues have {others:.1} on average"),
                ),
            };
            let evidence = WarningText::new(
                format!(
                    "Эти дела начаты, но не приняты, и срок по ним не идёт. Самое раннее открыто {oldest}. {ru}."
                ),
                format!(
                    "These cases were begun and not accepted, and no term runs. The earliest was opened on {oldest}. {en}."
                ),
            );
            Some(
                EarlyWarning::new(WarningKind::Drafts, officer, title, evidence)
                    .citing(drafts.iter().cloned()),
            )
        };
        self.0.iter().filter_map(warning).collect()
    }
}
