//! An outsider's view of a case, and its row in a list.

use super::{Outsider, public, public_note};
use crate::features::cases::{convert::summary, tasks::for_applicant};
use okno_domain::case::{Case, InteragencyRequest, StepRecord};
use okno_infra::identity;
use okno_proto::v1;

impl Outsider<'_> {
    /// Returns the public part of `staff`, which is the staff's view of `case`.
    pub(crate) fn case(&self, case: &Case, staff: v1::Case) -> v1::Case {
        let step = |(staff, record)| self.step(case, record, staff);
        let request = |(staff, request)| self.request(case, request, staff);
        let documents = staff.documents.into_iter().filter(|one| !one.superseded);
        public!(Case of staff {
            case_id, number, old_number, receipt_code, office, location, service, service_name, catalogue_version, route, edition,
            batch, object, note, warnings, applicants, has_answers, ticket, ticket_link, opened_at, opened_on, opened_by, changed_at,
            officer, state, next_steps, waiting, blocked, consent_withdrawn, annulled, awaits_paper, set_at_authority,
            documents_unknown, deadline, authority_deadline, transfer_due, term_unverified, suspension_over, storage_over,
            keep_until, outcome, reference, result_note, grounds, acceptance_refused, missing_documents, received_by,
            revocable_step, revocable_title, revoke_obstacle;
            key: self.key(case),
            reason: if case.is_annulled() { String::new() } else { staff.reason },
            parties: staff.parties.into_iter().map(|own| public!(CaseParty of own { party_id, name, received_by })).collect(),
            documents: documents.map(document).collect(),
            interagency_requests: staff.interagency_requests.into_iter().zip(case.requests()).map(request).collect(),
            steps: staff.steps.into_iter().zip(case.steps()).map(step).collect(),
            revoked_steps: staff.revoked_steps.into_iter().zip(case.revoked_steps()).map(step).collect(),
            suspension: staff.suspension.map(|own| public!(Suspension of own { from, reason, since, until })),
            returned: staff.returned.map(|own| public!(CaseReturn of own { reason, time })),
            review: staff.review.map(|own| public!(ApplicationReview of own { refused, text, until, papers_came, time, actor })),
            fee: staff.fee.map(|own| public!(CaseFee of own { kopecks, exemption, status, reference, paid_kopecks })),
            obligations: staff.obligations.map(|own| self.obligations(own))
        })
    }

    pub(crate) fn summary(&self, case: &Case) -> v1::CaseSummary {
        let staff = summary(case);
        public!(CaseSummary of staff {
            case_id, number, old_number, office, location, service, batch, object, applicant, documents, opened_at, opened_on,
            officer, state, refused, annulled, set_at_authority, deadline, transfer_due;
            key: self.key(case)
        })
    }

    fn obligations(&self, staff: v1::Obligations) -> v1::Obligations {
        let paper = |own: v1::Paper| public!(Paper of own { document, name, holder, held_by, due });
        let task =
            |own: v1::CaseTask| public!(CaseTask of own { kind, owner, text, advice, last_day, papers });
        // Only a portal acts for the applicant.
        let is_portal = self.caller.kind == identity::Kind::Portal;
        let staff = for_applicant(staff);
        public!(Obligations of staff {
            missing_documents, documents_due, unpaid_kopecks, refundable_kopecks, payer, in_person, awaited_requests, copies_left,
            correctable, recalled, correcting, suspension_ground, needed;
            papers: staff.papers.into_iter().map(paper).collect(),
            tasks: staff.tasks.into_iter().filter(|_| is_portal).map(task).collect()
        })
    }

    /// Returns the key under which the reader has submitted the case.
    fn key(&self, case: &Case) -> String {
        case.key_for(self.caller.kind.name(), &self.caller.id).to_owned()
    }

    fn reads_request_of(&self, case: &Case, request: &InteragencyRequest) -> bool {
        let exchange = case.exchanges().find(|exchange| exchange.number == request.number);
        self.reads_request(request, exchange.map(|exchange| exchange.channel.as_str()))
    }

    fn request(
        &self,
        case: &Case,
        request: &InteragencyRequest,
        staff: v1::InteragencyRequest,
    ) -> v1::InteragencyRequest {
        if self.reads_request_of(case, request) {
            let way = |own: v1::RequestWay| public!(RequestWay of own { means, number, person, phone, day });
            return public!(InteragencyRequest of staff {
                number, authority, addressee, due, sent_at, answered_at, subject, answer;
                sent_by: staff.sent_by.map(way),
                answered_by: staff.answered_by.map(way)
            });
        }
        let way = |own: v1::RequestWay| public!(RequestWay of own { means, day });
        public!(InteragencyRequest of staff {
            number, authority, addressee, due, sent_at, answered_at;
            sent_by: staff.sent_by.map(way),
            answered_by: staff.answered_by.map(way)
        })
    }

    fn step(&self, case: &Case, record: &StepRecord, staff: v1::StepRecord) -> v1::StepRecord {
        let reads_request = case.request_of_step(record).is_none_or(|own| self.reads_request_of(case, own));
        // The staff's text of a hand-out also names the party.
        let is_public = !public_note(&record.step, reads_request).is_empty();
        public!(StepRecord of staff {
            number, step, from, to, time, actor, warnings;
            note: if is_public { staff.note } else { String::new() }
        })
    }
}

fn document(staff: v1::Document) -> v1::Document {
    public!(Document of staff { number, kind, form, handling, sheets, reference, note, added_at, added_by })
}

/// Reduces a case to its progress, which names no applicant.
pub(crate) fn progress(staff: v1::Case) -> v1::Case {
    let step = |own: v1::StepRecord| public!(StepRecord of own { number, from, to, time });
    public!(Case of staff {
        case_id, number, office, state, deadline;
        steps: staff.steps.into_iter().map(step).collect()
    })
}
