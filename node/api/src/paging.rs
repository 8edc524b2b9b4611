//! Pagination of list methods: validates page sizes, and converts between page tokens and list positions.

use crate::{
    call::Call,
    failure::{Failure, Result},
};
use okno_runtime::ListCursor;

/// A requested page: its size, and the position after which it starts (`None` for the first page).
pub struct Page {
    pub size: usize,
    pub after: Option<Vec<u8>>,
}

impl Call {
    /// Validates a request's page size and page token. A size of 0 selects `default`. `filter` is the
    /// canonical form of the parameters that select the rows, and must match the one that the token was
    /// issued for.
    pub fn page(&self, size: u32, (default, max): (u32, u32), filter: &[u8], token: &str) -> Result<Page> {
        if size > max {
            return Err(Failure::field(
                "page_size",
                &format!("не более {max}"),
                &format!("expected at most {max}"),
            ));
        }
        let size = if size == 0 { default } else { size };
        let after = if token.is_empty() {
            None
        } else {
            let opened = self.tokens.decode_page(self.context.rule.method, filter, token);
            Some(opened.map_err(|_| Failure::page_token_stale())?)
        };
        Ok(Page { size: size as usize, after })
    }

    /// Returns the token for the page that starts after `position`.
    pub fn next_page(&self, filter: &[u8], position: &[u8]) -> String {
        self.tokens.page(self.context.rule.method, filter, position)
    }

    /// Returns one page of `items`, which must be sorted by `key`, and the token for the next page. The token
    /// is empty on the last page.
    pub fn page_by_text<T>(
        &self,
        page: &Page,
        filter: &[u8],
        items: impl Iterator<Item = T>,
        key: impl Fn(&T) -> &str,
    ) -> (Vec<T>, String) {
        let after = page.after.as_deref();
        let mut items = items.filter(|item| after.is_none_or(|after| key(item).as_bytes() > after));
        let found: Vec<T> = items.by_ref().take(page.size).collect();
        let next = match (found.last(), items.next()) {
            (Some(last), Some(_)) => self.next_page(filter, key(last).as_bytes()),
            _ => String::new(),
        };
        (found, next)
    }
}

pub(crate) fn cursor_bytes(cursor: &ListCursor) -> Vec<u8> {
    let length = u32::try_from(cursor.key.len()).unwrap_or_default();
    [&length.to_be_bytes(), cursor.key.as_slice(), cursor.entity.as_bytes()].concat()
}

pub(crate) fn cursor_from(bytes: &[u8]) -> Result<ListCursor> {
    let parsed = || {
        let (length, rest) = bytes.split_first_chunk::<4>()?;
        let (key, entity) = rest.split_at_checked(u32::from_be_bytes(*length) as usize)?;
        Some(ListCursor { key: key.to_vec(), entity: std::str::from_utf8(entity).ok()?.to_owned() })
    };
    parsed().ok_or_else(Failure::page_token_stale)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cursors_come_back() {
        let cursor = ListCursor { key: vec![0, 255, 1], entity: "case/1".into() };
        assert_eq!(cursor_from(&cursor_bytes(&cursor)), Ok(cursor));
        assert!(cursor_from(&[0, 0]).is_err());
        assert!(cursor_from(&[0, 0, 0, 9, 1]).is_err());
    }
}
