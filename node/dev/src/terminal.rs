//! The console output of `okno dev`. Each step is one line, prefixed with the time since the start.

use okno_text::Language;
use std::{io::Write, time::Instant};

/// Formats the text of the terminal's language: `tr!(terminal, "Узел {id}", "Node {id}")`.
macro_rules! tr {
    ($terminal:expr, $russian:literal, $english:literal) => {
        match $terminal.l {
            okno_text::Language::Russian => format!($russian),
            okno_text::Language::English => format!($english),
        }
    };
}
pub(crate) use tr;

/// Prints the demo's output. Each line is written whole and flushed, so that another program can follow it.
#[derive(Clone)]
pub struct Terminal {
    pub l: Language,
    pub verbose: bool,
    begun: Instant,
}

impl Terminal {
    /// Speaks the language `tag`, or else that of the locale.
    pub fn new(tag: Option<&str>, verbose: bool) -> Self {
        let locale = ["LC_ALL", "LC_MESSAGES", "LANG"]
            .into_iter()
            .find_map(|name| std::env::var(name).ok().filter(|value| !value.is_empty()));
        let is_russian = tag.or(locale.as_deref()).is_some_and(|name| name.starts_with("ru"));
        let l = if is_russian { Language::Russian } else { Language::English };
        Self { l, verbose, begun: Instant::now() }
    }

    /// Prints a line without a timestamp, for headings and instructions. Errors such as a closed pipe are
    /// ignored, because they should not stop the cluster.
    pub fn plain(&self, text: &str) {
        let mut out = std::io::stdout().lock();
        let _ = writeln!(out, "{text}");
        let _ = out.flush();
    }

    /// Prints a step, prefixed with the elapsed time.
    pub fn step(&self, text: &str) {
        self.plain(&format!("{:>9}  {text}", self.since(self.begun)));
    }

    /// Prints a step only with `--verbose`.
    pub fn detail(&self, text: &str) {
        if self.verbose {
            self.step(text);
        }
    }

    /// Prints a line of a document only with `--verbose`.
    pub fn quote(&self, line: &str) {
        if self.verbose {
            self.plain(&format!("          │ {line}"));
        }
    }

    pub fn decimal(&self, value: f64, places: usize) -> String {
        format!("{value:.places$}").replace('.', self.l.t(",", "."))
    }

    pub fn seconds(&self, time: std::time::Duration) -> String {
        format!("{} {}", self.decimal(time.as_secs_f64(), 2), self.l.t("с", "s"))
    }

    pub fn since(&self, moment: Instant) -> String {
        self.seconds(moment.elapsed())
    }

    /// Writes a count with its noun. The English plural must be regular.
    pub fn counted(&self, count: usize, russian: [&str; 3], english: &str) -> String {
        match self.l {
            Language::Russian => okno_text::counted(count as u64, russian),
            Language::English => format!("{count} {english}{}", if count == 1 { "" } else { "s" }),
        }
    }

    /// Returns a name of the catalogue, in Russian if it has no translation.
    pub fn name<'a>(&self, text: Option<&'a okno_client::v1::Text>) -> &'a str {
        text.map_or("", |text| if text.en.is_empty() { &text.ru } else { self.l.t(&text.ru, &text.en) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_and_decimals_take_the_forms_of_their_language() {
        let [russian, english] = ["ru", "en"].map(|tag| Terminal::new(Some(tag), false));
        let nodes = |terminal: &Terminal| {
            [1, 3, 11, 14, 21, 112].map(|count| terminal.counted(count, ["узел", "узла", "узлов"], "node"))
        };
        assert_eq!(nodes(&russian), ["1 узел", "3 узла", "11 узлов", "14 узлов", "21 узел", "112 узлов"]);
        assert_eq!(nodes(&english)[..2], ["1 node", "3 nodes"]);
        assert_eq!([russian.decimal(1.25, 2), english.decimal(1.25, 2)], ["1,25", "1.25"]);
    }
}
