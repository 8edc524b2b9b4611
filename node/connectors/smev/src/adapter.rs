//! The state's adapter (ИУА) as a transport. It signs, verifies and acknowledges by itself, and carries only outbound requests
//! without files here.
//!
//! `Get` removes a message without an acknowledgement. After a start or a failure, `Find` therefore asks about each open request, beside the polling.

use crate::{
    Connector, Transient,
    answers::{answer_with, effect_of, of_fault, rejected},
    fault::Fault,
    http::Reply,
    receive::{TEXT_MAX, with_retries},
    settings::Adapter,
    soap::Receipt,
    xml::{self, escaped},
};
use bytes::Bytes;
use okno_client::{
    state::{Answer, Attachment, Outcome},
    v1::{self, AnswerEffect as Effect, message_note::Said},
};
use okno_data_kinds::MessageInfo;
use roxmltree::Node;
use std::time::Duration;
use tokio::sync::Notify;

const TYPES: &str = "urn://x-artefacts-smev-gov-ru/services/service-adapter/types";
/// The pause before an incomplete recovery is repeated.
const RECOVERY_PAUSE: Duration = Duration::from_secs(10);

fn soap(adapter: &Adapter, root: &str, inner: &str) -> String {
    let system = escaped(&adapter.system);
    format!(
        "<s:Envelope xmlns:s=\"http://schemas.xmlsoap.org/soap/envelope/\"><s:Body>\
         <a:{root} xmlns:a=\"{TYPES}\"><a:itSystem>{system}</a:itSystem>{inner}</a:{root}></s:Body></s:Envelope>"
    )
}

/// Returns the call `Send`. The message's id is its `clientId`.
pub fn request(
    adapter: &Adapter,
    MessageInfo { id, test, .. }: &MessageInfo,
    content: &str,
    signature: &str,
) -> String {
    let signature = if signature.is_empty() {
        String::new()
    } else {
        format!("<a:PersonalSignature>{signature}</a:PersonalSignature>")
    };
    let message = format!(
        "<a:RequestMessage><a:RequestMetadata><a:clientId>{id}</a:clientId><a:testMessage>{test}</a:testMessage></a:RequestMetadata>\
         <a:RequestContent><a:content><a:MessagePrimaryContent>{content}</a:MessagePrimaryContent>{signature}</a:content></a:RequestContent>\
         </a:RequestMessage>"
    );
    soap(adapter, "ClientMessage", &message)
}

/// Returns the call `Get`, or `Find` for the answers to a request.
pub fn query(adapter: &Adapter, request: Option<&str>) -> (&'static str, String) {
    let (operation, root, criteria) = match request.map(escaped) {
        None => ("Get", "MessageQuery", "<a:messageTypeCriteria>RESPONSE</a:messageTypeCriteria>".to_owned()),
        Some(id) => (
            "Find",
            "FindMessageQuery",
            format!(
                "<a:messageClientIdCriteria><a:clientId>{id}</a:clientId>\
                 <a:clientIdCriteria>GET_RESPONSE_BY_REQUEST_CLIENTID</a:clientIdCriteria></a:messageClientIdCriteria>"
            ),
        ),
    };
    (operation, soap(adapter, root, &format!("<a:specificQuery>{criteria}</a:specificQuery>")))
}

/// Returns the first element with this local name. Newer adapters add elements, so no position is assumed.
fn find<'a, 'i>(node: Node<'a, 'i>, name: &str) -> Option<Node<'a, 'i>> {
    node.descendants().find(|one| one.tag_name().name() == name && one.tag_name().namespace() == Some(TYPES))
}

/// Returns a message's own id and that of the request which it answers. The latter is empty for a request.
pub fn ids(message: Node<'_, '_>) -> (String, String) {
    let text = |name| find(message, name).and_then(|node| node.text()).map(|text| xml::one_line(text, 50));
    (
        text("clientId").unwrap_or_default(),
        text("replyToClientId").or_else(|| text("originalClientId")).unwrap_or_default(),
    )
}

fn strange(reply: &Reply, why: impl std::fmt::Display) -> Transient {
    Transient(format!("Непонятный ответ адаптера СМЭВ (HTTP {}): {why}", reply.status.as_u16()))
}

impl Connector {
    pub(crate) async fn send_to_adapter(&self, envelope: Bytes) -> Result<Receipt, Transient> {
        let reply = self.http.post("Send", envelope).await?;
        let document = xml::parse(&reply.body).map_err(|why| strange(&reply, why))?;
        match (
            find(document.root(), "MessageResult"),
            document.descendants().find(|node| node.has_tag_name("Fault")),
        ) {
            (Some(_), _) => Ok(Receipt::Taken),
            (None, Some(fault)) => Ok(Receipt::Fault(Fault::of_soap(fault), reply.body.clone())),
            (None, None) => Err(strange(&reply, "в нём нет квитанции")),
        }
    }

    /// Fetches answers until it is cancelled.
    pub(crate) async fn poll_adapter(&self, adapter: &Adapter) {
        let doubted = Notify::new();
        let report = |task: usize, why: Option<&Transient>| {
            self.adapter_faults
                .send_modify(|all| all[task] = why.map(|why| format!("the adapter fails: {why}")))
        };
        let polling = async {
            // An answer may have been fetched but not recorded.
            let mut may_be_lost = true;
            loop {
                let outcome = self.ask_adapter(adapter, None).await;
                report(0, outcome.as_ref().err());
                if std::mem::replace(&mut may_be_lost, outcome.is_err()) && outcome.is_ok() {
                    doubted.notify_one();
                }
                if !matches!(outcome, Ok(true)) {
                    tokio::time::sleep(Duration::from_millis(self.smev.poll_ms)).await;
                }
            }
        };
        let recovery = async {
            loop {
                doubted.notified().await;
                while let Err(why) = self.recover(adapter).await {
                    report(1, Some(&why));
                    tokio::time::sleep(RECOVERY_PAUSE).await;
                }
                report(1, None);
            }
        };
        tokio::join!(polling, recovery);
    }

    /// Asks about every open request. One's failure does not hold up the others.
    async fn recover(&self, adapter: &Adapter) -> Result<(), Transient> {
        let (mut awaited_from, mut outcome) = (Some(0), Ok(()));
        while awaited_from.is_some() {
            let notes = vec![v1::MessageNote { said: Some(Said::Find(v1::FindMessage::default())) }];
            let page = self
                .client
                .call(v1::NoteMessagesRequest {
                    meta: None,
                    channel: self.channel.clone(),
                    notes,
                    awaited_from,
                })
                .await?
                .response;
            let next = page
                .awaited_next
                .ok_or_else(|| Transient("Узел не называет открытые запросы: обновите его".to_owned()))?;
            for id in &page.awaited {
                outcome = outcome.and(self.ask_adapter(adapter, Some(id)).await.map(drop));
            }
            awaited_from = (next > 0).then_some(next);
        }
        outcome
    }

    /// Records the messages of one call, and returns true if there were any.
    async fn ask_adapter(&self, adapter: &Adapter, request: Option<&str>) -> Result<bool, Transient> {
        let (operation, envelope) = query(adapter, request);
        let reply = self.http.post(operation, envelope.into()).await?;
        let document =
            crate::heavy(reply.body.len(), || xml::parse(&reply.body)).map_err(|why| strange(&reply, why))?;
        if !reply.status.is_success() {
            return Err(strange(&reply, "он сообщает об ошибке"));
        }
        let messages =
            Vec::from_iter(document.descendants().filter(|node| node.has_tag_name((TYPES, "Message"))));
        for message in &messages {
            with_retries(|| self.record_adapters(*message)).await?;
        }
        Ok(!messages.is_empty())
    }

    async fn record_adapters(&self, message: Node<'_, '_>) -> Result<(), Transient> {
        let (answer_id, outside_id) = ids(message);
        if outside_id.is_empty() {
            return Ok(());
        }
        let found = self
            .notes
            .say(Said::Find(v1::FindMessage { outside_id: outside_id.clone(), answer_id: answer_id.clone() }))
            .await?;
        let (effect, mut answer) =
            crate::heavy(message.range().len(), || self.read_adapters(message, &found.kind));
        if found.duplicate || effect == Effect::Progress && (found.ended || found.message_id.is_empty()) {
            return Ok(());
        }
        (answer.summary, answer.test) =
            (xml::one_line(&answer.summary, TEXT_MAX), crate::ids::is_test(&outside_id));
        (answer.message_id, answer.answer_id) = (outside_id.clone(), answer_id.clone());
        let body = Bytes::from(crate::canonical::exclusive(message, ""));
        let own = Reply {
            status: http::StatusCode::OK,
            content_type: "text/xml".to_owned(),
            size: body.len() as u64,
            body,
            glimpse: Default::default(),
            oversized: None,
        };
        self.record_answer((outside_id, answer_id), self.for_feed(effect, &answer, &found.kind), answer, &own)
            .await
    }

    fn read_adapters(&self, message: Node<'_, '_>, kind: &str) -> (Effect, Answer) {
        let refused = |why: String| (Effect::Reject, answer_with(Outcome::Refused, why));
        let Some(provided) = xml::child(message, "ResponseContent") else {
            return if xml::text_of(message, "status") == "ERROR" {
                of_fault(&Fault::of_adapter(message), "адаптер")
            } else {
                (
                    Effect::Progress,
                    answer_with(Outcome::Data, format!("Адаптер СМЭВ: {}", xml::text_of(message, "details"))),
                )
            };
        };
        if let Some(status) = xml::child(provided, "status") {
            return self.of_provider(
                &xml::text_of(status, "code"),
                &xml::text_of(status, "description"),
                kind,
            );
        }
        let Some(content) =
            find(provided, "MessagePrimaryContent").and_then(|node| node.first_element_child())
        else {
            let reasons = Vec::from_iter(
                xml::children(provided, "rejects")
                    .map(|one| (xml::text_of(one, "code"), xml::text_of(one, "description"))),
            );
            return if reasons.is_empty() {
                refused("В сообщении нет ответа".to_owned())
            } else {
                rejected(&reasons)
            };
        };
        let mut answer = match self.kinds.get(kind).map(|kind| kind.answer_node(content)) {
            Some(Ok(answer)) => answer,
            Some(Err(error)) => return refused(error.in_russian()),
            None => return refused(format!("Модуль вида сведений {kind} не установлен")),
        };
        let paths = provided
            .descendants()
            .filter(|node| node.has_tag_name((TYPES, "filePath")))
            .filter_map(|node| node.text());
        let fault = "Файл остался в папке адаптера: попросите администратора приложить его к делу";
        answer.attachments.extend(paths.map(|path| Attachment {
            name: xml::one_line(path, 300),
            fault: fault.to_owned(),
            ..Attachment::default()
        }));
        (effect_of(&answer), answer)
    }
}
