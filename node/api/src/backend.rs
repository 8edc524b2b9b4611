//! What all services share: the way of a write, the way of a read, and how failures become answers.

use crate::{
    failure::Failure,
    features::{
        cluster::notices::Notices, connectors::dispatch::Traffic, queue::board::Boards, workstations::Leases,
    },
    middleware::CallContext,
    platform::{Platform, line_needed_for},
    tokens::Tokens,
};
use okno_cluster::{ClusterHandle, api::ReadError};
use okno_domain::{
    entity::{EntityRef, Principal},
    level,
    refusal::FEATURE_LEVEL_LOW,
    registry::{AnyCommand, AnyReply, Registered},
};
use okno_infra::security_log::{Event, EventKind, SecurityLog};
use okno_proto::v1;
use okno_runtime::{
    call::{Call, CallResult, Cause, SystemCall, SystemResult},
    gateway::Gateway,
    query::Query,
};
use okno_storage::{commit::SystemOp, error::StorageError};
use prost::Message;
use sha2::{Digest, Sha256};
use std::{
    sync::Arc,
    time::{Duration, Instant, SystemTime},
};
use tokio::sync::Semaphore;
use tokio_util::sync::CancellationToken;
use tonic::{Request, Response, Status};
use uuid::Uuid;

/// How long a read with a resume token waits for this node to catch up.
const RESUME_WAIT_MAX: Duration = Duration::from_secs(5);
/// Calls that may say which version they rest on.
const WITH_VERSIONS: &str = "/okno.v1.DirectoryService/";

/// Everything a service needs.
pub struct Backend {
    pub node_id: u64,
    pub started_at: SystemTime,
    pub tokens: Tokens,
    pub platform: Platform,
    pub query: Query,
    pub security: SecurityLog,
    pub record_reads: bool,
    pub notices: Arc<Notices>,
    pub leases: Leases,
    pub press: crate::features::forms::renderer::Press,
    /// Halls whose board somebody watches.
    pub boards: Boards,
    pub files: Arc<crate::features::files::store::Shelf>,
    /// Pictures of pages and composed documents.
    pub easel: crate::features::scans::pictures::Easel,
    pub signer: Option<okno_signing::Signer>,
    /// One permit per watch stream.
    pub watches: Arc<Semaphore>,
    /// Streams end when the node stops.
    pub stop: CancellationToken,
}

/// The identity of a mutating call, checked.
pub struct WriteRequest {
    pub principal: Principal,
    pub request_id: Uuid,
    pub attempt: u32,
    pub workstation: String,
    /// Version of the directory that the call rests on; 0: none.
    pub seen_version: u64,
    pub hash: [u8; 32],
}

impl WriteRequest {
    #[cfg(test)]
    pub fn made_up(principal: Principal, request_id: Uuid, hash: [u8; 32]) -> Self {
        Self { principal, request_id, attempt: 1, workstation: String::new(), seen_version: 0, hash }
    }

    /// Takes `meta` apart; `body` is the message without it, which the hash covers together with the method.
    pub fn of(
        context: &CallContext,
        meta: Option<v1::RequestMeta>,
        body: &impl Message,
    ) -> Result<Self, Failure> {
        Self::of_method(context, context.rule.method, meta, body)
    }

    /// The same for a message on a stream that counts as a request of another method.
    pub fn of_method(
        context: &CallContext,
        method: &str,
        meta: Option<v1::RequestMeta>,
        body: &impl Message,
    ) -> Result<Self, Failure> {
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
        if meta.seen_version != 0 && !method.starts_with(WITH_VERSIONS) {
            return Err(Failure::field(
                "meta.seen_version",
                "только для справочника",
                "only for calls of DirectoryService",
            ));
        }
        let mut hash = Sha256::new();
        hash.update(method.as_bytes());
        hash.update([0]);
        hash.update(meta.workstation.as_bytes());
        hash.update([0]);
        hash.update(body.encode_to_vec());
        let caller = context.caller();
        Ok(Self {
            principal: Principal { kind: caller.kind.name().to_owned(), id: caller.id.to_string() },
            request_id,
            attempt: meta.attempt.max(1),
            workstation: meta.workstation,
            seen_version: meta.seen_version,
            hash: hash.finalize().into(),
        })
    }
}

impl Backend {
    /// Carries a command to an entity and waits for its outcome.
    pub async fn command(
        &self,
        context: &CallContext,
        request: WriteRequest,
        target: EntityRef,
        command: AnyCommand,
    ) -> Result<(AnyReply, Option<v1::WriteMeta>), Failure> {
        let request_id = request.request_id;
        // The leader may run the release before this one, which could not read the command.
        self.needs_level(context, command.row().level).await?;
        let call = Call {
            principal: request.principal,
            workstation: request.workstation,
            request_id,
            attempt: request.attempt,
            hash: request.hash,
            target,
            command,
            deadline: context.deadline,
            trace: context.trace(),
        };
        let known = self.platform.level();
        let mut result = self.platform.call(call.clone()).await;
        // A node that lags cannot write for the leader what came with a level that it has not heard of. Only after a ReadIndex is
        // that a refusal.
        if matches!(&result, CallResult::Refused(refusal) if refusal.reason == FEATURE_LEVEL_LOW.code) {
            self.platform.read_index(context.deadline).await.map_err(read_failure)?;
            if self.platform.level() > known {
                result = self.platform.call(call).await;
            }
        }
        tracing::debug!(
            target: "okno::request",
            method = context.rule.method,
            principal = %context.caller().principal,
            request = %request_id,
            trace = ?context.traceparent,
            result = ?std::mem::discriminant(&result),
            "write"
        );
        match result {
            CallResult::Done { reply, index } => Ok((reply, self.write_meta(index))),
            CallResult::Refused(refusal) => Err(Failure::Refused(refusal)),
            CallResult::NotApplied { reason, retry_after_ms } => Err(not_applied(reason, retry_after_ms)),
            CallResult::Unknown { reason } => Err(unknown(context, request_id, reason)),
        }
    }

    /// The same for an entity of one kind, with a reply of that kind.
    pub async fn command_to<E: Registered>(
        &self,
        context: &CallContext,
        request: WriteRequest,
        target: EntityRef,
        command: E::Command,
    ) -> Result<(E::Reply, Option<v1::WriteMeta>), Failure> {
        let (reply, meta) = self.command(context, request, target, E::command_into(command)).await?;
        E::reply_from(reply).map(|reply| (reply, meta)).map_err(|_| wrong_reply())
    }

    /// Gives a command that the node itself has reason for. Whoever repeats it gives a new one.
    pub async fn own_command(
        &self,
        target: EntityRef,
        command: AnyCommand,
        workstation: &str,
        within: Duration,
    ) -> CallResult {
        let request_id = self.query.request_id();
        let call = Call {
            principal: Principal { kind: "node".to_owned(), id: self.node_id.to_string() },
            workstation: workstation.to_owned(),
            request_id,
            attempt: 1,
            hash: Sha256::digest(request_id.as_bytes()).into(),
            target,
            command,
            deadline: Instant::now() + within,
            trace: String::new(),
        };
        self.platform.call(call).await
    }

    pub fn write_meta(&self, index: u64) -> Option<v1::WriteMeta> {
        crate::middleware::office_proxy::rests_on(index);
        Some(v1::WriteMeta {
            applied_index: index,
            served_by: self.node_id,
            leader: self.leader().unwrap_or_default(),
            resume_token: self.tokens.resume(index),
        })
    }

    /// The time by which days are told. Replicated time stands still while nothing is written, as over a weekend.
    pub(crate) fn wall_ms(&self) -> i64 {
        self.query.applied().1.max(jiff::Timestamp::now().as_millisecond())
    }

    /// The node that leads, as far as this one knows.
    pub fn leader(&self) -> Option<u64> {
        self.platform.leader(self.node_id)
    }

    /// Makes this node's store fresh enough for the read, which then sees at least that state.
    pub async fn read_point(
        &self,
        context: &CallContext,
        options: Option<&v1::ReadOptions>,
    ) -> Result<(), Failure> {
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
            let index = self.tokens.open_resume(token).map_err(|_| Failure::page_token_stale())?;
            self.wait_applied(context, index).await?;
        }
        if !local {
            self.platform.read_index(context.deadline).await.map_err(read_failure)?;
        }
        Ok(())
    }

    /// Refuses what the cluster's feature level does not allow. A node that lags may not have heard of a raised level,
    /// and levels never fall: so it allows at once, and refuses only after a ReadIndex (refusals are reads).
    pub async fn needs_level(&self, context: &CallContext, needed: u32) -> Result<(), Failure> {
        if level::allows(self.platform.level(), needed) {
            return Ok(());
        }
        self.platform.read_index(context.deadline).await.map_err(read_failure)?;
        let level = self.platform.level();
        if level::allows(level, needed) { Ok(()) } else { Err(Failure::Refused(level::low(level, needed))) }
    }

    pub(crate) async fn wait_applied(&self, context: &CallContext, index: u64) -> Result<(), Failure> {
        if self.platform.applied_index() >= index {
            return Ok(());
        }
        // An office has applied whatever it told anybody of.
        let Platform::Node(member) = &self.platform else { return Err(Failure::page_token_stale()) };
        let deadline = context.deadline.min(Instant::now() + RESUME_WAIT_MAX);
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

    /// Handles a store that cannot be read, and logs why. Rot closes the node, and the caller goes to another. Any
    /// other error may be a fault of the program, which would close one node after the other as callers try them.
    pub fn unreadable(&self, error: StorageError) -> Failure {
        let text = okno_infra::chain(&error);
        tracing::error!(error = text, "reading the store failed");
        if error.is_rot() {
            self.platform.quarantine(&format!("rows cannot be read: {text}"));
            return Failure::not_applied("NODE_QUARANTINED", Duration::from_secs(1), text);
        }
        Failure::Internal { detail: "the store cannot be read".into() }
    }

    /// A read that takes longer. The network thread's other work goes on meanwhile, above all heartbeats.
    pub fn long_read<T>(&self, read: impl FnOnce() -> Result<T, StorageError>) -> Result<T, Failure> {
        tokio::task::block_in_place(read).map_err(|error| self.unreadable(error))
    }

    /// Call it before reading: the answer is at least as new as it says.
    pub fn read_meta(&self) -> Option<v1::ReadMeta> {
        self.read_meta_at(self.platform.applied_index())
    }

    /// The same for an answer read at a known index.
    pub fn read_meta_at(&self, applied_index: u64) -> Option<v1::ReadMeta> {
        Some(v1::ReadMeta {
            served_by: self.node_id,
            applied_index,
            resume_token: self.tokens.resume(applied_index),
        })
    }
}

/// An office's copy has its own open cases and no others.
pub(crate) fn case_not_here() -> Failure {
    line_needed_for(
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
    // Rare, and what an operator will ask about: always in the log.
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

/// A reply of another kind than its command: a fault of the program.
pub fn wrong_reply() -> Failure {
    Failure::Internal { detail: "unexpected kind of reply".into() }
}
