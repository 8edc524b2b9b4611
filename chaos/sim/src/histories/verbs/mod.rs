//! What the people of a history do. No verb knows of another feature than its own.

mod applications;
mod cases;
mod ledgers;
mod paper;
mod privacy;
mod records;
mod region;
mod tasks;

use super::world::World;

macro_rules! features {
    ($($name:ident)+) => {
        /// A group of verbs that a history enables together.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Feature { $($name,)+ }

        impl Feature {
            pub const ALL: &[Self] = &[$(Self::$name,)+];
        }
    };
}

features! {
    Progress Inbox Parties Documents Fee Term Requests Notices Revocation Cancellation Complex Staff Authority Transfer Offices
    Import Access Block Consent Hold Erasure Registers Complaints Bookings Catalogue Directory Offline Time Upgrade
    Rules Agreements Batches Reports Papers
}

impl Feature {
    pub fn pairs(all: &[Self]) -> impl Iterator<Item = (Self, Self)> {
        all.iter()
            .flat_map(move |one| all.iter().filter(move |other| one < *other).map(|other| (*one, *other)))
    }
}

#[derive(Debug)]
pub struct Verb {
    pub name: &'static str,
    pub feature: Feature,
    pub weight: u32,
    /// True if the verb may be tried at an offline office server.
    pub is_offline: bool,
    /// Returns `None` if the verb does not apply, or the product refuses it.
    pub run: fn(&mut World) -> Option<()>,
}

/// Declares a module's verbs, each with its feature and weight.
macro_rules! verbs {
    (offline { $($both:ident $Both:ident $often:literal,)* } online { $($name:ident $Feature:ident $weight:literal,)* }) => {
        pub const VERBS: &[super::Verb] = &[
            $(super::Verb { name: stringify!($both), feature: super::Feature::$Both, weight: $often, is_offline: true, run: $both },)*
            $(super::Verb { name: stringify!($name), feature: super::Feature::$Feature, weight: $weight, is_offline: false, run: $name },)*
        ];
    };
}
use verbs;

pub fn all() -> impl Iterator<Item = &'static Verb> {
    [
        applications::VERBS,
        cases::VERBS,
        ledgers::VERBS,
        tasks::VERBS,
        paper::VERBS,
        privacy::VERBS,
        records::VERBS,
        region::VERBS,
    ]
    .into_iter()
    .flatten()
}
