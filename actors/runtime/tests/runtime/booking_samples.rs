//! A sample of each record that feature level 9 adds for visitors' own bookings, for the golden files.

use crate::catalogue_samples::encoded;
use okno_domain::{
    directory::{self, Capacity, PlannedBreak, QueueSettings},
    entity::{EntityRef, Kind, Principal},
    exchange::BodyRef,
    notice::Occasion,
    queue::{
        Booking, BookingRef, BookingState, Event, Guest, Part, PhoneCode, Purpose, Reply, Text, TextState,
        Texted,
    },
};
use okno_runtime::codec::RecordKind;
use okno_storage::commit::Record;
use std::sync::Arc;

pub fn records() -> Vec<Record> {
    let day = "2026-03-02".parse().expect("a date");
    let booking = Booking {
        booking: BookingRef { day, code: "123456".into() },
        purpose: Purpose::Apply,
        service: "paper".into(),
        category: String::new(),
        slot_ms: 1,
        lapses_ms: 2,
        reference: String::new(),
        booked_ms: 3,
        booked_by: Principal { kind: "portal".into(), id: "receipt".into() },
        state: BookingState::Booked,
        guest: Some(Guest { id: 4, address: 5, phone: Some(6), moves: 1 }),
    };
    let code = PhoneCode { phone: 6, address: 5, day, sent: 1, sent_ms: 7, guesses_left: 4 };
    let text = |occasion, state| {
        let holder = EntityRef { kind: Kind::Queue, id: "tikhaya".into() };
        let body = BodyRef { holder, number: 8, sha256: [9; 32], bytes: 10 };
        Arc::new(Text { day, booking: "123456".into(), occasion, body, state })
    };
    let texts = [
        text(Occasion::BookingCode, TextState::Done),
        text(Occasion::Booked, TextState::Sending),
        text(Occasion::BookingReminder, TextState::Held { from_ms: 11 }),
        text(Occasion::BookingHindered, TextState::Held { from_ms: i64::MAX }),
    ];
    let parts = [Part::Code(code), Part::Text(Arc::clone(&texts[0]))];
    let texted = texts.map(|text| Event::Texted(Texted { text, order: None }));
    let mut settings = QueueSettings::default();
    let breaks = vec![PlannedBreak { window: "1".into(), from_minute: 780, until_minute: 840 }];
    settings.booking.capacity = Capacity { by_windows: true, walk_in_percent: 40, breaks };
    [
        encoded(
            RecordKind::Event(Kind::Queue),
            [Event::BookingChanged(Arc::new(booking)), Event::CodeChanged(code)],
        ),
        encoded(RecordKind::Event(Kind::Queue), texted),
        encoded(RecordKind::Part(Kind::Queue), parts),
        encoded(RecordKind::Reply(Kind::Queue), [Reply::CodeWrong { guesses_left: 4 }]),
        encoded(RecordKind::Event(Kind::Directory), [directory::Event::QueueSettingsPut(Arc::new(settings))]),
    ]
    .concat()
}
