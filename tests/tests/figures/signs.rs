//! Signs of trouble.
