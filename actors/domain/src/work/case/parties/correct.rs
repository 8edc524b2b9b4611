//! Corrects mistakes in the applicants' details, which is possible until the hand-out. The list of documents
//! follows a corrected passport, and `edition` stores the answers that follow. The previous values remain in the case's history.

use crate::{
    case::{
        Case, Corrected, Correction, Document, Event, Replaced, Reply, State, check, decide::done,
        officer::is_done, roles,
    },
    catalogue::Service,
    entity::{Context, Decision, Refusal},
    level,
    people::Applicant,
    refusal::{CASE_CLOSED, FIELD_INVALID, SERVICE_UNKNOWN, refuse},
    validators::expect_len,
};
use okno_application::typed::corrected_reference;
use std::sync::Arc;

/// The length from which a number identifies its document in any row. A shorter one, such as that of the power
/// of attorney № 7, is looked for only in the rows of [`POWER_OF_ATTORNEY`].
const DISTINCT_NUMBER: usize = 6;
const POWER_OF_ATTORNEY: &str = "power-of-attorney";
/// The maximum number of rows that one correction rewrites: one for each document of eight represented parties.
/// It keeps the commit within its size limit.
const RECITED_MAX: usize = 24;

impl Case {
    /// Decides a correction. The number and kinds of the applicants can change only in a draft, because the
    /// receipt lists them.
    pub(crate) fn correct(
        &self,
        applicants: &[Arc<Applicant>],
        reason: &str,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        if is_done(self.state()) {
            return Err(refuse(CASE_CLOSED).with("state", self.state().name()));
        }
        expect_len("reason", reason, check::LINE_MAX)?;
        let service = self.service(context.catalogue);
        let alike = self.applicants.iter().zip(applicants).all(|(before, after)| before.is_like(after));
        if applicants.len() != self.applicants.len() || !alike {
            if self.state() == State::Draft && level::allows(context.level, level::SERVICES) {
                return self.replace(applicants, reason, service, context);
            }
            return Err(refuse(FIELD_INVALID).with(
                "applicants",
                format!("{}, of the same kinds in the same order", self.applicants.len()),
            ));
        }
        let applicants = &self.with_own_roles(applicants);
        let pairs = || self.applicants.iter().zip(applicants);
        let today = check::today(&self.root.office, context);
        let mut warnings = check::corrected(&self.applicants, applicants, today, context.level)?;
        warnings.extend(roles::minor_warnings(applicants, today, context));
        if let Some(service) = service {
            for (before, after) in pairs() {
                // An attorney who was accepted stays accepted, but nobody else becomes one against the rules.
                if check::expect_represented(before, service).is_ok() {
                    check::expect_represented(after, service)?;
                }
            }
            if pairs().any(|(before, after)| before.role() != after.role()) {
                roles::expect_known_roles(applicants, service)?;
                if self.state() != State::Draft {
                    roles::expect_counts(applicants, service)?;
                }
            }
            warnings.extend(self.answers_warning(service).filter(|_| self.root.edition.is_some()));
        }
        let changed: Vec<_> = (1..)
            .zip(pairs())
            .filter(|(_, (before, after))| before != after)
            .map(|(number, (before, after))| Correction {
                number,
                before: Arc::clone(before),
                after: Arc::clone(after),
            })
            .collect();
        let mut decision = done(Vec::new(), Reply::Corrected { warnings: warnings.clone() });
        if !changed.is_empty() {
            let documents =
                if level::allows(context.level, level::INTAKE) { self.recited(&changed) } else { Vec::new() };
            let corrected =
                Corrected { applicants: changed, reason: reason.trim().to_owned(), warnings, documents };
            decision.events.push(Event::ApplicantsCorrected(Box::new(corrected)));
            decision.events.extend(self.list_keys(applicants, context));
        }
        Ok(decision)
    }

    /// Returns the rows of the list of documents that cite a corrected document, with their new references.
    fn recited(&self, changed: &[Correction]) -> Vec<Arc<Document>> {
        let pairs =
            changed.iter().flat_map(|one| one.before.citations().into_iter().zip(one.after.citations()));
        let pairs: Vec<_> =
            pairs.filter(|(before, after)| before != after && !after.number.is_empty()).collect();
        let recite = |document: &Document| {
            let own = pairs.iter().filter(|(before, _)| {
                before.number.chars().count() >= DISTINCT_NUMBER || document.kind == POWER_OF_ATTORNEY
            });
            let reference = corrected_reference(&document.reference, &Vec::from_iter(own.cloned()));
            let is_new = reference != document.reference && reference.chars().count() <= check::LINE_MAX;
            is_new.then(|| Arc::new(Document { reference, ..document.clone() }))
        };
        self.documents.iter().filter_map(|(_, document)| recite(document)).take(RECITED_MAX).collect()
    }

    /// Keeps the parties' roles if a correction gives none, because released clients do not know them.
    fn with_own_roles(&self, applicants: &[Arc<Applicant>]) -> Vec<Arc<Applicant>> {
        if applicants.iter().any(|applicant| !applicant.role().is_empty()) {
            return applicants.to_vec();
        }
        let pairs = self.applicants.iter().zip(applicants);
        pairs.map(|(before, after)| Arc::new(Applicant::clone(after).with_role(before.role()))).collect()
    }

    /// Decides a draft's new list of applicants, which is validated as at the opening.
    fn replace(
        &self,
        applicants: &[Arc<Applicant>],
        reason: &str,
        service: Option<&Service>,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let service =
            service.ok_or_else(|| refuse(SERVICE_UNKNOWN).with("service", self.root.service.as_str()))?;
        let today = check::today(&self.root.office, context);
        let mut warnings = check::applicants(applicants, service, today, context)?;
        warnings.extend(roles::minor_warnings(applicants, today, context));
        warnings.extend(self.answers_warning(service));
        let replaced = Replaced {
            before: self.applicants.clone(),
            after: applicants.to_vec(),
            reason: reason.trim().to_owned(),
            warnings: warnings.clone(),
        };
        let mut decision =
            done(vec![Event::ApplicantsReplaced(Box::new(replaced))], Reply::Corrected { warnings });
        decision.events.extend(self.list_keys(applicants, context));
        Ok(decision)
    }

    pub(crate) fn apply_replacement(&mut self, replaced: &Replaced) {
        self.applicants.clone_from(&replaced.after);
        self.root.applicant_keys = roles::root_keys(&self.applicants);
        self.root.warnings.clone_from(&replaced.warnings);
    }

    pub(crate) fn apply_correction(&mut self, corrected: &Corrected) {
        for Correction { number, after, .. } in &corrected.applicants {
            let at = usize::try_from(*number).ok().and_then(|number| number.checked_sub(1));
            if let Some(applicant) = at.and_then(|at| self.applicants.get_mut(at)) {
                *applicant = Arc::clone(after);
            }
        }
        corrected.documents.iter().for_each(|document| self.put_document(Arc::clone(document)));
        self.root.applicant_keys = roles::root_keys(&self.applicants);
        // The warnings stored at opening described the old applicant data, so replace them with the
        // correction's.
        self.root.warnings.clone_from(&corrected.warnings);
    }
}
