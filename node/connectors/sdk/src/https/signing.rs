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
/// A longer signature loses its time stamp. Stock web servers allow a header 8 KiB, and real stamps have up to 14 KB.
const SIGNATURE_BYTES_MAX: usize = 5_000;
/// The attribute of a sole trader's number (RFC 9215).
const OGRNIP: &str = "1.2.643.100.5";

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
    /// Makes and verifies one signature, and checks the form of `answers_from`.
    pub async fn check(&self) -> anyhow::Result<()> {
        let is_ogrn =
            |text: &String| matches!(text.len(), 13 | 15) && text.bytes().all(|byte| byte.is_ascii_digit());
        anyhow::ensure!(
            self.answers_from.as_ref().is_none_or(is_ogrn),
            "signing.answers_from: expected 13 or 15 digits"
        );
        let (signer, probe) = (Signer::new(&self.socket), b"okno-https --check");
        signer.verify_cms(probe, &signer.sign_cms(&self.key, probe).await?).await?;
        Ok(())
    }

    pub(super) async fn sign(&self, id: &str, body: &[u8]) -> Result<HeaderValue, Fault> {
        let signature = Signer::new(&self.socket).sign_cms(&self.key, &signed(id, body)).await;
        let signature = signature.map_err(|error| Fault::Request(error.to_string()))?;
        let short =
            (signature.len() > SIGNATURE_BYTES_MAX).then(|| okno_signing::forms::without_stamps(&signature));
        BASE64_STANDARD
            .encode(short.flatten().unwrap_or(signature))
            .try_into()
            .map_err(|_| Fault::Request("a header cannot carry it".into()))
    }

    pub(super) async fn verify(
        &self,
        id: &str,
        body: &[u8],
        header: Option<&HeaderValue>,
    ) -> Result<(), String> {
        let Some(ogrn) = &self.answers_from else { return Ok(()) };
        let signature = header.and_then(|header| BASE64_STANDARD.decode(header).ok());
        let signature = signature.ok_or_else(|| "it has no signature in base64".to_owned())?;
        match Signer::new(&self.socket).verify_cms(&signed(id, body), &signature).await {
            Ok(holder) if holder.ogrn.as_ref() == Some(ogrn) => Ok(()),
            Ok(holder) if okno_pki::subject_attributes(&holder.certificate.0).get(OGRNIP) == Some(ogrn) => {
                Ok(())
            }
            Ok(holder) => Err(format!(
                "its signer's ОГРН is {}, not {ogrn}",
                holder.ogrn.as_deref().unwrap_or("absent")
            )),
            Err(error) => Err(format!("its signature is not verified: {error}")),
        }
    }
}

fn signed(id: &str, body: &[u8]) -> Vec<u8> {
    [id.as_bytes(), b"\n", body].concat()
}
