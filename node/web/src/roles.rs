//! The sets of roles that routes admit. The cluster enforces roles too, so a route only refuses sooner.

pub use okno_text::Role;

pub type Roles = &'static [Role];

pub const STAFF: Roles = &Role::ALL;
/// Visitors and devices, who do not sign in.
pub const ANYONE: Roles = &[];
pub const CLERKS: Roles = &[Role::Officer, Role::Head];
pub const HEADS: Roles = &[Role::Head];
pub const CASE_READERS: Roles = &[Role::Officer, Role::Head, Role::Director];
pub const VERIFIERS: Roles = &[Role::Officer, Role::Head, Role::Auditor];
pub const MANAGERS: Roles = &[Role::Head, Role::Administrator];
pub const REPORT_READERS: Roles = &[Role::Head, Role::Director, Role::Administrator, Role::Auditor];
pub const ADMINS: Roles = &[Role::Administrator];
pub const EDITORS: Roles = &[Role::Administrator, Role::Editor];
pub const AUDITORS: Roles = &[Role::Security, Role::Auditor];
pub const SECURITY: Roles = &[Role::Security];
pub const COURIERS: Roles = &[Role::Courier];
pub const CALL_OPERATORS: Roles = &[Role::CallOperator];
pub const AUTHORITIES: Roles = &[Role::Authority];

/// Returns true if a role, as the API names it, is in the set.
pub fn is_among(name: &str, roles: Roles) -> bool {
    roles.iter().any(|role| role.name() == name)
}
