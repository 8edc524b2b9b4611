//! Handlers of `okno.v1.CorrespondenceService`, which records the requests that staff send to authorities by
//! hand, and their answers.

pub(crate) mod convert;

use crate::{
    backend::{Backend, unexpected_reply},
    call::{ReadCall, WriteCall},
    failure::Result,
    lookup::case_ref,
    paging::{cursor_bytes, cursor_from},
    rpc::Routes,
    wire::to_wire,
};
use okno_domain::{
    case::{Advanced, Case, Command, InteragencyRequest, Reply, State, Step},
    time::local_date,
};
use okno_proto::v1::{self};
use okno_runtime::CaseFilter;

const PAGE: (u32, u32) = (50, 200);
/// The states in which a case waits for the answer to a manual request. The first byte of a page position is
/// an index into this array.
const WAITING_STATES: [State; 2] = [State::Interagency, State::Suspended];

impl Backend {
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

impl WriteCall {
    async fn correspond(
        &self,
        case_id: &str,
        step: Step,
        way: Option<v1::RequestWay>,
    ) -> Result<(Advanced, Option<v1::WriteMeta>)> {
        let command = Command::Correspond { step, way: Box::new(convert::correspondence_from(way)?) };
        match self.command_to::<Case>(case_ref(case_id)?, command).await? {
            (Reply::Advanced(advanced), meta) => Ok((advanced, meta)),
            _ => Err(unexpected_reply()),
        }
    }
}

/// Registers the handlers of `okno.v1.CorrespondenceService`.
pub fn routes(routes: &mut Routes) {
    routes.offline().write(record_request).write(record_answer).unary(list_waiting_requests);
}

async fn record_request(
    call: WriteCall,
    message: v1::RecordRequestRequest,
) -> Result<v1::RecordRequestResponse> {
    let step = Step::RequestInteragency { authority: message.authority, subject: message.subject };
    let (done, meta) = call.correspond(&message.case_id, step, message.way).await?;
    Ok(v1::RecordRequestResponse { meta, number: done.request, state: to_wire(&done.state) })
}

async fn record_answer(
    call: WriteCall,
    message: v1::RecordAnswerRequest,
) -> Result<v1::RecordAnswerResponse> {
    let step = Step::InteragencyAnswered { request: message.number, answer: message.answer };
    let (done, meta) = call.correspond(&message.case_id, step, message.way).await?;
    Ok(v1::RecordAnswerResponse { meta, state: to_wire(&done.state) })
}

async fn list_waiting_requests(
    call: ReadCall,
    message: v1::ListWaitingRequestsRequest,
) -> Result<v1::ListWaitingRequestsResponse> {
    let call = call.read_barrier(message.read.as_ref()).await?;
    let office = call.own_office(&message.office)?;
    call.expect_office(&office).await?;
    call.platform.expect_replicated(&office)?;
    let page = call.page(message.page_size, PAGE, office.as_bytes(), &message.page_token)?;
    let (first, mut after) = match page.after.as_deref().and_then(<[u8]>::split_first) {
        Some((first, place)) => (*first, Some(cursor_from(place)?)),
        None => (0, None),
    };
    call.record_read(&format!("list requests office={office}"))?;
    let mut response = v1::ListWaitingRequestsResponse { meta: call.read_meta(), ..Default::default() };
    for (place, state) in (0..).zip(WAITING_STATES).skip(usize::from(first)) {
        let filter = CaseFilter::State { state, office: Some(office.clone()) };
        let after = after.take();
        let found = call.blocking_read(|| call.query.list_cases(&filter, after.as_ref(), page.size))?;
        response.requests.extend(found.cases.iter().flat_map(|case| call.waiting_requests(&case.value)));
        if let Some(next) = found.next {
            let position = [vec![place], cursor_bytes(&next)].concat();
            response.next_page_token = call.next_page(office.as_bytes(), &position);
            break;
        }
    }
    Ok(response)
}
