//! Measures one-way TCP throughput over loopback.

use std::io::{self, Read, Write};
use std::net::TcpListener;

use super::{TrialContext, may_continue, pinned};
use crate::load::threads::join;
use crate::machine::meter::MachineSnapshot;
use crate::metrics::row::RawMetrics;
use crate::sys;

const RECEIVE_BYTES: usize = 256 << 10;

/// Sends blocks of `block` bytes. A block counts once it has been received.
pub fn one_way(ctx: &TrialContext<'_>, block: usize) -> io::Result<RawMetrics> {
    let listener = sys::listen()?;
    let to = listener.local_addr()?;
    let begin = MachineSnapshot::take(ctx.device);
    let (received, sent) = std::thread::scope(|scope| {
        let receiver = scope.spawn(|| pinned(ctx.server_cpu, || receive(&listener)));
        let sender = pinned(ctx.client_cpu, || {
            let mut stream = sys::connect(to)?;
            let bytes = vec![0x5a; block];
            let mut sent = 0;
            while may_continue(ctx, begin.at, sent) {
                stream.write_all(&bytes)?;
                sent += block as u64;
            }
            Ok(sent)
        });
        Ok::<_, io::Error>((join(receiver)?, sender?))
    })?;
    let window = begin.until_now(ctx.device);
    let short = received.0 != sent.0;
    Ok(RawMetrics {
        bytes: received.0,
        records: received.0 / block as u64,
        requests: received.0 / block as u64,
        accepted: window,
        server_cpu: Some(received.1),
        client_cpu: sent.1,
        engine: "syscall".into(),
        invalid_reason: short.then(|| "bytes were lost on loopback".to_string()),
        ..RawMetrics::default()
    })
}

fn receive(listener: &TcpListener) -> io::Result<u64> {
    let (mut stream, _) = listener.accept()?;
    let mut buf = vec![0; RECEIVE_BYTES];
    let mut received = 0;
    loop {
        match stream.read(&mut buf) {
            Ok(0) => return Ok(received),
            Ok(n) => received += n as u64,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }
}
