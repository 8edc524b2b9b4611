//! Checks that know no feature. Each names a failure without the data of its walk, so that one fault has one message.

pub mod duties;
mod exports;
mod facts;
pub mod markers;
pub mod money;
mod papers;
mod refusals;

use crate::{centre::Centre, walk::Walk};
use okno_client::v1;
use okno_e2e::{
    members::oknoctl,
    pages::{Form, Page},
    people,
};
use std::collections::BTreeSet;

/// Names a case's state in a failure.
fn state(case: &v1::Case) -> String {
    if case.annulled { "annulled".into() } else { format!("{:?}", case.state()).to_lowercase() }
}

impl Walk {
    pub fn check_page(&mut self, centre: &mut Centre, role: &str, page: &Page) {
        if let Some(defect) = page.defect() {
            self.fail(defect);
        }
        let Some((method, path)) = page.trail.last().filter(|_| !self.hurried && page.status < 400) else {
            return;
        };
        let (route, text) =
            (centre.coverage.route(method, path), page.text("body") + " " + &page.printed_text());
        // A page is about the case in its address. A visitor's page is about the case whose number it shows.
        let digits = text.replace(char::is_whitespace, "");
        let is_subject = |case: &&v1::Case| match role {
            "applicant" | "kiosk" => !case.number.is_empty() && digits.contains(&case.number),
            _ => page.url.as_str().contains(&case.case_id),
        };
        let subject = self.cases.iter().find(is_subject).cloned();
        let mut broken = self.disclosed(role, &route, &page.source(), subject.as_ref());
        let is_charge = page.trail[0].1.ends_with("/payment");
        if !is_charge {
            self.ledger.note_slip(&page.printed_text());
        }
        if let Some(case) = subject {
            // A stored printout keeps the facts of its day.
            if page.trail[0].0 == "POST" || page.printed_text().is_empty() {
                broken.extend(facts::disagreeing(&mut centre.coverage, &text, &case, is_charge));
                if let Some(overdrawn) = self.ledger.note_refund(&page.printed_text(), &case, &self.cases) {
                    *centre.coverage.comparisons.entry("printed refunds").or_default() += 1;
                    broken.extend(overdrawn);
                }
            }
        }
        broken.into_iter().for_each(|invariant| self.fail(format!("{invariant}, at {route}")));
    }

    /// Returns the invariants that the stored state breaks.
    pub async fn check_state(
        &mut self,
        centre: &mut Centre,
        before: &[v1::Case],
        rows: &[v1::CaseSummary],
        shown: Option<&Form>,
    ) -> BTreeSet<String> {
        let mut broken = BTreeSet::from_iter(self.ledger.check(before, &self.cases, shown));
        broken.extend(papers::dangling(&self.cases));
        broken.extend(self.check_duties(centre, before, shown).await);
        *centre.coverage.comparisons.entry("receipts in several cases").or_default() +=
            u32::from(self.ledger.is_reused(&self.cases));
        for case in
            self.cases.clone().iter().filter(|case| !before.contains(case) && !case.service.is_empty())
        {
            broken.extend(markers::mixed_up(case));
            broken.extend(facts::disagreeing_views(centre, case, rows).await);
            let portal = centre.desk("portal/region");
            if let Ok(view) = portal.case(&case.case_id).await {
                let scans =
                    portal.call(v1::ListScansRequest { case_id: case.case_id.clone(), read: None }).await;
                broken.extend(self.disclosed("portal", "", &format!("{view:?} {scans:?}"), Some(case)));
            }
        }
        broken
    }

    pub async fn verify_reports(&mut self, centre: &Centre) {
        let today = people::today().to_string();
        let verified =
            oknoctl(&centre.cluster, &["report", "verify", "--from", &crate::START[..10], "--to", &today])
                .await;
        if verified.code != 0 {
            self.transcript.push(format!("  {} {}", verified.answer, verified.error));
            self.fail(format!("the reports differ from the journal (exit code {})", verified.code));
        }
    }
}
