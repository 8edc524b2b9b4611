//! The notice that takes back an earlier one, whose step was revoked after the applicant had been told.

use super::{NoticeStatus, news::News};
use crate::{
    case::{Case, Step},
    notice::{Method, Occasion},
};

impl Case {
    /// Inserts the correction among the occasions that apply, latest first, if the last notice that was delivered by
    /// this method reports a revoked step.
    pub(super) fn insert_correction(&self, method: Method, to: &str, all: &mut Vec<News>) {
        let delivered = self
            .notices()
            .filter(|notice| notice.way == method && notice.to == to && notice.fate == NoticeStatus::Sent);
        let last = delivered.filter(|notice| notice.occasion != Occasion::Corrected).last();
        let Some(last) = last else { return };
        let reported =
            self.revoked_steps().find(|record| last.reports(record)).filter(|_| !self.state().is_over());
        let takes_back = |one: &&crate::case::StepRecord| match one.step {
            Step::Revoke { step, .. } => reported.is_some_and(|record| record.number == step),
            Step::Annul { .. } => self.is_annulled(),
            _ => false,
        };
        let found = self.all_steps().find(takes_back);
        let Some(revocation) = found else { return };
        let (about, since_ms) = (revocation.number.into(), revocation.stamp.at_ms);
        let newer = all.iter().take_while(|news| (news.since_ms, news.about) > (since_ms, about)).count();
        all.insert(newer, News { occasion: Occasion::Corrected, about, since_ms });
    }
}
