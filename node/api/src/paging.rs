//! Page sizes and tokens.

use crate::{backend::Backend, failure::Failure, middleware::CallContext};
use okno_runtime::ListCursor;

/// The page that was asked for: its size, and the position after which it begins.
pub struct Page {
    pub size: usize,
    pub after: Option<Vec<u8>>,
}

impl Backend {
    /// Reads size and token of a page. `filter` is the canonical form of what decides which rows are listed.
    pub fn page(
        &self,
        context: &CallContext,
        size: u32,
        (default, max): (u32, u32),
        filter: &[u8],
        token: &str,
    ) -> Result<Page, Failure> {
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
            let opened = self.tokens.open_page(context.rule.method, filter, token);
            Some(opened.map_err(|_| Failure::page_token_stale())?)
        };
        Ok(Page { size: size as usize, after })
    }

    /// The token of the page behind `position`.
    pub fn next_page(&self, context: &CallContext, filter: &[u8], position: &[u8]) -> String {
        self.tokens.page(context.rule.method, filter, position)
    }

    /// Pages a list that is sorted by text keys: skips to the token's position and takes a page.
    pub fn page_by_text<T>(
        &self,
        context: &CallContext,
        page: &Page,
        filter: &[u8],
        items: impl Iterator<Item = T>,
        key: impl Fn(&T) -> &str,
    ) -> (Vec<T>, String) {
        let after = page.after.as_deref();
        let mut items = items.filter(|item| after.is_none_or(|after| key(item).as_bytes() > after));
        let found: Vec<T> = items.by_ref().take(page.size).collect();
        let next = match (found.last(), items.next()) {
            (Some(last), Some(_)) => self.next_page(context, filter, key(last).as_bytes()),
            _ => String::new(),
        };
        (found, next)
    }
}

pub(crate) fn cursor_bytes(cursor: &ListCursor) -> Vec<u8> {
    let length = u32::try_from(cursor.key.len()).unwrap_or_default();
    [&length.to_be_bytes(), cursor.key.as_slice(), cursor.entity.as_bytes()].concat()
}

pub(crate) fn cursor_from(bytes: &[u8]) -> Result<ListCursor, Failure> {
    let parsed = || {
        let (length, rest) = bytes.split_first_chunk::<4>()?;
        let (key, entity) = rest.split_at_checked(u32::from_be_bytes(*length) as usize)?;
        Some(ListCursor { key: key.to_vec(), entity: std::str::from_utf8(entity).ok()?.to_owned() })
    };
    parsed().ok_or_else(Failure::page_token_stale)
}
