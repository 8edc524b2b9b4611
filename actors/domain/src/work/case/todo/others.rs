//! The tasks of the applicant, of the authority, and of whoever else a case waits for.

use super::Task;
use crate::{
    case::{
        Addressee, Case, Event, FeeStatus, GroupState, InteragencyRequest, Lifecycle, State, StepKind,
        StepRecord,
        handover::SET_KIND,
        inbox::ReviewResult,
        ledger::{
            Entry, Topic,
            custody::{Holder, Item},
        },
        set::{Medium, Missing},
    },
    catalogue::{Dated, DocumentKind, GroupSpec, Route, Service},
    entity::Context,
    level,
};

impl Case {
    pub(super) fn applicants_tasks<'a>(&'a self, catalogue: Dated<'a>) -> Vec<Task<'a>> {
        let mut tasks = Vec::new();
        let missing = self.service(catalogue).map(|service| self.to_bring(service)).unwrap_or_default();
        tasks.extend((!missing.is_empty()).then_some(Task::Bring(missing)));
        tasks.extend(self.asked_of_applicant());
        if let Some(reason) = self.uncorrected_return() {
            let is_shown =
                self.last_return().is_some_and(|record| record.number == self.ledger().shown_return);
            tasks.push(Task::Enquire { reason: is_shown.then_some(reason) });
        }
        tasks.extend(self.needs_new_signature().then_some(Task::ComeToSign));
        let balance = self.balance(catalogue);
        let is_unpaid =
            self.fee(catalogue).is_some_and(|fee| fee.status == FeeStatus::Due) && balance.unpaid > 0;
        if is_unpaid && self.is_open() && !matches!(self.state(), State::Refused | State::ReadyForIssue) {
            tasks.push(Task::Pay(balance.unpaid));
        }
        let papers = self.to_collect();
        tasks.extend((!papers.is_empty()).then_some(Task::Collect(papers)));
        if balance.refundable > 0 && !self.is_annulled() {
            tasks.push(Task::Reclaim(balance.refundable));
        }
        tasks
    }

    pub(super) fn last_return(&self) -> Option<&StepRecord> {
        self.history().rfind(|record| record.step.kind() == StepKind::ReturnForCorrection)
    }

    /// Returns the entry that shows the applicant the reason of a return, if the change to `after` records one.
    pub(crate) fn return_shown(&self, after: &Self, context: &Context<'_>) -> Option<Event> {
        if after.root.steps_last == self.root.steps_last || !level::allows(context.level, level::TASKS) {
            return None;
        }
        let returned = after.last_return().filter(|record| record.number > self.root.steps_last)?;
        Some(Entry::ReturnShown(returned.number).into())
    }

    /// Returns what a review, a suspension or a request has asked of the applicant.
    fn asked_of_applicant(&self) -> Vec<Task<'_>> {
        let mut tasks = Vec::new();
        if let Some(ReviewResult::PapersAsked { what, until }) = self.review().map(|review| &review.verdict)
            && self.is_in_inbox()
            && !self.documents_arrived()
        {
            tasks.push(Task::Provide { what, until: Some(*until) });
        }
        let mut has_brought = false;
        if let Lifecycle::Suspended(suspension) = &self.root.life {
            has_brought = self.has_document_since_suspension();
            let what = self.note(Topic::Needed).unwrap_or_default();
            tasks.extend((!has_brought).then_some(Task::Provide { what, until: suspension.until }));
        }
        for request in self.requests_to_applicant() {
            if self.has_brought_after(request.sent_ms) {
                has_brought = true;
            } else {
                let until = request.open_internal().map(|internal| internal.due);
                tasks.push(Task::Provide { what: &request.subject, until });
            }
        }
        tasks.extend(has_brought.then_some(Task::Provided));
        tasks
    }

    /// Returns the requests that the applicant has yet to answer, while an answer can be recorded.
    pub(super) fn requests_to_applicant(&self) -> impl Iterator<Item = &InteragencyRequest> {
        let takes_answers = matches!(self.state(), State::Interagency | State::Suspended);
        self.requests().filter(move |request| {
            takes_answers && request.open_internal().is_some_and(|one| one.addressee == Addressee::Applicant)
        })
    }

    /// Returns the required documents that the case lacks, and those whose originals have gone back before the set has left.
    fn to_bring<'a>(&self, service: &'a Service) -> Vec<&'a DocumentKind> {
        let mut missing = self.owed_documents(service);
        let gone = self.papers().filter(|(_, holder)| matches!(holder, Holder::Recipient | Holder::Lost));
        let gone = Vec::from_iter(gone.filter_map(|(item, _)| Some(&self.document_of(item)?.kind)));
        if gone.is_empty() || !self.is_correctable() || self.route() == Route::Centre {
            return missing;
        }
        for gap in self.set(service, Medium::Paper).gaps {
            if gap.lack != Missing::Scan
                && gone.contains(&&gap.kind)
                && missing.iter().all(|one| one.code != gap.kind)
            {
                missing.extend(service.document(&gap.kind));
            }
        }
        missing
    }

    /// Returns true while an electronic application waits for the documents that its review has asked for.
    pub(super) fn awaits_asked_papers(&self, catalogue: Dated<'_>) -> bool {
        let Some(ReviewResult::PapersAsked { until, .. }) = self.review().map(|review| &review.verdict)
        else {
            return false;
        };
        !self.documents_arrived() && catalogue.today(&self.root.office) <= *until
    }

    /// Returns the papers that the applicant can come for now.
    fn to_collect(&self) -> Vec<Item> {
        if self.in_transit_to().is_some() {
            return Vec::new();
        }
        match self.applicant_state() {
            State::ReadyForIssue | State::Unclaimed if !self.is_result_away() => vec![Item::Result],
            State::Issued | State::Withdrawn | State::Archived => self.originals_to_return(),
            _ => Vec::new(),
        }
    }

    /// Returns the mandatory groups of requests that have not succeeded. Sending the set is the clerk's own task.
    pub(super) fn unsatisfied_groups<'a>(&'a self, catalogue: Dated<'a>) -> Vec<&'a GroupSpec> {
        let groups = catalogue.catalogue.request_groups_of(&self.root.service);
        groups
            .filter(|group| group.mandatory && group.requests.iter().any(|request| request.kind != SET_KIND))
            .filter(|group| !matches!(self.group_state(&group.code), Some(GroupState::Satisfied { .. })))
            .collect()
    }

    pub(super) fn others_tasks<'a>(&'a self, catalogue: Dated<'a>) -> Vec<Task<'a>> {
        let mut tasks = Vec::from_iter(self.in_transit_to().map(Task::Deliver));
        tasks.extend((self.is_waiting() && !self.waits_in_vain()).then_some(Task::Precede));
        if self.awaits_transfer() {
            let is_set = |number| self.exchange_of(number).is_some_and(|one| one.kind == SET_KIND);
            let open = self.requests().filter(|one| one.answered_ms.is_none() && !is_set(one.number));
            tasks.extend(open.map(Task::Answer));
            let unsent = self.unsatisfied_groups(catalogue).into_iter();
            let unsent = unsent.filter(|group| self.group_state(&group.code) != Some(GroupState::Open));
            tasks.extend(unsent.map(Task::AskChannels));
            tasks.extend(matches!(self.sending(), Some((_, GroupState::Open))).then_some(Task::TakeSet));
        }
        tasks.extend((self.state() == State::AtAuthority).then_some(Task::Consider));
        tasks.extend(self.awaits_authoritys_issue().then_some(Task::Issue));
        // A lost result may be scanned when its duplicate comes, but the authority does not know that it is wanted.
        let is_only_lost = |papers: &Vec<Item>| papers[..] == [Item::Result] && self.is_result_lost();
        tasks.extend(self.to_send_back().filter(|papers| !is_only_lost(papers)).map(Task::SendBack));
        tasks
    }

    /// Returns the papers that must come back from the authority, or `None` if nothing is awaited from there.
    pub(crate) fn to_send_back(&self) -> Option<Vec<Item>> {
        let is_back_for_correction = self.awaits_transfer() && self.returned().is_some();
        let is_due = self.is_recalled()
            || is_back_for_correction
            || self.has_result() && !self.awaits_authoritys_issue();
        let is_away = |(item, holder): &(Item, Holder)| {
            *holder == Holder::Authority || *item == Item::Result && self.is_result_away()
        };
        let papers =
            Vec::from_iter(self.papers().filter(|paper| is_due && is_away(paper)).map(|(item, _)| item));
        let awaits_folder = self.is_recalled() || self.awaits_paper() && !self.awaits_authoritys_issue();
        (awaits_folder || !papers.is_empty()).then_some(papers)
    }
}
