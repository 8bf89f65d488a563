//! gzip as Kafka reads it: members may be concatenated, and trailing bytes are ignored. A new batch
//! must be one member, because librdkafka reads no more. `sirocco` handles each member, and rejects
//! the same data as zlib, which both use.

use std::cell::Cell;
use std::io;

use sirocco::Format;
use sirocco::deflate::{Encoder, Flush, Level};
use sirocco::inflate::{Decoder, MIN_BUFFER_LEN};

use super::{Block, CodecError, Origin, STEP_BYTES, space_of, with_kept};
use crate::format::batch::Codec;

/// The first bytes of each member: the magic number, and 8 for the deflate method.
const MAGIC: [u8; 3] = [0x1f, 0x8b, 8];
/// The checksum and the length that end a member.
const TRAILER_LEN: usize = 8;

const BROKEN: CodecError = CodecError::Broken { codec: Codec::Gzip };
const SEVERAL_MEMBERS: CodecError =
    CodecError::Unreadable { codec: Codec::Gzip, why: "bytes follow its first member" };

const _: () = assert!(STEP_BYTES >= MIN_BUFFER_LEN);

/// A decoder's tables, reused across batches.
#[derive(Default)]
pub(super) struct Context(Option<Box<Decoder>>);

pub(super) struct GzipReader<'a> {
    decoder: &'a mut Decoder,
    /// The input that the decoder has not taken, or None after the last member.
    rest: Option<&'a [u8]>,
    /// The position of the member's next output in the buffer, behind its history.
    end: usize,
    origin: Origin,
}

impl<'a> GzipReader<'a> {
    pub(super) fn new(
        payload: &'a [u8],
        origin: Origin,
        context: &'a mut Context,
    ) -> GzipReader<'a> {
        let decoder = context.0.get_or_insert_with(|| Box::new(Decoder::new(Format::Gzip)));
        decoder.reset();
        GzipReader { decoder, rest: Some(payload), end: 0, origin }
    }

    pub(super) fn next_block(
        &mut self,
        buffer: &mut Vec<u8>,
    ) -> Result<Option<Block<'a>>, CodecError> {
        let Some(rest) = self.rest else { return Ok(None) };
        let space = space_of(buffer, STEP_BYTES);
        if self.end == space.len() {
            self.end -= self.decoder.make_room(space);
        }
        // The trailer gets a call of its own, so that a wrong checksum does not withhold the
        // records from `ringlog dump`.
        let is_last = rest.len() <= TRAILER_LEN;
        let input = if is_last { rest } else { rest.split_at(rest.len() - TRAILER_LEN).0 };
        let step = self.decoder.decompress(input, space, is_last).map_err(|_| BROKEN)?;
        if step.done && step.consumed < rest.len() && self.origin == Origin::Produced {
            return Err(SEVERAL_MEMBERS);
        }
        let output = self.end..self.end + step.output.len();
        self.end = if step.done { 0 } else { output.end };
        self.rest = rest.get(step.consumed..).filter(|it| !step.done || it.starts_with(&MAGIC));
        Ok(Some(Block::Decoded(output)))
    }
}

thread_local! {
    static ENCODER: Cell<Option<Box<Encoder>>> = const { Cell::new(None) };
}

pub(super) fn compress(level: Option<i32>, bytes: &[u8], out: &mut Vec<u8>) -> io::Result<()> {
    let level = level.filter(|level| *level >= 0);
    let level = level.map_or(Level::DEFAULT, |level| Level::new(level.min(9) as u8));
    with_kept(&ENCODER, |kept| {
        kept.take_if(|encoder| encoder.level() != level);
        let encoder = kept.get_or_insert_with(|| Box::new(Encoder::new(Format::Gzip, level)));
        loop {
            let at = out.len();
            out.resize(at + bytes.len().clamp(256, STEP_BYTES), 0);
            let step = encoder.compress(bytes, out.split_at_mut(at).1, Flush::Finish);
            let (len, is_done) = (step.output.len(), step.done);
            out.truncate(at + len);
            if is_done {
                return Ok(());
            }
        }
    })
}
