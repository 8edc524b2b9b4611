//! Forecasts whether a queue will exceed the office's target waiting time (the "norm") within the hour.
//!
//! The next hour is simulated many times from the hall's current state: who has been waiting since when,
//! which windows are open, and whom they are serving. Visitors arrive at the rate of the last two hours, or
//! of the last half hour if that shows a statistically significant rush. Service times are sampled from those
//! measured today. Each run draws its own arrival rate, to reflect the uncertainty of the observed count.

use super::{
    EarlyWarning, WarningKind, WarningText,
    statistics::{self, Rng},
};
use okno_domain::{
    directory::Directory,
    queue::{Queue, TicketState, WindowState},
    time::{HOUR_MS, MINUTE_MS, local_date},
};

/// The recent time span over which the arrival rate is measured during a rush. `USUAL_MS` is the span used
/// otherwise.
const RUSH_WINDOW_MS: i64 = 30 * MINUTE_MS;
const USUAL_MS: i64 = 2 * HOUR_MS;
/// The significance level at which the last half hour counts as a rush. A merely busy half hour is usually
/// followed by a normal one.
const RUSH_SIGNIFICANCE: f64 = 1e-3;
const RUNS: usize = 100;
/// A warning requires the waiting time target to be exceeded in at least this many of the `RUNS` simulations.
const BAD_RUNS_MIN: usize = 85;
/// The number of visitors who must wait too long in a run. One visitor stuck behind a long service is not a
/// queue problem.
const VISITORS_MIN: usize = 3;
/// The number of measured service times needed to rely on measurements alone.
const MEASURED_MIN: usize = 8;
/// The range of service times, in minutes, that is assumed until enough have been measured.
const GUESSED_MINUTES: std::ops::RangeInclusive<i64> = 5..=20;
/// The maximum number of waiting visitors, and of arrivals, in one run. A hall with more gets a warning
/// anyway.
const VISITORS_MAX: usize = 300;

/// A staffed service window.
#[derive(Debug, Clone, Default)]
pub struct Window {
    /// The ticket prefixes of the groups that the window serves; empty means all.
    pub groups: Vec<char>,
    /// When the window's current visitor was called; `None` if it is free.
    pub busy_since_ms: Option<i64>,
    /// When the window's break ends; 0 if it is not on a break.
    pub back_ms: i64,
}

#[derive(Debug, Clone, Copy)]
pub struct Visitor {
    pub group: char,
    /// When the visitor's wait starts. For an appointment this may be in the future.
    pub from_ms: i64,
}

/// A snapshot of an office's hall, from which its queue is forecast.
#[derive(Debug, Clone, Default)]
pub struct Hall {
    pub now_ms: i64,
    pub norm_minutes: u32,
    /// When the office stops issuing tickets.
    pub closes_ms: i64,
    pub windows: Vec<Window>,
    /// The waiting visitors, in calling order.
    pub waiting: Vec<Visitor>,
    /// All of today's tickets, with the times at which they were issued.
    pub came: Vec<Visitor>,
    /// The durations of today's finished services, from the call to the end.
    pub services_ms: Vec<i64>,
}

impl Hall {
    /// Builds the snapshot from an office's queue, which must be loaded with at least `Share::Hall`. A queue
    /// from another day gives an empty hall.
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
                Some(WindowState::Open) => 0,
                Some(WindowState::Break { until_ms }) => until_ms,
                Some(WindowState::Closed) | None => continue,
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

    /// Returns the past arrivals on which future ones are modelled, and the time span that they cover.
    fn arrivals(&self) -> (Vec<Visitor>, i64) {
        let first_ms = self.came.iter().map(|one| one.from_ms).min().unwrap_or(self.now_ms);
        let span_ms = (self.now_ms - first_ms + 1).min(USUAL_MS);
        let (recent, all) = (self.since(RUSH_WINDOW_MS), self.since(span_ms));
        let rush = || {
            statistics::rate_p_value(
                recent.len() as u64,
                RUSH_WINDOW_MS as f64,
                (all.len() - recent.len()) as u64,
                (span_ms - RUSH_WINDOW_MS) as f64,
            ) < RUSH_SIGNIFICANCE
        };
        if span_ms <= RUSH_WINDOW_MS || rush() { (recent, RUSH_WINDOW_MS) } else { (all, span_ms) }
    }

    /// Runs one simulation of the next hour. Returns the sorted times at which a visitor's wait exceeds the
    /// target. `services_ms` must be sorted.
    fn simulate(&self, (recent, span_ms): (&[Visitor], i64), services_ms: &[i64], rng: &mut Rng) -> Vec<i64> {
        let (now_ms, end_ms) = (self.now_ms, self.now_ms + HOUR_MS);
        let mut visitors: Vec<Visitor> = self.waiting.iter().take(VISITORS_MAX).copied().collect();
        // Draw the arrival rate from a gamma distribution, as a sum of exponential intervals. That is the
        // uncertainty of a rate estimated from a count.
        let pace: f64 = recent.iter().map(|_| rng.exponential(1.0)).sum();
        let mut at_ms = now_ms;
        for _ in 0..VISITORS_MAX {
            let Some(like) = rng.pick(recent) else { break };
            at_ms = at_ms.saturating_add(rng.exponential(span_ms as f64 / pace) as i64);
            if at_ms > self.closes_ms.min(end_ms) {
                break;
            }
            visitors.push(Visitor { group: like.group, from_ms: at_ms });
        }
        let mut free = |window: &Window| {
            let done_ms = window.busy_since_ms.map_or(now_ms, |since_ms| {
                let longer =
                    &services_ms[services_ms.partition_point(|took_ms| since_ms + took_ms <= now_ms)..];
                // If the service has already lasted longer than any measured one, treat it as starting now.
                let rest = rng.pick(longer).map(|took_ms| since_ms + took_ms);
                rest.unwrap_or_else(|| now_ms + rng.pick(services_ms).unwrap_or(&0))
            });
            done_ms.max(window.back_ms)
        };
        let mut windows: Vec<(i64, &Window)> =
            self.windows.iter().map(|window| (free(window), window)).collect();
        let mut passed = Vec::new();
        for visitor in visitors {
            let serving = windows
                .iter_mut()
                .filter(|(_, window)| window.groups.is_empty() || window.groups.contains(&visitor.group));
            let called_ms = serving.min_by_key(|(free_ms, _)| *free_ms).map_or(i64::MAX, |(free_ms, _)| {
                let called_ms = visitor.from_ms.max(*free_ms);
                *free_ms = called_ms + rng.pick(services_ms).unwrap_or(&0);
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

    /// Returns a warning, or `None` if nobody is waiting or the target will probably be met for the next
    /// hour.
    pub fn warning(&self) -> Option<EarlyWarning> {
        let now_ms = self.now_ms;
        let longest_ms = self.waiting.iter().map(|visitor| now_ms - visitor.from_ms).max()?;
        // Do not warn about early arrivals before the first window opens.
        if self.windows.is_empty() && self.services_ms.is_empty() && longest_ms < self.norm_ms() / 2 {
            return None;
        }
        let (recent, span_ms) = self.arrivals();
        let measured = self.services_ms.len() >= MEASURED_MIN;
        let mut services_ms = self.services_ms.clone();
        if !measured {
            services_ms.extend(GUESSED_MINUTES.map(|minutes| minutes * MINUTE_MS));
        }
        services_ms.sort_unstable();
        let mut rng = Rng(self.came.len() as u64);
        let runs = (0..RUNS).map(|_| self.simulate((&recent, span_ms), &services_ms, &mut rng));
        let bad: Vec<Vec<i64>> = runs.filter(|passed| passed.len() >= VISITORS_MIN).collect();
        if bad.len() < BAD_RUNS_MIN {
            return None;
        }
        let mut first_ms: Vec<i64> = bad.iter().map(|passed| passed[0]).collect();
        first_ms.sort_unstable();
        let within = (first_ms[first_ms.len() / 2] - now_ms).max(0) / (5 * MINUTE_MS) * 5 + 5;

        let norm = self.norm_minutes;
        let title = if longest_ms > self.norm_ms() {
            WarningText::new(
                format!("Очередь превысила норму в {norm} мин"),
                format!("The queue has passed the norm of {norm} min"),
            )
        } else {
            WarningText::new(
                format!("Очередь превысит норму в {norm} мин примерно через {within} мин"),
                format!("The queue will pass the norm of {norm} min in about {within} min"),
            )
        };
        let service_ms = (services_ms.iter().sum::<i64>() / services_ms.len() as i64).max(1_000);
        let (waiting, came, windows) =
            (self.waiting.len(), self.since(RUSH_WINDOW_MS).len(), self.windows.len());
        let (longest, service) = (longest_ms.max(0) / MINUTE_MS, (service_ms + MINUTE_MS / 2) / MINUTE_MS);
        let can = (windows as i64 * RUSH_WINDOW_MS + service_ms / 2) / service_ms;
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
        let people = okno_text::counted(waiting as u64, ["человек", "человека", "человек"]);
        let evidence = WarningText::new(
            format!(
                "В очереди {people}, самое долгое ожидание — {longest} мин. За полчаса взято талонов: {came}, а {ru}. \
                 Если ничего не изменить, в ближайший час ожидание, скорее всего, превысит норму."
            ),
            format!(
                "{waiting} wait, the longest for {longest} min. {came} took tickets in half an hour; {en}. \
                 If nothing changes, waits will most likely exceed the norm within an hour."
            ),
        );
        Some(EarlyWarning::new(WarningKind::Queue, "", title, evidence))
    }
}
