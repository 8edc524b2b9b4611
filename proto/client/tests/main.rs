//! Integration tests of `okno-client`. They form one binary, because each binary is linked separately.

mod handshakes;
mod retries;
mod support;
