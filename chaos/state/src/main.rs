//! The program `okno-state`.

fn main() {}
