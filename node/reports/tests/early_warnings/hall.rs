//! Simulates one day in a hall with six windows, minute by minute.
//!
//! About 160 visitors arrive, most before noon and after work. A service takes about 11 minutes, and some
//! take forty. Each window has a lunch break, and the load varies by a tenth between days. The office's head
//! checks the early warnings every minute.

use super::{
    centre::{Centre, HOURS, OFFICE, OFFICERS, OFFSET_MINUTES},
    random::Distributions,
};
use jiff::civil::date;
use okno_domain::{
    entity::Entity,
    queue::{Command, Purpose, Queue, TicketRef, VisitOutcome},
    time::{MINUTE_MS, local_hour_ms},
};
use okno_reports::early_warnings::{EarlyWarning, statistics::Rng};

/// The expected number of visitors in each hour from opening.
const ARRIVALS: [f64; 9] = [16.0, 20.0, 21.0, 16.0, 14.0, 16.0, 18.0, 20.0, 17.0];
const NORM_MINUTES: i64 = 15;
/// The start of the lunch breaks, in minutes from opening.
const LUNCH_FROM: i64 = 180;
const LUNCH: u16 = 30;
pub const INCIDENT_AT: i64 = 370;

#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Incident {
    None,
    /// Three times as many visitors arrive.
    Rush,
    /// Four of the six windows close.
    WindowsClose,
}

/// The outcome of a simulated day. Times are in minutes from opening.
#[derive(Debug, Default)]
pub struct Day {
    pub warning: Option<(i64, EarlyWarning)>,
    /// The times at which a visitor's wait exceeded the target.
    pub passed: Vec<i64>,
}

pub fn simulate(centre: &mut Centre, seed: u64, incident: Incident) -> Day {
    let mut rng = Rng(seed);
    let opens_ms = local_hour_ms(date(2026, 10, 14), HOURS.0, OFFSET_MINUTES);
    let busy = rng.log_normal(1.0, 0.1);
    let mut day = Day::default();
    // Each window's current visitor, and the minute until which the window is busy.
    let mut windows: [(Option<TicketRef>, i64); OFFICERS.len()] = Default::default();
    let mut had_lunch = [false; OFFICERS.len()];
    (centre.queue, centre.env.now_ms) = (Queue::empty(OFFICE), opens_ms);
    for officer in 0..OFFICERS.len() {
        centre.in_hall(officer, |window| Command::OpenWindow { window });
    }
    for minute in 0..60 * ARRIVALS.len() as i64 {
        centre.env.now_ms = opens_ms + minute * MINUTE_MS;
        let hit = |kind| incident == kind && minute >= INCIDENT_AT;
        let pace = ARRIVALS[minute as usize / 60] / 60.0 * busy * if hit(Incident::Rush) { 3.0 } else { 1.0 };
        let mut within = rng.exponential(1.0 / pace);
        while within < 1.0 {
            centre.in_hall(0, |_| Command::TakeTicket {
                purpose: Purpose::Other,
                service: String::new(),
                category: String::new(),
            });
            within += rng.exponential(1.0 / pace);
        }
        for (officer, (held, until)) in
            windows.iter_mut().enumerate().filter(|(_, (_, until))| *until <= minute)
        {
            if let Some(ticket) = held.take() {
                centre.in_hall(officer, |window| Command::Finish {
                    ticket,
                    window,
                    outcome: VisitOutcome::Served,
                });
            }
            if hit(Incident::WindowsClose) && officer >= 2 {
                centre.in_hall(officer, |window| Command::CloseWindow { window });
                *until = i64::MAX;
            } else if !had_lunch[officer] && minute >= LUNCH_FROM + 25 * officer as i64 {
                centre.in_hall(officer, |window| Command::StartBreak { window, minutes: LUNCH });
                (had_lunch[officer], *until) = (true, minute + i64::from(LUNCH));
            } else if centre.queue.waiting_count() > 0 {
                let ticket = centre
                    .in_hall(officer, |window| Command::CallNext { window })
                    .ticket()
                    .unwrap()
                    .ticket
                    .clone();
                centre.in_hall(officer, |window| Command::Begin { ticket: ticket.clone(), window });
                (*held, *until) = (Some(ticket), minute + rng.log_normal(9.5, 0.55).round().max(1.0) as i64);
            }
        }
        if centre.queue.waiting_count() == 0 {
            continue;
        }
        let hall = centre.hall();
        let passing =
            hall.waiting.iter().filter(|visitor| hall.now_ms - visitor.from_ms == NORM_MINUTES * MINUTE_MS);
        day.passed.extend(passing.map(|_| minute));
        if day.warning.is_none() && (incident == Incident::None || minute >= INCIDENT_AT) {
            day.warning = hall.warning().map(|warning| (minute, warning));
        }
    }
    day
}
