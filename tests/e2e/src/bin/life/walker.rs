//! Chooses a walk's steps from its seed. It starts with a scripted journey, because random clicks rarely end a reception.

use crate::{
    catalogue,
    centre::Centre,
    offers::Offer,
    portal,
    script::{self, Step},
    typing::{ANY, REFERENCES, sum_field},
    walk::{Outcome, Walk},
};
use okno_checks::random::Random;
use okno_e2e::pages::Form;
use std::collections::BTreeMap;

const STEPS: usize = 60;
const ERRAND_STEPS_MAX: usize = 10;
const SUMS: [&str; 5] = ["300", "500", "1500", "4000", "4000"];
/// The first step of each kind of errand, with its weight. `#` is a case, mostly the current one.
const ERRANDS: [(u32, &str); 21] = [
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
}

pub async fn walk(centre: &mut Centre, seed: u64) -> Walk {
    let starts =
        Vec::from_iter(script::journeys().map(|(name, _)| name).filter(|name| name.starts_with("start")));
    let start = starts[usize::try_from(seed).unwrap_or(0) % starts.len()];
    let mut walker = Walker {
        walk: Walk::default(),
        centre,
        random: Random::new(seed, 0),
        tried: BTreeMap::new(),
        liking: BTreeMap::new(),
    };
    if walker.walk.follow(walker.centre, &script::journey(start)).await {
        let end = walker.walk.steps.len() + STEPS;
        if let Some(last) = walker.walk.steps.last().cloned().filter(|_| walker.random.percent(50)) {
            walker.go_on(&last).await;
        }
        while walker.walk.steps.len() < end {
            walker.errand().await;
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

    async fn errand(&mut self) {
        let case =
            if self.random.percent(70) { self.walk.focus } else { self.random.index(self.walk.cases.len()) };
        let line = ERRANDS[self.random.weighted(&ERRANDS.map(|(weight, _)| weight))].1;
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
        for pressed in 0..ERRAND_STEPS_MAX {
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

    /// Draws an offer. Buttons have more chances than links, main buttons the most, and tried ones fewer.
    fn choose(&mut self, tab: &str, links: &str) -> Option<Offer> {
        let (page, state) = (&self.walk.tabs.get(tab)?.0, self.walk.focus().map_or(0, |case| case.state));
        let (offers, main) = (self.walk.offers(page, links), page.attribute("#next-step", "href"));
        let routes = Vec::from_iter(
            offers
                .iter()
                .map(|offer| self.centre.coverage.route(offer.request.method(), &offer.request.target)),
        );
        let weights = Vec::from_iter(offers.iter().zip(&routes).map(|(offer, route)| {
            let alike = u32::try_from(routes.iter().filter(|other| *other == route).count()).unwrap_or(1);
            let tried = self.tried.get(&(state, offer.name.clone())).unwrap_or(&0);
            let liking = *self
                .liking
                .entry(route.clone())
                .or_insert_with(|| if self.random.percent(25) { 12 } else { 1 });
            match &offer.form {
                Some((_, button)) if button.has("data-next") && page.url.path().starts_with("/reception") => {
                    20_000
                }
                None if main.as_ref() == Some(&offer.request.target) => 3_000,
                form => {
                    (if form.is_some() { 400 } else { 150 }) * liking * alike.min(2) / alike / (1 + tried)
                }
            }
        }));
        let offer = offers.into_iter().nth(self.random.weighted(&weights))?;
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
                ANY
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
                choices.push((field.name.clone(), choice.to_owned()));
            }
        }
        choices
    }
}
