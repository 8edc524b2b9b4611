//! An authority for trying things out, with good and bad certificates. Its signatures have no legal force.

use okno_pki::atomic;
use std::io::Write as _;
use std::path::Path;

use anyhow::{Context as _, Result};
use base64::Engine as _;
use jiff::Timestamp;
use okno_ber::tag::{BITS, INTEGER, OCTETS, SEQUENCE};
use okno_signing::Algorithm;
use openssl::asn1::Asn1Time;
use openssl::bn::{BigNum, MsbOption};
use openssl::pkey::{PKey, Private};
use openssl::x509::extension::{AuthorityKeyIdentifier, BasicConstraints, KeyUsage, SubjectKeyIdentifier};
use openssl::x509::{X509, X509Name};

use crate::backend::load_key;
use crate::der::{self, encode};
use crate::gost::{self, Key};
use crate::settings::KeyFiles;
use crate::trust::{Crl, certificates_in};

const DAY: i64 = 86_400;
/// The validity period of good certificates, in days from now.
const GOOD: (i64, i64) = (-800, 3650);
const EXPIRED: (i64, i64) = (-400, -30);

/// The СНИЛС in the trial certificates named `officer`, `expired`, `revoked` and `foreign`.
pub const OFFICER_SNILS: &str = "11223344595";
/// The СНИЛС in the trial certificate named `colleague`.
pub const COLLEAGUE_SNILS: &str = "12345678964";

type Subject = &'static [(&'static str, &'static str)];

const OFFICER: Subject = &[
    ("CN", "Образцова Анна Ивановна"),
    ("SN", "Образцова"),
    ("GN", "Анна Ивановна"),
    ("SNILS", OFFICER_SNILS),
];
const HOLDERS: [(&str, Subject); 10] = [
    ("system", &[("CN", "Пробный МФЦ"), ("OGRN", "1000000000000")]),
    ("smev", &[("CN", "Пробная СМЭВ")]),
    ("smev-next", &[("CN", "Пробная СМЭВ")]),
    ("esia", &[("CN", "Пробная ЕСИА")]),
    ("provider", &[("CN", "Пробное ведомство")]),
    ("officer", OFFICER),
    (
        "colleague",
        &[
            ("CN", "Примеров Борис Петрович"),
            ("SN", "Примеров"),
            ("GN", "Борис Петрович"),
            ("SNILS", COLLEAGUE_SNILS),
        ],
    ),
    ("expired", OFFICER),
    ("revoked", OFFICER),
    ("foreign", OFFICER),
];

/// Creates the authority, its holders' keys and `signer.toml` in the folder. Returns false, changing nothing,
/// if they already exist.
pub fn make(folder: &Path) -> Result<bool> {
    if folder.join("signer.toml").exists() {
        return Ok(false);
    }
    std::fs::create_dir_all(folder).with_context(|| format!("cannot make {}", folder.display()))?;
    let ours = issue(&[("CN", "Пробный удостоверяющий центр Okno")], None, GOOD)?;
    let other = issue(&[("CN", "Чужой удостоверяющий центр")], None, GOOD)?;
    save(folder, "ca", &ours)?;
    let mut settings = String::from(
        "# For trying things out: these signatures have no legal force.\nsocket = \"signer.sock\"\ntrusted = [\"ca.pem\"]\nrevocation_lists = [\"crl.pem\"]\n\n[keys]\n",
    );
    for (name, subject) in HOLDERS {
        save(
            folder,
            name,
            &issue(
                subject,
                Some(if name == "foreign" { &other } else { &ours }),
                if name == "expired" { EXPIRED } else { GOOD },
            )?,
        )?;
        let unwatched =
            if ["expired", "revoked", "foreign"].contains(&name) { ", unwatched = true" } else { "" };
        settings +=
            &format!("{name} = {{ key = \"{name}.key\", certificate = \"{name}.pem\"{unwatched} }}\n");
    }
    let now = Timestamp::now().as_second();
    list(folder, vec![(serial_of(folder, "revoked")?, now - DAY)], now + GOOD.1 * DAY)?;
    write(&folder.join("signer.toml"), settings.as_bytes(), 0o644)?;
    Ok(true)
}

/// Reissues the revocation list, valid for `days` (outdated if negative), optionally revoking one more holder
/// as of now.
pub fn reissue_crl(folder: &Path, revoke: Option<&str>, days: i64) -> Result<()> {
    let now = Timestamp::now().as_second();
    let mut revoked: Vec<_> =
        Crl::all_in(&folder.join("crl.pem"))?.iter().flat_map(|list| list.revoked().clone()).collect();
    if let Some(name) = revoke {
        let serial = serial_of(folder, name)?;
        if revoked.iter().all(|(known, _)| *known != serial) {
            revoked.push((serial, now));
        }
    }
    list(folder, revoked, now + days * DAY)
}

pub(crate) fn key(folder: &Path, name: &str) -> Result<Key> {
    load_key(&KeyFiles {
        command: Vec::new(),
        pkcs11: None,
        key: folder.join(format!("{name}.key")),
        certificate: folder.join(format!("{name}.pem")),
        unwatched: false,
    })
}

fn serial_of(folder: &Path, name: &str) -> Result<Vec<u8>> {
    Ok(certificates_in(&folder.join(format!("{name}.pem")))?[0].serial_number().to_bn()?.to_vec())
}

fn list(folder: &Path, revoked: Vec<(Vec<u8>, i64)>, until: i64) -> Result<()> {
    let authority = key(folder, "ca")?;
    let time = |seconds| Timestamp::from_second(seconds).map(der::time);
    let entries = revoked
        .iter()
        .map(|(serial, at)| Ok(encode(SEQUENCE, &[&encode(INTEGER, &[serial]), &time(*at)?])))
        .collect::<Result<Vec<_>>>()?;
    let method = encode(SEQUENCE, &[&der::oid(&gost::oid(3, 2))]);
    let (issuer, from) =
        (authority.certificate.subject_name().to_der()?, Timestamp::now().as_second().min(until) - DAY);
    let body = encode(
        SEQUENCE,
        &[
            &encode(INTEGER, &[&[1]]),
            &method,
            &issuer,
            &time(from)?,
            &time(until)?,
            &encode(SEQUENCE, &[&entries.concat()]),
        ],
    );
    let signature = authority.sign(&mut &body[..])?;
    let text = base64::prelude::BASE64_STANDARD
        .encode(encode(SEQUENCE, &[&body, &method, &encode(BITS, &[&[0], &signature])]));
    let lines = text.as_bytes().chunks(64).collect::<Vec<_>>().join(&b'\n');
    write(
        &folder.join("crl.pem"),
        &[b"-----BEGIN X509 CRL-----\n", &lines[..], b"\n-----END X509 CRL-----\n"].concat(),
        0o644,
    )
}

/// Generates a key. The safe API cannot pass a curve to the engine, so this imports a random number as a
/// PKCS#8 key on a named curve.
fn new_key() -> Result<PKey<Private>> {
    const CRYPTOPRO_A: &[u8] = b"\x2a\x85\x03\x02\x02\x23\x01";
    let mut secret = [0; 32];
    openssl::rand::rand_priv_bytes(&mut secret)?;
    // Clear the top bit of the little-endian number, so that the key is below the order of the curve.
    secret[31] &= 0x7f;
    let curve = encode(SEQUENCE, &[&der::oid(CRYPTOPRO_A), &der::oid(&gost::digest_oid(Algorithm::Gost256))]);
    let kind = encode(SEQUENCE, &[&der::oid(&gost::key_oid(Algorithm::Gost256)), &curve]);
    Ok(PKey::private_key_from_pkcs8(&encode(
        SEQUENCE,
        &[&encode(INTEGER, &[&[0]]), &kind, &encode(OCTETS, &[&secret])],
    ))?)
}

/// Issues a key and certificate: a holder's, or a self-signed authority's if there is no `issuer`.
fn issue(subject: Subject, issuer: Option<&Key>, days: (i64, i64)) -> Result<Key> {
    let private = new_key()?;
    let mut name = X509Name::builder()?;
    [("C", "RU"), ("O", "Okno trial")]
        .iter()
        .chain(subject)
        .try_for_each(|(field, value)| name.append_entry_by_text(field, value))?;
    let name = name.build();
    // 127 bits: positive without a leading zero byte.
    let mut serial = BigNum::new()?;
    serial.rand(127, MsbOption::ONE, false)?;
    let now = Timestamp::now().as_second();
    let mut made = X509::builder()?;
    made.set_version(2)?;
    made.set_serial_number(serial.to_asn1_integer()?.as_ref())?;
    made.set_subject_name(&name)?;
    made.set_issuer_name(issuer.map_or(&*name, |issuer| issuer.certificate.subject_name()))?;
    made.set_not_before(Asn1Time::from_unix(now + days.0 * DAY)?.as_ref())?;
    made.set_not_after(Asn1Time::from_unix(now + days.1 * DAY)?.as_ref())?;
    made.set_pubkey(&private)?;
    made.append_extension(SubjectKeyIdentifier::new().build(&made.x509v3_context(None, None))?)?;
    if let Some(issuer) = issuer {
        made.append_extension(KeyUsage::new().critical().digital_signature().non_repudiation().build()?)?;
        made.append_extension(
            AuthorityKeyIdentifier::new()
                .keyid(true)
                .build(&made.x509v3_context(Some(&issuer.certificate), None))?,
        )?;
    } else {
        made.append_extension(BasicConstraints::new().critical().ca().build()?)?;
        made.append_extension(KeyUsage::new().critical().key_cert_sign().crl_sign().build()?)?;
    }
    made.sign(issuer.map_or(Ok(&private), Key::private)?, gost::method(Algorithm::Gost256)?)?;
    Ok(Key { secret: crate::keys::Secret::File(private), certificate: made.build(), issuers: Vec::new() })
}

fn save(folder: &Path, name: &str, key: &Key) -> Result<()> {
    write(&folder.join(format!("{name}.key")), &key.private()?.private_key_to_pem_pkcs8()?, 0o600)?;
    write(&folder.join(format!("{name}.pem")), &key.certificate.to_pem()?, 0o644)
}

/// Writes a file atomically, because a running signer may be reading it.
fn write(path: &Path, bytes: &[u8], mode: u32) -> Result<()> {
    atomic::write(path, mode, |file| file.write_all(bytes))
        .with_context(|| format!("cannot write {}", path.display()))
}
