//! The encrypted store of an office's machine, and how its key is kept.
