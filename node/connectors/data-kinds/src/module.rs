//! A module's file as the connector reads it: `[connector]` and `[kind.connector]`. The rest is the cluster's, which checks it.

use crate::{Error, Kind, Setup, gar, schemas, template::Templates};
use jiff::tz::Offset;
use serde::Deserialize;
use std::{
    path::{Path, PathBuf},
    sync::Arc,
};

pub(crate) const FILE: &str = "module.toml";
const FILE_BYTES_MAX: u64 = 256 * 1024;

/// What the connector does with a request that comes to us.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Serves {
    /// It answers with the progress of the case whose `number` the request names.
    Progress,
    /// It brings the request into the cluster as a letter, and answers that it has.
    Letter,
}

/// What answers a kind without SMEV.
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
    kind: Vec<Declared>,
}

#[derive(Deserialize)]
struct Head {
    code: String,
}

/// One `[[kind]]`.
#[derive(Debug, Deserialize)]
pub(crate) struct Declared {
    pub code: String,
    #[serde(default)]
    pub one_of: Vec<String>,
    #[serde(default)]
    pub field: Vec<Field>,
    pub connector: Ways,
}

#[derive(Debug, Deserialize)]
pub(crate) struct Field {
    pub name: String,
    #[serde(default)]
    pub required: bool,
}

/// `[kind.connector]`. Templates are files of the module's folder.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Ways {
    /// Of request and answer; `{name}` stands for a setting.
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
    /// Whatever this kind tells templates that it shares with others.
    pub with: toml::Table,
    /// Fields to try it with.
    pub sample: toml::Table,
}

/// What the kinds of one module share.
#[derive(Debug)]
pub(crate) struct Module {
    pub code: String,
    pub folder: PathBuf,
    pub settings: minijinja::Value,
    /// In which `about.now` is written.
    pub offset: Offset,
    pub templates: Templates,
    pub schemas: schemas::Shelf,
    pub addresses: Arc<gar::Register>,
}

pub(crate) fn read(folder: &Path, setup: &Setup, addresses: &Arc<gar::Register>) -> Result<Vec<Kind>, Error> {
    let path = folder.join(FILE);
    let text =
        okno_client::text::read_text(&path, FILE_BYTES_MAX).map_err(|error| Error::at(&path, error))?;
    let mut file: File = toml::from_str(&text).map_err(|error| Error::at(&path, error))?;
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
        schemas: schemas::Shelf::of(folder, setup)?,
        addresses: Arc::clone(addresses),
        folder: folder.to_owned(),
        code: file.module.code,
    });
    let kinds = file.kind.into_iter().map(|mut kind| {
        let ways = &mut kind.connector;
        for (key, value) in &file.connector {
            if let Some(value) = value.as_str() {
                ways.namespace = ways.namespace.replace(&format!("{{{key}}}"), value);
            }
        }
        check(ways, &module.templates)
            .map_err(|told| Error::at(&path, format!("kind {}: {told}", kind.code)))?;
        Ok(Kind::new(kind, Arc::clone(&module)))
    });
    kinds.collect()
}

fn check(ways: &Ways, templates: &Templates) -> Result<(), String> {
    if ways.local.is_some() {
        return Ok(());
    }
    if ways.namespace.is_empty() || ways.root.is_empty() {
        return Err("expected namespace and root".to_owned());
    }
    if ways.namespace.contains('{') {
        return Err(format!("{} names a setting that is no text of [connector]", ways.namespace));
    }
    let (asks, serves) = (ways.request.is_some(), ways.serves.is_some());
    let paired =
        ways.answer.is_some() == asks && ways.read.is_some() == serves && ways.respond.is_some() == serves;
    if !paired || !(asks || serves) {
        return Err("expected request and answer; or serves, read and respond; or all five".to_owned());
    }
    let named =
        [(&ways.request, ".xml"), (&ways.respond, ".xml"), (&ways.answer, ".j2"), (&ways.read, ".j2")];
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
