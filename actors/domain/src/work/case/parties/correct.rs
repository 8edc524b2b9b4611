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
    privacy::Party,
    refusal::{CASE_CLOSED, FIELD_INVALID, FIELDS_KEPT, refuse},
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
    /// Decides a correction. The number and kinds of the applicants can change in a draft, and with a reason until the
    /// papers leave.
    pub(crate) fn correct(
        &self,
        applicants: &[Arc<Applicant>],
        ids: &[u32],
        reason: &str,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        if is_done(self.state()) {
            return Err(refuse(CASE_CLOSED).with("state", self.state().name()));
        }
        expect_len("reason", reason, check::LINE_MAX)?;
        if !ids.is_empty()
            && (ids.len() != applicants.len()
                || (0..ids.len()).any(|at| ids[at] != 0 && ids[..at].contains(&ids[at])))
        {
            return Err(refuse(FIELD_INVALID).with("party_ids", "one for each applicant, and none twice"));
        }
        ids.iter().filter(|id| **id != 0).try_for_each(|id| self.party(*id).map(drop))?;
        if self.has_automatic_result() && self.positions_of(applicants, &[]).contains(&None) {
            return Err(crate::case::amend::explained(
                crate::refusal::CORRECTION_IMPOSSIBLE,
                "Результат получен для прежнего заявителя, поэтому заменить его другим человеком нельзя. Попросите руководителя аннулировать дело и примите новое заявление",
                "The result was made for the present applicant, so nobody can take their place. Ask a head to annul the case, and take a new application",
            ));
        }
        let service = self.known_service(context.dated())?;
        let alike = self.applicants.iter().zip(applicants).all(|(before, after)| before.is_like(after));
        if applicants.len() != self.applicants.len() || !alike {
            let is_justified = self.is_correctable()
                && !reason.trim().is_empty()
                && level::allows(context.level, level::RULES);
            if is_justified || self.state() == State::Draft && level::allows(context.level, level::SERVICES) {
                return self.replace(applicants, reason, service, context);
            }
            return Err(crate::case::amend::explained(FIELD_INVALID,
"Состав заявителей меняют с указанием причины и только пока документы не переданы в ведомство",
"The parties can change only with a reason, and only until the papers go to the authority").with("applicants",
                format!("{}, of the same kinds in the same order", self.applicants.len()),
            ));
        }
        let earlier = self.earlier_of(applicants, ids);
        let applicants = &with_own_roles(applicants, &earlier);
        let pairs = || self.applicants.iter().zip(applicants);
        let today = check::today(&self.root.office, context);
        let mut warnings = check::corrected(&self.applicants, applicants, today, context.level)?;
        warnings.extend(roles::minor_warnings(applicants, today, context));
        for (before, after) in pairs() {
            // An attorney who was accepted stays accepted, but nobody else becomes one against the rules.
            // Ignored: the refusal says only that the earlier attorney was such an exception.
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
            let documents = if level::allows(context.level, level::INTAKE) {
                self.recited(applicants, &earlier)
            } else {
                Vec::new()
            };
            let corrected =
                Corrected { applicants: changed, reason: reason.trim().to_owned(), warnings, documents };
            decision.events.push(Event::ApplicantsCorrected(Box::new(corrected)));
            decision.events.extend(self.list_keys(applicants, context));
        }
        Ok(decision)
    }

    /// Returns true if another open case, which is not of this one's batch, has a party that this correction changes here.
    pub fn leaves_uncorrected(&self, other: &Self, corrected: &[Arc<Applicant>]) -> bool {
        let details = |one: &Applicant| one.clone().with_role("");
        let corrected = Vec::from_iter(corrected.iter().map(|one| details(one)));
        let mut changed = self.applicants().map(details).filter(|own| !corrected.contains(own));
        other.id != self.id
            && other.is_open()
            && !self.shares_batch_with(other)
            && changed.any(|own| other.applicants().any(|one| details(one) == own))
    }

    /// Returns the rows of the list of documents that cite a corrected document, with their new references.
    fn recited(&self, applicants: &[Arc<Applicant>], earlier: &[&Applicant]) -> Vec<Arc<Document>> {
        let pairs = earlier.iter().zip(applicants).filter(|(before, after)| before.is_like(after));
        let pairs = pairs.flat_map(|(before, after)| before.citations().into_iter().zip(after.citations()));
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

    /// Returns for each applicant of a correction the position of the same party in the case, from 0.
    fn positions_of(&self, applicants: &[Arc<Applicant>], ids: &[u32]) -> Vec<Option<usize>> {
        let (known, after) =
            (self.parties(), Party::follow(&self.members(), applicants.iter().map(Arc::as_ref), ids));
        after
            .iter()
            .filter(|one| one.is_applicant())
            .map(|one| known.iter().position(|old| old.id == one.id))
            .collect()
    }

    /// Returns for each applicant the stored one that it corrects or replaces. There must be as many of both.
    fn earlier_of(&self, applicants: &[Arc<Applicant>], ids: &[u32]) -> Vec<&Applicant> {
        let positions = self.positions_of(applicants, ids);
        let mut vacated = (0..positions.len()).filter(|at| !positions.contains(&Some(*at)));
        positions.iter().filter_map(|at| self.applicants().nth(at.or_else(|| vacated.next())?)).collect()
    }

    /// Completes a correction that has no field of feature level 9, because its client may not know them. Returns a warning
    /// for each applicant who keeps something. A new party inherits nothing.
    pub fn complete_correction(&self, applicants: &mut [Arc<Applicant>], ids: &[u32]) -> Vec<String> {
        if applicants.len() > crate::case::APPLICANTS_MAX
            || applicants.iter().any(|applicant| applicant.has_later_fields())
        {
            return Vec::new();
        }
        let mut warnings = Vec::new();
        for (n, at) in self.positions_of(applicants, ids).into_iter().enumerate() {
            let Some(at) = at else { continue };
            let given = applicants[n].fields();
            Arc::make_mut(&mut applicants[n]).restore_later_fields(&self.applicants[at]);
            let kept: Vec<_> = applicants[n]
                .fields()
                .into_iter()
                .filter(|field| !given.contains(field))
                .map(|(path, _)| path)
                .collect();
            warnings.extend(
                (!kept.is_empty())
                    .then(|| format!("{} applicants[{n}]: {}", FIELDS_KEPT.code, kept.join(", "))),
            );
        }
        warnings
    }

    /// Decides a new list of applicants, which is validated as at the opening.
    fn replace(
        &self,
        applicants: &[Arc<Applicant>],
        reason: &str,
        service: &Service,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let today = check::today(&self.root.office, context);
        let mut warnings = check::applicants(applicants, service, today, context)?;
        if self.state() != State::Draft {
            warnings.extend(roles::expect_counts(applicants, service)?);
        }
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

/// Keeps the parties' roles if a correction gives none, because released clients do not know them.
fn with_own_roles(applicants: &[Arc<Applicant>], earlier: &[&Applicant]) -> Vec<Arc<Applicant>> {
    if applicants.iter().any(|applicant| !applicant.role().is_empty()) {
        return applicants.to_vec();
    }
    earlier
        .iter()
        .zip(applicants)
        .map(|(before, after)| Arc::new(Applicant::clone(after).with_role(before.role())))
        .collect()
}
