//! Old clients understand today's server, and today's client understands old servers.
//!
//! `frames.txt` has commands of the released client with each request it sent (`>`), the released
//! server's answer (`<`), and for some what was printed (`|`).

use std::collections::HashMap;
use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex};

use crate::server::{Server, ringlog};
use crate::{RELEASES, released_text};

const HEAD: usize = 12;
const HELLO: u8 = 0;
const CREATE_TOPIC: u8 = 2;
const FETCH: u8 = 7;
const INIT_PRODUCER: u8 = 9;
const ADD_PARTITIONS: u8 = 18;
const END_TRANSACTION: u8 = 19;
/// The features of the released server. Released clients ignore other bits.
const FEATURES: u64 = 3;

/// The fields that released clients read in the answers, as docs/protocol.md had them. Each is
/// `name:type`; a list stands in brackets behind the size of its count. The value of a field that
/// starts with `~` differs from server to server.
const ANSWERS: &[(u8, &str)] = &[
    (
        HELLO,
        "~server:string features:bits ~frame_bytes_max:32 ~in_flight_max:32 ~fetch_bytes_max:32 \
         ~engine:string flush_policy:string policy_level:8 ~promise:string shard:16 \
         32[ host:string ~port:16 ]",
    ),
    (
        1,
        "~cluster:string server_id:32 32[ topic:string ~id:uuid error:16 32[ partition:32 \
         ~handle:32 shard:16 start:64 high_watermark:64 error:16 ] ]",
    ),
    (CREATE_TOPIC, "~id:uuid 32[ ~handle:32 shard:16 ] 32[ ~notice:string ]"),
    (3, ""),
    (
        4,
        "topic:string ~id:uuid 32[ key:string value:string source:8 default:string ] \
         32[ partition:32 ~handle:32 shard:16 start:64 high_watermark:64 staged:64 written:64 \
         durable:64 leader_epoch:32 bytes:64 segments:32 state:string ] 32[ ~notice:string ]",
    ),
    (5, "32[ key:string value:string source:8 default:string ] 32[ ~notice:string ]"),
    (6, "base:64 append_time:64 level_met:8 log_start:64"),
    (FETCH, "16[ ~handle:32 error:16 start:64 high_watermark:64 batches:bytes ]"),
    (8, "offset:64 timestamp:64 leader_epoch:32"),
    (INIT_PRODUCER, "~producer_id:64 epoch:16"),
    (10, "durable:64"),
    (11, "start:64"),
    (
        12,
        "~uptime:64 shards:16 32[ counter:string ~value:64 ] \
         32[ histogram:string unit:string ~buckets:bytes ]",
    ),
    (13, "epoch:32 end:64"),
    (
        14,
        "32[ ~path:string ~id:uuid error:16 why:string ~total:64 ~usable:64 32[ topic:string \
         32[ partition:32 bytes:64 lag:64 ] ] ]",
    ),
    (15, "base:64"),
    (16, "next:64 known_to:64 32[ producer_id:64 first:64 last:64 ]"),
    (17, "kafka_frame:bytes"),
    (ADD_PARTITIONS, "~id:uuid 32[ ~handle:32 shard:16 ] 32[ ~notice:string ]"),
    (END_TRANSACTION, "~producer_id:64 epoch:16"),
];

/// The answer of api 12 when only the busiest partitions were asked for.
const BUSIEST: &str = "~uptime:64 shards:16 32[ ] 32[ ] partitions:32 32[ topic:string \
    partition:32 shard:16 staged:64 written:64 durable:64 ~bytes_in:64 ~bytes_out:64 ]";

/// The answer of api 12 when the lag of consumer groups was asked for.
const LAG: &str = "complete:8 groups:32 total:64 32[ group:string topic:string members:32 lag:64 ]";

struct Exchange {
    request: Vec<u8>,
    answer: Vec<u8>,
}

struct Command {
    line: &'static str,
    exchanges: Vec<Exchange>,
    printed: String,
}

fn bytes_of(hex: &str) -> Vec<u8> {
    let digits = |at| u8::from_str_radix(&hex[at..at + 2], 16).expect("hexadecimal digits");
    (0..hex.len()).step_by(2).map(digits).collect()
}

fn recorded(version: &str) -> Vec<Command> {
    let text = released_text(version, "frames.txt").leak();
    let mut commands: Vec<Command> = Vec::new();
    for line in text.lines() {
        let (kind, rest) = line.split_once(' ').expect("a mark and what it marks");
        if kind == "$" {
            commands.push(Command { line: rest, exchanges: Vec::new(), printed: String::new() });
            continue;
        }
        let command = commands.last_mut().expect("a command stands first");
        match kind {
            ">" => command.exchanges.push(Exchange { request: bytes_of(rest), answer: Vec::new() }),
            "<" => command.exchanges.last_mut().expect("a request").answer = bytes_of(rest),
            _ => command.printed += &format!("{rest}\n"),
        }
    }
    commands
}

/// Reads an answer as released clients do, which refuse what stands behind the last field.
struct Reader<'a> {
    rest: &'a [u8],
    fields: Vec<(String, String)>,
}

impl Reader<'_> {
    fn take(&mut self, len: usize) -> Result<&[u8], String> {
        let (taken, rest) = self.rest.split_at_checked(len).ok_or("it ends too early")?;
        self.rest = rest;
        Ok(taken)
    }

    fn number(&mut self, bits: &str) -> Result<u64, String> {
        let len = bits.parse::<usize>().expect("a number of bits") / 8;
        Ok(self.take(len)?.iter().fold(0, |sum, byte| sum << 8 | u64::from(*byte)))
    }

    fn fields(&mut self, words: &[&str]) -> Result<(), String> {
        let mut at = 0;
        while let Some(word) = words.get(at) {
            if let Some(bits) = word.strip_suffix('[') {
                let end = at + end_of_list(&words[at..]);
                for _ in 0..self.number(bits)? {
                    self.fields(&words[at + 1..end])?;
                }
                at = end + 1;
                continue;
            }
            let (name, kind) = word.split_once(':').expect("a name and a type");
            let value = match kind {
                "string" => {
                    let len = self.number("16")? as usize;
                    String::from_utf8_lossy(self.take(len)?).into_owned()
                }
                "bytes" => {
                    let len = self.number("32")? as usize;
                    format!("{:02x?}", self.take(len)?)
                }
                "uuid" => format!("{:02x?}", self.take(16)?),
                "bits" => (self.number("64")? & FEATURES).to_string(),
                bits => self.number(bits)?.to_string(),
            };
            match name.strip_prefix('~') {
                Some(name) => self.fields.push((name.into(), String::new())),
                None => self.fields.push((name.into(), value)),
            }
            at += 1;
        }
        Ok(())
    }
}

fn end_of_list(words: &[&str]) -> usize {
    let mut depth = 0;
    let ends = |word: &&str| {
        depth += i32::from(word.ends_with('[')) - i32::from(*word == "]");
        depth == 0
    };
    words.iter().position(ends).expect("a closing bracket")
}

fn read(request: &[u8], answer: &[u8]) -> Result<Vec<(String, String)>, String> {
    let api = request[4];
    if answer[4..8] != [api, 0, 0, 0] {
        return Err(format!("the answer's head is {:02x?}", &answer[..HEAD.min(answer.len())]));
    }
    let shape = match (api, request[HEAD..].first_chunk()) {
        (12, Some([0, 0, 0, 8])) => BUSIEST,
        (12, Some([0, 0, 0, 16])) => LAG,
        _ => ANSWERS.iter().find(|(known, _)| *known == api).expect("a shape for each api").1,
    };
    let words: Vec<&str> = shape.split_whitespace().collect();
    let mut reader = Reader { rest: &answer[HEAD..], fields: Vec::new() };
    reader.fields(&words)?;
    match reader.rest.len() {
        0 => Ok(reader.fields),
        more => Err(format!("{more} bytes stand behind the last field")),
    }
}

/// One frame off a stream, or nothing at its end.
pub fn frame(stream: &mut TcpStream) -> Option<Vec<u8>> {
    let mut bytes = vec![0; 4];
    stream.read_exact(&mut bytes).ok()?;
    let len = u32::from_be_bytes(bytes[..4].try_into().expect("four bytes")) as usize;
    bytes.resize(4 + len, 0);
    stream.read_exact(&mut bytes[4..]).ok()?;
    Some(bytes)
}

/// The position of the partition's handle in a request, if it has one.
fn handle_at(api: u8) -> Option<usize> {
    match api {
        FETCH => Some(HEAD + 16),
        6 | 8 | 10 | 11 | 13 | 15 | 16 => Some(HEAD),
        _ => None,
    }
}

/// The handles in the answer to a request that creates partitions.
fn handles(answer: &[u8]) -> Vec<[u8; 4]> {
    let list = answer[HEAD + 16 + 4..answer.len() - 4].chunks(6);
    list.map(|one| one[..4].try_into().expect("four bytes")).collect()
}

#[test]
fn old_clients_understand_todays_answers() {
    replay_requests("0.1.0", 16);
    replay_requests("0.2.0", 18);
    replay_requests("0.3.0", 20);
    replay_requests("0.4.0", 20);
    replay_requests("0.5.0", 20);
}

fn replay_requests(version: &str, api_count: u8) {
    let home = tempfile::tempdir().expect("a directory");
    let server = Server::over(home.path(), &[]);
    let mut stream = TcpStream::connect(server.address()).expect("connects");
    let mut here: HashMap<[u8; 4], [u8; 4]> = HashMap::new();
    let (mut apis, mut producer) = (Vec::new(), Vec::new());
    for command in recorded(version) {
        for Exchange { mut request, answer: old } in command.exchanges {
            let api = request[4];
            if let Some(at) = handle_at(api) {
                let known: [u8; 4] = request[at..at + 4].try_into().expect("four bytes");
                request[at..at + 4].copy_from_slice(&here[&known]);
            }
            if api == END_TRANSACTION {
                let at = request.len() - 1 - producer.len();
                request[at..][..producer.len()].copy_from_slice(&producer);
            }
            stream.write_all(&request).expect("sent");
            let new = frame(&mut stream).expect("an answer");
            if api == INIT_PRODUCER {
                producer = new[HEAD..].to_vec();
            }
            if api == CREATE_TOPIC || api == ADD_PARTITIONS {
                here.extend(handles(&old).into_iter().zip(handles(&new)));
            }
            let wanted = read(&request, &old).expect("the recording is as it was specified");
            let found = read(&request, &new).unwrap_or_else(|why| {
                panic!("released clients fail at the answer to api {api}: {why}")
            });
            let mut rest = found.iter();
            for field in &wanted {
                assert!(
                    rest.any(|new| new == field),
                    "released clients that run `{}` get another answer from api {api}: no \
                     {field:?} in its place among {found:?}",
                    command.line
                );
            }
            apis.push(api);
        }
    }
    apis.sort();
    apis.dedup();
    assert_eq!(apis, (0..api_count).collect::<Vec<u8>>(), "each api is in the recording");
}

/// Answers as the released server did: with what is recorded for such a request.
fn answer(command: &Command, all: &[Command], request: &[u8], port: u16) -> Vec<u8> {
    let everything = all.iter().flat_map(|command| &command.exchanges);
    let candidates: Vec<&Exchange> = command.exchanges.iter().chain(everything).collect();
    let found = candidates
        .iter()
        .find(|known| known.request[4..8] == request[4..8] && known.request[12..] == request[12..])
        .or_else(|| candidates.iter().find(|known| known.request[4..8] == request[4..8]));
    let mut answer = match found {
        Some(known) => known.answer.clone(),
        // UNSUPPORTED_VERSION: no message, and the only version that there was
        None => [&[0, 0, 0, 12, request[4], request[5], 0, 35][..], &[0; 8]].concat(),
    };
    answer[8..12].copy_from_slice(&request[8..12]);
    if request[4] == HELLO {
        let at = answer.len() - 2;
        answer[at..].copy_from_slice(&port.to_be_bytes());
    }
    answer
}

#[test]
fn todays_client_understands_an_old_server() {
    RELEASES.into_iter().for_each(replay_answers);
}

fn replay_answers(version: &str) {
    let all = Arc::new(recorded(version));
    let current = Arc::new(Mutex::new(0));
    let listener = TcpListener::bind("127.0.0.1:0").expect("binds");
    let port = listener.local_addr().expect("bound").port();
    let (commands, now) = (all.clone(), current.clone());
    std::thread::spawn(move || {
        for stream in listener.incoming() {
            let (mut stream, commands, now) =
                (stream.expect("a peer"), commands.clone(), now.clone());
            std::thread::spawn(move || {
                while let Some(request) = frame(&mut stream) {
                    let command = &commands[*now.lock().expect("sound")];
                    if stream.write_all(&answer(command, &commands, &request, port)).is_err() {
                        return; // the command has what it wanted
                    }
                }
            });
        }
    });
    let home = tempfile::tempdir().expect("a directory");
    let input = home.path().join("input");
    std::fs::write(&input, "kitchen:20.5\nhall:19\ncellar:12\n").expect("written");
    for (number, command) in all.iter().enumerate() {
        *current.lock().expect("sound") = number;
        let output = ringlog()
            .args(command.line.split(' '))
            .env("RINGLOG_SERVER", format!("127.0.0.1:{port}"))
            .stdin(std::fs::File::open(&input).expect("opens"))
            .output()
            .expect("runs");
        let printed = String::from_utf8_lossy(&output.stdout);
        let errors = String::from_utf8_lossy(&output.stderr);
        let line = command.line;
        assert!(output.status.success(), "`{line}` fails at a released server: {errors}");
        assert!(
            printed.starts_with(&command.printed),
            "`{line}` prints something else with a released server:\n{printed}instead of\n{}",
            command.printed
        );
    }
}
