//! Prints or saves the raw bodies of channel messages. A body is printed only if it is safe for a terminal.

use crate::cli::{
    Failure,
    output::{self, Format, key_values},
};
use bytes::Bytes;
use prost::{Message, Name};
use sha2::{Digest as _, Sha256};
use std::{io::Write as _, os::unix::fs::OpenOptionsExt as _, path::PathBuf};

/// Prints the body of a response, or writes it to the new file `out`. Verifies the SHA-256 again instead of
/// trusting the one node that responded.
pub fn show<M: Message + Name>(
    format: Format,
    mut response: M,
    body: fn(&mut M) -> &mut Bytes,
    sha256: &[u8],
    out: Option<PathBuf>,
) -> Result<(), Failure> {
    let bytes = body(&mut response).clone();
    if Sha256::digest(&bytes)[..] != *sha256 {
        return Err(Failure::Broken("the bytes are not those of their SHA-256".to_owned()));
    }
    let Some(path) = out else {
        output::print(format, &response, |_| text(&bytes, sha256));
        return Ok(());
    };
    // Make the file readable by its owner only, because it contains personal data.
    let written = std::fs::OpenOptions::new()
        .write(true)
        .create_new(true)
        .mode(0o600)
        .open(&path)
        .and_then(|mut file| file.write_all(&bytes).and_then(|()| file.sync_all()));
    written.map_err(|error| Failure::Usage(format!("{}: {error}", path.display())))?;
    let summary = format!("{}: {} bytes, SHA-256 {}", path.display(), bytes.len(), hex::encode(sha256));
    *body(&mut response) = Bytes::new();
    output::print(format, &response, |_| summary);
    Ok(())
}

/// Formats a body for the terminal. Omits the content if it is not UTF-8 or has control characters, which
/// could manipulate the terminal.
fn text(body: &[u8], sha256: &[u8]) -> String {
    let head = key_values([("bytes", body.len().to_string()), ("SHA-256", hex::encode(sha256))]);
    let is_unsafe = |letter: char| letter.is_control() && !matches!(letter, '\n' | '\r' | '\t');
    match std::str::from_utf8(body) {
        Ok(text) if !text.contains(is_unsafe) => format!("{head}\n\n{text}"),
        _ => format!("{head}\n\nThis is no plain text: save it with --out FILE."),
    }
}
