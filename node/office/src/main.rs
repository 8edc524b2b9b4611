//! `okno-office`.

fn main() {}
