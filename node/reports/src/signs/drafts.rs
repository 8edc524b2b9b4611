//! An officer's open drafts: cases that were begun and neither accepted nor given up, so that no term runs for their applicants.

use super::{Cited, Kind, Sign, Words, chance, counted, decimal};
use okno_domain::directory::Directory;
use std::collections::BTreeMap;

const CHANCE: f64 = 1e-3;
/// What colleagues have counts as usual within these bounds. Below: everybody has a visitor now and then who went for a paper.
/// Above: it is no excuse that all have many. So six drafts are a sign at the earliest, and ten always.
const USUAL: (f64, f64) = (0.5, 2.0);

/// Of one office, by officer.
#[derive(Debug, Default)]
pub struct Drafts(BTreeMap<String, Vec<Cited>>);

impl Drafts {
    /// Whoever takes cases in is a colleague, also without a draft.
    pub fn works(&mut self, officer: &str) {
        if !officer.is_empty() {
            self.0.entry(officer.to_owned()).or_default();
        }
    }

    pub fn add(&mut self, officer: &str, draft: Cited) {
        self.0.entry(officer.to_owned()).or_default().push(draft);
    }

    pub fn signs(&self, directory: &Directory) -> Vec<Sign> {
        let all: usize = self.0.values().map(Vec::len).sum();
        let colleagues = self.0.len().saturating_sub(1);
        let sign = |(officer, drafts): (&String, &Vec<Cited>)| {
            let count = drafts.len() as u64;
            let others = (all - drafts.len()) as f64 / colleagues.max(1) as f64;
            // One is that of the visitor at the window.
            if chance::of_count(count.checked_sub(1)?, others.clamp(USUAL.0, USUAL.1)) >= CHANCE {
                return None;
            }
            let name = directory.person(officer).map_or(officer, |person| &person.name);
            let oldest = drafts.iter().map(|draft| draft.day).min()?.strftime("%d.%m.%Y");
            let title = Words::new(
                format!(
                    "{name}: {}",
                    counted(count, ["открытый черновик", "открытых черновика", "открытых черновиков"])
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
            let grounds = Words::new(
                format!(
                    "Эти дела начаты, но не приняты, и срок по ним не идёт. Самое раннее открыто {oldest}. {ru}."
                ),
                format!(
                    "These cases were begun and not accepted, and no term runs. The earliest was opened on {oldest}. {en}."
                ),
            );
            Some(Sign::new(Kind::Drafts, officer, title, grounds).citing(drafts.iter().cloned()))
        };
        self.0.iter().filter_map(sign).collect()
    }
}
