//! The government XML schemas, loaded from a folder and indexed by target namespace.

use anyhow::Context;
use std::collections::HashMap;
use std::path::{Path, PathBuf};
use uppsala::XsdValidator;

const DEPTH_MAX: usize = 6;

#[derive(Default)]
pub struct Schemas(HashMap<String, XsdValidator>);

impl Schemas {
    /// Reads every `.xsd` in and below a folder.
    pub fn read(folder: &Path) -> anyhow::Result<Self> {
        let (fixed, mut files) = (tempfile::tempdir()?, Vec::new());
        copy(folder, fixed.path(), 0, &mut files)
            .with_context(|| format!("--schemas {}", folder.display()))?;
        anyhow::ensure!(!files.is_empty(), "--schemas {} has no .xsd", folder.display());
        let mut schemas = Self::default();
        for file in files {
            schemas
                .load_file(&file)
                .with_context(|| format!("the schema {:?}", file.file_name().unwrap_or_default()))?;
        }
        Ok(schemas)
    }

    fn load_file(&mut self, path: &Path) -> anyhow::Result<()> {
        let text = std::fs::read_to_string(path)?;
        let tree = roxmltree::Document::parse(&text)?;
        let namespace = tree.root_element().attribute("targetNamespace").unwrap_or_default();
        let validator = XsdValidator::from_schema_with_base_path(&uppsala::parse(&text)?, Some(path))?;
        self.0.insert(namespace.to_owned(), validator);
        Ok(())
    }

    /// Returns the first validation error of an element. An element whose namespace has no schema passes.
    pub fn first_error(&self, element: roxmltree::Node<'_, '_>) -> Option<String> {
        let validator = self.0.get(element.tag_name().namespace()?)?;
        let standalone = match crate::xml::transform(element) {
            Ok(standalone) => standalone,
            Err(why) => return Some(why),
        };
        match uppsala::parse(&standalone) {
            Ok(document) => validator.validate(&document).first().map(ToString::to_string),
            Err(error) => Some(error.to_string()),
        }
    }
}

/// Copies the schemas with their patterns joined: the validator reads what they import from the disk itself.
fn copy(from: &Path, to: &Path, depth: usize, files: &mut Vec<PathBuf>) -> anyhow::Result<()> {
    std::fs::create_dir_all(to)?;
    for entry in std::fs::read_dir(from)? {
        let entry = entry?;
        let (path, target) = (entry.path(), to.join(entry.file_name()));
        if path.is_dir() && depth < DEPTH_MAX {
            copy(&path, &target, depth + 1, files)?;
        } else if path.extension().is_some_and(|extension| extension == "xsd") {
            let text = std::fs::read_to_string(&path).with_context(|| path.display().to_string())?;
            std::fs::write(&target, join_patterns(&text).with_context(|| path.display().to_string())?)?;
            files.push(target);
        }
    }
    Ok(())
}

/// Rewrites each pattern of a restriction as the alternation of all its patterns. A value need match only one
/// (XML Schema 2, 4.3.4.3), but uppsala 0.12 requires all.
fn join_patterns(schema: &str) -> anyhow::Result<String> {
    let tree = roxmltree::Document::parse(schema)?;
    let (mut out, mut done) = (String::new(), 0);
    for pattern in crate::xml::all(tree.root(), "pattern") {
        let (Some(value), Some(restriction)) = (pattern.attribute_node("value"), pattern.parent()) else {
            continue;
        };
        let siblings = restriction.children().filter(|node| node.tag_name() == pattern.tag_name());
        let choices: Vec<_> = siblings.filter_map(|node| node.attribute("value")).collect();
        out += &schema[done..value.range().start];
        out += &format!("value=\"{}\"", crate::xml::escape(&choices.join("|")));
        done = value.range().end;
    }
    Ok(out + &schema[done..])
}
