//! Handlers of `okno.v1.MigrationService`, which imports and exports open work.
//!
//! Every row is first decided on this node's copy of the entity. A check therefore applies the same rules as the
//! import, and a row that is already there causes no commit.

mod bookings;
pub(crate) mod cases;
pub(crate) mod convert;
mod take_back;

use crate::{
    call::{Call, NodeRead},
    failure::{Failure, Result},
    features::directory::convert::{office_from, person_from},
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

/// Refuses everybody but administrators before anything is read.
async fn admit(call: &Call) -> Result<()> {
    as_caller(call, &directory_ref(), access::administrator)?;
    call.require_level(level::SERVICES).await
}

async fn check_row(call: NodeRead, message: v1::CheckImportRowRequest) -> Result<v1::CheckImportRowResponse> {
    let call = call.read_barrier(message.read.as_ref()).await?;
    admit(&call).await?;
    let meta = call.read_meta();
    let outcome = match message.row.ok_or_else(row_missing)? {
        Row::Office(office) => check_entry(&call, directory::Command::PutOffice(office_from(Some(office))?))?,
        Row::Person(person) => check_entry(&call, directory::Command::PutPerson(person_from(Some(person))?))?,
        Row::OpenCase(row) => cases::check(&call, &convert::old_case_from(row)?).await?.1,
        Row::Booking(row) => bookings::check(&call, &row).await?,
    };
    Ok(v1::CheckImportRowResponse { meta, outcome: Some(outcome) })
}

fn check_entry(call: &Call, command: directory::Command) -> Result<v1::ImportOutcome> {
    let present = call.query.world().directory.clone();
    let command = present.normalised(command, call.wall_ms()).map_err(Failure::Refused)?;
    preview::<Directory>(call, (&directory_ref(), present.as_ref()), &command)?;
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
