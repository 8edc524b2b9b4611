//! The section `[web.esia]`: signing in through ESIA.

use okno_settings::{Wrong, between, section};
use std::{path::PathBuf, time::Duration};

/// Where ESIA sends the browser back to, at any node.
pub const BACK: &str = "/esia/back";

section! {
    /// Officers sign in through ESIA, beside their password (docs/operator/esia.md). It needs a signer.
    pub struct EsiaSection {
        /// ESIA's address, e.g. "https://esia.gosuslugi.ru"; plain HTTP only on loopback. Empty: no such sign-in.
        url: String = String::new();
        /// The mnemonic under which the region's system is registered there.
        client_id: String = String::new();
        /// The registered address to come back to: that of the pages with "/esia/back".
        redirect_uri: String = String::new();
        /// Of the protocol, as the registration says. 2: /aas/oauth2/v2/ac and v3/te; 1: the older /aas/oauth2/ac and te.
        generation: u32 = 2, between(1, 2);
        /// For generation 2: the hash of our certificate as ESIA knows it (`cpverify -mk FILE -alg GR3411_2012_256`).
        client_certificate_hash: String = String::new();
        /// The signer's name of the key that is registered there.
        key: String = "system".to_owned();
        /// What is asked for. Only "openid" is needed.
        scope: String = "openid".to_owned();
        /// ESIA's own certificates, PEM or DER: only their tokens count. Name the next one before ESIA changes to it. They are read
        /// at every sign-in.
        certificates: Vec<PathBuf> = Vec::new();
        /// What tokens must name as their issuer.
        issuer: String = "http://esia.gosuslugi.ru/".to_owned();
        /// Authorities for the TLS of `url`, PEM.
        ca: PathBuf = PathBuf::from("/etc/ssl/certs/ca-certificates.crt");
        /// How long ESIA may take to connect, and again to answer.
        timeout: Duration = Duration::from_secs(4), between(Duration::from_millis(100), Duration::from_secs(30));
        /// Take ESIA's word for the second factor. If not, whoever has or needs one signs in with the password.
        counts_as_second_factor: bool = false;
    }
    check = sound;
}

impl EsiaSection {
    pub fn is_on(&self) -> bool {
        !self.url.is_empty()
    }
}

fn sound(esia: &EsiaSection) -> Result<(), Wrong> {
    if !esia.is_on() {
        return Ok(());
    }
    let guarded = |text: &str| {
        let url: http::Uri = text.parse().ok()?;
        let host = url.host()?.trim_matches(['[', ']']);
        let near = host.rsplit('.').next() == Some("localhost")
            || host.parse::<std::net::IpAddr>().is_ok_and(|ip| ip.is_loopback());
        let scheme = url.scheme_str()?;
        (url.query().is_none() && (scheme == "https" || (scheme == "http" && near))).then_some(url)
    };
    if guarded(&esia.url).is_none() {
        return Err(Wrong::new("url", "expected https://host, or http:// on loopback"));
    }
    if esia.client_id.is_empty() {
        return Err(Wrong::new("client_id", "required: the system's mnemonic in ESIA"));
    }
    if guarded(&esia.redirect_uri).is_none_or(|url| url.path() != BACK) {
        return Err(Wrong::new("redirect_uri", format!("expected https://<the pages' host>{BACK}")));
    }
    if esia.generation == 2 && esia.client_certificate_hash.is_empty() {
        return Err(Wrong::new("client_certificate_hash", "required for generation 2"));
    }
    if !esia.scope.split(' ').any(|scope| scope == "openid") {
        return Err(Wrong::new("scope", "expected openid among its words"));
    }
    if esia.certificates.is_empty() {
        return Err(Wrong::new("certificates", "required: no token is taken unchecked"));
    }
    Ok(())
}
