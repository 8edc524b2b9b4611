//! The section `[web.esia]`: signing in through ESIA.

use okno_http::Proxy;
use okno_settings::{InvalidSetting, between, section};
use std::{path::PathBuf, time::Duration};

/// The path to which ESIA redirects the browser after sign-in. Any node can serve it.
pub const REDIRECT_PATH: &str = "/esia/back";

section! {
    /// Lets officers sign in through ESIA as an alternative to their password (docs/operator/esia.md). This
    /// requires a signer.
    pub struct EsiaSection {
        /// ESIA's URL, e.g. "https://esia.gosuslugi.ru". Plain HTTP is allowed only on loopback. If empty,
        /// sign-in through ESIA is disabled.
        url: String = String::new();
        /// The mnemonic under which the region's system is registered with ESIA.
        client_id: String = String::new();
        /// The redirect URL registered with ESIA: the address of the web pages followed by "/esia/back".
        redirect_uri: String = String::new();
        /// The protocol generation stated in the registration. 2 uses /aas/oauth2/v2/ac and v3/te; 1 uses the
        /// older /aas/oauth2/ac and te.
        generation: u32 = 2, between(1, 2);
        /// The hash of the system's certificate as registered with ESIA (`cpverify -mk FILE -alg
        /// GR3411_2012_256`). Required for generation 2.
        client_certificate_hash: String = String::new();
        /// The name, in the signer, of the key that is registered with ESIA.
        key: String = "system".to_owned();
        /// The scopes to request. Only "openid" is needed.
        scope: String = "openid".to_owned();
        /// The files with ESIA's signing certificates, PEM or DER. Only tokens signed with one of them are
        /// accepted. Add the next certificate before ESIA switches to it. The files are read at every
        /// sign-in.
        certificates: Vec<PathBuf> = Vec::new();
        /// The issuer that tokens must name.
        issuer: String = "http://esia.gosuslugi.ru/".to_owned();
        /// The PEM file with the certificate authorities that are trusted for TLS connections to `url`.
        ca: PathBuf = okno_pki::files::system_authorities();
        /// An outbound proxy for the node's requests to `url`, as "http://host:port". It must allow CONNECT. Empty: no proxy.
        proxy: String = String::new();
        /// A file with one line `user:password` for the proxy. It is read at every sign-in. Empty: no credentials.
        proxy_credentials_file: PathBuf = PathBuf::new();
        /// The time limit for connecting to ESIA and, separately, for its response.
        timeout: Duration = Duration::from_secs(4), between(Duration::from_millis(100), Duration::from_secs(30));
        /// Treat a sign-in through ESIA as including the second factor. If false, people who have or need a
        /// second factor must sign in with their password.
        counts_as_second_factor: bool = false;
    }
    check = validate;
}

impl EsiaSection {
    pub fn is_enabled(&self) -> bool {
        !self.url.is_empty()
    }
}

fn validate(esia: &EsiaSection) -> Result<(), InvalidSetting> {
    if !esia.is_enabled() {
        return Ok(());
    }
    let secure_url = |text: &str| {
        let url: http::Uri = text.parse().ok()?;
        let host = url.host()?.trim_matches(['[', ']']);
        let is_loopback = host.rsplit('.').next() == Some("localhost")
            || host.parse::<std::net::IpAddr>().is_ok_and(|ip| ip.is_loopback());
        let scheme = url.scheme_str()?;
        (url.query().is_none() && (scheme == "https" || (scheme == "http" && is_loopback))).then_some(url)
    };
    if secure_url(&esia.url).is_none() {
        return Err(InvalidSetting::new("url", "expected https://host, or http:// on loopback"));
    }
    if esia.client_id.is_empty() {
        return Err(InvalidSetting::new("client_id", "required: the system's mnemonic in ESIA"));
    }
    if secure_url(&esia.redirect_uri).is_none_or(|url| url.path() != REDIRECT_PATH) {
        return Err(InvalidSetting::new(
            "redirect_uri",
            format!("expected https://<the pages' host>{REDIRECT_PATH}"),
        ));
    }
    if esia.generation == 2 && esia.client_certificate_hash.is_empty() {
        return Err(InvalidSetting::new("client_certificate_hash", "required for generation 2"));
    }
    if !esia.scope.split(' ').any(|scope| scope == "openid") {
        return Err(InvalidSetting::new("scope", "expected openid among its words"));
    }
    if esia.certificates.is_empty() {
        return Err(InvalidSetting::new("certificates", "required: no token is taken unchecked"));
    }
    Ok(())
}

/// Reads ESIA's certificates and returns them as DER. An error names the setting and the file.
pub fn certificates(settings: &EsiaSection) -> Result<Vec<Vec<u8>>, String> {
    let mut all = Vec::new();
    for path in &settings.certificates {
        let named = |error: String| format!("web.esia.certificates: {}: {error}", path.display());
        let bytes = okno_pki::files::read(path).map_err(|error| named(error.to_string()))?;
        let found = okno_pki::files::certificates(&bytes).map_err(|error| named(error.to_string()))?;
        all.extend(found.iter().map(|certificate| certificate.to_vec()));
    }
    Ok(all)
}

/// Returns the outbound proxy, if one is set. An error names the setting.
pub fn proxy(settings: &EsiaSection) -> Result<Option<Proxy>, String> {
    let url = Some(settings.proxy.as_str()).filter(|url| !url.is_empty());
    let file = Some(settings.proxy_credentials_file.as_path()).filter(|file| !file.as_os_str().is_empty());
    Proxy::from_settings(url, file).map_err(|error| format!("web.esia.{error}"))
}
