//! Integration tests of `okno-connectors`. They form one binary, because each binary is linked separately.

mod https;
mod notify;
