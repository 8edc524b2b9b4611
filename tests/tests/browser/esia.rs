//! Signing in through ESIA.
