//! The program `okno-smev`.

fn main() {}
