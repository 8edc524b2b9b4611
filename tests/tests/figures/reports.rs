//! Reports agree with the journal.
