//! The libFuzzer target that runs `ringlog_fuzz::json_input`.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| ringlog_fuzz::json_input::run(bytes));
