//! The libFuzzer target that runs `ringlog_fuzz::bucket`.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| ringlog_fuzz::bucket::run(bytes));
