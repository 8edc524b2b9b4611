//! Reads the XML documents among an answer's attachments, for kinds whose data comes as a file. Archives are read in
//! memory, and the names of their entries are never used as paths.

use crate::{Error, Kind, XML_BYTES_MAX, add_verdict, error::one_line, reading, tree};

use okno_client::state::{Answer, Row, Section, verdict};
use std::io::{Cursor, Read as _};

/// Limit on the entries of all archives in one attachment.
const ENTRIES_MAX: usize = 200;
/// Limit on the bytes unpacked from one attachment.
const UNPACKED_BYTES_MAX: u64 = 2 * XML_BYTES_MAX as u64;
/// Limit on the nesting of archives: an archive may hold archives, but those may not.
const DEPTH_MAX: usize = 2;
const ZIP_START: &[u8] = b"PK\x03\x04";

/// What may still be unpacked from an attachment.
struct Budget {
    entries: usize,
    bytes: u64,
}

impl Kind {
    /// Returns true if the kind reads the attachments of its answers.
    pub fn reads_files(&self) -> bool {
        self.declared.connector.files.is_some()
    }

    /// Reads an attachment, which is an XML document or a ZIP archive. Returns an answer for each document that the
    /// kind's template recognises; the first one names the archive's other documents in a doubt.
    pub fn read_file(&self, bytes: &[u8]) -> Result<Vec<Answer>, Error> {
        let Some(template) = &self.declared.connector.files else { return Ok(Vec::new()) };
        let (mut texts, mut answers, mut read) = (Vec::new(), Vec::new(), Vec::new());
        let mut budget = Budget { entries: ENTRIES_MAX, bytes: UNPACKED_BYTES_MAX };
        collect((String::new(), bytes), 0, &mut budget, &mut texts).map_err(Error::Unreadable)?;
        for (name, text) in &texts {
            // A style sheet or an HTML page also starts with `<`.
            let Ok(document) = tree::parse(text) else { continue };
            let xml = tree::of(document.root_element()).map_err(Error::Unreadable)?;
            let answer =
                reading::run(&self.module.templates, template, self.context(self.namespace()), (xml, None))?
                    .answer;
            if !answer.summary.is_empty() {
                answers.push(answer);
                read.push(stem(name));
            }
        }
        // A document's rendering, such as a PDF, shares its name.
        let names = texts.iter().map(|(name, _)| name.as_str());
        let unread =
            Vec::from_iter(names.filter(|name| {
                !name.ends_with('/') && !name.ends_with(".sig") && !read.contains(&stem(name))
            }));
        if let Some(first) = answers.first_mut().filter(|_| !unread.is_empty()) {
            let names = one_line(&unread.join(", "), reading::LINE_MAX);
            first.sections.push(Section {
                title: "Архив".to_owned(),
                rows: vec![Row { label: "Не прочитаны".to_owned(), value: names.clone() }],
            });
            add_verdict(
                first,
                verdict::DOUBT.to_owned(),
                format!("В архиве есть другие файлы ({names}): откройте их"),
            );
        }
        Ok(answers)
    }
}

fn stem(name: &str) -> &str {
    name.rsplit_once('.').map_or(name, |(stem, _)| stem)
}

/// Appends the name and text of a file, or of all files in an archive. The text is empty unless it looks like XML.
fn collect(
    (name, bytes): (String, &[u8]),
    depth: usize,
    budget: &mut Budget,
    texts: &mut Vec<(String, String)>,
) -> Result<(), String> {
    if !bytes.starts_with(ZIP_START) {
        texts.push((name, as_xml(bytes).unwrap_or_default()));
        return Ok(());
    }
    if depth == DEPTH_MAX {
        return Err("архивы вложены друг в друга слишком глубоко".to_owned());
    }
    let damaged = |_| "архив повреждён".to_owned();
    let mut archive = zip::ZipArchive::new(Cursor::new(bytes)).map_err(damaged)?;
    let entries = budget.entries.checked_sub(archive.len());
    budget.entries = entries.ok_or_else(|| format!("в архиве больше {ENTRIES_MAX} файлов"))?;
    for index in 0..archive.len() {
        let mut unpacked = Vec::new();
        let entry = archive.by_index(index).map_err(damaged)?;
        let name = String::from_utf8_lossy(entry.name_raw()).into_owned();
        entry.take(budget.bytes + 1).read_to_end(&mut unpacked).map_err(|_| "архив повреждён".to_owned())?;
        let left = budget.bytes.checked_sub(unpacked.len() as u64);
        budget.bytes = left.ok_or_else(|| format!("в архиве больше {UNPACKED_BYTES_MAX} байт"))?;
        collect((name, &unpacked), depth + 1, budget, texts)?;
    }
    Ok(())
}

/// Decodes a file in UTF-8 or Windows-1251, if it starts like XML.
fn as_xml(bytes: &[u8]) -> Option<String> {
    let bytes = bytes.strip_prefix(b"\xef\xbb\xbf").unwrap_or(bytes).trim_ascii_start();
    bytes.starts_with(b"<").then(|| match std::str::from_utf8(bytes) {
        Ok(text) => text.to_owned(),
        Err(_) => encoding_rs::WINDOWS_1251.decode(bytes).0.into_owned(),
    })
}
