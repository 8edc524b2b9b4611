//! Determines which cases and channel messages a caller may read, based on the person's role and offices
//! (R-S1). These checks run after the method's access rule has passed.

use super::grants::not_granted;
use crate::failure::Failure;
use okno_domain::{
    directory::{Directory, Role},
    entity::RefusalClass,
    grant::Action,
};
use okno_infra::identity::Kind;

/// A category of channel messages with restricted access. These messages have no owning office, because a
/// channel serves the whole region.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MessageCategory {
    /// Dead letters, which may concern cases of any office. They are visible to those who may redrive or
    /// discard them.
    Dead,
    /// Parked inbound messages, whose case is not known yet. They are visible to those who may assign them to
    /// a case.
    Parked,
}

impl MessageCategory {
    /// Checks that the caller may read messages of this category. Only those who handle them and auditors
    /// may, whatever certificate others have.
    pub fn check(self, kind: Kind, id: &str, directory: &Directory) -> Result<(), Failure> {
        let allowed = match kind {
            Kind::Admin | Kind::Auditor => true,
            Kind::Operator => match (self, directory.person(id).ok_or_else(person_unknown)?.role) {
                (_, Role::Administrator | Role::Auditor) => true,
                (Self::Parked, Role::Officer | Role::Head) => {
                    directory.person(id).is_some_and(|person| !person.offices.is_empty())
                }
                _ => false,
            },
            _ => false,
        };
        if allowed {
            return Ok(());
        }
        Err(Failure::refused(
            RefusalClass::PermissionDenied,
            "ACCESS_DENIED",
            "Сообщения канала видят те, кто ими распоряжается",
            "letters of a channel are read by those who deal with them",
        ))
    }
}

fn person_unknown() -> Failure {
    Failure::refused(
        RefusalClass::PermissionDenied,
        "PERSON_UNKNOWN",
        "Такого сотрудника нет в справочнике",
        "the directory knows no such person",
    )
}

/// The offices whose cases a caller may read.
#[derive(Debug, PartialEq, Eq)]
pub enum Scope {
    All,
    Offices(Vec<String>),
}

impl Scope {
    /// Returns the caller's scope. Officers and heads may read the cases of their own offices, auditors and
    /// directors all cases, and other roles none. Connector, portal, auditor and admin certificates
    /// may read all cases unless a grant limits them. A limited portal or connector has no office as a whole: it
    /// reaches single cases ([`super::grants`]). Other kinds are refused.
    pub fn of(kind: Kind, id: &str, directory: &Directory) -> Result<Self, Failure> {
        match kind {
            Kind::Operator => {
                let person = directory.person(id).ok_or_else(person_unknown)?;
                match person.role {
                    Role::Officer | Role::Head => Ok(Self::Offices(person.offices.clone())),
                    Role::Auditor | Role::Director => Ok(Self::All),
                    Role::Courier | Role::CallOperator | Role::Authority => Err(Failure::refused(
                        RefusalClass::PermissionDenied,
                        "ACCESS_DENIED",
                        "Сотруднику с вашей ролью дела не показываются",
                        "a person with this role does not read cases",
                    )),
                    Role::Administrator => Err(Failure::refused(
                        RefusalClass::PermissionDenied,
                        "ACCESS_DENIED",
                        "Администратору дела не показываются",
                        "an administrator does not read cases",
                    )),
                    Role::Security => Err(Failure::refused(
                        RefusalClass::PermissionDenied,
                        "ACCESS_DENIED",
                        "Специалисту по безопасности дела не показываются",
                        "a security officer does not read cases",
                    )),
                    Role::Editor => Err(Failure::refused(
                        RefusalClass::PermissionDenied,
                        "ACCESS_DENIED",
                        "Методологу дела не показываются",
                        "a service editor does not read cases",
                    )),
                }
            }
            Kind::Connector | Kind::Portal | Kind::Auditor | Kind::Admin => {
                match directory.rights(kind.name(), id) {
                    Some(_) if kind != Kind::Admin => Ok(Self::Offices(Vec::new())),
                    Some(grant) if !grant.allows(Action::ReadCases) => Err(not_granted()),
                    Some(_) | None => Ok(Self::All),
                }
            }
            Kind::Peer
            | Kind::Workstation
            | Kind::Kiosk
            | Kind::Board
            | Kind::Web
            | Kind::Telephone
            | Kind::Partner
            | Kind::Office => Err(Failure::refused(
                RefusalClass::PermissionDenied,
                "ACCESS_DENIED",
                "Доступ к делам не предоставлен",
                "cases are not read by this kind of caller",
            )),
        }
    }

    /// Narrows a person's scope to the office through whose server they call, if they do.
    pub fn through(self, office: Option<&str>) -> Self {
        match office {
            Some(office) => {
                Self::Offices(self.covers(office).then(|| office.to_owned()).into_iter().collect())
            }
            None => self,
        }
    }

    pub fn is_all(&self) -> bool {
        *self == Self::All
    }

    pub fn covers(&self, office: &str) -> bool {
        match self {
            Self::All => true,
            Self::Offices(offices) => offices.iter().any(|own| own == office),
        }
    }

    /// Returns true if one of these offices owns the case, holds its paper or is about to receive it.
    pub fn covers_case(&self, case: &okno_domain::case::Case) -> bool {
        case.reading_offices().any(|office| self.covers(office))
    }

    pub fn check(&self, office: &str) -> Result<(), Failure> {
        if self.covers(office) {
            return Ok(());
        }
        Err(Failure::refused(
            RefusalClass::PermissionDenied,
            "OFFICE_FOREIGN",
            "Дело другого офиса",
            "the case is another office's",
        ))
    }
}
