//! All clients of a run. There are always officers, whose histories are checked for linearizability. Some
//! runs add a hall, channels with connectors, and officers who compete for the visitors of one office.

use super::{Population, deliveries::Deliveries, exchange::Exchange, hall::Hall};
use crate::port::{Action, Clients, Event, NodeId};
use okno_checks::random::Random;

/// The numbers of the seed's independent random streams: `DRAW` decides which clients a run has, and each of
/// the others drives one group. They are far from the officers' streams, which start at 0.
const DRAW: u64 = 1 << 40;
const HALL: u64 = 2 << 40;
const EXCHANGE: u64 = 3 << 40;
const DESKS: u64 = 4 << 40;
const DELIVERIES: u64 = 5 << 40;
/// The percentage of runs with a hall. `EXCHANGE_PERCENT` is the percentage with channels.
const HALL_PERCENT: u64 = 30;
const EXCHANGE_PERCENT: u64 = 30;
/// The percentage of runs with officers who compete for visitors.
const DESKS_PERCENT: u64 = 25;
/// The percentage of the runs with none of those groups in which paper moves between offices.
const DELIVERIES_PERCENT: u64 = 50;

pub struct AllClients {
    pub officers: Population,
    pub hall: Option<Hall>,
    pub exchange: Option<Exchange>,
    pub desks: Option<Population>,
    pub deliveries: Option<Deliveries>,
}

impl AllClients {
    /// Adds further clients to the officers. The choice depends only on the seed and does not affect the
    /// officers.
    pub fn draw(seed: u64, nodes: &[NodeId], officers: Population) -> Self {
        let mut random = Random::new(seed, DRAW);
        let (hall, exchange) = (random.percent(HALL_PERCENT), random.percent(EXCHANGE_PERCENT));
        let desks = random.percent(DESKS_PERCENT);
        let deliveries = !(hall || exchange || desks) && random.percent(DELIVERIES_PERCENT);
        Self {
            officers,
            hall: hall.then(|| Hall::new(seed, nodes, HALL)),
            exchange: exchange.then(|| Exchange::new(seed, nodes, EXCHANGE)),
            desks: desks.then(|| Population::of_desks(seed, nodes, DESKS)),
            deliveries: deliveries.then(|| Deliveries::new(seed, nodes, DELIVERIES)),
        }
    }

    pub fn only(officers: Population) -> Self {
        Self { officers, hall: None, exchange: None, desks: None, deliveries: None }
    }

    fn halls(&self) -> usize {
        self.hall.as_ref().map_or(0, Hall::count)
    }

    fn exchanges(&self) -> usize {
        self.exchange.as_ref().map_or(0, Exchange::count)
    }
}

impl Clients for AllClients {
    fn count(&self) -> usize {
        let desks = self.desks.as_ref().map_or(0, Population::count);
        self.officers.count()
            + self.halls()
            + self.exchanges()
            + desks
            + self.deliveries.as_ref().map_or(0, Deliveries::count)
    }

    fn on(&mut self, client: usize, event: Event, now_us: u64, wall_ms: i64, out: &mut Vec<Action>) {
        let Some(other) = client.checked_sub(self.officers.count()) else {
            return self.officers.on(client, event, now_us, wall_ms, out);
        };
        if let Some(deliveries) = &mut self.deliveries {
            return deliveries.on(other, event, now_us, wall_ms, out);
        }
        let (halls, exchanges) = (self.halls(), self.exchanges());
        match (&mut self.hall, &mut self.exchange, &mut self.desks) {
            (Some(hall), _, _) if other < halls => hall.on(other, event, now_us, wall_ms, out),
            (_, Some(exchange), _) if other < halls + exchanges => {
                exchange.on(other - halls, event, now_us, wall_ms, out);
            }
            (_, _, Some(desks)) => desks.on(other - halls - exchanges, event, now_us, wall_ms, out),
            _ => {}
        }
    }

    fn wind_down(&mut self) {
        self.officers.wind_down();
        self.deliveries.iter_mut().for_each(Deliveries::wind_down);
        if let Some(hall) = &mut self.hall {
            hall.wind_down();
        }
        if let Some(exchange) = &mut self.exchange {
            exchange.wind_down();
        }
        if let Some(desks) = &mut self.desks {
            desks.wind_down();
        }
    }

    fn idle(&self) -> bool {
        self.officers.idle()
            && self.hall.as_ref().is_none_or(Hall::idle)
            && self.exchange.as_ref().is_none_or(Exchange::idle)
            && self.desks.as_ref().is_none_or(Population::idle)
            && self.deliveries.as_ref().is_none_or(Deliveries::idle)
    }
}
