//! Applies the domain's rules without a commit, so that a dry run checks what the real command does.

use crate::{
    call::Call,
    failure::{Failure, Result},
};
use okno_domain::entity::{Context, Decision, Entity, EntityRef, Fence, Origin, Principal, Refusal};

/// Runs a domain rule in the caller's name, on this node's state.
pub(crate) fn as_caller<T>(
    call: &Call,
    this: &EntityRef,
    rule: impl FnOnce(&Context<'_>) -> Result<T, Refusal>,
) -> Result<T> {
    let (caller, world) = (call.caller(), call.query.world());
    let principal = Principal { kind: caller.kind.name().to_owned(), id: caller.id.to_string() };
    let origin = Origin { principal, workstation: String::new() };
    let domain = Context {
        this,
        now_ms: call.wall_ms(),
        origin: &origin,
        request_id: uuid::Uuid::nil(),
        catalogue: &world.catalogue,
        directory: &world.directory,
        level: call.platform.level(),
        fence: Fence::default(),
    };
    rule(&domain).map_err(Failure::Refused)
}

/// Decides a command without committing it.
pub(crate) fn preview<E: Entity>(
    call: &Call,
    (this, entity): (&EntityRef, &E),
    command: &E::Command,
) -> Result<Decision<E>> {
    as_caller(call, this, |domain| {
        entity.authorise(command, domain).and_then(|()| entity.decide(command, domain))
    })
}
