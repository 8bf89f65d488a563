//! zstd, by the pure-Rust `ruzstd` so that clients need no C compiler, or with the feature `zstd`
//! by the C library, which is faster and has all levels. The server uses the C library.

pub use engine::{Context, ZstdReader, compress};

/// The largest accepted zstd window, as a power of two: 128 MiB, zstd's default limit and enough
/// for every level. Only the filled part of the window uses memory.
pub const ZSTD_WINDOW_LOG_MAX: u32 = 27;

#[cfg(feature = "zstd")]
mod engine {
    use std::io::{self, Read, Write};

    use zstd::stream::{read, write};
    use zstd::zstd_safe::DCtx;

    use crate::format::batch::Codec;
    use crate::format::codec::CodecError;

    /// A zstd context that has grown beyond this many bytes is freed before the next batch.
    const KEPT_MAX: usize = 16 << 20;

    const BROKEN: CodecError = CodecError::Broken { codec: Codec::Zstd };

    /// A decompression context, reused across batches.
    #[derive(Default)]
    pub struct Context(Option<DCtx<'static>>);

    pub struct ZstdReader<'a>(Box<read::Decoder<'a, &'a [u8]>>);

    impl<'a> ZstdReader<'a> {
        pub fn new(
            payload: &'a [u8],
            context: &'a mut Context,
        ) -> Result<ZstdReader<'a>, CodecError> {
            let context = &mut context.0;
            if context.as_ref().is_some_and(|context| context.sizeof() > KEPT_MAX) {
                *context = None;
            }
            if context.is_none() {
                *context = DCtx::try_create();
            }
            // `with_context` resets the context, which may be in the middle of a batch that failed.
            let context = context.as_mut().ok_or(BROKEN)?;
            let mut decoder = read::Decoder::with_context(payload, context);
            decoder.window_log_max(super::ZSTD_WINDOW_LOG_MAX).map_err(|_| BROKEN)?;
            Ok(ZstdReader(Box::new(decoder)))
        }

        pub fn read_some(&mut self, out: &mut [u8]) -> Result<usize, CodecError> {
            self.0.read(out).map_err(|_| BROKEN)
        }
    }

    pub fn compress(level: Option<i32>, bytes: &[u8], out: &mut Vec<u8>) -> io::Result<()> {
        let level = level.unwrap_or(zstd::DEFAULT_COMPRESSION_LEVEL);
        let mut encoder = write::Encoder::new(out, level)?;
        encoder.write_all(bytes)?;
        encoder.finish().map(drop)
    }
}

#[cfg(not(feature = "zstd"))]
mod engine {
    use std::io::{self, Read};

    use ruzstd::decoding::{FrameDecoder, StreamingDecoder};
    use ruzstd::encoding::{CompressionLevel, compress_to_vec};

    use crate::format::batch::Codec;
    use crate::format::codec::CodecError;

    const BROKEN: CodecError = CodecError::Broken { codec: Codec::Zstd };

    /// Nothing is reused, because a reused decoder would allocate the whole declared window up
    /// front.
    #[derive(Default)]
    pub struct Context;

    pub struct ZstdReader<'a>(Box<StreamingDecoder<&'a [u8], FrameDecoder>>);

    impl<'a> ZstdReader<'a> {
        pub fn new(payload: &'a [u8], _: &'a mut Context) -> Result<ZstdReader<'a>, CodecError> {
            let decoder = StreamingDecoder::new(payload).map_err(|_| BROKEN)?;
            Ok(ZstdReader(Box::new(decoder)))
        }

        pub fn read_some(&mut self, out: &mut [u8]) -> Result<usize, CodecError> {
            self.0.read(out).map_err(|_| BROKEN)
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
    use super::{Context, ZstdReader, compress};
    use proptest::prelude::*;

    fn read(frame: &[u8]) -> Option<Vec<u8>> {
        let mut context = Context;
        let mut reader = ZstdReader::new(frame, &mut context).ok()?;
        let (mut all, mut some) = (Vec::new(), [0; 1000]);
        loop {
            match reader.read_some(&mut some).ok()? {
                0 => return Some(all),
                len => all.extend_from_slice(&some[..len]),
            }
        }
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
