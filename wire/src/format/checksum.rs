//! CRC-32C, the checksum of record batches and producer snapshots.
//!
//! The feature `crc-fast` selects an implementation that can use AVX-512.
//!
//! `crc32c` and `Crc32c::update` are not inlined, because each caller would compile its own copy of
//! the SIMD loops.

#[cfg(feature = "crc-fast")]
mod engine {
    use crc_fast::{CrcAlgorithm, Digest};

    pub use crc_fast::crc32_iscsi as whole;

    #[derive(Clone, Copy, Debug)]
    pub struct CrcState(Digest);

    impl CrcState {
        pub fn new() -> CrcState {
            CrcState(Digest::new(CrcAlgorithm::Crc32Iscsi))
        }

        #[inline]
        pub fn update(&mut self, bytes: &[u8]) {
            self.0.update(bytes);
        }

        #[inline]
        pub fn value(self) -> u32 {
            self.0.finalize() as u32
        }
    }
}

#[cfg(not(feature = "crc-fast"))]
mod engine {
    pub use crc32c::crc32c as whole;

    #[derive(Clone, Copy, Debug)]
    pub struct CrcState(u32);

    impl CrcState {
        pub fn new() -> CrcState {
            CrcState(0)
        }

        #[inline]
        pub fn update(&mut self, bytes: &[u8]) {
            self.0 = crc32c::crc32c_append(self.0, bytes);
        }

        #[inline]
        pub fn value(self) -> u32 {
            self.0
        }
    }
}

/// CRC-32C (Castagnoli) of one slice.
pub fn crc32c(bytes: &[u8]) -> u32 {
    engine::whole(bytes)
}

/// An incremental CRC-32C.
#[derive(Clone, Copy, Debug)]
pub struct Crc32c(engine::CrcState);

impl Crc32c {
    pub fn new() -> Crc32c {
        Crc32c(engine::CrcState::new())
    }

    pub fn update(&mut self, bytes: &[u8]) {
        self.0.update(bytes);
    }

    /// The checksum of all bytes that were passed to `update` so far.
    #[inline]
    pub fn value(self) -> u32 {
        self.0.value()
    }
}

impl Default for Crc32c {
    fn default() -> Self {
        Crc32c::new()
    }
}

#[cfg(test)]
mod tests {
    use super::{Crc32c, crc32c};
    use proptest::prelude::*;

    /// CRC-32C as it is defined, one bit at a time.
    fn bitwise(bytes: &[u8]) -> u32 {
        let mut crc = u32::MAX;
        for &byte in bytes {
            crc ^= u32::from(byte);
            for _ in 0..8 {
                let low = crc & 1;
                crc >>= 1;
                if low == 1 {
                    crc ^= 0x82f6_3b78;
                }
            }
        }
        !crc
    }

    #[test]
    fn the_check_value_of_castagnoli() {
        assert_eq!(crc32c(b"123456789"), 0xe306_9283);
        assert_eq!(bitwise(b"123456789"), 0xe306_9283);
        assert_eq!(crc32c(b""), 0);
    }

    proptest! {
        #[test]
        fn equals_its_twins_however_cut(
            bytes in prop::collection::vec(any::<u8>(), 0..9000),
            cut in any::<prop::sample::Index>()
        ) {
            let want = bitwise(&bytes);
            prop_assert_eq!(crc32c(&bytes), want);
            // The `crc32c` crate is an independent implementation.
            prop_assert_eq!(::crc32c::crc32c(&bytes), want);
            let (left, right) = bytes.split_at(cut.index(bytes.len() + 1));
            let mut crc = Crc32c::new();
            crc.update(left);
            crc.update(right);
            prop_assert_eq!(crc.value(), want);
        }
    }
}
