//! Carries the audit trail to a standby. It follows the backups, and in a switchover the closed nodes hand over the rest.

use crate::backup::{
    BackupError, NoObserver, Phase,
    crypt::{Identities, PLAIN, Recipients},
    manifest::FileEntry,
    objects::{Progress, StoredForms, fetch, store},
    restore::TRAIL,
    target::{Folder, Record, Work, make_folder, names, remove, rename_durably},
};
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet},
    fs::File,
    path::{Path, PathBuf},
};

/// Files of the trail by their names, each with the name of its recipient set. They only grow, so sizes tell them apart.
type Files = BTreeMap<String, (String, FileEntry)>;

/// The part of the trail that the newest backup lacks.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct HandedOver {
    pub fence: u64,
    /// The nodes that have added their files.
    pub nodes: BTreeSet<u64>,
    files: Files,
}

impl Record for HandedOver {
    const FILE: &'static str = "trail.json";
}

/// Returns the longest version of each file on the target, and all their stored forms.
fn stored(folder: &Folder, handed: &HandedOver) -> Result<(Files, StoredForms), BackupError> {
    let (mut files, mut forms) = (Files::new(), StoredForms::on(folder)?);
    if let Some(newest) = folder.newest()? {
        files.extend(
            newest
                .trail()
                .map(|(name, file)| (name.to_owned(), (newest.recipients_name.clone(), file.clone()))),
        );
    }
    for (name, (set, file)) in handed
        .files
        .iter()
        .filter(|(name, (set, file))| file.is_valid() && **name == file.name && is_set(set))
    {
        forms.note(set, file);
        if files.get(name).is_none_or(|(_, known)| known.size < file.size) {
            files.insert(name.clone(), (set.clone(), file.clone()));
        }
    }
    Ok((files, forms))
}

fn is_set(name: &str) -> bool {
    name.bytes().all(|letter| letter.is_ascii_alphanumeric())
}

/// Stores those of a closed node's `files` that are longer than the target's.
pub fn hand_over(
    folder: &Folder,
    (fence, node): (u64, u64),
    recipients: &Recipients,
    files: &[(String, PathBuf)],
) -> Result<(), BackupError> {
    let lock = folder.lock_exclusive(Work::Trail, &format!("node {node}"))?;
    let handed = match folder.record::<HandedOver>() {
        // The new record lacks the nodes that came before, so the trail does not count as carried over.
        Err(BackupError::Damaged { .. }) => None,
        read => read?.filter(|handed| handed.fence == fence),
    };
    let mut handed = handed.unwrap_or(HandedOver { fence, ..HandedOver::default() });
    let (known, forms) = stored(folder, &handed)?;
    let observer = lock.renewing(&NoObserver);
    let mut progress = Progress::new(&observer, 0, Phase::Store);
    for (name, path) in files {
        let size = path.metadata().map_err(BackupError::io(path))?.len();
        if known.get(name).is_none_or(|(_, file)| file.size < size) {
            let (file, _) = store(folder, &lock, recipients, &forms, (name, path), &mut progress)?;
            handed.files.insert(name.clone(), (recipients.name(), file));
        }
    }
    handed.nodes.insert(node);
    lock.confirm()?;
    folder.put_record(&handed)
}

/// Makes the trail in a member's data directory equal to the target's. `fence` is the number of the fence in force.
pub(super) fn follow(
    data: &Path,
    folder: &Folder,
    identities: &Identities,
    fence: Option<u64>,
) -> Result<(), BackupError> {
    let handed = if fence.is_some() { folder.record::<HandedOver>()? } else { None };
    let handed = handed.filter(|handed| Some(handed.fence) == fence);
    let (files, forms) = stored(folder, &handed.unwrap_or_default())?;
    let (trail, temporary) = (data.join(TRAIL), data.join("trail.new"));
    make_folder(&trail)?;
    for (name, (set, file)) in &files {
        if !trail.join(name).metadata().is_ok_and(|found| found.len() == file.size) {
            remove(&temporary)?;
            fetch(
                folder,
                (set != PLAIN).then_some(identities),
                set,
                file,
                &forms,
                Some(&temporary),
                &mut Progress::new(&NoObserver, 0, Phase::Read),
            )?;
            File::open(&temporary).and_then(|file| file.sync_all()).map_err(BackupError::io(&temporary))?;
            rename_durably(&temporary, &trail.join(name))?;
        }
    }
    names(&trail)?
        .iter()
        .filter(|name| !files.contains_key(*name))
        .try_for_each(|name| remove(&trail.join(name)))
}
