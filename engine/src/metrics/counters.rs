//! The counters and gauges of a shard. A row of the table here is a line of `ringlog stats` and a
//! metric on the Prometheus page.

use crate::io::send_path::SendPath;

/// The metric type of a field of [`Counters`].
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum CounterKind {
    /// A counter: it grows from the server's start on.
    Total,
    /// A gauge: it rises and falls.
    Now,
}

/// The reason for which a produce request was refused. Each has its own counter.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
pub enum RefusedFor {
    NoSpace,
    Poisoned,
    ReadOnly,
    Offline,
    NoResources,
    Unready,
    Elsewhere,
    Invalid,
}

/// Defines [`Counters`] with a field for each row, and [`COUNTERS`].
macro_rules! counters {
    ($($(#[doc = $doc:literal])+ $name:ident: $kind:ident,)+) => {
        /// The counters and gauges of a shard.
        #[derive(Copy, Clone, Debug, Default, PartialEq, Eq)]
        pub struct Counters { $($(#[doc = $doc])+ pub $name: u64,)+ }

        /// Name, type and help text of each counter, in the order of `named`.
        pub const COUNTERS: &[(&str, CounterKind, &str)] =
            &[$((stringify!($name), CounterKind::$kind, concat!($($doc),+)),)+];

        impl Counters {
            pub fn add(&mut self, other: &Counters) {
                $(self.$name += other.$name;)+
            }

            /// Replaces `old` by `new` in a sum that `old` is part of.
            pub fn replace(&mut self, old: &Counters, new: &Counters) {
                $(self.$name = self.$name.wrapping_sub(old.$name).wrapping_add(new.$name);)+
            }

            pub fn named(&self) -> Vec<(&'static str, u64)> {
                vec![$((stringify!($name), self.$name),)+]
            }
        }
    };
}

impl Counters {
    pub fn produce_refused_for(&mut self, reason: RefusedFor) {
        self.produce_refused += 1;
        *match reason {
            RefusedFor::NoSpace => &mut self.produce_refused_no_space,
            RefusedFor::Poisoned => &mut self.produce_refused_poisoned,
            RefusedFor::ReadOnly => &mut self.produce_refused_read_only,
            RefusedFor::Offline => &mut self.produce_refused_offline,
            RefusedFor::NoResources => &mut self.produce_refused_no_resources,
            RefusedFor::Unready => &mut self.produce_refused_unready,
            RefusedFor::Elsewhere => &mut self.produce_refused_elsewhere,
            RefusedFor::Invalid => &mut self.produce_refused_invalid,
        } += 1;
    }

    pub fn count_sent(&mut self, path: SendPath, bytes: u64) {
        *match path {
            SendPath::Send => &mut self.fetch_bytes_send,
            SendPath::SendZc => &mut self.fetch_bytes_send_zc,
            SendPath::Sendfile => &mut self.fetch_bytes_sendfile,
            SendPath::Splice => &mut self.fetch_bytes_splice,
            SendPath::RingSplice => &mut self.fetch_bytes_ring_splice,
        } += bytes;
    }
}

// The comment above each counter is also its HELP text on the metrics page.
counters! {
    /// Iterations of the shard's event loop.
    ticks: Total,
    // The kernel's own accounting misleads: before 6.15 it reports this time as iowait.
    /// Time asleep in the kernel with nothing to do.
    idle_us: Total,
    /// Connections accepted.
    connections_accepted: Total,
    /// Connections closed at once, because there were too many.
    connections_refused: Total,
    /// TLS handshakes that succeeded.
    tls_handshakes: Total,
    /// TLS handshakes that failed, plain clients on a TLS port included.
    tls_handshakes_failed: Total,
    /// Stalled or silent connections closed to free memory or connection slots.
    stalled_closed: Total,
    /// Logins with a password that succeeded.
    logins: Total,
    /// Logins that were refused.
    logins_failed: Total,
    /// Connections closed before their login, after ten seconds or because too many were waiting.
    logins_dropped: Total,
    /// Connections open now.
    connections_open: Now,
    /// Malformed or foreign frames; each closed its connection.
    frames_refused: Total,
    /// Requests of all kinds.
    requests: Total,
    /// Produce requests.
    produce_requests: Total,
    /// Produce requests answered with an error.
    produce_refused: Total,
    /// Produce requests refused because the disk is full.
    produce_refused_no_space: Total,
    /// Produce requests refused because a write or flush of the partition failed.
    produce_refused_poisoned: Total,
    /// Produce requests refused because recovery left the partition read-only.
    produce_refused_read_only: Total,
    /// Produce requests refused because the partition's data directory is offline.
    produce_refused_offline: Total,
    /// Produce requests refused because the process got no file descriptor or memory.
    produce_refused_no_resources: Total,
    /// Produce requests refused because the server was stopping or busy.
    produce_refused_unready: Total,
    /// Produce requests refused because the partition is on another shard, or was deleted.
    produce_refused_elsewhere: Total,
    /// Produce requests refused for an invalid batch, size or sequence number.
    produce_refused_invalid: Total,
    /// Batches appended.
    batches: Total,
    /// Records appended.
    records: Total,
    /// Bytes of appended batches.
    bytes_in: Total,
    /// Produce requests stored in another codec than they came in (compression.type).
    reencoded: Total,
    // The next retention pass may delete them.
    /// Records accepted although they were older than retention.ms.
    records_past_retention: Total,
    /// Fetch requests.
    fetch_requests: Total,
    /// Fetches that waited for new records (long polling).
    fetches_parked: Total,
    /// Times that a fetch examined a partition, even if it only compared offsets.
    fetch_lookups: Total,
    /// Kafka fetch sessions in the cache.
    fetch_sessions: Now,
    /// Memory that the fetch sessions take, as an upper estimate.
    fetch_session_bytes: Now,
    /// Idle fetch sessions evicted from a full cache.
    fetch_sessions_evicted: Total,
    /// Fetches that got no session, or lost theirs, because the cache was full.
    fetch_sessions_refused: Total,
    /// Bytes of batches fetched.
    fetch_bytes: Total,
    /// Bytes that fetches have read from the disk, with their read-ahead.
    fetch_bytes_cold: Total,
    /// Bytes of batches fetched from cached chunks of remote segments.
    remote_fetch_bytes: Total,
    /// Bytes of chunks downloaded into the cache.
    remote_downloaded_bytes: Total,
    /// Reads of a chunk that nobody had to wait for.
    remote_cache_hits: Total,
    /// Chunks downloaded because a reader lacked them, and not by prefetching.
    remote_cache_misses: Total,
    /// Disk space that the chunk cache has reserved.
    remote_cache_bytes: Now,
    /// Times that a fetch or a search parked for a download.
    remote_waits: Total,
    /// Remote reads that failed, because a download took too long or was damaged.
    remote_read_errors: Total,
    /// Fetched bytes sent by send (--fetch-path).
    fetch_bytes_send: Total,
    /// Fetched bytes sent by send-zc.
    fetch_bytes_send_zc: Total,
    /// Fetched bytes sent by sendfile.
    fetch_bytes_sendfile: Total,
    /// Fetched bytes sent by splice.
    fetch_bytes_splice: Total,
    /// Fetched bytes sent by ring-splice.
    fetch_bytes_ring_splice: Total,
    /// Times that a request had to wait for memory or for a flush (backpressure).
    backpressure: Total,
    /// Writes of record batches.
    writes: Total,
    /// Flushes of logs, and commits of the journal.
    flushes: Total,
    /// Flushes done by a syncfs(2) for many logs.
    flushes_together: Total,
    /// Durable writes to the journal.
    journal_commits: Total,
    /// Entries in journal commits; each replaces the fdatasync of one log.
    journal_entries: Total,
    /// Bytes written to the journal, with padding.
    journal_bytes: Total,
    /// Bytes of old commits that no new ones had overwritten, and that were erased with zeros.
    journal_erased_bytes: Total,
    /// Flushes of logs that let journal files be retired.
    journal_checkpoint_flushes: Total,
    /// Times that a log flushed in place because the journal had no free file.
    journal_fallbacks: Total,
    /// Drives whose bandwidth is the limit now, counted once for each shard.
    drives_bandwidth_limited: Now,
    /// Commits that were made in the segments, because the drive's bandwidth was the limit.
    in_place_commits: Total,
    /// Bytes of zero-fill, in segments and in the journal's files.
    zero_fill_bytes: Total,
    /// Errors that took a journal out of use until the next start.
    journal_failures: Total,
    /// Bytes of commits that a start would replay, now.
    journal_live_bytes: Now,
    /// Size of the journal's files, now.
    journal_file_bytes: Now,
    // A power cut could lose what the next three count.
    /// Bytes written and not yet flushed, now.
    unflushed_bytes: Now,
    /// Records given offsets and not yet written, now.
    records_unwritten: Now,
    /// Records written and not yet flushed, now.
    records_unflushed: Now,
    /// Acks that waited for a flush; divided by flushes, the size of a group commit.
    flush_waiters: Total,
    /// Segments rolled because of their size or age.
    segments_rolled: Total,
    /// Segments whose file was created ahead of the roll.
    segments_ready: Total,
    /// Segments that reused the file of a deleted one.
    segments_recycled: Total,
    /// Segments deleted by retention and deleted records.
    segments_deleted: Total,
    /// Bytes of deleted segments.
    bytes_deleted: Total,
    /// Segments aged by their file's mtime, because a timestamp lies in the future.
    segments_from_the_future: Total,
    /// Passes in which a log was compacted.
    compactions: Total,
    /// Bytes of segments that were compacted.
    compaction_bytes_read: Total,
    /// Bytes by which compaction made logs smaller.
    compaction_bytes_freed: Total,
    /// Records that compaction removed.
    compaction_records_removed: Total,
    /// Files of logs open now.
    files_open: Now,
    /// Bytes of batches that recovery read.
    recovery_read_bytes: Total,
    /// Places where recovery truncated a log.
    recovery_cuts: Total,
    /// Bytes that recovery truncated and saved in side files.
    recovery_cut_bytes: Total,
    /// Ranges known to be damaged on the disk, now.
    damaged_ranges: Now,
    /// Batches of idempotent producers that were in the log already.
    duplicates: Total,
    /// Produce requests refused for a gap in a producer's sequences.
    out_of_order: Total,
    /// Idempotent producers that partitions remember now.
    producers_known: Now,
    /// Idempotent producers whose state expired.
    producers_expired: Total,
    /// Times that the shard's thread slept in the kernel.
    sleeps: Total,
    /// Operations submitted to the I/O engine.
    io_submitted: Total,
    /// System calls that submit operations or wait for them.
    io_enters: Total,
    /// System calls made for one operation.
    io_calls: Total,
    /// Operations handed to a worker thread on purpose.
    io_punted: Total,
    /// Zero-copy sends.
    io_by_reference: Total,
    /// Splices that used sendfile instead, because all of the shard's pipes were in use.
    io_splices_without_pipe: Total,
    /// Overflows of the completion queue.
    io_cq_overflows: Total,
    /// Operations delayed by a full submission queue.
    io_refused: Total,
    /// Partitions that the shard serves.
    partitions_open: Now,
    /// Appends written to their segment, for a flush of that file.
    appends_in_place: Total,
    /// Appends written to their segment under the policy or the method dsync.
    appends_dsync: Total,
    /// Appends written to their segment, and then committed by the journal.
    appends_write_through: Total,
    /// Appends committed by the journal before their segment had them.
    appends_write_behind: Total,
    /// Appends committed in their segments, to save a saturated drive the journal's bytes.
    appends_gathered: Total,
    /// Calls of fdatasync(2) for segments, indexes and the journal.
    syncs_fdatasync: Total,
    /// Writes with RWF_DSYNC to segments and the journal.
    syncs_rwf_dsync: Total,
    /// Calls of syncfs(2), each with one fdatasync(2) that is not counted apart.
    syncs_syncfs: Total,
    /// Calls of fsync(2) for directories.
    syncs_fsync: Total,
    /// Segments rolled early, because the indexes had used up their memory.
    segments_rolled_for_memory: Total,
    /// Idempotent producers whose state expired early, because the table of producers was full.
    producers_forgotten: Total,
    /// Turns of work that had waited for a later iteration, because it exceeded the budget.
    backlog_turns: Total,
    /// Steps that ran on the shard's offload thread, such as the decompression of a large batch.
    offloaded_jobs: Total,
    /// Times that a bulk append or a cold read was held back, so that small appends stay fast.
    drive_budget_waits: Total,
    /// Flushes that a drive's budget has asked for before the topic's flush policy would.
    paced_write_backs: Total,
    /// Reads of records or indexes that the drive has failed with EIO.
    read_errors: Total,
    /// Partitions of compacted topics that are not compacted, because of damage or a lasting error.
    uncleanable_partitions: Now,
}
