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

fn sections(file: &'static str) -> impl Iterator<Item = (&'static str, &'static str)> {
    file.split("\n[").skip(1).filter_map(|section| section.split_once("]\n"))
}

/// Returns the name and the text of each scripted journey.
pub fn journeys() -> impl Iterator<Item = (&'static str, &'static str)> {
    sections(include_str!("journeys.txt"))
}

/// A section of `errands.txt`.
pub struct Errand {
    pub name: &'static str,
    /// The states of the current case in which it applies, or `any`.
    pub states: Vec<&'static str>,
    pub text: &'static str,
}

pub fn errands() -> impl Iterator<Item = Errand> {
    sections(include_str!("errands.txt")).map(|(name, section)| {
        let parts = section.strip_prefix("when ").and_then(|rest| rest.split_once('\n'));
        let (states, text) = parts.unwrap_or_else(|| panic!("{name}: expected `when STATE…`"));
        Errand { name, states: states.split(' ').collect(), text }
    })
}

/// Returns the steps of a journey or an errand.
pub fn journey(name: &str) -> Vec<Step> {
    let mut all = journeys().chain(errands().map(|errand| (errand.name, errand.text)));
    parse(all.find(|(own, _)| *own == name).unwrap_or_else(|| panic!("there is no journey {name}")).1)
}
