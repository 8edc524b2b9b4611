//! The software in a backup (R-R6): programs, settings, certificates, modules and schemas.
//!
//! - [`collect`]: finding the files, and leaving the secrets out.
//! - [`extract`]: giving them back.
//!
//! Earlier releases refuse a manifest whose names contain a slash. A name is therefore either plain, as for the programs
//! and the effective settings, or a prefix and the file's percent-encoded absolute path.

pub mod collect;
pub mod extract;

use std::{
    ffi::OsString,
    fmt::Write as _,
    os::unix::ffi::{OsStrExt, OsStringExt},
    path::{Component, Path, PathBuf},
};

/// The name of the node's effective settings.
pub const SETTINGS: &str = "okno.toml";
/// The name of the list of files that were left out.
pub const LEFT_OUT: &str = "left-out.txt";
/// The prefixes of the names of ordinary files, and of executable ones.
const PREFIXES: [&str; 2] = ["file:", "program:"];

/// Returns the name under which the file at an absolute path is stored.
pub fn name_of(path: &Path, executable: bool) -> String {
    let mut name = PREFIXES[usize::from(executable)].to_owned();
    for byte in path.as_os_str().as_bytes() {
        if byte.is_ascii_alphanumeric() || b".-_@".contains(byte) {
            name.push(char::from(*byte));
        } else {
            // Writing to a `String` cannot fail.
            let _ = write!(name, "%{byte:02X}");
        }
    }
    name
}

/// Decodes the path in a name, and returns it without its root. Returns `None` unless it is absolute and consists only
/// of ordinary names, so that it cannot lead out of a directory.
fn relative_path(encoded: &str) -> Option<PathBuf> {
    let mut pieces = encoded.split('%');
    let mut bytes = pieces.next()?.as_bytes().to_vec();
    for piece in pieces {
        let (code, rest) = piece.split_at_checked(2)?;
        bytes.extend(hex::decode(code).ok()?);
        bytes.extend(rest.bytes());
    }
    let has_nul = bytes.contains(&0);
    let path = PathBuf::from(OsString::from_vec(bytes));
    let relative = path.strip_prefix("/").ok()?;
    let ordinary = relative.components().all(|part| matches!(part, Component::Normal(_)));
    (ordinary && !has_nul && relative.file_name().is_some()).then(|| relative.to_owned())
}
