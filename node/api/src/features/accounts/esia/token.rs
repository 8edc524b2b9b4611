//! ESIA's identity token, a JWT signed with GOST R 34.10-2012. This module parses it and validates its
//! claims. The signer verifies the signature.

use base64::{
    Engine, alphabet,
    engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig},
};
use serde_json::Value;

const ALGORITHM: &str = "GOST3410_2012_256";
/// The tolerated difference between ESIA's clock and the local one, in seconds.
const SKEW_SECONDS: i64 = 120;
const BASE64: GeneralPurpose = GeneralPurpose::new(
    &alphabet::URL_SAFE,
    GeneralPurposeConfig::new().with_decode_padding_mode(DecodePaddingMode::Indifferent),
);

/// A parsed token whose signature has not been verified yet.
pub struct Token<'a> {
    /// The part of the token that the signature covers: the encoded header and claims.
    pub signed: &'a str,
    pub signature: Vec<u8>,
    claims: Value,
}

impl<'a> Token<'a> {
    /// Parses a token and checks its algorithm. The error is a message for the log.
    pub fn read(text: &'a str) -> Result<Self, &'static str> {
        let read = || {
            let json = |part: &str| serde_json::from_slice::<Value>(&BASE64.decode(part).ok()?).ok();
            let (signed, signature) = text.rsplit_once('.')?;
            let (header, claims) = signed.split_once('.')?;
            let token = Self { signed, signature: BASE64.decode(signature).ok()?, claims: json(claims)? };
            Some((json(header)?, token))
        };
        let (header, token) = read().ok_or("the token is no JWT")?;
        if header["alg"] != ALGORITHM {
            return Err("the token's algorithm is not GOST3410_2012_256");
        }
        Ok(token)
    }

    /// Returns the person's oid if the token is from `issuer`, is addressed to `client` only, and is valid at
    /// `now` (seconds since the Unix epoch).
    pub fn oid(&self, issuer: &str, client: &str, now: i64) -> Result<u64, &'static str> {
        let claims = &self.claims;
        if claims["iss"] != issuer {
            return Err("the token is of another issuer");
        }
        let audience = claims["aud"].as_array().map_or(std::slice::from_ref(&claims["aud"]), Vec::as_slice);
        if audience != [client] {
            return Err("the token is for another system");
        }
        if claims["exp"].as_i64().is_none_or(|until| until < now - SKEW_SECONDS) {
            return Err("the token has expired");
        }
        if claims["nbf"].as_i64().is_some_and(|from| from > now + SKEW_SECONDS) {
            return Err("the token is not good yet: look at the clock");
        }
        let number = |value: &Value| value.as_u64().or_else(|| value.as_str()?.parse().ok());
        let candidates =
            [&claims["urn:esia:sbj"]["urn:esia:sbj:oid"], &claims["urn:esia:sbj_id"], &claims["sub"]];
        candidates.into_iter().find_map(number).filter(|oid| *oid != 0).ok_or("the token names nobody")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn validate(algorithm: &str, claim: &str, value: Value) -> Result<u64, &'static str> {
        let mut claims = json!({"iss": "esia", "aud": "MFC", "nbf": 900, "exp": 2_000, "urn:esia:sbj": {"urn:esia:sbj:oid": 7}});
        claims[claim] = value;
        let [header, claims] =
            [json!({"alg": algorithm}), claims].map(|part| BASE64.encode(part.to_string()));
        Token::read(&format!("{header}.{claims}.AAA"))?.oid("esia", "MFC", 1_000)
    }

    #[test]
    fn a_token_counts_for_its_system_and_its_time() {
        assert_eq!(validate(ALGORITHM, "aud", json!(["MFC"])), Ok(7));
        assert_eq!(validate(ALGORITHM, "urn:esia:sbj", json!({"urn:esia:sbj:oid": "8"})), Ok(8));
        for (algorithm, claim, value, word) in [
            ("none", "aud", json!("MFC"), "algorithm"),
            (ALGORITHM, "iss", json!("other"), "issuer"),
            (ALGORITHM, "aud", json!(["MFC", "other"]), "another system"),
            (ALGORITHM, "aud", Value::Null, "another system"),
            (ALGORITHM, "exp", json!(879), "expired"),
            (ALGORITHM, "exp", Value::Null, "expired"),
            (ALGORITHM, "nbf", json!(1_121), "not good yet"),
            (ALGORITHM, "urn:esia:sbj", json!({"urn:esia:sbj:nam": "Примерова"}), "nobody"),
        ] {
            let why = validate(algorithm, claim, value).expect_err(claim);
            assert!(why.contains(word), "{claim}: {why}");
        }
        assert!(Token::read("a.b").is_err());
    }
}
