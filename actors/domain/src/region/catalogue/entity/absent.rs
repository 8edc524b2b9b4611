//! Catalogues that lack a kind of records. The histories try every command under them.

use super::Catalogue;

/// A kind of the catalogue's records.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Records {
    /// The data kinds that modules provide.
    Modules,
    Calendars,
    Services,
}

impl Catalogue {
    /// Returns a copy that lacks some records, for the check that no rule takes their absence for a "no".
    #[must_use]
    pub fn without(&self, records: Records) -> Self {
        let mut copy = self.clone();
        match records {
            Records::Modules => copy.kinds.clear(),
            Records::Calendars => copy.calendars.clear(),
            Records::Services => copy.services.clear(),
        }
        copy
    }
}
