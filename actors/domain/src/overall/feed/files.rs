//! Parses the `[[feed]]` tables of a module file.

use super::{Settings, Source};
use crate::{channel::settings::is_code, kinds::KindsModule};
use serde::Deserialize;

const EXCEPT_MAX: usize = 16;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct FeedV1 {
    source: Source,
    kind: String,
    on: bool,
    #[serde(default)]
    except: Vec<String>,
}

/// Returns the feeds of a file. For each error, `on_error` is called with the key, the expected value and the
/// value found.
pub(crate) fn read(
    feeds: Vec<FeedV1>,
    module: Option<&KindsModule>,
    mut on_error: impl FnMut(&str, String, String),
) -> Vec<(Source, Settings)> {
    let mut read: Vec<(Source, Settings)> = Vec::new();
    for FeedV1 { source, kind, on, except } in feeds {
        if read.iter().any(|(other, _)| *other == source) {
            on_error("feed.source", "each source once".to_owned(), source.name().to_owned());
        }
        if except.len() > EXCEPT_MAX || !except.iter().all(|code| is_code(code)) {
            on_error("feed.except", format!("at most {EXCEPT_MAX} codes of kinds"), except.join(", "));
        }
        match module.filter(|module| module.kinds.iter().any(|own| own.code == kind)) {
            Some(module) => {
                read.push((source, Settings { on, channel: module.channel.clone(), kind, except }))
            }
            None => on_error("feed.kind", "the code of a [[kind]] of this file".to_owned(), kind),
        }
    }
    read
}
