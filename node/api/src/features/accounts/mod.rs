//! Handlers of `okno.v1.AccountService`: sign-in, and the accounts of people and devices. `authenticator`
//! verifies passwords on blocking threads. The account entity (`okno_domain::account`) decides the
//! consequences of a correct or wrong password.

mod authenticator;
mod checks;
mod common_passwords;
pub(crate) mod credentials;
pub mod esia;
mod text_codes;

use self::{
    authenticator::{Authenticator, Claimant},
    credentials::{CodeMatch, RECOVERY_CODES, SECRET_BYTES, SecondFactor},
    text_codes::TextCodes,
};
use crate::{
    backend::{Backend, WriteRequest},
    call::{Call, NodeCall, NodeRead, NodeWrite, WriteCall},
    failure::{Failure, Result},
    features::directory,
    middleware::{CallContext, office_proxy},
    rpc::Routes,
    sessions::{Sessions, session_id},
    web::settings::WebSection,
    wire::{WireEnum, timestamp, to_wire, wire_enum},
};
use okno_domain::{
    account::{Account, Command, Holder, SignIn, account_id},
    directory::Directory,
    entity::{EntityRef, Kind, RefusalClass},
    exchange::Content,
    level,
    refusal::{ACCOUNT_UNKNOWN, PERSON_UNKNOWN, SIGN_IN_LOCKED, SIGN_IN_WRONG, refuse},
    registry::AnyCommand,
    validators::expect_code,
};
use okno_proto::v1::{self};
use std::{sync::Arc, time::Duration};

const PAGE: (u32, u32) = (100, 500);
const PASSWORD_CHARACTERS: std::ops::RangeInclusive<usize> = 10..=200;
const CODE_CHARACTERS: std::ops::RangeInclusive<usize> = 8..=64;
/// The maximum number of times per idle timeout that a session's last-use time is updated.
const TOUCHES_PER_IDLE: i64 = 20;
const INTERNAL_COMMAND_TIMEOUT: Duration = Duration::from_secs(5);

fn holder_of(kind: i32) -> Result<Holder> {
    Holder::from_number(kind).ok_or_else(|| Failure::field("kind", "неизвестный вид", "unknown kind"))
}

wire_enum! { Holder = v1::AccountKind { Operator, Workstation, Kiosk, Board }, Unspecified => Operator }

/// Returns an account id as the directory spells it. A person's id is normalized, because people and phone
/// keyboards often capitalize its first letter.
fn canonical_id(backend: &Backend, holder: Holder, id: String) -> String {
    if holder == Holder::Operator { backend.resolve_person(&id) } else { id }
}

fn target(holder: Holder, id: &str) -> EntityRef {
    EntityRef { kind: Kind::Account, id: account_id(holder, id) }
}

fn sign_in_wrong() -> Failure {
    Failure::Refused(refuse(SIGN_IN_WRONG))
}

fn second_factor_needed() -> Failure {
    Failure::refused(
        RefusalClass::FailedPrecondition,
        "SECOND_FACTOR_NEEDED",
        "Введите код из приложения",
        "the code of the second factor is needed",
    )
}

fn invalid_secret() -> Failure {
    Failure::field("secret", "ожидаются 64 шестнадцатеричные цифры", "expected 64 hexadecimal digits")
}

fn expect_length(path: &str, text: &str, range: std::ops::RangeInclusive<usize>) -> Result<()> {
    if range.contains(&text.chars().count()) {
        return Ok(());
    }
    let (from, to) = (range.start(), range.end());
    Err(Failure::field(
        path,
        &format!("от {from} до {to} знаков"),
        &format!("expected {from} to {to} characters"),
    ))
}

/// Refuses a person's password that is easy to guess. An upgraded cluster accepts it until it is made strict,
/// because scripts may set such passwords.
fn expect_uncommon(backend: &Backend, path: &str, password: &str, login: &str) -> Result<()> {
    let strict = backend.query.world().directory.is_strict();
    if !strict || !common_passwords::is_common(&credentials::normalise(password), login) {
        return Ok(());
    }
    Err(Failure::field(
        path,
        "этот пароль легко угадать: возьмите несколько несвязанных слов, без дат, имени для входа и клавиш подряд",
        "this password is easy to guess: use several unrelated words, without dates, your name or adjacent keys",
    ))
}

/// Returns the text to hash for a new record. Below feature level 9 it is not normalised, because members of an
/// older release would not recognise it.
fn to_hash(backend: &Backend, password: String) -> String {
    if backend.platform.level() >= level::ACCESS { credentials::normalise(&password) } else { password }
}

/// Refuses a sign-in through an office server unless the account belongs to that office. Call it only after
/// the caller has proven its identity.
fn expect_own_account(call: &Call, target: &EntityRef) -> Result<()> {
    office_proxy::expect_own_account(&call.query.world().directory, &target.id)
        .inspect_err(|failure| call.record_denial(&format!("{} {}", failure.reason(), target.id)))
}

fn locked(seconds: u64) -> Failure {
    Failure::Refused(refuse(SIGN_IN_LOCKED).with("seconds", seconds.to_string()))
}

fn seconds_now(backend: &Backend) -> u64 {
    u64::try_from(backend.platform.now_ms() / 1_000).unwrap_or_default()
}

/// Returns the id of the caller's session, or an empty string if there is none.
fn own_session(context: &CallContext) -> String {
    context.session.as_ref().map(|session| session.0.session.clone()).unwrap_or_default()
}

/// Returns the holder kind and id of the caller's own account.
fn own_account(context: &CallContext) -> Result<(Holder, String)> {
    let caller = context.caller();
    let holder =
        Holder::parse(caller.kind.name()).ok_or_else(|| Failure::Refused(refuse(ACCOUNT_UNKNOWN)))?;
    Ok((holder, caller.id.to_string()))
}

/// Registers the handlers of `okno.v1.AccountService`.
pub fn routes(routes: &mut Routes, sessions: &Arc<Sessions>, web: &WebSection) {
    let auth = Arc::new(Authenticator::new(sessions.clone(), web));
    esia::routes(routes, auth.clone(), web);
    routes.offline().write(sign_out);
    routes.offline().with(auth.clone()).unary(sign_in).unary(get_session);
    routes.online().write(close_account).write(unlock_account).unary(list_accounts);
    routes.online().with(auth.clone()).unary(set_password).unary(set_second_factor).unary(put_account);
}

async fn sign_in(
    call: Call,
    auth: Arc<Authenticator>,
    mut message: v1::SignInRequest,
) -> Result<v1::SignInResponse> {
    call.require_level(level::NUMBERS).await?;
    let holder = holder_of(message.kind)?;
    let id = message.id.trim().to_owned();
    expect_code("id", &id, 64).map_err(|_| sign_in_wrong())?;
    let session = session_id(&message.secret).ok_or_else(invalid_secret)?;
    // Secrets are excluded from the request hash, which is stored for deduplication.
    let (password, code) = (std::mem::take(&mut message.password), std::mem::take(&mut message.code));
    let secret = std::mem::replace(&mut message.secret, session.clone());
    let browser = session_id(&std::mem::take(&mut message.browser)).unwrap_or_default();
    let meta = message.meta.take();
    let request = WriteRequest::of(&call.context, meta, &message)?;

    call.read_barrier(None).await?;
    let id = canonical_id(&call, holder, id);
    let target = target(holder, &id);
    let session_of = || format!("{}.{id}.{secret}", holder.name());
    // If the session exists, this is a retry after a lost response, possibly on another node. Knowing the
    // secret proves that the caller has signed in.
    let account = auth.sessions.account(holder, &id).map_err(|error| call.storage_failure(error))?;
    if account.is_some_and(|account| account.session(&session, call.platform.now_ms()).is_some()) {
        office_proxy::depends_on(call.query.applied().0);
        return Ok(v1::SignInResponse { meta: None, session: session_of() });
    }
    let attempt = auth.attempt(&call, &target, Claimant::Browser(&browser)).await?;
    let (stored, factor) = attempt.verify(&password).await?;
    let mut is_texted = false;
    let proof = match factor.filter(|_| stored.account.head().second_factor) {
        None => None,
        Some(factor) => {
            let texts = TextCodes { call: &call, request: &request, person: &id, phone: &factor.phone };
            match factor.check(&code, seconds_now(&call)) {
                _ if code.trim().is_empty() && factor.phone.is_empty() => return Err(second_factor_needed()),
                _ if code.trim().is_empty() => return Err(texts.ask().await),
                Some(proof) => Some(proof),
                None if texts.is_right(&code).await? => {
                    is_texted = true;
                    None
                }
                None => return Err(attempt.fail().await),
            }
        }
    };
    let sign_in = SignIn {
        texted: is_texted,
        record: stored.number,
        session,
        address: call.context.connection.remote.ip().to_string(),
        idle_ms: auth.idle_ms,
        code_period: match proof {
            Some(CodeMatch::Period(period)) => Some(period),
            _ => None,
        },
        recovery: match proof {
            Some(CodeMatch::Recovery(index)) => Some(index),
            _ => None,
        },
        browser: if call.platform.level() >= level::ACCESS { browser } else { String::new() },
    };
    drop(attempt);
    call.context.audit.note_sign_in(holder.name(), &id, &format!("sign-in {}", target.id))?;
    let command = Command::SignIn(Box::new(sign_in));
    let (_, meta) = call.with_request(request).command_to::<Account>(target, command).await?;
    Ok(v1::SignInResponse { meta, session: session_of() })
}

async fn sign_out(call: WriteCall, _: v1::SignOutRequest) -> Result<v1::SignOutResponse> {
    let (holder, id) = own_account(&call.context)?;
    let command = Command::SignOut { session: own_session(&call.context) };
    let (_, meta) = call.command_to::<Account>(target(holder, &id), command).await?;
    Ok(v1::SignOutResponse { meta })
}

async fn get_session(
    call: Call,
    auth: Arc<Authenticator>,
    _: v1::GetSessionRequest,
) -> Result<v1::GetSessionResponse> {
    let (holder, id) = own_account(&call.context)?;
    let account = auth.sessions.account(holder, &id).map_err(|error| call.storage_failure(error))?;
    let world = call.query.world();
    let mut response = session_info(&world.directory, holder, &id);
    response.offices.retain(|office| call.context.reaches(office));
    response.works_in.retain(|office| call.context.reaches(&office.code));
    response.feature_level = call.platform.level();
    response.meta = call.read_meta();
    let Some(account) = account else { return Ok(response) };
    let session = own_session(&call.context);
    let due = auth.sessions.pending_setup_of(&account, &session, &world.directory).unwrap_or_default();
    response.esia_oid = account.head().esia;
    response.password_due = due.password;
    response.password_expires_at = auth.sessions.password_expires_ms(&account).and_then(timestamp);
    response.second_factor_due = due.second_factor;
    response.second_factor = account.head().second_factor;
    let now = call.platform.now_ms();
    if let Some(open) = account.session(&session, now) {
        response.until = (open.until_ms != 0).then(|| timestamp(open.until_ms)).flatten();
        if open.idle_ms != 0 && now - open.used_ms > open.idle_ms / TOUCHES_PER_IDLE {
            let command = AnyCommand::Account(Command::Use { session });
            let (backend, target) = (call.backend.clone(), target(holder, &id));
            // If this fails, the session's next call tries again.
            tokio::spawn(async move {
                backend.internal_command(target, command, "", INTERNAL_COMMAND_TIMEOUT).await;
            });
        }
    }
    Ok(response)
}

async fn set_password(
    call: NodeCall,
    auth: Arc<Authenticator>,
    mut message: v1::SetPasswordRequest,
) -> Result<v1::SetPasswordResponse> {
    let old = std::mem::take(&mut message.old_password);
    let new = std::mem::take(&mut message.new_password);
    let meta = message.meta.take();
    let request = WriteRequest::of(&call.context, meta, &message)?;
    expect_length("new_password", &new, PASSWORD_CHARACTERS)?;
    if credentials::normalise(&old) == credentials::normalise(&new) {
        return Err(Failure::field("new_password", "не тот же, что был", "expected another one"));
    }
    let (holder, id) = own_account(&call.context)?;
    let target = target(holder, &id);
    call.read_barrier(None).await?;
    let attempt = auth.attempt(&call, &target, Claimant::Holder).await?;
    // If the new password is already in force, this is a retry after a lost response. Otherwise the old
    // password is verified below, where a wrong one counts as a failed attempt.
    if let Some(stored) = attempt.stored.as_ref().filter(|stored| !stored.account.head().first) {
        let (record, new) = (stored.record.clone(), new.clone());
        if attempt.permit.work(move || credentials::open(&record, &new)).await?.is_some() {
            office_proxy::depends_on(call.query.applied().0);
            return Ok(v1::SetPasswordResponse { meta: None });
        }
    }
    let (stored, factor) = attempt.verify(&old).await?;
    expect_uncommon(&call, "new_password", &new, &id)?;
    let (used, second_factor) = (stored.account.head().recovery_used, stored.account.head().second_factor);
    let former = credentials::history(&stored.record, !stored.account.head().first, auth.history);
    let new = to_hash(&call, new);
    let seal = move || {
        let factor = factor.map(|factor| factor.without(used));
        (!credentials::is_among(&former, &new)).then(|| credentials::seal(&new, factor.as_ref(), former))
    };
    let record = attempt.permit.work(seal).await?.ok_or_else(|| {
        Failure::field("new_password", "этот пароль у вас уже был", "you have had this password before")
    })?;
    let command = Command::Change {
        old: stored.number,
        record: Content(record),
        second_factor,
        code_period: None,
        session: own_session(&call.context),
    };
    let (_, meta) = call.with_request(request).command_to::<Account>(target.clone(), command).await?;
    Ok(v1::SetPasswordResponse { meta })
}

async fn set_second_factor(
    call: NodeCall,
    auth: Arc<Authenticator>,
    mut message: v1::SetSecondFactorRequest,
) -> Result<v1::SetSecondFactorResponse> {
    let password = std::mem::take(&mut message.password);
    let secret = std::mem::take(&mut message.secret);
    let code = std::mem::take(&mut message.code);
    let codes = std::mem::take(&mut message.recovery_codes);
    let old_code = std::mem::take(&mut message.old_code);
    let meta = message.meta.take();
    let request = WriteRequest::of(&call.context, meta, &message)?;
    let secret: [u8; SECRET_BYTES] = secret
        .as_ref()
        .try_into()
        .map_err(|_| Failure::field("secret", "ожидаются 20 байт", "expected 20 bytes"))?;
    let codes: [String; RECOVERY_CODES] = codes
        .try_into()
        .ok()
        .filter(|codes: &[String; RECOVERY_CODES]| {
            codes.iter().all(|code| credentials::is_recovery_code(code))
        })
        .ok_or_else(|| {
            let russian = "ожидаются десять кодов по десять латинских букв и цифр";
            Failure::field("recovery_codes", russian, "expected ten codes of ten letters and digits")
        })?;
    let mut factor = SecondFactor::new(secret, &codes);
    let wrong_code = || {
        Failure::field(
            "code",
            "код не подходит: введите тот, что приложение показывает сейчас, или код из СМС",
            "expected the code that the authenticator shows now, or that of the text message",
        )
    };
    let period = match factor.check(&code, seconds_now(&call)) {
        _ if !message.phone.trim().is_empty() => {
            call.require_level(level::RULES).await?;
            factor.phone = okno_domain::notice::mobile(&message.phone).ok_or_else(|| {
                Failure::field("phone", "ожидается номер мобильного телефона", "expected a mobile number")
            })?;
            None
        }
        Some(CodeMatch::Period(period)) => Some(period),
        _ => return Err(wrong_code()),
    };
    let (holder, id) = own_account(&call.context)?;
    let target = target(holder, &id);
    call.read_barrier(None).await?;
    let attempt = auth.attempt(&call, &target, Claimant::Holder).await?;
    let (stored, old_factor) = attempt.verify(&password).await?;
    if stored.account.head().first {
        return Err(Failure::refused(
            RefusalClass::FailedPrecondition,
            "ACCOUNT_UNFINISHED",
            "Сначала смените пароль",
            "change the password first",
        ));
    }
    let head = stored.account.head();
    if let Some(old_factor) = old_factor.filter(|_| head.second_factor) {
        if old_factor == factor {
            // This is a retry after a lost response.
            office_proxy::depends_on(call.query.applied().0);
            return Ok(v1::SetSecondFactorResponse { meta: None });
        }
        let is_absent = old_code.trim().is_empty();
        if is_absent && !auth.replace_factor_by_password {
            return Err(second_factor_needed());
        }
        match old_factor.without(head.recovery_used).check(&old_code, seconds_now(&call)) {
            Some(CodeMatch::Period(period)) if period <= head.code_period => {
                return Err(Failure::field(
                    "old_code",
                    "этот код уже использован: дождитесь следующего",
                    "this code was used already: wait for the next one",
                ));
            }
            Some(_) => {}
            None if is_absent => {}
            None => {
                attempt.fail().await;
                return Err(Failure::field(
                    "old_code",
                    "код прежнего приложения не подходит",
                    "expected a code of the old authenticator, or a recovery code",
                ));
            }
        }
    }
    let texts = TextCodes { call: &call, request: &request, person: &id, phone: &factor.phone };
    match period {
        None if code.trim().is_empty() => return Err(texts.ask().await),
        None if !texts.is_right(&code).await? => return Err(wrong_code()),
        _ => {}
    }
    let (password, former) =
        (to_hash(&call, password), credentials::history(&stored.record, false, auth.history));
    let record = attempt.permit.work(move || credentials::seal(&password, Some(&factor), former)).await?;
    let command = Command::Change {
        old: stored.number,
        record: Content(record),
        second_factor: true,
        // Without a period, the change would count as a new password.
        code_period: period.or(Some(head.code_period)),
        session: own_session(&call.context),
    };
    let (_, meta) = call.with_request(request).command_to::<Account>(target.clone(), command).await?;
    Ok(v1::SetSecondFactorResponse { meta })
}

async fn put_account(
    call: NodeCall,
    auth: Arc<Authenticator>,
    mut message: v1::PutAccountRequest,
) -> Result<v1::PutAccountResponse> {
    let password = std::mem::take(&mut message.password);
    let meta = message.meta.take();
    let request = WriteRequest::of(&call.context, meta, &message)?;
    let holder = holder_of(message.kind)?;
    expect_code("id", &message.id, 64).map_err(Failure::Refused)?;
    let length = if holder.is_device() { CODE_CHARACTERS } else { PASSWORD_CHARACTERS };
    expect_length("password", &password, length)?;
    let id = canonical_id(&call, holder, message.id);
    if !holder.is_device() {
        expect_uncommon(&call, "password", &password, &id)?;
    }
    let target = target(holder, &id);
    // A reset does not clear the history, so that it is no way back to a former password.
    let former = authenticator::stored(&call, &target)?.map_or_else(Vec::new, |stored| {
        credentials::history(&stored.record, !stored.account.head().first, auth.history)
    });
    let password = to_hash(&call, password);
    let record =
        auth.checks.for_known().await?.work(move || credentials::seal(&password, None, former)).await?;
    let command = Command::Put { record: Content(record) };
    let (_, meta) = call.with_request(request).command_to::<Account>(target, command).await?;
    Ok(v1::PutAccountResponse { meta })
}

async fn close_account(
    call: NodeWrite,
    message: v1::CloseAccountRequest,
) -> Result<v1::CloseAccountResponse> {
    let holder = holder_of(message.kind)?;
    expect_code("id", &message.id, 64).map_err(Failure::Refused)?;
    let target = target(holder, &canonical_id(&call, holder, message.id));
    let (_, meta) = call.command_to::<Account>(target, Command::Close).await?;
    Ok(v1::CloseAccountResponse { meta })
}

async fn unlock_account(
    call: NodeWrite,
    message: v1::UnlockAccountRequest,
) -> Result<v1::UnlockAccountResponse> {
    let holder = holder_of(message.kind)?;
    expect_code("id", &message.id, 64).map_err(Failure::Refused)?;
    let target = target(holder, &canonical_id(&call, holder, message.id));
    let (_, meta) = call.command_to::<Account>(target, Command::Unlock).await?;
    Ok(v1::UnlockAccountResponse { meta })
}

async fn list_accounts(call: NodeRead, message: v1::ListAccountsRequest) -> Result<v1::ListAccountsResponse> {
    let kind = v1::AccountKind::try_from(message.kind).unwrap_or_default();
    let only = if kind == v1::AccountKind::Unspecified { None } else { Some(holder_of(message.kind)?) };
    let filter = only.map_or("", Holder::name).as_bytes();
    let page = call.page(message.page_size, PAGE, filter, &message.page_token)?;
    let call = call.read_barrier(message.read.as_ref()).await?;
    call.expect_admin_or_auditor()?;
    let meta = call.read_meta();
    let after = page.after.as_deref().map(|after| String::from_utf8_lossy(after).into_owned());
    let prefix = only.map(|holder| account_id(holder, ""));
    let found = match only {
        _ if message.ids.is_empty() => {
            call.blocking_read(|| call.query.accounts(prefix.as_deref(), after.as_deref(), page.size))?
        }
        Some(holder) if message.ids.len() <= 200 => call.blocking_read(|| {
            call.query.named_accounts(message.ids.iter().map(|id| account_id(holder, id)))
        })?,
        _ => {
            return Err(Failure::field(
                "ids",
                "не более 200, и вместе с kind",
                "expected at most 200, and a kind",
            ));
        }
    };
    let next_page_token = found.next.map(|next| call.next_page(filter, next.as_bytes())).unwrap_or_default();
    let now = call.platform.now_ms();
    let accounts = found.accounts.iter().filter_map(|account| account_view(account, now)).collect();
    Ok(v1::ListAccountsResponse { meta, accounts, next_page_token })
}

/// Builds the part of a `GetSession` response that comes from the directory: the name, role, offices and
/// window of a person or device.
fn session_info(directory: &Directory, holder: Holder, id: &str) -> v1::GetSessionResponse {
    let mut response =
        v1::GetSessionResponse { kind: to_wire(&holder), id: id.to_owned(), ..Default::default() };
    match holder {
        Holder::Operator => {
            if let Some(person) = directory.person(id) {
                response.name.clone_from(&person.name);
                response.role = person.role.name().to_owned();
                response.offices.clone_from(&person.offices);
            }
        }
        Holder::Workstation => {
            if let Some(window) = directory.window_of(id) {
                response.offices = vec![window.office.clone()];
                response.window.clone_from(&window.number);
                response.scanner = window.scanner.as_ref().map(super::directory::convert::scanner);
            }
        }
        Holder::Kiosk | Holder::Board => {
            response.offices = directory.offices_of(holder, id).into_iter().map(str::to_owned).collect();
        }
    }
    let offices = response.offices.iter().filter_map(|code| directory.office(code));
    response.works_in = offices.map(directory::convert::office).collect();
    response
}

fn account_view(account: &Account, now: i64) -> Option<v1::Account> {
    let (holder, id) = account.holder().filter(|_| account.is_open())?;
    let head = account.head();
    let open = || account.sessions().filter(|session| session.is_open(now));
    Some(v1::Account {
        kind: to_wire(&holder),
        id: id.to_owned(),
        second_factor: head.second_factor,
        password_due: head.first,
        esia_oid: head.esia,
        sessions: u32::try_from(open().count()).unwrap_or(u32::MAX),
        used_at: open().map(|session| session.used_ms).max().and_then(timestamp),
        locked_until: account.locked_until_ms(now).and_then(timestamp),
    })
}

impl Call {
    /// Refuses a caller who is neither an administrator nor an auditor, by role or by certificate, and records the denial.
    pub(crate) fn expect_admin_or_auditor(&self) -> Result<()> {
        use okno_domain::directory::Role;
        use okno_infra::identity::Kind;
        let caller = self.caller();
        let world = self.query.world();
        let role = world.directory.person(&caller.id).map(|person| person.role);
        let allowed = match caller.kind {
            Kind::Operator => matches!(role, Some(Role::Administrator | Role::Auditor)),
            kind => matches!(kind, Kind::Admin | Kind::Auditor),
        };
        if allowed {
            return Ok(());
        }
        self.record_denial("ACCESS_DENIED");
        Err(Failure::Refused(refuse(if caller.kind == Kind::Operator && role.is_none() {
            PERSON_UNKNOWN
        } else {
            okno_domain::refusal::ACCESS_DENIED
        })))
    }
}
