//! Plays one day in both centres. An agenda orders its events by time, and the real queues decide who is called next.

use super::{
    cases::{Cases, Reception},
    complaints::Complaints,
    days::{self, Day, hour_ms},
    examples,
    plans::{self, Demand, Plan},
    post,
    stage::{Stage, employee, principal},
};
use crate::{
    fixtures::{self, BUSY_OFFICE, STORY_OFFICE},
    residents::Resident,
};
use anyhow::{Context, Result, bail};
use okno_domain::{
    entity::Principal,
    queue::{About, BookingRef, Command, Purpose, Queue, Reply, TicketRef, VisitOutcome},
    time::{HOUR_MS, MINUTE_MS},
};
use rand::{Rng, seq::SliceRandom};
use std::collections::BTreeMap;

/// How many visitors come in each hour from midnight, in proportion. Late morning and the time after work are the peaks.
const ARRIVALS_BY_HOUR: [u32; 24] =
    [3, 3, 3, 3, 3, 3, 3, 3, 2, 5, 11, 10, 5, 2, 3, 3, 5, 10, 6, 3, 3, 3, 3, 3];
/// The same for each day from Monday, in per cent.
const ARRIVALS_BY_WEEKDAY: [u32; 7] = [125, 115, 100, 95, 80, 90, 90];
/// The number of the first visitor who books. Applicants have lower ones.
const FIRST_BOOKER: u32 = 600_000;
/// The last visitors come so long before the day's end.
const LAST_ARRIVAL_MS: i64 = 25 * MINUTE_MS;

struct Centre {
    office: &'static str,
    kiosk: &'static str,
    /// Each clerk's id and window. One of them does the paperwork each day, and keeps their window closed.
    clerks: Vec<(String, String)>,
    /// The numbers of visitors who come without a booking on an average day, to apply and to ask.
    applying: u32,
    asking: u32,
    /// The places in `clerks` of the open windows that have no visitor.
    free: Vec<usize>,
    /// What each waiting visitor has come for, by the number of their ticket.
    waiting: BTreeMap<String, Errand>,
}

enum Errand {
    Apply(Plan),
    Collect(usize),
    Ask(Demand),
}

enum Event {
    Arrives(Errand, Option<BookingRef>),
    Served { window: usize, ticket: TicketRef, errand: Errand },
    Order(Plan),
}

pub struct Centres {
    pub cases: Cases,
    pub visitors: usize,
    centres: [Centre; 2],
    complaints: Complaints,
    /// The events to come, by their time and their order of planning, each with its centre's place in `centres`.
    agenda: BTreeMap<(i64, u32), (usize, Event)>,
    planned: u32,
}

impl Centre {
    fn new(
        office: &'static str,
        kiosk: &'static str,
        clerks: Vec<(String, String)>,
        (applying, asking): (u32, u32),
    ) -> Self {
        Self { office, kiosk, clerks, applying, asking, free: Vec::new(), waiting: BTreeMap::new() }
    }

    fn clerk(&self, window: usize) -> Principal {
        employee(&self.clerks[window].0)
    }

    /// Gives the queue a command as the clerk of a window, whose number the command gets.
    fn at_window(
        &self,
        stage: &mut Stage,
        window: usize,
        command: impl FnOnce(String) -> Command,
    ) -> Result<Reply> {
        stage.give::<Queue>(&self.clerk(window), self.office, command(self.clerks[window].1.clone()))
    }
}

impl Centres {
    pub fn new(cases: Cases) -> Self {
        let colleagues = fixtures::COLLEAGUES.map(|own| (own.id, own.window));
        let story = [(fixtures::STORY_OFFICER, "1")].into_iter().chain(colleagues);
        let story = story.map(|(id, window)| (id.to_owned(), window.to_owned()));
        let busy = (0..fixtures::VETERANS).map(|n| (fixtures::writer_officer(n), (n + 1).to_string()));
        let centres = [
            Centre::new(STORY_OFFICE, fixtures::STORY_KIOSK, story.collect(), (4, 10)),
            Centre::new(BUSY_OFFICE, fixtures::BUSY_KIOSK, busy.collect(), (2, 3)),
        ];
        Self {
            cases,
            visitors: 0,
            centres,
            complaints: Complaints::default(),
            agenda: BTreeMap::new(),
            planned: 0,
        }
    }

    pub fn play(&mut self, stage: &mut Stage, day: &Day) -> Result<()> {
        stage.limit_ms = day.closes_ms;
        stage.wait_until(day.opens_ms)?;
        for centre in &mut self.centres {
            let at_paperwork = usize::from(day.date.day_of_year().unsigned_abs()) % centre.clerks.len();
            centre.free = (0..centre.clerks.len()).filter(|window| *window != at_paperwork).collect();
            for window in &centre.free {
                centre.at_window(stage, *window, |window| Command::OpenWindow { window })?;
            }
        }
        if let Some(rounds_left) = day.rounds_left {
            self.do_round(stage, day, rounds_left)?;
        }
        self.plan_walk_ins(stage, day);

        // Only bookings for later stay on the agenda.
        while let Some(next) = self.agenda.first_entry().filter(|next| next.key().0 <= day.closes_ms) {
            let ((at_ms, _), (centre, event)) = next.remove_entry();
            stage.wait_until(at_ms)?;
            self.handle(stage, centre, event)?;
            self.call_visitors(stage, centre)?;
            post::deliver(stage)?;
        }

        stage.wait_until(day.closes_ms)?;
        post::deliver(stage)?;
        for centre in &self.centres {
            for window in &centre.free {
                centre.at_window(stage, *window, |window| Command::CloseWindow { window })?;
            }
        }
        Ok(())
    }

    /// Does what happens only on a working day: the work on cases and complaints, bookings and orders.
    fn do_round(&mut self, stage: &mut Stage, day: &Day, rounds_left: usize) -> Result<()> {
        for (office, case) in self.cases.round(stage)? {
            let centre = self.centres.iter().position(|centre| centre.office == office).unwrap_or_default();
            self.expect(stage, day, centre, Errand::Collect(case))?;
        }
        self.complaints.round(stage, rounds_left)?;
        for plan in examples::visitors(rounds_left) {
            self.expect(stage, day, 0, Errand::Apply(plan))?;
        }
        let order = if day.is_today() { examples::order() } else { plans::ordered(&mut stage.random) };
        self.plan(arrival_ms(stage, day), 0, Event::Order(order));

        let next = days::next_working(&stage.world().catalogue, day.date)?;
        let mut slots = Vec::from_iter(
            [9, 14].map(|hour| hour_ms(next, hour) + stage.random.gen_range(0..4) * HOUR_MS / 4),
        );
        if day.is_today() {
            let after_next = days::next_working(&stage.world().catalogue, next)?;
            let later = [2, 3].map(|hours| (day.closes_ms / HOUR_MS + hours) * HOUR_MS);
            slots.extend(later.into_iter().filter(|slot_ms| *slot_ms < hour_ms(day.date, 23)));
            slots.extend([11, 12, 17].map(|hour| hour_ms(after_next, hour)));
        }
        // The January holidays may put the next working day beyond the horizon of bookings.
        let horizon = stage.world().directory.queue_settings(STORY_OFFICE).booking.horizon_days;
        slots.retain(|slot_ms| *slot_ms < hour_ms(day.date, 0) + i64::from(horizon) * 24 * HOUR_MS);
        slots.into_iter().try_for_each(|slot_ms| self.book(stage, slot_ms))
    }

    /// Books a visit by telephone.
    fn book(&mut self, stage: &mut Stage, slot_ms: i64) -> Result<()> {
        let (demand, visitor) =
            (plans::any_demand(&mut stage.random), Resident::new(FIRST_BOOKER + self.planned));
        let book = Command::Book {
            purpose: Purpose::Apply,
            service: demand.service.into(),
            category: String::new(),
            slot_ms,
            reference: format!("{}, {}", visitor.name, visitor.phone()),
        };
        let Reply::Booking(booked) =
            stage.give::<Queue>(&employee(fixtures::CALL_OPERATOR), STORY_OFFICE, book)?
        else {
            bail!("the queue has booked nothing");
        };
        let errand = Errand::Apply(plans::ordinary(demand, &mut stage.random));
        let early_ms = stage.random.gen_range(1..10) * MINUTE_MS;
        self.plan(slot_ms - early_ms, 0, Event::Arrives(errand, Some(booked.booking.clone())));
        Ok(())
    }

    fn plan_walk_ins(&mut self, stage: &mut Stage, day: &Day) {
        /// The length of the day for which a centre's numbers hold.
        const FULL_DAY_MS: f64 = 11.0 * HOUR_MS as f64;
        let weekday = usize::from(day.date.weekday().to_monday_zero_offset().unsigned_abs());
        let length = ((day.closes_ms - day.opens_ms) as f64 / FULL_DAY_MS).min(1.0);
        let share = length * f64::from(ARRIVALS_BY_WEEKDAY[weekday]) / 100.0;
        for centre in 0..self.centres.len() {
            let Centre { applying, asking, .. } = self.centres[centre];
            let [applying, asking] = [applying, asking]
                .map(|usual| (f64::from(usual) * share * stage.random.gen_range(0.75..1.25)).round() as u32);
            for visitor in 0..applying + asking {
                let demand = plans::any_demand(&mut stage.random);
                let errand = match visitor < applying {
                    true => Errand::Apply(plans::ordinary(demand, &mut stage.random)),
                    false => Errand::Ask(demand),
                };
                self.plan_arrival(stage, day, centre, errand);
            }
        }
    }

    /// Has a visitor come whom a plan needs. Today may be minutes old, and the queue would then see a rush, so today such
    /// visitors are served without tickets.
    fn expect(&mut self, stage: &mut Stage, day: &Day, centre: usize, errand: Errand) -> Result<()> {
        if day.is_today() {
            return self.serve(stage, centre, 0, None, errand);
        }
        self.plan_arrival(stage, day, centre, errand);
        Ok(())
    }

    fn plan_arrival(&mut self, stage: &mut Stage, day: &Day, centre: usize, errand: Errand) {
        self.plan(arrival_ms(stage, day), centre, Event::Arrives(errand, None));
    }

    fn plan(&mut self, at_ms: i64, centre: usize, event: Event) {
        self.planned += 1;
        self.agenda.insert((at_ms, self.planned), (centre, event));
    }

    fn handle(&mut self, stage: &mut Stage, at: usize, event: Event) -> Result<()> {
        let centre = &mut self.centres[at];
        let office = centre.office;
        match event {
            Event::Arrives(errand, booking) => {
                let (purpose, service) = match &errand {
                    Errand::Apply(plan) => (Purpose::Apply, plan.demand.service),
                    Errand::Collect(_) => (Purpose::CollectResult, ""),
                    Errand::Ask(_) => (Purpose::Other, ""),
                };
                let take = Command::TakeTicket { purpose, service: service.into(), category: String::new() };
                let command = booking.map_or(take, |booking| Command::CheckIn { booking });
                let given = stage.give::<Queue>(&principal("kiosk", centre.kiosk), office, command)?;
                centre
                    .waiting
                    .insert(given.ticket().context("no ticket was given")?.ticket.number.clone(), errand);
                self.visitors += 1;
            }
            Event::Served { window, ticket, errand } => {
                self.serve(stage, at, window, Some(ticket.clone()), errand)?;
                let centre = &mut self.centres[at];
                centre.at_window(stage, window, |window| Command::Finish {
                    ticket,
                    window,
                    outcome: VisitOutcome::Served,
                })?;
                centre.free.push(window);
            }
            Event::Order(plan) => {
                self.cases.open(
                    stage,
                    plan,
                    Reception { office, clerk: centre.clerk(0), is_from_portal: true, ticket: None },
                )?;
            }
        }
        Ok(())
    }

    /// Does what a visitor has come for.
    fn serve(
        &mut self,
        stage: &mut Stage,
        at: usize,
        window: usize,
        ticket: Option<TicketRef>,
        errand: Errand,
    ) -> Result<()> {
        let centre = &self.centres[at];
        let (office, clerk) = (centre.office, centre.clerk(window));
        match errand {
            Errand::Apply(plan) => {
                self.cases.open(stage, plan, Reception { office, clerk, is_from_portal: false, ticket })
            }
            Errand::Collect(case) => self.cases.hand_out(stage, case, &clerk),
            Errand::Ask(demand) => {
                let (service, note, about) = (demand.service.into(), String::new(), About::default());
                centre
                    .at_window(stage, window, |window| Command::Consult {
                        window,
                        ticket,
                        service,
                        note,
                        about,
                    })
                    .map(drop)
            }
        }
    }

    /// Lets each free window call a visitor, the one that has been free longest first.
    fn call_visitors(&mut self, stage: &mut Stage, at: usize) -> Result<()> {
        while !self.centres[at].waiting.is_empty() && !self.centres[at].free.is_empty() {
            let centre = &mut self.centres[at];
            let window = centre.free.remove(0);
            // The visitor finds a seat, and the clerk puts the last papers away.
            let pause_ms = stage.random.gen_range(30_000..210_000);
            stage.wait(pause_ms)?;
            let called = centre.at_window(stage, window, |window| Command::CallNext { window })?;
            let ticket = called.ticket().context("nobody was called")?.ticket.clone();
            centre.at_window(stage, window, |window| Command::Begin { ticket: ticket.clone(), window })?;
            let errand = centre.waiting.remove(&ticket.number).context("an unknown visitor was called")?;
            let minutes = match errand {
                Errand::Apply(_) => 12..24,
                Errand::Collect(_) => 4..8,
                Errand::Ask(_) => 4..12,
            };
            let ends_ms = stage.now_ms() + stage.random.gen_range(minutes) * MINUTE_MS;
            // A visit that has begun ends today.
            self.plan(ends_ms.min(stage.limit_ms), at, Event::Served { window, ticket, errand });
        }
        Ok(())
    }
}

/// Returns a random moment of the day, which is likelier in a busy hour.
fn arrival_ms(stage: &mut Stage, day: &Day) -> i64 {
    let last_ms = (day.closes_ms - LAST_ARRIVAL_MS).max(day.opens_ms);
    let minutes = Vec::from_iter((day.opens_ms..=last_ms).step_by(MINUTE_MS as usize));
    let midnight_ms = hour_ms(day.date, 0);
    let weight = |at_ms: &i64| ARRIVALS_BY_HOUR[((at_ms - midnight_ms) / HOUR_MS) as usize];
    *minutes.choose_weighted(&mut stage.random, weight).unwrap_or(&day.opens_ms)
}
