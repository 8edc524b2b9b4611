//! A history as text, and its shrinking.
//!
//! The first line is `level N`. Each further line is `[offline] VERB CASE CHOICE`. An action finds its targets in the
//! state that it meets, and `CHOICE` selects among them, so any line can be deleted. `#` begins a comment.

use super::{
    CASES, Outcome, Violation,
    region::RELEASED,
    verbs::{self, Verb},
    world::World,
};
use okno_checks::shrink::shrink;
use okno_storage::level::FEATURE_LEVEL;
use std::{fmt, str::FromStr};

#[derive(Debug, Clone)]
pub(super) struct Action {
    pub verb: &'static Verb,
    pub case: usize,
    pub choice: usize,
    /// True if the action is taken at the office server, while its link is cut.
    pub offline: bool,
    /// The commands that the action gave.
    pub note: String,
}

#[derive(Debug, Clone, Default)]
pub struct Script {
    pub(super) level: u32,
    pub(super) actions: Vec<Action>,
}

impl Script {
    pub fn run(&self) -> Outcome {
        let mut world = World::new(self.level);
        self.actions.iter().for_each(|action| world.act(action.clone()));
        world.finish()
    }

    /// Deletes actions for as long as a wanted violation remains.
    #[must_use]
    pub fn shrink(&self, is_wanted: impl Fn(&Violation) -> bool) -> Self {
        let run = |actions: &[Action]| Self { level: self.level, actions: actions.to_vec() }.run();
        let fails = |actions: &[Action]| run(actions).violations.iter().any(&is_wanted);
        run(&shrink(self.actions.clone(), fails)).script
    }
}

impl fmt::Display for Script {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "level {}", self.level)?;
        self.actions.iter().try_for_each(|Action { verb, case, choice, offline, note }| {
            let line = format!("{}{} {case} {choice}", if *offline { "offline " } else { "" }, verb.name);
            if note.is_empty() { writeln!(f, "{line}") } else { writeln!(f, "{line:<30} #{note}") }
        })
    }
}

impl FromStr for Script {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let lines = text.trim_start_matches('\u{feff}').lines().filter_map(|line| line.split('#').next());
        let mut lines = lines.map(str::trim).filter(|line| !line.is_empty());
        let level = lines.next().and_then(|line| line.strip_prefix("level")?.trim().parse().ok());
        let level = level.filter(|level| *level == FEATURE_LEVEL || RELEASED.contains(level));
        let level = level.ok_or(format!(
            "the first line must be `level N`, with {FEATURE_LEVEL} or one of {RELEASED:?}"
        ))?;
        let action = |line: &str| {
            let mut words = line.split_whitespace().peekable();
            let (offline, name) = (words.next_if_eq(&"offline").is_some(), words.next().unwrap_or_default());
            let verb = verbs::all().find(|verb| verb.name == name).ok_or_else(|| {
                let known = Vec::from_iter(verbs::all().map(|verb| verb.name));
                format!("`{line}` has an unknown verb; the verbs are {}", known.join(", "))
            })?;
            match Vec::from_iter(words.map(str::parse::<usize>))[..] {
                [Ok(case), Ok(choice)] if case < CASES => {
                    Ok(Action { verb, case, choice, offline, note: String::new() })
                }
                _ => Err(format!("`{line}` is not `[offline] VERB CASE CHOICE`, with a CASE below {CASES}")),
            }
        };
        let actions = lines.map(action);
        Ok(Self { level, actions: actions.collect::<Result<_, _>>()? })
    }
}
