//! Checks, imports and exports open cases, and finds them by their old number.

use super::{admit, convert, outcome, preview, row_missing};
use crate::{
    backend::Backend,
    call::{Call, NodeRead, NodeWrite},
    failure::{Failure, Language, Result},
    features::cases::convert::number,
    paging::{cursor_bytes, cursor_from},
};
use okno_domain::{
    case::{Case, Command, Event, Lifecycle, Reply, State, import::OldCase},
    directory::Role,
    entity::{Entity, EntityRef, RefusalClass},
};
use okno_infra::identity;
use okno_proto::v1::{self, ImportEffect};
use okno_runtime::{CaseFilter, query::old_numbers::ImportTarget};
use std::time::{Duration, Instant};

const EXPORT_PAGE: (u32, u32) = (200, 200);
/// The states of the cases that are exported, in the order of the pages.
const OPEN: [State; 8] = [
    State::Accepted,
    State::Interagency,
    State::AtAuthority,
    State::Suspended,
    State::ResultReceived,
    State::Refused,
    State::ReadyForIssue,
    State::Unclaimed,
];
/// How long an import waits for the new case's number, and the first pause between two looks.
const NUMBER_WAIT_MAX: Duration = Duration::from_secs(3);
const NUMBER_PAUSE: Duration = Duration::from_millis(10);

fn load(backend: &Backend, id: &str) -> Result<Option<Case>> {
    Ok(backend.query.case(id).map_err(|error| backend.storage_failure(error))?.map(|read| read.value))
}

/// Returns what importing a case would do, and the entity that needs the command, if any does.
pub(super) async fn check(call: &Call, old: &OldCase) -> Result<(Option<EntityRef>, v1::ImportOutcome)> {
    let language = call.context.language;
    call.ensure_key().await;
    let world = call.query.world();
    let no_key = || Failure::not_applied("NODE_BEHIND", Duration::from_secs(1), "the cluster has no key yet");
    let target = call.query.snapshot().and_then(|snapshot| snapshot.import_target(&world.directory, old));
    let command = Command::Import(Box::new(old.clone()));
    let skipped = |remark: &str| v1::ImportOutcome {
        remarks: vec![remark.to_owned()],
        ..outcome(ImportEffect::Unchanged)
    };
    let this = match target.map_err(|error| call.storage_failure(error))?.ok_or_else(no_key)? {
        ImportTarget::New(this) => this,
        ImportTarget::Known(this, case) => {
            if !case.is_same_application(old) {
                preview(call, (&this, &*case), &command)?;
            }
            return Ok((Some(this), unchanged(&case, old, language)));
        }
        ImportTarget::Twin(case) => return Ok((None, unchanged(&case, old, language))),
        ImportTarget::Annulled => {
            return Ok((
                None,
                skipped(language.t(
                    "Дело из этой строки аннулировано. Исправьте строку, чтобы перенести его заново. Если услуга, даты, состояние и имя заявителя верны, измените номер дела",
                    "This row's case was annulled. Correct the row to import it again. If its service, dates, state and applicant's name are right, change its number",
                )),
            ));
        }
        ImportTarget::Erased => {
            return Ok((
                None,
                skipped(language.t(
                    "Дело уже переносилось, и его данные уничтожены",
                    "The case was imported before, and has been erased",
                )),
            ));
        }
    };
    super::take_back::expect_no_request_about(call, old)?;
    let mut created = outcome(ImportEffect::Created);
    for event in preview(call, (&this, &Case::empty(&this.id)), &command)?.events {
        match event {
            Event::Opened(opened) => created.warnings = opened.warnings,
            Event::Imported(imported) if matches!(&imported.life, Lifecycle::Suspended(pause) if pause.reason.is_empty()) =>
            {
                let remark = language.t(
                    "Причины нет среди оснований услуги: дело приостановлено без основания",
                    "The reason is none of the service's: the case is suspended without one",
                );
                created.remarks.push(remark.to_owned());
            }
            _ => {}
        }
    }
    Ok((Some(this), created))
}

/// Returns the outcome for a case that exists. It has a remark if the row agrees neither with the case as it was
/// imported nor with the case as it is.
fn unchanged(case: &Case, old: &OldCase, language: Language) -> v1::ImportOutcome {
    let root = case.head();
    let first = case.imported().map(|imported| (imported.life.state(), &imported.due));
    let agrees =
        first.into_iter().chain(root.due.as_ref().map(|due| (case.state(), due))).any(|(state, due)| {
            state == old.state && old.deadline.is_none_or(|day| day == due.deadlines.ready.date)
        });
    let remark = language.t(
        "Дело уже есть, но с другим офисом, заявителем, состоянием или сроком. Оно не изменено",
        "The case exists with another office, applicant, state or deadline. It was not changed",
    );
    let differs = !agrees || root.office != old.office || !case.has_applicant_of(old);
    v1::ImportOutcome {
        number: number(case),
        remarks: differs.then(|| remark.to_owned()).into_iter().collect(),
        ..outcome(ImportEffect::Unchanged)
    }
}

pub(super) async fn import(
    call: NodeWrite,
    message: v1::ImportCaseRequest,
) -> Result<v1::ImportCaseResponse> {
    call.read_barrier(None).await?;
    admit(&call).await?;
    let mut old = convert::old_case_from(message.row.ok_or_else(row_missing)?)?;
    old.decide_by.take_if(|_| call.platform.level() < okno_domain::level::LEDGERS);
    let (target, mut outcome) = check(&call, &old).await?;
    // A retry must get the reply of its first attempt, and a case without a number asks for one again.
    let Some(target) = target.filter(|_| outcome.number.is_empty() || call.request.attempt > 1) else {
        let meta = call.write_meta(call.platform.applied_index());
        return Ok(v1::ImportCaseResponse { meta, outcome: Some(outcome) });
    };
    let command = Command::Import(Box::new(old));
    let (reply, meta) = call.command_to::<Case>(target.clone(), command).await?;
    if let Reply::Opened { warnings, .. } = reply {
        (outcome.effect, outcome.warnings) = (ImportEffect::Created.into(), warnings);
    } else {
        outcome.set_effect(ImportEffect::Unchanged);
    }
    outcome.number = wait_for_number(&call, &target.id).await?;
    Ok(v1::ImportCaseResponse { meta, outcome: Some(outcome) })
}

/// Returns a new case's number, or an empty text if it is late. Waiting for it also keeps an import from filling the
/// short list of cases that wait for the office's next block of numbers.
async fn wait_for_number(call: &Call, id: &str) -> Result<String> {
    let now = Instant::now();
    let until = now + NUMBER_WAIT_MAX.min(call.context.deadline.saturating_duration_since(now) / 2);
    let mut pause = NUMBER_PAUSE;
    loop {
        tokio::time::sleep(pause).await;
        let number = load(call, id)?.as_ref().map(number).unwrap_or_default();
        pause += NUMBER_PAUSE;
        if !number.is_empty() || Instant::now() + pause >= until {
            return Ok(number);
        }
    }
}

pub(super) async fn export(
    call: NodeRead,
    message: v1::ExportCasesRequest,
) -> Result<v1::ExportCasesResponse> {
    let call = call.read_barrier(message.read.as_ref()).await?;
    let office = call.readable_office(&message.office).await?;
    let (caller, world) = (call.caller(), call.query.world());
    let role = world.directory.person(&caller.id).map(|person| person.role);
    if caller.kind == identity::Kind::Operator && role == Some(Role::Officer) {
        let (russian, english) = ("Дела выгружает руководитель", "an officer does not export cases");
        return Err(Failure::refused(RefusalClass::PermissionDenied, "ACCESS_DENIED", russian, english));
    }
    call.record_read(&format!("export office={office}"))?;
    let page = call.page(message.page_size, EXPORT_PAGE, office.as_bytes(), &message.page_token)?;
    // A position is the index of a state, followed by the cursor within that state, if any.
    let position = page.after.as_deref().unwrap_or(&[0]);
    let (&at, cursor) = position.split_first().ok_or_else(Failure::page_token_stale)?;
    let state = *OPEN.get(usize::from(at)).ok_or_else(Failure::page_token_stale)?;
    let after = (!cursor.is_empty()).then(|| cursor_from(cursor)).transpose()?;
    let filter = CaseFilter::State { state, office: Some(office.clone()) };
    let found = call.blocking_read(|| call.query.list_cases(&filter, after.as_ref(), page.size))?;
    let next = match &found.next {
        Some(cursor) => Some([vec![at], cursor_bytes(cursor)].concat()),
        None => (usize::from(at) + 1 < OPEN.len()).then(|| vec![at + 1]),
    };
    let (blocked, cases): (Vec<&Case>, Vec<&Case>) =
        found.cases.iter().map(|read| &read.value).partition(|case| case.restrictions().is_blocked());
    let offset = world.directory.office(&office).map_or(0, |office| office.utc_offset_minutes);
    let (mut drafts, mut finished) = (0, 0);
    for state in State::ALL.into_iter().filter(|state| next.is_none() && !OPEN.contains(state)) {
        let total = if state == State::Draft { &mut drafts } else { &mut finished };
        *total += call.blocking_read(|| call.query.snapshot()?.count_cases(&office, state))?;
    }
    Ok(v1::ExportCasesResponse {
        drafts: u32::try_from(drafts).unwrap_or(u32::MAX),
        finished: u32::try_from(finished).unwrap_or(u32::MAX),
        meta: call.read_meta_at(found.applied_index),
        cases: cases.into_iter().map(|case| convert::exported(case, call.dated(&world), offset)).collect(),
        next_page_token: next.map(|next| call.next_page(office.as_bytes(), &next)).unwrap_or_default(),
        blocked: u32::try_from(blocked.len()).unwrap_or(u32::MAX),
    })
}
