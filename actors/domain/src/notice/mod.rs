//! Word to the applicant (R-C18, `docs/administrator/notices.md`): what a region says when, and the order that a connector gets for it.
//!
//! - [`rules`]: the region's file, which the catalogue keeps · `crate::case::notices`: how a case acts on it
//!
//! The domain fills no template: an [`Order`] carries the template and the facts, and the connector tells what it sent.

pub mod rules;

pub use rules::{Quiet, Route, Rules, Template};

use crate::exchange::Content;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// How word gets to the applicant.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Way {
    Mail,
    Sms,
    /// From [`crate::level::STATE`] on (R-I13).
    Call,
}

impl Way {
    pub const ALL: [Self; 3] = [Self::Mail, Self::Sms, Self::Call];

    /// Also the kind of the request that a channel gets.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Mail => "mail",
            Self::Sms => "sms",
            Self::Call => "call",
        }
    }

    /// The facts that its templates may name. A text message passes operators in clear and shows on a locked screen: it
    /// cannot say who asked for what, nor why it was refused. Nor can a call, which anybody in the house may take.
    pub fn facts(self) -> impl Iterator<Item = &'static str> {
        let open = ["number", "office", "address", "deadline", "until"];
        let personal = ["name", "service", "reason", "refusal"];
        open.into_iter().chain(personal.into_iter().filter(move |_| self == Self::Mail))
    }
}

/// What there is to tell.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Occasion {
    Accepted,
    Suspended,
    Resumed,
    /// By the authority.
    Refused,
    /// The result, or the notice of refusal, lies in the office.
    Ready,
    StorageEnding,
    Unclaimed,
    Issued,
    Withdrawn,
    /// An application that came electronically lacks papers.
    PapersWanted,
    /// The office does not take an application that came electronically.
    Declined,
}

impl Occasion {
    pub const ALL: [Self; 11] = [
        Self::PapersWanted,
        Self::Declined,
        Self::Accepted,
        Self::Suspended,
        Self::Resumed,
        Self::Refused,
        Self::Ready,
        Self::StorageEnding,
        Self::Unclaimed,
        Self::Issued,
        Self::Withdrawn,
    ];

    pub const fn name(self) -> &'static str {
        match self {
            Self::Accepted => "accepted",
            Self::Suspended => "suspended",
            Self::Resumed => "resumed",
            Self::Refused => "refused",
            Self::Ready => "ready",
            Self::StorageEnding => "storage-ending",
            Self::Unclaimed => "unclaimed",
            Self::Issued => "issued",
            Self::Withdrawn => "withdrawn",
            Self::PapersWanted => "papers-wanted",
            Self::Declined => "declined",
        }
    }
}

/// The body of a notice's request to its channel, as JSON. Connectors of others read it: fields are only added.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Order<'a> {
    /// An e-mail address, or a telephone number as `+79000000000`.
    pub to: &'a str,
    pub occasion: &'static str,
    /// Templates; a text message has an empty subject, a call has neither.
    pub subject: &'a str,
    pub text: &'a str,
    /// All of [`Way::facts`]; what is not known is empty.
    pub facts: BTreeMap<&'static str, String>,
}

impl Order<'_> {
    pub fn content(&self) -> Content {
        // Texts under texts: there is nothing that JSON could not write.
        Content(serde_json::to_vec(self).unwrap_or_default())
    }
}

/// The message id of a case's notice: the same however often it is handed to the channel.
pub fn message_id(case: &str, number: u32) -> String {
    format!("{case}.n{number}")
}

/// The number of the notice that a message id names; `None`: it is another kind of request.
pub fn number_of(id: &str) -> Option<u32> {
    id.split_once('.')?.1.strip_prefix('n')?.parse().ok()
}

/// A number that takes text messages, in the international form; `None`: it is none. Russian numbers come as people write
/// them, with 8, 7 or nothing before the code; those of others need their plus.
pub fn mobile(typed: &str) -> Option<String> {
    let text = crate::typed::phone(typed);
    if crate::validators::phone(&text).is_err() || text.contains(crate::typed::EXTENSION) {
        return None;
    }
    let digits: String = text.chars().filter(char::is_ascii_digit).collect();
    let national = match (text.starts_with('+'), digits.as_bytes()) {
        // Kazakhstan shares the 7.
        (true, [b'7', b'7', rest @ ..]) if rest.len() == 9 => return Some(format!("+{digits}")),
        (true, [b'7', ..]) | (false, [b'7' | b'8', ..]) => &digits[1..],
        (true, [b'0', ..]) => return None,
        // "+8 900 …" is a slip: no country's mobile numbers begin so and are that short.
        (true, [b'8', b'9', ..]) => return None,
        (true, _) => return Some(format!("+{digits}")),
        (false, _) => &digits,
    };
    (national.len() == 10 && national.starts_with('9')).then(|| format!("+7{national}"))
}

/// A number that the centre may call, in the international form; `None`: it is none. Only Russian ones with their area code:
/// nobody is to run up the region's bill by naming a number abroad or one of the paid 80x.
pub fn callable(typed: &str) -> Option<String> {
    let text = crate::typed::phone(typed);
    if crate::validators::phone(&text).is_err() || text.contains(crate::typed::EXTENSION) {
        return None;
    }
    let digits: String = text.chars().filter(char::is_ascii_digit).collect();
    let national = match (text.starts_with('+'), digits.len(), digits.as_bytes()) {
        (true, 11, [b'7', ..]) | (false, 11, [b'7' | b'8', ..]) => &digits[1..],
        (false, 10, _) => &digits,
        _ => return None,
    };
    (national.starts_with(['3', '4', '8', '9']) && !national.starts_with("80"))
        .then(|| format!("+7{national}"))
}
