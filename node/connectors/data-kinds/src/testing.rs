//! `okno-smev module test`: runs the tests in a module's `test.toml`. They send nothing.

use crate::{Error, Kind, MessageInfo, Setup, gar, module, schemas, tree};
use okno_client::state::Outcome;
use serde::Deserialize;
use std::{
    path::{Path, PathBuf},
    sync::Arc,
};

pub(crate) const FILE: &str = "test.toml";
const FILE_BYTES_MAX: u64 = 1024 * 1024;
/// The id and the day of a test request. A value that contains one of them differs in every real request, so it
/// is not compared with the sample.
const ID: &str = "0a0b0c0d-0000-1000-8000-00000000abcd";
const DAY: &str = "2001-02-03T";
/// 09:00 UTC on that day, in seconds since 1970.
const NOW: i64 = 981_190_800;
pub(crate) const XSI: &str = "http://www.w3.org/2001/XMLSchema-instance";

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    test: Vec<Test>,
}

/// A `[[test]]` table. It checks a request if it has `fields`, `request` or no `answer`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Test {
    kind: String,
    /// Overrides of `[connector]`, so that the test does not depend on a region's settings.
    #[serde(default)]
    settings: toml::Table,
    /// The request's fields; the default is the kind's `sample`.
    fields: Option<serde_json::Value>,
    /// A file with the XML that the fields must produce.
    request: Option<PathBuf>,
    /// A file with an answer to read.
    answer: Option<PathBuf>,
    outcome: Option<Outcome>,
    summary: Option<String>,
    /// Labels and values that the answer must show, among others.
    #[serde(default)]
    rows: Vec<(String, String)>,
}

/// Runs the tests of modules, given by their codes and folders, and appends a line for each test.
pub(crate) fn run(modules: &[(&str, &Path)], setup: &Setup, lines: &mut Vec<String>) -> Result<(), Error> {
    let (mut all, mut failed) = (0, 0);
    for (code, folder) in modules.iter().copied().filter(|(_, folder)| folder.join(FILE).is_file()) {
        let path = folder.join(FILE);
        let text =
            okno_client::text::read_text(&path, FILE_BYTES_MAX).map_err(|error| Error::at(&path, error))?;
        let file: File = okno_client::from_toml(&text).map_err(|error| Error::at(&path, error))?;
        for test in &file.test {
            let subject =
                test.answer.as_ref().map_or("the request".to_owned(), |file| file.display().to_string());
            all += 1;
            match test.run(code, folder, setup) {
                Ok(()) => lines.push(format!("ok      {}: {subject}", test.kind)),
                Err(error) => {
                    failed += 1;
                    lines.push(format!("FAILED  {}: {subject}: {error}", test.kind));
                }
            }
        }
    }
    match (all, failed) {
        (0, _) => Err(Error::Setup(format!("there are no tests: a module lists them in its {FILE}"))),
        (_, 0) => Ok(()),
        _ => Err(Error::Setup(format!("{failed} of {all} tests failed"))),
    }
}

impl Test {
    fn run(&self, code: &str, folder: &Path, setup: &Setup) -> Result<(), Error> {
        let mut setup = Setup { without_schemas: false, ..setup.clone() };
        setup.settings.entry(code.to_owned()).or_default().extend(self.settings.clone());
        let kinds = module::read(folder, &setup, &Arc::new(gar::Register::at(None)))?;
        let kind = kinds.iter().find(|kind| kind.code() == self.kind);
        let kind = kind.ok_or_else(|| Error::Setup("the module has no such kind".to_owned()))?;
        if self.fields.is_some() || self.request.is_some() || self.answer.is_none() {
            self.check_request(kind)?;
        }
        match &self.answer {
            Some(file) => self.check_answer(kind, &folder.join(file)),
            None if self.outcome.is_none() && self.summary.is_none() && self.rows.is_empty() => Ok(()),
            None => Err(Error::Setup("`outcome`, `summary` and `rows` need an `answer`".to_owned())),
        }
    }

    fn check_request(&self, kind: &Kind) -> Result<(), Error> {
        let now = jiff::Timestamp::from_second(NOW).unwrap_or_default();
        let about = MessageInfo { id: ID.to_owned(), now, test: false };
        let made = kind.request(&self.fields.clone().unwrap_or_else(|| kind.sample()), &about)?;
        let Some(file) = &self.request else { return Ok(()) };
        let path = kind.folder().join(file);
        let expected = values(&schemas::read_xml(&path)?).map_err(|message| Error::at(&path, message))?;
        let made = values(&made).map_err(Error::Invalid)?;
        let is_generated = |value: &str| value.to_lowercase().contains(ID) || value.starts_with(DAY);
        for at in 0..made.len().max(expected.len()) {
            match (made.get(at), expected.get(at)) {
                (Some(ours), Some(theirs))
                    if ours == theirs || (ours.0 == theirs.0 && is_generated(&ours.1)) => {}
                (ours, theirs) => {
                    let show = |found: Option<&(String, String)>| {
                        found.map_or("nothing more".to_owned(), |(name, value)| format!("{name} = «{value}»"))
                    };
                    let message = format!("it has {}, and the template makes {}", show(theirs), show(ours));
                    return Err(Error::at(file, message));
                }
            }
        }
        Ok(())
    }

    fn check_answer(&self, kind: &Kind, path: &Path) -> Result<(), Error> {
        let answer = kind.answer(&schemas::read_xml(path)?)?;
        let differs = |message: String| Err(Error::Setup(message));
        if let Some(expected) = self.outcome.filter(|expected| *expected != answer.outcome) {
            return differs(format!("the outcome is {:?}, not {expected:?}", answer.outcome));
        }
        if let Some(expected) = self.summary.as_ref().filter(|expected| **expected != answer.summary) {
            return differs(format!("the summary is «{}», not «{expected}»", answer.summary));
        }
        let rows = || answer.sections.iter().flat_map(|section| &section.rows);
        match self
            .rows
            .iter()
            .find(|(label, value)| !rows().any(|row| row.label == *label && row.value == *value))
        {
            Some((label, value)) => differs(format!("there is no row «{label}: {value}»")),
            None => Ok(()),
        }
    }
}

/// Lists a document's elements and attributes with their values. Prefixes, indentation, the order of attributes
/// and empty values do not count.
fn values(xml: &str) -> Result<Vec<(String, String)>, String> {
    let document = tree::parse(xml)?;
    let mut found = Vec::new();
    for element in document.descendants().filter(|node| node.is_element()) {
        let name = element.tag_name().name();
        let own = element.attributes().filter(|attribute| attribute.namespace() != Some(XSI));
        let mut attributes: Vec<_> =
            own.map(|one| (format!("{name}/@{}", one.name()), one.value().trim().to_owned())).collect();
        attributes.sort();
        found.push((name.to_owned(), element.text().unwrap_or_default().trim().to_owned()));
        found.extend(attributes);
    }
    found.retain(|(_, value)| !value.is_empty());
    Ok(found)
}
