//! Decides whether a large record fits into a batch of its own. As in Kafka, `max.message.bytes`
//! counts compressed bytes, so a topic may hold records that are far larger than it.

use std::cell::Cell;

use ringlog_client::Config;

use super::ProduceArgs;
use crate::format::batch::{Codec, HEADER_LEN};
use crate::format::builder::{BatchBuilder, NewHeader};

/// No server accepts a batch that is larger than this after decompression.
pub(super) const DECOMPRESSED_BYTES_MAX: usize = 256 << 20;
/// The default of `max.message.bytes`.
const MESSAGE_BYTES_DEFAULT: usize = 1_048_588;

pub(super) struct SizeLimit<'a> {
    topic: &'a str,
    batch_bytes_max: usize,
    /// The limit without compression. It is lower if the topic's limit has to be guessed.
    plain_bytes_max: usize,
    /// The server's `--frame-max` is below the topic's limit.
    is_of_server: bool,
    codec: Cell<Codec>,
}

/// A record that does not fit.
pub(super) struct Oversize {
    /// The length of its batch.
    len: usize,
    pub(super) fits_with_zstd: bool,
}

impl<'a> SizeLimit<'a> {
    pub(super) fn new(
        args: &'a ProduceArgs,
        configs: &[Config],
        batch_bytes_max: usize,
    ) -> SizeLimit<'a> {
        let own = configs.iter().find(|one| one.key == "max.message.bytes");
        let is_guessed = own.is_none() && args.compresses_on_demand();
        let guess = if is_guessed { MESSAGE_BYTES_DEFAULT } else { usize::MAX };
        SizeLimit {
            topic: &args.topic,
            batch_bytes_max,
            plain_bytes_max: batch_bytes_max.min(guess),
            is_of_server: own.is_none_or(|own| own.value.parse() != Ok(batch_bytes_max)),
            codec: Cell::new(args.compression.unwrap_or(Codec::None)),
        }
    }

    pub(super) fn batch_bytes_max(&self) -> usize {
        self.batch_bytes_max
    }

    pub(super) fn codec(&self) -> Codec {
        self.codec.get()
    }

    pub(super) fn set_codec(&self, codec: Codec) {
        self.codec.set(codec);
    }

    #[inline(always)]
    pub(super) fn check(
        &self,
        key: Option<&[u8]>,
        value: Option<&[u8]>,
        headers: &[NewHeader<'_>],
    ) -> Result<(), Oversize> {
        if HEADER_LEN + BatchBuilder::record_len_max(key, value, headers) <= self.plain_bytes_max {
            return Ok(());
        }
        let mut batch = BatchBuilder::new();
        batch.append(key, value, headers, 0);
        self.check_batch(&mut batch)
    }

    /// The producer gives a record of this size a batch of its own, so the trial is exact.
    #[cold]
    fn check_batch(&self, batch: &mut BatchBuilder) -> Result<(), Oversize> {
        let plain_len = batch.plain_len();
        let mut len_with = |codec| batch.finish(codec, None).map_or(plain_len, <[u8]>::len);
        let (codec, max) = (self.codec(), self.batch_bytes_max);
        let len = len_with(codec);
        if len <= if codec == Codec::None { self.plain_bytes_max } else { max } {
            return Ok(());
        }
        Err(Oversize { len, fits_with_zstd: codec != Codec::Zstd && len_with(Codec::Zstd) <= max })
    }

    /// Continues the words "line 7".
    pub(super) fn explain(&self, line: u64, Oversize { len, fits_with_zstd }: Oversize) -> String {
        let (max, advice) = (self.batch_bytes_max, self.advice(line, Some(len), fits_with_zstd));
        format!("needs a batch of {len} bytes, but the maximum is {max}. {advice}")
    }

    /// The advice for a line or file that was too long to be read.
    pub(super) fn advice_for_unread(&self, line: u64) -> String {
        if self.codec() == Codec::None {
            return self.advice(line, None, true);
        }
        "No server takes a record of that size: split it".to_owned()
    }

    fn advice(&self, line: u64, len: Option<usize>, may_compress: bool) -> String {
        let (topic, len) = (self.topic, len.map_or("BYTES".to_owned(), |len| len.to_string()));
        let compress = if may_compress { "try --compression zstd, or " } else { "" };
        let raise = if self.is_of_server {
            format!("raise the server's --frame-max and the topic's max.message.bytes above {len}")
        } else {
            format!("run `ringlog topic alter {topic} --config max.message.bytes={len}`")
        };
        format!("To send it, {compress}{raise}, and resume with --from-line {line}")
    }
}
