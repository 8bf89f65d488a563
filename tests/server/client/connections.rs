//! Connections of the client to a server that pipelines, stalls, hangs up or answers nonsense.
//! Producers and consumers are tested in `logs.rs`.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::{Duration, Instant};

use crate::support::fake::ends::{LONG, SHORT};
use crate::support::fake::{Log, Peer, produced, start};
use crate::support::wait::STUCK_AFTER;
use ringlog_client::ErrorKind;
use ringlog_client::blocking::Client;
use ringlog_client::internals::{Cause, Connection, MachineError};
use ringlog_wire::protocol::Message;
use ringlog_wire::protocol::api::Api;
use ringlog_wire::protocol::fetch::{
    FetchPart, FetchRequest, FetchResponse, Isolation, PartData, PartHead, Parts,
};
use ringlog_wire::protocol::offsets::{FlushRequest, FlushResponse, special};
use ringlog_wire::types::{AckLevel, Handle, Offset};

fn flush(handle: u32) -> FlushRequest {
    FlushRequest { handle: Handle(handle) }
}

fn durable(connection: &Connection) -> i64 {
    connection.response::<FlushResponse>().unwrap().durable.get()
}

/// The answer to a flush request. It returns the request's handle as the durable offset, so that a
/// test can tell answers apart.
fn echo(peer: &mut Peer, body: &[u8]) -> FlushResponse {
    let _ = peer;
    let handle = FlushRequest::parse(body).unwrap().handle;
    FlushResponse { durable: Offset::new(i64::from(handle.0)).unwrap() }
}

#[test]
fn hello_tells_limits_and_addresses() {
    let address = start(|_, mut peer| {
        peer.in_flight_max = 3;
        peer.next_after_hello();
    });
    let connection = Connection::open(&address).unwrap();
    assert_eq!(connection.info().server, "fake 1");
    assert_eq!(connection.info().shards, [address], "the host dialled stays");
    assert_eq!(connection.in_flight_max(), 3, "the server's limit binds");
}

/// The client sends 50 requests before any is answered. Answers are matched to requests in order,
/// in whatever pieces they arrive.
#[test]
fn pipelining_keeps_order() {
    let address = start(|_, mut peer| {
        let mut answers = Vec::new();
        for _ in 0..50 {
            let (header, body) = peer.next_after_hello().unwrap();
            let response = echo(&mut peer, &body);
            answers.extend_from_slice(&Peer::encoded(&header, &response));
        }
        for piece in answers.chunks(7) {
            peer.raw(piece);
        }
        peer.next();
    });
    let mut connection = Connection::open(&address).unwrap();
    let tickets: Vec<_> = (0..50).map(|i| connection.send(&flush(i)).unwrap()).collect();
    for (i, ticket) in tickets.into_iter().enumerate() {
        let answer = connection.poll(LONG).unwrap().expect("an answer");
        assert_eq!((answer.ticket, answer.api), (ticket, Api::Flush));
        assert_eq!(durable(&connection), i as i64);
    }
    assert_eq!(connection.in_flight(), 0);
}

/// A time-out loses nothing, even in the middle of a frame. The late answer is skipped, and the
/// next call gets its own.
#[test]
fn timeouts_lose_nothing() {
    let (go, wait) = std::sync::mpsc::channel::<()>();
    let wait = Mutex::new(wait);
    let address = start(move |_, mut peer| {
        let (header, body) = peer.next_after_hello().unwrap();
        let response = echo(&mut peer, &body);
        let late = Peer::encoded(&header, &response);
        peer.raw(&late[..9]);
        wait.lock().unwrap().recv().unwrap();
        peer.raw(&late[9..15]);
        wait.lock().unwrap().recv().unwrap();
        peer.raw(&late[15..]);
        while let Some((header, body)) = peer.next_after_hello() {
            let response = echo(&mut peer, &body);
            peer.answer(&header, &response);
        }
    });
    let mut connection = Connection::open(&address).unwrap();
    let error = connection.call_within(&flush(1), SHORT).unwrap_err();
    assert!(matches!(error, Cause::TimedOut { api: Api::Flush, .. }), "{error}");
    go.send(()).unwrap();
    assert!(connection.poll(SHORT).unwrap().is_none(), "it was given up");
    go.send(()).unwrap();
    for i in 2..5 {
        connection.call(&flush(i)).unwrap();
        assert_eq!(durable(&connection), i64::from(i));
    }
}

/// A response arrives byte by byte, while the client polls again and again with short time-outs. No
/// byte is lost.
#[test]
fn trickling_answers_survive_any_number_of_timeouts() {
    let address = start(|_, mut peer| {
        let (header, body) = peer.next_after_hello().unwrap();
        let response = echo(&mut peer, &body);
        for byte in Peer::encoded(&header, &response) {
            peer.raw(&[byte]);
            thread::sleep(Duration::from_millis(4));
        }
        peer.next();
    });
    let mut connection = Connection::open(&address).unwrap();
    let ticket = connection.send(&flush(77)).unwrap();
    let short = Duration::from_millis(1);
    let answer = (0..10_000).find_map(|_| connection.poll(short).unwrap());
    assert_eq!(answer.expect("the bytes came").ticket, ticket);
    assert_eq!(durable(&connection), 77);
}

/// `TCP_CORK` puts the last bytes and the FIN into one segment, so they raise a single edge of
/// `epoll`. No timeout helps a client that misses the FIN.
#[test]
fn a_close_that_arrives_with_the_last_bytes_is_noticed() {
    let address = start(|_, mut peer| {
        if peer.next_after_hello().is_some() {
            socket2::SockRef::from(&peer.stream).set_tcp_cork(true).unwrap();
            peer.raw(&[0, 0]);
        }
    });
    let (done, errors) = std::sync::mpsc::channel();
    thread::spawn(move || {
        let builder = Client::builder();
        let client = builder.request_timeout(STUCK_AFTER * 10).connect(&address).unwrap();
        (0..20).try_for_each(|_| done.send(client.describe_topic("t").unwrap_err()))
    });
    for _ in 0..20 {
        let error = errors.recv_timeout(STUCK_AFTER).expect("the client waits for its timeout");
        assert_eq!(error.kind(), ErrorKind::Disconnected, "{error}");
    }
}

/// Non-blocking polls eventually deliver the response.
#[test]
fn glances_bring_answers() {
    let address = start(|_, mut peer| {
        while let Some((header, body)) = peer.next_after_hello() {
            let response = echo(&mut peer, &body);
            peer.answer(&header, &response);
        }
    });
    let mut connection = Connection::open(&address).unwrap();
    for i in 0..20 {
        connection.send(&flush(i)).unwrap();
        let give_up = Instant::now() + LONG;
        while connection.poll(Duration::ZERO).unwrap().is_none() {
            assert!(Instant::now() < give_up, "the answer is never seen");
        }
        assert_eq!(durable(&connection), i64::from(i));
    }
}

/// A call would read the answer of a pipelined request. So it is refused while one is in flight.
#[test]
fn calls_do_not_steal_pipelined_answers() {
    let address = start(|_, mut peer| {
        while let Some((header, body)) = peer.next_after_hello() {
            let response = echo(&mut peer, &body);
            peer.answer(&header, &response);
        }
    });
    let mut connection = Connection::open(&address).unwrap();
    connection.send(&flush(1)).unwrap();
    assert!(matches!(connection.call(&flush(2)), Err(Cause::Full { in_flight: 1, .. })));
    connection.poll(LONG).unwrap().expect("the first answer");
    connection.call(&flush(2)).unwrap();
    assert_eq!(durable(&connection), 2);
}

#[test]
fn in_flight_is_bounded() {
    let address = start(|_, mut peer| {
        peer.in_flight_max = 4;
        while peer.next_after_hello().is_some() {}
    });
    let mut connection = Connection::open(&address).unwrap();
    for i in 0..4 {
        connection.send(&flush(i)).unwrap();
    }
    let error = connection.send(&flush(4)).unwrap_err();
    assert!(matches!(error, Cause::Full { in_flight: 4, max: 4 }), "{error}");
    assert!(!connection.is_broken());
}

/// Both sides have megabytes to send, and neither reads first. The client must read while it sends.
#[test]
fn a_send_does_not_wait_for_a_peer_that_waits_for_us() {
    const ANSWER: usize = 4 << 20;
    let address = start(|_, mut peer| {
        let mut headers = Vec::new();
        for _ in 0..4 {
            headers.push(peer.next_after_hello().unwrap().0);
        }
        let head = PartHead {
            handle: Handle(1),
            error: 0,
            start: 0,
            high_watermark: 0,
            len: ANSWER as u32,
        };
        let bytes = vec![7; ANSWER];
        for header in headers {
            let parts = vec![PartData { head, bytes: &bytes }];
            peer.answer(&header, &FetchResponse { parts });
        }
        let (header, _) = peer.next().unwrap(); // reads only now
        peer.answer(&header, &produced(3));
        peer.next();
    });
    let mut connection = Connection::open(&address).unwrap();
    let part = FetchPart { handle: Handle(1), offset: 0, last_epoch: -1, max_bytes: 1 };
    let fetch = FetchRequest {
        max_bytes: 1,
        min_bytes: 1,
        max_wait_ms: 0,
        isolation: Isolation::ReadUncommitted,
        may_defer: false,
        parts: Parts::List(&[part]),
    };
    for _ in 0..4 {
        connection.send(&fetch).unwrap();
    }
    let batches = vec![9; 16 << 20];
    connection.send_batches(Handle(1), AckLevel::None, &batches).unwrap();
    for _ in 0..4 {
        let answer = connection.poll(LONG).unwrap().expect("a fetch answer");
        assert_eq!(answer.api, Api::Fetch);
        assert_eq!(connection.body().len(), 2 + 26 + ANSWER);
    }
    assert_eq!(connection.poll(LONG).unwrap().expect("the ack").api, Api::Produce);
}

#[test]
fn a_frame_past_the_servers_limit_is_never_sent() {
    let address = start(|_, mut peer| while peer.next_after_hello().is_some() {});
    let mut connection = Connection::open(&address).unwrap();
    let max = connection.batches_bytes_max();
    let batches = vec![0; max + 1];
    let error = connection.send_batches(Handle(1), AckLevel::None, &batches).unwrap_err();
    assert!(matches!(error, Cause::Unsendable(_)), "{error}");
    assert!(!connection.is_broken());
    assert_eq!(connection.in_flight(), 0);
    connection.send_batches(Handle(1), AckLevel::None, &batches[1..]).unwrap();
}

/// If a kept connection has died, the client opens a new one for a request that only reads. It
/// never repeats a request that changes something.
#[test]
fn questions_survive_a_lost_connection() {
    let creates = Arc::new(AtomicUsize::new(0));
    let log = Arc::new(Mutex::new(Log::default()));
    let (seen, shared) = (Arc::clone(&creates), Arc::clone(&log));
    let address = start(move |_, mut peer| {
        // The server answers one request on each connection and then closes it.
        let Some((header, body)) = peer.next_after_hello() else { return };
        if header.api == Api::CreateTopic.to_wire() {
            seen.fetch_add(1, Ordering::SeqCst);
        } else {
            shared.lock().unwrap().serve(&mut peer, &header, &body);
        }
    });
    let client = Client::connect(&address).unwrap();
    for _ in 0..3 {
        assert_eq!(client.topics().unwrap().len(), 1);
    }
    assert_eq!(client.list_offsets("t", 0, special::LATEST).unwrap().0, 0);
    let error = client.create_topic("new", 1, &[]).unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Disconnected, "{error}");
    assert_eq!(creates.load(Ordering::SeqCst), 1, "an order is not repeated");
}

#[test]
fn garbage_from_the_server_breaks_the_connection() {
    let flush_answer = |correlation: u32, api: u8| {
        let mut frame = b"\0\0\0\x10\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\x07".to_vec();
        frame[4] = api;
        frame[8..12].copy_from_slice(&correlation.to_be_bytes());
        frame
    };
    let garbage: Vec<(&str, Vec<u8>)> = vec![
        ("HTTP", b"HTTP/1.1 400 Bad Request\r\n\r\n".to_vec()),
        ("limit", b"\x7f\xff\xff\xff".to_vec()),
        ("header of", b"\0\0\0\x03abc".to_vec()),
        ("is due", flush_answer(1000, 10)),
        ("of api 12 to a request of api 10", flush_answer(2, 12)),
        ("matches no request", [flush_answer(2, 10), flush_answer(3, 10)].concat()),
    ];
    for (named, bytes) in garbage.clone() {
        let address = start(move |_, mut peer| {
            peer.next_after_hello();
            peer.raw(&bytes);
            peer.next();
        });
        let mut connection = Connection::open(&address).unwrap();
        let first = connection.call(&flush(1));
        let error = match first {
            Ok(()) => connection.poll(LONG).unwrap_err(),
            Err(error) => error,
        };
        assert!(matches!(error, Cause::Protocol { .. }), "{error}");
        assert!(error.to_string().contains(named), "{named}: {error}");
        assert!(connection.is_broken());
        assert!(matches!(connection.send(&flush(2)), Err(Cause::Closed { .. })));
    }
}

/// A body that is shorter than its message is an error when it is read.
#[test]
fn a_body_that_cannot_be_read_is_an_error() {
    let address = start(|_, mut peer| {
        let (header, _) = peer.next_after_hello().unwrap();
        let mut frame = b"\0\0\0\x0b\x0a\0\0\0\0\0\0\0abc".to_vec();
        frame[8..12].copy_from_slice(&header.correlation.to_be_bytes());
        peer.raw(&frame);
        peer.next();
    });
    let mut connection = Connection::open(&address).unwrap();
    connection.call(&flush(1)).unwrap();
    let error = connection.response::<FlushResponse>().unwrap_err();
    assert!(matches!(error, Cause::Protocol { source: MachineError::Wire(_), .. }), "{error}");
}

mod model {
    //! Compares the client's protocol state machine with a queue. For any sequence of requests,
    //! cancellations and fragments, each awaited response arrives once, in order, with its own
    //! body.

    use std::collections::VecDeque;

    use proptest::collection::vec;
    use proptest::prelude::*;
    use ringlog_client::internals::{Machine, SendError, Ticket};
    use ringlog_wire::protocol::Message;
    use ringlog_wire::protocol::api::{Api, RequestHeader, encode_response};
    use ringlog_wire::protocol::frame::{Scan, scan_request};
    use ringlog_wire::protocol::offsets::{FlushRequest, FlushResponse};
    use ringlog_wire::types::{Handle, Offset};

    const IN_FLIGHT_MAX: usize = 5;

    #[derive(Clone, Debug)]
    enum Step {
        Ask,
        GiveUp(usize),
        /// Hands over this many of the bytes that the server has answered.
        Deliver(usize),
        Take,
    }

    fn step() -> impl Strategy<Value = Step> {
        prop_oneof![
            3 => Just(Step::Ask),
            1 => (0..IN_FLIGHT_MAX).prop_map(Step::GiveUp),
            4 => (1usize..40).prop_map(Step::Deliver),
            3 => Just(Step::Take),
        ]
    }

    /// Answers every request in the output, and returns its handle as the durable offset.
    fn serve(machine: &mut Machine, wire: &mut Vec<u8>) {
        while let Scan::Frame(frame) = scan_request(machine.output(), 1 << 20).unwrap() {
            let (header, body) = RequestHeader::split(&frame).unwrap();
            let handle = FlushRequest::parse(body).unwrap().handle;
            let durable = Offset::new(i64::from(handle.0)).unwrap();
            let response = FlushResponse { durable };
            encode_response(Api::Flush, header.correlation, &response, wire).unwrap();
            let len = frame.wire_len();
            machine.sent(len);
        }
    }

    proptest! {
        #[test]
        fn answers_are_never_lost_or_mixed_up(steps in vec(step(), 1..200)) {
            let mut machine = Machine::new(IN_FLIGHT_MAX);
            let mut due: VecDeque<(Ticket, u32, bool)> = VecDeque::new();
            let (mut wire, mut asked) = (Vec::new(), 0);
            let finish = (0..1000).flat_map(|_| [Step::Deliver(40), Step::Take]);
            for step in steps.into_iter().chain(finish) {
                match step {
                    Step::Ask => match machine.request(&FlushRequest { handle: Handle(asked) }) {
                        Ok(ticket) => {
                            due.push_back((ticket, asked, true));
                            asked += 1;
                        }
                        Err(error) => {
                            let full = matches!(error, SendError::Full { .. });
                            prop_assert!(full, "{}", error);
                            prop_assert_eq!(machine.in_flight(), IN_FLIGHT_MAX);
                        }
                    },
                    Step::GiveUp(at) => {
                        if let Some((ticket, _, wanted)) = due.get_mut(at) {
                            machine.abandon(*ticket);
                            *wanted = false;
                        }
                    }
                    Step::Deliver(len) => {
                        serve(&mut machine, &mut wire);
                        let len = len.min(wire.len());
                        machine.feed(&wire.drain(..len).collect::<Vec<u8>>());
                    }
                    Step::Take => {
                        let Some(answer) = machine.next_answer().unwrap() else { continue };
                        while due.front().is_some_and(|(_, _, wanted)| !wanted) {
                            due.pop_front();
                        }
                        let (ticket, number, _) = due.pop_front().unwrap();
                        prop_assert_eq!(answer.ticket, ticket);
                        let body = FlushResponse::parse(machine.body()).unwrap();
                        prop_assert_eq!(body.durable.get(), i64::from(number));
                    }
                }
            }
            prop_assert!(due.iter().all(|(_, _, wanted)| !wanted), "every answer came");
            prop_assert_eq!(machine.in_flight(), 0);
        }
    }

    /// The client reserves no memory for a length that the server only announces. It grows with the
    /// bytes that arrive, to at most about twice as many.
    #[test]
    fn a_promised_length_makes_no_room() {
        let mut machine = Machine::new(1);
        machine.request(&FlushRequest { handle: Handle(1) }).unwrap();
        machine.feed(&(200u32 << 20).to_be_bytes());
        assert_eq!(machine.next_answer(), Ok(None));
        let mut received = 4;
        while received < 1 << 20 {
            let room = machine.room_to_receive().len();
            assert!(room <= received.max(64 << 10) * 2 + (64 << 10), "{room} for {received}");
            machine.received(room);
            received += room;
            assert_eq!(machine.next_answer(), Ok(None));
        }
    }
}
