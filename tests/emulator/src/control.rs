//! What the emulator can be told, as JSON, and which of it is still to happen.

use crate::smev::fault;
use serde::{Deserialize, Serialize};

/// Orders that wait for their occasion.
const RULES_MAX: usize = 256;
const PAUSE_MAX_MS: u64 = 600_000;
const FILE_MAX: usize = 64 << 20;

/// One order. `times` is 1 if not said; `matching` is a text that the request must contain.
#[derive(Clone, Debug, Deserialize)]
pub struct Order {
    #[serde(flatten)]
    pub what: What,
    #[serde(default = "once")]
    pub times: u32,
    #[serde(default)]
    pub matching: String,
}

fn once() -> u32 {
    1
}

/// The orders; docs/client-developer/emulator.md has a line for each.
#[derive(Clone, Debug, Deserialize)]
#[serde(tag = "do", rename_all = "kebab-case", deny_unknown_fields)]
pub enum What {
    /// Every call takes so long.
    Slow {
        ms: u64,
    },
    /// What is not acknowledged comes again after so long.
    Redeliver {
        ms: u64,
    },
    /// Every payer has so many charges.
    Charges {
        count: u32,
    },
    Hold {},
    Release {},
    /// Forgets all orders that wait, is quick again and releases.
    Behave {},
    Lose {
        what: Loss,
        #[serde(default)]
        on: Operation,
    },
    Fault {
        fault: String,
        #[serde(default)]
        on: Operation,
    },
    /// The answer comes again under the same id though it was acknowledged.
    Repeat {},
    Lie {
        lie: Lie,
        #[serde(default)]
        truth: Truth,
    },
    Answer {
        with: Manner,
        /// Of a status.
        #[serde(default)]
        code: i32,
    },
    Attach {
        way: Way,
        bytes: usize,
    },
    /// A request to us, with any primary content.
    Ask {
        xml: String,
    },
    AskProgress {
        number: String,
    },
    SendResult {
        number: String,
    },
    EsiaLie {
        lie: TokenLie,
    },
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
pub enum Operation {
    #[default]
    SendRequest,
    GetResponse,
    GetRequest,
    SendResponse,
    Ack,
    GetStatus,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Loss {
    /// The connection breaks and nothing was done.
    Request,
    /// It was done, then the connection breaks.
    Reply,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Lie {
    ChangedBody,
    ForeignCertificate,
    ExpiredCertificate,
    RevokedCertificate,
    /// A good signature of SMEV over a small element beside the message.
    WrongElement,
    /// The signed original is hidden in the envelope, and a changed one with the same `Id` stands in its place.
    Wrapped,
    /// A good certificate of the same authority that is not SMEV's.
    OtherSigner,
    Unsigned,
    UnknownVersion,
    Unasked,
    /// A second answer under another id.
    Twice,
    /// 50 MB, well signed.
    Huge,
    XmlBomb,
    ExternalEntity,
}

/// What becomes of the true answer when a lie is told.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Truth {
    #[default]
    Follows,
    /// Until `release`.
    Held,
    Never,
}

/// How a provider answers instead of with its data.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Manner {
    NoData,
    AccessDenied,
    UnknownRequest,
    Failure,
    /// SMEV's own status in the queue of answers: `requestIsRejectedBySmev`.
    RejectedBySmev,
    /// The same in the queue of `GetStatus`.
    RejectedInStatusQueue,
    /// `RequestStatus` and nothing more.
    Status,
    /// A status of SMEV, one of the provider, then the data.
    Interim,
    /// GIS GMP's `needReRequest`.
    AskAgain,
    Silence,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Way {
    Inline,
    Mtom,
    Ftp,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum TokenLie {
    WrongSignature,
    ForeignKey,
    AlgNone,
    OtherAudience,
    OtherIssuer,
    OtherState,
    Expired,
}

impl Order {
    /// Refuses what is beyond the bounds, in words.
    pub fn check(&self) -> Result<(), String> {
        match &self.what {
            _ if self.times == 0 => Err("times: at least 1".into()),
            What::Slow { ms } | What::Redeliver { ms } if *ms > PAUSE_MAX_MS => {
                Err(format!("ms: at most {PAUSE_MAX_MS}"))
            }
            What::Charges { count } if *count > 9_999 => Err("count: at most 9999".into()),
            What::Attach { bytes, .. } if *bytes > FILE_MAX => Err(format!("bytes: at most {FILE_MAX}")),
            What::Fault { fault, .. } if fault::named(fault).is_none() => {
                Err(format!("fault: one of {}", fault::names().collect::<Vec<_>>().join(", ")))
            }
            _ => Ok(()),
        }
    }
}

/// Orders that wait, oldest first.
#[derive(Debug, Default)]
pub struct Rules(Vec<Order>);

impl Rules {
    pub fn add(&mut self, order: Order) -> Result<(), String> {
        if self.0.len() >= RULES_MAX {
            return Err(format!("{RULES_MAX} orders wait already"));
        }
        self.0.push(order);
        Ok(())
    }

    /// Uses up one time of the oldest order that `pick` wants and that matches the text.
    pub fn take<T>(&mut self, text: &str, pick: impl Fn(&What) -> Option<T>) -> Option<T> {
        let (place, picked) = self.0.iter().enumerate().find_map(|(place, order)| {
            pick(&order.what).filter(|_| text.contains(&order.matching)).map(|picked| (place, picked))
        })?;
        self.0[place].times -= 1;
        if self.0[place].times == 0 {
            self.0.remove(place);
        }
        Some(picked)
    }

    /// How many orders have not been used up.
    pub fn waiting(&self) -> usize {
        self.0.len()
    }
}
