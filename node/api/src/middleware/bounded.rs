//! The answer of a stream that lasts as long as something else, such as the session it was opened with.

use futures::future::BoxFuture;
use http::HeaderMap;
use http_body::{Body as HttpBody, Frame};
use std::{
    pin::Pin,
    task::{Context, Poll},
};
use tonic::body::Body;

/// Gives what `inner` gives until `over` is; then the trailers that say why.
pub struct Bounded {
    pub inner: Body,
    pub over: BoxFuture<'static, HeaderMap>,
    pub ended: bool,
}

impl HttpBody for Bounded {
    type Data = <Body as HttpBody>::Data;
    type Error = <Body as HttpBody>::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Self::Data>, Self::Error>>> {
        if self.ended {
            return Poll::Ready(None);
        }
        if let Poll::Ready(trailers) = self.over.as_mut().poll(context) {
            self.ended = true;
            return Poll::Ready(Some(Ok(Frame::trailers(trailers))));
        }
        Pin::new(&mut self.inner).poll_frame(context)
    }
}
