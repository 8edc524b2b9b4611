//! Notices to applicants (R-C18, `docs/administrator/notices.md`): their occasions and delivery methods, and
//! the order that a connector receives for each.
//!
//! [`rules`] has the region's rules file, which the catalogue stores. `crate::case::notices` applies the
//! rules to a case.
//!
//! The domain does not render templates. An [`Order`] carries the template and its values, and the connector
//! reports what it sent.

pub mod rules;

pub use rules::{QuietHours, Route, Rules, Template};

use crate::exchange::Content;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The method by which a notice is delivered.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Method {
    Mail,
    Sms,
    /// A voice call (R-I13). Requires [`crate::level::STATE`].
    Call,
}

impl Method {
    pub const ALL: [Self; 3] = [Self::Mail, Self::Sms, Self::Call];

    /// Returns the method's name, which is also the request kind in the channel.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Mail => "mail",
            Self::Sms => "sms",
            Self::Call => "call",
        }
    }

    /// Returns the names of the values that this method's templates may use. Only e-mail may say who applied
    /// for what, or why it was refused: an SMS passes through operators unencrypted and shows on a locked
    /// screen, and anybody in the house may answer a call.
    pub fn facts(self) -> impl Iterator<Item = &'static str> {
        let open = ["number", "office", "address", "deadline", "until"];
        let personal = ["name", "service", "reason", "refusal"];
        open.into_iter().chain(personal.into_iter().filter(move |_| self == Self::Mail))
    }
}

/// An occasion on which an applicant may be notified.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Occasion {
    Accepted,
    Suspended,
    Resumed,
    /// The authority refused the service.
    Refused,
    /// The result or the notice of refusal is ready for collection at the office.
    Ready,
    StorageEnding,
    Unclaimed,
    Issued,
    Withdrawn,
    /// An electronic application needs more documents, or an officer has sent the applicant an internal request.
    PapersWanted,
    /// The office refused to accept an electronic application.
    Declined,
    /// The term was extended.
    Extended,
    /// The step that the last notice reported was revoked.
    Corrected,
    /// A visitor who books on the public pages must confirm their number. This and the following occasions belong
    /// to a booking, not to a case, and are sent only by SMS.
    BookingCode,
    /// A visit was booked or moved.
    Booked,
    BookingReminder,
    /// A booked visit cannot take place, for example because its day was closed.
    BookingHindered,
}

impl Occasion {
    pub const ALL: [Self; 17] = [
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
        Self::Extended,
        Self::Corrected,
        Self::BookingCode,
        Self::Booked,
        Self::BookingReminder,
        Self::BookingHindered,
    ];

    /// Returns true if the occasion belongs to a booking rather than to a case.
    pub const fn is_of_booking(self) -> bool {
        matches!(self, Self::BookingCode | Self::Booked | Self::BookingReminder | Self::BookingHindered)
    }

    /// Returns the names of the values that this occasion's template for a method may use.
    pub fn facts(self, way: Method) -> Vec<&'static str> {
        match self {
            Self::BookingCode => vec!["office", "address", "code"],
            _ if self.is_of_booking() => vec!["office", "address", "code", "day", "time", "link"],
            _ => way.facts().collect(),
        }
    }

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
            Self::Extended => "extended",
            Self::Corrected => "corrected",
            Self::BookingCode => "booking-code",
            Self::Booked => "booked",
            Self::BookingReminder => "booking-reminder",
            Self::BookingHindered => "booking-hindered",
        }
    }
}

/// The JSON body of a notice's request to its channel. Third-party connectors read it, so fields may only be
/// added.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Order<'a> {
    /// The recipient: an e-mail address, or a telephone number as `+79000000000`.
    pub to: &'a str,
    pub occasion: &'static str,
    /// The subject template, which is empty for an SMS. For a call, `text` is empty too.
    pub subject: &'a str,
    pub text: &'a str,
    /// The values for all names in [`Occasion::facts`]. Unknown values are empty.
    pub facts: BTreeMap<&'static str, String>,
}

impl Order<'_> {
    pub fn content(&self) -> Content {
        // Serializing strings and maps of strings to JSON cannot fail.
        Content(serde_json::to_vec(self).unwrap_or_default())
    }
}

/// Returns the message id of a case's notice. It is the same every time the notice is sent to the channel.
pub fn message_id(case: &str, number: u32) -> String {
    format!("{case}.n{number}")
}

/// Returns the notice number in a message id, or `None` if the id belongs to another kind of request.
pub fn number_of(id: &str) -> Option<u32> {
    id.split_once('.')?.1.strip_prefix('n')?.parse().ok()
}

/// Normalises a mobile number for SMS to international form, or returns `None` if it is not one. Russian
/// numbers may start with 8, 7 or the code itself. Foreign numbers need their plus.
pub fn mobile(typed: &str) -> Option<String> {
    let phone = crate::typed::Phone::parse(typed).filter(|phone| phone.extension().is_none())?;
    // Under the country code 7, Russia's mobile numbers begin with 9 and Kazakhstan's with 7.
    phone.international().filter(|_| phone.national().is_none_or(|own| own.starts_with(['9', '7'])))
}

/// Normalises a number that the centre may call to international form, or returns `None`. Only Russian
/// numbers with an area code are allowed, so that nobody can run up the region's bill with a foreign or
/// premium 80x number.
pub fn callable(typed: &str) -> Option<String> {
    let phone = crate::typed::Phone::parse(typed).filter(|phone| phone.extension().is_none())?;
    let own = phone.national()?;
    phone.international().filter(|_| own.starts_with(['3', '4', '8', '9']) && !own.starts_with("80"))
}
