//! The libFuzzer target that runs `ringlog_fuzz::state_store`.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| ringlog_fuzz::state_store::run(bytes));
