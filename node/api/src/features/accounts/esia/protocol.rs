//! The client for both generations of ESIA's sign-in protocol (docs/operator/esia.md). It builds the signed
//! URL of ESIA's sign-in page, and exchanges an authorization code for the person's id (oid).

use super::token::Token;
use crate::{
    sessions::now_ms,
    web::esia::{EsiaSection, certificates, proxy},
};
use base64::{
    Engine,
    engine::general_purpose::{URL_SAFE, URL_SAFE_NO_PAD},
};
use http::{Request, header};
use okno_http::{Client, Options};
use okno_signing::Signer;
use serde::Deserialize;
use uuid::Uuid;

/// The maximum size of a response from ESIA. Three tokens with all scopes take about 6 KB.
const RESPONSE_BYTES_MAX: usize = 64 * 1024;
const FORM: &str = "application/x-www-form-urlencoded";

/// The reason why a sign-in through ESIA failed. The messages are for the log and contain no codes or tokens.
#[derive(Debug, Clone, thiserror::Error)]
pub enum EsiaError {
    /// ESIA, the signer or a file named in the settings is unavailable.
    #[error("{0}")]
    Unavailable(String),
    /// ESIA rejected the code or the request.
    #[error("{0}")]
    Refused(String),
    /// The response failed validation: it is not an authentic, current token from ESIA for this request.
    #[error("{0}")]
    Invalid(String),
}

#[derive(Deserialize, Default)]
#[serde(default)]
struct Tokens {
    id_token: String,
    state: String,
    error: String,
    error_description: String,
}

/// An ESIA client that acts as the region's registered system.
pub struct Esia<'a> {
    pub settings: &'a EsiaSection,
    pub signer: &'a Signer,
}

impl Esia<'_> {
    /// Returns the signed URL of ESIA's sign-in page, to which the browser is redirected.
    pub async fn sign_in_url(&self, state: Uuid) -> Result<String, EsiaError> {
        let more = [("response_type", "code"), ("access_type", "online")];
        let query = self.signed_form(state, "", &more).await?;
        Ok(format!("{}?{query}", self.address("/aas/oauth2/ac", "/aas/oauth2/v2/ac")))
    }

    /// Exchanges an authorization code for the oid of the person it was issued to. This spends the code.
    pub async fn exchange_code(&self, code: &str) -> Result<u64, EsiaError> {
        let settings = self.settings.clone();
        let url = self.address("/aas/oauth2/te", "/aas/oauth2/v3/te");
        let files = move || Ok::<_, String>((certificates(&settings)?, client(&settings, &url)?));
        let (certificates, (client, url)) =
            tokio::task::spawn_blocking(files).await.map_err(unavailable)?.map_err(EsiaError::Unavailable)?;
        let state = Uuid::new_v4();
        let more = [("code", code), ("grant_type", "authorization_code"), ("token_type", "Bearer")];
        let request = Request::post(url.path())
            .header(header::HOST, url.authority().map_or("", |authority| authority.as_str()))
            .header(header::CONTENT_TYPE, FORM)
            .body(self.signed_form(state, code, &more).await?.into())
            .map_err(unavailable)?;
        let response =
            client.fetch(request, self.settings.timeout, RESPONSE_BYTES_MAX).await.map_err(unavailable)?;
        let tokens: Tokens = serde_json::from_slice(response.body()).unwrap_or_default();
        if !response.status().is_success() {
            let message: String =
                tokens.error.chars().chain([' ']).chain(tokens.error_description.chars()).take(300).collect();
            let message = format!("ESIA answers {} {message:?}", response.status());
            return Err(if response.status().is_client_error() {
                EsiaError::Refused(message)
            } else {
                EsiaError::Unavailable(message)
            });
        }
        let invalid = |why: &str| EsiaError::Invalid(why.to_owned());
        if tokens.state != state.to_string() {
            return Err(invalid("the answer is to another request"));
        }
        let token = Token::read(&tokens.id_token).map_err(invalid)?;
        self.check(&token, &certificates).await?;
        token.oid(&self.settings.issuer, &self.settings.client_id, now_ms() / 1_000).map_err(invalid)
    }

    /// Verifies that the token is signed with one of ESIA's certificates and that this certificate is valid.
    async fn check(&self, token: &Token<'_>, certificates: &[Vec<u8>]) -> Result<(), EsiaError> {
        let mut reasons = Vec::new();
        for certificate in certificates {
            match self.signer.verify_raw(certificate, token.signed.as_bytes(), &token.signature).await {
                Ok(_) => return Ok(()),
                Err(error) if error.is_away() => return Err(unavailable(error)),
                Err(error) => reasons.push(error.to_string()),
            }
        }
        Err(EsiaError::Invalid(format!("the token's signature: {}", reasons.join("; "))))
    }

    fn address(&self, older: &str, current: &str) -> String {
        let path = if self.settings.generation == 1 { older } else { current };
        format!("{}{path}", self.settings.url.trim_end_matches('/'))
    }

    /// Returns a request's parameters and their signature, form-encoded. `code` is empty for the sign-in
    /// page.
    async fn signed_form(&self, state: Uuid, code: &str, more: &[(&str, &str)]) -> Result<String, EsiaError> {
        let EsiaSection { client_id, scope, redirect_uri, key, .. } = self.settings;
        let timestamp = jiff::Timestamp::now().strftime("%Y.%m.%d %H:%M:%S +0000").to_string();
        let state = state.to_string();
        let secret = if self.settings.generation == 1 {
            let text = format!("{scope}{timestamp}{client_id}{state}");
            URL_SAFE_NO_PAD.encode(self.signer.sign_cms(key, text.as_bytes()).await.map_err(unavailable)?)
        } else {
            let text = format!("{client_id}{scope}{timestamp}{state}{redirect_uri}{code}");
            URL_SAFE.encode(self.signer.sign_raw(key, text.as_bytes()).await.map_err(unavailable)?)
        };
        let mut form = url::form_urlencoded::Serializer::new(String::new());
        form.extend_pairs([
            ("client_id", client_id),
            ("client_secret", &secret),
            ("scope", scope),
            ("timestamp", &timestamp),
            ("state", &state),
            ("redirect_uri", redirect_uri),
        ]);
        if self.settings.generation != 1 {
            form.append_pair("client_certificate_hash", &self.settings.client_certificate_hash);
        }
        Ok(form.extend_pairs(more).finish())
    }
}

fn unavailable(error: impl ToString) -> EsiaError {
    EsiaError::Unavailable(error.to_string())
}

fn client(settings: &EsiaSection, url: &str) -> Result<(Client, http::Uri), String> {
    let url: http::Uri = url.parse().map_err(|error| format!("web.esia.url: {error}"))?;
    let tls = || {
        let bytes = okno_pki::files::read(&settings.ca).map_err(|error| error.to_string())?;
        let authorities = okno_pki::files::certificates(&bytes).map_err(|error| error.to_string())?;
        let mut config = okno_http::tls_config(authorities, None).map_err(|error| error.to_string())?;
        config.alpn_protocols = vec![b"http/1.1".to_vec()];
        Ok::<_, String>(config)
    };
    let tls = (url.scheme_str() != Some("http")).then(tls).transpose();
    let tls = tls.map_err(|error| format!("web.esia.ca: {}: {error}", settings.ca.display()))?;
    let options =
        Options { tls, proxy: proxy(settings)?, connect_timeout: settings.timeout, ..Options::default() };
    Ok((Client::new(&url, options).map_err(|error| format!("web.esia.url: {error}"))?, url))
}
