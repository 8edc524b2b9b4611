//! Authenticates the person or device on whose behalf a web server calls. The node that receives the call
//! checks the account's session (ADR 0016).
//!
//! A session that is open in the local store is accepted if the leader has recently confirmed that the store
//! is current. A lagging or partitioned node therefore accepts an ended session for at most
//! [`CONFIRMED_FOR`]. An unknown session is refused only after a ReadIndex, because it may just have been
//! opened through another node (refusals are reads). A linearizable read checks its session again after its
//! own ReadIndex, so it never succeeds after the session's end was acknowledged.

use crate::{failure::Failure, platform::Platform};
use http::HeaderMap;
use okno_domain::{
    account::{Account, AuthMethod, Holder, account_id},
    directory::{Directory, Role},
    entity::RefusalClass,
    method::Flag,
    refusal::SESSION_OVER,
};
use okno_infra::identity::{Caller, Kind};
use okno_proto::metadata;
use okno_runtime::query::Query;
use okno_storage::error::StorageError;
use parking_lot::Mutex;
use sha2::{Digest, Sha256};
use std::{
    net::{IpAddr, SocketAddr},
    sync::Arc,
    time::{Duration, Instant, SystemTime, UNIX_EPOCH},
};

/// How long a node trusts its own store without having heard from the leader.
const CONFIRMED_FOR: Duration = Duration::from_secs(2);
/// An office server calls as the web server with this prefix and its office's code.
const OFFICE_SERVER: &str = "office.";
/// The maximum length of the `okno-session` header, in bytes.
const TOKEN_BYTES_MAX: usize = 160;
/// The length of a session secret, in hexadecimal digits.
const SECRET_DIGITS: usize = 64;

/// A parsed session token, which identifies an account and one of its sessions.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Token {
    pub holder: Holder,
    /// The id of the person or device.
    pub id: String,
    /// The session id, which is a hash of the secret. The cluster stores only this hash.
    pub session: String,
    /// The office through whose server the token was presented, if any.
    pub office: Option<String>,
}

/// Derives the session id from a session secret. Returns `None` if the secret is malformed.
pub fn session_id(secret: &str) -> Option<String> {
    if secret.len() != SECRET_DIGITS {
        return None;
    }
    let bytes = hex::decode(secret).ok()?;
    Some(hex::encode(&Sha256::digest(bytes)[..16]))
}

impl Token {
    /// Parses a token of the form `<kind>.<id>.<secret>`. The id may contain dots.
    pub fn parse(text: &str) -> Option<Self> {
        if text.len() > TOKEN_BYTES_MAX {
            return None;
        }
        let (holder, rest) = text.split_once('.')?;
        let (id, secret) = rest.rsplit_once('.')?;
        Some(Self {
            holder: Holder::parse(holder)?,
            id: id.to_owned(),
            session: session_id(secret)?,
            office: None,
        })
    }
}

/// The session that authenticated a call. It is stored in the request's extensions.
#[derive(Debug, Clone)]
pub struct OpenSession(pub Arc<Token>);

impl OpenSession {
    /// Returns true if the session has ended according to the local store.
    pub(crate) fn has_ended(&self, query: &Query, now_ms: i64) -> Result<bool, StorageError> {
        let account = query.snapshot()?.entity::<Account>(&account_id(self.0.holder, &self.0.id))?;
        Ok(account.is_none_or(|account| account.value.session(&self.0.session, now_ms).is_none()))
    }
}

/// The setup steps that an account's holder must complete before using it for work.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct PendingSetup {
    pub password: bool,
    pub second_factor: bool,
}

pub struct Sessions {
    platform: Platform,
    query: Query,
    /// Roles that need a second factor.
    second_factor: Vec<Role>,
    /// The age at which a password expires, or zero if none does.
    password_age_max: Duration,
    /// When the leader last confirmed that this node's store is up to date.
    confirmed: Mutex<Option<Instant>>,
}

impl Sessions {
    pub fn new(platform: Platform, query: Query, second_factor: Vec<Role>) -> Self {
        Self { platform, query, second_factor, password_age_max: Duration::ZERO, confirmed: Mutex::new(None) }
    }

    /// Makes passwords expire at this age, unless it is zero. An office server does not call this, because
    /// nobody can change a password while the office is offline.
    #[must_use]
    pub fn with_password_age_max(self, password_age_max: Duration) -> Self {
        Self { password_age_max, ..self }
    }

    /// Returns when a person's password expires. Expiry needs feature level 9, which stores the date of a change.
    pub fn password_expires_ms(&self, account: &Account) -> Option<i64> {
        let age_ms = i64::try_from(self.password_age_max.as_millis()).ok().filter(|age_ms| *age_ms > 0)?;
        let is_person = account.holder().is_some_and(|(holder, _)| !holder.is_device());
        (is_person && self.platform.level() >= okno_domain::level::ACCESS)
            .then(|| account.password_set_ms().saturating_add(age_ms))
    }

    /// Returns the person or device that the session header identifies, and the session. `server` is the web
    /// server's own identity. Returns `None` if there is no such header, which means that the server calls on
    /// its own behalf.
    pub async fn caller(
        &self,
        headers: &HeaderMap,
        server: &Caller,
        method: &str,
    ) -> Result<Option<(Caller, OpenSession)>, Failure> {
        let Some(text) = headers.get(metadata::SESSION) else { return Ok(None) };
        let mut token = text.to_str().ok().and_then(Token::parse).ok_or_else(session_over)?;
        token.office = server.id.strip_prefix(OFFICE_SERVER).map(str::to_owned);
        if !self.is_confirmed() {
            self.confirm().await?;
        }
        let pending_setup = match self.pending_setup(&token)? {
            Some(pending_setup) => pending_setup,
            None => {
                self.confirm().await?;
                self.pending_setup(&token)?.ok_or_else(session_over)?
            }
        };
        if pending_setup != PendingSetup::default() && !Flag::BeforeSetup.is_on(method) {
            return Err(Failure::refused(
                RefusalClass::PermissionDenied,
                "ACCOUNT_UNFINISHED",
                "Сначала смените пароль и подключите второй фактор",
                "change the password and set the second factor first",
            ));
        }
        let kind = Kind::parse(token.holder.name()).expect("holders are named as kinds");
        Ok(Some((Caller::new(&server.cluster, kind, &token.id), OpenSession(Arc::new(token)))))
    }

    /// Fails if the session has ended or this node can no longer verify it. In the second case the client
    /// retries on another node.
    pub(crate) async fn expect_open(&self, session: &OpenSession) -> Result<(), Failure> {
        if !self.is_confirmed() {
            self.confirm().await?;
        }
        self.pending_setup(&session.0)?.map(drop).ok_or_else(session_over)
    }

    pub(crate) const fn query(&self) -> &Query {
        &self.query
    }

    /// Returns the pending setup steps for a session, or `None` if the session is not open in this node's
    /// store.
    fn pending_setup(&self, token: &Token) -> Result<Option<PendingSetup>, Failure> {
        let account = self.account(token.holder, &token.id).map_err(|error| {
            tracing::error!(%error, "an account cannot be read");
            Failure::Internal { detail: "the store cannot be read".into() }
        })?;
        let world = self.query.world();
        let open =
            account.filter(|account| account.session(&token.session, self.platform.now_ms()).is_some());
        Ok(open.and_then(|account| self.pending_setup_of(&account, &token.session, &world.directory)))
    }

    /// Returns the setup steps that the account's holder must complete before working in `session`. Returns
    /// `None` if the person is no longer in the directory.
    pub fn pending_setup_of(
        &self,
        account: &Account,
        session: &str,
        directory: &Directory,
    ) -> Option<PendingSetup> {
        let (holder, id) = account.holder()?;
        if holder.is_device() {
            return Some(PendingSetup::default());
        }
        let role = directory.person(id)?.role;
        let auth_method = account
            .session(session, self.platform.now_ms())
            .map_or(AuthMethod::Password, |session| session.way);
        let has_factor = account.head().second_factor || auth_method == AuthMethod::EsiaWithSecondFactor;
        let second_factor = !has_factor && self.second_factor.contains(&role);
        // A password that expires during a session does not interrupt the work.
        let opened_ms = account.session(session, self.platform.now_ms()).map(|session| session.opened_ms);
        let expired =
            self.password_expires_ms(account).zip(opened_ms).is_some_and(|(at, opened)| opened >= at);
        Some(PendingSetup {
            password: (account.head().first || expired) && auth_method == AuthMethod::Password,
            second_factor,
        })
    }

    pub fn account(&self, holder: Holder, id: &str) -> Result<Option<Account>, StorageError> {
        Ok(self.query.snapshot()?.entity::<Account>(&account_id(holder, id))?.map(|read| read.value))
    }

    fn is_confirmed(&self) -> bool {
        self.confirmed.lock().is_some_and(|at| at.elapsed() < CONFIRMED_FOR)
    }

    pub(crate) async fn confirm(&self) -> Result<(), Failure> {
        // The confirmation is valid as of the time of the request, not of the response.
        let requested_at = Instant::now();
        self.platform.read_index(requested_at + self.platform.limits().exchange).await.map_err(|error| {
            Failure::not_applied("NO_LEADER", Duration::from_millis(200), error.to_string())
        })?;
        let mut confirmed = self.confirmed.lock();
        *confirmed = Some(confirmed.map_or(requested_at, |before| before.max(requested_at)));
        Ok(())
    }
}

/// Returns the browser's address if the web server forwarded it, and the address of `server` otherwise.
pub fn address(headers: &HeaderMap, server: SocketAddr) -> SocketAddr {
    let forwarded = headers.get(metadata::ADDRESS).and_then(|value| value.to_str().ok());
    forwarded
        .and_then(|text| text.parse::<IpAddr>().ok())
        .map_or(server, |address| SocketAddr::new(address, 0))
}

/// Returns the milliseconds since the Unix epoch by this host's clock, which the cluster monitors for skew.
pub fn now_ms() -> i64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    i64::try_from(since.as_millis()).unwrap_or(i64::MAX)
}

pub(crate) fn session_over() -> Failure {
    Failure::refused(SESSION_OVER.class, SESSION_OVER.code, SESSION_OVER.text_ru, SESSION_OVER.text_en)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tokens_name_holder_and_session() {
        let secret = "0123456789abcdef".repeat(4);
        let token = Token::parse(&format!("operator.ivanova.m.{secret}")).expect("good");
        assert_eq!((token.holder, token.id.as_str()), (Holder::Operator, "ivanova.m"));
        assert_eq!(token.session, session_id(&secret).expect("a secret"));
        assert_eq!(token.session.len(), 32);
        assert!(!secret.contains(&token.session));
        for text in [
            "",
            "operator",
            "operator.ivanova",
            "admin.root.00",
            &format!("operator.{secret}"),
            &format!("admin.root.{secret}"),
        ] {
            assert_eq!(Token::parse(text), None, "{text:?}");
        }
    }
}
