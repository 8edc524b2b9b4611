//! Handlers of `okno.v1.AuditService`: a security officer's inquiries into the audit trail and into rights (R-S3, R-S7).

mod affected;
mod callers;
mod check;
mod describe;
mod records;
mod rights;
mod unusual;

use crate::{
    backend::Backend,
    call::{Call, NodeCall},
    failure::{Failure, Language, Result},
    node_backend::NodeBackend,
    rpc::Routes,
};
use okno_domain::{case::Case, directory::Role, entity::RefusalClass, refusal::ACCESS_DENIED};
use okno_infra::{
    identity::Kind,
    security_log::{Record, trail::Filter},
};
use okno_proto::v1;
use std::{
    ops::{ControlFlow, Range},
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::sync::Semaphore;

/// The default and maximum page size of every list.
const PAGE: (u32, u32) = (100, 500);
/// The maximum number of inquiries that a node works on at once.
const INQUIRIES_MAX: usize = 2;
/// The time for which an inquiry waits for its turn.
const PERMIT_WAIT: Duration = Duration::from_secs(1);
/// The maximum length of a text in a request, in characters.
const TEXT_MAX: usize = 300;

/// The permits for inquiries.
type Permits = Arc<Semaphore>;

/// Registers the handlers of `okno.v1.AuditService`.
pub fn routes(routes: &mut Routes) {
    routes
        .online()
        .unary(check_audit_trail)
        .with(Arc::new(Semaphore::new(INQUIRIES_MAX)))
        .unary(records::list)
        .unary(affected::list)
        .unary(unusual::list)
        .unary(rights::list);
}

async fn check_audit_trail(
    call: NodeCall,
    message: v1::CheckAuditTrailRequest,
) -> Result<v1::CheckAuditTrailResponse> {
    // The check works without a leader, but a node that may lag refuses only after a ReadIndex.
    if call.expect_audit_reader().is_err() {
        call.read_barrier(None).await?;
        call.expect_audit_reader()?;
    }
    check::check_audit_trail(call, message).await
}

impl Backend {
    /// Converts a typed employee's id or `<kind>/<id>` into a principal. A person who has left the directory is still found by
    /// id.
    fn audit_principal(&self, text: &str) -> Result<Option<String>> {
        let text = describe::principal(short("principal", text)?);
        let (kind, id) = text.split_once('/').unwrap_or(("operator", text));
        let (kind, id) = (kind.trim().to_lowercase(), id.trim());
        if text.is_empty() {
            return Ok(None);
        } else if kind != "operator" {
            return Ok(Some(format!("{kind}/{id}")));
        }
        let (world, id) = (self.query.world(), self.resolve_person(id));
        let words = |text: &str| {
            text.to_lowercase().replace('ё', "е").split_whitespace().map(str::to_owned).collect::<Vec<_>>()
        };
        let typed = words(&id);
        let mut named = world.directory.people().filter(|person| words(&person.name).starts_with(&typed));
        match (world.directory.person(&id), named.next(), named.next()) {
            (None, Some(only), None) => Ok(Some(format!("operator/{}", only.id))),
            (None, Some(_), Some(_)) => Err(Failure::field(
                "principal",
                "таких сотрудников несколько: введите имя полностью или имя для входа",
                "several employees match: type the full name or the login",
            )),
            _ => Ok(Some(format!("operator/{id}"))),
        }
    }
}

impl Call {
    /// Refuses a person who is neither a security officer nor an auditor. The method's rule limits the other callers.
    fn expect_audit_reader(&self) -> Result<()> {
        let caller = self.caller();
        let role = self.query.world().directory.person(&caller.id).map(|person| person.role);
        if caller.kind == Kind::Operator && !matches!(role, Some(Role::Security | Role::Auditor)) {
            return Err(Failure::refused(
                RefusalClass::PermissionDenied,
                ACCESS_DENIED.code,
                "Журнал аудита доступен специалисту по безопасности и аудитору",
                "only security officers and auditors read the audit trail",
            ));
        }
        self.context.audit.access_granted();
        Ok(())
    }
}

/// Trims a text of a request, and refuses one that is too long.
fn short<'a>(path: &str, text: &'a str) -> Result<&'a str> {
    match text.chars().nth(TEXT_MAX) {
        None => Ok(text.trim()),
        Some(_) => Err(Failure::field(
            path,
            &format!("не длиннее {TEXT_MAX} знаков"),
            &format!("expected at most {TEXT_MAX} characters"),
        )),
    }
}

/// Converts a period into milliseconds since the Unix epoch.
fn period_ms(period: Option<&v1::AuditPeriod>) -> Result<Range<u64>> {
    let ms = |at: prost_types::Timestamp| {
        let ms = at.seconds.saturating_mul(1_000).saturating_add(i64::from(at.nanos / 1_000_000));
        u64::try_from(ms).unwrap_or(0)
    };
    let from = period.and_then(|period| period.from).map_or(0, ms);
    let to = period.and_then(|period| period.to).map_or(u64::MAX, ms);
    if to < from {
        return Err(Failure::field(
            "period",
            "конец периода раньше начала",
            "the period ends before it begins",
        ));
    }
    Ok(from..to)
}

fn timestamp(ms: u64) -> Option<prost_types::Timestamp> {
    crate::wire::timestamp(i64::try_from(ms).ok()?)
}

/// One inquiry, which runs on a blocking thread.
struct Inquiry {
    backend: Arc<NodeBackend>,
    language: Language,
    /// The time at which a scan stops, so that a partial answer still reaches the caller.
    scan_until: Instant,
    /// True if a limit cut the inquiry short.
    partial: bool,
    /// The nodes whose newest records this node could not fetch.
    behind: Vec<u64>,
    /// The warnings about what was asked, such as an unknown account.
    notices: Vec<&'static str>,
}

impl Inquiry {
    /// Checks the caller's access, notes the call for the trail, and runs `work`. Returns its result and the warnings.
    async fn run<T: Send + 'static>(
        call: &NodeCall,
        permits: &Permits,
        read: Option<&v1::ReadOptions>,
        work: impl FnOnce(&mut Self) -> Result<T> + Send + 'static,
    ) -> Result<(T, Vec<String>)> {
        call.read_barrier(read).await?;
        call.expect_audit_reader()?;
        call.record_read("audit")?;
        let permit = tokio::time::timeout(PERMIT_WAIT, permits.clone().acquire_owned()).await;
        let permit = permit.ok().and_then(Result::ok);
        let permit = permit.ok_or_else(|| Failure::exhausted("OVERLOADED", "other inquiries are running"))?;
        let behind = call.node.trail.catch_up().await;
        let now = Instant::now();
        let scan_until = now + call.context.deadline.saturating_duration_since(now) * 2 / 3;
        let mut inquiry = Self {
            backend: call.node.clone(),
            language: call.context.language,
            scan_until,
            partial: false,
            behind,
            notices: Vec::new(),
        };
        let done = tokio::task::spawn_blocking(move || {
            let _permit = permit;
            work(&mut inquiry).map(|found| (found, inquiry.warnings()))
        });
        done.await.map_err(|error| Failure::Internal { detail: format!("an inquiry failed: {error}") })?
    }

    fn warnings(&self) -> Vec<String> {
        let behind = self.behind.iter().map(|node| match self.language {
            Language::Russian => {
                format!("Узел {node} не отвечает: его последних записей в ответе может не быть.")
            }
            Language::English => {
                format!("Node {node} does not answer, so its newest records may be missing.")
            }
        });
        let mut warnings: Vec<_> = self.notices.iter().map(|text| (*text).to_owned()).chain(behind).collect();
        if !self.backend.trail.unreadable().is_ok_and(|problems| problems.is_empty()) {
            let text = self.language.t(
                "Часть журнала или его архив не читается: ответ может быть неполным. Сообщите инженеру.",
                "A part of the trail or its archive cannot be read, so the answer may be incomplete. Tell the engineer.",
            );
            warnings.push(text.to_owned());
        }
        if self.partial {
            let text = self.language.t(
                "Ответ неполный: данных слишком много. Сократите период или уточните условия.",
                "The answer is incomplete because there is too much data. Shorten the period or narrow the conditions.",
            );
            warnings.push(text.to_owned());
        }
        warnings
    }

    /// Passes the matching records to `visit`, newest first, until it breaks or the time is up.
    fn scan(&mut self, filter: &Filter, mut visit: impl FnMut(Record) -> ControlFlow<()>) -> Result<()> {
        // Two adjacent days in the wrong order give equal ends, because the end is not included.
        let reversed = self.language.t(
            "Конец периода раньше начала: поменяйте даты местами.",
            "The period ends before it begins: swap the dates.",
        );
        if filter.time_ms.as_ref().is_some_and(Range::is_empty) && !self.notices.contains(&reversed) {
            self.notices.push(reversed);
        }
        let (until, mut late) = (self.scan_until, false);
        let scanned = self.backend.trail.scan(filter, |record| {
            late = Instant::now() >= until;
            if late { ControlFlow::Break(()) } else { visit(record) }
        });
        self.partial |= late;
        scanned.map_err(|error| {
            tracing::error!(error = okno_infra::error_chain(&error), "reading the audit trail failed");
            Failure::Internal { detail: "the audit trail cannot be read".into() }
        })
    }

    fn case(&self, id: &str) -> Result<Option<Case>> {
        // An office server reports the ids in its records, and the node cannot verify them.
        if uuid::Uuid::try_parse(id).is_err() {
            return Ok(None);
        }
        let found = self.backend.query.case(id).map_err(|error| self.backend.storage_failure(error))?;
        Ok(found.map(|found| found.value))
    }
}

fn audit_case(id: &str, case: Option<&Case>) -> v1::AuditCase {
    let number = case.and_then(|case| case.head().public_number());
    v1::AuditCase {
        case_id: id.to_owned(),
        number: number.map(|number| number.to_string()).unwrap_or_default(),
    }
}
