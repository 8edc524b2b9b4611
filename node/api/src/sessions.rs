//! Whose call it is that a web server makes: the sessions of accounts, checked at the node that receives the call (ADR 0016).
//!
//! A session that this node's own store knows as open counts, if the node has heard from the leader lately: so a session that
//! ended is honoured for [`CONFIRMED_FOR`] at most, by a node that lags or is cut off. One that the store does not know is
//! refused only after a ReadIndex, because it may have been opened at another node a moment ago (refusals are reads).

use crate::{failure::Failure, platform::Platform};
use http::HeaderMap;
use okno_domain::{
    account::{Account, Holder, Way, account_id},
    directory::{Directory, Role},
    entity::RefusalClass,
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
/// How often the session of an open stream is looked at.
const LOOK_EVERY: Duration = Duration::from_secs(1);
/// What is allowed before the account is ready for work.
const UNFINISHED_MAY: [&str; 4] = [
    "/okno.v1.AccountService/GetSession",
    "/okno.v1.AccountService/SignOut",
    "/okno.v1.AccountService/SetPassword",
    "/okno.v1.AccountService/SetSecondFactor",
];
/// Longest `okno-session` that is looked at.
const TOKEN_BYTES_MAX: usize = 160;
/// Hexadecimal digits of a session's secret.
const SECRET_DIGITS: usize = 64;

/// A session as a call names it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Token {
    pub holder: Holder,
    /// Of the person or device.
    pub id: String,
    /// What the cluster knows of its secret.
    pub session: String,
}

/// The name by which the cluster knows a session, from its secret. `None`: that is no secret.
pub fn session_id(secret: &str) -> Option<String> {
    if secret.len() != SECRET_DIGITS {
        return None;
    }
    let bytes = hex::decode(secret).ok()?;
    Some(hex::encode(&Sha256::digest(bytes)[..16]))
}

impl Token {
    /// `<kind>.<id>.<secret>`; the id may hold dots.
    pub fn parse(text: &str) -> Option<Self> {
        if text.len() > TOKEN_BYTES_MAX {
            return None;
        }
        let (holder, rest) = text.split_once('.')?;
        let (id, secret) = rest.rsplit_once('.')?;
        Some(Self { holder: Holder::parse(holder)?, id: id.to_owned(), session: session_id(secret)? })
    }
}

/// The session that a call was let in with; in the request's extensions.
#[derive(Debug, Clone)]
pub struct OpenSession(pub Arc<Token>);

/// What is still to be done before an account may be used for work.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Due {
    pub password: bool,
    pub second_factor: bool,
}

pub struct Sessions {
    platform: Platform,
    query: Query,
    /// Roles that need a second factor.
    second_factor: Vec<Role>,
    /// When the leader last confirmed that this node's store is up to date.
    confirmed: Mutex<Option<Instant>>,
}

impl Sessions {
    pub fn new(platform: Platform, query: Query, second_factor: Vec<Role>) -> Self {
        Self { platform, query, second_factor, confirmed: Mutex::new(None) }
    }

    /// The one a web server calls for, if it says so; `server` is the server's own identity. `None`: it calls for itself.
    pub async fn caller(
        &self,
        headers: &HeaderMap,
        server: &Caller,
        method: &str,
    ) -> Result<Option<(Caller, OpenSession)>, Failure> {
        let Some(text) = headers.get(metadata::SESSION) else { return Ok(None) };
        let token = text.to_str().ok().and_then(Token::parse).ok_or_else(over)?;
        if !self.is_confirmed() {
            self.confirm().await?;
        }
        let due = match self.due(&token)? {
            Some(due) => due,
            None => {
                self.confirm().await?;
                self.due(&token)?.ok_or_else(over)?
            }
        };
        if due != Due::default() && !UNFINISHED_MAY.contains(&method) {
            return Err(Failure::refused(
                RefusalClass::PermissionDenied,
                "ACCOUNT_UNFINISHED",
                "Сначала смените пароль и подключите второй фактор",
                "change the password and set the second factor first",
            ));
        }
        let kind = Kind::parse(token.holder.name()).expect("holders are named as kinds");
        Ok(Some((Caller::of(&server.cluster, kind, &token.id), OpenSession(Arc::new(token)))))
    }

    /// Returns when the session has ended, or when this node can no longer tell: then its caller asks another one.
    pub async fn ended(&self, session: &OpenSession) -> Failure {
        loop {
            tokio::time::sleep(LOOK_EVERY).await;
            if !self.is_confirmed()
                && let Err(failure) = self.confirm().await
            {
                return failure;
            }
            match self.due(&session.0) {
                Ok(Some(_)) => {}
                Ok(None) => return over(),
                Err(failure) => return failure,
            }
        }
    }

    /// What its holder has still to do; `None`: this node knows no such open session.
    fn due(&self, token: &Token) -> Result<Option<Due>, Failure> {
        let account = self.account(token.holder, &token.id).map_err(|error| {
            tracing::error!(%error, "an account cannot be read");
            Failure::Internal { detail: "the store cannot be read".into() }
        })?;
        let world = self.query.world();
        let open =
            account.filter(|account| account.session(&token.session, self.platform.now_ms()).is_some());
        Ok(open.and_then(|account| self.due_of(&account, &token.session, &world.directory)))
    }

    /// What the holder of an account has still to do before work in this session; `None`: the directory no longer knows the person.
    pub fn due_of(&self, account: &Account, session: &str, directory: &Directory) -> Option<Due> {
        let (holder, id) = account.holder()?;
        if holder.is_device() {
            return Some(Due::default());
        }
        let role = directory.person(id)?.role;
        let way =
            account.session(session, self.platform.now_ms()).map_or(Way::Password, |session| session.way);
        let has_factor = account.head().second_factor || way == Way::EsiaWithSecondFactor;
        let second_factor = !has_factor && self.second_factor.contains(&role);
        Some(Due { password: account.head().first && way == Way::Password, second_factor })
    }

    pub fn account(&self, holder: Holder, id: &str) -> Result<Option<Account>, StorageError> {
        Ok(self.query.snapshot()?.entity::<Account>(&account_id(holder, id))?.map(|read| read.value))
    }

    fn is_confirmed(&self) -> bool {
        self.confirmed.lock().is_some_and(|at| at.elapsed() < CONFIRMED_FOR)
    }

    async fn confirm(&self) -> Result<(), Failure> {
        // What the leader confirms was true when it was asked.
        let asked = Instant::now();
        self.platform.read_index(asked + CONFIRMED_FOR).await.map_err(|error| {
            Failure::not_applied("NO_LEADER", Duration::from_millis(200), error.to_string())
        })?;
        let mut confirmed = self.confirmed.lock();
        *confirmed = Some(confirmed.map_or(asked, |before| before.max(asked)));
        Ok(())
    }
}

/// The browser's address, if the web server told it.
pub fn address(headers: &HeaderMap, server: SocketAddr) -> SocketAddr {
    let told = headers.get(metadata::ADDRESS).and_then(|value| value.to_str().ok());
    told.and_then(|text| text.parse::<IpAddr>().ok()).map_or(server, |address| SocketAddr::new(address, 0))
}

/// Milliseconds since the epoch, by this machine's clock, which the cluster watches.
pub fn now_ms() -> i64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    i64::try_from(since.as_millis()).unwrap_or(i64::MAX)
}

fn over() -> Failure {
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
