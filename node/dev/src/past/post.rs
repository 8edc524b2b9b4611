//! Delivers the notices of the past, as the mail's connector does.

use super::stage::{Stage, principal};
use crate::{channel::CONNECTOR, mail};
use anyhow::{Result, bail};
use okno_domain::channel::{Channel, Command, MessageState, Outgoing, Reply, Take, Verdict, VerdictKind};
use std::sync::Arc;

/// The address whose letters the mail server rejects.
pub const UNKNOWN_ADDRESS: &str = "nobody@mail.example";
/// The most that one exchange takes.
const BATCH: Take = Take { messages: 16, bytes: 100_000 };
const NOTHING: Take = Take { messages: 0, bytes: 0 };

/// Sends every letter that waits.
pub fn deliver(stage: &mut Stage) -> Result<()> {
    while stage.read::<Channel>(mail::CHANNEL)?.messages().any(|letter| letter.state == MessageState::Ready) {
        let mut verdicts = Vec::new();
        for letter in exchange(stage, Vec::new(), BATCH)? {
            let MessageState::Out { token, .. } = letter.state else { bail!("a letter was not handed out") };
            verdicts.push(Verdict { id: letter.id.clone(), token, said: verdict_on(stage, &letter)? });
        }
        if verdicts.is_empty() {
            bail!("the channel hands out none of its letters");
        }
        exchange(stage, verdicts, NOTHING)?;
    }
    Ok(())
}

fn verdict_on(stage: &Stage, letter: &Outgoing) -> Result<VerdictKind> {
    let order = stage.leader.snapshot()?.body(&letter.body)?.unwrap_or_default();
    Ok(match String::from_utf8_lossy(&order).contains(UNKNOWN_ADDRESS) {
        true => VerdictKind::Reject {
            reason: "такого почтового ящика нет".into(), body: None
        },
        false => VerdictKind::Complete { summary: mail::SENT.into(), body: None },
    })
}

fn exchange(stage: &mut Stage, verdicts: Vec<Verdict>, take: Take) -> Result<Vec<Arc<Outgoing>>> {
    let command = Command::Exchange { verdicts, take };
    match stage.give::<Channel>(&principal("connector", CONNECTOR), mail::CHANNEL, command)? {
        Reply::Exchanged(exchanged) => Ok(exchanged.handed),
        other => bail!("the channel has answered {other:?}"),
    }
}
