//! Detached GOST signatures of requests and answers (R-S6).
//!
//! The header `Okno-Signature` holds a CMS signature in base64. The signed bytes are the request's `Idempotency-Key`, a line feed and
//! the body, so that a signed answer fits only its own request.

use super::exchange::Fault;
use base64::prelude::{BASE64_STANDARD, Engine as _};
use http::HeaderValue;
use okno_signing::Signer;
use serde::Deserialize;
use std::path::PathBuf;

pub(super) const HEADER: &str = "okno-signature";

/// The `[signing]` section of the connector's file.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Signing {
    /// The signer's socket, and its key that signs the requests.
    pub socket: PathBuf,
    pub key: String,
    /// The ОГРН of the organisation that must sign the answers. Without it, answers need no signature.
    pub answers_from: Option<String>,
}

impl Signing {
    pub(super) async fn sign(&self, id: &str, body: &[u8]) -> Result<HeaderValue, Fault> {
        let signature = Signer::new(&self.socket).sign_cms(&self.key, &signed(id, body)).await;
        let signature = signature.map_err(|error| Fault::Request(error.to_string()))?;
        BASE64_STANDARD
            .encode(signature)
            .try_into()
            .map_err(|_| Fault::Request("a header cannot carry it".into()))
    }

    pub(super) async fn verify(
        &self,
        id: &str,
        body: &[u8],
        header: Option<&HeaderValue>,
    ) -> Result<(), Fault> {
        let Some(ogrn) = &self.answers_from else { return Ok(()) };
        let signature = header.and_then(|header| BASE64_STANDARD.decode(header).ok());
        let signature = signature.ok_or_else(|| Fault::Broken("it has no signature".into()))?;
        match Signer::new(&self.socket).verify_cms(&signed(id, body), &signature).await {
            Ok(holder) if holder.ogrn.as_ref() == Some(ogrn) => Ok(()),
            Ok(_) => Err(Fault::Broken(format!("its signer's ОГРН is not {ogrn}"))),
            Err(error) => Err(Fault::Broken(format!("its signature is not verified: {error}"))),
        }
    }
}

fn signed(id: &str, body: &[u8]) -> Vec<u8> {
    [id.as_bytes(), b"\n", body].concat()
}
