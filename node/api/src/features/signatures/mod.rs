//! Handlers of `okno.v1.SignatureService`. An officer signs a statement, which is a text that describes a
//! decision or a request to an authority.
//!
//! To accept a signature, the node regenerates the statement, has the signer verify the signature, stores the
//! statement on a quorum, and records both files in the case.

mod applicants;
mod attorney;
pub(crate) mod convert;
mod originals;
pub mod signer;

use self::{
    convert::{NamedCase, subject_from},
    signer::{Expected, SignedContent},
};
use crate::{
    backend::{Backend, not_applied, unexpected_reply},
    call::{Call, NodeRead, NodeWrite, ReadCall},
    failure::{Failure, Result},
    features::requests::filling,
    lookup::case_ref,
    rpc::Routes,
    wire::{actor, file_id, timestamp},
};
use okno_client::state::{EXTRAS, Enclosure, Extras};
use okno_domain::{
    case::{
        Case, Command, Reply,
        kinds::KindsRequest,
        signatures::{Check, Fault, Recheck, SignedRequest, Signing, Subject},
    },
    catalogue::SendOrder,
    directory::Role,
    entity::{EntityRef, Kind},
    exchange::sha256,
    file::{FileId, Media},
    level,
    refusal::{ACCESS_DENIED, SIGNATURE_UNKNOWN, STATEMENT_CHANGED, refuse},
    registry::AnyCommand,
    signatory::{self, Signatory},
    validators::expect_code,
};
use okno_infra::identity::Kind as Caller;
use okno_proto::v1::{self};
use okno_runtime::call::CallResult;
use std::time::Instant;

fn unknown(subject: Subject) -> Failure {
    let (kind, number) = subject.parts();
    Failure::Refused(refuse(SIGNATURE_UNKNOWN).with(kind, number.to_string()))
}

fn file_name(subject: Subject) -> String {
    format!(
        "{}-{}.txt",
        if matches!(subject, Subject::Request(_)) { "запрос" } else { "решение" },
        subject.parts().1
    )
}

/// The file name of the statement that is attached to a signed request.
const UNSENT_NAME: &str = "запрос.txt";

fn person_id(typed: &str) -> Result<String> {
    expect_code("person_id", typed.trim(), 64).map_err(Failure::Refused)?;
    Ok(typed.trim().to_owned())
}

impl Backend {
    fn with_names<T>(&self, case: &Case, format: impl FnOnce(NamedCase<'_>) -> T) -> T {
        let world = self.query.world();
        format(NamedCase { case, catalogue: self.dated(&world), directory: &world.directory })
    }

    fn statement(&self, case: &Case, subject: Subject) -> Result<String> {
        let exchange = case.exchanges().find(|exchange| subject == Subject::Request(exchange.number));
        let body = exchange.map(|exchange| self.body_bytes(&exchange.body)).transpose()?.flatten();
        self.with_names(case, |with_names| with_names.statement(subject, body.as_deref()))
            .ok_or_else(|| unknown(subject))
    }
}

impl Call {
    /// Builds a request as it would be sent, and its statement.
    fn unsent(&self, case: &Case, input: &v1::KindRequest) -> Result<(KindsRequest, String)> {
        let world = self.query.world();
        let snils = self.own_snils()?;
        let answers = self.flat_answers(case)?;
        let (kind, fields) = self.kind_request(
            filling((&self.context, &snils), (case.id(), case, &answers), &world.catalogue, &world.directory),
            input,
        )?;
        let fields = fields.map_err(|faults| Failure::Refused(faults.refusal()))?;
        self.expect_not_open(case, (kind, &fields), None)?;
        let (rows, body) =
            (crate::features::requests::convert::field_rows(kind, &fields, false), kind.body(&fields));
        let text = self
            .with_names(case, |with_names| with_names.unsent(kind, &rows, &body.body.0, &self.caller().id));
        Ok((
            KindsRequest { kinds: vec![kind.code.clone()], bodies: vec![body], order: SendOrder::Parallel },
            text,
        ))
    }

    /// Returns the caller's СНИЛС as entered by an administrator. It is empty if none was entered or the
    /// caller is not a person.
    pub(crate) fn own_snils(&self) -> Result<String> {
        match self.role_of_caller() {
            Some(_) => self.signatory(&self.caller().id),
            None => Ok(String::new()),
        }
    }

    /// Returns the caller's role, if the caller is a person in the directory.
    fn role_of_caller(&self) -> Option<Role> {
        let caller = self.caller();
        self.query
            .world()
            .directory
            .person(&caller.id)
            .filter(|_| caller.kind == Caller::Operator)
            .map(|person| person.role)
    }

    fn denied(&self) -> Failure {
        self.record_denial(ACCESS_DENIED.code);
        Failure::Refused(refuse(ACCESS_DENIED))
    }
}

async fn list(call: ReadCall, message: v1::ListSignaturesRequest) -> Result<v1::ListSignaturesResponse> {
    let target = case_ref(&message.case_id)?;
    let call = call.read_barrier(message.read.as_ref()).await?;
    let read = call.readable_case(&target.id)?;
    let (case, language, me) = (&read.value, call.context.language, call.caller().id.to_string());
    let role = call.role_of_caller().filter(|role| matches!(role, Role::Officer | Role::Head));
    let all = case.signatures();
    let signed = |subject| {
        all.iter().any(|(one, stamp)| {
            one.subject == subject && stamp.by.id == me && matches!(one.check, Check::Valid(_))
        })
    };
    Ok(call.with_names(case, |with_names| {
        let signable = |subject, at_ms, may: bool| v1::Signable {
            subject: convert::subject(subject),
            title: with_names.title(subject, language),
            at: timestamp(at_ms),
            open: role.is_some() && may && !signed(subject),
            ..Default::default()
        };
        let decisions = case.steps().filter(|record| record.is_decision()).map(|record| {
            let stamp = &record.stamp;
            v1::Signable {
                by: actor(&stamp.by, &stamp.workstation, &stamp.window),
                by_name: with_names.person(stamp),
                ..signable(
                    Subject::Decision(record.number),
                    stamp.at_ms,
                    stamp.by.id == me || role == Some(Role::Head),
                )
            }
        });
        let requests =
            case.requests().map(|request| signable(Subject::Request(request.number), request.sent_ms, true));
        v1::ListSignaturesResponse {
            meta: call.read_meta_at(read.applied_index),
            signatures: all
                .iter()
                .map(|(signing, stamp)| with_names.signature(signing, stamp, language))
                .collect(),
            signable: decisions.chain(requests).collect(),
            utc_offset_minutes: with_names
                .directory
                .office(&case.head().office)
                .map_or(0, |office| office.utc_offset_minutes),
        }
    }))
}

async fn sign(call: NodeWrite, message: v1::SignStatementRequest) -> Result<v1::SignStatementResponse> {
    let (target, subject) = (case_ref(&message.case_id)?, subject_from(message.subject.as_ref())?);
    let signs = file_id("signs", &message.signs)?;
    call.require_level(level::STATE).await?;
    call.read_barrier(None).await?;
    let case = call.readable_case(&target.id)?.value;
    call.expect_officer(&case)?;
    let signature = call.resolve_signature(message.signature.as_ref()).await?;
    // If an earlier attempt succeeded, reuse its result, whatever has changed since.
    let earlier = case.signatures().into_iter().find(|(one, stamp)| {
        (one.subject, one.content.id, one.signature.id, &stamp.by)
            == (subject, signs, signature.id, &call.request.principal)
    });
    let signing = match earlier {
        Some((signing, _)) => signing,
        None => {
            let text = call.statement(&case, subject)?;
            if sha256(text.as_bytes()) != signs.0 {
                return Err(Failure::Refused(refuse(STATEMENT_CHANGED)));
            }
            let against = Expected {
                content: SignedContent::Bytes(text.clone().into_bytes()),
                officer: Some(&call.request.principal.id),
                at_ms: None,
            };
            let check = call.check_submitted(&signature, against).await?;
            check.expect_not_invalid().map_err(Failure::Refused)?;
            let content = call
                .store_file(&case.head().office, &file_name(subject), Media::Other, text.into_bytes())
                .await?;
            Signing { subject, content, signature, check }
        }
    };
    let (check, _) = convert::check(&signing.check, call.context.language);
    let (_, meta) = call.command_to::<Case>(target, Command::SignStatement(Box::new(signing))).await?;
    Ok(v1::SignStatementResponse { meta, check: check.into() })
}

async fn statement(call: NodeRead, message: v1::GetStatementRequest) -> Result<v1::GetStatementResponse> {
    let target = case_ref(&message.case_id)?;
    let call = call.read_barrier(message.read.as_ref()).await?;
    let read = call.readable_case(&target.id)?;
    let case = &read.value;
    let (text, name, title) = match &message.unsent {
        Some(input) => {
            let (ask, text) = call.unsent(case, input)?;
            (text, UNSENT_NAME.to_owned(), ask.bodies.into_iter().map(|body| body.subject).collect())
        }
        None => {
            let subject = subject_from(message.subject.as_ref())?;
            (
                call.statement(case, subject)?,
                file_name(subject),
                call.with_names(case, |with_names| with_names.title(subject, call.context.language)),
            )
        }
    };
    let id = FileId(sha256(text.as_bytes())).to_string();
    Ok(v1::GetStatementResponse { meta: call.read_meta_at(read.applied_index), text, id, name, title })
}

/// Returns a request body with one more attachment.
fn with_attachment(body: &[u8], enclosure: Enclosure) -> serde_json::Result<Vec<u8>> {
    let mut fields: serde_json::Map<_, _> = serde_json::from_slice(body)?;
    let mut extras: Extras =
        fields.remove(EXTRAS).map(serde_json::from_value).transpose()?.unwrap_or_default();
    extras.attachments.push(enclosure);
    fields.insert(EXTRAS.to_owned(), serde_json::to_value(extras)?);
    serde_json::to_vec(&fields)
}

async fn ask(call: NodeWrite, message: v1::AskSignedRequest) -> Result<v1::AskSignedResponse> {
    let (target, signs) = (case_ref(&message.case_id)?, file_id("signs", &message.signs)?);
    call.require_level(level::STATE).await?;
    call.read_barrier(None).await?;
    let case = call.readable_case(&target.id)?.value;
    call.expect_officer(&case)?;
    let signature = call.resolve_signature(message.signature.as_ref()).await?;
    // One signature sends one request. If an earlier attempt succeeded, return its result, even if the signer
    // is now unavailable.
    let sent = |case: &Case| {
        let mut all = case.signatures().into_iter();
        let found = all.find(|(one, _)| (one.content.id, one.signature.id) == (signs, signature.id));
        found.map(|(one, _)| one.subject.parts().1)
    };
    if let Some(number) = sent(&case) {
        return Ok(v1::AskSignedResponse { meta: call.write_meta(call.query.applied().0), request: number });
    }
    let (mut ask, text) = call.unsent(&case, &message.request.unwrap_or_default())?;
    if sha256(text.as_bytes()) != signs.0 {
        return Err(Failure::Refused(refuse(STATEMENT_CHANGED)));
    }
    let against = Expected {
        content: SignedContent::Bytes(text.clone().into_bytes()),
        officer: Some(&call.request.principal.id),
        at_ms: None,
    };
    let check = call.check_signature(&signature, against).await?;
    check.expect_not_invalid().map_err(Failure::Refused)?;
    let Check::Valid(holder) = check else { return Err(unexpected_reply()) };
    let content = call.store_file(&case.head().office, UNSENT_NAME, Media::Other, text.into_bytes()).await?;
    for body in &mut ask.bodies {
        let enclosure = Enclosure {
            file: content.id.to_string(),
            name: content.name.clone(),
            signature: signature.id.to_string(),
        };
        body.body.0 = with_attachment(&body.body.0, enclosure)
            .map_err(|error| Failure::Internal { detail: error.to_string() })?;
    }
    let command = Command::AskSigned(Box::new(SignedRequest {
        ask,
        content,
        signature: signature.clone(),
        holder: *holder,
    }));
    let (reply, meta) = call.command_to::<Case>(target.clone(), command).await?;
    let Reply::Asked { asking, .. } = reply else { return Err(unexpected_reply()) };
    call.wait_for_commit(meta.as_ref().map_or(0, |meta| meta.applied_index)).await?;
    let after = call.query.case(&target.id).map_err(|error| call.storage_failure(error))?;
    let made = after.iter().flat_map(|case| case.value.request_groups()).find(|one| one.number == asking);
    Ok(v1::AskSignedResponse {
        meta,
        request: made.and_then(|one| one.requests.first().copied()).unwrap_or_default(),
    })
}

async fn check(call: NodeRead, message: v1::CheckSignatureRequest) -> Result<v1::CheckSignatureResponse> {
    let (target, subject) = (case_ref(&message.case_id)?, subject_from(message.subject.as_ref())?);
    let (content, signature) =
        (file_id("content", &message.content)?, file_id("signature", &message.signature)?);
    call.require_level(level::STATE).await?;
    let call = call.read_barrier(None).await?;
    let case = call.readable_case(&target.id)?.value;
    let meant = |(one, _): &(Signing, _)| {
        (one.subject, one.content.id, one.signature.id) == (subject, content, signature)
    };
    let mut answer = None;
    // Two officers may have submitted the same signature file, but it belongs to at most one of them.
    for (mut signing, stamp) in case.signatures().into_iter().filter(meant) {
        // Check that the signature is the officer's own only if it has not been found valid before, because
        // the officer may have left since.
        let officer = (subject.is_officers() && !matches!(signing.check, Check::Valid(_)))
            .then_some(stamp.by.id.as_str());
        let against = Expected { content: SignedContent::File(content), officer, at_ms: Some(stamp.at_ms) };
        let check = call.check_signature(&signing.signature, against).await?;
        if check == Check::Invalid(Fault::NoSignatory) {
            // No СНИЛС is registered for the officer. That is not a fault of the signature, so fail the call
            // without recording the result.
            check.expect_not_invalid().map_err(Failure::Refused)?;
        }
        // A list forgets an expired certificate, which must not undo what an earlier list has said.
        let is_weaker = matches!(&check, Check::Valid(holder) if !holder.revocation_checked)
            && matches!(signing.check, Check::Valid(_) | Check::Invalid(Fault::Revoked));
        let check = if is_weaker { signing.check.clone() } else { check };
        if check != signing.check {
            let found = Recheck { subject, content, signature, stamp: stamp.clone(), check: check.clone() };
            let command = AnyCommand::Case(Command::NoteCheck(Box::new(found)));
            let within = call.context.deadline.saturating_duration_since(Instant::now());
            match call.internal_command(target.clone(), command, "", within).await {
                CallResult::Done { .. } => {}
                CallResult::Refused(refusal) => return Err(Failure::Refused(refusal)),
                CallResult::NotApplied { reason, retry_after_ms } => {
                    return Err(not_applied(reason, retry_after_ms));
                }
                // Repeating the check is harmless, so report the call as safe to retry.
                CallResult::Unknown { .. } => return Err(not_applied("NO_LEADER".to_owned(), 200)),
            }
        }
        signing.check = check;
        answer =
            answer.or(Some(call.with_names(&case, |with_names| {
                with_names.signature(&signing, stamp, call.context.language)
            })));
    }
    Ok(v1::CheckSignatureResponse {
        meta: call.read_meta(),
        signature: Some(answer.ok_or_else(|| unknown(subject))?),
    })
}

/// Registers the handlers of `okno.v1.SignatureService`.
pub fn routes(routes: &mut Routes) {
    routes.offline().unary(list);
    routes.online().unary(applicants::read_signed);
    routes
        .online()
        .unary(statement)
        .write(ask)
        .write(sign)
        .unary(check)
        .write(put_signatory)
        .unary(get_signatory);
}

async fn put_signatory(
    call: NodeWrite,
    message: v1::PutSignatoryRequest,
) -> Result<v1::PutSignatoryResponse> {
    let target = EntityRef { kind: Kind::Signatory, id: person_id(&message.person_id)? };
    let command = signatory::Command::Put { snils: message.snils };
    let ((), meta) = call.command_to::<Signatory>(target, command).await?;
    Ok(v1::PutSignatoryResponse { meta })
}

async fn get_signatory(call: NodeRead, message: v1::GetSignatoryRequest) -> Result<v1::GetSignatoryResponse> {
    let person = person_id(&message.person_id)?;
    let call = call.read_barrier(message.read.as_ref()).await?;
    let caller = call.caller();
    let privileged = matches!(call.role_of_caller(), Some(Role::Administrator | Role::Auditor));
    if caller.kind == Caller::Operator && !privileged && *caller.id != *person {
        return Err(call.denied());
    }
    call.context.audit.access_granted();
    call.record_read(&format!("signatory/{person}"))?;
    Ok(v1::GetSignatoryResponse { meta: call.read_meta(), snils: call.signatory(&person)? })
}
