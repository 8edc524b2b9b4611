//! Lists of accounts: those for administrators need no index, because a region has some thousand.

use crate::query::{Query, after_prefix};
use okno_domain::{account::Account, registry::Kind, rows};
use okno_storage::{commit::EntityKey, error::StorageError};

/// One page, by kind of holder and id.
#[derive(Debug, Clone, PartialEq)]
pub struct AccountPage {
    pub accounts: Vec<Account>,
    /// The id to go on behind; `None`: the list ends here.
    pub next: Option<String>,
}

impl Query {
    /// The accounts that are linked to a person of ESIA; two at most, which is one too many.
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

    /// Accounts whose id begins with `prefix`, behind the id `after`, at most `limit`.
    pub fn accounts(
        &self,
        prefix: Option<&str>,
        after: Option<&str>,
        limit: usize,
    ) -> Result<AccountPage, StorageError> {
        let snapshot = self.snapshot()?;
        let key = |id: &str| EntityKey::parse(&format!("{}/{id}", Kind::Account.name())).ok();
        let behind = after.or(prefix).and_then(key);
        let found = snapshot.view.entities(Kind::Account.name(), behind.as_ref(), limit)?;
        let more = found.len() == limit;
        let of_prefix = |entity: &&EntityKey| prefix.is_none_or(|prefix| entity.id().starts_with(prefix));
        let mut page = AccountPage { accounts: Vec::new(), next: None };
        for entity in found.iter().take_while(of_prefix) {
            page.accounts.extend(snapshot.entity::<Account>(entity.id())?.map(|read| read.value));
        }
        let last = found.last().filter(|last| more && of_prefix(last));
        page.next = last.map(|last| last.id().to_owned());
        Ok(page)
    }
}
