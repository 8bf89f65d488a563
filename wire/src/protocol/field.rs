//! Generates a message's parser and encoder from one list of its fields, so that they cannot
//! disagree. Each entry is `field: "its name in errors"`, in wire order. Produce and fetch are on
//! the hot path, and written by hand.

use super::cursor::{Reader, WireError, Writer};
use crate::types::{AckLevel, Handle, Offset, ShardId};

/// A type with a wire encoding.
pub(super) trait Field<'a>: Sized {
    /// Length of the shortest encoding, which bounds the count of a list.
    const BYTES_MIN: usize;

    fn read(reader: &mut Reader<'a>, name: &'static str) -> Result<Self, WireError>;

    fn write(&self, writer: &mut Writer<'_>, name: &'static str) -> Result<(), WireError>;
}

/// The methods of [`Message`](super::Message). Trailing bytes are an error.
macro_rules! message {
    ($message:literal { $($field:ident: $name:literal),* $(,)? }) => {
        fn parse(body: &'a [u8]) -> Result<Self, WireError> {
            let mut reader = Reader::new(body);
            let message = Self { $($field: Field::read(&mut reader, $name)?),* };
            reader.end($message).map(|()| message)
        }

        fn encode(&self, out: &mut Vec<u8>) -> Result<(), WireError> {
            let mut writer = Writer::new(out);
            $(self.$field.write(&mut writer, $name)?;)*
            Ok(())
        }
    };
}

/// Implements [`Field`] for a struct inside a message.
macro_rules! nested {
    ($kind:ty { $($field:ident: $name:literal),+ $(,)? }) => {
        impl<'a> Field<'a> for $kind {
            const BYTES_MIN: usize = 0 $(+ super::field::bytes_min(|of: &Self| &of.$field))+;

            fn read(reader: &mut Reader<'a>, _: &'static str) -> Result<Self, WireError> {
                Ok(Self { $($field: Field::read(reader, $name)?),+ })
            }

            fn write(&self, writer: &mut Writer<'_>, _: &'static str) -> Result<(), WireError> {
                $(self.$field.write(writer, $name)?;)+
                Ok(())
            }
        }
    };
}

/// [`Field::BYTES_MIN`] of the field that an accessor returns.
pub(super) const fn bytes_min<'a, S, F: Field<'a>>(_: fn(&S) -> &F) -> usize {
    F::BYTES_MIN
}

/// Implements [`Field`] for fixed-size types: `type: length, reader, conversion to bytes`.
macro_rules! fixed {
    ($($kind:ty: $len:literal, $read:expr, $bytes:expr;)+) => {$(
        impl<'a> Field<'a> for $kind {
            const BYTES_MIN: usize = $len;

            fn read(reader: &mut Reader<'a>, name: &'static str) -> Result<Self, WireError> {
                let read: fn(&mut Reader<'a>, &'static str) -> Result<Self, WireError> = $read;
                read(reader, name)
            }

            fn write(&self, writer: &mut Writer<'_>, _: &'static str) -> Result<(), WireError> {
                let bytes: fn(Self) -> [u8; $len] = $bytes;
                writer.raw(&bytes(*self));
                Ok(())
            }
        }
    )+};
}

fixed! {
    bool: 1, |reader, name| reader.u8(name).map(|byte| byte != 0), |is_set| [u8::from(is_set)];
    u16: 2, Reader::u16, u16::to_be_bytes;
    i16: 2, Reader::i16, i16::to_be_bytes;
    u32: 4, Reader::u32, u32::to_be_bytes;
    i32: 4, Reader::i32, i32::to_be_bytes;
    u64: 8, Reader::u64, u64::to_be_bytes;
    i64: 8, Reader::i64, i64::to_be_bytes;
    [u8; 16]: 16, Reader::id, |id| id;
    AckLevel: 1, Reader::ack_level, |level| [level.to_wire()];
    Offset: 8, Reader::offset, |offset| offset.get().to_be_bytes();
    Handle: 4, |reader, name| reader.u32(name).map(Handle), |handle| handle.0.to_be_bytes();
    ShardId: 2, |reader, name| reader.u16(name).map(ShardId), |shard| shard.0.to_be_bytes();
}

/// Implements [`Field`] by the methods of this name of [`Reader`] and [`Writer`].
macro_rules! prefixed {
    ($($kind:ty: $len_min:literal, $method:ident;)+) => {$(
        impl<'a> Field<'a> for $kind {
            const BYTES_MIN: usize = $len_min;

            fn read(reader: &mut Reader<'a>, name: &'static str) -> Result<Self, WireError> {
                reader.$method(name)
            }

            fn write(&self, writer: &mut Writer<'_>, name: &'static str) -> Result<(), WireError> {
                writer.$method(name, *self)
            }
        }
    )+};
}

prefixed! {
    &'a str: 2, string;
    Option<&'a str>: 1, option_string;
    &'a [u8]: 4, bytes;
}

impl<'a, T: Field<'a>> Field<'a> for Vec<T> {
    const BYTES_MIN: usize = 4;

    fn read(reader: &mut Reader<'a>, name: &'static str) -> Result<Self, WireError> {
        reader.list(name, T::BYTES_MIN, |reader| T::read(reader, name))
    }

    fn write(&self, writer: &mut Writer<'_>, name: &'static str) -> Result<(), WireError> {
        writer.list(name, self, |writer, element| element.write(writer, name))
    }
}

/// A config key and its value.
impl<'a, V: Field<'a>> Field<'a> for (&'a str, V) {
    const BYTES_MIN: usize = 2 + V::BYTES_MIN;

    fn read(reader: &mut Reader<'a>, _: &'static str) -> Result<Self, WireError> {
        Ok((reader.string("config key")?, V::read(reader, "config value")?))
    }

    fn write(&self, writer: &mut Writer<'_>, _: &'static str) -> Result<(), WireError> {
        writer.string("config key", self.0)?;
        self.1.write(writer, "config value")
    }
}
