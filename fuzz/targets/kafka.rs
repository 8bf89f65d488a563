//! The libFuzzer target that runs `ringlog_fuzz::kafka`.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| ringlog_fuzz::kafka::run(bytes));
