//! Reads the connector's part of a `module.toml`: `[connector]` and `[kind.connector]`. The cluster reads and
//! validates the rest.

use crate::{Error, Kind, Setup, gar, schemas, template::Templates};
use jiff::tz::Offset;
use serde::Deserialize;
use std::{
    path::{Path, PathBuf},
    sync::Arc,
};

pub(crate) const FILE: &str = "module.toml";
const FILE_BYTES_MAX: u64 = 256 * 1024;

/// How the connector serves an inbound request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Serves {
    /// It answers with the progress of the case whose `number` the request names.
    Progress,
    /// It submits the request to the cluster as an inbound message and confirms receipt.
    Letter,
    /// It opens a case that hands out the result in the request, and attaches the request to that case.
    Result,
}

/// The local source that answers a kind without SMEV.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Local {
    Addresses,
}

#[derive(Deserialize)]
struct File {
    module: Head,
    #[serde(default)]
    connector: toml::Table,
    #[serde(default)]
    kind: Vec<KindSpec>,
}

#[derive(Deserialize)]
struct Head {
    code: String,
}

/// A `[[kind]]` table of a module file.
#[derive(Debug, Deserialize)]
pub(crate) struct KindSpec {
    pub code: String,
    #[serde(default)]
    pub one_of: Vec<String>,
    #[serde(default)]
    pub field: Vec<Field>,
    pub connector: ConnectorSpec,
}

#[derive(Debug, Deserialize)]
pub(crate) struct Field {
    pub name: String,
    #[serde(default)]
    pub required: bool,
}

/// The `[kind.connector]` table. Template names refer to files in the module's folder.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct ConnectorSpec {
    /// The XML namespace of requests and answers; `{name}` is replaced by the module's setting of that name.
    pub namespace: String,
    /// The namespace with the setting `version`, and then with `earlier_version` if the kind may fall back to it.
    #[serde(skip)]
    pub namespaces: Vec<String>,
    /// The request's root element.
    pub root: String,
    pub request: Option<String>,
    pub answer: Option<String>,
    pub serves: Option<Serves>,
    pub read: Option<String>,
    pub respond: Option<String>,
    /// The template that writes the optional elements of the SMEV envelope.
    pub envelope: Option<String>,
    /// The documents that go with a message in a ZIP archive, each with its signature.
    pub package: Vec<PackageEntry>,
    /// The template that reads the XML documents among an answer's attachments.
    pub files: Option<String>,
    pub local: Option<Local>,
    pub feed: bool,
    /// True if a request changes nothing at the authority, so that a restored cluster may send it again.
    pub repeatable: bool,
    /// True if a request needs the sending official's own XML signature of its root element.
    pub personal_signature: bool,
    /// Kind-specific parameters for templates that several kinds share, available as `with`.
    pub with: toml::Table,
    /// Sample fields for `module try`.
    pub sample: toml::Table,
}

/// A document of a package.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct PackageEntry {
    /// The file's name in the archive.
    pub name: String,
    pub template: String,
    /// The namespace of the document's root element; `{name}` is replaced by the module's setting of that name.
    pub namespace: String,
}

/// The settings, templates and schemas shared by the kinds of one module.
#[derive(Debug)]
pub(crate) struct Module {
    pub code: String,
    pub folder: PathBuf,
    pub settings: minijinja::Value,
    /// The UTC offset in which `about.now` is written.
    pub offset: Offset,
    pub templates: Templates,
    pub schemas: schemas::SchemaSet,
    pub addresses: Arc<gar::Register>,
}

pub(crate) fn read(folder: &Path, setup: &Setup, addresses: &Arc<gar::Register>) -> Result<Vec<Kind>, Error> {
    let path = folder.join(FILE);
    let text =
        okno_client::text::read_text(&path, FILE_BYTES_MAX).map_err(|error| Error::at(&path, error))?;
    let mut file: File = okno_client::from_toml(&text).map_err(|error| Error::at(&path, error))?;
    for (key, value) in setup.settings.get(&file.module.code).into_iter().flatten() {
        match (file.connector.get_mut(key), value) {
            (Some(toml::Value::Table(old)), toml::Value::Table(new)) => old.extend(new.clone()),
            (Some(old), _) => *old = value.clone(),
            (None, _) => {
                let known = file.connector.keys().cloned().collect::<Vec<_>>().join(", ");
                return Err(Error::at(&path, format!("it has no setting {key}; there are: {known}")));
            }
        }
    }
    let is_pinned = setup.settings.get(&file.module.code).is_some_and(|own| own.contains_key("version"));
    let hours = file.connector.get("utc_offset_hours").map_or(Some(3), toml::Value::as_integer);
    let offset = hours.and_then(|hours| Offset::from_hours(i8::try_from(hours).ok()?).ok());
    let module = Arc::new(Module {
        offset: offset.ok_or_else(|| Error::at(&path, "utc_offset_hours: expected hours, such as 3"))?,
        settings: minijinja::Value::from(minijinja::value::Serde(&file.connector)),
        templates: Templates::of(folder)?,
        schemas: schemas::SchemaSet::of(folder, setup)?,
        addresses: Arc::clone(addresses),
        folder: folder.to_owned(),
        code: file.module.code,
    });
    let kinds = file.kind.into_iter().map(|mut kind| {
        let spec = &mut kind.connector;
        spec.namespaces = namespaces(&spec.namespace, &file.connector, is_pinned);
        let installed = spec.namespaces.iter().find(|namespace| module.schemas.is_present(namespace));
        spec.namespace = installed.or(spec.namespaces.first()).cloned().unwrap_or_default();
        for entry in &mut spec.package {
            // A pinned pattern has exactly one namespace.
            entry.namespace = namespaces(&entry.namespace, &file.connector, true).concat();
        }
        check(spec, &module.templates)
            .map_err(|message| Error::at(&path, format!("kind {}: {message}", kind.code)))?;
        Ok(Kind::new(kind, Arc::clone(&module)))
    });
    kinds.collect()
}

/// Fills in the settings of a namespace. Unless the region has pinned `version`, the namespace of `earlier_version`
/// follows, so that a module's new version does not stop a region that has only the earlier schemas.
fn namespaces(pattern: &str, settings: &toml::Table, is_pinned: bool) -> Vec<String> {
    let filled = |pattern: String| {
        let texts = settings.iter().filter_map(|(key, value)| Some((key, value.as_str()?)));
        texts.fold(pattern, |text, (key, value)| text.replace(&format!("{{{key}}}"), value))
    };
    let falls_back = !is_pinned && pattern.contains("{version}");
    let earlier = settings.get("earlier_version").and_then(toml::Value::as_str).filter(|_| falls_back);
    let earlier = earlier.map(|version| pattern.replace("{version}", version));
    std::iter::once(pattern.to_owned()).chain(earlier).map(filled).collect()
}

fn check(spec: &ConnectorSpec, templates: &Templates) -> Result<(), String> {
    if spec.local.is_some() {
        return Ok(());
    }
    if spec.namespace.is_empty() || spec.root.is_empty() {
        return Err("expected namespace and root".to_owned());
    }
    if spec.namespace.contains('{') {
        return Err(format!("{} names a setting that is no text of [connector]", spec.namespace));
    }
    let (requests, serves) = (spec.request.is_some(), spec.serves.is_some());
    let paired = spec.answer.is_some() == requests
        && spec.read.is_some() == serves
        && spec.respond.is_some() == serves;
    if !paired || !(requests || serves) {
        return Err("expected request and answer; or serves, read and respond; or all five".to_owned());
    }
    for (place, entry) in spec.package.iter().enumerate() {
        let is_repeated = spec.package[..place].iter().any(|other| other.name == entry.name);
        if entry.name.is_empty() || is_repeated || entry.namespace.is_empty() || entry.namespace.contains('{')
        {
            return Err(format!(
                "package: {} needs a name of its own and a complete namespace",
                entry.template
            ));
        }
    }
    let named = [
        (spec.request.as_ref(), ".xml"),
        (spec.respond.as_ref(), ".xml"),
        (spec.envelope.as_ref(), ".xml"),
        (spec.answer.as_ref(), ".j2"),
        (spec.read.as_ref(), ".j2"),
        (spec.files.as_ref(), ".j2"),
    ];
    let packed = spec.package.iter().map(|entry| (Some(&entry.template), ".xml"));
    for (name, ending) in named.into_iter().chain(packed) {
        match name {
            Some(name) if !name.ends_with(ending) => return Err(format!("{name} should end in {ending}")),
            Some(name) if !templates.has(name) => {
                return Err(format!("there is no file {name} in the folder"));
            }
            _ => {}
        }
    }
    Ok(())
}
