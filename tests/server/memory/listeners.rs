//! The options of accepted sockets, and the addresses that clients are told.

use std::net::TcpStream;

use ringlog_client::internals::Connection;
use ringlog_kafka::messages::MetadataRequest;

use crate::kafka::Served;
use crate::support::process::{output_of, ringlog};
use crate::support::wait::wait_until;

/// The seconds until the first keepalive probe of the server's end of a connection.
fn keepalive_seconds(client: &TcpStream) -> Option<u64> {
    let ends = [client.peer_addr(), client.local_addr()];
    let ends = ends.map(|end| format!("0100007F:{:04X}", end.unwrap().port()));
    let table = std::fs::read_to_string("/proc/net/tcp").unwrap();
    let row = table.lines().find(|row| row.contains(&ends.join(" ")))?;
    let ticks = row.split_whitespace().nth(5)?.strip_prefix("02:")?;
    Some(u64::from_str_radix(ticks, 16).unwrap() / 100)
}

#[test]
fn an_idle_connection_is_probed_within_minutes() {
    for engine in ["--engine=auto", "--engine=syscall"] {
        let served = Served::new(&[engine]);
        for address in [served.address(0), served.server.addresses[0].clone()] {
            let client = TcpStream::connect(address).unwrap();
            // The timer counts down, so a long wait would let a long idle time pass.
            let began = std::time::Instant::now();
            wait_until("a probe is due", || {
                keepalive_seconds(&client).is_some_and(|s| s + began.elapsed().as_secs() <= 120)
            });
        }
    }
}

#[test]
fn hello_names_the_advertised_ports_and_kafka_only_the_host() {
    let served = Served::new(&["--advertise=[::1]:17440"]);
    let connection = Connection::open(&served.server.addresses[0]).unwrap();
    assert_eq!(connection.info().shards[1], "[::1]:17441");
    let brokers = served.connect(0).ask(9, MetadataRequest::default()).brokers;
    assert_eq!(brokers[1].host, "::1");
    assert_eq!(format!("127.0.0.1:{}", brokers[1].port), served.address(1));
}

#[test]
fn an_address_that_nobody_can_dial_is_refused() {
    for flag in ["--advertise", "--kafka-advertise"] {
        for wrong in ["0.0.0.0", "[::]:9092", "tcp://db1:9092", "db1:0", "db1:65535", "db 1"] {
            let args = ["serve", "--check", "--data-dir=d", "--shards=2", flag, wrong];
            let output = ringlog(&args).output().unwrap();
            assert_eq!(output.status.code(), Some(2), "{flag} {wrong}");
            assert!(
                output_of(&output).contains(&format!("{flag} {wrong:?}: ")),
                "{}",
                output_of(&output)
            );
        }
    }
}
