//! Handlers of `okno.v1.CorrespondenceService`, which records the requests that staff send to authorities by
//! hand, and their answers.

pub(crate) mod convert;

use crate::{
    backend::{Backend, WriteRequest, unexpected_reply},
    failure::Failure,
    lookup::case_ref,
    middleware::CallContext,
    paging::{cursor_bytes, cursor_from},
    rpc::Routes,
    wire::state,
};
use okno_domain::{
    case::{Advanced, Case, Command, InteragencyRequest, Reply, State, Step},
    time::local_date,
};
use okno_proto::v1::{self};
use okno_runtime::CaseFilter;
use std::sync::Arc;

const PAGE: (u32, u32) = (50, 200);
/// The states in which a case waits for the answer to a manual request. The first byte of a page position is
/// an index into this array.
const WAITING_STATES: [State; 2] = [State::Interagency, State::Suspended];

impl Backend {
    async fn correspond(
        &self,
        context: &CallContext,
        request: WriteRequest,
        case_id: &str,
        step: Step,
        way: Option<v1::RequestWay>,
    ) -> Result<(Advanced, Option<v1::WriteMeta>), Failure> {
        let command = Command::Correspond { step, way: Box::new(convert::correspondence_from(way)?) };
        match self.command_to::<Case>(context, request, case_ref(case_id)?, command).await? {
            (Reply::Advanced(advanced), meta) => Ok((advanced, meta)),
            _ => Err(unexpected_reply()),
        }
    }

    fn waiting_requests(&self, case: &Case) -> Vec<v1::WaitingRequest> {
        let (world, head) = (self.query.world(), case.head());
        let office = world.directory.office(&head.office);
        let today = local_date(self.wall_ms(), office.map_or(0, |office| office.utc_offset_minutes));
        let waits = |request: &&InteragencyRequest| {
            request.answered_ms.is_none()
                && case.exchanges().all(|exchange| exchange.number != request.number)
        };
        let to_proto = |request: &InteragencyRequest| {
            let last = office.and_then(|office| request.last_day(office, &world.catalogue));
            v1::WaitingRequest {
                case_id: case.id().to_owned(),
                case_number: head.public_number().map(|number| number.to_string()).unwrap_or_default(),
                service: head.service.clone(),
                request: Some(convert::request(request)),
                expected: last.map(|last| {
                    let passed = last.date < today;
                    crate::wire::deadline(last, passed)
                }),
            }
        };
        case.requests().filter(waits).map(to_proto).collect()
    }
}

/// Registers the handlers of `okno.v1.CorrespondenceService`.
pub fn routes(routes: &mut Routes) {
    routes.offline().write(record_request).write(record_answer).unary(list_waiting_requests);
}

async fn record_request(
    backend: Arc<Backend>,
    context: CallContext,
    request: WriteRequest,
    message: v1::RecordRequestRequest,
) -> Result<v1::RecordRequestResponse, Failure> {
    let step = Step::RequestInteragency { authority: message.authority, subject: message.subject };
    let (done, meta) = backend.correspond(&context, request, &message.case_id, step, message.way).await?;
    Ok(v1::RecordRequestResponse { meta, number: done.request, state: state(done.state).into() })
}

async fn record_answer(
    backend: Arc<Backend>,
    context: CallContext,
    request: WriteRequest,
    message: v1::RecordAnswerRequest,
) -> Result<v1::RecordAnswerResponse, Failure> {
    let step = Step::InteragencyAnswered { request: message.number, answer: message.answer };
    let (done, meta) = backend.correspond(&context, request, &message.case_id, step, message.way).await?;
    Ok(v1::RecordAnswerResponse { meta, state: state(done.state).into() })
}

async fn list_waiting_requests(
    backend: Arc<Backend>,
    context: CallContext,
    message: v1::ListWaitingRequestsRequest,
) -> Result<v1::ListWaitingRequestsResponse, Failure> {
    backend.read_barrier(&context, message.read.as_ref()).await?;
    let office = backend.own_office(&context, &message.office)?;
    backend.expect_office(&context, &office).await?;
    backend.platform.expect_replicated(&office)?;
    let page = backend.page(&context, message.page_size, PAGE, office.as_bytes(), &message.page_token)?;
    let (first, mut after) = match page.after.as_deref().and_then(<[u8]>::split_first) {
        Some((first, place)) => (*first, Some(cursor_from(place)?)),
        None => (0, None),
    };
    backend.record_read(&context, &format!("list requests office={office}"))?;
    let mut response = v1::ListWaitingRequestsResponse { meta: backend.read_meta(), ..Default::default() };
    for (place, state) in (0..).zip(WAITING_STATES).skip(usize::from(first)) {
        let filter = CaseFilter::State { state, office: Some(office.clone()) };
        let after = after.take();
        let found = backend.blocking_read(|| backend.query.list_cases(&filter, after.as_ref(), page.size))?;
        response.requests.extend(found.cases.iter().flat_map(|case| backend.waiting_requests(&case.value)));
        if let Some(next) = found.next {
            let position = [vec![place], cursor_bytes(&next)].concat();
            response.next_page_token = backend.next_page(&context, office.as_bytes(), &position);
            break;
        }
    }
    Ok(response)
}
