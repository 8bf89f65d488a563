//! The libFuzzer target that runs `ringlog_fuzz::produce_stream`.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| ringlog_fuzz::produce_stream::run(bytes));
