//! Chooses the software for a node's backups (R-R6): its programs, its connectors' programs, and everything that their
//! settings name. `okno_ops::backup::software` finds the files and leaves the secrets out.

use crate::settings::Settings;
use okno_ops::backup::software::collect::{Collected, Collector};
use std::path::{Path, PathBuf};

/// The directories of an installation. They also hold what the node's settings do not name: the files of the signer, and
/// of connectors that run as services of their own.
const INSTALLED: &[&str] =
    &["/etc/okno", "/etc/okno-signer", "/usr/lib/okno", "/usr/share/okno", "/var/lib/okno-smev"];
/// The directories of systemd's units and their drop-ins.
const UNITS: &[&str] = &["/etc/systemd/system", "/usr/lib/systemd/system", "/lib/systemd/system"];
/// The running program, even if an upgrade has replaced its file.
const RUNNING: &str = "/proc/self/exe";

/// Returns the entries of a directory whose names begin with `okno`.
fn of_okno(directory: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(directory).into_iter().flatten().flatten();
    let named = entries.filter(|entry| entry.file_name().as_encoded_bytes().starts_with(b"okno"));
    named.map(|entry| entry.path()).collect()
}

/// Finds the software of the node that runs `program`.
pub fn collect(settings: &Settings, program: &Path) -> Collected {
    let programs = program.parent().unwrap_or(program);
    let mut collector =
        Collector::new(&[&settings.node.data_dir, &settings.backup.target, &settings.security.archive]);
    let mut beside = vec![programs.join("oknoctl")];
    // A program that runs from a build directory has nothing to do with the host's installation.
    if ["/usr", "/opt"].iter().any(|prefix| program.starts_with(prefix))
        || settings.node.data_dir == Settings::default().node.data_dir
    {
        beside.extend(of_okno(programs));
        let units = UNITS.iter().flat_map(|directory| of_okno(Path::new(directory)));
        INSTALLED.iter().map(PathBuf::from).chain(units).for_each(|path| collector.add(&path));
    }
    if settings.signer.socket.is_some() {
        beside.push(programs.join("okno-signer"));
    }
    collector.add_settings(&settings.to_toml(), Path::new(""));
    for argument in settings.connectors.values().flat_map(|connector| &connector.command) {
        let path = Path::new(argument.strip_prefix("--config=").unwrap_or(argument));
        if path.parent() == Some(programs) && program_name(path).is_some() {
            beside.push(path.to_owned());
        } else if path.is_file() {
            collector.add(path);
        }
    }
    settings.backup.more_files.iter().for_each(|path| collector.add_named(path));
    let mut collected = collector.finish(!settings.backup.recipients.is_empty());
    beside.sort();
    beside.dedup();
    let others = beside.into_iter().filter_map(|path| Some((program_name(&path)?, path)));
    let own = if program.is_file() { program } else { Path::new(RUNNING) };
    let all =
        [("okno".to_owned(), own.to_owned())].into_iter().chain(others.filter(|(name, _)| name != "okno"));
    for (name, path) in all {
        match std::fs::File::open(&path) {
            Ok(_) => collected.files.push((name, path)),
            Err(error) => drop(collected.left_out.insert(path, format!("it cannot be read: {error}"))),
        }
    }
    collected
}

/// Returns the name of one of Okno's programs, or `None` if the path is something else.
fn program_name(path: &Path) -> Option<String> {
    let name = path.file_name()?.to_str()?;
    (name.starts_with("okno") && !name.contains('.') && !path.is_dir()).then(|| name.to_owned())
}
