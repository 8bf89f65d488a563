//! The libFuzzer target that runs `ringlog_fuzz::login`.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| ringlog_fuzz::login::run(bytes));
