//! An external queue system's day gives the same statistics, whenever and in whichever order its events arrive.

use crate::entities::world::{OFFSET_MINUTES, World, origin};
use okno_domain::{
    directory::{self, DayHours, ExternalSystem, QueueSettings},
    queue::{
        Command, Destination, ExternalEvent, ExternalEventKind as Kind, Purpose, Statistics, VisitOutcome,
    },
    time::{DAY_MS, HOUR_MS, MINUTE_MS, local_date, local_hour_ms},
};
use proptest::prelude::*;

const OFFICE: &str = "tikhaya";

/// Returns an office at 10:00 that closes at noon, so that its day ends during many visits.
fn world() -> World {
    let mut world = World::with_office();
    world.level = okno_domain::level::LEDGERS;
    world.origin = origin("admin", "root", "");
    let settings = QueueSettings {
        office: OFFICE.into(),
        hours: (1..=7).map(|weekday| DayHours { weekday, opens_minute: 480, closes_minute: 720 }).collect(),
        outside: vec![ExternalSystem { system: "eq".into(), connectors: vec!["eq".into()] }],
        ..QueueSettings::default()
    };
    world.directory(&directory::Command::PutQueueSettings(Box::new(settings))).unwrap();
    world.origin = origin("connector", "eq", "");
    world
}

/// Returns the events of visits that follow each other at two windows, and the sums of their waits and services.
fn day(start_ms: i64, visits: &[(u8, i64)]) -> (Vec<ExternalEvent>, [u64; 2]) {
    let (mut events, mut now_ms, mut sums) = (Vec::new(), start_ms + 10 * MINUTE_MS, [0, 0]);
    for (n, &(story, minutes)) in (0..).zip(visits) {
        let (at, other) = (|| (1 + n % 3 / 2).to_string(), || (2 - n % 3 / 2).to_string());
        let service = |window: &dyn Fn() -> String| {
            vec![
                Kind::Called { window: window() },
                Kind::Begun { window: window() },
                Kind::Finished { window: window() },
            ]
        };
        let (called, to) = (Kind::Called { window: at() }, Destination::Window(other()));
        let (steps, served) = match story {
            0 => (vec![called, Kind::CalledAgain { window: at() }, Kind::DidNotCome { window: at() }], 0),
            1 => ([vec![called, Kind::PutOff { window: at(), minutes: 5 }], service(&other)].concat(), 1),
            2 => (
                [
                    vec![called, Kind::Begun { window: at() }, Kind::Redirected { window: at(), to }],
                    service(&other),
                ]
                .concat(),
                2,
            ),
            3 => ([vec![called, Kind::DidNotCome { window: at() }], service(&at)].concat(), 1),
            _ => (service(&at), 1),
        };
        let (taken_ms, step_ms) = (start_ms + n * MINUTE_MS, minutes * MINUTE_MS);
        sums = [sums[0] + now_ms + step_ms - taken_ms, sums[1] + served * step_ms];
        let registered =
            Kind::Registered { purpose: Purpose::Apply, service: "paper".into(), category: String::new() };
        let steps = steps.into_iter().map(|step| {
            now_ms += step_ms;
            (now_ms, step)
        });
        for (at_ms, happened) in [(taken_ms, registered)].into_iter().chain(steps) {
            events.push(ExternalEvent {
                system: "eq".into(),
                id: events.len().to_string(),
                ticket: format!("B{n}"),
                at_ms,
                happened,
            });
        }
    }
    events.sort_by_key(|event| event.at_ms);
    (events, sums.map(i64::unsigned_abs))
}

/// Sends each event at its given time, and returns the statistics after the last sweep.
fn statistics<'a>(arrivals: impl Iterator<Item = (i64, &'a ExternalEvent)>) -> Statistics {
    let (mut world, mut arrivals) = (world(), Vec::from_iter(arrivals));
    let today = local_date(world.now_ms, OFFSET_MINUTES);
    arrivals.sort_by_key(|(at_ms, _)| *at_ms);
    for (at_ms, event) in arrivals {
        world.advance_to(at_ms.max(world.now_ms));
        let sent = ExternalEvent { id: event.id.replace('!', ""), ..event.clone() };
        let refusal = world.queue(OFFICE, &Command::Outside(sent)).err();
        let expected = event.id.ends_with('!').then_some("TICKET_STATE");
        assert_eq!(refusal.as_ref().map(|own| &*own.reason), expected, "{event:?}: {refusal:?}");
    }
    world.advance_to(world.now_ms + 6 * DAY_MS);
    let queue = &world.queues[OFFICE].state;
    assert_eq!(queue.all_tickets().count(), 0);
    queue.statistics(today, today.tomorrow().unwrap()).unwrap()
}

#[test]
fn a_late_visit_with_one_id_counts_but_not_for_the_next_officer() {
    let mut world = world();
    let (events, _) = day(world.now_ms, &[(5, 1)]);
    world.advance_to(world.now_ms + HOUR_MS);
    world
        .by(("operator", "anna"), |world| world.queue(OFFICE, &Command::OpenWindow { window: "1".into() }))
        .unwrap();
    for event in events {
        world.queue(OFFICE, &Command::Outside(ExternalEvent { id: "visit".into(), ..event })).unwrap();
    }
    let queue = &world.queues[OFFICE].state;
    let found = queue.statistics(queue.day().unwrap(), queue.day().unwrap()).unwrap();
    assert_eq!((found.all.served, found.officers.len()), (1, 0));
}

#[test]
fn the_systems_unanswered_call_does_not_undo_a_clerks_visit() {
    const CLERK: (&str, &str) = ("operator", "anna");
    let (mut world, window) = (world(), || "1".to_owned());
    let registered = day(world.now_ms, &[(5, 1)]).0.remove(0);
    world.queue(OFFICE, &Command::Outside(registered.clone())).unwrap();
    let ticket = world.queues[OFFICE].state.tickets().next().unwrap().ticket.clone();
    world.by(CLERK, |world| world.queue(OFFICE, &Command::CallNext { window: window() })).unwrap();
    for command in [
        Command::Begin { ticket: ticket.clone(), window: window() },
        Command::Finish { ticket, window: window(), outcome: VisitOutcome::Served },
    ] {
        world.by(CLERK, |world| world.queue(OFFICE, &command)).unwrap();
        for happened in [Kind::Called { window: "2".into() }, Kind::DidNotCome { window: "2".into() }] {
            world.advance_to(world.now_ms + 3 * MINUTE_MS);
            let (id, at_ms) = (world.now_ms.to_string(), world.now_ms);
            let event = ExternalEvent { id, at_ms, happened, ..registered.clone() };
            assert_eq!(world.queue(OFFICE, &Command::Outside(event)).unwrap_err().reason, "TICKET_STATE");
        }
    }
    let queue = &world.queues[OFFICE].state;
    let all = queue.statistics(queue.day().unwrap(), queue.day().unwrap()).unwrap().all;
    assert_eq!([all.visits, all.served, all.did_not_come], [1, 1, 0]);
}

#[test]
fn a_visit_across_midnight_counts_once_in_any_order() {
    let now_ms = world().now_ms;
    let midnight_ms = local_hour_ms(local_date(now_ms, OFFSET_MINUTES), 0, OFFSET_MINUTES) + DAY_MS;
    // The visit is registered at its start, and called, begun and finished after 13, 16 and 19 minutes.
    for (minutes, order) in
        [5, 14, 18].into_iter().flat_map(|minutes| (0..24).map(move |order| (minutes, order)))
    {
        let (mut events, sums) = day(midnight_ms - minutes * MINUTE_MS, &[(5, 3)]);
        let sent = [order % 4, order / 4 % 3, order / 12, 0].map(|place| events.remove(place));
        for delay_ms in [HOUR_MS, 2 * DAY_MS] {
            let all = statistics(sent.iter().map(|event| (midnight_ms + delay_ms, event))).all;
            assert_eq!(
                (all.visits, all.served, [all.wait.sum_ms, all.service.sum_ms]),
                (1, 1, sums),
                "{sent:?}"
            );
        }
    }
}

/// Each story lists its events as they are sent: the ticket, the first letter of the kind, and the minute.
/// An event with `!` must be refused.
#[test]
fn mishaps_count_the_same_today_and_in_a_backlog() {
    // The figures are the visits, the served ones, the no-shows, and the minutes of waiting and of service.
    let stories = [
        ("GR0 HR1 GC10 GB11 HC30 HB31 HF41", [2, 2, 0, 39, 10]),
        ("GR0 HR1 GC10 HC30 HB31 HF41", [2, 1, 1, 39, 10]),
        ("GR0 GC35 GB36 GF46 GC5 GB6 GF16 GR30", [2, 2, 0, 10, 20]),
        ("GR0 GC35 GB36 GR30 GF46 GC5 GB6 GF16", [2, 2, 0, 10, 20]),
        ("GC1 GB2 GR3 GF12", [1, 1, 0, 0, 10]),
        ("GR3 GC0 GB1 GF2", [1, 1, 0, 0, 0]),
        ("GR14 GC18 GB19 GF24 GF10 GB5 GC4 GR0", [2, 2, 0, 8, 10]),
        ("GF24 GB19 GC18 GR14 GF10 GR0 GC4 GB5", [2, 2, 0, 8, 10]),
        ("GR14 GC18 GB19 GF24 GB11 GF13 GC8 GR0", [2, 2, 0, 12, 7]),
        ("GR14 GF10! GR0 GC4 GB5 GF10 GC18 GB19 GF24", [2, 2, 0, 8, 10]),
        ("GR0 GC4 GB5 GF10 GB11!", [1, 1, 0, 4, 5]),
        ("GR0 GC4 GB5 GF10 GB45 GF50", [2, 2, 0, 4, 10]),
        ("GR0 GC4 GB5 GF10 GF50 GB45 GC44 GR40", [2, 2, 0, 8, 10]),
        ("GR0 GC4 GB5 GF10 GR40 GC38 GB39 GF50", [2, 2, 0, 4, 15]),
    ];
    let start_ms = world().now_ms;
    for (story, expected) in stories {
        let events = Vec::from_iter(story.split(' ').map(|word| {
            let window = "1".to_owned();
            let happened = match &word[1..2] {
                "R" => Kind::Registered {
                    purpose: Purpose::Other,
                    service: String::new(),
                    category: String::new(),
                },
                "C" => Kind::Called { window },
                "B" => Kind::Begun { window },
                _ => Kind::Finished { window },
            };
            // The system's counter has started again, so the ids of two tickets collide.
            let id = if story.contains('H') { &word[1..2] } else { word };
            let at_ms = start_ms + word[2..].trim_end_matches('!').parse::<i64>().unwrap() * MINUTE_MS;
            ExternalEvent { system: "eq".into(), id: id.into(), ticket: word[..1].into(), at_ms, happened }
        }));
        for delay_ms in [HOUR_MS, 2 * DAY_MS] {
            let all = statistics(events.iter().map(|event| (start_ms + delay_ms, event))).all;
            let found = [
                all.visits.into(),
                all.served.into(),
                all.did_not_come.into(),
                all.wait.sum_ms / 60_000,
                all.service.sum_ms / 60_000,
            ];
            assert_eq!(found, expected, "{story}, {delay_ms} ms later");
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 40, ..ProptestConfig::default() })]

    #[test]
    fn late_repeated_and_missing_events_jam_nothing(
        visits in proptest::collection::vec((0_u8..6, 1_i64..12), 2..8),
        delays in proptest::collection::vec(0..90 * MINUTE_MS, 64),
        (outage_ms, lost) in (0..3 * HOUR_MS, any::<prop::sample::Index>()),
    ) {
        let start_ms = world().now_ms;
        let (events, sums) = day(start_ms, &visits);
        let live = || events.iter().map(|event| (event.at_ms, event));
        let expected = statistics(live());
        prop_assert_eq!([expected.all.wait.sum_ms, expected.all.service.sum_ms], sums);
        prop_assert_eq!((expected.all.visits as usize, expected.all.unserved), (visits.len(), 0));
        for length_ms in [HOUR_MS, 3 * DAY_MS] {
            let outage = start_ms + outage_ms..start_ms + outage_ms + length_ms;
            let held = live().map(|(at_ms, event)| (if outage.contains(&at_ms) { outage.end } else { at_ms }, event));
            prop_assert_eq!(&statistics(held), &expected, "an outage of {} ms", length_ms);
        }
        let renamed = Vec::from_iter(events.iter().map(|own| ExternalEvent { id: format!("again-{}", own.id), ..own.clone() }));
        let delayed = || renamed.iter().zip(&delays).map(|(event, delay_ms)| (event.at_ms + delay_ms, event));
        prop_assert_eq!(&statistics(delayed()), &expected, "another order");
        prop_assert_eq!(&statistics(live().chain(delayed())), &expected, "repeats under new ids");
        let found = statistics(live().filter(|(_, event)| *event != lost.get(&events))).all;
        prop_assert_eq!(found.visits, expected.all.visits);
        prop_assert!(found.wait.count + 1 >= expected.all.wait.count && found.service.count + 1 >= expected.all.service.count);
        prop_assert!(!found.wait.buckets.contains_key(&0) && !found.service.buckets.contains_key(&0), "an unknown time counts as none");
    }
}

#[test]
fn a_system_that_registers_visitors_in_a_loop_leaves_half_of_the_numbers() {
    let mut world = world();
    let registered = day(world.now_ms, &[(5, 1)]).0.remove(0);
    let refused = (0..).find_map(|n| {
        let event = ExternalEvent { id: format!("event-{n}"), ticket: format!("N{n}"), ..registered.clone() };
        world.queue(OFFICE, &Command::Outside(event)).err().map(|refusal| (n, refusal.reason.to_string()))
    });
    assert_eq!(refused, Some((500, "DEVICE_TICKETS_LIMIT".to_owned())));
}
