//! Cargo unifies the features of the selected packages only, so `-p` would compile many dependencies a second time.
//! `make check CRATE=…` also selects this package, whose manifest asks for every feature that the workspace uses. It has
//! no library and no tests, so nothing is built for it. A test in `tests/repo` compares the features.

fn main() {}
