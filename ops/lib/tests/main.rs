//! Integration tests of `okno-ops`. They form one binary, because each binary is linked separately.

mod packaging;
mod power;
