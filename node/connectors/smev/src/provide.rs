//! Serves inbound requests: status queries about cases (R-I9), and results from other centres and the portal.
//! The request and its response are stored as an inbound channel message before the response is sent,
//! and the request is acknowledged last.

use crate::{
    Connector, Transient,
    envelope::Response,
    fault::Reaction,
    ids,
    receive::{LINE_MAX, UNREADABLE, VerifiedMessage, as_signed, content, fingerprint, with_retries},
    results::RESULT_WITHOUT_CASE,
    soap::Receipt,
    xml::{self, Invalid},
};
use bytes::Bytes;
use jiff::Timestamp;
use okno_client::{
    reason,
    state::{Answer, Outcome},
    v1::{self, message_note::Said},
};
use okno_data_kinds::{Document, Envelope, Error, Incoming, Kind, MessageInfo, Serves};

/// Reason code for parking an inbound message whose response SMEV refused.
const RESPONSE_REFUSED: &str = "RESPONSE_REFUSED";

/// The result of serving a request.
struct Served {
    answer: Answer,
    reply: Reply,
    /// The inbound message to store, still without its body and id.
    inbound: v1::LetterCame,
}

/// A response with what its kind adds to it.
struct Reply {
    response: Response,
    options: Envelope,
    documents: Vec<Document>,
}

impl Reply {
    fn rejected(code: &'static str, description: &str) -> Self {
        let response = Response::Rejected(code, description.to_owned());
        Self { response, options: Envelope::default(), documents: Vec::new() }
    }

    fn of(kind: &Kind, fields: &serde_json::Value, about: &MessageInfo) -> Result<Self, Error> {
        // The envelope and the package of a kind that sends requests belong to those.
        let is_own = !kind.can_request();
        let options = if is_own { kind.envelope(fields, about)? } else { Envelope::default() };
        if let Some((code, description)) = options.status.clone() {
            return Ok(Self {
                response: Response::Status(code, description),
                options,
                documents: Vec::new(),
            });
        }
        let documents = if is_own { kind.package(fields, about)? } else { Vec::new() };
        Ok(Self { response: Response::Content(kind.respond(fields, about)?), options, documents })
    }
}

impl Connector {
    /// Stores an inbound request and sends its response. The inner error means that an attachment is forged.
    pub(crate) async fn provide(
        &self,
        incoming: VerifiedMessage<'_, '_>,
    ) -> Result<Result<(), Invalid>, Transient> {
        let id = ids::of_response(incoming.id, Timestamp::now());
        let envelope = match with_retries(|| self.prepare(incoming, &id)).await? {
            Ok(Some(envelope)) => envelope,
            done => return Ok(done.map(|_| ())),
        };
        let refused = with_retries(|| async {
            match self.send("SendResponse", &id, envelope.clone()).await? {
                Receipt::Taken => Ok(None),
                Receipt::Fault(fault, _) if fault.name.is_empty() => Err(Transient(fault.describe())),
                Receipt::Fault(fault, _)
                    if matches!(fault.reaction(), Some(Reaction::Repeat | Reaction::Anew)) =>
                {
                    Err(Transient(fault.describe()))
                }
                Receipt::Fault(fault, _) => Ok(Some(fault)),
            }
        });
        if let Some(fault) = refused.await? {
            let summary = format!("Наш ответ на запрос не отправлен. {}", fault.describe());
            let answer = Answer {
                outcome: Outcome::Refused,
                summary,
                message_id: incoming.id.to_owned(),
                ..Answer::default()
            };
            let known_as = format!("unanswered:{}", incoming.id);
            with_retries(|| self.park(&known_as, RESPONSE_REFUSED, answer.clone(), incoming.reply)).await?;
        }
        Ok(Ok(()))
    }

    /// Stores a request with its response in the cluster and returns the envelope to send, or `None` if no
    /// response is expected.
    async fn prepare(
        &self,
        incoming: VerifiedMessage<'_, '_>,
        id: &str,
    ) -> Result<Result<Option<Bytes>, Invalid>, Transient> {
        let attachments = match self.unpack(incoming.signed, incoming.parts).await? {
            Ok(attachments) => attachments,
            Err(forged) => return Ok(Err(forged)),
        };
        let test =
            incoming.signed.provided().is_some_and(|provided| xml::child(provided, "TestMessage").is_some());
        let about = MessageInfo { id: id.to_owned(), now: Timestamp::now(), test };
        let Served { mut answer, reply, mut inbound } = match self.serve(incoming, &about).await? {
            Ok(served) => served,
            Err(error) => {
                let code = if error.is_setup() { "FAILURE" } else { "UNKNOWN_REQUEST_DESCRIPTION" };
                Served {
                    answer: Answer {
                        outcome: Outcome::Refused,
                        summary: error.in_russian(),
                        ..Answer::default()
                    },
                    // Do not reveal details of module errors to the requester.
                    reply: Reply::rejected(code, "Запрос не удалось обработать"),
                    inbound: v1::LetterCame {
                        kind: "smev.refused".into(),
                        parked: UNREADABLE.into(),
                        ..Default::default()
                    },
                }
            }
        };
        if test {
            // A test message must change no case.
            (inbound.about, inbound.settled) = (String::new(), true);
        }
        let Reply { response, options, documents } = reply;
        let package = self.pack(documents).await?;
        // A broadcast request has no `ReplyTo`, so it gets no response.
        let envelope = match xml::text_of(incoming.signed.element, "ReplyTo").as_str() {
            "" => None,
            to => Some(
                self.seal(&self.smev.writer().response_with(id, to, &response, package.as_ref(), &options))
                    .await?
                    .map_err(|why| Transient(why.0))?,
            ),
        };
        let sent = envelope.as_deref().unwrap_or_default();
        (answer.message_id, answer.answer_id) = (incoming.id.to_owned(), id.to_owned());
        (answer.signed_by, answer.test, answer.attachments) =
            (self.signed_by(incoming).await?, test, attachments);
        self.park_if_lost(incoming, &answer).await?;
        inbound.subject = xml::one_line(&answer.summary, LINE_MAX);
        let kept = self.to_body(answer, Some(incoming.reply), sent).await?;
        let inbound = v1::LetterCame {
            outside_id: incoming.id.to_owned(),
            body: kept.body,
            files: kept.files,
            ..inbound
        };
        if self.submit(inbound.clone()).await? && envelope.is_some() {
            // The request is a duplicate, and the response stored with its first copy may never have been
            // sent. Store this response too, as a separate inbound message that needs no processing.
            let outside_id = format!("{}:{}", incoming.id, fingerprint(sent));
            let again = v1::LetterCame {
                outside_id,
                about: String::new(),
                parked: String::new(),
                settled: true,
                ..inbound
            };
            self.submit(again).await?;
        }
        Ok(Ok(envelope))
    }

    /// Submits an inbound message and returns true if it is a duplicate. A query changes nothing, so it is
    /// answered even if there is no room to store it.
    async fn submit(&self, inbound: v1::LetterCame) -> Result<bool, Transient> {
        let (id, settled) = (inbound.outside_id.clone(), inbound.settled && inbound.parked.is_empty());
        match self.notes.say(Said::Letter(inbound)).await {
            Err(refused) if settled && refused.0 == reason::CHANNEL_FULL => {
                tracing::warn!(
                    id,
                    "a request is answered and not kept: half of the channel's inbound.depth is taken"
                );
                Ok(false)
            }
            noted => Ok(noted?.duplicate),
        }
    }

    async fn serve(
        &self,
        came: VerifiedMessage<'_, '_>,
        about: &MessageInfo,
    ) -> Result<Result<Served, Error>, Transient> {
        let read = || {
            let content =
                content(came.signed).ok_or_else(|| Error::Unreadable("в запросе нет содержимого".into()))?;
            let (namespace, root) =
                (content.tag_name().namespace().unwrap_or_default(), content.tag_name().name());
            let unknown = || Error::Unreadable(format!("вид сведений {root} ({namespace}) не установлен"));
            let kind = self.kinds.incoming(namespace, root).ok_or_else(unknown)?;
            let incoming = as_signed(content, |node| kind.read_node(node))?;
            Ok((kind, incoming))
        };
        let (kind, incoming) = match read() {
            Ok(read) => read,
            Err(error) => return Ok(Err(error)),
        };
        if kind.serves() == Some(Serves::Result) {
            return self.serve_result(came.id, &kind, incoming, about).await;
        }
        let number = incoming.fields["number"].as_str().unwrap_or_default().to_owned();
        let find = v1::FindCaseByNumberRequest { channel: self.channel.clone(), number };
        let case_id = self.client.call(find).await?.response.case_id;
        let asks_progress = kind.serves() == Some(Serves::Progress);
        let reply = if !asks_progress {
            Reply::of(&kind, &incoming.fields, about)
        } else if case_id.is_empty() {
            Ok(Reply::rejected("NO_DATA", "Заявление с таким номером не найдено"))
        } else {
            let case = self
                .client
                .call(v1::GetCaseRequest { read: None, case_id: case_id.clone() })
                .await?
                .response
                .case;
            Reply::of(&kind, &progress(&case.unwrap_or_default()), about)
        };
        let mut answer = incoming.answer;
        if answer.summary.is_empty() {
            answer.summary = format!("Запрос {} из СМЭВ", kind.code());
        }
        let inbound = v1::LetterCame {
            // Status queries are not attached to the case, so that they cannot use up its limit on inbound
            // messages.
            about: if asks_progress { String::new() } else { case_id },
            kind: kind.code().to_owned(),
            settled: asks_progress,
            ..Default::default()
        };
        Ok(reply.map(|reply| Served { answer, reply, inbound }))
    }

    /// Serves a result to be handed out. If its case cannot be opened, the message is parked, and the response says
    /// that the result is not accepted.
    async fn serve_result(
        &self,
        id: &str,
        kind: &Kind,
        incoming: Incoming,
        about: &MessageInfo,
    ) -> Result<Result<Served, Error>, Transient> {
        let Incoming { mut fields, mut answer } = incoming;
        let mut inbound = v1::LetterCame { kind: kind.code().to_owned(), ..Default::default() };
        // A test message must open no case.
        if !about.test {
            match self.open_result(id, &fields).await? {
                Ok(case_id) => inbound.about = case_id,
                Err(why) => {
                    answer.summary = format!("Дело не открыто: {why}. {}", answer.summary);
                    RESULT_WITHOUT_CASE.clone_into(&mut inbound.parked);
                }
            }
        }
        fields["accepted"] = inbound.parked.is_empty().into();
        Ok(Reply::of(kind, &fields, about).map(|reply| Served { answer, reply, inbound }))
    }
}

/// Returns the facts about a case that a template may use, which include nothing about the applicant.
fn progress(case: &v1::Case) -> serde_json::Value {
    let state =
        case.state().as_str_name().trim_start_matches("CASE_STATE_").to_ascii_lowercase().replace('_', "-");
    let mut fields = serde_json::json!({ "number": case.number, "state": state, "office": case.office });
    let since = case.steps.iter().rev().find(|step| step.from != step.to).and_then(|step| step.time);
    if let Some(at) = since.and_then(|at| Timestamp::from_second(at.seconds).ok()) {
        fields["at"] = at.to_string().into();
    }
    if let Some(deadline) = &case.deadline {
        fields["deadline"] = deadline.date.clone().into();
    }
    fields
}
