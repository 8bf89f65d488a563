//! Measures recovery after SIGKILL: the time until a produce and a fetch succeed again. The log's
//! own tests check that no acked record is lost.

use std::fs;
use std::io::{self, Write};
use std::net::{SocketAddr, TcpStream};
use std::path::Path;
use std::time::{Duration, Instant};

use super::logs::FILLING;
use super::reads::COLD_SECONDS_MAX;
use super::subject::{Place, Subject, Target};
use crate::ceiling::Bench;
use crate::figures::row::{Measured, Restart};
use crate::load::batches::Batches;
use crate::load::fetch::{Cursor, Reader};
use crate::load::produce::{self, Acks};
use crate::load::wire::{Dialect, Frames};
use crate::machine::meter::{Snapshot, Window};
use crate::sys;

const LOOK_EVERY: Duration = Duration::from_millis(20);

pub struct Crash<'a> {
    /// A directory that only this trial uses.
    pub data_dir: &'a Path,
    pub target: &'a Target,
    pub batches: &'a Batches,
    /// The server is killed once it has written this many bytes.
    pub log_bytes: u64,
}

pub fn restart(bench: &Bench<'_>, crash: &Crash<'_>) -> io::Result<Measured> {
    let Crash { data_dir, target, batches, .. } = crash;
    if !target.is_ours() || target.tokio_uring {
        let why = "only a ringlog that the run starts can be killed";
        return Err(io::Error::new(io::ErrorKind::Unsupported, why));
    }
    let (place, bytes) = fill_and_kill(bench, crash)?;
    let begin = Snapshot::take(bench.device);
    let subject = Subject::start(target, data_dir, bench.server_cpu)?;
    let place = subject.again(&place)?;
    let range = subject.ends(&place)?;
    let frames = place.frames(batches);
    let (produced, fetched) = std::thread::scope(|scope| {
        let producer = scope.spawn(|| first_produce(place.addr, &frames, begin.at));
        let fetched = first_fetch(place.addr, Cursor::over(place.log.clone(), range), begin.at);
        let produced = producer.join().unwrap_or_else(|_| Err(io::Error::other("panicked")));
        Ok::<_, io::Error>((produced?, fetched?))
    })?;
    let measured = Measured {
        bytes,
        records: (bytes as f64 * batches.records_per_byte()) as u64,
        requests: 2,
        accepted: Window::between(&begin, &Snapshot::take(bench.device)),
        restart: Some(Restart {
            first_produce_ms: produced.as_secs_f64() * 1e3,
            first_fetch_ms: fetched.as_secs_f64() * 1e3,
            read_bytes: read_bytes(&subject),
        }),
        engine: subject.greeting.engine.clone(),
        flags: vec!["killed during a load; times count from the new start".into()],
        ..Measured::default()
    };
    subject.end()?;
    Ok(measured)
}

/// Puts load on a server until its log is large enough, and kills it. Returns the partition, and
/// the bytes of records in it.
fn fill_and_kill(bench: &Bench<'_>, crash: &Crash<'_>) -> io::Result<(Place, u64)> {
    let subject = Subject::start(crash.target, crash.data_dir, bench.server_cpu)?;
    let topic = subject.topic(crash.target, "killed", 1, crash.batches)?;
    let mut client = produce::Client::connect(FILLING, bench.client_cpu, &topic.doors)?;
    let start = subject.counts()?.unwrap_or_default();
    std::thread::scope(|scope| {
        // The load ends with an error when the server is killed. That is expected, so its result is
        // not used.
        let load = scope.spawn(|| client.turn(bench.device, COLD_SECONDS_MAX, u64::MAX));
        let written = loop {
            std::thread::sleep(LOOK_EVERY);
            let records = subject.counts()?.map_or(0, |now| now.since(&start, 1.0).0.records);
            let bytes = (records as f64 / crash.batches.records_per_byte()) as u64;
            if bytes >= crash.log_bytes || load.is_finished() || sys::stopped() {
                break bytes;
            }
        };
        subject.kill();
        Ok((topic.places[0].clone(), written))
    })
}

fn first_produce(to: SocketAddr, frames: &Frames, since: Instant) -> io::Result<Duration> {
    let mut stream = TcpStream::connect(to)?;
    stream.write_all(frames.stretch(0, frames.start(1)))?;
    let (mut acks, mut is_acked) = (Acks::of(Dialect::Ringlog), false);
    while !is_acked {
        acks.read(&mut stream, |_, _| {
            is_acked = true;
            Ok(())
        })?;
    }
    Ok(since.elapsed())
}

fn first_fetch(to: SocketAddr, cursor: Cursor, since: Instant) -> io::Result<Duration> {
    let mut reader = Reader::connect(to, cursor)?;
    reader.ask()?;
    reader.read_whole()?;
    Ok(since.elapsed())
}

/// Bytes that the process has read, from the page cache or the device.
fn read_bytes(subject: &Subject) -> u64 {
    let path = subject.pid().map(|pid| format!("/proc/{pid}/io"));
    let text = path.and_then(|path| fs::read_to_string(path).ok()).unwrap_or_default();
    let line = text.lines().find_map(|line| line.strip_prefix("rchar: "));
    line.and_then(|number| number.parse().ok()).unwrap_or(0)
}
