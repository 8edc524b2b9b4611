//! Tests which programs and settings a backup takes, which secrets it leaves out, and how it gives them back.

use super::*;
use crate::backup::software::{
    LEFT_OUT,
    collect::{Collected, Collector},
    extract::{Extracted, extract},
};
use std::os::unix::fs::{PermissionsExt, symlink};

const PEM_KEY: &str = "-----BEGIN PRIVATE KEY-----\nAAAA\n-----END PRIVATE KEY-----\n";
const CONNECTOR: &str = "\u{feff}[okno]\r\nca = \"../tls/ca.pem\"\r\nkey = \"../tls/plain\"\r\n[signer]\r\nkey = \"system\"\r\n\
                         [kinds]\r\nmodules = \"../модули\"\r\n[smtp]\r\npassword_file = \"mail.txt\"\r\n\
                         [encryption]\r\ntrusted = [\"../tls\"]\r\n";

/// Writes an installation, and returns its public files and its secrets.
fn install(root: &Path) -> (Vec<&'static str>, Vec<&'static str>) {
    let utf16: Vec<u8> = format!("\u{feff}{PEM_KEY}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    let bundle = format!("-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n{PEM_KEY}");
    let public: [(&str, &[u8]); 5] = [
        ("etc/list.crl", &[0x30, 0x82, 1, 0, 0x30, 0x81]),
        ("etc/run", b"\x7fELF reads PRIVATE KEY----- markers"),
        ("etc/smev.toml", CONNECTOR.as_bytes()),
        ("tls/ca.pem", b"-----BEGIN CERTIFICATE-----\n"),
        ("модули/fns/100% a.xsd", b"<schema/>"),
    ];
    let secret: [(&str, &[u8]); 7] = [
        ("etc/der.cer", &[0x30, 0x82, 1, 0, 2, 1, 0, 0x30]),
        ("etc/files.key.old", b"00ff"),
        ("etc/mail.txt", b"a password"),
        ("etc/operator.txt", b"# created\nAGE-SECRET-KEY-1QQQ\n"),
        ("etc/pages.pem", bundle.as_bytes()),
        ("etc/windows.pem", &utf16),
        ("tls/plain", b"named as a key"),
    ];
    let unlisted: [(&str, &[u8]); 3] =
        [("etc/.smev.toml.swp", b""), ("etc/data/row", b""), ("tls/other.pem", b"")];
    for (name, bytes) in public.iter().chain(&secret).chain(&unlisted) {
        fs::create_dir_all(root.join(name).parent().unwrap()).unwrap();
        fs::write(root.join(name), bytes).unwrap();
    }
    fs::set_permissions(root.join("etc/run"), fs::Permissions::from_mode(0o755)).unwrap();
    (public.map(|(name, _)| name).into(), secret.map(|(name, _)| name).into())
}

fn collect(root: &Path, named: &[&str], encrypted: bool) -> Collected {
    let mut collector = Collector::new(&[&root.join("etc/data")]);
    collector.add(&root.join("etc"));
    collector.add(&root.join("not-installed"));
    named.iter().for_each(|name| collector.add_named(&root.join(name)));
    collector.finish(encrypted)
}

fn relative<'a>(root: &Path, paths: impl Iterator<Item = &'a PathBuf>) -> Vec<&'a str> {
    paths.map(|path| path.strip_prefix(root).unwrap().to_str().unwrap()).collect()
}

#[test]
fn settings_are_followed_and_secrets_are_left_out() {
    let directory = tempfile::tempdir().unwrap();
    let root = &directory.path().canonicalize().unwrap();
    let (public, secret) = install(root);
    for (named, encrypted) in
        [(&[][..], true), (&[], false), (&["etc/pages.pem", "tls/plain"], false), (&["etc"], true)]
    {
        let found = collect(root, named, encrypted);
        assert_eq!(relative(root, found.files.iter().map(|(_, path)| path)), public);
        assert_eq!(relative(root, found.left_out.keys()), secret);
    }
    let asked = collect(root, &["etc/pages.pem"], true);
    assert!(
        asked.files.iter().any(|(_, path)| path.ends_with("pages.pem"))
            && !asked.left_out_text().contains("pages.pem")
    );
    assert!(
        collect(root, &["etc/pages.pem"], false)
            .left_out_text()
            .contains("pages.pem\": a secret, and the backup is not")
    );

    symlink(root.join("etc"), root.join("etc/loop")).unwrap();
    symlink(root.join("tls/plain"), root.join("etc/innocent")).unwrap();
    let found = collect(root, &["missing"], true);
    assert_eq!(found.files.len(), public.len());
    for line in ["loop\": it cannot be read", "innocent\": a secret", "missing\": it is missing"] {
        assert!(found.left_out_text().contains(line), "{}", found.left_out_text());
    }
}

fn take_with(fixture: &Fixture, software: Vec<(String, PathBuf)>) -> Manifest {
    let folder = fixture.folder();
    let lock = folder.lock_exclusive(Work::Backup, "test").unwrap();
    let (recipients, work) = (&fixture.recipients, &fixture.node.work);
    let options = Options { recipients, rate: 0, work, store: None, files_within: Duration::MAX };
    let source = |into: &Path| fixture.node.engine.checkpoint(into);
    let mut info = fixture.info();
    info.software.extend(software);
    take(&folder, &lock, &source, &info, &options, &NoObserver).unwrap()
}

fn extract_to(fixture: &Fixture, manifest: &Manifest, name: &str) -> Result<Extracted, BackupError> {
    extract(&fixture.folder(), &manifest.id, &fixture.identities, &fixture.root.join(name), &NoObserver)
}

#[test]
fn the_software_comes_back_under_its_paths_and_only_into_an_empty_directory() {
    let fixture = Fixture::new(true);
    let root = &fixture.root.canonicalize().unwrap().join("host");
    let (public, secret) = install(root);
    let mut found = collect(root, &[], true);
    fs::write(root.join("list"), found.left_out_text()).unwrap();
    found.files.push((LEFT_OUT.into(), root.join("list")));
    let manifest = take_with(&fixture, found.files);
    let extracted = extract_to(&fixture, &manifest, "kit").unwrap();
    assert_eq!((extracted.files.len(), extracted.left_out.unwrap().len()), (public.len() + 2, secret.len()));
    let kit = fixture.root.join("kit");
    let mode = |path: &Path| path.metadata().unwrap().permissions().mode() & 0o777;
    for name in public {
        let copy = kit.join("files").join(root.strip_prefix("/").unwrap()).join(name);
        assert_eq!(fs::read(&copy).unwrap(), fs::read(root.join(name)).unwrap(), "{name}");
        assert_eq!(mode(&copy), if name == "etc/run" { 0o755 } else { 0o640 }, "{name}");
    }
    assert_eq!((mode(&kit), mode(&kit.join("programs/okno"))), (0o700, 0o755));
    assert!(extract_to(&fixture, &manifest, "kit").unwrap_err().to_string().contains("is not empty"));

    let last = manifest.software.last().unwrap();
    flip(
        &crate::backup::objects::path(&fixture.folder(), &manifest.recipients_name, true, &last.sha256),
        250,
    );
    assert!(matches!(extract_to(&fixture, &manifest, "damaged"), Err(BackupError::Damaged { .. })));
    assert_eq!(names_in(&fixture.root.join("damaged")), [""; 0]);
}

#[test]
fn the_names_of_earlier_releases_are_extracted_and_no_name_leads_outside() {
    let fixture = Fixture::new(false);
    let file = fixture.root.join("okno");
    let names = ["oknoctl", "okno.toml", "smev.toml", "smev.toml", "files", "audit-trail.1.log"];
    let mut manifest = take_with(&fixture, names.map(|name| (name.to_owned(), file.clone())).into());
    let extracted = extract_to(&fixture, &manifest, "old").unwrap();
    let places = [
        "programs/okno",
        "programs/oknoctl",
        "okno.toml",
        "other/smev.toml",
        "other/smev.toml.4",
        "other/files",
    ];
    assert_eq!((extracted.files, extracted.left_out), (places.map(PathBuf::from).into(), None));

    let backup = fixture.folder().backups().join(&manifest.id);
    for name in [
        "file:%2F..%2F..%2Fescaped",
        "program:%2Fa%2F%2E%2E%2F%2e%2e%2F..%2Fescaped",
        "file:escaped",
        "file:%2F",
        "file:%2Fa%00",
        "file:%2",
        "../escaped",
        "..",
    ] {
        manifest.software[1].name = name.into();
        let (text, sum) = manifest.encode();
        fs::write(backup.join(manifest::FILE), text).unwrap();
        fs::write(backup.join(manifest::SUM), sum).unwrap();
        let refused = extract_to(&fixture, &manifest, "kit").unwrap_err().to_string();
        assert!(refused.contains("names a file"), "{name}: {refused}");
        assert!(!fixture.root.join("kit").exists() && !fixture.root.join("escaped").exists(), "{name}");
    }
}
