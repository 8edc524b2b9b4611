//! The state's adapter (ИУА) as a transport. It signs, verifies and acknowledges by itself, and carries only outbound requests
//! without files here.
//!
//! `Get` removes a message without an acknowledgement. After a start or a failure, `Find` therefore lists the recent ones again.

use crate::{
    Connector, Transient,
    answers::{answer_with, effect_of, rejected},
    http::Reply,
    receive::TEXT_MAX,
    send::Stop,
    settings::Adapter,
    xml::{self, escaped},
};
use bytes::Bytes;
use jiff::{SignedDuration, Timestamp};
use okno_client::{
    state::{Answer, Attachment, Outcome},
    v1::{self, AnswerEffect as Effect, message_note::Said},
};
use okno_data_kinds::MessageInfo;
use roxmltree::Node;
use std::time::Duration;

const TYPES: &str = "urn://x-artefacts-smev-gov-ru/services/service-adapter/types";
/// How far back answers are looked for after a start, and the period of one such query.
const RECOVERY: SignedDuration = SignedDuration::from_hours(7 * 24);
const RECOVERY_STEP: SignedDuration = SignedDuration::from_hours(6);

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

/// Returns the call `Get`, or `Find` for a period.
pub fn query(adapter: &Adapter, period: Option<(Timestamp, Timestamp)>) -> (&'static str, String) {
    let (operation, root, criteria) = match period {
        None => ("Get", "MessageQuery", "<a:messageTypeCriteria>RESPONSE</a:messageTypeCriteria>".to_owned()),
        Some((from, to)) => (
            "Find",
            "FindMessageQuery",
            format!(
                "<a:messagePeriodCriteria><a:from>{from:.3}</a:from><a:to>{to:.3}</a:to></a:messagePeriodCriteria>"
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
    pub(crate) async fn send_to_adapter(&self, envelope: Bytes) -> Result<(), Stop> {
        let reply = self.http.post("Send", envelope).await?;
        let document = xml::parse(&reply.body).map_err(|why| strange(&reply, why))?;
        let fault = document.descendants().find(|node| node.tag_name().name() == "faultstring");
        match (find(document.root(), "MessageResult"), fault.and_then(|node| node.text())) {
            (Some(_), _) => Ok(()),
            (None, Some(fault)) => {
                Err(Stop::Operator(format!("Адаптер СМЭВ не принял запрос: {}", xml::one_line(fault, 300))))
            }
            (None, None) => Err(strange(&reply, "в нём нет квитанции").into()),
        }
    }

    /// Fetches answers until it is cancelled.
    pub(crate) async fn poll_adapter(&self, adapter: &Adapter) {
        // The time since which an answer may have been fetched but not recorded.
        let mut doubted = Some(Timestamp::now() - RECOVERY);
        loop {
            let (now, period) = (Timestamp::now(), doubted.map(|from| (from, from + RECOVERY_STEP)));
            let outcome = self.ask_adapter(adapter, period).await;
            self.adapter_fault
                .send_replace(outcome.as_ref().err().map(|why| format!("the adapter fails: {why}")));
            match outcome {
                Ok(_) if period.is_some() => doubted = period.map(|(_, to)| to).filter(|to| *to < now),
                Ok(true) => {}
                Ok(false) => tokio::time::sleep(Duration::from_millis(self.smev.poll_ms)).await,
                Err(_) => {
                    doubted = doubted.or(Some(now - RECOVERY));
                    tokio::time::sleep(Duration::from_millis(self.smev.poll_ms)).await;
                }
            }
        }
    }

    /// Records the messages of one call, and returns true if there were any.
    async fn ask_adapter(
        &self,
        adapter: &Adapter,
        period: Option<(Timestamp, Timestamp)>,
    ) -> Result<bool, Transient> {
        let (operation, envelope) = query(adapter, period);
        let reply = self.http.post(operation, envelope.into()).await?;
        let document = xml::parse(&reply.body).map_err(|why| strange(&reply, why))?;
        if !reply.status.is_success() {
            return Err(strange(&reply, "он сообщает об ошибке"));
        }
        let messages =
            Vec::from_iter(document.descendants().filter(|node| node.has_tag_name((TYPES, "Message"))));
        for message in &messages {
            let (answer_id, outside_id) = ids(*message);
            if outside_id.is_empty() {
                continue;
            }
            let found = self
                .notes
                .say(Said::Find(v1::FindMessage {
                    outside_id: outside_id.clone(),
                    answer_id: answer_id.clone(),
                }))
                .await?;
            // The adapter's history also lists the answers to requests that ended long ago.
            if found.duplicate || (period.is_some() && (found.ended || found.message_id.is_empty())) {
                continue;
            }
            let (mut effect, mut answer) = self.read_adapters(*message, &found.kind);
            if (effect == Effect::Reject || answer.outcome == Outcome::NoData)
                && self.kinds.get(&found.kind).is_some_and(|kind| kind.is_feed())
            {
                effect = Effect::Bury;
            }
            (answer.summary, answer.test) =
                (xml::one_line(&answer.summary, TEXT_MAX), crate::ids::is_test(&outside_id));
            (answer.message_id, answer.answer_id) = (outside_id.clone(), answer_id.clone());
            // A list also holds other people's answers, so only this one is stored.
            let own = Bytes::from(crate::canonical::exclusive(*message, ""));
            let own = Reply {
                status: reply.status,
                content_type: "text/xml".to_owned(),
                size: own.len() as u64,
                body: own,
                glimpse: Default::default(),
                oversized: None,
            };
            self.record_answer((outside_id, answer_id), effect, answer, &own).await?;
        }
        Ok(!messages.is_empty())
    }

    fn read_adapters(&self, message: Node<'_, '_>, kind: &str) -> (Effect, Answer) {
        let refused = |why: String| (Effect::Reject, answer_with(Outcome::Refused, why));
        let Some(provided) = xml::child(message, "ResponseContent") else {
            let fault = xml::child(message, "fault")
                .map(|fault| xml::text_of(fault, "description"))
                .unwrap_or_default();
            let text = format!("Адаптер СМЭВ: {} {fault}", xml::text_of(message, "details"));
            return if xml::text_of(message, "status") == "ERROR" {
                refused(text)
            } else {
                (Effect::Progress, answer_with(Outcome::Data, text))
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
