//! An office's machine beside three real nodes: with its line, without, and coming back.

mod custody;
mod documents;
mod fencing;
mod links;
mod offline;
