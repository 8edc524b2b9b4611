//! Lists when the rendered certificates and revocation lists expire.

use super::{Plan, inputs::Files};
use okno_pki::{RevocationList, Validity, files, now};
use serde::Serialize;
use std::{collections::BTreeSet, path::Path};

const DAY: i64 = 24 * 3_600;
const NOTICE: i64 = 30 * DAY;
/// Replacing an authority takes work on every device, so it is announced earlier.
const AUTHORITY_NOTICE: i64 = 180 * DAY;

#[derive(Debug, Serialize)]
pub struct Expiry {
    /// The first rendered file that holds it.
    pub what: String,
    /// The time of expiry, in Unix seconds.
    pub ends: i64,
    /// True if the operator must act now.
    pub soon: bool,
    pub remedy: &'static str,
}

/// Returns each distinct certificate and list among the rendered files, earliest first.
pub(super) fn of(plan: &Plan, rendered: &Files) -> Vec<Expiry> {
    let is_supplied = |content: &[u8]| {
        plan.inputs.pages.iter().chain(plan.inputs.offices.values()).any(|pair| pair.as_bytes() == content)
    };
    let renew = "run `oknoctl deploy renew` and renew.yml";
    let (mut found, mut seen) = (Vec::new(), BTreeSet::new());
    for (path, content) in rendered {
        let is_own =
            ["/tls/", "/haproxy/"].iter().any(|part| path.contains(part)) || path.starts_with("callers/");
        if !is_own || !seen.insert(content) {
            continue;
        }
        let (ends, notice, remedy) = if path.ends_with(".crl") {
            (list_ends(content), NOTICE, renew)
        } else if path.ends_with("ca.pem") {
            (
                certificate_ends(content),
                AUTHORITY_NOTICE,
                "replace the authority (docs/operator/certificates.md)",
            )
        } else if is_supplied(content) {
            (
                certificate_ends(content),
                NOTICE,
                "get a new one, then run `oknoctl deploy renew` and renew.yml",
            )
        } else {
            (certificate_ends(content), NOTICE, renew)
        };
        found.extend(ends.map(|ends| Expiry {
            what: path.clone(),
            ends,
            soon: ends - now() < notice,
            remedy,
        }));
    }
    found.sort_by_key(|expiry| expiry.ends);
    found
}

/// Returns the time at which the first certificate of a file expires, in Unix seconds.
pub(super) fn certificate_ends(content: &[u8]) -> Option<i64> {
    Some(Validity::of(files::certificates(content).ok()?.first()?)?.ends)
}

/// Returns the time at which the first revocation list of a file expires, in Unix seconds.
pub(super) fn list_ends(content: &[u8]) -> Option<i64> {
    let lists = files::revocation_lists(content).ok()?;
    Some(RevocationList::read(Path::new(""), lists.first()?, &[]).ok()?.ends())
}
