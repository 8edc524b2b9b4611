//! Converts offices, windows and people between protobuf and domain types.

use crate::{
    failure::Failure,
    wire::{Converted, plain_name},
};
use okno_domain::{
    catalogue::agreement::Contract,
    refusal::{SERVICE_UNKNOWN, refuse},
};
use okno_domain::{
    directory::{Office, OfficeDetails, Person, Position, Role, Scanner, Window},
    typed,
};
use okno_infra::identity::Kind;
use okno_proto::v1;

fn missing(path: &str) -> Failure {
    Failure::field(path, "обязательное поле", "required")
}

pub fn office_from(office: Option<v1::Office>) -> Converted<Office> {
    let office = office.ok_or_else(|| missing("office"))?;
    Ok(Office {
        code: office.code,
        name: plain_name(office.name),
        address: plain_name(office.address),
        region: office.region,
        time_zone: office.time_zone,
        utc_offset_minutes: office.utc_offset_minutes,
        kiosks: office.kiosks,
        priority_categories: office.priority_categories.into_iter().map(plain_name).collect(),
        boards: office.boards.unwrap_or_default().ids,
        details: Box::new(office.details.map(details_from).unwrap_or_default()),
    })
}

pub fn office(office: &Office) -> v1::Office {
    v1::Office {
        code: office.code.clone(),
        name: office.name.clone(),
        address: office.address.clone(),
        region: office.region.clone(),
        time_zone: office.time_zone.clone(),
        utc_offset_minutes: office.utc_offset_minutes,
        kiosks: office.kiosks.clone(),
        priority_categories: office.priority_categories.clone(),
        boards: (!office.boards.is_empty()).then(|| v1::OfficeBoards { ids: office.boards.clone() }),
        successor: office.details.successor.clone(),
        details: (*office.details != OfficeDetails::default()).then(|| details(&office.details)),
    }
}

fn details_from(details: v1::OfficeDetails) -> OfficeDetails {
    let v1::OfficeDetails {
        legal_name,
        inn,
        kpp,
        ogrn,
        legal_address,
        founder,
        phone,
        email,
        coordinates,
        contract: _,
    } = details;
    OfficeDetails {
        legal_name,
        inn,
        kpp,
        ogrn,
        legal_address,
        founder,
        phone,
        email,
        coordinates,
        successor: String::new(),
        contract: None,
    }
    .normalised()
}

fn details(details: &OfficeDetails) -> v1::OfficeDetails {
    let OfficeDetails {
        legal_name,
        inn,
        kpp,
        ogrn,
        legal_address,
        founder,
        phone,
        email,
        coordinates,
        successor: _,
        contract,
    } = details.clone();
    let contract = contract.map(|one| v1::Contract {
        number: one.number,
        first_day: crate::wire::date_text(one.from),
        last_day: crate::wire::date_text(one.until),
        services: one.services.join(", "),
    });
    v1::OfficeDetails {
        legal_name,
        inn,
        kpp,
        ogrn,
        legal_address,
        founder,
        phone,
        email,
        coordinates,
        contract,
    }
}

/// Converts an office's contract. An empty one is none.
pub fn contract_from(
    contract: v1::Contract,
    catalogue: &okno_domain::catalogue::Catalogue,
) -> Converted<Option<Contract>> {
    let known = || catalogue.services().map(|service| service.code.as_str());
    let service = |code: &str| {
        let unknown =
            || Failure::Refused(typed::with_known(refuse(SERVICE_UNKNOWN), "service", code, known()));
        typed::resolve(code, known()).map(str::to_owned).ok_or_else(unknown)
    };
    let contract = Contract {
        number: contract.number.trim().to_owned(),
        from: crate::wire::date_opt("office.details.contract.first_day", &contract.first_day)?,
        until: crate::wire::date_opt("office.details.contract.last_day", &contract.last_day)?,
        services: contract
            .services
            .split([',', ' '])
            .filter(|code| !code.is_empty())
            .map(service)
            .collect::<Converted<_>>()?,
    };
    Ok(Some(contract).filter(|contract| !contract.number.is_empty()))
}

pub fn window_from(window: Option<v1::Window>) -> Converted<Window> {
    let window = window.ok_or_else(|| missing("window"))?;
    Ok(Window {
        office: window.office,
        number: window.number,
        // Latin letters that look like Cyrillic ones are replaced with them.
        ticket_groups: window.ticket_groups.iter().map(|letter| typed::ticket(letter)).collect(),
        workstation: window.workstation,
        scanner: window
            .scanner
            .and_then(|one| Scanner::typed(&one.address, &one.fingerprint, one.dpi, one.grey)),
    })
}

/// Converts a window. Scanners have no passwords, so only staff learn their addresses.
pub fn window(window: &Window, caller: Kind) -> v1::Window {
    let is_staff = matches!(caller, Kind::Operator | Kind::Workstation | Kind::Admin | Kind::Auditor);
    v1::Window {
        office: window.office.clone(),
        number: window.number.clone(),
        ticket_groups: window.ticket_groups.clone(),
        workstation: window.workstation.clone(),
        scanner: window.scanner.as_ref().filter(|_| is_staff).map(scanner),
    }
}

pub fn scanner(scanner: &Scanner) -> v1::WindowScanner {
    let Scanner { address, fingerprint, dpi, grey } = scanner.clone();
    v1::WindowScanner { address, fingerprint, dpi, grey }
}

pub fn person_from(person: Option<v1::OfficePerson>) -> Converted<Person> {
    let person = person.ok_or_else(|| missing("person"))?;
    let role = Role::parse(&person.role).ok_or_else(|| {
        let roles = Role::ALL.map(Role::name).join(", ");
        Failure::field(
            "person.role",
            &format!("ожидается одна из ролей: {roles}"),
            &format!("expected one of {roles}"),
        )
    })?;
    let v1::StaffPosition { post, authority, department } = person.position.unwrap_or_default();
    let position = Position {
        post: typed::line(&post),
        authority: typed::code(&authority),
        department: plain_name(department),
    };
    Ok(Person {
        id: person.person_id,
        name: plain_name(person.name),
        role,
        offices: person.offices,
        position,
    })
}

pub fn person(person: &Person) -> v1::OfficePerson {
    let Position { post, authority, department } = person.position.clone();
    v1::OfficePerson {
        person_id: person.id.clone(),
        name: person.name.clone(),
        role: person.role.name().to_owned(),
        offices: person.offices.clone(),
        position: (person.position != Position::default()).then_some(v1::StaffPosition {
            post,
            authority,
            department,
        }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn control_characters_are_removed_from_names() {
        for (typed, stored) in [
            ("Образцова\r\nАнна\t", "Образцова Анна"),
            ("Образ\u{7}цова \u{1b}\u{9b} \u{202e}Анна\0", "Образцова Анна"),
            ("МФЦ\u{a0}№\u{a0}1 (корпус A)", "МФЦ\u{a0}№\u{a0}1 (корпус A)"),
        ] {
            let person =
                v1::OfficePerson { name: typed.into(), role: "officer".into(), ..Default::default() };
            assert_eq!(person_from(Some(person)).ok().map(|person| person.name).as_deref(), Some(stored));
            let office = v1::Office { name: typed.into(), address: typed.into(), ..Default::default() };
            let office = office_from(Some(office)).ok().map(|office| [office.name, office.address]);
            assert_eq!(office, Some([stored, stored].map(String::from)));
        }
    }
}
