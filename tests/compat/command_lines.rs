//! Command lines that people have in scripts still parse, print what is read there, and end with
//! the same exit codes.

use std::process::Output;
use std::time::{Duration, Instant};

use crate::process::flushed_level;
use crate::server::{Server, ringlog};

/// Records are on the disk after this long, also on a busy machine.
const ON_DISK: Duration = Duration::from_secs(10);

/// Standard input of each command.
const INPUT: &str = "a:1\nb:2\n";

/// Command, exit code, standard output; `*` stands for anything within a line. They run in order.
const TYPICAL: &[(&str, i32, &str)] = &[
    ("--version", 0, "ringlog *"),
    ("topic create t --partitions 2", 0, "created t, partitions: 2, id: *"),
    ("topic create t", 1, ""),
    (
        "produce t --partition 0",
        0,
        "records acked: 2, bytes: 6 (*), last offset: 1, level met: durable",
    ),
    (
        "produce t --partition 1 --key-separator : --compression zstd --acks written",
        0,
        "records acked: 2, bytes: 4 (*), last offset: 1, level met: *",
    ),
    ("topic list", 0, "topic  partitions  id\nt      2           *"),
    ("consume t", 0, "a:1\nb:2\n1\n2"),
    ("consume t --partition 0 --offset 1 --count 1", 0, "b:2"),
    ("consume nope", 1, ""),
    ("consume", 2, ""),
    ("offsets t", 0, "t-0: 2\nt-1: 2"),
    ("offsets t --time max --partition 1", 0, "t-1: 0 at *"),
    ("offsets t --time 9999999999999", 0, "t-0: none\nt-1: none"),
    ("topic alter t --config segment.ms=1h", 0, "*segment.ms*3600000*"),
    ("topic roll t", 0, "t-0: active segment begins at 2\nt-1: active segment begins at 2"),
    ("topic delete-records t --before end", 0, "t-0: starts at 2\nt-1: starts at 2"),
    ("verify {home}/a", 0, "*findings: 0"),
    ("cuts list {home}/a", 0, ""),
    ("dump {home}/a/nope", 1, ""),
    ("dump", 2, ""),
    ("explore {home}/nope", 2, ""),
    ("completions bash", 0, "*_ringlog*"),
    ("man", 0, "*ringlog*"),
    ("nope", 2, ""),
    ("topic delete t", 0, "deleted t"),
    ("topic delete t", 1, ""),
];

/// True if `text` matches `pattern`, in which each `*` stands for any text.
fn fits(text: &str, pattern: &str) -> bool {
    let mut parts = pattern.split('*');
    let Some(mut rest) = text.strip_prefix(parts.next().unwrap_or_default()) else { return false };
    let Some(last) = parts.next_back() else { return rest.is_empty() };
    for part in parts {
        let Some(at) = rest.find(part) else { return false };
        rest = &rest[at + part.len()..];
    }
    rest.ends_with(last)
}

fn fits_output(output: &Output, wanted: &str) -> bool {
    fits(String::from_utf8_lossy(&output.stdout).trim_end_matches('\n'), wanted)
}

#[test]
fn typical_command_lines_print_what_scripts_read() {
    let home = tempfile::tempdir().expect("a directory");
    let server = Server::over(home.path(), &[]);
    let input = home.path().join("input");
    std::fs::write(&input, INPUT).expect("written");
    for (line, code, wanted) in TYPICAL {
        let line = line.replace("{home}", home.path().to_str().expect("a plain path"));
        let wanted = &wanted.replace("met: durable", &format!("met: {}", flushed_level().name()));
        let run = || {
            let mut command = ringlog();
            command.args(line.split(' ')).env("RINGLOG_SERVER", server.address());
            command.stdin(std::fs::File::open(&input).expect("opens")).output().expect("runs")
        };
        let mut output = run();
        // Records that were acked as written can be read once they are on the disk.
        let began = Instant::now();
        while line == "consume t" && !fits_output(&output, wanted) && began.elapsed() < ON_DISK {
            output = run();
        }
        let errors = String::from_utf8_lossy(&output.stderr);
        let ended = output.status.code();
        assert_eq!(ended, Some(*code), "`ringlog {line}` ends with another exit code: {errors}");
        let printed = String::from_utf8_lossy(&output.stdout);
        assert!(
            fits_output(&output, wanted),
            "scripts that read the output of `ringlog {line}` break: it prints\n{printed}\
             instead of\n{wanted}"
        );
    }
    server.terminate();
}
