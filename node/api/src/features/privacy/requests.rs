//! The register of people's requests.

use super::{Also, PAGE, find::match_proto, terms::request_kind};
use crate::{
    backend::Backend,
    call::{Call, NodeRead, NodeWrite},
    failure::{Failure, Result},
    lookup::case_ref,
    paging::{cursor_bytes, cursor_from},
    wire::{self, actor, date_opt, required},
};
use okno_domain::{
    entity::{EntityRef, Kind},
    ids,
    privacy::{
        self, Party,
        request::{Command, PrivacyRequest, RECORDS_MAX, RequestKind, Subject},
    },
    refusal::{PRIVACY_REQUEST_UNKNOWN, refuse},
};
use okno_proto::v1;
use okno_runtime::personal::{Content, Record, matches_of};
use std::time::{Duration, Instant};

/// How long, and how often, a call looks whether a request's messages have reached its records.
const DELIVERY_WAIT: (Duration, Duration) = (Duration::from_secs(3), Duration::from_millis(20));

impl Backend {
    /// Loads the request with a typed number or id, and returns it with its id.
    pub(super) fn request_named(&self, text: &str) -> Result<(String, PrivacyRequest)> {
        let text = required("request", text)?.trim().trim_start_matches(['№', '#']);
        let number = text
            .split_once('/')
            .and_then(|(number, year)| Some((year.trim().parse().ok()?, number.trim().parse().ok()?)));
        let found = match (case_ref(text), number) {
            (Ok(EntityRef { id, .. }), _) => self
                .blocking_read(|| self.query.snapshot()?.entity::<PrivacyRequest>(&id))?
                .map(|read| (id, read.value)),
            (_, Some((year, number))) => {
                self.blocking_read(|| self.query.snapshot()?.privacy_request(year, number))?
            }
            (_, None) => {
                return Err(Failure::field(
                    "request",
                    "ожидается номер вида 3/2026",
                    "expected a number such as 3/2026",
                ));
            }
        };
        found.ok_or_else(|| Failure::Refused(refuse(PRIVACY_REQUEST_UNKNOWN)))
    }

    fn request_proto(&self, id: &str, request: &PrivacyRequest) -> v1::PrivacyRequest {
        let (world, head) = (self.query.world(), request.head());
        let Some(registered) = &head.registered else { return v1::PrivacyRequest::default() };
        let closed = head.closed.as_ref();
        let day =
            closed.map_or_else(|| privacy::day_of(self.wall_ms(), &world.directory), |closed| closed.on);
        v1::PrivacyRequest {
            id: id.to_owned(),
            number: request.number(),
            kind: registered.kind.name().to_owned(),
            reference: registered.reference.clone(),
            received_on: registered.on.to_string(),
            deadline: request.deadline(&world.catalogue, &world.directory).map(|deadline| {
                let passed = deadline.date < day;
                wire::deadline(deadline, passed)
            }),
            extension_reason: head.extension.clone().unwrap_or_default(),
            outcome: closed
                .map_or("", |closed| if closed.refused { "refused" } else { "satisfied" })
                .to_owned(),
            answer: closed.map(|closed| closed.answer.clone()).unwrap_or_default(),
            closed_on: wire::date_text(closed.map(|closed| closed.on)),
            registered_by: actor(&registered.by, "", ""),
            records: u32::try_from(registered.subjects.len()).unwrap_or(u32::MAX),
        }
    }

    fn subject_from(&self, given: &v1::PersonRecord) -> Result<Subject> {
        let record = self.record_named(given.record.as_ref().map_or("", |record| &record.record))?;
        let Content::Case(case) = &record.content else {
            return Ok(Subject::new(record.entity, &Party::default(), 0));
        };
        // Former parties have no position, so a released client tells them apart by their names.
        let is_given = |party: &Party| match given.party_id {
            0 => {
                (party.position.into(), party.representative) == (given.party, given.representative)
                    && (!party.is_former() || party.name() == given.name)
            }
            id => party.id == id,
        };
        let party = case.people().into_iter().find(is_given).ok_or_else(|| {
            Failure::field(
                "records",
                "в деле нет такого участника: повторите поиск",
                "the case has no such party",
            )
        })?;
        Ok(Subject::new(record.entity, &party, self.platform.level()))
    }
}

impl Call {
    /// Waits briefly until a request's records have taken its messages, so that the caller's next call finds them
    /// blocked or free. The messages are delivered in any case.
    async fn wait_for_records(&self, id: &str, request: &PrivacyRequest, blocked: bool) {
        let Some(registered) = &request.head().registered else { return };
        let is_pending = |record: &Record| {
            record.restrictions().is_some_and(|own| match registered.kind {
                RequestKind::Block => own.blocks.contains(id) != blocked,
                RequestKind::ConsentWithdrawal => own.last_withdrawal_ms() < Some(registered.at_ms),
                RequestKind::Access | RequestKind::Correction | RequestKind::Erasure => false,
            })
        };
        let until = (Instant::now() + DELIVERY_WAIT.0).min(super::scan_deadline(&self.context));
        let mut pending = records_of(&registered.subjects);
        while let Ok(records) = self.blocking_read(|| Record::load_all(&self.query.snapshot()?, pending)) {
            pending = records.into_iter().filter(is_pending).map(|record| record.entity).collect();
            if pending.is_empty() || Instant::now() >= until {
                return;
            }
            tokio::time::sleep(DELIVERY_WAIT.1).await;
        }
    }
}

fn records_of(subjects: &[Subject]) -> Vec<EntityRef> {
    subjects.iter().map(|subject| subject.record.clone()).collect()
}

fn request_ref(id: &str) -> EntityRef {
    EntityRef { kind: Kind::PrivacyRequest, id: id.to_owned() }
}

pub(super) async fn register(
    call: NodeWrite,
    message: v1::RegisterPrivacyRequestRequest,
) -> Result<v1::RegisterPrivacyRequestResponse> {
    call.read_barrier(None).await?;
    call.enter_privacy(Also::Nobody).await?;
    let (kind, on) = (request_kind("kind", &message.kind)?, date_opt("received_on", &message.received_on)?);
    if message.records.len() > RECORDS_MAX {
        return Err(Failure::field(
            "records",
            &format!("не более {RECORDS_MAX}"),
            &format!("at most {RECORDS_MAX}"),
        ));
    }
    let mut subjects = Vec::<Subject>::new();
    for given in &message.records {
        let subject = call.subject_from(given)?;
        if subjects.iter().all(|known| known.record != subject.record) {
            if subject.record.kind == Kind::Case {
                call.context.audit.note_cases(&subject.record.id);
            }
            subjects.push(subject);
        }
    }
    // The id derives from the request, like a case id, so that a retry registers the same request.
    let id = ids::case_id(&call.request.principal, ids::derived(call.request.request_id, 0));
    let reference = call.lasting_line(&message.reference, records_of(&subjects))?;
    let command = Command::Register { kind, reference, subjects, on };
    let ((), mut meta) = call.command_to::<PrivacyRequest>(request_ref(&id), command).await?;
    let numbered = call.wait_for_number::<PrivacyRequest>(&id, &mut meta, |one| one.head().number != 0).await;
    let Some(numbered) = numbered else {
        return Ok(v1::RegisterPrivacyRequestResponse {
            meta,
            request: Some(v1::PrivacyRequest { id, ..Default::default() }),
        });
    };
    call.wait_for_records(&id, &numbered, numbered.head().closed.is_none()).await;
    Ok(v1::RegisterPrivacyRequestResponse { meta, request: Some(call.request_proto(&id, &numbered)) })
}

pub(super) async fn extend(
    call: NodeWrite,
    message: v1::ExtendPrivacyRequestRequest,
) -> Result<v1::ExtendPrivacyRequestResponse> {
    call.read_barrier(None).await?;
    call.enter_privacy(Also::Nobody).await?;
    let (id, found) = call.request_named(&message.request)?;
    let reason = call.lasting_line(&message.reason, records_of(found.subjects()))?;
    let command = Command::Extend { reason };
    let ((), meta) = call.command_to::<PrivacyRequest>(request_ref(&id), command).await?;
    Ok(v1::ExtendPrivacyRequestResponse { meta })
}

pub(super) async fn close(
    call: NodeWrite,
    message: v1::ClosePrivacyRequestRequest,
) -> Result<v1::ClosePrivacyRequestResponse> {
    call.read_barrier(None).await?;
    call.enter_privacy(Also::Nobody).await?;
    let (id, found) = call.request_named(&message.request)?;
    let answer = call.lasting_line(&message.answer, records_of(found.subjects()))?;
    let command = Command::Close { refused: message.refused, answer };
    let ((), meta) = call.command_to::<PrivacyRequest>(request_ref(&id), command).await?;
    call.wait_for_records(&id, &found, false).await;
    Ok(v1::ClosePrivacyRequestResponse { meta })
}

pub(super) async fn list(
    call: NodeRead,
    message: v1::ListPrivacyRequestsRequest,
) -> Result<v1::ListPrivacyRequestsResponse> {
    let call = call.read_barrier(message.read.as_ref()).await?;
    call.enter_privacy(Also::Auditors).await?;
    let filter = [u8::from(message.open_only)];
    let page = call.page(message.page_size, PAGE, &filter, &message.page_token)?;
    let (after, meta) = (page.after.as_deref().map(cursor_from).transpose()?, call.read_meta());
    let found = call.blocking_read(|| {
        call.query.snapshot()?.privacy_requests(message.open_only, after.as_ref(), page.size)
    })?;
    Ok(v1::ListPrivacyRequestsResponse {
        meta,
        requests: found.items.iter().map(|(id, request)| call.request_proto(id, request)).collect(),
        next_page_token: found
            .next
            .map(|next| call.next_page(&filter, &cursor_bytes(&next)))
            .unwrap_or_default(),
    })
}

pub(super) async fn get(
    call: NodeRead,
    message: v1::GetPrivacyRequestRequest,
) -> Result<v1::GetPrivacyRequestResponse> {
    let call = call.read_barrier(message.read.as_ref()).await?;
    call.enter_privacy(Also::Nobody).await?;
    let (meta, world) = (call.read_meta(), call.query.world());
    let (id, request) = call.request_named(&message.request)?;
    call.record_read(&request_ref(&id).to_string())?;
    let found = call.blocking_read(|| matches_of(&call.query.snapshot()?, &request))?;
    Ok(v1::GetPrivacyRequestResponse {
        meta,
        request: Some(call.request_proto(&id, &request)),
        records: found.iter().map(|one| match_proto(one, &world.catalogue)).collect(),
    })
}
