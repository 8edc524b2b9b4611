//! Builds a request to an SMS gateway from its description in the settings.
//!
//! The body is not a text template but a table whose values are filled in and then encoded as JSON or a form.
//! Values in the URL are percent-encoded. A message's text therefore cannot add a field or a recipient.

use crate::https::exchange::IDEMPOTENCY_KEY;
use anyhow::{Context as _, Result, bail};
use bytes::Bytes;
use http::{HeaderName, HeaderValue, Method, Request, header};
use serde_json::Value;
use std::collections::BTreeMap;

/// The values of the placeholders that differ between messages.
#[derive(Clone, Copy)]
pub(super) struct Values<'a> {
    pub id: &'a str,
    pub to: &'a str,
    pub text: &'a str,
    /// The gateway's own id of the message, which is known only in the query for its delivery report.
    pub reference: Option<&'a str>,
}

impl<'a> Values<'a> {
    pub fn digits(&self) -> &'a str {
        self.to.trim_start_matches('+')
    }
}

/// What all requests to a gateway share.
pub(super) struct Account {
    pub host: HeaderValue,
    pub headers: Vec<(HeaderName, String)>,
    pub login: Option<String>,
    pub secret: Option<String>,
}

enum Body {
    None,
    Json(Value),
    Form(BTreeMap<String, String>),
}

/// One kind of request, with placeholders.
pub(super) struct Template {
    method: Method,
    /// The URL's path and query.
    target: String,
    body: Body,
}

impl Template {
    /// `key` is the settings' section, for errors.
    pub fn new(
        key: &str,
        method: Option<&str>,
        target: &str,
        json: Option<Value>,
        form: Option<BTreeMap<String, String>>,
    ) -> Result<Self> {
        let body = match (json, form) {
            (None, None) => Body::None,
            (Some(json), None) => Body::Json(json),
            (None, Some(form)) => Body::Form(form),
            (Some(_), Some(_)) => bail!("{key}: expected json or form, not both"),
        };
        let method = match (method.map(str::to_uppercase).as_deref(), &body) {
            (None | Some("GET"), Body::None) => Method::GET,
            (None | Some("POST"), _) => Method::POST,
            (Some("PUT"), _) => Method::PUT,
            _ => bail!("{key}.method: expected POST, PUT, or GET without json and form"),
        };
        let target = if target.starts_with('/') { target.to_owned() } else { format!("/{target}") };
        Ok(Self { method, target, body })
    }

    pub fn request(&self, account: &Account, values: Values<'_>) -> Result<Request<Bytes>> {
        let plain = |template: &str| account.fill(template, values, str::to_owned);
        let (body, content_type) = match &self.body {
            Body::None => (String::new(), None),
            Body::Json(json) => (filled(json, &plain)?.to_string(), Some("application/json")),
            Body::Form(form) => {
                let pairs = form
                    .iter()
                    .map(|(name, value)| Ok(format!("{}={}", percent(name), percent(&plain(value)?))));
                (pairs.collect::<Result<Vec<_>>>()?.join("&"), Some("application/x-www-form-urlencoded"))
            }
        };
        // Also encode non-ASCII characters that are written in the configured URL.
        let target = account.fill(&self.target, values, percent)?;
        let target = target
            .chars()
            .map(|one| if one.is_ascii_graphic() { one.into() } else { percent(&one.to_string()) });
        let mut request = Request::builder()
            .method(self.method.clone())
            .uri(target.collect::<String>())
            .header(header::HOST, account.host.clone())
            .header(header::CONNECTION, "close")
            .header(IDEMPOTENCY_KEY, values.id)
            .body(Bytes::from(body))?;
        if let Some(content_type) = content_type {
            request.headers_mut().insert(header::CONTENT_TYPE, HeaderValue::from_static(content_type));
        }
        for (name, value) in &account.headers {
            let value = HeaderValue::from_str(&plain(value)?).with_context(|| format!("header {name}"))?;
            request.headers_mut().insert(name.clone(), value);
        }
        Ok(request)
    }

    /// Returns true if the two sets of values give different requests. Fails if a placeholder is unknown.
    pub fn tells_apart(&self, account: &Account, one: Values<'_>, other: Values<'_>) -> Result<bool> {
        let (one, other) = (self.request(account, one)?, self.request(account, other)?);
        Ok(one.uri() != other.uri() || one.headers() != other.headers() || one.body() != other.body())
    }
}

impl Account {
    /// Fills the placeholders of a value in one pass, so that substituted text is never expanded again.
    fn fill(&self, template: &str, values: Values<'_>, encode: fn(&str) -> String) -> Result<String> {
        let mut parts = template.split('{');
        let mut text = parts.next().unwrap_or("").to_owned();
        for part in parts {
            let (name, rest) = part.split_once('}').unwrap_or((part, ""));
            text.push_str(&encode(match name {
                "to" => values.to,
                "digits" => values.digits(),
                "text" => values.text,
                "id" => values.id,
                "reference" => values.reference.context("{reference} is known only in [gateway.report]")?,
                "login" => self.login.as_deref().context("{login} needs login")?,
                "secret" => self.secret.as_deref().context("{secret} needs secret_file")?,
                _ => bail!(
                    "{{{name}}}: expected {{to}}, {{digits}}, {{text}}, {{id}}, {{login}} or {{secret}}"
                ),
            }));
            text.push_str(rest);
        }
        Ok(text)
    }

    /// Masks the secret in a reply, because gateways quote the request and officers read the reply.
    pub fn without_secret(&self, reply: &str) -> String {
        let Some(secret) = &self.secret else { return reply.to_owned() };
        let quoted = Value::from(secret.as_str()).to_string();
        let basic = self.headers.iter().filter_map(|(_, value)| value.strip_prefix("Basic "));
        let encoded = percent(secret);
        let forms =
            basic.chain([&quoted[1..quoted.len() - 1], &encoded, secret]).filter(|form| !form.is_empty());
        forms.fold(reply.to_owned(), |reply, form| reply.replace(form, "***"))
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
