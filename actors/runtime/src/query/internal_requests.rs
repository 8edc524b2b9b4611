//! The list of an office's unanswered internal requests (R-C11).

use crate::query::{Snapshot, after_prefix};
use okno_domain::{
    case::{Case, InteragencyRequest},
    rows::{self, Table},
};
use okno_storage::error::StorageError;

impl Snapshot {
    /// Lists up to `limit` of an office's unanswered internal requests with their cases, those due first at the
    /// top. `office` must not contain a zero byte.
    pub fn internal_requests(
        &self,
        office: &str,
        limit: usize,
    ) -> Result<Vec<(Case, InteragencyRequest)>, StorageError> {
        let from = rows::case_by_office_prefix(office);
        let mut found = Vec::new();
        for (key, entity) in
            self.view.rows(Table::InternalRequest.number(), &from, &after_prefix(&from), None, limit)?
        {
            let Some(case) = self.entity::<Case>(entity.id())?.map(|read| read.value) else { continue };
            let number = rows::internal_request_number(&key);
            let request = case.requests().find(|request| Some(request.number) == number).cloned();
            found.extend(request.map(|request| (case, request)));
        }
        Ok(found)
    }
}
