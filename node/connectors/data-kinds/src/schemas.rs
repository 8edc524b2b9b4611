//! Installs the government XML schemas from a folder that the region provides, and validates outbound
//! messages against them.
//!
//! Installed schemas are files in one folder, named after their namespaces. A namespace includes its version,
//! so versions coexist. libxml2's `xmllint` validates. It skips imports that it cannot find, so this module
//! follows imports itself.

use crate::draft::model::{Definitions, Item};
use crate::{Error, Setup, error::one_line, tree};
use std::sync::Arc;
use std::{
    collections::{BTreeMap, BTreeSet},
    io::Write as _,
    ops::Range,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    sync::{Mutex, PoisonError},
};

pub(crate) const XS: &str = "http://www.w3.org/2001/XMLSchema";
const SCHEMA_BYTES_MAX: u64 = 8 * 1024 * 1024;
/// Limit on the files and folders scanned for one installation.
const FILES_MAX: usize = 20_000;
/// Number of validation errors reported for one message.
const ERRORS_REPORTED: usize = 3;
/// The exit codes of `xmllint` for an invalid document, and for a schema that does not compile.
const INVALID: [i32; 3] = [1, 3, 4];
const UNUSABLE: i32 = 5;

/// The schemas that one module's messages are checked against.
pub(crate) struct SchemaSet {
    own: BTreeMap<String, PathBuf>,
    installed: Option<PathBuf>,
    optional: bool,
    /// The file of each namespace whose schema is known to compile.
    compiled: Mutex<BTreeMap<String, PathBuf>>,
    /// The expanded root elements, by namespace and name.
    elements: Mutex<BTreeMap<(String, String), Arc<Item>>>,
}

impl std::fmt::Debug for SchemaSet {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Shelf")
            .field("own", &self.own)
            .field("installed", &self.installed)
            .finish_non_exhaustive()
    }
}

fn expand(schema: &Path, namespace: &str, root: &str) -> Option<Item> {
    let (_, files) = bundle(schema).ok()?;
    let documents = files.iter().map(|(_, text)| tree::parse(text).ok()).collect::<Option<Vec<_>>>()?;
    Definitions::new(namespace, documents.iter().map(|file| file.root_element())).expand(root).ok()
}

/// Makes up messages with this root that together have every element, choice and code of the schema. They are for tests.
pub fn generated(schema: &Path, namespace: &str, root: &str) -> Option<Vec<String>> {
    Some(crate::draft::instances::covering(&expand(schema, namespace, root)?))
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
            elements: Mutex::default(),
        })
    }

    pub fn is_own(&self, namespace: &str) -> bool {
        self.own.contains_key(namespace)
    }

    /// Returns true if the module has a schema of this namespace, or one is installed. It may still be broken.
    pub fn is_present(&self, namespace: &str) -> bool {
        self.is_own(namespace)
            || self.installed.as_ref().is_some_and(|folder| folder.join(file_name(namespace, "")).is_file())
    }

    pub fn find(&self, namespace: &str) -> Result<Option<PathBuf>, Error> {
        let mut compiled = self.compiled.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(known) = compiled.get(namespace) {
            return Ok(Some(known.clone()));
        }
        let installed = || self.installed.as_ref().map(|folder| folder.join(file_name(namespace, "")));
        let Some(path) = self.own.get(namespace).cloned().or_else(installed).filter(|path| path.is_file())
        else {
            return Ok(None);
        };
        compile(&path)?;
        compiled.insert(namespace.to_owned(), path.clone());
        Ok(Some(path))
    }

    /// Returns what the schema says of a root element, or `None` if it is missing or unreadable.
    pub fn element(&self, namespace: &str, name: &str) -> Option<Arc<Item>> {
        let (mut known, key) = (
            self.elements.lock().unwrap_or_else(PoisonError::into_inner),
            (namespace.to_owned(), name.to_owned()),
        );
        if !known.contains_key(&key) {
            let item = expand(&self.find(namespace).ok()??, namespace, name)?;
            known.insert(key.clone(), Arc::new(item));
        }
        known.get(&key).cloned()
    }

    pub fn check(&self, namespace: &str, xml: &str) -> Result<(), Error> {
        let Some(schema) = self.find(namespace)? else {
            return if self.optional {
                Ok(())
            } else {
                Err(Error::SchemaMissing { namespace: namespace.to_owned() })
            };
        };
        // This parser refuses a DTD, so `xmllint` never meets an entity.
        tree::parse(xml).map_err(Error::Invalid)?;
        validate(&schema, xml)
    }
}

fn validate(schema: &Path, xml: &str) -> Result<(), Error> {
    let failed = |error: std::io::Error| {
        Error::Setup(format!(
            "xmllint validates messages, but cannot be run ({error}): install libxml2-utils"
        ))
    };
    let mut command = Command::new("xmllint");
    command.args(["--nonet", "--nocatalogs", "--huge", "--noout", "--schema"]).arg(schema).arg("-");
    let mut child =
        command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::piped()).spawn().map_err(failed)?;
    let input = child.stdin.take();
    let output = std::thread::scope(|scope| {
        // If `xmllint` stops reading, its exit code says why.
        scope.spawn(|| input.map(|mut input| input.write_all(xml.as_bytes())));
        child.wait_with_output()
    });
    let output = output.map_err(failed)?;
    let said = String::from_utf8_lossy(&output.stderr);
    let faults = said.lines().filter_map(|line| line.split_once("error : ")).take(ERRORS_REPORTED);
    let faults =
        faults.map(|(_, fault)| one_line(&without_namespaces(fault), 300)).collect::<Vec<_>>().join("; ");
    match output.status.code() {
        Some(0) => Ok(()),
        Some(code) if INVALID.contains(&code) => Err(Error::Invalid(faults)),
        Some(UNUSABLE) => Err(Error::at(schema, faults)),
        _ => Err(Error::Setup(format!("xmllint ended with {}", output.status))),
    }
}

/// Turns `{urn:example}Name` into `Name`. A pattern's count such as `{3}` has no colon, and stays.
fn without_namespaces(text: &str) -> String {
    let pieces = text.split_inclusive('}');
    pieces
        .map(|piece| {
            piece
                .rsplit_once('{')
                .filter(|(_, name)| name.contains(':') && name.ends_with('}'))
                .map_or(piece, |(before, _)| before)
        })
        .collect()
}

/// Validates any XML document against the schemas installed in `folder`.
pub fn check(folder: &Path, xml: &str) -> Result<(), Error> {
    let document = tree::parse(xml).map_err(Error::Unreadable)?;
    let installed = Some(folder.to_owned());
    let schemas = SchemaSet {
        own: BTreeMap::new(),
        installed,
        optional: false,
        compiled: Mutex::default(),
        elements: Mutex::default(),
    };
    schemas.check(document.root_element().tag_name().namespace().unwrap_or_default(), xml)
}

fn compile(path: &Path) -> Result<(), Error> {
    let head = Schema::read(path)?;
    head.check_local()?;
    let mut seen = BTreeSet::from([head.path.clone()]);
    let mut open: Vec<_> = head.links.iter().filter_map(|link| link.resolve(path)).collect();
    while let Some(next) = open.pop() {
        let schema = Schema::read(&next)?;
        schema.check_local()?;
        if seen.insert(schema.path.clone()) {
            open.extend(schema.links.iter().filter_map(|link| link.resolve(&next)));
        }
    }
    match validate(&head.path, "<none/>") {
        Err(Error::Invalid(_)) => Ok(()),
        other => other,
    }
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
    /// Returns the location if it is a network address.
    fn remote(&self) -> Option<&str> {
        self.location.as_deref().filter(|location| location.contains("://") && !location.starts_with("file:"))
    }

    /// Returns the local file that the link names. A network address names none.
    fn resolve(&self, file: &Path) -> Option<PathBuf> {
        if self.remote().is_some() {
            return None;
        }
        let path = file.parent()?.join(self.location.as_ref()?.replace('\\', "/"));
        Some(path.canonicalize().unwrap_or(path))
    }
}

/// Reads a schema or a message in the encoding that its BOM or declaration gives, and removes the declaration.
pub(crate) fn read_xml(path: &Path) -> Result<String, Error> {
    let fault = |error: std::io::Error| Error::at(path, error);
    if path.is_dir() {
        return Err(Error::at(path, "it is a folder; name a file"));
    }
    if path.metadata().map_err(fault)?.len() > SCHEMA_BYTES_MAX {
        return Err(Error::at(path, format!("more than {SCHEMA_BYTES_MAX} bytes")));
    }
    let bytes = std::fs::read(path).map_err(fault)?;
    let opening = String::from_utf8_lossy(&bytes[..bytes.len().min(100)]).to_lowercase();
    let encoding =
        if opening.contains("windows-1251") { encoding_rs::WINDOWS_1251 } else { encoding_rs::UTF_8 };
    let (text, _, damaged) = encoding.decode(&bytes);
    if damaged {
        return Err(Error::at(
            path,
            format!(
                "it is not in {}: save it as UTF-8, or name its encoding in the XML declaration",
                encoding.name()
            ),
        ));
    }
    let text =
        text.strip_prefix("<?xml ").and_then(|rest| rest.split_once("?>")).map_or(&*text, |(_, rest)| rest);
    Ok(text.to_owned())
}

/// Returns the reason for refusing a schema that refers to a network address.
fn needs_network(schema: &Path, address: &str) -> String {
    format!(
        "{} imports {} from the network, and nothing is fetched",
        schema.display(),
        one_line(address, 300)
    )
}

impl Schema {
    /// Fails if the schema refers to a network address, which `xmllint` would skip.
    fn check_local(&self) -> Result<(), Error> {
        match self.links.iter().find_map(Link::remote) {
            Some(address) => Err(Error::Setup(format!(
                "{}: name a file in the same folder instead",
                needs_network(&self.path, address)
            ))),
            None => Ok(()),
        }
    }

    fn read(path: &Path) -> Result<Self, Error> {
        let text = read_xml(path)?;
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
            path: path.canonicalize().map_err(|error| Error::at(path, error))?,
            namespace: root.attribute("targetNamespace").unwrap_or_default().to_owned(),
            links: links.collect(),
            text: text.clone(),
        })
    }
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
    let schemas = scan(from, &mut done.unreadable)?;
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

/// Reads the schemas in `from` and its folders, and appends to `unreadable` why others cannot be read.
fn scan(from: &Path, unreadable: &mut Vec<String>) -> Result<Vec<Schema>, Error> {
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
                Err(error) => unreadable.push(error.to_string()),
            }
        }
    }
    Ok(schemas)
}

/// Returns the namespace of the schema in this file, and the names and texts of all files that it needs, itself
/// first. An import whose location is wrong or remote is looked up in the schema's folder.
pub(crate) fn bundle(path: &Path) -> Result<(String, Vec<(String, String)>), Error> {
    let head = Schema::read(path)?;
    let (namespace, folder) = (head.namespace.clone(), head.path.parent().unwrap_or(path).to_owned());
    let (mut schemas, mut next, mut complete) = (vec![head], 0, true);
    while let Some(schema) = schemas.get(next) {
        let targets: Vec<_> = schema.links.iter().map(|link| link.resolve(&schema.path)).collect();
        for target in targets {
            match target.filter(|target| target.is_file()) {
                Some(target) if schemas.iter().any(|known| known.path == target) => {}
                Some(target) => schemas.push(Schema::read(&target)?),
                None => complete = false,
            }
        }
        next += 1;
    }
    if !complete {
        schemas.extend(scan(&folder, &mut Vec::new())?);
    }
    let heads: Vec<_> = schemas.iter().take(1).chain(heads(&schemas)).collect();
    let files = gather(&namespace, &schemas, &heads, &folder).map_err(Error::Setup)?;
    Ok((namespace, files))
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
                // A local copy of an included file has the name that ends its address.
                None => named.or_else(|| {
                    let name = link.remote()?.rsplit('/').next()?;
                    schemas.iter().find(|other| other.path.file_name().is_some_and(|own| own == name))
                }),
            };
            let lacks = link.namespace.as_ref().or(link.location.as_ref()).cloned().unwrap_or_default();
            let other = found.ok_or_else(|| match link.remote() {
                Some(address) => {
                    format!(
                        "{}: save that file in {} and try again",
                        needs_network(&schema.path, address),
                        from.display()
                    )
                }
                None => format!("{} needs {lacks}, which is not there", schema.path.display()),
            })?;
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
