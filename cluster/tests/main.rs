//! Integration tests of `okno-cluster`. They form one binary, because each binary is linked separately.

mod changes;
mod clock;
mod faults;
mod members;
mod random;
mod scripts;
mod support;
mod three_nodes;
mod world;
