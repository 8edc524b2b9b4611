//! Searches for an input that breaks [`okno_fuzz::xml::check`].

#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| okno_fuzz::xml::check(input));
