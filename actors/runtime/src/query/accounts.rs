//! Account list queries. The administrators' lists need no index, because a region has only a few thousand
//! accounts.

use crate::{
    load::load_partial,
    query::{Query, after_prefix},
};
use okno_domain::{
    account::{Account, DECOY_PREFIX},
    entity::EntityRef,
    registry::Kind,
    rows,
};
use okno_storage::{commit::EntityKey, error::StorageError};

/// One page of accounts, ordered by holder kind and id.
#[derive(Debug, Clone, PartialEq)]
pub struct AccountPage {
    pub accounts: Vec<Account>,
    /// The id after which the next page starts, or `None` on the last page.
    pub next: Option<String>,
}

impl Query {
    /// Returns true if the account with this entity id was closed and not opened again. It reads one row.
    pub fn is_account_closed(&self, id: &str) -> Result<bool, StorageError> {
        let this = EntityRef { kind: Kind::Account, id: id.to_owned() };
        let loaded = load_partial::<Account>(&self.reader.latest(), &this, |_| Vec::new())?;
        Ok(loaded.is_some_and(|(account, _)| account.head().closed))
    }

    /// Answers like [`Query::is_account_closed`] as of [`Query::applied`], and mostly from memory.
    pub fn was_account_closed(&self, id: &str) -> Result<bool, StorageError> {
        self.watchers.is_closed(id, self.applied().0, || self.is_account_closed(id))
    }

    /// Returns the accounts linked to the ESIA person `oid`. It returns at most two, which is enough to
    /// detect a duplicate link.
    pub fn accounts_of_esia(&self, oid: u64) -> Result<Vec<Account>, StorageError> {
        let (snapshot, row) = (self.snapshot()?, rows::account_by_esia(oid));
        let mut accounts = Vec::new();
        for (_, entity) in
            snapshot.view.rows(row.table.number(), &row.key, &after_prefix(&row.key), None, 2)?
        {
            accounts.extend(snapshot.entity::<Account>(entity.id())?.map(|read| read.value));
        }
        Ok(accounts)
    }

    /// Returns those of the accounts with these entity ids that exist.
    pub fn named_accounts(&self, ids: impl Iterator<Item = String>) -> Result<AccountPage, StorageError> {
        let (snapshot, mut accounts) = (self.snapshot()?, Vec::new());
        for id in ids {
            accounts.extend(snapshot.entity::<Account>(&id)?.map(|read| read.value));
        }
        Ok(AccountPage { accounts, next: None })
    }

    /// Returns up to `limit` accounts whose id starts with `prefix`, beginning after the id `after`. Decoys
    /// are omitted.
    pub fn accounts(
        &self,
        prefix: Option<&str>,
        after: Option<&str>,
        limit: usize,
    ) -> Result<AccountPage, StorageError> {
        let snapshot = self.snapshot()?;
        let key = |id: &str| EntityKey::parse(&format!("{}/{id}", Kind::Account.name())).ok();
        let start_after = after.or(prefix).and_then(key);
        let found = snapshot.view.entities(Kind::Account.name(), start_after.as_ref(), limit)?;
        let more = found.len() == limit;
        let of_prefix = |entity: &&EntityKey| {
            !entity.id().starts_with(DECOY_PREFIX)
                && prefix.is_none_or(|prefix| entity.id().starts_with(prefix))
        };
        let mut page = AccountPage { accounts: Vec::new(), next: None };
        for entity in found.iter().take_while(of_prefix) {
            page.accounts.extend(snapshot.entity::<Account>(entity.id())?.map(|read| read.value));
        }
        let last = found.last().filter(|last| more && of_prefix(last));
        page.next = last.map(|last| last.id().to_owned());
        Ok(page)
    }
}
