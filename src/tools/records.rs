//! Reads the records of one batch or message, one at a time.

use super::walk::ScannedBatch;
use crate::format::batch::BatchHeader;
use crate::format::unpack::{UnpackError, Unpacked, Unpacker};

/// Limit of a batch's decompressed size. Only one record is in memory at a time.
const DECOMPRESSED_BYTES_MAX: u64 = 256 << 20;

/// Reads the records of batches. Its buffers are kept from one batch to the next.
#[derive(Debug)]
pub struct RecordReader(Unpacker);

impl Default for RecordReader {
    fn default() -> RecordReader {
        RecordReader(Unpacker::new(DECOMPRESSED_BYTES_MAX))
    }
}

impl RecordReader {
    /// Calls `show` for each record of a batch, up to the first error.
    pub fn each(
        &mut self,
        batch: &ScannedBatch<'_>,
        show: &mut dyn FnMut(&Unpacked<'_>),
    ) -> Result<(), UnpackError> {
        self.each_as(&batch.header, batch.bytes, show)
    }

    /// Like `each`, with a separate header, which determines the timestamps.
    pub fn each_as(
        &mut self,
        header: &BatchHeader,
        bytes: &[u8],
        show: &mut dyn FnMut(&Unpacked<'_>),
    ) -> Result<(), UnpackError> {
        let mut records = self.0.open_bytes(bytes, header)?;
        while let Some(unpacked) = records.next() {
            show(&unpacked?);
        }
        Ok(())
    }
}
