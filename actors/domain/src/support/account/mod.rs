//! The account and sessions of a person or device that uses the web pages (R-S1, R-S2). Each account is an
//! entity `account/<holder>:<id>`, such as `account/operator:ivanova`.
//!
//! A node verifies passwords and codes against the account's credential record, because that takes tens of
//! milliseconds. The account then decides whether the record was still current, whether a code was already
//! used, and how long to lock out someone who is guessing.
//!
//! Invariants:
//!
//! - An account has at most one credential record, and it never appears in an event.
//! - Second-factor codes, recovery codes and a device's one-time code are each accepted once.
//! - A closed account has no sessions and no record. A new initial password ends all of a person's sessions.
//! - A device has at most one session.
//! - Nobody removes their own second factor by resetting their account.
//! - A session opened through ESIA ends when the ESIA link is removed. The link is removed when the password
//!   changes, because anyone who knew the old password may have created it.

mod esia;
mod locks;
mod replay;
mod types;

pub use locks::{BROWSERS_MAX, DECOY_PREFIX, KeyedLock, Lock, decoy_of};
pub use types::{AuthMethod, Command, EsiaSignIn, Event, Holder, Part, Reply, Root, Session, SignIn};

use crate::{
    access,
    entity::{BodyWrite, Context, Decision, Entity, EventMeta, Input, Kind, PartName, Refusal, Row},
    exchange::{BodyRef, Content},
    level,
    refusal::{ACCOUNT_UNKNOWN, PERSON_UNKNOWN, SESSION_OVER, SIGN_IN_WRONG, refuse},
    replay::{Replay, SyncedEntry},
    time::{DAY_MS, local_date, local_hour_ms, plus_days},
};
use std::{collections::BTreeMap, sync::Arc};

/// The maximum number of sessions per person. It allows for two workplaces, a phone, and browsers closed
/// without signing out.
pub const SESSIONS_MAX: usize = 8;
/// The maximum size of a credential record. Its digests, sealed secret and ten recovery codes take about 700
/// bytes, and each former password about 160.
const RECORD_BYTES_MAX: usize = 4_096;
/// How long a device's one-time code is valid.
const CODE_MS: i64 = DAY_MS;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Account {
    id: Box<str>,
    root: Root,
    sessions: BTreeMap<String, Arc<Session>>,
}

/// Returns the entity id of an account.
pub fn account_id(holder: Holder, id: &str) -> String {
    format!("{}:{id}", holder.name())
}

impl Account {
    pub fn head(&self) -> &Root {
        &self.root
    }

    /// Returns the kind and id of the account's holder.
    pub fn holder(&self) -> Option<(Holder, &str)> {
        let (holder, id) = self.id.split_once(':')?;
        Some((Holder::parse(holder)?, id))
    }

    pub fn is_open(&self) -> bool {
        self.root.opened_ms != 0 && !self.root.closed
    }

    pub fn sessions(&self) -> impl Iterator<Item = &Session> {
        self.sessions.values().map(Arc::as_ref)
    }

    /// Returns the session with this id if it is open at `now_ms`.
    pub fn session(&self, id: &str, now_ms: i64) -> Option<&Session> {
        self.sessions.get(id).map(Arc::as_ref).filter(|session| session.is_open(now_ms))
    }

    /// Returns when the account was last used, or `None` if it never was. Sessions that ended below feature
    /// level 9 are not counted.
    pub fn last_used_ms(&self) -> Option<i64> {
        let times = self.sessions().map(|session| session.used_ms).chain([self.root.used_ms]);
        times.max().filter(|used_ms| *used_ms != 0)
    }

    /// Returns when the holder chose the password. If that was below feature level 9, it returns when the
    /// account was opened.
    pub fn password_set_ms(&self) -> i64 {
        self.root.password_set_ms.max(self.root.opened_ms)
    }

    fn is_device(&self) -> bool {
        self.holder().is_some_and(|(holder, _)| holder.is_device())
    }

    fn body(&self, context: &Context<'_>, record: &Content) -> BodyRef {
        BodyRef::of(context.this, self.root.last_record + 1, record)
    }

    fn put(&self, record: &Content, context: &Context<'_>) -> Result<Vec<Event>, Refusal> {
        let (holder, id) = self.holder().ok_or_else(|| refuse(ACCOUNT_UNKNOWN))?;
        if holder == Holder::Operator && context.directory.person(id).is_none() {
            return Err(refuse(PERSON_UNKNOWN).with("person", id));
        }
        let until_ms = if holder.is_device() { context.now_ms + CODE_MS } else { 0 };
        let ended = if holder.is_device() { Vec::new() } else { self.all_but("") };
        Ok(vec![Event::Put { record: self.body(context, record), until_ms, ended }])
    }

    fn sign_in(&self, sign_in: &SignIn, context: &Context<'_>) -> Result<Vec<Event>, Refusal> {
        let now_ms = context.now_ms;
        if self.session(&sign_in.session, now_ms).is_some() {
            // This is a retry of a sign-in already made through another node.
            return Ok(Vec::new());
        }
        self.lock_of(&sign_in.browser).unwrap_or_else(|| self.common_lock()).expect_open(now_ms)?;
        let wrong = || Err(refuse(SIGN_IN_WRONG));
        // A person who has left may still have an account that nobody closed.
        if matches!(self.holder(), Some((Holder::Operator, id)) if context.directory.person(id).is_none()) {
            return wrong();
        }
        let in_force = self.root.record.as_ref().is_some_and(|record| record.number == sign_in.record);
        if !in_force || (self.root.record_until_ms != 0 && now_ms >= self.root.record_until_ms) {
            return wrong();
        }
        let used_before = sign_in.code_period.is_some_and(|period| period <= self.root.code_period)
            || sign_in.recovery.is_some_and(|place| {
                recovery_bit(place).is_none_or(|bit| self.root.recovery_used & bit != 0)
            });
        if used_before
            || (self.root.second_factor
                && sign_in.code_period.is_none()
                && sign_in.recovery.is_none()
                && !sign_in.texted)
        {
            return wrong();
        }
        Ok(self.signed_in_by_password(sign_in, context))
    }

    fn signed_in_by_password(&self, sign_in: &SignIn, context: &Context<'_>) -> Vec<Event> {
        let opened = self.signed_in(sign_in, AuthMethod::Password, context);
        [opened].into_iter().chain(self.remember(&sign_in.browser, context)).collect()
    }

    /// Returns the event that opens a session and ends expired or surplus ones.
    fn signed_in(&self, sign_in: &SignIn, way: AuthMethod, context: &Context<'_>) -> Event {
        let (device, now_ms) = (self.is_device(), context.now_ms);
        let session = Session {
            id: sign_in.session.clone(),
            opened_ms: now_ms,
            used_ms: now_ms,
            idle_ms: if device { 0 } else { sign_in.idle_ms },
            until_ms: if device { 0 } else { self.day_ends_ms(context) },
            address: sign_in.address.clone(),
            way,
        };
        let mut staying: Vec<&Session> =
            self.sessions().filter(|session| !device && session.is_open(now_ms)).collect();
        staying.sort_by_key(|session| std::cmp::Reverse(session.used_ms));
        staying.truncate(SESSIONS_MAX - 1);
        let ended = self.sessions.keys().filter(|id| !staying.iter().any(|session| session.id == **id));
        Event::SignedIn {
            ended: ended.cloned().collect(),
            session: Arc::new(session),
            code_period: sign_in.code_period,
            recovery: sign_in.recovery,
        }
    }

    /// Returns the ids of all sessions except `session`.
    fn all_but(&self, session: &str) -> Vec<String> {
        self.sessions.keys().filter(|id| *id != session).cloned().collect()
    }

    /// Returns the event that retains the time of last use, if `events` end a session that holds it.
    fn retain_last_use(&self, events: &[Event], context: &Context<'_>) -> Option<Event> {
        let ends = events.iter().any(|event| match event {
            Event::Put { ended, .. }
            | Event::Closed { ended }
            | Event::Changed { ended, .. }
            | Event::EsiaLinked { ended, .. } => !ended.is_empty(),
            other => matches!(other, Event::SignedOut { .. }),
        });
        let used_ms = self.last_used_ms().filter(|used_ms| *used_ms > self.root.used_ms)?;
        (ends && context.level >= level::ACCESS).then_some(Event::LastUseRetained { used_ms })
    }

    /// Returns the next midnight at the person's office. For a person without an office, the directory's
    /// first office is used.
    fn day_ends_ms(&self, context: &Context<'_>) -> i64 {
        let own = self.holder().and_then(|(_, id)| context.directory.person(id));
        let office = own
            .and_then(|person| person.offices.first())
            .and_then(|code| context.directory.office(code))
            .or_else(|| context.directory.offices().next());
        let offset = office.map_or(0, |office| office.utc_offset_minutes);
        local_hour_ms(plus_days(local_date(context.now_ms, offset), 1), 0, offset)
    }

    fn expect_session(&self, id: &str, context: &Context<'_>) -> Result<(), Refusal> {
        self.session(id, context.now_ms).map(drop).ok_or_else(|| refuse(SESSION_OVER))
    }

    /// Checks that the caller is the account's holder.
    fn own(&self, context: &Context<'_>) -> Result<(), Refusal> {
        let principal = &context.origin.principal;
        let own =
            self.holder().is_some_and(|(holder, id)| holder.name() == principal.kind && id == principal.id);
        if own { Ok(()) } else { Err(access::denied(context)) }
    }
}

/// Returns a recovery code's bit in the mask of used codes, or `None` if its index is out of range.
fn recovery_bit(place: u8) -> Option<u32> {
    1_u32.checked_shl(place.into())
}

impl Entity for Account {
    const KIND: Kind = Kind::Account;
    type Command = Command;
    type Event = Event;
    type Reply = Reply;
    type Root = Root;
    type Part = Part;

    fn empty(id: &str) -> Self {
        Self { id: id.into(), root: Root::default(), sessions: BTreeMap::new() }
    }

    fn exists(&self) -> bool {
        self.root.opened_ms != 0 || !self.root.locks.is_empty()
    }

    fn decide(&self, command: &Command, context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        if !self.is_open()
            && !matches!(command, Command::Put { .. } | Command::Close | Command::FailUnknown { .. })
        {
            // Do not reveal to an attacker which accounts exist.
            let signs_in = matches!(command, Command::SignIn(_) | Command::SignInByEsia(_));
            let unknown = if signs_in { SIGN_IN_WRONG } else { ACCOUNT_UNKNOWN };
            return Err(refuse(unknown));
        }
        let mut reply = Reply::None;
        let mut events = match command {
            Command::Put { record } | Command::Change { record, .. } if record.0.len() > RECORD_BYTES_MAX => {
                return Err(refuse(crate::refusal::FIELD_TOO_LONG)
                    .with("record", format!("at most {RECORD_BYTES_MAX} bytes")));
            }
            Command::Put { record } => self.put(record, context)?,
            Command::Close if self.is_open() => vec![Event::Closed { ended: self.all_but("") }],
            Command::Close => Vec::new(),
            Command::SignIn(sign_in) => {
                reply = Reply::SignedIn;
                self.sign_in(sign_in, context)?
            }
            Command::Fail { record } => self.fail(*record, "", context.now_ms),
            Command::FailInBrowser { record, browser } => self.fail(*record, browser, context.now_ms),
            Command::FailUnknown { key } => self.fail_unknown(key, context.now_ms),
            Command::Unlock => vec![Event::Unlocked],
            Command::SignOut { session } if self.sessions.contains_key(session) => {
                vec![Event::SignedOut { session: session.clone() }]
            }
            Command::SignOut { .. } => Vec::new(),
            Command::Use { session } => {
                self.expect_session(session, context)?;
                vec![Event::Used { session: session.clone() }]
            }
            Command::Change { old, record, second_factor, code_period, session } => {
                if self.root.record.as_ref().is_none_or(|own| own.number != *old) {
                    return Err(refuse(SIGN_IN_WRONG));
                }
                // Replacing an initial password retains the ESIA link: both were set by an administrator.
                let new_password = code_period.is_none() && !self.root.first;
                let unlinked = if new_password { self.link(0)? } else { Vec::new() };
                let changed = Event::Changed {
                    record: self.body(context, record),
                    second_factor: *second_factor,
                    code_period: *code_period,
                    ended: self.all_but(session),
                };
                let chosen = code_period.is_none() && context.level >= level::ACCESS;
                [changed].into_iter().chain(unlinked).chain(chosen.then_some(Event::PasswordChosen)).collect()
            }
            Command::SignInByEsia(sign_in) => {
                reply = Reply::SignedIn;
                self.sign_in_by_esia(sign_in, context)?
            }
            Command::LinkEsia { record, .. }
                if self.root.record.as_ref().is_none_or(|own| own.number != *record) =>
            {
                return Err(refuse(SIGN_IN_WRONG));
            }
            Command::LinkEsia { oid, .. } | Command::SetEsiaLink { oid } => self.link(*oid)?,
        };
        events.extend(self.retain_last_use(&events, context));
        Ok(Decision { events, reply, sends: Vec::new(), timers: Vec::new() })
    }

    fn evolve(&mut self, event: &Event, meta: &EventMeta) {
        let device = self.is_device();
        let root = &mut self.root;
        match event {
            Event::Put { record, until_ms, ended } => {
                if root.opened_ms == 0 || root.closed {
                    root.opened_ms = meta.time_ms;
                }
                *root = Root {
                    opened_ms: root.opened_ms,
                    record: Some(record.clone()),
                    last_record: record.number,
                    first: true,
                    record_until_ms: *until_ms,
                    // A used TOTP period must stay used.
                    code_period: root.code_period,
                    used_ms: root.used_ms,
                    // The holder's browsers stay known, because a guesser may still be at work.
                    locks: std::mem::take(&mut root.locks),
                    ..Root::default()
                };
                root.locks.iter_mut().for_each(|own| own.lock = Lock::default());
                ended.iter().for_each(|id| drop(self.sessions.remove(id)));
            }
            Event::Closed { ended } => {
                *root = Root {
                    opened_ms: root.opened_ms,
                    closed: true,
                    last_record: root.last_record,
                    code_period: root.code_period,
                    used_ms: root.used_ms,
                    ..Root::default()
                };
                ended.iter().for_each(|id| drop(self.sessions.remove(id)));
            }
            Event::SignedIn { session, code_period, recovery, ended } => {
                // An ESIA sign-in by the holder must not reset the lockout of someone guessing the password.
                if session.way == AuthMethod::Password {
                    (root.failures, root.locked_until_ms) = (0, 0);
                }
                root.code_period = root.code_period.max(code_period.unwrap_or(0));
                root.recovery_used |= recovery.and_then(recovery_bit).unwrap_or(0);
                if device {
                    // The one-time code is spent.
                    (root.record, root.first) = (None, false);
                }
                ended.iter().for_each(|id| drop(self.sessions.remove(id)));
                self.sessions.insert(session.id.clone(), Arc::clone(session));
            }
            Event::Failed { failures, locked_until_ms } => {
                (root.failures, root.locked_until_ms) = (*failures, *locked_until_ms);
            }
            Event::SignedOut { session } => drop(self.sessions.remove(session)),
            Event::Used { session } => {
                if let Some(session) = self.sessions.get_mut(session) {
                    Arc::make_mut(session).used_ms = meta.time_ms;
                }
            }
            Event::Changed { record, second_factor, code_period, ended } => {
                root.record = Some(record.clone());
                root.last_record = record.number;
                (root.first, root.second_factor) = (false, *second_factor);
                root.code_period = root.code_period.max(code_period.unwrap_or(0));
                // Reset the mask of used recovery codes: the new credential record holds either new codes or
                // only the unused old ones.
                root.recovery_used = 0;
                ended.iter().for_each(|id| drop(self.sessions.remove(id)));
            }
            Event::EsiaLinked { oid, ended } => {
                root.esia = *oid;
                ended.iter().for_each(|id| drop(self.sessions.remove(id)));
            }
            Event::BrowserRemembered { browser, common } => {
                (root.failures, root.locked_until_ms) = (common.failures, common.until_ms);
                root.locks.retain(|own| own.key != *browser);
                root.locks.insert(0, KeyedLock { key: browser.clone(), lock: Lock::default() });
                root.locks.truncate(BROWSERS_MAX);
            }
            Event::KeyFailed { key, lock, evicted } => {
                root.locks.retain(|own| Some(&own.key) != evicted.as_ref());
                match root.locks.iter_mut().find(|own| own.key == *key) {
                    Some(own) => own.lock = *lock,
                    None => root.locks.push(KeyedLock { key: key.clone(), lock: *lock }),
                }
            }
            Event::Unlocked => {
                (root.failures, root.locked_until_ms) = (0, 0);
                root.locks.iter_mut().for_each(|own| own.lock = Lock::default());
            }
            Event::LastUseRetained { used_ms } => root.used_ms = *used_ms,
            Event::PasswordChosen => root.password_set_ms = meta.time_ms,
        }
    }

    fn touched(event: &Event) -> Vec<PartName> {
        match event {
            Event::Failed { .. }
            | Event::BrowserRemembered { .. }
            | Event::KeyFailed { .. }
            | Event::Unlocked
            | Event::LastUseRetained { .. }
            | Event::PasswordChosen => Vec::new(),
            Event::Put { ended, .. }
            | Event::Closed { ended }
            | Event::Changed { ended, .. }
            | Event::EsiaLinked { ended, .. } => ended.iter().map(|id| part_name(id)).collect(),
            Event::SignedIn { session, ended, .. } => {
                ended.iter().chain([&session.id]).map(|id| part_name(id)).collect()
            }
            Event::SignedOut { session } | Event::Used { session } => vec![part_name(session)],
        }
    }

    fn level(event: &Event) -> u32 {
        match event {
            Event::BrowserRemembered { .. }
            | Event::KeyFailed { .. }
            | Event::Unlocked
            | Event::LastUseRetained { .. }
            | Event::PasswordChosen => level::ACCESS,
            Event::EsiaLinked { .. } => level::STATE,
            _ => level::NUMBERS,
        }
    }

    fn root(&self) -> Root {
        self.root.clone()
    }

    fn part(&self, name: &str) -> Option<Part> {
        self.sessions.get(name.strip_prefix("session:")?).cloned().map(Part::Session)
    }

    fn load(id: &str, root: Root, parts: Vec<(PartName, Part)>) -> Self {
        let sessions =
            parts.into_iter().map(|(_, Part::Session(session))| (session.id.clone(), session)).collect();
        Self { id: id.into(), root, sessions }
    }

    fn rows(&self, part: Option<&str>) -> Vec<Row> {
        let linked = part.is_none() && self.root.esia != 0;
        linked.then(|| crate::rows::account_by_esia(self.root.esia)).into_iter().collect()
    }

    fn body_writes<'a>(&self, input: &Input<'a, Self>, events: &[Event]) -> Vec<BodyWrite<'a>> {
        let old = self.root.record.as_ref().map(|record| BodyWrite { number: record.number, body: None });
        let ends = events.iter().any(|event| match event {
            Event::Put { .. } | Event::Changed { .. } | Event::Closed { .. } => true,
            Event::SignedIn { .. } => self.is_device(),
            Event::Failed { .. }
            | Event::SignedOut { .. }
            | Event::Used { .. }
            | Event::EsiaLinked { .. }
            | Event::BrowserRemembered { .. }
            | Event::KeyFailed { .. }
            | Event::Unlocked
            | Event::LastUseRetained { .. }
            | Event::PasswordChosen => false,
        });
        let new = match input {
            Input::Command(Command::Put { record } | Command::Change { record, .. }) if ends => {
                Some(BodyWrite { number: self.root.last_record + 1, body: Some(&record.0) })
            }
            _ => None,
        };
        old.filter(|_| ends).into_iter().chain(new).collect()
    }

    fn replay(&self, told: &SyncedEntry<'_>, context: &Context<'_>) -> Result<Replay<Self>, Refusal> {
        self.replay_entry(told, context)
    }

    fn no_reply() -> Reply {
        Reply::None
    }

    fn authorise(&self, command: &Command, context: &Context<'_>) -> Result<(), Refusal> {
        if matches!(command, Command::SignOut { .. }) && access::is_restore(context) {
            return Ok(());
        }
        command.row().check(context)?;
        match command {
            Command::SetEsiaLink { oid: 0 } if self.own(context).is_ok() => Ok(()),
            // A reset needs no password and removes the second factor, so it takes a second person.
            Command::Put { .. } if self.exists() && self.own(context).is_ok() => {
                access::administrator(context)?;
                Err(refuse(crate::refusal::OWN_RIGHTS))
            }
            Command::Put { .. } | Command::Close | Command::SetEsiaLink { .. } | Command::Unlock => {
                access::administrator(context)
            }
            Command::SignOut { .. } | Command::Change { .. } | Command::LinkEsia { .. } => self.own(context),
            Command::SignIn(_)
            | Command::SignInByEsia(_)
            | Command::Fail { .. }
            | Command::FailInBrowser { .. }
            | Command::FailUnknown { .. }
            | Command::Use { .. } => Ok(()),
        }
    }
}

fn part_name(session: &str) -> PartName {
    format!("session:{session}")
}
