//! Reads and writes the basic types of the protocol, from which all messages are made.
//!
//! Integers are big-endian. A string is a u16 length and UTF-8; bytes are a u32 length and bytes;
//! a list is a u32 count and its elements.

use crate::types::{AckLevel, Offset};

/// A malformed body, with the name of the offending field.
#[derive(Copy, Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum WireError {
    #[error("{field}: {want} bytes expected, but only {got} are left")]
    Truncated { field: &'static str, want: usize, got: usize },
    #[error("{field}: a count of {count} cannot fit into the {left} bytes left")]
    Count { field: &'static str, count: u32, left: usize },
    #[error("{field}: not UTF-8")]
    Utf8 { field: &'static str },
    #[error("{field}: {got} is not a valid value")]
    Value { field: &'static str, got: u64 },
    #[error("{message}: {bytes} unexpected bytes behind the last field")]
    Trailing { message: &'static str, bytes: usize },
    #[error("{field}: a length of {len} is more than the protocol allows ({max})")]
    TooLong { field: &'static str, len: usize, max: usize },
}

/// A cursor over the fields of a body. Each method takes the field's name, for errors.
#[derive(Clone, Debug)]
pub struct Reader<'a> {
    rest: &'a [u8],
}

impl<'a> Reader<'a> {
    #[inline]
    pub fn new(bytes: &'a [u8]) -> Reader<'a> {
        Reader { rest: bytes }
    }

    #[inline]
    pub fn left(&self) -> usize {
        self.rest.len()
    }

    fn array<const N: usize>(&mut self, field: &'static str) -> Result<[u8; N], WireError> {
        let (head, rest) = self.rest.split_first_chunk::<N>().ok_or(WireError::Truncated {
            field,
            want: N,
            got: self.rest.len(),
        })?;
        self.rest = rest;
        Ok(*head)
    }

    #[inline]
    pub fn take(&mut self, field: &'static str, len: usize) -> Result<&'a [u8], WireError> {
        let (head, rest) = self.rest.split_at_checked(len).ok_or(WireError::Truncated {
            field,
            want: len,
            got: self.rest.len(),
        })?;
        self.rest = rest;
        Ok(head)
    }

    /// Returns all the bytes that are left, for a last field that has no length of its own.
    #[inline]
    pub fn rest(&mut self) -> &'a [u8] {
        std::mem::take(&mut self.rest)
    }

    #[inline]
    pub fn u8(&mut self, field: &'static str) -> Result<u8, WireError> {
        self.array::<1>(field).map(|[byte]| byte)
    }

    #[inline]
    pub fn u16(&mut self, field: &'static str) -> Result<u16, WireError> {
        self.array(field).map(u16::from_be_bytes)
    }

    #[inline]
    pub fn i16(&mut self, field: &'static str) -> Result<i16, WireError> {
        self.array(field).map(i16::from_be_bytes)
    }

    #[inline]
    pub fn u32(&mut self, field: &'static str) -> Result<u32, WireError> {
        self.array(field).map(u32::from_be_bytes)
    }

    #[inline]
    pub fn i32(&mut self, field: &'static str) -> Result<i32, WireError> {
        self.array(field).map(i32::from_be_bytes)
    }

    #[inline]
    pub fn u64(&mut self, field: &'static str) -> Result<u64, WireError> {
        self.array(field).map(u64::from_be_bytes)
    }

    #[inline]
    pub fn i64(&mut self, field: &'static str) -> Result<i64, WireError> {
        self.array(field).map(i64::from_be_bytes)
    }

    pub fn id(&mut self, field: &'static str) -> Result<[u8; 16], WireError> {
        self.array(field)
    }

    /// Reads 0 or 1. Other values are reserved, and an error.
    #[inline]
    pub fn bool(&mut self, field: &'static str) -> Result<bool, WireError> {
        match self.u8(field)? {
            0 => Ok(false),
            1 => Ok(true),
            other => Err(WireError::Value { field, got: u64::from(other) }),
        }
    }

    /// Reads reserved bytes, which must be 0.
    #[inline]
    pub fn reserved<const N: usize>(&mut self, field: &'static str) -> Result<(), WireError> {
        match self.array::<N>(field)?.into_iter().find(|&byte| byte != 0) {
            None => Ok(()),
            Some(byte) => Err(WireError::Value { field, got: u64::from(byte) }),
        }
    }

    #[inline]
    pub fn ack_level(&mut self, field: &'static str) -> Result<AckLevel, WireError> {
        let raw = self.u8(field)?;
        AckLevel::from_wire(raw).ok_or(WireError::Value { field, got: u64::from(raw) })
    }

    /// Reads an offset. A negative one is an error.
    #[inline]
    pub fn offset(&mut self, field: &'static str) -> Result<Offset, WireError> {
        let raw = self.i64(field)?;
        Offset::new(raw).ok_or(WireError::Value { field, got: raw.cast_unsigned() })
    }

    #[inline]
    pub fn string(&mut self, field: &'static str) -> Result<&'a str, WireError> {
        let len = self.u16(field)?;
        let bytes = self.take(field, usize::from(len))?;
        std::str::from_utf8(bytes).map_err(|_| WireError::Utf8 { field })
    }

    /// Reads a bool, and then a string if it is 1.
    #[inline]
    pub fn option_string(&mut self, field: &'static str) -> Result<Option<&'a str>, WireError> {
        if self.bool(field)? { self.string(field).map(Some) } else { Ok(None) }
    }

    #[inline]
    pub fn bytes(&mut self, field: &'static str) -> Result<&'a [u8], WireError> {
        let len = self.u32(field)?;
        self.take(field, usize::try_from(len).unwrap_or(usize::MAX))
    }

    /// Reads a list of elements of at least `bytes_min` bytes. A count that cannot fit into the
    /// remaining bytes is rejected before allocating.
    #[inline]
    pub fn list<T>(
        &mut self,
        field: &'static str,
        bytes_min: usize,
        mut one: impl FnMut(&mut Reader<'a>) -> Result<T, WireError>,
    ) -> Result<Vec<T>, WireError> {
        let count = self.u32(field)?;
        let len = self.fits(field, count, bytes_min)?;
        let mut list = Vec::with_capacity(len);
        for _ in 0..len {
            list.push(one(self)?);
        }
        Ok(list)
    }

    /// Returns `count` if that many elements of `bytes_min` bytes fit into the remaining bytes.
    #[inline]
    pub fn fits(
        &self,
        field: &'static str,
        count: u32,
        bytes_min: usize,
    ) -> Result<usize, WireError> {
        let space = self.left() / bytes_min.max(1);
        match usize::try_from(count) {
            Ok(len) if len <= space => Ok(len),
            _ => Err(WireError::Count { field, count, left: self.left() }),
        }
    }

    /// Fails if there are trailing bytes.
    #[inline]
    pub fn end(self, message: &'static str) -> Result<(), WireError> {
        match self.rest.len() {
            0 => Ok(()),
            bytes => Err(WireError::Trailing { message, bytes }),
        }
    }
}

/// Appends fields to a buffer.
pub struct Writer<'a> {
    out: &'a mut Vec<u8>,
}

impl<'a> Writer<'a> {
    #[inline]
    pub fn new(out: &'a mut Vec<u8>) -> Writer<'a> {
        Writer { out }
    }

    #[inline]
    pub fn raw(&mut self, bytes: &[u8]) {
        self.out.extend_from_slice(bytes);
    }

    #[inline]
    pub fn u8(&mut self, value: u8) {
        self.raw(&[value]);
    }

    #[inline]
    pub fn u16(&mut self, value: u16) {
        self.raw(&value.to_be_bytes());
    }

    #[inline]
    pub fn i16(&mut self, value: i16) {
        self.raw(&value.to_be_bytes());
    }

    #[inline]
    pub fn u32(&mut self, value: u32) {
        self.raw(&value.to_be_bytes());
    }

    #[inline]
    pub fn i32(&mut self, value: i32) {
        self.raw(&value.to_be_bytes());
    }

    #[inline]
    pub fn u64(&mut self, value: u64) {
        self.raw(&value.to_be_bytes());
    }

    #[inline]
    pub fn i64(&mut self, value: i64) {
        self.raw(&value.to_be_bytes());
    }

    #[inline]
    pub fn bool(&mut self, value: bool) {
        self.u8(u8::from(value));
    }

    #[inline]
    pub fn string(&mut self, field: &'static str, value: &str) -> Result<(), WireError> {
        let max = usize::from(u16::MAX);
        let len = value.len();
        let short = u16::try_from(len).map_err(|_| WireError::TooLong { field, len, max })?;
        self.u16(short);
        self.raw(value.as_bytes());
        Ok(())
    }

    #[inline]
    pub fn option_string(
        &mut self,
        field: &'static str,
        value: Option<&str>,
    ) -> Result<(), WireError> {
        self.bool(value.is_some());
        value.map_or(Ok(()), |text| self.string(field, text))
    }

    #[inline]
    pub fn bytes(&mut self, field: &'static str, value: &[u8]) -> Result<(), WireError> {
        self.count(field, value.len())?;
        self.raw(value);
        Ok(())
    }

    #[inline]
    pub fn list<T>(
        &mut self,
        field: &'static str,
        list: &[T],
        mut one: impl FnMut(&mut Writer<'_>, &T) -> Result<(), WireError>,
    ) -> Result<(), WireError> {
        self.count(field, list.len())?;
        list.iter().try_for_each(|item| one(self, item))
    }

    fn count(&mut self, field: &'static str, len: usize) -> Result<(), WireError> {
        let max = u32::MAX as usize;
        self.u32(u32::try_from(len).map_err(|_| WireError::TooLong { field, len, max })?);
        Ok(())
    }
}

/// Builds exactly `N` bytes of a message on the stack.
pub struct FixedWriter<const N: usize> {
    bytes: [u8; N],
    len: usize,
}

// Inlining turns each `put` into a direct store.
impl<const N: usize> FixedWriter<N> {
    #[inline(always)]
    pub fn new() -> FixedWriter<N> {
        FixedWriter { bytes: [0; N], len: 0 }
    }

    #[must_use]
    #[inline(always)]
    pub fn put<const M: usize>(mut self, field: [u8; M]) -> FixedWriter<N> {
        assert!(self.len + M <= N, "a head of {N} bytes takes {M} more behind {}", self.len);
        if let Some(space) = self.bytes.get_mut(self.len..self.len + M) {
            space.copy_from_slice(&field);
        }
        self.len += M;
        self
    }

    /// Returns the bytes.
    ///
    /// # Panics
    /// Panics unless the fields add up to `N` bytes, which does not depend on input.
    #[inline(always)]
    pub fn done(self) -> [u8; N] {
        assert!(self.len == N, "a head of {N} bytes was given {}", self.len);
        self.bytes
    }
}

impl<const N: usize> Default for FixedWriter<N> {
    fn default() -> Self {
        FixedWriter::new()
    }
}
