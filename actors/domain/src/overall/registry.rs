//! The registry, which gives each [`Kind`] its type. The order of its lines is part of the stored form.
//!
//! The macro generates the unions [`AnyCommand`], [`AnyReply`] and [`AnyEvent`], the conversions in [`Registered`], and
//! [`with_kind!`](crate::with_kind), which calls generic code for a `Kind` known only at run time.

use crate::{case, command::CommandSpec, complaint, draft, entity::Entity, entry, erasure};
use serde::{Deserialize, Serialize};

pub use crate::kind::Kind;

/// An entity kind listed in the registry. Converts its commands, replies and events to and from the `Any…`
/// unions.
#[allow(clippy::result_large_err, reason = "what is given back is what came in")]
pub trait Registered: Entity {
    fn command_into(command: Self::Command) -> AnyCommand;
    /// Returns the inner command, or `None` if it belongs to another kind.
    fn command_of(any: &AnyCommand) -> Option<&Self::Command>;
    fn reply_into(reply: Self::Reply) -> AnyReply;
    fn reply_from(any: AnyReply) -> Result<Self::Reply, AnyReply>;
    fn event_into(event: Self::Event) -> AnyEvent;
    fn event_from(any: AnyEvent) -> Result<Self::Event, AnyEvent>;
}

macro_rules! registry {
    ($d:tt $($Kind:ident = $module:ident::$Type:ident;)+) => {
        /// A command for any entity kind, as passed from the network to the entity.
        #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
        pub enum AnyCommand {
            $($Kind(<crate::$module::$Type as Entity>::Command),)+
        }

        impl AnyCommand {
            /// Returns the kind of entity that the command is for.
            pub const fn kind(&self) -> Kind {
                match self {
                    $(Self::$Kind(_) => Kind::$Kind,)+
                }
            }

            /// Returns the command's specification.
            pub const fn row(&self) -> CommandSpec {
                match self {
                    $(Self::$Kind(command) => command.row(),)+
                }
            }

            /// Returns the specifications of all commands of all kinds.
            pub fn rows() -> impl Iterator<Item = &'static CommandSpec> {
                [$(<<crate::$module::$Type as Entity>::Command>::ROWS,)+].into_iter().flatten()
            }
        }

        /// A reply from any entity kind.
        #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
        pub enum AnyReply {
            $($Kind(<crate::$module::$Type as Entity>::Reply),)+
        }

        impl AnyReply {
            pub const fn kind(&self) -> Kind {
                match self {
                    $(Self::$Kind(_) => Kind::$Kind,)+
                }
            }
        }

        /// An event of any entity kind, as seen by readers of the journal.
        #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
        pub enum AnyEvent {
            $($Kind(<crate::$module::$Type as Entity>::Event),)+
        }

        impl AnyEvent {
            pub const fn kind(&self) -> Kind {
                match self {
                    $(Self::$Kind(_) => Kind::$Kind,)+
                }
            }
        }

        $(
            impl Registered for crate::$module::$Type {
                fn command_into(command: Self::Command) -> AnyCommand {
                    AnyCommand::$Kind(command)
                }
                fn command_of(any: &AnyCommand) -> Option<&Self::Command> {
                    match any {
                        AnyCommand::$Kind(command) => Some(command),
                        #[allow(unreachable_patterns, reason = "unreachable while one kind is registered")]
                        _ => None,
                    }
                }
                fn reply_into(reply: Self::Reply) -> AnyReply {
                    AnyReply::$Kind(reply)
                }
                fn reply_from(any: AnyReply) -> Result<Self::Reply, AnyReply> {
                    match any {
                        AnyReply::$Kind(reply) => Ok(reply),
                        #[allow(unreachable_patterns, reason = "unreachable while one kind is registered")]
                        other => Err(other),
                    }
                }
                fn event_into(event: Self::Event) -> AnyEvent {
                    AnyEvent::$Kind(event)
                }
                fn event_from(any: AnyEvent) -> Result<Self::Event, AnyEvent> {
                    match any {
                        AnyEvent::$Kind(event) => Ok(event),
                        #[allow(unreachable_patterns, reason = "unreachable while one kind is registered")]
                        other => Err(other),
                    }
                }
            }
        )+

        /// Calls generic code for a [`Kind`] known only at run time: `with_kind!(kind, E =>
        /// activate::<E>(id))`. The expression must have the same type for every kind.
        #[macro_export]
        macro_rules! with_kind {
            ($d kind:expr, $d Entity:ident => $d body:expr) => {
                match $d kind {
                    $(
                        $crate::registry::Kind::$Kind => {
                            type $d Entity = $crate::$module::$Type;
                            $d body
                        }
                    )+
                }
            };
        }
    };
}

registry! { $
    Case = case::Case;
    Queue = queue::Queue;
    Catalogue = catalogue::Catalogue;
    Directory = directory::Directory;
    Channel = channel::Channel;
    Account = account::Account;
    Draft = draft::Draft;
    File = file::File;
    Form = form::Form;
    Transfer = transfer::Transfer;
    Register = register::Register;
    Complaint = complaint::Complaint;
    Guide = guide::Guide;
    Entry = entry::Entry;
    Feed = feed::Feed;
    Mark = rating::Mark;
    Reporting = reporting::Reporting;
    Signatory = signatory::Signatory;
    Outpost = office_sync::OfficeSync;
    PrivacyRequest = privacy::PrivacyRequest;
    Canary = canary::Canary;
}

impl erasure::Order {
    /// Returns the command that gives this order to an entity of `kind`, if that kind can be erased. A draft only
    /// loses its text, and leaves no tombstone.
    pub fn command(self, kind: Kind) -> Option<AnyCommand> {
        let order = Box::new(self);
        match kind {
            Kind::Case => Some(AnyCommand::Case(case::Command::Erase(order))),
            Kind::Complaint => Some(AnyCommand::Complaint(complaint::Command::Erase(order))),
            Kind::Entry => Some(AnyCommand::Entry(entry::Command::Erase(order))),
            Kind::Draft => Some(AnyCommand::Draft(draft::Command::Erase(order))),
            Kind::File => Some(AnyCommand::File(crate::file::Command::Erase(order))),
            _ => None,
        }
    }
}
