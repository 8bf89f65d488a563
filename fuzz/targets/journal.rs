//! The libFuzzer target that runs `ringlog_fuzz::journal`.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| ringlog_fuzz::journal::run(bytes));
