//! Second machines, stolen ones, and those that come back late.
