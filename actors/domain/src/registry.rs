//! The registry of entity kinds. Each kind is declared in one line, from which the supporting code is
//! generated.
//!
//! The line `4 "directory" Directory = directory::Directory;` gives the kind's stable number, its name in
//! entity keys, its variant and its type. Keys and durable records contain the number, so it must never be
//! reused. The macro generates
//! [`Kind`], the unions [`AnyCommand`], [`AnyReply`] and [`AnyEvent`], the conversions in [`Registered`], and
//! [`with_kind!`](crate::with_kind), which calls generic code for a `Kind` known only at run time.

use crate::{command::CommandSpec, entity::Entity};
use serde::{Deserialize, Serialize};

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
    ($d:tt $($number:literal $name:literal $Kind:ident = $module:ident::$Type:ident;)+) => {
        /// An entity kind. It is encoded as its stable number.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        #[serde(into = "u8", try_from = "u8")]
        pub enum Kind {
            $($Kind = $number,)+
        }

        impl Kind {
            /// All kinds, ordered by number.
            pub const ALL: &'static [Self] = &[$(Self::$Kind,)+];

            /// Returns the kind's name as used in entity keys.
            pub const fn name(self) -> &'static str {
                match self {
                    $(Self::$Kind => $name,)+
                }
            }

            /// Returns the kind's stable number, which durable records contain.
            pub const fn number(self) -> u8 {
                self as u8
            }

            pub fn parse(name: &str) -> Option<Self> {
                match name {
                    $($name => Some(Self::$Kind),)+
                    _ => None,
                }
            }

            pub const fn from_number(number: u8) -> Option<Self> {
                match number {
                    $($number => Some(Self::$Kind),)+
                    _ => None,
                }
            }
        }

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
    1 "case" Case = case::Case;
    2 "queue" Queue = queue::Queue;
    3 "catalogue" Catalogue = catalogue::Catalogue;
    4 "directory" Directory = directory::Directory;
    5 "channel" Channel = channel::Channel;
    6 "account" Account = account::Account;
    7 "draft" Draft = draft::Draft;
    8 "file" File = file::File;
    9 "form" Form = form::Form;
    10 "transfer" Transfer = transfer::Transfer;
    11 "register" Register = register::Register;
    12 "complaint" Complaint = complaint::Complaint;
    13 "guide" Guide = guide::Guide;
    14 "entry" Entry = entry::Entry;
    16 "feed" Feed = feed::Feed;
    18 "mark" Mark = rating::Mark;
    20 "reporting" Reporting = reporting::Reporting;
    21 "signatory" Signatory = signatory::Signatory;
    22 "outpost" Outpost = office_sync::OfficeSync;
    24 "privacyrequest" PrivacyRequest = privacy::PrivacyRequest;
    25 "canary" Canary = canary::Canary;
}

impl From<Kind> for u8 {
    fn from(kind: Kind) -> Self {
        kind.number()
    }
}

impl TryFrom<u8> for Kind {
    type Error = String;
    fn try_from(number: u8) -> Result<Self, String> {
        Self::from_number(number).ok_or_else(|| format!("no entity kind has the number {number}"))
    }
}
