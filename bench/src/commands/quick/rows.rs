//! The rows with fixed loads, which `quick` adds for `--verbose`, `--json` and `--rows`.

/// A row: its name, and its workload as on the command line. The size in a name is that of a batch.
/// Batches of 1 KiB, 4 KiB and 64 KiB hold one, three and 63 records. `LOG` is the size of a log.
pub struct FixedRow {
    pub name: &'static str,
    pub words: &'static str,
}

impl FixedRow {
    /// True if the row measures a server, false for a ceiling loop.
    pub fn is_server(&self) -> bool {
        !self.words.starts_with("ceiling")
    }
}

pub fn bounds() -> Vec<(String, Vec<String>)> {
    let of = |row: &FixedRow| {
        let loops = match row.name.split_once(' ') {
            Some(("produce", what)) => vec![format!("min {what}")],
            Some((_, what)) => {
                let heat = what.split(' ').next().unwrap_or_default();
                ["send", "sendfile"].map(|via| format!("min {heat} {via}")).to_vec()
            }
            None => Vec::new(),
        };
        (row.name.to_string(), loops)
    };
    ROWS.iter().filter(|row| row.is_server()).map(of).collect()
}

const fn row(name: &'static str, words: &'static str) -> FixedRow {
    FixedRow { name, words }
}

#[rustfmt::skip]
pub const ROWS: [FixedRow; 33] = [
    row("raw append 64K", "ceiling --of append --record 1024 --batch 63"),
    row("raw direct 64K", "ceiling --of append-direct --record 1024 --batch 63"),
    row("fdatasync grow 4K", "ceiling --of fdatasync --record 1024 --batch 3"),
    row("fdatasync pre 4K", "ceiling --of prewritten --record 1024 --batch 3"),
    row("dsync pre 4K qd1",
        "ceiling --of dsync --record 1024 --batch 3 --connections 1 --window 1"),
    row("dsync pre 4K qd4",
        "ceiling --of dsync --record 1024 --batch 3 --connections 1 --window 4"),
    row("fdatasync grow 64K", "ceiling --of fdatasync --record 1024 --batch 63"),
    row("fdatasync pre 64K", "ceiling --of prewritten --record 1024 --batch 63"),
    row("dsync pre 64K qd1",
        "ceiling --of dsync --record 1024 --batch 63 --connections 1 --window 1"),
    row("dsync pre 64K qd4",
        "ceiling --of dsync --record 1024 --batch 63 --connections 1 --window 4"),
    row("loopback 64K", "ceiling --of loopback --record 1024 --batch 63"),
    row("min os 64K", "ceiling --of serve --record 1024 --batch 63 --connections 1 --window 16"),
    row("produce os 64K",
        "produce --record 1024 --batch 63 --connections 1 --window 16 --flags=--flush=os"),
    row("min each 1K",
        "ceiling --of serve-each --record 951 --batch 1 --connections 16 --window 1"),
    row("produce each 1K",
        "produce --record 951 --batch 1 --connections 16 --window 1 --flags=--flush=each"),
    row("min group 1K",
        "ceiling --of serve-durable --record 951 --batch 1 --connections 16 --window 1"),
    row("produce group 1K",
        "produce --record 951 --batch 1 --connections 16 --window 1 --flags=--flush=group"),
    row("min each 4K",
        "ceiling --of serve-each --record 1024 --batch 3 --connections 16 --window 1"),
    row("produce each 4K",
        "produce --record 1024 --batch 3 --connections 16 --window 1 --flags=--flush=each"),
    row("min group 4K",
        "ceiling --of serve-durable --record 1024 --batch 3 --connections 16 --window 1"),
    row("produce group 4K",
        "produce --record 1024 --batch 3 --connections 16 --window 1 --flags=--flush=group"),
    row("min group 64K",
        "ceiling --of serve-durable --record 1024 --batch 63 --connections 16 --window 1"),
    row("produce group 64K",
        "produce --record 1024 --batch 63 --connections 16 --window 1 --flags=--flush=group"),
    row("min hot send", "ceiling --of send --connections 1 --log LOG"),
    row("min hot sendfile", "ceiling --of sendfile --connections 1 --log LOG"),
    row("fetch hot send", "fetch --timed --connections 1 --log LOG --flags=--fetch-path=send"),
    row("fetch hot sendfile",
        "fetch --timed --connections 1 --log LOG --flags=--fetch-path=sendfile"),
    row("fetch hot", "fetch --timed --connections 1 --log LOG"),
    row("min cold send", "ceiling --of send --connections 1 --log LOG --cold"),
    row("min cold sendfile", "ceiling --of sendfile --connections 1 --log LOG --cold"),
    row("fetch cold send",
        "fetch --timed --connections 1 --log LOG --cold --flags=--fetch-path=send"),
    row("fetch cold sendfile",
        "fetch --timed --connections 1 --log LOG --cold --flags=--fetch-path=sendfile"),
    row("fetch cold", "fetch --timed --connections 1 --log LOG --cold"),
];
