//! Handles `Connectors.NoteMessages`, with which connectors report on outside systems that respond
//! asynchronously.

use crate::{
    backend::{WriteRequest, unexpected_reply},
    blobs::id_of,
    call::NodeCall,
    failure::{Failure, Result},
    features::channels::{
        self,
        convert::{content, token, truncate_id},
    },
    node_backend::NodeBackend,
};
use okno_domain::{
    channel::{
        Command, NewInbound, Reply,
        notes::{AsyncAnswer, Effect, Note},
    },
    exchange::FILES_MAX,
    file::FileId,
    level,
    refusal::{POLLER_OTHER, refuse},
    registry::{AnyCommand, AnyReply},
};
use okno_proto::v1::{self, message_note::Said};

/// Connectors are advised to poll this many times slower than the budget allows. At exactly its rate, the messages
/// that wait for admission never become fewer, and each batch of them is processed in a burst.
const POLLING_SLACK: f64 = 1.25;
const AWAITED_PAGE: usize = 500;

impl NodeBackend {
    /// Refuses if a channel other than `own` holds the lease to poll the outside system's `queue`. Each
    /// channel grants this lease independently, so two may grant it at the same moment. This check then
    /// refuses the first renewal.
    fn expect_sole_poller(&self, own: &str, queue: &str) -> Result<()> {
        let find_other = || {
            let view = self.query.snapshot()?;
            for code in view.channels(None, usize::MAX)?.into_iter().filter(|code| code != own) {
                let poller = view.channel_head(&code)?.and_then(|head| head.root.poller);
                if poller.is_some_and(|poller| poller.queue == queue && poller.until_ms > view.time_ms) {
                    return Ok(Some(code));
                }
            }
            Ok(None)
        };
        match find_other().map_err(|error| self.storage_failure(error))? {
            Some(other) => Err(Failure::Refused(refuse(POLLER_OTHER).with("channel", other))),
            None => Ok(()),
        }
    }
}

impl NodeCall {
    pub(crate) async fn note_messages(
        &self,
        mut message: v1::NoteMessagesRequest,
    ) -> Result<v1::NoteMessagesResponse> {
        let meta = message.meta.take();
        let request = WriteRequest::of(&self.context, meta, &message)?;
        let target = channels::convert::channel_ref(&message.channel)?;
        channels::convert::check_item_count(message.notes.len())?;
        self.node.note_admission(&message.channel, &self.caller().id);
        let notes = message.notes.into_iter().map(note_from).collect::<Result<Vec<_>, _>>()?;
        for note in &notes {
            // The case's office will be able to read these files, so a connector may attach only files that
            // it can read itself.
            for id in note.files() {
                self.file_readable(*id).await?;
            }
            if matches!(note, Note::Recovered { .. }) {
                self.require_level(level::RECHECKS).await?;
            }
            if let Note::Poll { queue, for_ms: 1.., .. } = note {
                self.read_barrier(None).await?;
                self.node.expect_sole_poller(&message.channel, queue)?;
            }
        }
        match self.with_request(request).command(target, AnyCommand::Channel(Command::Note { notes })).await?
        {
            (AnyReply::Channel(Reply::Noted(results)), meta) => {
                let results = results.into_iter().map(|noted| v1::NoteResult {
                    reason: noted.reason,
                    duplicate: noted.duplicate,
                    message_id: noted.id,
                    kind: noted.kind,
                    ended: noted.ended,
                });
                let interval = self.node.gateway.budget().inbound_interval().mul_f64(POLLING_SLACK);
                let inbound_interval_us = u32::try_from(interval.as_micros()).unwrap_or(u32::MAX);
                let mut response = v1::NoteMessagesResponse {
                    results: results.collect(),
                    meta,
                    inbound_interval_us,
                    ..Default::default()
                };
                // The command has shown that the caller serves this channel.
                if let Some(from) = message.awaited_from {
                    self.read_barrier(None).await?;
                    let page = self.blocking_read(|| {
                        self.query.snapshot()?.channel_messages_from(&message.channel, from, AWAITED_PAGE)
                    })?;
                    response.awaited =
                        page.iter().filter_map(|one| one.outside.current()).map(str::to_owned).collect();
                    response.awaited_next =
                        Some(page.get(AWAITED_PAGE - 1).map_or(0, |last| last.sequence + 1));
                }
                Ok(response)
            }
            _ => Err(unexpected_reply()),
        }
    }
}

fn files(ids: &[String]) -> Result<Vec<FileId>> {
    if ids.len() > FILES_MAX {
        return Err(Failure::field(
            "files",
            &format!("не более {FILES_MAX}"),
            &format!("at most {FILES_MAX}"),
        ));
    }
    ids.iter().map(|id| id_of(id).map(FileId)).collect()
}

fn note_from(note: v1::MessageNote) -> Result<Note> {
    Ok(match note.said {
        Some(Said::Leaves(leaves)) => Note::Leaves {
            id: truncate_id(leaves.message_id),
            token: token(&leaves.token),
            outside_id: leaves.outside_id,
            body: content(leaves.body)?,
            file: (!leaves.file.is_empty()).then(|| id_of(&leaves.file).map(FileId)).transpose()?,
        },
        Some(Said::Find(find)) => Note::Find { outside_id: find.outside_id, answer_id: find.answer_id },
        Some(Said::Answer(received)) => Note::Answer(AsyncAnswer {
            effect: match received.effect() {
                v1::AnswerEffect::Complete => Effect::Complete,
                v1::AnswerEffect::Reject => Effect::Reject,
                v1::AnswerEffect::Progress => Effect::Progress,
                v1::AnswerEffect::Again => Effect::Again,
                v1::AnswerEffect::Bury => Effect::Bury,
                v1::AnswerEffect::Unspecified => {
                    return Err(Failure::field(
                        "effect",
                        "не указано, что делает ответ",
                        "expected an effect",
                    ));
                }
            },
            files: files(&received.files)?,
            outside_id: received.outside_id,
            answer_id: received.answer_id,
            text: received.text,
            body: received.body.map(content).transpose()?,
        }),
        Some(Said::Letter(received)) => Note::Letter {
            files: files(&received.files)?,
            parked: received.parked,
            settled: received.settled,
            letter: NewInbound {
                outside_id: received.outside_id,
                about: received.about,
                kind: received.kind,
                subject: received.subject,
                body: content(received.body)?,
            },
        },
        Some(Said::Poll(poll)) => Note::Poll { queue: poll.queue, holder: poll.holder, for_ms: poll.for_ms },
        Some(Said::Recovered(recovered)) => Note::Recovered { letter: recovered.number },
        None => {
            return Err(Failure::field(
                "notes",
                "ожидается leaves, find, answer, letter, poll или recovered",
                "expected leaves, find, answer, letter, poll or recovered",
            ));
        }
    })
}
