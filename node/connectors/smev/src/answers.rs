//! Interprets SMEV's messages about outbound requests: an answer, a refusal, a provider's status or SMEV's
//! own status.

use crate::{
    Connector, Transient,
    fault::{Fault, Reaction},
    ids,
    receive::{TEXT_MAX, UNREADABLE, UNREADABLE_PREFIX, VerifiedMessage, as_signed, content},
    settings::{GMP, StatusCodes},
    xml::{self, Invalid},
};
use okno_client::{
    state::{Answer, Outcome, verdict},
    v1::{self, AnswerEffect as Effect, message_note::Said},
};
use roxmltree::Node;

/// The SMEV statuses after which an answer may still come. Any other status, known or not, ends the request.
const INTERIM: &[&str] = &[
    "requestIsQueued",
    "requestIsAcceptedBySmev",
    "requestIsProcessed",
    "underProcessing",
    "responseIsQueued",
    "responseIsAcceptedBySmev",
    "responseIsProcessed",
    "messageIsDelivered",
];

pub(crate) fn answer_with(outcome: Outcome, summary: String) -> Answer {
    Answer { outcome, summary, ..Answer::default() }
}

/// Returns the effect on its request of an answer that a kind's templates have read.
pub(crate) fn effect_of(answer: &Answer) -> Effect {
    match answer.outcome {
        Outcome::Refused => Effect::Reject,
        Outcome::Data if answer.details.contains_key(verdict::INTERIM) => Effect::Progress,
        Outcome::Data | Outcome::NoData => Effect::Complete,
    }
}

impl Connector {
    /// Records an answer or status in the cluster. The inner error means that an attachment is forged.
    pub(crate) async fn answer(
        &self,
        incoming: VerifiedMessage<'_, '_>,
    ) -> Result<Result<(), Invalid>, Transient> {
        let (outside_id, answer_id) = (incoming.signed.original(), incoming.id.to_owned());
        let find = v1::FindMessage { outside_id: outside_id.clone(), answer_id: answer_id.clone() };
        self.beat.next().await;
        let found = self.notes.say(Said::Find(find)).await?;
        if found.duplicate {
            return Ok(Ok(()));
        }
        let is_known = !found.message_id.is_empty();
        let read = self.interpret(incoming, &found.kind);
        let unreadable = is_known && read.is_err();
        let (mut effect, mut answer) =
            read.unwrap_or_else(|why| (Effect::Reject, answer_with(Outcome::Refused, why)));
        // Ignore SMEV's progress statuses for requests that have ended or are unknown.
        if effect == Effect::Progress && incoming.signed.status().is_some() && (found.ended || !is_known) {
            return Ok(Ok(()));
        }
        answer.attachments = match self.unpack(incoming.signed, incoming.parts).await? {
            Ok(attachments) => attachments,
            Err(forged) => return Ok(Err(forged)),
        };
        if effect == Effect::Complete {
            self.read_files(&found.kind, &mut answer).await?;
            effect = effect_of(&answer);
        }
        let effect = self.for_feed(effect, &answer, &found.kind);
        answer.summary = xml::one_line(&answer.summary, TEXT_MAX);
        answer.signed_by = self.signed_by(incoming).await?;
        answer.test = is_known && ids::is_test(&outside_id);
        (answer.message_id, answer.answer_id) = (outside_id.clone(), answer_id.clone());
        self.park_if_lost(incoming, &answer).await?;
        if unreadable {
            // The officer sees the request fail; parking the message informs the operator.
            self.park(&format!("{UNREADABLE_PREFIX}{answer_id}"), UNREADABLE, answer.clone(), incoming.reply)
                .await?;
        }
        self.record_answer((outside_id, answer_id), effect, answer, incoming.reply).await?;
        Ok(Ok(()))
    }

    /// No officer reads a feed's answers, so its refusal becomes a dead letter.
    pub(crate) fn for_feed(&self, effect: Effect, answer: &Answer, kind: &str) -> Effect {
        let is_refused = effect == Effect::Reject || answer.outcome == Outcome::NoData;
        if is_refused && self.kinds.get(kind).is_some_and(|kind| kind.is_feed()) {
            Effect::Bury
        } else {
            effect
        }
    }

    /// Stores an answer with the reply that carried it, and tells the channel.
    pub(crate) async fn record_answer(
        &self,
        (outside_id, answer_id): (String, String),
        effect: Effect,
        answer: Answer,
        reply: &crate::http::Reply,
    ) -> Result<(), Transient> {
        let text = answer.summary.clone();
        let kept = self.to_body(answer, Some(reply), &[]).await?;
        let note = v1::AnswerCame {
            outside_id,
            answer_id,
            effect: effect.into(),
            text,
            body: Some(kept.body),
            files: kept.files,
        };
        self.beat.next().await;
        self.notes.say(Said::Answer(note)).await?;
        Ok(())
    }

    /// Records an answer that was unreadable at first. Its request has ended, so the case gets it as an inbound
    /// message. The inner error means that it is still unusable.
    pub(crate) async fn answer_again(
        &self,
        incoming: VerifiedMessage<'_, '_>,
    ) -> Result<Result<(), Invalid>, Transient> {
        let id = format!("{}:reread", incoming.id);
        let find = v1::FindMessage { outside_id: incoming.signed.original(), answer_id: id.clone() };
        let kind = self.notes.say(Said::Find(find)).await?.kind;
        if let Err(why) = self.interpret(incoming, &kind) {
            return Ok(Err(Invalid(why)));
        }
        self.answer(VerifiedMessage { id: &id, ..incoming }).await
    }

    /// Determines a message's effect on its request and the answer to display. `kind` is the request's data
    /// kind, or empty if the request is unknown. The error explains why the message is unreadable.
    pub(crate) fn interpret(
        &self,
        incoming: VerifiedMessage<'_, '_>,
        kind: &str,
    ) -> Result<(Effect, Answer), String> {
        if let Some(status) = incoming.signed.status() {
            return Ok(of_smev(status));
        }
        let provided = incoming.signed.provided().ok_or("В сообщении нет ответа")?;
        if let Some(status) = xml::child(provided, "RequestStatus") {
            return Ok(self.of_provider(
                &xml::text_of(status, "StatusCode"),
                &xml::text_of(status, "StatusDescription"),
                kind,
            ));
        }
        if xml::child(provided, "RequestRejected").is_some() {
            let reason = |one| {
                (xml::text_of(one, "RejectionReasonCode"), xml::text_of(one, "RejectionReasonDescription"))
            };
            return Ok(rejected(&Vec::from_iter(xml::children(provided, "RequestRejected").map(reason))));
        }
        let content = content(incoming.signed).ok_or("В сообщении нет ответа")?;
        if kind.is_empty() {
            return Err(format!("Ответ {} на запрос, которого мы не отправляли", content.tag_name().name()));
        }
        let kind =
            self.kinds.get(kind).ok_or_else(|| format!("Модуль вида сведений {kind} не установлен"))?;
        let answer = as_signed(content, |node| kind.answer_node(node)).map_err(|error| error.in_russian())?;
        Ok((effect_of(&answer), answer))
    }

    pub(crate) fn of_provider(&self, code: &str, description: &str, kind: &str) -> (Effect, Answer) {
        let effect = status_effect(&self.smev.status, kind, code.parse().ok());
        let outcome = if effect == Effect::Progress { Outcome::Data } else { Outcome::Refused };
        (effect, answer_with(outcome, format!("{description} (код {code})")))
    }
}

/// The code with which the adapter and providers confirm that they have a request.
const RECEIVED: i64 = 0;

/// Returns the effect of a provider's `RequestStatus`. `code` is `None` if it is not a number.
fn status_effect(table: &[StatusCodes], kind: &str, code: Option<i64>) -> Effect {
    let unlisted = StatusCodes::default();
    let codes = table.iter().find(|codes| kind.starts_with(&codes.kinds)).unwrap_or(&unlisted);
    let is_in = |list: &[i64]| code.is_some_and(|code| list.contains(&code));
    // Every status in the Treasury's guides reports an error.
    let progress = codes.progress.as_deref().or(kind.starts_with(GMP).then_some(&[][..]));
    if is_in(&codes.again) {
        Effect::Again
    } else if is_in(&codes.rejected) {
        Effect::Reject
    } else if is_in(&codes.operator) {
        Effect::Bury
    } else if code == Some(RECEIVED) || progress.is_none_or(is_in) {
        Effect::Progress
    } else {
        Effect::Reject
    }
}

fn of_smev(status: Node<'_, '_>) -> (Effect, Answer) {
    let (category, fault) = (xml::text_of(status, "StatusCategory"), Fault::of_status(status));
    if INTERIM.contains(&category.as_str()) {
        return (
            Effect::Progress,
            answer_with(Outcome::Data, format!("Запрос в СМЭВ ({category}) {}", fault.text)),
        );
    }
    of_fault(&fault, &category)
}

/// Returns the effect of a fault that arrives as a message, by either transport.
pub(crate) fn of_fault(fault: &Fault, category: &str) -> (Effect, Answer) {
    let effect = match fault.reaction() {
        // SMEV has recorded this id and would reject the same bytes as a duplicate.
        Some(Reaction::Repeat | Reaction::Anew) => Effect::Again,
        Some(Reaction::Taken | Reaction::Ignore) => Effect::Progress,
        Some(Reaction::Operator) => Effect::Bury,
        Some(Reaction::Reject) | None => Effect::Reject,
    };
    (effect, answer_with(Outcome::Refused, format!("{} ({category})", fault.describe())))
}

/// Interprets the codes and descriptions of a rejection. `NO_DATA` counts as a valid answer; anything else is a refusal.
pub(crate) fn rejected(reasons: &[(String, String)]) -> (Effect, Answer) {
    if reasons.iter().all(|(code, _)| code == "NO_DATA") {
        let details: Vec<&str> = reasons.iter().map(|(_, description)| description.as_str()).collect();
        return (
            Effect::Complete,
            answer_with(Outcome::NoData, format!("Сведений нет. {}", details.join("; "))),
        );
    }
    let details: Vec<String> =
        reasons.iter().map(|(code, description)| format!("{description} ({code})")).collect();
    (Effect::Reject, answer_with(Outcome::Refused, format!("Ведомство отказало: {}", details.join("; "))))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::settings::Smev;

    #[test]
    fn an_unlisted_code_ends_a_request_if_the_interim_codes_are_known() {
        let mut table = Smev::default().status;
        table.push(StatusCodes { kinds: "egrn.".into(), progress: Some(vec![7]), ..StatusCodes::default() });
        for (kind, code, expected) in [
            ("gmp.payments-by-uin", Some(234), Effect::Reject),
            ("gmp.payments-by-uin", None, Effect::Reject),
            ("gmp.payments-by-uin", Some(1), Effect::Again),
            ("gmp.payments-by-uin", Some(31), Effect::Bury),
            ("egrn.extract", Some(7), Effect::Progress),
            ("egrn.extract", Some(8), Effect::Reject),
            ("egrn.extract", Some(0), Effect::Progress),
            ("fns.egrul", Some(234), Effect::Progress),
        ] {
            assert_eq!(status_effect(&table, kind, code), expected, "{kind} {code:?}");
        }
        assert_eq!(status_effect(&[], "gmp.payments-by-uin", Some(234)), Effect::Reject);
    }

    #[test]
    fn an_unknown_status_of_smev_ends_a_request() {
        let effect = |category: &str| {
            let text = format!("<Status><StatusCategory>{category}</StatusCategory></Status>");
            of_smev(xml::parse(text.as_bytes()).unwrap().root_element()).0
        };
        assert_eq!(effect("underProcessing"), Effect::Progress);
        assert_eq!([effect("messageIsArchived"), effect("requestIsLost")], [Effect::Reject; 2]);
    }
}
