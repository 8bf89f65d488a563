//! Starts a real server with one shard in this process.

use std::path::Path;

use ringlog::server::config::{EngineFlag, FetchPathFlag, Flags};
use ringlog::server::{RunningServer, start};
use ringlog_client::blocking::Client;

/// Serves a data directory on a free port.
pub fn serve(dir: &Path) -> RunningServer {
    let flags = Flags {
        data_dir: Some(vec![dir.into()]),
        listen: Some("127.0.0.1:0".parse().unwrap()),
        shards: Some(1),
        ..Flags::default()
    };
    start(flags).unwrap()
}

/// The flags for a server with this engine and send path, and its data below `dir`.
pub fn flags_for(dir: &Path, engine: EngineFlag, path: FetchPathFlag) -> Flags {
    Flags {
        data_dir: Some(vec![dir.join("data")]),
        listen: Some("127.0.0.1:0".parse().unwrap()),
        engine: Some(engine),
        shards: Some(1),
        fetch_path: Some(path),
        ..Flags::default()
    }
}

pub fn client(server: &RunningServer) -> Client {
    Client::connect(&server.addresses[0].to_string()).unwrap()
}
