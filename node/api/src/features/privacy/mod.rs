//! Handlers of `okno.v1.PrivacyService`: retention terms, holds, erasure and people's requests (R-S4, R-S7).

mod acts;
mod erase;
mod export;
mod find;
mod purge;
mod records;
mod requests;
mod terms;

pub(crate) use records::describe_restriction;

use crate::{
    call::Call,
    failure::{Failure, Result},
    middleware::CallContext,
    rpc::Routes,
};
use okno_domain::{directory::Role, entity::RefusalClass, level, privacy, refusal::ACCESS_DENIED};
use okno_infra::identity::Kind;

use okno_runtime::personal::Personal;
use okno_storage::error::StorageError;
use std::time::Instant;

/// The default and maximum page size of the lists of holds and requests.
const PAGE: (u32, u32) = (50, 200);

/// Registers the handlers of `okno.v1.PrivacyService`.
pub fn routes(routes: &mut Routes) {
    routes
        .online()
        .unary(terms::get_policy)
        .write(terms::put_settings)
        .unary(terms::preview)
        .write(terms::put)
        .write(records::put_hold)
        .unary(records::list_holds)
        .unary(erase::preview)
        .write(erase::erase)
        .unary(acts::list)
        .unary(find::find)
        .write(requests::register)
        .write(requests::extend)
        .write(requests::close)
        .unary(requests::list)
        .unary(requests::get)
        .unary(export::get)
        .with(purge::Purges::default())
        .unary(purge::purge_node);
}

/// Who may make a call, besides those who are responsible for personal data.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Also {
    Nobody,
    Auditors,
}

impl Call {
    /// Checks the caller's role and the feature level.
    async fn enter_privacy(&self, also: Also) -> Result<()> {
        let (caller, world) = (self.caller(), self.query.world());
        let role =
            world.directory.person(&caller.id).filter(|_| caller.kind == Kind::Operator).map(|one| one.role);
        let audits = also == Also::Auditors && (caller.kind == Kind::Auditor || role == Some(Role::Auditor));
        if !audits && !privacy::is_responsible(caller.kind.name(), &caller.id, &world.directory) {
            return Err(Failure::refused(
                RefusalClass::PermissionDenied,
                ACCESS_DENIED.code,
                "Сроками хранения, уничтожением и обращениями о данных занимается специалист по безопасности",
                "only security officers manage retention, erasure and people's requests",
            ));
        }
        self.context.audit.access_granted();
        self.require_level(level::LIFE_CYCLE).await
    }
}

/// Returns the time at which a scan stops, so that the answer still reaches the caller.
fn scan_deadline(context: &CallContext) -> Instant {
    let now = Instant::now();
    now + context.deadline.saturating_duration_since(now) / 2
}

impl Call {
    /// Runs a query about personal data, whose scans end in time for the call's deadline.
    fn personal<T>(&self, query: impl FnOnce(Personal<'_>) -> Result<T, StorageError>) -> Result<T> {
        let until = scan_deadline(&self.context);
        self.blocking_read(|| {
            query(Personal {
                snapshot: &self.query.snapshot()?,
                world: &self.query.world(),
                level: self.platform.level(),
                in_time: &|| Instant::now() < until,
            })
        })
    }
}
