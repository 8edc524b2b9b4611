//! `okno-phone`, which runs beside an Asterisk PBX (R-I13, `docs/administrator/telephone.md`). It handles
//! neither SIP nor audio; it only chooses the recordings to play.
//!
//! A process either answers the dial plan's HTTP requests ([`menu`]) or places calls to applicants
//! ([`calls`]). Each has its own certificate, so that the part exposed to callers has only the call centre's
//! limited rights.

pub mod calls;
pub mod menu;
mod outcome;
pub mod prompts;

use crate::program::{Attachment, ConnectorV1, FILE_MAX, OknoV1};
use anyhow::{Context as _, Result, bail};
use serde::Deserialize;
use std::{net::SocketAddr, path::Path};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct FileV1 {
    okno: OknoV1,
    menu: Option<MenuV1>,
    connector: Option<ConnectorV1>,
    calls: Option<calls::CallsV1>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct MenuV1 {
    listen: SocketAddr,
}

/// The settings of `okno-phone`, in one of its two modes.
pub enum Settings {
    Menu { client: okno_client::Settings, listen: SocketAddr },
    Calls { attachment: Attachment, dialler: calls::Dialler },
}

/// Reads and validates a settings file. Errors name the file and the key.
pub fn load(path: &Path) -> Result<Settings> {
    let read = || {
        let file: FileV1 = okno_client::from_toml(&okno_client::text::read_text(path, FILE_MAX)?)?;
        let folder = path.parent().unwrap_or(Path::new(""));
        match (file.menu, file.connector, file.calls) {
            (Some(MenuV1 { listen }), None, None) => {
                if !listen.ip().is_loopback() {
                    bail!("menu.listen: expected a loopback address, for it asks nobody who they are");
                }
                Ok(Settings::Menu { client: file.okno.settings(folder)?, listen })
            }
            (None, Some(connector), Some(calls)) => Ok(Settings::Calls {
                attachment: Attachment::of(file.okno, connector, folder)?,
                dialler: calls::Dialler::new(calls, folder)?,
            }),
            _ => bail!("expected either [menu], or [connector] and [calls]"),
        }
    };
    read().with_context(|| path.display().to_string())
}
