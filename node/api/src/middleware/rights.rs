//! Ends a person's or device's access as soon as the directory or their account takes it away.
//!
//! - An `operator` certificate works only while its person is in the directory and their account is not closed.
//!   A person who never had an account is not affected.
//! - A stream ends when its holder loses an office or gets another role. The check runs before every message,
//!   so a message that stems from a later commit is never sent, and every second while the stream is idle.
//! - A stream of a portal, a connector or an `admin` ends when its grant loses the method or an office.
//!
//! The checks read the node's own store, so local reads keep working without a leader.

use crate::{
    access::{Rule, grants::check_method},
    failure::Failure,
    sessions::{OpenSession, Sessions, session_over},
};
use okno_domain::{
    account::{Holder, account_id},
    directory::{Directory, Role},
    grant::Grantee,
    refusal::{ACCOUNT_CLOSED, PERSON_UNKNOWN, refuse},
};
use okno_infra::identity::Caller;
use okno_runtime::query::Query;
use okno_storage::error::StorageError;
use parking_lot::Mutex;
use std::{sync::Arc, time::Duration};

/// The interval at which an idle stream is checked again.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

fn unreadable(error: StorageError) -> Failure {
    tracing::error!(%error, "a caller's rights cannot be read");
    Failure::Internal { detail: "the store cannot be read".into() }
}

/// Refuses a person who is not in the directory or whose account is closed.
pub fn expect_employed(query: &Query, id: &str) -> Result<(), Failure> {
    check_person(query, id, Query::was_account_closed)
}

fn check_person(
    query: &Query,
    id: &str,
    is_closed: fn(&Query, &str) -> Result<bool, StorageError>,
) -> Result<(), Failure> {
    if query.world().directory.person(id).is_none() {
        return Err(Failure::Refused(refuse(PERSON_UNKNOWN).with("person", id)));
    }
    let closed = is_closed(query, &account_id(Holder::Operator, id));
    if closed.map_err(unreadable)? { Err(Failure::Refused(refuse(ACCOUNT_CLOSED))) } else { Ok(()) }
}

/// What the directory allows a person or device.
#[derive(Debug, PartialEq, Eq)]
struct Assignment {
    role: Option<Role>,
    /// `None` for a board that is bound to no office, and for a certificate that no grant limits to offices.
    offices: Option<Vec<String>>,
}

impl Assignment {
    fn of(holder: Holder, id: &str, directory: &Directory) -> Self {
        let offices = match holder {
            Holder::Board => directory.halls_of_board(id),
            Holder::Operator | Holder::Workstation | Holder::Kiosk => Some(directory.offices_of(holder, id)),
        };
        Self {
            role: directory.person(id).filter(|_| holder == Holder::Operator).map(|person| person.role),
            offices: offices.map(|offices| offices.into_iter().map(str::to_owned).collect()),
        }
    }

    fn of_grantee(caller: &Caller, directory: &Directory) -> Self {
        let limited =
            directory.rights(caller.kind.name(), &caller.id).filter(|grant| !grant.offices.is_empty());
        Self { role: None, offices: limited.map(|grant| grant.offices.iter().cloned().collect()) }
    }

    /// Returns true if this allows everything that `earlier` did.
    fn includes(&self, earlier: &Self) -> bool {
        self.role == earlier.role
            && match (&self.offices, &earlier.offices) {
                (None, _) => true,
                (Some(_), None) => false,
                (Some(now), Some(earlier)) => earlier.iter().all(|office| now.contains(office)),
            }
    }
}

/// The rights under which a stream was opened.
pub struct StreamRights {
    sessions: Arc<Sessions>,
    session: Option<OpenSession>,
    /// `None` for a certificate that a grant can limit.
    holder: Option<Holder>,
    caller: Caller,
    rule: &'static Rule,
    /// The directory at the last check.
    checked: Mutex<Arc<Directory>>,
}

impl StreamRights {
    /// Notes the caller's current rights. Returns `None` unless the caller is a person, a device or a
    /// certificate that a grant can limit.
    pub fn of(
        sessions: &Arc<Sessions>,
        caller: &Caller,
        rule: &'static Rule,
        session: Option<OpenSession>,
    ) -> Option<Self> {
        let holder = Holder::parse(caller.kind.name());
        (holder.is_some() || Grantee::parse(caller.kind.name()).is_some()).then(|| Self {
            holder,
            caller: caller.clone(),
            rule,
            checked: Mutex::new(sessions.query().world().directory.clone()),
            sessions: sessions.clone(),
            session,
        })
    }

    /// Fails if the holder has lost a right since the last check.
    pub fn check(&self) -> Result<(), Failure> {
        let query = self.sessions.query();
        if self.holder == Some(Holder::Operator) {
            // A stream may have read a commit that the cached directory does not have yet.
            query.snapshot().and_then(|view| query.world_of(&view)).map_err(unreadable)?;
            check_person(query, &self.caller.id, Query::is_account_closed).map_err(|failure| {
                match (&failure, &self.session) {
                    (Failure::Refused(_), Some(_)) => session_over(),
                    _ => failure,
                }
            })?;
        }
        let (world, mut checked) = (query.world(), self.checked.lock());
        if Arc::ptr_eq(&world.directory, &checked) {
            return Ok(());
        }
        check_method(&self.caller, self.rule, &world.directory)?;
        let assignment = |directory: &Directory| match self.holder {
            Some(holder) => Assignment::of(holder, &self.caller.id, directory),
            None => Assignment::of_grantee(&self.caller, directory),
        };
        if !assignment(&world.directory).includes(&assignment(&checked)) {
            // The client opens the stream again, and is then served or refused by its new rights.
            let detail = "the caller's role or offices have changed";
            return Err(Failure::not_applied("RIGHTS_CHANGED", Duration::from_millis(200), detail));
        }
        *checked = world.directory.clone();
        Ok(())
    }

    /// Waits until the stream must end, and returns the reason.
    pub async fn ended(&self) -> Failure {
        loop {
            tokio::time::sleep(CHECK_INTERVAL).await;
            if let Some(session) = &self.session
                && let Err(failure) = self.sessions.expect_open(session).await
            {
                return failure;
            }
            if let Err(failure) = self.check() {
                return failure;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn assignment(role: Role, offices: &[&str]) -> Assignment {
        Assignment {
            role: Some(role),
            offices: Some(offices.iter().map(|code| (*code).to_owned()).collect()),
        }
    }

    #[test]
    fn a_stream_survives_a_gained_office_but_not_a_lost_one_or_another_role() {
        let before = assignment(Role::Officer, &["a"]);
        assert!(assignment(Role::Officer, &["b", "a"]).includes(&before));
        assert!(!assignment(Role::Officer, &["b"]).includes(&before));
        assert!(!assignment(Role::Editor, &["a"]).includes(&before));
        let (unbound, bound) = (
            Assignment { role: None, offices: None },
            Assignment { role: None, offices: Some(vec!["a".into()]) },
        );
        assert!(unbound.includes(&bound) && !bound.includes(&unbound));
    }
}
