//! `okno-phone`: what runs beside an Asterisk exchange (R-I13, `docs/administrator/telephone.md`). It knows neither SIP nor sound: it says
//! which recordings to play.
//!
//! - [`menu`] answers the dial plan over HTTP · [`calls`] has applicants called · [`prompts`] which recordings say what
//!
//! One process does one of the two, each with a certificate of its own: what strangers talk to has the call centre's few rights.

pub mod calls;
pub mod menu;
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

/// What a file asks for.
pub enum Settings {
    Menu { client: okno_client::Settings, listen: SocketAddr },
    Calls { attachment: Attachment, dialler: calls::Dialler },
}

/// Reads and checks a file; says what is wrong and where.
pub fn load(path: &Path) -> Result<Settings> {
    let read = || {
        let file: FileV1 = toml::from_str(&okno_client::text::read_text(path, FILE_MAX)?)?;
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
