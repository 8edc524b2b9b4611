//! Emulates ESIA: OAuth 2 sign-in in both protocol generations, personal data and sign-out, for five
//! fictitious people.

use crate::control::{Action, TokenForgery};
use crate::gost;
use crate::server::Emulator;
use crate::xml::escape;
use axum::extract::{Form, Path, Query, State};
use axum::http::{HeaderMap, StatusCode, Uri, header};
use axum::response::{Html, IntoResponse, Redirect, Response};
use axum::routing::{get, post};
use axum::{Json, Router};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde_json::{Value, json};
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

const ISSUER: &str = "http://esia.gosuslugi.ru/";
/// Allowed skew of a client's timestamp, in seconds. The lifetimes below are also in seconds.
const SKEW_MAX: i64 = 300;
const CODE_LIFE: i64 = 300;
const TOKEN_LIFE: i64 = 3600;
/// Limit on unredeemed authorization codes; the oldest are dropped.
const CODES_MAX: usize = 1024;

pub struct Person {
    pub oid: u64,
    pub name: [&'static str; 3],
    pub snils: &'static str,
    /// The account is confirmed.
    pub trusted: bool,
}

/// The fictitious users. The fourth has the same name as the first, to catch code that links accounts by
/// name.
pub const PEOPLE: [Person; 5] = [
    Person {
        oid: 1_000_000_001,
        name: ["Образцова", "Анна", "Примеровна"],
        snils: "000-000-001 01",
        trusted: true,
    },
    Person {
        oid: 1_000_000_002,
        name: ["Пробный", "Борис", "Тестович"],
        snils: "000-000-002 02",
        trusted: true,
    },
    Person {
        oid: 1_000_000_003,
        name: ["Учебная", "Вера", "Макетовна"],
        snils: "000-000-003 03",
        trusted: true,
    },
    Person {
        oid: 1_000_000_004,
        name: ["Образцова", "Анна", "Примеровна"],
        snils: "000-000-004 04",
        trusted: true,
    },
    Person {
        oid: 1_000_000_005,
        name: ["Черновой", "Глеб", "Эскизович"],
        snils: "000-000-005 05",
        trusted: false,
    },
];

/// Okno's client registration in ESIA, and the authorization codes issued to it.
pub struct Esia {
    check_client: String,
    /// Allowed prefixes of redirect URIs. If empty, any loopback address is allowed.
    redirects: Vec<String>,
    codes: parking_lot::Mutex<VecDeque<Grant>>,
}

struct Grant {
    code: String,
    oid: u64,
    scope: String,
    redirect: String,
    at: i64,
}

impl Esia {
    pub fn new(check_client: String, redirects: Vec<String>) -> Self {
        Self { check_client, redirects, codes: Default::default() }
    }

    fn registered(&self, address: &str) -> bool {
        let Ok(uri) = address.parse::<Uri>() else { return false };
        if !self.redirects.is_empty() {
            return self.redirects.iter().any(|start| address.starts_with(start));
        }
        let host = uri.host().unwrap_or_default().trim_matches(['[', ']']);
        matches!(uri.scheme_str(), Some("http" | "https"))
            && (host == "localhost"
                || host.ends_with(".localhost")
                || host.parse::<std::net::IpAddr>().is_ok_and(|ip| ip.is_loopback()))
    }
}

type Fields = BTreeMap<String, String>;
type Shared = State<Arc<Emulator>>;
/// An OAuth error code with ESIA's description.
type Refusal = (&'static str, String);

#[derive(Clone, Copy, PartialEq)]
enum Generation {
    Older,
    Current,
}

pub fn routes() -> Router<Arc<Emulator>> {
    let page = |generation| {
        get(move |State(e): Shared, Query(f): Query<Fields>| async move { page(&e, generation, &f) })
    };
    let token = |generation| {
        post(move |State(e): Shared, Form(f): Form<Fields>| async move {
            tokens(&e, generation, &f).map(Json).map_err(|refusal| refuse(StatusCode::BAD_REQUEST, refusal))
        })
    };
    Router::new()
        .route("/aas/oauth2/ac", page(Generation::Older))
        .route("/aas/oauth2/v2/ac", page(Generation::Current))
        .route("/aas/oauth2/te", token(Generation::Older))
        .route("/aas/oauth2/v3/te", token(Generation::Current))
        .route("/rs/prns/{oid}", get(person))
        .route("/idp/ext/Logout", get(logout))
}

fn field<'a>(fields: &'a Fields, name: &str) -> &'a str {
    fields.get(name).map_or("", String::as_str)
}

fn refuse(status: StatusCode, (error, description): Refusal) -> Response {
    tracing::info!(error, description, "ESIA refuses");
    (status, Json(json!({ "error": error, "error_description": description }))).into_response()
}

fn unbase(text: &str) -> Vec<u8> {
    URL_SAFE_NO_PAD.decode(text.trim_end_matches('=')).unwrap_or_default()
}

/// Checks that a call comes from the registered client, is signed and has a fresh timestamp.
fn check_client(emulator: &Emulator, generation: Generation, fields: &Fields) -> Result<(), Refusal> {
    let get = |name| field(fields, name);
    let needed = ["client_id", "client_secret", "scope", "timestamp", "state", "redirect_uri"];
    if let Some(name) = needed.into_iter().find(|name| get(name).is_empty()) {
        return Err(("invalid_request", format!("ESIA-007014: нет параметра {name}")));
    }
    if get("client_id") != emulator.esia.check_client {
        return Err(("invalid_client", "ESIA-008010: система не зарегистрирована".into()));
    }
    if uuid::Uuid::try_parse(get("state")).is_err() {
        return Err(("invalid_request", "ESIA-007003: state — не UUID".into()));
    }
    let time = jiff::Timestamp::strptime("%Y.%m.%d %H:%M:%S %z", get("timestamp"));
    if !time.is_ok_and(|time| (time.as_second() - jiff::Timestamp::now().as_second()).abs() <= SKEW_MAX) {
        return Err(("invalid_request", "ESIA-007015: timestamp неверен или устарел".into()));
    }
    let (system, secret) = (&emulator.keys.system, unbase(get("client_secret")));
    let signed = match generation {
        Generation::Older => system.signed_detached(
            ["scope", "timestamp", "client_id", "state"].map(get).concat().as_bytes(),
            &secret,
        ),
        Generation::Current => {
            // In which order CryptoPro prints the bytes of this hash is not known: both pass.
            let own = gost::digest(&system.der).unwrap_or_default();
            let named = hex::decode(get("client_certificate_hash")).unwrap_or_default();
            if named != own && !named.iter().rev().eq(&own) {
                return Err(("invalid_client", "ESIA-008010: client_certificate_hash не тот".into()));
            }
            let parts = ["client_id", "scope", "timestamp", "state", "redirect_uri", "code"];
            system.signed(parts.map(get).concat().as_bytes(), &secret)
        }
    };
    if signed {
        Ok(())
    } else {
        Err(("invalid_client", "ESIA-008010: подпись в client_secret неверна".into()))
    }
}

fn query(pairs: &(impl serde::Serialize + ?Sized)) -> String {
    serde_urlencoded::to_string(pairs).unwrap_or_default()
}

/// Serves the page for choosing a user. With `person=OID` or `person=deny` in the query, it redirects back to
/// the client.
fn page(emulator: &Emulator, generation: Generation, fields: &Fields) -> Response {
    let (redirect, state) = (field(fields, "redirect_uri"), field(fields, "state"));
    if !emulator.esia.registered(redirect) {
        return refuse(
            StatusCode::BAD_REQUEST,
            ("invalid_request", "ESIA-007023: чужой redirect_uri".into()),
        );
    }
    let back = |pairs: &[(&str, &str)]| {
        let joint = if redirect.contains('?') { '&' } else { '?' };
        Redirect::to(&format!("{redirect}{joint}{}&{}", query(pairs), query(&[("state", state)])))
            .into_response()
    };
    if let Err((error, description)) = check_client(emulator, generation, fields) {
        tracing::info!(error, description, "ESIA refuses");
        return back(&[("error", error), ("error_description", &description)]);
    }
    if field(fields, "response_type") != "code" {
        return back(&[
            ("error", "unsupported_response_type"),
            ("error_description", "ESIA-007009: нужен code"),
        ]);
    }
    let Some(picked) = fields.get("person") else { return Html(choice(fields)).into_response() };
    let Some(person) = PEOPLE.iter().find(|person| person.oid.to_string() == *picked) else {
        return back(&[("error", "access_denied"), ("error_description", "ESIA-007004: человек отказался")]);
    };
    let code = uuid::Uuid::new_v4().simple().to_string();
    let mut codes = emulator.esia.codes.lock();
    codes.truncate(CODES_MAX - 1);
    let (scope, at) = (field(fields, "scope").into(), jiff::Timestamp::now().as_second());
    codes.push_front(Grant { code: code.clone(), oid: person.oid, scope, redirect: redirect.into(), at });
    back(&[("code", &code)])
}

fn choice(fields: &Fields) -> String {
    let same = escape(&query(fields));
    let people = PEOPLE.iter().map(|Person { oid, name, snils, trusted }| {
        let note = if *trusted { "" } else { ", запись не подтверждена" };
        format!(
            "<a id=\"person-{oid}\" href=\"?{same}&amp;person={oid}\">{}<small>СНИЛС {snils}, № {oid}{note}</small></a>",
            name.join(" ")
        )
    });
    format!(
        "<!doctype html><html lang=\"ru\"><meta charset=\"utf-8\"><meta name=\"viewport\" content=\"width=device-width\">\
         <title>Учебная ЕСИА</title><style>body{{font:1rem/1.4 system-ui,sans-serif;max-width:30rem;margin:3rem auto;\
         padding:0 1rem}}a{{display:block;margin:.5rem 0;padding:.7rem 1rem;border:1px solid #889;border-radius:.4rem;\
         color:#036;text-decoration:none}}a:hover{{background:#eef}}small{{display:block;color:#555}}</style>\
         <h1>Учебная ЕСИА</h1><p>Это эмулятор, люди выдуманы. Кем войти?</p>{}\
         <a id=\"deny\" href=\"?{same}&amp;person=deny\">Отказаться</a></html>",
        people.collect::<String>()
    )
}

fn tokens(emulator: &Emulator, generation: Generation, fields: &Fields) -> Result<Value, Refusal> {
    check_client(emulator, generation, fields)?;
    if field(fields, "grant_type") != "authorization_code" {
        return Err(("unsupported_grant_type", "ESIA-007012: нужен authorization_code".into()));
    }
    let now = jiff::Timestamp::now().as_second();
    let grant = {
        let mut codes = emulator.esia.codes.lock();
        codes
            .iter()
            .position(|grant| grant.code == field(fields, "code"))
            .and_then(|place| codes.remove(place))
    };
    let grant =
        grant.filter(|grant| now - grant.at <= CODE_LIFE && grant.redirect == field(fields, "redirect_uri"));
    let Grant { oid, scope, .. } = grant.ok_or((
        "invalid_grant",
        "ESIA-007011: код неверен, использован или выдан для другого адреса".into(),
    ))?;
    let lie = emulator.hub.lock().rules.take("", |what| match what {
        Action::EsiaLie { lie } => Some(*lie),
        _ => None,
    });
    let forges = |this| lie == Some(this);
    let audience =
        if forges(TokenForgery::OtherAudience) { "SOMEBODY_ELSE" } else { &emulator.esia.check_client };
    let issuer = if forges(TokenForgery::OtherIssuer) { "http://esia.invalid/" } else { ISSUER };
    let from = if forges(TokenForgery::Expired) { now - 2 * TOKEN_LIFE } else { now };
    let session = uuid::Uuid::new_v4().to_string();
    let jwt = |purpose: &str, mut claims: Value| {
        let common = json!({
            "iss": issuer, "aud": audience, "iat": from, "nbf": from, "exp": from + TOKEN_LIFE, "urn:esia:sid": session,
        });
        common.as_object().into_iter().flatten().for_each(|(name, value)| claims[name] = value.clone());
        let algorithm = if forges(TokenForgery::AlgNone) { "none" } else { "GOST3410_2012_256" };
        let head = json!({ "alg": algorithm, "typ": "JWT", "sbt": purpose, "ver": 1 });
        let signed = [head, claims].map(|part| URL_SAFE_NO_PAD.encode(part.to_string())).join(".");
        let signature = match lie {
            Some(TokenForgery::AlgNone) => Ok(Vec::new()),
            Some(TokenForgery::WrongSignature) => emulator.keys.esia.sign(b"something else"),
            Some(TokenForgery::ForeignKey) => emulator.keys.provider.sign(signed.as_bytes()),
            _ => emulator.keys.esia.sign(signed.as_bytes()),
        };
        let signature = signature.map_err(|error| ("server_error", error.to_string()))?;
        Ok::<_, Refusal>(format!("{signed}.{}", URL_SAFE_NO_PAD.encode(signature)))
    };
    let trusted = PEOPLE.iter().any(|person| person.oid == oid && person.trusted);
    let subject = json!({ "urn:esia:sbj:typ": "P", "urn:esia:sbj:oid": oid, "urn:esia:sbj:is_tru": trusted });
    Ok(json!({
        "access_token": jwt("access", json!({ "client_id": audience, "scope": scope, "urn:esia:sbj_id": oid }))?,
        "id_token": jwt("id", json!({ "sub": oid, "auth_time": from, "urn:esia:sbj": subject }))?,
        "state": if forges(TokenForgery::OtherState) { session.as_str() } else { field(fields, "state") },
        "token_type": "Bearer",
        "expires_in": TOKEN_LIFE,
    }))
}

/// Returns the claims of the request's access token, if it is valid.
fn bearer(emulator: &Emulator, headers: &HeaderMap) -> Option<Value> {
    let token = headers.get(header::AUTHORIZATION)?.to_str().ok()?.strip_prefix("Bearer ")?;
    let (signed, signature) = token.rsplit_once('.')?;
    let claims: Value = serde_json::from_slice(&unbase(signed.split_once('.')?.1)).ok()?;
    let good = emulator.keys.esia.certificate.signed(signed.as_bytes(), &unbase(signature));
    (good && claims["exp"].as_i64()? > jiff::Timestamp::now().as_second()).then_some(claims)
}

/// Returns the personal data that the token's scope allows.
async fn person(State(emulator): Shared, Path(oid): Path<u64>, headers: HeaderMap) -> Response {
    let Some(claims) = bearer(&emulator, &headers) else {
        return refuse(
            StatusCode::UNAUTHORIZED,
            ("invalid_token", "ESIA-005013: маркер недействителен".into()),
        );
    };
    let Some(person) = PEOPLE.iter().find(|person| person.oid == oid && claims["urn:esia:sbj_id"] == oid)
    else {
        return refuse(
            StatusCode::FORBIDDEN,
            ("access_denied", "ESIA-005029: маркер другого человека".into()),
        );
    };
    let mut data = json!({ "trusted": person.trusted, "status": "REGISTERED" });
    for scope in claims["scope"].as_str().unwrap_or_default().split(' ') {
        match scope {
            "fullname" => {
                for (key, part) in ["lastName", "firstName", "middleName"].into_iter().zip(person.name) {
                    data[key] = part.into();
                }
            }
            "snils" => data["snils"] = person.snils.into(),
            "birthdate" => data["birthDate"] = "01.01.1990".into(),
            "gender" => data["gender"] = if person.name[2].ends_with("на") { "F" } else { "M" }.into(),
            _ => {}
        }
    }
    Json(data).into_response()
}

async fn logout(State(emulator): Shared, Query(fields): Query<Fields>) -> Response {
    match field(&fields, "redirect_url") {
        _ if field(&fields, "client_id") != emulator.esia.check_client => refuse(
            StatusCode::BAD_REQUEST,
            ("invalid_client", "ESIA-008010: система не зарегистрирована".into()),
        ),
        back if emulator.esia.registered(back) => Redirect::to(back).into_response(),
        _ => Html("<!doctype html><meta charset=\"utf-8\"><title>Учебная ЕСИА</title>Вы вышли.")
            .into_response(),
    }
}
