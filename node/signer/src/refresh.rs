//! Downloads revocation lists from the configured addresses into a folder, from which the signer reads them. It
//! needs no key, so the package runs it as a service of its own and keeps the signer off the network.

use std::io::Write as _;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow, ensure};
use bytes::Bytes;
use http::Request;
use okno_http::{Client, Options, Proxy};
use openssl::x509::X509;

use crate::backend::authorities;
use crate::settings::{Refresh, Settings};
use crate::trust::{Crl, display_name, moment};

/// Size limit of a list. Those of large authorities have tens of megabytes.
const LIST_BYTES_MAX: usize = 128 << 20;
const DOWNLOAD_WITHIN: Duration = Duration::from_secs(300);
/// The longest pause after a failed download.
const RETRY_AFTER: Duration = Duration::from_secs(300);
/// How far an authority's clock may be ahead of ours, in seconds.
const CLOCK_SKEW: i64 = 3_600;

/// Refreshes the lists until the process ends. Returns at once if no address is configured.
pub fn forever(settings: &Settings) {
    let Some(refresh) = settings.refresh.as_ref().filter(|refresh| !refresh.addresses.is_empty()) else {
        return;
    };
    loop {
        let mut pause = Duration::from_secs(refresh.every_seconds);
        for (address, outcome) in once(settings) {
            match outcome {
                Ok(true) => tracing::info!(address, "a new revocation list is stored"),
                Ok(false) => {}
                Err(error) => {
                    tracing::warn!(address, "a revocation list is not refreshed: {error:#}");
                    pause = pause.min(RETRY_AFTER);
                }
            }
        }
        std::thread::sleep(pause);
    }
}

/// Downloads every list once. Returns each address with whether its list has changed. After an error, the stored
/// list stays in use.
pub fn once(settings: &Settings) -> Vec<(&str, Result<bool>)> {
    let Some(refresh) = &settings.refresh else { return Vec::new() };
    let trusted = authorities(settings);
    let update = |address: &str| -> Result<bool> {
        let trusted = trusted.as_ref().map_err(|error| anyhow!("{error:#}"))?;
        let (bytes, file) = (
            fetch(
                Some(refresh),
                Request::get(address).body(Default::default())?,
                DOWNLOAD_WITHIN,
                LIST_BYTES_MAX,
            )?,
            refresh.file_of(address),
        );
        let stored = std::fs::read(&file).unwrap_or_default();
        if !stored.is_empty() && bytes == stored {
            return Ok(false);
        }
        let lists = Crl::all_of(&bytes).context("the response is no revocation list (PEM or DER)")?;
        let stored = Crl::all_of(&stored).unwrap_or_default();
        lists.iter().try_for_each(|list| check(list, &stored, trusted))?;
        store(&refresh.folder, &file, &bytes).with_context(|| format!("cannot write {}", file.display()))?;
        Ok(true)
    };
    refresh.addresses.iter().map(|address| (address.as_str(), update(address))).collect()
}

/// Makes one request, with the authorities and the proxy of `[refresh]`.
pub(crate) fn fetch(
    refresh: Option<&Refresh>,
    request: Request<Bytes>,
    within: Duration,
    bytes_max: usize,
) -> Result<Vec<u8>> {
    let url = request.uri().clone();
    let tls = if url.scheme_str() == Some("https") {
        let path = refresh
            .and_then(|refresh| refresh.ca.clone())
            .unwrap_or_else(okno_pki::files::system_authorities);
        let bytes =
            okno_pki::files::read(&path).with_context(|| format!("cannot read {}", path.display()))?;
        let roots =
            okno_pki::files::certificates(&bytes).map_err(|error| anyhow!("{}: {error}", path.display()))?;
        Some(okno_http::tls_config(roots, None)?)
    } else {
        None
    };
    let proxy = refresh
        .map_or(Ok(None), |refresh| {
            Proxy::from_settings(refresh.proxy.as_deref(), refresh.proxy_credentials_file.as_deref())
        })
        .map_err(|error| anyhow!("refresh.{error}"))?;
    let client =
        Client::new(&url, Options { tls, proxy, ..Options::default() }).map_err(|error| anyhow!(error))?;

    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let response = runtime.block_on(client.fetch(request.map(Into::into), within, bytes_max))?;
    // A redirect is not followed, because only the configured addresses may be contacted.
    ensure!(response.status().is_success(), "the server answers {}", response.status());
    Ok(response.body().to_vec())
}

/// Checks that a downloaded list may replace the stored ones. Lists usually travel over plain HTTP, so a forged or
/// replayed one must not displace a good one. The list of an intermediate authority that is not among `trusted`
/// is verified only when a signature brings that authority's certificate.
fn check(list: &Crl, stored: &[Crl], trusted: &[X509]) -> Result<()> {
    let issuer = &list.issuer;
    if !trusted.iter().any(|authority| list.is_of(authority)) {
        let is_known = trusted.iter().any(|authority| display_name(authority.subject_name()) == *issuer);
        ensure!(!is_known, "the list is not signed by the trusted authority {issuer}");
        let is_expected = stored.is_empty() || stored.iter().any(|old| old.issuer == *issuer);
        ensure!(is_expected, "the list is now of {issuer}, which is not a trusted authority");
    }
    ensure!(
        list.from <= jiff::Timestamp::now().as_second() + CLOCK_SKEW,
        "the list is dated {}",
        moment(list.from)
    );
    let is_replayed =
        stored.iter().any(|old| (&old.issuer, old.whole) == (issuer, list.whole) && old.from > list.from);
    ensure!(!is_replayed, "the list of {} is older than the stored one", moment(list.from));
    Ok(())
}

/// Replaces a file atomically, so that the signer never reads half a list.
fn store(folder: &Path, file: &Path, bytes: &[u8]) -> std::io::Result<()> {
    std::fs::create_dir_all(folder)?;
    let partial = folder.join(format!(".download-{}", std::process::id()));
    let mut out = std::fs::File::create(&partial)?;
    // Lists are public, and another user may have started the download.
    out.set_permissions(std::fs::Permissions::from_mode(0o644))?;
    out.write_all(bytes)?;
    out.sync_all()?;
    std::fs::rename(partial, file)
}
