//! Finds the records of one caller, in whichever form the trail names it.

use super::{Inquiry, describe};
use crate::failure::Failure;
use okno_domain::{account::Account, grant::Grantee};
use okno_infra::security_log::{Action, Record, trail::Filter};
use std::{ops::ControlFlow, time::Instant};

impl Inquiry {
    /// Converts a typed caller into a principal, and adds a warning if nothing knows that caller.
    pub(super) fn principal(&mut self, text: &str) -> Result<Option<String>, Failure> {
        let Some(principal) = self.backend.audit_principal(text)? else { return Ok(None) };
        if !self.is_known(&principal)? {
            self.notices.push(self.language.t(
                "Такая учётная запись не найдена, поэтому пустой ответ ничего не доказывает. Проверьте написание. \
                 Удалённого сотрудника ищите по имени для входа.",
                "No such account was found, so an empty answer proves nothing. Check the spelling. \
                 Search for a removed employee by login.",
            ));
        }
        Ok(Some(principal))
    }

    /// Returns whether `principal` has an open or closed account.
    pub(super) fn has_account(&self, principal: &str) -> Result<bool, Failure> {
        let id = principal.replacen('/', ":", 1);
        let found = self.backend.query.snapshot().and_then(|snapshot| snapshot.entity::<Account>(&id));
        Ok(found.map_err(|error| self.backend.storage_failure(error))?.is_some())
    }

    fn is_known(&mut self, principal: &str) -> Result<bool, Failure> {
        let (kind, id) = principal.split_once('/').unwrap_or_default();
        let world = self.backend.query.world();
        if kind == "operator" && world.directory.person(id).is_some()
            || Grantee::parse(kind).is_some_and(|kind| world.directory.grant(kind, id).is_some())
            || self.has_account(principal)?
        {
            return Ok(true);
        }
        let mut seen = false;
        self.scan(&Filter { principal: Some(principal.to_owned()), ..Filter::default() }, |_| {
            seen = true;
            ControlFlow::Break(())
        })?;
        let own = |record: &Record| describe::principal(&record.event.principal) == principal;
        Ok(seen || !self.denials(&Filter::default(), 1, own)?.is_empty())
    }

    /// Returns the newest `limit` wanted denials of any caller. It uses at most half of the remaining time.
    fn denials(
        &mut self,
        filter: &Filter,
        limit: usize,
        wanted: impl Fn(&Record) -> bool,
    ) -> Result<Vec<Record>, Failure> {
        let (now, until, mut found) = (Instant::now(), self.scan_until, Vec::new());
        self.scan_until = now + until.saturating_duration_since(now) / 2;
        let scanned = self.scan(
            &Filter { principal: None, actions: vec![Action::Denied], ..filter.clone() },
            |record| {
                found.extend(Some(record).filter(&wanted));
                if found.len() < limit { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
            },
        );
        self.scan_until = until;
        scanned.map(|()| found)
    }

    /// Works like [`Self::scan`], but also finds a caller's denials that are stored under its certificate's URI, and the
    /// failed sign-ins to its account. `visit` must break within `limit` records.
    pub(super) fn scan_with_denials(
        &mut self,
        filter: &Filter,
        limit: usize,
        mut visit: impl FnMut(Record) -> ControlFlow<()>,
    ) -> Result<(), Failure> {
        let lists_denials = filter.actions.is_empty() || filter.actions.contains(&Action::Denied);
        let Some(principal) = filter.principal.as_deref().filter(|_| lists_denials) else {
            return self.scan(filter, visit);
        };
        let elsewhere = |Record { event, .. }: &Record| {
            event.principal != principal
                && (describe::principal(&event.principal) == principal
                    || describe::tried_account(event).is_some_and(|account| account == principal))
        };
        let mut denials = self.denials(filter, limit, elsewhere)?.into_iter().peekable();
        let mut flow = ControlFlow::Continue(());
        self.scan(filter, |record| {
            let position = record.position();
            let newer = std::iter::from_fn(|| denials.next_if(|denial| denial.position() > position));
            flow = newer.chain([record]).try_for_each(&mut visit);
            flow
        })?;
        if flow.is_continue() {
            let _ = denials.try_for_each(visit);
        }
        Ok(())
    }
}
