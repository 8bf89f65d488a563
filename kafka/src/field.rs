//! Reads and writes single fields: integers, strings, bytes and arrays.
//!
//! In an API's *flexible* versions (KIP-482), lengths are varints of the length plus one, and each
//! struct ends with tagged fields.

use std::ops::{Range, RangeBounds};

use crate::Code;

/// The most array elements in one request. The frame length is too weak a bound, because a one-byte
/// element may take a hundred bytes in memory.
pub const ITEMS_MAX: usize = 200_000;
const STRING_BYTES_MAX: usize = i16::MAX as usize;

pub type TopicId = [u8; 16];

/// The location of record batches, which are never copied here: a reader reports their range in the
/// frame, and a writer leaves a gap.
#[derive(Copy, Clone, Debug, Default, PartialEq, Eq)]
pub struct RecordsRange {
    pub at: usize,
    pub len: usize,
}

impl RecordsRange {
    pub fn range(self) -> Range<usize> {
        self.at..self.at + self.len
    }
}

/// Bytes that hold a password or stand for one. `Debug` does not show them.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct SecretBytes(pub Vec<u8>);

impl std::fmt::Debug for SecretBytes {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("<hidden>")
    }
}

/// A frame without its record batches.
#[derive(Clone, Debug, Default)]
pub struct EncodedFrame {
    pub bytes: Vec<u8>,
    /// The positions in `bytes` at which batches belong, in order. Empty ones are not listed.
    pub gaps: Vec<(usize, RecordsRange)>,
}

impl EncodedFrame {
    /// The whole frame, with the batches copied from their places in `source`.
    pub fn filled_from(self, source: &[u8]) -> Vec<u8> {
        let (mut frame, mut copied) = (Vec::with_capacity(self.bytes.len()), 0);
        for (pos, records) in self.gaps {
            frame.extend_from_slice(self.bytes.get(copied..pos).unwrap_or_default());
            frame.extend_from_slice(source.get(records.range()).unwrap_or_default());
            copied = pos;
        }
        frame.extend_from_slice(self.bytes.get(copied..).unwrap_or_default());
        frame
    }
}

#[derive(Copy, Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{field} at byte {pos} {why}")]
pub struct Malformed {
    pub field: &'static str,
    pub pos: usize,
    pub why: &'static str,
}

pub trait Field {
    fn read(from: &mut Reader<'_>) -> Result<Self, Malformed>
    where
        Self: Sized;
    fn write(&self, to: &mut Writer);
}

/// The size of a length prefix in non-flexible versions.
#[derive(Copy, Clone)]
pub enum Width {
    Short,
    Long,
}

pub struct Reader<'a> {
    rest: &'a [u8],
    pos: usize,
    /// The name of the field that is being read, for errors.
    field: &'static str,
    items_left: usize,
    version: i16,
    is_flexible: bool,
}

type ReadTagged<'f> = &'f mut dyn FnMut(usize, &mut Reader<'_>) -> Result<(), Malformed>;

impl<'a> Reader<'a> {
    pub fn new(bytes: &'a [u8], items_left: usize) -> Reader<'a> {
        Reader { rest: bytes, pos: 0, field: "", items_left, version: 0, is_flexible: false }
    }

    pub fn set_version(&mut self, version: i16, is_flexible: bool) {
        (self.version, self.is_flexible) = (version, is_flexible);
    }

    pub fn has(&self, versions: impl RangeBounds<i16>) -> bool {
        versions.contains(&self.version)
    }

    #[inline]
    pub fn field<T: Field>(&mut self, name: &'static str) -> Result<T, Malformed> {
        self.field = name;
        T::read(self)
    }

    /// Calls `read` for each tagged field. Unread fields are skipped.
    #[inline]
    pub fn tagged(&mut self, read: ReadTagged<'_>) -> Result<(), Malformed> {
        match self.rest {
            _ if !self.is_flexible => Ok(()),
            [0, ..] => self.take(1).map(drop),
            _ => self.tagged_fields(read),
        }
    }

    #[cold]
    fn tagged_fields(&mut self, read: ReadTagged<'_>) -> Result<(), Malformed> {
        self.field = "a tagged field";
        for _ in 0..self.varint()? {
            let (tag, len) = (self.varint()?, self.varint()?);
            let pos = self.pos;
            let mut within = Reader { rest: self.take(len)?, pos, ..*self };
            read(tag, &mut within)?;
            self.items_left = within.items_left;
        }
        Ok(())
    }

    pub fn pos(&self) -> usize {
        self.pos
    }

    pub fn fault(&self, why: &'static str) -> Malformed {
        Malformed { field: self.field, pos: self.pos, why }
    }

    /// Reads a nullable string without a copy. Unlike a `String`, it must be valid UTF-8.
    pub fn text(&mut self) -> Result<Option<&'a str>, Malformed> {
        let Some(length) = self.length(Width::Short)? else { return Ok(None) };
        let text = str::from_utf8(self.take(length)?).ok().filter(|_| length <= STRING_BYTES_MAX);
        text.map(Some).ok_or_else(|| self.fault("is no valid string"))
    }

    /// Reads the length of an array that must not be null.
    pub fn count(&mut self) -> Result<usize, Malformed> {
        let count = self.length(Width::Long)?.ok_or_else(|| self.fault("must not be null"))?;
        self.spend_items(count).map(|()| count)
    }

    fn spend_items(&mut self, count: usize) -> Result<(), Malformed> {
        let left = self.items_left.checked_sub(count);
        self.items_left = left.ok_or(self.fault("has more items than one request may have"))?;
        Ok(())
    }

    #[inline]
    fn take(&mut self, len: usize) -> Result<&'a [u8], Malformed> {
        let (taken, rest) =
            self.rest.split_at_checked(len).ok_or_else(|| self.fault("is cut short"))?;
        (self.rest, self.pos) = (rest, self.pos + len);
        Ok(taken)
    }

    #[inline]
    fn array<const N: usize>(&mut self) -> Result<[u8; N], Malformed> {
        Ok(self.take(N)?.try_into().unwrap_or([0; N]))
    }

    fn varint(&mut self) -> Result<usize, Malformed> {
        let mut value = 0;
        for shift in [0, 7, 14, 21, 28] {
            let [byte] = self.array()?;
            value |= usize::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                return Ok(value);
            }
        }
        Err(self.fault("has a varint of more than five bytes"))
    }

    /// Reads a length or count without checking it against the remaining bytes. `None` is null.
    pub fn unchecked_length(
        &mut self,
        name: &'static str,
        width: Width,
    ) -> Result<Option<usize>, Malformed> {
        self.field = name;
        Ok(match width {
            _ if self.is_flexible => self.varint()?.checked_sub(1),
            Width::Short => usize::try_from(i16::read(self)?).ok(),
            Width::Long => usize::try_from(i32::read(self)?).ok(),
        })
    }

    /// Reads a length or count, and checks it against the remaining bytes.
    fn length(&mut self, width: Width) -> Result<Option<usize>, Malformed> {
        match self.unchecked_length(self.field, width)? {
            Some(length) if length > self.rest.len() => {
                Err(self.fault("announces more than the frame has"))
            }
            length => Ok(length),
        }
    }
}

#[derive(Default)]
pub struct Writer {
    out: EncodedFrame,
    version: i16,
    is_flexible: bool,
}

impl Writer {
    /// A writer that appends to `bytes`.
    pub fn behind(bytes: Vec<u8>) -> Writer {
        Writer { out: EncodedFrame { bytes, gaps: Vec::new() }, ..Writer::default() }
    }

    pub fn set_version(&mut self, version: i16, is_flexible: bool) {
        (self.version, self.is_flexible) = (version, is_flexible);
    }

    pub fn has(&self, versions: impl RangeBounds<i16>) -> bool {
        versions.contains(&self.version)
    }

    /// Writes the list of tagged fields. `None` stands for a field that has its default.
    #[inline]
    pub fn tagged(&mut self, fields: &[Option<(usize, &dyn Field)>]) {
        match fields.iter().any(Option::is_some) {
            _ if !self.is_flexible => {}
            false => self.out.bytes.push(0),
            true => self.tagged_fields(fields),
        }
    }

    #[cold]
    fn tagged_fields(&mut self, fields: &[Option<(usize, &dyn Field)>]) {
        self.varint(fields.iter().flatten().count());
        for (tag, field) in fields.iter().flatten() {
            let mut within = Writer { out: EncodedFrame::default(), ..*self };
            field.write(&mut within);
            self.varint(*tag);
            self.varint(within.out.bytes.len());
            self.put(&within.out.bytes);
        }
    }

    #[inline]
    pub fn written(&mut self) -> &mut [u8] {
        &mut self.out.bytes
    }

    /// Takes back the bytes after the first `len`, among which there must be no gap.
    #[inline]
    pub fn truncate(&mut self, len: usize) {
        self.out.bytes.truncate(len);
    }

    pub fn finish(self) -> EncodedFrame {
        self.out
    }

    /// Truncates an overlong string, which only error messages that quote a long name can be.
    pub fn text(&mut self, text: &str) {
        let (text, _) = text.split_at(text.floor_char_boundary(STRING_BYTES_MAX));
        self.length(Width::Short, Some(text.len()));
        self.put(text.as_bytes());
    }

    /// Writes the length of an array.
    pub fn count(&mut self, count: usize) {
        self.length(Width::Long, Some(count));
    }

    #[inline]
    pub fn put(&mut self, bytes: &[u8]) {
        self.out.bytes.extend_from_slice(bytes);
    }

    fn varint(&mut self, mut value: usize) {
        while value >= 0x80 {
            self.out.bytes.push(value as u8 | 0x80);
            value >>= 7;
        }
        self.out.bytes.push(value as u8);
    }

    fn length(&mut self, width: Width, length: Option<usize>) {
        match width {
            _ if self.is_flexible => self.varint(length.map_or(0, |length| length + 1)),
            Width::Short => length.map_or(-1, |length| length as i16).write(self),
            Width::Long => length.map_or(-1, |length| length as i32).write(self),
        }
    }
}

/// Implements [`Field`] for fixed-size types, given their conversions from and to bytes.
macro_rules! fixed {
    ($($kind:ty: $read:expr, $write:expr;)+) => {$(
        impl Field for $kind {
            #[inline]
            fn read(from: &mut Reader<'_>) -> Result<Self, Malformed> {
                from.array().map($read)
            }

            #[inline]
            fn write(&self, to: &mut Writer) {
                let write: fn($kind) -> _ = $write;
                to.put(&write(*self));
            }
        }
    )+};
}

fixed! {
    i8: i8::from_be_bytes, i8::to_be_bytes;
    i16: i16::from_be_bytes, i16::to_be_bytes;
    u16: u16::from_be_bytes, u16::to_be_bytes;
    i32: i32::from_be_bytes, i32::to_be_bytes;
    i64: i64::from_be_bytes, i64::to_be_bytes;
    bool: |[byte]| byte != 0, |flag| [u8::from(flag)];
    Code: |bytes| Code(i16::from_be_bytes(bytes)), |code| code.0.to_be_bytes();
    [u8; 16]: std::convert::identity, std::convert::identity;
}

/// A length-prefixed field. It is nullable where the table says `Option`.
pub trait LengthPrefixed: Sized {
    const WIDTH: Width;
    fn read_after_length(length: usize, from: &mut Reader<'_>) -> Result<Self, Malformed>;
    fn write_with_length(&self, to: &mut Writer);
}

impl<T: LengthPrefixed> Field for T {
    fn read(from: &mut Reader<'_>) -> Result<T, Malformed> {
        Option::<T>::read(from)?.ok_or(from.fault("must not be null"))
    }

    fn write(&self, to: &mut Writer) {
        self.write_with_length(to);
    }
}

impl<T: LengthPrefixed> Field for Option<T> {
    fn read(from: &mut Reader<'_>) -> Result<Self, Malformed> {
        from.length(T::WIDTH)?.map(|length| T::read_after_length(length, from)).transpose()
    }

    fn write(&self, to: &mut Writer) {
        match self {
            Some(value) => value.write_with_length(to),
            None => to.length(T::WIDTH, None),
        }
    }
}

impl LengthPrefixed for String {
    const WIDTH: Width = Width::Short;

    /// Invalid UTF-8 is replaced, as in a Kafka broker.
    fn read_after_length(length: usize, from: &mut Reader<'_>) -> Result<String, Malformed> {
        let text = String::from_utf8_lossy(from.take(length.min(STRING_BYTES_MAX + 1))?);
        match text.len() {
            0..=STRING_BYTES_MAX => Ok(text.into_owned()),
            _ => Err(from.fault("is longer than a string may be")),
        }
    }

    fn write_with_length(&self, to: &mut Writer) {
        to.text(self);
    }
}

impl LengthPrefixed for Vec<u8> {
    const WIDTH: Width = Width::Long;

    fn read_after_length(length: usize, from: &mut Reader<'_>) -> Result<Self, Malformed> {
        from.take(length).map(<[u8]>::to_vec)
    }

    fn write_with_length(&self, to: &mut Writer) {
        to.length(Self::WIDTH, Some(self.len()));
        to.put(self);
    }
}

impl<T: Field> LengthPrefixed for Vec<T> {
    const WIDTH: Width = Width::Long;

    fn read_after_length(count: usize, from: &mut Reader<'_>) -> Result<Self, Malformed> {
        from.spend_items(count)?;
        // The capacity follows the bytes that have arrived. Few items are twice their encoding.
        let items_max = 1 + 2 * from.rest.len() / size_of::<T>().max(1);
        let mut items = Vec::with_capacity(count.min(items_max));
        for _ in 0..count {
            items.push(T::read(from)?);
        }
        Ok(items)
    }

    fn write_with_length(&self, to: &mut Writer) {
        to.length(Self::WIDTH, Some(self.len()));
        self.iter().for_each(|item| item.write(to));
    }
}

impl Field for SecretBytes {
    fn read(from: &mut Reader<'_>) -> Result<SecretBytes, Malformed> {
        Vec::read(from).map(SecretBytes)
    }

    fn write(&self, to: &mut Writer) {
        self.0.write(to);
    }
}

impl Field for RecordsRange {
    /// Null is read as empty.
    fn read(from: &mut Reader<'_>) -> Result<RecordsRange, Malformed> {
        let len = from.length(Width::Long)?.unwrap_or(0);
        let at = from.pos;
        from.take(len).map(|_| RecordsRange { at, len })
    }

    fn write(&self, to: &mut Writer) {
        to.length(Width::Long, Some(self.len));
        if self.len > 0 {
            to.out.gaps.push((to.out.bytes.len(), *self));
        }
    }
}

/// Writes a value prefixed by its version, as Kafka embeds messages in records and other messages.
pub fn versioned(version: i16, is_flexible: bool, value: &dyn Field) -> Vec<u8> {
    let mut to = Writer::default();
    version.write(&mut to);
    to.set_version(version, is_flexible);
    value.write(&mut to);
    to.finish().bytes
}

/// The inverse of [`versioned`].
pub fn read_versioned<T: Field>(bytes: &[u8], flexible_from: i16) -> Result<T, Malformed> {
    let mut from = Reader::new(bytes, ITEMS_MAX);
    let version = from.field("version")?;
    from.set_version(version, version >= flexible_from);
    T::read(&mut from)
}
