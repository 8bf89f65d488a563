//! The `ringlog-bench` binary. Its code is in `lib.rs`.

fn main() -> std::process::ExitCode {
    ringlog_bench::main()
}
