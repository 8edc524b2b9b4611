//! The state's adapter: `Send`, `Get` and `Find`. Each request gets a status and an interim answer before its answer.
//!
//! A value with one of these endings causes a mishap: the answer is lost after `Get` has removed it (5555), `Send` fails once (5501),
//! SMEV fails once (5502), the content is refused (5503), or 10,000 old messages appear in the history (5504).

use crate::providers;
use crate::smev::message::Payload;
use crate::xml::{all, deep_text, escape};
use std::collections::BTreeSet;

const OLD_MESSAGES: usize = 10_000;

#[derive(Default)]
pub struct Adapter {
    /// Each message with its request's id, and whether it was fetched.
    messages: Vec<(String, String, bool)>,
    happened: BTreeSet<&'static str>,
}

fn response(id: &str, own: &str, content: &str) -> String {
    format!(
        "<smevMetadata/><Message><ResponseMetadata><clientId>{own}-{id}</clientId><replyToClientId>{id}</replyToClientId>\
         </ResponseMetadata><ResponseContent>{content}</ResponseContent></Message>"
    )
}

fn status(id: &str, category: &str, rest: &str) -> String {
    format!(
        "<smevMetadata/><Message><statusMetadata><clientId>{category}-{id}</clientId><originalClientId>{id}</originalClientId>\
         </statusMetadata><status>{category}</status>{rest}</Message>"
    )
}

fn soap(inner: &str) -> String {
    format!(
        "<s:Envelope xmlns:s=\"http://schemas.xmlsoap.org/soap/envelope/\"><s:Body>{inner}</s:Body></s:Envelope>"
    )
}

impl Adapter {
    /// Returns the response to a call, or its SOAP fault. `None`: it is no call.
    pub fn call(&mut self, envelope: &str) -> Option<Result<String, String>> {
        let document = roxmltree::Document::parse(envelope).ok()?;
        let call = all(document.root(), "Body").next()?.first_element_child()?;
        let (types, id) = (escape(call.tag_name().namespace()?), escape(deep_text(call, "clientId")));
        let (root, inner) = match call.tag_name().name() {
            "ClientMessage" => {
                let content = all(call, "MessagePrimaryContent").next()?.first_element_child()?;
                let mut happens = |end| envelope[content.range()].contains(end) && self.happened.insert(end);
                if happens("5501<") {
                    return Some(Err(soap(&format!(
                        "<s:Fault><faultstring>Сбой</faultstring><detail><SystemFault xmlns=\"{types}/faults\"/></detail></s:Fault>"
                    ))));
                }
                let error = |code| {
                    status(
                        &id,
                        "ERROR",
                        &format!(
                            "<type>SERVER</type><fault><code xmlns=\"{types}/faults\">{code}</code></fault>"
                        ),
                    )
                };
                let last = match providers::answer(content, 1)? {
                    _ if happens("5502<") => error("SMEVFailure"),
                    _ if happens("5503<") => error("SMEV-403"),
                    Payload::Data(xml) => response(
                        &id,
                        "to",
                        &format!("<content><MessagePrimaryContent>{xml}</MessagePrimaryContent></content>"),
                    ),
                    Payload::Rejected(code, text) => response(
                        &id,
                        "to",
                        &format!(
                            "<rejects><code>{code}</code><description>{}</description></rejects>",
                            escape(&text)
                        ),
                    ),
                    _ => return None,
                };
                let (is_lost, old) = (happens("5555<"), if happens("5504<") { OLD_MESSAGES } else { 0 });
                if self.messages.iter().all(|(own, ..)| *own != id) {
                    let interim = response(
                        &id,
                        "at",
                        "<status><code>0</code><description>Запрос принят</description></status>",
                    );
                    let own = [status(&id, "OTHER", "<details>Отправлено в СМЭВ</details>"), interim, last];
                    self.messages.extend(own.map(|message| (id.clone(), message, is_lost)));
                }
                self.messages.extend(
                    (0..old)
                        .map(|number| (number.to_string(), status(&number.to_string(), "OTHER", ""), true)),
                );
                (
                    "MessageResult",
                    format!(
                        "<itSystem>{}</itSystem><MessageId>{id}</MessageId>",
                        escape(deep_text(call, "itSystem"))
                    ),
                )
            }
            "MessageQuery" => {
                let next = self.messages.iter_mut().find(|(.., is_fetched)| !is_fetched);
                let message = next.map(|(_, message, is_fetched)| {
                    *is_fetched = true;
                    message.clone()
                });
                ("QueryResult", message.unwrap_or_default())
            }
            // Any period has the whole history.
            "FindMessageQuery" => {
                let found = self.messages.iter().filter(|(own, ..)| id.is_empty() || *own == id);
                (
                    "QueryResultList",
                    found.flat_map(|(_, message, _)| ["<QueryResult>", message, "</QueryResult>"]).collect(),
                )
            }
            _ => return None,
        };
        Some(Ok(soap(&format!("<{root} xmlns=\"{types}\">{inner}</{root}>"))))
    }
}
