//! zstd, by the pure-Rust `ruzstd` so that clients need no C compiler, or with the feature `zstd`
//! by the C library, which is faster and has all levels. The server uses the C library.

pub(super) use engine::{Context, ZstdReader, compress};

/// The largest accepted zstd window, as a power of two: 128 MiB, zstd's default limit and enough
/// for every level. Only the filled part of the window uses memory.
pub const ZSTD_WINDOW_LOG_MAX: u32 = 27;

#[cfg(feature = "zstd")]
mod engine {
    use std::cell::Cell;
    use std::io::{self, Cursor};

    use zstd::zstd_safe::{
        self, CCtx, CParameter, DCtx, DParameter, InBuffer, OutBuffer, ResetDirective,
        get_error_name,
    };

    use crate::format::batch::Codec;
    use crate::format::codec::{Block, CodecError, Origin, STEP_BYTES, space_of, with_kept};

    /// A decompression context that has grown beyond this many bytes is freed before the next
    /// batch.
    const KEPT_MAX: usize = 16 << 20;
    /// A thread keeps a compression context of up to this size, which the default level fits.
    const ENCODER_KEPT_MAX: usize = 2 << 20;
    /// This flag of a frame's header means that the window is the whole content.
    const SINGLE_SEGMENT: u8 = 1 << 5;

    const BROKEN: CodecError = CodecError::Broken { codec: Codec::Zstd };

    /// A decompression context, reused across batches.
    #[derive(Default)]
    pub struct Context(Option<DCtx<'static>>);

    pub struct ZstdReader<'a> {
        context: &'a mut DCtx<'static>,
        rest: &'a [u8],
        /// True if a frame is complete, and the next has not begun.
        is_between_frames: bool,
        /// True if the next byte begins a frame.
        is_at_header: bool,
        origin: Origin,
    }

    impl<'a> ZstdReader<'a> {
        pub fn new(
            payload: &'a [u8],
            origin: Origin,
            context: &'a mut Context,
        ) -> Result<ZstdReader<'a>, CodecError> {
            let context = &mut context.0;
            if context.as_ref().is_some_and(|context| context.sizeof() > KEPT_MAX) {
                *context = None;
            }
            if context.is_none() {
                *context = DCtx::try_create();
            }
            let context = context.as_mut().ok_or(BROKEN)?;
            // The context may be in the middle of a batch that failed.
            context.reset(ResetDirective::SessionOnly).map_err(|_| BROKEN)?;
            let window = DParameter::WindowLogMax(super::ZSTD_WINDOW_LOG_MAX);
            context.set_parameter(window).map_err(|_| BROKEN)?;
            Ok(ZstdReader {
                context,
                rest: payload,
                is_between_frames: false,
                is_at_header: true,
                origin,
            })
        }

        pub fn next_block(
            &mut self,
            buffer: &mut Vec<u8>,
        ) -> Result<Option<Block<'a>>, CodecError> {
            if self.is_between_frames && self.rest.is_empty() {
                return Ok(None);
            }
            // Given a whole frame that declares its size, libzstd ignores its window. Java's
            // consumer reads in pieces and needs that window, so such a header goes in pieces.
            let mut input = InBuffer::around(match self.rest.first_chunk::<5>() {
                Some(start @ [.., flags])
                    if self.is_at_header
                        && self.origin == Origin::Produced
                        && flags & SINGLE_SEGMENT == 0 =>
                {
                    start
                }
                _ => self.rest,
            });
            let mut output = OutBuffer::around(space_of(buffer, STEP_BYTES));
            let wanted = self.context.decompress_stream(&mut output, &mut input);
            self.is_between_frames = wanted.map_err(|_| BROKEN)? == 0;
            self.is_at_header = self.is_between_frames;
            if input.pos() == 0 && output.pos() == 0 && !self.is_between_frames {
                return Err(BROKEN); // the payload ends inside a frame
            }
            self.rest = self.rest.get(input.pos()..).unwrap_or_default();
            Ok(Some(Block::Decoded(0..output.pos())))
        }
    }

    thread_local! {
        static ENCODER: Cell<Option<CCtx<'static>>> = const { Cell::new(None) };
    }

    /// zstd sizes its tables by the input, because it gets all of it in one call.
    pub fn compress(level: Option<i32>, bytes: &[u8], out: &mut Vec<u8>) -> io::Result<()> {
        let level = level.unwrap_or(zstd::DEFAULT_COMPRESSION_LEVEL);
        // Kafka's stream has this minimum at the default level. For some known sizes zstd would
        // take 4, which on JSON is slower and no smaller. 0 leaves the choice to zstd.
        let match_len_min = if level == zstd::DEFAULT_COMPRESSION_LEVEL { 5 } else { 0 };
        out.reserve(zstd_safe::compress_bound(bytes.len()));
        let at = out.len() as u64;
        let mut out = Cursor::new(out);
        out.set_position(at);
        with_kept(&ENCODER, |kept| {
            let context = kept.take().or_else(CCtx::try_create);
            let mut context = context.ok_or(io::ErrorKind::OutOfMemory)?;
            let written = context
                .reset(ResetDirective::SessionOnly)
                .and_then(|_| context.set_parameter(CParameter::CompressionLevel(level)))
                .and_then(|_| context.set_parameter(CParameter::MinMatch(match_len_min)))
                .and_then(|_| context.compress2(&mut out, bytes));
            *kept = Some(context).filter(|context| context.sizeof() <= ENCODER_KEPT_MAX);
            written.map(drop).map_err(|code| io::Error::other(get_error_name(code)))
        })
    }
}

#[cfg(not(feature = "zstd"))]
mod engine {
    use std::io::{self, Read};

    use ruzstd::decoding::{FrameDecoder, StreamingDecoder};
    use ruzstd::encoding::{CompressionLevel, compress_to_vec};

    use crate::format::batch::Codec;
    use crate::format::codec::{Block, CodecError, Origin, STEP_BYTES, space_of};

    const BROKEN: CodecError = CodecError::Broken { codec: Codec::Zstd };

    /// Nothing is reused, because a reused decoder would allocate the whole declared window up
    /// front.
    #[derive(Default)]
    pub struct Context;

    /// The decoder of the current frame, whose source is the rest of the payload.
    pub struct ZstdReader<'a>(Option<Box<Frame<'a>>>);

    type Frame<'a> = StreamingDecoder<&'a [u8], FrameDecoder>;

    /// Opens the first frame that is not skippable, if there is one.
    fn open(mut rest: &[u8]) -> Result<Option<Box<Frame<'_>>>, CodecError> {
        while let [0x50..=0x5f, 0x2a, 0x4d, 0x18, a, b, c, d, ref content @ ..] = *rest {
            rest = content.get(u32::from_le_bytes([a, b, c, d]) as usize..).ok_or(BROKEN)?;
        }
        let window_max = 1 << super::ZSTD_WINDOW_LOG_MAX;
        let frame = (!rest.is_empty()).then(|| Frame::new_with_max_window_size(rest, window_max));
        Ok(frame.transpose().map_err(|_| BROKEN)?.map(Box::new))
    }

    impl<'a> ZstdReader<'a> {
        pub fn new(
            payload: &'a [u8],
            _: Origin,
            _: &'a mut Context,
        ) -> Result<ZstdReader<'a>, CodecError> {
            if payload.is_empty() { Err(BROKEN) } else { open(payload).map(ZstdReader) }
        }

        pub fn next_block(
            &mut self,
            buffer: &mut Vec<u8>,
        ) -> Result<Option<Block<'a>>, CodecError> {
            let Some(frame) = &mut self.0 else { return Ok(None) };
            let len = frame.read(space_of(buffer, STEP_BYTES)).map_err(|_| BROKEN)?;
            if len == 0 {
                self.0 = open(frame.get_ref())?;
            }
            Ok(Some(Block::Decoded(0..len)))
        }
    }

    /// This implementation has one level only.
    pub fn compress(_: Option<i32>, bytes: &[u8], out: &mut Vec<u8>) -> io::Result<()> {
        out.append(&mut compress_to_vec(bytes, CompressionLevel::Fastest));
        Ok(())
    }
}

#[cfg(all(test, not(feature = "zstd")))]
mod tests {
    use super::compress;
    use crate::format::batch::Codec;
    use crate::format::codec::{Workspace, decompress};
    use proptest::prelude::*;

    fn read(frame: &[u8]) -> Option<Vec<u8>> {
        let mut all = Vec::new();
        decompress(Codec::Zstd, frame, u64::MAX, &mut Workspace::new(), &mut all).ok()?;
        Some(all)
    }

    #[test]
    fn all_frames_of_a_batch_are_read_as_by_the_server() {
        let frame = |bytes: &[u8]| ::zstd::bulk::compress(bytes, 3).unwrap();
        let skippable = b"\x53\x2a\x4d\x18\x02\0\0\0ab".to_vec();
        let frames = [&skippable[..], &frame(b"one"), &frame(b""), &skippable, &frame(b"two")];
        assert_eq!(read(&frames.concat()).as_deref(), Some(&b"onetwo"[..]));
        assert_eq!(read(&[&frame(b"one"), &skippable[..9]].concat()), None);
    }

    fn data() -> impl Strategy<Value = Vec<u8>> {
        let word = prop::sample::select(vec!["GET /", " 200 ", "index.html", "kitchen", "0"]);
        let words = prop::collection::vec(word, 0..4000).prop_map(|words| words.concat().into());
        prop_oneof![words, prop::collection::vec(any::<u8>(), 0..9000)]
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(60))]

        /// Each of the two implementations can read the frames that the other one writes.
        #[test]
        fn frames_are_those_of_the_c_library(bytes in data(), level in 1..19) {
            let theirs = ::zstd::bulk::compress(&bytes, level).unwrap();
            prop_assert_eq!(read(&theirs), Some(bytes.clone()));
            let mut ours = Vec::new();
            compress(None, &bytes, &mut ours).unwrap();
            prop_assert_eq!(read(&ours), Some(bytes.clone()));
            prop_assert_eq!(::zstd::stream::decode_all(&ours[..]).unwrap(), bytes);
        }

        #[test]
        fn damaged_frames_are_an_error_or_other_data(
            bytes in data(),
            at in any::<prop::sample::Index>(),
            with in any::<u8>()
        ) {
            let mut frame = ::zstd::bulk::compress(&bytes, 3).unwrap();
            let at = at.index(frame.len());
            frame[at] = with;
            let _ = read(&frame);
            let _ = read(&frame[..at]);
        }
    }
}
