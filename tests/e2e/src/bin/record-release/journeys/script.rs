//! Reads the scripts in `tests/e2e/data/journeys/`. `docs/contributor/releases.md` describes their lines.

use super::{data, files, read};

/// A line of a script: `ROLE VERB ARGUMENT [| FIELD=VALUE]… [| refused]`.
#[derive(Debug, Clone, Default)]
pub struct Line {
    pub role: String,
    pub verb: String,
    pub argument: String,
    pub fields: Vec<(String, String)>,
    /// Whether the request must be refused. Any other request must succeed.
    pub is_refused: bool,
    /// The variable that gets the reply.
    pub name: Option<String>,
}

impl Line {
    pub fn parse(text: &str) -> Self {
        let mut parts = text.split(" | ").map(str::trim);
        let mut words = parts.next().unwrap_or_default().splitn(3, ' ');
        let [role, verb, argument] = [(); 3].map(|()| words.next().unwrap_or_default().to_owned());
        let mut line = Self { role, verb, argument, ..Self::default() };
        for part in parts {
            if part == "refused" {
                line.is_refused = true;
            } else if let Some(name) = part.strip_prefix("as ") {
                line.name = Some(name.into());
            } else {
                let (field, value) =
                    part.split_once('=').unwrap_or_else(|| panic!("{text}: expected FIELD=VALUE"));
                line.fields.push((field.into(), value.into()));
            }
        }
        line
    }
}

/// The sections of all scripts, with the lines that apply to one release.
pub struct Scripts {
    sections: Vec<(String, Vec<String>)>,
}

impl Scripts {
    /// Reads the scripts for a release with this feature level.
    pub fn read(level: u32) -> Self {
        let mut sections = Vec::<(String, Vec<String>)>::new();
        for file in files(&data().join("journeys"), "journeys") {
            // An indented line continues the previous one.
            let text = read(&file).replace("\n    ", " ");
            let mut lines = text.lines().filter(|line| !line.is_empty() && !line.starts_with('#')).peekable();
            // A first line that has only a level applies to the whole file.
            if lines
                .next_if(|line| line.ends_with(':'))
                .is_some_and(|line| at_level(&format!("{line} "), level).is_none())
            {
                continue;
            }
            for line in lines {
                if let Some(name) = line.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')) {
                    assert!(
                        sections.iter().all(|(other, _)| other != name),
                        "two sections are called {name}"
                    );
                    sections.push((name.into(), Vec::new()));
                } else if let Some(line) = at_level(line, level) {
                    sections.last_mut().expect("a script begins with a section").1.push(line.into());
                }
            }
        }
        Self { sections }
    }

    /// Returns the names of the journeys. The section `start` and the parts are none.
    pub fn journeys(&self) -> Vec<&str> {
        let applicable = self.sections.iter().filter(|(name, _)| !self.lines(name).is_empty());
        let names = applicable.map(|(name, _)| name.as_str());
        names.filter(|name| *name != "start" && !name.starts_with("part ")).collect()
    }

    /// Returns the lines of a section. `use NAME` stands for those of `[part NAME]`.
    pub fn lines(&self, name: &str) -> Vec<&str> {
        let section = self.sections.iter().find(|(own, _)| own == name);
        let mut lines = Vec::new();
        for line in &section.unwrap_or_else(|| panic!("there is no section [{name}]")).1 {
            match line.strip_prefix("use ") {
                Some(part) => lines.extend(self.lines(&format!("part {part}"))),
                None => lines.push(line.as_str()),
            }
        }
        lines
    }
}

/// Takes `since LEVEL:` or `before LEVEL:` off a line. Returns `None` if the line is for other levels.
fn at_level(line: &str, level: u32) -> Option<&str> {
    let Some((word @ ("since" | "before"), rest)) = line.split_once(' ') else { return Some(line) };
    let (bound, rest) = rest.split_once(": ").unwrap_or_else(|| panic!("{line}: expected a colon"));
    let is_reached = level >= bound.parse::<u32>().expect("a feature level");
    (is_reached == (word == "since")).then_some(rest)
}
