//! The libFuzzer target that runs `ringlog_fuzz::sasl`.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| ringlog_fuzz::sasl::run(bytes));
