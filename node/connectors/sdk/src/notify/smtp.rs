//! Sends e-mail through the region's SMTP server, with one time-limited connection per message.
//!
//! | Server response | Verdict |
//! |---|---|
//! | accepts the message | complete |
//! | 5xx about the recipient or the message ([`Refusal`]) | reject |
//! | 5xx about the sender (greeting, password, address, relaying, spam); 4xx; no connection or STARTTLS; an invalid certificate; a timeout | fail |
//!
//! The commands are sent one by one, because lettre's transport does not report which one was refused.

use super::{Accepted, Notice, REPLY_QUOTE_MAX, authorities, one_line, refusal::Refusal, secret, time};
use crate::{
    https::exchange::certificates,
    message::{Verdict, explained},
};
use anyhow::{Context as _, Result, bail};
use lettre::{
    Address, Message,
    address::Envelope,
    message::{
        Attachment, Body, Mailbox, MultiPart, SinglePart,
        header::{ContentTransferEncoding, ContentType, HeaderName, HeaderValue},
    },
    transport::smtp::{
        Error,
        authentication::{Credentials, Mechanism},
        client::{AsyncSmtpConnection, Certificate, CertificateStore, TlsParameters},
        commands::{Data, Mail, Rcpt},
        extension::{ClientId, Extension, MailParameter},
    },
};
use serde::Deserialize;
use std::{
    path::{Path, PathBuf},
    time::Duration,
};
use tokio::time::timeout;

/// Time limit for QUIT, whose outcome does not matter once the message is accepted.
const QUIT_WITHIN: Duration = Duration::from_secs(2);
/// Maximum length of the sender's name, in characters.
const NAME_MAX: usize = 100;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct SmtpV1 {
    host: String,
    port: Option<u16>,
    #[serde(default)]
    security: Security,
    ca: Option<PathBuf>,
    user: Option<String>,
    password_file: Option<PathBuf>,
    from: String,
    from_name: Option<String>,
    reply_to: Option<String>,
    hello: Option<String>,
    within_ms: Option<u64>,
}

#[derive(Clone, Copy, PartialEq, Eq, Default, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Security {
    /// STARTTLS is mandatory; nothing is sent to a server that does not offer it.
    #[default]
    Starttls,
    Tls,
    None,
}

pub(super) struct Smtp {
    host: String,
    port: u16,
    /// Parameters for implicit TLS. `starttls` is set instead for STARTTLS.
    tls: Option<TlsParameters>,
    starttls: Option<TlsParameters>,
    credentials: Option<Credentials>,
    from: Mailbox,
    reply_to: Option<Address>,
    hello: ClientId,
    within: Duration,
}

impl Smtp {
    pub fn new(file: SmtpV1, folder: &Path) -> Result<Self> {
        let tls = if file.security == Security::None {
            None
        } else {
            let mut builder =
                TlsParameters::builder(file.host.clone()).certificate_store(CertificateStore::None);
            for authority in certificates(&authorities(file.ca, folder)).context("smtp.ca")? {
                builder = builder.add_root_certificate(Certificate::from_der(authority.to_vec())?);
            }
            Some(builder.build_rustls().context("smtp.host, smtp.ca")?)
        };
        let credentials = match (file.user, file.password_file) {
            (None, None) => None,
            (Some(_), Some(_)) if tls.is_none() => bail!("smtp.security: a password is not sent in clear"),
            (Some(user), Some(path)) => {
                Some(Credentials::new(user, secret("smtp.password_file", &folder.join(path))?))
            }
            _ => bail!("smtp.user and smtp.password_file stand together"),
        };
        let own = |key: &str, text: &str| {
            let own = address(text).filter(|address| address.user().is_ascii());
            own.with_context(|| format!("{key}: expected an address such as mfc@example.ru"))
        };
        let from = own("smtp.from", &file.from)?;
        let hello = file.hello.unwrap_or_else(|| from.domain().to_owned());
        if hello.is_empty() || !hello.bytes().all(|byte| byte.is_ascii_graphic()) {
            bail!("smtp.hello: expected the name of a host");
        }
        let (tls, starttls, port) = match file.security {
            Security::Starttls => (None, tls, 587),
            Security::Tls => (tls, None, 465),
            Security::None => (None, None, 25),
        };
        Ok(Self {
            host: file.host,
            port: file.port.unwrap_or(port),
            tls,
            starttls,
            credentials,
            from: Mailbox::new(file.from_name.map(|name| one_line(&name, NAME_MAX)), from),
            reply_to: file.reply_to.map(|text| own("smtp.reply_to", &text)).transpose()?,
            hello: ClientId::Domain(hello),
            within: time("smtp.within_ms", file.within_ms.unwrap_or(60_000))?,
        })
    }

    pub async fn send(&self, letter: &Notice) -> Result<Accepted, Verdict> {
        let to = address(&letter.to).ok_or_else(|| {
            Verdict::reject(explained("Адрес указан неверно", "mail cannot go to such an address"))
        })?;
        let mail = self
            .compose(letter, &to)
            .map_err(|error| Verdict::reject(explained("Не удалось составить письмо", &error.to_string())))?;
        let late = |_| {
            let details = format!("the mail server has not taken it within {:?}", self.within);
            Verdict::fail(explained("Почтовый сервер не отвечает", &details))
        };
        let (mut connection, taken) = timeout(self.within, self.deliver(to, &mail)).await.map_err(late)??;
        let _gone = timeout(QUIT_WITHIN, connection.quit()).await;
        Ok(taken)
    }

    /// Builds the e-mail. The recipient has no display name, so user input appears only in the subject and
    /// the text.
    fn compose(&self, letter: &Notice, to: &Address) -> Result<Vec<u8>, lettre::error::Error> {
        let id: String =
            letter.id.chars().filter(|one| one.is_ascii_alphanumeric() || ".-".contains(*one)).collect();
        let automatic = HeaderName::new_from_ascii_str("Auto-Submitted");
        let mut builder = Message::builder()
            .envelope(Envelope::new(Some(self.from.email.clone()), vec![to.clone()])?)
            .from(self.from.clone())
            .to(to.clone().into())
            .subject(&letter.subject)
            // The id is the same in every attempt, so mail programs hide duplicates.
            .message_id(Some(format!("<{id}@{}>", self.from.email.domain())))
            // Suppress automatic out-of-office replies (RFC 3834).
            .raw_header(HeaderValue::new(automatic, "auto-generated".to_owned()));
        if let Some(reply_to) = &self.reply_to {
            builder = builder.reply_to(reply_to.clone().into());
        }
        let text =
            SinglePart::builder().header(ContentType::TEXT_PLAIN).header(ContentTransferEncoding::Base64);
        let text = text.body(format!("{}\n", letter.text));
        let Some(file) = &letter.attachment else { return Ok(builder.singlepart(text)?.formatted()) };
        // Always use base64, because a mail server may change line endings in other encodings.
        let content = Body::new_with_encoding(file.content.clone(), ContentTransferEncoding::Base64);
        let content = content.unwrap_or_else(Body::new);
        let media_type = ContentType::parse(&file.media_type).unwrap_or(ContentType::TEXT_PLAIN);
        let file = Attachment::new(one_line(&file.name, NAME_MAX)).body(content, media_type);
        Ok(builder.multipart(MultiPart::mixed().singlepart(text).singlepart(file))?.formatted())
    }

    async fn deliver(&self, to: Address, mail: &[u8]) -> Result<(AsyncSmtpConnection, Accepted), Verdict> {
        let failed = |sentence: &'static str, what: &'static str| {
            move |error: Error| Verdict::fail(explained(sentence, &describe(what, &error)))
        };
        let ours = |what: &'static str| failed(Refusal::Sender.sentence(), what);
        let server = (self.host.as_str(), self.port);
        let connection =
            AsyncSmtpConnection::connect_tokio1(server, None, &self.hello, self.tls.clone(), None);
        let mut connection =
            connection.await.map_err(failed("Нет связи с почтовым сервером", "no connection"))?;
        if let Some(tls) = &self.starttls {
            connection
                .starttls(tls.clone(), &self.hello)
                .await
                .map_err(failed("Нет защищённой связи с почтовым сервером", "STARTTLS"))?;
        }
        if let Some(credentials) = &self.credentials {
            connection
                .auth(&[Mechanism::Plain, Mechanism::Login], credentials)
                .await
                .map_err(failed("Не удалось войти на почтовый сервер", "signing in"))?;
        }
        let mut parameters = Vec::new();
        if !to.user().is_ascii() {
            if !connection.server_info().supports_feature(Extension::SmtpUtfEight) {
                return Err(Verdict::reject(
                    "Почтовый сервер принимает только адреса с латинскими буквами до знака @",
                ));
            }
            parameters.push(MailParameter::SmtpUtfEight);
        }
        connection
            .command(Mail::new(Some(self.from.email.clone()), parameters))
            .await
            .map_err(ours("the sender"))?;
        connection
            .command(Rcpt::new(to, Vec::new()))
            .await
            .map_err(|error| verdict_for("the recipient", &error))?;
        connection.command(Data).await.map_err(ours("the letter"))?;
        let response = connection.message(mail).await.map_err(|error| verdict_for("the letter", &error))?;
        let reply = format!("{} {}", response.code(), response.message().collect::<Vec<_>>().join(" "));
        let reply = one_line(&reply, REPLY_QUOTE_MAX);
        Ok((connection, Accepted { summary: reply.clone(), reply, reference: None }))
    }
}

/// Parses an address and converts its domain to Punycode, so that `anna@пример.рф` needs no server extension.
fn address(text: &str) -> Option<Address> {
    let (user, domain) = text.rsplit_once('@')?;
    if user
        .contains(|letter: char| letter.is_whitespace() || letter.is_control() || "<>\"\\".contains(letter))
    {
        return None;
    }
    let url::Host::Domain(domain) = url::Host::parse(domain).ok()? else { return None };
    Address::new(user, domain).ok()
}

fn describe(what: &str, error: &Error) -> String {
    format!("SMTP, {what}: {}", one_line(&error.to_string(), REPLY_QUOTE_MAX))
}

/// Maps the refusal of the recipient or the message to a verdict.
fn verdict_for(what: &str, error: &Error) -> Verdict {
    let refusal = match error.status() {
        Some(code) if error.is_permanent() => Refusal::of(&code.to_string(), &error.to_string()),
        _ => Refusal::Temporary,
    };
    let reason = explained(refusal.sentence(), &describe(what, error));
    if refusal.is_final() { Verdict::reject(reason) } else { Verdict::fail(reason) }
}
