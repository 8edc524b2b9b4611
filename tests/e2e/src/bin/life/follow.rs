//! Follows the button. From wherever a walk has left its cases, staff press only the blue button and scan what arrives, applicants do
//! only what their page advises, and the authority answers on its own page. `oracles/duties.rs` judges the ends.
//!
//! Nothing here reads a case's tasks, so it also runs against a release.

use crate::{
    centre::Centre,
    oracles::duties::phones,
    script::Step,
    walk::{Outcome, Walk},
};
use okno_checks::random::Random;
use okno_client::v1::{self, CaseState, PaperHolder};
use okno_e2e::{pages::Page, people::QUIET_OFFICE};
use std::collections::BTreeSet;

/// More rounds than the longest route has, with a return and a suspension on the way.
const ROUNDS_MAX: usize = 40;
/// The most pages that one task takes.
const PAGES_MAX: usize = 4;

struct Follower<'a> {
    walk: &'a mut Walk,
    centre: &'a mut Centre,
    random: &'a mut Random,
    /// The cases that the authority has returned or suspended here. It does so only once.
    delayed: BTreeSet<usize>,
    /// The number of the current case in the walk.
    number: usize,
}

pub async fn finish(walk: &mut Walk, centre: &mut Centre, random: &mut Random) {
    let mut follower = Follower { walk, centre, random, delayed: BTreeSet::new(), number: 0 };
    follower.take("connector start").await;
    for number in 1..=follower.walk.cases.len() {
        follower.number = number;
        follower.mistype_phone().await;
    }
    follower.take("auditor watch").await;
    for _ in 0..ROUNDS_MAX {
        let before = follower.walk.cases.clone();
        for number in 1..=before.len() {
            follower.number = number;
            if !follower.case().service.is_empty() && !follower.case().blocked {
                follower.advance().await;
                if follower.case().state() == CaseState::ReadyForIssue {
                    follower.take("auditor listen").await;
                }
            }
        }
        if follower.walk.cases == before {
            break;
        }
    }
    follower.take("auditor ended").await;
}

fn staff_of(office: &str) -> &'static str {
    if office == QUIET_OFFICE { "clerk" } else { "neighbour" }
}

impl Follower<'_> {
    fn case(&self) -> v1::Case {
        self.walk.cases[self.number - 1].clone()
    }

    /// Returns the role of a clerk in the office that has the case's papers.
    fn clerk(&self) -> &'static str {
        let case = self.case();
        staff_of(case.location.as_ref().map_or(&case.office, |location| &location.holding_office))
    }

    fn page(&self, role: &str) -> &Page {
        &self.walk.tabs[role].0
    }

    /// Takes a step in which `#N` is the current case.
    async fn take(&mut self, line: &str) -> bool {
        let step = Step::parse(&line.replace("#N", &format!("#{}", self.number)));
        self.walk.take(self.centre, &step).await == Outcome::Done
    }

    async fn open(&mut self, role: &str, link: &str) -> bool {
        let path = self.walk.without_ids(link.split('#').next().unwrap_or_default());
        self.take(&format!("{role} open {path}")).await
    }

    /// Presses the first button of a page that `is_wanted`, with these choices if its form has their fields.
    async fn press(
        &mut self,
        role: &str,
        is_wanted: impl Fn(&crate::offers::Offer) -> bool,
        choices: &[String],
    ) -> bool {
        let Some(offer) = self.walk.offers(self.page(role), "#none").into_iter().find(is_wanted) else {
            return false;
        };
        let fits =
            |choice: &&String| choice.split_once('=').is_some_and(|(name, value)| offer.allows(name, value));
        let choices = String::from_iter(choices.iter().filter(fits).map(|choice| format!(" | {choice}")));
        self.take(&format!("{role} press {}{choices}", offer.name)).await
    }

    /// In half of the accepted cases, the applicant asks for text messages, and then has the telephone corrected.
    async fn mistype_phone(&mut self) {
        let (case, clerk) = (self.case(), self.clerk());
        let phone = phones(&case).into_iter().next().unwrap_or_default();
        if case.state() != CaseState::Accepted || case.blocked || phone.is_empty() || self.random.percent(50)
        {
            return;
        }
        self.take(&format!("{clerk} open /cases/#N")).await;
        let choices = ["sms=?".to_owned(), format!("phone={phone}")];
        self.press(clerk, |offer| offer.name.contains("/notices"), &choices).await;
        self.take(&format!("{clerk} open /cases/#N/applicants")).await;
        let choices =
            [format!("applicants[0].contact.phone=+7 901 000-00-{:02}", self.number), "reason=?".to_owned()];
        self.press(clerk, |offer| offer.name.contains("/applicants «Сохранить"), &choices).await;
    }

    async fn advance(&mut self) {
        let clerk = self.clerk();
        self.heed_advice().await;
        if !self.take(&format!("{clerk} open /cases/#N")).await {
            return;
        }
        let page = self.page(clerk);
        let (main, awaited) = (page.attribute("#next-step", "href"), page.attribute("#awaited-step", "href"));
        let case = self.case();
        match main {
            // Nobody enters a decision that has not come, whatever the colour of its button.
            _ if case.state() == CaseState::AtAuthority
                && main.as_ref().is_none_or(|link| link.contains("/steps/")) =>
            {
                self.let_authority_answer().await
            }
            Some(link) if link.starts_with("/transfers") => self.send_on_register(&link).await,
            Some(link) if link.ends_with("#complex") => {
                self.take(&format!("{clerk} press /stop-waiting")).await;
            }
            Some(link) => self.do_task(&link).await,
            None => self.await_others(awaited).await,
        }
    }

    /// The applicant reads their page, and brings what it asks for.
    async fn heed_advice(&mut self) {
        let (case, clerk) = (self.case(), self.clerk());
        let is_open =
            matches!(case.state(), CaseState::Accepted | CaseState::Interagency | CaseState::Suspended);
        if case.number.is_empty() || !is_open || !self.take(&format!("{clerk} open /cases/#N")).await {
            return;
        }
        if !(self.take("applicant open /status").await && self.take("applicant press /status «Узнать»").await)
        {
            return;
        }
        let advice =
            Vec::from_iter(self.page("applicant").all(".next").into_iter().map(okno_e2e::pages::text_of))
                .join(" ");
        let missing = case.obligations.iter().flat_map(|owed| &owed.missing_documents).next();
        let kind = match missing {
            Some(missing) if advice.contains("Принесите в офис") => missing.code.as_str(),
            _ if advice.contains("Что нужно") || advice.contains("что нужно сделать") => {
                "other"
            }
            _ => return,
        };
        let choices = [format!("kind={kind}"), "name=Учебная справка".to_owned()];
        let choices = &choices[..if kind == "other" { 2 } else { 1 }];
        self.press(clerk, |offer| offer.name.contains("/documents «Добавить"), choices).await;
    }

    /// Follows a blue link, and presses the main button of each page until the case has changed.
    async fn do_task(&mut self, link: &str) {
        let (clerk, before) = (self.clerk(), self.case());
        let mut link = link.to_owned();
        for _ in 0..PAGES_MAX {
            if !link.is_empty() && !self.open(clerk, &link).await {
                return;
            }
            let page = self.page(clerk);
            if let Some(next) = page.attribute("a#confirm", "href") {
                link = next;
                continue;
            }
            let controls = page.forms.iter().flat_map(|form| &form.controls);
            let unknown = controls.filter(|one| {
                one.value.is_empty() && [".sex", ".birth_date"].iter().any(|end| one.name.ends_with(end))
            });
            let mut choices = Vec::from_iter(unknown.map(|field| format!("{}=?", field.name)));
            choices.extend(["signed=?", "reason=?", "way.means=?"].map(String::from));
            // Each person comes for their own copy. Otherwise the form also lists representatives, one of whom takes all.
            let is_person = |one: &v1::Applicant| matches!(one.kind, Some(v1::applicant::Kind::Person(_)));
            choices.push(match before.parties.iter().position(|party| party.received_by.is_empty()) {
                Some(place) if before.applicants.iter().all(is_person) => format!("comer={place}"),
                _ => "party=0".to_owned(),
            });
            let subject = before.obligations.iter().flat_map(|owed| &owed.unsendable_requests).next();
            choices.extend(subject.map(|kind| format!("subject={}", kind.code)));
            let is_main = |offer: &crate::offers::Offer| {
                offer.form.as_ref().is_some_and(|(form, button)| {
                    let class = button.attributes.get("class").map_or("", String::as_str);
                    form.action.path() != "/cases"
                        && ["second", "small", "plain", "danger"].iter().all(|other| !class.contains(other))
                })
            };
            if !self.press(clerk, is_main, &choices).await || self.case() != before {
                return;
            }
            // A printout leads back to its task.
            if !self.page(clerk).url.path().starts_with("/print") {
                link.clear();
            }
        }
    }

    /// Puts the case on the register that its page has led to, and hands that over.
    async fn send_on_register(&mut self, link: &str) {
        let (clerk, case) = (self.clerk(), self.case());
        let request = v1::GetDocumentSetRequest { read: None, case_id: case.case_id.clone() };
        let set = self.centre.officer().call(request).await.expect("the set of a case that is not blocked");
        let is_listed = set.line_state() == v1::TransferLineState::Listed;
        if !self
            .open(clerk, &if is_listed { format!("/transfers/{}", set.transfer_id) } else { link.to_owned() })
            .await
        {
            return;
        }
        if self.page(clerk).url.path() == "/transfers" {
            let (field, value, purpose) = match case.location.filter(|_| link.ends_with("#between-offices")) {
                Some(location) => ("to_office", location.issuing_office, v1::TransferPurpose::Office),
                None if link.ends_with("#unclaimed") => {
                    ("authority", set.authority, v1::TransferPurpose::Unclaimed)
                }
                None => ("authority", set.authority, v1::TransferPurpose::Sets),
            };
            let purpose = i32::from(purpose).to_string();
            let is_its = |offer: &crate::offers::Offer| {
                has_value(offer, field, &value) && has_value(offer, "purpose", &purpose)
            };
            if !self.press(clerk, is_its, &[]).await {
                return;
            }
            let is_its = |offer: &crate::offers::Offer| {
                offer.name.contains("/add «") && has_value(offer, "case", &case.case_id)
            };
            self.press(clerk, is_its, &[]).await;
        }
        let register = self.page(clerk).url.path().trim_end_matches("/add").to_owned();
        // A case that has got a task since it was listed holds the register up, until its own button has dealt with that.
        if self.page(clerk).has(".unready", "") || !self.take(&format!("{clerk} press /print")).await {
            return;
        }
        self.open(clerk, &register).await;
        self.take(&format!("{clerk} press /hand-over")).await;
    }

    async fn scan(&mut self) {
        let clerk = self.clerk();
        self.take(&format!("{clerk} open /cases/#N")).await;
        self.take(&format!("{clerk} open /transfers")).await;
        self.take(&format!("{clerk} press /transfers « | case=?")).await;
    }

    /// The authority decides, or first returns or suspends the case. One without an account only sends its paper.
    async fn let_authority_answer(&mut self) {
        let role = match self.case().service.split('.').next() {
            Some("rosreestr") => "authority",
            Some("mvd") => "police",
            _ => return self.scan().await,
        };
        let delays = self.random.percent(50) && self.delayed.insert(self.number);
        let action = match self.random.index(2) {
            0 if delays => v1::AuthorityAction::Return,
            _ if delays => v1::AuthorityAction::Suspend,
            0 if self.random.percent(40) => v1::AuthorityAction::Refusal,
            _ => v1::AuthorityAction::Result,
        };
        self.take(&format!("{role} open /authority/#N")).await;
        if self.take(&format!("{role} press step={}", i32::from(action))).await
            || self.take(&format!("{role} press step=3")).await
        {
            self.press(role, |offer| offer.name.starts_with("/authority/"), &["reason=?".to_owned()]).await;
        }
    }

    /// Lets happen what a case without a blue button waits for.
    async fn await_others(&mut self, awaited: Option<String>) {
        let case = self.case();
        let is_away = |paper: &v1::Paper| {
            paper.holder() == PaperHolder::Authority && (paper.due || case.state() != CaseState::Archived)
        };
        let mut papers = case.obligations.iter().flat_map(|owed| &owed.papers);
        if let Some(location) = case.location.as_ref().filter(|location| !location.in_transit_to.is_empty()) {
            let receiver = staff_of(&location.in_transit_to);
            self.take(&format!("{} open /cases/#N", self.clerk())).await;
            self.take(&format!("{receiver} open /transfers/{}", location.transfer_id)).await;
            self.take(&format!("{receiver} press /receive | case=?")).await;
        } else if let Some(link) = awaited.filter(|link| link.contains("/steps/")) {
            self.do_task(&link).await;
        } else if case.state() != CaseState::Suspended
            && (case.awaits_paper || papers.any(is_away) || self.page(self.clerk()).has("#awaited-step", ""))
        {
            self.scan().await;
        } else if case.state() == CaseState::Draft {
            // The applicant of an electronic application sends what was asked for.
            self.press(self.clerk(), |offer| offer.name.contains("/documents «Добавить"), &[]).await;
        } else if case.state() != CaseState::Archived {
            self.take("connector answer").await;
        }
    }
}

fn has_value(offer: &crate::offers::Offer, name: &str, value: &str) -> bool {
    offer.form.iter().flat_map(|(form, _)| &form.controls).any(|one| one.name == name && one.value == value)
}
