//! Handlers for transfer registers. A register exchanges messages with its cases, so a call waits for the
//! cases to reply before it responds.

use super::{convert, sheet};
use crate::{
    access::scope::Scope,
    backend::{Backend, WriteRequest, unexpected_reply},
    failure::Failure,
    lookup::{case_ref, case_unknown},
    wire::required,
};
use crate::{
    call::{Call, NodeCall, NodeRead, NodeWrite},
    failure::Result,
    paging::{cursor_bytes, cursor_from},
};
use okno_cluster::api::Proposer;
use okno_domain::{
    case::{self, Case, ledger},
    directory::Role,
    entity::{EntityRef, Kind, Refusal},
    level,
    office_sync::HallOwner,
    refusal::{
        CASE_CHECKED_OFF, CASE_NOT_ON_TRANSFER, CASE_NOT_READY, PAPER_RECEIVED, SENDER_OFFLINE,
        TRANSFER_EXISTS, TRANSFER_NOT_PRINTED, TRANSFER_UNKNOWN, refuse,
    },
    transfer::{
        AuthorityResponse, Command, LineStatus, Print, Purpose, Reply, State, Transfer, parse_id, transfer_id,
    },
    typed,
};
use okno_infra::identity;
use okno_proto::v1;
use std::time::{Duration, Instant};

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
fn id_from(backend: &Backend, text: &str) -> Result<String> {
    let typed = typed::code(required("transfer_id", text)?);
    let (office, n) = parse_id(&typed).ok_or_else(|| {
        Failure::field("transfer_id", "ожидается ОФИС:НОМЕР", "expected OFFICE:NUMBER, e.g. tikhaya:17")
    })?;
    Ok(transfer_id(&backend.resolve_office(office), n))
}

impl Backend {
    fn find_transfer(&self, id: &str) -> Result<Option<Transfer>> {
        let read = self.query.snapshot().and_then(|snapshot| snapshot.entity::<Transfer>(id));
        Ok(read.map_err(|error| self.storage_failure(error))?.map(|read| read.value))
    }

    fn transfer(&self, id: &str) -> Result<Transfer> {
        self.find_transfer(id)?.ok_or_else(unknown)
    }

    /// Refuses to move paper on while the sender's server works offline with a replica from before the handover.
    /// That server may still issue the paper. Call it after the read barrier.
    fn expect_sender_informed(&self, transfer: &Transfer) -> Result<()> {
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

    pub(crate) fn stored_case(&self, id: &str) -> Result<Case> {
        Ok(self.query.case(id).map_err(|error| self.storage_failure(error))?.ok_or_else(case_unknown)?.value)
    }
}

impl Call {
    /// Resolves an office code, and checks that the caller may read the office's cases. Call it after the
    /// read barrier.
    pub(crate) async fn readable_office(&self, typed: &str) -> Result<String> {
        let office = self.known_office(typed).await?;
        self.covers(&office)?;
        Ok(office)
    }

    async fn known_office(&self, typed: &str) -> Result<String> {
        let office = self.resolve_office(&typed::code(required("office", typed)?));
        self.expect_office(&office).await?;
        Ok(office)
    }

    pub(crate) fn covers(&self, office: &str) -> Result<()> {
        self.check_scope(&self.scope()?, office)
    }

    /// Returns a register if the caller may read it. Call it after the read barrier.
    fn readable_transfer(&self, id: &str) -> Result<Transfer> {
        let scope = self.transfer_scope()?;
        let found = self.find_transfer(id)?;
        let handed = found.as_ref().filter(|transfer| transfer.head().handed.is_some());
        let receiver = handed.and_then(Transfer::destination).filter(|office| scope.covers(office));
        self.check_scope(&scope, receiver.unwrap_or(parse_id(id).ok_or_else(unknown)?.0))?;
        found.ok_or_else(unknown)
    }

    /// Returns the offices that the caller serves, if it is a courier.
    fn courier_scope(&self) -> Option<Scope> {
        let (caller, world) = (self.caller(), self.query.world());
        let person =
            world.directory.person(&caller.id).filter(|_| caller.kind == identity::Kind::Operator)?;
        (person.role == Role::Courier)
            .then(|| Scope::Offices(person.offices.clone()).through(self.context.through_office()))
    }

    /// Returns the offices whose registers the caller may read.
    fn transfer_scope(&self) -> Result<Scope> {
        self.courier_scope().map_or_else(|| self.scope(), Ok)
    }

    /// Refuses a case that has a task which must be done before it leaves on a register with this purpose.
    fn expect_no_task(&self, purpose: Purpose, case: &Case) -> Result<()> {
        let tasks =
            convert::tasks_before(purpose, case, self.dated(&self.query.world()), self.platform.level());
        let Some(mut text) = tasks.into_iter().find_map(|task| task.text) else { return Ok(()) };
        if self.courier_scope().is_some() {
            // A task may quote the authority, and a courier reads nothing about a case.
            text.ru = "дело изменилось после печати реестра. Позовите специалиста офиса".to_owned();
            text.en = "the case has changed since the register was printed. Call a clerk".to_owned();
        }
        let number = case.head().public_number().map(|number| format!("{number}: ")).unwrap_or_default();
        let (text_ru, text_en) = (format!("{number}{}", text.ru), format!("{number}{}", text.en));
        Err(Failure::Refused(Refusal { text_ru, text_en, ..refuse(CASE_NOT_READY) }))
    }

    /// Finds a case in the caller's offices by its id, or by its typed or scanned number.
    async fn case_typed(&self, text: &str) -> Result<Case> {
        required("case", text)?;
        self.read_barrier(None).await?;
        let scope = self.scope()?;
        let case = self.typed_case("case", text, |case| scope.covers_case(case))?;
        self.check_case(&case)?;
        Ok(case)
    }
}

pub async fn open(call: NodeCall, mut message: v1::OpenTransferRequest) -> Result<v1::OpenTransferResponse> {
    let meta = message.meta.take();
    let purpose = convert::purpose_from(message.purpose)?;
    let authority = if purpose == Purpose::Office {
        // The leader may run the previous release, which could not decode the purpose.
        call.require_level(level::SERVICES).await?;
        call.resolve_office(&typed::code(required("to_office", &message.to_office)?))
    } else {
        typed::code(required("authority", &message.authority)?)
    };
    let command = Command::Open { authority, purpose };
    call.read_barrier(None).await?;
    let office = call.readable_office(&message.office).await?;
    let newest = call.blocking_read(|| call.query.snapshot()?.transfers(&office, false, u32::MAX, 1))?;
    let last = newest.first().and_then(|transfer| parse_id(transfer.id())).map_or(0, |(_, n)| n);
    for n in 1..=OPEN_TRIES {
        let request = WriteRequest::of(&call.context, meta.clone(), &message)?;
        let id = transfer_id(&office, last.saturating_add(n));
        match call.with_request(request).transfer_command(&id, command.clone(), |_| true).await {
            Err(failure) if failure.reason() == TRANSFER_EXISTS.code => {}
            done => {
                let (transfer, meta) = done?;
                return Ok(v1::OpenTransferResponse { meta, transfer: Some(convert::transfer(&transfer)) });
            }
        }
    }
    Err(Failure::Refused(refuse(TRANSFER_EXISTS)))
}

pub async fn add(call: NodeWrite, message: v1::AddToTransferRequest) -> Result<v1::AddToTransferResponse> {
    let id = id_from(&call, &message.transfer_id)?;
    let case = call.case_typed(&message.case).await?;
    // A retry finds the case listed, and gets the register's first reply.
    if message.check_tasks && case.placement().is_none_or(|own| !own.stands.holds()) {
        let purpose = call.find_transfer(&id)?.map_or(Purpose::Office, |transfer| transfer.head().purpose);
        call.expect_no_task(purpose, &case)?;
    }
    let command = Command::Add { case: case.id().to_owned(), reason: typed::line(&message.reason) };
    let (transfer, line, meta) = call.line_command((&id, case.id()), command).await?;
    Ok(v1::AddToTransferResponse { meta, transfer: Some(transfer), line })
}

pub async fn remove(
    call: NodeWrite,
    message: v1::RemoveFromTransferRequest,
) -> Result<v1::RemoveFromTransferResponse> {
    let id = id_from(&call, &message.transfer_id)?;
    let case = call.case_typed(&message.case).await?;
    if message.left_behind {
        let command = ledger::Command::LeaveBehind { transfer: id.clone() };
        let (_, meta) = call.command_to::<Case>(case_ref(case.id())?, command.into()).await?;
        let is_off =
            |transfer: &Transfer| transfer.line(case.id()).is_none_or(|line| line.stands != LineStatus::Out);
        let (transfer, meta) = call.await_transfer(&id, meta, is_off).await?;
        return Ok(v1::RemoveFromTransferResponse { meta, transfer: Some(convert::transfer(&transfer)) });
    }
    let command = Command::Remove { case: case.id().to_owned() };
    let (transfer, _, meta) = call.line_command((&id, case.id()), command).await?;
    Ok(v1::RemoveFromTransferResponse { meta, transfer: Some(transfer) })
}

pub async fn print(call: NodeWrite, message: v1::PrintTransferRequest) -> Result<v1::PrintTransferResponse> {
    let id = id_from(&call, &message.transfer_id)?;
    call.read_barrier(None).await?;
    let transfer = call.readable_transfer(&id)?;
    let Print { revision, file, rows } = match transfer.print().filter(|_| transfer.head().handed.is_some()) {
        Some(print) => print.clone(),
        None => {
            transfer.expect_complete().map_err(Failure::Refused)?;
            call.prepare_register(&transfer, None).await?;
            sheet::print(&call, &transfer).await?
        }
    };
    let command = Command::KeepPrint { revision, file, rows };
    let (transfer, meta) = call.transfer_command(&id, command, |_| true).await?;
    Ok(v1::PrintTransferResponse { meta, transfer: Some(convert::transfer(&transfer)) })
}

pub async fn hand_over(
    call: NodeWrite,
    message: v1::HandOverTransferRequest,
) -> Result<v1::HandOverTransferResponse> {
    let id = id_from(&call, &message.transfer_id)?;
    call.read_barrier(None).await?;
    let command = Command::HandOver {
        given_by: typed::line(&message.given_by),
        taken_by: typed::line(&message.taken_by),
    };
    // The register itself answers every other call, also the retry of one that has succeeded.
    let open = call.find_transfer(&id)?.filter(|found| found.state() == State::Open);
    if open.as_ref().is_some_and(|found| found.destination().is_some()) {
        call.expect_sender_informed(&call.readable_transfer(&id)?)?;
    }
    // Ignored: the register refuses a caller who may not read it.
    if let Some(transfer) =
        open.filter(|own| call.transfer_scope().is_ok_and(|scope| scope.covers(own.office())))
    {
        let cases = sheet::cases(&call, &transfer)?;
        if sheet::is_outdated(&call, &transfer, &cases) {
            return Err(Failure::Refused(refuse(TRANSFER_NOT_PRINTED)));
        }
        for (_, case) in
            cases.iter().filter(|(line, _)| message.check_tasks && line.stands == LineStatus::Listed)
        {
            call.expect_no_task(transfer.head().purpose, case)?;
        }
        call.prepare_register(&transfer, Some(&command)).await?;
    }
    let (transfer, meta) = call.transfer_command(&id, command, Transfer::is_settled).await?;
    Ok(v1::HandOverTransferResponse { meta, transfer: Some(convert::transfer(&transfer)) })
}

pub async fn attach(
    call: NodeWrite,
    message: v1::AttachTransferScanRequest,
) -> Result<v1::AttachTransferScanResponse> {
    let id = id_from(&call, &message.transfer_id)?;
    let file = call.resolve_file(&message.file_id, &message.name).await?;
    if !file.media.has_pages() {
        return Err(Failure::field(
            "file_id",
            "ожидается скан: PDF или изображение",
            "expected a scan: a PDF or a picture",
        ));
    }
    let command = Command::AttachScan { file };
    let (transfer, meta) = call.transfer_command(&id, command, |_| true).await?;
    Ok(v1::AttachTransferScanResponse { meta, transfer: Some(convert::transfer(&transfer)) })
}

pub async fn check_off(
    call: NodeWrite,
    message: v1::CheckOffCaseRequest,
) -> Result<v1::CheckOffCaseResponse> {
    let refusal = match v1::CaseOutcome::try_from(message.outcome) {
        Ok(v1::CaseOutcome::Unspecified | v1::CaseOutcome::Result) => None,
        Ok(v1::CaseOutcome::Refusal) => Some(typed::line(required("reason", &message.reason)?)),
        Err(_) => return Err(Failure::field("outcome", "неизвестный исход", "expected a CaseOutcome")),
    };
    let back =
        AuthorityResponse { refusal, reference: typed::line(&message.reference), ready: message.make_ready };
    let case = call.case_typed(&message.case).await?;
    let is_own_register = message.transfer_id.trim().is_empty()
        || case
            .placement()
            .is_some_and(|own| id_from(&call, &message.transfer_id).is_ok_and(|id| id == own.transfer));
    // The register is asked first, so that it answers the retry of a call which it has taken.
    match check_off_register(&call, &message.transfer_id, &case, back.clone()).await {
        Err(failure)
            if message.without_register
                && is_own_register
                && [CASE_NOT_ON_TRANSFER.code, CASE_CHECKED_OFF.code, PAPER_RECEIVED.code]
                    .contains(&failure.reason()) =>
        {
            let plan = || {
                let (case, world) = (call.stored_case(case.id())?, call.query.world());
                case.plan_arrival(&back, call.dated(&world), call.platform.level()).map_err(Failure::Refused)
            };
            // A repeated scan of a case that has come from another office is that register's to explain.
            let (reply, meta) = call.run_plan(case.id(), plan).await.map_err(|own| match own.reason() {
                reason
                    if failure.reason() == PAPER_RECEIVED.code
                        && [CASE_NOT_ON_TRANSFER.code, CASE_CHECKED_OFF.code].contains(&reason) =>
                {
                    failure
                }
                _ => own,
            })?;
            // Below level 12 the reply is that of the last step, which may only have made the result ready.
            let is_one_command = level::allows(call.platform.level(), level::TASKS);
            let decided = if is_one_command {
                matches!(reply, case::Reply::Advanced(_))
            } else {
                case.is_at_authority()
            };
            Ok(v1::CheckOffCaseResponse {
                meta,
                case_id: case.id().to_owned(),
                decided,
                ..Default::default()
            })
        }
        answer => answer,
    }
}

/// Checks a case off the register with this typed id, or off its own if that is empty.
async fn check_off_register(
    call: &NodeWrite,
    typed_id: &str,
    case: &Case,
    back: AuthorityResponse,
) -> Result<v1::CheckOffCaseResponse> {
    let own = case.placement().filter(|placement| placement.stands != LineStatus::Off);
    let id = match (typed_id.trim(), own) {
        ("", Some(placement)) => placement.transfer.clone(),
        ("", None) => {
            let mut refusal = refuse(CASE_NOT_ON_TRANSFER).with("case_id", case.id());
            refusal.text_ru = "Дело не передавалось по реестру: откройте его и внесите результат".to_owned();
            refusal.text_en = "The case left on no register: advance the case itself".to_owned();
            return Err(Failure::Refused(refusal));
        }
        (named, _) => id_from(call, named)?,
    };
    if case.office_placement().is_some_and(|placement| placement.transfer == id) {
        call.expect_sender_informed(&call.transfer(&id)?)?;
    }
    let command = Command::CheckOff { case: case.id().to_owned(), back };
    let (transfer, line, meta) = call.line_command((&id, case.id()), command).await?;
    Ok(v1::CheckOffCaseResponse { meta, transfer: Some(transfer), line, ..Default::default() })
}

pub async fn cancel(
    call: NodeWrite,
    message: v1::CancelTransferRequest,
) -> Result<v1::CancelTransferResponse> {
    let id = id_from(&call, &message.transfer_id)?;
    let (transfer, meta) = call.transfer_command(&id, Command::Cancel, Transfer::is_settled).await?;
    Ok(v1::CancelTransferResponse { meta, transfer: Some(convert::transfer(&transfer)) })
}

pub async fn get(call: NodeRead, message: v1::GetTransferRequest) -> Result<v1::GetTransferResponse> {
    let id = id_from(call.before_barrier(), &message.transfer_id)?;
    let call = call.read_barrier(message.read.as_ref()).await?;
    let meta = call.read_meta();
    let transfer = call.readable_transfer(&id)?;
    call.record_read(&format!("transfer {id}"))?;
    let lines = sheet::cases(&call, &transfer)?;
    let (world, mut shown) = (call.query.world(), convert::transfer(&transfer));
    shown.print.take_if(|_| sheet::is_outdated(&call, &transfer, &lines));
    let lines = lines.iter().map(|(line, case)| {
        let mut shown = convert::line(&transfer, line, case, call.dated(&world));
        if line.stands == LineStatus::Listed {
            shown.tasks = convert::tasks_before(
                transfer.head().purpose,
                case,
                call.dated(&world),
                call.platform.level(),
            );
        }
        shown
    });
    let lines = match call.courier_scope() {
        Some(_) => lines.map(for_courier).collect(),
        None => lines.collect(),
    };
    Ok(v1::GetTransferResponse { meta, transfer: Some(v1::Transfer { lines, ..shown }) })
}

/// Keeps only what a courier needs to count the files in a bag.
fn for_courier(line: v1::TransferLine) -> v1::TransferLine {
    use v1::TransferLineState::{PapersBack, RefusalBack, ResultBack};
    // How an authority decided is not the courier's business.
    let state = if matches!(line.state(), ResultBack | RefusalBack) { PapersBack } else { line.state() };
    let case = line.case.map(|case| v1::CaseSummary { number: case.number, ..Default::default() });
    v1::TransferLine { case, state: state.into(), since: line.since, ..Default::default() }
}

pub async fn list(call: NodeRead, message: v1::ListTransfersRequest) -> Result<v1::ListTransfersResponse> {
    call.require_level(level::DOCUMENTS).await?;
    let call = call.read_barrier(message.read.as_ref()).await?;
    let office = call.known_office(&message.office).await?;
    call.check_scope(&call.transfer_scope()?, &office)?;
    if message.incoming {
        let meta = call.read_meta();
        let after = call.page(0, PAGE, office.as_bytes(), &message.page_token)?.after;
        let after = after.as_deref().map(cursor_from).transpose()?;
        let found = call.blocking_read(|| {
            call.query.snapshot()?.incoming_transfers(&office, after.as_ref(), INCOMING_PAGE)
        })?;
        let transfers = found.items.iter().map(|(_, one)| convert::transfer(one)).collect();
        let next = found.next.map(|next| call.next_page(office.as_bytes(), &cursor_bytes(&next)));
        return Ok(v1::ListTransfersResponse { meta, transfers, next_page_token: next.unwrap_or_default() });
    }
    let filter = format!("{office} {}", message.unfinished);
    let page = call.page(message.page_size, PAGE, filter.as_bytes(), &message.page_token)?;
    let from = match page.after {
        None => u32::MAX,
        Some(from) => u32::from_be_bytes(from.try_into().map_err(|_| Failure::page_token_stale())?),
    };
    let meta = call.read_meta();
    // Read one extra register, which is the start of the next page.
    let mut found = call.blocking_read(|| {
        call.query.snapshot()?.transfers(&office, message.unfinished, from, page.size + 1)
    })?;
    let next = found.get(page.size).and_then(|transfer| parse_id(transfer.id()));
    let next_page_token =
        next.map(|(_, n)| call.next_page(filter.as_bytes(), &n.to_be_bytes())).unwrap_or_default();
    found.truncate(page.size);
    Ok(v1::ListTransfersResponse {
        meta,
        transfers: found.iter().map(convert::transfer).collect(),
        next_page_token,
    })
}

impl NodeWrite {
    /// Sends a command to a register. Returns the register's state once `answered` is true, or when the
    /// deadline is near.
    async fn transfer_command(
        &self,
        id: &str,
        command: Command,
        answered: impl Fn(&Transfer) -> bool,
    ) -> Result<(Transfer, Option<v1::WriteMeta>)> {
        // These commands act on every case of the register, so each case's audit trail must have them.
        if matches!(command, Command::HandOver { .. } | Command::Cancel)
            && let Some(register) = self.find_transfer(id)?
        {
            register.lines().iter().for_each(|line| self.context.audit.note_cases(&line.case));
        }
        let target = EntityRef { kind: Kind::Transfer, id: id.to_owned() };
        let (Reply::Done { transfer: id }, meta) = self.command_to::<Transfer>(target, command).await? else {
            return Err(unexpected_reply());
        };
        self.await_transfer(&id, meta, answered).await
    }

    /// Returns a register's state after the commit `meta`, once `answered` is true or the deadline is near.
    async fn await_transfer(
        &self,
        id: &str,
        meta: Option<v1::WriteMeta>,
        answered: impl Fn(&Transfer) -> bool,
    ) -> Result<(Transfer, Option<v1::WriteMeta>)> {
        let committed = meta.map_or(0, |meta| meta.applied_index);
        // The command is committed, but this node lags. A retry with the same request id returns the reply.
        let behind = |_| Failure::Unknown { reason: "NODE_BEHIND".to_owned() };
        self.node.cluster.wait_applied(committed, self.context.deadline).await.map_err(behind)?;
        let until = self.context.deadline.checked_sub(RESPONSE_MARGIN).unwrap_or_else(Instant::now);
        loop {
            let before = self.node.cluster.applied_index();
            let transfer = self.transfer(id)?;
            let over = answered(&transfer) || Instant::now() >= until;
            if over || self.node.cluster.wait_applied(before + 1, until).await.is_err() {
                return Ok((transfer, self.write_meta(self.node.cluster.applied_index())));
            }
        }
    }

    /// Sends a register a command about one case, and waits for the case's reply. If the case refuses, the
    /// call fails with that refusal.
    async fn line_command(
        &self,
        (id, case): (&str, &str),
        command: Command,
    ) -> Result<(v1::Transfer, Option<v1::TransferLine>, Option<v1::WriteMeta>)> {
        let answered = |transfer: &Transfer| transfer.line(case).is_none_or(|line| !line.awaited);
        let (transfer, meta) = self.transfer_command(id, command, answered).await?;
        if !answered(&transfer) {
            // The case may yet refuse. A retry with the same request id waits again.
            return Err(Failure::Unknown { reason: "DEADLINE_EXCEEDED".to_owned() });
        }
        let line = transfer.line(case);
        if let Some(refusal) = line.and_then(|line| line.declined.clone()) {
            return Err(Failure::Refused(refusal));
        }
        let case = self.stored_case(case)?;
        let mut line =
            line.map(|line| convert::line(&transfer, line, &case, self.dated(&self.query.world())));
        // Commands are not audited as reads, so their responses must not name the applicant.
        line.iter_mut().flat_map(|line| &mut line.case).for_each(|case| case.applicant.clear());
        Ok((convert::transfer(&transfer), line, meta))
    }
}
