//! Handlers of `okno.v1.RegisterService`: registers defined in the catalogue, and their numbered entries.
//! Some registers are public.

pub(crate) mod convert;

use crate::{
    access::grants::{Visibility, is_outside},
    backend::Backend,
    call::{Call, NodeRead, NodeWrite},
    failure::{Failure, Result},
    paging::{cursor_bytes, cursor_from},
    rpc::Routes,
    wire::{actor, required, timestamp},
};
use okno_domain::{
    catalogue::{self, Catalogue},
    entity::{Entity, EntityRef, Kind},
    entry::{Command, Entry, Event, REVISIONS_MAX, Value, entry_id},
    ids, level,
    refusal::{REGISTER_ENTRY_UNKNOWN, REGISTER_UNKNOWN, refuse},
    register::{Definition, Register, words::Asked},
    registry::{AnyEvent, Registered},
    typed::{self, with_known},
};
use okno_proto::v1::{self};
use okno_runtime::{HistoryEntry, Snapshot};
use okno_storage::error::StorageError;
use std::{
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::sync::Semaphore;

const PAGE: (u32, u32) = (50, 200);
/// The longest wait for an entry's number, which takes two more commits. After that, the caller gets a
/// success without the number.
const NUMBER_WAIT_MAX: Duration = Duration::from_secs(5);
/// The part of a call's deadline that is reserved for responding.
const RESPONSE_MARGIN: Duration = Duration::from_millis(500);
const NUMBER_POLL: Duration = Duration::from_millis(10);

/// Limits concurrent reads of public registers on a node. Anyone can request them, and they must not delay
/// officers.
static PUBLIC_READS: Semaphore = Semaphore::const_new(2);
/// The longest wait for a `PUBLIC_READS` permit.
const PUBLIC_WAIT_MAX: Duration = Duration::from_secs(1);

/// The reader of a register, which determines the visible entries and values.
enum Reader<'a> {
    Public,
    /// Staff or a connector. The function says whether they may read the case with this id and office.
    Staff(&'a dyn Fn(&str, &str) -> bool),
}

impl Reader<'_> {
    /// Returns whether the reader may see an entry. Staff see an entry made from a case only if they may read
    /// the case.
    fn sees(&self, entry: &Entry) -> bool {
        let content = &entry.head().content;
        match self {
            Self::Public => true,
            Self::Staff(may_read) => content.case.is_empty() || may_read(&content.case, &content.office),
        }
    }

    fn values<'a>(&self, definition: &Definition, entry: &'a Entry) -> Vec<&'a Value> {
        let head = entry.head();
        let visible = |value: &&Value| match self {
            Self::Public => {
                head.struck.is_none() && !head.restrictions.is_blocked() && definition.publishes(value)
            }
            Self::Staff(_) => true,
        };
        head.content.values.iter().filter(visible).collect()
    }
}

/// One page of a register.
struct RegisterPage {
    meta: Option<v1::ReadMeta>,
    register: Option<v1::Register>,
    entries: Vec<v1::RegisterEntry>,
    next_page_token: String,
}

impl Backend {
    /// Resolves a user-typed register code. With `public_only`, the error does not reveal that other
    /// registers exist.
    fn register(&self, code: &str, public_only: bool) -> Result<Definition> {
        required("register", code)?;
        let world = self.query.world();
        let known = || world.catalogue.registers().filter(|register| register.public || !public_only);
        let codes = || known().map(|register| register.code.as_str());
        let meant = typed::resolve(code, codes());
        let found = known().find(|register| Some(register.code.as_str()) == meant).cloned();
        found.ok_or_else(|| Failure::Refused(with_known(refuse(REGISTER_UNKNOWN), "register", code, codes())))
    }
}

impl Call {
    /// Waits briefly for a new entity to receive its number by message, and advances the resume token in
    /// `meta` past that commit. Returns `None` on timeout. The entity's creation is committed regardless.
    pub(crate) async fn wait_for_number<E: Registered>(
        &self,
        id: &str,
        meta: &mut Option<v1::WriteMeta>,
        has_number: fn(&E) -> bool,
    ) -> Option<E> {
        let until = (Instant::now() + NUMBER_WAIT_MAX + RESPONSE_MARGIN).min(self.context.deadline);
        loop {
            // A read that fails is logged, and repeated with the next poll.
            let read = self.query.snapshot().and_then(|snapshot| snapshot.entity::<E>(id));
            let read = read.map_err(|error| self.storage_failure(error)).unwrap_or_default();
            if let Some(read) = read.filter(|read| has_number(&read.value)) {
                if let Some(meta) = meta {
                    meta.resume_token = self.tokens.resume(read.head_index.max(meta.applied_index));
                }
                return Some(read.value);
            }
            if Instant::now() + RESPONSE_MARGIN >= until {
                return None;
            }
            tokio::time::sleep(NUMBER_POLL).await;
        }
    }

    /// Finds the entity of a register entry by its register and number.
    async fn resolve_entry(&self, register: &str, number: u64) -> Result<EntityRef> {
        self.read_barrier(None).await?;
        let code = self.register(register, false)?.code;
        let found = self.blocking_read(|| self.query.snapshot()?.register_entry(&code, number))?;
        found.map(|(id, _)| EntityRef { kind: Kind::Entry, id }).ok_or_else(|| entry_unknown(number))
    }

    fn entries(
        &self,
        reader: &Reader<'_>,
        (register, search): (&str, &str),
        (page_size, page_token): (u32, &str),
    ) -> Result<RegisterPage> {
        let definition = self.register(register, matches!(reader, Reader::Public))?;
        let code = &definition.code;
        if matches!(reader, Reader::Staff(_)) {
            // The reader's scope filters the entries below.
            self.context.audit.access_granted();
            // The search text is recorded only by its hashes, because it may be a name.
            self.context.audit.note_search(self.search_hashes(search));
            self.record_read(&format!("list register={code}"))?;
        }
        let terms = Asked::parse(search);
        let filter = format!("{code} {search}");
        let page = self.page(page_size, PAGE, filter.as_bytes(), page_token)?;
        let after = page.after.as_deref().map(cursor_from).transpose()?;
        let number =
            search.trim().strip_prefix(['№', '#']).and_then(|number| number.trim().parse::<u64>().ok());
        let wanted = |entry: &Entry| {
            let values = reader.values(&definition, entry);
            reader.sees(entry) && terms.finds(values.into_iter().map(|value| value.text.as_str()))
        };
        let meta = self.read_meta();
        let (register, found) = self.blocking_read(|| {
            let snapshot = self.query.snapshot()?;
            let found = match number {
                Some(number) => {
                    let one = snapshot.register_entry(code, number)?.filter(|(_, entry)| reader.sees(entry));
                    Some((one.into_iter().collect(), None))
                }
                None => snapshot
                    .register_entries(code, &terms, after.as_ref(), page.size, wanted)?
                    .map(|found| (found.items, found.next)),
            };
            Ok((register_with_count(&snapshot, &definition)?, found))
        })?;
        let (entries, next): (Vec<(String, Entry)>, _) = found.ok_or_else(Failure::page_token_stale)?;
        let to_proto = |(_, entry): &(String, Entry)| match reader {
            Reader::Public => convert::public_entry(entry, reader.values(&definition, entry)),
            Reader::Staff(_) => convert::entry(entry),
        };
        let next = next.map(|next| self.next_page(filter.as_bytes(), &cursor_bytes(&next)));
        Ok(RegisterPage {
            meta,
            register: Some(register),
            entries: entries.iter().map(to_proto).collect(),
            next_page_token: next.unwrap_or_default(),
        })
    }
}

fn entry_unknown(number: u64) -> Failure {
    Failure::Refused(refuse(REGISTER_ENTRY_UNKNOWN).with("number", number.to_string()))
}

fn register_with_count(snapshot: &Snapshot, definition: &Definition) -> Result<v1::Register, StorageError> {
    let book = snapshot.entity::<Register>(&definition.code)?;
    Ok(convert::register(definition, book.map_or(0, |book| book.value.root().last)))
}

fn change(commit: &HistoryEntry, event: &AnyEvent) -> Option<v1::RegisterEntryChange> {
    let (kind, reason, values) = match event {
        AnyEvent::Entry(Event::Made(content)) => ("made", "", content.values.as_slice()),
        AnyEvent::Entry(Event::Corrected { values, reason }) => {
            ("corrected", reason.as_str(), values.as_slice())
        }
        AnyEvent::Entry(Event::Struck { reason }) => ("struck", reason.as_str(), &[][..]),
        AnyEvent::Entry(Event::Restored(values)) => {
            ("corrected", okno_domain::entry::RESULT_RESTORED, values.as_slice())
        }
        _ => return None,
    };
    Some(v1::RegisterEntryChange {
        time: timestamp(commit.time_ms),
        actor: actor(&commit.origin.principal, &commit.origin.workstation, ""),
        kind: kind.to_owned(),
        reason: reason.to_owned(),
        values: convert::values(values),
    })
}

/// Registers the handlers of `okno.v1.RegisterService`.
pub fn routes(routes: &mut Routes) {
    routes
        .online()
        .write(put_register)
        .unary(list_registers)
        .write(add_register_entry)
        .write(correct_register_entry)
        .write(strike_register_entry)
        .unary(get_register_entry)
        .unary(list_register_entries)
        .unary(list_public_entries);
}

async fn put_register(call: NodeWrite, message: v1::PutRegisterRequest) -> Result<v1::PutRegisterResponse> {
    let definition = convert::definition_from(message.register.unwrap_or_default())?;
    let target = EntityRef { kind: Kind::Catalogue, id: catalogue::ENTITY_ID.to_owned() };
    let command = catalogue::Command::PutRegister(Arc::new(definition));
    let (_, meta) = call.command_to::<Catalogue>(target, command).await?;
    Ok(v1::PutRegisterResponse { meta })
}

async fn list_registers(
    call: NodeRead,
    message: v1::ListRegistersRequest,
) -> Result<v1::ListRegistersResponse> {
    use okno_infra::identity::Kind::{Admin, Auditor, Connector, Operator};
    let call = call.read_barrier(message.read.as_ref()).await?;
    let staff = matches!(call.caller().kind, Operator | Connector | Auditor | Admin);
    let (meta, world) = (call.read_meta(), call.query.world());
    let registers = call.blocking_read(|| {
        let snapshot = call.query.snapshot()?;
        let visible = world.catalogue.registers().filter(|register| staff || register.public);
        visible.map(|register| register_with_count(&snapshot, register)).collect()
    })?;
    Ok(v1::ListRegistersResponse { meta, registers })
}

async fn add_register_entry(
    call: NodeWrite,
    message: v1::AddRegisterEntryRequest,
) -> Result<v1::AddRegisterEntryResponse> {
    call.require_level(level::DOCUMENTS).await?;
    if call.register(&message.register, false).is_err() {
        // Catch up before refusing, because this node may lag.
        call.read_barrier(None).await?;
    }
    let code = call.register(&message.register, false)?.code;
    // The id is derived from the request, like a case's id, so a retry creates the same entry.
    let id = entry_id(&code, &ids::case_id(&call.request.principal, call.request.request_id));
    let target = EntityRef { kind: Kind::Entry, id: id.clone() };
    let command = Command::Add { office: call.resolve_office(&message.office), values: message.values };
    let ((), mut meta) = call.command_to::<Entry>(target, command).await?;
    let entry = call.wait_for_number::<Entry>(&id, &mut meta, |entry| entry.head().number != 0).await;
    Ok(v1::AddRegisterEntryResponse { meta, number: entry.map_or(0, |entry| entry.head().number) })
}

async fn correct_register_entry(
    call: NodeWrite,
    message: v1::CorrectRegisterEntryRequest,
) -> Result<v1::CorrectRegisterEntryResponse> {
    let target = call.resolve_entry(&message.register, message.number).await?;
    let v1::CorrectRegisterEntryRequest { values, reason, revision, .. } = message;
    let command = Command::Correct { values, reason, revision };
    let ((), meta) = call.command_to::<Entry>(target, command).await?;
    Ok(v1::CorrectRegisterEntryResponse { meta })
}

async fn strike_register_entry(
    call: NodeWrite,
    message: v1::StrikeRegisterEntryRequest,
) -> Result<v1::StrikeRegisterEntryResponse> {
    let target = call.resolve_entry(&message.register, message.number).await?;
    let command = Command::Strike { reason: message.reason };
    let ((), meta) = call.command_to::<Entry>(target, command).await?;
    Ok(v1::StrikeRegisterEntryResponse { meta })
}

async fn get_register_entry(
    call: NodeRead,
    message: v1::GetRegisterEntryRequest,
) -> Result<v1::GetRegisterEntryResponse> {
    let call = call.read_barrier(message.read.as_ref()).await?;
    let scope = call.scope()?;
    let definition = call.register(&message.register, false)?;
    let meta = call.read_meta();
    let found = call.blocking_read(|| {
        let snapshot = call.query.snapshot()?;
        let Some((id, entry)) = snapshot.register_entry(&definition.code, message.number)? else {
            return Ok(None);
        };
        // An entry has one commit per revision, one for its number, and one for striking it out.
        let commits = usize::try_from(REVISIONS_MAX + 2).unwrap_or(usize::MAX);
        let history = snapshot.history(&EntityRef { kind: Kind::Entry, id }, 0, commits)?;
        Ok(Some((entry, history, register_with_count(&snapshot, &definition)?)))
    })?;
    let (entry, history, register) = found.ok_or_else(|| entry_unknown(message.number))?;
    let content = &entry.head().content;
    // An entry without a case is open to all staff.
    if content.case.is_empty()
        || call.visibility(call.caller(), &content.case, scope.covers(&content.office)) == Visibility::Shown
    {
        call.context.audit.access_granted();
    } else if is_outside(call.caller()) {
        call.record_denial(REGISTER_ENTRY_UNKNOWN.code);
        return Err(entry_unknown(message.number));
    } else {
        call.check_scope(&scope, &content.office)?;
    }
    call.record_read(&format!("register={} entry={}", definition.code, message.number))?;
    let changes =
        history.iter().flat_map(|commit| commit.events.iter().filter_map(move |event| change(commit, event)));
    Ok(v1::GetRegisterEntryResponse {
        meta,
        register: Some(register),
        entry: Some(convert::entry(&entry)),
        changes: changes.collect(),
    })
}

async fn list_register_entries(
    call: NodeRead,
    message: v1::ListRegisterEntriesRequest,
) -> Result<v1::ListRegisterEntriesResponse> {
    let call = call.read_barrier(message.read.as_ref()).await?;
    let scope = call.scope()?;
    let may_read = |case: &str, office: &str| {
        call.visibility(call.caller(), case, scope.covers(office)) == Visibility::Shown
    };
    let reader = Reader::Staff(&may_read);
    let (what, page) = ((&*message.register, &*message.search), (message.page_size, &*message.page_token));
    let RegisterPage { meta, register, entries, next_page_token } = call.entries(&reader, what, page)?;
    Ok(v1::ListRegisterEntriesResponse { meta, register, entries, next_page_token })
}

async fn list_public_entries(
    call: NodeRead,
    message: v1::ListPublicEntriesRequest,
) -> Result<v1::ListPublicEntriesResponse> {
    let call = call.read_barrier(message.read.as_ref()).await?;
    let Ok(Ok(_turn)) = tokio::time::timeout(PUBLIC_WAIT_MAX, PUBLIC_READS.acquire()).await else {
        return Err(Failure::exhausted("OVERLOADED", "too many read public registers at once"));
    };
    let (what, page) = ((&*message.register, &*message.search), (message.page_size, &*message.page_token));
    let RegisterPage { meta, register, entries, next_page_token } =
        call.entries(&Reader::Public, what, page)?;
    Ok(v1::ListPublicEntriesResponse { meta, register, entries, next_page_token })
}
