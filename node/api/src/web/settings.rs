//! The `[web]` settings section, which configures the browser pages.

use okno_domain::directory::Role;
use okno_settings::{InvalidSetting, at_least, between, section};
use std::{
    net::{IpAddr, SocketAddr},
    path::PathBuf,
    time::Duration,
};

section! {
    /// The browser pages for officers, kiosks, boards and applicants. The node serves them itself.
    pub struct WebSection {
        /// The address on which pages are served, e.g. "0.0.0.0:8443". If empty, this node serves no pages.
        listen: Option<SocketAddr> = None;
        /// The maximum number of browsers' connections, and at most half of the process's file descriptors. At
        /// the limit, the address with the most idle connections loses one.
        connections_max: usize = 8_192, at_least(1);
        /// The maximum number of connections from one address or IPv6 /64 network, unless it is a trusted proxy.
        /// A whole office may share one address.
        connections_per_address_max: usize = 4_096, at_least(1);
        /// A second address that serves only the pages that need no sign-in: the public site, booking, case status,
        /// ratings and public registers. Expose it to the internet instead of `listen`. It uses the same certificate.
        public_listen: Option<SocketAddr> = None;
        /// The URL at which applicants reach the public pages, directly or through a proxy, e.g.
        /// "https://status.mfc.example". Their forms are accepted from it, and receipts, tickets and
        /// text messages name it. If empty, they name the first of `addresses`.
        public_address: String = String::new();
        /// The maximum number of connections to `public_listen`, and at most an eighth of the process's file
        /// descriptors.
        public_connections_max: usize = 2_048, at_least(1);
        /// The maximum number of connections to `public_listen` from one address or IPv6 /64 network, unless it
        /// is a trusted proxy.
        public_connections_per_address_max: usize = 256, at_least(1);
        /// The PEM file with the certificate that browsers see, and its chain. A changed file is reloaded
        /// without a restart. The certificate is required unless pages are served on a loopback address.
        certificate: PathBuf = PathBuf::new();
        /// The file with the certificate's private key.
        key: PathBuf = PathBuf::new();
        /// The URLs at which browsers reach the pages of all nodes, e.g. "https://n1.okno.mfc.example". If a
        /// page's node fails, the page continues on another. Each node needs its own host name under a common
        /// domain.
        addresses: Vec<String> = Vec::new();
        /// The nodes' common domain, e.g. "okno.mfc.example", which makes a sign-in valid at all of
        /// `addresses`. Browsers send the session to every host under this domain, so use one that only the
        /// nodes have. If empty, a sign-in is valid at one host only.
        domain: String = String::new();
        /// The folder that `okno-smev addresses import` wrote, or a copy of it. The reception suggests addresses
        /// from it, and holds it in memory once a clerk has asked. If empty, addresses are only typed.
        address_register: PathBuf = PathBuf::new();
        /// A folder with the region's own recordings for hall boards, one file for each word, such as "окно.wav".
        /// Words that it lacks keep the default voice.
        board_voice: PathBuf = PathBuf::new();
        /// The folder with the manual's site, to which the staff's pages link. If empty, it is the one that the
        /// package installs.
        manual: PathBuf = PathBuf::new();
        /// The IP addresses of trusted proxies, e.g. "10.0.0.5". For a request from one of them, the
        /// browser's address is the last entry of `X-Forwarded-For` that is not a trusted proxy. That address
        /// is used for limits, failed attempts and the security log. `X-Forwarded-Host` and
        /// `X-Forwarded-Proto` give the host and scheme for cookies. All other requests have these headers ignored.
        proxies: Vec<String> = Vec::new();
        /// A person's session ends after it has been idle for this long, and always at the end of the day.
        session_idle: Duration = Duration::from_secs(3_600), between(Duration::from_secs(60), Duration::from_secs(86_400));
        /// The roles that must sign in with a second factor: any of officer, head, administrator, editor, auditor and
        /// security. If administrators need one, security officers do too.
        second_factor: Vec<String> = vec!["administrator".to_owned()];
        /// A person whose password is older than this must change it at the next sign-in, e.g. "90d". If zero,
        /// passwords do not expire. An offline office does not ask for the change.
        password_age_max: Duration = Duration::ZERO;
        /// The number of a person's last passwords that a new one must differ from. It always differs from the
        /// current one.
        password_history: usize = 0, between(0, 12);
        /// Lets a client replace a second factor with the password alone, as version 0.1 did. Whoever has a session and
        /// its password can then take the account over. The pages still ask for a code.
        replace_factor_by_password: bool = false;
        /// Accepts a reception that is posted without `acknowledged` despite serious warnings, as version 0.2.0 did. A browser
        /// still asks for the warnings that its page shows, but a warning that arises after that goes unseen.
        accept_unacknowledged: bool = false;
        /// Applies a correction of the parties that is posted without `batch` to the whole batch, as version 0.3.0 did. A clerk
        /// can still untick the box on the page.
        correct_whole_batch: bool = false;
        site: super::site::SiteSection = super::site::SiteSection::default();
        esia: super::esia::EsiaSection = super::esia::EsiaSection::default();
    }
    check = sound;
}

fn sound(web: &WebSection) -> Result<(), InvalidSetting> {
    for role in &web.second_factor {
        if Role::parse(role).is_none() {
            return Err(InvalidSetting::new(
                "second_factor",
                "expected officer, head, administrator, editor, auditor, security, director, courier, call-operator or authority",
            ));
        }
    }
    if web.proxy_addresses().len() != web.proxies.len() {
        return Err(InvalidSetting::new(
            "proxies",
            "expected IP addresses without a port or a mask, such as \"10.0.0.5\"",
        ));
    }
    if web.public_listen.is_some_and(|own| own.port() != 0 && Some(own) == web.listen) {
        return Err(InvalidSetting::new("public_listen", "expected another address than web.listen"));
    }
    let no_files = web.certificate.as_os_str().is_empty() || web.key.as_os_str().is_empty();
    if no_files && web.listen.iter().chain(&web.public_listen).any(|address| !address.ip().is_loopback()) {
        return Err(InvalidSetting::new(
            "certificate",
            "required with its key: only a loopback address serves pages without TLS",
        ));
    }
    let public =
        web.public_address.strip_prefix("https://").or_else(|| web.public_address.strip_prefix("http://"));
    if !web.public_address.is_empty() && public.is_none_or(|host| host.is_empty() || host.contains('/')) {
        return Err(InvalidSetting::new(
            "public_address",
            "expected an address without a path, such as \"https://status.mfc.example\"",
        ));
    }
    for host in web.hosts() {
        if host.is_empty() || host.contains('/') {
            return Err(InvalidSetting::new(
                "addresses",
                "expected addresses without a path, such as \"https://n1.mfc.example\"",
            ));
        }
        if !web.domain.is_empty() && host != web.domain && !host.ends_with(&format!(".{}", web.domain)) {
            return Err(InvalidSetting::new(
                "addresses",
                format!("{host} is not under the domain {}", web.domain),
            ));
        }
    }
    Ok(())
}

impl WebSection {
    /// Returns the host of each address, or an empty string for an address that is not an HTTP or HTTPS URL.
    pub fn hosts(&self) -> impl Iterator<Item = &str> {
        self.addresses.iter().map(|address| {
            let rest = address.strip_prefix("https://").or_else(|| address.strip_prefix("http://"));
            rest.and_then(|rest| rest.split(':').next()).unwrap_or_default()
        })
    }

    /// Returns the addresses at which applicants reach the pages. Receipts print the first.
    pub fn applicant_addresses(&self) -> &[String] {
        if self.public_address.is_empty() {
            &self.addresses
        } else {
            std::slice::from_ref(&self.public_address)
        }
    }

    pub fn proxy_addresses(&self) -> Vec<IpAddr> {
        self.proxies.iter().filter_map(|proxy| proxy.parse().ok()).collect()
    }

    pub fn second_factor_roles(&self) -> Vec<Role> {
        let mut roles: Vec<_> = self.second_factor.iter().filter_map(|role| Role::parse(role)).collect();
        roles.extend(roles.contains(&Role::Administrator).then_some(Role::Security));
        roles
    }
}
