//! Searches for an input that breaks [`okno_fuzz::typed::check`].

#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| okno_fuzz::typed::check(input));
