//! Chooses a walk's steps from its seed, and prefers what the campaign has not reached yet. A walk starts with a scripted journey,
//! because random clicks rarely end a reception.

use crate::{
    catalogue,
    centre::Centre,
    follow,
    offers::Offer,
    portal,
    script::{self, Errand, Step},
    typing::{ANY, REFERENCES, sum_field},
    uploads::SIGNED,
    walk::{Outcome, Walk},
};
use okno_checks::random::Random;
use okno_e2e::pages::Form;
use std::collections::{BTreeMap, BTreeSet};

const STEPS: usize = 60;
const TRIP_STEPS_MAX: usize = 10;
/// How much more the walker likes a route or an errand that has never succeeded. That fades with each vain attempt.
const NOVELTY: u32 = 30;
/// The chance of an errand instead of a trip, in per cent, if an unfinished one applies and otherwise.
const ERRAND_CHANCES: (u64, u64) = (35, 20);
/// The errands that stay frequent after they have been finished, because faults of money need several of them in one walk.
const MONEY_ERRANDS: [&str; 6] = [
    "pay again with an old receipt",
    "vouch for a receipt",
    "withdraw an order with an old receipt",
    "move the money",
    "refund an overpayment",
    "refund a withdrawal",
];
const MONEY_WEIGHT: u32 = 6;
const SUMS: [&str; 5] = ["300", "500", "1500", "4000", "4000"];
/// The first step of each kind of random trip, with its weight. `#` is a case, mostly the current one.
const TRIPS: [(u32, &str); 23] = [
    (90, "clerk open /cases/#"),
    (50, "head open /cases/#"),
    (25, "clerk open /reception"),
    (8, "head open /reception"),
    (8, "clerk open /reception/parked"),
    (10, "clerk open /transfers"),
    (4, "neighbour open /transfers"),
    (5, "clerk open /"),
    (5, "head open /"),
    (12, "authority open /authority"),
    (10, "applicant open /status"),
    (2, "applicant open /public"),
    (3, "kiosk open /kiosk"),
    (30, "portal"),
    (2, "portal order"),
    (6, "auditor compare #"),
    (2, "auditor export"),
    (2, "connector start"),
    (2, "security block #"),
    (4, "editor edition"),
    (1, "editor end-agreements"),
    (8, "node pass"),
    (3, "node restart"),
];

struct Walker<'a> {
    walk: Walk,
    centre: &'a mut Centre,
    random: Random,
    /// How often each button or kind of link was pressed in each state of the current case.
    tried: BTreeMap<(i32, String), u32>,
    /// How much this walk likes each route. A few favourites meet each other more often than equal routes would.
    liking: BTreeMap<String, u32>,
    /// The errands that this walk has begun.
    errands: BTreeSet<&'static str>,
}

pub async fn walk(centre: &mut Centre, seed: u64, follow: bool) -> Walk {
    let starts =
        Vec::from_iter(script::journeys().map(|(name, _)| name).filter(|name| name.starts_with("start")));
    let start = starts[usize::try_from(seed).unwrap_or(0) % starts.len()];
    let mut walker = Walker {
        walk: Walk::default(),
        centre,
        random: Random::new(seed, 0),
        tried: BTreeMap::new(),
        liking: BTreeMap::new(),
        errands: BTreeSet::new(),
    };
    if walker.walk.follow(walker.centre, &script::journey(start)).await {
        let end = walker.walk.steps.len() + if follow { walker.random.index(STEPS / 2) } else { STEPS };
        if let Some(last) = walker.walk.steps.last().cloned().filter(|_| walker.random.percent(50)) {
            walker.go_on(&last).await;
        }
        while walker.walk.steps.len() < end {
            match walker.choose_errand() {
                Some(errand) => walker.run(&errand).await,
                None => walker.trip().await,
            }
        }
        if follow {
            follow::finish(&mut walker.walk, walker.centre, &mut walker.random).await;
            return walker.walk;
        }
        for step in script::journey("end") {
            walker.take(&step).await;
        }
    }
    walker.walk
}

impl Walker<'_> {
    async fn take(&mut self, step: &Step) -> Outcome {
        self.walk.take(self.centre, step).await
    }

    fn one_of<'a>(&mut self, choices: &[&'a str]) -> &'a str {
        choices[self.random.index(choices.len())]
    }

    /// Returns the factor of the weight of a route or an errand.
    fn novelty(&self, name: &str, has_succeeded: bool) -> u32 {
        let attempts = self.centre.coverage.chosen.get(name).unwrap_or(&0);
        if has_succeeded { 1 } else { 3 + NOVELTY / (1 + attempts) }
    }

    /// Sometimes draws an errand for the current case. An unfinished one that needs a state beyond the acceptance goes first, because
    /// few cases are in such a state, and not for long.
    fn choose_errand(&mut self) -> Option<Errand> {
        let state = format!("{:?}", self.walk.focus().map(|case| case.state()).unwrap_or_default());
        let is_finished = |errand: &Errand| self.centre.coverage.finished.contains(errand.name);
        let mut errands = Vec::from_iter(
            script::errands()
                .filter(|errand| errand.states == ["any"] || errand.states.contains(&state.as_str())),
        );
        let is_urgent = |errand: &Errand| {
            !is_finished(errand)
                && !self.errands.contains(errand.name)
                && !["any", "Accepted"].contains(&errand.states[0])
        };
        let chance = if errands.iter().any(is_urgent) {
            errands.retain(is_urgent);
            100
        } else if errands.iter().all(is_finished) {
            ERRAND_CHANCES.1
        } else {
            ERRAND_CHANCES.0
        };
        let weights = Vec::from_iter(errands.iter().map(|errand| {
            let usual = if MONEY_ERRANDS.contains(&errand.name) { MONEY_WEIGHT } else { 1 };
            usual.max(self.novelty(errand.name, is_finished(errand)))
        }));
        self.random.percent(chance).then(|| errands.swap_remove(self.random.weighted(&weights)))
    }

    async fn run(&mut self, errand: &Errand) {
        self.errands.insert(errand.name);
        *self.centre.coverage.chosen.entry(errand.name.into()).or_default() += 1;
        for step in script::parse(errand.text) {
            if self.take(&step).await != Outcome::Done {
                return;
            }
        }
        self.centre.coverage.finished.insert(errand.name);
    }

    async fn trip(&mut self) {
        let case =
            if self.random.percent(70) { self.walk.focus } else { self.random.index(self.walk.cases.len()) };
        let line = TRIPS[self.random.weighted(&TRIPS.map(|(weight, _)| weight))].1;
        let more = match line {
            "portal" => self.one_of(&portal::VERBS),
            "portal order" => self.one_of(&[catalogue::EXTRACT, catalogue::AUTOMATIC, "mvd.passport"]),
            "node pass" => self.one_of(&["1", "1", "3", "7", "14"]),
            _ => "",
        };
        let first = Step::parse(&format!("{} {more}", line.replace('#', &format!("#{}", case + 1))));
        if self.take(&first).await == Outcome::Done && first.verb == "open" {
            self.go_on(&first).await;
        }
    }

    /// Goes on from a step's page until something is saved. A reception goes on for longer.
    async fn go_on(&mut self, first: &Step) {
        for pressed in 0..TRIP_STEPS_MAX {
            let links = if pressed == 0 && first.argument == "/" { "a" } else { "main a" };
            let Some(offer) = self.choose(&first.tab, links) else { return };
            let is_post = offer.request.body.is_some();
            let second = format!("{}/2", first.tab);
            let is_doubled = is_post
                && self.random.percent(15)
                && self.take(&Step::parse(&format!("{second} copy"))).await == Outcome::Done;
            for tab in std::iter::once(first.tab.clone()).chain(is_doubled.then_some(second)) {
                let choices = offer.form.as_ref().map(|(form, _)| self.choices(form)).unwrap_or_default();
                self.take(&Step { tab, verb: "press".into(), argument: offer.name.clone(), choices }).await;
            }
            let is_receiving = self.walk.tabs[&first.tab].0.url.path().starts_with("/reception");
            if self.random.percent(if is_receiving {
                3
            } else if is_post {
                50
            } else {
                10
            }) {
                return;
            }
        }
    }

    /// Draws an offer. Buttons have more chances than links, main buttons the most, new routes more, and tried ones fewer.
    fn choose(&mut self, tab: &str, links: &str) -> Option<Offer> {
        let (page, state) = (&self.walk.tabs.get(tab)?.0, self.walk.focus().map_or(0, |case| case.state));
        let (offers, main) = (self.walk.offers(page, links), page.attribute("#next-step", "href"));
        let routes = Vec::from_iter(
            offers
                .iter()
                .map(|offer| self.centre.coverage.route(offer.request.method(), &offer.request.target)),
        );
        let novelties = Vec::from_iter(
            routes.iter().map(|route| self.novelty(route, self.centre.coverage.has_reached(route))),
        );
        let weights =
            Vec::from_iter(offers.iter().zip(&routes).zip(novelties).map(|((offer, route), novelty)| {
                let alike = u32::try_from(routes.iter().filter(|other| *other == route).count()).unwrap_or(1);
                let tried = self.tried.get(&(state, offer.name.clone())).unwrap_or(&0);
                let liking = *self
                    .liking
                    .entry(route.clone())
                    .or_insert_with(|| if self.random.percent(25) { 12 } else { 1 });
                match &offer.form {
                    Some((_, button))
                        if button.has("data-next") && page.url.path().starts_with("/reception") =>
                    {
                        20_000
                    }
                    None if main.as_ref() == Some(&offer.request.target) => 3_000,
                    form => {
                        (if form.is_some() { 400 } else { 150 }) * liking.max(novelty) * alike.min(2)
                            / alike
                            / (1 + tried)
                    }
                }
            }));
        let (offer, route) = offers.into_iter().zip(routes).nth(self.random.weighted(&weights))?;
        *self.centre.coverage.chosen.entry(route).or_default() += 1;
        *self.tried.entry((state, offer.name.clone())).or_default() += 1;
        Some(offer)
    }

    /// Draws the optional input of a form. About two fields vary.
    fn choices(&mut self, form: &Form) -> Vec<(String, String)> {
        let fields = Vec::from_iter(
            form.controls.iter().filter(|one| form.shows(one) && !one.is_button() && !one.name.is_empty()),
        );
        let mut choices = Vec::new();
        for field in &fields {
            let varies = self.random.below(fields.len() as u64 + 2) < 2;
            let choice = if let Some(paid) =
                sum_field(form, &field.name).filter(|_| field.has("required") || self.random.percent(60))
            {
                choices.push((paid, self.one_of(&SUMS).to_owned()));
                self.one_of(&REFERENCES)
            } else if field.name.ends_with("paid") || sum_field(form, &field.name).is_some() {
                continue;
            } else if field.kind == "file" && (varies || fields.len() < 8) {
                if ["certificate", "result", "file"].contains(&field.name.as_str()) {
                    self.one_of(&[ANY, SIGNED, SIGNED])
                } else {
                    ANY
                }
            } else if varies && field.is_tick() {
                &field.value
            } else if varies && !field.options.is_empty() {
                &field.options[self.random.index(field.options.len())]
            } else if varies && (field.value.is_empty() || field.kind == "textarea") {
                ANY
            } else {
                continue;
            };
            // An empty choice would clear even a required field.
            if !choice.is_empty() || !field.has("required") && !field.has("aria-required") {
                choices.push((self.walk.without_ids(&field.name), choice.to_owned()));
            }
        }
        choices
    }
}
