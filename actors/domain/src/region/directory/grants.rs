//! The directory's grants and its access mode.

use super::{Directory, Event, limit};
use crate::{
    entity::{Context, Refusal},
    grant::{GRANTS_MAX, Grant, Grantee},
    level,
    refusal::{GRANT_OWN, SERVICE_UNKNOWN, refuse},
    typed::with_known,
};
use std::sync::Arc;

impl Directory {
    /// Returns true if the strict defaults apply in a cluster at this feature level. Unlike
    /// [`Directory::is_strict`], it counts a new cluster whose directory has stored nothing yet.
    pub fn is_strict_at(&self, level: u32) -> bool {
        self.root.strict || (self.root.version == 0 && level::allows(level, level::ACCESS))
    }

    /// Returns all grants, ordered by kind and id.
    pub fn grants(&self) -> impl Iterator<Item = &Grant> {
        self.grants.iter().flat_map(|of_kind| of_kind.values()).map(Arc::as_ref)
    }

    /// Returns the grant that an administrator has stored for a certificate.
    pub fn grant(&self, kind: Grantee, id: &str) -> Option<&Grant> {
        self.grants[kind as usize].get(id).map(Arc::as_ref)
    }

    /// Returns the grant that limits a caller: its own, or the default of a portal or connector in strict mode.
    /// `None` means that only the rules for its kind of certificate apply.
    pub fn rights(&self, kind: &str, id: &str) -> Option<&Grant> {
        let kind = Grantee::parse(kind)?;
        let by_default = (self.root.strict && kind != Grantee::Admin).then(|| Grant::default_of(kind));
        self.grant(kind, id).or(by_default)
    }

    pub(super) fn put_grant(&self, grant: &Grant, context: &Context<'_>) -> Result<Vec<Event>, Refusal> {
        grant.check()?;
        if let Some(needed) = grant.explicit_level().filter(|needed| !level::allows(context.level, *needed)) {
            return Err(level::too_low(context.level, needed));
        }
        let by = &context.origin.principal;
        if by.kind == grant.kind.name() && by.id == grant.id {
            return Err(refuse(GRANT_OWN));
        }
        let existing = self.grant(grant.kind, &grant.id);
        // A code that the grant already lists stays valid after its office or service is gone.
        let (offices, services) = (existing.map(|old| &old.offices), existing.map(|old| &old.services));
        for office in grant.offices.iter().filter(|code| offices.is_none_or(|old| !old.contains(*code))) {
            self.known_office(office)?;
        }
        for service in grant.services.iter().filter(|code| services.is_none_or(|old| !old.contains(*code))) {
            if context.catalogue.service(service).is_none() {
                let known = context.catalogue.services().map(|service| service.code.as_str());
                return Err(with_known(refuse(SERVICE_UNKNOWN), "service", service, known));
            }
        }
        limit("grants", self.grants().count(), GRANTS_MAX, existing.is_some())?;
        Ok(self.unless_same(existing, grant, || Event::GrantPut(Arc::new(grant.clone()))))
    }

    /// Replaces a certificate's grant with an empty one, and retains its note.
    pub(super) fn revoke_grant(
        &self,
        kind: Grantee,
        id: &str,
        context: &Context<'_>,
    ) -> Result<Vec<Event>, Refusal> {
        let note = self.grant(kind, id).map(|grant| grant.note.clone()).unwrap_or_default();
        self.put_grant(&Grant { note, ..Grant::empty(kind, id) }, context)
    }

    pub(super) fn set_mode(&self, strict: bool, context: &Context<'_>) -> Vec<Event> {
        if self.is_strict_at(context.level) == strict { Vec::new() } else { vec![Event::ModeSet { strict }] }
    }

    /// Returns the event that stores a new cluster's strict mode, if `events` are the directory's first change.
    pub(super) fn first_mode(&self, events: &[Event], context: &Context<'_>) -> Option<Event> {
        let changes = |event: &Event| event.bumps_version() && !matches!(event, Event::ModeSet { .. });
        let unstored = !self.root.strict && self.is_strict_at(context.level);
        (unstored && events.iter().any(changes)).then_some(Event::StartedStrict)
    }

    pub(super) fn insert_grant(&mut self, grant: Arc<Grant>) {
        self.grants[grant.kind as usize].insert(grant.id.clone(), grant);
    }
}
