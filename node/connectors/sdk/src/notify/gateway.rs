//! Sends SMS through an HTTP gateway. Every provider's API differs, so the settings describe the request and
//! how to recognise success and permanent rejection.
//!
//! The body is not a text template but a table whose values are filled in and then encoded as JSON or a form.
//! Values in the URL are percent-encoded. A message's text therefore cannot add a field or a recipient.

use super::{Accepted, Notice, REPLY_QUOTE_MAX, authorities, one_line, secret, time};
use crate::{
    https::{
        exchange::{Answer, Exchange, IDEMPOTENCY_KEY},
        settings::Service,
    },
    message::Verdict,
};
use anyhow::{Context as _, Result, anyhow, bail};
use base64::{Engine as _, engine::general_purpose::STANDARD};
use bytes::Bytes;
use http::{HeaderName, HeaderValue, Method, Request, Uri, header};
use http_body_util::Full;
use okno_http::Proxy;
use serde::Deserialize;
use serde_json::Value;
use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

/// Size limit of a gateway's response. `REPLY_MAX` characters of it are stored with the sent text, so that
/// both fit a channel body after escaping.
const ANSWER_BYTES_MAX: usize = 64 * 1024;
const REPLY_MAX: usize = 4_000;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct GatewayV1 {
    url: String,
    method: Option<String>,
    #[serde(default)]
    plain_http: bool,
    ca: Option<PathBuf>,
    secret_file: Option<PathBuf>,
    basic_user: Option<String>,
    #[serde(default)]
    headers: BTreeMap<String, String>,
    json: Option<Value>,
    form: Option<BTreeMap<String, String>>,
    #[serde(default)]
    success: ReplyPattern,
    rejected: Option<Vec<ReplyPattern>>,
    connect_ms: Option<u64>,
    answer_ms: Option<u64>,
    proxy: Option<String>,
    proxy_credentials_file: Option<PathBuf>,
}

/// A pattern for gateway responses; all given conditions must hold.
#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
struct ReplyPattern {
    /// Matching HTTP statuses. If empty, success needs any 2xx, and a rejection matches any status.
    status: Vec<u16>,
    /// A JSON pointer, such as `/messages/0/status`, to a value that must exist and not be null.
    field: Option<String>,
    /// Allowed values of the field. A number equals a string with the same text.
    is: Vec<Value>,
    contains: Option<String>,
}

enum Body {
    None,
    Json(Value),
    Form(BTreeMap<String, String>),
}

pub(super) struct Gateway {
    exchange: Exchange,
    method: Method,
    host: HeaderValue,
    /// The URL's path and query, with placeholders.
    target: String,
    headers: Vec<(HeaderName, String)>,
    body: Body,
    secret: Option<String>,
    success: ReplyPattern,
    rejected: Vec<ReplyPattern>,
}

impl Gateway {
    pub fn new(file: GatewayV1, folder: &Path) -> Result<Self> {
        let (scheme, rest) = file.url.split_once("://").unwrap_or(("", ""));
        if scheme != "https" && !(scheme == "http" && file.plain_http) {
            bail!("gateway.url: expected https://…, or http://… with plain_http = true");
        }
        let (host, target) = rest.split_at(rest.find(['/', '?']).unwrap_or(rest.len()));
        if host.contains(['@', '{']) {
            bail!("gateway.url: expected a plain host; a password stands in secret_file");
        }
        let url: Uri = format!("{scheme}://{host}/").parse().context("gateway.url")?;
        let (body, content_type) = match (file.json, file.form) {
            (None, None) => (Body::None, "text/plain"),
            (Some(json), None) => (Body::Json(json), "application/json"),
            (None, Some(form)) => (Body::Form(form), "application/x-www-form-urlencoded"),
            (Some(_), Some(_)) => bail!("gateway: expected json or form, not both"),
        };
        let method = match (file.method.map(|method| method.to_uppercase()).as_deref(), &body) {
            (None | Some("GET"), Body::None) => Method::GET,
            (None | Some("POST"), _) => Method::POST,
            (Some("PUT"), _) => Method::PUT,
            _ => bail!("gateway.method: expected POST, PUT, or GET without json and form"),
        };
        let secret =
            file.secret_file.map(|path| secret("gateway.secret_file", &folder.join(path))).transpose()?;
        let mut headers = Vec::new();
        if !matches!(body, Body::None) {
            headers.push((header::CONTENT_TYPE, content_type.to_owned()));
        }
        if let Some(user) = file.basic_user {
            let password =
                secret.as_ref().context("gateway.basic_user: its password stands in secret_file")?;
            headers.push((
                header::AUTHORIZATION,
                format!("Basic {}", STANDARD.encode(format!("{user}:{password}"))),
            ));
        }
        for (name, value) in file.headers {
            if value.contains("{text}") {
                bail!("gateway.headers.{name}: a header cannot carry the text");
            }
            headers.push((name.parse().with_context(|| format!("gateway.headers.{name}"))?, value));
        }
        let rejected = file
            .rejected
            .unwrap_or_else(|| vec![ReplyPattern { status: vec![400, 422], ..ReplyPattern::default() }]);
        file.success.check("gateway.success")?;
        for pattern in &rejected {
            pattern.check("gateway.rejected")?;
            if pattern.status.is_empty() && pattern.field.is_none() && pattern.contains.is_none() {
                bail!("gateway.rejected: expected status, field or contains in each");
            }
        }
        let service = Service {
            url,
            ca: authorities(file.ca, folder),
            own: None,
            connect: time("gateway.connect_ms", file.connect_ms.unwrap_or(5_000))?,
            answer: time("gateway.answer_ms", file.answer_ms.unwrap_or(30_000))?,
            answer_bytes_max: ANSWER_BYTES_MAX,
            content_type: HeaderValue::from_static(content_type),
        };
        let credentials = file.proxy_credentials_file.map(|path| folder.join(path));
        let proxy = Proxy::from_settings(file.proxy.as_deref(), credentials.as_deref())
            .map_err(|error| anyhow!("gateway.{error}"))?;
        let gateway = Self {
            exchange: Exchange::with_proxy(service, proxy).context("gateway")?,
            method,
            host: host.parse().context("gateway.url")?,
            target: if target.starts_with('/') { target.to_owned() } else { format!("/{target}") },
            headers,
            body,
            secret,
            success: file.success,
            rejected,
        };
        gateway.check_template().map(|()| gateway)
    }

    /// Builds sample requests, so that a faulty template is reported at startup rather than with the first
    /// notice.
    fn check_template(&self) -> Result<()> {
        let sample = |to: &str, text: &str| {
            let notice = Notice {
                id: "1.n1".into(),
                to: to.into(),
                subject: String::new(),
                text: text.into(),
                attachment: None,
            };
            let (head, body) = self.request(&notice).context("gateway")?.into_parts();
            anyhow::Ok((head.uri, head.headers, body))
        };
        let usual = sample("+79000000000", "a")?;
        if usual == sample("+79000000001", "a")? || usual == sample("+79000000000", "b")? {
            bail!("gateway: expected {{text}}, and {{to}} or {{digits}}, in url, json or form");
        }
        Ok(())
    }

    pub async fn send(&self, notice: &Notice) -> Result<Accepted, Verdict> {
        let digits = notice.to.strip_prefix('+').unwrap_or("");
        if digits.is_empty() || !digits.bytes().all(|byte| byte.is_ascii_digit()) {
            return Err(Verdict::reject("expected one number such as +79000000000"));
        }
        let request = self.request(notice).map_err(|error| Verdict::reject(format!("{error:#}")))?;
        let answer = self.exchange.send(request.map(Full::new), &notice.id).await;
        let Answer { status, retry_after, body } =
            answer.map_err(|fault| Verdict::fail(format!("gateway: {fault}")))?;
        let reply = String::from_utf8_lossy(&body);
        let taken = (status.is_success() || !self.success.status.is_empty())
            && self.success.fits(status.as_u16(), &reply);
        let never = self.rejected.iter().any(|pattern| pattern.fits(status.as_u16(), &reply));
        let reply = self.without_secret(&reply);
        let reason = one_line(&format!("HTTP {} {reply}", status.as_u16()), REPLY_QUOTE_MAX);
        let reply: String = reply.chars().take(REPLY_MAX).collect();
        // A rejection pattern overrides the success pattern, because many gateways return 200 even for
        // errors.
        if taken && !never {
            return Ok(Accepted { summary: reason, reply });
        }
        let body = (!reply.is_empty()).then(|| Bytes::from(reply));
        Err(if never {
            Verdict::Reject { reason, body }
        } else {
            Verdict::Fail { reason, retry_after, body }
        })
    }

    /// Masks the secret in a reply, because gateways quote the request and officers read the reply.
    fn without_secret(&self, reply: &str) -> String {
        let Some(secret) = &self.secret else { return reply.to_owned() };
        let quoted = Value::from(secret.as_str()).to_string();
        let basic = self.headers.iter().filter_map(|(_, value)| value.strip_prefix("Basic "));
        let encoded = percent(secret);
        let forms =
            basic.chain([&quoted[1..quoted.len() - 1], &encoded, secret]).filter(|form| !form.is_empty());
        forms.fold(reply.to_owned(), |reply, form| reply.replace(form, "***"))
    }

    fn request(&self, notice: &Notice) -> Result<Request<Bytes>> {
        let plain = |template: &str| self.fill(template, notice, str::to_owned);
        let body = match &self.body {
            Body::None => String::new(),
            Body::Json(json) => filled(json, &plain)?.to_string(),
            Body::Form(form) => {
                let pairs = form
                    .iter()
                    .map(|(name, value)| Ok(format!("{}={}", percent(name), percent(&plain(value)?))));
                pairs.collect::<Result<Vec<_>>>()?.join("&")
            }
        };
        // Also encode non-ASCII characters that are written in the configured URL.
        let target = self.fill(&self.target, notice, percent)?;
        let target = target
            .chars()
            .map(|one| if one.is_ascii_graphic() { one.into() } else { percent(&one.to_string()) });
        let mut request = Request::builder()
            .method(self.method.clone())
            .uri(target.collect::<String>())
            .header(header::HOST, self.host.clone())
            .header(header::CONNECTION, "close")
            .header(IDEMPOTENCY_KEY, &notice.id)
            .body(Bytes::from(body))?;
        for (name, value) in &self.headers {
            let value = HeaderValue::from_str(&plain(value)?).with_context(|| format!("header {name}"))?;
            request.headers_mut().insert(name.clone(), value);
        }
        Ok(request)
    }

    /// Fills the placeholders of a value in one pass, so that substituted text is never expanded again.
    fn fill(&self, template: &str, notice: &Notice, encode: fn(&str) -> String) -> Result<String> {
        let mut parts = template.split('{');
        let mut text = parts.next().unwrap_or("").to_owned();
        for part in parts {
            let (name, rest) = part.split_once('}').unwrap_or((part, ""));
            text.push_str(&encode(match name {
                "to" => &notice.to,
                "digits" => notice.to.trim_start_matches('+'),
                "text" => &notice.text,
                "id" => &notice.id,
                "secret" => self.secret.as_deref().context("{secret} needs secret_file")?,
                _ => {
                    return Err(anyhow!(
                        "{{{name}}}: expected {{to}}, {{digits}}, {{text}}, {{id}} or {{secret}}"
                    ));
                }
            }));
            text.push_str(rest);
        }
        Ok(text)
    }
}

fn filled(json: &Value, fill: &impl Fn(&str) -> Result<String>) -> Result<Value> {
    Ok(match json {
        Value::String(template) => Value::String(fill(template)?),
        Value::Array(items) => {
            Value::Array(items.iter().map(|item| filled(item, fill)).collect::<Result<_>>()?)
        }
        Value::Object(fields) => {
            let fields = fields.iter().map(|(name, value)| Ok((name.clone(), filled(value, fill)?)));
            Value::Object(fields.collect::<Result<_>>()?)
        }
        Value::Null | Value::Bool(_) | Value::Number(_) => json.clone(),
    })
}

/// Percent-encodes everything but RFC 3986's unreserved characters, which is safe in a path, a query or a
/// form.
fn percent(text: &str) -> String {
    let one = |byte: u8| match byte {
        b'-' | b'.' | b'_' | b'~' => char::from(byte).to_string(),
        _ if byte.is_ascii_alphanumeric() => char::from(byte).to_string(),
        _ => format!("%{byte:02X}"),
    };
    text.bytes().map(one).collect()
}

impl ReplyPattern {
    fn check(&self, key: &str) -> Result<()> {
        match &self.field {
            Some(field) if !field.starts_with('/') => {
                bail!("{key}.field: expected a JSON pointer such as /status")
            }
            None if !self.is.is_empty() => bail!("{key}.is: needs field"),
            _ => Ok(()),
        }
    }

    fn fits(&self, status: u16, reply: &str) -> bool {
        let read = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        let has = |field: &String| {
            let json: Value = serde_json::from_str(reply.trim_start_matches('\u{feff}')).unwrap_or_default();
            let found = json.pointer(field).filter(|found| !found.is_null());
            found
                .is_some_and(|found| self.is.is_empty() || self.is.iter().any(|one| read(one) == read(found)))
        };
        (self.status.is_empty() || self.status.contains(&status))
            && self.contains.as_ref().is_none_or(|part| reply.contains(part))
            && self.field.as_ref().is_none_or(has)
    }
}
