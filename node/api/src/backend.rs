//! The state and helpers that all handlers share: the write path, the read path, and the conversion of their
//! errors into a [`Failure`].

use crate::{
    access::grants::outside_rights,
    call::{Call, WriteCall},
    failure::{Failure, Result},
    features::{cluster::notices::Notices, queue::board::Boards, workstations::Leases},
    middleware::{CallContext, door::Door},
    platform::{Platform, link_needed_for},
    sessions::session_over,
    tokens::Tokens,
};
use okno_cluster::api::ReadError;
use okno_domain::{
    entity::{EntityRef, Origin, Principal},
    level,
    refusal::FEATURE_LEVEL_LOW,
    registry::{AnyCommand, AnyReply, Registered},
};
use okno_infra::{
    security_log::SecurityLog,
    shares::{Place, Shares},
};
use okno_proto::v1;
use okno_runtime::{
    call::{Call as EntityCall, CallResult, Cause},
    query::Query,
};
use okno_storage::{error::StorageError, hash::sha256};
use prost::Message;
use std::{
    sync::Arc,
    time::{Duration, Instant, SystemTime},
};
use tokio_util::sync::CancellationToken;
use uuid::Uuid;

/// The maximum time that a read with a resume token waits for this node to catch up.
const RESUME_WAIT_MAX: Duration = Duration::from_secs(5);
/// The path prefix of the methods that accept `meta.seen_version` for optimistic concurrency control.
const VERSIONED_PREFIX: &str = "/okno.v1.DirectoryService/";

/// The resources that handlers use, on a node or on an office server.
pub struct Backend {
    pub node_id: u64,
    pub started_at: SystemTime,
    pub tokens: Tokens,
    pub earlier: crate::settings::EarlierSection,
    pub platform: Platform,
    pub query: Query,
    pub security: SecurityLog,
    pub notices: Arc<Notices>,
    /// The gate for the calls of clients.
    pub door: Arc<Door>,
    pub leases: Leases,
    pub form_renderer: crate::features::forms::renderer::FormRenderer,
    /// The halls whose queue board is currently being watched.
    pub boards: Boards,
    pub openers: crate::features::history::openers::Openers,
    pub files: Arc<crate::blobs::BlobStore>,
    /// Renders page images and composed documents.
    pub page_renderer: crate::features::scans::pictures::PageRenderer,
    pub signer: Option<okno_signing::Signer>,
    /// Limits the number of open watch streams. Each stream holds one permit.
    pub watches: Shares,
    /// The same watches by connection. They leave some of a connection's streams free for calls.
    pub connection_watches: Shares,
    /// Cancelled when the node stops, which ends all streams.
    pub stop: CancellationToken,
}

/// The validated metadata of a write: its caller, its request id, and the hash that detects reuse of that id
/// for another request.
#[derive(Clone)]
pub struct WriteRequest {
    pub principal: Principal,
    pub request_id: Uuid,
    pub attempt: u32,
    pub workstation: String,
    /// The directory version on which the caller based its change, or 0 for an unconditional change.
    pub seen_version: u64,
    pub hash: [u8; 32],
}

impl WriteRequest {
    #[cfg(test)]
    pub fn for_test(principal: Principal, request_id: Uuid, hash: [u8; 32]) -> Self {
        Self { principal, request_id, attempt: 1, workstation: String::new(), seen_version: 0, hash }
    }

    /// Validates `meta` and builds the request. `body` is the message with `meta` removed. The hash covers
    /// the method, the workstation and `body`.
    pub fn of(context: &CallContext, meta: Option<v1::RequestMeta>, body: &impl Message) -> Result<Self> {
        Self::of_method(context, context.rule.method, meta, body)
    }

    /// Like [`Self::of`], but hashes the request as a call of `method`. A stream message that is equivalent
    /// to a unary call uses this.
    pub fn of_method(
        context: &CallContext,
        method: &str,
        meta: Option<v1::RequestMeta>,
        body: &impl Message,
    ) -> Result<Self> {
        let expected = || {
            Failure::field(
                "meta.request_id",
                "ожидается UUID версии 7, один на все попытки вызова",
                "expected a UUID of version 7, the same for all attempts of a call",
            )
        };
        let meta = meta.ok_or_else(expected)?;
        let request_id = Uuid::try_parse(&meta.request_id).map_err(|_| expected())?;
        if meta.workstation.len() > 64 {
            return Err(Failure::field(
                "meta.workstation",
                "не длиннее 64 знаков",
                "expected at most 64 bytes",
            ));
        }
        if meta.seen_version != 0 && !method.starts_with(VERSIONED_PREFIX) {
            return Err(Failure::field(
                "meta.seen_version",
                "только для справочника",
                "only for calls of DirectoryService",
            ));
        }
        let hash =
            sha256(&[method.as_bytes(), &[0], meta.workstation.as_bytes(), &[0], &body.encode_to_vec()]);
        let caller = context.caller();
        Ok(Self {
            principal: Principal { kind: caller.kind.name().to_owned(), id: caller.id.to_string() },
            request_id,
            attempt: meta.attempt.max(1),
            workstation: meta.workstation,
            seen_version: meta.seen_version,
            hash,
        })
    }
}

/// Counts a stream among the watches of its caller and of its connection.
pub struct WatchPermit {
    _places: [Place; 2],
}

impl Backend {
    /// Sends a command in the node's own name. Each call uses a new request id, so retries are not
    /// deduplicated.
    pub async fn internal_command(
        &self,
        target: EntityRef,
        command: AnyCommand,
        workstation: &str,
        timeout: Duration,
    ) -> CallResult {
        let node = Principal { kind: "node".to_owned(), id: self.node_id.to_string() };
        self.internal_command_as(node, target, command, workstation, timeout).await
    }

    /// Like [`Self::internal_command`], for a principal that stands for a task of the node.
    pub async fn internal_command_as(
        &self,
        principal: Principal,
        target: EntityRef,
        command: AnyCommand,
        workstation: &str,
        timeout: Duration,
    ) -> CallResult {
        let (origin, deadline) =
            (Origin { principal, workstation: workstation.to_owned() }, Instant::now() + timeout);
        let prepared = match &command {
            AnyCommand::Case(own) => {
                Box::pin(self.prepare_for_task(&origin, &target.id, own, deadline)).await
            }
            _ => Ok(None),
        };
        let lender = match prepared {
            Ok(lender) => lender,
            Err(Failure::Refused(refusal)) => return CallResult::Refused(refusal),
            Err(other) => {
                return CallResult::NotApplied { reason: other.reason().to_owned(), retry_after_ms: 0 };
            }
        };
        let result = self.send_internal(origin, self.query.request_id(), target, command, deadline).await;
        if let (Some(lender), CallResult::Done { .. }) = (lender, &result)
            && let Err(failure) = Box::pin(self.judge_returned(&lender, deadline)).await
        {
            // The erasure stands and must be logged. A clerk can have the payment compared again.
            tracing::warn!(
                reason = failure.reason(),
                "the money that an erased draft gave back was not judged"
            );
        }
        result
    }

    /// Sends a command of the node past the gate for cases. Only that gate may call this for a case.
    pub(crate) async fn send_internal(
        &self,
        Origin { principal, workstation }: Origin,
        request_id: Uuid,
        target: EntityRef,
        command: AnyCommand,
        deadline: Instant,
    ) -> CallResult {
        let hash = sha256(&[request_id.as_bytes()]);
        let trace = String::new();
        self.call_entity(EntityCall {
            principal,
            workstation,
            request_id,
            attempt: 1,
            hash,
            target,
            command,
            deadline,
            trace,
        })
        .await
    }

    #[expect(clippy::disallowed_methods, reason = "all commands leave the API here")]
    async fn call_entity(&self, call: EntityCall) -> CallResult {
        self.platform.call(call).await
    }

    /// Waits until this node has every write that was acknowledged before.
    pub(crate) async fn catch_up(&self, deadline: Instant) -> Result<()> {
        self.platform.read_index(deadline).await.map_err(read_failure)
    }

    pub fn write_meta(&self, index: u64) -> Option<v1::WriteMeta> {
        crate::middleware::office_proxy::depends_on(index);
        Some(v1::WriteMeta {
            applied_index: index,
            served_by: self.node_id,
            leader: self.leader().unwrap_or_default(),
            resume_token: self.tokens.resume(index),
        })
    }

    /// Returns the time used to determine the current date: the later of replicated time and the local clock.
    /// Replicated time alone does not advance while nothing is written, for example over a weekend.
    pub(crate) fn wall_ms(&self) -> i64 {
        self.query.applied().1.max(self.platform.now_ms())
    }

    /// Returns the id of the leader, if this node knows one.
    pub fn leader(&self) -> Option<u64> {
        self.platform.leader(self.node_id)
    }

    /// Logs a store read error and converts it into a failure. Corruption quarantines the node, and the
    /// caller retries on another one. Other errors do not: they may be caused by a bug, which would
    /// quarantine one node after another as callers retry.
    pub fn storage_failure(&self, error: StorageError) -> Failure {
        let text = okno_infra::error_chain(&error);
        tracing::error!(error = text, "reading the store failed");
        if error.is_local_corruption() {
            self.platform.quarantine(&format!("rows cannot be read: {text}"));
            return Failure::not_applied("NODE_QUARANTINED", Duration::from_secs(1), text);
        }
        Failure::Internal { detail: "the store cannot be read".into() }
    }

    /// Runs a slow, blocking store read. The network thread's other tasks, above all heartbeats, continue in
    /// the meantime.
    pub fn blocking_read<T>(&self, read: impl FnOnce() -> Result<T, StorageError>) -> Result<T> {
        tokio::task::block_in_place(read).map_err(|error| self.storage_failure(error))
    }

    /// Returns the response metadata for a read. Call it before reading, so that the data is at least as new
    /// as the reported index.
    pub fn read_meta(&self) -> Option<v1::ReadMeta> {
        self.read_meta_at(self.platform.applied_index())
    }

    /// Returns the response metadata for data that was read at `applied_index`.
    pub fn read_meta_at(&self, applied_index: u64) -> Option<v1::ReadMeta> {
        Some(v1::ReadMeta {
            served_by: self.node_id,
            applied_index,
            resume_token: self.tokens.resume(applied_index),
        })
    }
}

impl Call {
    /// Takes one of this node's watches for the caller, who cannot take them all.
    pub fn take_watch(&self) -> Result<WatchPermit> {
        let full = |whose| Failure::exhausted("WATCHES_FULL", format!("too many watches {whose}"));
        let place = self
            .watches
            .take(&self.caller().principal)
            .ok_or_else(|| full("on this node or of this caller"))?;
        let own = self.connection_watches.take(&self.context.connection.remote.to_string());
        Ok(WatchPermit { _places: [place, own.ok_or_else(|| full("on this connection: open another"))?] })
    }

    /// Waits until this node's store is fresh enough for a read with `options`. It waits for the index of the
    /// resume token, if there is one, and performs a ReadIndex unless local consistency was requested.
    pub async fn read_barrier(&self, options: Option<&v1::ReadOptions>) -> Result<()> {
        let consistency = options.map_or(0, |options| options.consistency);
        let local = match v1::Consistency::try_from(consistency) {
            Ok(v1::Consistency::Unspecified | v1::Consistency::Linearizable) => false,
            Ok(v1::Consistency::Local) => true,
            Err(_) => {
                return Err(Failure::field(
                    "read.consistency",
                    "ожидается LINEARIZABLE или LOCAL",
                    "expected CONSISTENCY_LINEARIZABLE or CONSISTENCY_LOCAL",
                ));
            }
        };
        if let Some(token) =
            options.map(|options| options.resume_token.as_str()).filter(|token| !token.is_empty())
        {
            let index = self.tokens.decode_resume(token).map_err(|_| Failure::page_token_stale())?;
            self.wait_applied(index).await?;
        }
        if !local {
            self.platform.read_index(self.context.deadline).await.map_err(read_failure)?;
            self.expect_session_open()?;
        }
        Ok(())
    }

    /// Fails if the call's session has ended. The middleware checked it before the ReadIndex, when this node may
    /// not have applied a sign-out that was already acknowledged.
    fn expect_session_open(&self) -> Result<()> {
        let Some(session) = &self.context.session else { return Ok(()) };
        let has_ended = session.has_ended(&self.query, self.platform.now_ms());
        if has_ended.map_err(|error| self.storage_failure(error))? { Err(session_over()) } else { Ok(()) }
    }

    /// Refuses the call if the cluster's feature level is below `needed`. Levels never decrease, so a
    /// sufficient local level is accepted at once. A lagging node may have missed an increase, so it refuses
    /// only after a ReadIndex.
    pub async fn require_level(&self, needed: u32) -> Result<()> {
        if level::allows(self.platform.level(), needed) {
            return Ok(());
        }
        self.platform.read_index(self.context.deadline).await.map_err(read_failure)?;
        let level = self.platform.level();
        if level::allows(level, needed) {
            Ok(())
        } else {
            Err(Failure::Refused(level::too_low(level, needed)))
        }
    }

    pub(crate) async fn wait_applied(&self, index: u64) -> Result<()> {
        if self.platform.applied_index() >= index {
            return Ok(());
        }
        // An office server has applied every index that it put in a resume token. A higher index therefore
        // comes from another server's token, and waiting would not help.
        let Platform::Node(member) = &self.platform else { return Err(Failure::page_token_stale()) };
        let deadline = self.context.deadline.min(Instant::now() + RESUME_WAIT_MAX);
        match member.cluster.wait_applied(index, deadline).await {
            Ok(_) => Ok(()),
            Err(ReadError::TimedOut) => Err(Failure::not_applied(
                "NODE_BEHIND",
                Duration::from_millis(500),
                format!("node {} has not reached index {index} yet", self.node_id),
            )),
            Err(error) => Err(read_failure(error)),
        }
    }
}

impl WriteCall {
    /// Sends a command to an entity and waits for its outcome.
    pub async fn command(
        &self,
        target: EntityRef,
        command: AnyCommand,
    ) -> Result<(AnyReply, Option<v1::WriteMeta>)> {
        match command {
            AnyCommand::Case(own) if own.is_rehearsed() => {
                let plan = || Ok(vec![(target.id.clone(), own.clone())]);
                // The future is boxed, so that it does not enlarge that of every other call.
                let (reply, meta) = Box::pin(self.run_plan(&target.id, plan)).await?;
                Ok((AnyReply::Case(reply), meta))
            }
            command => self.send(target, command).await,
        }
    }

    /// Sends a command past the gate for cases. Only that gate may call this for a case.
    pub(crate) async fn send(
        &self,
        target: EntityRef,
        command: AnyCommand,
    ) -> Result<(AnyReply, Option<v1::WriteMeta>)> {
        let request_id = self.request.request_id;
        // Pages, kiosks and connectors may make their ids on a node's own host, so they say nothing about its clock.
        if let (Platform::Node(member), None) = (&self.platform, &self.context.session)
            && ["operator", "admin", "portal"].contains(&self.caller().kind.name())
            && let Ok(id_ms) = okno_runtime::shard::check_request_id(request_id)
        {
            member.time.witness(&member.cluster, &self.caller().principal, id_ms, self.request.attempt != 1);
        }
        // The leader may run the previous release, which could not decode a newer command.
        self.require_level(command.row().level).await?;
        self.context.audit.note_command(&target);
        self.expect_reach(&target, &command).await?;
        let call = EntityCall {
            principal: self.request.principal.clone(),
            workstation: self.request.workstation.clone(),
            request_id,
            attempt: self.request.attempt,
            hash: self.request.hash,
            target,
            command,
            deadline: self.context.deadline,
            trace: self.context.trace(),
        };
        let known = self.platform.level();
        let repeat = (known < okno_storage::level::known()).then(|| call.clone());
        let mut result = self.submit(call).await;
        // This node may lag, and so have refused the command by an outdated feature level. Catch up with a
        // ReadIndex, and retry once if the level has risen.
        if let Some(call) = repeat
            && matches!(&result, CallResult::Refused(refusal) if refusal.reason == FEATURE_LEVEL_LOW.code)
        {
            self.platform.read_index(self.context.deadline).await.map_err(read_failure)?;
            if self.platform.level() > known {
                result = self.submit(call).await;
            }
        }
        tracing::debug!(
            target: "okno::request",
            method = self.context.rule.method,
            principal = %self.caller().principal,
            request = %request_id,
            trace = ?self.context.traceparent,
            result = ?std::mem::discriminant(&result),
            "write"
        );
        self.conclude(result)
    }

    /// Records the result of a command for the security log, and converts it.
    pub(crate) fn conclude(&self, result: CallResult) -> Result<(AnyReply, Option<v1::WriteMeta>)> {
        match result {
            CallResult::Done { reply, index } => {
                self.context.audit.note_commit();
                Ok((reply, self.write_meta(index)))
            }
            CallResult::Refused(refusal) => {
                let failure = Failure::Refused(refusal);
                // The adapter does not see the refusals of the commands that arrive within a stream.
                self.context.audit.record_if_denied(&failure);
                // A case beyond a grant's reach is refused like an unknown one.
                if failure.reason() == "CASE_UNKNOWN"
                    && outside_rights(self.caller(), &self.query.world().directory).is_some()
                {
                    self.record_denial(failure.reason());
                }
                Err(failure)
            }
            CallResult::NotApplied { reason, retry_after_ms } => {
                if reason == Cause::Overloaded.code() {
                    self.door.note_leader_refused(self.caller(), self.context.rule);
                }
                Err(not_applied(reason, retry_after_ms))
            }
            CallResult::Unknown { reason } => Err(unknown(&self.context, self.request.request_id, reason)),
        }
    }

    /// Submits a command. If an earlier command of the call has been committed, the call cannot be turned away any more, so
    /// this one is repeated while the leader is overloaded.
    async fn submit(&self, call: EntityCall) -> CallResult {
        const PAUSE: Duration = Duration::from_millis(20);
        while self.context.audit.has_committed() && Instant::now() + PAUSE < call.deadline {
            match self.call_entity(call.clone()).await {
                CallResult::NotApplied { reason, .. } if reason == Cause::Overloaded.code() => {
                    self.door.note_leader_refused(self.caller(), self.context.rule);
                    tokio::time::sleep(PAUSE).await;
                }
                result => return result,
            }
        }
        self.call_entity(call).await
    }

    /// Like [`Self::command`], but with the command and reply types of the entity `E`.
    pub async fn command_to<E: Registered>(
        &self,
        target: EntityRef,
        command: E::Command,
    ) -> Result<(E::Reply, Option<v1::WriteMeta>)> {
        let (reply, meta) = self.command(target, E::command_into(command)).await?;
        E::reply_from(reply).map(|reply| (reply, meta)).map_err(|_| unexpected_reply())
    }
}

/// Returns the refusal for a case that an offline office server cannot find. Its replica holds only that
/// office's open cases.
pub(crate) fn case_not_in_replica() -> Failure {
    link_needed_for(
        "Среди открытых дел офиса такого нет. Закрытые дела и дела других офисов будут видны, когда восстановится связь",
        "the office's open cases have none such; closed ones and those of other offices need the line",
    )
}

pub(crate) fn not_applied(reason: String, retry_after_ms: u64) -> Failure {
    Failure::NotApplied {
        exhausted: Cause::code_is_exhaustion(&reason),
        reason,
        retry_after: Duration::from_millis(retry_after_ms),
        detail: String::new(),
    }
}

pub(crate) fn unknown(context: &CallContext, request_id: Uuid, reason: String) -> Failure {
    // Unknown outcomes are rare and operators investigate them, so they are always logged.
    tracing::info!(
        target: "okno::request",
        method = context.rule.method,
        request = %request_id,
        trace = ?context.traceparent,
        reason,
        "the outcome of a call is unknown"
    );
    Failure::Unknown { reason }
}

fn read_failure(error: ReadError) -> Failure {
    let pause = Duration::from_millis(200);
    match error {
        ReadError::TimedOut | ReadError::NotLeader => {
            Failure::not_applied("NO_LEADER", pause, error.to_string())
        }
        ReadError::Overloaded => Failure::exhausted("OVERLOADED", error.to_string()),
        ReadError::Closed => Failure::not_applied("NODE_CLOSED", Duration::from_secs(1), error.to_string()),
    }
}

/// Returns the internal error for a reply whose type does not match its command, which is a bug.
pub fn unexpected_reply() -> Failure {
    Failure::Internal { detail: "unexpected kind of reply".into() }
}
