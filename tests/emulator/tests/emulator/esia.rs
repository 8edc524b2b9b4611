//! Signing in at the emulator's ESIA.

use crate::support::{State, with_engine};
use axum::http::Request;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use okno_emulator::gost;
use serde_json::{Value, json};
use std::collections::BTreeMap;

const BACK: &str = "http://127.0.0.1:1/back";
const SCOPE: &str = "openid snils";

/// Builds signed OAuth parameters with a timestamp `age` seconds old.
fn signed(state: &State, current: bool, code: &str, back: &str, age: i64) -> String {
    let time = (jiff::Timestamp::now() - jiff::SignedDuration::from_secs(age))
        .strftime("%Y.%m.%d %H:%M:%S +0000")
        .to_string();
    let nonce = uuid::Uuid::new_v4().to_string();
    let secret = match current {
        true => state.key.sign(format!("OKNO{SCOPE}{time}{nonce}{back}{code}").as_bytes()),
        false => state.key.sign_detached(format!("{SCOPE}{time}OKNO{nonce}").as_bytes()),
    };
    let secret = URL_SAFE_NO_PAD.encode(secret.unwrap());
    let hash = hex::encode_upper(gost::digest(&state.key.certificate.der).unwrap());
    let mut pairs =
        vec![("client_id", "OKNO"), ("client_secret", &secret), ("scope", SCOPE), ("timestamp", &time)];
    pairs.extend([("state", nonce.as_str()), ("redirect_uri", back), ("client_certificate_hash", &hash)]);
    match code {
        "" => pairs.push(("response_type", "code")),
        _ => pairs.extend([("grant_type", "authorization_code"), ("code", code)]),
    }
    serde_urlencoded::to_string(pairs).unwrap()
}

#[test]
fn both_generations_sign_in_and_check_the_client() {
    with_engine(|| {
        let state = State::start();
        for (current, page, token) in
            [(true, "/aas/oauth2/v2/ac", "/aas/oauth2/v3/te"), (false, "/aas/oauth2/ac", "/aas/oauth2/te")]
        {
            let visit = |query: &str| state.http(Request::get(format!("{page}?{query}")), b"").unwrap();
            let pick = |query: &str| -> BTreeMap<String, String> {
                let response = visit(&format!("{query}&person=1000000002"));
                let back = response.headers()["location"].to_str().unwrap().strip_prefix(&format!("{BACK}?"));
                serde_urlencoded::from_str(back.unwrap()).unwrap()
            };
            let exchange = |code: &str| -> Value {
                let request =
                    Request::post(token).header("content-type", "application/x-www-form-urlencoded");
                let body = signed(&state, current, code, BACK, 0);
                serde_json::from_str(state.http(request, body.as_bytes()).unwrap().body()).unwrap()
            };
            let person = |oid: u64, tokens: &Value| {
                let bearer = format!("Bearer {}", tokens["access_token"].as_str().unwrap());
                state
                    .http(Request::get(format!("/rs/prns/{oid}")).header("authorization", bearer), b"")
                    .unwrap()
            };
            let good = signed(&state, current, "", BACK, 0);
            assert!(visit(&good).body().contains("Пробный Борис"));
            assert_eq!(pick(&good.replace("snils", "email"))["error"], "invalid_client");
            assert_eq!(pick(&signed(&state, !current, "", BACK, 0))["error"], "invalid_client");
            assert_eq!(pick(&signed(&state, current, "", BACK, 3600))["error"], "invalid_request");
            assert_eq!(visit(&signed(&state, current, "", "http://other.invalid/", 0)).status(), 400);
            let code = pick(&good)["code"].clone();
            let tokens = exchange(&code);
            assert_eq!(exchange(&code)["error"], "invalid_grant");
            let (jwt, signature) = tokens["id_token"].as_str().unwrap().rsplit_once('.').unwrap();
            assert!(
                state
                    .key("esia")
                    .certificate
                    .signed(jwt.as_bytes(), &URL_SAFE_NO_PAD.decode(signature).unwrap())
            );
            let data = person(1_000_000_002, &tokens).into_body();
            assert!(data.contains("000-000-002 02") && !data.contains("Борис"), "{data}");
            assert_eq!(person(1_000_000_001, &tokens).status(), 403);
            for lie in ["wrong-signature", "foreign-key", "alg-none", "expired"] {
                state.order(json!({"do": "esia-lie", "lie": lie}));
                assert_eq!(person(1_000_000_002, &exchange(&pick(&good)["code"])).status(), 401, "{lie}");
            }
        }
    });
}
