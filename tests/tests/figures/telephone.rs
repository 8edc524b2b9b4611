//! The call centre.
