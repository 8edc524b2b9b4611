//! Reads certificates, keys and revocation lists as users save them: PEM or DER, UTF-8 or UTF-16, with or
//! without a byte order mark or indentation, and with any line endings. For other formats, the error names
//! the format and explains how to convert it.

use crate::{atomic, diagnose::Diagnostic};
use rustls_pki_types::{
    CertificateDer, CertificateRevocationListDer, PrivateKeyDer,
    pem::{PemObject, SectionKind},
};
use std::{
    fs,
    io::{self, Write},
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
};

/// The maximum file size. It limits the memory used if a wrong path is configured.
const FILE_BYTES_MAX: u64 = 16 * 1024 * 1024;

/// The system's bundle of certificate authorities in Debian and Astra Linux, in RED OS and ALT, and in older ALT.
const SYSTEM_AUTHORITIES: [&str; 3] = [
    "/etc/ssl/certs/ca-certificates.crt",
    "/etc/pki/tls/certs/ca-bundle.crt",
    "/usr/share/ca-certificates/ca-bundle.crt",
];

/// Returns the path of the system's bundle of certificate authorities, or Debian's path if the system has none.
pub fn system_authorities() -> PathBuf {
    first_existing(&SYSTEM_AUTHORITIES.map(PathBuf::from))
}

fn first_existing(paths: &[PathBuf; 3]) -> PathBuf {
    paths.iter().find(|path| path.is_file()).unwrap_or(&paths[0]).clone()
}

/// Reads a whole file, up to the size limit.
pub fn read(path: &Path) -> io::Result<Vec<u8>> {
    if fs::metadata(path)?.len() > FILE_BYTES_MAX {
        return Err(io::Error::new(io::ErrorKind::FileTooLarge, "larger than 16 MiB"));
    }
    fs::read(path)
}

/// Returns a warning if a key file is accessible to other users or writable by its group.
pub fn check_permissions(key: &Path) -> Option<Diagnostic> {
    let mode = fs::metadata(key).ok()?.permissions().mode();
    (mode & 0o037 != 0).then(|| {
        Diagnostic::warning("can be read or written by others on this machine: chmod 0640, or 0600").of(key)
    })
}

/// Writes a file atomically. If `secret` is set, only its owner can read it.
pub fn write(path: &Path, text: &str, secret: bool) -> io::Result<()> {
    let mode = if secret { 0o600 } else { 0o644 };
    atomic::write(path, mode, |file| file.write_all(text.as_bytes()))
}

/// Parses all certificates in a file, in order. Fails if there are none.
pub fn certificates(bytes: &[u8]) -> Result<Vec<CertificateDer<'static>>, String> {
    let found: Vec<CertificateDer<'static>> =
        sections(bytes, "certificate", SectionKind::Certificate)?.into_iter().map(Into::into).collect();
    for (certificate, place) in found.iter().zip(1..) {
        if x509_parser::parse_x509_certificate(certificate).is_err() {
            let pkcs12 = "of a PKCS #12 file (.p12, .pfx) `openssl pkcs12 -in FILE -nodes -out NEW` makes the right form";
            return Err(format!("certificate {place} in it cannot be read: {pkcs12}"));
        }
    }
    Ok(found)
}

/// Parses all revocation lists in a file. Fails if there are none, so that a missing list is never taken to
/// mean "nothing revoked".
pub fn revocation_lists(bytes: &[u8]) -> Result<Vec<CertificateRevocationListDer<'static>>, String> {
    let found = sections(bytes, "revocation list", SectionKind::Crl)?;
    Ok(found.into_iter().map(Into::into).collect())
}

/// Parses the first private key in a file.
pub fn key(bytes: &[u8]) -> Result<PrivateKeyDer<'static>, String> {
    let Some(text) = text(bytes) else {
        return PrivateKeyDer::try_from(bytes.to_vec())
            .map_err(|_| "holds no private key in PEM, nor a plain one in DER".to_owned());
    };
    if text.contains("Proc-Type: 4,ENCRYPTED") {
        return Err(wrong_kind_message("private key", "ENCRYPTED PRIVATE KEY"));
    }
    PrivateKeyDer::from_pem_slice(text.as_bytes()).map_err(|error| match error {
        rustls_pki_types::pem::Error::NoItemsFound => not_found_message("private key", &text),
        error => format!("holds no private key in PEM that can be read: {error}"),
    })
}

/// Returns the DER contents of all PEM sections of one kind, or the whole input if it is DER.
fn sections(bytes: &[u8], what: &str, wanted: SectionKind) -> Result<Vec<Vec<u8>>, String> {
    let Some(text) = text(bytes) else { return Ok(vec![bytes.to_vec()]) };
    let mut found = Vec::new();
    for section in <(SectionKind, Vec<u8>)>::pem_slice_iter(text.as_bytes()) {
        let (kind, der) = section.map_err(|error| format!("its PEM is damaged or cut off: {error}"))?;
        if kind == wanted {
            found.push(der);
        }
    }
    if found.is_empty() { Err(not_found_message(what, &text)) } else { Ok(found) }
}

/// Decodes a PEM file to text with each line trimmed. Returns `None` if the file is DER.
fn text(bytes: &[u8]) -> Option<String> {
    let wide = |units: &[u8], read: fn([u8; 2]) -> u16| {
        let units: Vec<u16> = units.as_chunks().0.iter().copied().map(read).collect();
        String::from_utf16_lossy(&units)
    };
    let text = match bytes {
        [0xff, 0xfe, rest @ ..] => wide(rest, u16::from_le_bytes),
        [0xfe, 0xff, rest @ ..] => wide(rest, u16::from_be_bytes),
        [b'-', 0, ..] => wide(bytes, u16::from_le_bytes),
        // A DER file starts with the SEQUENCE tag 0x30, which in a text is the digit 0.
        [0x30, ..] if !bytes.windows(11).any(|part| part == b"-----BEGIN ") => return None,
        // Text outside the PEM sections may be in any encoding and is ignored.
        _ => String::from_utf8_lossy(bytes).into_owned(),
    };
    let around = |letter: char| letter.is_whitespace() || letter == '\u{feff}';
    let lines: Vec<&str> = text.split(['\n', '\r']).map(|line| line.trim_matches(around)).collect();
    Some(lines.join("\n"))
}

fn not_found_message(what: &str, text: &str) -> String {
    let label = |line: &'_ str| Some(line.strip_prefix("-----BEGIN ")?.trim_end_matches('-').to_owned());
    match text.lines().find_map(label) {
        Some(found) => wrong_kind_message(what, &found),
        None if text.trim().is_empty() => format!("holds no {what} in PEM: it is empty"),
        None => format!("holds no {what} in PEM: no line begins with -----BEGIN"),
    }
}

fn wrong_kind_message(what: &str, found: &str) -> String {
    let remedy = match found {
        "ENCRYPTED PRIVATE KEY" => {
            "nobody is there to type its passphrase; `openssl pkey -in FILE -out NEW` writes it without one"
        }
        "CERTIFICATE REQUEST" | "NEW CERTIFICATE REQUEST" => "the authority makes the certificate from it",
        "PKCS7" => "`openssl pkcs7 -print_certs -in FILE -out NEW` takes the certificates out",
        "TRUSTED CERTIFICATE" => "`openssl x509 -in FILE -out NEW` writes it in the usual form",
        _ => "are two files swapped?",
    };
    format!("holds no {what} in PEM but {found}: {remedy}")
}

#[cfg(test)]
mod tests {
    use super::first_existing;

    #[test]
    fn the_first_bundle_that_exists_is_used() {
        let folder = tempfile::tempdir().expect("a folder");
        let paths = ["debian", "red-os", "alt"].map(|name| folder.path().join(name));
        assert_eq!(first_existing(&paths), paths[0]);
        for path in paths.iter().rev() {
            std::fs::write(path, "").expect("written");
            assert_eq!(&first_existing(&paths), path);
        }
    }
}
