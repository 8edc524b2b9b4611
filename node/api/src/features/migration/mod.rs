//! Handlers of `okno.v1.MigrationService`, which imports and exports open work.
//!
//! Every row is first decided on this node's copy of the entity. A check therefore applies the same rules as the
//! import, and a row that is already there causes no commit.

mod bookings;
pub(crate) mod cases;
pub(crate) mod convert;
mod take_back;

use crate::{
    backend::Backend,
    failure::Failure,
    features::directory::convert::{office_from, person_from},
    middleware::CallContext,
    node_backend::NodeBackend,
    preview::{as_caller, preview},
    rpc::Routes,
};
use okno_domain::{
    access,
    directory::{self, Directory},
    entity::{EntityRef, Kind},
    level,
};
use okno_proto::v1::{self, ImportEffect, check_import_row_request::Row};
use std::sync::Arc;

pub fn routes(routes: &mut Routes) {
    routes.online().unary(check_row).write(cases::import).write(bookings::import).unary(cases::export);
    routes.online().write(take_back::take_back);
}

fn outcome(effect: ImportEffect) -> v1::ImportOutcome {
    v1::ImportOutcome { effect: effect.into(), ..Default::default() }
}

fn row_missing() -> Failure {
    Failure::field("row", "ожидается строка таблицы", "expected a row")
}

fn directory_ref() -> EntityRef {
    EntityRef { kind: Kind::Directory, id: directory::ENTITY_ID.to_owned() }
}

/// Catches up with the cluster, and refuses everybody but administrators before anything is read.
async fn admit(
    backend: &Backend,
    context: &CallContext,
    read: Option<&v1::ReadOptions>,
) -> Result<(), Failure> {
    backend.read_barrier(context, read).await?;
    as_caller(backend, context, &directory_ref(), access::administrator)?;
    backend.require_level(context, level::SERVICES).await
}

async fn check_row(
    backend: Arc<NodeBackend>,
    context: CallContext,
    message: v1::CheckImportRowRequest,
) -> Result<v1::CheckImportRowResponse, Failure> {
    admit(&backend, &context, message.read.as_ref()).await?;
    let meta = backend.read_meta();
    let outcome = match message.row.ok_or_else(row_missing)? {
        Row::Office(office) => {
            check_entry(&backend, &context, directory::Command::PutOffice(office_from(Some(office))?))?
        }
        Row::Person(person) => {
            check_entry(&backend, &context, directory::Command::PutPerson(person_from(Some(person))?))?
        }
        Row::OpenCase(row) => cases::check(&backend, &context, &convert::old_case_from(row)?).await?.1,
        Row::Booking(row) => bookings::check(&backend, &context, &row).await?,
    };
    Ok(v1::CheckImportRowResponse { meta, outcome: Some(outcome) })
}

fn check_entry(
    backend: &Backend,
    context: &CallContext,
    command: directory::Command,
) -> Result<v1::ImportOutcome, Failure> {
    let present = backend.query.world().directory.clone();
    let command = present.normalised(command, backend.wall_ms()).map_err(Failure::Refused)?;
    preview::<Directory>(backend, context, (&directory_ref(), present.as_ref()), &command)?;
    let is_same = match &command {
        directory::Command::PutOffice(office) => present.office(&office.code).map(|known| known == office),
        directory::Command::PutPerson(person) => present.person(&person.id).map(|known| known == person),
        _ => None,
    };
    Ok(outcome(match is_same {
        None => ImportEffect::Created,
        Some(false) => ImportEffect::Changed,
        Some(true) => ImportEffect::Unchanged,
    }))
}
