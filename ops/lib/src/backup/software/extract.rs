//! Writes the software of a backup to an empty directory. Nothing is installed or overwritten.
//!
//! ```text
//! programs/okno …     Okno's programs
//! okno.toml           the effective settings of the node that took the backup
//! left-out.txt        the secrets and unreadable files that the backup lacks
//! files/etc/okno/…    every other file, under its original path
//! other/…             the `backup.more_files` of earlier releases, which recorded no paths
//! ```

use super::{LEFT_OUT, PREFIXES, SETTINGS, relative_path};
use crate::{
    backup::{
        BackupError, Observer, Phase,
        crypt::Identities,
        manifest::{FileEntry, Manifest, TRAIL_PREFIX},
        objects::{Progress, StoredForms, fetch},
        target::{Folder, remove},
        throttle::Throttle,
    },
    volume,
};
use std::{
    collections::BTreeSet,
    fs::{self, DirBuilder, File, Permissions},
    os::unix::fs::{DirBuilderExt, PermissionsExt},
    path::{Path, PathBuf},
};

/// The result of an extraction.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Extracted {
    /// The written files, relative to the directory.
    pub files: Vec<PathBuf>,
    pub bytes: u64,
    /// The lines of [`LEFT_OUT`]. `None` if the backup is of a release that stored only two programs and the settings.
    pub left_out: Option<Vec<String>>,
}

/// Returns a file's place in the directory, and true if it is a program.
fn place(name: &str) -> Option<(PathBuf, bool)> {
    for (prefix, executable) in PREFIXES.into_iter().zip([false, true]) {
        if let Some(encoded) = name.strip_prefix(prefix) {
            return Some((Path::new("files").join(relative_path(encoded)?), executable));
        }
    }
    // Reading the manifest has checked that a plain name is one ordinary component.
    Some(match name {
        SETTINGS | LEFT_OUT => (name.into(), false),
        _ if name.starts_with("okno") && !name.contains('.') => (Path::new("programs").join(name), true),
        _ => (Path::new("other").join(name), false),
    })
}

/// Returns the place of every file, or an error if any name is invalid.
fn places(manifest: &Manifest) -> Result<Vec<(&FileEntry, PathBuf, bool)>, BackupError> {
    let (mut all, mut taken) = (Vec::new(), BTreeSet::new());
    for (number, file) in
        manifest.software.iter().filter(|file| !file.name.starts_with(TRAIL_PREFIX)).enumerate()
    {
        let (mut path, executable) = place(&file.name).ok_or_else(|| {
            BackupError::damaged(format!("backup {}", manifest.id), format!("names a file {:?}", file.name))
        })?;
        // An earlier release stored files of different directories under one name.
        if !taken.insert(path.clone()) {
            path.as_mut_os_string().push(format!(".{number}"));
        }
        all.push((file, path, executable));
    }
    Ok(all)
}

/// Verifies the software of a backup and writes it to `into`, which must be absent or empty. After a failure, it is empty.
pub fn extract(
    folder: &Folder,
    id: &str,
    identities: &Identities,
    into: &Path,
    observer: &dyn Observer,
) -> Result<Extracted, BackupError> {
    let manifest = Manifest::load(folder, id)?;
    let places = places(&manifest)?;
    if let Some(name) = volume::contents(into).map_err(BackupError::io(into))?.first() {
        return Err(BackupError::Refused(format!(
            "{} is not empty (it holds {name:?}): software is extracted only into an empty directory",
            into.display()
        )));
    }
    DirBuilder::new().recursive(true).mode(0o700).create(into).map_err(BackupError::io(into))?;
    // Nobody else may read the settings, or put a link in the way of the next file.
    fs::set_permissions(into, Permissions::from_mode(0o700)).map_err(BackupError::io(into))?;
    let total = places.iter().map(|(file, ..)| file.size).sum();
    let mut progress = Progress { observer, throttle: Throttle::new(0), phase: Phase::Write, done: 0, total };
    let (sealed, stored) = (manifest.encrypted().then_some(identities), StoredForms::on(folder)?);
    let written = places.iter().try_for_each(|(file, place, executable)| {
        let path = into.join(place);
        let io = BackupError::io(&path);
        fs::create_dir_all(path.parent().unwrap_or(into)).map_err(&io)?;
        fetch(folder, sealed, &manifest.recipients_name, file, &stored, Some(&path), &mut progress)?;
        fs::set_permissions(&path, Permissions::from_mode(if *executable { 0o755 } else { 0o640 }))
            .map_err(&io)?;
        File::open(&path).and_then(|file| file.sync_all()).map_err(&io)
    });
    if let Err(error) = written {
        let tops: BTreeSet<_> = places.iter().filter_map(|(_, place, _)| place.components().next()).collect();
        tops.into_iter().try_for_each(|top| remove(&into.join(top)))?;
        return Err(error);
    }
    let left_out = fs::read_to_string(into.join(LEFT_OUT)).ok();
    Ok(Extracted {
        files: places.into_iter().map(|(_, place, _)| place).collect(),
        bytes: total,
        left_out: left_out.map(|text| text.lines().map(str::to_owned).collect()),
    })
}
