//! Installs the government XML schemas from a folder that the region provides, and validates outbound
//! messages against them.
//!
//! Installed schemas are files in one folder, named after their namespaces. A namespace includes its version,
//! so versions coexist. The validation library silently skips imports that it cannot find, so this module
//! follows imports itself.

use crate::{Error, Setup, error::one_line, tree};
use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, PoisonError},
};
use uppsala::XsdValidator;

const XS: &str = "http://www.w3.org/2001/XMLSchema";
const SCHEMA_BYTES_MAX: u64 = 8 * 1024 * 1024;
/// Limit on the files and folders scanned for one installation.
const FILES_MAX: usize = 20_000;
/// Number of validation errors reported for one message.
const ERRORS_REPORTED: usize = 3;

/// The schemas that one module's messages are checked against.
pub(crate) struct SchemaSet {
    own: BTreeMap<String, PathBuf>,
    installed: Option<PathBuf>,
    optional: bool,
    compiled: Mutex<BTreeMap<String, Arc<XsdValidator>>>,
}

impl std::fmt::Debug for SchemaSet {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Shelf")
            .field("own", &self.own)
            .field("installed", &self.installed)
            .finish_non_exhaustive()
    }
}

impl SchemaSet {
    pub fn of(module: &Path, setup: &Setup) -> Result<Self, Error> {
        let files = crate::entries(module)?.into_iter().filter(|path| is_schema(path));
        let schemas = files.map(|path| Schema::read(&path)).collect::<Result<Vec<_>, _>>()?;
        let own = heads(&schemas).map(|schema| (schema.namespace.clone(), schema.path.clone())).collect();
        Ok(Self {
            own,
            installed: setup.schemas.clone(),
            optional: setup.without_schemas,
            compiled: Mutex::default(),
        })
    }

    pub fn is_own(&self, namespace: &str) -> bool {
        self.own.contains_key(namespace)
    }

    pub fn find(&self, namespace: &str) -> Result<Option<Arc<XsdValidator>>, Error> {
        let mut compiled = self.compiled.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(known) = compiled.get(namespace) {
            return Ok(Some(Arc::clone(known)));
        }
        let installed = || self.installed.as_ref().map(|folder| folder.join(file_name(namespace, "")));
        let Some(path) = self.own.get(namespace).cloned().or_else(installed).filter(|path| path.is_file())
        else {
            return Ok(None);
        };
        let validator = Arc::new(compile(&path)?);
        compiled.insert(namespace.to_owned(), Arc::clone(&validator));
        Ok(Some(validator))
    }

    pub fn check(&self, namespace: &str, xml: &str) -> Result<(), Error> {
        let Some(validator) = self.find(namespace)? else {
            return if self.optional {
                Ok(())
            } else {
                Err(Error::SchemaMissing { namespace: namespace.to_owned() })
            };
        };
        let document = uppsala::parse(xml).map_err(|error| Error::Invalid(error.to_string()))?;
        let faults = validator.validate(&document);
        let message: Vec<_> =
            faults.iter().take(ERRORS_REPORTED).map(|fault| one_line(&fault.message, 300)).collect();
        if message.is_empty() { Ok(()) } else { Err(Error::Invalid(message.join("; "))) }
    }
}

/// Validates any XML document against the schemas installed in `folder`.
pub fn check(folder: &Path, xml: &str) -> Result<(), Error> {
    let document = tree::parse(xml).map_err(Error::Unreadable)?;
    let installed = Some(folder.to_owned());
    let schemas = SchemaSet { own: BTreeMap::new(), installed, optional: false, compiled: Mutex::default() };
    schemas.check(document.root_element().tag_name().namespace().unwrap_or_default(), xml)
}

fn compile(path: &Path) -> Result<XsdValidator, Error> {
    let head = Schema::read(path)?;
    let mut seen = BTreeSet::from([head.path.clone()]);
    let mut open: Vec<_> = head.links.iter().filter_map(|link| link.resolve(path)).collect();
    while let Some(next) = open.pop() {
        let schema = Schema::read(&next)?;
        if seen.insert(schema.path.clone()) {
            open.extend(schema.links.iter().filter_map(|link| link.resolve(&next)));
        }
    }
    let document = uppsala::parse(&head.text).map_err(|error| Error::at(path, error))?;
    XsdValidator::from_schema_with_base_path(&document, Some(path)).map_err(|error| Error::at(path, error))
}

/// One `.xsd` file.
struct Schema {
    path: PathBuf,
    namespace: String,
    /// The file's text in UTF-8, with its XML declaration removed.
    text: String,
    links: Vec<Link>,
}

/// An import or an include.
struct Link {
    /// The imported namespace; `None` for an include.
    namespace: Option<String>,
    location: Option<String>,
    /// The position of the `schemaLocation` attribute in the text, or where to insert it.
    place: Range<usize>,
}

impl Link {
    fn resolve(&self, file: &Path) -> Option<PathBuf> {
        let path = file.parent()?.join(self.location.as_ref()?.replace('\\', "/"));
        Some(path.canonicalize().unwrap_or(path))
    }
}

impl Schema {
    fn read(path: &Path) -> Result<Self, Error> {
        let fault = |error: std::io::Error| Error::at(path, error);
        if path.metadata().map_err(fault)?.len() > SCHEMA_BYTES_MAX {
            return Err(Error::at(path, format!("more than {SCHEMA_BYTES_MAX} bytes")));
        }
        let bytes = std::fs::read(path).map_err(fault)?;
        let opening = String::from_utf8_lossy(&bytes[..bytes.len().min(100)]).to_lowercase();
        let encoding =
            if opening.contains("windows-1251") { encoding_rs::WINDOWS_1251 } else { encoding_rs::UTF_8 };
        let (text, _, damaged) = encoding.decode(&bytes);
        if damaged {
            return Err(Error::at(path, format!("it is not in {}", encoding.name())));
        }
        let text = text
            .strip_prefix("<?xml ")
            .and_then(|rest| rest.split_once("?>"))
            .map_or(&*text, |(_, rest)| rest);
        let text = with_patterns_joined(text).map_err(|message| Error::at(path, message))?;
        let document = tree::parse(&text).map_err(|message| Error::at(path, message))?;
        let root = document.root_element();
        if !root.has_tag_name((XS, "schema")) {
            return Err(Error::at(path, "it is no XML schema"));
        }
        let is_link = |node: &roxmltree::Node<'_, '_>| {
            ["import", "include", "redefine"].iter().any(|name| node.has_tag_name((XS, *name)))
        };
        let links = root.children().filter(is_link).filter_map(|node| {
            let location = node.attribute_node("schemaLocation");
            let before_first = node.attributes().next()?.range().start;
            Some(Link {
                namespace: node.attribute("namespace").map(str::to_owned),
                location: location.map(|location| location.value().to_owned()),
                place: location.map_or(before_first..before_first, |location| location.range()),
            })
        });
        Ok(Self {
            path: path.canonicalize().map_err(fault)?,
            namespace: root.attribute("targetNamespace").unwrap_or_default().to_owned(),
            links: links.collect(),
            text: text.clone(),
        })
    }
}

/// Rewrites each pattern of a restriction as the alternation of all its patterns. The standard treats them as
/// alternatives (XML Schema 2, 4.3.4.3), but the library requires a value to match all of them.
fn with_patterns_joined(text: &str) -> Result<String, String> {
    let document = tree::parse(text)?;
    let mut changes = Vec::new();
    for restriction in document.descendants().filter(|node| node.has_tag_name((XS, "restriction"))) {
        let patterns = restriction.children().filter(|node| node.has_tag_name((XS, "pattern")));
        let values: Vec<_> = patterns.filter_map(|pattern| pattern.attribute_node("value")).collect();
        if values.iter().any(|value| value.value() != values[0].value()) {
            let all = values.iter().map(|value| format!("({})", value.value())).collect::<Vec<_>>().join("|");
            let all = format!("value=\"{}\"", quick_xml::escape::escape(all));
            changes.extend(values.iter().map(|value| (value.range(), all.clone())));
        }
    }
    changes.sort_by_key(|(place, _)| std::cmp::Reverse(place.start));
    let mut text = text.to_owned();
    for (place, all) in changes {
        text.replace_range(place, &all);
    }
    Ok(text)
}

fn is_schema(path: &Path) -> bool {
    path.extension().is_some_and(|ending| ending.eq_ignore_ascii_case("xsd"))
}

/// Returns the top-level schema of each namespace: those that no other schema includes.
fn heads(schemas: &[Schema]) -> impl Iterator<Item = &Schema> {
    let included = schemas.iter().flat_map(|schema| {
        schema
            .links
            .iter()
            .filter(|link| link.namespace.is_none())
            .filter_map(|link| link.resolve(&schema.path))
    });
    let included: BTreeSet<_> = included.collect();
    schemas.iter().filter(move |schema| !included.contains(&schema.path))
}

fn file_name(namespace: &str, part: &str) -> String {
    let name = format!("{namespace} {part}");
    let words = name.split(|c: char| !c.is_alphanumeric() && !matches!(c, '.' | '-'));
    format!("{}.xsd", words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join("_"))
}

/// The result of installing schemas.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Installed {
    /// The installed namespaces, each with its number of schema files.
    pub installed: Vec<(String, usize)>,
    /// Namespaces that could not be installed, each with the reason.
    pub missing: Vec<(String, String)>,
    /// Files that look like schemas and cannot be read.
    pub unreadable: Vec<String>,
}

/// Looks through `from` and its folders for the schemas of these namespaces, whatever the files are called, and copies each
/// with all that it imports into `to`. A namespace that lacks a part is not installed at all.
pub fn install(from: &Path, to: &Path, wanted: &BTreeSet<String>) -> Result<Installed, Error> {
    let mut done = Installed::default();
    let mut schemas = Vec::new();
    let (mut open, mut scanned) = (crate::entries(from)?, 0);
    while let Some(path) = open.pop() {
        scanned += 1;
        if scanned > FILES_MAX {
            return Err(Error::at(
                from,
                format!("more than {FILES_MAX} files: name a folder with the schemas alone"),
            ));
        } else if path.is_dir() && !path.is_symlink() {
            open.extend(crate::entries(&path)?);
        } else if is_schema(&path) {
            match Schema::read(&path) {
                Ok(schema) => schemas.push(schema),
                Err(error) => done.unreadable.push(error.to_string()),
            }
        }
    }
    let heads: Vec<_> = heads(&schemas).collect();
    std::fs::create_dir_all(to).map_err(|error| Error::at(to, error))?;
    for namespace in wanted {
        match gather(namespace, &schemas, &heads, from).and_then(|files| write(&files, to)) {
            Ok(files) => done.installed.push((namespace.clone(), files)),
            Err(why) => done.missing.push((namespace.clone(), why)),
        }
    }
    Ok(done)
}

/// Collects the names and texts of all files that a namespace needs, its top-level schema first.
fn gather(
    namespace: &str,
    schemas: &[Schema],
    heads: &[&Schema],
    from: &Path,
) -> Result<Vec<(String, String)>, String> {
    let head_of = |namespace: &str| heads.iter().copied().find(|schema| schema.namespace == namespace);
    let Some(head) = head_of(namespace) else {
        let stem = |namespace: &str| namespace.rsplit_once('/').map(|(stem, _)| stem.to_owned());
        return Err(match heads.iter().find(|schema| stem(&schema.namespace) == stem(namespace)) {
            Some(other) => format!(
                "{} has another version, {}: see the module's settings",
                from.display(),
                other.namespace
            ),
            None => format!("it is not in {}", from.display()),
        });
    };
    let mut open = vec![(file_name(namespace, ""), head)];
    let mut files: Vec<(String, String)> = Vec::new();
    while let Some((name, schema)) = open.pop() {
        if files.iter().any(|(known, _)| *known == name) {
            continue;
        }
        let mut text = schema.text.clone();
        for link in schema.links.iter().rev() {
            let named =
                link.resolve(&schema.path).and_then(|path| schemas.iter().find(|other| other.path == path));
            let found = match &link.namespace {
                Some(imported) => {
                    named.filter(|other| other.namespace == *imported).or_else(|| head_of(imported))
                }
                None => named,
            };
            let lacks = link.namespace.as_ref().or(link.location.as_ref()).cloned().unwrap_or_default();
            let other = found
                .ok_or_else(|| format!("{} needs {lacks}, which is not there", schema.path.display()))?;
            let part = other.path.file_stem().filter(|_| link.namespace.is_none()).unwrap_or_default();
            let name =
                file_name(link.namespace.as_ref().unwrap_or(&schema.namespace), &part.to_string_lossy());
            text.replace_range(link.place.clone(), &format!("schemaLocation=\"{name}\" "));
            open.push((name, other));
        }
        files.push((name, text));
    }
    Ok(files)
}

/// Installs the files after test-compiling them in a temporary folder. The top-level schema is written last,
/// because a running connector starts using the set once it appears.
fn write(files: &[(String, String)], to: &Path) -> Result<usize, String> {
    let put = |folder: &Path| {
        files.iter().rev().try_for_each(|(name, text)| {
            crate::write_atomically(&folder.join(name), |out| out.write_all(text.as_bytes()))
        })
    };
    let trial = to.join(format!("trial-{}", std::process::id()));
    let tried = std::fs::create_dir_all(&trial)
        .map_err(|error| Error::at(&trial, error))
        .and_then(|()| put(&trial))
        .and_then(|()| files.iter().take(1).try_for_each(|(head, _)| compile(&trial.join(head)).map(drop)));
    // Leftovers are never read, so a failure is harmless.
    let _ = std::fs::remove_dir_all(&trial);
    tried.and_then(|()| put(to)).map(|()| files.len()).map_err(|error| error.to_string())
}
