//! The handler that submits a whole application.

use super::{convert, fee, people};
use crate::{
    access::grants::is_outside,
    backend::{WriteRequest, unexpected_reply},
    call::{Call, WriteCall},
    failure::{Failure, Result},
    lookup::case_ref,
    wire::to_wire,
};
use okno_application::limits::{BATCH_MAX, CODE_MAX};
use okno_domain::{
    case::{
        Case, Command, Opening, Reply, State, Step,
        ledger::rehearsal::Cases as _,
        submit::{Submission, SubmittedDocument},
    },
    entity::{Entity, EntityRef, Kind, Principal},
    ids, level,
    refusal::{CASE_LIMIT, refuse},
    typed,
    validators::expect_len,
};
use okno_proto::v1;
use std::sync::Arc;

/// Returns the case that a request names. All staff of an office share their keys.
fn target(request: &WriteRequest, office: &str, message: &v1::SubmitApplicationRequest) -> Result<EntityRef> {
    if !message.case_id.is_empty() {
        return case_ref(&message.case_id);
    }
    let key = message.key.trim();
    expect_len("key", key, CODE_MAX).map_err(Failure::Refused)?;
    let id = match request.principal.kind.as_str() {
        _ if key.is_empty() => ids::case_id(&request.principal, request.request_id),
        "operator" => {
            ids::keyed_case_id(&Principal { kind: "office".to_owned(), id: office.to_owned() }, key)
        }
        _ => ids::keyed_case_id(&request.principal, key),
    };
    Ok(EntityRef { kind: Kind::Case, id })
}

/// Returns the request for a further command of the same call. Its id keeps the time of the call's own.
pub(super) fn further(request: &WriteRequest, n: u32) -> WriteRequest {
    let mut bytes = *request.request_id.as_bytes();
    bytes[9..].copy_from_slice(&ids::derived(request.request_id, n).as_bytes()[9..]);
    WriteRequest { request_id: uuid::Uuid::from_bytes(bytes), ..request.clone() }
}

impl Call {
    async fn submitted_documents(
        &self,
        documents: Vec<v1::SubmittedDocument>,
    ) -> Result<Vec<SubmittedDocument>> {
        if documents.len() > BATCH_MAX {
            return Err(Failure::Refused(
                refuse(CASE_LIMIT).with("documents", format!("at most {BATCH_MAX}")),
            ));
        }
        let mut all = Vec::new();
        for (n, v1::SubmittedDocument { entry, files }) in documents.into_iter().enumerate() {
            let v1::AddDocumentRequest { kind, form, handling, sheets, reference, note, .. } =
                entry.unwrap_or_default();
            let (form, handling) = convert::form_from(form, handling)
                .map_err(|failure| failure.within(&format!("documents[{n}].entry")))?;
            let files = self
                .resolve_files(&files)
                .await
                .map_err(|failure| failure.within(&format!("documents[{n}]")))?;
            all.push(SubmittedDocument {
                kind: typed::line(&kind),
                form,
                handling,
                sheets,
                reference,
                note,
                files,
            });
        }
        Ok(all)
    }
}

impl WriteCall {
    /// Runs a submission's commands one by one, for a cluster below feature level 10.
    async fn submit_in_steps(
        &self,
        target: &EntityRef,
        submission: &Submission,
    ) -> Result<(Reply, Option<v1::WriteMeta>)> {
        self.read_barrier(None).await?;
        let stored = self.query.case(&target.id).map_err(|error| self.storage_failure(error))?;
        if let Some(stored) = &stored {
            self.check_case(&stored.value)?;
        }
        let case = stored.map_or_else(|| Case::empty(&target.id), |read| read.value);
        let (commands, documents) = case
            .plan(submission, &self.request.principal, self.dated(&self.query.world()))
            .map_err(Failure::Refused)?;
        let (mut warnings, mut meta) = (Vec::new(), None);
        for (at, command) in (0..).zip(commands.clone()) {
            // A retry has fewer commands left, so each is numbered from the end. The last one carries the call's own id.
            let own = match commands.len() as u32 - 1 - at {
                0 => self.request.clone(),
                left => further(&self.request, left),
            };
            let (reply, written) = self.with_request(own).command_to::<Case>(target.clone(), command).await?;
            warnings.extend(self.dispute_warning(matches!(reply, Reply::Judged { is_disputed: true, .. })));
            warnings.extend(reply.into_warnings());
            meta = written;
        }
        let state = if case.exists() { case.state() } else { State::Draft };
        Ok((Reply::Submitted { state, documents, warnings }, meta))
    }
}

pub(super) async fn submit(
    call: WriteCall,
    mut message: v1::SubmitApplicationRequest,
) -> Result<v1::SubmitApplicationResponse> {
    if message.accept && call.request.principal.kind != "operator" {
        return Err(Failure::field(
            "accept",
            "документы принимает только специалист",
            "expected false: only an officer accepts",
        ));
    }
    let mut application = message.application.take().unwrap_or_default();
    application.office = call.resolve_office(&application.office);
    let (json, edition) = (std::mem::take(&mut application.answers_json), application.edition);
    let mut opening = convert::open_from(application)?;
    let target = target(&call.request, &opening.office, &message)?;
    opening.details.batch = typed::line(&message.batch);
    let documents = call.submitted_documents(message.documents).await?;
    let record = message.fee.map(|fee| fee::record_from(&call, &fee));
    call.ensure_key().await;
    let mut verdict = call.judge_opening((&opening.office, &opening.service), &json, edition).await?;
    if !message.case_id.is_empty() {
        call.read_barrier(None).await?;
        call.unchecked_case(&target.id)?;
    }
    // A case that is only compared keeps its answers, whatever a later edition asks for.
    if !json.trim().is_empty() {
        let case = call.case(&target.id)?;
        if (message.keep_existing || case.state() != State::Draft)
            && let Some(same) = call.same_answers(&case, &json)?
        {
            verdict = Ok(Some(same));
        }
    }

    let applicants = opening.applicants.clone();
    let case_bytes_max = call.files.settings.case_bytes_max.as_u64();
    let is_keyed =
        message.case_id.is_empty() && is_outside(call.caller()) && call.platform.level() >= level::LEDGERS;
    let submission = |answers| Submission {
        opening: Arc::new(Opening { answers, ..opening }),
        documents,
        fee: record,
        case_bytes_max,
        is_final: message.keep_existing,
        key: if is_keyed { message.key.trim().to_owned() } else { String::new() },
    };
    let outcome = if call.platform.level() < level::RULES {
        call.submit_in_steps(&target, &submission(verdict.map_err(Failure::Refused)?)).await
    } else if let Some(verdict) = verdict.transpose() {
        let command = |answers| Command::Submit(Box::new(submission(Some(answers))));
        call.command_with_answers(target.clone(), verdict, command).await
    } else {
        call.command_to::<Case>(target.clone(), Command::Submit(Box::new(submission(None)))).await
    };
    let (Reply::Submitted { mut state, documents, mut warnings }, mut meta) = outcome? else {
        return Err(unexpected_reply());
    };
    warnings.extend(people::doubts(&applicants));

    // The acceptance is a commit of its own, because an offline office's acceptance is replayed even where its draft is not.
    if message.accept && state == State::Draft {
        let command = Command::Advance { step: Step::Accept };
        let (Reply::Advanced(advanced), written) =
            call.with_request(further(&call.request, 0)).command_to::<Case>(target.clone(), command).await?
        else {
            return Err(unexpected_reply());
        };
        warnings.retain(|warning| !advanced.warnings.contains(warning));
        warnings.extend(advanced.warnings);
        (state, meta) = (advanced.state, written);
    }
    Ok(v1::SubmitApplicationResponse {
        meta,
        case_id: target.id,
        state: to_wire(&state),
        document_numbers: documents,
        warnings,
    })
}
