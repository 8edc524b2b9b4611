//! An emulator of SMEV 3, its providers and ESIA, for tests and trials (docs/client-developer/emulator.md).
//!
//! | module | does |
//! |---|---|
//! | [`xml`] | the SMEV transform and exclusive canonical XML |
//! | [`gost`] | keys of the trial authority, through OpenSSL's GOST engine |
//! | [`dsig`] | making and checking XML signatures |
//! | [`smev`] | the six operations, their queues, faults and lies |
//! | [`providers`] | what made-up authorities answer |
//! | [`ftp`] | the file store of SMEV |
//! | [`esia`] | signing in, in both generations |
//! | [`control`] | what it can be told to do, and what it shows |
//! | [`server`] | all of it behind one port |
//!
//! It shares no code with the connector or the signer: a mistake of theirs is not repeated here, and so it shows.
//! Everything is in memory and bounded.

pub mod control;
pub mod dsig;
pub mod esia;
pub mod ftp;
pub mod gost;
pub mod providers;
pub mod server;
pub mod smev;
pub mod xml;
