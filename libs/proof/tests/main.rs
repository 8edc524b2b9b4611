//! Tests of the tree, of exported histories and of deposits.

mod deposit;
mod history;
mod region;
mod tree;
