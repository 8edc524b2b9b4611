//! A made-up region for the tests: an authority, a node's key, and a journal with its checkpoints.

use okno_pki::{Authority, CertificateSpec, Usage, files};
use okno_proof::{
    Anchors, Base64, Checkpoint, Entry, EventText, Hash, History, Leaf, Signed, SigningKey, Subject, Time,
    tree::Tree,
};
use std::time::Duration;

pub const CASE: &str = "case/0";
pub const NODE: &str = "okno://region/peer/1";
/// The number of rows that each checkpoint covers.
const ROWS: usize = 7;
const DAY: Duration = Duration::from_secs(86_400);

pub fn now() -> Time {
    Time(okno_pki::now() * 1_000)
}

pub fn anchors(pem: &str) -> Anchors {
    Anchors::new(files::certificates(pem.as_bytes()).expect("PEM")).expect("certificates")
}

pub fn authority() -> Authority {
    Authority::create("Okno", "Clients", 10 * DAY).expect("an authority")
}

/// Returns a new key and its certificate in PEM.
pub fn issue(authority: &Authority, usage: Usage, uri: &str) -> (SigningKey, String) {
    let spec = CertificateSpec { organisation: "Okno", name: "holder", usage, uri, hosts: &[], valid: DAY };
    let issued = authority.issue(&spec).expect("a certificate");
    let chain = files::certificates(issued.certificate.as_bytes()).expect("PEM");
    let key = files::key(issued.key.as_bytes()).expect("PEM");
    (SigningKey::new(chain, &key).expect("a pair"), issued.certificate)
}

fn events(index: u64) -> Vec<u8> {
    format!("events of row {index}").into_bytes()
}

pub struct Region {
    pub authority: Authority,
    pub key: SigningKey,
    pub certificate: String,
    pub rows: Vec<Leaf>,
    pub checkpoints: Vec<Signed>,
}

impl Region {
    /// Creates a journal of 21 rows, in which three cases take turns.
    pub fn new() -> Self {
        let authority = authority();
        let (key, certificate) = issue(&authority, Usage::Server, NODE);
        let row = |index: u64| Leaf {
            index,
            previous: Some(index.saturating_sub(3)),
            time: Time(1_800_000_000_000 + index as i64),
            recorded: Time(1_800_000_000_500 + index as i64),
            entity: format!("case/{}", index % 3),
            principal: "operator/anna".into(),
            workstation: "w1".into(),
            events_sha256: Hash::of(&events(index)),
            chain: Hash::of(&index.to_be_bytes()),
        };
        let rows = (1..=21).map(row).collect();
        let mut region = Self { authority, key, certificate, rows, checkpoints: Vec::new() };
        region.sign_after(0, 1);
        region
    }

    pub fn anchors(&self) -> Anchors {
        anchors(self.authority.certificate())
    }

    fn tree(&self, checkpoint: usize) -> Tree {
        Tree::new(self.rows[checkpoint * ROWS..][..ROWS].iter().map(Leaf::hash).collect())
    }

    /// Replaces all checkpoints after the first `kept`.
    pub fn sign_after(&mut self, kept: usize, generation: u64) {
        self.checkpoints.truncate(kept);
        for at in kept..self.rows.len() / ROWS {
            let checkpoint = Checkpoint {
                number: at as u64 + 1,
                previous: self.checkpoints.last().map(Signed::hash),
                cluster: "cluster".into(),
                generation,
                signed_at: now(),
                first: (at * ROWS + 1) as u64,
                last: (at * ROWS + ROWS) as u64,
                root: self.tree(at).root(),
                restored_after: Vec::new(),
                security_logs: Vec::new(),
            };
            self.checkpoints.push(self.key.sign(&checkpoint).expect("a valid key"));
        }
    }

    pub fn entry(&self, index: u64) -> Entry {
        let at = index as usize - 1;
        let text = EventText { kind: "stepped".into(), text: format!("Шаг {index}"), details: [].into() };
        Entry {
            row: self.rows[at].clone(),
            events: vec![text],
            stored: Some(Base64(events(index))),
            path: self.tree(at / ROWS).path(at % ROWS).expect("a row"),
        }
    }

    /// Signs these entries as a page of the history of [`CASE`].
    pub fn page(&self, entries: Vec<Entry>, key: &SigningKey) -> History {
        let covering = |entry: &Entry| self.checkpoints[(entry.row.index as usize - 1) / ROWS].clone();
        let mut checkpoints: Vec<Signed> = entries.iter().map(covering).collect();
        checkpoints.dedup();
        let subject =
            Subject { cluster: "cluster".into(), entity: CASE.into(), number: "1".into(), last: 21 };
        History::page(subject, entries, checkpoints, key, now()).expect("a valid key")
    }

    /// Exports the history of [`CASE`] in two pages.
    pub fn history(&self) -> History {
        let page = |indexes: &[u64]| self.page(indexes.iter().map(|at| self.entry(*at)).collect(), &self.key);
        let mut history = page(&[3, 6, 9]);
        history.append(page(&[12, 15, 18, 21]));
        history
    }
}
