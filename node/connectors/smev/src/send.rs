//! Sends outbound requests. A request is built and signed, its id and bytes are stored in the channel, and
//! only then is it sent. A redelivery resends the stored bytes unchanged.
//!
//! After a restore that would not help: SMEV rejects a repeated id with `MessageIsAlreadySent`, and never delivers an
//! acknowledged answer again. A doubted request therefore gets a new id, if its kind is repeatable.

use crate::{
    Connector, Transient, dsig,
    envelope::Request,
    fault::Reaction,
    heavy, ids,
    soap::Receipt,
    xml::{self, Invalid},
};
use bytes::Bytes;
use jiff::{SignedDuration, Timestamp};
use okno_client::{
    reason,
    state::{Answer, EXTRAS, Extras, Outcome, Raw, to_sign},
    v1::{self, message_note::Said},
};
use okno_connectors::{Handler, Message, Verdict, Work, message::BODY_BYTES_MAX};
use okno_data_kinds::{Kind, MessageInfo};
use std::sync::Arc;

/// The reason for which a doubted request that is not repeatable becomes a dead letter.
const DOUBTED: &str = "После восстановления системы неизвестно, исполнен ли этот запрос, а повторять его без проверки нельзя. \
                       Уточните в ведомстве";

/// The connector as a handler of the channel's messages.
pub struct Sender(pub Arc<Connector>);

/// The reason that a request cannot be sent.
pub enum Stop {
    Later(Transient),
    /// The request is invalid and can never be sent.
    Reject(String),
    /// An operator must fix something first.
    Operator(String),
}

impl<T: Into<Transient>> From<T> for Stop {
    fn from(later: T) -> Self {
        Self::Later(later.into())
    }
}

fn of_kind(error: okno_data_kinds::Error) -> Stop {
    if error.is_setup() { Stop::Operator(error.in_russian()) } else { Stop::Reject(error.in_russian()) }
}

fn malformed(why: impl std::fmt::Display) -> Stop {
    Stop::Reject(format!("Запрос заполнен неверно: {why}"))
}

/// Rejects a request that lacks its official's signature, and returns what that official must sign.
fn unsigned(content: &str) -> Result<Verdict, Stop> {
    let signed_info = dsig::signed_info(xml::parse(content.as_bytes()).map_err(malformed)?.root_element())
        .map_err(malformed)?;
    let details =
        [(to_sign::CONTENT.to_owned(), content.to_owned()), (to_sign::SIGNED_INFO.to_owned(), signed_info)]
            .into();
    let summary =
        "Запрос ещё не отправлен: ведомство требует подпись сотрудника. Откройте запрос и подпишите его"
            .to_owned();
    let answer = Answer { outcome: Outcome::Refused, summary, details, ..Answer::default() };
    Ok(Verdict::Reject {
        body: Some(serde_json::to_vec(&answer).map_err(malformed)?.into()),
        reason: answer.summary,
    })
}

fn postponed(reason: String) -> v1::PostponeMessage {
    v1::PostponeMessage { reason, ..Default::default() }
}

impl Handler for Sender {
    fn problem(&self) -> Option<String> {
        self.0.problem.borrow().clone()
    }

    async fn handle(&self, message: Message, work: Work) -> Verdict {
        let is_feed = self.0.kinds.get(&message.kind).is_some_and(|kind| kind.is_feed());
        let verdict = match self.0.deliver(&message, &work).await {
            Ok(verdict) => verdict,
            Err(Stop::Later(later)) => Verdict::Postpone(postponed(later.0)),
            Err(Stop::Reject(reason)) => Verdict::Reject { reason, body: None },
            Err(Stop::Operator(reason)) => {
                Verdict::Postpone(v1::PostponeMessage { dead: true, ..postponed(reason) })
            }
        };
        self.0.beat.next().await;
        match verdict {
            // No officer reads a feed's results, so make a rejection a dead letter.
            Verdict::Reject { reason, body } if is_feed => {
                Verdict::Postpone(v1::PostponeMessage { dead: true, anew: true, body, ..postponed(reason) })
            }
            verdict => verdict,
        }
    }
}

impl Connector {
    async fn deliver(&self, message: &Message, work: &Work) -> Result<Verdict, Stop> {
        if work.doubted && !self.kinds.get(&message.kind).is_some_and(|kind| kind.is_repeatable()) {
            return Err(Stop::Operator(DOUBTED.to_owned()));
        }
        let (id, envelope) = match self.earlier_send(message, work).await? {
            Some(left) => left,
            None => {
                let kind = self.kinds.get(&message.kind);
                let kind = kind.ok_or_else(|| {
                    Stop::Operator(format!("Модуль вида сведений {} не установлен", message.kind))
                })?;
                let mut fields: serde_json::Value =
                    serde_json::from_slice(&message.body).map_err(malformed)?;
                let extras = fields.as_object_mut().and_then(|fields| fields.remove(EXTRAS));
                let extras: Extras =
                    extras.map(serde_json::from_value).transpose().map_err(malformed)?.unwrap_or_default();
                if kind.is_local() {
                    let answer =
                        tokio::task::block_in_place(|| kind.answer_locally(&fields)).map_err(of_kind)?;
                    let body = serde_json::to_vec(&answer).map_err(malformed)?;
                    return Ok(Verdict::complete(answer.summary, body));
                }
                if let Some(folder) = self.smev.folders.get(kind.code()) {
                    return self.export(&kind, &fields, message, folder);
                }
                let (now, test) = (Timestamp::now(), self.smev.test || extras.test);
                let earlier = work.left.as_ref().filter(|_| !work.doubted);
                let about = MessageInfo {
                    id: earlier.map_or_else(|| ids::fresh(now, test), |(id, _)| id.clone()),
                    now,
                    test,
                };
                if kind.needs_personal_signature() && extras.signature.is_empty() {
                    return unsigned(&kind.request(&fields, &about).map_err(of_kind)?);
                }
                let attachments = self.enclose((message, work), &extras.attachments).await?;
                let (envelope, id) =
                    (self.build(&about, &kind, (&fields, &extras), &attachments).await?, about.id);
                self.record_send((message, work), &id, &envelope).await?;
                (id, envelope)
            }
        };
        let receipt = if self.adapter.is_some() {
            self.send_to_adapter(envelope).await?
        } else {
            self.send("SendRequest", &id, envelope).await?
        };
        let Receipt::Fault(fault, bytes) = receipt else {
            return Ok(Verdict::Await);
        };
        tracing::warn!(request = message.id, id, fault = fault.name, "SMEV does not take a request");
        let reason = fault.describe();
        let body = Some(bytes).filter(|bytes| bytes.len() <= BODY_BYTES_MAX / 4);
        // A fault without a name comes from a server or proxy error, so retry.
        let unknown = if fault.name.is_empty() { Reaction::Repeat } else { Reaction::Operator };
        let (anew, dead) = match fault.reaction().unwrap_or(unknown) {
            Reaction::Taken => return Ok(Verdict::Await),
            Reaction::Repeat => (false, false),
            Reaction::Anew => (true, false),
            Reaction::Operator | Reaction::Ignore => (true, true),
            Reaction::Reject => {
                let text = body.map(|body| String::from_utf8_lossy(&body).into_owned()).unwrap_or_default();
                let received = Raw { size: text.len() as u64, text, ..Raw::default() };
                let answer = Answer {
                    outcome: Outcome::Refused,
                    summary: reason.clone(),
                    message_id: id,
                    received,
                    ..Answer::default()
                };
                return Ok(Verdict::Reject {
                    reason,
                    body: serde_json::to_vec(&answer).ok().map(Bytes::from),
                });
            }
        };
        Ok(Verdict::Postpone(v1::PostponeMessage { anew, dead, body, ..postponed(reason) }))
    }

    /// Returns the stored id and bytes of an earlier send, if there was one and they are readable.
    async fn earlier_send(
        &self,
        message: &Message,
        work: &Work,
    ) -> Result<Option<(String, Bytes)>, Transient> {
        let Some((id, body)) = work.left.clone().filter(|_| !work.doubted) else { return Ok(None) };
        let request = v1::FetchBodyRequest {
            channel: self.channel.clone(),
            message_id: message.id.clone(),
            token: work.token.clone(),
            body: Some(body),
        };
        let body = self.client.call(request).await?.response.body;
        let Ok(elsewhere) = serde_json::from_slice::<Raw>(&body) else { return Ok(Some((id, body))) };
        match elsewhere.bytes(&self.client).await {
            Ok(bytes) => Ok(Some((id, bytes.into()))),
            // A connector with another certificate uploaded the file. Rebuild the message under the same id.
            Err(error) if error.reason() == reason::FILE_UNKNOWN => Ok(None),
            Err(error) => Err(error.into()),
        }
    }

    /// Writes a request into a folder instead of sending it. A redelivery replaces the same file.
    fn export(
        &self,
        kind: &Kind,
        fields: &serde_json::Value,
        message: &Message,
        folder: &std::path::Path,
    ) -> Result<Verdict, Stop> {
        let about = MessageInfo {
            id: ids::fresh(Timestamp::now(), false),
            now: Timestamp::now(),
            test: self.smev.test,
        };
        let (xml, name) = (
            kind.request(fields, &about).map_err(of_kind)?,
            crate::receive::fingerprint(message.id.as_bytes()),
        );
        let (partial, whole) = (folder.join(format!(".{name}")), folder.join(format!("{name}.xml")));
        let write = || {
            std::fs::write(&partial, xml)?;
            std::fs::File::open(&partial)?.sync_all()?;
            std::fs::rename(&partial, &whole)?;
            std::fs::File::open(folder)?.sync_all()
        };
        tokio::task::block_in_place(write)
            .map_err(|error| Transient(format!("Файл не записан в {}: {error}", folder.display())))?;
        let answer =
            Answer { summary: format!("Записано в файл {name}.xml"), ..Answer::default() };
        Ok(Verdict::complete(answer.summary.clone(), serde_json::to_vec(&answer).map_err(malformed)?))
    }

    /// Returns the bytes to post for a request.
    pub(crate) async fn build(
        &self,
        about: &MessageInfo,
        kind: &Kind,
        (fields, extras): (&serde_json::Value, &Extras),
        attachments: &[crate::envelope::Attached],
    ) -> Result<Bytes, Stop> {
        let MessageInfo { id, now, test } = about.clone();
        let (content, personal_signature) = if extras.content.is_empty() && extras.signature.is_empty() {
            (kind.request(fields, about).map_err(of_kind)?, String::new())
        } else {
            self.ready_made(kind, extras).await?
        };
        let options = kind.envelope(fields, about).map_err(of_kind)?;
        if let Some(adapter) = &self.adapter {
            if !attachments.is_empty()
                || kind.package_namespaces().next().is_some()
                || options != Default::default()
            {
                return Err(Stop::Operator(format!(
                    "Через адаптер СМЭВ нельзя отправить {} с вложениями или маршрутом",
                    kind.code()
                )));
            }
            return Ok(crate::adapter::request(adapter, about, &content, &personal_signature).into());
        }
        let routing = self.route(&id, &options).await?.map_err(malformed)?;
        if !routing.is_empty() && !self.smev.writer().is_extended() {
            let why = format!(
                "Вид сведений {} называет получателей, а для этого нужна версия СМЭВ 1.3",
                kind.code()
            );
            return Err(Stop::Operator(why));
        }
        let documents = kind.package(fields, about).map_err(of_kind)?;
        let package = self.pack(documents).await?;
        let span = self
            .smev
            .end_of_life_ms
            .and_then(|span| i64::try_from(span).ok())
            .map(SignedDuration::from_millis);
        let request = Request {
            id: &id,
            content: &content,
            personal_signature: &personal_signature,
            attachments,
            package: package.as_ref(),
            options: Some(&options),
            routing: &routing,
            end_of_life: span.and_then(|span| now.checked_add(span).ok()),
            test,
        };
        let weight = if attachments.is_empty() { 0 } else { usize::MAX };
        let unsigned = heavy(weight, || self.smev.writer().request(&request));
        self.seal(&unsigned).await?.map_err(malformed)
    }

    /// Validates ready-made content and an officer's signature over it. Returns only the root element of
    /// each.
    async fn ready_made(&self, kind: &Kind, extras: &Extras) -> Result<(String, String), Stop> {
        let element = |text: &str| {
            Ok::<_, Invalid>(text[xml::parse(text.as_bytes())?.root_element().range()].to_owned())
        };
        let content = element(&extras.content).map_err(malformed)?;
        kind.check(&content).map_err(of_kind)?;
        if extras.signature.is_empty() {
            return Ok((content, String::new()));
        }
        let signature = element(&extras.signature).map_err(malformed)?;
        let both = format!("<both><signature>{signature}</signature>{content}</both>");
        let both = xml::parse(both.as_bytes()).map_err(malformed)?;
        let both = both.root_element();
        let refused = |why: Invalid| Stop::Reject(format!("Подпись сотрудника не принята: {why}"));
        let (holder, signed) =
            both.first_element_child().zip(both.last_element_child()).ok_or_else(|| malformed("content"))?;
        dsig::claim(holder, signed).map_err(refused)?.verify(&self.signer).await?.map_err(refused)?;
        Ok((content, signature))
    }

    /// Stores a message's id and bytes in the channel. After that it may be sent, and its id survives a
    /// crash.
    async fn record_send(
        &self,
        (message, work): (&Message, &Work),
        id: &str,
        envelope: &Bytes,
    ) -> Result<(), Stop> {
        let (mut body, mut file) = (envelope.clone(), String::new());
        if envelope.len() > BODY_BYTES_MAX {
            let refused =
                |reason| Stop::Reject(format!("Запрос с вложениями не удаётся сохранить: {reason}"));
            file = self.upload(envelope).await?.map_err(refused)?;
            let elsewhere = Raw { file: file.clone(), size: envelope.len() as u64, ..Raw::default() };
            body = serde_json::to_vec(&elsewhere).map_err(malformed)?.into();
        }
        let (message_id, token) = (message.id.clone(), work.token.clone());
        self.beat.next().await;
        self.notes
            .say(Said::Leaves(v1::MessageLeaves { message_id, token, outside_id: id.to_owned(), body, file }))
            .await?;
        Ok(())
    }
}
