//! The kinds of entity. Each has a number and a name in entity keys. Durable records contain the number, so it must never be
//! reused.

use serde::{Deserialize, Serialize};

macro_rules! kinds {
    ($($number:literal $name:literal $Kind:ident;)+) => {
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
    };
}

kinds! {
    1 "case" Case;
    2 "queue" Queue;
    3 "catalogue" Catalogue;
    4 "directory" Directory;
    5 "channel" Channel;
    6 "account" Account;
    7 "draft" Draft;
    8 "file" File;
    9 "form" Form;
    10 "transfer" Transfer;
    11 "register" Register;
    12 "complaint" Complaint;
    13 "guide" Guide;
    14 "entry" Entry;
    16 "feed" Feed;
    18 "mark" Mark;
    20 "reporting" Reporting;
    21 "signatory" Signatory;
    22 "outpost" Outpost;
    24 "privacyrequest" PrivacyRequest;
    25 "canary" Canary;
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
