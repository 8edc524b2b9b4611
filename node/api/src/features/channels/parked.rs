//! Limits officers and heads to the parked inbound messages that may concern their offices.
//!
//! A message that names an existing case belongs to that case's office. Any other has no office yet, and every
//! officer may route it, but only into a case of their own.

use crate::{
    access::scope::MessageCategory,
    call::Call,
    failure::{Failure, Result},
};
use okno_domain::{
    directory::Role,
    exchange::case_of,
    refusal::{OFFICE_FOREIGN, refuse},
};
use okno_infra::identity::Kind;
use std::collections::BTreeSet;

impl Call {
    /// Returns the caller's offices if the caller is an officer or a head. Other callers who deal with parked
    /// messages do so for the whole region.
    fn officers_offices(&self) -> Option<Vec<String>> {
        let (caller, world) = (self.caller(), self.query.world());
        let person = world.directory.person(&caller.id).filter(|_| caller.kind == Kind::Operator)?;
        matches!(person.role, Role::Officer | Role::Head).then(|| person.offices.clone())
    }

    /// Returns those of `cases` that exist and belong to an office in which the calling officer does not work.
    pub(super) fn foreign_cases<'a>(&self, cases: impl Iterator<Item = &'a str>) -> Result<BTreeSet<String>> {
        let mut foreign = BTreeSet::new();
        let Some(own) = self.officers_offices() else { return Ok(foreign) };
        self.blocking_read(|| {
            for id in cases.filter(|id| uuid::Uuid::try_parse(id).is_ok()) {
                if self.query.case(id)?.is_some_and(|case| !own.contains(&case.value.head().office)) {
                    foreign.insert(id.to_owned());
                }
            }
            Ok(foreign)
        })
    }

    /// Refuses an officer or head if the case belongs to another office. An unknown case passes, and the
    /// channel then leaves the message parked.
    pub(super) fn expect_case_within_reach(&self, case: &str) -> Result<()> {
        if self.foreign_cases(std::iter::once(case))?.is_empty() {
            return Ok(());
        }
        self.record_denial(OFFICE_FOREIGN.code);
        Err(Failure::Refused(refuse(OFFICE_FOREIGN)))
    }

    /// Waits for the read barrier, and checks that the caller may deal with this inbound message.
    pub(super) async fn expect_parked_within_reach(&self, channel: &str, number: u64) -> Result<()> {
        super::convert::channel_ref(channel)?;
        self.read_barrier(None).await?;
        self.expect_message_access(MessageCategory::Parked)?;
        match self.blocking_read(|| self.query.snapshot()?.channel_inbound(channel, number))? {
            Some(letter) => self.expect_case_within_reach(case_of(&letter.about)),
            None => Ok(()),
        }
    }
}
