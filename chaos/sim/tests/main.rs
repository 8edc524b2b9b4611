//! Integration tests of `okno-sim`. They form one binary, because each binary is linked separately.

mod clients;
mod histories;
mod simulator;
