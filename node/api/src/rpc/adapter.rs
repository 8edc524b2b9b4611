//! Adapters between tonic and handlers. Every handler's result passes through [`Call::finish`].

use super::{
    codec::{AnyMessage, ErasedCodec},
    methods::{Duplex, NamesCases, Rpc, ServerStream, Unary},
};
use crate::{
    access::{
        Rule,
        audit::{Audit, ShownCases},
    },
    backend::case_not_in_replica,
    failure::{Failure, Language, Naming},
    middleware::CallContext,
};
use bytes::Bytes;
use futures::{FutureExt, Stream, StreamExt, future::BoxFuture, stream::BoxStream};
use okno_domain::entity::RefusalClass;
use okno_infra::identity::Kind;
use std::sync::Arc;
use tonic::{Request, Response, Status, Streaming, body::Body, server::Grpc};
use tonic_prost::ProstCodec;
use tower::service_fn;

/// A page of 200 ordinary cases stays far below this size, so a larger response indicates a bug.
const RESPONSE_BYTES_MAX: usize = 16 * 1024 * 1024;

/// A handler with its adapter: it takes an HTTP request and returns the gRPC response.
pub type Endpoint =
    Box<dyn Fn(http::Request<Body>) -> BoxFuture<'static, http::Response<Body>> + Send + Sync>;

type Outcome = BoxFuture<'static, Result<Response<Box<dyn AnyMessage>>, Failure>>;
type Responses<T> = BoxStream<'static, Result<T, Status>>;
type ErasedHandler = dyn Fn(CallContext, Bytes) -> Result<Outcome, prost::DecodeError> + Send + Sync;

/// The message of a multiplexed unary call. It is an extension of the request and of the response, in place of a body.
#[derive(Clone)]
pub(crate) struct Unframed(pub Bytes);

/// The settings that an adapter applies to each call of its method.
#[derive(Clone, Copy)]
pub struct Adapter {
    pub request_bytes_max: usize,
    /// True in an office server, whose replica holds only the office's open cases.
    pub in_office: bool,
    /// The setting `clients.earlier.short_field_names`.
    pub short_field_names: bool,
}

/// The parts of a call's context that are needed after the handler has consumed it.
struct Call {
    rule: &'static Rule,
    language: Language,
    audit: Audit,
    in_office: bool,
    short_field_names: bool,
}

impl Drop for Call {
    /// Records a call that was cancelled or timed out, because its command may still take effect.
    fn drop(&mut self) {
        // There is no response to withhold if the record cannot be written.
        let _ = self.audit.finish(Some(&Failure::DeadlineExceeded));
    }
}

impl Call {
    /// Records the call in the audit trail, and converts the handler's result into a gRPC result in the caller's language.
    ///
    /// A method marked `personal` fails here unless its handler completed the [`Audit`], so a handler that omits the
    /// access check or the audit record cannot disclose data.
    fn finish<R>(&self, result: Result<R, Failure>, request: Option<&[u8]>) -> Result<R, Status> {
        let method = self.rule.method;
        let result = result.map_err(|failure| match failure {
            // A call of several steps has made its first ones. A repeat with the same request id makes the rest.
            Failure::NotApplied { reason, .. } if self.audit.has_committed() => Failure::Unknown { reason },
            other => other,
        });
        let recorded = self.audit.finish(result.as_ref().err());
        let failure = match recorded.and(result) {
            Ok(response) if self.audit.is_complete() => return Ok(response),
            Ok(_) => {
                tracing::error!(method, "a handler returned personal data without an audit record");
                Failure::Internal { detail: "the read was not audited".into() }
            }
            // An office server's replica holds only its own open cases, so a case that is unknown here may
            // still exist in the cluster.
            Err(failure) if self.in_office && failure.reason() == "CASE_UNKNOWN" => case_not_in_replica(),
            Err(failure) => failure,
        };
        let (class, reason) = (failure.class(), failure.reason());
        tracing::debug!(target: "okno::request", method, class, reason, "no result");
        if self.short_field_names {
            return Err(failure.status_for(Naming::Short, self.language));
        }
        let is_invalid = matches!(&failure, Failure::Refused(own) if own.class == RefusalClass::InvalidArgument && !own.details.is_empty());
        let request = request
            .filter(|_| is_invalid)
            .and_then(|bytes| super::violations::decode(self.rule.spec.path, bytes));
        Err(failure.status_for(Naming::Paths(request.as_ref()), self.language))
    }
}

impl Adapter {
    /// Takes the context that the middleware attached to the request.
    fn begin<M>(self, request: Request<M>) -> Result<(Call, CallContext, M), Status> {
        let (_, mut extensions, message) = request.into_parts();
        let Some(context) = extensions.remove::<CallContext>() else {
            return Err(Status::internal("the call did not pass the middleware"));
        };
        let (rule, language) = (context.rule, context.language);
        // The pages are of this version.
        let is_page =
            || context.session.is_some() || context.caller().kind == okno_infra::identity::Kind::Web;
        let short_field_names = self.short_field_names && !is_page();
        Ok((
            Call {
                rule,
                language,
                audit: context.audit.clone(),
                in_office: self.in_office,
                short_field_names,
            },
            context,
            message,
        ))
    }

    fn grpc<C: tonic::codec::Codec>(self, codec: C) -> Grpc<C> {
        Grpc::new(codec)
            .accept_compressed(tonic::codec::CompressionEncoding::Gzip)
            .apply_max_message_size_config(Some(self.request_bytes_max), Some(RESPONSE_BYTES_MAX))
    }

    pub fn unary<M, R, F>(self, handler: impl Fn(CallContext, M) -> F + Send + Sync + 'static) -> Endpoint
    where
        M: Unary,
        R: Into<Response<M::Response>>,
        F: Future<Output = Result<R, Failure>> + Send + 'static,
    {
        self.erased_unary(Arc::new(move |context: CallContext, bytes: Bytes| {
            let (message, audit) = (M::decode(bytes)?, context.audit.clone());
            audit.note_request(&message);
            let erase = move |response: R| {
                let response: Response<M::Response> = response.into();
                audit.note_cases(response.get_ref());
                response.map(|message| Box::new(message) as Box<dyn AnyMessage>)
            };
            Ok(handler(context, message).map(move |result| result.map(erase)).boxed())
        }))
    }

    fn erased_unary(self, handler: Arc<ErasedHandler>) -> Endpoint {
        Box::new(move |mut request| {
            let handler = handler.clone();
            if let Some(Unframed(message)) = request.extensions_mut().remove() {
                let request = Request::from_http(request.map(|_| message));
                return self
                    .unframed(handler, request)
                    .map(|result| result.unwrap_or_else(Status::into_http))
                    .boxed();
            }
            let service = service_fn(move |request| self.handle(handler.clone(), request));
            async move { self.grpc(ErasedCodec).unary(service, request).await }.boxed()
        })
    }

    async fn handle(
        self,
        handler: Arc<ErasedHandler>,
        request: Request<Bytes>,
    ) -> Result<Response<Box<dyn AnyMessage>>, Status> {
        let (call, context, bytes) = self.begin(request)?;
        // A page shows the message to a clerk or visitor, and marks its own field.
        let is_page = context.session.is_some()
            || context.connection.caller.as_ref().is_ok_and(|own| own.kind == Kind::Web);
        let request = (!is_page).then(|| bytes.clone());
        // tonic's own codec reports a malformed message in this way, and the middleware recognizes it.
        let outcome = handler(context, bytes).map_err(|error| Status::internal(error.to_string()))?;
        call.finish(outcome.await, request.as_deref())
    }

    async fn unframed(
        self,
        handler: Arc<ErasedHandler>,
        request: Request<Bytes>,
    ) -> Result<http::Response<Body>, Status> {
        if request.get_ref().len() > self.request_bytes_max {
            return Err(Status::out_of_range("the message is too large"));
        }
        let message = self.handle(handler, request).await?.get_ref().to_bytes();
        let mut response = http::Response::new(Body::empty());
        response.extensions_mut().insert(Unframed(message));
        Ok(response)
    }

    pub fn server_stream<M, S, F>(
        self,
        handler: impl Fn(CallContext, M) -> F + Clone + Send + Sync + 'static,
    ) -> Endpoint
    where
        M: ServerStream,
        S: Stream<Item = Result<M::Response, Status>> + Send + 'static,
        F: Future<Output = Result<S, Failure>> + Send + 'static,
    {
        let handler = move |context: CallContext, message: M| {
            context.audit.note_request(&message);
            handler(context, message)
        };
        Box::new(move |request| {
            let handler = handler.clone();
            let service = service_fn(move |request| self.open_stream(request, &handler));
            async move { self.grpc(codec::<M>()).server_streaming(service, request).await }.boxed()
        })
    }

    pub fn duplex<M, S, F>(
        self,
        handler: impl Fn(CallContext, Streaming<M>) -> F + Clone + Send + Sync + 'static,
    ) -> Endpoint
    where
        M: Duplex,
        S: Stream<Item = Result<M::Response, Status>> + Send + 'static,
        F: Future<Output = Result<S, Failure>> + Send + 'static,
    {
        Box::new(move |request| {
            let handler = handler.clone();
            let service = service_fn(move |request| self.open_stream(request, &handler));
            async move { self.grpc(codec::<M>()).streaming(service, request).await }.boxed()
        })
    }

    fn open_stream<M, T, S, F>(
        self,
        request: Request<M>,
        handler: &impl Fn(CallContext, M) -> F,
    ) -> BoxFuture<'static, Result<Response<Responses<T>>, Status>>
    where
        T: NamesCases + 'static,
        S: Stream<Item = Result<T, Status>> + Send + 'static,
        F: Future<Output = Result<S, Failure>> + Send + 'static,
    {
        let started = self.begin(request).map(|(call, context, message)| (call, handler(context, message)));
        async move {
            let (call, opened) = started?;
            let stream = call.finish(opened.await, None)?;
            let (mut shown, language) = (ShownCases::new(call.audit.clone()), call.language);
            let recorded = stream.map(move |item| {
                let item = item?;
                shown.record(&item).map_err(|failure| failure.status(language))?;
                Ok(item)
            });
            Ok(Response::new(recorded.boxed()))
        }
        .boxed()
    }
}

fn codec<M: Rpc>() -> ProstCodec<M::Response, M> {
    ProstCodec::default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::access::recorder::Recorder;
    use http_body_util::{BodyExt, Full};
    use okno_infra::{identity::IdentityError, security_log::SecurityLog, tls::ConnectionInfo};
    use okno_proto::v1;
    use prost::Message;
    use std::time::Instant;
    use tonic::Code;

    const ADAPTER: Adapter = Adapter { request_bytes_max: 64, in_office: false, short_field_names: false };

    /// Sends `message` to the endpoint of `M`, and returns the status code and the response body.
    async fn call<M: Rpc>(endpoint: &Endpoint, message: &[u8]) -> (Code, Bytes) {
        let connection =
            ConnectionInfo { remote: ([127, 0, 0, 1], 0).into(), caller: Err(IdentityError::Unreadable) };
        let rule = &crate::access::RULES[crate::access::find(M::PATH).unwrap()];
        let (connection, (log, _events)) = (Arc::new(connection), SecurityLog::with_receiver());
        let context = CallContext {
            connection: connection.clone(),
            rule,
            deadline: Instant::now(),
            language: Language::English,
            traceparent: None,
            session: None,
            audit: Audit::new(rule, connection, Recorder::new(log, true)),
        };
        let frame = [&[0], &u32::try_from(message.len()).unwrap().to_be_bytes()[..], message].concat();
        let request =
            http::Request::builder().extension(context).body(Body::new(Full::new(Bytes::from(frame))));
        let response = endpoint(request.unwrap()).await;
        let code = Status::from_header_map(response.headers()).map_or(Code::Ok, |status| status.code());
        (code, response.into_body().collect().await.unwrap().to_bytes())
    }

    fn get_case(audited: bool) -> Endpoint {
        ADAPTER.unary(move |context: CallContext, _: v1::GetCaseRequest| async move {
            if audited {
                context.audit.access_granted();
                context.audit.nothing_disclosed()?;
            }
            Ok(v1::GetCaseResponse { meta: None, case: Some(v1::Case::default()) })
        })
    }

    #[tokio::test]
    async fn a_personal_method_answers_only_with_an_audit_record() {
        assert_eq!(call::<v1::GetCaseRequest>(&get_case(false), &[]).await, (Code::Internal, Bytes::new()));
        let (code, body) = call::<v1::GetCaseRequest>(&get_case(true), &[]).await;
        assert_eq!(code, Code::Ok);
        assert!(v1::GetCaseResponse::decode(&body[5..]).unwrap().case.is_some());
    }

    #[tokio::test]
    async fn a_personal_stream_opens_only_with_an_audit_record() {
        let endpoint = ADAPTER.server_stream(|_, _: v1::WatchCasesRequest| async {
            Ok(futures::stream::iter([Ok(v1::WatchCasesResponse::default())]))
        });
        assert_eq!(call::<v1::WatchCasesRequest>(&endpoint, &[]).await, (Code::Internal, Bytes::new()));
    }

    #[tokio::test]
    async fn a_call_that_has_committed_a_command_never_says_not_applied() {
        for (has_committed, code) in [(false, Code::ResourceExhausted), (true, Code::Aborted)] {
            let endpoint = ADAPTER.unary(move |context: CallContext, _: v1::OpenCaseRequest| async move {
                if has_committed {
                    context.audit.note_commit();
                }
                Err::<v1::OpenCaseResponse, _>(Failure::exhausted("OVERLOADED", ""))
            });
            assert_eq!(call::<v1::OpenCaseRequest>(&endpoint, &[]).await.0, code);
        }
    }

    #[tokio::test]
    async fn an_oversized_or_malformed_request_does_not_reach_the_handler() {
        let endpoint = get_case(true);
        assert_eq!(call::<v1::GetCaseRequest>(&endpoint, &[0; 65]).await.0, Code::OutOfRange);
        assert_eq!(call::<v1::GetCaseRequest>(&endpoint, &[0xff]).await.0, Code::Internal);
    }
}
