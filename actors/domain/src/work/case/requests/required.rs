//! The requests that a service's rules require before a case goes on.
//!
//! A request that cannot be sent stays owed, until a letter has answered it or a head has waived it. Neither outlasts a party
//! that leaves the case, or whose numbers are corrected.

use crate::{
    case::{
        Case, ExchangeState, InteragencyRequest, Reply, amend::explained, check, decide::done, ledger::Entry,
    },
    catalogue::Dated,
    checked::Checked,
    entity::{Context, Decision, Refusal},
    exchange::Outcome,
    kinds::DataKind,
    mutants::{self, Fault},
    refusal::{ASK_UNKNOWN, REQUEST_UNCHECKED, refuse},
    typed::name_key,
    validators::expect_text,
};

/// A required request that has no answer yet.
#[derive(Debug, Clone)]
pub struct Owed<'a> {
    pub kind: &'a DataKind,
    /// Why it cannot be sent, if it cannot.
    pub obstacle: Option<Refusal>,
}

impl Case {
    /// Returns whether one of these alternative kinds is still owed. That is unknown if no module provides any of them.
    fn owed_of<'a>(&self, codes: &[String], dated: Dated<'a>) -> Checked<Owed<'a>> {
        let is_answered = self.exchanges().any(|one| {
            codes.contains(&one.kind)
                && self.is_about_party(one.number)
                && matches!(one.state, ExchangeState::Closed { outcome: Outcome::Answered, .. })
        });
        if is_answered || codes.iter().any(|code| self.ledger().waived.contains(code)) {
            return Checked::No;
        }
        let installed = Vec::from_iter(codes.iter().filter_map(|code| dated.catalogue.data_kind(code)));
        if installed.is_empty() {
            return Checked::Unknown(refuse(REQUEST_UNCHECKED).with("ask", codes.join(", ")));
        }
        let is_about_parties = |kind: &&DataKind| {
            let receivers = &kind.scope.receivers;
            receivers.is_empty() || self.applicants().any(|one| receivers.contains(&one.receiver_kind()))
        };
        let kinds = installed.into_iter().map(|(_, kind)| kind).filter(is_about_parties);
        let owed = Vec::from_iter(
            kinds.map(|kind| Owed { kind, obstacle: self.requestable(&kind.code, dated).err() }),
        );
        match (owed.iter().find(|one| one.obstacle.is_none()), owed.first()) {
            (Some(sendable), _) => Checked::Yes(sendable.clone()),
            (None, Some(first)) if !owed.iter().any(|one| self.has_letter_about(one.kind)) => {
                Checked::Yes(first.clone())
            }
            (None, _) => Checked::No,
        }
    }

    /// Returns the requests outside the channels that name this kind in their subject, and are about today's parties.
    fn letters_about(&self, kind: &DataKind) -> impl Iterator<Item = &InteragencyRequest> {
        let names = [name_key(&kind.code), name_key(&kind.title.ru)];
        self.requests().filter(move |one| {
            one.internal.is_none()
                && self.exchange_of(one.number).is_none()
                && one.number > self.ledger().outdated_requests
                && names.iter().any(|name| name_key(&one.subject).contains(name))
        })
    }

    /// Returns true if a letter about this kind has got its answer.
    fn has_letter_about(&self, kind: &DataKind) -> bool {
        self.letters_about(kind)
            .any(|one| one.answered_ms.is_some() && one.answer != Outcome::Withdrawn.name())
    }

    /// Returns true if the request has been sent, and has no answer yet. A letter counts only for one that no channel can take.
    pub(crate) fn is_asking(&self, owed: &Owed<'_>) -> bool {
        let is_open = |number| self.requests().any(|one| one.number == number && one.answered_ms.is_none());
        self.exchanges().any(|one| one.kind == owed.kind.code && is_open(one.number))
            || owed.obstacle.is_some() && self.letters_about(owed.kind).any(|one| one.answered_ms.is_none())
    }

    fn required_requests<'a>(&self, catalogue: Dated<'a>) -> Vec<Checked<Owed<'a>>> {
        let Some(service) = self.service(catalogue) else { return Vec::new() };
        self.requirements(service).requests().map(|codes| self.owed_of(codes, catalogue)).collect()
    }

    /// Returns the requests that hold the case back.
    pub fn owed_requests<'a>(&self, catalogue: Dated<'a>) -> Vec<Owed<'a>> {
        let owed = self.required_requests(catalogue).into_iter().filter_map(|one| match one {
            Checked::Yes(owed) => Some(owed),
            // Without the module, a clerk could do nothing about it. The step gets a warning instead.
            Checked::No | Checked::Unknown(_) => None,
        });
        owed.collect()
    }

    /// Returns the codes of [`Self::owed_requests`].
    pub fn awaited_requests(&self, catalogue: Dated<'_>) -> Vec<String> {
        self.owed_requests(catalogue).into_iter().map(|owed| owed.kind.code.clone()).collect()
    }

    /// Returns a warning for each required request whose module is not installed. No automatic step passes one.
    pub(crate) fn unchecked_requests(&self, catalogue: Dated<'_>) -> Vec<String> {
        let warnings = self.required_requests(catalogue).into_iter().filter_map(|one| match one {
            Checked::Unknown(why) => Some(format!("{} {}", why.reason, why.details["ask"])),
            Checked::Yes(_) | Checked::No => None,
        });
        warnings.filter(|_| !mutants::is_active(Fault::PassUnchecked)).collect()
    }

    pub(crate) fn waive_request(
        &self,
        code: &str,
        reason: &str,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        self.expect_head_for(("Отказаться от обязательного запроса", "waive a required request"), context)?;
        expect_text("reason", "Причина", reason, check::LINE_MAX)?;
        let owed = self.owed_requests(context.dated());
        if !self.is_open() || !owed.iter().any(|one| one.kind.code == code && one.obstacle.is_some()) {
            return Err(explained(
                ASK_UNKNOWN,
                "Этот запрос уже не нужен, или его можно отправить. Обновите страницу",
                "The case does not owe this request, or it can be sent: read the case again",
            ));
        }
        Ok(done(vec![Entry::Waived { kind: code.to_owned(), reason: reason.to_owned() }.into()], Reply::None))
    }
}
