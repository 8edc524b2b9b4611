//! Integration tests of `okno-ctl`. They form one binary, because each binary is linked separately.

mod man_pages;
mod oknoctl;
