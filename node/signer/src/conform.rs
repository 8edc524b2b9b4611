//! A conformance test of any signer against the socket contract. The signer's signatures are verified by the
//! built-in implementation, and vice versa.

use std::io::{BufRead as _, BufReader, Write as _};
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::time::Duration;

use anyhow::{Result, anyhow, bail, ensure};
use okno_signing::contract::{Answer, Hello, MAX_CONTENT, VERSION};
use okno_signing::{Algorithm, Error, Reason, Signer, Verified};
use openssl::cms::{CMSOptions, CmsContentInfo};
use openssl::x509::X509;

use crate::{cms, gost, trial};

const CONTENT: &[u8] = "Заявление № 1\r\nс обоими концами строк\n\0и нулём".as_bytes();
const OTHER: &[u8] = "Заявление № 2".as_bytes();
const HELLO: &str = "{\"call\":\"hello\"}\n";
/// The first example of GOST R 34.11-2012 (RFC 6986, 10.1), in the order of bytes on the wire.
const EXAMPLE: &[u8] = b"012345678901234567890123456789012345678901234567890123456789012";
const EXAMPLE_256: &str = "9d151eefd8590b89daa6ba6cb74af9275dd051026bb149a452fd84e5e57b5500";
const EXAMPLE_512: &str = "1b54d01a4af5b9d5cc3d86d68d285462b19abc2475222f35c085122be4ba1ffa00ad30f8767b3a82384c6574f024c311e2a481332b08ef7f41797891c1646f48";

/// A rule of the contract, and how the signer broke it, if it did.
pub type Finding = (&'static str, Result<()>);

/// Checks every rule. The signer must trust the certificate of `key`. The rules about invalid certificates
/// run only if `trial` names a trial authority whose `ca.pem` and `crl.pem` the signer has.
pub async fn run(socket: &Path, key: &str, trial: Option<&Path>) -> Vec<Finding> {
    let signer = &Signer::new(socket);
    let hello = async {
        signer.hello().await.map_err(anyhow::Error::from).and_then(|hello| same(hello.version, VERSION))
    }
    .await;
    let there = hello.is_ok();
    let mut findings = vec![("hello names version 1", hello)];
    if !there {
        return findings;
    }
    findings.extend([
        ("digests are those of the standard's example", digests(signer).await),
        ("a raw signature is s and r, big-endian, and is taken back", raw(signer, key).await),
        ("a CMS signature is detached, has its certificate, and is taken back", detached(signer, key).await),
        ("32 MiB of content are signed and checked", large(signer, key).await),
        ("an unknown key is refused and the connection goes on", unknown_key(socket)),
        (
            "what is no signature is `malformed`",
            refused(signer.verify_cms(CONTENT, b"\x30\x03abc").await, Reason::Malformed),
        ),
        (
            "unknown fields are ignored",
            lines(socket, "{\"call\":\"hello\",\"later\":1}\n", 1).and_then(|got| same(got, vec![None])),
        ),
        (
            "an unknown call is `bad-request`",
            lines(socket, "{\"call\":\"dance\"}\n", 1)
                .and_then(|got| same(got, vec![Some(Reason::BadRequest)])),
        ),
        ("content above the bound is `too-large` before it is sent", too_large(socket)),
        ("content that is cut short is not signed", cut_short(socket, key)),
        ("eight connections are served side by side", side_by_side(socket)),
    ]);
    if let Some(folder) = trial {
        findings.extend([
            ("a good certificate is named with its СНИЛС", good(signer, folder).await),
            (
                "a certificate that ran out is `expired`",
                bad(signer, folder, "expired", Reason::Expired).await,
            ),
            ("a revoked certificate is `revoked`", bad(signer, folder, "revoked", Reason::Revoked).await),
            (
                "another authority's certificate is `untrusted`",
                bad(signer, folder, "foreign", Reason::Untrusted).await,
            ),
            ("a certificate is judged for the moment `at`", earlier(signer, folder).await),
        ]);
    }
    findings
}

fn same<T: PartialEq + std::fmt::Debug>(got: T, expected: T) -> Result<()> {
    ensure!(got == expected, "{got:?} where {expected:?} is due");
    Ok(())
}

fn refused(answer: Result<Verified, Error>, expected: Reason) -> Result<()> {
    match answer {
        Ok(_) => bail!("accepted where `{expected}` is due"),
        Err(error) if error.reason() == Some(expected) => Ok(()),
        Err(error) => bail!("`{expected}` is due, but {error}"),
    }
}

async fn digests(signer: &Signer) -> Result<()> {
    same(hex::encode(signer.digest(EXAMPLE).await?).as_str(), EXAMPLE_256)?;
    same(hex::encode(signer.digest_by(Algorithm::Gost512, EXAMPLE).await?).as_str(), EXAMPLE_512)?;
    same(signer.digest(b"").await?, okno_signing::streebog256(b"").to_vec())
}

async fn raw(signer: &Signer, key: &str) -> Result<()> {
    let (der, signature) = (signer.certificate(key).await?, signer.sign_raw(key, CONTENT).await?);
    let certificate = X509::from_der(&der)?;
    let digest = gost::digest(gost::algorithm_in(&certificate)?, &mut &*CONTENT)?;
    let reversed: Vec<u8> = signature.iter().rev().copied().collect();
    ensure!(
        gost::verify(&certificate, &digest, &reversed).is_err(),
        "the bytes are in CryptoPro's order: reverse them"
    );
    gost::verify(&certificate, &digest, &signature)?;
    same(&signer.verify_raw(&der, CONTENT, &signature).await?.certificate.0, &der)?;
    refused(signer.verify_raw(&der, OTHER, &signature).await, Reason::Mismatch)
}

async fn detached(signer: &Signer, key: &str) -> Result<()> {
    let signature = signer.sign_cms(key, CONTENT).await?;
    ensure!(
        !signature.windows(CONTENT.len()).any(|piece| piece == CONTENT),
        "the content is inside the signature"
    );
    CmsContentInfo::from_der(&signature)?.verify(
        None,
        None,
        Some(CONTENT),
        None,
        CMSOptions::BINARY | CMSOptions::NO_SIGNER_CERT_VERIFY,
    )?;
    same(signer.verify_cms(CONTENT, &signature).await?.certificate.0, signer.certificate(key).await?)?;
    refused(signer.verify_cms(OTHER, &signature).await, Reason::Mismatch)
}

async fn large(signer: &Signer, key: &str) -> Result<()> {
    let content: Vec<u8> = CONTENT.repeat((32 << 20) / CONTENT.len() + 1);
    let signature = signer.sign_cms(key, &content).await?;
    cms::verify(&signature, &mut &content[..])?;
    Ok(signer.verify_cms(&content, &signature).await.map(drop)?)
}

fn connect(socket: &Path) -> Result<BufReader<UnixStream>> {
    let stream = UnixStream::connect(socket)?;
    stream.set_read_timeout(Some(Duration::from_secs(20)))?;
    Ok(BufReader::new(stream))
}

/// Reads the next response. Returns its refusal reason, or `None` for a successful `hello`.
fn next(connection: &mut BufReader<UnixStream>) -> Result<Option<Reason>> {
    let mut line = String::new();
    connection.read_line(&mut line)?;
    match serde_json::from_str::<Answer<Hello>>(&line)
        .map_err(|error| anyhow!("the answer {line:?}: {error}"))?
    {
        Answer::Ok(_) => Ok(None),
        Answer::Refused(refusal) => Ok(Some(refusal.reason)),
    }
}

fn lines(socket: &Path, sent: &str, answers: usize) -> Result<Vec<Option<Reason>>> {
    let mut connection = connect(socket)?;
    connection.get_mut().write_all(sent.as_bytes())?;
    (0..answers).map(|_| next(&mut connection)).collect()
}

fn unknown_key(socket: &Path) -> Result<()> {
    let sent = format!("{{\"call\":\"sign-raw\",\"key\":\"no-such-key\",\"length\":3}}\nabc{HELLO}");
    same(lines(socket, &sent, 2)?, vec![Some(Reason::UnknownKey), None])
}

fn too_large(socket: &Path) -> Result<()> {
    let sent =
        format!("{{\"call\":\"digest\",\"algorithm\":\"gost2012-256\",\"length\":{}}}\n", MAX_CONTENT + 1);
    same(lines(socket, &sent, 1)?, vec![Some(Reason::TooLarge)])
}

fn cut_short(socket: &Path, key: &str) -> Result<()> {
    let mut connection = connect(socket)?;
    write!(
        connection.get_mut(),
        "{}\nabc",
        serde_json::json!({"call": "sign-raw", "key": key, "length": 10})
    )?;
    connection.get_ref().shutdown(std::net::Shutdown::Write)?;
    let mut line = String::new();
    connection.read_line(&mut line)?;
    ensure!(
        !matches!(serde_json::from_str(&line), Ok(Answer::<serde_json::Value>::Ok(_))),
        "3 bytes of 10 were signed"
    );
    Ok(())
}

fn side_by_side(socket: &Path) -> Result<()> {
    let mut open = (0..8).map(|_| connect(socket)).collect::<Result<Vec<_>>>()?;
    open.iter_mut().rev().try_for_each(|connection| {
        connection.get_mut().write_all(HELLO.as_bytes())?;
        same(next(connection)?, None)
    })
}

/// Makes a raw and a CMS signature with a trial key and returns the signer's verification of each.
async fn verify_both(signer: &Signer, folder: &Path, holder: &str) -> Result<[Result<Verified, Error>; 2]> {
    let key = trial::key(folder, holder)?;
    let (raw, detached) = (key.sign(&mut &*CONTENT)?, cms::sign(&key, &mut &*CONTENT, |_| Ok(None))?);
    Ok([
        signer.verify_raw(&key.certificate.to_der()?, CONTENT, &raw).await,
        signer.verify_cms(CONTENT, &detached).await,
    ])
}

async fn good(signer: &Signer, folder: &Path) -> Result<()> {
    let serial = hex::encode(trial::key(folder, "officer")?.certificate.serial_number().to_bn()?.to_vec());
    verify_both(signer, folder, "officer").await?.into_iter().try_for_each(|answer| {
        let Verified { snils, serial: named, name, revocation_checked, .. } = answer?;
        same(
            (snils.as_deref(), &named, name.as_str(), revocation_checked),
            (Some(trial::OFFICER_SNILS), &serial, "Образцова Анна Ивановна", true),
        )
    })
}

async fn bad(signer: &Signer, folder: &Path, holder: &str, expected: Reason) -> Result<()> {
    verify_both(signer, folder, holder).await?.into_iter().try_for_each(|answer| refused(answer, expected))
}

async fn earlier(signer: &Signer, folder: &Path) -> Result<()> {
    let at = async |holder: &str, moment: i64| -> Result<_> {
        let signature = cms::sign(&trial::key(folder, holder)?, &mut &*CONTENT, |_| Ok(None))?;
        Ok(signer.verify_cms_from(CONTENT, CONTENT.len() as u64, &signature, Some(moment)).await)
    };
    // Count from the certificate's start, so that the trial folder's age does not matter.
    let issued = at("officer", jiff::Timestamp::now().as_second()).await??.not_before;
    let between = issued + 500 * 86_400;
    same(at("expired", between).await??.revoked_later, None)?;
    ensure!(at("revoked", between).await??.revoked_later.is_some(), "`revoked_later` is missing");
    refused(at("officer", issued - 1).await?, Reason::NotYetValid)
}
