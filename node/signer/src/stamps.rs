//! Time stamps by RFC 3161 (R-I21): requests to an authority, and the verification of tokens.

use okno_ber::cms::TST_INFO;
use std::io::Read;
use std::time::Duration;

use jiff::{civil::DateTime, tz::Offset};
use okno_ber::Item;
use okno_ber::cms::SignedData;
use okno_ber::tag::{FIRST, INTEGER, OCTETS, SEQUENCE};
use okno_signing::{Algorithm, Reason, Refusal, Verified};
use x509_parser::prelude::{FromDer as _, X509Certificate};

use crate::der::{self, encode};
use crate::gost::{self, failure};
use crate::settings::Refresh;
use crate::trust::{Trust, moment};
use crate::{cms, refresh};

/// Clients wait 20 s for a signature.
const ANSWER_WITHIN: Duration = Duration::from_secs(10);
/// A checkpoint stores a signature of at most 64 KiB. Real tokens have up to 14 KB.
const ANSWER_BYTES_MAX: usize = 48 << 10;
/// How far the authority's clock may differ from ours, in seconds.
const CLOCK_SKEW: i64 = 300;

/// A verified token.
pub struct Stamp {
    /// The stated time, in seconds since 1970.
    pub time: i64,
    pub authority: Verified,
    nonce: Option<Vec<u8>>,
}

/// Returns a token's `TSTInfo`.
fn info_of(token: &[u8]) -> Option<&[u8]> {
    let [info] = SignedData::read(token)?.content.get(1)?.parts(FIRST)?[..] else { return None };
    (info.tag == OCTETS).then_some(info.body)
}

/// The algorithm, the imprint, the time and the nonce of a `TSTInfo`.
type Fields<'a> = (Item<'a>, &'a [u8], i64, Option<Vec<u8>>);

fn fields(info: &[u8]) -> Option<Fields<'_>> {
    let [_, _, imprint, _, time, ref rest @ ..] = Item::read(info)?.parts(SEQUENCE)?[..] else { return None };
    let [algorithm, digest] = imprint.parts(SEQUENCE)?[..] else { return None };
    // A fraction of a second may follow.
    let time = DateTime::strptime("%Y%m%d%H%M%S", time.body.get(..14).filter(|_| time.body.ends_with(b"Z"))?)
        .ok()?;
    let nonce = rest.iter().find(|one| one.tag == INTEGER).map(|one| one.body.to_vec());
    Some((
        *algorithm.parts(SEQUENCE)?.first()?,
        digest.body,
        Offset::UTC.to_timestamp(time).ok()?.as_second(),
        nonce,
    ))
}

/// Verifies that a trusted authority has dated this content.
pub fn verify(trust: &Trust, token: &[u8], content: &mut dyn Read) -> Result<Stamp, Refusal> {
    let malformed = || Refusal::new(Reason::Malformed, "not a time-stamp token");
    let info = info_of(token).ok_or_else(malformed)?;
    let (name, imprint, time, nonce) = fields(info).ok_or_else(malformed)?;
    let algorithm =
        [Algorithm::Gost256, Algorithm::Gost512].into_iter().find(|one| name.is_oid(&gost::digest_oid(*one)));
    let algorithm = algorithm.ok_or_else(|| {
        Refusal::new(Reason::UnsupportedAlgorithm, "the imprint is not by GOST R 34.11-2012")
    })?;
    if gost::digest(algorithm, content)? != imprint {
        return Err(Refusal::new(Reason::Mismatch, "the stamp is of other content"));
    }
    let signed = cms::verify_as(TST_INFO, token, &mut &*info)?;
    let [signer] = &signed.signers[..] else { return Err(malformed()) };
    let authority = trust.validate(&signer.certificate, &signed.certificates, time)?;
    let usage = X509Certificate::from_der(&authority.certificate.0).ok();
    if !usage.is_some_and(|(_, own)| {
        own.extended_key_usage().ok().flatten().is_some_and(|usage| usage.value.time_stamping)
    }) {
        return Err(Refusal::new(Reason::WrongUsage, "the certificate is not one for time stamps"));
    }
    // Whoever has a lost key can state any time.
    if let Some(revoked) = authority.revoked_later {
        return Err(Refusal::new(
            Reason::Revoked,
            format!("the authority's certificate was revoked {}", moment(revoked)),
        ));
    }
    Ok(Stamp { time, authority, nonce })
}

/// Has the authority at `address` date the content, and returns the verified token.
pub fn request(
    trust: &Trust,
    (address, network): (&str, Option<&Refresh>),
    content: &[u8],
) -> Result<Vec<u8>, Refusal> {
    let unstamped = |why: &dyn std::fmt::Display| failure(format!("no time stamp from {address}: {why:#}"));
    // The first byte keeps the number positive and in its shortest form.
    let mut nonce = [1; 12];
    openssl::rand::rand_bytes(&mut nonce[1..]).map_err(failure)?;
    let digest = encode(OCTETS, &[&gost::digest(Algorithm::Gost256, &mut &*content)?]);
    let imprint = encode(SEQUENCE, &[&der::algorithm(&gost::digest_oid(Algorithm::Gost256)), &digest]);
    let wants_certificate = b"\x01\x01\xff";
    let query = encode(
        SEQUENCE,
        &[&encode(INTEGER, &[&[1]]), &imprint, &encode(INTEGER, &[&nonce]), wants_certificate],
    );
    let request =
        http::Request::post(address).header(http::header::CONTENT_TYPE, "application/timestamp-query");
    let request = request.body(query.into()).map_err(failure)?;
    let answer = refresh::fetch(network, request, ANSWER_WITHIN, ANSWER_BYTES_MAX)
        .map_err(|error| unstamped(&error))?;
    let token = match Item::read(&answer).and_then(|answer| answer.parts(SEQUENCE)).as_deref() {
        Some([_, token]) => token.whole.to_vec(),
        Some([_]) => return Err(unstamped(&"the authority rejects the request")),
        _ => return Err(unstamped(&"the response is not by RFC 3161")),
    };
    let stamp = verify(trust, &token, &mut &*content).map_err(|refusal| unstamped(&refusal))?;
    if stamp.nonce.as_deref() != Some(&nonce) {
        return Err(unstamped(&"the token answers another request"));
    } else if (stamp.time - jiff::Timestamp::now().as_second()).abs() > CLOCK_SKEW {
        return Err(unstamped(&format!("its clock says {}", moment(stamp.time))));
    }
    Ok(token)
}
