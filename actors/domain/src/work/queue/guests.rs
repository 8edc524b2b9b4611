//! Bookings that visitors make for themselves on the public pages (R-Q1), and the bounds on their abuse.
//!
//! A visitor has no account. A secret link stands for the booking, and stays the same when it is moved. The queue
//! knows a visitor's network address and telephone number only as keyed hashes. The number itself is only in the
//! bodies of the text messages ([`super::texts`]).
//!
//! The bounds are counted from the queue's own state, so they hold on every node, and for each office separately.

use super::{
    Booking, BookingState, Event, Purpose, Queue, Reply,
    builder::{Builder, QueueContext},
    texts::Recipient,
};
use crate::{
    entity::{Context, Decision, Refusal},
    notice,
    refusal::{BOOKING_QUOTA, BOOKING_UNKNOWN, FIELD_INVALID, OFFICE_ALONE, PHONE_CODE_VOID, refuse},
    secret::ClusterKey,
    time::{DAY_MS, MINUTE_MS},
};
use jiff::civil::Date;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// The maximum number of upcoming visits per network address, when nothing else identifies the visitor.
pub const PENDING_PER_ADDRESS_MAX: usize = 5;
/// The maximum number of bookings that one address makes in 24 hours, even if it cancels them. It is higher,
/// because many subscribers of a mobile operator share an address.
const DAILY_PER_ADDRESS_MAX: usize = 20;
/// The maximum number of upcoming visits per confirmed telephone number.
pub const PENDING_PER_PHONE_MAX: usize = 3;
/// The maximum number of times that a booking is moved.
pub const MOVES_MAX: u8 = 5;
/// The maximum number of codes sent to one number in a day.
pub const CODES_PER_PHONE_MAX: u8 = 5;
/// The same for staff, who have proved their password and sign in again after each idle hour.
pub const CODES_PER_ACCOUNT_MAX: u8 = 30;
/// The start of the address from which a person's sign-in asks for a code.
pub const ACCOUNT_ADDRESS: &str = "account ";
/// The maximum number of telephone numbers that get codes in a day, for one address and for the whole office.
const PHONES_PER_ADDRESS_MAX: usize = 20;
const PHONES_PER_DAY_MAX: usize = 2_000;
/// The number of wrong guesses after which a code is void.
pub const GUESSES_MAX: u8 = 5;
/// How long a code is valid.
pub(super) const CODE_VALID_MS: i64 = 10 * MINUTE_MS;
/// A repeated request within this time sends nothing, because the first message may still be on its way.
const RESEND_AFTER_MS: i64 = MINUTE_MS;
/// The index of the decision's random number that becomes a guest's id. Lower ones become booking codes.
const ID_DRAW: u32 = 100;

/// What a queue knows about a visitor who booked on the public pages.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Guest {
    /// The id that the visitor's link names. A moved booking passes it on to its successor.
    pub id: u64,
    /// The keyed hash of the network address.
    pub address: u64,
    /// The keyed hash of the confirmed telephone number, if there is one.
    pub phone: Option<u64>,
    pub moves: u8,
}

/// The latest confirmation code of a telephone number. The code itself is derived from the cluster's key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct PhoneCode {
    /// The keyed hash of the number.
    pub phone: u64,
    /// The keyed hash of the address that first asked for a code on `day`.
    pub address: u64,
    pub day: Date,
    /// The number of codes sent on `day`.
    pub sent: u8,
    pub sent_ms: i64,
    /// The number of attempts left. It is 0 once the code was used.
    pub guesses_left: u8,
}

impl PhoneCode {
    pub fn part_name(&self) -> String {
        format!("code:{}", self.phone)
    }

    fn is_valid(&self, now_ms: i64) -> bool {
        self.guesses_left > 0 && now_ms < self.sent_ms + CODE_VALID_MS
    }
}

/// A visitor's request for a booking.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct GuestBooking {
    pub purpose: Purpose,
    pub service: String,
    pub slot_ms: i64,
    /// The number of the case that the visit is about, whose receipt the node has verified. Empty for a first visit.
    pub case_number: String,
    pub address: String,
    /// The confirmation code as typed.
    pub code: String,
    pub to: Recipient,
}

/// A visitor's command. The node that sends it has verified the link that names `id`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum GuestCommand {
    SendCode {
        phone: String,
        address: String,
    },
    Book(Box<GuestBooking>),
    Move {
        id: u64,
        slot_ms: i64,
        to: Recipient,
    },
    Cancel {
        id: u64,
    },
    /// Uses up the code that was sent to a number. The reply is [`Reply::CodeWrong`] unless it is right.
    UseCode {
        phone: String,
        code: String,
    },
}

/// Returns true if the region sends confirmation codes, so that a first visit needs one.
pub fn confirms_phones(context: &Context<'_>) -> bool {
    context.catalogue.sends_codes()
}

/// Normalises a number. Only Russian mobile numbers get messages, so that nobody can run up the region's bill.
fn mobile(typed: &str) -> Result<String, Refusal> {
    let number = notice::mobile(typed).filter(|number| number.starts_with("+79"));
    number.ok_or_else(|| refuse(FIELD_INVALID).with("phone", "a Russian mobile number"))
}

pub(super) fn over_quota(limit: &str) -> Refusal {
    refuse(BOOKING_QUOTA).with("limit", limit)
}

impl Queue {
    /// Returns the latest booking that a link's id stands for.
    pub fn guest_booking(&self, id: u64) -> Option<&Booking> {
        let own = self.bookings().filter(|booking| booking.guest.is_some_and(|guest| guest.id == id));
        own.max_by_key(|booking| booking.guest.map(|guest| guest.moves))
    }

    /// Returns false while the office's own server may give the same slots to others.
    pub fn takes_guests(&self, context: &Context<'_>) -> bool {
        !self.is_offline() || context.directory.queue_settings(&self.id).booking.capacity.by_windows
    }

    pub(super) fn guest_command(
        &self,
        command: &GuestCommand,
        at: &QueueContext<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let key = at.context.directory.key().ok_or_else(|| over_quota("key"))?;
        if !matches!(command, GuestCommand::Cancel { .. }) && !self.takes_guests(at.context) {
            return Err(refuse(OFFICE_ALONE).with("office", self.id.clone()));
        }
        let known = |id: u64| self.guest_booking(id).ok_or_else(|| refuse(BOOKING_UNKNOWN));
        match command {
            GuestCommand::SendCode { phone, address } => self.send_code(&mobile(phone)?, address, key, at),
            GuestCommand::Book(request) => self.book_guest(request, key, at),
            GuestCommand::UseCode { phone, code } => {
                let mut draft = self.draft(at);
                let wrong = self.use_code(key.visitor_hash(&mobile(phone)?), code, key, &mut draft)?;
                Ok(draft.done(wrong.unwrap_or(Reply::None)))
            }
            GuestCommand::Move { id, slot_ms, to } => self.move_guest(known(*id)?, *slot_ms, to, key, at),
            GuestCommand::Cancel { id } => self.cancel_booking(&known(*id)?.booking, at),
        }
    }

    fn send_code(
        &self,
        number: &str,
        address: &str,
        key: &ClusterKey,
        at: &QueueContext<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        if !confirms_phones(at.context) {
            return Err(refuse(FIELD_INVALID).with("phone", "none: the region sends no codes"));
        }
        let most =
            if address.starts_with(ACCOUNT_ADDRESS) { CODES_PER_ACCOUNT_MAX } else { CODES_PER_PHONE_MAX };
        let (phone, address) = (key.visitor_hash(number), key.visitor_hash(address));
        let mut draft = self.draft(at);
        let last = self.codes.get(&phone);
        if last.is_some_and(|last| last.is_valid(at.now_ms) && at.now_ms < last.sent_ms + RESEND_AFTER_MS) {
            return Ok(draft.done(Reply::None));
        }
        let last = last.filter(|last| last.day == at.day);
        let of_today = || self.codes.values().filter(|code| code.day == at.day);
        match last {
            Some(last) if last.sent >= most => return Err(over_quota("codes")),
            Some(_) => {}
            None if of_today().count() >= PHONES_PER_DAY_MAX => return Err(over_quota("gateway")),
            None if of_today().filter(|code| code.address == address).count() >= PHONES_PER_ADDRESS_MAX => {
                return Err(over_quota("address"));
            }
            None => {}
        }
        let code = PhoneCode {
            phone,
            address: last.map_or(address, |last| last.address),
            day: at.day,
            sent: last.map_or(0, |last| last.sent) + 1,
            sent_ms: at.now_ms,
            guesses_left: GUESSES_MAX,
        };
        self.send_code_text(number, &key.phone_code(&self.id, phone, at.now_ms), &mut draft)?;
        draft.events.push(Event::CodeChanged(code));
        self.ensure_sweep(&mut draft);
        Ok(draft.done(Reply::None))
    }

    /// Counts a guess at a number's code. A wrong one gets a reply, because a refusal would commit nothing.
    fn use_code(
        &self,
        phone: u64,
        code: &str,
        key: &ClusterKey,
        draft: &mut Builder<'_>,
    ) -> Result<Option<Reply>, Refusal> {
        let sent = self.codes.get(&phone).filter(|sent| sent.is_valid(draft.at.now_ms));
        let sent = *sent.ok_or_else(|| refuse(PHONE_CODE_VOID))?;
        let is_right = crate::typed::digits(code) == key.phone_code(&self.id, phone, sent.sent_ms);
        let guesses_left = if is_right { 0 } else { sent.guesses_left - 1 };
        draft.events.push(Event::CodeChanged(PhoneCode { guesses_left, ..sent }));
        Ok((!is_right).then_some(Reply::CodeWrong { guesses_left }))
    }

    fn book_guest(
        &self,
        request: &GuestBooking,
        key: &ClusterKey,
        at: &QueueContext<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let GuestBooking { purpose, service, slot_ms, case_number, address, code, to } = request;
        let name = self.admit_booking((*purpose, service, ""), *slot_ms, case_number, at)?;
        let mut draft = self.draft(at);
        let mut guest = Guest {
            id: at.context.random(ID_DRAW),
            address: key.visitor_hash(address),
            phone: None,
            moves: 0,
        };
        let mut to = Recipient { phone: String::new(), ..to.clone() };
        // A receipt identifies the visitor well enough, so with one the number is optional.
        if confirms_phones(at.context) && (case_number.is_empty() || !request.to.phone.trim().is_empty()) {
            to.phone = mobile(&request.to.phone)?;
            let phone = key.visitor_hash(&to.phone);
            if let Some(wrong) = self.use_code(phone, code, key, &mut draft)? {
                return Ok(draft.done(wrong));
            }
            guest.phone = Some(phone);
        }
        self.expect_guest_quota(guest, case_number, at)?;
        let booking = self.new_booking(name, (*purpose, service, ""), *slot_ms, case_number, at);
        self.add_guest(Booking { guest: Some(guest), ..booking }, &to, key, draft)
    }

    fn expect_guest_quota(
        &self,
        guest: Guest,
        case_number: &str,
        at: &QueueContext<'_>,
    ) -> Result<(), Refusal> {
        let pending = || self.bookings().filter(|booking| booking.state == BookingState::Booked);
        if !case_number.is_empty() {
            let booked = pending().any(|booking| booking.reference == case_number);
            if booked {
                return Err(over_quota("case"));
            }
        }
        let pending_guests = || pending().filter_map(|booking| booking.guest);
        if guest.phone.is_some()
            && pending_guests().filter(|other| other.phone == guest.phone).count() >= PENDING_PER_PHONE_MAX
        {
            return Err(over_quota("phone"));
        }
        let recent = self.bookings().filter(|booking| booking.booked_ms > at.now_ms - DAY_MS);
        let made = recent.filter_map(|booking| booking.guest).filter(|other| other.moves == 0);
        let is_own = |other: &Guest| other.address == guest.address;
        let anonymous = guest.phone.is_none() && case_number.is_empty();
        if made.filter(is_own).count() >= DAILY_PER_ADDRESS_MAX
            || (anonymous && pending_guests().filter(is_own).count() >= PENDING_PER_ADDRESS_MAX)
        {
            return Err(over_quota("address"));
        }
        Ok(())
    }

    /// Replaces a booking with one for another slot in one commit, so that the visitor never has both or neither.
    fn move_guest(
        &self,
        old: &Booking,
        slot_ms: i64,
        to: &Recipient,
        key: &ClusterKey,
        at: &QueueContext<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let mut draft = self.draft(at);
        draft.events.push(Event::BookingChanged(self.cancelled(old, at)?));
        let guest = old.guest.filter(|guest| guest.moves < MOVES_MAX).ok_or_else(|| over_quota("moves"))?;
        let visit = (old.purpose, old.service.as_str(), "");
        let name = self.admit_booking(visit, slot_ms, &old.reference, at)?;
        let booking = self.new_booking(name, visit, slot_ms, &old.reference, at);
        // Only the confirmed number gets messages.
        let confirmed = guest.phone == Some(key.visitor_hash(&to.phone));
        let to = Recipient { phone: if confirmed { to.phone.clone() } else { String::new() }, ..to.clone() };
        self.add_guest(
            Booking { guest: Some(Guest { moves: guest.moves + 1, ..guest }), ..booking },
            &to,
            key,
            draft,
        )
    }

    fn add_guest(
        &self,
        booking: Booking,
        to: &Recipient,
        key: &ClusterKey,
        mut draft: Builder<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        if let Some(guest) = booking.guest.filter(|_| !to.phone.is_empty()) {
            self.prepare_texts(&booking, to, &key.booking_link(&self.id, guest.id), &mut draft);
        }
        self.add_booking(Arc::new(booking), draft)
    }
}
