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
    /// The request's root element.
    pub root: String,
    pub request: Option<String>,
    pub answer: Option<String>,
    pub serves: Option<Serves>,
    pub read: Option<String>,
    pub respond: Option<String>,
    pub local: Option<Local>,
    pub feed: bool,
    /// True if a request changes nothing at the authority, so that a restored cluster may send it again.
    pub repeatable: bool,
    /// Kind-specific parameters for templates that several kinds share, available as `with`.
    pub with: toml::Table,
    /// Sample fields for `module try`.
    pub sample: toml::Table,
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
        for (key, value) in &file.connector {
            if let Some(value) = value.as_str() {
                spec.namespace = spec.namespace.replace(&format!("{{{key}}}"), value);
            }
        }
        check(spec, &module.templates)
            .map_err(|message| Error::at(&path, format!("kind {}: {message}", kind.code)))?;
        Ok(Kind::new(kind, Arc::clone(&module)))
    });
    kinds.collect()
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
    let named =
        [(&spec.request, ".xml"), (&spec.respond, ".xml"), (&spec.answer, ".j2"), (&spec.read, ".j2")];
    for (name, ending) in named {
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
