//! Handlers of `okno.v1.AuthorityService`, with which an authority's own staff work on the sets sent to them.

use crate::{
    backend::{Backend, WriteRequest},
    failure::{Failure, Language},
    features::{
        cases::convert::summary,
        handover::convert::set_document,
        signatures::signer::{Expected, SignedContent},
    },
    lookup::case_ref,
    middleware::CallContext,
    node_backend::NodeBackend,
    paging::{cursor_bytes, cursor_from},
    rpc::Routes,
    wire::{date_text, timestamp},
};
use okno_domain::case::ledger::{List, Topic};
use okno_domain::{
    case::{Case, Command, Step, StepKind, authority::AuthorityAction, automation::ResultFile},
    catalogue::Catalogue,
    directory::{Person, Role},
    file::FileId,
    refusal::{ACCESS_DENIED, SET_UNKNOWN, refuse},
};
use okno_infra::identity::Kind;
use okno_proto::v1;
use okno_runtime::CaseFilter;
use std::sync::Arc;

const PAGE: (u32, u32) = (50, 200);

/// Registers the handlers of `okno.v1.AuthorityService`.
pub fn routes(routes: &mut Routes) {
    routes.online().unary(list).unary(get).write(handle);
}

/// Returns the caller's directory entry. Only an authority's staff pass, and not through an office server, which
/// must not see the cases of other offices.
fn staff_member(backend: &Backend, context: &CallContext) -> Result<Person, Failure> {
    let person = backend.query.world().directory.person(&context.caller().id).cloned();
    let person = person.filter(|person| person.role == Role::Authority && context.through_office().is_none());
    person.inspect(|_| context.audit.access_granted()).ok_or_else(|| Failure::Refused(refuse(ACCESS_DENIED)))
}

fn is_visible(case: &Case, person: &Person, catalogue: &Catalogue) -> bool {
    case.is_with(person, catalogue) && !case.restrictions().is_blocked()
}

/// Returns true if the caller is an authority's employee.
pub(crate) fn is_staff(backend: &Backend, context: &CallContext) -> bool {
    let (caller, world) = (context.caller(), backend.query.world());
    caller.kind == Kind::Operator
        && world.directory.person(&caller.id).is_some_and(|person| person.role == Role::Authority)
}

/// Returns the files of a case's set, or none unless the set is with the caller's authority.
pub(crate) fn set_files(
    backend: &Backend,
    context: &CallContext,
    case: &str,
) -> Result<Vec<FileId>, Failure> {
    let id = case_ref(case)?.id;
    let (person, catalogue) = (staff_member(backend, context)?, backend.query.world().catalogue.clone());
    let found = backend.blocking_read(|| backend.query.case(&id))?.map(|read| read.value);
    let visible = found.filter(|case| is_visible(case, &person, &catalogue));
    Ok(visible.and_then(|case| Some(case.sent_set(case.service(&catalogue)?).files())).unwrap_or_default())
}

/// Returns the obligations without the applicant's sums and requests.
fn papers_of(case: &Case, catalogue: &Catalogue) -> Option<v1::Obligations> {
    let v1::Obligations { papers, recalled, correcting, suspension_ground, needed, .. } =
        super::cases::obligations::with_papers(case, catalogue)?;
    Some(v1::Obligations { papers, recalled, correcting, suspension_ground, needed, ..Default::default() })
}

fn convert(backend: &Backend, case: &Case, language: Language) -> v1::AuthoritySet {
    let world = backend.query.world();
    let office = world.directory.office(&case.head().office).cloned().unwrap_or_default();
    let (service, sent) = (case.service(&world.catalogue), case.sending_step());
    let due = case.head().due.as_ref().filter(|_| case.state().term_runs());
    v1::AuthoritySet {
        case: Some(v1::CaseSummary { obligations: papers_of(case, &world.catalogue), ..summary(case) }),
        remark: case.note(Topic::Recall).or(case.note(Topic::Misprint)).unwrap_or_default().to_owned(),
        service_name: service.map_or("", |service| service.name.of(language == Language::English)).to_owned(),
        office_name: office.name,
        office_phone: office.details.phone,
        utc_offset_minutes: office.utc_offset_minutes,
        register_number: match sent.map(|record| &record.step) {
            // A set that went through a channel has the channel's code there.
            Some(Step::SendToAuthority { register_number }) if case.sending().is_none() => {
                register_number.clone()
            }
            _ => String::new(),
        },
        sent_at: sent.and_then(|record| timestamp(record.stamp.at_ms)),
        received_at: case.set_receipt().and_then(|receipt| timestamp(receipt.stamp.at_ms)),
        due: date_text(due.map(|due| due.deadlines.execution.date)),
    }
}

async fn list(
    backend: Arc<NodeBackend>,
    context: CallContext,
    message: v1::ListAuthoritySetsRequest,
) -> Result<v1::ListAuthoritySetsResponse, Failure> {
    let is_indexed = backend.query.world().directory.cases_level() >= okno_domain::level::LEDGERS;
    let order: &[u8] = if is_indexed { b"due" } else { b"" };
    let page = backend.page(&context, message.page_size, PAGE, order, &message.page_token)?;
    let after = page.after.as_deref().map(cursor_from).transpose()?;
    backend.read_barrier(&context, message.read.as_ref()).await?;
    let person = staff_member(&backend, &context)?;
    backend.record_read(&context, &format!("list authority={}", person.position.authority))?;
    let (meta, catalogue) = (backend.read_meta(), backend.query.world().catalogue.clone());
    let (mut cases, next) = match message.number.trim() {
        "" if is_indexed => backend.blocking_read(|| {
            backend.query.snapshot()?.indexed_sets(&person, &catalogue, after.as_ref(), page.size)
        })?,
        "" => backend.blocking_read(|| {
            backend.query.snapshot()?.authority_sets(&person, &catalogue, after.as_ref(), page.size)
        })?,
        number => (backend.cases_by_any_number(number)?, None),
    };
    cases.retain(|case| is_visible(case, &person, &catalogue));
    let authority = catalogue.authority(&person.position.authority);
    let (mut recalled, filter) =
        (Vec::new(), CaseFilter::Applicant(List::Recalled.key(&person.position.authority)));
    if after.is_none() && message.number.trim().is_empty() {
        recalled = backend.blocking_read(|| backend.query.list_cases(&filter, None, PAGE.1 as usize))?.cases;
    }
    recalled.retain(|read| {
        !read.value.is_blocked()
            && read.value.service(&catalogue).is_some_and(|service| person.receives(service))
    });
    Ok(v1::ListAuthoritySetsResponse {
        recalled: recalled.iter().map(|read| convert(&backend, &read.value, context.language)).collect(),
        meta,
        sets: cases.iter().map(|case| convert(&backend, case, context.language)).collect(),
        next_page_token: next
            .map(|next| backend.next_page(&context, order, &cursor_bytes(&next)))
            .unwrap_or_default(),
        authority_name: authority
            .map_or("", |one| one.name.of(context.language == Language::English))
            .to_owned(),
        department: person.position.department,
    })
}

async fn get(
    backend: Arc<NodeBackend>,
    context: CallContext,
    message: v1::GetAuthoritySetRequest,
) -> Result<v1::GetAuthoritySetResponse, Failure> {
    let id = case_ref(&message.case_id)?.id;
    backend.read_barrier(&context, message.read.as_ref()).await?;
    let person = staff_member(&backend, &context)?;
    let (meta, catalogue) = (backend.read_meta(), backend.query.world().catalogue.clone());
    let found = backend.blocking_read(|| backend.query.case(&id))?.map(|read| read.value);
    let visible = found.as_ref().filter(|case| is_visible(case, &person, &catalogue));
    let Some((case, service)) = visible.and_then(|case| Some((case, case.service(&catalogue)?))) else {
        backend.record_denial(&context, "CASE_UNKNOWN");
        return Err(Failure::Refused(refuse(SET_UNKNOWN)));
    };
    backend.record_read(&context, &id)?;
    let (documents, steps) = (case.sent_set(service).documents, case.next_steps());
    let actions = [
        (v1::AuthorityAction::Receive, case.set_receipt().is_none()),
        (v1::AuthorityAction::Result, steps.contains(&StepKind::ReceiveResult)),
        (v1::AuthorityAction::Refusal, steps.contains(&StepKind::ReceiveRefusal)),
        (
            v1::AuthorityAction::Resume,
            steps.contains(&StepKind::Resume) && backend.platform.level() >= okno_domain::level::PARTIES,
        ),
        (v1::AuthorityAction::Return, steps.contains(&StepKind::ReturnForCorrection)),
        (
            v1::AuthorityAction::Suspend,
            steps.contains(&StepKind::Suspend)
                && !service.suspensions.is_empty()
                && backend.platform.level() >= okno_domain::level::LEDGERS,
        ),
    ];
    let (mut answers_json, mut form_json) = (String::new(), String::new());
    if let Some((edition, answers)) = backend.case_answers(case)?
        && let Some(asked) = catalogue.edition(&case.head().service, edition.number)
        && asked.details.form.is_some()
    {
        answers_json = serde_json::Value::Object(answers).to_string();
        form_json = backend.service_form(asked)?.to_json();
    }
    let grounds = service.suspensions.iter().map(|one| v1::Ground {
        code: one.code.clone(),
        name: Some(v1::Text { ru: one.name.ru.clone(), en: one.name.en.clone() }),
    });
    Ok(v1::GetAuthoritySetResponse {
        suspension_grounds: grounds.collect(),
        meta,
        answers_json,
        form_json,
        set: Some(convert(&backend, case, context.language)),
        documents: documents.iter().map(|one| set_document(case, one, service, context.language)).collect(),
        incomplete_reason: case.incomplete_reason(&catalogue).to_owned(),
        actions: actions
            .into_iter()
            .filter(|(_, possible)| *possible)
            .map(|(action, _)| action.into())
            .collect(),
    })
}

async fn handle(
    backend: Arc<NodeBackend>,
    context: CallContext,
    request: WriteRequest,
    message: v1::HandleAuthoritySetRequest,
) -> Result<v1::HandleAuthoritySetResponse, Failure> {
    let target = case_ref(&message.case_id)?;
    let (reason, reference) = (message.reason.trim().to_owned(), message.reference.trim().to_owned());
    let action = match message.action() {
        action @ (v1::AuthorityAction::Result | v1::AuthorityAction::Refusal)
            if let Some(file) = &message.file =>
        {
            let file = backend.resolve_file(&context, &file.id, &file.name).await?;
            let mut signature = None;
            if let Some(named) = &message.signature {
                let found = backend.resolve_file(&context, &named.id, &named.name).await?;
                let expected = Expected { content: SignedContent::File(file.id), officer: None, at_ms: None };
                let check = backend.shared().check_submitted(&context, &found, expected).await?;
                signature = Some((found, check));
            }
            let reason = (action == v1::AuthorityAction::Refusal).then_some(reason);
            AuthorityAction::WithFile { reason, reference, file: ResultFile { file, signature } }
        }
        _ if message.file.is_some() || message.signature.is_some() => {
            return Err(Failure::field(
                "file",
                "файл решения прикладывают к результату или отказу, а подпись — к файлу",
                "expected a file with a signature, and only with a result or refusal",
            ));
        }
        v1::AuthorityAction::Receive => AuthorityAction::Receive,
        v1::AuthorityAction::Resume => AuthorityAction::Resume,
        v1::AuthorityAction::Suspend => {
            AuthorityAction::Suspend { ground: okno_domain::typed::code(&message.ground), needed: reason }
        }
        v1::AuthorityAction::Return => AuthorityAction::Return { reason },
        v1::AuthorityAction::Result => AuthorityAction::Result { reference },
        v1::AuthorityAction::Refusal => AuthorityAction::Refusal { reason, reference },
        v1::AuthorityAction::Unspecified => {
            return Err(Failure::field("action", "обязательное поле", "required"));
        }
    };
    let command = Command::Authority(Box::new(action));
    let (_, meta) = backend.command_to::<Case>(&context, request, target, command).await?;
    Ok(v1::HandleAuthoritySetResponse { meta })
}
