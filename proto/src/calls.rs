//! Type-level descriptions of the unary methods of `okno.v1`. Each request type implements [`Call`], which
//! gives its method path, its response type and whether it mutates.
//!
//! `build.rs` generates the implementations from the contracts, so new methods are included automatically.

use crate::v1::{self, RequestMeta};

/// The effect of a call on the cluster's state, which determines how it may be retried.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Effect {
    /// The call changes state. It carries a request id, and an attempt's outcome can be unknown.
    Mutates,
    /// The call does not change the cluster's state and is always safe to retry.
    Reads,
}

/// Routing and freshness information taken from a response. A field is 0 if the response does not provide it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Hints {
    pub served_by: u64,
    pub leader: u64,
    pub applied_index: u64,
}

/// The request type of a unary method.
pub trait Call: prost::Message + Clone + 'static {
    type Response: prost::Message + Default + 'static;
    /// The method's gRPC path, `/package.Service/Method`.
    const PATH: &'static str;
    const EFFECT: Effect;
    /// True if the response holds no file, message body or printed sheet.
    const SMALL_RESPONSE: bool = false;
    /// True if the response has a repeated field of its own, as a page of a list and a report do.
    const LIST_RESPONSE: bool = true;
    /// Returns the request's [`RequestMeta`] so that the request id can be filled in, or `None` for reads.
    fn request_meta(&mut self) -> Option<&mut RequestMeta>;
    fn hints(response: &Self::Response) -> Hints;
}

/// A request whose response comes in pages.
#[doc(hidden)]
pub trait Paged: Call {
    /// Makes this the request for the page after `page`. Returns false if there is none.
    fn continue_after(&mut self, page: &Self::Response) -> bool;
}

/// A paged request that has a page size. Its items are the first repeated field of the response.
#[doc(hidden)]
pub trait List: Paged {
    type Item;
    fn limit_page_size(&mut self, most: u32);
    fn items(page: &mut Self::Response) -> &mut Vec<Self::Item>;
    /// Adds the items of `page` to `all`, which also takes its metadata and its token.
    fn append(all: &mut Self::Response, page: Self::Response);
}

/// A callback that [`with_call`] invokes with the request type of a method that is known only at run time.
pub trait WithCall {
    type Output;
    fn with<C>(self) -> Self::Output
    where
        C: Call + prost::Name + Default,
        C::Response: prost::Name;
}

include!(concat!(env!("OUT_DIR"), "/calls.rs"));

#[cfg(test)]
mod tests {
    use super::*;

    fn effect_of<C: Call>(mut request: C) -> (&'static str, Effect) {
        assert_eq!(request.request_meta().is_some(), C::EFFECT == Effect::Mutates);
        assert!(PATHS.contains(&(C::PATH, C::EFFECT)));
        (C::PATH, C::EFFECT)
    }

    #[test]
    fn a_response_with_a_file_or_a_body_is_not_small() {
        let small = [
            v1::AddDocumentRequest::SMALL_RESPONSE,
            v1::OpenCaseRequest::SMALL_RESPONSE,
            v1::PrintCaseFormRequest::SMALL_RESPONSE,
            v1::PullMessagesRequest::SMALL_RESPONSE,
        ];
        assert_eq!(small, [true, true, false, false]);
        assert_eq!([v1::GetCaseRequest::LIST_RESPONSE, v1::ListCasesRequest::LIST_RESPONSE], [false, true]);
    }

    #[test]
    fn a_method_mutates_if_its_request_has_an_identity() {
        let open = effect_of(v1::OpenCaseRequest::default());
        assert_eq!(open, ("/okno.v1.CaseService/OpenCase", Effect::Mutates));
        let get = effect_of(v1::GetCaseRequest::default());
        assert_eq!(get, ("/okno.v1.CaseService/GetCase", Effect::Reads));
        assert_eq!(
            effect_of(v1::SetLogFilterRequest::default()).1,
            Effect::Reads,
            "of one node, not of the cluster"
        );
        assert!(PATHS.iter().all(|(path, _)| !path.contains("Watch")), "streams are no calls");
    }

    #[test]
    fn a_call_is_found_by_its_path() {
        struct Path;
        impl WithCall for Path {
            type Output = &'static str;
            fn with<C: Call>(self) -> &'static str {
                C::PATH
            }
        }
        assert!(PATHS.iter().all(|(path, _)| with_call(path, Path) == Some(path)));
        assert_eq!(with_call("/okno.v1.CaseService/WatchCases", Path), None);
    }

    #[test]
    fn hints_are_found_wherever_a_response_has_them() {
        let meta = v1::WriteMeta { applied_index: 7, served_by: 2, leader: 1, ..Default::default() };
        let written = v1::OpenCaseResponse { meta: Some(meta), ..Default::default() };
        let all = Hints { served_by: 2, leader: 1, applied_index: 7 };
        assert_eq!(v1::OpenCaseRequest::hints(&written), all);
        let status = v1::GetStatusResponse { node_id: 2, leader: 1, applied_index: 7, ..Default::default() };
        assert_eq!(v1::GetStatusRequest::hints(&status), all);
        let change = v1::MemberChange { served_by: 2, ..Default::default() };
        let changed = v1::AddMemberResponse { change: Some(change) };
        assert_eq!(v1::AddMemberRequest::hints(&changed), Hints { served_by: 2, ..Hints::default() });
        assert_eq!(v1::OpenCaseRequest::hints(&v1::OpenCaseResponse::default()), Hints::default());
    }
}
