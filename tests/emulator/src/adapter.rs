//! The state's adapter: `Send`, `Get` and `Find`. Answers are ready at once, and `Find` lists those that `Get` has returned.

use crate::providers;
use crate::smev::message::Payload;
use crate::xml::{all, deep_text, escape};

/// Each answer with its request's id and, once it is fetched, the time of that.
#[derive(Default)]
pub struct Adapter(Vec<(String, String, Option<jiff::Timestamp>)>);

impl Adapter {
    /// Returns the response to a call, or `None` if it is not one.
    pub fn call(&mut self, envelope: &str) -> Option<String> {
        let document = roxmltree::Document::parse(envelope).ok()?;
        let call = all(document.root(), "Body").next()?.first_element_child()?;
        let (root, inner) = match call.tag_name().name() {
            "ClientMessage" => {
                let id = escape(deep_text(call, "clientId"));
                let content = match providers::answer(
                    all(call, "MessagePrimaryContent").next()?.first_element_child()?,
                    1,
                )? {
                    Payload::Data(xml) => {
                        format!("<content><MessagePrimaryContent>{xml}</MessagePrimaryContent></content>")
                    }
                    Payload::Rejected(code, text) => format!(
                        "<rejects><code>{code}</code><description>{}</description></rejects>",
                        escape(&text)
                    ),
                    _ => return None,
                };
                let message = format!(
                    "<smevMetadata/><Message><ResponseMetadata><clientId>to-{id}</clientId><replyToClientId>{id}</replyToClientId>\
                     </ResponseMetadata><ResponseContent>{content}</ResponseContent></Message>"
                );
                // An answer about a number with 5555 in it is lost on the way, after `Get` has removed it.
                let fetched = envelope.contains("5555<").then(jiff::Timestamp::now);
                if self.0.iter().all(|(own, ..)| *own != id) {
                    self.0.push((id.clone(), message, fetched));
                }
                (
                    "MessageResult",
                    format!(
                        "<itSystem>{}</itSystem><MessageId>{id}</MessageId>",
                        escape(deep_text(call, "itSystem"))
                    ),
                )
            }
            "MessageQuery" => {
                let next = self.0.iter_mut().find(|(.., fetched)| fetched.is_none());
                let message = next.map(|(_, message, fetched)| {
                    *fetched = Some(jiff::Timestamp::now());
                    message.clone()
                });
                ("QueryResult", message.unwrap_or_default())
            }
            "FindMessageQuery" => {
                let period = deep_text(call, "from").parse::<jiff::Timestamp>().ok()?
                    ..=deep_text(call, "to").parse().ok()?;
                let found =
                    self.0.iter().filter(|(.., fetched)| fetched.is_some_and(|at| period.contains(&at)));
                (
                    "QueryResultList",
                    found.flat_map(|(_, message, _)| ["<QueryResult>", message, "</QueryResult>"]).collect(),
                )
            }
            _ => return None,
        };
        let types = escape(call.tag_name().namespace()?);
        Some(format!(
            "<s:Envelope xmlns:s=\"http://schemas.xmlsoap.org/soap/envelope/\"><s:Body><{root} xmlns=\"{types}\">{inner}</{root}></s:Body></s:Envelope>"
        ))
    }
}
