//! The kinds of people and devices that have accounts.

use serde::{Deserialize, Serialize};

/// The kind of an account's holder. The names match the certificate kinds that do the same work.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Holder {
    /// A person listed in the directory.
    Operator,
    Workstation,
    Kiosk,
    Board,
}

impl Holder {
    pub const ALL: [Self; 4] = [Self::Operator, Self::Workstation, Self::Kiosk, Self::Board];

    pub const fn name(self) -> &'static str {
        match self {
            Self::Operator => "operator",
            Self::Workstation => "workstation",
            Self::Kiosk => "kiosk",
            Self::Board => "board",
        }
    }

    pub fn parse(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|holder| holder.name() == name)
    }

    pub const fn is_device(self) -> bool {
        !matches!(self, Self::Operator)
    }
}
