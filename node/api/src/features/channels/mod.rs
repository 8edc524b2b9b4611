//! Handlers of `okno.v1.ChannelService`, with which administrators install, inspect and control integration
//! channels (R-I1, R-I4).

pub(crate) mod convert;
mod parked;

use crate::{
    access::scope::MessageCategory,
    backend::{Backend, WriteRequest, unexpected_reply},
    call::{Call, NodeRead, NodeWrite, WriteCall},
    failure::{Failure, Result},
    lookup::body_expired,
    rpc::Routes,
    wire::{required, timestamp},
};
use bytes::Bytes;
use okno_domain::{
    catalogue::{self, SourceFile, check},
    channel::{Channel, Command, InboundState, MessageState, Mode, Reply, settings},
    directory::Role,
    entity::{EntityRef, Kind},
    exchange::{BodyRef, case_of},
    feed, level, module_file,
    refusal::{CHANNEL_UNKNOWN, LETTER_STATE, LETTER_UNKNOWN, MESSAGE_UNKNOWN, refuse},
    registry::{AnyCommand, AnyReply},
};
use okno_proto::v1;
use okno_runtime::{
    Read,
    channels::{LeaderRequest, LeaderResponse},
};
use uuid::Uuid;

/// The default and maximum page size for lists of dead letters and parked inbound messages.
const PAGE: (u32, u32) = (100, 1_000);
/// The roles that see the channels' state and settings. Officers do, because their requests wait there.
const CHANNEL_READERS: [Role; 4] = [Role::Officer, Role::Head, Role::Administrator, Role::Auditor];

fn unknown(code: &str) -> Failure {
    Failure::Refused(refuse(CHANNEL_UNKNOWN).with("channel", code))
}

impl Backend {
    /// Validates the module's processes (the outbound requests that it adds to services) against this node's
    /// catalogue. This is for dry runs; the leader validates a real installation.
    fn expect_processes(&self, module: &module_file::Module) -> Result<()> {
        let current = self.query.world().catalogue.clone();
        let problems = check::processes(&module.processes, &current);
        if problems.is_empty() { Ok(()) } else { Err(Failure::Refused(check::refusal(&problems))) }
    }
}

impl Call {
    /// Reads a channel with its whole backlog. This read is rare and large, so it must not block other
    /// network tasks.
    fn whole_channel(&self, code: &str) -> Result<Read<Channel>> {
        let found = self.blocking_read(|| self.query.snapshot()?.entity::<Channel>(code))?;
        found.ok_or_else(|| unknown(code))
    }

    /// Checks that the caller may read this category of messages. A refusal is recorded as a denial.
    fn expect_message_access(&self, letters: MessageCategory) -> Result<()> {
        let caller = self.caller();
        // These messages may concern any office of the region.
        if self.context.through_office().is_some() {
            return self.expect_role(&[]);
        }
        letters
            .check(caller.kind, &caller.id, &self.query.world().directory)
            .inspect_err(|failure| self.record_denial(failure.reason()))?;
        self.context.audit.access_granted();
        Ok(())
    }

    /// Returns the body reference of an inbound message. Refuses if a case has already taken the message.
    fn inbound_body(&self, channel: &str, number: u64) -> Result<BodyRef> {
        let letter = self.query.snapshot().and_then(|view| view.channel_inbound(channel, number));
        let letter = letter.map_err(|error| self.storage_failure(error))?;
        let letter = letter
            .ok_or_else(|| Failure::Refused(refuse(LETTER_UNKNOWN).with("letter", number.to_string())))?;
        self.expect_case_within_reach(case_of(&letter.about))?;
        match &letter.state {
            InboundState::Taken { case, .. } => Err(Failure::Refused(
                refuse(LETTER_STATE)
                    .with("state", letter.state.name())
                    .with("expected", "parked, routing or dropped")
                    .with("case", case.clone()),
            )),
            InboundState::Routing { .. } | InboundState::Parked { .. } | InboundState::Dropped { .. } => {
                Ok(letter.body.clone())
            }
        }
    }
}

impl WriteCall {
    async fn channel_command(
        &self,
        channel: &str,
        command: Command,
    ) -> Result<(Reply, Option<v1::WriteMeta>)> {
        let target = convert::channel_ref(channel)?;
        self.command_to::<Channel>(target, command).await
    }

    /// Pauses, resumes or drains a channel, and returns its statistics after the change.
    async fn set_mode(
        &self,
        channel: &str,
        (mode, reason): (Mode, String),
    ) -> Result<(v1::ChannelFigures, Option<v1::WriteMeta>)> {
        let command = Command::Steer { mode, reason };
        let (reply, meta) = self.channel_command(channel, command).await?;
        let (Reply::Steered { .. }, Some(index)) = (reply, meta.as_ref().map(|meta| meta.applied_index))
        else {
            return Err(unexpected_reply());
        };
        self.wait_for_commit(index).await?;
        let head = self.channel_head(channel)?.ok_or_else(|| unknown(channel))?;
        Ok((convert::stats(&head, self.context.language), meta))
    }

    async fn move_dead(&self, channel: &str, command: Command) -> Result<(u32, u32, Option<v1::WriteMeta>)> {
        match self.channel_command(channel, command).await? {
            (Reply::Moved { count, left }, meta) => Ok((count, left, meta)),
            _ => Err(unexpected_reply()),
        }
    }

    /// Sends a catalogue command that loads or claims processes, or loads data kinds. Returns the numbers of
    /// changed and unchanged records.
    async fn processes_command(
        &self,
        command: catalogue::Command,
    ) -> Result<(u32, u32, Option<v1::WriteMeta>)> {
        let target = EntityRef { kind: Kind::Catalogue, id: catalogue::ENTITY_ID.to_owned() };
        match self.command(target, AnyCommand::Catalogue(command)).await? {
            (AnyReply::Catalogue(catalogue::Reply::Loaded { changed, unchanged, .. }), meta) => {
                Ok((changed, unchanged, meta))
            }
            _ => Err(unexpected_reply()),
        }
    }

    /// Installs a module file: its channel, if it has one, then its data kinds, then its feeds. The data
    /// kinds are validated before anything is changed, and the leader validates them again.
    async fn install_file(
        &self,
        file: module_file::Contents,
        dry_run: bool,
    ) -> Result<v1::InstallModuleResponse> {
        let mut done = v1::InstallModuleResponse::default();
        if dry_run || file.kinds.is_some() {
            self.read_barrier(None).await?;
        }
        if let Some(kinds) = &file.kinds {
            self.require_level(level::STATE).await?;
            let problems = kinds.problems(&self.query.world().catalogue);
            if !problems.is_empty() {
                return Err(Failure::Refused(check::refusal(&problems)));
            }
            if file.channel.as_ref().is_none_or(|own| own.code != kinds.channel) {
                let head = self.channel_head(&kinds.channel)?.ok_or_else(|| unknown(&kinds.channel))?;
                (done.channel, done.version) = (head.code, head.root.version);
            }
        }
        let last = derived_request(&self.request, 3);
        let feeds: Vec<_> = (4..).map(|n| derived_request(&self.request, n)).zip(file.feeds).collect();
        match file.channel {
            Some(module) if dry_run => {
                self.expect_processes(&module)?;
                done.version = self.channel_head(&module.code)?.map_or(0, |head| head.root.version);
                done.channel = module.code;
            }
            Some(module) => done = self.install(module).await?,
            None => {}
        }
        if let Some(kinds) = file.kinds {
            (done.module, done.kinds) =
                (kinds.code.clone(), u32::try_from(kinds.kinds.len()).unwrap_or_default());
            if !dry_run {
                done.meta =
                    self.with_request(last).processes_command(catalogue::Command::LoadKinds(kinds)).await?.2;
            }
        }
        for (request, (source, settings)) in feeds.into_iter().filter(|_| !dry_run) {
            let configure = feed::Command::Configure { settings, from: self.query.applied().0 };
            done.meta =
                self.with_request(request).command_to::<feed::Feed>(source.entity(), configure).await?.1;
        }
        Ok(done)
    }

    async fn install(&self, module: module_file::Module) -> Result<v1::InstallModuleResponse> {
        // An installation makes three commits: claim the codes of the module's outbound requests in the
        // catalogue, configure the channel, and load the requests. Their request ids derive from the
        // caller's, so a retry repeats all three. The claim ensures that the catalogue refuses before
        // anything has changed, or not at all. If the channel refuses its settings, the claim remains, which
        // is harmless.
        let (claim, load) = (derived_request(&self.request, 2), derived_request(&self.request, 1));
        if !module.processes.is_empty() {
            let claimed = catalogue::Command::ClaimProcesses(module.processes.clone());
            self.with_request(claim).processes_command(claimed).await?;
        }
        let channel = module.code;
        let command = Command::Configure { settings: Box::new(module.settings) };
        let (reply, mut meta) = self.channel_command(&channel, command).await?;
        let Reply::Configured { version } = reply else { return Err(unexpected_reply()) };
        let (mut changed, mut unchanged) = (0, 0);
        if !module.processes.is_empty() {
            let loaded = catalogue::Command::LoadProcesses(module.processes);
            (changed, unchanged, meta) = self.with_request(load).processes_command(loaded).await?;
        }
        Ok(v1::InstallModuleResponse {
            channel,
            version,
            processes_changed: changed,
            processes_unchanged: unchanged,
            meta,
            ..Default::default()
        })
    }
}

/// Derives the request for the `n`-th additional commit of a call.
pub(crate) fn derived_request(request: &WriteRequest, n: u32) -> WriteRequest {
    WriteRequest {
        request_id: derived_id(request.request_id, n),
        principal: request.principal.clone(),
        attempt: request.attempt,
        workstation: request.workstation.clone(),
        seen_version: 0,
        hash: request.hash,
    }
}

/// Derives the request id of an additional commit. It keeps the timestamp of `first`, because request
/// deduplication checks the age of an id.
fn derived_id(first: Uuid, n: u32) -> Uuid {
    let derived = okno_domain::ids::derived(first, n);
    let mut bytes = *derived.as_bytes();
    bytes[..6].copy_from_slice(&first.as_bytes()[..6]);
    uuid::Builder::from_bytes(bytes).with_version(uuid::Version::SortRand).into_uuid()
}

fn read_module(path: String, text: String) -> Result<module_file::Contents> {
    let file = SourceFile::new(path, text);
    module_file::read_all(&file).map_err(|problems| Failure::Refused(settings::refusal(&problems)))
}

/// Registers the handlers of `okno.v1.ChannelService`.
pub fn routes(routes: &mut Routes) {
    routes
        .online()
        .write(install_module)
        .unary(list_channels)
        .unary(show_channel)
        .write(pause_channel)
        .write(resume_channel)
        .write(drain_channel)
        .unary(list_dead_letters)
        .write(redrive_dead_letters)
        .write(discard_dead_letters)
        .unary(list_parked_letters)
        .unary(get_channel_body)
        .write(assign_letter)
        .write(drop_letter)
        .write(recheck_letters);
}

async fn install_module(
    call: NodeWrite,
    message: v1::InstallModuleRequest,
) -> Result<v1::InstallModuleResponse> {
    // A dry run sends no command, so the leader would not check it.
    call.read_barrier(None).await?;
    call.expect_administrator()?;
    let file = read_module(message.path, message.text)?;
    call.install_file(file, message.dry_run).await
}

async fn list_channels(call: NodeRead, message: v1::ListChannelsRequest) -> Result<v1::ListChannelsResponse> {
    let call = call.read_barrier(message.read.as_ref()).await?;
    call.expect_role(&CHANNEL_READERS)?;
    let meta = call.read_meta();
    let heads = call.blocking_read(|| {
        let view = call.query.snapshot()?;
        let mut heads = Vec::new();
        for code in view.channels(None, usize::MAX)? {
            heads.extend(view.channel_head(&code)?);
        }
        Ok(heads)
    })?;
    let channels = heads.iter().map(|head| convert::stats(head, call.context.language));
    Ok(v1::ListChannelsResponse { channels: channels.collect(), meta })
}

async fn show_channel(call: NodeRead, message: v1::ShowChannelRequest) -> Result<v1::ShowChannelResponse> {
    convert::channel_ref(&message.channel)?;
    let call = call.read_barrier(message.read.as_ref()).await?;
    call.expect_role(&CHANNEL_READERS)?;
    let meta = call.read_meta();
    let head = call.channel_head(&message.channel)?.ok_or_else(|| unknown(&message.channel))?;
    let local = message.read.is_some_and(|read| read.consistency() == v1::Consistency::Local);
    // Only the leader knows which connectors are attached, so a local read omits them.
    let attached = if local {
        Vec::new()
    } else {
        match call.node.query_leader(LeaderRequest::Attached { channel: message.channel.clone() }).await? {
            LeaderResponse::Attached(attached) => attached,
            _ => return Err(unexpected_reply()),
        }
    };
    Ok(v1::ShowChannelResponse {
        figures: Some(convert::stats(&head, call.context.language)),
        settings: module_file::write(&head.code, &head.settings),
        connectors: attached.into_iter().map(|(node, session)| convert::attached(node, session)).collect(),
        meta,
    })
}

async fn pause_channel(
    call: NodeWrite,
    message: v1::PauseChannelRequest,
) -> Result<v1::PauseChannelResponse> {
    let change = (Mode::Paused, message.reason);
    let (stats, meta) = call.set_mode(&message.channel, change).await?;
    Ok(v1::PauseChannelResponse { figures: Some(stats), meta })
}

async fn resume_channel(
    call: NodeWrite,
    message: v1::ResumeChannelRequest,
) -> Result<v1::ResumeChannelResponse> {
    let change = (Mode::Open, String::new());
    let (stats, meta) = call.set_mode(&message.channel, change).await?;
    Ok(v1::ResumeChannelResponse { figures: Some(stats), meta })
}

async fn drain_channel(
    call: NodeWrite,
    message: v1::DrainChannelRequest,
) -> Result<v1::DrainChannelResponse> {
    let change = (Mode::Draining, message.reason);
    let (stats, meta) = call.set_mode(&message.channel, change).await?;
    let left = stats.live.saturating_add(stats.dead);
    Ok(v1::DrainChannelResponse { figures: Some(stats), left, meta })
}

async fn list_dead_letters(
    call: NodeRead,
    message: v1::ListDeadLettersRequest,
) -> Result<v1::ListDeadLettersResponse> {
    let filter = message.channel.as_bytes();
    let page = call.page(message.page_size, PAGE, filter, &message.page_token)?;
    convert::channel_ref(&message.channel)?;
    let call = call.read_barrier(message.read.as_ref()).await?;
    let read = call.whole_channel(&message.channel)?;
    // Access is checked after the read barrier, so that a role granted a moment ago counts.
    call.expect_message_access(MessageCategory::Dead)?;
    call.record_read(&message.channel)?;
    let dead = read.value.dead().filter_map(|letter| match letter.state {
        MessageState::Dead { at_ms } => Some((sort_key(at_ms, letter.sequence), at_ms, letter)),
        _ => None,
    });
    let (found, next_page_token) = call.page_by_text(&page, filter, dead, |row| &row.0);
    let letters = found.into_iter().map(|(_, at_ms, letter)| v1::DeadLetter {
        message_id: letter.id.clone(),
        case: letter.case.clone(),
        kind: letter.kind.clone(),
        subject: letter.subject.clone(),
        reason: letter.failure.clone(),
        attempts: letter.attempts,
        accepted_at: timestamp(letter.accepted_ms),
        buried_at: timestamp(at_ms),
        expires_at: letter.expires_ms.and_then(timestamp),
        received: letter.received.iter().map(convert::body).collect(),
    });
    Ok(v1::ListDeadLettersResponse {
        letters: letters.collect(),
        next_page_token,
        meta: call.read_meta_at(read.applied_index),
    })
}

async fn redrive_dead_letters(
    call: NodeWrite,
    message: v1::RedriveDeadLettersRequest,
) -> Result<v1::RedriveDeadLettersResponse> {
    let which = convert::which_from(message.message_ids, message.oldest)?;
    let command = Command::Redrive { which };
    let (moved, left, meta) = call.move_dead(&message.channel, command).await?;
    Ok(v1::RedriveDeadLettersResponse { moved, left, meta })
}

async fn discard_dead_letters(
    call: NodeWrite,
    message: v1::DiscardDeadLettersRequest,
) -> Result<v1::DiscardDeadLettersResponse> {
    required("reason", &message.reason)?;
    let which = convert::which_from(message.message_ids, message.oldest)?;
    let command = Command::Discard { which, reason: message.reason };
    let (moved, left, meta) = call.move_dead(&message.channel, command).await?;
    Ok(v1::DiscardDeadLettersResponse { moved, left, meta })
}

async fn list_parked_letters(
    call: NodeRead,
    message: v1::ListParkedLettersRequest,
) -> Result<v1::ListParkedLettersResponse> {
    let filter = message.channel.as_bytes();
    let page = call.page(message.page_size, PAGE, filter, &message.page_token)?;
    convert::channel_ref(&message.channel)?;
    let call = call.read_barrier(message.read.as_ref()).await?;
    let read = call.whole_channel(&message.channel)?;
    call.expect_message_access(MessageCategory::Parked)?;
    call.record_read(&message.channel)?;
    let parked = read.value.inbound().filter_map(|letter| match &letter.state {
        InboundState::Parked { reason, .. } => Some((sort_key(0, letter.number), reason, letter)),
        _ => None,
    });
    let (mut found, next_page_token) = call.page_by_text(&page, filter, parked, |row| &row.0);
    // A short page may therefore have a next one.
    let foreign = call.foreign_cases(found.iter().map(|(.., letter)| case_of(&letter.about)))?;
    found.retain(|(.., letter)| !foreign.contains(case_of(&letter.about)));
    let letters = found.into_iter().map(|(_, reason, letter)| v1::ParkedLetter {
        number: letter.number,
        outside_id: letter.outside_id.clone(),
        about: letter.about.clone(),
        kind: letter.kind.clone(),
        subject: letter.subject.clone(),
        body: Some(convert::body(&letter.body)),
        received_at: timestamp(letter.received_ms),
        reason: reason.clone(),
    });
    Ok(v1::ListParkedLettersResponse {
        letters: letters.collect(),
        next_page_token,
        meta: call.read_meta_at(read.applied_index),
    })
}

async fn get_channel_body(
    call: NodeRead,
    message: v1::GetChannelBodyRequest,
) -> Result<v1::GetChannelBodyResponse> {
    use v1::get_channel_body_request::Whose;
    let expected = || {
        Failure::field(
            "whose",
            "ожидается номер письма либо неудачная попытка сообщения",
            "expected the number of a letter, or a failed attempt of a message",
        )
    };
    let channel = message.channel.as_str();
    convert::channel_ref(channel)?;
    let (letters, subject) = match &message.whose {
        Some(Whose::Letter(number)) => (MessageCategory::Parked, format!("{channel}/letter/{number}")),
        Some(Whose::Attempt(of)) => {
            (MessageCategory::Dead, format!("{channel}/message/{}", truncate_id(&of.message_id)))
        }
        None => return Err(expected()),
    };
    // A role granted a moment ago may not have been applied on this node yet.
    let call = call.read_barrier(message.read.as_ref()).await?;
    call.expect_message_access(letters)?;
    call.channel_head(channel)?.ok_or_else(|| unknown(channel))?;
    // Record the read before the lookup, because even a "not found" response reveals something about a
    // person.
    call.record_read(&subject)?;
    let meta = call.read_meta();
    let wanted = match message.whose {
        Some(Whose::Attempt(of)) => {
            let found = call.blocking_read(|| call.query.snapshot()?.entity::<Channel>(channel))?;
            let found = found.ok_or_else(|| unknown(channel))?.value;
            let of_message =
                || Failure::Refused(refuse(MESSAGE_UNKNOWN).with("message", truncate_id(&of.message_id)));
            let received = &found.message(&of.message_id).ok_or_else(of_message)?.received;
            let body = received.iter().find(|body| body.number == of.body);
            body.cloned().ok_or_else(|| {
                Failure::field(
                    "attempt.body",
                    "такого сообщения у попыток нет",
                    "expected a body that ListDeadLetters names",
                )
            })?
        }
        Some(Whose::Letter(number)) => call.inbound_body(channel, number)?,
        None => return Err(expected()),
    };
    // A body that does not match its hash is corrupt, and reading it quarantines the node.
    let body = call.body_bytes(&wanted)?.ok_or_else(body_expired)?;
    Ok(v1::GetChannelBodyResponse { body, sha256: Bytes::copy_from_slice(&wanted.sha256), meta })
}

async fn assign_letter(
    call: NodeWrite,
    message: v1::AssignLetterRequest,
) -> Result<v1::AssignLetterResponse> {
    let case = crate::lookup::case_ref(&message.case_id)?.id;
    call.expect_parked_within_reach(&message.channel, message.number).await?;
    call.expect_case_within_reach(&case)?;
    let command = Command::AssignLetter { letter: message.number, case };
    let (_, meta) = call.channel_command(&message.channel, command).await?;
    Ok(v1::AssignLetterResponse { meta })
}

async fn drop_letter(call: NodeWrite, message: v1::DropLetterRequest) -> Result<v1::DropLetterResponse> {
    required("reason", &message.reason)?;
    call.expect_parked_within_reach(&message.channel, message.number).await?;
    let command = Command::DropLetter { letter: message.number, reason: message.reason };
    let (_, meta) = call.channel_command(&message.channel, command).await?;
    Ok(v1::DropLetterResponse { meta })
}

async fn recheck_letters(
    call: NodeWrite,
    message: v1::RecheckLettersRequest,
) -> Result<v1::RecheckLettersResponse> {
    match call.channel_command(&message.channel, Command::RecheckLetters).await? {
        (Reply::Moved { left, .. }, meta) => Ok(v1::RecheckLettersResponse { parked: left, meta }),
        _ => Err(unexpected_reply()),
    }
}

/// Truncates a caller-supplied id for the log. Valid ids have at most 128 characters.
fn truncate_id(id: &str) -> String {
    id.chars().take(128).collect()
}

/// Formats a list position as text that sorts in list order.
fn sort_key(at_ms: i64, number: u64) -> String {
    format!("{at_ms:020}.{number:020}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn derived_ids_are_distinct_and_share_the_first_ids_timestamp() {
        let first = Uuid::now_v7();
        let [second, third] = [1, 2].map(|n| derived_id(first, n));
        assert!(first != second && first != third && second != third);
        assert_eq!(second, derived_id(first, 1));
        for id in [second, third] {
            assert_eq!(id.get_version_num(), 7);
            assert_eq!(first.as_bytes()[..6], id.as_bytes()[..6]);
        }
    }
}
