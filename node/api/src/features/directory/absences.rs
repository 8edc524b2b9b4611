//! Handlers for the absences of staff.

use crate::{
    call::{NodeWrite, ReadCall},
    failure::Result,
    wire::{date, required},
};
use okno_domain::directory::{Absence, Command};
use okno_proto::v1;

pub async fn put(call: NodeWrite, message: v1::PutAbsenceRequest) -> Result<v1::PutAbsenceResponse> {
    required("person_id", &message.person_id)?;
    let absence = Absence {
        first_day: date("first_day", &message.first_day)?,
        last_day: date("last_day", &message.last_day)?,
        substitute: message.substitute,
    };
    let command = Command::PutAbsence { person: message.person_id, absence };
    let (meta, version) = call.directory_command(command).await?;
    Ok(v1::PutAbsenceResponse { meta, version })
}

pub async fn remove(call: NodeWrite, message: v1::RemoveAbsenceRequest) -> Result<v1::RemoveAbsenceResponse> {
    let first_day = date("first_day", &message.first_day)?;
    let command = Command::RemoveAbsence { person: message.person_id, first_day };
    let (meta, version) = call.directory_command(command).await?;
    Ok(v1::RemoveAbsenceResponse { meta, version })
}

pub async fn list(call: ReadCall, message: v1::ListAbsencesRequest) -> Result<v1::ListAbsencesResponse> {
    required("office", &message.office)?;
    let call = call.read_barrier(message.read.as_ref()).await?;
    let (meta, directory) = call.directory_with_meta();
    let office =
        directory.office_typed(&message.office).ok_or_else(|| super::unknown(&directory, &message.office))?;
    call.check_office(&office.code)?;
    let mut absences = Vec::new();
    for person in directory.people().filter(|person| person.works_on_cases_in(&office.code)) {
        let today = directory.today_of(person, call.platform.now_ms());
        let pending = directory.absences(&person.id).iter().filter(|absence| absence.last_day >= today);
        absences.extend(pending.map(|absence| v1::Absence {
            person_id: person.id.clone(),
            person_name: person.name.clone(),
            first_day: absence.first_day.to_string(),
            last_day: absence.last_day.to_string(),
            substitute: absence.substitute.clone(),
            substitute_name:
                directory.person(&absence.substitute).map(|one| one.name.clone()).unwrap_or_default(),
            current: absence.covers(today),
        }));
    }
    absences.sort_by(|one, other| one.first_day.cmp(&other.first_day));
    Ok(v1::ListAbsencesResponse { meta, absences })
}
