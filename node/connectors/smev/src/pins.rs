//! The certificates by which SMEV signs. They are read again while the connector runs, because SMEV replaces its
//! certificate every year.

use crate::{settings, xml};
use anyhow::{Context as _, Result, ensure};
use base64::{Engine as _, prelude::BASE64_STANDARD};
use okno_pki::{Validity, format_time, serial_of};
use rustls::pki_types::CertificateDer;
use std::{
    collections::BTreeMap,
    path::PathBuf,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

/// How long before a certificate expires the warning begins, in seconds.
const EXPIRY_WARNING: i64 = 30 * 86_400;
/// How long an unknown certificate is reported after it was last seen. The hourly recheck sees it again while
/// a message with it is parked.
const UNKNOWN_FOR: Duration = Duration::from_secs(2 * 3_600);
/// Limit on the unknown certificates that are remembered.
const UNKNOWN_MAX: usize = 4;
/// The most characters of a subject that a problem quotes.
const SUBJECT_MAX: usize = 80;

#[derive(Default)]
pub struct Pins {
    paths: Vec<PathBuf>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// The pinned certificates, in DER.
    pinned: Arc<Vec<Vec<u8>>>,
    /// The certificates of trusted authorities that have signed for SMEV without being pinned.
    unknown: BTreeMap<Vec<u8>, Instant>,
}

/// Reads the certificates in these files and folders. Hidden files are skipped, so that a copy can be renamed into
/// place.
pub(crate) fn read(paths: &[PathBuf]) -> Result<Vec<Vec<u8>>> {
    let mut files = Vec::new();
    for path in paths {
        if !path.is_dir() {
            files.push(path.clone());
            continue;
        }
        for entry in std::fs::read_dir(path).with_context(|| path.display().to_string())? {
            let entry = entry?;
            if entry.path().is_file() && !entry.file_name().as_encoded_bytes().starts_with(b".") {
                files.push(entry.path());
            }
        }
    }
    files.sort();
    let mut pinned = Vec::new();
    for file in files {
        pinned.extend(settings::certificates(&file)?.iter().map(|certificate| certificate.to_vec()));
    }
    ensure!(
        !pinned.is_empty(),
        "smev.certificates: expected the files of the certificates by which SMEV signs"
    );
    Ok(pinned)
}

impl Pins {
    pub fn open(paths: &[PathBuf]) -> Result<Self> {
        let state = State { pinned: Arc::new(read(paths)?), unknown: BTreeMap::new() };
        Ok(Self { paths: paths.to_vec(), state: Mutex::new(state) })
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn current(&self) -> Arc<Vec<Vec<u8>>> {
        self.state().pinned.clone()
    }

    /// Remembers a certificate for the alarm, and logs it the first time, so that an operator can compare it with
    /// the one that SMEV publishes.
    pub fn note_unknown(&self, certificate: &[u8]) {
        let unknown = &mut self.state().unknown;
        if (unknown.len() < UNKNOWN_MAX || unknown.contains_key(certificate))
            && unknown.insert(certificate.to_vec(), Instant::now()).is_none()
        {
            let der = BASE64_STANDARD.encode(certificate);
            tracing::warn!(certificate = %der, "a message is signed with a certificate that is not in smev.certificates");
        }
    }

    /// Stops reporting an unknown certificate, after an operator has dropped its message.
    pub fn forget_unknown(&self, certificate: &[u8]) {
        self.state().unknown.remove(certificate);
    }

    /// Reads the files again, and returns what an operator must fix at the time `now`, in Unix seconds. If a file is
    /// broken, the earlier certificates stay in use.
    pub fn refresh(&self, now: i64) -> Vec<String> {
        let (fresh, mut problems) = (read(&self.paths), Vec::new());
        let mut state = self.state();
        match fresh {
            Ok(pinned) => state.pinned = Arc::new(pinned),
            Err(error) => problems.push(format!("the changed smev.certificates are not in use: {error:#}")),
        }
        let pinned = state.pinned.clone();
        state
            .unknown
            .retain(|certificate, seen| !pinned.contains(certificate) && seen.elapsed() < UNKNOWN_FOR);
        problems.extend(state.unknown.keys().map(|certificate| {
            let certificate = CertificateDer::from(certificate.as_slice());
            format!(
                "answers wait: they are signed with an unknown certificate; if it is SMEV's, add it to \
                 smev.certificates (serial {}, {})",
                serial_of(&certificate),
                xml::one_line(&okno_pki::name_of(&certificate), SUBJECT_MAX)
            )
        }));
        let periods: Vec<Validity> = pinned
            .iter()
            .filter_map(|certificate| Validity::of(&CertificateDer::from(certificate.as_slice())))
            .collect();
        problems.extend(expiry_problem(&periods, now));
        problems
    }
}

/// Warns if all certificates have expired, or if one expires soon and no newer one outlasts the warning period.
fn expiry_problem(periods: &[Validity], now: i64) -> Option<String> {
    let last = periods.iter().map(|period| period.ends).max()?;
    if last < now {
        return Some(format!(
            "SMEV's certificate expired on {}; add the next one to smev.certificates",
            format_time(last)
        ));
    }
    let horizon = now + EXPIRY_WARNING;
    let is_replaced =
        |old: &Validity| periods.iter().any(|new| new.begins > old.begins && new.ends >= horizon);
    let ending =
        periods.iter().filter(|period| (now..horizon).contains(&period.ends) && !is_replaced(period));
    let ends = ending.map(|period| period.ends).min()?;
    Some(format!(
        "SMEV's certificate expires on {}; add the next one to smev.certificates",
        format_time(ends)
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_warning_lasts_until_a_successor_is_pinned() {
        let problem = |days: &[(i64, i64)]| {
            let periods: Vec<Validity> = days
                .iter()
                .map(|(begins, ends)| Validity { begins: begins * 86_400, ends: ends * 86_400 })
                .collect();
            expiry_problem(&periods, 400 * 86_400).unwrap_or_default()
        };
        assert_eq!(problem(&[(0, 365), (100, 431)]), "");
        assert!(problem(&[(64, 429)]).contains("expires on 1971-03-06"));
        assert!(
            problem(&[(64, 429), (0, 4_000)]).contains("expires"),
            "an older certificate is no successor"
        );
        assert_eq!(problem(&[(64, 429), (410, 775)]), "");
        assert!(problem(&[(0, 365)]).contains("expired on 1971-01-01"));
    }

    #[test]
    fn an_unknown_certificate_is_reported_until_its_file_appears() {
        let folder = tempfile::tempdir().unwrap();
        let sample = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("tests/samples/cert256.pem");
        let known = read(std::slice::from_ref(&sample)).unwrap().remove(0);
        let now = Validity::of(&CertificateDer::from(known.as_slice())).unwrap().begins;
        let state = State { pinned: Arc::default(), unknown: BTreeMap::new() };
        let pins = Pins { paths: vec![folder.path().to_owned()], state: Mutex::new(state) };
        pins.note_unknown(&known);
        assert!(pins.refresh(now).iter().any(|problem| problem.contains("unknown certificate")));

        std::fs::copy(sample, folder.path().join("next.pem")).unwrap();
        assert_eq!(pins.refresh(now), Vec::<String>::new());
        std::fs::write(folder.path().join("broken.pem"), "half a file").unwrap();
        assert!(pins.refresh(now)[0].contains("broken.pem"));
        assert_eq!(*pins.current(), [known]);
    }
}
