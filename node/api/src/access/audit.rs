//! The audit record of a call (R-S3).
//!
//! The gRPC adapter writes one record when a call ends. The method's [`AuditClass`] gives the record's action, the call's messages
//! give its cases, and its command or [`super::subjects`] gives its subject, so most handlers do nothing for it.
//!
//! A method marked `personal` in [`super::RULES`] must take two steps, in this order, before it answers:
//!
//! 1. It passes an access check, such as [`Call::check_scope`]. The check calls [`Audit::access_granted`].
//! 2. It calls [`Call::record_read`], which names what is read and fails if no check has passed.
//!
//! The adapter replaces the response with an error if either step is missing, or if a read cannot be recorded.

use super::{Rule, recorder::Recorder, scope::Scope, subjects};
use crate::{
    call::Call,
    failure::{Failure, Result},
    rpc::methods::NamesCases,
};
use okno_domain::{
    entity::{EntityRef, Kind, RefusalClass},
    file::FileId,
    method::AuditClass,
};
use okno_infra::{
    security_log::{Action, Event, EventKind},
    tls::ConnectionInfo,
};
use parking_lot::Mutex;
use std::{
    any::Any,
    collections::HashSet,
    sync::Arc,
    time::{Duration, Instant},
};
use uuid::Uuid;

/// The maximum number of cases in one record. A call that shows more writes several records.
const CASES_PER_RECORD: usize = 500;
/// The time after which a stream that shows a case again records it again.
const SHOWN_FOR: Duration = Duration::from_secs(600);
/// The maximum number of cases that a stream remembers having recorded.
const SHOWN_MAX: usize = 1_024;

/// The audit state of a call. Clones share it.
#[derive(Clone)]
pub struct Audit(Arc<Shared>);

struct Shared {
    rule: &'static Rule,
    /// The action of a successful call, unless it depends on what the call disclosed.
    action: Option<Action>,
    connection: Arc<ConnectionInfo>,
    recorder: Recorder,
    notes: Mutex<Notes>,
}

/// What a call has done so far.
#[derive(Default)]
struct Notes {
    /// The caller has passed an access check.
    checked: bool,
    /// The handler has named what it reads, or has said that it discloses nothing.
    complete: bool,
    /// The handler has read personal data.
    read: bool,
    /// A command has been sent, so the call may have changed something.
    attempted: bool,
    /// A command has been committed, so the call can no longer end as "not applied".
    committed: bool,
    denied: bool,
    /// The call's own record has been written, or the call has ended without one.
    finished: bool,
    /// The account that signs in. It replaces the web server as the record's principal.
    account: Option<String>,
    subject: String,
    cases: Vec<Uuid>,
    searched: Vec<String>,
}

impl std::fmt::Debug for Audit {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_tuple("Audit").field(&self.0.rule.method).finish()
    }
}

fn unavailable() -> Failure {
    Failure::not_applied("SECURITY_LOG_UNAVAILABLE", Duration::from_secs(1), "the call cannot be recorded")
}

impl Audit {
    pub fn new(rule: &'static Rule, connection: Arc<ConnectionInfo>, recorder: Recorder) -> Self {
        let action = match rule.spec.audit {
            AuditClass::Never | AuditClass::Reads | AuditClass::Deliveries => None,
            AuditClass::Inquiry => Some(Action::Read),
            AuditClass::SignIn => Some(Action::SignIn),
            AuditClass::SignOut => Some(Action::SignOut),
            AuditClass::Changed => Some(Action::Changed),
            AuditClass::Exported => Some(Action::Exported),
            AuditClass::RightsChanged => Some(Action::RightsChanged),
            AuditClass::SettingsChanged => Some(Action::SettingsChanged),
        };
        Self(Arc::new(Shared { rule, action, connection, recorder, notes: Mutex::default() }))
    }

    /// Notes that the caller has passed the access check for the data that it reads.
    pub fn access_granted(&self) {
        self.0.notes.lock().checked = true;
    }

    /// Completes the audit of a response that holds no personal data, such as an empty list. It needs no audit record, but it
    /// still needs the access check.
    pub fn nothing_disclosed(&self) -> Result<()> {
        self.complete(&mut self.0.notes.lock())
    }

    fn complete(&self, notes: &mut Notes) -> Result<()> {
        if !(self.0.rule.personal && notes.checked) {
            tracing::error!("a handler reads personal data without an access check or a `personal` rule");
            return Err(Failure::Internal { detail: "the read was not checked".into() });
        }
        notes.complete = true;
        Ok(())
    }

    /// Returns whether the call may answer.
    pub fn is_complete(&self) -> bool {
        !self.0.rule.personal || self.0.notes.lock().complete
    }

    fn note_read(&self, subject: &str) -> Result<()> {
        if self.0.recorder.refuses_reads() {
            return Err(unavailable());
        }
        let mut notes = self.0.notes.lock();
        self.complete(&mut notes)?;
        notes.read = true;
        notes.cases.extend(Uuid::try_parse(subject.strip_prefix("case/").unwrap_or(subject)).ok());
        // A file may join a case later, so an inquiry about a case also looks for the case's files.
        notes.searched.extend(subject.starts_with("file/").then(|| subject.to_owned()));
        if notes.subject.is_empty() {
            subject.clone_into(&mut notes.subject);
        }
        Ok(())
    }

    /// Notes the keyed hashes of the person that a search asks for.
    pub fn note_search(&self, hashes: Vec<String>) {
        self.0.notes.lock().searched = hashes;
    }

    /// Notes the cases that a message or an id names. The adapter does this for the request and the response.
    pub fn note_cases(&self, message: &dyn NamesCases) {
        if self.0.rule.spec.audit != AuditClass::Never {
            message.cases(&mut self.0.notes.lock().cases);
        }
    }

    pub(crate) fn note_request<M: NamesCases + Any>(&self, request: &M) {
        self.note_cases(request);
        if self.0.action.is_some() {
            self.0.notes.lock().subject = subjects::of(request);
        }
    }

    /// Notes that a command is about to be sent to `target`.
    pub(crate) fn note_command(&self, target: &EntityRef) {
        let mut notes = self.0.notes.lock();
        // A stream sends commands for as long as it is open, and each of them may be denied.
        if notes.finished {
            *notes = Notes { finished: true, ..Notes::default() };
        }
        notes.attempted = true;
        if target.kind == Kind::Case {
            target.id.cases(&mut notes.cases);
        }
        if notes.subject.is_empty() {
            notes.subject = target.to_string();
        }
    }

    /// Notes that one of the call's commands, or its operation on the cluster, has been committed.
    pub(crate) fn note_commit(&self) {
        self.0.notes.lock().committed = true;
    }

    pub(crate) fn has_committed(&self) -> bool {
        self.0.notes.lock().committed
    }

    /// Notes that an operation on the cluster is about to be sent.
    pub(crate) fn note_attempt(&self) {
        self.0.notes.lock().attempted = true;
    }

    /// Notes whose credentials have been accepted. A sign-in is refused if it cannot be recorded.
    pub fn note_sign_in(&self, kind: &str, id: &str, subject: &str) -> Result<()> {
        if self.0.recorder.is_failed() {
            return Err(unavailable());
        }
        let mut notes = self.0.notes.lock();
        (notes.account, notes.subject) = (Some(format!("{kind}/{id}")), subject.to_owned());
        Ok(())
    }

    /// Records `failure` if it is a refusal for lack of rights that has not been recorded yet.
    pub(crate) fn record_if_denied(&self, failure: &Failure) {
        let notes = self.0.notes.lock();
        let denied = match failure {
            // Once the credentials are accepted, any refusal is a failed sign-in.
            Failure::Refused(refusal) => {
                refusal.class == RefusalClass::PermissionDenied || notes.account.is_some()
            }
            Failure::Unauthenticated { .. } => true,
            _ => false,
        };
        if denied && !notes.denied {
            let subject = format!("{} {}", failure.reason(), notes.subject);
            drop(notes);
            self.record_denial(subject.trim_end());
        }
    }

    fn record_denial(&self, reason: &str) {
        let mut notes = self.0.notes.lock();
        notes.denied = true;
        let mut event = self.event(&notes, Action::Denied, reason);
        event.cases.extend(notes.cases.first().map(Uuid::to_string));
        self.0.recorder.denial(&self.0.connection, event);
    }

    /// Writes the record of a call that has ended, with `failure` if it failed. Only the first call has an effect. An error
    /// means that the response must be withheld.
    pub(crate) fn finish(&self, failure: Option<&Failure>) -> Result<()> {
        if let Some(failure) = failure {
            self.record_if_denied(failure);
        }
        let mut notes = self.0.notes.lock();
        if std::mem::replace(&mut notes.finished, true) {
            return Ok(());
        }
        let unknown =
            notes.attempted && failure.is_some_and(|one| matches!(one.class(), "unknown" | "internal"));
        let class = self.0.rule.spec.audit;
        let action = match (self.0.action, failure) {
            _ if class == AuditClass::Never => return Ok(()),
            // A retry of a sign-in names no account, and its first attempt has been recorded.
            (Some(Action::SignIn), _) if notes.account.is_none() => return Ok(()),
            (Some(action), None) => action,
            (Some(action), Some(_)) if unknown => action,
            (None, None) if class == AuditClass::Deliveries && !notes.cases.is_empty() => Action::Read,
            // Even a refusal such as "not found" reveals something about a person.
            _ if notes.read && (failure.is_none() || !notes.denied) => Action::Read,
            _ => return Ok(()),
        };
        if unknown {
            notes.subject.push_str(subjects::OUTCOME_UNKNOWN);
        }
        let cases = std::mem::take(&mut notes.cases);
        self.write(&notes, action, cases)
    }

    fn write(&self, notes: &Notes, action: Action, mut cases: Vec<Uuid>) -> Result<()> {
        let recorder = &self.0.recorder;
        if action == Action::Read && !recorder.records_reads() {
            return Ok(());
        }
        cases.sort_unstable();
        cases.dedup();
        for start in (0..cases.len().max(1)).step_by(CASES_PER_RECORD) {
            let mut event = self.event(notes, action, &notes.subject);
            event.cases = cases.iter().skip(start).take(CASES_PER_RECORD).map(Uuid::to_string).collect();
            if notes.read {
                // Programs that read the log's files know a download or a print by this kind.
                event.kind = EventKind::PersonalRead;
            }
            // Only a read can be withheld. A change has already been made.
            if notes.read && !notes.attempted && recorder.records_reads() {
                recorder.record(event).map_err(|_| unavailable())?;
            } else {
                recorder.record_or_defer(event);
            }
        }
        Ok(())
    }

    fn event(&self, notes: &Notes, action: Action, subject: &str) -> Event {
        let connection = &self.0.connection;
        let caller =
            || connection.caller.as_ref().map(|caller| caller.principal.to_string()).unwrap_or_default();
        let principal = notes.account.clone().unwrap_or_else(caller);
        let (remote, method) = (connection.remote.to_string(), self.0.rule.method.to_owned());
        let mut event = Event::new(action, principal, remote, method, subjects::bounded(subject));
        event.searched.clone_from(&notes.searched);
        event
    }
}

/// Records the cases that the messages of a stream show.
pub(crate) struct ShownCases {
    audit: Audit,
    recorded: HashSet<Uuid>,
    since: Instant,
}

impl ShownCases {
    pub fn new(audit: Audit) -> Self {
        Self { audit, recorded: HashSet::new(), since: Instant::now() }
    }

    /// Records the cases in `message` that the stream has not recorded recently. An error must end the stream.
    pub fn record(&mut self, message: &dyn NamesCases) -> Result<()> {
        let shared = &self.audit.0;
        if !shared.rule.personal && shared.rule.spec.audit != AuditClass::Deliveries {
            return Ok(());
        }
        if self.recorded.len() >= SHOWN_MAX || self.since.elapsed() >= SHOWN_FOR {
            self.recorded.clear();
            self.since = Instant::now();
        }
        let mut cases = Vec::new();
        message.cases(&mut cases);
        cases.retain(|case| self.recorded.insert(*case));
        if cases.is_empty() {
            return Ok(());
        }
        self.audit.write(&shared.notes.lock(), Action::Read, cases)
    }
}

impl Call {
    /// Returns the offices whose cases the caller may read. A refusal is recorded as a denial.
    pub fn scope(&self) -> Result<Scope> {
        let caller = self.caller();
        Scope::of(caller.kind, &caller.id, &self.query.world().directory)
            .map(|scope| scope.through(self.context.through_office()))
            .inspect_err(|failure| self.record_denial(failure.reason()))
    }

    /// Checks that `scope` covers `office`. A refusal is recorded as a denial.
    pub fn check_scope(&self, scope: &Scope, office: &str) -> Result<()> {
        scope.check(office).inspect_err(|failure| self.record_denial(failure.reason()))?;
        self.context.audit.access_granted();
        Ok(())
    }

    /// Names the personal data that a call reads. The call's record is written before the response leaves, and the response
    /// is withheld if that fails.
    pub fn record_read(&self, subject: &str) -> Result<()> {
        self.context.audit.note_read(subject)
    }

    /// Does the same for a file, and names the cases that the file belongs to.
    pub fn record_file_read(&self, id: FileId) -> Result<()> {
        // An office server's replica has no journal.
        if self.platform.office().is_none() {
            for case in self.blocking_read(|| self.query.snapshot()?.cases_of_file(id))? {
                self.context.audit.note_cases(&case);
            }
        }
        self.record_read(&id.entity().to_string())
    }

    /// Records a denial. The adapter records every `PermissionDenied` refusal by itself, so a handler needs this only to add
    /// details or if it answers with another class of refusal.
    pub fn record_denial(&self, reason: &str) {
        self.context.audit.record_denial(reason);
    }

    /// Records an operation before it is carried out, in place of the call's own record. The operation is refused if it cannot
    /// be recorded.
    pub fn record_operated(&self, subject: &str) -> Result<()> {
        let audit = &self.context.audit;
        let action = audit.0.action.unwrap_or(Action::SettingsChanged);
        let mut notes = audit.0.notes.lock();
        notes.finished = true;
        audit.0.recorder.record(audit.event(&notes, action, subject)).map_err(|_| unavailable())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rpc::methods::Rpc;
    use okno_infra::{
        identity::{self, Caller},
        security_log::{EventReceiver, SecurityLog},
    };
    use okno_proto::v1;

    const CASE: &str = "0190b5f0-0000-7000-8000-00000000000a";

    fn call<M: Rpc>(request: &M) -> (Audit, EventReceiver) {
        let (log, events) = SecurityLog::with_receiver();
        let caller = Ok(Caller::new("test", identity::Kind::Operator, "anna"));
        let connection = Arc::new(ConnectionInfo { remote: ([127, 0, 0, 1], 1).into(), caller });
        let rule = &crate::access::RULES[crate::access::find(M::PATH).unwrap()];
        let audit = Audit::new(rule, connection, Recorder::new(log, true));
        audit.note_request(request);
        (audit, events)
    }

    fn written(events: &EventReceiver) -> Vec<Event> {
        events.next(Duration::ZERO).unwrap()
    }

    fn case() -> EntityRef {
        EntityRef { kind: Kind::Case, id: CASE.into() }
    }

    #[test]
    fn a_personal_read_needs_a_check_and_then_a_record() {
        let (audit, events) = call(&v1::GetCaseRequest::default());
        assert!(audit.note_read(CASE).is_err());
        audit.access_granted();
        assert!(!audit.is_complete());
        audit.note_read(CASE).unwrap();
        assert!(audit.is_complete());
        events.set_full(true);
        assert_eq!(audit.finish(None).unwrap_err().reason(), "SECURITY_LOG_UNAVAILABLE");
    }

    #[test]
    fn a_method_that_records_a_read_must_be_marked_personal() {
        let (audit, _events) = call(&v1::GetServiceRequest::default());
        audit.access_granted();
        assert!(audit.is_complete() && audit.note_read("service").is_err());
    }

    #[test]
    fn a_list_is_recorded_with_every_case_that_it_showed_and_a_bounded_subject() {
        let (audit, events) = call(&v1::ListCasesRequest::default());
        audit.access_granted();
        audit.note_read(&"я".repeat(450_000)).unwrap();
        let summary = |n| v1::CaseSummary { case_id: Uuid::from_u128(n).to_string(), ..Default::default() };
        audit.note_cases(&v1::ListCasesResponse {
            cases: (0..501).map(summary).collect(),
            ..Default::default()
        });
        audit.finish(None).unwrap();
        let written = written(&events);
        assert_eq!(written.iter().map(|event| event.cases.len()).collect::<Vec<_>>(), [500, 1]);
        assert!(written.iter().all(|event| event.action() == Action::Read && event.subject.len() < 1_100));
    }

    #[test]
    fn a_command_is_recorded_once_as_changed_denied_or_unknown() {
        let outcome = |failure: Option<Failure>| {
            let (audit, events) = call(&v1::AdvanceCaseRequest::default());
            audit.note_command(&case());
            audit.finish(failure.as_ref()).unwrap();
            audit.finish(Some(&Failure::DeadlineExceeded)).unwrap();
            let written = written(&events);
            assert!(written.iter().all(|event| event.cases == [CASE] && event.principal == "operator/anna"));
            written.into_iter().map(|event| (event.action(), event.subject)).collect::<Vec<_>>()
        };
        let refused = |class| Some(Failure::refused(class, "NO", "", ""));
        assert_eq!(outcome(None), [(Action::Changed, format!("case/{CASE}"))]);
        assert_eq!(
            outcome(refused(RefusalClass::PermissionDenied)),
            [(Action::Denied, format!("NO case/{CASE}"))]
        );
        assert_eq!(outcome(refused(RefusalClass::FailedPrecondition)), []);
        let unknown = format!("case/{CASE} outcome=unknown");
        assert_eq!(outcome(Some(Failure::DeadlineExceeded)), [(Action::Changed, unknown)]);
    }

    #[test]
    fn a_watch_records_each_case_once() {
        let (audit, events) = call(&v1::WatchCasesRequest::default());
        let changed = v1::CaseChanged { case_id: CASE.into(), ..Default::default() };
        let change = Some(v1::watch_cases_response::Change::Changed(changed));
        let mut shown = ShownCases::new(audit);
        for change in [None, change.clone(), change] {
            shown.record(&v1::WatchCasesResponse { change, ..Default::default() }).unwrap();
        }
        assert_eq!(written(&events).into_iter().map(|event| event.cases).collect::<Vec<_>>(), [[CASE]]);
    }
}
