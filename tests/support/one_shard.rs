//! Starts a real server with one shard in this process.

use std::path::Path;

use ringlog::server::config::{AutotuneFlag, Flags};
use ringlog::server::{Running, start};

/// Serves a data directory on a free port. The server does not calibrate, which would load the
/// machine beyond the end of its test.
pub fn serve(dir: &Path) -> Running {
    let flags = Flags {
        data_dir: Some(vec![dir.into()]),
        listen: Some("127.0.0.1:0".parse().unwrap()),
        shards: Some(1),
        autotune: Some(AutotuneFlag::Off),
        ..Flags::default()
    };
    start(flags).unwrap()
}
