//! The rows with fixed loads, which `quick` adds for `--verbose`, `--json` and `--rows`.

/// The rows of a server, each with the names of its minimal loops.
pub fn bounds() -> Vec<(String, Vec<String>)> {
    let of = |(name, _): &(&str, &str)| {
        let loops = match name.split_once(' ') {
            Some(("produce", what)) => vec![format!("min {what}")],
            Some((_, what)) => {
                let heat = what.split(' ').next().unwrap_or_default();
                ["send", "sendfile"].map(|via| format!("min {heat} {via}")).to_vec()
            }
            None => Vec::new(),
        };
        (name.to_string(), loops)
    };
    ROWS.iter().filter(|(_, words)| !words.starts_with("ceiling")).map(of).collect()
}

/// A row: its name, and its workload as on the command line. The size in a name is that of a batch.
/// Batches of 1 KiB, 4 KiB and 64 KiB hold one, three and 63 records. `LOG` is the size of a log.
#[rustfmt::skip]
pub const ROWS: [(&str, &str); 33] = [
    ("raw append 64K", "ceiling --of append --record 1024 --batch 63"),
    ("raw direct 64K", "ceiling --of append-direct --record 1024 --batch 63"),
    ("fdatasync grow 4K", "ceiling --of fdatasync --record 1024 --batch 3"),
    ("fdatasync pre 4K", "ceiling --of prewritten --record 1024 --batch 3"),
    ("dsync pre 4K qd1",
        "ceiling --of dsync --record 1024 --batch 3 --connections 1 --window 1"),
    ("dsync pre 4K qd4",
        "ceiling --of dsync --record 1024 --batch 3 --connections 1 --window 4"),
    ("fdatasync grow 64K", "ceiling --of fdatasync --record 1024 --batch 63"),
    ("fdatasync pre 64K", "ceiling --of prewritten --record 1024 --batch 63"),
    ("dsync pre 64K qd1",
        "ceiling --of dsync --record 1024 --batch 63 --connections 1 --window 1"),
    ("dsync pre 64K qd4",
        "ceiling --of dsync --record 1024 --batch 63 --connections 1 --window 4"),
    ("loopback 64K", "ceiling --of loopback --record 1024 --batch 63"),
    ("min os 64K", "ceiling --of serve --record 1024 --batch 63 --connections 1 --window 16"),
    ("produce os 64K",
        "produce --record 1024 --batch 63 --connections 1 --window 16 --flags=--flush=os"),
    ("min each 1K",
        "ceiling --of serve-each --record 951 --batch 1 --connections 16 --window 1"),
    ("produce each 1K",
        "produce --record 951 --batch 1 --connections 16 --window 1 --flags=--flush=each"),
    ("min group 1K",
        "ceiling --of serve-durable --record 951 --batch 1 --connections 16 --window 1"),
    ("produce group 1K",
        "produce --record 951 --batch 1 --connections 16 --window 1 --flags=--flush=group"),
    ("min each 4K",
        "ceiling --of serve-each --record 1024 --batch 3 --connections 16 --window 1"),
    ("produce each 4K",
        "produce --record 1024 --batch 3 --connections 16 --window 1 --flags=--flush=each"),
    ("min group 4K",
        "ceiling --of serve-durable --record 1024 --batch 3 --connections 16 --window 1"),
    ("produce group 4K",
        "produce --record 1024 --batch 3 --connections 16 --window 1 --flags=--flush=group"),
    ("min group 64K",
        "ceiling --of serve-durable --record 1024 --batch 63 --connections 16 --window 1"),
    ("produce group 64K",
        "produce --record 1024 --batch 63 --connections 16 --window 1 --flags=--flush=group"),
    ("min hot send", "ceiling --of send --connections 1 --log LOG"),
    ("min hot sendfile", "ceiling --of sendfile --connections 1 --log LOG"),
    ("fetch hot send", "fetch --timed --connections 1 --log LOG --flags=--fetch-path=send"),
    ("fetch hot sendfile",
        "fetch --timed --connections 1 --log LOG --flags=--fetch-path=sendfile"),
    ("fetch hot", "fetch --timed --connections 1 --log LOG"),
    ("min cold send", "ceiling --of send --connections 1 --log LOG --cold"),
    ("min cold sendfile", "ceiling --of sendfile --connections 1 --log LOG --cold"),
    ("fetch cold send",
        "fetch --timed --connections 1 --log LOG --cold --flags=--fetch-path=send"),
    ("fetch cold sendfile",
        "fetch --timed --connections 1 --log LOG --cold --flags=--fetch-path=sendfile"),
    ("fetch cold", "fetch --timed --connections 1 --log LOG --cold"),
];
