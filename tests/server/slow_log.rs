//! A standard error that nobody reads, as under a container's blocking log driver.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;

use crate::support::process::Server;
use crate::support::wait::STUCK_AFTER;

#[test]
fn a_full_log_stops_no_request_and_gets_its_lines_later() {
    let (dir, (reader, mut writer)) = (tempfile::tempdir().unwrap(), UnixStream::pair().unwrap());
    let server = Server::start(&dir.path().join("data"), 1, &[], |command| {
        command.stderr(OwnedFd::from(writer.try_clone().unwrap()));
    });
    writer.set_nonblocking(true).unwrap();
    while writer.write(&[b'\n'; 4096]).is_ok() {}
    writer.set_nonblocking(false).unwrap();

    let mut browser = TcpStream::connect(server.address()).unwrap();
    browser.set_read_timeout(Some(STUCK_AFTER)).unwrap();
    browser.write_all(b"GET / HTTP/1.1\r\n\r\n").unwrap();
    browser.read_to_end(&mut Vec::new()).expect("the shard closes it after its warning");
    server.client().create_topic("t", 1, &[]).unwrap();

    reader.set_read_timeout(Some(STUCK_AFTER)).unwrap();
    assert!(BufReader::new(reader).lines().any(|line| line.unwrap().contains("HTTP")));
}
