//! A minimal fetch server. It sends a file by read and send, sendfile or splice, without offset
//! lookups.

use std::fs::File;
use std::io::{self, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::os::unix::fs::FileExt;

use serde::{Deserialize, Serialize};

use super::{TrialContext, pinned};
use crate::load::fetch::{self as client, FetchCursor, FetchPlan};
use crate::load::result::LoadResult;
use crate::load::threads::{in_parallel, join};
use crate::load::wire::{self, FETCH_BYTES, FETCH_LEN, FETCHED_HEAD_LEN};
use crate::machine::placement::Placement;
use crate::metrics::row::RawMetrics;
use crate::sys::{self, SplicePipe};

#[derive(Copy, Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FetchMethod {
    Send,
    Sendfile,
    Splice,
}

/// The part of a file that is served: its first `len` bytes.
#[derive(Copy, Clone)]
pub struct ServedFile<'a> {
    pub file: &'a File,
    pub len: u64,
    pub records_per_byte: f64,
    /// True to serve the range once, false to repeat it until the time is up.
    pub once: bool,
    /// Number of connections, which are served round-robin.
    pub readers: usize,
}

/// Runs one server and one client for each pair of CPUs in the placement.
pub fn run(
    ctx: &TrialContext<'_>,
    range: ServedFile<'_>,
    via: FetchMethod,
) -> io::Result<RawMetrics> {
    let Placement { shards, clients, .. } = ctx.placement;
    let on = |(&server, &client)| TrialContext {
        server_cpu: Some(server),
        client_cpu: Some(client),
        ..*ctx
    };
    let mut pairs: Vec<TrialContext<'_>> = shards.iter().zip(clients).map(on).collect();
    let results = in_parallel(&mut pairs, |ctx| run_pair(ctx, range, via))?;
    let cpu = results.iter().map(|(_, cpu)| cpu).sum();
    let load = LoadResult::sum(results.into_iter().map(|(load, _)| load).collect());
    let (server_cpu, engine, extents) = (Some(cpu), "syscall".into(), sys::extents(range.file));
    Ok(RawMetrics { series: None, server_cpu, engine, extents, ..load.into_metrics() })
}

/// Returns the client's result and the server's CPU time.
fn run_pair(
    ctx: &TrialContext<'_>,
    range: ServedFile<'_>,
    via: FetchMethod,
) -> io::Result<(LoadResult, f64)> {
    let listener = sys::listen()?;
    let to = listener.local_addr()?;
    let plan = FetchPlan {
        to: vec![to.into(); range.readers],
        seconds: ctx.seconds,
        bytes_max: if range.once { range.len } else { u64::MAX },
        records_per_byte: range.records_per_byte,
        cpu: ctx.client_cpu,
    };
    let cursors = vec![FetchCursor::anything(); range.readers];
    std::thread::scope(|scope| {
        let server = scope.spawn(|| pinned(ctx.server_cpu, || serve(&listener, range, via)));
        let load = client::run(&plan, &cursors, ctx.device);
        if load.is_err() {
            // These connections unblock a server that still waits in accept.
            (0..range.readers).for_each(|_| drop(TcpStream::connect(to)));
        }
        let served = join(server);
        Ok((load?, served?.1))
    })
}

fn serve(listener: &TcpListener, range: ServedFile<'_>, via: FetchMethod) -> io::Result<()> {
    let accept = |_| {
        let (stream, _) = listener.accept()?;
        sys::set_up_connection(&stream)?;
        Ok(stream)
    };
    let mut streams = (0..range.readers).map(accept).collect::<io::Result<Vec<_>>>()?;
    let mut request = [0; FETCH_LEN];
    let mut buf = vec![0; FETCHED_HEAD_LEN + FETCH_BYTES];
    let pipe = SplicePipe::new(FETCH_BYTES)?;
    let mut pos = 0;
    // The client sends its first request on connection 0 after those on all others.
    for step in 1.. {
        let stream = &mut streams[step % range.readers];
        match stream.read_exact(&mut request) {
            Ok(()) => {}
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => return Ok(()),
            Err(error) => return Err(error),
        }
        let take = (range.len - pos).min(FETCH_BYTES as u64) as usize;
        let head = wire::bare_fetched(&request, take);
        match via {
            FetchMethod::Send => {
                buf[..head.len()].copy_from_slice(&head);
                range.file.read_exact_at(&mut buf[head.len()..head.len() + take], pos)?;
                stream.write_all(&buf[..head.len() + take])?;
            }
            FetchMethod::Sendfile => {
                send_head(stream, &head)?;
                in_parts(pos, take, |pos, len| sys::sendfile(stream, range.file, pos, len))?;
            }
            FetchMethod::Splice => {
                send_head(stream, &head)?;
                in_parts(pos, take, |pos, len| {
                    let filled = pipe.fill(range.file, pos, len)?;
                    in_parts(0, filled, |_, len| pipe.drain(stream, len))?;
                    Ok(filled)
                })?;
            }
        }
        pos = (pos + take as u64) % range.len;
    }
    Ok(())
}

fn send_head(stream: &TcpStream, head: &[u8]) -> io::Result<()> {
    match sys::send_more(stream, head)? {
        n if n == head.len() => Ok(()),
        n => Err(io::Error::other(format!("a blocking socket took {n} bytes of a head"))),
    }
}

/// Transfers `len` bytes from `pos` on, with a system call that may transfer fewer.
fn in_parts(
    pos: u64,
    len: usize,
    mut part: impl FnMut(u64, usize) -> io::Result<usize>,
) -> io::Result<()> {
    let mut moved = 0;
    while moved < len {
        match part(pos + moved as u64, len - moved) {
            Ok(0) => return Err(io::Error::other("the file ended inside the range")),
            Ok(n) => moved += n,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }
    Ok(())
}
