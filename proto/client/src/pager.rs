//! Reads a list page by page, with a bound in case a server never ends it.

use crate::{CallError, Class, Problem};
pub use okno_proto::calls::{List, Paged};
use tonic::Code;

/// The default bound. It is far above the length of any list that a program keeps in memory.
const PAGES_MAX: usize = 100_000;

/// A list has more pages than its pager may fetch.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("the list has more than {0} pages")]
pub struct TooManyPages(pub usize);

impl From<TooManyPages> for CallError {
    fn from(error: TooManyPages) -> Self {
        Self::new(Class::Refused, Problem::local(Code::OutOfRange, "GRPC_OUT_OF_RANGE", error.to_string()))
    }
}

/// A position in a list.
pub struct Pager<C> {
    /// The request for the next page.
    pub request: C,
    fetched: usize,
    pages_max: usize,
    has_ended: bool,
}

impl<C: Paged> Pager<C> {
    pub fn new(request: C) -> Self {
        Self::at_most(request, PAGES_MAX)
    }

    pub fn at_most(request: C, pages_max: usize) -> Self {
        Self { request, fetched: 0, pages_max, has_ended: false }
    }

    /// Returns true if the list goes on beyond the bound, so that [`Self::next`] would fail.
    pub fn is_cut(&self) -> bool {
        !self.has_ended && self.fetched == self.pages_max
    }

    /// Fetches the next page with `call`, or returns `None` after the last one.
    pub async fn next<F, E>(&mut self, call: impl FnOnce(C) -> F) -> Result<Option<C::Response>, E>
    where
        F: Future<Output = Result<C::Response, E>>,
        E: From<TooManyPages>,
    {
        if self.has_ended {
            return Ok(None);
        }
        if self.is_cut() {
            return Err(TooManyPages(self.pages_max).into());
        }
        let page = call(self.request.clone()).await?;
        self.fetched += 1;
        self.has_ended = !self.request.continue_after(&page);
        Ok(Some(page))
    }
}

impl<C: List> Pager<C> {
    /// Fetches the remaining pages with `call`, and returns their items.
    pub async fn all<F, E>(mut self, mut call: impl FnMut(C) -> F) -> Result<Vec<C::Item>, E>
    where
        F: Future<Output = Result<C::Response, E>>,
        E: From<TooManyPages>,
    {
        let mut all = Vec::new();
        while let Some(mut page) = self.next(&mut call).await? {
            all.append(C::items(&mut page));
        }
        Ok(all)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::v1::{ListOfficesRequest, ListOfficesResponse, Office};

    /// Serves three pages, of which the second is empty.
    async fn serve(request: ListOfficesRequest) -> Result<ListOfficesResponse, TooManyPages> {
        let (codes, next) = match request.page_token.as_str() {
            "" => (vec!["a", "b"], "second"),
            "second" => (vec![], "third"),
            _ => (vec!["c"], ""),
        };
        let offices =
            codes.into_iter().map(|code| Office { code: code.into(), ..Default::default() }).collect();
        Ok(ListOfficesResponse { offices, next_page_token: next.into(), ..Default::default() })
    }

    #[tokio::test]
    async fn a_list_that_ends_at_the_bound_is_complete() {
        let offices = Pager::at_most(ListOfficesRequest::default(), 3).all(serve).await.unwrap();
        assert_eq!(Vec::from_iter(offices.iter().map(|office| &office.code)), ["a", "b", "c"]);
    }

    #[tokio::test]
    async fn a_longer_list_is_an_error() {
        assert_eq!(Pager::at_most(ListOfficesRequest::default(), 2).all(serve).await, Err(TooManyPages(2)));
    }

    #[tokio::test]
    async fn a_failed_call_keeps_the_position() {
        let request = ListOfficesRequest { page_token: "third".into(), ..Default::default() };
        let mut pages = Pager::at_most(request, 1);
        assert!(pages.next(|_| async { Err(TooManyPages(0)) }).await.is_err());
        assert_eq!(pages.all(serve).await.unwrap().len(), 1);
    }
}
