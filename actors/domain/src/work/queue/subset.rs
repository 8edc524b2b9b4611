//! Selects the subset of a queue's parts that a reader needs. A queue holds months of tallies, all bookings
//! and external events, none of which a reader of its windows needs. A queue loaded from a subset answers the
//! queries listed for that subset correctly, and must not be used for any others.

use super::{Root, statistics};
use crate::time::plus_days;
use jiff::civil::Date;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Subset {
    /// Supports [`super::Queue::desk`] and [`super::Queue::desks`].
    Windows,
    /// Supports [`super::Queue::tickets`].
    Tickets,
    /// Supports queries for windows and the current day's tickets, and [`super::Queue::at_window`].
    Hall,
    /// Supports [`super::Queue::board`], [`super::Queue::board_since`] and [`super::Queue::ticket`].
    Board,
    /// Supports [`super::Queue::bookings`], [`super::Queue::hindered`] and free slots, for one day or all.
    Bookings(Option<Date>),
    /// Supports [`super::Queue::free_slots`], and the booking queries for all days.
    Slots,
    /// Supports [`super::Queue::statistics`] for this range of days.
    Statistics(Date, Date),
    /// Supports [`super::Queue::consultations`] for this day.
    Consultations(Date),
    /// Supports [`super::Queue::forecast`] on this day, and all that `Hall` does.
    Forecast(Date),
    /// Supports [`super::Queue::text_of`] for this day.
    Texts(Date),
    /// Supports [`super::Queue::counted_at`] on this day.
    OutsideEvents(Date),
}

impl Subset {
    /// Returns the ranges `[from, to)` of the part names in this subset.
    pub fn ranges(self, root: &Root) -> Vec<(String, String)> {
        let tickets = || root.day.map(|day| of(&format!("ticket:{day}")));
        match self {
            Self::Windows => vec![of("window")],
            Self::Tickets => tickets().into_iter().collect(),
            Self::Hall => [of("window")].into_iter().chain(tickets()).collect(),
            // Windows may still hold tickets of an earlier day.
            Self::Board => vec![of("board"), of("ticket")],
            Self::Bookings(None) => vec![of("booking"), of("day")],
            Self::Bookings(Some(day)) => vec![of(&format!("booking:{day}")), of("day")],
            Self::Slots => vec![of("booking"), of("day")],
            Self::Consultations(day) => vec![of(&format!("consultation:{day}"))],
            Self::Forecast(day) => [Self::Hall.ranges(root), Self::Bookings(Some(day)).ranges(root)].concat(),
            Self::Texts(day) => vec![of(&format!("text:{day}"))],
            Self::OutsideEvents(day) => {
                [day, plus_days(day, -1)].map(|day| of(&format!("seen:{day}"))).into()
            }
            Self::Statistics(from, to) if to < from => Vec::new(),
            Self::Statistics(from, to) => statistics::name_ranges(from, to).into(),
        }
    }
}

/// Returns the range of names that start with `beginning` and a colon. The semicolon is the next character
/// after the colon.
fn of(beginning: &str) -> (String, String) {
    (format!("{beginning}:"), format!("{beginning};"))
}
