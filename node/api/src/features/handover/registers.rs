//! Handlers for transfer registers. A register exchanges messages with its cases, so a call waits for the
//! cases to reply before it responds.

use super::{convert, sheet};
use crate::paging::{cursor_bytes, cursor_from};
use crate::{
    access::scope::Scope,
    backend::{Backend, WriteRequest, unexpected_reply},
    failure::Failure,
    features::cases::old_numbers::id_by_old_number,
    lookup::{case_ref, case_unknown},
    middleware::CallContext,
    node_backend::NodeBackend,
    wire::required,
};
use okno_cluster::api::Proposer;
use okno_domain::{
    case::Case,
    directory::Role,
    entity::{EntityRef, Kind},
    level,
    number::{CaseNumber, InvalidNumber},
    office_sync::HallOwner,
    refusal::{CASE_NOT_ON_TRANSFER, SENDER_OFFLINE, TRANSFER_EXISTS, TRANSFER_UNKNOWN, refuse},
    transfer::{
        AuthorityResponse, Command, LineStatus, Purpose, Reply, State, Transfer, parse_id, transfer_id,
    },
    typed,
};
use okno_infra::identity;
use okno_proto::v1;
use okno_runtime::CaseFilter;
use std::{
    sync::Arc,
    time::{Duration, Instant},
};

type ApiResult<T> = Result<T, Failure>;

const PAGE: (u32, u32) = (25, 100);
/// The number of incoming registers on a page. A back office gets about one a day from each office.
const INCOMING_PAGE: usize = 300;
/// The number of consecutive register numbers that a call tries when concurrent calls take them first.
const OPEN_TRIES: u32 = 8;
/// The part of a call's deadline that is reserved for responding if the cases reply late.
const RESPONSE_MARGIN: Duration = Duration::from_millis(250);

fn unknown() -> Failure {
    Failure::Refused(refuse(TRANSFER_UNKNOWN))
}

/// Parses a user-typed register id into its canonical form.
fn id_from(backend: &Backend, text: &str) -> ApiResult<String> {
    let typed = typed::code(required("transfer_id", text)?);
    let (office, n) = parse_id(&typed).ok_or_else(|| {
        Failure::field("transfer_id", "ожидается ОФИС:НОМЕР", "expected OFFICE:NUMBER, e.g. tikhaya:17")
    })?;
    Ok(transfer_id(&backend.resolve_office(office), n))
}

impl Backend {
    /// Resolves an office code, and checks that the caller may read the office's cases. Call it after the
    /// read barrier.
    pub(crate) async fn readable_office(&self, context: &CallContext, typed: &str) -> ApiResult<String> {
        let office = self.known_office(context, typed).await?;
        self.covers(context, &office)?;
        Ok(office)
    }

    async fn known_office(&self, context: &CallContext, typed: &str) -> ApiResult<String> {
        let office = self.resolve_office(&typed::code(required("office", typed)?));
        self.expect_office(context, &office).await?;
        Ok(office)
    }

    pub(crate) fn covers(&self, context: &CallContext, office: &str) -> ApiResult<()> {
        self.check_scope(context, &self.scope(context)?, office)
    }

    fn transfer(&self, id: &str) -> ApiResult<Transfer> {
        let read = self.query.snapshot().and_then(|snapshot| snapshot.entity::<Transfer>(id));
        Ok(read.map_err(|error| self.storage_failure(error))?.ok_or_else(unknown)?.value)
    }

    /// Returns a register if the caller may read it. Call it after the read barrier.
    fn readable_transfer(&self, context: &CallContext, id: &str) -> ApiResult<Transfer> {
        let scope = self.transfer_scope(context)?;
        let found = self.transfer(id);
        let handed = found.as_ref().ok().filter(|transfer| transfer.head().handed.is_some());
        let receiver = handed.and_then(Transfer::destination).filter(|office| scope.covers(office));
        self.check_scope(context, &scope, receiver.unwrap_or(parse_id(id).ok_or_else(unknown)?.0))?;
        found
    }

    /// Returns the offices that the caller serves, if it is a courier.
    fn courier_scope(&self, context: &CallContext) -> Option<Scope> {
        let (caller, world) = (context.caller(), self.query.world());
        let person =
            world.directory.person(&caller.id).filter(|_| caller.kind == identity::Kind::Operator)?;
        (person.role == Role::Courier)
            .then(|| Scope::Offices(person.offices.clone()).through(context.through_office()))
    }

    /// Returns the offices whose registers the caller may read.
    fn transfer_scope(&self, context: &CallContext) -> ApiResult<Scope> {
        self.courier_scope(context).map_or_else(|| self.scope(context), Ok)
    }

    /// Refuses to move paper on while the sender's server works offline with a replica from before the handover.
    /// That server may still issue the paper. Call it after the read barrier.
    fn expect_sender_informed(&self, transfer: &Transfer) -> ApiResult<()> {
        if transfer.destination().is_none() {
            return Ok(());
        }
        let sync = self.blocking_read(|| self.query.snapshot()?.office_sync(transfer.office()))?;
        let handed_ms = transfer.head().handed.as_ref().map_or(i64::MAX, |handed| handed.stamp.at_ms);
        if sync.head().keeping != HallOwner::Cluster && sync.head().alone_ms <= handed_ms {
            return Err(Failure::Refused(refuse(SENDER_OFFLINE).with("office", transfer.office())));
        }
        Ok(())
    }

    pub(crate) fn stored_case(&self, id: &str) -> ApiResult<Case> {
        Ok(self.query.case(id).map_err(|error| self.storage_failure(error))?.ok_or_else(case_unknown)?.value)
    }

    /// Finds a case in the caller's offices by its id, or by its typed or scanned number.
    async fn case_typed(&self, context: &CallContext, text: &str) -> ApiResult<Case> {
        required("case", text)?;
        let imported = id_by_old_number(self, context, text).await?;
        let text = imported.as_deref().unwrap_or(text);
        let by = match (case_ref(text), text.trim().parse::<CaseNumber>()) {
            (Ok(target), _) => Ok(target.id),
            (_, Ok(number)) => Err(CaseFilter::Number(number)),
            (_, Err(InvalidNumber::CheckDigit)) => {
                return Err(Failure::field(
                    "case",
                    "контрольная цифра не сходится: в номере ошибка",
                    "the check digit is wrong: there is a mistake in the number",
                ));
            }
            (_, Err(InvalidNumber::Form)) => {
                return Err(Failure::field(
                    "case",
                    "ожидается номер дела из 11 цифр",
                    "expected a case's number of 11 digits, or its id",
                ));
            }
        };
        self.read_barrier(context, None).await?;
        let case = match by {
            Ok(id) => self.stored_case(&id)?,
            Err(filter) => {
                let found =
                    self.query.list_cases(&filter, None, 1).map_err(|error| self.storage_failure(error))?;
                found.cases.into_iter().next().ok_or_else(case_unknown)?.value
            }
        };
        self.check_case(context, &case)?;
        Ok(case)
    }
}

pub async fn open(
    backend: Arc<NodeBackend>,
    context: CallContext,
    mut message: v1::OpenTransferRequest,
) -> ApiResult<v1::OpenTransferResponse> {
    let meta = message.meta.take();
    let purpose = convert::purpose_from(message.purpose)?;
    let authority = if purpose == Purpose::Office {
        // The leader may run the previous release, which could not decode the purpose.
        backend.require_level(&context, level::SERVICES).await?;
        backend.resolve_office(&typed::code(required("to_office", &message.to_office)?))
    } else {
        typed::code(required("authority", &message.authority)?)
    };
    let command = Command::Open { authority, purpose };
    backend.read_barrier(&context, None).await?;
    let office = backend.readable_office(&context, &message.office).await?;
    let newest =
        backend.blocking_read(|| backend.query.snapshot()?.transfers(&office, false, u32::MAX, 1))?;
    let last = newest.first().and_then(|transfer| parse_id(transfer.id())).map_or(0, |(_, n)| n);
    for n in 1..=OPEN_TRIES {
        let request = WriteRequest::of(&context, meta.clone(), &message)?;
        let id = transfer_id(&office, last.saturating_add(n));
        match backend.transfer_command(&context, request, &id, command.clone(), |_| true).await {
            Err(failure) if failure.reason() == TRANSFER_EXISTS.code => {}
            done => {
                let (transfer, meta) = done?;
                return Ok(v1::OpenTransferResponse { meta, transfer: Some(convert::transfer(&transfer)) });
            }
        }
    }
    Err(Failure::Refused(refuse(TRANSFER_EXISTS)))
}

pub async fn add(
    backend: Arc<NodeBackend>,
    context: CallContext,
    mut message: v1::AddToTransferRequest,
) -> ApiResult<v1::AddToTransferResponse> {
    let request = WriteRequest::of(&context, message.meta.take(), &message)?;
    let id = id_from(&backend, &message.transfer_id)?;
    let case = backend.case_typed(&context, &message.case).await?;
    let command = Command::Add { case: case.id().to_owned(), reason: typed::line(&message.reason) };
    let (transfer, line, meta) = backend.line_command(&context, request, (&id, case.id()), command).await?;
    Ok(v1::AddToTransferResponse { meta, transfer: Some(transfer), line })
}

pub async fn remove(
    backend: Arc<NodeBackend>,
    context: CallContext,
    mut message: v1::RemoveFromTransferRequest,
) -> ApiResult<v1::RemoveFromTransferResponse> {
    let request = WriteRequest::of(&context, message.meta.take(), &message)?;
    let id = id_from(&backend, &message.transfer_id)?;
    let case = backend.case_typed(&context, &message.case).await?;
    let command = Command::Remove { case: case.id().to_owned() };
    let (transfer, _, meta) = backend.line_command(&context, request, (&id, case.id()), command).await?;
    Ok(v1::RemoveFromTransferResponse { meta, transfer: Some(transfer) })
}

pub async fn print(
    backend: Arc<NodeBackend>,
    context: CallContext,
    mut message: v1::PrintTransferRequest,
) -> ApiResult<v1::PrintTransferResponse> {
    let request = WriteRequest::of(&context, message.meta.take(), &message)?;
    let id = id_from(&backend, &message.transfer_id)?;
    backend.read_barrier(&context, None).await?;
    let transfer = backend.readable_transfer(&context, &id)?;
    let file = match transfer.print().filter(|_| transfer.head().handed.is_some()) {
        Some(print) => print.file.clone(),
        None => {
            transfer.expect_complete().map_err(Failure::Refused)?;
            sheet::print(&backend, &context, &transfer).await?
        }
    };
    let command = Command::KeepPrint { revision: transfer.head().revision, file };
    let (transfer, meta) = backend.transfer_command(&context, request, &id, command, |_| true).await?;
    Ok(v1::PrintTransferResponse { meta, transfer: Some(convert::transfer(&transfer)) })
}

pub async fn hand_over(
    backend: Arc<NodeBackend>,
    context: CallContext,
    mut message: v1::HandOverTransferRequest,
) -> ApiResult<v1::HandOverTransferResponse> {
    let request = WriteRequest::of(&context, message.meta.take(), &message)?;
    let id = id_from(&backend, &message.transfer_id)?;
    backend.read_barrier(&context, None).await?;
    // The register itself answers every other call, also the retry of one that has succeeded.
    if backend.transfer(&id).is_ok_and(|found| found.destination().is_some() && found.state() == State::Open)
    {
        backend.expect_sender_informed(&backend.readable_transfer(&context, &id)?)?;
    }
    let command = Command::HandOver {
        given_by: typed::line(&message.given_by),
        taken_by: typed::line(&message.taken_by),
    };
    let (transfer, meta) =
        backend.transfer_command(&context, request, &id, command, Transfer::is_settled).await?;
    Ok(v1::HandOverTransferResponse { meta, transfer: Some(convert::transfer(&transfer)) })
}

pub async fn attach(
    backend: Arc<NodeBackend>,
    context: CallContext,
    mut message: v1::AttachTransferScanRequest,
) -> ApiResult<v1::AttachTransferScanResponse> {
    let request = WriteRequest::of(&context, message.meta.take(), &message)?;
    let id = id_from(&backend, &message.transfer_id)?;
    let file = backend.resolve_file(&context, &message.file_id, &message.name).await?;
    if !file.media.has_pages() {
        return Err(Failure::field(
            "file_id",
            "ожидается скан: PDF или изображение",
            "expected a scan: a PDF or a picture",
        ));
    }
    let command = Command::AttachScan { file };
    let (transfer, meta) = backend.transfer_command(&context, request, &id, command, |_| true).await?;
    Ok(v1::AttachTransferScanResponse { meta, transfer: Some(convert::transfer(&transfer)) })
}

pub async fn check_off(
    backend: Arc<NodeBackend>,
    context: CallContext,
    mut message: v1::CheckOffCaseRequest,
) -> ApiResult<v1::CheckOffCaseResponse> {
    let request = WriteRequest::of(&context, message.meta.take(), &message)?;
    let refusal = match v1::CaseOutcome::try_from(message.outcome) {
        Ok(v1::CaseOutcome::Unspecified | v1::CaseOutcome::Result) => None,
        Ok(v1::CaseOutcome::Refusal) => Some(typed::line(required("reason", &message.reason)?)),
        Err(_) => return Err(Failure::field("outcome", "неизвестный исход", "expected a CaseOutcome")),
    };
    let back =
        AuthorityResponse { refusal, reference: typed::line(&message.reference), ready: message.make_ready };
    let case = backend.case_typed(&context, &message.case).await?;
    let own = case.placement().filter(|placement| placement.stands != LineStatus::Off);
    let id = match (message.transfer_id.trim(), own) {
        ("", Some(placement)) => placement.transfer.clone(),
        ("", None) => {
            let mut refusal = refuse(CASE_NOT_ON_TRANSFER).with("case_id", case.id());
            refusal.text_ru = "Дело не передавалось по реестру: откройте его и внесите результат".to_owned();
            refusal.text_en = "The case left on no register: advance the case itself".to_owned();
            return Err(Failure::Refused(refusal));
        }
        (named, _) => id_from(&backend, named)?,
    };
    if case.office_placement().is_some_and(|placement| placement.transfer == id) {
        backend.expect_sender_informed(&backend.transfer(&id)?)?;
    }
    let command = Command::CheckOff { case: case.id().to_owned(), back };
    let (transfer, line, meta) = backend.line_command(&context, request, (&id, case.id()), command).await?;
    Ok(v1::CheckOffCaseResponse { meta, transfer: Some(transfer), line })
}

pub async fn cancel(
    backend: Arc<NodeBackend>,
    context: CallContext,
    mut message: v1::CancelTransferRequest,
) -> ApiResult<v1::CancelTransferResponse> {
    let request = WriteRequest::of(&context, message.meta.take(), &message)?;
    let id = id_from(&backend, &message.transfer_id)?;
    let (transfer, meta) =
        backend.transfer_command(&context, request, &id, Command::Cancel, Transfer::is_settled).await?;
    Ok(v1::CancelTransferResponse { meta, transfer: Some(convert::transfer(&transfer)) })
}

pub async fn get(
    backend: Arc<NodeBackend>,
    context: CallContext,
    message: v1::GetTransferRequest,
) -> ApiResult<v1::GetTransferResponse> {
    let id = id_from(&backend, &message.transfer_id)?;
    backend.read_barrier(&context, message.read.as_ref()).await?;
    let meta = backend.read_meta();
    let transfer = backend.readable_transfer(&context, &id)?;
    backend.record_read(&context, &format!("transfer {id}"))?;
    let lines = sheet::cases(&backend, &transfer)?;
    let world = backend.query.world();
    let lines = lines.iter().map(|(line, case)| convert::line(&transfer, line, case, &world.catalogue));
    let lines = match backend.courier_scope(&context) {
        Some(_) => lines.map(for_courier).collect(),
        None => lines.collect(),
    };
    Ok(v1::GetTransferResponse {
        meta,
        transfer: Some(v1::Transfer { lines, ..convert::transfer(&transfer) }),
    })
}

/// Keeps only what a courier needs to count the files in a bag.
fn for_courier(line: v1::TransferLine) -> v1::TransferLine {
    use v1::TransferLineState::{PapersBack, RefusalBack, ResultBack};
    // How an authority decided is not the courier's business.
    let state = if matches!(line.state(), ResultBack | RefusalBack) { PapersBack } else { line.state() };
    let case = line.case.map(|case| v1::CaseSummary { number: case.number, ..Default::default() });
    v1::TransferLine { case, state: state.into(), since: line.since, ..Default::default() }
}

pub async fn list(
    backend: Arc<NodeBackend>,
    context: CallContext,
    message: v1::ListTransfersRequest,
) -> ApiResult<v1::ListTransfersResponse> {
    backend.require_level(&context, level::DOCUMENTS).await?;
    backend.read_barrier(&context, message.read.as_ref()).await?;
    let office = backend.known_office(&context, &message.office).await?;
    backend.check_scope(&context, &backend.transfer_scope(&context)?, &office)?;
    if message.incoming {
        let meta = backend.read_meta();
        let after = backend.page(&context, 0, PAGE, office.as_bytes(), &message.page_token)?.after;
        let after = after.as_deref().map(cursor_from).transpose()?;
        let found = backend.blocking_read(|| {
            backend.query.snapshot()?.incoming_transfers(&office, after.as_ref(), INCOMING_PAGE)
        })?;
        let transfers = found.items.iter().map(|(_, one)| convert::transfer(one)).collect();
        let next =
            found.next.map(|next| backend.next_page(&context, office.as_bytes(), &cursor_bytes(&next)));
        return Ok(v1::ListTransfersResponse { meta, transfers, next_page_token: next.unwrap_or_default() });
    }
    let filter = format!("{office} {}", message.unfinished);
    let page = backend.page(&context, message.page_size, PAGE, filter.as_bytes(), &message.page_token)?;
    let from = match page.after {
        None => u32::MAX,
        Some(from) => u32::from_be_bytes(from.try_into().map_err(|_| Failure::page_token_stale())?),
    };
    let meta = backend.read_meta();
    // Read one extra register, which is the start of the next page.
    let mut found = backend.blocking_read(|| {
        backend.query.snapshot()?.transfers(&office, message.unfinished, from, page.size + 1)
    })?;
    let next = found.get(page.size).and_then(|transfer| parse_id(transfer.id()));
    let next_page_token = next
        .map(|(_, n)| backend.next_page(&context, filter.as_bytes(), &n.to_be_bytes()))
        .unwrap_or_default();
    found.truncate(page.size);
    Ok(v1::ListTransfersResponse {
        meta,
        transfers: found.iter().map(convert::transfer).collect(),
        next_page_token,
    })
}

impl NodeBackend {
    /// Sends a command to a register. Returns the register's state once `answered` is true, or when the
    /// deadline is near.
    async fn transfer_command(
        &self,
        context: &CallContext,
        request: WriteRequest,
        id: &str,
        command: Command,
        answered: impl Fn(&Transfer) -> bool,
    ) -> ApiResult<(Transfer, Option<v1::WriteMeta>)> {
        // These commands act on every case of the register, so each case's audit trail must have them.
        if matches!(command, Command::HandOver { .. } | Command::Cancel)
            && let Ok(register) = self.transfer(id)
        {
            register.lines().iter().for_each(|line| context.audit.note_cases(&line.case));
        }
        let target = EntityRef { kind: Kind::Transfer, id: id.to_owned() };
        let (Reply::Done { transfer: id }, meta) =
            self.command_to::<Transfer>(context, request, target, command).await?
        else {
            return Err(unexpected_reply());
        };
        let committed = meta.map_or(0, |meta| meta.applied_index);
        // The command is committed, but this node lags. A retry with the same request id returns the reply.
        let behind = |_| Failure::Unknown { reason: "NODE_BEHIND".to_owned() };
        self.cluster.wait_applied(committed, context.deadline).await.map_err(behind)?;
        let until = context.deadline.checked_sub(RESPONSE_MARGIN).unwrap_or_else(Instant::now);
        loop {
            let before = self.cluster.applied_index();
            let transfer = self.transfer(&id)?;
            let over = answered(&transfer) || Instant::now() >= until;
            if over || self.cluster.wait_applied(before + 1, until).await.is_err() {
                return Ok((transfer, self.write_meta(self.cluster.applied_index())));
            }
        }
    }

    /// Sends a register a command about one case, and waits for the case's reply. If the case refuses, the
    /// call fails with that refusal.
    async fn line_command(
        &self,
        context: &CallContext,
        request: WriteRequest,
        (id, case): (&str, &str),
        command: Command,
    ) -> ApiResult<(v1::Transfer, Option<v1::TransferLine>, Option<v1::WriteMeta>)> {
        let answered = |transfer: &Transfer| transfer.line(case).is_none_or(|line| !line.awaited);
        let (transfer, meta) = self.transfer_command(context, request, id, command, answered).await?;
        let line = transfer.line(case);
        if let Some(refusal) = line.and_then(|line| line.declined.clone()) {
            return Err(Failure::Refused(refusal));
        }
        let case = self.stored_case(case)?;
        let mut line = line.map(|line| convert::line(&transfer, line, &case, &self.query.world().catalogue));
        // Commands are not audited as reads, so their responses must not name the applicant.
        line.iter_mut().flat_map(|line| &mut line.case).for_each(|case| case.applicant.clear());
        Ok((convert::transfer(&transfer), line, meta))
    }
}
