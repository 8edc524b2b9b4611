//! Handlers of `okno.v1.EsiaService`: sign-in through ESIA, the state identity provider, and the links
//! between accounts and ESIA person ids (oids) that it requires.

pub mod protocol;
pub(crate) mod token;

use self::protocol::{Esia, EsiaError};
use super::{Authenticator, canonical_id, own_account, target};
use crate::{
    attempts::{AttemptLimiter, address_key},
    backend::WriteRequest,
    call::{Call, NodeCall, NodeWrite},
    failure::{Failure, Result},
    rpc::Routes,
    sessions::session_id,
    web::settings::WebSection,
};
use futures::{FutureExt, future::BoxFuture};
use lru::LruCache;
use okno_domain::{
    account::{Account, Command, EsiaSignIn, Holder},
    entity::RefusalClass::{FailedPrecondition, PermissionDenied},
    level,
    refusal::{ESIA_NOT_ENOUGH, refuse},
    validators::expect_code,
};
use okno_proto::v1::{self};
use parking_lot::Mutex;
use std::{
    num::NonZeroUsize,
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::sync::Semaphore;

const CODE_BYTES_MAX: usize = 4_096;
/// The maximum number of signatures that one IP address may trigger per hour. A sign-in needs two, and a
/// hundred people may share an address.
const SIGNATURES_PER_ADDRESS: u32 = 2_000;
/// The maximum number of concurrent authorization code exchanges.
const EXCHANGES_MAX: usize = 32;
/// The number of code exchanges that are cached, each for [`CACHE_TTL`]. A code can be used only once,
/// but a call is retried when ESIA is slow or the leader changes.
const CACHE_SIZE: NonZeroUsize = NonZeroUsize::new(1_024).expect("not zero");
const CACHE_TTL: Duration = Duration::from_secs(60);

/// An exchange of an authorization code for an oid. It continues if its caller gives up, and a retry awaits
/// the same exchange.
type Exchange = futures::future::Shared<BoxFuture<'static, Result<u64, EsiaError>>>;

struct EsiaState {
    accounts: Arc<Authenticator>,
    web: WebSection,
    signatures: AttemptLimiter,
    exchanges: Arc<Semaphore>,
    /// Recent exchanges and their start times. The key is the session being opened or the account being
    /// linked, and the code.
    cache: Mutex<LruCache<(String, String), (Exchange, Instant)>>,
}

impl EsiaState {
    /// Returns the ESIA client if ESIA is configured and the caller's address is within its rate limit. Each
    /// call counts against that limit.
    async fn esia<'a>(&'a self, call: &'a Call) -> Result<Esia<'a>> {
        call.require_level(level::STATE).await?;
        let signer = call.signer().filter(|_| self.web.esia.is_enabled()).ok_or_else(|| {
            Failure::refused(
                FailedPrecondition,
                "ESIA_OFF",
                "Вход через Госуслуги здесь не настроен",
                "this node's settings name no ESIA, or no signer",
            )
        })?;
        let (address, now) = (address_key(&call.context), Instant::now());
        self.signatures.check(&address, now).map_err(|wait| super::locked(wait.as_secs() + 1))?;
        self.signatures.record_failure(&address, now);
        Ok(Esia { settings: &self.web.esia, signer })
    }

    /// Exchanges an authorization code for the person's oid, or awaits the cached exchange of the same code.
    async fn resolve_oid(&self, call: &Call, session: &str, code: String) -> Result<u64> {
        let esia = self.esia(call).await?;
        if code.is_empty() || code.len() > CODE_BYTES_MAX {
            return Err(Failure::field("code", "от 1 до 4096 байт", "expected 1 to 4096 bytes"));
        }
        let exchange = {
            let (mut cache, key) = (self.cache.lock(), (session.to_owned(), code.clone()));
            if cache.peek(&key).is_some_and(|(_, at)| at.elapsed() > CACHE_TTL) {
                cache.pop(&key);
            }
            cache.get_or_insert(key, || (self.exchange(&esia, code), Instant::now())).0.clone()
        };
        exchange.await.map_err(|fault| refused(call, &fault))
    }

    fn exchange(&self, esia: &Esia<'_>, code: String) -> Exchange {
        let (settings, signer) = (esia.settings.clone(), esia.signer.clone());
        let permit = self.exchanges.clone().try_acquire_owned();
        let task = tokio::spawn(async move {
            let _place = permit
                .map_err(|_| EsiaError::Unavailable(format!("{EXCHANGES_MAX} sign-ins wait for ESIA")))?;
            Esia { settings: &settings, signer: &signer }.exchange_code(&code).await
        });
        task.map(|ended| ended.unwrap_or_else(|error| Err(EsiaError::Unavailable(error.to_string()))))
            .boxed()
            .shared()
    }
}

fn refused(call: &Call, fault: &EsiaError) -> Failure {
    tracing::warn!(%fault, "a sign-in through ESIA has failed");
    let failure = match fault {
        // This is a refusal because the code may already be spent, so a retry would not help.
        EsiaError::Unavailable(_) => Failure::refused(
            FailedPrecondition,
            "ESIA_AWAY",
            "Вход через Госуслуги сейчас не работает: войдите по паролю или попробуйте позже",
            "ESIA or the signer does not answer: use the password, or try later",
        ),
        EsiaError::Refused(_) => Failure::refused(
            PermissionDenied,
            "ESIA_REFUSES",
            "Госуслуги не подтвердили вход: начните заново",
            "ESIA does not take the code: begin again",
        ),
        EsiaError::Invalid(_) => Failure::refused(
            PermissionDenied,
            "ESIA_UNTRUE",
            "Ответ Госуслуг не прошёл проверку: войдите по паролю и сообщите администратору",
            "ESIA's token has failed a check: use the password, and tell an administrator",
        ),
    };
    call.record_denial(failure.reason());
    failure
}

/// Returns the ids of the people whose accounts are linked to `oid`, using a linearizable read.
async fn linked(call: &Call, oid: u64) -> Result<Vec<String>> {
    call.read_barrier(None).await?;
    let accounts = call.query.accounts_of_esia(oid).map_err(|error| call.storage_failure(error))?;
    Ok(accounts.iter().filter_map(Account::holder).map(|(_, id)| id.to_owned()).collect())
}

fn oid_taken() -> Failure {
    Failure::refused(
        FailedPrecondition,
        "ESIA_TAKEN",
        "Эта запись Госуслуг привязана к другому сотруднику: обратитесь к администратору",
        "another account is linked to this person of ESIA: an administrator can take that link away",
    )
}

/// Refuses if `oid` is linked to an account other than `id`. Two concurrent requests can both pass this
/// check, and then neither account can sign in through ESIA.
async fn expect_oid_free(call: &Call, oid: u64, id: &str) -> Result<()> {
    if linked(call, oid).await?.iter().all(|other| other == id) { Ok(()) } else { Err(oid_taken()) }
}

/// Registers the handlers of `okno.v1.EsiaService`. Wrong passwords count against the limit in `accounts`.
pub(super) fn routes(routes: &mut Routes, accounts: Arc<Authenticator>, web: &WebSection) {
    let esia_state = Arc::new(EsiaState {
        accounts,
        web: web.clone(),
        signatures: AttemptLimiter::new(SIGNATURES_PER_ADDRESS),
        exchanges: Arc::new(Semaphore::new(EXCHANGES_MAX)),
        cache: Mutex::new(LruCache::new(CACHE_SIZE)),
    });
    routes.online().write(set_esia_link);
    routes.online().with(esia_state).unary(begin_esia).unary(sign_in_by_esia).unary(link_esia);
}

async fn begin_esia(
    call: NodeCall,
    esia_state: Arc<EsiaState>,
    message: v1::BeginEsiaRequest,
) -> Result<v1::BeginEsiaResponse> {
    let state = message.state.parse();
    let state = state.map_err(|_| Failure::field("state", "ожидается UUID", "expected a UUID"))?;
    let url = esia_state.esia(&call).await?.sign_in_url(state).await;
    Ok(v1::BeginEsiaResponse { url: url.map_err(|fault| refused(&call, &fault))? })
}

async fn sign_in_by_esia(
    call: NodeCall,
    esia_state: Arc<EsiaState>,
    mut message: v1::SignInByEsiaRequest,
) -> Result<v1::SignInByEsiaResponse> {
    let session = session_id(&message.secret).ok_or_else(super::invalid_secret)?;
    // Secrets are excluded from the request hash, which is stored for deduplication.
    let code = std::mem::take(&mut message.code);
    let secret = std::mem::replace(&mut message.secret, session.clone());
    let meta = message.meta.take();
    let request = WriteRequest::of(&call.context, meta, &message)?;
    let oid = esia_state.resolve_oid(&call, &session, code).await?;
    let id = match &linked(&call, oid).await?[..] {
        [id] => id.clone(),
        [] => {
            call.record_denial(&format!("ESIA_UNLINKED {oid}"));
            return Err(Failure::Refused(
                refuse(okno_domain::refusal::ESIA_UNLINKED).with("oid", oid.to_string()),
            ));
        }
        _ => return Err(oid_taken()),
    };
    let with_second_factor = esia_state.web.esia.counts_as_second_factor;
    let role = call.query.world().directory.person(&id).map(|resolve_oid| resolve_oid.role);
    if !with_second_factor && role.is_some_and(|role| esia_state.web.second_factor_roles().contains(&role)) {
        call.record_denial(ESIA_NOT_ENOUGH.code);
        return Err(Failure::Refused(refuse(ESIA_NOT_ENOUGH)));
    }
    let (address, idle_ms) = (call.context.connection.remote.ip().to_string(), esia_state.accounts.idle_ms);
    let sign_in = EsiaSignIn { oid, session, address, idle_ms, with_second_factor };
    let target = target(Holder::Operator, &id);
    super::expect_own_account(&call, &target)?;
    call.context.audit.note_sign_in(
        Holder::Operator.name(),
        &id,
        &format!("sign-in {} esia:{oid}", target.id),
    )?;
    let command = Command::SignInByEsia(Box::new(sign_in));
    let (_, meta) = call.with_request(request).command_to::<Account>(target, command).await?;
    Ok(v1::SignInByEsiaResponse { meta, session: format!("{}.{id}.{secret}", Holder::Operator.name()) })
}

async fn link_esia(
    call: NodeCall,
    esia_state: Arc<EsiaState>,
    mut message: v1::LinkEsiaRequest,
) -> Result<v1::LinkEsiaResponse> {
    let (code, password) = (std::mem::take(&mut message.code), std::mem::take(&mut message.password));
    let meta = message.meta.take();
    let request = WriteRequest::of(&call.context, meta, &message)?;
    let (holder, id) = own_account(&call.context)?;
    let target = target(holder, &id);
    // The password is checked first, so that a typo does not spend the single-use code.
    call.read_barrier(None).await?;
    let attempt = esia_state.accounts.attempt(&call, &target, super::Claimant::Holder).await?;
    let record = attempt.verify(&password).await?.0.number;
    drop(attempt);
    let oid = esia_state.resolve_oid(&call, &target.id, code).await?;
    expect_oid_free(&call, oid, &id).await?;
    let command = Command::LinkEsia { record, oid };
    let (_, meta) = call.with_request(request).command_to::<Account>(target, command).await?;
    Ok(v1::LinkEsiaResponse { meta })
}

async fn set_esia_link(call: NodeWrite, message: v1::SetEsiaLinkRequest) -> Result<v1::SetEsiaLinkResponse> {
    expect_code("id", &message.id, 64).map_err(Failure::Refused)?;
    let id = canonical_id(&call, Holder::Operator, message.id);
    if message.oid != 0 {
        // Only administrators and auditors may learn which oids are linked.
        call.expect_admin_or_auditor()?;
        expect_oid_free(&call, message.oid, &id).await?;
    }
    let (target, command) = (target(Holder::Operator, &id), Command::SetEsiaLink { oid: message.oid });
    let (_, meta) = call.command_to::<Account>(target, command).await?;
    Ok(v1::SetEsiaLinkResponse { meta })
}
