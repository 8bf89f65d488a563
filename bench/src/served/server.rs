//! Runs the server under test as a child process, which is this program again or another build, and
//! sends it admin and stats requests.

use std::collections::VecDeque;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use ringlog::client::{Backoff, Client, Options};
use ringlog::protocol::api::{Message, Request, encode_request};
use ringlog::protocol::metadata::{MetadataRequest, MetadataResponse, PartitionMeta};
use ringlog::protocol::stats::{StatsRequest, StatsResponse, flags};
use ringlog::protocol::topics::{CreateRequest, CreateResponse, DeleteRequest, DeleteResponse};
use ringlog::server::config::{BusyPollFlag, Flags};
use ringlog::server::run;
use ringlog::types::{Handle, ShardId};

use super::subject::flag_value;
use crate::figures::histogram::Latencies;
use crate::figures::row::{Calls, Served};
use crate::figures::slices::Look;
use crate::load::wire::{self, HEAD_LEN};
use crate::machine::device::Device;
use crate::sys;

/// The server prints this, followed by HOST:PORT, once a shard accepts connections.
const LISTENING: &str = "listening on ";
const START_MAX: Duration = Duration::from_secs(15);
const STOP_MAX: Duration = Duration::from_secs(15);
/// The request timeout. It is enough to create a thousand partitions.
const ANSWER_MAX: Duration = Duration::from_secs(60);
/// Number of lines kept from the server's standard error, to explain an exit.
const LAST_WORDS: usize = 8;
/// Prefix of the environment variables that configure the server.
const SETTINGS: &str = "RINGLOG_";

/// Arguments of the child process that runs the server.
#[derive(clap::Args)]
pub struct Serve {
    #[command(flatten)]
    flags: Flags,
}

/// Runs the server in the child process.
pub fn serve(Serve { mut flags }: Serve) -> Result<(), String> {
    sys::end_with_parent().map_err(|error| format!("prctl: {error}"))?;
    pin(&mut flags).map_err(|error| format!("--cores {:?}: {error}", flags.cores))?;
    run(flags).map_err(|error| error.to_string())
}

/// Confines all threads of the server to its shards' CPUs, so that none takes time from a load
/// thread. Busy polling is decided first, because afterwards the server would think that its
/// clients need the same cores.
fn pin(flags: &mut Flags) -> io::Result<()> {
    let cpus = flags.cores.iter().flat_map(|list| list.split(','));
    let cpus: Vec<usize> = cpus.filter_map(|cpu| cpu.parse().ok()).collect();
    flags.busy_poll = Some(flags.busy_poll.unwrap_or(BusyPollFlag::Auto).decided());
    if cpus.is_empty() { Ok(()) } else { sys::confine_to(&cpus) }
}

pub struct Setup<'a> {
    pub data_dir: &'a Path,
    /// Flags for `ringlog serve`, as one would type them.
    pub flags: &'a str,
    /// Another build of `ringlog`; without it, this program runs the server that it contains.
    pub binary: Option<&'a Path>,
    /// The CPU of the only shard, unless the flags name others.
    pub cpu: Option<usize>,
}

pub struct Server {
    child: Child,
    pub addr: SocketAddr,
    last_words: Arc<Mutex<VecDeque<String>>>,
}

/// The server's description of itself.
#[derive(Clone, Debug)]
pub struct Greeting {
    pub engine: String,
    /// Its version and its write method.
    pub server: String,
    /// The address of each of its shards.
    pub shards: Vec<SocketAddr>,
}

/// The offsets that a partition holds; `end` is exclusive.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub struct Ends {
    pub start: i64,
    pub end: i64,
}

impl Server {
    pub fn start(setup: &Setup<'_>) -> io::Result<Server> {
        std::fs::create_dir_all(setup.data_dir)?;
        let flags = setup.flags.split_whitespace();
        let mut command = match setup.binary {
            Some(binary) => {
                let mut command = Command::new(binary);
                command.arg("serve");
                command
            }
            None => own("__serve", None)?,
        };
        if flag_value(setup.flags, "--cores").is_none() {
            command.args(["--shards", "1"]).args(setup.cpu.map(|cpu| format!("--cores={cpu}")));
        }
        command.args(["--listen", "127.0.0.1:0"]).args(flags);
        command.arg("--data-dir").arg(setup.data_dir);
        Server::spawn(command).map_err(|error| match setup.binary {
            Some(binary) => io::Error::new(error.kind(), format!("{}: {error}", binary.display())),
            None => error,
        })
    }

    /// Starts the baseline server on tokio-uring, which appends to `file`.
    pub fn start_loop(file: &Path, cpu: Option<usize>) -> io::Result<Server> {
        let mut command = own("__loop", cpu)?;
        command.arg(file);
        Server::spawn(command)
    }

    fn spawn(mut command: Command) -> io::Result<Server> {
        // The run alone decides how its server is configured, not the user's environment.
        for (name, _) in std::env::vars_os() {
            if name.to_string_lossy().starts_with(SETTINGS) {
                command.env_remove(name);
            }
        }
        sys::end_with_this(&mut command);
        let mut child =
            command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()?;
        let lines = read_lines(child.stdout.take());
        let last_words = keep_last_words(child.stderr.take());
        let nowhere = SocketAddr::from(([127, 0, 0, 1], 0));
        let mut server = Server { child, addr: nowhere, last_words };
        server.addr = server.wait_until_listening(&lines)?;
        Ok(server)
    }

    fn wait_until_listening(&mut self, lines: &Receiver<String>) -> io::Result<SocketAddr> {
        let deadline = Instant::now() + START_MAX;
        loop {
            match lines.recv_timeout(Duration::from_millis(20)) {
                Ok(line) => {
                    if let Some(at) = line.split_once(LISTENING).map(|(_, at)| at) {
                        return parse_address(at);
                    }
                }
                Err(_) if self.child.try_wait()?.is_some() => {
                    return Err(io::Error::other(format!("the server ended: {}", self.said())));
                }
                Err(_) if Instant::now() >= deadline || sys::stopped() => {
                    let said = self.said();
                    return Err(io::Error::other(format!("the server does not listen: {said}")));
                }
                Err(_) => std::thread::sleep(Duration::from_millis(5)),
            }
        }
    }

    fn said(&self) -> String {
        // The server's last line may still be in the pipe.
        std::thread::sleep(Duration::from_millis(20));
        let words = self.last_words.lock().map(|words| words.iter().cloned().collect::<Vec<_>>());
        words
            .ok()
            .filter(|words| !words.is_empty())
            .map_or("it printed nothing".into(), |all| all.join("; "))
    }

    pub fn pid(&self) -> u32 {
        self.child.id()
    }

    /// Ends the server with SIGKILL, as if it had crashed.
    pub fn kill(self) {
        drop(self);
    }

    /// Asks the server to stop (SIGTERM), and waits until it has.
    pub fn stop(mut self) -> io::Result<()> {
        sys::terminate(&self.child)?;
        let deadline = Instant::now() + STOP_MAX;
        while Instant::now() < deadline {
            if let Some(status) = self.child.try_wait()? {
                return match status.success() {
                    true => Ok(()),
                    false => Err(io::Error::other(format!("{status}: {}", self.said()))),
                };
            }
            std::thread::sleep(Duration::from_millis(5));
        }
        Err(io::Error::other("the server did not stop")) // dropping kills it
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        // An error means that the server has already ended.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// A command that runs this program with a hidden subcommand.
fn own(role: &str, cpu: Option<usize>) -> io::Result<Command> {
    let mut command = Command::new(std::env::current_exe()?);
    command.arg(role).args(cpu.map(|cpu| format!("--cpu={cpu}")));
    Ok(command)
}

/// Asks the server to describe itself, and checks that each shard's address leads to that shard.
pub fn greet(addr: SocketAddr) -> io::Result<Greeting> {
    let client_name = "ringlog-bench".to_owned();
    let options = Options { client_name, request_timeout: ANSWER_MAX, ..Options::default() };
    let once = Backoff { attempts_max: 1, ..Backoff::default() };
    let mut client = Client::connect(&addr.to_string(), options, once).map_err(io::Error::other)?;
    let info = client.info().clone();
    let shards = (0..=u16::MAX).take(info.shards.len()).map(|shard| {
        parse_address(client.open(ShardId(shard)).map_err(io::Error::other)?.address())
    });
    let shards = shards.collect::<io::Result<_>>()?;
    Ok(Greeting { engine: info.engine, server: info.server, shards })
}

/// Creates a topic. Returns the handle and the shard of each of its partitions, in order.
pub fn create_topic(
    addr: SocketAddr,
    name: &str,
    partitions: u32,
    configs: &[(&str, &str)],
) -> io::Result<Vec<(Handle, usize)>> {
    let request = CreateRequest { name, partitions, configs: configs.to_vec() };
    let placed: Vec<(Handle, usize)> = ask(addr, &request, |made: CreateResponse<'_>| {
        made.partitions.iter().map(|placed| (placed.handle, placed.shard.0.into())).collect()
    })?;
    match placed.len() == partitions as usize {
        true => Ok(placed),
        false => Err(io::Error::other(format!("{} of {partitions} partitions", placed.len()))),
    }
}

pub fn delete_topic(addr: SocketAddr, name: &str) -> io::Result<()> {
    ask(addr, &DeleteRequest { name }, |_: DeleteResponse| ())
}

/// Samples the counters that change during a trial. The device's are read on this machine.
pub fn look(addr: SocketAddr, device: &Device) -> io::Result<Look> {
    ask(
        addr,
        &StatsRequest { flags: flags::COUNTERS, partitions_max: None },
        |stats: StatsResponse<'_>| {
            let of =
                |name| stats.counters.iter().find(|one| one.name == name).map_or(0, |c| c.value);
            Look {
                at: Instant::now(),
                flushes: of("flushes"),
                segments_rolled: of("segments_rolled"),
                unflushed_bytes: of("unflushed_bytes"),
                device_written: device.counters().map_or(0, |disk| disk.written_bytes),
            }
        },
    )
}

/// The server's cumulative counters and stage histograms at one moment.
#[derive(Clone, Default)]
pub struct Counts {
    records: u64,
    writes: u64,
    flushes: u64,
    journal_commits: u64,
    segments_rolled: u64,
    calls: Calls,
    write: Latencies,
    flush: Latencies,
}

impl Counts {
    /// The difference to `earlier`, which was read `seconds` before, and the latencies of the
    /// flushes since then.
    pub fn since(&self, earlier: &Counts, seconds: f64) -> (Served, Latencies) {
        let writes = self.write.without(&earlier.write);
        let served = Served {
            records: self.records.saturating_sub(earlier.records),
            writes: self.writes.saturating_sub(earlier.writes),
            flushes: self.flushes.saturating_sub(earlier.flushes),
            journal_commits: self.journal_commits.saturating_sub(earlier.journal_commits),
            segments_rolled: self.segments_rolled.saturating_sub(earlier.segments_rolled),
            writes_in_flight: writes.sum_s() / seconds.max(1e-9),
        };
        (served, self.flush.without(&earlier.flush))
    }

    /// The time that the appends since `earlier` waited for a sync. The server times appends, not
    /// syncs. The wait for an `fdatasync` is in the stage `produce.flush`. A write with `RWF_DSYNC`
    /// and a write-behind journal commit are in `produce.write`, so durable appends use the slower
    /// of the two stages.
    pub fn sync_wait_since(&self, earlier: &Counts, is_durable: bool) -> Latencies {
        let write = self.write.without(&earlier.write);
        let flush = self.flush.without(&earlier.flush);
        if is_durable && write.sum_s() > flush.sum_s() { write } else { flush }
    }

    pub fn calls_since(&self, earlier: &Counts) -> Calls {
        Calls {
            enters: self.calls.enters.saturating_sub(earlier.calls.enters),
            others: self.calls.others.saturating_sub(earlier.calls.others),
            sleeps: self.calls.sleeps.saturating_sub(earlier.calls.sleeps),
        }
    }
}

/// Reads the server's counters, which start at 0 when it starts.
pub fn counts(addr: SocketAddr) -> io::Result<Counts> {
    let request = StatsRequest { flags: flags::COUNTERS | flags::HISTOGRAMS, partitions_max: None };
    ask(addr, &request, |stats: StatsResponse<'_>| {
        let of = |name| stats.counters.iter().find(|one| one.name == name).map_or(0, |c| c.value);
        let stage = |name| {
            let found = stats.histograms.iter().find(|one| one.name == name);
            found.and_then(|one| Latencies::from_server(one.data)).unwrap_or_default()
        };
        Counts {
            records: of("records"),
            writes: of("writes"),
            flushes: of("flushes"),
            journal_commits: of("journal_commits"),
            segments_rolled: of("segments_rolled"),
            calls: Calls { enters: of("io_enters"), others: of("io_calls"), sleeps: of("sleeps") },
            write: stage("produce.write"),
            flush: stage("produce.flush"),
        }
    })
}

pub fn counter(addr: SocketAddr, name: &str) -> io::Result<u64> {
    let request = StatsRequest { flags: flags::COUNTERS, partitions_max: None };
    ask(addr, &request, |stats: StatsResponse<'_>| {
        stats.counters.iter().find(|one| one.name == name).map_or(0, |one| one.value)
    })
}

/// The metadata of a topic's first partition. Only the shard that owns it knows its offsets.
fn first_partition(shard: SocketAddr, topic: &str) -> io::Result<PartitionMeta> {
    let request = MetadataRequest::Names(vec![topic]);
    let found = ask(shard, &request, |metadata: MetadataResponse<'_>| {
        metadata.topics.first().and_then(|topic| topic.partitions.first().copied())
    })?;
    match found {
        None => Err(io::Error::other(format!("topic {topic} is gone"))),
        Some(meta) if meta.error != 0 => {
            Err(io::Error::other(format!("topic {topic}: {}", wire::error_words(meta.error))))
        }
        Some(meta) => Ok(meta),
    }
}

/// The handle of a topic's first partition. It changes when the server restarts.
pub fn handle(addr: SocketAddr, topic: &str) -> io::Result<Handle> {
    first_partition(addr, topic).map(|meta| meta.handle)
}

/// The offsets in a topic's first partition. `shard` must be the one that owns it.
pub fn ends(shard: SocketAddr, topic: &str) -> io::Result<Ends> {
    match first_partition(shard, topic)? {
        meta if meta.start < 0 => {
            Err(io::Error::other(format!("topic {topic} moved to another shard")))
        }
        meta => Ok(Ends { start: meta.start, end: meta.high_watermark }),
    }
}

/// Sends a request on a new connection. `take` picks from the answer what the caller needs.
fn ask<'a, R: Request<'a>, T>(
    addr: SocketAddr,
    request: &R,
    take: impl for<'r> FnOnce(R::Response<'r>) -> T,
) -> io::Result<T> {
    let mut frame = Vec::new();
    encode_request(request, 1, &mut frame).map_err(io::Error::other)?;
    let mut stream = TcpStream::connect_timeout(&addr, ANSWER_MAX)?;
    stream.set_read_timeout(Some(ANSWER_MAX))?;
    stream.write_all(&frame)?;
    let mut head = [0; HEAD_LEN];
    stream.read_exact(&mut head)?;
    let len = wire::response_len(&head)?.unwrap_or(HEAD_LEN);
    let mut body = vec![0; len - HEAD_LEN];
    stream.read_exact(&mut body)?;
    Message::parse(&body).map(take).map_err(io::Error::other)
}

fn parse_address(text: &str) -> io::Result<SocketAddr> {
    let word = text.split_whitespace().next().unwrap_or("");
    crate::load::address::resolve(word)
}

/// Forwards lines to a channel. It reads to the end, because a full pipe would block the server.
fn read_lines(from: Option<impl Read + Send + 'static>) -> Receiver<String> {
    let (sender, lines) = channel();
    if let Some(from) = from {
        std::thread::spawn(move || {
            for line in BufReader::new(from).lines().map_while(Result::ok) {
                let _ = sender.send(line); // nobody listens once the server has started
            }
        });
    }
    lines
}

fn keep_last_words(from: Option<impl Read + Send + 'static>) -> Arc<Mutex<VecDeque<String>>> {
    let words = Arc::new(Mutex::new(VecDeque::new()));
    let kept = Arc::clone(&words);
    if let Some(from) = from {
        std::thread::spawn(move || {
            for line in BufReader::new(from).lines().map_while(Result::ok) {
                let Ok(mut words) = kept.lock() else { return };
                if words.len() == LAST_WORDS {
                    words.pop_front();
                }
                words.push_back(line);
            }
        });
    }
    words
}

#[cfg(test)]
mod tests {
    use super::*;
    use ringlog::protocol::api::{Api, encode_response};
    use ringlog::protocol::metadata::TopicMeta;
    use ringlog::protocol::topics::Placed;
    use ringlog::types::ShardId;
    use std::net::TcpListener;

    const TOPIC: &str = "bench";

    /// Answers one request with `response`, whatever it is. Returns the number of the API that was
    /// called.
    fn answer<'m, M: Message<'m>>(
        api: Api,
        response: &M,
    ) -> (SocketAddr, std::thread::JoinHandle<u8>) {
        let mut frame = Vec::new();
        encode_response(api, 1, response, &mut frame).unwrap();
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let addr = listener.local_addr().unwrap();
        let asked = std::thread::spawn(move || {
            let (mut stream, _) = listener.accept().unwrap();
            let mut head = [0; HEAD_LEN];
            stream.read_exact(&mut head).unwrap();
            let length = u32::from_be_bytes([head[0], head[1], head[2], head[3]]) as usize;
            let mut body = vec![0; length + 4 - HEAD_LEN];
            stream.read_exact(&mut body).unwrap();
            stream.write_all(&frame).unwrap();
            head[4]
        });
        (addr, asked)
    }

    #[test]
    fn the_measured_server_polls_as_one_that_a_user_starts() {
        let decided = |flags: &Flags| flags.busy_poll.unwrap_or(BusyPollFlag::Auto).decided();
        for busy_poll in [None, Some(BusyPollFlag::Off)] {
            let mut flags = Flags { busy_poll, ..Flags::default() };
            let unpinned = decided(&flags);
            let pinned = std::thread::spawn(move || {
                flags.cores = Some(sys::allowed_cpus().unwrap()[0].to_string());
                pin(&mut flags).unwrap();
                decided(&flags)
            });
            assert_eq!(pinned.join().unwrap(), unpinned);
        }
    }

    #[test]
    fn a_new_topic_gives_its_handles() {
        let placed = |handle, shard| Placed { handle: Handle(handle), shard: ShardId(shard) };
        let partitions = vec![placed(77, 0), placed(78, 3)];
        let made = CreateResponse { id: [1; 16], partitions, notices: vec![] };
        let (addr, asked) = answer(Api::CreateTopic, &made);
        let placed = create_topic(addr, TOPIC, 2, &[]).unwrap();
        assert_eq!(placed, [(Handle(77), 0), (Handle(78), 3)]);
        assert_eq!(asked.join().unwrap(), Api::CreateTopic.to_wire());
        let (addr, _) = answer(Api::CreateTopic, &made);
        assert!(create_topic(addr, TOPIC, 3, &[]).unwrap_err().to_string().contains("2 of 3"));
    }

    #[test]
    fn writes_in_flight_are_their_number_times_their_time() {
        let writes = |count, us| {
            let mut all = Latencies::default();
            (0..count).for_each(|_| all.record(Duration::from_micros(us)));
            all
        };
        let before = Counts { records: 10, writes: 5, write: writes(5, 900), ..Counts::default() };
        let mut write = writes(2000, 2000);
        write.merge(&before.write);
        let now = Counts { records: 4010, writes: 2005, write, ..Counts::default() };
        let (served, flushes) = now.since(&before, 1.0);
        assert_eq!((served.writes, flushes.summary().n), (2000, 0));
        assert!((served.writes_in_flight - 4.0).abs() < 0.01, "{served:?}");
        assert_eq!(served.records_a_write(), Some(2.0));
        assert_eq!(before.since(&before, 1.0).0.records_a_write(), None);
    }

    fn find(start: i64, high_watermark: i64, error: i16) -> io::Result<Ends> {
        let (index, handle, shard) = (0, Handle(5), ShardId(0));
        let meta = PartitionMeta { index, handle, shard, start, high_watermark, error };
        let topic = TopicMeta { name: TOPIC, id: [1; 16], error: 0, partitions: vec![meta] };
        let metadata = MetadataResponse { cluster_id: "c", server_id: 1, topics: vec![topic] };
        let (addr, asked) = answer(Api::Metadata, &metadata);
        let found = ends(addr, TOPIC);
        assert_eq!(asked.join().unwrap(), Api::Metadata.to_wire());
        found
    }

    #[test]
    fn a_topic_gives_its_ends_or_says_what_is_wrong() {
        assert_eq!(find(3, 90, 0).unwrap(), Ends { start: 3, end: 90 });
        assert!(find(-1, -1, 0).unwrap_err().to_string().contains("another shard"));
        assert!(find(0, 90, 56).unwrap_err().to_string().contains("storage"));
    }

    #[test]
    fn an_address_is_the_word_behind_listening_on() {
        assert_eq!(parse_address("127.0.0.1:7440").unwrap().port(), 7440);
        assert_eq!(parse_address("127.0.0.1:7440 (shard 0)").unwrap().port(), 7440);
        assert!(parse_address("nowhere").is_err());
        assert!(parse_address("").is_err());
    }

    #[test]
    fn last_words_are_the_last_ones() {
        let text: String = (0..20).map(|n| format!("line {n}\n")).collect();
        let words = keep_last_words(Some(io::Cursor::new(text.into_bytes())));
        let deadline = Instant::now() + Duration::from_secs(5);
        while words.lock().unwrap().back().is_none_or(|last| last != "line 19") {
            assert!(Instant::now() < deadline);
            std::thread::yield_now();
        }
        assert_eq!(words.lock().unwrap().len(), LAST_WORDS);
    }
}
