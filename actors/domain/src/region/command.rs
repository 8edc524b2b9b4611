//! Command specifications. A [`CommandSpec`] states a command's gRPC methods, who may issue it, whether it begins or
//! completes work, and the feature level it requires.
//!
//! Specifications are declared next to their commands with `rows!`, and a command without one does not
//! compile. They drive the node's method table, the intake gate that closes when a disk fills up or power
//! fails, and the first check in `Entity::authorise`. That method also applies the finer rules about people,
//! offices and windows.

use crate::{
    access,
    entity::{Context, Refusal},
    level,
    method::{Callers, Method},
};

/// Classifies a command as adding work or helping to finish it. When a disk fills up or power fails, new work
/// is rejected, but work in progress can still be finished.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Class {
    /// The command begins work that others must then finish, or stores a lot of data.
    New,
    /// The command continues or ends existing work, or is small and needed to run the office.
    Completion,
}

/// The specification of a command: its methods, permitted callers, class and feature level.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CommandSpec {
    /// The gRPC methods that issue the command, which all have the same callers.
    pub methods: &'static [&'static Method],
    /// The methods' callers. Without a method, they are the cluster's own nodes.
    pub callers: Callers,
    pub class: Class,
    /// The required feature level. Below it, the command is refused and never forwarded to another node,
    /// whose binary might not know it.
    pub level: u32,
}

/// Returns the specification of a command that begins new work.
pub const fn begins(methods: &'static [&'static Method]) -> CommandSpec {
    let callers: Callers = if let [first, ..] = methods { first.callers } else { &["node"] };
    CommandSpec { methods, callers, class: Class::New, level: level::BASE }
}

/// Returns the specification of a command that continues or completes existing work.
pub const fn completes(methods: &'static [&'static Method]) -> CommandSpec {
    CommandSpec { class: Class::Completion, ..begins(methods) }
}

impl CommandSpec {
    /// Sets the callers of a command that has no method of its own.
    pub const fn by(self, callers: Callers) -> Self {
        Self { callers, ..self }
    }

    /// Sets the required feature level, for a command introduced after the base level.
    pub const fn since(self, level: u32) -> Self {
        Self { level, ..self }
    }

    /// Refuses the command if the caller's kind or grant does not permit it, or the cluster's feature level is too
    /// low.
    pub fn check(&self, context: &Context<'_>) -> Result<(), Refusal> {
        if !self.callers.contains(&context.origin.principal.kind.as_str()) {
            return Err(access::denied(context));
        }
        if let Some(grant) = access::rights(context)
            && !self.methods.is_empty()
            && !self.methods.iter().any(|method| grant.may_call(method))
        {
            return Err(access::not_granted(context));
        }
        context.require_level(self.level)
    }
}

/// Declares the specification of every command of an entity kind.
macro_rules! rows {
    ($Command:ident { $($command:pat $(if $guard:expr)? => $row:expr,)+ }) => {
        impl $Command {
            /// The specifications of all commands of this entity kind.
            pub const ROWS: &[$crate::command::CommandSpec] = &[$($row),+];

            /// Returns this command's specification.
            pub const fn row(&self) -> $crate::command::CommandSpec {
                match self {
                    $($command $(if $guard)? => $row,)+
                }
            }
        }
    };
}
pub(crate) use rows;
