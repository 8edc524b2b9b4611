//! Applies a caller's grant and role to its calls. The rules are in the domain (`okno_domain::grant` and `Case::reach`).

use super::Rule;
use crate::{
    backend::Backend,
    call::Call,
    failure::{Failure, Result},
    lookup::case_unknown,
};
use okno_domain::{
    case::{Case, Reach},
    directory::Directory,
    grant::{Action, Grant, Grantee},
    method::Method,
    refusal::{ACCESS_DENIED, refuse},
};
use okno_infra::identity::{Caller, Kind};

/// Returns the refusal for something that the caller's grant does not allow.
pub fn not_granted() -> Failure {
    Failure::Refused(refuse(ACCESS_DENIED).with("expected", "a grant that allows this"))
}

/// Checks that the caller's grant, if one limits it, allows the method.
pub fn check_method(caller: &Caller, rule: &Rule, directory: &Directory) -> Result<()> {
    let rights = directory.rights(caller.kind.name(), &caller.id);
    if rights.is_none_or(|grant| grant.may_call(rule.spec)) { Ok(()) } else { Err(not_granted()) }
}

/// Returns the grant that limits the caller, if it is a portal or connector.
pub fn outside_rights<'a>(caller: &Caller, directory: &'a Directory) -> Option<&'a Grant> {
    directory.rights(caller.kind.name(), &caller.id).filter(|grant| grant.kind != Grantee::Admin)
}

pub(crate) fn is_outside(caller: &Caller) -> bool {
    matches!(caller.kind, Kind::Portal | Kind::Connector)
}

/// What a caller may see of a case.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Visibility {
    Hidden,
    /// The caller may learn only that the case is blocked.
    Blocked,
    Shown,
}

impl Backend {
    /// Returns how far a portal or connector reaches into the case, or `None` if no grant limits the caller.
    pub(crate) fn reach(&self, caller: &Caller, case: &Case) -> Option<Reach> {
        let world = self.query.world();
        let grant = outside_rights(caller, &world.directory)?;
        let serves = |channel: &str| self.query.channel_names(channel, &caller.id);
        Some(case.reach(grant, &caller.id, self.dated(&world), &serves))
    }

    /// Returns what the caller may see of the case with this id and of what belongs to it. `in_scope` decides if no
    /// grant limits the caller. A case that cannot be read is not shown to a portal or connector.
    pub(crate) fn visibility(&self, caller: &Caller, id: &str, in_scope: bool) -> Visibility {
        if !is_outside(caller) {
            return if in_scope { Visibility::Shown } else { Visibility::Hidden };
        }
        let case = self.query.case(id).map_err(|error| self.storage_failure(error)).ok().flatten();
        case.map_or(Visibility::Hidden, |case| self.visibility_of(caller, &case.value, in_scope))
    }

    /// Does the same for a case that has been read.
    pub(crate) fn visibility_of(&self, caller: &Caller, case: &Case, in_scope: bool) -> Visibility {
        match self.reach(caller, case).map_or(in_scope, |reach| reach >= Reach::Exchange) {
            false => Visibility::Hidden,
            true if is_outside(caller) && case.restrictions().is_blocked() => Visibility::Blocked,
            true => Visibility::Shown,
        }
    }

    /// Returns true if the caller may read only the progress of the case, which names no applicant.
    pub(crate) fn reads_only_progress(&self, caller: &Caller, case: &Case) -> bool {
        let world = self.query.world();
        let Some(grant) = outside_rights(caller, &world.directory) else { return false };
        match self.reach(caller, case) {
            Some(Reach::Progress) => true,
            Some(Reach::Exchange | Reach::Whole) => !grant.allows(Action::ReadCases),
            Some(Reach::None) | None => false,
        }
    }
}

impl Call {
    /// Checks that the caller may work with the case. A refusal is recorded as a denial. A portal or connector cannot
    /// tell a case beyond its reach from one that does not exist.
    pub fn check_case(&self, case: &Case) -> Result<()> {
        match self.reach(self.caller(), case) {
            None => {
                let scope = self.scope()?;
                let own = case.reading_offices().find(|office| scope.covers(office));
                self.check_scope(&scope, own.unwrap_or(&case.head().office))?;
            }
            Some(Reach::Exchange | Reach::Whole) => self.context.audit.access_granted(),
            Some(Reach::None | Reach::Progress) => {
                self.record_denial("CASE_UNKNOWN");
                return Err(case_unknown());
            }
        }
        // Staff read a blocked case to settle the dispute. Outside systems do not.
        if is_outside(self.caller()) {
            case.restrictions().expect_unblocked().map_err(Failure::Refused)?;
        }
        Ok(())
    }

    /// Checks that the grant of a portal or connector includes the office. Returns false if no grant limits the
    /// caller, so that the other rules decide.
    pub(crate) fn check_granted_office(&self, office: &str) -> Result<bool> {
        match outside_rights(self.caller(), &self.query.world().directory) {
            Some(grant) if !grant.covers_office(office) => {
                self.record_denial(ACCESS_DENIED.code);
                Err(not_granted())
            }
            rights => Ok(rights.is_some()),
        }
    }
}

/// Refuses a person whose role may not call the method. Other kinds of caller pass.
pub fn check_role(caller: &Caller, method: &Method, directory: &Directory) -> Result<()> {
    match directory.person(&caller.id) {
        Some(person) if caller.kind == Kind::Operator && !method.admits(person.role) => {
            Err(Failure::Refused(refuse(ACCESS_DENIED).with("role", person.role.name())))
        }
        Some(_) | None => Ok(()),
    }
}
