//! A queue that will pass the norm within the hour.
//!
//! The hour is played many times from the hall as it is: who waits since when, which windows work and whom they serve. Visitors
//! come as in the last two hours, or as in the last half hour if that is a rush which chance does not explain; services take as long
//! as those measured. The pace of arrivals is drawn anew for each play, as uncertain as its count leaves it.

use super::{
    Kind, Sign, Words,
    chance::{self, Dice},
    counted,
};
use okno_domain::{
    directory::Directory,
    queue::{DeskState, Queue, TicketState},
    time::{HOUR_MS, MINUTE_MS, local_date},
};

/// Arrivals of so long a time tell the pace of a rush, and the usual one.
const PACE_MS: i64 = 30 * MINUTE_MS;
const USUAL_MS: i64 = 2 * HOUR_MS;
/// A half hour that is less likely than this is a rush. One that is merely busy is mostly followed by a usual one.
const RUSH_CHANCE: f64 = 1e-3;
const PLAYS: usize = 100;
/// In so many of the plays the trouble must come.
const SURE: usize = 85;
/// So many must wait too long: one visitor behind a long service is no queue.
const VISITORS_LEAST: usize = 3;
/// Services that must have been measured before they are believed.
const MEASURED_LEAST: usize = 8;
/// Until then a service is taken to last between these minutes.
const GUESSED_MINUTES: std::ops::RangeInclusive<i64> = 5..=20;
/// Visitors of one play, waiting and to come, each: a hall with more has its sign anyway.
const VISITORS_MAX: usize = 300;

/// A window at which somebody works.
#[derive(Debug, Clone, Default)]
pub struct Window {
    /// Letters of the groups that it serves; empty: all.
    pub groups: Vec<char>,
    /// Since when it has its visitor.
    pub busy_since_ms: Option<i64>,
    /// The end of its break; 0: it has none.
    pub back_ms: i64,
}

#[derive(Debug, Clone, Copy)]
pub struct Visitor {
    pub group: char,
    /// Since when the wait counts; for an appointment it may lie ahead.
    pub from_ms: i64,
}

/// An office's hall at a moment.
#[derive(Debug, Clone, Default)]
pub struct Hall {
    pub now_ms: i64,
    pub norm_minutes: u32,
    /// When the last ticket is given.
    pub closes_ms: i64,
    pub windows: Vec<Window>,
    /// In the order in which they are called.
    pub waiting: Vec<Visitor>,
    /// Today's tickets, with the moments at which they were taken.
    pub came: Vec<Visitor>,
    /// Today's services, from the call to the end.
    pub services_ms: Vec<i64>,
}

impl Hall {
    /// `queue` is loaded with `Share::Hall` at least. A queue of another day is an empty hall.
    pub fn of(queue: &Queue, directory: &Directory, now_ms: i64, closes_ms: i64) -> Self {
        let office = queue.office();
        let today = local_date(now_ms, directory.office(office).map_or(0, |known| known.utc_offset_minutes));
        let norm_minutes = directory.queue_settings(office).norm_minutes.into();
        let mut hall = Self { now_ms, norm_minutes, closes_ms, ..Self::default() };
        if queue.day() != Some(today) {
            return hall;
        }
        for ticket in queue.tickets() {
            hall.came.push(Visitor { group: ticket.group, from_ms: ticket.taken_ms });
            if let TicketState::Finished { called_ms, finished_ms, .. } = ticket.state {
                hall.services_ms.push(finished_ms - called_ms);
            }
        }
        let waiting = queue.in_order().into_iter();
        hall.waiting =
            waiting.map(|ticket| Visitor { group: ticket.group, from_ms: ticket.wait_from_ms }).collect();
        for window in directory.windows(office) {
            let desk =
                queue.desk(&window.number).filter(|desk| desk.day == today && desk.unattended.is_none());
            let back_ms = match desk.map(|desk| desk.state) {
                Some(DeskState::Open) => 0,
                Some(DeskState::Break { until_ms }) => until_ms,
                Some(DeskState::Closed) | None => continue,
            };
            let busy_since_ms = queue.at_window(&window.number).and_then(|ticket| match ticket.state {
                TicketState::Called { called_ms, .. } | TicketState::InService { called_ms, .. } => {
                    Some(called_ms)
                }
                _ => None,
            });
            let groups = window.ticket_groups.iter().filter_map(|letter| letter.chars().next()).collect();
            hall.windows.push(Window { groups, busy_since_ms, back_ms });
        }
        hall
    }

    fn norm_ms(&self) -> i64 {
        i64::from(self.norm_minutes) * MINUTE_MS
    }

    fn since(&self, span_ms: i64) -> Vec<Visitor> {
        self.came.iter().filter(|one| one.from_ms > self.now_ms - span_ms).copied().collect()
    }

    /// The visitors like whom others will come, and the time in which they came.
    fn arrivals(&self) -> (Vec<Visitor>, i64) {
        let first_ms = self.came.iter().map(|one| one.from_ms).min().unwrap_or(self.now_ms);
        let span_ms = (self.now_ms - first_ms + 1).min(USUAL_MS);
        let (lately, all) = (self.since(PACE_MS), self.since(span_ms));
        let rush = || {
            chance::of_pace(
                lately.len() as u64,
                PACE_MS as f64,
                (all.len() - lately.len()) as u64,
                (span_ms - PACE_MS) as f64,
            ) < RUSH_CHANCE
        };
        if span_ms <= PACE_MS || rush() { (lately, PACE_MS) } else { (all, span_ms) }
    }

    /// One play: the moments within the hour at which somebody's wait passes the norm, in order. `services_ms` is sorted.
    fn play(&self, (lately, span_ms): (&[Visitor], i64), services_ms: &[i64], dice: &mut Dice) -> Vec<i64> {
        let (now_ms, end_ms) = (self.now_ms, self.now_ms + HOUR_MS);
        let mut line: Vec<Visitor> = self.waiting.iter().take(VISITORS_MAX).copied().collect();
        // A sum of so many gaps has the gamma distribution, which is what a count says of a pace.
        let pace: f64 = lately.iter().map(|_| dice.gap(1.0)).sum();
        let mut at_ms = now_ms;
        for _ in 0..VISITORS_MAX {
            let Some(like) = dice.pick(lately) else { break };
            at_ms = at_ms.saturating_add(dice.gap(span_ms as f64 / pace) as i64);
            if at_ms > self.closes_ms.min(end_ms) {
                break;
            }
            line.push(Visitor { group: like.group, from_ms: at_ms });
        }
        let mut free = |window: &Window| {
            let done_ms = window.busy_since_ms.map_or(now_ms, |since_ms| {
                let longer =
                    &services_ms[services_ms.partition_point(|took_ms| since_ms + took_ms <= now_ms)..];
                // A service that is longer than any so far goes on as if it began now.
                let rest = dice.pick(longer).map(|took_ms| since_ms + took_ms);
                rest.unwrap_or_else(|| now_ms + dice.pick(services_ms).unwrap_or(&0))
            });
            done_ms.max(window.back_ms)
        };
        let mut windows: Vec<(i64, &Window)> =
            self.windows.iter().map(|window| (free(window), window)).collect();
        let mut passed = Vec::new();
        for visitor in line {
            let serving = windows
                .iter_mut()
                .filter(|(_, window)| window.groups.is_empty() || window.groups.contains(&visitor.group));
            let called_ms = serving.min_by_key(|(free_ms, _)| *free_ms).map_or(i64::MAX, |(free_ms, _)| {
                let called_ms = visitor.from_ms.max(*free_ms);
                *free_ms = called_ms + dice.pick(services_ms).unwrap_or(&0);
                called_ms
            });
            let due_ms = visitor.from_ms + self.norm_ms();
            if called_ms > due_ms && due_ms <= end_ms {
                passed.push(due_ms);
            }
        }
        passed.sort_unstable();
        passed
    }

    /// `None`: nobody waits, or the hour will probably go well.
    pub fn sign(&self) -> Option<Sign> {
        let now_ms = self.now_ms;
        let longest_ms = self.waiting.iter().map(|visitor| now_ms - visitor.from_ms).max()?;
        // Before the first window opens, people who came early are no trouble yet.
        if self.windows.is_empty() && self.services_ms.is_empty() && longest_ms < self.norm_ms() / 2 {
            return None;
        }
        let (lately, span_ms) = self.arrivals();
        let measured = self.services_ms.len() >= MEASURED_LEAST;
        let mut services_ms = self.services_ms.clone();
        if !measured {
            services_ms.extend(GUESSED_MINUTES.map(|minutes| minutes * MINUTE_MS));
        }
        services_ms.sort_unstable();
        let mut dice = Dice(self.came.len() as u64);
        let plays = (0..PLAYS).map(|_| self.play((&lately, span_ms), &services_ms, &mut dice));
        let bad: Vec<Vec<i64>> = plays.filter(|passed| passed.len() >= VISITORS_LEAST).collect();
        if bad.len() < SURE {
            return None;
        }
        let mut first_ms: Vec<i64> = bad.iter().map(|passed| passed[0]).collect();
        first_ms.sort_unstable();
        let within = (first_ms[first_ms.len() / 2] - now_ms).max(0) / (5 * MINUTE_MS) * 5 + 5;

        let (norm, sure) = (self.norm_minutes, bad.len());
        let title = if longest_ms > self.norm_ms() {
            Words::new(
                format!("Очередь превысила норму в {norm} мин"),
                format!("The queue has passed the norm of {norm} min"),
            )
        } else {
            Words::new(
                format!("Очередь превысит норму в {norm} мин примерно через {within} мин"),
                format!("The queue will pass the norm of {norm} min in about {within} min"),
            )
        };
        let service_ms = (services_ms.iter().sum::<i64>() / services_ms.len() as i64).max(1_000);
        let (waiting, came, windows) = (self.waiting.len(), self.since(PACE_MS).len(), self.windows.len());
        let (longest, service) = (longest_ms.max(0) / MINUTE_MS, (service_ms + MINUTE_MS / 2) / MINUTE_MS);
        let can = (windows as i64 * PACE_MS + service_ms / 2) / service_ms;
        let (ru, en) = if measured {
            ("сегодня в среднем", "today's average")
        } else {
            ("пока по оценке", "a guess so far")
        };
        let (ru, en) = match windows {
            0 => ("ни одно окно не работает".to_owned(), "no window is at work".to_owned()),
            _ => (
                format!(
                    "принять за это время можно около {can} (работает окон: {windows}, приём {ru} {service} мин)"
                ),
                format!(
                    "about {can} can be served in that time (windows at work: {windows}; {service} min a service, {en})"
                ),
            ),
        };
        let people = counted(waiting as u64, ["человек", "человека", "человек"]);
        let grounds = Words::new(
            format!(
                "В очереди {people}, самое долгое ожидание — {longest} мин. За полчаса взято талонов: {came}, а {ru}. \
                 Норма нарушена в {sure} из {PLAYS} расчётов ближайшего часа."
            ),
            format!(
                "{waiting} wait, the longest for {longest} min. {came} took tickets in half an hour; {en}. \
                 The norm is passed in {sure} of {PLAYS} plays of the next hour."
            ),
        );
        Some(Sign::new(Kind::Queue, "", title, grounds))
    }
}
