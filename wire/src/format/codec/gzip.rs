//! A gzip reader that, like Kafka's, accepts concatenated members and ignores trailing bytes.
//! `flate2`'s own multi-member reader fails on trailing bytes.

use std::io::Read;

use flate2::bufread::GzDecoder;

use super::CodecError;
use crate::format::batch::Codec;

/// The first bytes of each member: the magic number, and 8 for the deflate method.
const MAGIC: [u8; 3] = [0x1f, 0x8b, 8];

const BROKEN: CodecError = CodecError::Broken { codec: Codec::Gzip };

pub(super) struct GzipReader<'a> {
    /// The member that is being read, or None after the last one.
    member: Option<Box<GzDecoder<&'a [u8]>>>,
}

impl<'a> GzipReader<'a> {
    pub(super) fn new(payload: &'a [u8]) -> GzipReader<'a> {
        GzipReader { member: Some(Box::new(GzDecoder::new(payload))) }
    }

    pub(super) fn read_some(&mut self, out: &mut [u8]) -> Result<usize, CodecError> {
        while let Some(member) = &mut self.member {
            let len = member.read(out).map_err(|_| BROKEN)?;
            if len > 0 || out.is_empty() {
                return Ok(len);
            }
            // `flate2` has verified the member's checksum and length by now.
            let rest: &'a [u8] = member.get_ref();
            self.member = rest.starts_with(&MAGIC).then(|| Box::new(GzDecoder::new(rest)));
        }
        Ok(0)
    }
}
