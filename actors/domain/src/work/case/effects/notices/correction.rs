//! The notice that takes back an earlier one, whose step was revoked after the applicant had been told.

use super::{NoticeStatus, news::News};
use crate::{
    case::{Case, Step},
    notice::{Method, Occasion},
};

impl Case {
    /// Inserts the correction among the occasions that apply, latest first, if the last notice that was delivered by
    /// this method reports a revoked step.
    pub(super) fn insert_correction(&self, method: Method, all: &mut Vec<News>) {
        let delivered =
            self.notices().filter(|notice| notice.way == method && notice.fate == NoticeStatus::Sent);
        let last = delivered.filter(|notice| notice.occasion != Occasion::Corrected).last();
        let Some(last) = last.filter(|_| !self.state().is_over()) else { return };
        let mut records = self.revoked_steps();
        let found = records
            .find(|one| matches!(one.step, Step::Revoke { step, .. } if i64::from(step) == last.about));
        let Some(revocation) = found else { return };
        let (about, since_ms) = (revocation.number.into(), revocation.stamp.at_ms);
        let newer = all.iter().take_while(|news| (news.since_ms, news.about) > (since_ms, about)).count();
        all.insert(newer, News { occasion: Occasion::Corrected, about, since_ms });
    }
}
