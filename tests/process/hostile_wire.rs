//! Hostile bytes over real sockets: the server answers or closes the connection, continues, and
//! does not grow. This test runs alone because it measures the memory of the process.

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use crate::support::engines::{engines, flag_of};
use crate::support::one_shard::client;
use crate::support::records::{send_all, values_in};
use ringlog::server::config::PreallocFlag;
use ringlog::server::config::{FetchPathFlag, Flags};
use ringlog::server::start;
use ringlog_engine::format::batch::Codec;
use ringlog_wire::types::AckLevel;

#[test]
fn hostile_bytes_never_stop_the_server_or_grow_it() {
    let _alone = crate::alone();
    for engine in engines().into_iter().map(flag_of) {
        let dir = tempfile::tempdir().unwrap();
        let flags = Flags {
            data_dir: Some(vec![dir.path().to_path_buf()]),
            listen: Some("127.0.0.1:0".parse().unwrap()),
            engine: Some(engine),
            shards: Some(1),
            fetch_path: Some(FetchPathFlag::Send),
            prealloc: Some(PreallocFlag::Zero),
            ..Flags::default()
        };
        let server = start(flags).unwrap();
        let admin = client(&server);
        admin.create_topic("t", 1, &[]).unwrap();
        send_all(admin.producer("t"), 0, 1, values(50));
        let before = resident_kib();
        let mut prng = Random(engine as u64 + 1);
        let handle = admin.partition("t", 0).unwrap().handle;
        for round in 0..400 {
            hostile_round(server.addresses[0], handle, &mut prng, round);
        }
        // A thousand connections send only the length of a frame and stay open.
        let held: Vec<_> = (0..1000)
            .map(|_| {
                let mut socket = TcpStream::connect(server.addresses[0]).unwrap();
                socket.write_all(&(8u32 << 20).to_be_bytes()).unwrap();
                socket
            })
            .collect();
        let grown = resident_kib().saturating_sub(before);
        assert!(grown < 64 << 10, "{engine:?}: grew by {grown} KiB");
        drop(held);
        let held = values_in(&admin, "t", 0);
        assert_eq!(held[..50], values(50)[..], "{engine:?}");
        assert!(held[50..].iter().all(|value| value.starts_with("hostile")), "{engine:?}");
        server.stop().unwrap();
    }
}

fn hostile_round(
    to: SocketAddr,
    handle: ringlog_wire::types::Handle,
    prng: &mut Random,
    round: u64,
) {
    let mut builder = ringlog_engine::format::builder::BatchBuilder::new();
    for _ in 0..1 + prng.below(5) {
        builder.append(None, Some(format!("hostile {round}").as_bytes()), &[], 1);
    }
    let batch = builder.finish(Codec::None, None).unwrap().to_vec();
    let mut frame =
        ringlog_wire::protocol::produce::request_head(handle, AckLevel::Policy, 7, batch.len())
            .to_vec();
    frame.extend_from_slice(&batch);
    match prng.below(4) {
        // Some bits are flipped, possibly in the length.
        0 => (0..1 + prng.below(8)).for_each(|_| {
            let at = prng.below(frame.len() as u64) as usize;
            frame[at] ^= 1 << prng.below(8);
        }),
        1 => frame.truncate(prng.below(frame.len() as u64) as usize),
        2 => frame.iter_mut().skip(4).for_each(|byte| *byte = prng.below(256) as u8),
        // Any request type, with random bytes as its body.
        _ => {
            frame[4] = prng.below(16) as u8;
            frame.iter_mut().skip(12).for_each(|byte| *byte = prng.below(256) as u8);
        }
    }
    let mut socket = TcpStream::connect(to).unwrap();
    socket.set_read_timeout(Some(Duration::from_millis(20))).unwrap();
    let _ = socket.write_all(&frame);
    let mut answer = [0; 4096];
    let _ = socket.read(&mut answer);
}

struct Random(u64);

impl Random {
    fn below(&mut self, bound: u64) -> u64 {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        self.0 % bound.max(1)
    }
}

/// Resident memory of this process, which includes the server, in KiB.
fn resident_kib() -> u64 {
    let status = std::fs::read_to_string("/proc/self/status").unwrap();
    let line = status.lines().find(|line| line.starts_with("VmRSS:")).unwrap();
    line.split_whitespace().nth(1).unwrap().parse().unwrap()
}

fn values(count: usize) -> Vec<String> {
    (0..count).map(|n| format!("good-{n}")).collect()
}
