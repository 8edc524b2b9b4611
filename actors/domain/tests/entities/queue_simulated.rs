//! Runs the queue through simulated days, and measures the expected wait and the 15-minute norm.
//!
//! No number here comes from a real office. The assumptions are:
//!
//! - The office works from 9:00 to 18:00. Every window is staffed, and keeps its 30-minute break in the settings.
//! - Every slot is booked, in random order, with the default half of the time kept for walk-in visitors.
//! - Of the booked visitors, 5 % do not come. The others come from 10 minutes early to 5 minutes late.
//! - Walk-in visitors arrive at random (Poisson) and evenly over the day. At a load of 100 %, their visits would
//!   fill their half of the windows' time if each took its whole slot. Nobody leaves or has a priority category.
//! - A visit's length has an Erlang distribution whose standard deviation is half its mean. The mean is 70 to 90 %
//!   of the slot, depending on the day, and varies by 10 % between the kinds of visit. The queue knows none of this.

use crate::entities::world::{World, moment, origin};
use okno_domain::{
    directory::{self, DayHours, PlannedBreak, QueueSettings, ServiceSlots},
    entity::{Context, Entity, EntityRef, EventMeta, Kind, Refusal},
    level,
    queue::{BookingRef, Command, Purpose, Queue, Reply, TicketRef, VisitOutcome},
    time::MINUTE_MS,
};
use std::collections::BTreeMap;
use uuid::Uuid;

const OFFICE: &str = "tikhaya";
const TICK_MS: i64 = 15_000;
/// The kinds of visit: purpose, service, slot length in minutes, and the factor of the mean length.
const KINDS: [(Purpose, &str, i64, f64); 3] = [
    (Purpose::Apply, "paper", 15, 0.9),
    (Purpose::CollectResult, "paper", 15, 1.1),
    (Purpose::Apply, "in-person", 30, 1.0),
];
/// The mean slot length of walk-in visitors, of whom 40 %, 40 % and 20 % are of the three kinds.
const WALK_IN_MINUTES: f64 = 18.0;

/// SplitMix64, so that the days do not change with a library's version.
struct Random(u64);

impl Random {
    /// Returns a number between 0 and 1, which is neither.
    fn next(&mut self) -> f64 {
        self.0 += 1;
        let bits = self.0.wrapping_add(0x9E37_79B9_7F4A_7C15);
        let bits = (bits ^ (bits >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
        let bits = (bits ^ (bits >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
        (((bits ^ (bits >> 31)) >> 11) as f64 + 0.5) / (1_u64 << 53) as f64
    }

    /// Returns an exponentially distributed number with a mean of 1.
    fn exponential(&mut self) -> f64 {
        -self.next().ln()
    }
}

fn break_minute(window: u16) -> u16 {
    12 * 60 + window % 4 * 30
}

/// Returns an office in which, from six windows on, only every second window offers the long service.
fn office(windows: u16) -> World {
    let mut world = World::with_office();
    world.level = level::VISITORS;
    let officer = std::mem::replace(&mut world.origin, origin("admin", "root", ""));
    let hours = vec![DayHours { weekday: 1, opens_minute: 9 * 60, closes_minute: 18 * 60 }];
    let mut settings = QueueSettings { office: OFFICE.into(), hours, ..QueueSettings::default() };
    settings.booking.services = vec![ServiceSlots { service: "in-person".into(), step_minutes: 30 }];
    settings.booking.capacity.by_windows = true;
    for index in 0..windows {
        let number = (index + 1).to_string();
        let is_limited = windows >= 6 && index % 2 == 1;
        let window = directory::Window {
            office: OFFICE.into(),
            number: number.clone(),
            ticket_groups: if is_limited { vec!["А".into(), "Р".into()] } else { Vec::new() },
            workstation: format!("ws-{number}"),
            scanner: None,
        };
        world.directory(&directory::Command::PutWindow(window)).unwrap();
        let from_minute = break_minute(index);
        settings.booking.capacity.breaks.push(PlannedBreak {
            window: number,
            from_minute,
            until_minute: from_minute + 30,
        });
    }
    world.directory(&directory::Command::PutQueueSettings(Box::new(settings))).unwrap();
    world.origin = officer;
    world
}

/// A queue without the world's checks of every commit, which would take minutes here.
struct Hall<'a> {
    world: &'a World,
    this: &'a EntityRef,
    queue: Queue,
    now_ms: i64,
    requests: u128,
}

impl<'a> Hall<'a> {
    fn context(&self) -> Context<'a> {
        let world = self.world;
        Context {
            now_ms: self.now_ms,
            ..world.context(self.this, Uuid::from_u128(self.requests), &world.directory.state)
        }
    }

    fn run(&mut self, command: &Command) -> Result<Reply, Refusal> {
        self.requests += 1;
        let decision = self.queue.decide(command, &self.context())?;
        let meta = EventMeta { time_ms: self.now_ms, origin: self.world.origin.clone() };
        for event in &decision.events {
            self.queue.evolve(event, &meta);
        }
        Ok(decision.reply)
    }

    /// Books slots in random order until none is left. Returns each booking with its kind and time.
    fn book_everything(
        &mut self,
        windows: u16,
        day: (i64, i64),
        random: &mut Random,
    ) -> Vec<(usize, i64, BookingRef)> {
        let mut offers = Vec::new();
        for _ in 0..windows {
            for (kind, (_, _, minutes, _)) in KINDS.into_iter().enumerate() {
                let slots = (day.0..day.1).step_by((minutes * MINUTE_MS) as usize);
                offers.extend(slots.map(|slot_ms| (random.next().to_bits(), kind, slot_ms)));
            }
        }
        offers.sort_unstable();
        let mut booked = Vec::new();
        for (_, kind, slot_ms) in offers {
            let (purpose, service, ..) = KINDS[kind];
            let book = Command::Book {
                purpose,
                service: service.into(),
                category: String::new(),
                slot_ms,
                reference: String::new(),
            };
            if let Ok(Reply::Booking(booking)) = self.run(&book) {
                booked.push((kind, slot_ms, booking.booking.clone()));
            }
        }
        assert!(booked.len() >= 10 * usize::from(windows), "{} bookings for {windows} windows", booked.len());
        for (purpose, service, ..) in KINDS {
            let free = self.queue.free_slots_for((purpose, service), booked[0].2.day, 1, &self.context());
            assert!(free.is_empty(), "{service} still has a slot");
        }
        booked
    }
}

struct Visit {
    is_booked: bool,
    expected_minutes: u32,
    /// The time from the ticket to the call, which the expected wait predicts.
    actual_ms: i64,
    /// The wait as the norm counts it. For a visitor who comes early, it begins with the slot.
    wait_ms: i64,
}

fn simulate(world: &World, windows: u16, load_percent: u16, seed: u64) -> Vec<Visit> {
    let (midnight, opens, closes) =
        (moment("2026-03-02T00:00"), moment("2026-03-02T09:00"), moment("2026-03-02T18:00"));
    let this = EntityRef { kind: Kind::Queue, id: OFFICE.into() };
    let mut hall =
        Hall { world, this: &this, queue: Queue::empty(OFFICE), now_ms: opens - 60 * MINUTE_MS, requests: 0 };
    let mut random = Random(seed << 32);
    let pace = 0.7 + 0.2 * random.next();

    let mut arrivals = Vec::new();
    for (kind, slot_ms, booking) in hall.book_everything(windows, (opens, closes), &mut random) {
        let (comes, late_minutes) = (random.next() >= 0.05, random.next() * 15.0 - 10.0);
        if comes {
            arrivals.push((
                opens.max(slot_ms + (late_minutes * MINUTE_MS as f64) as i64),
                kind,
                Some(booking),
            ));
        }
    }
    let gap_ms =
        WALK_IN_MINUTES * MINUTE_MS as f64 / (f64::from(windows) * 0.5 * f64::from(load_percent) / 100.0);
    let mut at_ms = opens + (random.exponential() * gap_ms) as i64;
    while at_ms <= closes - TICK_MS {
        arrivals.push((at_ms, (random.next() / 0.4) as usize, None));
        at_ms += (random.exponential() * gap_ms) as i64;
    }
    arrivals.sort_by_key(|arrival| std::cmp::Reverse(arrival.0));

    hall.now_ms = opens;
    for index in 0..windows {
        hall.run(&Command::OpenWindow { window: (index + 1).to_string() }).unwrap();
    }
    let mut serving: Vec<Option<(TicketRef, i64)>> = vec![None; usize::from(windows)];
    let (mut waiting, mut visits) = (BTreeMap::new(), Vec::new());
    while !arrivals.is_empty() || !waiting.is_empty() {
        assert!(hall.now_ms < closes + 180 * MINUTE_MS, "{} visitors are never called", waiting.len());
        for (index, visit) in serving.iter_mut().enumerate() {
            if let Some((ticket, _)) = visit.take_if(|visit| visit.1 <= hall.now_ms) {
                let window = (index + 1).to_string();
                hall.run(&Command::Finish { ticket, window, outcome: VisitOutcome::Served }).unwrap();
            }
        }
        while let Some((_, kind, booking)) = arrivals.pop_if(|arrival| arrival.0 <= hall.now_ms) {
            let (purpose, service, ..) = KINDS[kind];
            let arrive = match booking {
                Some(booking) => Command::CheckIn { booking },
                None => Command::TakeTicket { purpose, service: service.into(), category: String::new() },
            };
            let ticket = hall.run(&arrive).unwrap().ticket().unwrap();
            let forecast = hall.queue.forecast(&hall.context());
            let own = forecast.waiting.iter().find(|(one, _)| one.ticket == ticket.ticket);
            waiting.insert(ticket.ticket.clone(), (kind, own.unwrap().1.expect("an expected wait")));
        }
        let minute = u16::try_from((hall.now_ms - midnight) / MINUTE_MS).unwrap();
        for (index, visit) in (0..windows).zip(&mut serving) {
            let rests = (break_minute(index)..break_minute(index) + 30).contains(&minute);
            if visit.is_some() || rests || waiting.is_empty() {
                continue;
            }
            let window = (index + 1).to_string();
            let ticket = match hall.run(&Command::CallNext { window: window.clone() }) {
                Err(refusal) if refusal.reason == "QUEUE_EMPTY" => continue,
                called => called.unwrap().ticket().unwrap(),
            };
            hall.run(&Command::Begin { ticket: ticket.ticket.clone(), window }).unwrap();
            let (kind, expected_minutes) = waiting.remove(&ticket.ticket).unwrap();
            let (_, _, minutes, factor) = KINDS[kind];
            let erlang = (0..4).map(|_| random.exponential()).sum::<f64>() / 4.0;
            let length_ms = (erlang * (minutes * MINUTE_MS) as f64 * pace * factor) as i64;
            *visit = Some((ticket.ticket.clone(), hall.now_ms + length_ms));
            visits.push(Visit {
                is_booked: ticket.booking.is_some(),
                expected_minutes,
                actual_ms: hall.now_ms - ticket.taken_ms,
                wait_ms: ticket.wait_ms().unwrap(),
            });
        }
        hall.now_ms += TICK_MS;
    }
    visits
}

/// Returns the percentage of the visits `among` for which `holds` is true.
fn percent(visits: &[Visit], among: fn(&Visit) -> bool, holds: fn(&Visit) -> bool) -> f64 {
    let own = || visits.iter().filter(|visit| among(visit));
    100.0 * own().filter(|visit| holds(visit)).count() as f64 / own().count() as f64
}

fn is_foreseen(visit: &Visit) -> bool {
    (visit.actual_ms - i64::from(visit.expected_minutes) * MINUTE_MS).abs() <= 5 * MINUTE_MS
}

fn is_within_norm(visit: &Visit) -> bool {
    visit.wait_ms <= 15 * MINUTE_MS
}

#[test]
fn on_simulated_days_the_expected_wait_is_right_and_the_norm_holds() {
    for (windows, days) in [(2, 40), (3, 30), (6, 12), (12, 5)] {
        let world = office(windows);
        let mut all = Vec::new();
        for load in [60, 80, 100] {
            let seeds = (0..days).map(|day| u64::from(windows * 1_000 + load * 5 + day));
            let visits: Vec<_> = seeds.flat_map(|seed| simulate(&world, windows, load, seed)).collect();
            let walk_in = || visits.iter().filter(|visit| !visit.is_booked);
            let mean_ms = walk_in().map(|visit| visit.wait_ms).sum::<i64>() / walk_in().count() as i64;
            let booked = percent(&visits, |visit| visit.is_booked, is_within_norm);
            println!(
                "simulated, {windows} windows, walk-in load {load} %, {} visitors: expected wait within 5 minutes \
                 {:.1} % ({:.1} % of those told to wait); called within 15 minutes {:.1} % (booked {booked:.1} %, \
                 walk-in {:.1} %); mean walk-in wait {:.1} minutes",
                visits.len(),
                percent(&visits, |_| true, is_foreseen),
                percent(&visits, |visit| visit.expected_minutes > 0, is_foreseen),
                percent(&visits, |_| true, is_within_norm),
                percent(&visits, |visit| !visit.is_booked, is_within_norm),
                mean_ms as f64 / MINUTE_MS as f64,
            );
            // Decree 601 limits the mean wait. It must hold even for the walk-in visitors alone.
            assert!(mean_ms <= 15 * MINUTE_MS && booked >= 95.0, "{windows} windows at {load} %");
            all.extend(visits);
        }
        // These shares are over the three loads together. Two windows at the full load alone are at about the limit.
        let (foreseen, in_norm) =
            (percent(&all, |_| true, is_foreseen), percent(&all, |_| true, is_within_norm));
        println!(
            "simulated, {windows} windows, all loads: foreseen {foreseen:.1} %, within the norm {in_norm:.1} %"
        );
        assert!(foreseen >= 80.0 && in_norm >= 85.0, "{windows} windows");
    }
}
