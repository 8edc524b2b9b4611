//! Integration tests of `okno-reports`. They form one binary, because each binary is linked separately.

mod early_warnings;
mod reports;
