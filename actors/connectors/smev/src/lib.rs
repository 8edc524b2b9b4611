//! The connector to SMEV 3.
