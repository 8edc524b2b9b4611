//! Provides the certificates and revocation lists of a deployment, and issues those that are missing or due.

use super::{
    Plan, Report, expiry, pages,
    state::{self, CLUSTER_ID, State},
};
use anyhow::{Context as _, Result, bail, ensure};
use okno_ops::certificates::{Folder, Side, Wanted};
use okno_pki::now;
use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
    time::Duration,
};

const DAY: u64 = 24 * 3_600;
/// The validity period of certificates and revocation lists. The playbooks push a revocation to the nodes at once, so
/// a shorter list would add only the risk of a lockout.
const VALID: Duration = Duration::from_secs(365 * DAY);
/// A renewal replaces the revocation lists when they have less time left than this.
const LISTS_DUE: u64 = 335 * DAY;

pub struct Issuer {
    folder: Folder,
    /// The path of `folder`.
    pub authorities: PathBuf,
    pages: PathBuf,
    /// Certificates that expire before this time, in Unix seconds, are renewed.
    until: i64,
    provided: BTreeSet<String>,
    issued: Vec<String>,
    notes: Vec<String>,
    warnings: Vec<String>,
    /// The paths of the files that the previous run rendered.
    rendered: BTreeSet<String>,
}

impl Issuer {
    /// Opens the authorities, or creates them for a new deployment.
    pub fn open(plan: &Plan, state: &State, renew: Option<Duration>) -> Result<Self> {
        let name = &plan.topology.name;
        let mut notes = Vec::new();
        let authorities = match &plan.topology.authorities {
            Some(path) => plan.source.resolve(path),
            None => state.root.join("certificates"),
        };
        if !authorities.exists() {
            if state.root.join(CLUSTER_ID).exists() {
                bail!(
                    "{} is missing, and the hosts would not trust new authorities: restore it from your copy",
                    authorities.display()
                );
            }
            create(&authorities, name)?;
            notes.push(format!("keep a copy of {} off the nodes: it holds every key", state.root.display()));
        }
        let mut folder = Folder::open(&authorities)?;
        if folder.cluster() != name {
            bail!(
                "{} belongs to the cluster {}, and the topology names {name}: correct `name`, or give a new cluster \
                 another --dir",
                authorities.display(),
                folder.cluster()
            );
        }
        let (mut issued, mut warnings, rendered) = (Vec::new(), Vec::new(), super::tree::read(&plan.dir)?);
        // An older copy of the folder must not undo what the hosts have been told.
        for side in Side::BOTH {
            let published = rendered
                .iter()
                .find(|(path, _)| path.ends_with(&format!("/etc/okno/tls/{}.crl", side.name())));
            let Some((_, list)) = published else { continue };
            let (holders, unknown) = folder.revoke_listed(side, &String::from_utf8_lossy(list))?;
            let older = format!("{} is older than the rendered files", authorities.display());
            warnings.extend(
                holders.iter().map(|holder| format!("{older}: a certificate of {holder} was revoked again")),
            );
            let is_same_authority = rendered
                .values()
                .any(|content| folder.certificate(side).is_ok_and(|own| own.as_bytes() == content));
            ensure!(
                unknown == 0 || !is_same_authority,
                "{older}: it does not know {unknown} revoked certificates, which would work again. Put a newer copy back, or \
                 replace the authority (docs/operator/certificates.md)"
            );
        }
        let is_due = |side: &Side| {
            let ends = folder.list(*side).ok().and_then(|list| expiry::list_ends(list.as_bytes()));
            ends.is_none_or(|ends| ends < now().saturating_add_unsigned(LISTS_DUE))
        };
        if renew.is_some() && Side::BOTH.iter().any(is_due) || folder.has_unpublished() {
            folder.write_lists(VALID)?;
            issued.push("revocation lists".to_owned());
        }
        let until = renew.map_or(0, |within| now().saturating_add_unsigned(within.as_secs()));
        let pages = state.root.join("pages");
        Ok(Self {
            folder,
            authorities,
            pages,
            until,
            provided: BTreeSet::new(),
            issued,
            notes,
            warnings,
            rendered: rendered.into_keys().collect(),
        })
    }

    pub fn ca(&self, side: Side) -> Result<String> {
        self.folder.certificate(side)
    }

    pub fn list(&self, side: Side) -> Result<String> {
        self.folder.list(side)
    }

    /// Returns a node's certificates with their keys: the one for its clients, and the one for its peers.
    pub fn node(&mut self, id: u64, host: &str) -> Result<[String; 2]> {
        let pairs = self.provide(&format!("peer/{id}"), &[host.to_owned()], None)?;
        pairs.try_into().ok().context("a node has two certificates")
    }

    /// Returns a client certificate with its key. `node` is the node that runs it, if it is a connector.
    pub fn caller(&mut self, holder: &str, node: Option<u64>) -> Result<String> {
        Ok(self.provide(holder, &[], node)?.concat())
    }

    fn provide(&mut self, holder: &str, hosts: &[String], node: Option<u64>) -> Result<Vec<String>> {
        let valid = valid_under(&self.ca(Side::Clients)?);
        let provided = self.folder.provide(&Wanted { holder, hosts, node, valid, until: self.until })?;
        if provided.issued {
            self.issued
                .push(node.map_or_else(|| holder.to_owned(), |node| format!("{holder} of node {node}")));
        }
        self.provided.insert(holder.to_owned());
        Ok(provided.pairs)
    }

    /// Returns a certificate for browsers with its key. `owner` names it in the state.
    pub fn pages(&mut self, owner: &str, names: &[String]) -> Result<String> {
        let path = self.pages.join(format!("{owner}-with-key.pem"));
        if !self.pages.exists() {
            let ca = self.pages.join("ca.pem");
            self.notes
                .push(format!("browsers must trust {}, until you name your own certificates", ca.display()));
        }
        if let Some(pair) = state::read(&path)?.filter(|pair| pages::is_current(pair, names, self.until)) {
            return Ok(pair);
        }
        let authority = pages::authority(&self.pages, self.folder.cluster())?;
        let pair =
            pages::issue(&authority, self.folder.cluster(), names, valid_under(authority.certificate()))?;
        state::write(&path, &pair)?;
        self.issued.push(format!("pages of {owner}"));
        Ok(pair)
    }

    /// Returns the authority of the certificates from [`Self::pages`].
    pub fn pages_ca(&self) -> Result<String> {
        Ok(pages::authority(&self.pages, self.folder.cluster())?.certificate().to_owned())
    }

    /// Reports what was issued, and the holders that have left the topology with valid certificates.
    pub fn finish(self, report: &mut Report) {
        let valid = self.folder.issued().iter().filter(|entry| entry.revoked.is_none() && entry.ends > now());
        let left: BTreeSet<&str> = valid
            .map(|entry| entry.holder.as_str())
            // Other holders may have got their certificates from `okno certificates`.
            .filter(|holder| {
                ["peer/", "office/", "admin/"].iter().any(|kind| holder.starts_with(kind))
                    || self.rendered.contains(&super::settings::caller_path(holder))
            })
            .filter(|holder| !self.provided.contains(*holder))
            .collect();
        report.warnings.extend(left.into_iter().map(|holder| {
            format!(
                "{holder} is not in the topology, but its certificates are valid. replace.yml revokes those of a node \
                 that it replaces; otherwise run `okno certificates --dir {} revoke {holder}`",
                self.authorities.display()
            )
        }));
        report.warnings.extend(self.warnings);
        report.issued = self.issued;
        report.notes.extend(self.notes);
    }
}

/// Creates the authorities under another name first, so that an interrupted run leaves no half of them.
fn create(path: &Path, cluster: &str) -> Result<()> {
    let unfinished = path.with_extension("new");
    if unfinished.exists() {
        fs::remove_dir_all(&unfinished).with_context(|| unfinished.display().to_string())?;
    }
    Folder::create(&unfinished, cluster)?;
    Folder::open(&unfinished)?.write_lists(VALID)?;
    fs::rename(&unfinished, path).with_context(|| path.display().to_string())
}

/// Returns the validity period of a new certificate. It never outlasts its authority, so the nodes' alarms about
/// their certificates also announce the authority's end.
fn valid_under(authority: &str) -> Duration {
    let ends = expiry::certificate_ends(authority.as_bytes()).unwrap_or(i64::MAX);
    let left = u64::try_from(ends.saturating_sub(now())).unwrap_or_default();
    VALID.min(Duration::from_secs(left.max(DAY)))
}
