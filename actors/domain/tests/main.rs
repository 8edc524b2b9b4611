//! Integration tests of `okno-domain`. They form one binary, because each binary is linked separately.

mod catalogue;
mod entities;
