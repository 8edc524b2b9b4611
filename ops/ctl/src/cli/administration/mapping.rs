//! The options and the output that all imports of tables share: the mapping, the preview, and taking back.

use crate::cli::{Failure, documents::forms::write_new, output, spreadsheet::file_error};
use clap::Args;
use okno_import::{File, Halt, IGNORED, Mapping, Mode, Reading};
use serde_json::{Value, json};
use std::{
    io::{self, BufRead, IsTerminal as _},
    path::{Path, PathBuf},
};

#[derive(Debug, Clone, Args)]
pub struct MappingArgs {
    /// A TOML file that maps or ignores the table's columns and values
    #[arg(long, value_name = "FILE")]
    mapping: Option<PathBuf>,
    /// Write how the table was read to a new file, which can be edited and given to --mapping
    #[arg(long, value_name = "FILE")]
    save_mapping: Option<PathBuf>,
    /// Take back what this file's import stored, where nobody has worked on it since
    #[arg(long)]
    undo: bool,
    /// Put differing rows in place of what an earlier import stored, where nobody has worked on it since
    #[arg(long, conflicts_with = "undo")]
    replace: bool,
}

pub fn read(path: Option<&Path>) -> Result<Mapping, Failure> {
    let Some(path) = path else { return Ok(Mapping::default()) };
    let file = File::read(path).map_err(|cause| Failure::Usage(cause.en))?;
    Mapping::parse(&file.bytes).map_err(|cause| file_error(path, cause.en))
}

impl MappingArgs {
    pub fn mode(&self) -> Mode {
        match (self.undo, self.replace) {
            (true, _) => Mode::Undo,
            (_, true) => Mode::Replace,
            _ => Mode::Import,
        }
    }

    /// Reads a file with the mapping. At a terminal, it asks about the headers that are only similar.
    pub fn plan<P>(
        &self,
        yes: bool,
        english: bool,
        plan: impl Fn(&Mapping) -> Result<P, Halt>,
        reading: fn(&P) -> &Reading,
    ) -> Result<P, Failure> {
        let mut mapping = read(self.mapping.as_deref())?;
        let mut planned = plan(&mapping);
        if let Ok(first) = &planned
            && !yes
            && io::stdin().is_terminal()
            && io::stderr().is_terminal()
            && reading(first).guesses().next().is_some()
        {
            ask(reading(first), &mut mapping, &mut io::stdin().lock());
            planned = plan(&mapping);
        }
        let read = planned.as_ref().map_or_else(|halt| &*halt.reading, reading);
        let ready = read.mapping(&mapping).to_toml();
        if let Some(path) = self.save_mapping.as_ref().filter(|_| !read.columns.is_empty()) {
            write_new(path, ready.as_bytes())?;
        }
        planned.map_err(|Halt { message, reading }| {
            let targets = reading.targets.join("; ");
            let advice = match (reading.columns.is_empty(), english) {
                (true, _) => String::new(),
                (_, true) => format!("\nCheck this mapping and give it to --mapping (--save-mapping FILE writes it):\n\n{ready}\n# Okno's columns: {targets}"),
                (_, false) => format!("\nПроверьте эти соответствия и передайте их в --mapping (--save-mapping ФАЙЛ их сохранит):\n\n{ready}\n# Столбцы Окна: {targets}"),
            };
            Failure::Usage(output::printable(&format!("{}{advice}", message.of(english))))
        })
    }
}

fn ask(reading: &Reading, mapping: &mut Mapping, input: &mut impl BufRead) {
    for one in reading.guesses() {
        let (target, mut answer) = (one.target.unwrap_or_default(), String::new());
        eprint!(
            "{}",
            output::printable(&format!(
                "Is the column «{}», with {}, «{target}»? [y/N]: ",
                one.header, one.sample
            ))
        );
        let is_yes =
            input.read_line(&mut answer).is_ok() && answer.trim().to_lowercase().starts_with(['y', 'д']);
        mapping.columns.insert(one.header.clone(), if is_yes { target } else { IGNORED }.to_owned());
    }
}

/// Shows the first rows as they will be stored, and says how unknown values are mapped.
pub fn preview(reading: &Reading, english: bool) -> String {
    let rows = reading.preview.first().map_or(0, |(_, values)| values.len());
    let row = |at: usize| {
        let cells = reading.preview.iter().filter(|(_, values)| !values[at].is_empty());
        format!(
            "\n  {}. {}",
            at + 1,
            Vec::from_iter(cells.map(|(title, values)| format!("{title}: {}", values[at]))).join(" | ")
        )
    };
    let (title, advice) = if english {
        (
            "THE FIRST ROWS AS THEY WILL BE STORED",
            "Unknown values can be mapped or ignored: --save-mapping FILE lists them.",
        )
    } else {
        (
            "ТАК БУДУТ ЗАПИСАНЫ ПЕРВЫЕ СТРОКИ",
            "Неизвестные значения можно сопоставить или пропустить: --save-mapping ФАЙЛ их перечислит.",
        )
    };
    let shown = (rows > 0).then(|| format!("{title}{}\n\n", (0..rows).map(row).collect::<String>()));
    output::printable(&String::from_iter(
        shown.into_iter().chain((!reading.values.is_empty()).then(|| format!("{advice}\n\n"))),
    ))
}

/// Adds the reading to a report in JSON.
pub fn add_json(report: &mut Value, reading: &Reading) {
    let rows = reading.preview.first().map_or(0, |(_, values)| values.len());
    let row = |at: usize| {
        Value::from_iter(reading.preview.iter().map(|(title, values)| (*title, values[at].clone())))
    };
    report["preview"] = (0..rows).map(row).collect();
    report["columns"] =
        Value::from_iter(reading.columns.iter().map(|one| (one.header.clone(), json!(one.target))));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_similar_header_is_taken_only_on_a_yes() {
        let column = |header: &str| okno_import::ReadColumn {
            header: header.into(),
            target: Some("Телефон"),
            certainty: okno_import::Certainty::Similar,
            sample: String::new(),
        };
        let (reading, mut mapping) =
            (Reading { columns: ["а", "б"].map(column).into(), ..Reading::default() }, Mapping::default());
        ask(&reading, &mut mapping, &mut "да\n\n".as_bytes());
        assert_eq!(Vec::from_iter(mapping.columns.values()), ["Телефон", IGNORED]);
    }
}
