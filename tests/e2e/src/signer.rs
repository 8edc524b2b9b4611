//! The rig's trial authority, standing in for the officers' own means of signing.

use crate::{
    cluster::{Cluster, bare, sibling},
    people,
    rig::Rig,
};
use okno_client::v1 as proto;
use okno_signing::Signer;

/// The СНИЛС in the certificate `officer`, as people write it.
pub const OFFICER_SNILS: &str = "112-233-445 95";
/// The СНИЛС in the certificate `colleague`.
const COLLEAGUE_SNILS: &str = "12345678964";

/// A detached signature by one of the trial's holders.
pub async fn sign(rig: &Rig, holder: &str, content: &[u8]) -> Vec<u8> {
    Signer::new(rig.socket()).sign_cms(holder, content).await.expect("a signature")
}

/// Revokes a holder's certificate as of now.
pub fn revoke(rig: &Rig, holder: &str) {
    let output =
        bare(&sibling("okno-signer")).args(["trial", "--revoke", holder, "--dir"]).arg(&rig.keys).output();
    let output = output.expect("okno-signer can be started");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}

/// Registers the СНИЛС of the certificate `colleague` as the office head's.
pub async fn enter_head(cluster: &Cluster) {
    let request = proto::PutSignatoryRequest {
        meta: None,
        person_id: people::HEAD.into(),
        snils: COLLEAGUE_SNILS.into(),
    };
    cluster.admin().call(request).await.expect("a good СНИЛС");
}
