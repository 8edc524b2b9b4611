//! Scans and printed forms of an office that is alone.
