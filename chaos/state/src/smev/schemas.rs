//! The state's schemas, from a folder that is named: by their target namespace.

use anyhow::Context;
use std::collections::HashMap;
use std::path::Path;
use uppsala::XsdValidator;

const DEPTH_MAX: usize = 6;

#[derive(Default)]
pub struct Schemas(HashMap<String, XsdValidator>);

impl Schemas {
    /// Reads every `.xsd` in and below a folder.
    pub fn read(folder: &Path) -> anyhow::Result<Self> {
        let mut schemas = Self::default();
        schemas.add(folder, 0)?;
        anyhow::ensure!(!schemas.0.is_empty(), "{} has no .xsd", folder.display());
        Ok(schemas)
    }

    fn add(&mut self, folder: &Path, depth: usize) -> anyhow::Result<()> {
        for entry in std::fs::read_dir(folder).with_context(|| folder.display().to_string())? {
            let path = entry?.path();
            if path.is_dir() && depth < DEPTH_MAX {
                self.add(&path, depth + 1)?;
            } else if path.extension().is_some_and(|extension| extension == "xsd") {
                self.one(&path).with_context(|| path.display().to_string())?;
            }
        }
        Ok(())
    }

    fn one(&mut self, path: &Path) -> anyhow::Result<()> {
        let text = std::fs::read_to_string(path)?;
        let tree = roxmltree::Document::parse(&text)?;
        let namespace = tree.root_element().attribute("targetNamespace").unwrap_or_default();
        let validator = XsdValidator::from_schema_with_base_path(&uppsala::parse(&text)?, Some(path))?;
        self.0.insert(namespace.to_owned(), validator);
        Ok(())
    }

    /// The first thing that is wrong with an element. One of a namespace without a schema passes.
    pub fn objection(&self, element: roxmltree::Node<'_, '_>) -> Option<String> {
        let validator = self.0.get(element.tag_name().namespace()?)?;
        let alone = match crate::xml::transform(element) {
            Ok(alone) => alone,
            Err(why) => return Some(why),
        };
        match uppsala::parse(&alone) {
            Ok(document) => validator.validate(&document).first().map(ToString::to_string),
            Err(error) => Some(error.to_string()),
        }
    }
}
