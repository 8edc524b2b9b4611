//! Takes the steps of a script, and runs the oracles after each.

use crate::{
    catalogue,
    centre::{Centre, DAY},
    coverage::is_served,
    offers::Offer,
    oracles::{duties::Duties, markers::Markers, money::Ledger},
    script::Step,
    typing::{ANY, Typist},
};
use okno_client::v1;
use okno_e2e::pages::{Form, Page, Request};
use std::collections::{BTreeMap, BTreeSet};

/// How often a person fills in the empty fields that a refusal names, and tries again.
const CORRECTIONS_MAX: usize = 6;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Outcome {
    Done,
    Refused,
    /// The page does not offer the step, or its case does not exist.
    Skipped,
}

#[derive(Default)]
pub struct Walk {
    /// Whether only the checks that need no further call are made.
    pub hurried: bool,
    /// The walk's cases as they were last read, oldest first. An erased one keeps only its id.
    pub cases: Vec<v1::Case>,
    /// The index of the case that was last opened or created.
    pub focus: usize,
    /// Each tab's page, and `changes` at the time when it was loaded.
    pub tabs: BTreeMap<String, (Page, u32)>,
    /// The count of the steps that may have changed something.
    pub changes: u32,
    pub markers: Markers,
    pub ledger: Ledger,
    pub duties: Duties,
    /// The portal's last order.
    pub order: Option<v1::SubmitApplicationRequest>,
    /// The last code that came in a text message.
    pub code: String,
    /// The text of the last response, with its printouts.
    pub last_text: String,
    /// The steps that were not skipped.
    pub steps: Vec<Step>,
    /// Each failure, with the number of steps that lead to it.
    pub failures: BTreeMap<String, usize>,
    /// The invariants that the stored state already breaks.
    pub broken: BTreeSet<String>,
    /// The responses, because a race may not repeat.
    pub transcript: Vec<String>,
}

impl Walk {
    pub fn focus(&self) -> Option<&v1::Case> {
        self.cases.get(self.focus).filter(|case| !case.service.is_empty())
    }

    pub fn fail(&mut self, message: impl AsRef<str>) {
        let message = self.without_ids(message.as_ref());
        self.transcript.push(format!("  FAILURE {message}"));
        self.failures.entry(message).or_insert(self.steps.len());
    }

    /// Takes steps that must all succeed. Returns false at the first that does not.
    pub async fn follow(&mut self, centre: &mut Centre, steps: &[Step]) -> bool {
        for step in steps {
            let outcome = self.take(centre, step).await;
            if outcome != Outcome::Done {
                self.fail(format!("a journey cannot go on: `{step}` was {outcome:?}"));
                return false;
            }
        }
        true
    }

    pub async fn take(&mut self, centre: &mut Centre, step: &Step) -> Outcome {
        let step = &Step::parse(&step.to_string().replace("#now", &format!("#{}", self.focus + 1)));
        self.steps.push(step.clone());
        self.transcript.push(step.to_string());
        let outcome = self.act(centre, step).await.unwrap_or(Outcome::Skipped);
        if outcome == Outcome::Skipped {
            self.steps.pop();
            self.transcript.push("  skipped".into());
            let page = self.tabs.get(&step.tab).filter(|_| ["press", "try"].contains(&&*step.verb));
            self.transcript.extend(page.map(|(page, _)| self.describe_offers(page)).unwrap_or_default());
        }
        outcome
    }

    pub async fn act(&mut self, centre: &mut Centre, step: &Step) -> Option<Outcome> {
        let mut argument = step.argument.clone();
        if let Some((_, rest)) = step.argument.split_once('#') {
            let number: usize = rest.split(|letter: char| !letter.is_ascii_digit()).next()?.parse().ok()?;
            argument = argument.replace(&format!("#{number}"), &self.cases.get(number - 1)?.case_id);
            self.focus = number - 1;
        }
        let mut outcome = Outcome::Done;
        match (step.role(), step.verb.as_str()) {
            (role, "open") => {
                let page = centre.send(role, Request::get(&argument)).await;
                return Some(self.show(centre, &step.tab, page));
            }
            (role, "copy") => {
                let url = self
                    .tabs
                    .get(role)
                    .filter(|(page, _)| page.trail.last().is_some_and(|(method, _)| *method == "GET"))?
                    .0
                    .url
                    .clone();
                let page = centre.send(role, Request::get(url.as_str())).await;
                return Some(self.show(centre, &step.tab, page));
            }
            (role, "strip") => {
                let page = centre.strip(role, &argument).await;
                return Some(self.show(centre, &step.tab, page));
            }
            (_, verb @ ("see" | "miss")) if !argument.is_empty() && step.choices.is_empty() => {
                (!self.last_text.is_empty()).then_some(())?;
                if self.last_text.contains(&argument) != (verb == "see") {
                    self.fail(format!("the last response contradicts `{step}`"));
                }
                return Some(outcome);
            }
            (_, verb @ ("press" | "try")) if !argument.is_empty() => {
                let (page, loaded) = self.tabs.get(&step.tab)?;
                let offers = self.offers(page, "a, img");
                let exact = offers.iter().find(|offer| {
                    offer.name == step.argument && (offer.form.is_some() || step.choices.is_empty())
                });
                let offer =
                    exact.or_else(|| offers.iter().find(|offer| offer.name.contains(&step.argument)))?;
                let step = &self.with_field_ids(step);
                step.choices.iter().all(|(name, choice)| offer.allows(name, choice)).then_some(())?;
                let pressed =
                    self.press(centre, step, offer, verb == "press" && *loaded == self.changes).await;
                if verb == "try" && pressed == Outcome::Done {
                    self.fail(format!("`{step}` is not refused"));
                }
                return Some(if verb == "try" { outcome } else { pressed });
            }
            ("portal", verb) => outcome = self.portal(centre, verb, &argument).await?,
            ("clerk", "ask") => outcome = self.ask_archive(centre).await?,
            ("connector", verb) => centre.connector(verb).await?,
            ("fault", verb) => self.fault(centre, verb, &argument).await?,
            ("security", verb) => self.privacy_request(centre, verb).await?,
            ("editor", "edition") => {
                catalogue::new_edition(
                    &centre.admin(),
                    if argument.is_empty() { &self.focus()?.service } else { &argument },
                )
                .await
            }
            ("editor", "end-agreements") => catalogue::end_agreements(&centre.admin()).await,
            ("node", "pass") => centre.pass(DAY * argument.parse::<i32>().ok()?).await,
            ("node", "restart") => {
                centre.restart().await;
            }
            ("auditor", "verify") => self.verify_reports(centre).await,
            ("auditor", "watch") => self.duties.is_following = true,
            ("auditor", "listen") => self.read_notices(centre).await,
            ("auditor", "ended") => self.check_ends(),
            ("auditor", "export") => self.export_cases(centre).await,
            ("auditor", "compare") => self.compare_views(centre).await?,
            _ => panic!("{step}: the verb is unknown, or lacks its argument"),
        }
        self.after_change(centre, &format!("{} {}", step.role(), step.verb), None).await;
        Some(outcome)
    }

    /// Returns the step with the ids of cases in the names of its fields, such as `after.#1`.
    fn with_field_ids(&self, step: &Step) -> Step {
        let with_id = |name: &str| {
            let (start, number) = name.split_once('#')?;
            Some(format!("{start}{}", self.cases.get(number.parse::<usize>().ok()?.checked_sub(1)?)?.case_id))
        };
        let choices =
            step.choices.iter().map(|(name, choice)| (with_id(name).unwrap_or(name.clone()), choice.clone()));
        Step { choices: choices.collect(), ..step.clone() }
    }

    async fn press(&mut self, centre: &mut Centre, step: &Step, offer: &Offer, is_fresh: bool) -> Outcome {
        let route = centre.coverage.route(offer.request.method(), &offer.request.target);
        let (mut page, typed) = match &offer.form {
            None => (centre.send(step.role(), offer.request.clone()).await, None),
            Some((blank, button)) => {
                if blank.controls.iter().any(|field| field.name == "sms") {
                    self.read_notices(centre).await;
                }
                let (mut form, shown) = (blank.clone(), self.tabs[&step.tab].0.clone());
                let mut choices = self.attach(centre, (step.role(), &shown), &mut form, &step.choices).await;
                let mut typist = Typist { walk: self, centre, form: &mut form, people: BTreeMap::new() };
                let mut corrections = 0..CORRECTIONS_MAX;
                let page = loop {
                    if let Err(field) = typist.fill(&choices, button) {
                        self.fail(format!("the walker knows no text for {field} of {route}"));
                        return Outcome::Refused;
                    }
                    for (name, _) in step.choices.iter().filter(|(_, choice)| choice.is_empty()) {
                        typist.clear(name);
                    }
                    let page = typist
                        .centre
                        .send(step.role(), Request { stops: true, ..typist.form.request(button) })
                        .await;
                    choices = empty_fields(&page, typist.form);
                    choices.retain(|(name, _)| step.choices.iter().all(|(own, _)| own != name));
                    if choices.is_empty() || corrections.next().is_none() {
                        break page;
                    }
                };
                (page, Some((blank, form)))
            }
        };
        if let Some((blank, form)) = typed.as_ref().filter(|_| offer.request.body.is_some()) {
            let before = self.cases.clone();
            if page.status < 400 {
                self.ledger.note_form(blank, form, &before);
            }
            centre.finish_import(step.role(), &page).await;
            self.after_change(centre, &route, Some(blank)).await;
            self.markers.note_upload(form, &before, &self.cases);
            // A refused reception keeps its drafts for the next attempt, and may have dropped those of earlier objects.
            let was_draft =
                |id: &str| before.iter().any(|old| old.case_id == id && old.state() == v1::CaseState::Draft);
            let is_draft = |case: &v1::Case| {
                case.state() == v1::CaseState::Draft
                    || case.reason == "Приём прерван" && was_draft(&case.case_id)
            };
            let is_filed = |case: &&v1::Case| !route.contains("/reception/") || !is_draft(case);
            let [old, new] = [&before, &self.cases].map(|all| Vec::from_iter(all.iter().filter(is_filed)));
            if page.status >= 400 && old != new {
                let change = first_change(&format!("{old:#?}"), &format!("{new:#?}"));
                self.fail(format!("a refusal changes a case: {route}: {change}"));
            }
        }
        // The next page is loaded only now, so that it does not depend on how far the background work has come.
        if let Some(next) = page.headers.get("location").and_then(|next| next.to_str().ok()) {
            let mut next = centre.send(step.role(), Request::get(next)).await;
            next.trail.splice(..0, page.trail);
            page = next;
        }
        let is_refused = page.status >= 400
            || (offer.request.target.starts_with(page.url.path())
                && typed.is_some()
                && page.has("[aria-invalid=true]", ""));
        if is_refused && is_fresh {
            self.judge_refusal(&route, &page);
        }
        if !is_refused && is_served(&page) && !page.has("input[name=confirmed]", "") {
            centre.coverage.submitted.insert(route);
        }
        self.show(centre, &step.tab, page);
        if is_refused { Outcome::Refused } else { Outcome::Done }
    }

    /// Checks a response, and leaves it in the tab. After a refusal or a download, the tab keeps its page.
    pub fn show(&mut self, centre: &mut Centre, tab: &str, page: Page) -> Outcome {
        if !self.hurried || page.status >= 400 {
            self.transcript.push(self.without_ids(&format!("  {page:?} {}", page.printed_text())));
        }
        if !self.hurried {
            self.last_text = format!("{} {}", page.text("html"), page.printed_text()).replace('\u{a0}', " ");
        }
        self.check_page(centre, tab.trim_end_matches("/2"), &page);
        if page.status >= 400 {
            return Outcome::Refused;
        }
        if !page.all("html").is_empty() {
            self.tabs.insert(tab.to_owned(), (page, self.changes));
        }
        Outcome::Done
    }

    /// Reads the cases again, and checks the stored state. `shown` is the submitted form as its user first saw it.
    async fn after_change(&mut self, centre: &mut Centre, cause: &str, shown: Option<&Form>) {
        self.changes += 1;
        if self.hurried {
            return;
        }
        centre.settle().await;
        let before = self.cases.clone();
        let rows = self.read_cases(centre).await;
        let broken = self.check_state(centre, &before, &rows, shown).await;
        for invariant in &broken - &self.broken {
            self.fail(format!("{invariant}, after {cause}"));
        }
        self.broken.extend(broken);
    }

    /// Adopts the office's new cases, and reads all of the walk's. Returns the newest rows of the office's list.
    pub async fn read_cases(&mut self, centre: &mut Centre) -> Vec<v1::CaseSummary> {
        let rows = centre.newest_cases().await;
        let known = self.cases.len();
        for row in rows.iter().filter(|row| centre.claimed.insert(row.case_id.clone())) {
            self.cases.push(v1::Case {
                case_id: row.case_id.clone(),
                object: row.object.clone(),
                ..Default::default()
            });
            self.focus = known;
        }
        self.cases[known..].sort_by(|one, other| one.object.cmp(&other.object));
        for case in &mut self.cases {
            *case = match centre.officer().case(&case.case_id).await {
                Err(error) if error.reason().contains("ERASED") => {
                    v1::Case { case_id: case.case_id.clone(), ..Default::default() }
                }
                // Opening a receipt records a print, which is no change of the case.
                read => v1::Case { changed_at: None, ..read.expect("a case of the walk") },
            };
            self.markers.note_case(case);
            if let Some(plant) = centre.planted {
                plant.corrupt_case(case);
            }
        }
        rows
    }
}

/// Returns choices for the fields that a refusal names and that are empty.
fn empty_fields(refusal: &Page, form: &Form) -> Vec<(String, String)> {
    let named = Vec::from_iter(
        refusal.all("#trouble [data-field]").into_iter().filter_map(|one| one.attr("data-field")),
    );
    let empty = form
        .controls
        .iter()
        .filter(|one| named.contains(&one.name.as_str()) && form.shows(one) && form.is_empty(one));
    BTreeSet::from_iter(empty.map(|field| (field.name.clone(), ANY.to_owned()))).into_iter().collect()
}

/// Returns the first lines in which two printed values differ.
fn first_change(old: &str, new: &str) -> String {
    let same = old.lines().zip(new.lines()).take_while(|(old, new)| old == new).count();
    let [old, new] =
        [old, new].map(|text| Vec::from_iter(text.lines().skip(same).take(8).map(str::trim)).join(" "));
    format!("`{old}` became `{new}`")
}
