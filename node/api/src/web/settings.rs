//! The section `[web]`: the pages that people at a centre work with.

use okno_domain::directory::Role;
use okno_settings::{Wrong, between, section};
use std::{
    net::{IpAddr, SocketAddr},
    path::PathBuf,
    time::Duration,
};

section! {
    /// Pages for browsers: officers, kiosks, boards, applicants. The node serves them itself.
    pub struct WebSection {
        /// Where they are served, e.g. "0.0.0.0:8443". Empty: this node serves none.
        listen: Option<SocketAddr> = None;
        /// The certificate that browsers see, with its chain, PEM; a change is taken over without a restart. Only on a loopback
        /// address may pages be served without one.
        certificate: PathBuf = PathBuf::new();
        /// Its key.
        key: PathBuf = PathBuf::new();
        /// Addresses of the pages of all nodes as browsers reach them, e.g. "https://n1.okno.mfc.example": a page whose node dies goes
        /// on at another one. Each node has a host name of its own under a common domain.
        addresses: Vec<String> = Vec::new();
        /// The common domain, e.g. "okno.mfc.example": a sign-in counts at each of these addresses. Every host under it is sent the
        /// sessions: use one that only the nodes have. Empty: at one host only.
        domain: String = String::new();
        /// Addresses of trusted proxies, e.g. "10.0.0.5". Of a request from one, the last entry of `X-Forwarded-For` that is no such proxy
        /// counts as the browser's address: for limits, tries and the security log. Anybody else's header is ignored.
        proxies: Vec<String> = Vec::new();
        /// A person's session ends after this time without use, and with the day.
        session_idle: Duration = Duration::from_secs(3_600), between(Duration::from_secs(60), Duration::from_secs(86_400));
        /// Roles that must sign in with a second factor: officer, head, administrator, auditor.
        second_factor: Vec<String> = vec!["administrator".to_owned()];
        esia: crate::features::accounts::esia::settings::EsiaSection = crate::features::accounts::esia::settings::EsiaSection::default();
    }
    check = sound;
}

fn sound(web: &WebSection) -> Result<(), Wrong> {
    for role in &web.second_factor {
        if Role::parse(role).is_none() {
            return Err(Wrong::new("second_factor", "expected officer, head, administrator or auditor"));
        }
    }
    if web.proxy_addresses().len() != web.proxies.len() {
        return Err(Wrong::new(
            "proxies",
            "expected IP addresses without a port or a mask, such as \"10.0.0.5\"",
        ));
    }
    let no_files = web.certificate.as_os_str().is_empty() || web.key.as_os_str().is_empty();
    if no_files && web.listen.is_some_and(|address| !address.ip().is_loopback()) {
        return Err(Wrong::new(
            "certificate",
            "required with its key: only a loopback address serves pages without TLS",
        ));
    }
    for host in web.hosts() {
        if host.is_empty() || host.contains('/') {
            return Err(Wrong::new(
                "addresses",
                "expected addresses without a path, such as \"https://n1.mfc.example\"",
            ));
        }
        if !web.domain.is_empty() && host != web.domain && !host.ends_with(&format!(".{}", web.domain)) {
            return Err(Wrong::new("addresses", format!("{host} is not under the domain {}", web.domain)));
        }
    }
    Ok(())
}

impl WebSection {
    /// The host of each address; empty if the address is none.
    pub fn hosts(&self) -> impl Iterator<Item = &str> {
        self.addresses.iter().map(|address| {
            let rest = address.strip_prefix("https://").or_else(|| address.strip_prefix("http://"));
            rest.and_then(|rest| rest.split(':').next()).unwrap_or_default()
        })
    }

    pub fn proxy_addresses(&self) -> Vec<IpAddr> {
        self.proxies.iter().filter_map(|proxy| proxy.parse().ok()).collect()
    }

    pub fn second_factor_roles(&self) -> Vec<Role> {
        self.second_factor.iter().filter_map(|role| Role::parse(role)).collect()
    }
}
