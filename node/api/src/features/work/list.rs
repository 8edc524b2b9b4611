//! The handler of `ListWork`.

use super::{convert, person_id};
use crate::{
    backend::Backend,
    failure::Failure,
    features::cases::convert::summary,
    platform::link_needed,
    wire::{date_opt, from_wire, invalid_enum, state_from, to_wire, wire_enum},
};
use crate::{call::ReadCall, failure::Result, features::cases::obligations::obligations};
use okno_domain::{
    case::Case,
    level,
    refusal::{DIRECTORY_ENTRY_UNKNOWN, SERVICE_UNKNOWN, refuse},
    typed::{self, with_known},
};
use okno_proto::v1::{self, WorkOrder, WorkUrgency};
use okno_runtime::{
    office::CLOSED,
    query::work_lists::{Filter, Order, ROWS_MAX, Request, Urgency},
    world::World,
};

const PAGE: (u32, u32) = (50, 200);
/// The maximum number of officers, and of states, in a filter.
const CHOICES_MAX: usize = 50;

wire_enum! { Order = WorkOrder { Newest, Oldest, Deadline }, Unspecified => Newest }
wire_enum! { Urgency = WorkUrgency { Overdue, Due, Transfer } }

pub async fn list_work(call: ReadCall, message: v1::ListWorkRequest) -> Result<v1::ListWorkResponse> {
    let call = call.read_barrier(message.read.as_ref()).await?;
    let given = message.filter.unwrap_or_default();
    let scope = call.scope()?;
    let only = match given.office.trim() {
        "" => None,
        office => Some(call.readable_office(office).await?),
    };
    // The scope limits the filter's offices.
    call.context.audit.access_granted();
    let (meta, world) = (call.read_meta(), call.query.world());
    let mut filter = filter_from(&call, &given)?;
    for office in world.directory.offices() {
        if scope.covers(&office.code) && only.as_ref().is_none_or(|only| *only == office.code) {
            call.platform.expect_replicated(&office.code)?;
            filter.offices.insert(office.code.clone(), office.utc_offset_minutes);
        }
    }
    if call.platform.office().is_some() && filter.states.iter().any(|state| CLOSED.contains(state)) {
        return Err(link_needed());
    }
    let indexed = world.directory.cases_level() >= level::SERVICES;
    let canonical = format!("{given:?} {} {indexed}", message.order);
    let page = call.page(message.page_size, PAGE, canonical.as_bytes(), &message.page_token)?;
    // A token starts with the order that the first page had.
    let (order, after) = match page.after.as_deref().and_then(<[u8]>::split_first_chunk::<4>) {
        Some((order, after)) => (i32::from_be_bytes(*order), after),
        None => (message.order, &[][..]),
    };
    let request = Request {
        filter: &filter,
        order: from_wire("order", order)?,
        after,
        size: if message.counts_only { 0 } else { page.size },
        now_ms: call.platform.now_ms(),
        indexed,
        has_queues: world.directory.cases_level() >= level::TASKS,
        rows_max: if filter.has_finished() || !indexed { ROWS_MAX } else { usize::MAX },
    };
    let found = call.blocking_read(|| call.query.snapshot()?.work_list(request))?;
    if !found.cases.is_empty() {
        call.record_read(&format!("list work office={}", only.as_deref().unwrap_or("*")))?;
    } else {
        call.context.audit.nothing_disclosed()?;
        if after.is_empty() && found.complete && found.states.is_empty() {
            expect_known(&filter, &world)?;
        }
    }
    let order = to_wire(&found.order);
    let next = found.next.as_ref().map(|next| [order.to_be_bytes().as_slice(), next.as_slice()].concat());
    let officers = found.cases.iter().map(Case::officer_id).filter(|id| !id.is_empty());
    Ok(v1::ListWorkResponse {
        meta,
        cases: found
            .cases
            .iter()
            .map(|case| v1::CaseSummary {
                obligations: obligations(case, call.dated(&world)),
                ..summary(case)
            })
            .collect(),
        next_page_token: next.map(|next| call.next_page(canonical.as_bytes(), &next)).unwrap_or_default(),
        counts: after.is_empty().then(|| convert::counts(&found)),
        order,
        officer_names: officers.map(|id| (id.to_owned(), convert::name(id, &world.directory))).collect(),
    })
}

/// Converts a filter, except for its office.
fn filter_from(backend: &Backend, given: &v1::WorkFilter) -> Result<Filter> {
    for (path, count) in [("filter.officers", given.officers.len()), ("filter.states", given.states.len())] {
        if count > CHOICES_MAX {
            return Err(Failure::field(
                path,
                &format!("не более {CHOICES_MAX}"),
                &format!("expected at most {CHOICES_MAX}"),
            ));
        }
    }
    let state =
        |number: &i32| state_from("filter.states", *number)?.ok_or_else(|| invalid_enum("filter.states"));
    let filter = Filter {
        states: given.states.iter().map(state).collect::<Result<_>>()?,
        service: Some(typed::code(&given.service)).filter(|code| !code.is_empty()),
        officers: given.officers.iter().map(|id| person_id(backend, id)).collect(),
        urgency: from_wire("filter.urgency", given.urgency)?,
        queue: from_wire("filter.queue", given.queue)?,
        opened_from: date_opt("filter.opened_from", &given.opened_from)?,
        opened_to: date_opt("filter.opened_to", &given.opened_to)?,
        ..Filter::default()
    };
    if filter.opened_from.zip(filter.opened_to).is_some_and(|(from, to)| to < from) {
        return Err(Failure::field(
            "filter.opened_to",
            "конец периода раньше его начала",
            "the period ends before it begins",
        ));
    }
    Ok(filter)
}

/// Refuses a filter that names an unknown service or officer. Call it only for an empty list, because a removed entry
/// may still have cases.
fn expect_known(filter: &Filter, world: &World) -> Result<()> {
    if let Some(code) = filter.service.as_ref().filter(|code| world.catalogue.service(code).is_none()) {
        let known = world.catalogue.services().map(|service| service.code.as_str());
        return Err(Failure::Refused(with_known(refuse(SERVICE_UNKNOWN), "service", code, known)));
    }
    if let Some(id) = filter.officers.iter().find(|id| !id.is_empty() && world.directory.person(id).is_none())
    {
        let known = world
            .directory
            .people()
            .filter(|person| filter.offices.keys().any(|own| person.works_on_cases_in(own)));
        let known = known.map(|person| person.id.as_str());
        return Err(Failure::Refused(with_known(refuse(DIRECTORY_ENTRY_UNKNOWN), "person", id, known)));
    }
    Ok(())
}
