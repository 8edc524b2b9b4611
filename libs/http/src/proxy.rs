//! The settings `proxy` and `proxy_credentials_file`, which every section for an outside HTTP server has.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use http::{HeaderValue, Uri};
use std::path::Path;

const CREDENTIALS_BYTES_MAX: u64 = 4 * 1024;

/// An outbound HTTP proxy.
///
/// Every connection is a `CONNECT` tunnel, also to an `http://` server. The proxy therefore cannot repeat or cache a
/// request, and its error page cannot be mistaken for the server's response.
#[derive(Debug, Clone)]
pub struct Proxy {
    pub(crate) url: Uri,
    /// The value of `Proxy-Authorization`. It is marked as sensitive, so `Debug` hides it.
    pub(crate) authorization: Option<HeaderValue>,
}

impl Proxy {
    /// Validates both settings and reads the credentials, which are one line `user:password`. Returns `None` if no proxy is
    /// set. An error begins with the name of the setting and never quotes its value, which might contain a password.
    pub fn from_settings(url: Option<&str>, credentials_file: Option<&Path>) -> Result<Option<Self>, String> {
        let Some(url) = url else {
            return credentials_file.map_or(Ok(None), |_| Err("proxy_credentials_file: needs proxy".into()));
        };
        if url.contains('@') {
            return Err("proxy: the user and password belong in proxy_credentials_file".into());
        }
        let is_valid = |url: &Uri| {
            url.scheme_str() == Some("http")
                && url.host().is_some_and(|host| !host.is_empty())
                && url.port_u16().is_some_and(|port| port != 0)
                && (url.path(), url.query()) == ("/", None)
        };
        let url = url.parse().ok().filter(is_valid).ok_or("proxy: expected http://host:port")?;
        let read = |path: &Path| {
            authorization(path)
                .map_err(|error| format!("proxy_credentials_file: {}: {error}", path.display()))
        };
        Ok(Some(Self { url, authorization: credentials_file.map(read).transpose()? }))
    }
}

fn authorization(path: &Path) -> Result<HeaderValue, String> {
    let text = okno_settings::read_text(path, CREDENTIALS_BYTES_MAX).map_err(|error| error.to_string())?;
    let line = text.trim_end_matches(['\r', '\n']);
    if !line.contains(':') || line.contains(char::is_control) {
        return Err("expected one line user:password".into());
    }
    let value = HeaderValue::try_from(format!("Basic {}", STANDARD.encode(line)));
    let mut value = value.map_err(|error| error.to_string())?;
    value.set_sensitive(true);
    Ok(value)
}
