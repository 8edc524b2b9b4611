//! Reads and replaces the rendered files. `rendered` is a symbolic link, so one rename replaces them all.

use super::{inputs::Files, state::make_folder};
use anyhow::{Context as _, Result};
use std::{
    collections::BTreeSet,
    fs::{self, File},
    io::Write as _,
    os::unix::fs::{OpenOptionsExt as _, symlink},
    path::Path,
};

const LINK: &str = "rendered";
/// The prefix of the directories that the link may point to.
const PREFIX: &str = ".rendered-";
/// The rendered files that operators type, which also get a link at the top.
const SHORTCUTS: [&str; 2] = ["inventory.json", "oknoctl.toml"];

/// Returns the rendered files, or none before the first rendering.
pub fn read(dir: &Path) -> Result<Files> {
    let root = dir.join(LINK);
    let mut files = Files::new();
    if !root.exists() {
        return Ok(files);
    }
    for entry in walkdir::WalkDir::new(&root).min_depth(1) {
        let entry = entry?;
        if entry.file_type().is_file() {
            let content = fs::read(entry.path()).with_context(|| entry.path().display().to_string())?;
            files.insert(entry.path().strip_prefix(&root)?.to_string_lossy().into_owned(), content);
        }
    }
    Ok(files)
}

/// Makes `files` the rendered files, readable only by their owner. Returns the paths that have changed.
pub fn replace(dir: &Path, files: &Files) -> Result<Vec<String>> {
    let old = read(dir)?;
    let paths: BTreeSet<&String> = old.keys().chain(files.keys()).collect();
    let changed: Vec<String> =
        paths.into_iter().filter(|path| old.get(*path) != files.get(*path)).cloned().collect();
    if !changed.is_empty() {
        let name = format!("{PREFIX}{}", uuid::Uuid::new_v4().simple());
        write(&dir.join(&name), files)?;
        link(dir, LINK, &name)?;
    }
    for name in SHORTCUTS {
        link(dir, name, &format!("{LINK}/{name}"))?;
    }
    let current = fs::read_link(dir.join(LINK)).with_context(|| dir.join(LINK).display().to_string())?;
    for entry in fs::read_dir(dir)? {
        let name = entry?.file_name();
        if name.to_string_lossy().starts_with(PREFIX) && name != current.as_os_str() {
            fs::remove_dir_all(dir.join(&name)).with_context(|| dir.join(&name).display().to_string())?;
        }
    }
    Ok(changed)
}

fn write(root: &Path, files: &Files) -> Result<()> {
    let mut folders = BTreeSet::new();
    for (name, content) in files {
        let path = root.join(name);
        make_folder(&path.with_file_name(""))?;
        let write = || {
            let mut file = File::options().write(true).create_new(true).mode(0o600).open(&path)?;
            file.write_all(content)?;
            file.sync_all()
        };
        write().with_context(|| path.display().to_string())?;
        folders.extend(Path::new(name).ancestors().skip(1));
    }
    for folder in folders {
        File::open(root.join(folder))?.sync_all()?;
    }
    Ok(())
}

/// Points the link `name` in `dir` at `target`, atomically and durably.
fn link(dir: &Path, name: &str, target: &str) -> Result<()> {
    let (path, temporary) = (dir.join(name), dir.join(format!(".{name}.new")));
    if fs::read_link(&path).is_ok_and(|found| found == Path::new(target)) {
        return Ok(());
    }
    // An interrupted run may have left it.
    let _ = fs::remove_file(&temporary);
    symlink(target, &temporary)
        .and_then(|()| fs::rename(&temporary, &path))
        .and_then(|()| File::open(dir)?.sync_all())
        .with_context(|| path.display().to_string())
}
