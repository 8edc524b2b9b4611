//! The rules for printing a case's forms: who may print, and what must have happened first.
//!
//! A node stores a printed form as a file before it sends the command that records it. It checks these rules first, so that a
//! refused print leaves no file behind.

use crate::{
    case::{Case, Document, FeeStatus, State, Step, StepKind},
    catalogue::Dated,
    directory::{Directory, Role},
    entity::Refusal,
    refusal::{ACCESS_DENIED, FORM_NOT_DUE, refuse},
};

/// The event that a printed form confirms. A form must not confirm an event that has not happened.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Confirms<'a> {
    Acceptance,
    /// An acceptance, or the registration of a result that was ordered elsewhere.
    Registration,
    HandOut,
    /// A refusal by the authority or by the centre. `note` is the reason that the clerk typed, if any.
    Refusal {
        note: &'a str,
    },
}

/// Returns the refusal `FORM_NOT_DUE` with a Russian explanation and the expected state in English.
pub fn not_due(russian: &str, english: &str) -> Refusal {
    Refusal { text_ru: russian.to_owned(), ..refuse(FORM_NOT_DUE).with("expected", english) }
}

impl Case {
    /// Refuses unless `person` is an officer or head of the case's office. An auditor reads all cases, but prints and signs in none.
    pub fn expect_officer(&self, person: &str, directory: &Directory) -> Result<(), Refusal> {
        let works_here = directory.person(person).is_some_and(|person| {
            matches!(person.role, Role::Officer | Role::Head)
                && self.working_offices().any(|office| person.offices.iter().any(|own| own == office))
        });
        if works_here { Ok(()) } else { Err(refuse(ACCESS_DENIED)) }
    }

    /// Refuses a form that would confirm an event that has not happened.
    pub fn expect_happened(&self, event: Confirms<'_>) -> Result<(), Refusal> {
        let has_step = |kind| self.history().any(|record| record.step.kind() == kind);
        // The centre may refuse only while it has not accepted the case, which is when the case has no deadline.
        let is_refusable =
            || self.history().any(|record| record.to == State::Refused) || self.head().due.is_none();
        match event {
            _ if self.is_annulled() => Err(not_due("Дело аннулировано", "a case that is not annulled")),
            Confirms::Registration if has_step(StepKind::RegisterResult) => Ok(()),
            Confirms::Acceptance | Confirms::Registration if !has_step(StepKind::Accept) => {
                Err(not_due("Документы по этому делу ещё не приняты", "a case that was accepted"))
            }
            Confirms::HandOut if !has_step(StepKind::Issue) && !has_step(StepKind::HandOut) => {
                Err(not_due("По этому делу ещё ничего не выдано", "a case that was handed out"))
            }
            Confirms::Refusal { .. } if !is_refusable() => {
                Err(not_due("Отказа по этому делу нет", "a case that was refused, or is not accepted yet"))
            }
            Confirms::Refusal { note } if note.is_empty() && self.refusal_reason().is_empty() => {
                Err(not_due("Укажите в примечании причину отказа", "the reason of the refusal in `note`"))
            }
            _ => Ok(()),
        }
    }

    /// Refuses a payment slip unless the fee is due and its bank details are known.
    pub fn expect_payable(&self, catalogue: Dated<'_>) -> Result<(), Refusal> {
        let Some(fee) = self.fee(catalogue) else {
            return Err(not_due("Эта услуга бесплатна", "a service with a fee"));
        };
        Err(match fee.status {
            FeeStatus::Unassessed => not_due(
                "Пошлину по этому делу считают от стоимости. Сначала впишите её сумму",
                "a fee whose sum a clerk has entered",
            ),
            FeeStatus::Exempt => not_due("По льготе платить не нужно", "a fee that is not waived"),
            FeeStatus::Paid | FeeStatus::Unchecked => {
                not_due("Оплата уже записана в деле", "a fee that is not paid")
            }
            FeeStatus::Due | FeeStatus::Unknown if self.is_withdrawn() => {
                not_due("Дело прекращено, платить не нужно", "a case that is not withdrawn")
            }
            FeeStatus::Due | FeeStatus::Unknown if self.payee(catalogue).is_none() => not_due(
                "У услуги не указаны банковские реквизиты, поэтому квитанцию напечатать нельзя. Сообщите методологу",
                "a service whose fee has bank details",
            ),
            FeeStatus::Due | FeeStatus::Unknown => return Ok(()),
        })
    }

    /// Refuses an application for a refund unless something may be refunded.
    pub fn expect_refundable(&self, catalogue: Dated<'_>) -> Result<(), Refusal> {
        let balance = self.balance(catalogue);
        match balance.refundable {
            0 if balance.disputed > 0 => Err(not_due(
                "Этот платёж зачтён в другом деле. Если он общий, впишите на вкладке «Пошлина» всю его сумму и долю каждого дела",
                "a payment whose total covers the shares of all cases",
            )),
            0 => Err(not_due(
                "Возвращать нечего: в деле нет неиспользованных денег",
                "a paid case that was withdrawn or overpaid",
            )),
            _ => Ok(()),
        }
    }

    /// Returns the reason given with the case's latest outcome. It is empty if that outcome is a result, or if there is none.
    fn refusal_reason(&self) -> &str {
        self.history().fold("", |latest, record| match &record.step {
            Step::ReceiveRefusal { reason, .. } | Step::RefuseApplication { reason } => reason,
            Step::ReceiveResult { .. } => "",
            _ => latest,
        })
    }

    /// Returns a document's Russian name. If the case's service does not list its kind, the officer's note is
    /// used.
    pub fn document_name(&self, document: &Document, catalogue: Dated<'_>) -> String {
        match self.service(catalogue).and_then(|service| service.document(&document.kind)) {
            Some(kind) => kind.name.ru.clone(),
            None if !document.note.is_empty() => document.note.clone(),
            None if document.effective_kind() == okno_application::documents::RESULT => {
                "Результат услуги".to_owned()
            }
            None if document.effective_kind() == "other" => "Иной документ".to_owned(),
            None => document.kind.clone(),
        }
    }
}
