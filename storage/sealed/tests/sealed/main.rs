//! Tests the sealed store against the engine contract and power cuts, and tests the identity file and
//! recovery code.

mod identity;
mod medium;
mod store;
