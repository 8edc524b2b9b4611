//! Signatures of officers, and their checks.
