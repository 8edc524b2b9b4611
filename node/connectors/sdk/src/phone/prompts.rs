//! Composes spoken messages from recordings. Those under `okno/` are listed in `ops/telephone/prompts.txt`;
//! `digits/` come with Asterisk.
//!
//! Invariant: a recording's name consists only of fixed words and digits, never of user input.

use okno_client::v1::{CaseOutcome, CaseState, TelephoneCase};

/// Number of final digits of a case number that are read out.
const ENDING: usize = 4;
/// The occasions of notices.
const OCCASIONS: [&str; 13] = [
    "extended",
    "corrected",
    "papers-wanted",
    "declined",
    "accepted",
    "suspended",
    "resumed",
    "refused",
    "ready",
    "storage-ending",
    "unclaimed",
    "issued",
    "withdrawn",
];

/// A spoken message: a sequence of recording names.
#[derive(Debug, Default)]
pub struct Speech(Vec<String>);

impl Speech {
    pub fn of(name: &'static str) -> Self {
        Self::default().then(name)
    }

    fn then(mut self, name: &'static str) -> Self {
        self.0.push(format!("okno/{name}"));
        self
    }

    fn digits(mut self, text: &str) -> Self {
        self.0.extend(text.chars().filter(char::is_ascii_digit).map(|digit| format!("digits/{digit}")));
        self
    }

    /// Appends the last digits of a case number: «Дело с номером, который оканчивается на …».
    fn case(self, number: &str) -> Self {
        match number.get(number.len().saturating_sub(ENDING)..) {
            Some(ending) if !ending.is_empty() => self.then("case-ending").digits(ending),
            _ => self,
        }
    }

    /// Appends the recording `words` and a date written as 2026-03-16 or 16.03.2026. Appends nothing if the
    /// date is invalid.
    fn until(self, words: &'static str, day: &str) -> Self {
        let parts: Vec<u16> = day.split(['-', '.']).map_while(|part| part.parse().ok()).collect();
        let ([2000..=9999, month @ 1..=12, day @ 1..=31] | [day @ 1..=31, month @ 1..=12, 2000..=9999]) =
            parts[..]
        else {
            return self;
        };
        let mut speech = self.then(words);
        speech.0.extend([format!("okno/day-{day}"), format!("digits/mon-{}", month - 1)]);
        speech
    }

    /// Composes the status of a case.
    pub fn state(case: &TelephoneCase) -> Self {
        let speech = Self::default().case(&case.number);
        let due = |name| match &case.deadline {
            Some(deadline) if deadline.passed => (name, "overdue", ""),
            Some(deadline) => (name, "due-until", deadline.date.as_str()),
            None => (name, "", ""),
        };
        let (name, words, day) = match case.state() {
            CaseState::Unspecified | CaseState::Draft => ("state-unknown", "", ""),
            CaseState::Accepted | CaseState::Interagency => due("state-accepted"),
            CaseState::AtAuthority => due("state-at-authority"),
            CaseState::Suspended => ("state-suspended", "until", case.suspended_until.as_str()),
            CaseState::ResultReceived => ("state-result-received", "", ""),
            CaseState::Refused => ("state-refused", "", ""),
            CaseState::ReadyForIssue if case.outcome() == CaseOutcome::Refusal => {
                ("state-refusal-ready", "kept-until", case.keep_until.as_str())
            }
            CaseState::ReadyForIssue => ("state-ready", "kept-until", case.keep_until.as_str()),
            CaseState::Issued => ("state-issued", "", ""),
            CaseState::Withdrawn => ("state-withdrawn", "", ""),
            CaseState::Unclaimed => ("state-unclaimed", "", ""),
            CaseState::Archived => ("state-archived", "", ""),
        };
        let speech = speech.then(name);
        if words == "overdue" { speech.then(words) } else { speech.until(words, day) }
    }

    /// Composes a menu that assigns a key to each of at most nine cases.
    pub fn choice(cases: &[TelephoneCase], more: bool) -> Self {
        let first = if more { Self::of("more-cases") } else { Self::default() };
        (1..=9).zip(cases).fold(first, |speech, (key, case)| {
            speech.case(&case.number).then("press").digits(&key.to_string())
        })
    }

    /// Composes the message of a call to an applicant. Returns `None` for an unknown occasion.
    pub fn news(occasion: &str, number: &str, until: &str) -> Option<Self> {
        let occasion = OCCASIONS.into_iter().find(|known| *known == occasion)?;
        let mut speech = Self::default().case(number);
        speech.0.push(format!("okno/news-{occasion}"));
        // A correction is a whole sentence, which no date continues.
        let until = if occasion == "corrected" { "" } else { until };
        Some(speech.until(
            if matches!(occasion, "ready" | "storage-ending") { "kept-until" } else { "until" },
            until,
        ))
    }

    /// Joins the recording names with `&`, as `Playback` and `Read` expect.
    pub fn list(&self) -> String {
        self.0.join("&")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use okno_client::v1::Deadline;
    use std::collections::BTreeSet;

    const PROMPTS: &str = include_str!("../../../../../ops/telephone/prompts.txt");
    const PLAN: &str = include_str!("../../../../../ops/telephone/extensions-okno.conf");

    #[test]
    fn the_list_of_prompts_has_all_that_is_played_and_nothing_else() {
        let mut spoken = vec![PLAN.to_owned(), include_str!("menu.rs").replace("Speech::of(\"", " okno/")];
        for (state, day) in (0..16).cycle().zip(1..=31) {
            for (outcome, passed) in [(CaseOutcome::Refusal, true), (CaseOutcome::Unspecified, false)] {
                let day = format!("2026-03-{day:02}");
                let deadline = Some(Deadline { date: day.clone(), passed, ..Default::default() });
                let number = "10000000018".to_owned();
                let case = TelephoneCase {
                    number,
                    state,
                    outcome: outcome.into(),
                    deadline,
                    keep_until: day,
                    ..Default::default()
                };
                spoken.extend([Speech::state(&case).list(), Speech::choice(&[case], true).list()]);
            }
            let news =
                |occasion| Speech::news(occasion, "", &format!("{day:02}.12.2026")).expect("known").list();
            spoken.extend(OCCASIONS.map(news));
        }
        let words = spoken
            .iter()
            .flat_map(|text| text.split(|letter: char| !letter.is_alphanumeric() && !"/-".contains(letter)));
        let played: BTreeSet<_> = words.filter(|word| word.starts_with("okno/")).collect();
        let listed = PROMPTS
            .lines()
            .filter_map(|line| Some(line.split_once(": ")?.0))
            .filter(|name| name.starts_with("okno/"));
        assert_eq!(played, listed.collect());
    }

    #[test]
    fn nothing_but_digits_gets_into_a_name() {
        let spoken = Speech::news("ready", "1${X}\n18", "16.03.2026").expect("known").list();
        assert_eq!(
            spoken,
            "okno/case-ending&digits/1&digits/8&okno/news-ready&okno/kept-until&okno/day-16&digits/mon-2"
        );
        assert_eq!(Speech::news("issued", "", "32.13.2026").expect("known").list(), "okno/news-issued");
        assert!(Speech::news("../ready", "", "").is_none());
    }
}
