//! Integration tests of `okno-templates`. They form one binary, because each binary is linked separately.

mod payment;
mod templates;
