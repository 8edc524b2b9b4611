//! Finds the case that a typed text names: by its id, by its number, or by its number in the system from which it was imported.

use crate::{
    backend::Backend,
    failure::{Failure, Result},
    lookup::{case_ref, case_unknown},
};
use okno_domain::{
    case::Case,
    number::{CaseNumber, InvalidNumber},
};
use okno_runtime::CaseFilter;

/// What a typed text names.
pub(crate) enum NamedCase {
    /// An id that was typed is not checked, so its case need not exist.
    Id(String),
    /// The id of the erased case that had this number.
    Erased(String),
    /// A valid number that no case has.
    Unknown,
}

impl Backend {
    /// Returns the accepted case with this number, if there is one.
    pub(crate) fn case_by_number(&self, number: CaseNumber) -> Result<Option<Case>> {
        let found = self.blocking_read(|| self.query.list_cases(&CaseFilter::Number(number), None, 1))?;
        Ok(found.cases.into_iter().next().map(|read| read.value))
    }

    /// Returns the case whose own number is `text`.
    pub(crate) fn case_by_own_number(&self, text: &str) -> Result<Option<Case>> {
        text.trim().parse().map_or(Ok(None), |number| self.case_by_number(number))
    }

    pub(crate) fn cases_by_old_number(&self, text: &str) -> Result<Vec<Case>> {
        let found = self.query.snapshot().and_then(|snapshot| snapshot.cases_by_old_number(text));
        found.map_err(|error| self.storage_failure(error))
    }

    /// Returns the cases that have this number now or had it in the system from which they were imported.
    pub(crate) fn cases_by_any_number(&self, text: &str) -> Result<Vec<Case>> {
        let mut cases = self.cases_by_old_number(text)?;
        cases.extend(self.case_by_own_number(text)?);
        Ok(cases)
    }

    /// Resolves what staff have typed into `field`. Old numbers are not unique, so the cases for which `is_near` holds go first.
    /// Among equals, a case's own number goes before an old one.
    pub(crate) fn named_case(
        &self,
        field: &str,
        text: &str,
        is_near: impl Fn(&Case) -> bool,
    ) -> Result<NamedCase> {
        if let Ok(target) = case_ref(text) {
            return Ok(NamedCase::Id(target.id));
        }
        let (number, mut old) = (text.trim().parse::<CaseNumber>(), self.cases_by_old_number(text)?);
        let has_near = old.iter().any(&is_near);
        if let Ok(number) = number {
            if let Some(own) = self.case_by_number(number)?.filter(|own| !has_near || is_near(own)) {
                return Ok(NamedCase::Id(own.id().to_owned()));
            }
            let erased =
                self.blocking_read(|| self.query.snapshot()?.erased_by_number("", &number.to_string()))?;
            if let Some(erased) = erased.filter(|_| !has_near) {
                return Ok(NamedCase::Erased(erased.id));
            }
        }
        old.retain(|case| !has_near || is_near(case));
        // A corrected row of an import has the old number of the annulled case that it replaces.
        if old.iter().any(|case| !case.is_annulled()) {
            old.retain(|case| !case.is_annulled());
        }
        let (russian, english) = match (&old[..], number) {
            ([only], _) => return Ok(NamedCase::Id(only.id().to_owned())),
            ([], Ok(_)) => return Ok(NamedCase::Unknown),
            ([], Err(InvalidNumber::CheckDigit)) => (
                "в номере дела ошибка: контрольная цифра не сходится",
                "the check digit is wrong: there is a mistake in the number",
            ),
            ([], Err(InvalidNumber::Form)) => {
                ("в номере дела ошибка: в нём 11 цифр", "expected a case's number of 11 digits, or its id")
            }
            _ => (
                "этот прежний номер есть у нескольких дел: впишите номер дела из 11 цифр",
                "several cases had this number in another system: give the case's own",
            ),
        };
        Err(Failure::field(field, russian, english))
    }

    /// Like [`Self::named_case`], for a case that must exist.
    pub(crate) fn typed_case(
        &self,
        field: &str,
        text: &str,
        is_near: impl Fn(&Case) -> bool,
    ) -> Result<Case> {
        match self.named_case(field, text, is_near)? {
            NamedCase::Id(id) => self.stored_case(&id),
            NamedCase::Erased(_) | NamedCase::Unknown => Err(case_unknown()),
        }
    }
}
