//! The commands by which a restored cluster withdraws access again. `oknoctl restore` writes them as JSON, and the nodes
//! read them. Each has the JSON form of the [`AnyCommand`] that it converts to, which earlier releases wrote.

use crate::{
    account, channel,
    directory::{self, Office, Person, Window},
    grant::Grant,
    office_sync,
    registry::AnyCommand,
    signatory,
};
use serde::{Deserialize, Serialize};

/// Declares [`Command`], with an enum for the listed commands of each kind of entity.
macro_rules! commands {
    ($($kind:ident in $module:ident {
        $($name:ident $(($value:ident: $inner:ty))? $({ $field:ident: $type:ty })?,)+
    })+) => {
        #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
        pub enum Command {
            $($kind($kind),)+
        }

        $(
            #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
            pub enum $kind {
                $($name $(($inner))? $({ $field: $type })?,)+
            }
        )+

        impl From<Command> for AnyCommand {
            fn from(command: Command) -> Self {
                match command {
                    $($(Command::$kind($kind::$name $(($value))? $({ $field })?) => {
                        Self::$kind($module::Command::$name $(($value))? $({ $field })?)
                    })+)+
                }
            }
        }
    };
}

commands! {
    Account in account {
        Close,
        SignOut { session: String },
        SetEsiaLink { oid: u64 },
    }
    Directory in directory {
        PutOffice(office: Office),
        PutWindow(window: Window),
        PutPerson(person: Person),
        RemovePerson { id: String },
        PutGrant(grant: Box<Grant>),
        SetMode { strict: bool },
    }
    Channel in channel {
        Configure { settings: Box<channel::Settings> },
    }
    Signatory in signatory {
        Put { snils: String },
    }
    Outpost in office_sync {
        GiveUp,
    }
}
