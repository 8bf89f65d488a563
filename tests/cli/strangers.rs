//! An address where something other than a ringlog server answers, or nothing at all.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::process::Stdio;
use std::sync::atomic::{AtomicUsize, Ordering};

use super::produce::server_with;
use super::{output_of, ringlog};

/// Listens on a free port and hands every connection to `serve`.
fn stranger(serve: impl Fn(TcpStream) + Send + 'static) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    let address = listener.local_addr().expect("an address").to_string();
    std::thread::spawn(move || listener.incoming().flatten().for_each(serve));
    address
}

#[test]
fn a_port_that_says_nothing_is_told_of_while_it_is_waited_for() {
    let (keep, _kept) = std::sync::mpsc::channel();
    let address = stranger(move |stream| keep.send(stream).expect("kept open"));
    for args in [&["stats"][..], &["produce", "t"], &["consume", "t", "--follow"]] {
        let mut asking = ringlog()
            .args(args)
            .args(["--server", &address])
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::piped())
            .spawn()
            .expect("runs");
        let mut line = String::new();
        let mut error = BufReader::new(asking.stderr.take().expect("piped"));
        error.read_line(&mut line).expect("text");
        let is_waiting = asking.try_wait().expect("asked").is_none();
        asking.kill().expect("it runs");
        asking.wait().expect("it ends");
        assert!(line.contains(&address) && line.contains("has said nothing for 3 s"), "{line}");
        assert!(is_waiting, "a busy server may still answer");
    }
}

#[test]
fn who_answers_in_another_protocol_is_named() {
    let http = stranger(|mut stream| {
        let _ = stream.write_all(b"HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\n");
        let _ = stream.read(&mut [0; 100]); // the client may have closed already
    });
    let closing = stranger(drop);
    // A Kafka broker closes the connection after a request that it cannot read.
    let kafka = stranger(|mut stream| drop(stream.read(&mut [0; 100])));
    for (address, wanted) in [
        (&http, "speaks HTTP"),
        (&http, "not a ringlog server"),
        (&closing, "closed it without an answer"),
        (&kafka, "closed it without an answer"),
        (&kafka, "--server"),
    ] {
        for args in [&["topic", "list"][..], &["consume", "t"]] {
            let output = ringlog().args(args).args(["--server", address]).output().expect("runs");
            let (code, _, error) = output_of(&output);
            assert_eq!(code, 1);
            assert!(
                error.contains(address.as_str()) && error.contains(wanted),
                "{args:?}: {error}"
            );
        }
    }
}

#[test]
fn a_consumer_connects_again_if_its_first_connections_are_closed() {
    let (server, closed) = (server_with(&["t"], "1"), AtomicUsize::new(0));
    let behind = server.address.clone();
    let address = stranger(move |mut client| {
        if closed.fetch_add(1, Ordering::SeqCst) < 2 {
            return;
        }
        let mut upstream = TcpStream::connect(&behind).expect("connects");
        let mut ends =
            (upstream.try_clone().expect("a clone"), client.try_clone().expect("a clone"));
        std::thread::spawn(move || std::io::copy(&mut ends.0, &mut ends.1));
        std::thread::spawn(move || std::io::copy(&mut client, &mut upstream));
    });
    let output = ringlog().args(["consume", "t", "--server", &address]).output().expect("runs");
    let (code, _, error) = output_of(&output);
    assert_eq!(code, 0, "{error}");
}
