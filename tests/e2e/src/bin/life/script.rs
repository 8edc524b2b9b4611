//! Scripts. A line is `ROLE VERB [ARGUMENT] [| FIELD=CHOICE]…`, and `#2` stands for the walk's second case.

use std::fmt;

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Step {
    /// The role, with `/2` for its second tab.
    pub tab: String,
    pub verb: String,
    pub argument: String,
    pub choices: Vec<(String, String)>,
}

impl Step {
    pub fn parse(line: &str) -> Self {
        let mut parts = line.trim().split(" | ");
        let mut words = parts.next().unwrap_or_default().splitn(3, ' ');
        let [tab, verb, argument] = [(); 3].map(|()| words.next().unwrap_or_default().to_owned());
        let choices =
            parts.map(|part| part.split_once('=').unwrap_or_else(|| panic!("{line}: expected FIELD=CHOICE")));
        Self {
            tab,
            verb,
            argument,
            choices: choices.map(|(name, choice)| (name.into(), choice.into())).collect(),
        }
    }

    pub fn role(&self) -> &str {
        self.tab.trim_end_matches("/2")
    }
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", format!("{} {} {}", self.tab, self.verb, self.argument).trim_end())?;
        self.choices.iter().try_for_each(|(name, choice)| write!(f, " | {name}={choice}"))
    }
}

/// Reads a script. The line `use NAME` stands for the steps of that journey.
pub fn parse(text: &str) -> Vec<Step> {
    let lines = text
        .trim_start_matches('\u{feff}')
        .lines()
        .map(str::trim)
        .filter(|line| !line.is_empty() && !line.starts_with('#'));
    lines
        .flat_map(|line| line.strip_prefix("use ").map_or_else(|| vec![Step::parse(line)], journey))
        .collect()
}

pub fn text(steps: &[Step]) -> String {
    steps.iter().map(|step| step.to_string() + "\n").collect()
}

/// Returns the name and the text of each scripted journey.
pub fn journeys() -> impl Iterator<Item = (&'static str, &'static str)> {
    include_str!("journeys.txt").split("\n[").skip(1).filter_map(|section| section.split_once("]\n"))
}

pub fn journey(name: &str) -> Vec<Step> {
    parse(journeys().find(|(own, _)| *own == name).unwrap_or_else(|| panic!("there is no journey {name}")).1)
}
