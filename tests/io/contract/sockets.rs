//! Tests of sockets with a peer at the other end, which run on every engine.

use ringlog_engine::io::{Errno, Io, Op, Outcome};

use super::fixture::{Fixture, Rig, bytes_of, pattern, received};

pub fn listens_on_a_free_port_and_accepts<B: Fixture>(fixture: B) {
    let mut rig = Rig::new(fixture);
    let (listener, addr) = rig.io.listen("127.0.0.1:0".parse().unwrap()).unwrap();
    assert_ne!(addr.port(), 0);
    assert_eq!(rig.io.listen(addr).unwrap_err(), Errno(libc::EADDRINUSE));
    let (first, _) = rig.start(Op::Accept { listener });
    rig.turn();
    assert!(!rig.is_done(first), "nobody has called");
    let peers = [rig.fixture.connect(addr), rig.fixture.connect(addr)];
    let (second, _) = rig.start(Op::Accept { listener });
    let mut sockets = Vec::new();
    for tag in [first, second] {
        match rig.finish(tag).result.unwrap() {
            Outcome::Accepted { socket, peer, is_near } => {
                assert!(peer.is_some() && is_near);
                sockets.push(socket);
            }
            other => panic!("accept gave {other:?}"),
        }
    }
    assert_ne!(sockets[0], sockets[1]);
    let socket = sockets[0];
    let errno = rig.errno(Op::Accept { listener: socket });
    assert!([Errno::EINVAL, Errno(libc::ENOTSOCK)].contains(&errno), "{errno:?}");
    drop(peers);
    rig.settled();
}

pub fn echoes_and_hears_the_end<B: Fixture>(fixture: B) {
    let mut rig = Rig::new(fixture);
    let (socket, mut peer) = rig.connection();
    let into = rig.window(100);
    let (recv, _) = rig.start(Op::Recv { socket, into });
    rig.turn();
    assert!(!rig.is_done(recv));
    peer.send(b"hello there");
    let mut heard = received(rig.finish(recv));
    while heard.len() < 11 {
        heard.extend(rig.recv(socket));
    }
    assert_eq!(heard, b"hello there");
    let mut bufs = rig.group(&[b"he", b"", b"llo ", b"you"]);
    while !bufs.is_empty() {
        let done = rig.run(Op::Send { socket, bufs, more: false });
        let moved = bytes_of(done.result.unwrap());
        let Op::Send { bufs: back, .. } = done.op else { panic!("another op came back") };
        bufs = back;
        bufs.advance(moved);
    }
    drop(bufs);
    assert_eq!(rig.gather(&mut *peer, 9), b"hello you");
    peer.send(b"last words");
    drop(peer);
    let mut heard = Vec::new();
    loop {
        let bytes = rig.recv(socket);
        if bytes.is_empty() {
            break;
        }
        heard.extend(bytes);
    }
    assert_eq!(heard, b"last words");
    assert_eq!(rig.recv(socket), b"", "the end stays the end");
    rig.settled();
}

pub fn a_full_socket_holds_the_sender_back_and_loses_nothing<B: Fixture>(fixture: B) {
    let mut rig = Rig::new(fixture);
    let (socket, mut peer) = rig.connection();
    let bytes = pattern(12 << 20, 3);
    let mut bufs = ringlog_engine::io::buffers::BufList::new();
    bytes.chunks(1 << 20).for_each(|part| bufs.push(rig.slice(part)));
    let mut heard = Vec::new();
    let (mut tag, _) = rig.start(Op::Send { socket, bufs, more: false });
    // Nobody reads until the send is stuck: a socket's buffer holds less than 12 MiB.
    for _ in 0..5 {
        rig.turn();
    }
    loop {
        rig.until("the send", |rig| {
            heard.extend(peer.recv());
            rig.is_done(tag)
        });
        let done = rig.finish(tag);
        let moved = bytes_of(done.result.unwrap());
        assert!(moved > 0);
        let Op::Send { mut bufs, .. } = done.op else { panic!("another op came back") };
        bufs.advance(moved);
        if bufs.is_empty() {
            break;
        }
        tag = rig.start(Op::Send { socket, bufs, more: true }).0;
    }
    let left = bytes.len() - heard.len();
    heard.extend(rig.gather(&mut *peer, left));
    assert!(heard == bytes, "the stream differs");
    rig.settled();
}

pub fn receives_what_a_fast_peer_sends<B: Fixture>(fixture: B) {
    let mut rig = Rig::new(fixture);
    let (socket, mut peer) = rig.connection();
    let bytes = pattern(1 << 20, 11);
    peer.send(&bytes);
    let mut heard = Vec::new();
    while heard.len() < bytes.len() {
        heard.extend(rig.recv(socket));
        // When a real peer looks at its socket, it also sends the rest of its own buffer.
        assert_eq!(peer.recv(), b"");
    }
    assert!(heard == bytes, "the stream differs");
    rig.settled();
}

pub fn files_are_sent_by_range_and_stop_at_their_end<B: Fixture>(fixture: B) {
    let mut rig = Rig::new(fixture);
    let (socket, mut peer) = rig.connection();
    let file = rig.create("f");
    let bytes = pattern(700_000, 13);
    rig.write(file, 0, &bytes);
    let sendfile = |pos, len| Op::Sendfile { socket, file, pos, len };
    let splice = |is_on_ring| move |pos, len| Op::Splice { socket, file, pos, len, is_on_ring };
    for send in [&sendfile as &dyn Fn(u64, u32) -> Op, &splice(false), &splice(true)] {
        let (mut pos, mut heard) = (1_000_u64, Vec::new());
        while pos < 600_000 {
            let (tag, _) = rig.start(send(pos, (600_000 - pos) as u32));
            // Nobody reads at first, so the socket's buffer fills.
            rig.turn();
            rig.until("the send", |rig| {
                heard.extend(peer.recv());
                rig.is_done(tag)
            });
            let moved = match rig.finish(tag).result {
                Err(Errno::EAGAIN) => continue,
                result => bytes_of(result.unwrap()),
            };
            assert!(moved > 0);
            pos += moved as u64;
        }
        let left = 599_000 - heard.len();
        heard.extend(rig.gather(&mut *peer, left));
        assert!(heard == bytes[1_000..600_000], "the stream differs");
        assert_eq!(bytes_of(rig.ok(send(700_000, 10))), 0, "past the end");
        assert_eq!(bytes_of(rig.ok(send(5, 0))), 0);
    }
    let stale = ringlog_engine::io::FileId { slot: 99, generation: 0 };
    let of_stale = Op::Splice { socket, file: stale, pos: 0, len: 1, is_on_ring: false };
    assert_eq!(rig.errno(of_stale), Errno::EBADF);
    // A transfer that is stuck completes once when its connection is shut down.
    let long = rig.create("long");
    (0..12).for_each(|part| rig.write(long, part << 20, &pattern(1 << 20, 3)));
    let mut last = None;
    for pos in 0..12 {
        let (file, pos, len, is_on_ring) = (long, pos << 20, 1 << 20, false);
        let (tag, _) = rig.start(Op::Splice { socket, file, pos, len, is_on_ring });
        for _ in 0..20 {
            rig.turn();
        }
        if !rig.is_done(tag) {
            last = Some(tag);
            break;
        }
    }
    rig.ok(Op::Shutdown { socket });
    drop(rig.finish(last.expect("a socket holds no 12 MiB")));
    rig.settled();
}

/// A zero-copy send behaves like `Send` on every engine: the same bytes arrive, and the operation
/// returns its buffers.
pub fn sends_by_reference_and_gets_its_memory_back<B: Fixture>(fixture: B) {
    let mut rig = Rig::new(fixture);
    let (socket, mut peer) = rig.connection();
    let bytes = pattern(6 << 20, 9);
    let mut heard = Vec::new();
    for (round, part) in bytes.chunks(1 << 20).enumerate() {
        let mut bufs = match round % 2 {
            0 => rig.group(&[part]),
            _ => rig.group(&[&part[..100], &part[100..300_000], &part[300_000..]]),
        };
        while !bufs.is_empty() {
            let (tag, _) = rig.start(Op::SendZc { socket, bufs, more: false });
            rig.until("the send", |rig| {
                heard.extend(peer.recv());
                rig.is_done(tag)
            });
            let done = rig.finish(tag);
            let moved = bytes_of(done.result.unwrap());
            let Op::SendZc { bufs: back, .. } = done.op else { panic!("another op came back") };
            bufs = back;
            bufs.advance(moved);
        }
    }
    let left = bytes.len() - heard.len();
    heard.extend(rig.gather(&mut *peer, left));
    assert!(heard == bytes, "the stream differs");
    rig.until("the memory", |rig| rig.pool.in_use() == 0);
    let bufs = rig.group(&[]);
    assert_eq!(bytes_of(rig.ok(Op::SendZc { socket, bufs, more: false })), 0);
    rig.settled();
}

pub fn a_socket_closed_behind_a_send_by_reference_delivers_it<B: Fixture>(fixture: B) {
    let mut rig = Rig::new(fixture);
    let (socket, mut peer) = rig.connection();
    let bytes = pattern(50_000, 5);
    let bufs = rig.group(&[&bytes]);
    let sent = bytes_of(rig.ok(Op::SendZc { socket, bufs, more: false }));
    rig.ok(Op::Close { file: socket });
    assert_eq!(rig.errno(Op::Shutdown { socket }), Errno::EBADF);
    let heard = rig.gather(&mut *peer, sent);
    assert!(heard == bytes[..sent], "the stream differs");
    rig.until("the end at the peer", |_| peer.at_end());
    rig.until("the memory", |rig| rig.pool.in_use() == 0);
    rig.settled();
}

pub fn shutdown_ends_a_pending_recv<B: Fixture>(fixture: B) {
    let mut rig = Rig::new(fixture);
    let (socket, mut peer) = rig.connection();
    let into = rig.window(100);
    let (recv, _) = rig.start(Op::Recv { socket, into });
    rig.turn();
    rig.ok(Op::Shutdown { socket });
    assert_eq!(received(rig.finish(recv)), b"");
    rig.until("the end at the peer", |_| peer.at_end());
    let bufs = rig.group(&[b"too late"]);
    assert_eq!(rig.errno(Op::Send { socket, bufs, more: false }), Errno(libc::EPIPE));
    rig.ok(Op::Close { file: socket });
    rig.settled();
}

pub fn a_closed_socket_lives_until_its_ops_end<B: Fixture>(fixture: B) {
    let mut rig = Rig::new(fixture);
    let (socket, mut peer) = rig.connection();
    let into = rig.window(100);
    let (recv, token) = rig.start(Op::Recv { socket, into });
    rig.turn();
    rig.ok(Op::Close { file: socket });
    let room = rig.window(100);
    assert_eq!(rig.errno(Op::Recv { socket, into: room }), Errno::EBADF);
    peer.send(b"x");
    rig.until("the recv", |rig| {
        peer.recv();
        rig.is_done(recv)
    });
    assert_eq!(received(rig.finish(recv)), b"x");
    rig.until("the end at the peer", |_| peer.at_end());
    assert_eq!(rig.errno(Op::Cancel { token }), Errno::ENOENT);
    rig.settled();
}

pub fn a_peer_that_left_is_an_error_to_the_sender<B: Fixture>(fixture: B) {
    let mut rig = Rig::new(fixture);
    let (socket, peer) = rig.connection();
    drop(peer);
    let mut result = Ok(());
    rig.until("an error", |rig| {
        let bufs = rig.group(&[b"anyone?"]);
        result = rig.run(Op::Send { socket, bufs, more: false }).result.map(drop);
        result.is_err()
    });
    let errno = result.unwrap_err();
    assert!([libc::EPIPE, libc::ECONNRESET].contains(&errno.0), "{errno:?}");
    rig.settled();
}

pub fn sockets_and_files_are_not_mixed_up<B: Fixture>(fixture: B) {
    let mut rig = Rig::new(fixture);
    let file = rig.create("f");
    let into = rig.window(10);
    assert_eq!(rig.errno(Op::Recv { socket: file, into }), Errno(libc::ENOTSOCK));
    let bufs = rig.group(&[b"x"]);
    assert_eq!(rig.errno(Op::Send { socket: file, bufs, more: false }), Errno(libc::ENOTSOCK));
    assert_eq!(rig.errno(Op::Accept { listener: file }), Errno(libc::ENOTSOCK));
    assert_eq!(rig.errno(Op::Shutdown { socket: file }), Errno(libc::ENOTSOCK));
    rig.settled();
}
