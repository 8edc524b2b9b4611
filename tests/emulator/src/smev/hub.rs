//! The emulated SMEV's state: queues, message ids, pending control commands and logs of received and
//! delivered messages.

use crate::control::{
    Action, AnswerMode, Directive, FileTransport, Forgery, GenuineAnswer, Operation, Rules,
};
use crate::smev::fault::Fault;
use crate::smev::message::{File, Message, Payload};
use crate::smev::queue::Queue;
use crate::{ftp, providers, xml};
use serde::Serialize;
use std::collections::{BTreeMap, HashSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

/// Limit on the messages in all queues together; beyond it, calls fail with `DestinationOverflow`.
const QUEUED_MAX: usize = 250_000;
/// Number of recent message ids retained for duplicate detection. `RECORD_MAX` likewise limits each log.
const IDS_MAX: usize = 1_000_000;
const RECORD_MAX: usize = 10_000;

/// A log entry for a message that SMEV accepted from Okno, or a call that it refused.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Received {
    pub operation: Operation,
    pub id: String,
    /// For a response, the id of the request that it answers.
    pub answers: String,
    pub namespace: String,
    pub root: String,
    /// The primary content, or a rejection or status, after the transform; its first 16 KiB.
    pub xml: String,
    pub test: bool,
    pub personal_signature: bool,
    pub files: Vec<ReceivedFile>,
    /// The name of the fault; empty if the message was accepted.
    pub fault: String,
    pub why: String,
}

#[derive(Clone, Debug, Serialize)]
pub struct ReceivedFile {
    pub name: String,
    pub way: FileTransport,
    pub bytes: usize,
    pub sha256: String,
    pub signed: bool,
    /// The file was signed with a personal certificate rather than the system's.
    pub personal: bool,
}

/// A log entry for one delivery to Okno.
#[derive(Clone, Debug, Serialize)]
pub struct Delivered {
    pub id: String,
    pub original: String,
    pub lie: Option<Forgery>,
    /// The `accepted` flag of the Ack; `None` until it is acknowledged.
    pub accepted: Option<bool>,
}

/// Counters since the emulator started.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Counts {
    pub requests: u64,
    pub responses: u64,
    pub polls: u64,
    pub delivered: u64,
    pub accepted: u64,
    pub rejected: u64,
    pub lost: u64,
    pub faults: BTreeMap<&'static str, u64>,
    /// How often the URL of a forged external entity was fetched.
    pub entity_fetched: u64,
}

#[derive(Default)]
pub struct Hub {
    pub rules: Rules,
    pub slow: Duration,
    pub redeliver: Duration,
    pub charges: u32,
    /// If true, responses without parts are bare XML.
    pub plain: bool,
    /// If true, SMEV signs with its next certificate.
    pub rotated: bool,
    pub counts: Counts,
    pub received: VecDeque<Received>,
    pub delivered: VecDeque<Delivered>,
    answers: Queue,
    requests: Queue,
    statuses: VecDeque<Arc<Message>>,
    holding: bool,
    held: Vec<Arc<Message>>,
    ids: HashSet<String>,
    ids_in_order: VecDeque<String>,
}

fn push_bounded<T>(record: &mut VecDeque<T>, entry: T) {
    if record.len() >= RECORD_MAX {
        record.pop_front();
    }
    record.push_back(entry);
}

impl Hub {
    pub fn new(redeliver: Duration) -> Self {
        Self { redeliver, charges: providers::gmp::USUAL_CHARGES, ..Self::default() }
    }

    /// Applies a control command or stores it as pending. If it queues a request to Okno, returns that
    /// request's id.
    pub fn order(&mut self, order: Directive, store: &ftp::Store) -> Result<Option<String>, String> {
        order.check()?;
        match &order.what {
            Action::Slow { ms } => self.slow = Duration::from_millis(*ms),
            Action::Redeliver { ms } => self.redeliver = Duration::from_millis(*ms),
            Action::Charges { count } => self.charges = *count,
            Action::Frame { plain } => self.plain = *plain,
            Action::Rotate {} => self.rotated = true,
            Action::Hold {} => self.holding = true,
            Action::Release {} => self.release(),
            Action::Behave { hold } => {
                (self.rules, self.slow) = Default::default();
                self.charges = providers::gmp::USUAL_CHARGES;
                if !hold {
                    self.release();
                }
            }
            Action::Ask { xml } => return self.queue_request(xml, store).map(Some),
            Action::AskProgress { number } => {
                return self.queue_request(&providers::small::progress(number), store).map(Some);
            }
            Action::SendPortalResult { order, centre } => {
                return self.queue_request(&providers::portal::result(order, centre), store).map(Some);
            }
            Action::SendResult { number } => {
                return self.queue_request(&providers::small::result(number), store).map(Some);
            }
            _ => self.rules.add(order)?,
        }
        Ok(None)
    }

    fn release(&mut self) {
        self.holding = false;
        self.held.drain(..).for_each(|message| self.answers.push(message));
    }

    fn queue_request(&mut self, content: &str, store: &ftp::Store) -> Result<String, String> {
        self.check_capacity().map_err(|fault| fault.why)?;
        let document = roxmltree::Document::parse(content).map_err(|error| format!("xml: {error}"))?;
        let root = document.root_element();
        let kind = (root.tag_name().namespace().unwrap_or_default().into(), root.tag_name().name().into());
        let message = Message::new("", &kind, Payload::Request(xml::transform(root)?));
        let id = message.id.clone();
        self.post(message, content, store);
        Ok(id)
    }

    fn check_capacity(&self) -> Result<(), Fault> {
        let queues = [&self.answers, &self.requests].map(|queue| queue.waiting() + queue.unacked());
        if queues[0] + queues[1] + self.held.len() + self.statuses.len() >= QUEUED_MAX {
            return Err(Fault::new("DestinationOverflow", "очередь переполнена"));
        }
        Ok(())
    }

    /// Accepts a message from Okno, rejecting a duplicate id.
    pub fn accept(&mut self, entry: &Received) -> Result<(), Fault> {
        if self.ids.contains(&entry.id) {
            return Err(Fault::new(
                "MessageIsAlreadySent",
                format!("сообщение {} было послано ранее", entry.id),
            ));
        }
        self.check_capacity()?;
        self.ids.insert(entry.id.clone());
        self.ids_in_order.push_back(entry.id.clone());
        if self.ids_in_order.len() > IDS_MAX
            && let Some(oldest) = self.ids_in_order.pop_front()
        {
            self.ids.remove(&oldest);
        }
        match entry.operation {
            Operation::SendResponse => self.counts.responses += 1,
            _ => self.counts.requests += 1,
        }
        push_bounded(&mut self.received, entry.clone());
        Ok(())
    }

    pub fn refused(&mut self, entry: Received, fault: &Fault) {
        *self.counts.faults.entry(fault.name).or_default() += 1;
        push_bounded(
            &mut self.received,
            Received { fault: fault.name.into(), why: fault.why.clone(), ..entry },
        );
    }

    /// Queues a provider's answer to a request, or the scripted answer that replaces it.
    pub fn answer(&mut self, request: &Received, payload: Payload, store: &ftp::Store) {
        let kind = (request.namespace.clone(), request.root.clone());
        let message = |payload| Message::new(&request.id, &kind, payload);
        let by_smev = || Payload::Smev("requestIsRejectedBySmev", "сообщение не соответствует схеме".into());
        let ordered = self.rules.take(&request.xml, |what| match what {
            Action::Answer { with, code } => Some((*with, *code)),
            _ => None,
        });
        let payload = match ordered {
            None => payload,
            Some((AnswerMode::Silence, _)) => return,
            Some((AnswerMode::NoData, _)) => Payload::Rejected("NO_DATA", "Сведения не найдены".into()),
            Some((AnswerMode::AccessDenied, _)) => {
                Payload::Rejected("ACCESS_DENIED", "Нет права на эти сведения".into())
            }
            Some((AnswerMode::UnknownRequest, _)) => providers::unknown(),
            Some((AnswerMode::Failure, _)) => {
                Payload::Rejected("FAILURE", "Сбой у поставщика сведений".into())
            }
            Some((AnswerMode::RejectedBySmev, _)) => by_smev(),
            Some((AnswerMode::RejectedInStatusQueue, _)) => {
                return self.statuses.push_back(message(by_smev()).into());
            }
            Some((AnswerMode::Status, code)) => Payload::Status(code, format!("Статус поставщика {code}")),
            Some((AnswerMode::Interim, code)) => {
                self.answers.push(message(Payload::Smev("requestIsAcceptedBySmev", String::new())).into());
                self.answers.push(message(Payload::Status(code, "Запрос принят в обработку".into())).into());
                payload
            }
            Some((AnswerMode::AskAgain, _)) => providers::gmp::need_rerequest(payload),
        };
        if let Some(interim) = providers::egrn::interim(&payload) {
            self.answers.push(message(interim).into());
        }
        self.post(message(payload), &request.xml, store);
    }

    fn post(&mut self, mut message: Message, about: &str, store: &ftp::Store) {
        let request = matches!(message.payload, Payload::Request(_));
        if request || matches!(message.payload, Payload::Data(_)) {
            message.file = self
                .rules
                .take(about, |what| match what {
                    Action::Attach { way, bytes } => Some((*way, *bytes)),
                    _ => None,
                })
                .map(|(way, bytes)| File::made_up(way, bytes))
                .or_else(|| providers::file(&message.payload).map(File::of));
        }
        if let Some(file) = message.file.as_ref().filter(|file| file.way == FileTransport::Ftp) {
            store.put(&format!("{}/{}", file.uuid, File::NAME), file.bytes.clone());
        }
        message.repeats =
            self.rules.take(about, |what| matches!(what, Action::Repeat {}).then_some(())).is_some();
        let lie = self.rules.take(about, |what| match what {
            Action::Lie { lie, truth } => Some((*lie, *truth)),
            _ => None,
        });
        let forged = lie.map(|(lie, _)| (message.falsified(lie), false));
        let genuine = match lie {
            Some((_, GenuineAnswer::Never)) => None,
            _ => Some((message, matches!(lie, Some((_, GenuineAnswer::Held))))),
        };
        for (message, held) in forged.into_iter().chain(genuine) {
            match (request, held || self.holding) {
                (true, _) => self.requests.push(message.into()),
                (false, true) => self.held.push(message.into()),
                (false, false) => self.answers.push(message.into()),
            }
        }
    }

    /// Delivers the next message of a queue, optionally of one kind. A status has no id, so it cannot be
    /// acknowledged.
    pub fn next(&mut self, operation: Operation, kind: Option<(&str, &str)>) -> Option<Arc<Message>> {
        self.counts.polls += 1;
        let wanted = |message: &Message| kind.is_none_or(|kind| kind == (&message.kind.0, &message.kind.1));
        let message = match operation {
            Operation::GetRequest => self.requests.take(self.redeliver, wanted)?,
            Operation::GetStatus => self.statuses.pop_front()?,
            _ => self.answers.take(self.redeliver, wanted)?,
        };
        self.counts.delivered += 1;
        let (id, original) = (message.id.clone(), message.original.clone());
        push_bounded(&mut self.delivered, Delivered { id, original, lie: message.lie, accepted: None });
        Some(message)
    }

    /// Accepted or not, the message leaves its queue.
    pub fn acknowledge(&mut self, id: &str, accepted: bool) -> Result<(), Fault> {
        let found = [&mut self.answers, &mut self.requests].into_iter().find_map(|queue| {
            let message = queue.acknowledge(id)?;
            if message.repeats {
                queue.push(Arc::new(Message { repeats: false, ..(*message).clone() }));
            }
            Some(())
        });
        found.ok_or_else(|| {
            Fault::new("TargetMessageIsNotFound", format!("сообщение {id} не ждёт подтверждения"))
        })?;
        *if accepted { &mut self.counts.accepted } else { &mut self.counts.rejected } += 1;
        if let Some(entry) = self.delivered.iter_mut().rfind(|entry| entry.id == id) {
            entry.accepted = Some(accepted);
        }
        Ok(())
    }

    /// Returns the counters and the current queue lengths.
    pub fn statistics(&self) -> serde_json::Value {
        let mut statistics = serde_json::json!(self.counts);
        statistics["waiting"] =
            (self.answers.waiting() + self.requests.waiting() + self.statuses.len()).into();
        statistics["unacknowledged"] = (self.answers.unacked() + self.requests.unacked()).into();
        statistics["held"] = self.held.len().into();
        statistics["orders"] = self.rules.waiting().into();
        statistics
    }
}
