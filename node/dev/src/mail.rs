//! The demo's notices. They go through a channel of their own, whose connector answers for each letter and sends nothing.

use crate::channel::CONNECTOR;
use okno_connectors::{Handler, Message, Verdict, Work};

/// It differs from `mail`, so that a user can install the shipped channel beside it.
pub const CHANNEL: &str = "trial-mail";
/// The connector's summary of a letter.
pub const SENT: &str = "учебное письмо, никуда не отправлено";

pub fn module() -> String {
    format!(
        r#"format = 1

[channel]
code = "{CHANNEL}"
title = {{ ru = "Учебная почта", en = "Trial mail" }}
connectors = ["{CONNECTOR}"]
"#
    )
}

/// Returns the rules for notices. They have no SMS, because a booking on the site would then need a code that nobody gets.
pub fn rules() -> String {
    let occasions = [
        ("accepted", "документы приняты"),
        ("suspended", "дело приостановлено"),
        ("ready", "документы готовы к выдаче"),
    ];
    let letters = occasions.map(|(occasion, news)| {
        format!("\n[on.{occasion}]\nsubject = \"МФЦ: {news}\"\nmail = \"Дело {{{{ number|grouped }}}}: {news}. {{{{ office }}}}, {{{{ address }}}}\"\n")
    });
    format!("format = 1\n\n[mail]\nchannel = \"{CHANNEL}\"\n{}", letters.concat())
}

pub struct Discard;

impl Handler for Discard {
    async fn handle(&self, _message: Message, _work: Work) -> Verdict {
        Verdict::complete(SENT, Vec::new())
    }
}
