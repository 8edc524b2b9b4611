//! Handlers of `okno.v1.AccessService`, which manages grants and the access mode.

pub(crate) mod convert;

use crate::{
    call::{NodeRead, NodeWrite},
    failure::{Failure, Result},
    node_backend::NodeBackend,
    rpc::Routes,
    wire::{invalid_enum, timestamp},
};
use okno_domain::{
    directory::{Command, Directory, Role},
    grant::{Action, GRANTS_MAX, Grantee},
    refusal::{ACCESS_DENIED, refuse},
};
use okno_infra::{identity::Kind, tls::Callers};
use okno_proto::v1;
use std::{collections::BTreeMap, sync::Arc};

/// Registers the handlers of `okno.v1.AccessService`. `callers` holds the certificates that called this node.
pub fn routes(routes: &mut Routes, callers: Arc<Callers>) {
    routes.online().write(put_grant).write(revoke_grant).write(set_access_mode);
    routes.online().with(callers).unary(list_grants);
}

async fn put_grant(call: NodeWrite, message: v1::PutGrantRequest) -> Result<v1::PutGrantResponse> {
    let grant = convert::grant_from(message.grant.unwrap_or_default(), &call.query.world().catalogue)?;
    let (meta, _) = call.directory_command(Command::PutGrant(Box::new(grant))).await?;
    Ok(v1::PutGrantResponse { meta })
}

async fn revoke_grant(call: NodeWrite, message: v1::RevokeGrantRequest) -> Result<v1::RevokeGrantResponse> {
    let (kind, id) = (convert::kind_from("kind", &message.kind)?, message.id.trim().to_owned());
    let (meta, _) = call.directory_command(Command::RevokeGrant { kind, id }).await?;
    Ok(v1::RevokeGrantResponse { meta })
}

async fn set_access_mode(
    call: NodeWrite,
    message: v1::SetAccessModeRequest,
) -> Result<v1::SetAccessModeResponse> {
    let strict = match message.mode() {
        v1::AccessMode::Strict => true,
        v1::AccessMode::Legacy => false,
        v1::AccessMode::Unspecified => return Err(invalid_enum("mode")),
    };
    let (meta, _) = call.directory_command(Command::SetMode { strict }).await?;
    Ok(v1::SetAccessModeResponse { meta })
}

async fn list_grants(
    call: NodeRead,
    callers: Arc<Callers>,
    message: v1::ListGrantsRequest,
) -> Result<v1::ListGrantsResponse> {
    let call = call.read_barrier(message.read.as_ref()).await?;
    let (meta, world, caller) = (call.read_meta(), call.query.world(), call.caller());
    let role = world.directory.person(&caller.id).map(|person| person.role);
    if caller.kind == Kind::Operator
        && !matches!(role, Some(Role::Administrator | Role::Auditor | Role::Security))
    {
        call.record_denial(ACCESS_DENIED.code);
        return Err(Failure::Refused(refuse(ACCESS_DENIED)));
    }
    let strict = world.directory.is_strict_at(call.platform.level());
    Ok(v1::ListGrantsResponse {
        meta,
        mode: convert::mode(strict).into(),
        grants: world.directory.grants().map(convert::grant).collect(),
        defaults: Grantee::ALL.map(|kind| convert::default_grant(kind, strict)).into(),
        unlisted: unlisted(&call.node, &callers, &world.directory)?,
        actions: Action::ALL.iter().map(|action| convert::action(*action, call.context.language)).collect(),
    })
}

/// Returns the certificates without a grant that have called this node or that a channel names.
fn unlisted(
    backend: &NodeBackend,
    callers: &Callers,
    directory: &Directory,
) -> Result<Vec<v1::UnlistedCaller>> {
    let mut seen_ms: BTreeMap<(Grantee, String), Option<i64>> = BTreeMap::new();
    backend.blocking_read(|| {
        let snapshot = backend.query.snapshot()?;
        for code in snapshot.channels(None, GRANTS_MAX)? {
            let Some(head) = snapshot.channel_head(&code)? else { continue };
            seen_ms
                .extend(head.settings.connectors.iter().map(|id| ((Grantee::Connector, id.clone()), None)));
        }
        Ok(())
    })?;
    for seen in callers.list() {
        let Some((kind, id)) = seen.caller.split_once('/') else { continue };
        let Some(kind) = Grantee::parse(kind) else { continue };
        let latest = seen_ms.entry((kind, id.to_owned())).or_default();
        *latest = (*latest).max(Some(seen.last_seen * 1_000));
    }
    let unlisted = seen_ms.into_iter().filter(|((kind, id), _)| directory.grant(*kind, id).is_none());
    let unlisted = unlisted.take(GRANTS_MAX).map(|((kind, id), at_ms)| v1::UnlistedCaller {
        kind: kind.name().to_owned(),
        id,
        seen_at: at_ms.and_then(timestamp),
    });
    Ok(unlisted.collect())
}
