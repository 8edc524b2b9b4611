//! Applies the domain's rules without a commit, so that a dry run checks what the real command does.

use crate::{backend::Backend, failure::Failure, middleware::CallContext};
use okno_domain::entity::{Context, Decision, Entity, EntityRef, Fence, Origin, Principal, Refusal};

/// Runs a domain rule in the caller's name, on this node's state.
pub(crate) fn as_caller<T>(
    backend: &Backend,
    context: &CallContext,
    this: &EntityRef,
    rule: impl FnOnce(&Context<'_>) -> Result<T, Refusal>,
) -> Result<T, Failure> {
    let (caller, world) = (context.caller(), backend.query.world());
    let principal = Principal { kind: caller.kind.name().to_owned(), id: caller.id.to_string() };
    let origin = Origin { principal, workstation: String::new() };
    let domain = Context {
        this,
        now_ms: backend.wall_ms(),
        origin: &origin,
        request_id: uuid::Uuid::nil(),
        catalogue: &world.catalogue,
        directory: &world.directory,
        level: backend.platform.level(),
        fence: Fence::default(),
    };
    rule(&domain).map_err(Failure::Refused)
}

/// Decides a command without committing it.
pub(crate) fn preview<E: Entity>(
    backend: &Backend,
    context: &CallContext,
    (this, entity): (&EntityRef, &E),
    command: &E::Command,
) -> Result<Decision<E>, Failure> {
    as_caller(backend, context, this, |domain| {
        entity.authorise(command, domain).and_then(|()| entity.decide(command, domain))
    })
}
