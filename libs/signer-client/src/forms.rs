//! Converts between the forms of a CMS signature. Nothing is verified.

use okno_ber::{
    cms::{SIGNERS_MAX, SignedData, TST_INFO, UNSIGNED},
    encode,
    tag::{SEQUENCE, SET},
};

fn read(der: &[u8]) -> Option<SignedData<'_>> {
    SignedData::read(der).filter(|signed| signed.conforms)
}

/// Returns one signature for each signer, because a verification names only one. An unreadable signature is returned as it is.
pub fn each_signer(der: &[u8]) -> Vec<Vec<u8>> {
    let split = read(der).and_then(|signed| {
        let signers = signed.signers.parts(SET).filter(|all| (2..=SIGNERS_MAX).contains(&all.len()))?;
        Some(signers.iter().map(|signer| signed.detached(signer.whole)).collect())
    });
    split.unwrap_or_else(|| vec![der.to_vec()])
}

/// Returns the document inside a signature, and the signature without it.
pub fn detach(der: &[u8]) -> Option<(Vec<u8>, Vec<u8>)> {
    let signed = read(der)?;
    Some((signed.document()?, signed.detached(signed.signers.body)))
}

/// Returns true for a time-stamp token, which dates a document without signing it.
pub fn is_time_stamp(der: &[u8]) -> bool {
    read(der).is_some_and(|signed| signed.content.first().is_some_and(|kind| kind.is_oid(TST_INFO)))
}

/// Returns the signature without its unsigned attributes, such as a time stamp. It stays valid.
pub fn without_stamps(der: &[u8]) -> Option<Vec<u8>> {
    let (signed, mut signers) = (read(der)?, Vec::new());
    for signer in signed.signers.parts(SET)? {
        let fields = signer.parts(SEQUENCE)?.into_iter().filter(|field| field.tag != UNSIGNED);
        signers.extend(encode(SEQUENCE, &Vec::from_iter(fields.map(|field| field.whole))));
    }
    Some(signed.detached(&signers))
}
