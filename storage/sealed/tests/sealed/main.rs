//! The sealed store against the contract of engines and against power cuts; the machine's file and its recovery code.

mod machine;
mod medium;
mod store;
