//! JSON control commands that script the emulator's behaviour, and the list of those still pending.

use crate::smev::fault;
use serde::{Deserialize, Serialize};

/// Limit on the number of pending commands.
const RULES_MAX: usize = 256;
const PAUSE_MAX_MS: u64 = 600_000;
const FILE_MAX: usize = 64 << 20;

/// A control command. It applies `times` times (default 1) to requests that contain the text `matching`.
#[derive(Clone, Debug, Deserialize)]
pub struct Directive {
    #[serde(flatten)]
    pub what: Action,
    #[serde(default = "once")]
    pub times: u32,
    #[serde(default)]
    pub matching: String,
}

fn once() -> u32 {
    1
}

/// The action of a control command; docs/client-developer/emulator.md describes each.
#[derive(Clone, Debug, Deserialize)]
#[serde(tag = "do", rename_all = "kebab-case", deny_unknown_fields)]
pub enum Action {
    /// Delays every call by this time.
    Slow {
        ms: u64,
    },
    /// Sets the time after which an unacknowledged message is redelivered.
    Redeliver {
        ms: u64,
    },
    /// Sets the number of charges that every payer has.
    Charges {
        count: u32,
    },
    /// Chooses between SMEV's multipart framing and bare XML.
    Frame {
        plain: bool,
    },
    /// Makes SMEV sign with its next certificate from now on.
    Rotate {},
    Hold {},
    Release {},
    /// Restores normal behaviour: drops pending commands, removes the delay and releases held answers.
    Behave {
        /// If true, answers stay held.
        #[serde(default)]
        hold: bool,
    },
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
    /// Redelivers an answer under the same id even though it was acknowledged.
    Repeat {},
    Lie {
        lie: Forgery,
        #[serde(default)]
        truth: GenuineAnswer,
    },
    Answer {
        with: AnswerMode,
        /// The status code, for the answers that include a provider status.
        #[serde(default)]
        code: i32,
    },
    Attach {
        #[serde(default)]
        way: FileTransport,
        bytes: usize,
    },
    /// Queues a request to Okno with arbitrary primary content.
    Ask {
        xml: String,
    },
    AskProgress {
        number: String,
    },
    SendResult {
        number: String,
    },
    /// Queues a result of the portal's application `order`, for the centre with this id to hand out.
    SendPortalResult {
        order: String,
        centre: String,
    },
    EsiaLie {
        lie: TokenForgery,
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
    /// The connection breaks before the call takes effect.
    Request,
    /// The call takes effect, then the connection breaks.
    Reply,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Forgery {
    ChangedBody,
    ForeignCertificate,
    ExpiredCertificate,
    RevokedCertificate,
    /// A good signature of SMEV over a small element beside the message.
    WrongElement,
    /// The signed original is hidden elsewhere in the envelope and replaced by an altered copy with the same
    /// `Id`.
    Wrapped,
    /// A good certificate of the same authority that is not SMEV's.
    OtherSigner,
    Unsigned,
    UnknownVersion,
    Unasked,
    /// A second answer under another id.
    Twice,
    /// A correctly signed message of 50 MB.
    Huge,
    XmlBomb,
    ExternalEntity,
    /// The MTOM part with a file's signature is altered.
    ChangedPart,
    /// The MTOM part with a file's signature is left out.
    MissingPart,
    /// A file's content refers to the part with its signature.
    PartTwice,
    /// The answer is genuine, and the file beside it is altered.
    ForgedFile,
}

/// The fate of the genuine answer when a falsified one is sent.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum GenuineAnswer {
    #[default]
    Follows,
    /// The genuine answer is held until `release`.
    Held,
    Never,
}

/// A scripted response that a provider gives instead of its normal one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum AnswerMode {
    NoData,
    AccessDenied,
    UnknownRequest,
    Failure,
    /// SMEV's own status in the queue of answers: `requestIsRejectedBySmev`.
    RejectedBySmev,
    /// `requestIsRejectedBySmev`, delivered through `GetStatus`.
    RejectedInStatusQueue,
    /// `RequestStatus` and nothing more.
    Status,
    /// A status of SMEV, one of the provider, then the data.
    Interim,
    /// GIS GMP's `needReRequest`.
    AskAgain,
    Silence,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum FileTransport {
    Inline,
    #[default]
    Mtom,
    Ftp,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum TokenForgery {
    WrongSignature,
    ForeignKey,
    AlgNone,
    OtherAudience,
    OtherIssuer,
    OtherState,
    Expired,
}

impl Directive {
    /// Checks the command's values against their limits and describes any violation.
    pub fn check(&self) -> Result<(), String> {
        match &self.what {
            _ if self.times == 0 => Err("times: at least 1".into()),
            Action::Slow { ms } | Action::Redeliver { ms } if *ms > PAUSE_MAX_MS => {
                Err(format!("ms: at most {PAUSE_MAX_MS}"))
            }
            Action::Charges { count } if *count > 9_999 => Err("count: at most 9999".into()),
            Action::Attach { bytes, .. } if *bytes > FILE_MAX => Err(format!("bytes: at most {FILE_MAX}")),
            Action::Fault { fault, .. } if fault::named(fault).is_none() => {
                Err(format!("fault: one of {}", fault::names().collect::<Vec<_>>().join(", ")))
            }
            _ => Ok(()),
        }
    }
}

/// Pending control commands, oldest first.
#[derive(Debug, Default)]
pub struct Rules(Vec<Directive>);

impl Rules {
    pub fn add(&mut self, order: Directive) -> Result<(), String> {
        if self.0.len() >= RULES_MAX {
            return Err(format!("{RULES_MAX} orders wait already"));
        }
        self.0.push(order);
        Ok(())
    }

    /// Consumes one use of the oldest command that `pick` accepts and that matches `text`.
    pub fn take<T>(&mut self, text: &str, pick: impl Fn(&Action) -> Option<T>) -> Option<T> {
        let (place, picked) = self.0.iter().enumerate().find_map(|(place, order)| {
            pick(&order.what).filter(|_| text.contains(&order.matching)).map(|picked| (place, picked))
        })?;
        self.0[place].times -= 1;
        if self.0[place].times == 0 {
            self.0.remove(place);
        }
        Some(picked)
    }

    /// Returns the number of pending commands.
    pub fn waiting(&self) -> usize {
        self.0.len()
    }
}
