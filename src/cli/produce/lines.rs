//! Splits the input of `ringlog produce` into lines. A thread reads ahead into recycled buffers.
//!
//! A line is whatever ends in the delimiter, which by default is LF or CR LF.

use std::io::{self, Read};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, SyncSender, channel, sync_channel};
use std::thread;
use std::time::Instant;

use memchr::memmem::Finder;

pub const CHUNK_BYTES: usize = 256 << 10;
/// One more than the number of buffers: one is being filled, one is being split, and one is queued.
const CHUNKS: usize = 4;

#[derive(Debug, PartialEq, Eq)]
pub enum NextLine<'a> {
    /// A line without its delimiter.
    Line(&'a [u8]),
    /// No complete line arrived before the deadline.
    Waiting,
    End,
}

#[derive(Debug, thiserror::Error)]
pub enum LineError {
    #[error("line {number} is longer than {max} bytes, the maximum for a batch")]
    TooLong { number: u64, max: usize },
    #[error("reading after line {number}: {source}")]
    Read { number: u64, source: io::Error },
    #[error(
        "the input has CR but no LF: give -D '\\r' if that ends its lines, or -D '\\n' to send it \
         as one record"
    )]
    CrAlone,
}

#[derive(Copy, Clone, PartialEq, Eq)]
pub enum LineEnd<'a> {
    /// The input's last line may also end in a CR, as it does when a shell has removed the LF.
    LfOrCrLf,
    Exactly(&'a [u8]),
}

impl<'a> LineEnd<'a> {
    /// The bytes at which the input is split.
    pub fn delimiter(self) -> &'a [u8] {
        match self {
            LineEnd::LfOrCrLf => b"\n",
            LineEnd::Exactly(bytes) => bytes,
        }
    }
}

type Chunk = io::Result<Vec<u8>>;

/// The bytes that end a line.
#[derive(Clone)]
struct Delimiter {
    finder: Finder<'static>,
    /// A CR before them belongs to the line's end.
    takes_cr: bool,
}

impl Delimiter {
    #[inline]
    fn len(&self) -> usize {
        self.finder.needle().len()
    }

    #[inline]
    fn find(&self, bytes: &[u8]) -> Option<usize> {
        match self.finder.needle() {
            [byte] => memchr::memchr(*byte, bytes),
            _ => self.finder.find(bytes),
        }
    }

    /// Removes from a line what remains of its end after the split.
    #[inline]
    fn trim<'a>(&self, line: &'a [u8]) -> &'a [u8] {
        match line {
            [rest @ .., b'\r'] if self.takes_cr => rest,
            _ => line,
        }
    }

    /// The number of bytes at the end of `chunk` in which an incomplete delimiter may begin.
    fn undecided_len(&self, chunk: &[u8]) -> usize {
        if self.len() == 1 {
            return 0;
        }
        // A search from the end could find other matches: `||` is twice in `|||`.
        let end = self.finder.find_iter(chunk).last().map_or(0, |at| at + self.len());
        (chunk.len() - end).min(self.len() - 1)
    }
}

pub struct LineReader {
    delimiter: Delimiter,
    full: Receiver<Chunk>,
    empty: Sender<Vec<u8>>,
    chunk: Vec<u8>,
    /// Start of the next line in `chunk`.
    at: usize,
    /// The start of a line that continues in the next chunk.
    carry: Vec<u8>,
    /// `carry` was returned as a line and must be cleared.
    carry_used: bool,
    /// Number of the last line returned or skipped, counted from 1.
    number: u64,
    /// Lines before this one are skipped, however long they are.
    first: u64,
    bytes_skipped: u64,
    line_bytes_max: usize,
    ended: bool,
}

impl LineReader {
    /// Starts the read-ahead thread. Lines before number `first` (counted from 1) are skipped.
    pub fn new(
        from: impl Read + Send + 'static,
        end: LineEnd<'_>,
        line_bytes_max: usize,
        first: u64,
    ) -> LineReader {
        assert!((1..CHUNK_BYTES).contains(&end.delimiter().len()));
        let finder = Finder::new(end.delimiter()).into_owned();
        let delimiter = Delimiter { finder, takes_cr: end == LineEnd::LfOrCrLf };
        let (full_sender, full) = sync_channel(CHUNKS);
        let (empty, empty_receiver) = channel();
        for _ in 1..CHUNKS {
            let _ = empty.send(vec![0; CHUNK_BYTES]); // can't fail: the receiver still exists
        }
        let ahead = delimiter.clone();
        thread::spawn(move || read_ahead(from, &ahead, &empty_receiver, &full_sender));
        LineReader {
            delimiter,
            full,
            empty,
            chunk: Vec::new(),
            at: 0,
            carry: Vec::new(),
            carry_used: false,
            number: 0,
            first,
            bytes_skipped: 0,
            line_bytes_max,
            ended: false,
        }
    }

    /// Bytes skipped before the first line.
    pub fn bytes_skipped(&self) -> u64 {
        self.bytes_skipped
    }

    /// Returns the next line, waiting for input until `deadline` if there is one. The last line of
    /// the input needs no delimiter.
    pub fn next(&mut self, deadline: Option<Instant>) -> Result<NextLine<'_>, LineError> {
        if self.carry_used {
            self.carry.clear();
            self.carry_used = false;
        }
        loop {
            self.skip_lines();
            let rest = &self.chunk[self.at..];
            if let Some(len) = self.delimiter.find(rest) {
                let line = self.at..self.at + len;
                self.check_len(len)?;
                self.at = line.end + self.delimiter.len();
                self.number += 1;
                if self.carry.is_empty() {
                    return Ok(NextLine::Line(self.delimiter.trim(&self.chunk[line])));
                }
                self.carry.extend_from_slice(&self.chunk[line]);
                self.carry_used = true;
                return Ok(NextLine::Line(self.delimiter.trim(&self.carry)));
            }
            self.check_len(rest.len())?;
            self.carry.extend_from_slice(rest);
            self.at = self.chunk.len();
            match self.refill(deadline)? {
                Refilled::More => {}
                Refilled::Later => return Ok(NextLine::Waiting),
                Refilled::Never if self.carry.is_empty() => return Ok(NextLine::End),
                Refilled::Never => {
                    self.carry_used = true;
                    self.number += 1;
                    let line = self.delimiter.trim(&self.carry);
                    let has_cr = || str::from_utf8(line).is_ok_and(|text| text.contains('\r'));
                    if self.number == 1 && self.delimiter.takes_cr && has_cr() {
                        return Err(LineError::CrAlone);
                    }
                    return Ok(NextLine::Line(line));
                }
            }
        }
    }

    /// Returns the following lines that are complete in the current chunk. Call this only after
    /// [`Self::next`] has returned a line.
    pub fn buffered(&mut self) -> impl Iterator<Item = &[u8]> {
        let LineReader { delimiter, chunk, at, number, line_bytes_max, .. } = self;
        let chunk = chunk.as_slice();
        std::iter::from_fn(move || {
            let rest = &chunk[*at..];
            let len = delimiter.find(rest).filter(|len| len <= line_bytes_max)?;
            *at += len + delimiter.len();
            *number += 1;
            Some(delimiter.trim(&rest[..len]))
        })
    }

    /// Skips the part of the chunk that precedes line `first`.
    fn skip_lines(&mut self) {
        while self.number + 1 < self.first && self.at < self.chunk.len() {
            let rest = &self.chunk[self.at..];
            let end = self.delimiter.find(rest);
            let len = end.map_or(rest.len(), |at| at + self.delimiter.len());
            self.number += u64::from(end.is_some());
            self.at += len;
            self.bytes_skipped += len as u64;
        }
    }

    /// Checks the length of a line that consists of `carry` and `more` bytes.
    fn check_len(&self, more: usize) -> Result<(), LineError> {
        if self.carry.len() + more > self.line_bytes_max {
            let (number, max) = (self.number + 1, self.line_bytes_max);
            return Err(LineError::TooLong { number, max });
        }
        Ok(())
    }

    fn refill(&mut self, deadline: Option<Instant>) -> Result<Refilled, LineError> {
        if self.ended {
            return Ok(Refilled::Never);
        }
        let received = match deadline {
            None => self.full.recv().map_err(|_| RecvTimeoutError::Disconnected),
            Some(at) => {
                let wait = at.saturating_duration_since(Instant::now());
                if wait.is_zero() {
                    return Ok(Refilled::Later);
                }
                self.full.recv_timeout(wait)
            }
        };
        match received {
            Ok(Ok(chunk)) => {
                let used = std::mem::replace(&mut self.chunk, chunk);
                self.at = 0;
                if used.capacity() > 0 {
                    let _ = self.empty.send(used); // the thread may have ended
                }
                Ok(Refilled::More)
            }
            Ok(Err(source)) => {
                self.ended = true;
                Err(LineError::Read { number: self.number, source })
            }
            Err(RecvTimeoutError::Timeout) => Ok(Refilled::Later),
            Err(RecvTimeoutError::Disconnected) => {
                self.ended = true;
                Ok(Refilled::Never)
            }
        }
    }
}

enum Refilled {
    More,
    Later,
    Never,
}

/// Passes each buffer on after a single `read`, so that lines from a slow pipe are not delayed.
/// No delimiter spans two buffers.
fn read_ahead(
    mut from: impl Read,
    delimiter: &Delimiter,
    empty: &Receiver<Vec<u8>>,
    full: &SyncSender<Chunk>,
) {
    let mut undecided = Vec::new();
    while let Ok(mut chunk) = empty.recv() {
        chunk.resize(CHUNK_BYTES, 0);
        chunk[..undecided.len()].copy_from_slice(&undecided);
        let sent = match from.read(&mut chunk[undecided.len()..]) {
            Ok(0) => return drop(full.send(Ok(undecided))),
            Ok(len) => {
                chunk.truncate(undecided.len() + len);
                undecided.clear();
                undecided.extend(chunk.drain(chunk.len() - delimiter.undecided_len(&chunk)..));
                full.send(Ok(chunk))
            }
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {
                chunk.clear();
                full.send(Ok(chunk))
            }
            Err(error) => full.send(Err(error)),
        };
        if sent.is_err() {
            return; // `LineReader` was dropped
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use std::time::Duration;

    /// A reader that returns short reads, with lengths that cycle through `steps`.
    struct Dribble {
        bytes: Vec<u8>,
        at: usize,
        steps: Vec<usize>,
        turn: usize,
    }

    impl Read for Dribble {
        fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
            let step = self.steps[self.turn % self.steps.len()];
            self.turn += 1;
            let len = step.min(out.len()).min(self.bytes.len() - self.at);
            out[..len].copy_from_slice(&self.bytes[self.at..self.at + len]);
            self.at += len;
            Ok(len)
        }
    }

    const LF: LineEnd<'_> = LineEnd::Exactly(b"\n");

    fn collect(bytes: &[u8], steps: Vec<usize>, max: usize) -> Result<Vec<Vec<u8>>, LineError> {
        collect_to(LF, bytes, steps, max)
    }

    fn collect_to(
        end: LineEnd<'_>,
        bytes: &[u8],
        steps: Vec<usize>,
        max: usize,
    ) -> Result<Vec<Vec<u8>>, LineError> {
        let from = Dribble { bytes: bytes.to_vec(), at: 0, steps, turn: 0 };
        let mut lines = LineReader::new(from, end, max, 1);
        let mut all = Vec::new();
        loop {
            match lines.next(None)? {
                NextLine::Line(line) => {
                    all.push(line.to_vec());
                    all.extend(lines.buffered().map(<[u8]>::to_vec));
                }
                NextLine::Waiting => panic!("without a deadline"),
                NextLine::End => break,
            }
        }
        Ok(all)
    }

    /// The reference implementation.
    fn expected(bytes: &[u8]) -> Vec<Vec<u8>> {
        let mut all: Vec<Vec<u8>> =
            bytes.split(|byte| *byte == b'\n').map(<[u8]>::to_vec).collect();
        if all.last().is_some_and(Vec::is_empty) {
            all.pop();
        }
        all
    }

    proptest! {
        #[test]
        fn lines_are_the_same_however_they_come(
            bytes in prop::collection::vec(prop_oneof![Just(b'\n'), any::<u8>()], 0..400),
            steps in prop::collection::vec(1usize..50, 1..5),
        ) {
            prop_assert_eq!(collect(&bytes, steps, 1000).expect("short lines"), expected(&bytes));
        }

        #[test]
        fn a_line_may_end_in_cr_lf_wherever_a_read_ends(
            text in "[a\r\n]{0,40}\n",
            step in 1usize..9,
        ) {
            let all = collect_to(LineEnd::LfOrCrLf, text.as_bytes(), vec![step], 100);
            let expected = Vec::from_iter(text.lines().map(str::as_bytes));
            prop_assert_eq!(all.expect("short lines"), expected);
        }

        #[test]
        fn a_delimiter_may_span_reads_and_overlap_itself(
            text in "[ab]{0,40}",
            delimiter in "[ab]{1,4}",
            step in 1usize..9,
            skipped in 0usize..3,
        ) {
            let from = Dribble { bytes: text.clone().into(), at: 0, steps: vec![step], turn: 0 };
            let end = LineEnd::Exactly(delimiter.as_bytes());
            let mut lines = LineReader::new(from, end, 100, skipped as u64 + 1);
            let mut all = Vec::new();
            while let NextLine::Line(line) = lines.next(None).expect("short lines") {
                all.push(line.to_vec());
                all.extend(lines.buffered().map(<[u8]>::to_vec));
            }
            let expected = text.split_terminator(&delimiter).skip(skipped).map(str::as_bytes);
            prop_assert_eq!(all, expected.collect::<Vec<_>>());
        }
    }

    #[test]
    fn lines_before_the_first_are_passed_over_however_long() {
        for steps in [vec![1], vec![3], vec![1000]] {
            for (first, wanted) in [(1, None), (3, Some("c d")), (4, Some("d")), (6, Some(""))] {
                let bytes = format!("a\n{}\nc\nd", "b".repeat(200)).into_bytes();
                let from = Dribble { bytes, at: 0, steps: steps.clone(), turn: 0 };
                let mut lines = LineReader::new(from, LF, 10, first);
                let mut got = Vec::new();
                let ended = loop {
                    match lines.next(None) {
                        Ok(NextLine::Line(line)) => {
                            got.push(String::from_utf8_lossy(line).into_owned())
                        }
                        Ok(_) => break Some(got.join(" ")),
                        Err(_) => break None,
                    }
                };
                assert_eq!(ended.as_deref(), wanted, "first {first}, steps {steps:?}");
            }
        }
    }

    #[test]
    fn a_line_may_be_longer_than_a_chunk() {
        let mut bytes = vec![b'a'; 3 * CHUNK_BYTES + 5];
        bytes.extend_from_slice(b"\nshort\n");
        let all = collect(&bytes, vec![usize::MAX], 4 * CHUNK_BYTES).expect("within the bound");
        assert_eq!(all, [vec![b'a'; 3 * CHUNK_BYTES + 5], b"short".to_vec()]);
    }

    #[test]
    fn a_line_beyond_the_bound_is_named() {
        for steps in [vec![1], vec![7], vec![1000]] {
            for tail in ["", "\n", "\nmore\n"] {
                let fits = format!("one\n{}{tail}", "x".repeat(20));
                assert!(collect(fits.as_bytes(), steps.clone(), 20).is_ok());
                let long = format!("one\n{}{tail}", "x".repeat(21));
                let error = collect(long.as_bytes(), steps.clone(), 20).expect_err("too long");
                assert!(error.to_string().starts_with("line 2 is longer than 20 bytes"), "{error}");
            }
        }
    }

    #[test]
    fn a_quiet_pipe_keeps_to_the_deadline_and_loses_nothing() {
        let (reader, mut writer) = io::pipe().expect("a pipe");
        let mut lines = LineReader::new(reader, LF, 100, 1);
        io::Write::write_all(&mut writer, b"whole\nhal").expect("room");
        let soon = || Some(Instant::now() + Duration::from_millis(20));
        let mut waits = 0;
        loop {
            match lines.next(soon()).expect("reads") {
                NextLine::Line(line) => break assert_eq!(line, b"whole"),
                NextLine::Waiting => waits += 1,
                NextLine::End => panic!("the pipe is open"),
            }
            assert!(waits < 1000);
        }
        assert_eq!(lines.next(soon()).expect("reads"), NextLine::Waiting);
        io::Write::write_all(&mut writer, b"f").expect("room");
        drop(writer);
        assert_eq!(lines.next(None).expect("reads"), NextLine::Line(b"half"));
        assert_eq!(lines.next(None).expect("reads"), NextLine::End);
    }
}
