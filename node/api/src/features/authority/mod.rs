//! Handlers of `okno.v1.AuthorityService`, with which an authority's own staff work on the sets sent to them.

use crate::{
    backend::Backend,
    call::{Call, NodeRead, NodeWrite},
    failure::{Failure, Language, Result},
    features::{
        cases::convert::summary,
        handover::convert::set_document,
        signatures::signer::{Expected, SignedContent},
    },
    lookup::case_ref,
    paging::{cursor_bytes, cursor_from},
    rpc::Routes,
    wire::{date_text, timestamp},
};
use okno_domain::case::ledger::{List, Topic};
use okno_domain::{
    case::{Case, Command, Step, StepKind, authority::AuthorityAction, automation::ResultFile},
    catalogue::Dated,
    directory::{Person, Role},
    file::FileId,
    refusal::{ACCESS_DENIED, SET_UNKNOWN, refuse},
};
use okno_infra::identity::Kind;
use okno_proto::v1;
use okno_runtime::CaseFilter;

const PAGE: (u32, u32) = (50, 200);

/// Registers the handlers of `okno.v1.AuthorityService`.
pub fn routes(routes: &mut Routes) {
    routes.online().unary(list).unary(get).write(handle);
}

/// Returns the caller's directory entry. Only an authority's staff pass, and not through an office server, which
/// must not see the cases of other offices.
fn staff_member(call: &Call) -> Result<Person> {
    let person = call.query.world().directory.person(&call.caller().id).cloned();
    let person =
        person.filter(|person| person.role == Role::Authority && call.context.through_office().is_none());
    person
        .inspect(|_| call.context.audit.access_granted())
        .ok_or_else(|| Failure::Refused(refuse(ACCESS_DENIED)))
}

fn is_visible(case: &Case, person: &Person, catalogue: Dated<'_>) -> bool {
    case.is_with(person, catalogue) && !case.restrictions().is_blocked()
}

/// Returns true if the caller is an authority's employee.
pub(crate) fn is_staff(call: &Call) -> bool {
    let (caller, world) = (call.caller(), call.query.world());
    caller.kind == Kind::Operator
        && world.directory.person(&caller.id).is_some_and(|person| person.role == Role::Authority)
}

/// Returns the files of a case's set, or none unless the set is with the caller's authority.
pub(crate) fn set_files(call: &Call, case: &str) -> Result<Vec<FileId>> {
    let id = case_ref(case)?.id;
    let (person, world) = (staff_member(call)?, call.query.world());
    let catalogue = call.dated(&world);
    let found = call.blocking_read(|| call.query.case(&id))?.map(|read| read.value);
    let visible = found.filter(|case| is_visible(case, &person, catalogue));
    Ok(visible.and_then(|case| Some(case.sent_set(case.service(catalogue)?).files())).unwrap_or_default())
}

/// Returns the obligations without the applicant's sums and requests.
fn papers_of(case: &Case, catalogue: Dated<'_>) -> Option<v1::Obligations> {
    let v1::Obligations { papers, recalled, correcting, suspension_ground, needed, .. } =
        super::cases::obligations::with_papers(case, catalogue)?;
    Some(v1::Obligations { papers, recalled, correcting, suspension_ground, needed, ..Default::default() })
}

fn convert(backend: &Backend, case: &Case, language: Language) -> v1::AuthoritySet {
    let world = backend.query.world();
    let office = world.directory.office(&case.head().office).cloned().unwrap_or_default();
    let (service, sent) = (case.service(backend.dated(&world)), case.sending_step());
    let due = case.head().due.as_ref().filter(|_| case.state().term_runs());
    v1::AuthoritySet {
        case: Some(v1::CaseSummary { obligations: papers_of(case, backend.dated(&world)), ..summary(case) }),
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
    call: NodeRead,
    message: v1::ListAuthoritySetsRequest,
) -> Result<v1::ListAuthoritySetsResponse> {
    let cases_level = call.before_barrier().query.world().directory.cases_level();
    let is_indexed = cases_level >= okno_domain::level::LEDGERS;
    let order: &[u8] = if is_indexed { b"due" } else { b"" };
    let page = call.page(message.page_size, PAGE, order, &message.page_token)?;
    let after = page.after.as_deref().map(cursor_from).transpose()?;
    let call = call.read_barrier(message.read.as_ref()).await?;
    let person = staff_member(&call)?;
    call.record_read(&format!("list authority={}", person.position.authority))?;
    let (meta, world) = (call.read_meta(), call.query.world());
    let catalogue = call.dated(&world);
    let (mut cases, next) = match message.number.trim() {
        "" if is_indexed => call.blocking_read(|| {
            call.query.snapshot()?.indexed_sets(&person, catalogue, after.as_ref(), page.size)
        })?,
        "" => call.blocking_read(|| {
            call.query.snapshot()?.authority_sets(&person, catalogue, after.as_ref(), page.size)
        })?,
        number => (call.cases_by_any_number(number)?, None),
    };
    cases.retain(|case| is_visible(case, &person, catalogue));
    let authority = world.catalogue.authority(&person.position.authority);
    let listed = |list: List| {
        let filter = CaseFilter::Applicant(list.key(&person.position.authority));
        let is_first_page = after.is_none() && message.number.trim().is_empty();
        let found = if is_first_page {
            call.blocking_read(|| call.query.list_cases(&filter, None, PAGE.1 as usize))?.cases
        } else {
            Vec::new()
        };
        let own = found.iter().map(|read| &read.value).filter(|case| {
            !case.is_blocked() && case.service(catalogue).is_some_and(|service| person.receives(service))
        });
        Ok::<_, Failure>(own.map(|case| convert(&call, case, call.context.language)).collect())
    };
    Ok(v1::ListAuthoritySetsResponse {
        recalled: listed(List::Recalled)?,
        to_issue: listed(List::ToIssue)?,
        meta,
        sets: cases.iter().map(|case| convert(&call, case, call.context.language)).collect(),
        next_page_token: next.map(|next| call.next_page(order, &cursor_bytes(&next))).unwrap_or_default(),
        authority_name: authority
            .map_or("", |one| one.name.of(call.context.language == Language::English))
            .to_owned(),
        department: person.position.department,
    })
}

async fn get(call: NodeRead, message: v1::GetAuthoritySetRequest) -> Result<v1::GetAuthoritySetResponse> {
    let id = case_ref(&message.case_id)?.id;
    let call = call.read_barrier(message.read.as_ref()).await?;
    let person = staff_member(&call)?;
    let (meta, world) = (call.read_meta(), call.query.world());
    let catalogue = call.dated(&world);
    let found = call.blocking_read(|| call.query.case(&id))?.map(|read| read.value);
    let visible = found.as_ref().filter(|case| is_visible(case, &person, catalogue));
    let Some((case, service)) = visible.and_then(|case| Some((case, case.service(catalogue)?))) else {
        call.record_denial("CASE_UNKNOWN");
        return Err(Failure::Refused(refuse(SET_UNKNOWN)));
    };
    call.record_read(&id)?;
    let (documents, steps) = (case.sent_set(service).documents, case.next_steps());
    let actions = [
        (v1::AuthorityAction::Receive, case.set_receipt().is_none() && case.is_at_authority()),
        (v1::AuthorityAction::Issue, steps.contains(&StepKind::Issue)),
        (v1::AuthorityAction::Result, steps.contains(&StepKind::ReceiveResult)),
        (v1::AuthorityAction::Refusal, steps.contains(&StepKind::ReceiveRefusal)),
        (
            v1::AuthorityAction::Resume,
            steps.contains(&StepKind::Resume) && call.platform.level() >= okno_domain::level::PARTIES,
        ),
        (v1::AuthorityAction::Return, steps.contains(&StepKind::ReturnForCorrection)),
        (
            v1::AuthorityAction::Suspend,
            steps.contains(&StepKind::Suspend)
                && !service.suspensions.is_empty()
                && call.platform.level() >= okno_domain::level::LEDGERS,
        ),
    ];
    let (mut answers_json, mut form_json) = (String::new(), String::new());
    if let Some((edition, answers)) = call.case_answers(case)?
        && let Some(asked) = world.catalogue.edition(&case.head().service, edition.number)
        && asked.details.form.is_some()
    {
        answers_json = serde_json::Value::Object(answers).to_string();
        form_json = call.service_form(asked)?.to_json();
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
        set: Some(convert(&call, case, call.context.language)),
        documents: documents
            .iter()
            .map(|one| set_document(case, one, service, call.context.language))
            .collect(),
        incomplete_reason: case.incomplete_reason(catalogue).to_owned(),
        actions: actions
            .into_iter()
            .filter(|(_, possible)| *possible)
            .map(|(action, _)| action.into())
            .collect(),
    })
}

async fn handle(
    call: NodeWrite,
    message: v1::HandleAuthoritySetRequest,
) -> Result<v1::HandleAuthoritySetResponse> {
    let target = case_ref(&message.case_id)?;
    let (reason, reference) = (message.reason.trim().to_owned(), message.reference.trim().to_owned());
    let action = match message.action() {
        action @ (v1::AuthorityAction::Result | v1::AuthorityAction::Refusal)
            if let Some(file) = &message.file =>
        {
            let file = call.resolve_file(&file.id, &file.name).await?;
            let mut signature = None;
            if let Some(named) = &message.signature {
                let found = call.resolve_file(&named.id, &named.name).await?;
                let expected = Expected { content: SignedContent::File(file.id), officer: None, at_ms: None };
                let check = call.check_submitted(&found, expected).await?;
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
        v1::AuthorityAction::Issue => AuthorityAction::Issue { received_by: reason },
        v1::AuthorityAction::Return => AuthorityAction::Return { reason },
        v1::AuthorityAction::Result => AuthorityAction::Result { reference },
        v1::AuthorityAction::Refusal => AuthorityAction::Refusal { reason, reference },
        v1::AuthorityAction::Unspecified => {
            return Err(Failure::field("action", "обязательное поле", "required"));
        }
    };
    let command = Command::Authority(Box::new(action));
    let (_, meta) = call.command_to::<Case>(target, command).await?;
    Ok(v1::HandleAuthoritySetResponse { meta })
}
