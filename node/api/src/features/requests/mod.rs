//! Handlers of `okno.v1.DeskService`, with which an officer sends requests to authorities and reads their
//! answers (R-C5, R-I3; `docs/administrator/requests.md`).
//!
//! The node fills in and validates a request's fields from its own read of the case. The case then decides
//! whether that kind of data may be requested.

pub(crate) mod answers;
pub(crate) mod convert;
mod official;
pub(crate) mod payment;

use crate::{
    backend::{Backend, unexpected_reply},
    call::{ReadCall, WriteCall},
    failure::{Failure, Language, Result},
    lookup::{body_expired, case_ref},
    middleware::CallContext,
    rpc::Routes,
};
use okno_domain::{
    case::{
        Case, Command, Exchange, ExchangeState, Reply,
        fill::{self, FillContext},
        kinds::KindsRequest,
    },
    catalogue::{Catalogue, SendOrder, process::REQUESTS_MAX},
    directory::Directory,
    entity::Refusal,
    exchange::sha256,
    kinds::{self, DataKind, FieldErrors},
    level,
    refusal::{ASK_OPEN, CALL_TOO_LARGE, REQUEST_UNKNOWN, refuse},
};
use okno_proto::v1;
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;

fn english(context: &CallContext) -> bool {
    context.language != Language::Russian
}

fn unknown(number: u32) -> Failure {
    Failure::Refused(refuse(REQUEST_UNKNOWN).with("request", number.to_string()))
}

pub(crate) fn filling<'a>(
    (context, officer_snils): (&'a CallContext, &'a str),
    (case_id, case, answers): (&'a str, &'a Case, &'a BTreeMap<String, String>),
    catalogue: &'a Catalogue,
    directory: &'a Directory,
) -> FillContext<'a> {
    let (officer, now_ms) = (&context.caller().id, okno_client::clock::now_ms());
    FillContext { case, case_id, applicant: 0, officer, officer_snils, now_ms, catalogue, directory, answers }
}

/// Removes from a request body all attachments that its fields do not refer to. An officer's signed statement
/// belongs to one request, and must not be sent with another.
fn unsigned(body: &[u8]) -> Option<Vec<u8>> {
    let mut request: Map<String, Value> = serde_json::from_slice(body).ok()?;
    let extras = request.remove(kinds::EXTRAS).unwrap_or_default();
    let named = |file: &&Value| {
        request
            .values()
            .filter_map(Value::as_array)
            .flatten()
            .any(|own| own.is_object() && own["file"] == file["file"])
    };
    let files: Vec<Value> =
        extras["attachments"].as_array().into_iter().flatten().filter(named).cloned().collect();
    if !files.is_empty() {
        request.insert(kinds::EXTRAS.to_owned(), json!({ "attachments": files }));
    }
    serde_json::to_vec(&request).ok()
}

impl Backend {
    /// Returns the fields of a sent request, without an officer's signature. Returns `None` if the body is no
    /// longer stored.
    fn sent_fields(&self, exchange: &Exchange) -> Result<Option<kinds::Request>> {
        Ok(self.body_bytes(&exchange.body)?.and_then(|body| kinds::Request::of(&unsigned(&body)?)))
    }

    /// Refuses a request if the case has an unanswered one of the same kind with equivalent fields, signed or
    /// not. A request whose body equals `bytes` is skipped: the case entity detects that duplicate itself,
    /// and gives a retried call its original reply.
    pub(crate) fn expect_not_open(
        &self,
        case: &Case,
        (kind, fields): (&DataKind, &kinds::Request),
        bytes: Option<&[u8]>,
    ) -> Result<()> {
        let hash = bytes.map(sha256);
        for one in case.desk_requests().filter(|one| one.kind == kind.code && Some(one.body.sha256) != hash) {
            let open =
                case.requests().any(|request| request.number == one.number && request.answered_ms.is_none());
            match open.then(|| self.sent_fields(one)).transpose()? {
                Some(Some(sent)) if kind.is_same_request(&sent, fields) => {
                    return Err(Failure::Refused(refuse(ASK_OPEN).with("ask", kind.code.clone())));
                }
                // An office server has only the bodies of requests that it made offline.
                Some(None) if self.platform.office().is_some() => return Err(crate::platform::link_needed()),
                _ => {}
            }
        }
        Ok(())
    }

    /// Resolves the kind of data that a request names, and returns it with the validated fields or their
    /// errors.
    pub(crate) fn kind_request<'a>(
        &self,
        filling: FillContext<'a>,
        input: &v1::KindRequest,
    ) -> Result<(&'a DataKind, Result<kinds::Request, FieldErrors>)> {
        let (case, catalogue) = (filling.case, filling.dated());
        if input.again > 0 {
            let earlier = case
                .desk_requests()
                .find(|one| one.number == input.again)
                .ok_or_else(|| unknown(input.again))?;
            let (_, kind) = case.requestable(&earlier.kind, catalogue).map_err(Failure::Refused)?;
            let fields = self.sent_fields(earlier)?.ok_or_else(|| self.platform.not_found(body_expired()))?;
            return match (input.next_page, kind.paged) {
                (false, _) => Ok((kind, kind.for_resend(fields, &filling))),
                (true, true) => Ok((kind, kind.for_resend(fields.next_page(), &filling))),
                (true, false) => Err(Failure::field(
                    "next_page",
                    "у такого ответа нет страниц",
                    "expected a kind that has pages",
                )),
            };
        }
        let (_, kind) = case.requestable(input.kind.trim(), catalogue).map_err(Failure::Refused)?;
        let suited = case.applicants().zip(1..).position(|(one, place)| {
            (input.applicant == 0 || input.applicant == place)
                && kind.scope.holds(&case.head().service, one.receiver_kind())
        });
        let applicant = suited.ok_or_else(|| {
            Failure::field(
                "applicant",
                "о таком заявителе этот запрос не делается",
                "expected an applicant whom the kind suits",
            )
        })?;
        Ok((kind, kind.request(&input.values, &FillContext { applicant, ..filling })))
    }
}

async fn propose(call: ReadCall, message: v1::ProposeRequestsRequest) -> Result<v1::ProposeRequestsResponse> {
    let id = case_ref(&message.case_id)?.id;
    let call = call.read_barrier(message.read.as_ref()).await?;
    let read = call.readable_case(&id)?;
    let (case, world, english) = (&read.value, call.query.world(), english(&call.context));
    let meta = call.read_meta_at(read.applied_index);
    if !case.state().takes_documents() {
        return Ok(v1::ProposeRequestsResponse { meta, ..Default::default() });
    }
    let snils = call.own_snils()?;
    let answers = call.flat_answers(case)?;
    let filling = filling((&call.context, &snils), (&id, case, &answers), &world.catalogue, &world.directory);
    let scanned =
        case.documents().filter(|one| case.scan(one.number).is_some_and(|scan| !scan.files.is_empty()));
    let documents: Vec<_> = scanned
        .map(|one| v1::DataChoice {
            value: one.number.to_string(),
            label: case.document_name(one, call.dated(&world)),
        })
        .collect();
    let is_open_or_answered = |one: &&Exchange| match &one.state {
        ExchangeState::Closed { outcome, .. } => outcome.is_answered(),
        _ => case.requests().any(|request| request.number == one.number && request.answered_ms.is_none()),
    };
    let mut earlier = Vec::new();
    for one in case.desk_requests().filter(is_open_or_answered) {
        earlier.push((one, call.sent_fields(one)?.unwrap_or_default()));
    }
    let offers = filling.offers();
    let proposals = offers.iter().map(|offer| {
        let (kind, filling) = (offer.kind, FillContext { applicant: offer.applicant, ..filling });
        let values = kind.filled(&filling);
        // With several applicants, a request belongs to the one whose details it contains.
        let theirs = |sent: &kinds::Request| {
            let sent = kind.written(sent);
            let mut own = kind.fields.iter().filter(|field| field.fill.starts_with("applicant."));
            own.all(|field| values.get(&field.name).is_none_or(|value| sent.get(&field.name) == Some(value)))
        };
        let only_offer = offers.iter().filter(|other| other.kind.code == kind.code).count() == 1;
        let last = earlier.iter().rfind(|(one, sent)| one.kind == kind.code && (only_offer || theirs(sent)));
        v1::RequestProposal {
            kind: Some(convert::kind(offer.module, kind, &documents, english)),
            applicant: u32::try_from(offer.applicant + 1).unwrap_or_default(),
            applicant_name: case
                .applicants()
                .nth(offer.applicant)
                .map(|one| one.display_name())
                .unwrap_or_default(),
            reason: offer.reason.map(|reason| reason.of(english).to_owned()).unwrap_or_default(),
            ready: kind.request(&BTreeMap::new(), &filling).is_ok(),
            asked: last.map_or(0, |(one, _)| one.number),
            values,
        }
    });
    let by_hand = fill::not_offered(case, call.dated(&world), &offers).into_iter();
    Ok(v1::ProposeRequestsResponse {
        meta,
        proposals: proposals.collect(),
        by_hand: by_hand.map(|document| document.name.of(english).to_owned()).collect(),
    })
}

async fn check(call: ReadCall, message: v1::CheckRequestRequest) -> Result<v1::CheckRequestResponse> {
    let id = case_ref(&message.case_id)?.id;
    let call = call.read_barrier(message.read.as_ref()).await?;
    let read = call.readable_case(&id)?;
    let (world, english) = (call.query.world(), english(&call.context));
    let snils = call.own_snils()?;
    let answers = call.flat_answers(&read.value)?;
    let filling =
        filling((&call.context, &snils), (&id, &read.value, &answers), &world.catalogue, &world.directory);
    let mut response =
        v1::CheckRequestResponse { meta: call.read_meta_at(read.applied_index), ..Default::default() };
    match call.kind_request(filling, &message.request.unwrap_or_default())? {
        (kind, Ok(fields)) => response.fields = convert::field_rows(kind, &fields, english),
        (_, Err(FieldErrors(faults))) => {
            for (name, _, fault) in faults {
                let text = if english { format!("expected {}", fault.en) } else { fault.ru };
                response.faults.entry(name).or_insert(text);
            }
        }
    }
    Ok(response)
}

async fn ask(call: WriteCall, message: v1::AskKindsRequest) -> Result<v1::AskKindsResponse> {
    let target = case_ref(&message.case_id)?;
    if message.requests.len() > REQUESTS_MAX {
        return Err(Failure::Refused(
            refuse(CALL_TOO_LARGE).with("items", format!("at most {REQUESTS_MAX}")),
        ));
    }
    call.require_level(level::STATE).await?;
    call.read_barrier(None).await?;
    let (case, world) = (call.readable_case(&target.id)?.value, call.query.world());
    let snils = call.own_snils()?;
    let answers = call.flat_answers(&case)?;
    let filling =
        filling((&call.context, &snils), (&target.id, &case, &answers), &world.catalogue, &world.directory);
    let order = if message.sequential { SendOrder::Sequential } else { SendOrder::Parallel };
    let mut all = KindsRequest { kinds: Vec::new(), bodies: Vec::new(), order };
    for input in &message.requests {
        let (kind, fields) = call.kind_request(filling, input)?;
        let named = |refusal: Refusal| Failure::Refused(refusal.with("request.kind", kind.code.clone()));
        let fields = fields.map_err(|faults| named(faults.refusal()))?;
        let mut body = kind.body(&fields);
        if !input.signature.is_empty() {
            body = call.signed_by_official(&case, input, body).await?;
        }
        call.expect_not_open(&case, (kind, &fields), Some(body.body.0.as_slice()))?;
        all.bodies.push(body);
        all.kinds.push(kind.code.clone());
    }
    let id = target.id.clone();
    let (reply, meta) = call.command_to::<Case>(target, Command::AskKinds(Box::new(all))).await?;
    let Reply::Asked { asking, state } = reply else { return Err(unexpected_reply()) };
    call.wait_for_commit(meta.as_ref().map_or(0, |meta| meta.applied_index)).await?;
    let case = call.query.case(&id).map_err(|error| call.storage_failure(error))?;
    let made = case.iter().flat_map(|case| case.value.request_groups()).find(|one| one.number == asking);
    let requests = made.map(|one| one.requests.clone()).unwrap_or_default();
    Ok(v1::AskKindsResponse { meta, asking, requests, state: state.name().to_owned() })
}

async fn kinds(call: ReadCall, message: v1::ListDataKindsRequest) -> Result<v1::ListDataKindsResponse> {
    let call = call.read_barrier(message.read.as_ref()).await?;
    let (meta, world) = (call.read_meta(), call.query.world());
    let kinds = world
        .catalogue
        .data_kinds()
        .map(|(module, kind)| convert::kind(module, kind, &[], english(&call.context)));
    Ok(v1::ListDataKindsResponse { meta, kinds: kinds.collect() })
}

/// Registers the handlers of `okno.v1.DeskService`.
pub fn routes(routes: &mut Routes) {
    routes.offline().unary(kinds).unary(propose).unary(check).write(ask).unary(answers::list);
    routes.online().unary(answers::get).write(payment::print);
}
