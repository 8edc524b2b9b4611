//! Runs one turn of a shard, from its inputs to its last effect. The production actor and the simulator share
//! this code.

use super::{Effect, Input, Shard, ShardEnv};
use okno_cluster::api::RoleState;

/// Owns a shard's core and executes its effects.
pub trait Host<H> {
    fn core(&mut self) -> &mut Shard<H>;
    /// Executes one effect. A result that is available immediately is fed back into the core here.
    fn execute(&mut self, effect: Effect<H>, now: u64, env: &dyn ShardEnv, fx: &mut Vec<Effect<H>>);
}

/// Processes a batch of inputs and executes all resulting effects. A role change that the core has not seen
/// yet is processed first.
pub fn turn<H>(
    host: &mut impl Host<H>,
    role: RoleState,
    inputs: Vec<Input<H>>,
    now: u64,
    env: &dyn ShardEnv,
) {
    let mut fx = Vec::new();
    let core = host.core();
    if role.leading_term() != core.term() {
        core.on(Input::Role(role), now, env, &mut fx);
    }
    for input in inputs {
        core.on(input, now, env, &mut fx);
    }
    core.end_turn(now, env, &mut fx);
    while !fx.is_empty() {
        for effect in std::mem::take(&mut fx) {
            host.execute(effect, now, env, &mut fx);
        }
        host.core().end_turn(now, env, &mut fx);
    }
}
