//! The registry of gRPC methods. A method of the contract that is not declared here does not compile in `okno-api`, and
//! `scripts/api-reference.py` reads the callers from here.
//!
//! A declaration has the fields of [`Method`] in their order, without defaults. `[*]` means any role or action.

use crate::{
    directory::Role,
    grant::{Action, Grant, Grantee},
};
use std::{collections::HashMap, sync::LazyLock};

/// The certificate kinds that may make a call, as named in [`Principal::kind`](crate::entity::Principal).
pub type Callers = &'static [&'static str];

/// Who may call a method, and how its calls are treated.
#[derive(Debug, PartialEq, Eq)]
pub struct Method {
    /// The HTTP/2 path, such as `/okno.v1.CaseService/GetCase`.
    pub path: &'static str,
    /// What a call does, in Russian and English, for readers of the audit trail.
    pub description: (&'static str, &'static str),
    pub audit: AuditClass,
    pub discloses: Disclosure,
    pub routing: Routing,
    flags: &'static [Flag],
    pub callers: Callers,
    /// Those of the [`LIMITED_ROLES`] that may call it (R-S1). The method still makes its own checks.
    pub roles: &'static [Role],
    /// The grant of a portal or connector needs one of these actions.
    pub outside: &'static [Action],
    /// The grant of an `admin` certificate needs one of these actions. Logs, the journal, reports and tickets name
    /// people, so they need `ReadCases`.
    pub admin: &'static [Action],
}

/// The roles that share the certificate kind `operator` with the offices' staff, but call only the methods that name them.
const LIMITED_ROLES: &[Role] = &[Role::Director, Role::Courier, Role::CallOperator, Role::Authority];

/// How successful calls are recorded in the audit trail (R-S3). Denials are recorded for all methods.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AuditClass {
    /// Queue traffic, autosaves and the programs' own traffic are too frequent, and the journal has their changes.
    Never,
    /// A call is recorded as a read if its handler names personal data.
    Reads,
    /// A call is recorded as a read if it hands messages about cases to a connector.
    Deliveries,
    /// Every call is recorded as a read.
    Inquiry,
    SignIn,
    SignOut,
    Changed,
    Exported,
    RightsChanged,
    SettingsChanged,
}

/// The personal data in a response.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Disclosure {
    Nothing,
    /// Data that belongs to no case, such as a draft or an employee's certificate.
    Caseless,
    /// Cases as rows of a list.
    Rows,
    /// The details of a case's people. The reports of affected people and of unusual activity count the case as opened.
    Person,
}

/// When an office server answers a call itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Routing {
    /// It never does.
    Online,
    /// It does while its link is down.
    Offline,
    /// It also does while its replica is fresh, because the catalogue and the directory are most of a page's bytes (R-R9).
    Replica,
    /// It also does for a file that it has yet to upload.
    PendingFile,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Flag {
    /// The response is a stream, so the server sets no deadline.
    Stream,
    /// Both directions are streams, so a request cannot be buffered and sent again.
    Duplex,
    /// A node serves it even in quarantine or before it has joined, so that an operator can find out why.
    Always,
    /// A command, a lease or a report's own rule guards the personal data, so the handler names no read.
    OwnCheck,
    /// The request names files that the cluster must already have.
    NeedsFiles,
    /// A session may call it while its account still needs a new password or a second factor.
    BeforeSetup,
    /// It requests a person's data from an authority.
    AsksAuthority,
    /// Shipped alert rules or dashboards select its metrics.
    Monitored,
}

macro_rules! methods {
    (@list $Type:ident $all:expr, [*]) => { $all };
    (@list $Type:ident $all:expr, [$($one:ident)*]) => { &[$(super::$Type::$one),*] };
    (@name $name:ident $($constant:ident)?) => { stringify!($name) };
    ($($service:literal { $(
        $name:ident $(= $wire:ident)? $ru:literal $en:literal $audit:ident $discloses:ident $routing:ident [$($flag:ident)*]
        callers[$($caller:ident)+] roles $roles:tt outside $outside:tt admin $admin:tt;
    )+ })+) => {
        #[allow(non_upper_case_globals, reason = "a search for a method's name finds its declaration")]
        impl super::Method {
            $($(pub const $name: &'static Self = &Self {
                path: concat!("/", $service, "/", methods!(@name $($wire)? $name)),
                description: ($ru, $en),
                audit: super::AuditClass::$audit,
                discloses: super::Disclosure::$discloses,
                routing: super::Routing::$routing,
                flags: &[$(super::Flag::$flag),*],
                callers: &[$(stringify!($caller)),+],
                roles: methods!(@list Role super::LIMITED_ROLES, $roles),
                outside: methods!(@list Action super::Action::ALL, $outside),
                admin: methods!(@list Action super::Action::ALL, $admin),
            };)+)+
        }

        pub(super) const ALL: &[&super::Method] = &[$($(super::Method::$name,)+)+];
    };
}

mod administration;
mod cases;
mod documents;
mod integration;
mod operations;
mod queues;

impl Method {
    pub fn all() -> impl Iterator<Item = &'static Self> {
        [administration::ALL, cases::ALL, documents::ALL, integration::ALL, operations::ALL, queues::ALL]
            .into_iter()
            .flatten()
            .copied()
    }

    pub fn find(path: &str) -> Option<&'static Self> {
        static BY_PATH: LazyLock<HashMap<&str, &Method>> =
            LazyLock::new(|| Method::all().map(|method| (method.path, method)).collect());
        BY_PATH.get(path).copied()
    }

    pub fn has(&self, flag: Flag) -> bool {
        self.flags.contains(&flag)
    }

    pub fn admits(&self, role: Role) -> bool {
        match role {
            Role::Director | Role::Courier | Role::CallOperator | Role::Authority => {
                self.roles.contains(&role)
            }
            Role::Officer
            | Role::Head
            | Role::Administrator
            | Role::Auditor
            | Role::Editor
            | Role::Security => true,
        }
    }
}

impl Flag {
    /// Returns true if the method with this path exists and has the flag.
    pub fn is_on(self, path: &str) -> bool {
        Method::find(path).is_some_and(|method| method.has(self))
    }
}

impl Routing {
    /// Returns the routing of the method with this path. Only the cluster can know a newer method.
    pub fn of(path: &str) -> Self {
        Method::find(path).map_or(Self::Online, |method| method.routing)
    }
}

impl Grant {
    /// Returns true if the holder may call the method. An empty grant allows no method.
    pub fn may_call(&self, method: &Method) -> bool {
        let any_of = if self.kind == Grantee::Admin { method.admin } else { method.outside };
        any_of.iter().any(|action| self.allows(*action))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_parts_of_a_declaration_agree() {
        for method in Method::all() {
            let (path, serves) = (method.path, |kind| method.callers.contains(&kind));
            assert!(method.roles.is_empty() || serves("operator"), "{path}");
            assert_eq!(!method.outside.is_empty(), serves("portal") || serves("connector"), "{path}");
            assert_eq!(!method.admin.is_empty(), serves("admin"), "{path}");
            assert!(method.discloses == Disclosure::Nothing || method.audit != AuditClass::Never, "{path}");
            if method.discloses != Disclosure::Nothing && serves("admin") {
                assert_eq!(method.admin[0], Action::ReadCases, "{path}");
            }
        }
    }

    #[test]
    fn a_limited_role_calls_only_the_methods_that_name_it() {
        for &role in LIMITED_ROLES {
            assert!(Method::GetSession.admits(role) && !Method::AdvanceCase.admits(role));
            assert_eq!(Method::GetCase.admits(role), role == Role::Director);
        }
    }

    #[test]
    fn methods_are_recorded_by_what_they_do() {
        for (method, expected) in [
            (Method::GetCase, AuditClass::Reads),
            (Method::AdvanceCase, AuditClass::Changed),
            (Method::CheckOffCase, AuditClass::Changed),
            (Method::EndComplaint, AuditClass::Changed),
            (Method::PutPerson, AuditClass::RightsChanged),
            (Method::PutAccount, AuditClass::RightsChanged),
            (Method::RaiseLevel, AuditClass::SettingsChanged),
            (Method::CreateBackup, AuditClass::Exported),
            (Method::ListBookings, AuditClass::Reads),
            (Method::CallNext, AuditClass::Never),
            (Method::PutDraft, AuditClass::Never),
        ] {
            assert_eq!(method.audit, expected, "{}", method.path);
        }
    }
}
