//! The program `okno-signer`.

fn main() {}
