//! Holds the house rules that no compiler checks, by reading the source tree as text: layers, sizes
//! of files and functions, private fields, import cycles, unique type names, and the map.

mod debt;
mod imports;

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

const FILE_LINES_MAX: usize = 600;
const FUNCTION_LINES_MAX: usize = 70;
const COLUMNS_MAX: usize = 100;

/// module -> the crate modules it may name. A module may always name itself. Those that are not in
/// `src/` or `engine/src/` come from `wire/`.
const LAYERS: &[(&str, &[&str])] = &[
    ("types", &[]),
    ("errors", &[]),
    ("text", &[]),
    ("deque", &[]),
    ("throttle", &["types"]),
    ("clock", &["types"]),
    ("format", &["types", "errors", "clock"]),
    ("policy", &["types"]),
    ("io", &["types"]),
    ("compaction", &["types", "format", "io"]),
    (
        "log",
        &["types", "deque", "errors", "throttle", "clock", "format", "policy", "io", "compaction"],
    ),
    ("protocol", &["types", "errors"]),
    ("access", &["types"]),
    ("request_error", &["types", "errors", "log", "protocol"]),
    (
        "metadata",
        &["types", "errors", "throttle", "format", "policy", "protocol", "access", "request_error"],
    ),
    ("metrics", &["types", "policy", "io", "metadata"]),
    (
        "messages",
        &[
            "types",
            "clock",
            "errors",
            "format",
            "policy",
            "io",
            "compaction",
            "log",
            "access",
            "request_error",
            "metadata",
            "metrics",
        ],
    ),
    (
        "shard",
        &[
            "access",
            "types",
            "deque",
            "errors",
            "throttle",
            "format",
            "policy",
            "io",
            "compaction",
            "log",
            "protocol",
            "request_error",
            "metadata",
            "metrics",
            "messages",
        ],
    ),
    (
        "server",
        &[
            "types",
            "clock",
            "errors",
            "text",
            "format",
            "policy",
            "io",
            "compaction",
            "log",
            "protocol",
            "throttle",
            "access",
            "metadata",
            "metrics",
            "messages",
            "shard",
            "tools",
        ],
    ),
    ("tools", &["types", "errors", "format", "io"]),
    (
        "cli",
        &[
            "types",
            "errors",
            "text",
            "format",
            "policy",
            "io",
            "compaction",
            "protocol",
            "access",
            "server",
            "tools",
        ],
    ),
    ("main", &["cli"]),
];

/// The same for what server and clients share.
const WIRE_LAYERS: &[(&str, &[&str])] = &[
    ("types", &[]),
    ("errors", &[]),
    ("format", &["types", "errors"]),
    ("protocol", &["types", "errors"]),
];

/// The same for the client library.
const CLIENT_LAYERS: &[(&str, &[&str])] = &[
    ("core", &[]),
    ("error", &["core"]),
    ("files", &[]),
    ("record", &[]),
    ("net", &["core", "files", "record"]),
    ("produce", &["core", "error", "record", "net"]),
    ("consume", &["core", "error", "record", "net", "produce"]),
    ("group", &["core", "error", "record", "net", "produce", "consume"]),
    ("builder", &["core", "error", "record", "net", "produce", "consume"]),
    ("client", &["core", "error", "record", "net", "produce", "consume", "group", "builder"]),
    ("blocking", &["core", "error", "record", "net", "produce", "consume", "group", "builder"]),
];

/// The same for the benchmark, from its system calls to its command line.
const BENCH_LAYERS: &[(&str, &[&str])] = &[
    ("stderr", &[]),
    ("sys", &[]),
    ("text", &[]),
    ("units", &[]),
    ("stats", &[]),
    ("machine", &["sys", "text", "stats"]),
    ("metrics", &["stats", "machine"]),
    ("load", &["sys", "text", "machine", "metrics"]),
    ("ceiling", &["sys", "machine", "metrics", "load"]),
    ("server", &["sys", "machine", "metrics", "load"]),
    ("drivers", &["sys", "machine", "metrics", "load", "ceiling", "server"]),
    ("micro", &["sys", "machine", "metrics", "load", "drivers"]),
    (
        "harness",
        &["sys", "text", "units", "machine", "metrics", "load", "ceiling", "server", "drivers"],
    ),
    ("trials", &["sys", "stats", "metrics", "harness"]),
    ("report", &["text", "stats", "machine", "trials"]),
    ("output", &["text", "stats", "machine", "metrics", "harness", "trials", "report"]),
    (
        "commands",
        &[
            "sys", "text", "units", "stats", "machine", "metrics", "load", "server", "drivers",
            "micro", "harness", "trials", "report", "output",
        ],
    ),
    ("cli", &["ceiling", "server", "harness", "commands"]),
    ("main", &[]),
];

/// Files outside `engine/src/io/` that may hold `unsafe`, each for a reason stated in its header.
const UNSAFE_ELSEWHERE: &[&str] = &[
    "bench/measure/src/sys/codec_library.rs",
    "bench/measure/src/sys/mod.rs",
    "bench/measure/src/sys/process.rs",
    "bench/measure/src/sys/receive.rs",
    "tests/support/confine.rs",
    "tests/support/needs.rs",
    "tests/allocations/counting.rs",
];

/// Structs whose fields are private, by the file that defines them: only that file and the modules
/// below it can change a field, all others have to ask.
const CLOSED_STRUCTS: &[(&str, &str)] = &[
    ("client/src/core/sending.rs", "SendQueues"),
    ("client/src/core/reading.rs", "LogCursor"),
    ("engine/src/log/partition/mod.rs", "Partition"),
    ("engine/src/log/segments/mod.rs", "Segments"),
    ("engine/src/log/segments/segment.rs", "Segment"),
    ("engine/src/log/segments/index.rs", "SegmentIndex"),
    ("engine/src/log/producers/mod.rs", "Producers"),
    ("engine/src/log/producers/transactions.rs", "UnstableTransactions"),
    ("engine/src/log/write/mod.rs", "Writer"),
    ("engine/src/log/durable/mod.rs", "Durable"),
    ("engine/src/log/durable/progress.rs", "Progress"),
    ("engine/src/log/swap_gate.rs", "SwapGate"),
    ("engine/src/log/acks.rs", "Acks"),
    ("engine/src/log/files/mod.rs", "Files"),
    ("engine/src/log/files/log_file.rs", "LogFile"),
    ("engine/src/log/prealloc/mod.rs", "Preallocation"),
    ("engine/src/log/prealloc/space.rs", "PreallocSpace"),
    ("engine/src/log/journal_tail.rs", "JournalTail"),
    ("engine/src/log/seal/mod.rs", "Sealer"),
    ("engine/src/log/seal/reindex.rs", "Reindexer"),
    ("engine/src/log/retention/mod.rs", "Retention"),
    ("engine/src/log/retention/age.rs", "FileAge"),
    ("engine/src/log/lookup/mod.rs", "Lookup"),
    ("engine/src/log/damage.rs", "SegmentDamage"),
    ("engine/src/log/health.rs", "Health"),
    ("src/server/control/mod.rs", "Control"),
    ("src/server/control/lifecycle.rs", "Lifecycle"),
    ("src/server/dirs/mod.rs", "DataDirs"),
    ("src/server/dirs/loaded_dir.rs", "LoadedDir"),
    ("src/server/dirs/removal.rs", "Removals"),
    ("src/server/kafka/topics.rs", "TopicJobs"),
    ("src/server/metrics/collector.rs", "StatsCollector"),
    ("src/server/producer_ids.rs", "ProducerIds"),
    ("src/server/topics/mod.rs", "Topics"),
    ("src/server/topics/groups_link.rs", "GroupsLink"),
    ("src/server/topics/partitions.rs", "PartitionTable"),
    ("src/server/topics/store.rs", "TopicStore"),
    ("src/server/groups/coordinator.rs", "Coordinator"),
    ("src/server/groups/classic/mod.rs", "Members"),
    ("src/server/groups/consumer/group.rs", "ConsumerGroup"),
    ("src/server/groups/consumer/roster.rs", "Roster"),
    ("src/server/groups/offsets.rs", "Offsets"),
    ("src/server/groups/table.rs", "GroupTable"),
    ("src/server/state_store/mod.rs", "StateStore"),
    ("src/server/topic_file/change_log.rs", "TopicWriter"),
    ("engine/src/shard/requests/internal.rs", "InternalRequests"),
    ("engine/src/shard/connections/kafka.rs", "KafkaProtocol"),
    ("engine/src/shard/fetch/kafka/session.rs", "Session"),
    ("engine/src/shard/fetch/kafka/session_cache.rs", "SessionCache"),
    ("engine/src/shard/mod.rs", "Shard"),
    ("engine/src/shard/event_loop/mod.rs", "EventLoop"),
    ("engine/src/metrics/mod.rs", "MetricsRecorder"),
    ("engine/src/shard/connections/mod.rs", "Connections"),
    ("engine/src/shard/connections/connection.rs", "Connection"),
    ("engine/src/shard/connections/queue.rs", "RequestQueue"),
    ("engine/src/shard/connections/receive_buffer.rs", "ReceiveBuffer"),
    ("engine/src/shard/connections/transport.rs", "Transport"),
    ("engine/src/shard/partitions/mod.rs", "Partitions"),
    ("engine/src/shard/partitions/scheduler.rs", "Scheduler"),
    ("engine/src/shard/partitions/totals.rs", "Totals"),
    ("engine/src/shard/partitions/open_files.rs", "OpenFiles"),
    ("engine/src/shard/partitions/log_memory.rs", "LogMemory"),
    ("engine/src/shard/partitions/open_partition.rs", "OpenPartition"),
    ("engine/src/shard/disk/mod.rs", "Disk"),
    ("engine/src/shard/disk/admission.rs", "AppendAdmission"),
    ("engine/src/shard/disk/flushes.rs", "Flushes"),
    ("engine/src/shard/partitions/journal/mod.rs", "Journals"),
    ("engine/src/shard/partitions/journal/commit.rs", "Committer"),
    ("engine/src/shard/partitions/journal/files.rs", "JournalFiles"),
    ("engine/src/shard/produce/mod.rs", "Produce"),
    ("engine/src/shard/fetch/mod.rs", "Fetches"),
    ("engine/src/shard/cold_reads/read_ahead.rs", "ReadAheadState"),
];

/// A layer, the struct that holds its parts, and the only files there that may give it methods: a
/// method elsewhere would be a part that reaches into all others.
const METHODS_STAND_IN: &[(&str, &str, &[&str])] = &[
    (
        "src/server/",
        "Control",
        &[
            "src/server/control/mod.rs",
            "src/server/control/requests.rs",
            "src/server/control/maintenance.rs",
        ],
    ),
    (
        "src/server/",
        "Topics",
        &[
            "src/server/topics/mod.rs",
            "src/server/topics/create.rs",
            "src/server/topics/add_partitions.rs",
            "src/server/topics/alter.rs",
            "src/server/topics/delete.rs",
            "src/server/topics/reassign.rs",
        ],
    ),
    (
        "engine/src/log/",
        "Partition",
        &[
            "engine/src/log/partition/mod.rs",
            "engine/src/log/partition/append.rs",
            "engine/src/log/partition/requests.rs",
            "engine/src/log/partition/accessors.rs",
            "engine/src/log/partition/rollback.rs",
            "engine/src/log/partition/checked.rs",
            "engine/src/log/partition/close.rs",
            "engine/src/log/partition/compacted.rs",
            "engine/src/log/partition/inspected.rs",
            "engine/src/log/partition/journaled.rs",
            "engine/src/log/partition/tiered.rs",
            "engine/src/log/partition/transactions.rs",
        ],
    ),
    (
        "engine/src/shard/",
        "Shard",
        &[
            "engine/src/shard/mod.rs",
            "engine/src/shard/iteration.rs",
            "engine/src/shard/inbox.rs",
            "engine/src/shard/stop.rs",
        ],
    ),
    (
        "engine/src/shard/",
        "Partitions",
        &[
            "engine/src/shard/partitions/mod.rs",
            "engine/src/shard/partitions/open.rs",
            "engine/src/shard/partitions/plan.rs",
            "engine/src/shard/partitions/close.rs",
            "engine/src/shard/partitions/compact.rs",
            "engine/src/shard/partitions/upload.rs",
        ],
    ),
];

/// The source directory of each crate.
const CRATE_DIRS: &[&str] =
    &["src", "engine/src", "wire/src", "kafka/src", "client/src", "bench/src", "bench/measure/src"];

/// Names that several public or crate-wide types may have, each with the reason.
const SHARED_TYPE_NAMES: &[(&str, &str)] = &[
    ("Client", "one for each API of the client: async and blocking"),
    ("Consumer", "likewise"),
    ("Delivery", "likewise"),
    ("Producer", "likewise"),
    ("Error", "the error type of a module"),
    ("Record", "a Kafka record: owned in the client, borrowed in a batch"),
    ("Reader", "a cursor over a message, in each of the two protocols"),
    ("Writer", "likewise"),
    ("Request", "a request, in each of the two protocols"),
    ("SplicePipe", "the pipe of a splice, in the server and in the benchmark's baseline"),
];

struct Source {
    path: String,
    text: String,
}

impl Source {
    /// The lines before the file's own test module.
    fn code(&self) -> &str {
        match self.text.find("\n#[cfg(test)]\nmod tests {") {
            Some(end) => &self.text[..end],
            None => &self.text,
        }
    }
}

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

fn collect(dir: &Path, found: &mut Vec<PathBuf>) {
    let Ok(entries) = fs::read_dir(dir) else { return };
    for entry in entries.flatten() {
        let path = entry.path();
        if path.is_dir() {
            collect(&path, found);
        } else {
            found.push(path);
        }
    }
}

fn files(dirs: &[&str], extension: &str) -> Vec<Source> {
    let mut found = Vec::new();
    for dir in dirs {
        collect(&root().join(dir), &mut found);
    }
    found.retain(|path| path.extension().is_some_and(|e| e == extension));
    found.sort();
    // One crate's directory lies within another's.
    found.dedup();
    found
        .into_iter()
        .map(|path| Source {
            text: fs::read_to_string(&path).expect("source is UTF-8"),
            path: path.strip_prefix(root()).expect("under the root").display().to_string(),
        })
        .collect()
}

/// All Rust files but the generated ones.
fn rust() -> Vec<Source> {
    let crates = CRATE_DIRS.iter().map(|dir| dir.trim_end_matches("/src"));
    let dirs: Vec<&str> = crates.chain(["tests", "fuzz"]).collect();
    files(&dirs, "rs").into_iter().filter(|s| !s.path.contains("/target/")).collect()
}

fn report(what: &str, faults: Vec<String>) {
    assert!(faults.is_empty(), "{what}:\n  {}", faults.join("\n  "));
}

/// `src/server/dirs/mod.rs` below `src/` -> `server`; `src/main.rs` -> `main`.
fn module_of<'p>(path: &'p str, below: &str) -> Option<&'p str> {
    let inner = path.strip_prefix(below)?;
    let first = inner.split('/').next()?;
    match first.strip_suffix(".rs").unwrap_or(first) {
        // These are the root, and the entry points of tests into all layers.
        "lib" | "internals" => None,
        module => Some(module),
    }
}

/// Names behind `crate::` (or `ringlog::` in the binary), braces expanded one level.
fn crate_names(line: &str, prefix: &str) -> Vec<String> {
    let mut names = Vec::new();
    for (at, _) in line.match_indices(prefix) {
        let boundary = line[..at].chars().next_back().is_none_or(|c| !c.is_alphanumeric());
        let rest = &line[at + prefix.len()..];
        let word = |s: &str| -> String {
            s.trim().chars().take_while(|c| c.is_alphanumeric() || *c == '_').collect()
        };
        match rest.strip_prefix('{') {
            _ if !boundary => {}
            Some(list) => names.extend(list.split(',').map(word)),
            None => names.push(word(rest)),
        }
    }
    names.retain(|name| !name.is_empty());
    names
}

#[test]
fn layers_name_only_what_stands_below_them() {
    let mut faults = wrong_edges("src/", LAYERS);
    faults.extend(wrong_edges("engine/src/", LAYERS));
    faults.extend(wrong_edges("wire/src/", WIRE_LAYERS));
    faults.extend(wrong_edges("client/src/", CLIENT_LAYERS));
    faults.extend(wrong_edges("bench/src/", BENCH_LAYERS));
    faults.extend(wrong_edges("bench/measure/src/", BENCH_LAYERS));
    report("edges that the layer tables forbid", faults);
}

fn wrong_edges(below: &str, layers: &[(&str, &[&str])]) -> Vec<String> {
    let mut faults = Vec::new();
    for source in rust() {
        let Some(module) = module_of(&source.path, below) else { continue };
        let Some((_, allowed)) = layers.iter().find(|(name, _)| *name == module) else {
            faults.push(format!("{}: module {module} is not in the table", source.path));
            continue;
        };
        let code = source.code();
        for (number, line) in code.lines().enumerate() {
            if line.trim_start().starts_with("//") {
                continue;
            }
            let is_binary = below == "src/" && module == "main";
            let prefix = if is_binary { "ringlog::" } else { "crate::" };
            for name in crate_names(line, prefix) {
                let known = layers.iter().any(|(layer, _)| *layer == name);
                if known && name != module && !allowed.contains(&name.as_str()) {
                    faults.push(format!("{}:{}: {module} -> {name}", source.path, number + 1));
                }
            }
            if line.contains("super::super") {
                faults.push(format!("{}:{}: super::super", source.path, number + 1));
            }
        }
    }
    faults
}

#[test]
fn files_open_with_their_map_and_stay_small() {
    let mut faults = Vec::new();
    for source in rust() {
        if !source.text.starts_with("//!") {
            faults.push(format!("{}: does not open with //!", source.path));
        }
        let lines = source.code().lines().count();
        if lines > FILE_LINES_MAX && !source.path.starts_with("tests/") {
            faults.push(format!("{}: {lines} lines without tests", source.path));
        }
        for (number, line) in source.text.lines().enumerate() {
            if line.chars().count() > COLUMNS_MAX {
                faults.push(format!("{}:{}: over {COLUMNS_MAX} columns", source.path, number + 1));
            }
            if !line.is_ascii() {
                faults.push(format!("{}:{}: not ASCII", source.path, number + 1));
            }
        }
        let name = source.path.rsplit('/').next().unwrap_or_default();
        if name == "utils.rs" || name.contains("_v2") {
            faults.push(format!("{}: a name that says nothing", source.path));
        }
    }
    report("files", faults);
}

#[test]
fn functions_stay_on_one_screen() {
    let mut faults = Vec::new();
    for source in rust() {
        let mut open: Option<(usize, usize, String)> = None;
        for (number, line) in source.text.lines().enumerate() {
            let indent = line.len() - line.trim_start().len();
            let head = line.trim_start();
            let is_fn = head.starts_with("fn ") || head.contains(" fn ") && head.ends_with('{');
            if open.is_none() && is_fn && !head.starts_with("//") && !head.contains("\"") {
                open = Some((number, indent, head.to_string()));
            }
            let Some((start, at, name)) = &open else { continue };
            let closes = indent == *at && (head == "}" || head.ends_with(';') || head == "};");
            if closes || (number == *start && head.ends_with('}')) {
                let lines = number - start + 1;
                if lines > FUNCTION_LINES_MAX {
                    faults.push(format!("{}:{}: {lines} lines: {name}", source.path, start + 1));
                }
                open = None;
            }
        }
    }
    report(&format!("functions over {FUNCTION_LINES_MAX} lines"), faults);
}

#[test]
fn parts_keep_their_fields_to_themselves() {
    let mut faults = Vec::new();
    for (path, name) in CLOSED_STRUCTS {
        let text = fs::read_to_string(root().join(path)).unwrap_or_default();
        let is_head = |line: &&str| {
            let named = line.split_once("struct ").map(|(_, rest)| rest);
            let rest = named.and_then(|rest| rest.strip_prefix(name));
            rest.is_some_and(|rest| rest.starts_with([' ', '<', '(']))
        };
        let Some(head) = text.lines().position(|line| is_head(&line)) else {
            faults.push(format!("{path}: no struct {name}"));
            continue;
        };
        let body = text.lines().enumerate().skip(head + 1).take_while(|(_, line)| *line != "}");
        let open =
            body.filter(|(_, line)| line.trim_start().split([' ', '(']).next() == Some("pub"));
        faults.extend(open.map(|(at, line)| format!("{path}:{}: {name}: {line}", at + 1)));
    }
    report("fields that others can change", faults);
}

#[test]
fn who_holds_parts_has_its_methods_in_few_files() {
    let mut faults = Vec::new();
    for source in rust() {
        for (number, line) in source.text.lines().enumerate() {
            let Some(name) = struct_with_methods(line) else { continue };
            let is_elsewhere = |(layer, holder, files): &(&str, &str, &[&str])| {
                source.path.starts_with(layer)
                    && *holder == name
                    && !files.contains(&source.path.as_str())
            };
            if METHODS_STAND_IN.iter().any(is_elsewhere) {
                faults.push(format!("{}:{}: impl {name}", source.path, number + 1));
            }
        }
    }
    report("methods outside the files on the list", faults);
}

/// `impl<I: Io> Shard<I> {` -> `Shard`; nothing for the implementation of a trait.
fn struct_with_methods(line: &str) -> Option<&str> {
    let rest = line.strip_prefix("impl").filter(|_| !line.contains(" for "))?;
    let rest = match rest.strip_prefix('<') {
        Some(generics) => generics.split_once("> ")?.1,
        None => rest.trim_start(),
    };
    rest.split(|c: char| !c.is_alphanumeric() && c != '_').next()
}

#[test]
fn unsafe_stays_in_its_cage() {
    let mut faults = Vec::new();
    for source in rust() {
        let caged = source.path.starts_with("engine/src/io/")
            || UNSAFE_ELSEWHERE.contains(&source.path.as_str())
            || source.path == "tests/tidy/main.rs";
        let loose = source.text.lines().any(|line| {
            let line = line.trim_start();
            !line.starts_with("//") && (line.contains("unsafe {") || line.contains("unsafe impl"))
        });
        if loose && !caged {
            faults.push(source.path);
        }
    }
    report("unsafe outside io/", faults);
}

/// A simulation replaces that one source, so that its seeds replay.
#[test]
fn random_ids_have_one_source() {
    let draws = |source: &Source| source.code().contains("Uuid::new_v4");
    let server = ["src", "engine/src"].into_iter().flat_map(product_files);
    let others = server.filter(draws).map(|source| source.path);
    report(
        "ids that bypass format::random",
        others.filter(|it| it != "engine/src/format/random.rs").collect(),
    );
}

#[test]
fn outside_bytes_are_never_indexed_or_unwrapped() {
    for module in [
        "engine/src/format/mod.rs",
        "wire/src/format/mod.rs",
        "wire/src/protocol/mod.rs",
        "kafka/src/lib.rs",
    ] {
        let text = fs::read_to_string(root().join(module)).expect("module root");
        for lint in ["clippy::indexing_slicing", "clippy::unwrap_used"] {
            assert!(text.contains(lint), "{module} does not deny {lint}");
        }
    }
}

/// A letter with a number, as in a list of rules, sends the reader away to look for that list.
/// Comments, messages and documents give the reason itself. Headers of files say what the file is
/// for, in sentences.
#[test]
fn reasons_stand_in_words_not_as_numbers_of_rules() {
    let is_number = |word: &str| {
        let digits = word.strip_prefix(['D', 'K', 'M', 'R']).unwrap_or_default();
        (1..=2).contains(&digits.len()) && digits.bytes().all(|byte| byte.is_ascii_digit())
    };
    let mut sources = rust();
    sources.extend(files(&["docs"], "md"));
    let mut faults = Vec::new();
    for source in sources.iter().filter(|source| source.path != "tests/tidy/main.rs") {
        for (number, line) in source.text.lines().enumerate() {
            let words = line.replace("Cloudflare R2", "");
            let has_number = words.split(|c: char| !c.is_ascii_alphanumeric()).any(is_number);
            let is_form = line.starts_with("//! Owns: ") || line.contains("Never does: ");
            if has_number || is_form {
                faults.push(format!("{}:{}: {}", source.path, number + 1, line.trim()));
            }
        }
    }
    report("numbers of rules, and headers that are forms", faults);
}

#[test]
fn nothing_is_left_for_later() {
    let words =
        [["TO", "DO"].concat(), ["FIX", "ME"].concat(), ["XX", "X"].concat(), "todo!(".into()];
    let mut faults = Vec::new();
    for source in rust() {
        for (number, line) in source.text.lines().enumerate() {
            if source.path != "tests/tidy/main.rs" && words.iter().any(|word| line.contains(word)) {
                faults.push(format!("{}:{}: {}", source.path, number + 1, line.trim()));
            }
        }
    }
    report("left for later", faults);
}

#[test]
fn every_part_is_on_the_map_and_every_cargo_call_names_its_workspace() {
    let map = fs::read_to_string(root().join("ARCHITECTURE.md")).expect("ARCHITECTURE.md");
    let mut faults = Vec::new();
    // The inside of a layer is explained by its `mod.rs`.
    for source in files(&["src", "engine/src"], "rs") {
        let (crate_dir, inner) = source.path.split_once("src/").expect("a source");
        let Some((layer, _)) = inner.split_once('/') else { continue };
        let folder = format!("{crate_dir}src/{layer}");
        if let ["log" | "shard" | "server", part, "mod.rs"] = Vec::from_iter(inner.split('/'))[..] {
            let layer = fs::read_to_string(root().join(&folder).join("mod.rs")).expect("mod.rs");
            if !layer
                .lines()
                .any(|line| line.starts_with("//!") && line.contains(&format!("{part}/")))
            {
                faults.push(format!("{folder}/mod.rs has no line on `{part}/`"));
            }
        }
        if !map.contains(&format!("| `{folder}/` |")) {
            faults.push(format!("ARCHITECTURE.md has no line on `{folder}/`"));
        }
    }
    for path in map.split('`').filter(|word| word.ends_with(".rs") && word.contains('/')) {
        if !["", "src", "engine/src"].iter().any(|dir| root().join(dir).join(path).exists()) {
            faults.push(format!("ARCHITECTURE.md names {path}, which does not exist"));
        }
    }
    faults.sort();
    faults.dedup();
    let mut scripts = vec![root().join("README.md"), root().join(".ci/run")];
    collect(&root().join("scripts"), &mut scripts);
    for path in scripts {
        let Ok(text) = fs::read_to_string(&path) else { continue };
        for line in text.lines().filter(|line| !line.trim_start().starts_with('#')) {
            let call = ["cargo build", "cargo test", "cargo clippy", "cargo check", "cargo doc"]
                .iter()
                .any(|call| line.contains(call));
            // The workspace's features would replace this crate's pure-Rust zstd.
            let allowed = ["--workspace", "--version", "--package ringlog-wire --lib zstd"];
            if call && !allowed.iter().any(|it| line.contains(it)) {
                faults.push(format!("{}: {}", path.display(), line.trim()));
            }
        }
    }
    report("the map and the calls", faults);
}

/// The files of a crate, without its test modules.
fn product_files(crate_dir: &str) -> Vec<Source> {
    let mut sources = files(&[crate_dir], "rs");
    sources.retain(|s| s.path != "src/main.rs" && !s.path.ends_with("/tests.rs"));
    sources
}

/// `pub(crate) struct Foo<T> {` -> `Foo`; nothing for a less visible type.
fn visible_type(line: &str) -> Option<&str> {
    let line = line.trim_start();
    let rest = line.strip_prefix("pub ").or_else(|| line.strip_prefix("pub(crate) "))?;
    let (keyword, rest) = rest.split_once(' ')?;
    let name = rest.split(|c: char| !c.is_alphanumeric() && c != '_').next()?;
    (["struct", "enum", "trait", "type"].contains(&keyword) && !name.is_empty()).then_some(name)
}

#[test]
fn public_and_crate_wide_types_have_unique_names() {
    let mut files_by_name: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for source in CRATE_DIRS.iter().flat_map(|dir| product_files(dir)) {
        for name in source.code().lines().filter_map(visible_type) {
            files_by_name.entry(name.to_owned()).or_default().push(source.path.clone());
        }
    }
    let mut faults = Vec::new();
    for (name, mut files) in files_by_name {
        // Definitions in one file are alternatives under `cfg`.
        files.dedup();
        let is_allowed = SHARED_TYPE_NAMES.iter().any(|(shared, _)| *shared == name);
        if (files.len() > 1) != is_allowed {
            let note = if is_allowed { " (unique now: remove it from the list)" } else { "" };
            faults.push(format!("{name}: {}{note}", files.join(", ")));
        }
    }
    report("types that share a name", faults);
}

/// Later versions of `idna_adapter` compile ICU's tables, for host names that the flags refuse.
#[test]
fn the_build_does_not_compile_icu() {
    let lock = fs::read_to_string(root().join("Cargo.lock")).expect("Cargo.lock");
    assert!(!lock.contains("name = \"icu_"), "run `cargo update idna_adapter --precise 1.1.0`");
}
